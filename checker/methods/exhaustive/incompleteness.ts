/** Describes the ways in which a search of a cluster can miss executions. */

import type { ClusterEnvironment } from "../../../model/cluster/environment.ts";
import type { Member } from "../../../model/cluster/member.ts";
import { formatTimesOccurred, formatWithThousandsSeparators } from "../../../traces/util/format.ts";
import type { SearchResult } from "../../explore/explore.ts";

/** The result of exploring the state space of a Raft cluster. */
export type ClusterSearchResult = SearchResult<Member, ClusterEnvironment>;

/** What the analyses of progress read. The path of a trace is such a graph too. */
export type ExploredGraph = SearchExtent &
  Pick<ClusterSearchResult, "graph" | "boundHits" | "stateAt" | "flagStates" | "flagStatesByKey">;

/** How far a search got, and what stopped it. */
interface SearchExtent extends Pick<
  ClusterSearchResult,
  "states" | "frontier" | "stopReason" | "memoryLimit"
> {
  /** The number of steps that each bound prevented. It is absent if the search has no bounds. */
  readonly boundHits?: ClusterSearchResult["boundHits"];
}

/**
 * The bounds that truncate a search, and can therefore exclude real executions. Any other bound
 * defines the scenario or the network, so hitting it does not weaken a verdict.
 */
const truncatingBounds: Readonly<Record<string, (times: string) => string>> = {
  capacity: (times) => `a channel was full ${times}; increase --capacity to search further`,
  campaigns: (times) =>
    `the limit on campaigns was reached ${times}; increase --max-campaigns to search further`,
  ownEntries: () =>
    "a leader appends entries of its own, which cannot be told from a client's write",
  largeGap: (times) =>
    `term normalization may have merged distinct states with widely diverging logs (${times}); ` +
    "use --no-reduction term-normalization with --max-campaigns to keep these states separate",
};

export const stopDescriptions = {
  states: "reached --max-states",
  frontier: "is too large to run unless --property asks for it",
  time: "reached --max-seconds",
  interrupted: "was interrupted",
  memory: "reached the memory limit",
  machine: "reached the memory limit (half of this machine's memory)",
  heap: "reached the memory limit of the JavaScript heap, which can be raised with NODE_OPTIONS=--max-old-space-size=MB",
};

/**
 * Treats the bound on campaigns as part of the scope instead of a gap. A user's invariant can read
 * the terms, so a livelock has no finite search, and it can hold only within `--max-campaigns`.
 */
export const withinCampaignBound = <Search extends Pick<SearchExtent, "boundHits">>(
  search: Search,
): Search => ({ ...search, boundHits: { ...search.boundHits, campaigns: 0 } });

/** Describes each bound that excluded a step of a real execution. */
export const explainBoundsHit = ({ boundHits = {} }: Pick<SearchExtent, "boundHits">): string[] =>
  Object.entries(truncatingBounds).flatMap(([bound, describe]) => {
    const hits = boundHits[bound] ?? 0;
    return hits > 0 ? [describe(formatTimesOccurred(hits))] : [];
  });

/** Lists the reasons why a search may have missed executions. It is empty if there are none. */
export function explainIncompleteSearch(search: SearchExtent): string[] {
  const { states, frontier, stopReason, memoryLimit } = search;
  if (stopReason === null && frontier === 0) return explainBoundsHit(search);
  const cause =
    stopReason === null
      ? "stopped at a counterexample"
      : stopDescriptions[memoryLimit ?? stopReason];
  // Earlier methods may have used up the time, and the size of this search would then mislead.
  if (states <= 1) return [`the search ${cause}`, ...explainBoundsHit(search)];
  const size = `${formatWithThousandsSeparators(states)} states found, ${formatWithThousandsSeparators(frontier)} unexplored`;
  return [`the search ${cause} (${size})`, ...explainBoundsHit(search)];
}
