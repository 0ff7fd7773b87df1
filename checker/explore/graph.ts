/** The explored state graph, in compressed sparse row form. */

import * as at from "./kernel/layout.ts";

/** Edges of state s are at starts[s] up to, not including, starts[s + 1]. State 0 is initial. */
export interface StateGraph {
  readonly states: number;
  readonly starts: Int32Array;
  readonly targets: Int32Array;
  readonly edgeLabels: Uint8Array;
  /** Long analyses call this regularly, so that the caller can cancel them by throwing. */
  readonly throwIfAborted?: () => void;
}

export class StateGraphBuilder {
  #count = 0;
  #sources = 0;
  #starts = new Int32Array(2 ** 10);
  #targets = new Int32Array(2 ** 12);
  #marks = new Uint8Array(2 ** 12);

  /** Takes the edges of one expansion from the kernel's memory. */
  append(words: Int32Array, sources: number, edges: number): void {
    const first = this.#count;
    this.#targets = ensureCapacity(this.#targets, first + edges);
    this.#marks = ensureCapacity(this.#marks, first + edges);
    this.#starts = ensureCapacity(this.#starts, this.#sources + sources + 1);
    for (let edge = 0, from = at.edgesAddress >>> 2; edge < edges; edge += 1, from += 2) {
      this.#targets[first + edge] = words[from] as number;
      this.#marks[first + edge] = words[from + 1] as number;
    }
    let start = first;
    for (let source = 0; source < sources; source += 1) {
      start += words[(at.degreesAddress >>> 2) + source] as number;
      this.#starts[this.#sources + source + 1] = start;
    }
    this.#sources += sources;
    this.#count += edges;
  }

  get graph(): StateGraph {
    return {
      states: this.#sources,
      starts: this.#starts.subarray(0, this.#sources + 1),
      targets: this.#targets.subarray(0, this.#count),
      edgeLabels: this.#marks.subarray(0, this.#count),
    };
  }

  get bytes(): number {
    return this.#targets.byteLength + this.#marks.byteLength + this.#starts.byteLength;
  }
}

/** Returns the list itself, or a longer copy, with room for `count` numbers. */
function ensureCapacity<Numbers extends Int32Array | Uint8Array>(
  list: Numbers,
  count: number,
): Numbers {
  if (count <= list.length) return list;
  const Kind = list.constructor as new (length: number) => Numbers;
  const longer = new Kind(Math.max(count, Math.ceil(1.5 * list.length)));
  longer.set(list);
  return longer;
}
