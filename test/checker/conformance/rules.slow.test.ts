/**
 * Checks that the recorded executions of etcd's Raft library exercise every protocol rule (see
 * {@link RaftRules}). Changing the value of a rule must make some recording fail to replay, unless
 * the new value is listed in `exceptions`.
 */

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
  optionalRuleDefinitions,
  requiredRuleDefinitions,
} from "../../../model/raft/rules.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";

const serverRule = "the server implements this rule, so only simulate and drill exercise it";

/** The rule values that no recording contradicts, each with the reason. */
const exceptions: Readonly<Record<string, string>> = {
  "restartTicks=electionTickLess1AtOnce": serverRule,
  "restartTicks=electionTickLess2OncePeersConnect": serverRule,
  "restartTicks=none": serverRule,
  "repeatedRead=newId": serverRule,
  "repeatedRead=sameId": serverRule,
  "repeatedRead=none": serverRule,
  "earlyRead=postponed":
    "only the recording of 3.4.23 contains reads, and that release does postpone them",
  "learnerVotes=never": "the library's interaction tests cover it",
  "repeatedVote=granted":
    "it matters only after a partially persisted vote, which the known bug hashicorp-661-torn-vote covers",
  "snapshotEnds=onceHeld": "the library's interaction tests cover it",
  "tally=atLeast":
    "with three or five voters, both values end a campaign as soon as the grants or the rejections reach a quorum",
};

interface RuleChange {
  readonly name: string;
  readonly isCaught: (line: RecordedAction) => boolean;
}

const ruleValues: readonly (readonly [string, readonly (string | boolean)[]])[] = [
  ...Object.entries({
    ...requiredRuleDefinitions,
    ...optionalRuleDefinitions,
  }).map(([rule, { values }]) => [rule, values] as const),
  ["bug", mutationNames],
];

/** Lists the single-rule changes that no recording has contradicted yet. */
function listRuleChanges(
  header: RecordingHeader,
  caught: ReadonlySet<string>,
): readonly RuleChange[] {
  const rules: RaftRules = deriveRulesFromRecordingHeader(header);
  return ruleValues.flatMap(([rule, values]) => {
    const current = rules[rule as keyof RaftRules] ?? (rule === "bug" ? null : values[0]);
    const others = values.filter((value) => value !== current && !caught.has(`${rule}=${value}`));
    return others.map((value): RuleChange => {
      const { replay } = createRecordingReplayer(header, { ...rules, [rule]: value });
      return { name: `${rule}=${value}`, isCaught: (line) => replay(line) !== null };
    });
  });
}

test("changing any rule makes at least one recording fail to replay", async () => {
  const [tried, caught] = [new Set<string>(), new Set<string>()];
  for (const name of [
    "sample.jsonl",
    "rules-newer-versions.jsonl.gz",
    "hand-written.jsonl.gz",
    "reads.jsonl.gz",
    "rules-older-versions.jsonl.gz",
  ]) {
    let uncaught: readonly RuleChange[] = [];
    let unchanged = null as RecordingReplayer | null;
    for await (const { text, where } of readNonBlankLines(
      fileURLToPath(new URL(name, import.meta.url)),
    )) {
      const parsed = parseRecordingLine(text, where);
      if (parsed.kind === "header") {
        uncaught = listRuleChanges(parsed.header, caught);
        unchanged = createRecordingReplayer(parsed.header);
        for (const change of uncaught) tried.add(change.name);
      } else {
        const { line } = parsed;
        assert.equal(unchanged?.replay(line), null, where);
        const differing = uncaught.filter(({ isCaught }) => isCaught(line));
        for (const change of differing) caught.add(change.name);
        uncaught = uncaught.filter((change) => !differing.includes(change));
      }
    }
  }
  const survivors = [...tried].filter((name) => !caught.has(name)).sort();
  assert.deepEqual(
    survivors,
    Object.keys(exceptions).sort(),
    "every rule value must be contradicted by a recording or listed in exceptions",
  );
});
