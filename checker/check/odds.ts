/** The exact distribution of the time to a stable leader, with a prompt network. */

import type { Cluster } from "../../model/cluster/system.ts";
import { defaultSearchConfig, noFaults, overrideConfig } from "../../model/cluster/config.ts";
import { scenarioTitle } from "../../model/cluster/scenarios.ts";
import type { Odds } from "../../traces/schema/documents.ts";
import {
  probabilityOfAtLeast,
  toTickDistribution,
  isCompleteDistribution,
  computeLastElectionDistribution,
  relativeMeanError,
  computeMeanTicks,
  mixDistributions,
  computeQuantileTicks,
  scaleDistribution,
  secondsToTicks,
} from "../analysis/markov/distribution.ts";
import type { LastElectionDistribution } from "../analysis/markov/distribution.ts";
import { createMarkovChainBuilder } from "../analysis/markov/chain.ts";
import type { MarkovChainBuilder } from "../analysis/markov/chain.ts";
import { createCluster } from "./setup.ts";
import type { ModelSetup } from "./setup.ts";

export interface OddsOptions {
  /**
   * Seconds for which to give the probability of "so long or longer"; default: the length of the incident.
   */
  readonly atLeast?: readonly number[] | undefined;
  /** For one order of ticks. */
  readonly maxStates?: number | undefined;
}

/** How long the incident took. */
export const incidentDurationSeconds = 13;

/**
 * The odds of a setup. Its regime and faults are ignored: the schedule is prompt.
 * Ticks are rounds, in which every member ticks once. An election takes as many ticks as rounds have begun
 * up to it, its own included; a start that is stable takes none. The worst case of "TimeToStableLeader"
 * (analysis/progress.ts) counts how often the slowest clock advanced before the election. That is one less,
 * unless the last member to tick in its round is elected by that tick.
 */
export function computeOdds(setup: ModelSetup, options: OddsOptions = {}): Odds {
  const { variant, scenario } = setup;
  const { electionTick, tickMs, members, term } = scenario;
  const { atLeast: seconds = [incidentDurationSeconds] } = options;
  const { found, states, assumptions } = solvedOrScaled(setup, options);
  const distribution = toTickDistribution(found);
  const isKnown = isCompleteDistribution(found);
  return {
    format: "quorate-odds",
    version: 2,
    variant: variant.name,
    scenario: scenarioTitle(scenario),
    members,
    term,
    electionTick,
    tickMs,
    distribution: distribution.pairs,
    meanTicks: computeMeanTicks(distribution),
    medianTicks: computeQuantileTicks(distribution, 0.5),
    p90Ticks: computeQuantileTicks(distribution, 0.9),
    p99Ticks: computeQuantileTicks(distribution, 0.99),
    // Infinite or unknown unless every execution was followed to its stable leader.
    expectedCampaigns: isKnown ? found.campaigns : null,
    expectedStepDowns: isKnown ? found.stepDowns : null,
    truncatedProbability: found.truncatedProbability,
    neverStableProbability: found.neverStableProbability,
    atLeast: seconds.map((least) => {
      const ticks = secondsToTicks(least, tickMs);
      return { seconds: least, ticks, probability: probabilityOfAtLeast(distribution, ticks) };
    }),
    states,
    assumptions: scenario.oneEntryPerAppend ? [...assumptions, batchedAppendsCaveat] : assumptions,
  };
}

export const batchedAppendsCaveat =
  "Not exact: here an append holds all entries that a member lacks, not one as in this scenario. " +
  "That matters where a leader is deposed while a member catches up.";

interface Solved {
  readonly found: LastElectionDistribution;
  readonly states: number;
  readonly assumptions: readonly string[];
}

/** An election timeout too large to solve quickly is scaled up from this one, in ticks. */
const scaledFrom = 12;

/**
 * The error that is reported is that of scaling from half of `scaledFrom` to all of it; it falls with more
 * ticks.
 */
function solvedOrScaled(setup: ModelSetup, options: OddsOptions): Solved {
  const { electionTick, members, memberOverrides = {} } = setup.scenario;
  const orders = permutations(Array.from({ length: members }, (_, slot) => slot));
  const roundsWith = (ticks: number): MarkovChainBuilder => {
    const resized = { ...setup, scenario: { ...setup.scenario, electionTick: ticks } };
    return createMarkovChainBuilder(
      promptCluster(resized),
      options.maxStates ?? mostStatesOf(members),
    );
  };
  const rounds = roundsWith(electionTick);
  const isShared = Object.values(memberOverrides).every((own) => own.electionTick === undefined);
  const mayScale =
    electionTick > scaledFrom && members === 3 && options.maxStates === undefined && isShared;
  // The other orders have about as many states.
  if (!mayScale || !rounds.chain(orders[0] ?? []).isCut) return solved(rounds, orders);
  const half = solved(roundsWith(scaledFrom / 2), orders);
  const whole = solved(roundsWith(scaledFrom), orders);
  const error = relativeMeanError(
    scaleDistribution(half.found, scaledFrom / 2, scaledFrom),
    whole.found,
  );
  const says =
    `Scaled up from an election timeout of ${scaledFrom} ticks: times may be off by about ` +
    `${(100 * error).toFixed(1)} % and ${Math.ceil(electionTick / scaledFrom)} ticks. ` +
    "--max-states 1000000 solves it as it is.";
  return {
    ...whole,
    found: scaleDistribution(whole.found, scaledFrom, electionTick),
    assumptions: [says, ...whole.assumptions],
  };
}

/** All orders of ticks are equally likely. */
function solved(rounds: MarkovChainBuilder, orders: readonly (readonly number[])[]): Solved {
  const chains = orders.map(rounds.chain);
  return {
    found: mixDistributions(chains.map(computeLastElectionDistribution)),
    states: chains.reduce((sum, { transitions }) => sum + transitions.length, 0),
    assumptions: assumptionsOf(orders.length, rounds.hits()),
  };
}

/** For one order. Five members have far more states than three, and 120 orders instead of 6. */
const mostStatesOf = (members: number): number => (members > 3 ? 4_000 : 14_000);

export function permutations(items: readonly number[]): readonly (readonly number[])[] {
  if (items.length === 0) return [[]];
  return items.flatMap((first) =>
    permutations(items.filter((item) => item !== first)).map((rest) => [first, ...rest]),
  );
}

const assumptionsOf = (orders: number, hits: readonly string[]): readonly string[] => [
  "Every reset draws a timeout uniformly from electionTick to 2 x electionTick - 1 ticks.",
  `In every tick all members tick once, always in one order; ${orders} orders are equally likely.`,
  "All messages arrive, first sent first, before the next member ticks; nothing fails or is asked.",
  "The peers of a member that has just restarted connect at once.",
  ...hits.map((bound) => `Not exact: the bound "${bound}" was hit; different states may be one.`),
];

/**
 * The prompt schedule keeps clocks together, so their drift needs no bound, and it needs no reduction.
 * Canonical states forget how many entries a member lacks, so one append holds them all.
 */
const promptCluster = ({ variant, scenario }: ModelSetup): Cluster =>
  createCluster({
    variant,
    scenario: { ...scenario, budgets: noFaults, oneEntryPerAppend: false },
    regime: overrideConfig(defaultSearchConfig, { skew: "async", por: false }),
  });
