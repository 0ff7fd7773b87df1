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
 * Diagnoses the logs in a sample directory. If `only` is given, the logs of all other members are
 * ignored.
 */
async function explainSample(name: string, only?: readonly string[]) {
  const read = await readHistoryFromFiles([
    fileURLToPath(new URL(`samples/${name}`, import.meta.url)),
  ]);
  assert.ok(read.ok);
  const members = read.value.members.filter((member) => only?.includes(member.name) ?? true);
  return diagnoseLogHistory({ ...read.value, members }, { remedyModel: null }).answer;
}

test("does not report a killed leader as the current leader", async () => {
  const { leader, cause, actions } = await explainSample("two-killed");
  assert.equal(leader.state, "none");
  assert.deepEqual(cause.members, ["a", "b"]);
  assert.ok(actions.some(({ kind }) => kind === "startPeers"));
});
