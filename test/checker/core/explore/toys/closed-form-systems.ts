/** Small transition systems whose state and transition counts have closed forms. */

import type {
  Transition,
  StateObserver,
  TransitionSystem,
} from "#model/system/transition-system.ts";

type ToySystem<LocalState> = TransitionSystem<LocalState, number> &
  StateObserver<LocalState, number, LocalState, number>;

const buildTransition = <LocalState>(
  kind: string,
  localState: LocalState,
  overrides: Partial<Transition<LocalState>> = {},
): Transition<LocalState> => ({
  kind,
  localState,
  sharedEffect: null,
  messages: [],
  edgeLabels: 0,
  ...overrides,
});

function buildSystem<LocalState>(
  localStates: readonly LocalState[],
  transitions: (processIndex: number, localState: LocalState) => readonly Transition<LocalState>[],
  overrides: Partial<ToySystem<LocalState>> = {},
): ToySystem<LocalState> {
  return {
    initial: [{ localStates, shared: 0 }],
    localStateKey: (localState) => JSON.stringify(localState),
    sharedKey: String,
    transitions: (processIndex, localState) => ({
      transitions: transitions(processIndex, localState),
      ample: null,
      refused: [],
    }),
    guard: (shared) => ({ shared, edgeLabels: 0, refusedBy: null }),
    receive: (_processIndex, localState) => ({
      outcomes: [{ localState, sharedEffect: null }],
      refusedBy: null,
    }),
    canonical: null,
    observe: (_processIndex, localState) => localState,
    observeShared: (shared) => shared,
    ...overrides,
  };
}

const repeat = <LocalState>(count: number, localState: LocalState): readonly LocalState[] =>
  Array.from({ length: count }, () => localState);

/** Creates independent counters that each count from 0 to `max`. */
export const createCountersSystem = (processCount: number, max: number): ToySystem<number> =>
  buildSystem(repeat(processCount, 0), (_processIndex, value) =>
    value < max ? [buildTransition("count", value + 1)] : [],
  );

/**
 * Creates processes that can change their value to any other value from 0 to `max`. Every state is
 * reached again late in the search, so the state count is wrong if the visited set loses states
 * when it grows.
 */
export const createFullyConnectedSystem = (processCount: number, max: number): ToySystem<number> =>
  buildSystem(repeat(processCount, 0), (_processIndex, value) =>
    Array.from({ length: max }, (_, step) =>
      buildTransition("count", (value + step + 1) % (max + 1)),
    ),
  );

/**
 * Creates a ring in which the token holder counts up to `max` and may pass the token at any time.
 * The local state of every other process is null.
 */
export const createTokenRingSystem = (
  processCount: number,
  max: number,
): ToySystem<number | null> =>
  buildSystem<number | null>(
    repeat<number | null>(processCount, null).with(0, 0),
    (processIndex, count) => {
      if (count === null) return [];
      const messages = [{ to: (processIndex + 1) % processCount, message: null }];
      const workTransitions =
        count < max ? [buildTransition<number | null>("work", count + 1)] : [];
      return [...workTransitions, buildTransition<number | null>("pass", null, { messages })];
    },
    { receive: () => ({ outcomes: [{ localState: 0, sharedEffect: null }], refusedBy: null }) },
  );

/**
 * Creates `sequentialCount` counters that count to `max` one after another, followed by two that
 * count concurrently. Most states therefore differ only in their last two local states.
 */
export const createSequentialCountersSystem = (
  sequentialCount: number,
  max: number,
): ToySystem<number | null> =>
  buildSystem<number | null>(
    repeat<number | null>(sequentialCount + 2, null).with(0, 0),
    (processIndex, value) => {
      if (value === null || value === max) return [];
      const next = processIndex < sequentialCount ? [processIndex + 1] : [];
      if (processIndex === sequentialCount - 1) next.push(processIndex + 2);
      const messages = value + 1 === max ? next.map((to) => ({ to, message: null })) : [];
      return [buildTransition<number | null>("count", value + 1, { messages })];
    },
    { receive: () => ({ outcomes: [{ localState: 0, sharedEffect: null }], refusedBy: null }) },
  );

/** Creates processes that each increment one shared counter, up to `max`. */
export const createSharedCounterSystem = (processCount: number, max: number): ToySystem<number> =>
  buildSystem(repeat(processCount, 0), () => [buildTransition("count", 0, { sharedEffect: 1 })], {
    guard: (sum, increment: number) =>
      sum < max
        ? { shared: sum + increment, edgeLabels: 0, refusedBy: null }
        : { shared: null, refusedBy: "clocks" },
  });

/**
 * Creates dining philosophers who take both forks atomically. The shared state is the set of forks
 * in use.
 */
export function createDiningPhilosophersSystem(processCount: number): ToySystem<"thinks" | "eats"> {
  const forksOf = (processIndex: number): number =>
    (1 << processIndex) | (1 << ((processIndex + 1) % processCount));
  return buildSystem<"thinks" | "eats">(
    repeat(processCount, "thinks"),
    (processIndex, activity) => [
      activity === "eats"
        ? buildTransition("think", "thinks", { sharedEffect: -forksOf(processIndex) })
        : buildTransition("eat", "eats", { sharedEffect: forksOf(processIndex) }),
    ],
    {
      guard: (taken, sharedEffect: number) => {
        if (sharedEffect < 0)
          return { shared: taken & ~-sharedEffect, edgeLabels: 2, refusedBy: null };
        if ((taken & sharedEffect) !== 0) return { shared: null, refusedBy: "forks" };
        return { shared: taken | sharedEffect, edgeLabels: 1, refusedBy: null };
      },
    },
  );
}

/**
 * Creates clocks that tick forever, where no clock ticks again until all the others have ticked.
 * The canonical form keeps only each clock's offset from the slowest clock, which makes the graph
 * finite.
 */
export const createLockstepClocksSystem = (processCount: number): ToySystem<number> =>
  buildSystem(
    repeat(processCount, 0),
    (processIndex, ticks) => [
      buildTransition("tick", ticks + 1, { sharedEffect: 1 << processIndex }),
    ],
    {
      guard: (ticked, sharedEffect: number) => {
        if ((ticked & sharedEffect) !== 0) return { shared: null, refusedBy: "clocks" };
        const after = ticked | sharedEffect;
        return {
          shared: after === 2 ** processCount - 1 ? 0 : after,
          edgeLabels: 0,
          refusedBy: null,
        };
      },
      canonical: {
        signature: (_processIndex, ticks) => String(ticks),
        relabeling: (signatures) => {
          const slowest = Math.min(...signatures.map(Number));
          if (slowest === 0) return null;
          return {
            key: String(slowest),
            apply: (_processIndex, ticks) => ticks - slowest,
            boundHit: null,
          };
        },
      },
    },
  );
