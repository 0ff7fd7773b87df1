/**
 * Looks for lassos beyond the frontier of a large search. A breadth-first search sees a livelock
 * only after it has covered the whole cycle, dozens of levels below the state in which the cluster
 * became trapped. This follows one execution from each state that has no leader and no message in
 * flight, with the shortest timeouts (see exhaustive/progress/fixed-timeouts.ts). Most of them soon merge.
 */

import { withFixedTimeouts } from "./fixed-timeouts.ts";
import { findStateOnFairCycle, flagStatesWithLeader } from "./progress-analysis.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { ProgressProperty } from "#checker/core/properties/progress-properties.ts";
import {
  exploreStateGraph,
  findInitialStateIndex,
  type FinishedSearch,
} from "#checker/core/exhaustive/finished-search.ts";
import { findLassos } from "#checker/core/exhaustive/traces/progress-trace.ts";
import { concretizePathTo } from "#checker/core/exhaustive/traces/progress-path.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import { findDeclaredQuorum } from "#model/cluster/variant-modules.ts";

/**
 * @param firstState - The lowest number of a state to continue from.
 * @returns The violations that were found.
 */
export async function continueWithFixedTimeouts(
  search: FinishedSearch,
  firstState: number,
  properties: readonly ProgressProperty[],
  limits: Limits,
): Promise<Finding[]> {
  const { setup } = search;
  const refutable = properties.filter(({ hasLassoSearch }) => hasLassoSearch);
  if (refutable.length === 0 || setup.searchConfig.reductions.timeouts !== "lazy") return [];
  const isBusy = search.explored.flagStates(
    (_processIndex, { node, inbox }) => node.role === "leader" || inbox.length > 0,
  );
  const starts: number[] = [];
  for (let state = firstState; state < isBusy.length; state += 1)
    if (isBusy[state] === 0) starts.push(state);

  const timeouts = search.cluster.memberRules.map(({ electionTick }) => electionTick);
  const fixed = withFixedTimeouts(search.cluster, timeouts, false);
  const [first, ...others] = starts.map((state) => search.explored.stateAt(state));
  if (first === undefined) return [];
  const initial = [first, ...others] as const;
  const all = await exploreStateGraph({ ...fixed, initial }, limits);
  const hasLeader = flagStatesWithLeader(all, findDeclaredQuorum(setup.variant.rules));
  const trapped = findStateOnFairCycle(all.graph!, hasLeader);
  if (trapped === null) return [];

  const start = starts[findInitialStateIndex(fixed, initial, all.pathTo(trapped)[0]!)]!;
  const prefix = concretizePathTo(search, start);
  if (prefix === null) return [];
  const cluster = { ...fixed, initial: [prefix.state] as const };
  const explored = await exploreStateGraph(cluster, limits);
  return findLassos({ setup, cluster, explored, prefix: prefix.steps }, refutable);
}
