/** Computes the distribution of the time to a stable leader on a synchronous network. */

import { range, sumBy } from "es-toolkit";

import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { defaultSearchConfig, overrideSearchConfig } from "../../../model/cluster/config.ts";
import type { Scenario } from "../../../model/cluster/scenarios.ts";
import { lastIndex } from "../../../model/raft/log.ts";
import type { RecoveryTimeOdds } from "../../../traces/format/documents.ts";
import { computeLastElectionDistribution, probabilityTolerance } from "./distribution.ts";
import {
  computeTailProbability,
  isCompleteDistribution,
  computeMeanTicks,
  averageDistributions,
  computeQuantileTicks,
  secondsToTicks,
} from "./statistics.ts";
import type { LastElectionDistribution } from "./distribution.ts";
import { createMarkovChainBuilder } from "./chain.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import { zeroFaultBudgets, listBudgets } from "../../../model/cluster/budgets.ts";
import { createCluster } from "../../../model/reductions/compose.ts";

export interface OddsOptions {
  /**
   * The durations, in seconds, for which to report the probability that recovery takes at least
   * that long.
   */
  readonly atLeast?: readonly number[] | undefined;
  /**
   * The maximum number of states in each Markov chain. There is one chain for each order in which
   * the members can tick.
   */
  readonly maxStates?: number | undefined;
  /** Called regularly during the computation, which it may end by throwing. */
  readonly throwIfAborted?: () => void;
}

/**
 * Returns the names of the faults and operator actions that a scenario allows. They may occur at
 * any time, so the model cannot assign them a probability.
 */
export function listFaultsWithoutProbability({
  budgets,
  steps,
  unlimitedFaults,
}: Scenario): string[] {
  const kinds = listBudgets("fault", "repair").map(({ name }) => name);
  const faults: string[] = kinds.filter((kind) => (budgets[kind] ?? 0) > 0);
  if (unlimitedFaults === true) faults.push("recurring faults");
  if (steps !== undefined) faults.push("membership changes");
  return faults;
}

/**
 * Computes the distribution of the time to a stable leader, always on a synchronous network. Every
 * source of inexactness is listed in `approximations`. The scenario must allow no fault (see
 * {@link listFaultsWithoutProbability}).
 *
 * Time is counted in tick rounds, in which every member ticks once. An election in tick round n
 * counts as n ticks, and a stable initial state counts as 0. The `TimeToStableLeader` property
 * counts a recovery from the initial state in the same way (see `countExtraTickIfMidRound` in
 * methods/exhaustive/progress-analysis.ts).
 */
export function computeRecoveryTimeOdds(
  setup: ModelSetup,
  options: OddsOptions = {},
): RecoveryTimeOdds {
  const { tickMs } = setup.scenario;
  const { atLeast: seconds = [] } = options;
  const { found, states, assumptions, approximations } = solveAllOrders(setup, options);
  const isComplete = isCompleteDistribution(found);
  const isUndetermined = !isComplete && found.neverStableProbability <= probabilityTolerance;
  return {
    tickMs,
    distribution: found.distribution.flatMap((probability, ticks) =>
      probability > 0 ? [[ticks, probability] as const] : [],
    ),
    meanTicks: computeMeanTicks(found),
    medianTicks: computeQuantileTicks(found, 0.5),
    p90Ticks: computeQuantileTicks(found, 0.9),
    p99Ticks: computeQuantileTicks(found, 0.99),
    // These expectations are finite and known only if every execution reaches a stable leader.
    expectedCampaigns: isComplete ? found.campaigns : null,
    expectedStepDowns: isComplete ? found.stepDowns : null,
    truncatedProbability: found.truncatedProbability,
    neverStableProbability: isUndetermined ? null : found.neverStableProbability,
    atLeast: seconds.map((duration) => {
      const ticks = secondsToTicks(duration, tickMs);
      return { seconds: duration, ticks, probability: computeTailProbability(found, ticks) };
    }),
    states,
    assumptions,
    approximations: [...approximations, ...listSimplifications(setup)],
  };
}

/** Describes the simplifications that the Markov chain makes relative to the requested model. */
function listSimplifications(setup: ModelSetup): string[] {
  const { oneEntryPerAppend, budgets, cluster = [] } = setup.scenario;
  const simplifications: string[] = [];
  if (oneEntryPerAppend && !sendsSingleEntries(setup)) {
    simplifications.push(
      `The logs differ by more than ${maxSingleEntries} entries, so an append carries all missing entries instead of one.`,
    );
  }
  if (budgets.proposals + (budgets.reads ?? 0) > 0) {
    simplifications.push(
      "The scenario's client requests are omitted, because there is no probability model for them.",
    );
  }
  if (
    budgets.soloCampaigns !== undefined &&
    cluster.some(({ condition }) => condition === "isolated")
  ) {
    simplifications.push("The limit on campaigns of partitioned members is not applied.");
  }
  return simplifications;
}

/**
 * The largest difference in log length for which entries are replicated one at a time. With a
 * larger difference, building the Markov chain would take too long.
 */
const maxSingleEntries = 50;

function sendsSingleEntries(setup: ModelSetup): boolean {
  if (!setup.scenario.oneEntryPerAppend) return false;
  const lastIndexes = createCluster(setup).initial[0].localStates.map(({ node }) =>
    lastIndex(node.log),
  );
  return Math.max(...lastIndexes) - Math.min(...lastIndexes) <= maxSingleEntries;
}

interface ChainSolution {
  readonly found: LastElectionDistribution;
  readonly states: number;
  readonly assumptions: readonly string[];
  readonly approximations: readonly string[];
}

/** Solves the chain of each tick order and averages the results. */
function solveAllOrders(setup: ModelSetup, options: OddsOptions): ChainSolution {
  const { members } = setup.scenario;
  const { maxStates = defaultMaxStates(members), throwIfAborted } = options;
  const builder = createMarkovChainBuilder(createChainCluster(setup), maxStates, throwIfAborted);
  const orders = listPermutations(range(members));
  const chains = orders.map(builder.build);
  const panic = builder.firstPanic();
  const panicNotes =
    panic === null
      ? []
      : [
          `A member can panic (${JSON.stringify(panic)}) and then stays down. Run "quorate check --property NoPanic" to get a counterexample.`,
        ];
  return {
    found: averageDistributions(chains.map(computeLastElectionDistribution)),
    states: sumBy(chains, ({ transitions }) => transitions.length),
    assumptions: [...panicNotes, ...listOddsAssumptions(orders.length)],
    approximations: builder
      .boundHits()
      .map((bound) => `Term normalization may have merged different states (${bound}).`),
  };
}

/**
 * Returns the default state limit per tick order. It is lower for larger clusters, because they
 * have more tick orders: 120 for five members, compared with 6 for three.
 */
const defaultMaxStates = (members: number): number => (members > 3 ? 4_000 : 14_000);

/** Returns all orderings of distinct items. */
export function listPermutations(items: readonly number[]): readonly (readonly number[])[] {
  if (items.length === 0) return [[]];
  return items.flatMap((first) =>
    listPermutations(items.filter((item) => item !== first)).map((rest) => [first, ...rest]),
  );
}

const listOddsAssumptions = (orders: number): readonly string[] => [
  "Each timer reset draws a timeout uniformly between electionTick and 2 x electionTick - 1 ticks.",
  `The members tick in a fixed order, which is chosen uniformly from ${orders} orders.`,
  "All messages arrive in FIFO order before the next member ticks. No further faults occur.",
  "The peers of a member that has just restarted connect immediately.",
];

/**
 * Creates the cluster for the Markov chain. Clock skew needs no bound here, because the chain ticks
 * every member once per tick round. Partial-order reduction is disabled because that schedule is
 * fixed. If each append carries only one entry, term normalization is disabled too, because a
 * normalized state does not record how many entries a member lacks.
 */
function createChainCluster(setup: ModelSetup): ClusterTransitionSystem {
  const oneEntryPerAppend = sendsSingleEntries(setup);
  return createCluster({
    variant: setup.variant,
    scenario: { ...setup.scenario, budgets: zeroFaultBudgets, oneEntryPerAppend },
    searchConfig: overrideSearchConfig(defaultSearchConfig, {
      skew: "async",
      por: false,
      symmetry: false,
      termNormalization: !oneEntryPerAppend,
    }),
  });
}
