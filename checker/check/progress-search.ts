/** Explores the state graph for liveness properties and worst cases, analyzing it as it grows. */

import { getMaxMessageDelayTicks, overrideSearchConfig } from "../../model/cluster/config.ts";
import { analyzeProgressProperties, defaultProgressPropertyNames } from "../analysis/progress.ts";
import type {
  ClusterSearchResult,
  ProgressPropertyName,
  ProgressFindings,
} from "../analysis/progress.ts";
import { exploreStateSpace } from "../explore/explore.ts";
import { downgradeUnprovenProgressResults } from "./progress.ts";
import type { FinishedSearch } from "./progress.ts";
import {
  allocateTimeShare,
  splitRemainingSearchTime,
  startSearchClock,
} from "../explore/search-context.ts";
import type { SearchContext } from "../explore/search-context.ts";
import { createTransitionSystemForSetup } from "../variants/transition-system.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";

export interface ProgressSearchResult extends FinishedSearch {
  readonly progress: ProgressFindings;
}

/**
 * The number of states at which a growing graph is first analyzed. A smaller graph takes at most
 * about a second to explore, so it is analyzed only after it is complete. The delay is worthwhile,
 * because a complete graph yields shorter lassos (counterexamples that end in a cycle).
 */
const firstCheckpointStates = 50_000;

/**
 * Returns the number of states at which to analyze the graph next. These checkpoints are spaced
 * geometrically, so together they cost about as much as the final analysis.
 */
const nextCheckpoint = (states: number): number => states * (states < 1_000_000 ? 2 : 4);

/**
 * If the search finds a lasso in which the leader never changes, it continues up to this many
 * states to look for a lasso with failed elections, which is a clearer counterexample.
 */
const livelockSearchStates = 1_000_000;

/**
 * The fraction of the time limit given to the search under the requested network model. The rest
 * is reserved for a second search on a stricter network (see {@link
 * exploreAndAnalyzeProgress}).
 */
const requestedNetworkShare = 0.8;

class AnalysisAborted extends Error {}

/**
 * Explores and analyzes the state graph of a model. If a property remains undecided, searches again
 * on a stricter network without delay, reordering, loss or duplication. Every execution on that
 * network is also possible on the requested network, so a lasso found there is a valid
 * counterexample.
 */
export async function exploreAndAnalyzeProgress(
  setup: ModelSetup,
  parentContext: SearchContext,
  findings: readonly ProgressPropertyName[] = defaultProgressPropertyNames,
): Promise<readonly [ProgressSearchResult, ...ProgressSearchResult[]]> {
  const context = startSearchClock(parentContext);
  const { network } = setup.searchConfig;
  const isUnreliable = network.order === "any" || network.loss > 0 || network.dup > 0;
  const hasStricter =
    network.delay !== "lockstep" && (isUnreliable || (getMaxMessageDelayTicks(network) ?? 0) > 0);
  if (!hasStricter) return [await searchAndAnalyze(setup, context, findings)];

  const primary = await searchAndAnalyze(
    setup,
    allocateTimeShare(1 / requestedNetworkShare, context),
    findings,
  );
  // A stable leader that is unreachable on the stricter network may still be reachable on the
  // requested one, so the second search cannot refute StableLeaderReachable.
  const undecided = findings.filter(
    (name) => name !== "StableLeaderReachable" && isUndecided(name, primary.progress),
  );
  if (undecided.length === 0 || context.isInterrupted()) return [primary];
  const delay = network.delay === "sync" ? "sync" : 0;
  const searchConfig = overrideSearchConfig(setup.searchConfig, {
    delay,
    order: "fifo",
    loss: 0,
    dup: 0,
  });
  return [primary, await searchAndAnalyze({ ...setup, searchConfig }, context, undecided)];
}

/**
 * Returns the result for the stricter network if that result refutes the property. Otherwise,
 * returns the result for the requested network.
 */
export function pickSearchResultForProperty(
  name: ProgressPropertyName,
  [primary, stricter]: readonly ProgressSearchResult[],
): ProgressSearchResult {
  if (primary === undefined) throw new Error(`no analysis result for ${name}`);
  return stricter !== undefined && isRefuted(name, stricter.progress) ? stricter : primary;
}

/**
 * Explores the graph and analyzes it at each checkpoint, stopping early once every property is
 * refuted. If a time limit or an interrupt aborts an analysis, the findings of the previous
 * checkpoint are reported. They remain valid, because the graph only grows.
 */
async function searchAndAnalyze(
  setup: ModelSetup,
  context: SearchContext,
  findings: readonly ProgressPropertyName[],
): Promise<ProgressSearchResult> {
  const cluster = createTransitionSystemForSetup(setup);
  const label = `${setup.variant.name}, ${setup.scenario.name}`;
  let latest: ProgressFindings | undefined;
  let checkpoint = firstCheckpointStates;

  const throwIfAborted = (): void => {
    // Never abort the first analysis. It is small, and the report needs at least one result.
    if (latest === undefined) return;
    if (context.isInterrupted() || splitRemainingSearchTime(context).maxSeconds === 0)
      throw new AnalysisAborted();
  };
  const analyze = (explored: ClusterSearchResult): ProgressFindings => {
    try {
      throwIfAborted();
      context.progress.note(`${label}: analyzing ${explored.states.toLocaleString("en")} states`);
      const graph = explored.graph && { ...explored.graph, throwIfAborted };
      return downgradeUnprovenProgressResults(
        analyzeProgressProperties({ ...explored, graph }, findings),
        {
          setup,
          cluster,
          explored,
        },
      );
    } catch (error) {
      if (error instanceof AnalysisAborted && latest !== undefined) return latest;
      throw error;
    }
  };

  const explored = await exploreStateSpace(cluster, {
    properties: [],
    keepsGraph: true,
    exploresAll: true,
    limits: splitRemainingSearchTime(context),
    nowMs: context.nowMs,
    isInterrupted: context.isInterrupted,
    onProgress: (progress) => context.progress.show(label, progress),
    isDecided: (states, snapshot) => {
      if (states < checkpoint) return false;
      checkpoint = nextCheckpoint(states);
      const progress = analyze(snapshot());
      const refuted = findings.filter((name) => isRefuted(name, progress));
      const mayImprove =
        states < livelockSearchStates &&
        progress.liveness.some(
          ({ evidence }) => evidence?.kind === "lasso" && evidence.keepsLeader === true,
        );
      const isDecided = refuted.length === findings.length && !mayImprove;
      const newlyRefuted = refuted.filter(
        (name) => latest === undefined || !isRefuted(name, latest),
      );
      if (!isDecided && newlyRefuted.length > 0)
        context.progress.print(
          `${label}: found a counterexample for ${newlyRefuted.join(", ")}. Still searching; press Ctrl-C to stop and print the report.`,
        );
      latest = progress;
      return isDecided;
    },
  });
  if (explored.isDecided && latest !== undefined)
    return { setup, cluster, explored, progress: latest };
  const progress = analyze(explored);
  let { stopReason } = explored;
  if (progress === latest) stopReason ??= context.isInterrupted() ? "interrupted" : "time";
  return { setup, cluster, explored: { ...explored, stopReason }, progress };
}

const isUndecided = (name: ProgressPropertyName, { worst, liveness }: ProgressFindings): boolean =>
  worst.some((finding) => finding.name === name && finding.worst === null) ||
  liveness.some((finding) => finding.name === name && finding.verdict === "unknown");

const isRefuted = (name: ProgressPropertyName, { worst, liveness }: ProgressFindings): boolean =>
  worst.some((finding) => finding.name === name && finding.worst === "unbounded") ||
  liveness.some((finding) => finding.name === name && finding.verdict === "violated");
