/**
 * Breadth-first search of a system. States are numbered as they are found, so each has its least depth, and
 * the frontier is the end of the list.
 */

import { inflateSync, strFromU8 } from "fflate";

import { KernelHost, IdOverflowError } from "./kernel-host.ts";
import { GraphBuilder } from "./graph.ts";
import { binaries } from "./kernel/binaries.ts";
import * as at from "./kernel/layout.ts";
import { chooseStateBitLayout } from "./packing.ts";
import type { StateBitLayout } from "./packing.ts";
import type { Property, TransitionSystem, GlobalState } from "./system.ts";

/** The kernel's functions and counters (kernel/kernel.ts). */
interface Kernel {
  readonly packAs: (partBits: number, sharedShift: number, sharedBits: number) => void;
  readonly start: (slots: number, canonical: boolean, properties: number, graph: boolean) => void;
  readonly emit: (state: number, source: number, label: number, violated: number) => void;
  readonly settle: () => void;
  readonly expand: (sources: number) => number;
  readonly unpack: (from: number, to: number) => void;
  readonly bytes: () => number;
  readonly found: WebAssembly.Global<"i32">;
  readonly emitted: WebAssembly.Global<"i32">;
  readonly isFull: WebAssembly.Global<"i32">;
}

/** The first step that violates a property, or leads to a state that does. */
export interface FoundViolation<LocalState, Shared> {
  /** Steps to `to`. */
  readonly depth: number;
  /** The number of the state before it; -1: `to` is an initial state. */
  readonly from: number;
  readonly to: GlobalState<LocalState, Shared>;
}

/** What is kept of states once they are expanded. */
export type StateRetention = "nothing" | "paths" | "graph";

export class BreadthFirstSearch<
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  SharedObservation,
> {
  readonly system: TransitionSystem<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  >;
  readonly properties: readonly Property<Observation, SharedObservation>[];
  readonly answers: KernelHost<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  >;
  readonly edges: GraphBuilder | null;
  readonly violations: (FoundViolation<LocalState, Shared> | null)[];
  transitions = 0;
  /** Of the deepest state found. */
  depth = 0;
  /** States whose successors are all known. */
  expanded = 0;
  isOutOfMemory = false;
  readonly #keeps: StateRetention;
  readonly #packing: StateBitLayout;
  readonly #words: number;
  readonly #states: ChunkedArray;
  /** Per state, the one from which it was found; -1: it is initial. */
  readonly #sources = new ChunkedArray(1);
  readonly #kernel: Kernel;
  #again: BreadthFirstSearch<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  > | null = null;
  #levelStart = 0;
  #levelEnd = 0;

  constructor(
    system: TransitionSystem<
      LocalState,
      Shared,
      Action,
      Message,
      SharedEffect,
      Observation,
      SharedObservation
    >,
    properties: readonly Property<Observation, SharedObservation>[],
    keeps: StateRetention,
    packing = chooseStateBitLayout(system.slots),
  ) {
    if (packing === null) throw new Error(`more slots than a search has room for: ${system.slots}`);
    this.system = system;
    this.properties = properties;
    this.answers = new KernelHost(system, properties, packing);
    this.edges = keeps === "graph" ? new GraphBuilder() : null;
    this.violations = properties.map(() => null);
    this.#keeps = keeps;
    this.#packing = packing;
    this.#words = packing.words;
    this.#states = new ChunkedArray(2 * packing.words);
    this.#kernel = this.#instantiate();
    const hasCanonical = system.canonical !== null;
    this.#kernel.packAs(packing.partBits, packing.sharedShift, packing.sharedBits);
    this.#kernel.start(system.slots, hasCanonical, properties.length, keeps === "graph");
    for (const state of system.initial) {
      this.answers.draft(state);
      this.#kernel.emit(at.draftAt, -1, 0, 0);
    }
    this.#kernel.settle();
    this.#collect();
    this.#levelEnd = this.count;
  }

  get count(): number {
    return this.#states.count;
  }

  get frontier(): number {
    return this.count - this.expanded;
  }

  /** Is a level complete, and the next one not begun? */
  get isLevelDone(): boolean {
    return this.expanded === this.#levelStart;
  }

  get bytes(): number {
    return (
      this.#kernel.bytes() + this.#states.bytes + this.#sources.bytes + (this.edges?.bytes ?? 0)
    );
  }

  get isAllViolated(): boolean {
    return this.violations.length > 0 && this.violations.every((found) => found !== null);
  }

  /**
   * Expands some states of the frontier, all of one level. If numbers no longer fit into a packed state, it
   * returns a new search that starts again with wider ones.
   */
  advance(): BreadthFirstSearch<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  > {
    try {
      this.#expand();
    } catch (error) {
      if (!(error instanceof IdOverflowError)) throw error;
      const { partBits, sharedBits } = this.#packing;
      const more = [
        partBits + (error.of === "part" ? 1 : 0),
        sharedBits + (error.of === "shared" ? 1 : 0),
      ];
      const wider = error.of === "rules" ? null : chooseStateBitLayout(this.system.slots, ...more);
      if (wider !== null)
        return new BreadthFirstSearch(this.system, this.properties, this.#keeps, wider);
      this.isOutOfMemory = true;
    }
    return this;
  }

  #expand(): void {
    const most = Math.min(at.sourcesMax, this.#levelEnd - this.expanded);
    const sources = this.#states.read(this.expanded, most);
    this.answers.words.set(sources, at.sourcesAt >>> 2);
    const expanded = this.#kernel.expand(sources.length / (2 * this.#words));
    if (this.#kernel.isFull.value !== 0) {
      this.isOutOfMemory = true;
      return;
    }
    const emitted = this.#kernel.emitted.value;
    this.transitions += emitted;
    this.edges?.append(this.answers.words, expanded, emitted);
    this.#collect();
    this.expanded += expanded;
    if (this.#keeps === "nothing") this.#states.forgetBefore(this.expanded);
    if (this.expanded < this.#levelEnd) return;
    if (this.frontier > 0) this.depth += 1;
    this.#levelStart = this.expanded;
    this.#levelEnd = this.count;
  }

  stateAt(number: number): GlobalState<LocalState, Shared> {
    const search = this.#withState(number);
    search.#unpack(number);
    return search.answers.stateAt(at.draftAt);
  }

  /** A shortest path to a state, the initial one first. */
  pathTo(number: number): readonly GlobalState<LocalState, Shared>[] {
    const search = this.#withState(number);
    const path: GlobalState<LocalState, Shared>[] = [];
    for (let state = number; state >= 0; state = search.#sources.read(state, 1)[0] ?? -1) {
      path.push(search.stateAt(state));
    }
    return path.reverse();
  }

  /** A shortest path to a violation. */
  pathToViolation({
    from,
    to,
  }: FoundViolation<LocalState, Shared>): readonly GlobalState<LocalState, Shared>[] {
    return from === -1 ? [to] : [...this.pathTo(from), to];
  }

  /** 1 for each state in which the state of at least one process is flagged. */
  flagStates(isFlagged: (slot: number, part: LocalState) => boolean): Uint8Array {
    const search = this.#withState(this.count - 1);
    const flags = search.answers.flagged(isFlagged);
    const first = at.draftAt >>> 2;
    return Uint8Array.from({ length: this.count }, (_, number) => {
      search.#unpack(number);
      const parts = search.answers.words.subarray(first, first + this.system.slots);
      return parts.some((part) => flags[part] === 1) ? 1 : 0;
    });
  }

  /**
   * This search if it keeps its states; otherwise a second one that does, and finds them in the same order.
   */
  #withState(
    number: number,
  ): BreadthFirstSearch<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  > {
    if (this.#keeps !== "nothing") return this;
    this.#again ??= new BreadthFirstSearch(this.system, [], "paths", this.#packing);
    while (this.#again.count <= number) this.#again.advance();
    return this.#again;
  }

  #unpack(number: number): void {
    this.answers.words.set(this.#states.read(number, 1), at.sourcesAt >>> 2);
    this.#kernel.unpack(at.sourcesAt, at.draftAt);
  }

  /** Takes over the new states that the kernel has found. */
  #collect(): void {
    const found = this.#kernel.found.value;
    const words = this.answers.words;
    const first = at.foundAt >>> 2;
    this.#states.append(words.subarray(first, first + 2 * this.#words * found));
    if (this.#keeps === "nothing") return;
    const from = at.originsOfFoundAt >>> 2;
    const numbers = words.subarray(from, from + found);
    this.#sources.append(numbers.map((source) => (source === -1 ? -1 : this.expanded + source)));
  }

  #instantiate(): Kernel {
    const host = {
      answer: (question: number, a: number, b: number) => this.answers.answer(question, a, b),
      violation: (properties: number, source: number, to: number) => {
        this.#violated(properties, source, to);
      },
    };
    const env = { memory: this.answers.memory };
    modules ??= unpackedModules();
    const module = modules[this.#words - 1];
    if (module === undefined) throw new Error(`no kernel for states of ${this.#words} words`);
    return new WebAssembly.Instance(module, { host, env }).exports as unknown as Kernel;
  }

  #violated(properties: number, source: number, to: number): void {
    this.#kernel.unpack(to, at.violatingAt);
    const found = {
      depth: source === -1 ? 0 : this.depth + 1,
      from: source === -1 ? -1 : this.expanded + source,
      to: this.answers.stateAt(at.violatingAt),
    };
    this.violations.forEach((known, property) => {
      if ((properties & (1 << property)) !== 0) this.violations[property] = known ?? found;
    });
  }
}

/** By the words of a state. */
let modules: readonly WebAssembly.Module[] | null = null;

function unpackedModules(): readonly WebAssembly.Module[] {
  const bytesOf = (text: string): Uint8Array<ArrayBuffer> =>
    Uint8Array.from(text, (character) => character.charCodeAt(0));
  // Each module begins with these characters.
  const all = strFromU8(inflateSync(bytesOf(atob(binaries))), true).split(/(?=\0asm)/);
  return all.map((text) => new WebAssembly.Module(bytesOf(text)));
}

/* Long lists of integers that grow at their end. */

const chunkRows = 2 ** 14;

/** Rows of integers in chunks, so that the first ones can be freed. */
export class ChunkedArray {
  count = 0;
  readonly #width: number;
  readonly #chunks: (Int32Array | null)[] = [];

  constructor(width: number) {
    this.#width = width;
  }

  append(numbers: Int32Array): void {
    const width = this.#width;
    for (let from = 0; from < numbers.length;) {
      const start = width * (this.count % chunkRows);
      if (start === 0) this.#chunks.push(new Int32Array(width * chunkRows));
      const piece = numbers.subarray(from, from + width * chunkRows - start);
      this.#chunks[this.#chunks.length - 1]?.set(piece, start);
      this.count += piece.length / width;
      from += piece.length;
    }
  }

  /** Rows from `first` on: as many as lie in one chunk, at most `most`. */
  read(first: number, most: number): Int32Array {
    const chunk = this.#chunks[Math.floor(first / chunkRows)];
    if (chunk === undefined || chunk === null) throw new Error(`row ${first} is not kept`);
    const start = first % chunkRows;
    const end = Math.min(start + most, chunkRows, start + this.count - first);
    return chunk.subarray(this.#width * start, this.#width * end);
  }

  forgetBefore(row: number): void {
    for (let chunk = Math.floor(row / chunkRows) - 1; chunk >= 0; chunk -= 1) {
      if (this.#chunks[chunk] === null) return;
      this.#chunks[chunk] = null;
    }
  }

  get bytes(): number {
    return this.#chunks.reduce((sum, chunk) => sum + (chunk?.byteLength ?? 0), 0);
  }
}
