/**
 * Computes the *closure* of one member: all Raft states (*nodes*) that the member can reach within a term
 * without changing its log, if the messages in its inbox may arrive in any order and any number of times.
 *
 * For example, a follower with an empty log has a vote request and an append in its inbox:
 *
 *     closure, log []     not voted ──MsgVote──▶ voted       sent: MsgVoteResp
 *                             │ MsgApp             │ MsgApp
 *                             ▼                    ▼
 *     exit, log [1]       not voted              voted       sent: MsgAppResp
 *
 * The append changes the log, so its results are not explored here. They form an *exit*, from which
 * term-search.ts starts another closure. That file also has the soundness argument.
 *
 * Nodes, messages, logs and sets are interned: each is passed as a number, by which results are cached.
 */

import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { committedEntriesSurviveInvariant } from "#checker/core/properties/invariants.ts";
import {
  memoizeByIds,
  type IntegerSetInterner,
} from "#checker/model-check/methods/proofs/id-sets.ts";
import {
  isViolatedByStep,
  observeNode,
} from "#checker/model-check/methods/sampling/observed-steps.ts";
import { selectInvariantsAsBitmask, type InvariantBitmask } from "./invariant-checks.ts";
import type {
  LogNumber,
  MemberTransition,
  MemberTransitions,
  MessageNumber,
  MessageSet,
  NodeNumber,
  NodeSet,
} from "./member-transitions.ts";
import { asLeaderlessFollower, type LogAndCommitIndex } from "./term-model.ts";

/** Nodes of one member that have the same log, and the messages that the member sent to reach them. */
interface NodeGroup {
  readonly logNumber: LogNumber;
  readonly nodes: NodeSet;
  readonly sent: MessageSet;
}

export interface Closure extends NodeGroup {
  /** One group for each other log that a single transition leads to. */
  readonly exits: readonly NodeGroup[];
  /** What the member takes into the next term: its log, and the highest commit index in `nodes`. */
  readonly replica: LogAndCommitIndex;
  /**
   * The nodes on which the state invariants must be checked. Besides `nodes`, these are the newly
   * elected leaders that are not explored, because their first entry exceeds the bound on logs.
   */
  readonly nodesToCheck: NodeSet;
  /** The invariants that a transition from one of the nodes violates. */
  readonly violated: InvariantBitmask;
}

/** Without this limit, a step function that keeps an unbounded counter would be explored forever. */
const maxNodesPerClosure = 5000;

const lostCommitViolation = selectInvariantsAsBitmask(
  (invariant) => invariant === committedEntriesSurviveInvariant,
);

export class ClosureBuilder {
  /** Once this is true, closures are incomplete and prove nothing. */
  hasTooManyNodes = false;

  constructor(
    private readonly rules: RaftRules,
    private readonly transitions: MemberTransitions,
    private readonly sets: IntegerSetInterner,
  ) {}

  /** @param start - One or more nodes, which all have the same log. */
  build(start: NodeSet, inbox: MessageSet): Closure {
    const { sets } = this;
    const reached = this.#explore(sets.elements(start), sets.elements(inbox));
    const nodes = sets.of(reached.withSameLog.nodes);
    const mostCommitted = this.#findMostCommitted(nodes);

    let { violated } = reached;
    const exits: NodeGroup[] = [];
    for (const [logNumber, group] of reached.byNewLog) {
      const exitNodes = this.#carryOverCommit(mostCommitted, sets.of(group.nodes));
      if (exitNodes === null) violated |= lostCommitViolation;
      exits.push({
        logNumber,
        nodes: exitNodes ?? sets.of(group.nodes),
        sent: sets.of(group.sent),
      });
    }

    return {
      logNumber: reached.startLog,
      nodes,
      sent: sets.of(reached.withSameLog.sent),
      exits,
      replica: this.transitions.nodes.valueOf(mostCommitted),
      nodesToCheck: sets.union(nodes, sets.of(reached.leadersBeyondBound)),
      violated,
    };
  }

  /** A breadth-first search, which stops wherever the log changes. */
  #explore(start: readonly NodeNumber[], inbox: readonly MessageNumber[]): ReachedNodes {
    const { transitions } = this;
    const reached = new ReachedNodes(transitions, start);
    // The set is also the queue: this loop visits the nodes that `add` appends.
    for (const node of reached.withSameLog.nodes) {
      this.hasTooManyNodes ||= reached.withSameLog.nodes.size > maxNodesPerClosure;
      if (this.hasTooManyNodes) break;
      reached.add(transitions.listSpontaneous(node));
      for (const message of inbox) reached.add(transitions.listDeliveries(message, node));
    }
    return reached;
  }

  /**
   * Makes sure that an exit has a node with the highest commit index of its closure.
   *
   * Suppose that a member commits entry 1, forgets its commit index in a restart, and only then changes
   * its log. No node of the exit would show the commit, so a later leader that lacks entry 1 would go
   * unnoticed. We therefore add a follower with the new log and the old commit index.
   *
   * @returns The nodes of the exit, or null if the new log has itself lost a committed entry.
   */
  readonly #carryOverCommit = memoizeByIds(
    (mostCommitted: NodeNumber, exit: NodeSet): NodeSet | null => {
      const { sets } = this;
      const { nodes } = this.transitions;
      const old = nodes.valueOf(mostCommitted);
      // All nodes of the exit have the new log, so the follower can be made from any of them.
      const follower = asLeaderlessFollower(nodes.valueOf(sets.elements(exit)[0]!), this.rules);
      if (losesCommittedEntry(old, follower)) return null;

      const isRemembered = nodes.valueOf(this.#findMostCommitted(exit)).commit >= old.commit;
      if (isRemembered) return exit;
      const added = nodes.idOf({ ...follower, commit: old.commit });
      return sets.union(exit, sets.of([added]));
    },
  );

  /** Returns the node with the highest commit index. */
  readonly #findMostCommitted = memoizeByIds((nodes: NodeSet): NodeNumber => {
    const commitOf = (node: NodeNumber) => this.transitions.nodes.valueOf(node).commit;
    return this.sets.elements(nodes).reduce((a, b) => (commitOf(b) > commitOf(a) ? b : a));
  });
}

/** Checks CommittedEntriesSurvive as if one step had replaced the old log by the log of `node`. */
function losesCommittedEntry(old: LogAndCommitIndex, node: NodeState): boolean {
  const before = observeNode({ ...node, log: old.log, commit: old.commit });
  const step = { before, after: observeNode(node), sent: [] };
  return isViolatedByStep(committedEntriesSurviveInvariant, step);
}

/** A {@link NodeGroup} whose sets are not yet interned. */
interface GrowingGroup {
  readonly nodes: Set<NodeNumber>;
  readonly sent: Set<MessageNumber>;
}

/** Collects the results of transitions, grouped by the log with which they end. */
class ReachedNodes {
  readonly startLog: LogNumber;
  readonly withSameLog: GrowingGroup;
  readonly byNewLog = new Map<LogNumber, GrowingGroup>();
  readonly leadersBeyondBound: NodeNumber[] = [];
  violated: InvariantBitmask = 0;

  constructor(
    private readonly transitions: MemberTransitions,
    start: readonly NodeNumber[],
  ) {
    this.startLog = transitions.logNumberOf(start[0]!);
    this.withSameLog = { nodes: new Set(start), sent: new Set() };
  }

  add(taken: readonly MemberTransition[]): void {
    for (const { target, sent, violated, leaderBeyondBound } of taken) {
      const group = this.#findOrAddGroup(this.transitions.logNumberOf(target));
      group.nodes.add(target);
      for (const message of sent) group.sent.add(message);
      this.violated |= violated;
      if (leaderBeyondBound !== undefined) this.leadersBeyondBound.push(leaderBeyondBound);
    }
  }

  #findOrAddGroup(log: LogNumber): GrowingGroup {
    if (log === this.startLog) return this.withSameLog;
    const group = this.byNewLog.get(log) ?? { nodes: new Set(), sent: new Set() };
    this.byNewLog.set(log, group);
    return group;
  }
}
