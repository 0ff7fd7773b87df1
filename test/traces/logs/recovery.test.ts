/**
 * Tests `explain` on logs from real servers, in cases where a wrong diagnosis could cause data loss
 * or hide an outage.
 */

import assert from "node:assert/strict";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { diagnoseLogHistory } from "../../../traces/logs/diagnosis/explain.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";

/**
 * Diagnoses the logs in a sample archive. If `only` is given, the logs of all other members are
 * ignored.
 */
async function explainSample(name: string, only?: readonly string[]) {
  const read = await readHistoryFromFiles([
    fileURLToPath(new URL(`samples/${name}.tar.gz`, import.meta.url)),
  ]);
  assert.ok(read.ok);
  const members = read.value.members.filter((member) => only?.includes(member.name) ?? true);
  return diagnoseLogHistory({ ...read.value, members }, { remedyModel: null }).answer;
}

test("suggests a peers.json that lists all five servers only when given the logs of a majority", async () => {
  // In this sample, server-1 was down while the cluster grew from three servers to five, and was
  // the last to start.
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
