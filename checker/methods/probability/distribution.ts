/** Solves a Markov chain for the distribution of the time to a stable leader. */

import { sum, sumBy } from "es-toolkit";

/** The tolerated rounding error. Any larger truncated probability is reported. */
export const probabilityTolerance = 1e-9;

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
