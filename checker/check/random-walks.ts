/**
 * Runs random walks and shrinks their counterexamples. A walk can reach states beyond the bounds of
 * an exhaustive search, but it cannot verify a property.
 */

import { sumBy } from "es-toolkit";

import type { ClusterAction } from "../../model/cluster/actions.ts";
import type {
  RecordableClusterModel,
  ModelClusterState,
  ClusterStepWithOutputs,
} from "../../traces/trace/record.ts";

/** Describes how a step violates a property. Returns null if the step does not violate it. */
export type StepViolationCheck = (
  before: ModelClusterState,
  after: ModelClusterState,
) => string | null;

export interface RandomWalkResults {
  /** The number of walks started. */
  readonly walks: number;
  /** The total number of steps. */
  readonly steps: number;
  /** For each property, the first walk that violates it, or null if no walk does. */
  readonly found: readonly (ViolatingWalk | null)[];
  /** The reason why the simulation was stopped early, or null if it was not. */
  readonly stopReason: "time" | "interrupted" | null;
}

export interface ViolatingWalk {
  /** The seed that reproduces this walk. */
  readonly seed: number;
  readonly path: readonly ClusterStepWithOutputs[];
}

export interface RandomWalkOptions {
  /** The seed of the first walk. It is incremented for each subsequent walk. */
  readonly seed: number;
  readonly walks: number;
  /** The maximum number of steps in a walk. */
  readonly steps: number;
  /** Called after each step. Returns the reason to stop, or null to continue. */
  readonly stop: () => RandomWalkResults["stopReason"];
  /** Tests whether the simulation should end, given the violations found so far. */
  readonly isDone: (found: RandomWalkResults["found"]) => boolean;
  readonly onWalk: (walks: number, steps: number) => void;
}

/**
 * Runs random walks and returns the first violation of each property. Each walk creates a new
 * instance of the model, because an instance's step cache grows without bound.
 */
export async function runRandomWalks(
  createMachine: () => RecordableClusterModel,
  violations: readonly StepViolationCheck[],
  { seed, walks, steps, stop, isDone, onWalk }: RandomWalkOptions,
): Promise<RandomWalkResults> {
  const found = new Array<ViolatingWalk | null>(violations.length).fill(null);
  let [walksStarted, takenSteps] = [0, 0];
  let stopReason: RandomWalkResults["stopReason"] = null;
  while (walksStarted < walks && stopReason === null && !isDone(found)) {
    const walkSeed = seed + walksStarted;
    const machine = createMachine();
    const path: ClusterStepWithOutputs[] = [];
    for (const step of generateRandomWalk(machine, walkSeed)) {
      const before = path.at(-1)?.after ?? machine.initial;
      path.push(step);
      violations.forEach((violation, i) => {
        if (found[i] === null && violation(before, step.after) !== null)
          found[i] = { seed: walkSeed, path: [...path] };
      });
      stopReason = stop();
      if (path.length >= steps || stopReason !== null || isDone(found)) break;
    }
    walksStarted += 1;
    takenSteps += path.length;
    onWalk(walksStarted, takenSteps);
    // Yield to the event loop, so that Ctrl-C can be handled.
    await new Promise((resolve) => setImmediate(resolve));
  }
  return { walks: walksStarted, steps: takenSteps, found, stopReason };
}

type ActionKind = ClusterAction["kind"];

/**
 * The relative weight of each kind of enabled action. Ticks and deliveries outweigh faults, because
 * with equal weights no leader would last long enough to replicate and commit entries.
 */
const actionWeights: Readonly<Record<Exclude<ActionKind, "read" | "retryRead">, number>> = {
  tick: 8,
  deliver: 24,
  peersConnect: 8,
  advance: 24,
  duplicate: 2,
  lose: 2,
  propose: 3,
  transfer: 1,
  crash: 1,
  restart: 3,
  isolate: 1,
  cut: 1,
  heal: 3,
  pause: 1,
  resume: 8,
  change: 3,
};

const readWeight = 3;

const biasFactors = [0.05, 0.3, 1, 1, 3] as const;

/**
 * Yields randomly chosen steps until no step is enabled. The seed determines the choices, and also
 * biases the walk toward certain kinds of action.
 */
export function* generateRandomWalk(
  machine: RecordableClusterModel,
  seed: number,
): Generator<ClusterStepWithOutputs, void> {
  const random = createSeededRandom(seed);
  const biasedWeights = Object.fromEntries(
    Object.entries(actionWeights).map(([kind, weight]) => [
      kind,
      weight * pick(biasFactors, random),
    ]),
  );
  let state = machine.initial;
  for (;;) {
    const steps = machine.successors(state);
    if (steps.length === 0) return;
    const kinds = [...new Set(steps.map(({ action }) => action.kind))];
    const total = sumBy(kinds, (kind) => biasedWeights[kind] ?? readWeight);
    let remainingWeight = (random.below(2 ** 20) / 2 ** 20) * total;
    const kind =
      kinds.find((kind) => (remainingWeight -= biasedWeights[kind] ?? readWeight) < 0) ??
      kinds.at(-1);
    const step = pick(
      steps.filter(({ action }) => action.kind === kind),
      random,
    );
    yield step;
    state = step.after;
  }
}

function pick<Item>(items: readonly Item[], random: SeededRandom): Item {
  const item = items[random.below(items.length)];
  if (item === undefined) throw new Error("cannot pick from an empty list");
  return item;
}

export interface SeededRandom {
  /** Returns a non-negative integer below `bound`. */
  readonly below: (bound: number) => number;
}

/** Creates a deterministic generator (mulberry32) from the lower 32 bits of the seed. */
export function createSeededRandom(seed: number): SeededRandom {
  let state = seed >>> 0;
  const next = (): number => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return (mixed ^ (mixed >>> 14)) >>> 0;
  };
  return { below: (bound) => Math.floor((next() / 2 ** 32) * bound) };
}

/**
 * Shortens a counterexample by delta debugging (Zeller and Hildebrandt, ddmin), first over ranges
 * of actions and then over pairs. Pairs are tried only if the path has at most `maxLengthForPairs`
 * steps. The returned path ends at its first violating step.
 */
export function shrinkCounterexample(
  machine: RecordableClusterModel,
  path: readonly ClusterStepWithOutputs[],
  violation: StepViolationCheck,
): readonly ClusterStepWithOutputs[] {
  let best = path;
  /** Replaces `best` and returns true if omitting some actions leaves a shorter counterexample. */
  const tryOmitting = (isOmitted: (position: number) => boolean): boolean => {
    const actions = best.flatMap(({ action }, i) => (isOmitted(i) ? [] : [action]));
    const found = replayActions(machine, actions, violation);
    if (found === null || found.length >= best.length) return false;
    best = found;
    return true;
  };
  do {
    for (let size = Math.ceil(best.length / 2); size >= 1; size = Math.floor(size / 2)) {
      for (let end = best.length; end > 0; end = Math.min(end - size, best.length)) {
        tryOmitting((position) => position >= end - size && position < end);
      }
    }
  } while (
    best.length <= maxLengthForPairs &&
    listIndexPairs(best.length).some((pair) => tryOmitting((position) => pair.includes(position)))
  );
  return best;
}

const listIndexPairs = (count: number): readonly (readonly number[])[] =>
  Array.from({ length: count }, (_, second) =>
    Array.from({ length: second }, (_unused, first) => [first, second]),
  ).flat();

/**
 * The maximum length of a counterexample for which shrinking tries to remove pairs of actions. The
 * number of pairs grows quadratically with the length.
 */
const maxLengthForPairs = 40;

/**
 * Replays a list of actions, skipping those that are not enabled. Actions are matched regardless of
 * their terms and indexes. Returns the steps up to the first violation, or null if no violation
 * occurs.
 */
function replayActions(
  machine: RecordableClusterModel,
  actions: readonly ClusterAction[],
  violation: StepViolationCheck,
): readonly ClusterStepWithOutputs[] | null {
  const takenSteps: ClusterStepWithOutputs[] = [];
  let state = machine.initial;
  for (const action of actions) {
    const similar = machine
      .successors(state)
      .filter((step) => actionSignature(step.action) === actionSignature(action));
    const text = JSON.stringify(action);
    const step = similar.find((step) => JSON.stringify(step.action) === text) ?? similar[0];
    if (step === undefined) continue;
    takenSteps.push(step);
    if (violation(state, step.after) !== null) return takenSteps;
    state = step.after;
  }
  return null;
}

/** Returns a key that identifies an action regardless of its terms, indexes and timeout draws. */
function actionSignature(action: ClusterAction): string {
  const start = `${action.kind} ${action.member}`;
  if ("message" in action) return `${start} ${action.message.type} ${action.message.from}`;
  return "to" in action ? `${start} ${action.to}` : start;
}
