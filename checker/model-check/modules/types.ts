/**
 * The public types for writing a variant module, which is a modification of Raft written in code.
 * Start with `VariantModule`, near the end of this file. It has an example, and lists everything
 * that a module can declare.
 */

import type { UserProperty } from "#checker/core/properties/user-code/user-property.ts";
import type { OptionalFeature } from "#model/cluster/variants/unsupported.ts";
import type { OwnDeclarations } from "#model/cluster/variants/variant-modules.ts";
import type { Storage } from "#model/raft/disk.ts";
import type {
  ConcreteTimeoutStepFunction,
  InputWithChosenTimeouts,
  NodeInput,
  OwnInput,
  RaftStepResult,
} from "#model/raft/inputs.ts";
import type { Message, MessageType } from "#model/raft/message.ts";
import type { NodeState, VariantModuleState, StoredState } from "#model/raft/node.ts";
import type { QuorumRule, RaftRules, VersionRules } from "#model/raft/rules.ts";

/** Replaces the model's branded numbers by plain ones, and admits a module's own types of message. */
type Unbranded<T> = T extends number
  ? number
  : T extends MessageType
    ? T | (`Msg${string}` & {})
    : { readonly [Key in keyof T]: Unbranded<T[Key]> };

/**
 * The Raft state of one member, as in etcd's `raft` struct, plus the module's custom state in
 * `own`.
 */
export type VariantNode<Own = VariantModuleState> = Unbranded<
  Omit<NodeState, "own" | "timeoutOpen" | "maxTimeout" | "undrawn">
> & { readonly own: Own };

/**
 * The input of a step: a tick, a message, a client request, a restart, the delayed application of
 * entries, or one of the kinds `Input` that the module declares.
 *
 * `draws` holds independent random election timeouts from `electionTick` to `2 * electionTick - 1`.
 * It is the only source of randomness that a module may use. The checker tries every possible value
 * of each draw that the module reads.
 */
export type VariantStepInput<Input extends string = never> = (
  | Unbranded<Exclude<NodeInput, { kind: "input" }>>
  | (Input extends string ? { readonly kind: Input } & Unbranded<Omit<OwnInput, "name">> : never)
) & { readonly draws: readonly number[] };

/** The rules of the built-in variant that the module extends, and the settings of the cluster. */
export type VariantRules = Unbranded<Omit<RaftRules, "quorum">> & Pick<RaftRules, "quorum">;

/** The next state of the member, the messages that it sends and the events that it logs. */
export type VariantStepResult<Own = VariantModuleState> = {
  readonly node: VariantNode<Own>;
} & Unbranded<
  Pick<RaftStepResult, "sent" | "events"> &
    Partial<Pick<RaftStepResult, "panic" | "error" | "readStates">>
>;

/** What a module's step returns. If it logs nothing, it may omit `events`. */
type VariantStepOutput<Own = VariantModuleState> = Omit<VariantStepResult<Own>, "events"> &
  Partial<Pick<VariantStepResult<Own>, "events">>;

/** The initial state of one member, as returned by a module's `init`. */
export interface VariantStart<Own = VariantModuleState> {
  /** All of `node.own`. Default: the declared `own`. */
  readonly own?: Own;
  /** The election timeout, in ticks. Default: any that `step` draws on hearing of the member's term. */
  readonly timeout?: number;
}

/** The new values of the fields that one atomic write stores. Of `own`, those are the durable ones. */
type VariantWrite<Own> = Partial<Unbranded<Omit<StoredState, "own" | "applied">>> & {
  readonly applied?: number | undefined;
  readonly own?: Partial<Own>;
};

/**
 * A modification of the Raft protocol. A module exports it under the name `variant`.
 *
 * @example
 * export const variant: VariantModule = {
 *   extends: "etcd-3.4",
 *   step(node, input, rules, base) {
 *     return isMessage(input, "MsgTimeoutNow") ? ignore(node) : base(node, input, rules);
 *   },
 * };
 */
export interface VariantModule<
  Own = VariantModuleState,
  Input extends string = never,
> extends OwnDeclarations<Input> {
  /** The built-in variant or mutant that supplies `rules` and `base`, such as "etcd-3.4". */
  readonly extends: string;
  /**
   * Experimental. Rules that differ from those of `extends`, as in a JSON variant: `{ fsync: "never" }`.
   * `quorate list rules` shows them all. The step gets them, and the server and the suite follow them.
   * If the module has a step, its base has these rules too, so that only the step counts as the change.
   */
  readonly rules?: Partial<Omit<VersionRules, "module" | "unsupported">>;
  /**
   * Experimental. The features that the library lacks, which the default check then neither
   * generates nor requires. "membership" stands for membership changes and learners, and also omits
   * single-voter clusters and the delayed application of entries. "duplicates" says that the
   * transport delivers each message at most once.
   */
  readonly unsupported?: readonly OptionalFeature[];
  /** The variant's name in reports. It defaults to the name of the file. */
  readonly name?: string;
  readonly description?: string;
  /**
   * The initial value of `node.own`: an object whose fields are numbers, booleans, strings, or
   * arrays of those types. A crash resets each field that is not `durable` to this value,
   * before `step` gets the restart. The search terminates only if
   * `node.own` takes finitely many values, so counters must be capped. The name of a field that holds
   * a term or an index must end in `Term` or `Index`, or their plurals, so that it is renumbered.
   */
  readonly own?: Own;
  /**
   * Says how a member begins if a scenario describes it as `node`, once for each of etcd's timeouts. If
   * it returns a list, every choice is searched, for each member independently. It must be a pure function.
   *
   * @example
   * init: (node) => ({ own: { appliedIndex: node.commit } })
   */
  init?(node: VariantNode<Own>, rules: VariantRules): VariantStart<Own> | VariantStart<Own>[];
  /** The fields of `own` that are on disk, and therefore survive a crash. */
  readonly durable?: readonly string[];
  /**
   * Says which sets of voters elect a leader, and which commit. Default: majorities. The design must make
   * progress only while its quorums, and a majority, are running.
   */
  readonly quorum?: QuorumRule;
  /**
   * What the design's reads and its own invariants assume, in ticks. Clocks drift apart by at most
   * `skew`, from 1 to 10. A message is lost, or arrives before its receiver has ticked more than `delay`
   * times, from 0 to 10. Default: any delay. All other properties are checked without these bounds.
   */
  readonly timing?: { readonly skew: number; readonly delay?: number };
  /** When and in which order the server writes. With this field, a default check has power losses. */
  readonly storage?: Storage<VariantNode<Own>, VariantWrite<Own>, Unbranded<Message>>;
  /**
   * Invariants of the module's own. They are checked along with Raft's, unless the user names
   * specific properties.
   */
  readonly invariants?: readonly Omit<UserProperty, "eventually">[];
  /**
   * Tests whether a cluster is a possible initial state. Use it to rule out states that your design
   * cannot have, such as a witness that leads. No search begins in an excluded state, and the
   * report counts them.
   *
   * It must be a pure function. It runs before `init`, so a module with an `init` must not read
   * `own` here.
   */
  allowsStart?(nodes: readonly VariantNode<Own>[], rules: VariantRules): boolean;
  /**
   * Applies one input to one member. It must be a pure function. `base` is the step function of the
   * built-in variant. Only a module with `rules`, `unsupported`, `quorum`, `timing` or `storage` may omit it.
   */
  step?(
    node: VariantNode<Own>,
    input: VariantStepInput<Input>,
    rules: VariantRules,
    base: (
      node: VariantNode<Own>,
      input: VariantStepInput<Input>,
      rules: VariantRules,
    ) => VariantStepResult<Own>,
  ): VariantStepOutput<Own>;
}

/** All that a module says apart from its step. */
export type ModuleDeclarations = Omit<VariantModule<unknown>, "step">;

/** The `step` of a module, with the model's own types. */
export type ModuleStep = (
  node: NodeState,
  input: InputWithChosenTimeouts,
  rules: RaftRules,
  base: ConcreteTimeoutStepFunction,
) => RaftStepResult;

/** A module whose step also does what its other fields say (see complete-module.ts). */
export interface CompleteModule extends ModuleDeclarations {
  readonly step: ModuleStep;
}
