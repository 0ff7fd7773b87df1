/**
 * Evaluates invariants on the states and steps of the untimed model (model.ts).
 *
 * An invariant is verified if nothing violates it, and some state *exercises* it. For example, if no
 * leader is ever elected, nothing violates ElectionSafety, but nothing exercises it either.
 */

import { toObservableMemberState } from "#model/cluster/member.ts";
import { createNumbering, memoizeByObject } from "#model/memoize.ts";
import { noNode } from "#model/raft/ids.ts";
import type { NodeState } from "#model/raft/node.ts";
import { RowTable } from "#checker/core/explore/row-table.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import {
  observeNode,
  unreadSharedState,
} from "#checker/model-check/methods/sampling/observed-steps.ts";
import type { UntimedNode } from "./interner.ts";
import { toModelMembers, type UntimedState } from "./state.ts";

export class UntimedMonitor {
  readonly #unviolated: Set<ClusterInvariant>;
  readonly #exercised = new Set<ClusterInvariant>();
  readonly #checkedObservations: RowTable;
  /** A buffer for one row of that table, with a number for each member. */
  readonly #row: Int32Array;
  readonly #numberObservation = createNumbering();

  constructor(invariants: readonly ClusterInvariant[], memberCount: number) {
    this.#unviolated = new Set(invariants);
    this.#checkedObservations = new RowTable(memberCount);
    this.#row = new Int32Array(memberCount);
  }

  checkState(state: UntimedState): void {
    if (this.#unviolated.size === 0) return;
    const isNew = this.#recordObservation(state);
    if (!isNew) return;

    const localStates = toModelMembers(state).map(toObservableMemberState);
    const observed = { localStates, shared: unreadSharedState };
    for (const invariant of this.#unviolated) {
      if ((invariant.checkState?.(observed) ?? null) !== null) this.#unviolated.delete(invariant);
      if (!this.#exercised.has(invariant) && invariant.relevant(observed))
        this.#exercised.add(invariant);
    }
  }

  checkStep(before: NodeState, after: NodeState, wasUp: boolean): void {
    const earlier = { ...observeNode(before), up: wasUp };
    for (const invariant of this.#unviolated) {
      const violation = invariant.checkTransition?.(earlier, observeNode(after));
      if ((violation ?? null) !== null) this.#unviolated.delete(invariant);
    }
  }

  countUnviolated(): number {
    return this.#unviolated.size;
  }

  listVerified(): ClusterInvariant[] {
    return [...this.#unviolated].filter((invariant) => this.#exercised.has(invariant));
  }

  /**
   * Many states look alike to the invariants, which see neither timers nor messages, so only the
   * first needs a check. Records what they see of this state, and returns whether that is new.
   */
  #recordObservation({ members }: UntimedState): boolean {
    // A negative number marks a member that is down. Sorting forgets which member is which.
    this.#row.set(members.map(({ node, up }) => (up ? 1 : -1) * this.#identify(node)));
    this.#row.sort();

    const countBefore = this.#checkedObservations.count;
    this.#checkedObservations.add(this.#row);
    return this.#checkedObservations.count > countBefore;
  }

  /** Returns a positive number that identifies what invariants observe, except for member IDs. */
  readonly #identify = memoizeByObject(({ state }: UntimedNode): number => {
    const { id, vote, ...anonymous } = observeNode(state);
    const hasVoted = vote !== noNode;
    return this.#numberObservation(JSON.stringify([anonymous, hasVoted]));
  });
}
