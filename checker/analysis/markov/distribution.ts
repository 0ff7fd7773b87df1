/** Recovery time distributions and their Markov chains. Each statistic is exact or null. */

/** A sparse distribution, sorted by ticks, with the probability mass that has no finite time. */
export interface TickDistribution {
  readonly pairs: readonly (readonly [ticks: number, probability: number])[];
  readonly neverStableProbability: number;
  readonly truncatedProbability: number;
}

/** The tolerated rounding error. Any larger truncated probability is reported. */
export const probabilityTolerance = 1e-9;

/** Returns a mixture of equally likely cases. */
export function mixDistributions(
  cases: readonly LastElectionDistribution[],
): LastElectionDistribution {
  const average = (valueOf: (distribution: LastElectionDistribution) => number): number =>
    cases.reduce((sum, distribution) => sum + valueOf(distribution), 0) / cases.length;
  const longest = Math.max(...cases.map(({ distribution }) => distribution.length));
  return {
    distribution: Array.from({ length: longest }, (_, i) =>
      average(({ distribution }) => distribution[i] ?? 0),
    ),
    campaigns: average(({ campaigns }) => campaigns),
    stepDowns: average(({ stepDowns }) => stepDowns),
    neverStableProbability: average(({ neverStableProbability }) => neverStableProbability),
    truncatedProbability: average(({ truncatedProbability }) => truncatedProbability),
  };
}

export const toTickDistribution = ({
  distribution,
  neverStableProbability,
  truncatedProbability,
}: LastElectionDistribution): TickDistribution => ({
  pairs: distribution.flatMap((probability, ticks) =>
    probability > 0 ? [[ticks, probability]] : [],
  ),
  neverStableProbability,
  truncatedProbability,
});

/** Tests whether every execution terminates and none was truncated. */
export const isCompleteDistribution = ({
  neverStableProbability,
  truncatedProbability,
}: Omit<TickDistribution, "pairs">): boolean =>
  neverStableProbability <= probabilityTolerance && truncatedProbability <= probabilityTolerance;

/** Returns the mean, or null if some executions never terminate or were truncated. */
export const computeMeanTicks = (distribution: TickDistribution): number | null =>
  isCompleteDistribution(distribution)
    ? distribution.pairs.reduce((sum, [ticks, probability]) => sum + ticks * probability, 0)
    : null;

/** Returns a quantile in ticks, or null if it is infinite or truncation could change it. */
export function computeQuantileTicks(
  { pairs, truncatedProbability }: TickDistribution,
  share: number,
): number | null {
  let [ended, latest, earliest] = [0, null as number | null, null as number | null];
  for (const [ticks, probability] of pairs) {
    ended += probability;
    if (ended + truncatedProbability >= share - probabilityTolerance) earliest ??= ticks;
    if (ended >= share - probabilityTolerance) latest ??= ticks;
  }
  return truncatedProbability <= probabilityTolerance || latest === earliest ? latest : null;
}

/** Returns the tail probability, including executions that never terminate or were truncated. */
export const computeTailProbability = (
  { pairs, neverStableProbability, truncatedProbability }: TickDistribution,
  least: number,
): number =>
  Math.min(
    1,
    pairs.reduce((sum, [ticks, probability]) => (ticks >= least ? sum + probability : sum), 0) +
      neverStableProbability +
      truncatedProbability,
  );

/** Returns the first tick that ends no earlier than this time. */
export const secondsToTicks = (seconds: number, tickMs: number): number =>
  Math.ceil((seconds * 1000) / tickMs - probabilityTolerance);

/* Scaling to longer election timeouts. */

/**
 * Returns the distribution for an election timeout of `to` ticks, from that for `from`. All
 * timeouts grow with the election timeout, and so do the times that they add up to. The finer the
 * ticks, the better this fits.
 */
export function scaleDistributionToTimeout(
  found: LastElectionDistribution,
  from: number,
  to: number,
): LastElectionDistribution {
  const [atOnce = 0, ...later] = found.distribution;
  const endedBy = later.reduce<number[]>((sums, part) => [...sums, (sums.at(-1) ?? 0) + part], [0]);
  const within = (ticks: number): number => {
    const at = Math.max(0, ((ticks + 0.5) * from) / to - 0.5);
    const whole = Math.min(Math.floor(at), later.length);
    const [low, high] = [endedBy[whole] ?? 0, endedBy[Math.min(whole + 1, later.length)] ?? 0];
    return low + (high - low) * (at - whole);
  };
  const last = Math.ceil(((later.length + 1) * to) / from);
  const distribution = Array.from(
    { length: last },
    (_, ticks) => within(ticks + 1) - within(ticks),
  );
  return { ...found, distribution: [atOnce, ...distribution] };
}

/** Returns the relative difference of two means. */
export function computeRelativeMeanError(
  a: LastElectionDistribution,
  b: LastElectionDistribution,
): number {
  const mean = ({ distribution }: LastElectionDistribution): number =>
    distribution.reduce((sum, part, ticks) => sum + part * ticks, 0);
  return mean(b) === 0 ? 0 : Math.abs(mean(a) / mean(b) - 1);
}

/*
 * An absorbing Markov chain. It is solved by propagating probability round by round, without
 * sampling.
 */

export interface MarkovChain {
  readonly initial: number;
  /** The transitions of each state. A non-goal state without any is unexplored. */
  readonly transitions: readonly (readonly MarkovTransition[])[];
  /** Flags the absorbing states. */
  readonly isGoal: readonly boolean[];
}

/** The probabilities of a state's transitions add up to 1. Each transition takes one round. */
export interface MarkovTransition {
  readonly to: number;
  readonly probability: number;
  /** The expected count on this transition. Whether it is zero is deterministic. */
  readonly elections: number;
  readonly campaigns: number;
  readonly stepDowns: number;
}

export interface LastElectionDistribution {
  /** The probability that the last election falls in each round. Round 0 means no election. */
  readonly distribution: readonly number[];
  /** The expected count until absorption, over the explored executions. */
  readonly campaigns: number;
  readonly stepDowns: number;
  /** The probability of never reaching a goal. */
  readonly neverStableProbability: number;
  /** The probability of executions whose last election was not found within the allowed rounds or states. */
  readonly truncatedProbability: number;
}

/** Smaller probabilities are not followed further. */
const negligible = 1e-12;
const maxRounds = 100_000;
/** How far the sum of all probabilities may be from 1. */
const tolerance = 1e-9;

/**
 * Computes the distribution of the round of the last election. Each election is weighted by the
 * probability that none follows, which depends only on the state at the end of its round.
 */
export function computeLastElectionDistribution(chain: MarkovChain): LastElectionDistribution {
  const { initial, transitions, isGoal } = chain;
  const states = transitions.length;
  const flat = flattenChain(chain);
  const { first, to, probability, isElection } = flat;
  const calm = computeNoElectionProbabilities(chain, flat);
  const isHopeless = findTrapStates(chain);
  const distribution = [calm[initial] ?? 0];
  // The expected number of visits to each state, from which the means are computed.
  const visits = new Float64Array(states);
  let [mass, next] = [new Float64Array(states), new Float64Array(states)];
  mass[initial] = 1;
  let moving = isGoal[initial] === true ? 0 : 1;
  let [neverStableProbability, truncatedProbability] = [0, 0];
  for (let round = 1; round <= maxRounds && moving >= negligible; round += 1) {
    next.fill(0);
    let lastNow = 0;
    moving = 0;
    for (let state = 0; state < states; state += 1) {
      const here = mass[state] as number;
      if (here === 0 || isGoal[state] === true) continue;
      const [from, end] = [first[state] as number, first[state + 1] as number];
      if (isHopeless[state] === true) neverStableProbability += here;
      else if (from === end) truncatedProbability += here;
      else visits[state] = (visits[state] as number) + here;
      if (isHopeless[state] === true) continue;
      for (let at = from; at < end; at += 1) {
        const target = to[at] as number;
        const part = here * (probability[at] as number);
        next[target] = (next[target] as number) + part;
        if (isElection[at] === 1) lastNow += part * (calm[target] as number);
        if (isGoal[target] !== true) moving += part;
      }
    }
    distribution.push(lastNow);
    [mass, next] = [next, mass];
  }
  mass.forEach((here, state) => {
    if (isGoal[state] !== true) truncatedProbability += here * (1 - (calm[state] as number));
  });
  const until = (count: "campaigns" | "stepDowns"): number =>
    transitions.reduce((sum, leaving, state) => {
      const each = leaving.reduce(
        (all, transition) => all + transition.probability * transition[count],
        0,
      );
      return sum + each * (visits[state] as number);
    }, 0);
  const last = distribution.findLastIndex((share) => share > 0);
  return assertTotalProbability({
    distribution: distribution.slice(0, last + 1),
    campaigns: until("campaigns"),
    stepDowns: until("stepDowns"),
    neverStableProbability,
    truncatedProbability,
  });
}

/** All transitions in one list; those of state s are from first[s] up to, not including, first[s + 1]. */
interface Flat {
  readonly first: Int32Array;
  readonly to: Int32Array;
  readonly probability: Float64Array;
  readonly isElection: Uint8Array;
}

function flattenChain({ transitions }: MarkovChain): Flat {
  const all = transitions.flat();
  const first = new Int32Array(transitions.length + 1);
  transitions.forEach(
    (leaving, state) => (first[state + 1] = (first[state] ?? 0) + leaving.length),
  );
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
  { first, to, probability, isElection }: Flat,
): Float64Array {
  const calm = Float64Array.from(isGoal, (goal) => (goal ? 1 : 0));
  // Iterate from below, so that unconverged probability counts as truncated, not as stable.
  for (let pass = 0, change = 1; pass < maxRounds && change > negligible / 1000; pass += 1) {
    change = 0;
    // Chains mostly lead to states that were found later, so the last one goes first.
    for (let state = transitions.length - 1; state >= 0; state -= 1) {
      if (isGoal[state] === true) continue;
      let value = 0;
      for (let at = first[state] as number; at < (first[state + 1] as number); at += 1) {
        if (isElection[at] === 0)
          value += (probability[at] as number) * (calm[to[at] as number] as number);
      }
      change = Math.max(change, value - (calm[state] as number));
      calm[state] = value;
    }
  }
  return calm;
}

/** Flags the states that reach neither a goal nor an unexplored state. */
function findTrapStates({ transitions, isGoal }: MarkovChain): readonly boolean[] {
  const ends = transitions.map((leaving, state) => isGoal[state] === true || leaving.length === 0);
  return flagStatesReachingTargets(transitions, ends).map((reaches) => !reaches);
}

function assertTotalProbability(found: LastElectionDistribution): LastElectionDistribution {
  const ended = found.distribution.reduce((sum, part) => sum + part, 0);
  const total = ended + found.neverStableProbability + found.truncatedProbability;
  if (Math.abs(total - 1) <= tolerance) return found;
  throw new Error(`the probabilities of the last election add up to ${total}, not to 1`);
}

/** Flags the states that are marked or reach a marked state. */
export function flagStatesReachingTargets(
  successors: readonly (readonly { readonly to: number }[])[],
  isMarked: readonly boolean[],
): readonly boolean[] {
  const reaches = [...isMarked];
  const predecessors: number[][] = successors.map(() => []);
  for (const [from, targets] of successors.entries()) {
    for (const { to } of targets) predecessors[to]?.push(from);
  }
  const open = reaches.flatMap((marked, state) => (marked ? [state] : []));
  for (let state = open.pop(); state !== undefined; state = open.pop()) {
    for (const before of predecessors[state] ?? []) {
      if (reaches[before] === true) continue;
      reaches[before] = true;
      open.push(before);
    }
  }
  return reaches;
}
