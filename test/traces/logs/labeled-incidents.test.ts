/**
 * Tests `explain` on incidents that are labeled with their expected diagnosis. The `field/` cases
 * are hand-written, and the `everyday/` and `hashicorp/` cases were recorded on real servers.
 */

import assert from "node:assert/strict";
import test from "node:test";

import { diagnoseLogHistory } from "../../../traces/logs/diagnosis/explain.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";
import { listDiagnosisMismatches, readLabeledIncidents } from "./labeled-incidents.ts";

for (const { name, why, expect, logs } of readLabeledIncidents(
  new URL("samples/cases.json.br", import.meta.url),
)) {
  test(`explains ${name}`, async () => {
    const read = await readHistoryFromFiles(logs);
    assert.ok(read.ok);
    const mismatches = listDiagnosisMismatches(
      diagnoseLogHistory(read.value, { remedyModel: null }).answer,
      expect,
    );
    assert.deepEqual(mismatches, [], `${mismatches.join("; ")}\n${why}`);
  });
}
