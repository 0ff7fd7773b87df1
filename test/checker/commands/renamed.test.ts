/** Tests the handling of obsolete command-line names and of files in format version 1. */

import assert from "node:assert/strict";
import test from "node:test";

import { parseQuorateDocument } from "../../../traces/schema/read.ts";
import { runQuorate } from "./in-process.ts";

test("rejects an obsolete name on the command line and suggests its replacement", async () => {
  const cases = {
    "check etcd-3.5-prevote": "etcd-3.5+no-prevote",
    "check etcd-3.5 --cuts=1": "--partitions",
    "check etcd-3.5 --delay prompt": "--network sync",
    "check etcd-3.5 --property RoundsBounded:3": "ElectionRounds:3",
  };
  for (const [command, replacement] of Object.entries(cases)) {
    const { code, err } = await runQuorate(...command.split(" "));
    assert.equal(code, 2, command);
    assert.ok(err.includes(replacement), err);
  }
});

test("version 1 variant and scenario files are upgraded", () => {
  const variant = { format: "quorate-variant", version: 1, name: "mine", rules: {} } as const;
  assert.deepEqual(
    parseQuorateDocument(
      variant.format,
      JSON.stringify({ ...variant, says: "x", extends: "etcd-3.5-prevote" }),
    ),
    {
      ok: true,
      value: { ...variant, version: 2, description: "x", extends: "etcd-3.5+no-prevote" },
    },
  );
  const scenario = {
    format: "quorate-scenario",
    version: 1,
    name: "mine",
    extends: "rejoin",
  } as const;
  assert.deepEqual(
    parseQuorateDocument(
      scenario.format,
      JSON.stringify({ ...scenario, loose: ["1--2"], budgets: { cuts: 1 } }),
    ),
    {
      ok: true,
      value: { ...scenario, version: 2, flappingLinks: ["1--2"], budgets: { partitions: 1 } },
    },
  );
});

test("version 1 rule names and values are upgraded", () => {
  const [old, current] = [{ followersTimer: "runsOn" }, { followerTimer: "freeRunning" }];
  for (const [format, before, after] of [
    ["quorate-variant", { rules: old }, { rules: current }],
    ["quorate-scenario", { ownRules: { "mn-0": old } }, { memberOverrides: { "mn-0": current } }],
  ] as const) {
    const file = { format, name: "mine", extends: "base" };
    assert.deepEqual(
      parseQuorateDocument(format, JSON.stringify({ ...file, version: 1, ...before })),
      {
        ok: true,
        value: { ...file, version: 2, ...after },
      },
    );
  }
});

test("version 1 trace files are rejected", () => {
  const result = parseQuorateDocument(
    "quorate-trace",
    '{ "format": "quorate-trace", "version": 1 }',
  );
  assert.match(result.ok ? "" : result.error, /version 1 is no longer supported/);
});
