/** Specifies a module's `timing`: what is a valid one, and how the plan obeys it. */

import { expect, test } from "vitest";

import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { findTimingProblem } from "#checker/model-check/modules/declarations/timing.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { findTimingConflict } from "#model/cluster/timers/timing.ts";
import { buildFixtureSetup, type ScenarioFixtureOverrides } from "#test/support/builders.ts";
import { planFor, selectTasks } from "#test/support/plan.ts";
import { specify } from "#test/support/specify.ts";
import { slowTest } from "#test/support/suite.ts";
import { edit, examplePath } from "./designs.support.ts";

test.for<[unknown, RegExp]>([
  [1, /^timing: expected an object/],
  [null, /^timing: expected an object/],
  [[], /^timing: expected an object/],
  [{}, /^timing.skew: expected 1 to 10 whole ticks, got undefined/],
  [{ skew: 0 }, /even perfect clocks differ by 1/],
  [{ skew: 11 }, /^timing.skew/],
  [{ skew: 1, delay: 0.5 }, /^timing.delay: expected 0 to 10/],
  [{ skew: 1, delay: "async" }, /Omit it to allow any delay/],
  [{ skew: 1, drift: 1 }, /^timing.drift: unknown field/],
])("the declaration %j gets one error", ([timing, message]) => {
  expect(findTimingProblem(timing)).toMatch(message);
});

test.for([undefined, { skew: 1 }, { skew: 10, delay: 10 }])(
  "the declaration %j is valid",
  (timing) => {
    expect(findTimingProblem(timing)).toBeNull();
  },
);

type Claim = [
  network: SearchConfigOverrides,
  scenario?: ScenarioFixtureOverrides,
  property?: string,
];

function isClaimed([network, scenario, property = "LinearizableReads"]: Claim): boolean {
  const variant = loadVariantModuleObject(
    { extends: "etcd-3.6", timing: { skew: 2, delay: 1 } },
    resolveVariant,
  );
  return (
    findTimingConflict({ ...buildFixtureSetup(network, scenario), variant }, property) === null
  );
}

specify("a module with a skew of 2 and a delay of 1 claims a property", isClaimed, {
  yes: {
    "the network has those bounds": [{ skew: 2, delay: 1 }],
    "the property ignores them": [{ skew: 3 }, {}, "ElectionSafety"],
  },
  no: {
    "the skew is larger": [{ skew: 3 }],
    "the skew has no bound": [{ skew: "async" }],
    "the delay is longer": [{ delay: 2 }],
    "the delay has no bound": [{ skew: 1, delay: "async" }],
    "a member may pause": [{}, { pauseTicks: 1 }],
    "it may do so for any time": [{}, { openEndedPauses: true }],
  },
});

/** Lists the delay and the skew of each task that asks about a property. A sole voter needs no clock. */
const listNetworks = (plan: ReturnType<typeof planFor>, property: string): string[] => [
  ...new Set(
    plan.tasks
      .filter(
        ({ properties, search }) => properties.includes(property) && search.id !== "sole-voter",
      )
      .map(({ setup: { searchConfig } }) => searchConfig.network)
      .map(({ delay, skew }) => `${delay} ${skew}`),
  ),
];

test("the suite bounds only reads and the module's invariants", () => {
  const plan = planFor(examplePath);
  expect(listNetworks(plan, "LinearizableReads")).toEqual(["0 1"]);
  expect(listNetworks(plan, "LeaseIsExclusive").sort()).toEqual(["0 1", "sync 1"]);
  expect(listNetworks(plan, "ElectionSafety")).toContain("async async");
});

slowTest(
  "the exact search of reads takes the declared bounds, unless an option narrows them",
  () => {
    const variant = edit("skew: 1, delay: 0", "skew: 2, delay: 1");
    const reads = "LinearizableReads";
    const list = (options: ModelOptions) =>
      listNetworks(planFor(variant, { scenario: "reads", properties: [reads], ...options }), reads);
    expect([list({}), list({ network: "sync" }), list({ skew: 1 })]).toEqual([
      ["1 2"],
      ["sync 2"],
      ["1 1"],
    ]);
  },
);

slowTest.for<[ModelOptions, RegExp]>([
  [{ skew: 2 }, /claims LeaseIsExclusive only with timing.skew 1, but the skew is 2/],
  [{ delay: 1 }, /only with timing.delay 0, but the delay is 1/],
  [{ pauseTicks: 3 }, /a pause stops a member's clock/],
])("a scenario with %j is an error, unless the invariant is skipped", ([given, message]) => {
  const options = { scenario: "partition", ...given };
  expect(() => planFor(examplePath, options)).toThrow(message);
  expect(() => planFor(examplePath, { ...options, skip: ["LeaseIsExclusive"] })).not.toThrow();
});

slowTest("safety is sampled with each timeout of the timed sample", () => {
  const plan = planFor(edit("skew: 1", "skew: 4"));
  const [untimed, timed] = ["random-faults", "timed-faults"].map((name) => {
    const { scope } = selectTasks(plan, name).tasks[0]!;
    return "electionTicks" in scope ? scope.electionTicks : [];
  });
  expect(timed).toContain(17);
  expect(untimed).toEqual(expect.arrayContaining([...timed!]));
});

test.for([
  [{ skew: 2 }, "async 2"],
  [{ skew: 2, delay: 1 }, "1 2"],
] as const)("every search of reads goes to the limits of the timing %j", ([timing, network]) => {
  const variant = loadVariantModuleObject({ extends: "etcd-3.6", timing }, resolveVariant);
  const plan = planFor(variant, { properties: ["LinearizableReads"] });
  expect(listNetworks(plan, "LinearizableReads")).toEqual([network]);
});
