/**
 * Finds the worst-case number of campaigns or step-downs with PreVote, when messages take time, and no
 * timeout expires during another member's election.
 *
 * The exact model is often too large for that. So we count along the longest path of a smaller model
 * that has more executions (relaxed-cluster.ts), which gives an upper bound. Suppose that it is 3
 * campaigns. It may be too high, so we report it only once a random walk in the exact model has had 3
 * campaigns too. Otherwise the exact search takes over.
 */

import { explainBoundsHit } from "#checker/core/exhaustive/incompleteness.ts";
import { exploreStateGraph } from "#checker/core/exhaustive/search-snapshot.ts";
import {
  recordExecution,
  withoutAbstraction,
} from "#checker/core/exhaustive/traces/progress-path.ts";
import { continueToLeader } from "#checker/core/exhaustive/traces/progress-trace.ts";
import { LimitReachedError, type Limits } from "#checker/core/explore/limits.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import { ProofFailure, type Method } from "#checker/core/findings/method.ts";
import { countMostEdges } from "#checker/core/graph/worst-case.ts";
import { isCollision } from "#checker/core/judge/collisions.ts";
import type { ProgressProperty } from "#checker/core/properties/progress-properties.ts";
import { Random } from "#checker/core/random.ts";
import { walkRandomly } from "#checker/model-check/methods/sampling/walks.ts";
import { listEnabledSteps, Path } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { assumesFairTimeouts } from "#model/cluster/timers/collisions.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { createRelaxedCluster } from "./relaxed-cluster.ts";

type Count = Extract<ProgressProperty, { label: number }>;

export const roundBoundProof: Method<Count> = {
  name: "round-bound",
  kind: "proof",
  accepts: (property) => "label" in property,

  async run({ setup, properties }, allotted) {
    if (!assumesFairTimeouts(setup.searchConfig.network))
      throw new ProofFailure("it does not count the rounds of concurrent elections");
    const { states, bounds } = await proveUpperBounds(setup, properties, allotted);
    // Keep half of the time for the exact search, which has to run if no execution attains a bound.
    const limits = allotted.share(1 / 2);
    const findings: Finding[] = [];
    for (const [i, property] of properties.entries()) {
      const value = bounds[i]!;
      if (value === Infinity) continue;
      const trace = await findWorstCaseExecution(setup, property, value, limits);
      const worstCase = { bound: "exact", value, withoutCollisions: true } as const;
      if (trace) findings.push({ property, verdict: "holds", worstCase, trace });
    }
    return { findings, searches: [{ states, stopReason: null }] };
  },
};

/**
 * Returns a bound for each count, which may be `Infinity`.
 *
 * @throws ProofFailure or LimitReachedError if it gives up.
 */
export async function proveUpperBounds(
  setup: ModelSetup,
  counts: readonly Count[],
  limits: Limits,
) {
  const explored = await exploreStateGraph(createRelaxedCluster(setup), limits);
  if (explored.stopReason !== null) throw new LimitReachedError(explored.stopReason);
  if (explainBoundsHit(explored).length > 0) throw new ProofFailure("it reaches a bound");
  if (explored.flagStates((_, { panic }) => panic !== null).includes(1))
    throw new ProofFailure("a member may panic");
  const graph = { ...explored.graph!, throwIfAborted: () => limits.throwIfReached() };
  const bounds = counts.map(({ label }) => countMostEdges(graph, label));
  return { states: explored.states, bounds };
}

/** The random steps to spend on finding a worst-case execution. They take a second or two. */
const searchSteps = 40_000;

/** We look for a shorter execution only until this many steps are spent in total. */
const shorteningSteps = 2000;

/** Returns the trace of a random execution with this count and no collision, or null if it finds none in time. */
async function findWorstCaseExecution(
  given: ModelSetup,
  { name, label, unit }: Count,
  count: number,
  limits: Limits,
) {
  const setup = { ...given, searchConfig: withoutAbstraction(given.searchConfig) };
  const cluster = createReducedCluster(setup);
  const start = new Path(cluster.initial[0], (state) =>
    listEnabledSteps(cluster, state).filter((step) => !isCollision(step, cluster)),
  );
  // This leaves time for a few timeouts per round, even while heartbeats are exchanged.
  const maxLength = 10 * count * setup.scenario.members * setup.scenario.electionTick;
  const best =
    count === 0 ? start : await findShortWalk(start, { label, count, maxLength }, limits);
  if (best === null) return null;
  const execution = { setup, cluster, path: continueToLeader(best, label, cluster) };
  const reason = `at most ${formatCountWithNoun(count, unit)} without concurrent elections`;
  return recordExecution(execution, { property: name, count, unit }, reason);
}

/** Returns the shortest of some random walks that has `count` steps with the label, or null if none has. */
async function findShortWalk(
  start: Path,
  { label, count, maxLength }: Record<"label" | "count" | "maxLength", number>,
  limits: Limits,
): Promise<Path | null> {
  const random = new Random(1);
  let best: Path | null = null;
  let spent = 0;
  while (spent < (best === null ? searchSteps : shorteningSteps)) {
    await limits.yieldIfDue();
    if (limits.isReached()) break;

    const path = start.copy();
    let counted = 0;
    for (const { edgeLabels } of walkRandomly(path, random, best?.steps.length ?? maxLength)) {
      if (edgeLabels & label) counted += 1;
      if (counted === count) break;
    }
    if (counted === count) best = path;
    spent += path.steps.length + 1;
  }
  return best;
}
