/**
 * Compares reduced with unreduced searches. Each row of the table names some models, the reductions to
 * switch off, and what the two searches must then have in common (see preserved.ts).
 */

import { describe, expect, test, type TestContext } from "vitest";

import { findInvariant, safetyProperties } from "#checker/core/properties/properties.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { mutantVariants } from "#checker/model-check/modules/mutants.ts";
import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import {
  reductionRegistry,
  reductionSwitches,
  selectReductions,
  type ReductionName,
  type ReductionSwitch,
} from "#model/reductions/registry.ts";
import { createScenario } from "#test/support/builders.ts";
import { buildModelSetup, type ModelSetupOptions } from "#test/support/model.ts";
import { createMutantStep, withoutModule } from "#test/support/mutants.ts";
import { assertForRandomSetups, withSearchOverrides } from "#test/support/random-config.ts";
import { ifExtended, selectBySuite } from "#test/support/suite.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { preserved, search, type Model, type Preserved, type Search } from "./preserved.ts";

interface Comparison {
  /** Completes "the reduced search is right …". */
  readonly where: string;
  /** Models that are searched to their end, or a function that adapts each of some random ones. */
  readonly models: readonly Model[] | ((random: ModelSetup) => ModelSetup);
  /** Each entry gives one unreduced search. */
  readonly without: readonly (readonly ReductionSwitch[])[];
  readonly preserves: readonly Preserved[];
  /** By default, the reductions must change the graph of each listed model. With "none", they merge nothing. */
  readonly effect?: "some" | "none" | "either";
}

const slow = <Item>(...items: Item[]) => selectBySuite({ fast: [], slow: items });

/** The incident's scenario, with a short election timeout. */
const rejoin = (variant: string, electionTick: number, searchConfig: SearchConfigOverrides) =>
  buildModelSetup(variant, { electionTick, searchConfig });

const sync = { delay: "sync" } as const;
const forProgress = { abstraction: "progress" } as const;
const forSafety = { abstraction: "safety", symmetry: true } as const;

/** Partial-order reduction and full channels would change the depth at which a state is found. */
const keepingDepths = { por: false, capacity: 8 } as const;

/** Terms are bounded only by the number of campaigns, unless they are normalized. */
const fewCampaigns = { ...sync, maxCampaigns: selectBySuite({ fast: 1, slow: 2 }) };

const leaderless = createScenario("--");

/** Two members follow a leader that is down for good. */
const crashedLeader = createScenario("xff");

/** A follower that lacks an entry, so that the answer to a heartbeat makes its leader send. */
const withLaggingFollower = ({ cluster, ...scenario }: ScenarioFile): ScenarioFile => ({
  ...scenario,
  cluster: cluster!.with(1, { ...cluster![1]!, commit: 1, log: [{ term: 2, last: 1 }] }),
});

/** A small model in which each reduction has something to merge. A new one does not compile without it. */
const smallModels: Record<ReductionName, ModelSetupOptions> = {
  "lazy timeouts": { scenario: leaderless },
  "term normalization": { scenario: leaderless },
  symmetry: { scenario: leaderless, searchConfig: { symmetry: true } },
  "partial order": { scenario: createScenario("---", 2), searchConfig: { maxCampaigns: 1 } },
  "unread values": { scenario: leaderless, searchConfig: forProgress },
  "stable leader": { scenario: leaderless, searchConfig: { abstraction: "safety" } },
  "down members": { scenario: createScenario("x--"), searchConfig: forProgress },
  // With late application, a read is followed until it is served. finished-reads.test.ts tests earlier ends.
  "finished reads": {
    scenario: { ...withLaggingFollower(createScenario("Lf")), appliesLate: true },
    searchConfig: { abstraction: "reads", maxCampaigns: 0 },
    budgets: { reads: 1 },
  },
  "dead messages": { scenario: leaderless },
};

/** Each network gives a step other effects. Only a synchronous one counts the messages sent, for example. */
function putOnEachNetwork(name: ReductionName): Model[] {
  const { budgets, searchConfig, ...options } = smallModels[name];
  const untimed = { delay: "async", skew: "async", timers: "free" } as const;
  const models = [sync, { delay: 0 }, untimed].map((network) => {
    const setup = buildModelSetup("etcd-3.4", {
      ...options,
      searchConfig: { maxCampaigns: 2, ...network, ...searchConfig },
    });
    const timers = network === untimed && { expiries: 2, heartbeats: 1 };
    const allBudgets = { ...setup.scenario.budgets, ...timers, ...budgets };
    return { ...setup, scenario: { ...setup.scenario, budgets: allBudgets } };
  });
  const applicable = models.filter((model) => selectReductions(model).includes(name));
  return selectBySuite({ fast: applicable.slice(0, 1), slow: applicable });
}

/** The leader crashes while the members change in ways that etcd's server never uses. */
function listMembershipModels(options: object): Model[] {
  const removeLeader = { kind: "remove", member: "sn-2" } as const;
  const demote = { kind: "addLearner", member: "mn-0" } as const;
  const changeByVariant = {
    "etcd-3.6+append-time": removeLeader,
    "etcd-3.6+joint": { kind: "enterJoint", changes: [demote] },
    "etcd-3.5+append-time+joint": { kind: "enterJoint", changes: [removeLeader, demote] },
  } as const;
  return Object.entries(changeByVariant).map(([variant, change]) => {
    const scenario: ScenarioFile = {
      format: "quorate-scenario",
      version: 2,
      extends: "leader-crash",
      electionTick: 3,
      budgets: { restarts: 0, proposals: 0 },
      removedMembers: "keep-running",
      changes: [change],
    };
    return withSearchOverrides(resolveModelOptions(variant, { scenario, ...options }), forSafety);
  });
}

const comparisons: readonly Comparison[] = [
  ...(Object.keys(smallModels) as ReductionName[]).map((name): Comparison => ({
    where: `in a small model for ${name}`,
    models: putOnEachNetwork(name),
    without: [[reductionRegistry[name].option]],
    preserves: ["kinds of step"],
  })),
  {
    where: "in random models with renumbered terms",
    models: (setup) => withSearchOverrides(setup, keepingDepths),
    without: [["term-normalization"]],
    preserves: ["depths of violations", "depths of states", "progress"],
  },
  {
    where: "in random models with symmetry",
    models: (setup) => withSearchOverrides(setup, { por: false, symmetry: true }),
    without: [["symmetry"]],
    preserves: ["depths of violations", "depths of orbits"],
  },
  {
    where: "in random models with symmetry, renumbered terms and lazy timeouts",
    models: (setup) => withSearchOverrides(setup, { por: false, symmetry: true }),
    without: [["symmetry", "term-normalization", "lazy-timeouts"]],
    preserves: ["depths of violations"],
  },
  {
    where: "in random models with lazy timeouts",
    models: (setup) => withSearchOverrides(setup, { por: false }),
    without: [["lazy-timeouts"]],
    preserves: ["depths of violations", "progress"],
  },
  {
    where: "in random models with all their faults",
    models: (setup) => setup,
    without: [["partial-order"], ["term-normalization"], ["lazy-timeouts"]],
    preserves: ["violations", "progress"],
  },
  {
    where: "in random models without budgets",
    models: (setup) => {
      const scenario = { ...setup.scenario, electionTick: 2, budgets: zeroFaultBudgets };
      const delay = setup.searchConfig.network.delay === 1 ? 1 : "sync";
      const bounds = { maxCampaigns: 1, capacity: 8, skew: 1, loss: 0, dup: 0 };
      return withSearchOverrides({ ...setup, scenario }, { ...bounds, delay });
    },
    without: [["partial-order"]],
    preserves: ["violations", "progress"],
  },
  {
    where: "after a rejoin",
    models: [
      "etcd-3.1.4",
      ...slow("etcd-3.4+prevote"),
      ...ifExtended("etcd-3.4", "etcd-3.1.4+no-check-quorum"),
    ].map((variant) => rejoin(variant, 3, fewCampaigns)),
    without: [
      ["term-normalization"],
      ["lazy-timeouts"],
      ["partial-order"],
      ["term-normalization", "lazy-timeouts", "partial-order"],
    ],
    preserves: ["violations", "progress"],
  },
  {
    where: "if deliveries interleave with ticks",
    models: slow(rejoin("etcd-3.4", 2, { maxCampaigns: 1, delay: 0 })),
    without: [["term-normalization"], ["partial-order"]],
    preserves: ["violations", "progress"],
  },
  {
    where: "about progress",
    models: [
      rejoin("etcd-3.1.4", 3, { ...sync, maxCampaigns: 2 }),
      buildModelSetup("etcd-3.4", { scenario: crashedLeader, searchConfig: sync }),
      ...slow(
        rejoin("etcd-3.4", 4, sync),
        rejoin("etcd-3.5", 3, sync),
        rejoin("etcd-3.6", 3, sync),
        rejoin("etcd-3.4", 3, { ...sync, order: "any" }),
        rejoin("etcd-3.4", 3, { delay: 0, maxCampaigns: 1 }),
      ),
    ].map((setup) => withSearchOverrides(setup, forProgress)),
    without: [["abstraction"]],
    preserves: ["progress", "eventual states", "bisimulation classes"],
  },
  {
    where: "about progress if messages are lost",
    models: slow(rejoin("etcd-3.4", 3, { ...sync, ...forProgress, loss: 1, maxCampaigns: 1 })),
    without: [["abstraction"]],
    preserves: ["progress", "eventual states", "bisimulation classes"],
    effect: "none",
  },
  {
    where: "about safety",
    models: slow(
      rejoin("etcd-3.4+prevote", 3, { ...forSafety, ...sync }),
      rejoin("etcd-3.1.4", 3, { ...forSafety, ...sync }),
      ...ifExtended(
        rejoin("etcd-3.4", 3, { ...forSafety, maxCampaigns: 1 }),
        rejoin("etcd-3.4", 4, { ...forSafety, ...sync, loss: 1 }),
      ),
    ),
    without: [["abstraction", "symmetry"]],
    preserves: ["leaderless states"],
  },
  {
    where: "while the members change",
    models: slow(
      ...ifExtended(...listMembershipModels({ transfers: 1 })),
      ...listMembershipModels({ network: "async", expiries: 1, crashes: 0 }),
    ),
    without: [["term-normalization", "abstraction", "symmetry", "partial-order"]],
    preserves: ["roles and memberships"],
  },
  {
    where: "about the safety of mutants",
    models: ifExtended({ loss: 0 }, { loss: 1, maxCampaigns: 1 }).flatMap((bounds) =>
      mutantVariants.map(({ name }) => ({
        ...rejoin("etcd-3.4", 4, { ...sync, ...forSafety, ...bounds }),
        stepNode: createMutantStep(name),
        // Only a mutant that keeps truncating its log has more states, and it never runs out of them.
        options: { properties: safetyProperties, limits: { maxStates: 30_000 } },
      })),
    ),
    without: [["abstraction", "symmetry"]],
    preserves: ["violations"],
    effect: "either",
  },
  {
    where: "about the first violation of mutants",
    models: mutantVariants
      .filter(({ scenario }) => scenario === "bootstrap")
      .map(({ name, caughtBy }) => {
        const searchConfig = { por: false, termNormalization: false, symmetry: true };
        return {
          ...withoutModule(buildModelSetup(name, { scenario: "bootstrap", searchConfig })),
          stepNode: createMutantStep(name),
          options: { properties: [findInvariant(caughtBy)!], exploresAll: false },
        };
      }),
    without: [["symmetry"]],
    preserves: ["depths of violations"],
  },
];

const sample = selectBySuite({
  fast: { count: 3, maxStates: 150 },
  slow: { count: 12, maxStates: 1000 },
  extended: { count: 40, maxStates: 1000 },
});

const switchOff = (model: Model, switches: readonly ReductionSwitch[]): Model =>
  switches.reduce((each, name) => withSearchOverrides(each, reductionSwitches[name]), model);

/** Tests whether the reduced search has skipped a step, or has renumbered a state. */
const hasEffect = (reduced: Search, full: Search): boolean =>
  reduced.transitions !== full.transitions || reduced.lastKey !== full.lastKey;

/** Compares the searches of each model, and returns all that was at stake in them. */
async function compare(row: Comparison, context: TestContext): Promise<Set<Preserved>> {
  const { models, without, preserves, effect = "some" } = row;
  const atStake = new Set<Preserved>();
  function assertPreserved(names: readonly Preserved[], reduced: Search, full: Search): void {
    for (const name of names) if (preserved[name].assert(reduced, full) > 0) atStake.add(name);
  }

  if (typeof models === "function") {
    await assertForRandomSetups(context, sample.count, async (random) => {
      const reduced = await search(models(random), preserves, sample.maxStates);
      const possible = (isExact: boolean) =>
        preserves.filter((name) => isExact || !preserved[name].needsWholeGraph);
      if (possible(reduced.isExact).length === 0) return;
      for (const switches of without) {
        const maxStates = (reduced.isExact ? 8 : 1) * sample.maxStates;
        const full = await search(switchOff(reduced.model, switches), preserves, maxStates);
        assertPreserved(possible(reduced.isExact && full.isExact), reduced, full);
      }
    });
    return atStake;
  }

  for (const model of models) {
    const reduced = await search(model, preserves);
    for (const switches of without) {
      const full = await search(switchOff(model, switches), preserves);
      assertPreserved(preserves, reduced, full);
      if (model.options === undefined) expect(reduced.states).toBeLessThanOrEqual(full.states);
      if (effect === "some") expect(hasEffect(reduced, full), switches.join()).toBe(true);
      if (effect === "none") expect(reduced.states).toBe(full.states);
    }
  }
  return atStake;
}

describe("the reduced search is right", () => {
  for (const row of comparisons) {
    if (Array.isArray(row.models) && row.models.length === 0) continue;
    test(row.where, async (context) => {
      const atStake = await compare(row, context);
      // The few random models of the fast suite may all be too large to be searched to their end.
      const isOptional = (name: Preserved) =>
        typeof row.models === "function" &&
        preserved[name].needsWholeGraph &&
        selectBySuite({ fast: true, slow: false });
      expect(row.preserves.filter((name) => !atStake.has(name) && !isOptional(name))).toEqual([]);
    });
  }
});
