/** Toys whose graphs are known by formula. */

import type { ProcessTransition, TransitionSystem } from "../../../../checker/explore/system.ts";

type Toy<LocalState> = TransitionSystem<
  LocalState,
  number,
  string,
  null,
  number,
  LocalState,
  number
>;
type ToyMove<LocalState> = ProcessTransition<LocalState, string, null, number>;

const transition = <LocalState>(
  kind: string,
  localState: LocalState,
  rest: Partial<ToyMove<LocalState>> = {},
): ToyMove<LocalState> => ({
  action: kind,
  kind,
  localState,
  sharedEffect: null,
  messages: [],
  edgeLabels: 0,
  ...rest,
});

function toy<LocalState>(
  name: string,
  localStates: readonly LocalState[],
  transitions: (processIndex: number, localState: LocalState) => readonly ToyMove<LocalState>[],
  rest: Partial<Toy<LocalState>> = {},
): Toy<LocalState> {
  return {
    name,
    processCount: localStates.length,
    initial: [{ localStates, shared: 0 }],
    localStateKey: (localState) => JSON.stringify(localState),
    sharedKey: String,
    messageKey: String,
    sharedEffectKey: String,
    transitions: (processIndex, localState) => ({
      transitions: transitions(processIndex, localState),
      ample: null,
      refused: [],
    }),
    guard: (shared) => ({ shared, edgeLabels: 0, refusedBy: null }),
    view: () => 0,
    receive: (_processIndex, localState) => ({
      outcomes: [{ localState, sharedEffect: null }],
      refusedBy: null,
    }),
    canonical: null,
    observe: (_processIndex, localState) => localState,
    observeShared: (shared) => shared,
    actionKinds: ["count", "work", "pass", "eat", "think", "tick"],
    bounds: ["forks", "clocks"],
    ...rest,
  };
}

const repeat = <LocalState>(count: number, localState: LocalState): readonly LocalState[] =>
  Array.from({ length: count }, () => localState);

/** Counters from 0 to `most`, each on its own. */
export const createCountersSystem = (processCount: number, most: number): Toy<number> =>
  toy("counters", repeat(processCount, 0), (_processIndex, at) =>
    at < most ? [transition("count", at + 1)] : [],
  );

/** Each slot goes from any number to any other: every state is found again from those found long after it. */
export const createFullyConnectedSystem = (processCount: number, most: number): Toy<number> =>
  toy("dials", repeat(processCount, 0), (_processIndex, at) =>
    Array.from({ length: most }, (_, step) => transition("count", (at + step + 1) % (most + 1))),
  );

/** What the one holder of a token has worked, up to `most`; null: it is not the holder. */
export const createTokenRingSystem = (processCount: number, most: number): Toy<number | null> =>
  toy<number | null>(
    "token ring",
    repeat<number | null>(processCount, null).with(0, 0),
    (processIndex, worked) => {
      if (worked === null) return [];
      const messages = [{ to: (processIndex + 1) % processCount, message: null }];
      const works = worked < most ? [transition<number | null>("work", worked + 1)] : [];
      return [...works, transition<number | null>("pass", null, { messages })];
    },
    { receive: () => ({ outcomes: [{ localState: 0, sharedEffect: null }], refusedBy: null }) },
  );

/**
 * `runners` count to `most` one after the other, the last of them starts two more at once. So states
 * differ in their last two parts alone, and share the words that hold the others.
 */
export const createSequentialCountersSystem = (runners: number, most: number): Toy<number | null> =>
  toy<number | null>(
    "relay",
    repeat<number | null>(runners + 2, null).with(0, 0),
    (processIndex, at) => {
      if (at === null || at === most) return [];
      const isLast = processIndex === runners - 1;
      const next =
        processIndex >= runners
          ? []
          : isLast
            ? [processIndex + 1, processIndex + 2]
            : [processIndex + 1];
      const messages = at + 1 === most ? next.map((to) => ({ to, message: null })) : [];
      return [transition<number | null>("count", at + 1, { messages })];
    },
    { receive: () => ({ outcomes: [{ localState: 0, sharedEffect: null }], refusedBy: null }) },
  );

/** Each slot adds 1 to the shared part, up to `most`; else nothing changes. */
export const createSharedCounterSystem = (processCount: number, most: number): Toy<number> =>
  toy("ledger", repeat(processCount, 0), () => [transition("count", 0, { sharedEffect: 1 })], {
    guard: (sum, more) =>
      sum < most
        ? { shared: sum + more, edgeLabels: 0, refusedBy: null }
        : { shared: null, refusedBy: "clocks" },
  });

/** A philosopher takes both forks at once, or is refused; the shared part is the forks taken. */
export function createDiningPhilosophersSystem(processCount: number): Toy<"thinks" | "eats"> {
  const forksOf = (processIndex: number): number =>
    (1 << processIndex) | (1 << ((processIndex + 1) % processCount));
  return toy<"thinks" | "eats">(
    "philosophers",
    repeat(processCount, "thinks"),
    (processIndex, does) => [
      does === "eats"
        ? transition("think", "thinks", { sharedEffect: -forksOf(processIndex) })
        : transition("eat", "eats", { sharedEffect: forksOf(processIndex) }),
    ],
    {
      guard: (taken, sharedEffect) => {
        if (sharedEffect < 0)
          return { shared: taken & ~-sharedEffect, edgeLabels: 2, refusedBy: null };
        if ((taken & sharedEffect) !== 0) return { shared: null, refusedBy: "forks" };
        return { shared: taken | sharedEffect, edgeLabels: 1, refusedBy: null };
      },
    },
  );
}

/**
 * Clocks that tick once per round each, without end. Only how far each is ahead of the slowest
 * matters, so with the canonical form the graph is finite.
 */
export const createLockstepClocksSystem = (processCount: number): Toy<number> =>
  toy(
    "rounds",
    repeat(processCount, 0),
    (processIndex, ticks) => [transition("tick", ticks + 1, { sharedEffect: 1 << processIndex })],
    {
      guard: (ticked, sharedEffect) => {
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
        relabelling: (signatures) => {
          const slowest = Math.min(...signatures.map(Number));
          if (slowest === 0) return null;
          return {
            key: String(slowest),
            apply: (_processIndex, ticks) => ticks - slowest,
            hit: null,
          };
        },
      },
    },
  );
