/** Measures how many states each reduction saves, by switching off one at a time, and then all of them. */

import { safetyProperties } from "#checker/core/properties/properties.ts";
import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { reductionSwitches } from "#model/reductions/registry.ts";
import { exploreWithTestDefaults } from "#test/checker/core/explore/search-helpers.ts";
import { buildModelSetup, type ModelSetupOptions } from "#test/support/model.ts";
import { startTable } from "./table.ts";

const sync = { delay: "sync" } as const;
const budgets = { crashes: 0, restarts: 0 };

/** The campaigns are bounded, because terms would otherwise be unbounded without their normalization. */
const savingsModels = {
  rejoin: ["etcd-3.1.4", { scenario: "rejoin" }],
  partition: ["etcd-3.4", { scenario: "partition", searchConfig: { ...sync, maxCampaigns: 2 } }],
  "leader-crash": ["etcd-3.4", { scenario: "leader-crash", searchConfig: sync }],
  bootstrap: ["etcd-3.4", { scenario: "bootstrap", budgets }],
  "five members": ["etcd-3.4", { scenario: "bootstrap", budgets, members: 5, searchConfig: sync }],
  "figure-8": ["raft-basic", { scenario: "figure-8", searchConfig: sync }],
} satisfies Record<string, readonly [variant: string, ModelSetupOptions]>;

type ModelName = keyof typeof savingsModels;

export const savingsModelNames = Object.keys(savingsModels) as ModelName[];

/** @throws If the search finds a violation of safety, which none of these models has. */
export async function countStates(name: ModelName, off: SearchConfigOverrides = {}) {
  const [variant, options]: readonly [string, ModelSetupOptions] = savingsModels[name];
  const searchConfig = { maxCampaigns: 1, symmetry: true, ...options.searchConfig, ...off };
  const setup = buildModelSetup(variant, { ...options, electionTick: 2, searchConfig });
  const { states, transitions, violations } = await exploreWithTestDefaults(
    createReducedCluster(setup),
    {
      properties: safetyProperties,
    },
  );
  if (violations.some(Boolean)) throw new Error(`${name} is unsafe with ${JSON.stringify(off)}`);
  return { states, transitions };
}

export async function measureSavings(names: readonly ModelName[]): Promise<void> {
  const { abstraction, ...switches } = reductionSwitches;
  const none = Object.assign({}, ...Object.values(switches)) as SearchConfigOverrides;
  const printRow = startTable({ Model: 12, Without: 18, States: 9, Transitions: 11 });
  for (const name of names)
    for (const [without, off] of Object.entries({ nothing: {}, ...switches, any: none })) {
      // Without any reduction, five members have about 19 million states.
      if (name === "five members" && off === none) continue;
      const { states, transitions } = await countStates(name, off);
      printRow([name, without, states, transitions]);
    }
}
