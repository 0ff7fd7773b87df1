/**
 * Tests that `explain` gives safe advice when the logs are incomplete. It must not recommend
 * deleting data without a backup, and it must not rule out data loss without evidence.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";

import fc from "fast-check";

import { diagnoseLogHistory } from "../../../traces/logs/diagnosis/explain.ts";
import { readHistoryFromStreams } from "../../../traces/logs/ingest/read-logs.ts";
import { createSeededFastCheckOptions } from "../../support/seeded.ts";

/** The input log files of each test case in the golden files (see golden.test.ts). */
const cases = ["field.txt", "forum.txt"]
  .map((name) => readFileSync(new URL(name, import.meta.url), "utf8"))
  .join("\n")
  .split(/^# /m)
  .slice(1)
  .map((text) => (text.split(/^----\n/m)[0] ?? "").split(/^==> (?=.* <==$)/m).slice(1))
  .map((files) => files.map((file) => file.split("\n")))
  .map((files) =>
    files.map(([name = "", ...lines]) => ({ name: name.replace(" <==", ""), lines })),
  );

/** Lines that indicate lost or inconsistent data. The generator may insert one into a log. */
const dataErrorLines = [
  '{"level":"fatal","msg":"failed to open WAL","error":"walpb: crc mismatch"}',
  '{"level":"fatal","msg":"discovery failed","error":"member a1c74e5f60718293 has already been bootstrapped"}',
  '{"level":"fatal","msg":"failed to purge wal file","error":"open /data/member/wal: no such file or directory"}',
  '{"level":"warn","msg":"server error","error":"the member has been permanently removed from the cluster"}',
  "raft: tocommit(900) is out of range [lastIndex(70)]. Was the raft log corrupted, truncated, or lost?",
  "rafthttp: request sent was ignored (cluster ID mismatch: peer[b2d85f607182934e]=11aa, local=22bb)",
  "etcdserver: a1c74e5f60718293 found data inconsistency with peers",
];

/** Generates a subset of a log's lines, optionally with a data error inserted. */
const log = fc.constantFrom(...cases.flat()).chain(({ name, lines }) =>
  fc
    .tuple(fc.subarray(lines), fc.option(fc.constantFrom(...dataErrorLines)), fc.nat({ max: 20 }))
    .map(([kept, dataError, i]) => {
      const text = kept.toSpliced(i, 0, dataError ?? "").join("\n");
      return { name, dataError, text };
    }),
);
const logs = fc.array(log, { minLength: 1, maxLength: 4 });

/** Matches advice that deletes or replaces data. */
const destructivePattern = new RegExp(
  String.raw`empty|clear|delet|wipe|eras|purge|\brm\b|overwrit|snapshot restore|force-new-cluster|` +
    "remove .*(?:director|data|wal|file)",
  "i",
);
const safeguardPattern =
  /^Back up .*(?:the other members have a leader and |Compare |A single-member cluster has no replica)/;
/** Matches a line that shows the last entry of a member's Raft log. */
const lastEntryPattern = /(?:\b[0-9a-f]{16} \[logterm: |\[peers: )/;

test("recommends a backup and a check of the other members before any action that deletes data", async (context) => {
  await fc.assert(
    fc.asyncProperty(logs, async (chosen) => {
      const files = chosen.map(({ name, text }, i) => ({ name: `${i}-${name}`, chunks: [text] }));
      const read = await readHistoryFromStreams(files);
      if (!read.ok) return;
      const { answer, episodes } = diagnoseLogHistory(read.value, { remedyModel: null });
      const advice = [...answer.actions, ...episodes.flatMap(({ remedies }) => remedies)];
      for (const { message } of advice)
        if (destructivePattern.test(message)) assert.match(message, safeguardPattern);
      if (answer.actions.some(({ kind }) => kind === "recoverPeers"))
        assert.equal(answer.leader.state, "none");
      const rulesOutDataLoss = /no sign of lost/i.test(answer.summary.dataSafety ?? "");
      const logsWithEntries = chosen.filter(({ text }) => lastEntryPattern.test(text));
      if (rulesOutDataLoss)
        assert.ok(logsWithEntries.length > 1, "ruling out data loss requires at least two logs");
      const hasDataError = chosen.some(({ dataError }) => dataError !== null);
      if (rulesOutDataLoss)
        assert.ok(!hasDataError, "data loss was ruled out although a line reports it");
    }),
    createSeededFastCheckOptions(context, 300),
  );
});
