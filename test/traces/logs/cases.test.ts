/** Explains the labelled incidents. `field/` is hand-written; `everyday/` and `hashicorp/` are from real servers. */

import assert from "node:assert/strict";
import test from "node:test";

import { explain } from "../../../traces/logs/diagnosis/explain.ts";
import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";
import { findMismatches, readCases } from "./expectations.ts";

for (const { name, why, expect, logs } of readCases(
  new URL("samples/cases.json.br", import.meta.url),
)) {
  test(`explains ${name}`, async () => {
    const read = await readHistoryFromFiles(logs);
    assert.ok(read.ok);
    const mismatches = findMismatches(explain(read.value, { ask: null }).answer, expect);
    assert.deepEqual(mismatches, [], `${mismatches.join("; ")}\n${why}`);
  });
}
