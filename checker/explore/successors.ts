/** The steps of a system, written plainly: nothing is packed or memoized. Traces are made of them. */

import type { Move, Relabelling, System, GlobalState } from "./system.ts";

export interface PlainStep<Part, Shared, Action, Message, Demand> {
  readonly slot: number;
  readonly move: Move<Part, Action, Message, Demand>;
  readonly marks: number;
  /** Not in canonical form. */
  readonly after: GlobalState<Part, Shared>;
}

export interface PlainSuccessors<Part, Shared, Action, Message, Demand> {
  readonly steps: readonly PlainStep<Part, Shared, Action, Message, Demand>[];
  /** The bounds that refused a step here, a name for each refusal. */
  readonly refused: readonly string[];
}

/** Every step from a state, slot by slot, in the order in which the system offers them. */
export function plainSuccessors<Part, Shared, Action, Message, Demand, Seen, SharedSeen>(
  system: System<Part, Shared, Action, Message, Demand, Seen, SharedSeen>,
  state: GlobalState<Part, Shared>,
): PlainSuccessors<Part, Shared, Action, Message, Demand> {
  const refused: string[] = [];
  const steps = state.parts.flatMap((part, slot) => {
    const offered = system.moves(slot, part);
    refused.push(...offered.refused);
    return offered.moves.flatMap((move) => stepsOf(system, state, slot, move, refused));
  });
  return { steps, refused };
}

/** The steps of one move: one for each way in which its messages are received. */
export function stepsOf<Part, Shared, Action, Message, Demand, Seen, SharedSeen>(
  system: System<Part, Shared, Action, Message, Demand, Seen, SharedSeen>,
  state: GlobalState<Part, Shared>,
  slot: number,
  move: Move<Part, Action, Message, Demand>,
  refused: string[],
): readonly PlainStep<Part, Shared, Action, Message, Demand>[] {
  const moved = { ...state, parts: state.parts.with(slot, move.part) };
  return move.messages
    .reduce<readonly MarkedState<Part, Shared>[]>(
      (reached, { to, message }) =>
        reached.flatMap((from) => afterMessage(system, from, to, message, refused)),
      guarded(system, moved, move.demand, move.marks, refused),
    )
    .map(({ whole, marks }) => ({ slot, move, marks, after: whole }));
}

interface MarkedState<Part, Shared> {
  readonly whole: GlobalState<Part, Shared>;
  readonly marks: number;
}

function guarded<Part, Shared, Action, Message, Demand, Seen, SharedSeen>(
  system: System<Part, Shared, Action, Message, Demand, Seen, SharedSeen>,
  whole: GlobalState<Part, Shared>,
  demand: Demand | null,
  marks: number,
  refused: string[],
): readonly MarkedState<Part, Shared>[] {
  if (demand === null) return [{ whole, marks }];
  const passed = system.guard(whole.shared, demand);
  if (passed.refusedBy !== null) {
    refused.push(passed.refusedBy);
    return [];
  }
  return [{ whole: { ...whole, shared: passed.shared }, marks: marks | passed.marks }];
}

function afterMessage<Part, Shared, Action, Message, Demand, Seen, SharedSeen>(
  system: System<Part, Shared, Action, Message, Demand, Seen, SharedSeen>,
  { whole, marks }: MarkedState<Part, Shared>,
  to: number,
  message: Message,
  refused: string[],
): readonly MarkedState<Part, Shared>[] {
  const part = whole.parts[to];
  if (part === undefined) throw new Error(`a message to slot ${to}, which does not exist`);
  const received = system.receive(to, part, message, system.view(whole.shared));
  const { outcomes, refusedBy } = received;
  if (refusedBy !== null && outcomes.length === 0) refused.push(refusedBy);
  return received.outcomes.flatMap((outcome) => {
    const next = { ...whole, parts: whole.parts.with(to, outcome.part) };
    return guarded(system, next, outcome.demand, marks, refused);
  });
}

/** The canonical form of a state; the state itself if the system has none. */
export const canonicalOf = <Part, Shared, Action, Message, Demand, Seen, SharedSeen>(
  system: System<Part, Shared, Action, Message, Demand, Seen, SharedSeen>,
  state: GlobalState<Part, Shared>,
): GlobalState<Part, Shared> => formsOf(system, state)[0] ?? state;

/** That, and what else the state may be (`Relabelling.other`). */
export function formsOf<Part, Shared, Action, Message, Demand, Seen, SharedSeen>(
  system: System<Part, Shared, Action, Message, Demand, Seen, SharedSeen>,
  state: GlobalState<Part, Shared>,
): readonly GlobalState<Part, Shared>[] {
  const { canonical } = system;
  if (canonical === null) return [state];
  const signatures = state.parts.map((part, slot) => canonical.signature(slot, part));
  const relabelling = canonical.relabelling(signatures);
  if (relabelling === null) return [state];
  const { other } = relabelling;
  return [relabelling, ...(other === undefined ? [] : [other])].map((one) =>
    relabelled(state, one),
  );
}

export function relabelled<Part, Shared>(
  { parts, shared }: GlobalState<Part, Shared>,
  { apply, slots, applyShared }: Relabelling<Part, Shared>,
): GlobalState<Part, Shared> {
  const applied = parts.map((part, slot) => apply(slot, part));
  const placed = applied.slice();
  slots?.forEach((to, slot) => {
    placed[to] = applied[slot] as Part;
  });
  return { parts: placed, shared: applyShared === undefined ? shared : applyShared(shared) };
}

/** Two states are equal exactly when their keys are. */
export function stateKey<Part, Shared, Action, Message, Demand, Seen, SharedSeen>(
  system: System<Part, Shared, Action, Message, Demand, Seen, SharedSeen>,
  { parts, shared }: GlobalState<Part, Shared>,
): string {
  return JSON.stringify([...parts.map(system.partKey), system.sharedKey(shared)]);
}
