/** Provides what the exact searches for invariants and for progress properties have in common. */

import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { ClusterSearchResult } from "../../analysis/search-gaps.ts";
import { withZeroCounts } from "../../explore/counters.ts";
import type { SearchContext } from "../../explore/search-context.ts";
import { TermNormalizationError } from "../../variants/normalization-audit.ts";
import type { MethodOutcome, MethodSearch } from "./method.ts";
import { listAppliedReductions, withoutTermNormalization } from "./reductions.ts";

/** The outcome of a search, together with the model that was explored. */
export interface FinishedSearch {
  readonly setup: ModelSetup;
  readonly cluster: ClusterTransitionSystem;
  readonly explored: ClusterSearchResult;
}

/** Names a search in progress messages. */
export const labelSearch = ({ variant, scenario }: ModelSetup): string =>
  `${variant.name}, ${scenario.name}`;

export function summarizeSearch({ setup, cluster, explored }: FinishedSearch): MethodSearch {
  const { states, transitions, depth, frontier, stopReason } = explored;
  return {
    states,
    transitions,
    depth,
    frontier,
    stopReason,
    reductions: listAppliedReductions(setup),
    boundHits: withZeroCounts(cluster.bounds, explored.boundHits),
    actions: withZeroCounts(cluster.actionKinds, explored.actions),
  };
}

export const noStepsVacuity = "no member ever takes a step";

/**
 * The default state limit for a variant module. Its search might otherwise never end, because most
 * reductions are disabled and the module may have an unbounded counter.
 */
const defaultMaxModuleStates = 3_000_000;

/**
 * Runs `search`, with two safeguards if the variant is a module. First, a default state limit
 * applies unless the user has set a state or time limit. Second, if the module violates an
 * assumption of term normalization (the reduction that renumbers terms and log indexes), `search`
 * is called again with normalization disabled and with a bound on campaigns.
 */
export async function searchWithModuleSafeguards(
  setup: ModelSetup,
  parentContext: SearchContext,
  search: (setup: ModelSetup, context: SearchContext) => Promise<MethodOutcome>,
): Promise<MethodOutcome> {
  const { limits } = parentContext;
  const isUnlimited = limits.maxStates === Infinity && limits.maxSeconds === Infinity;
  const context =
    setup.variant.rules.module !== undefined && isUnlimited
      ? { ...parentContext, limits: { ...limits, maxStates: defaultMaxModuleStates } }
      : parentContext;
  try {
    return await search(setup, context);
  } catch (error) {
    if (!(error instanceof TermNormalizationError)) throw error;
    const searchConfig = withoutTermNormalization(setup.searchConfig);
    const { findings, searches } = await search({ ...setup, searchConfig }, context);
    const note =
      `term normalization is disabled and campaigns are limited to ${searchConfig.bounds.maxCampaigns}, ` +
      `because ${error.reason}`;
    return {
      findings: findings.map((finding) => ({
        ...finding,
        notes: [note, ...(finding.notes ?? [])],
      })),
      searches,
    };
  }
}
