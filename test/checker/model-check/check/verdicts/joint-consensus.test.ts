/** Tests joint changes from a scenario file to the table of a trace, and the errors in such files. */

import { expect, test } from "vitest";

import { exportTrace, replay, type UserProperty } from "#checker/api.ts";
import { resolveModelOptions, resolveVariant } from "#checker/model-check/options/setup.ts";
import { planForVariant } from "#checker/library/replay/other-variant.ts";
import { getTip, openBranch } from "#checker/model-check/playground/branch.ts";
import { makeMove } from "#checker/model-check/playground/moves.ts";
import { check } from "#test/support/api.ts";
import { slowTest } from "#test/support/suite.ts";
import type { ScenarioFile, ScenarioFileChange } from "#traces/format/input-files.ts";
import { formatCounterexample } from "#traces/render/counterexample.ts";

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
  ["etcd-3.5+joint", [enter]],
  ["etcd-3.6+append-time+joint", [{ ...enter, autoLeave: false }, leave]],
] as const) {
  slowTest(`in ${variant}, a removed voter stops once joint consensus is left`, async () => {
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
    expect.assert(trace && replay(trace).ok);
    const text = formatCounterexample(trace).join("\n");
    expect(text).toMatch(/voters sn-2, old voters mn-0 mn-1 sn-2[^]*voters sn-2, learners mn-1/);
    const itf = await exportTrace(trace, "itf");
    expect(itf).toMatch(/enterJoint\(remove mn-0, addLearner mn-1/);
    expect(itf).toMatch(/"voters":\["sn-2"\],"learners":\[\],"outgoing":\["mn-0","mn-1","sn-2"\]/);

    expect(() => planForVariant(trace, resolveVariant("etcd-3.6"))).toThrow(/3\.6 does not/);

    const switchTo = (argument: string) =>
      makeMove({ branch: openBranch(trace), moves: [] }, { after: 1, kind: "release", argument });
    const { name } = getTip(switchTo("etcd-3.7").branch).setup.variant;
    expect(name).toBe(variant.replace(/3\.\d/, "3.7"));
    expect(() => switchTo("etcd-3.1.4")).toThrow(/no learners or membership changes before/);
    expect(() => switchTo("etcd-3.4")).toThrow(/joint consensus of etcd 3\.5/);
    if (!name.includes("append")) expect(() => switchTo("raft-basic")).toThrow(/cannot switch/);
  });
}

test("impossible joint changes are errors", () => {
  const resolve = (variant: string, fields: Partial<ScenarioFile>) => () =>
    resolveModelOptions(variant, { scenario: describeScenario(fields) });
  const joint = "etcd-3.6+joint";
  expect(() => resolveVariant("etcd-3.3+joint")).toThrow(/expected etcd 3\.5 or later/);
  expect(resolve("etcd-3.6", { changes: [enter] })).toThrow(/but etcd-3\.6 does not/);
  expect(resolve(joint, { changes: [enter, leave] })).toThrow(/change 2 is already in effect/);
  const unleft = [
    { ...enter, autoLeave: false },
    { kind: "addVoter", member: "mn-0" },
  ] as const;
  expect(resolve(joint, { changes: unleft })).toThrow(/change 2 must follow .* leaveJoint/);
  const twice = { ...enter, changes: [removal, removal] };
  expect(resolve(joint, { changes: [twice] })).toThrow(/"mn-0" is listed twice/);
  const memberOverrides = { "mn-1": { jointChanges: "none" } } as const;
  expect(resolve(joint, { changes: [enter], memberOverrides })).toThrow(/at every member/);
  const resolveLog = (change: ScenarioFileChange) =>
    resolve(joint, {
      cluster: ["a", "b"].map((name) => ({ name, term: 1, log: [{ term: 1, last: 1, change }] })),
    });
  const remove = (...members: (string | number)[]) =>
    resolveLog({ ...enter, changes: members.map((member) => ({ kind: "remove", member })) });
  expect(resolveLog(leave)).toThrow(/cluster\[0\]\.log: expected leaveJoint/);
  expect(remove("a", 1)).toThrow(/"a" is listed twice/);
  expect(remove("a", "b")).toThrow(/at least one voter/);
});
