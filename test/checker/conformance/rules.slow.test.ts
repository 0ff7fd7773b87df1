/** Each rule decides something: with any other of its values, the model differs from a recording. */

import assert from "node:assert/strict";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { readNonBlankLines, parseRecordingLine } from "../../../checker/conformance/recording.ts";
import type { RecordedAction, RecordingHeader } from "../../../checker/conformance/recording.ts";
import { createRecordingReplayer, rulesForRecording } from "../../../checker/conformance/replay.ts";
import type { RecordingReplayer } from "../../../checker/conformance/replay.ts";
import {
  mutationNames,
  post34RuleDefinitions,
  nonEtcdRuleDefinitions,
  requiredRuleDefinitions,
} from "../../../model/raft/rules.ts";
import type { Rules } from "../../../model/raft/rules.ts";

/** Why no recording here tells a value from the right one. */
const untold: Readonly<Record<string, string>> = {
  "restartTicks=electionTickLess1AtOnce": "the server's, not the library's: see simulate and drill",
  "restartTicks=electionTickLess2OncePeersConnect": "the same",
  "restartTicks=none": "the same",
  "learnerVotes=never": "interaction.test.ts does",
  "repeatedVote=granted": "it matters after a vote that is half saved: museum.test.ts does",
  "snapshotEnds=onceHeld": "interaction.test.ts does",
  "tally=atLeast":
    "of three or five voters the answer that makes a quorum of either ends a campaign",
};

interface Planted {
  readonly name: string;
  readonly isCaught: (line: RecordedAction) => boolean;
}

const all: readonly (readonly [string, readonly (string | boolean)[]])[] = [
  ...Object.entries({
    ...requiredRuleDefinitions,
    ...post34RuleDefinitions,
    ...nonEtcdRuleDefinitions,
  }).map(([rule, { values }]) => [rule, values] as const),
  ["bug", mutationNames],
];

/** The rules of a recording with one other value each; without those that are known to be caught. */
function plantedIn(header: RecordingHeader, caught: ReadonlySet<string>): readonly Planted[] {
  const rules: Rules = rulesForRecording(header);
  return all.flatMap(([rule, values]) => {
    const own = rules[rule as keyof Rules] ?? (rule === "bug" ? null : values[0]);
    const others = values.filter((value) => value !== own && !caught.has(`${rule}=${value}`));
    return others.map((value): Planted => {
      const { replay } = createRecordingReplayer(header, { ...rules, [rule]: value });
      return { name: `${rule}=${value}`, isCaught: (line) => replay(line) !== null };
    });
  });
}

test("with any other value of a rule the model differs from a recording", async () => {
  const [planted, caught] = [new Set<string>(), new Set<string>()];
  for (const name of ["sample.jsonl", "later.jsonl.gz", "chosen.jsonl.gz", "words.jsonl.gz"]) {
    let open: readonly Planted[] = [];
    let own = null as RecordingReplayer | null;
    for await (const { text, where } of readNonBlankLines(
      fileURLToPath(new URL(name, import.meta.url)),
    )) {
      const read = parseRecordingLine(text, where);
      if (read.kind === "header") {
        open = plantedIn(read.header, caught);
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
    Object.keys(untold).sort(),
    "record an execution in which this value matters",
  );
});
