/**
 * Computes recovery time distributions from Markov chains. A statistic that cannot be computed
 * exactly is returned as null.
 */

import { meanBy, sum, sumBy } from "es-toolkit";

/**
 * A sparse distribution of recovery times, sorted by ticks. Executions that never stabilize or were
 * truncated by a limit have no recovery time, and are accounted for separately.
 */
export interface SparseRecoveryDistribution {
  readonly pairs: readonly (readonly [ticks: number, probability: number])[];
  readonly neverStableProbability: number;
  readonly truncatedProbability: number;
}

/** The tolerated rounding error. Any larger truncated probability is reported. */
export const probabilityTolerance = 1e-9;

/** Returns the uniform mixture of several distributions. */
export function averageDistributions(
  cases: readonly LastElectionDistribution[],
): LastElectionDistribution {
  const longest = Math.max(...cases.map(({ distribution }) => distribution.length));
  return {
    distribution: Array.from({ length: longest }, (_, i) =>
      meanBy(cases, ({ distribution }) => distribution[i] ?? 0),
    ),
    campaigns: meanBy(cases, ({ campaigns }) => campaigns),
    stepDowns: meanBy(cases, ({ stepDowns }) => stepDowns),
    neverStableProbability: meanBy(cases, ({ neverStableProbability }) => neverStableProbability),
    truncatedProbability: meanBy(cases, ({ truncatedProbability }) => truncatedProbability),
  };
}

/** Converts a distribution to its sparse form. */
export const toSparseRecoveryDistribution = ({
  distribution,
  neverStableProbability,
  truncatedProbability,
}: LastElectionDistribution): SparseRecoveryDistribution => ({
  pairs: distribution.flatMap((probability, ticks) =>
    probability > 0 ? [[ticks, probability]] : [],
  ),
  neverStableProbability,
  truncatedProbability,
});

/** Tests whether, up to rounding, every execution stabilizes and none was truncated. */
export const isCompleteDistribution = ({
  neverStableProbability,
  truncatedProbability,
}: Omit<SparseRecoveryDistribution, "pairs">): boolean =>
  neverStableProbability <= probabilityTolerance && truncatedProbability <= probabilityTolerance;

/** Returns the mean, or null if some executions never stabilize or were truncated. */
export const computeMeanTicks = (distribution: SparseRecoveryDistribution): number | null =>
  isCompleteDistribution(distribution)
    ? sumBy(distribution.pairs, ([ticks, probability]) => ticks * probability)
    : null;

/** Returns a quantile in ticks, or null if it is infinite or truncation could change it. */
export function computeQuantileTicks(
  { pairs, truncatedProbability }: SparseRecoveryDistribution,
  quantile: number,
): number | null {
  const threshold = quantile - probabilityTolerance;
  let cumulative = 0;
  let lowerBound: number | null = null;
  let upperBound: number | null = null;
  for (const [ticks, probability] of pairs) {
    cumulative += probability;
    if (cumulative + truncatedProbability >= threshold) lowerBound ??= ticks;
    if (cumulative >= threshold) upperBound ??= ticks;
  }
  const isExact = truncatedProbability <= probabilityTolerance || lowerBound === upperBound;
  return isExact ? upperBound : null;
}

/**
 * Returns the probability that recovery takes at least `minTicks` ticks. It includes the executions
 * that never stabilize or were truncated, so it is an upper bound if any were truncated.
 */
export const computeTailProbability = (
  { pairs, neverStableProbability, truncatedProbability }: SparseRecoveryDistribution,
  minTicks: number,
): number =>
  Math.min(
    1,
    sumBy(pairs, ([ticks, probability]) => (ticks >= minTicks ? probability : 0)) +
      neverStableProbability +
      truncatedProbability,
  );

/** Converts seconds to ticks, rounding up. */
export const secondsToTicks = (seconds: number, tickMs: number): number =>
  Math.ceil((seconds * 1000) / tickMs - probabilityTolerance);

/**
 * Given the distribution for an election timeout of `from` ticks, approximates the distribution for
 * a timeout of `to` ticks by linearly scaling the time axis of the cumulative distribution.
 * Recovery time is a sum of timeouts, which are all proportional to the election timeout, so the
 * error shrinks as `from` grows.
 */
export function extrapolateToElectionTimeout(
  original: LastElectionDistribution,
  from: number,
  to: number,
): LastElectionDistribution {
  const [noElection = 0, ...byRound] = original.distribution;
  const cumulative = byRound.reduce<number[]>(
    (sums, probability) => [...sums, (sums.at(-1) ?? 0) + probability],
    [0],
  );
  const interpolateCumulative = (ticks: number): number => {
    const position = Math.max(0, ((ticks + 0.5) * from) / to - 0.5);
    const index = Math.min(Math.floor(position), byRound.length);
    const [low, high] = [
      cumulative[index] ?? 0,
      cumulative[Math.min(index + 1, byRound.length)] ?? 0,
    ];
    return low + (high - low) * (position - index);
  };
  const length = Math.ceil(((byRound.length + 1) * to) / from);
  const distribution = Array.from(
    { length },
    (_, ticks) => interpolateCumulative(ticks + 1) - interpolateCumulative(ticks),
  );
  return { ...original, distribution: [noElection, ...distribution] };
}

/** Returns the error of the mean of `a` relative to that of `b`, or 0 if the mean of `b` is 0. */
export function computeRelativeDifferenceOfMeans(
  a: LastElectionDistribution,
  b: LastElectionDistribution,
): number {
  const mean = ({ distribution }: LastElectionDistribution): number =>
    sum(distribution.map((probability, ticks) => probability * ticks));
  return mean(b) === 0 ? 0 : Math.abs(mean(a) / mean(b) - 1);
}

/**
 * An absorbing Markov chain. Each step is one tick round, in which every member ticks once. The
 * absorbing (goal) states are those with a stable leader.
 */
export interface MarkovChain {
  readonly initial: number;
  /** The outgoing transitions of each state. A non-goal state with no transitions is unexplored. */
  readonly transitions: readonly (readonly MarkovTransition[])[];
  /** Whether each state is a goal. */
  readonly isGoal: readonly boolean[];
}

/**
 * A transition of a chain, which takes one tick round. The probabilities of a state's transitions
 * add up to 1.
 */
export interface MarkovTransition {
  readonly to: number;
  readonly probability: number;
  /**
   * The expected number of elections in this tick round. Outcomes with and without an election are
   * never merged, so a positive value means that at least one election occurs.
   */
  readonly elections: number;
  readonly campaigns: number;
  readonly stepDowns: number;
}

/** The distribution of the tick round in which the stable leader is elected. */
export interface LastElectionDistribution {
  /**
   * The probability that the last election falls in each tick round. Index 0 holds the probability
   * that there is no election.
   */
  readonly distribution: readonly number[];
  /** The expected number of campaigns until absorption, over the explored executions. */
  readonly campaigns: number;
  readonly stepDowns: number;
  /** The probability of never reaching a goal. */
  readonly neverStableProbability: number;
  /** The probability of executions that exceeded the limit on tick rounds or states. */
  readonly truncatedProbability: number;
}

/** Propagation stops when the unabsorbed probability falls below this value. */
const negligibleProbability = 1e-12;
const maxRounds = 100_000;

/**
 * Computes the distribution of the tick round of the last election, by propagating probability one
 * round at a time. Each election is weighted by the probability that no further election follows,
 * which depends only on the state at the end of its round.
 *
 * @throws Error if the probabilities do not add up to 1.
 */
export function computeLastElectionDistribution(chain: MarkovChain): LastElectionDistribution {
  const { initial, transitions, isGoal } = chain;
  const states = transitions.length;
  const flat = flattenChain(chain);
  const { first, to, probability, isElection } = flat;
  const noElectionProbability = computeNoElectionProbabilities(chain, flat);
  const isTrap = findTrapStates(chain);
  const distribution = [noElectionProbability[initial] ?? 0];
  // The expected number of visits to each state, from which the means are computed.
  const visits = new Float64Array(states);
  let [mass, next] = [new Float64Array(states), new Float64Array(states)];
  mass[initial] = 1;
  let unabsorbed = isGoal[initial] === true ? 0 : 1;
  let [neverStableProbability, truncatedProbability] = [0, 0];
  for (let round = 1; round <= maxRounds && unabsorbed >= negligibleProbability; round += 1) {
    next.fill(0);
    let lastElectionProbability = 0;
    unabsorbed = 0;
    for (let state = 0; state < states; state += 1) {
      const stateMass = mass[state]!;
      if (stateMass === 0 || isGoal[state] === true) continue;
      const [from, end] = [first[state]!, first[state + 1]!];
      if (isTrap[state] === true) neverStableProbability += stateMass;
      else if (from === end) truncatedProbability += stateMass;
      else visits[state] = visits[state]! + stateMass;
      if (isTrap[state] === true) continue;
      for (let edge = from; edge < end; edge += 1) {
        const target = to[edge]!;
        const flow = stateMass * probability[edge]!;
        next[target] = next[target]! + flow;
        if (isElection[edge] === 1)
          lastElectionProbability += flow * noElectionProbability[target]!;
        if (isGoal[target] !== true) unabsorbed += flow;
      }
    }
    distribution.push(lastElectionProbability);
    [mass, next] = [next, mass];
  }
  mass.forEach((stateMass, state) => {
    if (isGoal[state] !== true)
      truncatedProbability += stateMass * (1 - noElectionProbability[state]!);
  });
  const computeExpectedCount = (count: "campaigns" | "stepDowns"): number =>
    sum(
      transitions.map((outgoing, state) => {
        const perVisit = sumBy(
          outgoing,
          (transition) => transition.probability * transition[count],
        );
        return perVisit * visits[state]!;
      }),
    );
  const last = distribution.findLastIndex((roundProbability) => roundProbability > 0);
  return assertTotalProbability({
    distribution: distribution.slice(0, last + 1),
    campaigns: computeExpectedCount("campaigns"),
    stepDowns: computeExpectedCount("stepDowns"),
    neverStableProbability,
    truncatedProbability,
  });
}

/**
 * A chain in compressed sparse row form. `first` holds the index of each state's first transition.
 */
interface FlatChain {
  readonly first: Int32Array;
  readonly to: Int32Array;
  readonly probability: Float64Array;
  readonly isElection: Uint8Array;
}

function flattenChain({ transitions }: MarkovChain): FlatChain {
  const all = transitions.flat();
  const first = new Int32Array(transitions.length + 1);
  transitions.forEach((outgoing, state) => (first[state + 1] = first[state]! + outgoing.length));
  return {
    first,
    to: Int32Array.from(all, ({ to }) => to),
    probability: Float64Array.from(all, ({ probability }) => probability),
    isElection: Uint8Array.from(all, ({ elections }) => (elections > 0 ? 1 : 0)),
  };
}

/** Computes, for each state, the probability of reaching a goal without another election. */
function computeNoElectionProbabilities(
  { transitions, isGoal }: MarkovChain,
  { first, to, probability, isElection }: FlatChain,
): Float64Array {
  const noElectionProbability = Float64Array.from(isGoal, (goal) => (goal ? 1 : 0));
  // The values start at 0 and only increase. If the iteration stops before it converges, the
  // missing probability is therefore reported as truncated rather than as stable.
  for (
    let pass = 0, change = 1;
    pass < maxRounds && change > negligibleProbability / 1000;
    pass += 1
  ) {
    change = 0;
    // Most transitions lead to later states, so iterating backward converges faster.
    for (let state = transitions.length - 1; state >= 0; state -= 1) {
      if (isGoal[state] === true) continue;
      let value = 0;
      for (let edge = first[state]!; edge < first[state + 1]!; edge += 1) {
        if (isElection[edge] === 0) value += probability[edge]! * noElectionProbability[to[edge]!]!;
      }
      change = Math.max(change, value - noElectionProbability[state]!);
      noElectionProbability[state] = value;
    }
  }
  return noElectionProbability;
}

/** Flags the states from which neither a goal nor an unexplored state is reachable. */
function findTrapStates({ transitions, isGoal }: MarkovChain): readonly boolean[] {
  const isExit = transitions.map(
    (outgoing, state) => isGoal[state] === true || outgoing.length === 0,
  );
  return flagStatesReachingTargets(transitions, isExit).map((reaches) => !reaches);
}

function assertTotalProbability(result: LastElectionDistribution): LastElectionDistribution {
  const total =
    sum(result.distribution) + result.neverStableProbability + result.truncatedProbability;
  if (Math.abs(total - 1) <= probabilityTolerance) return result;
  throw new Error(`expected the distribution to sum to 1, got ${total}`);
}

/** Flags the states from which a target state is reachable, including the targets themselves. */
export function flagStatesReachingTargets(
  successors: readonly (readonly { readonly to: number }[])[],
  isTarget: readonly boolean[],
): readonly boolean[] {
  const reaches = [...isTarget];
  const predecessors: number[][] = successors.map(() => []);
  for (const [from, targets] of successors.entries()) {
    for (const { to } of targets) predecessors[to]?.push(from);
  }
  const pending = reaches.flatMap((isReached, state) => (isReached ? [state] : []));
  for (let state = pending.pop(); state !== undefined; state = pending.pop()) {
    for (const predecessor of predecessors[state] ?? []) {
      if (reaches[predecessor] === true) continue;
      reaches[predecessor] = true;
      pending.push(predecessor);
    }
  }
  return reaches;
}
