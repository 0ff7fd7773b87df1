/**
 * What the explorer knows of a system: a few processes and a shared state. Each process has a slot, and its
 * state is a *part* of the global state. A step changes one part, passes a guard on the shared state, and
 * may send messages to slots. Each function sees only its arguments, so it runs once per distinct input.
 */

export interface TransitionSystem<
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  SharedObservation,
> {
  readonly name: string;
  readonly processCount: number;
  readonly initial: readonly GlobalState<LocalState, Shared>[];
  /** Injective: two parts of a slot are equal exactly when their keys are. */
  readonly localStateKey: (localState: LocalState) => string;
  /** A shorter text with the same use, valid for this system object only; absent: the key. */
  readonly compactLocalStateKey?: (localState: LocalState) => string;
  readonly sharedKey: (shared: Shared) => string;
  readonly messageKey: (message: Message) => string;
  readonly sharedEffectKey: (sharedEffect: SharedEffect) => string;
  /** The moves that a process can make, by its part alone. */
  readonly transitions: (
    processIndex: number,
    localState: LocalState,
  ) => EnabledTransitions<LocalState, Action, Message, SharedEffect>;
  /** The shared state after a move with this demand, or the name of the bound that refuses it. */
  readonly guard: (shared: Shared, sharedEffect: SharedEffect) => GuardResult<Shared>;
  /** What `receive` may know of the shared state: an integer from 0 to 255, often 0. */
  readonly view: (shared: Shared) => number;
  /** What a message does to the slot that it reaches: one outcome or several; none if a bound refuses. */
  readonly receive: (
    processIndex: number,
    localState: LocalState,
    message: Message,
    view: number,
  ) => ReceiveResult<LocalState, SharedEffect>;
  /** Maps states that behave alike to one of them; null: no such reduction. */
  readonly canonical: Canonicalizer<LocalState, Shared> | null;
  /** What properties may see of a part; they are evaluated once per distinct observation. */
  readonly observe: (processIndex: number, localState: LocalState) => Observation;
  readonly observeShared: (shared: Shared) => SharedObservation;
  /** All names that may occur, so that a report can list those that never did. */
  readonly actionKinds: readonly string[];
  readonly bounds: readonly string[];
}

/** One part per slot, and the shared state. */
export interface GlobalState<LocalState, Shared> {
  readonly localStates: readonly LocalState[];
  readonly shared: Shared;
}

export interface EnabledTransitions<LocalState, Action, Message, SharedEffect> {
  readonly transitions: readonly Transition<LocalState, Action, Message, SharedEffect>[];
  /**
   * The position of a move that is an ample set by itself (partial-order reduction): it commutes with all
   * that may happen before it, in any slot, and no property sees it. A search takes only that move; null:
   * none.
   */
  readonly ample: number | null;
  /** The bounds that refused a move of this part before it was offered, a name for each refusal. */
  readonly refused: readonly string[];
}

export interface Transition<LocalState, Action, Message, SharedEffect> {
  readonly action: Action;
  /** One of `actionKinds`. */
  readonly kind: string;
  /** The part after the move, before messages arrive (one may go to the slot itself). */
  readonly localState: LocalState;
  /** What it needs of the shared state; null: nothing. */
  readonly sharedEffect: SharedEffect | null;
  /** In this order. */
  readonly messages: readonly AddressedMessage<Message>[];
  /** The edge's label: bits (0 to 255) that analyses of the graph read. Their meaning is the system's. */
  readonly edgeLabels: number;
}

export interface AddressedMessage<Message> {
  readonly to: number;
  readonly message: Message;
}

/** `marks` are added to those of the move. */
export type GuardResult<Shared> =
  | { readonly shared: Shared; readonly edgeLabels: number; readonly refusedBy: null }
  | { readonly shared: null; readonly refusedBy: string };

export interface ReceiveResult<LocalState, SharedEffect> {
  /** Each outcome is one successor; its demand (null: none) goes to `guard` next. */
  readonly outcomes: readonly {
    readonly localState: LocalState;
    readonly sharedEffect: SharedEffect | null;
  }[];
  /** The bound that refused, if there is no outcome. It refuses the whole step. */
  readonly refusedBy: string | null;
}

/**
 * A canonical form. States that differ only by a relabelling behave alike, and the explorer keeps one of
 * them. The signatures of the parts decide which relabelling leads there.
 */
export interface Canonicalizer<LocalState, Shared = unknown> {
  /** All that the relabelling depends on in one part, as text. */
  readonly signature: (processIndex: number, localState: LocalState) => string;
  /** null: the state is canonical as it is. */
  readonly relabelling: (signatures: readonly string[]) => Relabelling<LocalState, Shared> | null;
  /**
   * Every relabelling that only exchanges slots, without the identity. It keeps the set of signatures. A
   * search does not need these; they turn the states along a path into the ones really passed.
   */
  readonly symmetries?: readonly Relabelling<LocalState, Shared>[];
}

export interface Relabelling<LocalState, Shared = unknown> {
  /** Two relabellings are equal exactly when their keys are. */
  readonly key: string;
  readonly apply: (processIndex: number, localState: LocalState) => LocalState;
  /** The bound that this relabelling hits, if it may make two different states equal; otherwise null. */
  readonly hit: string | null;
  /** The slot to which the part of slot `i` moves; absent: all stay. */
  readonly processIndexes?: readonly number[];
  /** If it is not known which of two states this is, this leads to the other, and both are kept. */
  readonly other?: Relabelling<LocalState, Shared>;
  /** Absent: the shared state names no slots, and stays. */
  readonly applyShared?: (shared: Shared) => Shared;
}

/** A property of states and steps. It sees only what the system lets it observe. */
export interface Property<Observation, SharedObservation> {
  readonly name: string;
  readonly description: string;
  readonly source: string;
  /** Why this state violates it, or null. `null` in place of the function: a property of steps only. */
  readonly checkState:
    ((state: ObservedState<Observation, SharedObservation>) => string | null) | null;
  /** Why a step of one slot violates it, or null; with the slot's observation before and after. */
  readonly checkTransition: ((before: Observation, after: Observation) => string | null) | null;
  /** Does this state exercise the property? If none does, `holds` is vacuous. */
  readonly relevant: (state: ObservedState<Observation, SharedObservation>) => boolean;
}

export interface ObservedState<Observation, SharedObservation> {
  readonly localStates: readonly Observation[];
  readonly shared: SharedObservation;
}
