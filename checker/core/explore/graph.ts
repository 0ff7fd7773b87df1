/** Stores the explored state graph in compressed sparse row form. */

import { sumBy } from "es-toolkit";

import { ensureCapacity } from "./memory.ts";

/**
 * Says how an edge relates to the one before it. The scheduler makes a *choice*, which is one edge or a whole
 * draw. For example, a draw with three outcomes has the roles `newChoice`, `nextOutcome`, `nextOutcome`.
 */
export const edgeRoles = {
  newChoice: 0,
  nextOutcome: 1,
  /** One outcome can have several successors, among which the scheduler picks. */
  sameOutcome: 2,
  /** The edge belongs to a draw of which the graph lacks an outcome. */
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
