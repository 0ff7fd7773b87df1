/** Tests the output and the exit codes of `quorate compare`. */

import assert from "node:assert/strict";
import test from "node:test";

import { formatTableAssumptions } from "../../../checker/report/assumptions.ts";
import { unwrapOrThrowUsageError } from "../../../checker/usage-error.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { runQuorate } from "./in-process.ts";

const compare = (args: string) =>
  runQuorate("compare", ...`--election-tick 2 --jobs 1 --quiet ${args}`.split(" "));

test("exits with 3 and gives the reason when a verdict is vacuous", async () => {
  const { code, out } = await compare(
    "etcd-3.5 --scenario bootstrap --crashes 0 --broken 1--2,1--3,2--3",
  );
  assert.equal(code, 3);
  assert.match(out, /^step-downs +vacuous$/m);
  assert.match(out, /vacuous: no member is ever leader/);
});

test("JSON output lists the applied reductions and omits the mean recovery time on a lossy network", async () => {
  const { out } = await compare("etcd-3.5 --loss 0,1 --max-states 300 --json");
  const [reliable, lossy] = unwrapOrThrowUsageError(
    parseQuorateDocument("quorate-comparison", out),
  ).rows;
  assert.equal(reliable?.appliedReductions.progress?.includes("symmetry"), false);
  assert.ok(reliable?.appliedReductions.safety?.includes("symmetry"));
  assert.deepEqual([typeof reliable?.meanSeconds, lossy?.meanSeconds], ["number", null]);
});

test("assumptions that differ between rows are printed once per row", () => {
  const lines = formatTableAssumptions([
    { label: "a", fields: { Bounds: "3 members", Faults: "up to 1 crash" } },
    { label: "b", fields: { Bounds: "3 members", Faults: "" } },
  ]);
  assert.deepEqual(lines, [
    "Bounds    3 members",
    "Faults    a: up to 1 crash",
    "          b: none",
  ]);
});
