/** Whatever is missing from logs: no advice destroys data, and no comfort is false. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";

import fc from "fast-check";

import { explain } from "../../../traces/logs/diagnosis/explain.ts";
import { readHistoryFromStreams } from "../../../traces/logs/ingest/read-logs.ts";
import { seededFastCheckOptions } from "../../support/seeded.ts";

/** What stands above each answer: files with their lines. */
const cases = ["field.txt", "forum.txt", "hashicorp.txt"]
  .map((name) => readFileSync(new URL(name, import.meta.url), "utf8"))
  .join("\n")
  .split(/^# /m)
  .slice(1)
  .map((text) => (text.split(/^----\n/m)[0] ?? "").split(/^==> (?=.* <==$)/m).slice(1))
  .map((files) => files.map((file) => file.split("\n")))
  .map((files) =>
    files.map(([name = "", ...lines]) => ({ name: name.replace(" <==", ""), lines })),
  );

/** Troubles of data, as single lines: one of them may stand anywhere in any log. */
const ofData = [
  '{"level":"fatal","msg":"failed to open WAL","error":"walpb: crc mismatch"}',
  '{"level":"fatal","msg":"discovery failed","error":"member a1c74e5f60718293 has already been bootstrapped"}',
  '{"level":"fatal","msg":"failed to purge wal file","error":"open /data/member/wal: no such file or directory"}',
  '{"level":"warn","msg":"server error","error":"the member has been permanently removed from the cluster"}',
  "raft: tocommit(900) is out of range [lastIndex(70)]. Was the raft log corrupted, truncated, or lost?",
  "rafthttp: request sent was ignored (cluster ID mismatch: peer[b2d85f607182934e]=11aa, local=22bb)",
  "etcdserver: a1c74e5f60718293 found data inconsistency with peers",
];

/** Some lines of a log, and perhaps one of those. */
const log = fc.constantFrom(...cases.flat()).chain(({ name, lines }) =>
  fc
    .tuple(fc.subarray(lines), fc.option(fc.constantFrom(...ofData)), fc.nat({ max: 20 }))
    .map(([left, trouble, at]) => {
      const text = left.toSpliced(at, 0, trouble ?? "").join("\n");
      return { name, trouble, text };
    }),
);
const logs = fc.array(log, { minLength: 1, maxLength: 4 });

/** Words after which a directory, or a cluster, has other data than before. */
const emptying = new RegExp(
  String.raw`empty|clear|delet|wipe|eras|purge|\brm\b|overwrit|snapshot restore|force-new-cluster|` +
    "remove .*(?:director|data|wal|file)",
  "i",
);
const guarded = /^Copy .*(?:the others have a leader and |Compare |A cluster of one has no other)/;
/** How far a member's own log reaches. */
const shownEntry = /(?:\b[0-9a-f]{16} \[logterm: |\[peers: )/;

test("advice that empties a data directory begins with a copy and asks who has the data, whatever the logs lack", async (context) => {
  await fc.assert(
    fc.asyncProperty(logs, async (chosen) => {
      const files = chosen.map(({ name, text }, at) => ({ name: `${at}-${name}`, chunks: [text] }));
      const read = await readHistoryFromStreams(files);
      if (!read.ok) return;
      const { answer, episodes } = explain(read.value, { ask: null });
      const advised = [...answer.actions, ...episodes.flatMap(({ remedies }) => remedies)];
      for (const { message } of advised) if (emptying.test(message)) assert.match(message, guarded);
      if (answer.actions.some(({ kind }) => kind === "recoverPeers"))
        assert.equal(answer.leader.state, "none");
      const isComforted = /no sign of lost/i.test(answer.summary.dataSafety ?? "");
      const telling = chosen.filter(({ text }) => shownEntry.test(text));
      if (isComforted) assert.ok(telling.length > 1, "one log cannot conflict with another");
      const hasTrouble = chosen.some(({ trouble }) => trouble !== null);
      if (isComforted) assert.ok(!hasTrouble, "a line tells of lost data");
    }),
    seededFastCheckOptions(context, 300),
  );
});
