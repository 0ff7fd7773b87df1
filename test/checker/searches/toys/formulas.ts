/** Toys whose graphs are known by formula. */

import type { Transition, TransitionSystem } from "../../../../checker/explore/system.ts";

type Toy<LocalState> = TransitionSystem<
  LocalState,
  number,
  string,
  null,
  number,
  LocalState,
  number
>;
type ToyMove<LocalState> = Transition<LocalState, string, null, number>;

const move = <LocalState>(
  kind: string,
  part: LocalState,
  rest: Partial<ToyMove<LocalState>> = {},
): ToyMove<LocalState> => ({
  action: kind,
  kind,
  part,
  demand: null,
  messages: [],
  marks: 0,
  ...rest,
});

function toy<LocalState>(
  name: string,
  parts: readonly LocalState[],
  moves: (slot: number, part: LocalState) => readonly ToyMove<LocalState>[],
  rest: Partial<Toy<LocalState>> = {},
): Toy<LocalState> {
  return {
    name,
    slots: parts.length,
    initial: [{ parts, shared: 0 }],
    partKey: (part) => JSON.stringify(part),
    sharedKey: String,
    messageKey: String,
    demandKey: String,
    moves: (slot, part) => ({ moves: moves(slot, part), ample: null, refused: [] }),
    guard: (shared) => ({ shared, marks: 0, refusedBy: null }),
    view: () => 0,
    receive: (_slot, part) => ({ outcomes: [{ part, demand: null }], refusedBy: null }),
    canonical: null,
    observe: (_slot, part) => part,
    observeShared: (shared) => shared,
    actionKinds: ["count", "work", "pass", "eat", "think", "tick"],
    bounds: ["forks", "clocks"],
    ...rest,
  };
}

const repeat = <LocalState>(count: number, part: LocalState): readonly LocalState[] =>
  Array.from({ length: count }, () => part);

/** Counters from 0 to `most`, each on its own. */
export const counters = (slots: number, most: number): Toy<number> =>
  toy("counters", repeat(slots, 0), (_slot, at) => (at < most ? [move("count", at + 1)] : []));

/** Each slot goes from any number to any other: every state is found again from those found long after it. */
export const dials = (slots: number, most: number): Toy<number> =>
  toy("dials", repeat(slots, 0), (_slot, at) =>
    Array.from({ length: most }, (_, step) => move("count", (at + step + 1) % (most + 1))),
  );

/** Counters that go from 0 to any number up to `most`, once: few levels, and wide ones. */
export const leaps = (slots: number, most: number): Toy<number> =>
  toy("leaps", repeat(slots, 0), (_slot, at) =>
    at > 0 ? [] : Array.from({ length: most }, (_, to) => move("count", to + 1)),
  );

/** What the one holder of a token has worked, up to `most`; null: it is not the holder. */
export const tokenRing = (slots: number, most: number): Toy<number | null> =>
  toy<number | null>(
    "token ring",
    repeat<number | null>(slots, null).with(0, 0),
    (slot, worked) => {
      if (worked === null) return [];
      const messages = [{ to: (slot + 1) % slots, message: null }];
      const works = worked < most ? [move<number | null>("work", worked + 1)] : [];
      return [...works, move<number | null>("pass", null, { messages })];
    },
    { receive: () => ({ outcomes: [{ part: 0, demand: null }], refusedBy: null }) },
  );

/**
 * `runners` count to `most` one after the other, the last of them starts two more at once. So states
 * differ in their last two parts alone, and share the words that hold the others.
 */
export const relay = (runners: number, most: number): Toy<number | null> =>
  toy<number | null>(
    "relay",
    repeat<number | null>(runners + 2, null).with(0, 0),
    (slot, at) => {
      if (at === null || at === most) return [];
      const isLast = slot === runners - 1;
      const next = slot >= runners ? [] : isLast ? [slot + 1, slot + 2] : [slot + 1];
      const messages = at + 1 === most ? next.map((to) => ({ to, message: null })) : [];
      return [move<number | null>("count", at + 1, { messages })];
    },
    { receive: () => ({ outcomes: [{ part: 0, demand: null }], refusedBy: null }) },
  );

/** Each slot adds 1 to the shared part, up to `most`; else nothing changes. */
export const ledger = (slots: number, most: number): Toy<number> =>
  toy("ledger", repeat(slots, 0), () => [move("count", 0, { demand: 1 })], {
    guard: (sum, more) =>
      sum < most
        ? { shared: sum + more, marks: 0, refusedBy: null }
        : { shared: null, refusedBy: "clocks" },
  });

/** A philosopher takes both forks at once, or is refused; the shared part is the forks taken. */
export function philosophers(slots: number): Toy<"thinks" | "eats"> {
  const forksOf = (slot: number): number => (1 << slot) | (1 << ((slot + 1) % slots));
  return toy<"thinks" | "eats">(
    "philosophers",
    repeat(slots, "thinks"),
    (slot, does) => [
      does === "eats"
        ? move("think", "thinks", { demand: -forksOf(slot) })
        : move("eat", "eats", { demand: forksOf(slot) }),
    ],
    {
      guard: (taken, demand) => {
        if (demand < 0) return { shared: taken & ~-demand, marks: 2, refusedBy: null };
        if ((taken & demand) !== 0) return { shared: null, refusedBy: "forks" };
        return { shared: taken | demand, marks: 1, refusedBy: null };
      },
    },
  );
}

/**
 * Clocks that tick once per round each, without end. Only how far each is ahead of the slowest
 * matters, so with the canonical form the graph is finite.
 */
export const rounds = (slots: number): Toy<number> =>
  toy(
    "rounds",
    repeat(slots, 0),
    (slot, ticks) => [move("tick", ticks + 1, { demand: 1 << slot })],
    {
      guard: (ticked, demand) => {
        if ((ticked & demand) !== 0) return { shared: null, refusedBy: "clocks" };
        const after = ticked | demand;
        return { shared: after === 2 ** slots - 1 ? 0 : after, marks: 0, refusedBy: null };
      },
      canonical: {
        signature: (_slot, ticks) => String(ticks),
        relabelling: (signatures) => {
          const slowest = Math.min(...signatures.map(Number));
          if (slowest === 0) return null;
          return { key: String(slowest), apply: (_slot, ticks) => ticks - slowest, hit: null };
        },
      },
    },
  );
