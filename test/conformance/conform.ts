/**
 * `npm run conform -- PATH…`: replays recordings of etcd's Raft library in the model. Prints the
 * first difference of each trace and the totals, and exits with 1 if there is a difference.
 */

import { parseArgs } from "node:util";

import { formatCountWithNoun } from "#traces/util/format.ts";
import { findRecordingFiles } from "./recording.ts";
import { replayRecordingFiles } from "./replay.ts";

const { positionals: paths } = parseArgs({ allowPositionals: true });
if (paths.length === 0) {
  console.error("Usage: npm run conform -- PATH… (.jsonl or .jsonl.gz files, or directories)");
  process.exit(2);
}

const { traces, actions, differences } = replayRecordingFiles(paths.flatMap(findRecordingFiles));
for (const difference of differences) console.log(difference);
console.log(
  [
    formatCountWithNoun(traces, "trace"),
    formatCountWithNoun(actions, "action"),
    formatCountWithNoun(differences.length, "difference"),
  ].join(", "),
);
process.exitCode = differences.length === 0 ? 0 : 1;
