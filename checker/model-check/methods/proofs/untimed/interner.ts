/**
 * Defines the nodes and messages of the untimed model (model.ts). They are interned: equal ones are the
 * same object, so the search compares them with `===`, and caches each step on its node.
 *
 * A node is also described in two parts, so that members can be renamed cheaply (symmetry.ts):
 * - Its *shape* is a number that identifies everything without a member ID, such as its role, term and
 *   log.
 * - Its *relations* have one number for each member. That identifies what the node records about the
 *   member: whether it is that member, follows it or has voted for it, and that member's vote and
 *   progress.
 *
 * For example, two followers that have voted for the same leader and have the same log have the same
 * shape. Their relations are the same numbers in another order.
 */

import { isRequest } from "#checker/core/exhaustive/delivery-order.ts";
import { RowTable } from "#checker/core/explore/row-table.ts";
import { messageKey, nodeStateKey, progressKey } from "#model/cluster/keys/state-keys.ts";
import { createNumbering } from "#model/memoize.ts";
import { noNode, type NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { copyNode, copyProgress } from "#model/raft/update.ts";
import { relabelMessage, relabelNode, type MemberPermutation } from "#model/reductions/relabel.ts";

/**
 * A node without its election timer. `term`, `role` and `lead` are copied from `state`, because every
 * step reads them, and that saves a cache miss.
 */
export interface UntimedNode extends Pick<NodeState, "term" | "role" | "lead"> {
  /** A unique number, counted from 0. */
  readonly number: number;
  readonly state: NodeState;
  readonly isLeader: boolean;
  readonly shape: number;
  /** One number for each member, by index. */
  readonly relations: readonly number[];
  /** The cache of steps.ts: the steps from this node, by the `id` of a message or the name of a trigger. */
  readonly steps: Map<number | string, readonly UntimedStep[]>;
  /** The cache of `endElection` in forget.ts, by vote. */
  readonly afterElection: UntimedNode[];
}

export interface UntimedMessage extends Pick<Message, "type" | "term"> {
  readonly message: Message;
  /** A unique number, counted from 1. */
  readonly id: number;
  /** The indexes of the sender and the receiver. Their IDs are in `message`. */
  readonly from: number;
  readonly to: number;
  /** Whether a leader or a candidate sent the message, and expects a response. */
  readonly isRequest: boolean;
  /** Identifies the fields other than the sender and the receiver. It is at least 1. */
  readonly shape: number;
}

/** What makes a node take a step. */
export type Trigger =
  | UntimedMessage
  | "propose"
  | "restart"
  /** The tick on which the election timeout of a non-leader expires. */
  | "timeout"
  /** A tick on which a leader only sends heartbeats. */
  | "heartbeat"
  /** The tick on which a leader checks its quorum, before it sends heartbeats. */
  | "quorumCheck";

export const isMessageTrigger = (trigger: Trigger): trigger is UntimedMessage =>
  typeof trigger !== "string";

/** One result of the step function, which may be the same for many values of the timer. */
export interface UntimedStep {
  readonly node: UntimedNode;
  readonly sent: readonly UntimedMessage[];
  readonly resetsTimer: boolean;
  /**
   * Whether the step is possible within `electionTick` ticks of a timer reset, while the leader's lease
   * holds.
   */
  readonly isPossibleInLease: boolean;
  /** Whether the step is possible after that lease has expired. */
  readonly isPossibleAfterLease: boolean;
  readonly edgeLabels: number;
  /**
   * True if a leader is unchanged, or if another node keeps its entries and commits. partial-order.ts
   * relies on this.
   */
  readonly isMonotonic: boolean;
}

const withoutMemberIds = {
  id: noNode,
  vote: noNode,
  lead: noNode,
  leadTransferee: noNode,
  votes: [],
  progress: [],
};

export class UntimedInterner {
  readonly #nodes: UntimedNode[] = [];
  /** One row for each node: its shape, and then its relations. */
  readonly #nodeRows: RowTable;
  readonly #messages = new Map<string, UntimedMessage>();
  readonly #numberText = createNumbering();

  /** @param isSymmetric - Whether members with the same rules are interchangeable. */
  constructor(
    private readonly memberRules: readonly RaftRules[],
    private readonly isSymmetric: boolean,
  ) {
    this.#nodeRows = new RowTable(memberRules.length + 1);
  }

  /** Returns the node without its election timer. */
  internNode(timed: NodeState): UntimedNode {
    const rules = this.memberRules[timed.id - 1]!;
    const timer = { electionElapsed: 0, timeout: rules.electionTick, timeoutOpen: true };
    const state = copyNode(timed, timer);

    const relations = rules.members.map((id) => this.#numberText(describeRelation(state, id)));
    // Members that are not interchangeable must never have the same shape.
    const symmetryClass = this.isSymmetric ? this.memberRules.indexOf(rules) : state.id;
    const anonymous = copyNode(state, withoutMemberIds);
    const shape = this.#numberText(`${symmetryClass} ${nodeStateKey(anonymous)}`);
    return this.#findOrAdd(shape, relations, () => state);
  }

  /** Returns a node with its member IDs permuted. This is cheap if the result is already interned. */
  renameNode(node: UntimedNode, permutation: MemberPermutation): UntimedNode {
    const relations = node.relations.map((_, i) => node.relations[permutation.indexOf(i)]!);
    return this.#findOrAdd(node.shape, relations, () => relabelNode(node.state, { permutation }));
  }

  renameMessage({ message }: UntimedMessage, permutation: MemberPermutation): UntimedMessage {
    return this.internMessage(relabelMessage(message, { permutation }));
  }

  internMessage(message: Message): UntimedMessage {
    const key = messageKey(message);
    return this.#messages.getOrInsertComputed(key, () => ({
      type: message.type,
      term: message.term,
      message,
      id: this.#messages.size + 1,
      from: message.from - 1,
      to: message.to - 1,
      isRequest: isRequest(message),
      shape: this.#numberText(messageKey({ ...message, from: noNode, to: noNode })),
    }));
  }

  /** A shape and relations determine a node, so `createState` is called only for a new pair. */
  #findOrAdd(
    shape: number,
    relations: readonly number[],
    createState: () => NodeState,
  ): UntimedNode {
    const number = this.#nodeRows.add(Int32Array.of(shape, ...relations));
    const known = this.#nodes[number];
    if (known !== undefined) return known;

    const state = createState();
    const node: UntimedNode = {
      number,
      term: state.term,
      role: state.role,
      lead: state.lead,
      state,
      isLeader: state.role === "leader",
      shape,
      relations,
      steps: new Map(),
      afterElection: [],
    };
    this.#nodes.push(node);
    return node;
  }
}

/** Serializes what a node records about a member, without that member's ID. */
export function describeRelation(node: NodeState, id: NodeId): string {
  const vote = node.votes.find(({ from }) => from === id);
  const progress = node.progress.find((peer) => peer.id === id);
  const peer = progress && progressKey(copyProgress(progress, { id: noNode }));
  return `${node.id === id} ${node.vote === id} ${node.lead === id} ${node.leadTransferee === id} ${vote?.granted} ${peer}`;
}
