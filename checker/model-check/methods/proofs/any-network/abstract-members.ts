/**
 * Represents the members for the term-by-term search (term-search.ts). There, a member is a set of
 * possible Raft states (*nodes*), and its inbox is a set of messages. One search shares this class and
 * its caches across all terms.
 *
 * Only member 1 can lead, and the others are interchangeable. So they all take their steps under ID 2,
 * and the states that were computed for one are reused for the rest. For example, member 3 gets an
 * append that is addressed to ID 2, and replies under that ID. `route` then restores 3 as the sender of
 * the reply.
 */

import { asNodeId, type NodeId } from "#model/raft/ids.ts";
import type { NodeState } from "#model/raft/node.ts";
import { IntegerSetInterner, memoizeByIds } from "#checker/model-check/methods/proofs/id-sets.ts";
import type { AbstractProtocol } from "./abstract-protocol.ts";
import type { BrokenAssumption } from "./assumptions.ts";
import type { Cuts } from "./cuts.ts";
import { PairChecker } from "./invariant-checks.ts";
import { ClosureBuilder, type Closure } from "./local-closure.ts";
import { MemberTransitions, type MessageSet, type NodeSet } from "./member-transitions.ts";
import { listLaterVotes, type ScenarioStart } from "./scenario-start.ts";
import {
  createAbstractFollower,
  earlierTermsPlaceholder,
  onlyElectableNodeId,
  asLeaderlessFollower,
  type LogAndCommitIndex,
} from "./term-model.ts";

export class AbstractMembers {
  readonly sets = new IntegerSetInterner();
  readonly transitions: MemberTransitions;
  readonly pairChecker: PairChecker;
  readonly #closureBuilder: ClosureBuilder;

  /** @param start - The initial state. By default, all logs are empty. */
  constructor(
    readonly protocol: AbstractProtocol,
    private readonly cuts: Cuts,
    readonly start?: ScenarioStart,
  ) {
    this.transitions = new MemberTransitions(protocol, cuts);
    this.pairChecker = new PairChecker(this.sets, this.transitions.nodes);
    this.#closureBuilder = new ClosureBuilder(protocol.rules, this.transitions, this.sets);
  }

  /**
   * The first assumption of the proof that has failed. Unless it is null, the results of `close` may be
   * incomplete.
   */
  get brokenAssumption(): BrokenAssumption | null {
    if (this.#closureBuilder.hasTooManyNodes) return { name: "finiteState" };
    return this.transitions.brokenAssumption;
  }

  /**
   * Returns the nodes in which a member can enter a term: one for each commit index up to `commit`, and
   * for each vote that it may already have cast.
   */
  startNodes(id: NodeId, { log, commit }: LogAndCommitIndex): NodeSet {
    const { rules } = this.protocol;
    const sharedId = toSharedId(id);
    const votes = this.start === undefined ? [] : listLaterVotes(this.start, sharedId, rules);

    const nodes: NodeState[] = [];
    for (const lower of this.cuts.ends.filter((cut) => cut <= commit)) {
      const replica = { log, commit: lower };
      const node = createAbstractFollower(sharedId, replica, earlierTermsPlaceholder, rules);
      nodes.push(node, ...votes.map((vote) => ({ ...asLeaderlessFollower(node, rules), vote })));
    }
    return this.toSet(nodes);
  }

  toSet(nodes: readonly NodeState[]): NodeSet {
    return this.sets.of(nodes.map((node) => this.transitions.nodes.idOf(node)));
  }

  /**
   * Returns the *closure* of `start`: all nodes that a member can reach from there without changing its
   * log.
   */
  readonly close = memoizeByIds((start: NodeSet, inbox: MessageSet): Closure =>
    this.#closureBuilder.build(start, inbox),
  );

  /** Splits the messages that a member has sent into one set per receiver. */
  readonly route = memoizeByIds((sent: MessageSet, senderIndex): readonly MessageSet[] => {
    const { members } = this.protocol.rules;
    const interner = this.transitions.messages;
    const messages = this.sets.elements(sent).map((number) => interner.valueOf(number));
    return members.map((receiver) => {
      // A leader counts its followers, so it must see their true IDs.
      const address = { from: members[senderIndex]!, to: toSharedId(receiver) };
      const received = messages.filter(({ to }) => to === receiver);
      return this.sets.of(received.map((message) => interner.idOf({ ...message, ...address })));
    });
  });
}

const toSharedId = (member: NodeId): NodeId =>
  member === onlyElectableNodeId ? member : asNodeId(2);
