/**
 * Builds the graph of the untimed model (model.ts) up to symmetry.
 *
 * An edge leads to a stored state that may differ from the real successor in the order of its members.
 * For example, member 1 times out, but the stored state is the one in which member 2 has done so. Each
 * edge therefore keeps that permutation, by which fairness.ts follows a member around a cycle.
 */

import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { StateGraphBuilder, type StateGraph } from "#checker/core/explore/graph.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { UntimedModel } from "./model.ts";
import {
  noMembers,
  type MemberSet,
  type UntimedEdge,
  type UntimedMember,
  type UntimedState,
} from "./state.ts";
import { StateNumbering } from "./symmetry.ts";

export interface UntimedGraph extends StateGraph {
  readonly memberCount: number;
  /**
   * For each edge, the members that it treats fairly: they are down, or they tick and have their timers
   * reset.
   */
  readonly served: readonly MemberSet[];
  /** For each edge, the position in its target of each member of its source, in three bits each. */
  readonly permutations: readonly number[];
  /** The states in which no message is in flight. */
  readonly quiescent: ReadonlyMap<number, UntimedState>;
}

const statesPerPoll = 64;
const bitsPerMember = 3;

/** Returns element `i` of a packed permutation. */
export const readPosition = (packed: number, i: number): number =>
  (packed >> (bitsPerMember * i)) & 7;

/** Returns the bits of a packed permutation whose element `i` is `position`. */
const packPosition = (i: number, position: number): number => position << (bitsPerMember * i);

/**
 * Explores the model depth first, so that terms which grow without bound are noticed early.
 *
 * @param initial - The states to start from. The last one becomes state 0.
 * @param visit - Called once for each stored state.
 * @throws LimitReachedError if a limit was reached.
 * @throws ProofFailure if the model or `visit` throws it.
 */
export async function exploreUntimedModel(
  model: UntimedModel,
  initial: readonly UntimedState[],
  visit: (state: UntimedState) => void,
  limits: Limits,
): Promise<UntimedGraph> {
  const memberCount = model.initial.members.length;
  const store = new StateStore(memberCount, visit);
  for (const state of initial) store.add(state);

  const builder = new StateGraphBuilder();
  const served: MemberSet[] = [];
  const permutations: number[] = [];
  const quiescent = new Map<number, UntimedState>();
  // The store's IDs are in the order in which states are found. The graph numbers them as they are expanded.
  const numbersById: number[] = [];
  let count = 0;
  for (let next = store.unexpanded.pop(); next !== undefined; next = store.unexpanded.pop()) {
    if (count % statesPerPoll === 0 || store.size >= limits.options.maxStates)
      await limits.pollOrThrow(store.size);
    const { id, state } = next;
    while (numbersById.length <= id) numbersById.push(-1);
    numbersById[id] = count;
    if (state.messages.length === 0) quiescent.set(count, state);

    const down = selectMembers(state, ({ up }) => !up);
    const notTicking = selectMembers(state, awaitsTickAdvance);
    for (const { target, edgeLabels, resets } of listEdgesOrIdle(model, state)) {
      const stored = store.add(target);
      builder.addEdge(count, stored.id, edgeLabels);
      served.push((resets & ~notTicking) | down);
      permutations.push(stored.permutation);
    }
    count += 1;
  }

  builder.finishStates(count);
  const graph = builder.build(count);
  const targets = graph.targets.map((id) => numbersById[id]!);
  return { ...graph, targets, memberCount, served, permutations, quiescent };
}

/** Keeps the first state that is found of all those that differ only in the order of their members. */
class StateStore {
  readonly unexpanded: { readonly id: number; readonly state: UntimedState }[] = [];
  readonly #numbering: StateNumbering;
  /** For each stored state, the packed indexes of its members in their sorted order (symmetry.ts). */
  readonly #orders: number[] = [];

  constructor(
    memberCount: number,
    private readonly onNewState: (state: UntimedState) => void,
  ) {
    this.#numbering = new StateNumbering(memberCount);
  }

  get size(): number {
    return this.#orders.length;
  }

  /** Returns the ID of the stored state, and the position in it of each member of `state`. */
  add(state: UntimedState): { id: number; permutation: number } {
    const id = this.#numbering.number(state);
    const { order } = this.#numbering;
    if (id === this.size) {
      this.#orders.push(
        order.reduce((packed, index, rank) => packed | packPosition(rank, index), 0),
      );
      this.unexpanded.push({ id, state });
      this.onNewState(state);
    }

    // The two states are equal once they are sorted, so the members of equal rank correspond.
    const storedOrder = this.#orders[id]!;
    let permutation = 0;
    for (let rank = 0; rank < order.length; rank += 1)
      permutation |= packPosition(order[rank]!, readPosition(storedOrder, rank));
    return { id, permutation };
  }
}

/** After a restart, a connected member does not tick until etcd has fast-forwarded its timer. */
const awaitsTickAdvance = ({ advance, isolated }: UntimedMember): boolean =>
  advance !== "none" && !isolated;

const selectMembers = (
  { members }: UntimedState,
  isSelected: (member: UntimedMember) => boolean,
): MemberSet => members.reduce((bits, member, i) => bits | (Number(isSelected(member)) << i), 0);

/**
 * Lists a state's edges. If every member is down, it adds a self-loop, because the cluster may stay
 * that way forever.
 */
function listEdgesOrIdle(model: UntimedModel, state: UntimedState): readonly UntimedEdge[] {
  const edges = model.listEdges(state);
  if (state.members.some(({ up }) => up)) return edges;
  return [...edges, { target: state, edgeLabels: edgeLabelFlags.time, resets: noMembers }];
}
