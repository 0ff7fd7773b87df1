/**
 * Finds the cycles of the untimed graph (graph.ts) that a real cluster could follow forever.
 *
 * The untimed model never forces a member to time out. So it has a cycle in which one isolated member
 * times out again and again, while the others wait forever and elect nobody. That cycle is not *fair*.
 *
 * ## Soundness
 *
 * In the exact model, a running member keeps ticking and its timer is bounded, so that timer is reset
 * again and again. The counterpart of an execution has the same resets. It therefore ends in a strongly
 * connected component in which every member is *served*: it is down, or resets its timer on some edge.
 *
 * Because of symmetry, a cycle may permute the members. So we follow each member along the permutations
 * of the edges (Emerson and Sistla, "Utilizing symmetry when model-checking under fairness assumptions",
 * 1997).
 */

import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { ProofFailure } from "#checker/core/findings/method.ts";
import { findSccsCached, hasCycle, unionOfLabelsByComponent } from "#checker/core/graph/scc.ts";
import { readPosition, type UntimedGraph } from "./graph.ts";
import { hasMember, type UntimedState } from "./state.ts";

/** What can happen infinitely often in a fair execution. */
export interface FairRecurrence {
  /** The quiescent states on fair cycles. Every fair cycle has one. */
  readonly states: readonly UntimedState[];
  /** The union of the labels of the edges on fair cycles. */
  readonly edgeLabels: number;
}

/**
 * Finds the strongly connected components in which every running member can reset its timer again
 * and again. Every fair execution ends in one of them.
 *
 * @throws ProofFailure if messages can be exchanged forever, so that time stops.
 */
export function findFairRecurrence(graph: UntimedGraph): FairRecurrence {
  if (hasCycle(graph, edgeLabelFlags.time))
    throw new ProofFailure("it cannot rule out an endless exchange of messages between two ticks");

  const { states, starts, targets, memberCount } = graph;
  const components = findSccsCached(graph, 0);
  const { componentOf } = components;
  // A *thread* is a pair of a state and one of its members. Within a component, a path leads back from
  // every edge, so the threads that one member can reach form an equivalence class.
  const threads = new DisjointSets(states * memberCount);
  const servedThreads: number[] = [];
  const labelsOf = unionOfLabelsByComponent(graph, components, 0);
  for (let state = 0; state < states; state += 1) {
    for (let edge = starts[state]!; edge < starts[state + 1]!; edge += 1) {
      const target = targets[edge]!;
      if (componentOf[target] !== componentOf[state]) continue;
      for (let i = 0; i < memberCount; i += 1) {
        const thread = state * memberCount + i;
        threads.unite(thread, target * memberCount + readPosition(graph.permutations[edge]!, i));
        if (hasMember(graph.served[edge]!, i)) servedThreads.push(thread);
      }
    }
  }

  const servedClasses = new Set(servedThreads.map((thread) => threads.find(thread)));
  const fair = [...graph.quiescent].filter(([state, { members }]) =>
    members.every((_, i) => servedClasses.has(threads.find(state * memberCount + i))),
  );
  return {
    states: fair.map(([, state]) => state),
    edgeLabels: fair.reduce((union, [state]) => union | labelsOf[componentOf[state]!]!, 0),
  };
}

/** Union-find with path halving. */
class DisjointSets {
  readonly #parents: Int32Array;

  constructor(size: number) {
    this.#parents = new Int32Array(size).map((_, element) => element);
  }

  find(element: number): number {
    const parents = this.#parents;
    while (parents[element] !== element) {
      parents[element] = parents[parents[element]!]!;
      element = parents[element]!;
    }
    return element;
  }

  unite(a: number, b: number): void {
    this.#parents[this.find(a)] = this.find(b);
  }
}
