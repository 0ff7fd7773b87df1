/** Tests the smaller question that follows an unknown verdict. */

import assert from "node:assert/strict";
import test from "node:test";

import { narrowOptions } from "../../../checker/check/narrowing.ts";
import { resolveProperties } from "../../../checker/check/options/user-files.ts";
import { toCliArguments } from "../../../traces/format/options.ts";
import type { ModelOptions } from "../../../traces/format/options.ts";
import { runQuorate } from "../cli/in-process.ts";

function narrow(options: ModelOptions, variant = "etcd-3.5"): string | null {
  const narrowed = narrowOptions(variant, options, resolveProperties(["ElectionRounds"]));
  return narrowed && toCliArguments(narrowed).join(" ");
}

test("keeps only the options that do not enlarge the search", () => {
  assert.equal(narrow({ members: 7, loss: 3, electionTick: 10 }), "");
  assert.equal(narrow({ electionTick: 3, delay: 2 }), "--election-tick 3");
  assert.equal(narrow({ scenario: "rejoin", members: 5 }), "--scenario rejoin");
});

test("suggests nothing whose cost is unknown", () => {
  assert.equal(narrow({ scenario: "partition", members: 5 }), null);
  assert.equal(narrow({ loss: 1 }, "checker/examples/variants/backoff.variant.ts"), null);
});

test("the report ends with the smaller command", async () => {
  const options = "--delay 2 --property ElectionRounds --max-states 10";
  const { code, out } = await runQuorate("check", "etcd-3.5", ...options.split(" "));
  assert.equal(code, 3);
  assert.match(out, /likely to finish:\n.* check etcd-3.5 --property ElectionRounds$/m);
});
