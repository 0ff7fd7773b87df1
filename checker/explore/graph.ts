/** Stores the explored state graph in compressed sparse row form. */

import * as layout from "./kernel/layout.ts";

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
  readonly edgeLabels: Uint8Array;
  /** Throws if the caller has canceled the analysis. Long-running analyses call it periodically. */
  readonly throwIfAborted?: () => void;
}

/** Builds a {@link StateGraph} from the edges that the WebAssembly search kernel emits. */
export class StateGraphBuilder {
  #edgeCount = 0;
  #stateCount = 0;
  #starts = new Int32Array(2 ** 10);
  #targets = new Int32Array(2 ** 12);
  #edgeLabels = new Uint8Array(2 ** 12);

  /** Appends the edges of one batch of expanded states, copying them from the kernel's memory. */
  append(words: Int32Array, sourceCount: number, edgeCount: number): void {
    const first = this.#edgeCount;
    this.#targets = ensureCapacity(this.#targets, first + edgeCount);
    this.#edgeLabels = ensureCapacity(this.#edgeLabels, first + edgeCount);
    this.#starts = ensureCapacity(this.#starts, this.#stateCount + sourceCount + 1);
    for (
      let edge = 0, from = layout.emittedEdgesAddress >>> 2;
      edge < edgeCount;
      edge += 1, from += 2
    ) {
      this.#targets[first + edge] = words[from]!;
      this.#edgeLabels[first + edge] = words[from + 1]!;
    }
    let start = first;
    for (let source = 0; source < sourceCount; source += 1) {
      start += words[(layout.outDegreesAddress >>> 2) + source]!;
      this.#starts[this.#stateCount + source + 1] = start;
    }
    this.#stateCount += sourceCount;
    this.#edgeCount += edgeCount;
  }

  get graph(): StateGraph {
    return {
      states: this.#stateCount,
      starts: this.#starts.subarray(0, this.#stateCount + 1),
      targets: this.#targets.subarray(0, this.#edgeCount),
      edgeLabels: this.#edgeLabels.subarray(0, this.#edgeCount),
    };
  }

  get bytes(): number {
    return this.#targets.byteLength + this.#edgeLabels.byteLength + this.#starts.byteLength;
  }
}

/** Returns `array` if it has at least `count` elements, and otherwise a longer copy. */
function ensureCapacity<TypedArray extends Int32Array | Uint8Array>(
  array: TypedArray,
  count: number,
): TypedArray {
  if (count <= array.length) return array;
  const Constructor = array.constructor as new (length: number) => TypedArray;
  const longer = new Constructor(Math.max(count, Math.ceil(1.5 * array.length)));
  longer.set(array);
  return longer;
}
