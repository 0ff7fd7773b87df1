/** Checks that the recordings determine the value of every rule. */

import assert from "node:assert/strict";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { readNonBlankLines, parseRecordingLine } from "../../../checker/conformance/recording.ts";
import type { RecordedAction, RecordingHeader } from "../../../checker/conformance/recording.ts";
import {
  createRecordingReplayer,
  deriveRulesFromRecordingHeader,
} from "../../../checker/conformance/replay.ts";
import type { RecordingReplayer } from "../../../checker/conformance/replay.ts";
import {
  mutationNames,
  ruleDefinitionsAfterEtcd34,
  nonEtcdRuleDefinitions,
  requiredRuleDefinitions,
} from "../../../model/raft/rules.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";

/** The values that no recording distinguishes, with the reason. */
const exceptions: Readonly<Record<string, string>> = {
  "restartTicks=electionTickLess1AtOnce": "the server's, not the library's: see simulate and drill",
  "restartTicks=electionTickLess2OncePeersConnect": "the same",
  "restartTicks=none": "the same",
  "learnerVotes=never": "see interaction.test.ts",
  "repeatedVote=granted": "it matters after a vote that is half saved: see bugs.test.ts",
  "snapshotEnds=onceHeld": "see interaction.test.ts",
  "tally=atLeast":
    "of three or five voters the answer that makes a quorum of either ends a campaign",
};

interface RuleChange {
  readonly name: string;
  readonly isCaught: (line: RecordedAction) => boolean;
}

const all: readonly (readonly [string, readonly (string | boolean)[]])[] = [
  ...Object.entries({
    ...requiredRuleDefinitions,
    ...ruleDefinitionsAfterEtcd34,
    ...nonEtcdRuleDefinitions,
  }).map(([rule, { values }]) => [rule, values] as const),
  ["bug", mutationNames],
];

/** Lists the single-rule changes that no recording has contradicted yet. */
function listRuleChanges(
  header: RecordingHeader,
  caught: ReadonlySet<string>,
): readonly RuleChange[] {
  const rules: RaftRules = deriveRulesFromRecordingHeader(header);
  return all.flatMap(([rule, values]) => {
    const own = rules[rule as keyof RaftRules] ?? (rule === "bug" ? null : values[0]);
    const others = values.filter((value) => value !== own && !caught.has(`${rule}=${value}`));
    return others.map((value): RuleChange => {
      const { replay } = createRecordingReplayer(header, { ...rules, [rule]: value });
      return { name: `${rule}=${value}`, isCaught: (line) => replay(line) !== null };
    });
  });
}

test("changing any rule contradicts a recording", async () => {
  const [planted, caught] = [new Set<string>(), new Set<string>()];
  for (const name of ["sample.jsonl", "later.jsonl.gz", "chosen.jsonl.gz", "words.jsonl.gz"]) {
    let open: readonly RuleChange[] = [];
    let own = null as RecordingReplayer | null;
    for await (const { text, where } of readNonBlankLines(
      fileURLToPath(new URL(name, import.meta.url)),
    )) {
      const read = parseRecordingLine(text, where);
      if (read.kind === "header") {
        open = listRuleChanges(read.header, caught);
        own = createRecordingReplayer(read.header);
        for (const one of open) planted.add(one.name);
      } else {
        const { line } = read;
        assert.equal(own?.replay(line), null, where);
        const differing = open.filter(({ isCaught }) => isCaught(line));
        for (const one of differing) caught.add(one.name);
        open = open.filter((one) => !differing.includes(one));
      }
    }
  }
  const survivors = [...planted].filter((name) => !caught.has(name)).sort();
  assert.deepEqual(
    survivors,
    Object.keys(exceptions).sort(),
    "record an execution in which this value matters",
  );
});
