/**
 * What each reduction saves: for each scenario, a question small enough to be searched to its end
 * without any, counted with all of them, without each one, and with none.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { createCluster, resolveSetup, summarizeNetwork } from "../../../checker/check/setup.ts";
import type { SetupOptions } from "../../../checker/check/setup.ts";
import { safetyProperties } from "../../../checker/properties/properties.ts";
import type { SearchConfigOverrides, SearchConfig } from "../../../model/cluster/config.ts";
import { exploreWithTestDefaults } from "./search-helpers.ts";

type Reductions = Required<Omit<SearchConfig["reductions"], "abstraction">>;

const all: Reductions = {
  termNormalization: true,
  timeouts: "lazy",
  por: true,
  symmetry: true,
};
const none: Reductions = {
  termNormalization: false,
  timeouts: "eager",
  por: false,
  symmetry: false,
};

/** As the columns of the table name them. */
const settings: Readonly<Record<string, Reductions>> = {
  all,
  "without labels": { ...all, termNormalization: false },
  "without timeouts": { ...all, timeouts: none.timeouts },
  "without deliveries": { ...all, por: false },
  "without symmetry": { ...all, symmetry: none.symmetry },
  none,
};

export interface ReductionBenchmark {
  readonly variant: string;
  readonly options: SetupOptions;
}

/** Terms grow without end where labels are absolute, so campaigns are bounded throughout. */
const asked = (
  variant: string,
  scenario: string,
  searchConfig: SearchConfigOverrides,
  more: Partial<SetupOptions> = {},
): ReductionBenchmark => ({
  variant,
  options: { scenario, electionTick: 2, budgets: {}, searchConfig, ...more },
});

const withoutCrashes = { crashes: 0, restarts: 0 };

export const reductionBenchmarks: readonly ReductionBenchmark[] = [
  asked("etcd-3.1.4", "rejoin", { maxCampaigns: 2 }),
  asked("etcd-3.4", "partition", { maxCampaigns: 2, delay: "sync" }),
  asked("etcd-3.4", "leader-crash", { maxCampaigns: 2, delay: "sync" }),
  asked("etcd-3.4", "bootstrap", { maxCampaigns: 1 }),
  asked(
    "etcd-3.4",
    "bootstrap",
    { maxCampaigns: 1, delay: "sync" },
    { members: 5, budgets: withoutCrashes },
  ),
  asked("raft-basic", "figure-8", { maxCampaigns: 1, delay: "sync" }),
];

interface Counted {
  readonly states: number;
  readonly transitions: number;
  readonly verdict: "holds" | "violated";
}

export interface ReductionSavings {
  readonly variant: string;
  readonly scenario: string;
  readonly members: number;
  readonly network: string;
  readonly counted: Readonly<Record<string, Counted>>;
}

export async function measureReductionSavings({
  variant,
  options,
}: ReductionBenchmark): Promise<ReductionSavings> {
  const { scenario, searchConfig } = resolveSetup(variant, options);
  const counted: Record<string, Counted> = {};
  for (const [name, reductions] of Object.entries(settings)) {
    const question = resolveSetup(variant, {
      ...options,
      searchConfig: { ...options.searchConfig, ...reductions },
    });
    const found = await exploreWithTestDefaults(createCluster(question), {
      properties: safetyProperties,
    });
    const isBroken = found.violations.some((violation) => violation !== null);
    const { states, transitions } = found;
    counted[name] = { states, transitions, verdict: isBroken ? "violated" : "holds" };
  }
  const bound = `campaigns ${searchConfig.bounds.maxCampaigns ?? "any"}`;
  return {
    variant,
    scenario: scenario.name,
    members: scenario.members,
    network: `${summarizeNetwork(searchConfig)}, ${bound}`,
    counted,
  };
}

const golden = fileURLToPath(new URL("../../golden/reductions.json", import.meta.url));

export const readGoldenReductionSavings = (): readonly ReductionSavings[] =>
  JSON.parse(readFileSync(golden, "utf8")) as readonly ReductionSavings[];

/** The largest takes a minute or two. */
export async function writeGoldenReductionSavings(): Promise<void> {
  const rows: ReductionSavings[] = [];
  for (const question of reductionBenchmarks) rows.push(await measureReductionSavings(question));
  writeFileSync(golden, `${JSON.stringify(rows, null, 1)}\n`);
}
