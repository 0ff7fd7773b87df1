/** Defines the interface between the explorer and the systems that it explores. */

/** The types that a {@link TransitionSystem} is built from, bundled as one type parameter. */
export interface SystemTypes {
  readonly localState: unknown;
  readonly shared: unknown;
  readonly action: unknown;
  readonly message: unknown;
  readonly sharedEffect: unknown;
  readonly observation: unknown;
  readonly sharedObservation: unknown;
}

/** The global state of a system with the types `T`. */
export type StateOf<T extends SystemTypes> = GlobalState<T["localState"], T["shared"]>;

/** A transition of one process in a system with the types `T`. */
export type TransitionOf<T extends SystemTypes> = ProcessLocalTransition<
  T["localState"],
  T["action"],
  T["message"],
  T["sharedEffect"]
>;

/**
 * A system of processes, each with a local state, and one shared state. A step changes one local
 * state, and may update the shared state (see `guard`) and send messages. All functions must be
 * pure, because their results are cached.
 */
export interface TransitionSystem<T extends SystemTypes> {
  /** A phantom field that lets TypeScript infer `T`. It is never set at run time. */
  readonly types?: T;
  readonly name: string;
  readonly processCount: number;
  readonly initial: readonly StateOf<T>[];
  /**
   * Serializes a local state. Two states of one process are equal exactly when their keys are
   * equal.
   */
  readonly localStateKey: (localState: T["localState"]) => string;
  /** A shorter alternative to `localStateKey`. Keys of different systems are not comparable. */
  readonly compactLocalStateKey?: (localState: T["localState"]) => string;
  readonly sharedKey: (shared: T["shared"]) => string;
  readonly messageKey: (message: T["message"]) => string;
  readonly sharedEffectKey: (sharedEffect: T["sharedEffect"]) => string;
  /** Lists the transitions that a local state enables. */
  readonly transitions: (
    processIndex: number,
    localState: T["localState"],
  ) => EnabledTransitions<T["localState"], T["action"], T["message"], T["sharedEffect"]>;
  /**
   * Applies an effect to the shared state. Returns the new shared state, or the name of the bound
   * that forbids the effect.
   */
  readonly guard: (
    shared: T["shared"],
    sharedEffect: T["sharedEffect"],
  ) => TransitionGuardResult<T["shared"]>;
  /**
   * Returns the part of the shared state that `receive` depends on, as an integer from 0 to 255.
   */
  readonly view: (shared: T["shared"]) => number;
  /** Returns the possible outcomes of a message's arrival. There are none if a bound is hit. */
  readonly receive: (
    processIndex: number,
    localState: T["localState"],
    message: T["message"],
    view: number,
  ) => MessageReceiveResult<T["localState"], T["sharedEffect"]>;
  /**
   * The mapping from equivalent states to one representative, or null if states are not
   * canonicalized.
   */
  readonly canonical: StateCanonicalizer<T["localState"], T["shared"]> | null;
  /**
   * Returns the part of a local state that properties read. Property results are cached by
   * observation, so a smaller observation means fewer evaluations.
   */
  readonly observe: (processIndex: number, localState: T["localState"]) => T["observation"];
  readonly observeShared: (shared: T["shared"]) => T["sharedObservation"];
  /**
   * Every action kind and bound that may occur, so that a report can list those that never
   * occurred.
   */
  readonly actionKinds: readonly string[];
  readonly bounds: readonly string[];
}

/** The state of a system: one local state per process, and the shared state. */
export interface GlobalState<LocalState, Shared> {
  readonly localStates: readonly LocalState[];
  readonly shared: Shared;
}

/** The transitions that one process can take from a local state. */
export interface EnabledTransitions<LocalState, Action, Message, SharedEffect> {
  readonly transitions: readonly ProcessLocalTransition<
    LocalState,
    Action,
    Message,
    SharedEffect
  >[];
  /**
   * The index of a transition that is an ample set by itself, or null. Such a transition is
   * invisible to properties and commutes with every step that can precede it, so the search may
   * skip all other transitions from the state (partial-order reduction).
   */
  readonly ample: number | null;
  /** The names of the bounds that prevented other transitions, with one element per transition. */
  readonly refused: readonly string[];
}

/**
 * A transition of one process, with its effect on the shared state and the messages that it sends.
 */
export interface ProcessLocalTransition<LocalState, Action, Message, SharedEffect> {
  readonly action: Action;
  /** The kind of the action, which must be listed in the system's `actionKinds`. */
  readonly kind: string;
  /** The local state after the transition, before any message arrives. */
  readonly localState: LocalState;
  /** The effect on the shared state, or null if there is none. */
  readonly sharedEffect: SharedEffect | null;
  /** The messages to send, in order. */
  readonly messages: readonly AddressedMessage<Message>[];
  /** The label of the edge: eight bits that the system defines and the graph analyses read. */
  readonly edgeLabels: number;
}

export interface AddressedMessage<Message> {
  readonly to: number;
  readonly message: Message;
}

/** The result of a guard. Its `edgeLabels` are added to those of the transition. */
type TransitionGuardResult<Shared> =
  | { readonly shared: Shared; readonly edgeLabels: number; readonly refusedBy: null }
  | { readonly shared: null; readonly refusedBy: string };

/** The result of delivering a message to a process. */
export interface MessageReceiveResult<LocalState, SharedEffect> {
  /**
   * The possible outcomes, each of which yields a successor. An outcome's shared effect, if any, is
   * passed to `guard`.
   */
  readonly outcomes: readonly {
    readonly localState: LocalState;
    readonly sharedEffect: SharedEffect | null;
  }[];
  /**
   * If there are no outcomes, the name of the bound that prevents the entire step. Otherwise, null.
   */
  readonly refusedBy: string | null;
}

/**
 * Chooses one representative among states that differ only by a relabeling. The choice depends
 * only on the strings that `signature` returns for the local states.
 */
export interface StateCanonicalizer<LocalState, Shared = unknown> {
  /** Serializes everything in a local state that the relabeling depends on. */
  readonly signature: (processIndex: number, localState: LocalState) => string;
  /** Returns the relabeling to the canonical form, or null if the state is canonical. */
  readonly relabeling: (
    signatures: readonly string[],
  ) => StateRelabeling<LocalState, Shared> | null;
  /**
   * The permutations of interchangeable processes, except the identity. They preserve the set of
   * signatures. The explorer does not use them, but other code does, for example to turn a path of
   * canonical states into a real execution.
   */
  readonly symmetries?: readonly StateRelabeling<LocalState, Shared>[];
}

/**
 * Maps a global state to an equivalent one, for example by renumbering terms or permuting
 * processes.
 */
export interface StateRelabeling<LocalState, Shared = unknown> {
  /** A key that uniquely identifies the relabeling. */
  readonly key: string;
  readonly apply: (processIndex: number, localState: LocalState) => LocalState;
  /** The name of the bound to report if this relabeling may merge inequivalent states, or null. */
  readonly boundHit: string | null;
  /** The new index of each process. If absent, processes keep their indexes. */
  readonly processIndexes?: readonly number[];
  /**
   * A second relabeling, for a state that has two possible canonical forms. Both forms are
   * explored.
   */
  readonly alternative?: StateRelabeling<LocalState, Shared>;
  /** Relabels the shared state. If absent, it is unchanged. */
  readonly applyShared?: (shared: Shared) => Shared;
}

/** An invariant of states or of steps. It reads only the observations that the system provides. */
export interface InvariantProperty<Observation, SharedObservation> {
  readonly name: string;
  readonly description: string;
  readonly source: string;
  /**
   * Describes how a state violates the property, or returns null. This field is null if the
   * property constrains only steps.
   */
  readonly checkState:
    ((state: StateVisibleToProperties<Observation, SharedObservation>) => string | null) | null;
  /** Describes how one process's step violates the property, or returns null. */
  readonly checkTransition: ((before: Observation, after: Observation) => string | null) | null;
  /** Tests whether a state exercises the property. If none does, the result is vacuous. */
  readonly relevant: (state: StateVisibleToProperties<Observation, SharedObservation>) => boolean;
}

/** The part of a global state that properties can read. */
export interface StateVisibleToProperties<Observation, SharedObservation> {
  readonly localStates: readonly Observation[];
  readonly shared: SharedObservation;
}
