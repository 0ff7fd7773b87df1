/** Tests when `explain` warns that a linearizable read may have been stale. */

import assert from "node:assert/strict";
import test from "node:test";

import { findStaleReadRisk } from "../../../traces/logs/diagnosis/stale-reads.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";

const [member, oldLeader, newLeader] = ["a71f09d3c5b7e246", "b87c41e8d05f9a13", "c9945be17a6d08f2"];

interface LogOptions {
  readonly version?: string;
  readonly firstLeader?: string;
  readonly secondLeader?: string;
  /** The time between the ReadIndex retry and the leader change. */
  readonly delaySeconds?: number;
  readonly retryPrefix?: string;
}

/** Analyzes a follower's log in which a ReadIndex retry is followed by a leader change. */
async function analyzeFollowerLog({
  version = "3.5.9",
  firstLeader = oldLeader,
  secondLeader = newLeader,
  delaySeconds = 1,
  retryPrefix = "waiting for",
}: LogOptions) {
  const lines = [
    [0, "starting etcd server", { "local-server-version": version }],
    [1, `${member} became follower at term 4`],
    [2, `raft.node: ${member} elected leader ${firstLeader} at term 4`],
    [
      9,
      `${retryPrefix} ReadIndex response took too long, retrying`,
      { "sent-request-id": 7, "retry-timeout": "500ms" },
    ],
    [9 + delaySeconds, `${member} became follower at term 5`],
    [
      9 + delaySeconds,
      `raft.node: ${member} changed leader from ${firstLeader} to ${secondLeader} at term 5`,
    ],
  ] as const;
  const text = lines.map(([second, msg, fields]) => {
    const ts = new Date(Date.UTC(2025, 5, 3, 4, 0, second)).toISOString();
    return JSON.stringify({ level: "info", ts, caller: "raft/raft.go:706", msg, ...fields });
  });
  const read = await readHistoryFromFiles([{ name: "mn-0.log", text: text.join("\n") }]);
  assert.ok(read.ok);
  return findStaleReadRisk(read.value);
}

test("warns if a ReadIndex request was retried shortly before a leader change", async () => {
  const risk = await analyzeFollowerLog({});
  assert.equal(
    risk?.message,
    "A linearizable read may have been stale at 04:00:10 (etcd 3.5.9 has a bug that is fixed in 3.5.28).",
  );
  assert.deepEqual(
    risk.evidence.map(({ line }) => line),
    [4, 6],
  );
});

const harmlessCases: Readonly<Record<string, LogOptions>> = {
  "the version has the fix": { version: "3.5.28" },
  "the version does not retry": { version: "3.4.19" },
  "no request was retried": { retryPrefix: "no" },
  "the leader stays the same": { secondLeader: oldLeader },
  "the member itself was the leader": { firstLeader: member },
  "the leader changed much later": { delaySeconds: 30 },
};
for (const [condition, options] of Object.entries(harmlessCases)) {
  test(`does not warn if ${condition}`, async () => {
    assert.equal(await analyzeFollowerLog(options), null);
  });
}
