/**
 * Tests which reductions are selected for a configuration. See model/reductions/applicability.ts
 * for the soundness arguments.
 */

import { expect, test } from "vitest";

import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { budgetDefinitions } from "#model/cluster/scenarios/budgets.ts";
import type { InitialMemberSpec } from "#model/cluster/scenarios/scenarios.ts";
import { etcdVariants } from "#model/cluster/variants/variants.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import {
  isReductionApplicable,
  mayTermsDiverge,
  type SoundnessArgumentName,
} from "#model/reductions/applicability.ts";
import {
  reductionRegistry,
  reductionSwitches,
  selectReductions,
  type ReductionName,
} from "#model/reductions/registry.ts";
import { assertAcceptsAndRejects } from "#test/support/assertions.ts";
import {
  buildFixtureSetup,
  buildScenario,
  type ScenarioFixtureOverrides,
} from "#test/support/builders.ts";

const allArguments: SoundnessArgumentName[] = [
  "renumbering",
  "symmetry",
  "partialOrder",
  "stableTimers",
  "deadMessages",
];
const listExcluded = (
  rules: Partial<RaftRules>,
  scenario: ScenarioFixtureOverrides = {},
  config: SearchConfigOverrides = {},
) =>
  allArguments.filter(
    (argument) => !isReductionApplicable(argument, buildFixtureSetup(config, scenario, rules)),
  );
const select = (config: SearchConfigOverrides, scenario: ScenarioFixtureOverrides = {}) =>
  selectReductions(buildFixtureSetup(config, scenario));
const links = [{ from: 1, to: 2, oneWay: false }];
const lastingFaults: ScenarioFixtureOverrides[] = [
  { broken: links },
  { flappingLinks: links },
  { pauseTicks: 2 },
  { memberOverrides: { 1: {} } },
];
const withCondition = (condition: string) => ({
  cluster: ["up", condition].map((condition) => ({
    condition,
    log: [],
  })) as unknown as InitialMemberSpec[],
});

test("every reduction applies to every built-in etcd variant", () => {
  for (const { name, rules } of etcdVariants) expect(listExcluded(rules), name).toStrictEqual([]);
});

test("applies only term normalization to a variant module", () => {
  expect(listExcluded({ module: "hash" })).toStrictEqual(allArguments.slice(1));
});

test("disables a reduction if its soundness argument does not cover the scenario or the network", () => {
  for (const fault of [...lastingFaults, { unlimitedFaults: true } as const])
    expect(listExcluded({}, fault)).toStrictEqual(["stableTimers"]);
  expect(listExcluded({}, { steps: ["add"] })).toStrictEqual(["symmetry", "stableTimers"]);
  expect(listExcluded({}, { voters: [1, 2] })).toStrictEqual(["symmetry", "stableTimers"]);
  expect(listExcluded({}, { budgets: { powerLosses: 1 } })).toStrictEqual([
    "renumbering",
    "symmetry",
    "partialOrder",
    "stableTimers",
    "deadMessages",
  ]);
  expect(listExcluded({}, { budgets: { inputs: 1 } })).toStrictEqual(allArguments.slice(1));
  for (const name of budgetDefinitions.map(({ name }): string => name)) {
    if (name === "powerLosses" || name === "inputs") continue;
    expect(listExcluded({}, { budgets: { [name]: 1 } }), name).toStrictEqual([
      ...({ heartbeats: ["partialOrder"], reconfigurations: ["symmetry"] }[name] ?? []),
      "stableTimers",
    ]);
  }
  expect(listExcluded({}, {}, { timers: "free" })).toStrictEqual(["partialOrder", "stableTimers"]);
});

test("a membership change in an initial log disables symmetry and the timer reductions", () => {
  const log = [{ term: 5, last: 10, change: { kind: "remove", member: 3 } } as const];
  const cluster = withCondition("up").cluster.map((member) => ({ ...member, log }));
  expect(listExcluded({}, withCondition("up"))).toStrictEqual([]);
  expect(listExcluded({}, { cluster })).toStrictEqual(["symmetry", "stableTimers"]);
});

test("each reduction is selected when requested and disabled by its option", () => {
  const off = {
    timeouts: "eager",
    termNormalization: false,
    por: false,
    symmetry: false,
    abstraction: "none",
  } as const;
  const requests: Record<ReductionName, [SearchConfigOverrides, ScenarioFixtureOverrides?]> = {
    "lazy timeouts": [{}],
    "term normalization": [{}],
    "partial order": [{}],
    symmetry: [{ symmetry: true }],
    "unread values": [{ abstraction: "progress" }],
    "stable leader": [{ abstraction: "safety" }],
    "down members": [{ abstraction: "progress" }, withCondition("down")],
    "finished reads": [{ abstraction: "reads" }],
    "dead messages": [{ timers: "free" }],
  };
  for (const name of Object.keys(requests) as ReductionName[]) {
    const [config, scenario] = requests[name];
    const { option, description } = reductionRegistry[name];
    expect(description).toMatch(/^[A-Z].+\.$/);
    expect(select(config, scenario)).toContain(name);
    expect(select({ ...config, ...reductionSwitches[option] }, scenario)).not.toContain(name);
  }
  expect(select(off)).toStrictEqual([]);
  expect(select({})).toStrictEqual(["lazy timeouts", "term normalization", "partial order"]);
  expect(select({ timers: "free" })).toStrictEqual(["term normalization", "dead messages"]);
});

test("a requested reduction is not selected unless its preconditions hold", () => {
  const progress = { abstraction: "progress" } as const;
  expect(select({ symmetry: true }, { flappingLinks: links })).not.toContain("symmetry");
  expect(select({ ...progress, loss: 1 })).not.toContain("stable leader");
  expect(select({ ...progress, delay: 2 })).not.toContain("stable leader");
  expect(select(progress, withCondition("down"))).not.toContain("stable leader");
  expect(select({ ...progress, termNormalization: false }, withCondition("down"))).not.toContain(
    "down members",
  );
  assertAcceptsAndRejects(
    (fields: ScenarioFixtureOverrides) =>
      select(progress, { ...withCondition("down"), ...fields }).includes("down members"),
    {
      yes: [{}],
      no: [
        withCondition("up"),
        { budgets: { crashes: 1, restarts: 1 } },
        { budgets: { restarts: 1 }, steps: ["add"] },
      ],
    },
  );
});

test("terms may diverge if a member can stay down or unreachable", () => {
  assertAcceptsAndRejects(
    (fields: ScenarioFixtureOverrides) => mayTermsDiverge(buildScenario(fields)),
    {
      yes: [
        ...lastingFaults,
        { steps: ["add"] },
        { budgets: { crashes: 1 } },
        { budgets: { crashes: 2, restarts: 2 } },
        { voters: [1, 2], budgets: { crashes: 1, restarts: 1 } },
        { budgets: { crashes: 1, restarts: 1, partitions: 1, soloCampaigns: 1 } },
        withCondition("down"),
        withCondition("isolated"),
      ],
      no: [{}, { budgets: { crashes: 1, restarts: 1 } }, withCondition("restarted")],
    },
  );
});
