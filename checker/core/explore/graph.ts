/**
 * Stores the explored state graph in compressed sparse row form.
 *
 * A graph can have tens of millions of edges, which as objects would not fit in memory. So all edges
 * are in one array, sorted by source. With `starts` = [0, 2, 3] and `targets` = [0, 1, 0], state 0 has
 * edges to 0 and 1, and state 1 has an edge to 0.
 */

import { sumBy } from "es-toolkit";

import { ensureCapacity } from "./memory.ts";

/**
 * Says how an edge relates to the one before it. Liveness must tell the adversary's choices, such as
 * which message arrives next, from random ones, such as an election timeout. The scheduler makes a
 * *choice*, which is either one edge or a whole *draw*: a group of edges among which chance decides.
 * For example, a draw with three outcomes has the roles `newChoice`, `nextOutcome`, `nextOutcome`.
 */
export const edgeRoles = {
  newChoice: 0,
  nextOutcome: 1,
  /** One outcome can have several successors, among which the scheduler picks. */
  sameOutcome: 2,
  /** The edge belongs to a draw that is missing an outcome, because a bound or a reduction skipped it. */
  partialDraw: 3,
} as const;

/**
 * A graph whose initial state is 0. The edges of state `s` have the indexes from `starts[s]` up to,
 * but not including, `starts[s + 1]`.
 */
export interface StateGraph {
  /**
   * The number of expanded states. An edge target greater than or equal to this number is a state
   * that was found but not expanded.
   */
  readonly states: number;
  readonly starts: Int32Array;
  readonly targets: Int32Array;
  readonly edgeLabels: Uint16Array;
  /** One of {@link edgeRoles} for each edge. It is absent if the graph has no draw. */
  readonly roles?: Uint8Array;
  /** Throws if the caller has canceled the analysis. Long-running analyses call it periodically. */
  readonly throwIfAborted?: () => void;
}

/** Builds a {@link StateGraph} from edges that are added in the order of their sources. */
export class StateGraphBuilder {
  /** The number of states whose edges are complete. */
  #stateCount = 0;
  #edgeCount = 0;
  #starts = new Int32Array(2 ** 10);
  #targets = new Int32Array(2 ** 12);
  #edgeLabels = new Uint16Array(2 ** 12);
  #roles: Uint8Array<ArrayBuffer> | null = null;

  addEdge(
    source: number,
    target: number,
    edgeLabels: number,
    role: number = edgeRoles.newChoice,
  ): void {
    if (source > this.#stateCount) this.finishStates(source);
    const edge = this.#edgeCount;
    if (edge === this.#targets.length) {
      this.#targets = ensureCapacity(this.#targets, edge + 1);
      this.#edgeLabels = ensureCapacity(this.#edgeLabels, edge + 1);
      this.#roles &&= ensureCapacity(this.#roles, this.#targets.length);
    }
    if (role !== edgeRoles.newChoice) {
      this.#roles ??= new Uint8Array(this.#targets.length);
      this.#roles[edge] = role;
    }
    this.#targets[edge] = target;
    this.#edgeLabels[edge] = edgeLabels;
    this.#edgeCount = edge + 1;
  }

  /** Declares that the first `count` states have no more edges. */
  finishStates(count: number): void {
    if (count >= this.#starts.length) this.#starts = ensureCapacity(this.#starts, count + 1);
    for (; this.#stateCount < count; this.#stateCount += 1)
      this.#starts[this.#stateCount + 1] = this.#edgeCount;
  }

  /** Returns the graph of the first `states` states, which must be finished. */
  build(states: number): StateGraph {
    return {
      states,
      starts: this.#starts.subarray(0, states + 1),
      targets: this.#targets.subarray(0, this.#starts[states]),
      edgeLabels: this.#edgeLabels.subarray(0, this.#starts[states]),
      ...(this.#roles && { roles: this.#roles.subarray(0, this.#starts[states]) }),
    };
  }

  get bytes(): number {
    const tables = [this.#starts, this.#targets, this.#edgeLabels, this.#roles];
    return sumBy(tables, (table) => table?.byteLength ?? 0);
  }
}
