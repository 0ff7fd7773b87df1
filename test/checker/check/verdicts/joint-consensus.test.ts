/** Tests joint changes from a scenario file to the table of a trace, and the errors in such files. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { exportTrace, replay, type UserProperty } from "../../../../checker/api.ts";
import { resolveModelOptions, resolveVariant } from "../../../../checker/check/options/setup.ts";
import type { ScenarioFile } from "../../../../traces/format/documents.ts";
import { formatCounterexample } from "../../../../traces/render/counterexample.ts";
import { check } from "../../../support/api.ts";

const removal = { kind: "remove", member: "mn-0" } as const;
const enter = {
  kind: "enterJoint",
  changes: [removal, { kind: "addLearner", member: "mn-1" }],
} as const;
const leave = { kind: "leaveJoint" } as const;

const describeScenario = (fields: Partial<ScenarioFile>): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  extends: "leader-crash",
  electionTick: 3,
  budgets: { crashes: 0, restarts: 0, proposals: 0 },
  ...fields,
});

for (const [variant, changes] of [
  ["etcd-3.4+prevote+joint", [enter]],
  ["etcd-3.6+append-time+joint", [{ ...enter, autoLeave: false }, leave]],
] as const) {
  test(`in ${variant}, a removed voter stops once joint consensus is left`, async () => {
    const property: UserProperty = {
      name: "Running",
      description: "mn-0 runs.",
      checkState: ({ members }) => (members[0]!.up ? null : "mn-0 has stopped"),
    };
    const { traces } = await check(
      { variant, scenario: describeScenario({ changes }) },
      { properties: [property] },
    );
    const trace = traces["Running"];
    assert.ok(trace && replay(trace).ok);
    const text = formatCounterexample(trace).join("\n");
    assert.match(text, /<oov>[^]*<-lv>/);
    assert.match(await exportTrace(trace, "itf"), /enterJoint\(remove mn-0, addLearner mn-1/);
  });
}

test("impossible joint changes are errors", () => {
  const resolve = (variant: string, fields: Partial<ScenarioFile>) => () =>
    resolveModelOptions(variant, { scenario: describeScenario(fields) });
  const joint = "etcd-3.6+joint";
  assert.throws(() => resolveVariant("etcd-3.3+joint"), /expected etcd 3\.4 or later/);
  assert.throws(resolve("etcd-3.6", { changes: [enter] }), /but etcd-3\.6 does not/);
  assert.throws(resolve(joint, { changes: [enter, leave] }), /change 2 is already in effect/);
  const unleft = [
    { ...enter, autoLeave: false },
    { kind: "addVoter", member: "mn-0" },
  ] as const;
  assert.throws(resolve(joint, { changes: unleft }), /change 2 must follow .* leaveJoint/);
  const twice = { ...enter, changes: [removal, removal] };
  assert.throws(resolve(joint, { changes: [twice] }), /"mn-0" is listed twice/);
  const cluster = ["a", "b"].map((name) => ({
    name,
    term: 1,
    log: [{ term: 1, last: 1, change: leave }],
  }));
  assert.throws(resolve(joint, { cluster }), /cluster\[0\]\.log: expected leaveJoint/);
});
