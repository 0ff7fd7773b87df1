/**
 * Finds out which member has a read lease, without knowing how the variant stores one.
 *
 * A member *has a lease* if it would serve a read at once, without asking a quorum. So we give it a
 * trial read, look at the result, and discard that step. We also ask a leader through each follower,
 * because a variant may treat forwarded reads differently. The member that the client asks is called
 * the *contact*.
 */

import { minBy } from "es-toolkit";

import type { ModelNemesis } from "#checker/model-check/methods/sampling/nemesis/nemesis.ts";
import { drawTimeouts } from "#checker/model-check/methods/timeout-draws.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { withTimeoutDraws, type ConcreteTimeoutStepFunction } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/** Describes a read that would be served at once. */
export interface Lease {
  /** The member to ask: the one with the lease, or a follower that forwards the read to it. */
  readonly contact: NodeId;
  /** The read index that the client would get. The read is stale if a later entry has been committed. */
  readonly index: number;
}

export class LeaseDetector {
  /**
   * The results of the trial reads, keyed by the holder's state and then the contact's. Most actions
   * change neither.
   */
  readonly #cache = memoizeByObject<NodeState, WeakMap<NodeState, Lease | null>>(
    () => new WeakMap(),
  );

  constructor(readonly step: ConcreteTimeoutStepFunction) {}

  /** Returns the lease of a member in the current state of an execution, or null if it has none. */
  findLease({ rules, execution: { nodes, clients } }: ModelNemesis, id: NodeId): Lease | null {
    if (clients === undefined) return null;
    const holder = nodes[id - 1]!;
    const direct = this.#askThrough(holder, holder, rules);
    if (direct !== null || holder.role !== "leader") return direct;

    for (const contact of nodes) {
      if (contact.lead !== id || contact.term !== holder.term) continue;
      const forwarded = this.#askThrough(contact, holder, rules);
      if (forwarded !== null) return forwarded;
    }
    return null;
  }

  /**
   * Returns the member that is closest to serving a stale read: the one whose lease gives the lowest
   * read index or, if nobody has a lease, the leader of the earliest term.
   */
  findReader(nemesis: ModelNemesis): NodeState | undefined {
    const { nodes } = nemesis.execution;
    const getIndex = ({ id }: NodeState) => this.findLease(nemesis, id)?.index ?? Infinity;
    const oldest = minBy(nodes, getIndex)!;
    if (getIndex(oldest) < Infinity) return oldest;
    const leaders = nodes.filter(({ role }) => role === "leader");
    return minBy(leaders, ({ term }) => term);
  }

  #askThrough(contact: NodeState, holder: NodeState, rules: RaftRules): Lease | null {
    const known = this.#cache(holder);
    return known.getOrInsertComputed(contact, () => this.#tryRead(contact, holder, rules));
  }

  /** Gives `contact` a read. If that is a follower, it may exchange one pair of messages with `holder`. */
  #tryRead(contact: NodeState, holder: NodeState, rules: RaftRules): Lease | null {
    const context = `${contact.id}.0`;
    const draws = drawTimeouts(0, rules);
    let result = this.step(contact, withTimeoutDraws({ kind: "readIndex", context }, draws), rules);

    const receivers = contact === holder ? [] : [holder, result.node];
    for (const receiver of receivers) {
      // Skip heartbeats. A leader that sends one is asking a quorum to confirm the read, and not using
      // a lease.
      const message = result.sent.find(
        ({ to, type }) => to === receiver.id && type !== "MsgHeartbeat",
      );
      if (message === undefined) return null;
      result = this.step(receiver, withTimeoutDraws({ kind: "deliver", message }, draws), rules);
    }

    // If the read is served more than once, the lowest index counts, as in
    // model/cluster/requests/reads.ts.
    const readStates = result.readStates?.filter((each) => each.context === context) ?? [];
    const lowest = minBy(readStates, ({ index }) => index);
    return lowest === undefined ? null : { contact: contact.id, index: lowest.index };
  }
}
