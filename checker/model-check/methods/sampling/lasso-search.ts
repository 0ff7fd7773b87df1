/**
 * Looks for livelocks among the executions in which each member always draws the same election timeout.
 *
 * For example, one *assignment* gives member 1 the shortest timeout, and the others longer ones. Its graph
 * is far smaller than that of all executions, so the search gets deep enough to find a *lasso*: a path into
 * a cycle. Every such lasso is real, but their absence proves nothing, so only violations are reported.
 * core/exhaustive/progress/fixed-timeouts.ts lists the assignments.
 */

import type { ModelSetup } from "#model/cluster/setup.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import {
  listTimeoutAssignments,
  withFixedTimeouts,
} from "#checker/core/exhaustive/progress/fixed-timeouts.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import {
  eventuallyStableLeader,
  type ProgressProperty,
} from "#checker/core/properties/progress-properties.ts";
import { isWorstCase, type Property } from "#checker/core/properties/properties.ts";
import { exploreStateGraph, findPanic } from "#checker/core/exhaustive/search-snapshot.ts";
import type { Method, MethodOutcome, Problem } from "#checker/core/findings/method.ts";
import type { SearchStatistics } from "#checker/core/findings/search-statistics.ts";
import { searchWithModuleSafeguards } from "#checker/core/exhaustive/module-safeguards.ts";
import { findLassos } from "#checker/core/exhaustive/progress/graph-findings.ts";
import {
  withoutStateSpaceReductions,
  withProgressReductions,
} from "#checker/core/exhaustive/reductions.ts";

/** The state limit for one assignment of timeouts. It takes about a second to reach. */
const maxStatesPerAssignment = 20_000;

function defineFixedTimeoutSearch(hasFaults: boolean): Method<ProgressProperty> {
  return {
    name: hasFaults ? "fixed-timeouts-faults" : "fixed-timeouts",
    kind: "sample",
    accepts: (property) => property.kind === "progress" && property.hasLassoSearch,
    isNeedless: isLivelockRuledOut,

    run: ({ setup, ...problem }, limits) =>
      searchWithModuleSafeguards(
        { ...setup, searchConfig: withProgressReductions(setup.searchConfig) },
        (model) => searchForLassos(hasFaults, { ...problem, setup: model }, limits),
      ),
  };
}

/**
 * Tests whether an earlier result makes this search unnecessary for a property.
 *
 * A worst case, such as the number of election rounds, is unbounded only if elections go on forever.
 * Once a stable leader is proved, only a partitioned member could go on campaigning, and PreVote
 * prevents that. Other properties must still be searched, because a member can fail to follow a leader
 * that is stable.
 */
function isLivelockRuledOut(
  property: Property,
  { variant, scenario }: ModelSetup,
  proved: readonly Property[],
): boolean {
  const hasPreVote = variant.rules.preVote && scenario.memberOverrides === undefined;
  return hasPreVote && isWorstCase(property) && proved.includes(eventuallyStableLeader);
}

export const faultFreeLassoSearch = defineFixedTimeoutSearch(false);
export const faultyLassoSearch = defineFixedTimeoutSearch(true);

async function searchForLassos(
  hasFaults: boolean,
  { setup, properties }: Problem<ProgressProperty>,
  limits: Limits,
): Promise<MethodOutcome> {
  const unrestricted = createReducedCluster(setup);
  const findings: Finding[] = [];
  const searches: SearchStatistics[] = [];

  for (const timeouts of listTimeoutAssignments(unrestricted, setup.scenario.targets)) {
    const open = properties.filter((each) => !findings.some(({ property }) => property === each));
    if (open.length === 0 || limits.isReached()) break;
    const cluster = withFixedTimeouts(unrestricted, timeouts, hasFaults);
    const explored = await exploreStateGraph(cluster, limits.withinStates(maxStatesPerAssignment));
    findings.push(...findLassos({ setup, cluster, explored }, open));
    // Reaching the state limit of one assignment is expected, so we do not report it as a reason to
    // search again.
    const { states, stopReason } = explored;
    const panic = findPanic(explored);
    searches.push({ states, stopReason: stopReason === "states" ? null : stopReason, ...panic });
  }
  return { findings, searches };
}

/**
 * Lists the invariants whose condition arises in some execution with fixed timeouts, so that they are
 * not vacuous.
 */
export async function listExercisedInvariants(
  original: ModelSetup,
  invariants: readonly ClusterInvariant[],
  limits: Limits,
): Promise<ClusterInvariant[]> {
  const setup = { ...original, searchConfig: withoutStateSpaceReductions(original.searchConfig) };
  const unrestricted = createReducedCluster(setup);
  let open = invariants;
  for (const hasFaults of [false, true]) {
    for (const timeouts of listTimeoutAssignments(unrestricted, setup.scenario.targets)) {
      if (open.length === 0) break;
      const cluster = withFixedTimeouts(unrestricted, timeouts, hasFaults);
      const { relevant } = await exploreStateSpace(cluster, {
        properties: open,
        exploresAll: true,
        limits: limits.withinStates(maxStatesPerAssignment),
        isDecided: (soFar) => !soFar.relevant.includes(0),
      });
      open = open.filter((_, i) => relevant[i] === 0);
    }
  }
  return invariants.filter((invariant) => !open.includes(invariant));
}
