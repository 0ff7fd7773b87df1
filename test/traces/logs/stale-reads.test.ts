/** What `explain` says of reads that may have been stale. */

import assert from "node:assert/strict";
import test from "node:test";

import { findStaleReadRisk } from "../../../traces/logs/diagnosis/stale-reads.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";

const [own, old, next] = ["a71f09d3c5b7e246", "b87c41e8d05f9a13", "c9945be17a6d08f2"];

interface Told {
  readonly version?: string;
  readonly first?: string;
  readonly then?: string;
  /** Seconds between the repeated request and the next leader. */
  readonly later?: number;
  readonly asks?: string;
}

/** A follower's log: it starts, follows a leader, asks it again for a read, and then another member leads. */
async function saidOf({
  version = "3.5.9",
  first = old,
  then = next,
  later = 1,
  asks = "waiting for",
}: Told) {
  const lines = [
    [0, "starting etcd server", { "local-server-version": version }],
    [1, `${own} became follower at term 4`],
    [2, `raft.node: ${own} elected leader ${first} at term 4`],
    [
      9,
      `${asks} ReadIndex response took too long, retrying`,
      { "sent-request-id": 7, "retry-timeout": "500ms" },
    ],
    [9 + later, `${own} became follower at term 5`],
    [9 + later, `raft.node: ${own} changed leader from ${first} to ${then} at term 5`],
  ] as const;
  const text = lines.map(([second, msg, fields]) => {
    const ts = new Date(Date.UTC(2025, 5, 3, 4, 0, second)).toISOString();
    return JSON.stringify({ level: "info", ts, caller: "raft/raft.go:706", msg, ...fields });
  });
  const read = await readHistoryFromFiles([{ name: "mn-0.log", text: text.join("\n") }]);
  assert.ok(read.ok);
  return findStaleReadRisk(read.value);
}

test("a read that was asked for again before another member led may have been stale", async () => {
  const found = await saidOf({});
  assert.equal(
    found?.message,
    "A linearizable read may have been stale at 04:00:10 (etcd 3.5.9; fixed in 3.5.28).",
  );
  assert.deepEqual(
    found.evidence.map(({ line }) => line),
    [4, 6],
  );
});

const silent: Readonly<Record<string, Told>> = {
  "the version is fixed": { version: "3.5.28" },
  "the version asks only once": { version: "3.4.19" },
  "no request was repeated": { asks: "no" },
  "the leader stays the same": { then: old },
  "the member itself led": { first: own },
  "the next leader came long after": { later: 30 },
};
for (const [why, told] of Object.entries(silent)) {
  test(`nothing is said of reads where ${why}`, async () => {
    assert.equal(await saidOf(told), null);
  });
}
