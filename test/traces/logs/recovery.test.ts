/**
 * Tests diagnoses in which a mistake would lose data or hide an outage, on logs of real servers.
 */

import assert from "node:assert/strict";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { explainHistory } from "../../../traces/logs/diagnosis/explain.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";

/** Explains a sample archive, optionally from the logs of some members only. */
async function explainSample(name: string, only?: readonly string[]) {
  const read = await readHistoryFromFiles([
    fileURLToPath(new URL(`samples/${name}.tar.gz`, import.meta.url)),
  ]);
  assert.ok(read.ok);
  const members = read.value.members.filter((member) => only?.includes(member.name) ?? true);
  return explainHistory({ ...read.value, members }, { remedyModel: null }).answer;
}

test("for every subset of logs, peers.json lists all five servers or is withheld", async () => {
  // server-1 was down while the cluster grew from three servers, and it started last.
  const servers = [1, 2, 3, 4, 5].map((n) => `server-${n}`);
  for (let mask = 1; mask < 32; mask += 1) {
    const subset = servers.filter((_, i) => (mask >> i) & 1);
    const { actions } = await explainSample("grown-cluster", subset);
    const json = /\[.*\]/.exec(
      actions.find(({ kind }) => kind === "recoverPeers")?.message ?? "",
    )?.[0];

    const peers = JSON.parse(json ?? "[]") as { id: string }[];
    assert.deepEqual(
      peers.map(({ id }) => id),
      subset.length >= 3 ? servers : [],
      subset.join(),
    );
  }
});

test("does not report a killed leader as the current leader", async () => {
  const { leader, cause, actions } = await explainSample("two-killed");
  assert.equal(leader.state, "none");
  assert.deepEqual(cause.members, ["a", "b"]);
  assert.ok(actions.some(({ kind }) => kind === "startPeers"));
});
