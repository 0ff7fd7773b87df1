/** Tests the smaller question that follows an unknown verdict. */

import assert from "node:assert/strict";
import test from "node:test";

import { narrowOptions } from "../../../checker/check/narrowing.ts";
import { resolveProperties } from "../../../checker/options/user-files.ts";
import { toCliArguments } from "../../../traces/format/options.ts";
import type { ModelOptions } from "../../../traces/format/options.ts";
import { runQuorate } from "../commands/in-process.ts";

const narrow = (options: ModelOptions, property = "ElectionRounds"): string =>
  toCliArguments(narrowOptions("etcd-3.5", options, resolveProperties([property]))).join(" ");

test("changes only as many options as necessary", () => {
  assert.equal(narrow({ members: 7 }), "--members 7");
  assert.equal(narrow({ members: 7, loss: 3 }), "--members 5 --loss 1");
  assert.equal(narrow({ members: 5, delay: 2 }), "--members 3 --delay 0");
  assert.equal(narrow({ members: 5 }, "TimeToStableLeader"), "--members 3");
  assert.equal(narrow({ electionTick: 10 }, "TimeToStableLeader"), "--election-tick 5");
});

test("the report ends with the smaller command", async () => {
  const options = "--delay 2 --property ElectionRounds --max-states 10";
  const { code, out } = await runQuorate("check", "etcd-3.5", ...options.split(" "));
  assert.equal(code, 3);
  assert.match(out, /likely to finish:\n.* check etcd-3.5 --delay 0 --property ElectionRounds$/m);
});
