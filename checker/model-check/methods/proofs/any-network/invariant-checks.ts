/**
 * Checks the safety invariants on the sets of nodes that the term-by-term search works with.
 *
 * That search does not know which state of one member goes with which state of another. So it checks
 * every pair: if member 1 may be a leader, and so may member 2, ElectionSafety is suspected. This is
 * sound because each state invariant relates at most two members (step 5 in term-search.ts).
 */

import type { ObservableMemberState } from "#model/cluster/member.ts";
import { asNodeId, noNode } from "#model/raft/ids.ts";
import type { NodeState } from "#model/raft/node.ts";
import { Interner } from "#checker/core/explore/interner.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import {
  memoizeByIds,
  type IntegerSetInterner,
  type InternedSetId,
} from "#checker/model-check/methods/proofs/id-sets.ts";
import {
  observeNode,
  unreadSharedState as shared,
} from "#checker/model-check/methods/sampling/observed-steps.ts";

/** A set of invariants: bit `i` stands for `safetyProperties[i]`. */
export type InvariantBitmask = number;

export const selectInvariantsAsBitmask = (
  isSelected: (invariant: ClusterInvariant) => boolean,
): InvariantBitmask =>
  safetyProperties.reduce((mask, each, i) => (isSelected(each) ? mask | (1 << i) : mask), 0);

export const listInvariants = (mask: InvariantBitmask): ClusterInvariant[] =>
  safetyProperties.filter((_, i) => (mask & (1 << i)) !== 0);

/** Identifies an *observation*, which is the part of a node that state invariants read. */
type ObservationNumber = number;

/**
 * Hides a member's ID and vote, and makes all non-leaders followers, which leaves fewer pairs to check.
 * That is safe because `SafetyDefinition` in invariants.ts keeps a state invariant from depending on
 * any of it.
 */
export function hideUnreadFields(member: ObservableMemberState): ObservableMemberState {
  const role = member.role === "leader" ? "leader" : "follower";
  return { ...member, id: asNodeId(1), vote: noNode, role };
}

export class PairChecker {
  /** The invariants that some node or pair of nodes has exercised. The others are vacuous. */
  exercised: InvariantBitmask = 0;

  readonly #observations = new Interner<ObservableMemberState>(JSON.stringify);

  constructor(
    private readonly sets: IntegerSetInterner,
    private readonly nodes: Interner<NodeState>,
  ) {}

  /** Maps a set of nodes to the set of their observations, and notes which invariants they exercise. */
  readonly observeAll = memoizeByIds((nodes: InternedSetId): InternedSetId =>
    this.sets.of(this.sets.elements(nodes).map((node) => this.#observe(node))),
  );

  readonly #observe = memoizeByIds((nodeNumber): ObservationNumber => {
    const observed = observeNode(this.nodes.valueOf(nodeNumber));
    this.#noteExercised([observed]);
    return this.#observations.idOf(hideUnreadFields(observed));
  });

  /** Returns the state invariants that two members violate, given a set of observations of each. */
  readonly checkPairs = memoizeByIds(
    (first: InternedSetId, second: InternedSetId): InvariantBitmask => {
      let violated = 0;
      for (const a of this.sets.elements(first)) {
        for (const b of this.sets.elements(second)) violated |= this.#checkPair(a, b);
      }
      return violated;
    },
  );

  readonly #checkPair = memoizeByIds((a: ObservationNumber, b: ObservationNumber) => {
    const localStates = [
      this.#observations.valueOf(a),
      { ...this.#observations.valueOf(b), id: asNodeId(2) },
    ];
    this.#noteExercised(localStates);
    return selectInvariantsAsBitmask((invariant) =>
      Boolean(invariant.checkState?.({ localStates, shared })),
    );
  });

  #noteExercised(localStates: readonly ObservableMemberState[]): void {
    for (const [i, { relevant }] of safetyProperties.entries()) {
      if ((this.exercised & (1 << i)) === 0 && relevant({ localStates, shared }))
        this.exercised |= 1 << i;
    }
  }
}
