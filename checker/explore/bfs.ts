/**
 * Breadth-first search of a transition system. States are numbered in order of discovery, so each has its
 * least depth, and the frontier is the end of the list.
 */

import { ChunkedArray } from "./chunked-array.ts";
import { StateGraphBuilder } from "./graph.ts";
import { WasmKernelHost, IdOverflowError } from "./kernel-host.ts";
import * as at from "./kernel/layout.ts";
import { instantiateWasmKernel } from "./load-kernel.ts";
import type { WasmKernelExports } from "./load-kernel.ts";
import { chooseStateBitLayout, maxInternedIdBits } from "./packing.ts";
import type { StateBitLayout } from "./packing.ts";
import type { InvariantProperty, TransitionSystem, GlobalState } from "./system.ts";

/** The first step that violates a property, or leads to a state that does. */
export interface FoundViolation<LocalState, Shared> {
  /** The number of steps to `to`. */
  readonly depth: number;
  /** The number of the preceding state, or -1 if `to` is an initial state. */
  readonly from: number;
  readonly to: GlobalState<LocalState, Shared>;
}

/** While the model itself runs often, a full batch takes about a second, which would delay interrupts. */
const smallBatch = 256;

export class BreadthFirstSearch<
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  SharedObservation,
> {
  readonly host;
  readonly edges: StateGraphBuilder | null;
  readonly violations: (FoundViolation<LocalState, Shared> | null)[];
  transitions = 0;
  /** The depth of the deepest state found. */
  depth = 0;
  /** The number of states whose successors are known. */
  expanded = 0;
  /** Whether a table has outgrown the kernel's 4 GiB address space. The search cannot continue then. */
  isFull = false;
  readonly #system;
  readonly #maxCacheSlots: number | undefined;
  /** For each state, the state from which it was discovered, or -1. */
  readonly #parents = new ChunkedArray(1);
  #states: ChunkedArray;
  #layout: StateBitLayout;
  #kernel: WasmKernelExports;
  #levelStart = 0;
  #levelEnd = 0;
  #hostCallsInBatch = 0;

  /** @param maxCacheSlots - Limits the kernel's cache of model results; by default it fills its memory region. */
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
    properties: readonly InvariantProperty<Observation, SharedObservation>[],
    keepsGraph: boolean,
    maxCacheSlots?: number,
  ) {
    const layout = chooseStateBitLayout(system.processCount);
    if (layout === null)
      throw new Error(`more slots than a search has room for: ${system.processCount}`);
    this.#system = system;
    this.#maxCacheSlots = maxCacheSlots;
    this.host = new WasmKernelHost(system, properties, layout);
    this.edges = keepsGraph ? new StateGraphBuilder() : null;
    this.violations = properties.map(() => null);
    this.#layout = layout;
    this.#states = new ChunkedArray(2 * layout.words);
    this.#kernel = this.#startKernel(layout);
    for (const state of system.initial) {
      this.host.draft(state);
      this.#kernel.emit(at.draftAddress, -1, 0, 0);
    }
    this.#kernel.settle();
    this.#collectNewStates();
    this.#levelEnd = this.count;
  }

  get count(): number {
    return this.#states.count;
  }

  get frontier(): number {
    return this.count - this.expanded;
  }

  /** Whether a level is complete and the next one has not begun. */
  get isLevelDone(): boolean {
    return this.expanded === this.#levelStart;
  }

  get bytes(): number {
    return (
      this.#kernel.bytes() + this.#states.bytes + this.#parents.bytes + (this.edges?.bytes ?? 0)
    );
  }

  get isAllViolated(): boolean {
    return this.violations.length > 0 && !this.violations.includes(null);
  }

  /** Expands a batch of frontier states, all of one level, or else widens the packed states for that batch. */
  advance(): void {
    const batchSize = this.#hostCallsInBatch > smallBatch ? smallBatch : at.maxSources;
    this.#hostCallsInBatch = 0;
    const sources = this.#loadStates(
      this.expanded,
      Math.min(batchSize, this.#levelEnd - this.expanded),
    );
    const expanded = this.#tryExpand(sources);
    if (expanded instanceof IdOverflowError) {
      this.#recoverFromOverflow(expanded, sources);
      return;
    }
    this.isFull = this.#kernel.isFull.value !== 0;
    if (this.isFull) return;
    const emitted = this.#kernel.emitted.value;
    this.transitions += emitted;
    this.edges?.append(this.host.words, expanded, emitted);
    this.#collectNewStates();
    this.expanded += expanded;
    if (this.expanded < this.#levelEnd) return;
    if (this.frontier > 0) this.depth += 1;
    this.#levelStart = this.expanded;
    this.#levelEnd = this.count;
  }

  stateAt(state: number): GlobalState<LocalState, Shared> {
    this.#loadStates(state, 1);
    this.#kernel.unpack(at.sourcesAddress, at.draftAddress);
    return this.host.stateAt(at.draftAddress);
  }

  /** Returns a shortest path to a state, beginning with an initial state. The path to -1 is empty. */
  pathTo(target: number): readonly GlobalState<LocalState, Shared>[] {
    const path: GlobalState<LocalState, Shared>[] = [];
    for (let state = target; state >= 0; state = this.#parents.read(state, 1)[0] as number) {
      path.push(this.stateAt(state));
    }
    return path.reverse();
  }

  /** Returns 1 for each state in which at least one process satisfies `isFlagged`. */
  flagStates(isFlagged: (processIndex: number, localState: LocalState) => boolean): Uint8Array {
    const localFlags = this.host.flagged(isFlagged);
    const flags = new Uint8Array(this.count);
    if (!localFlags.includes(1)) return flags;
    const ids = this.host.words.subarray(
      at.draftAddress >>> 2,
      (at.draftAddress >>> 2) + this.#system.processCount,
    );
    this.#unpackEach((state) => {
      for (const id of ids) if (localFlags[id] === 1) flags[state] = 1;
    });
    return flags;
  }

  /** Returns how many of the loaded states the kernel expanded. */
  #tryExpand(sources: number): number | IdOverflowError {
    try {
      return this.#kernel.expand(sources);
    } catch (error) {
      if (error instanceof IdOverflowError) return error;
      // V8 limits a Map to 2^24 entries, however large the heap is.
      if (error instanceof RangeError && error.message.startsWith("Map maximum size"))
        return new IdOverflowError("rules");
      throw error;
    }
  }

  #recoverFromOverflow({ of }: IdOverflowError, sources: number): void {
    const partBits = Math.min(this.#layout.partBits, maxInternedIdBits) + Number(of === "part");
    const sharedBits = this.#layout.sharedBits + Number(of === "shared");
    const wider =
      of === "rules" ? null : chooseStateBitLayout(this.#system.processCount, partBits, sharedBits);
    if (wider === null) {
      this.isFull = true;
      return;
    }
    this.#kernel.settle();
    this.host.discountAbortedBatch(() => this.#tryExpand(sources));
    this.#repack(wider);
  }

  /** Moves all states to a kernel with wider ids. State numbers, edges and cached model results stay valid. */
  #repack(layout: StateBitLayout): void {
    this.#kernel.clearVisited();
    const kernel = this.#startKernel(layout);
    kernel.memoPlaces.value = this.#kernel.memoPlaces.value;
    kernel.memoCount.value = this.#kernel.memoCount.value;
    const states = new ChunkedArray(2 * layout.words);
    const packed = this.host.words.subarray(
      at.foundAddress >>> 2,
      (at.foundAddress >>> 2) + 2 * layout.words,
    );
    this.#unpackEach(() => {
      kernel.restore(at.draftAddress);
      states.append(packed);
    });
    this.#kernel = kernel;
    this.#states = states;
    this.#layout = layout;
    this.host.layout = layout;
  }

  /** Copies up to `maxCount` packed states to the kernel's source area, and returns their number. */
  #loadStates(first: number, maxCount: number): number {
    const rows = this.#states.read(first, maxCount);
    this.host.words.set(rows, at.sourcesAddress >>> 2);
    return rows.length / (2 * this.#layout.words);
  }

  /** Calls `visit` for every state in order, with the state unpacked in the kernel's draft area. */
  #unpackEach(visit: (state: number) => void): void {
    const { unpack } = this.#kernel;
    const { sourcesAddress, draftAddress } = at;
    const stateBytes = 8 * this.#layout.words;
    for (let first = 0; first < this.count;) {
      const loaded = this.#loadStates(first, at.maxSources);
      for (let i = 0; i < loaded; i += 1) {
        unpack(sourcesAddress + i * stateBytes, draftAddress);
        visit(first + i);
      }
      first += loaded;
    }
  }

  #collectNewStates(): void {
    const found = this.#kernel.found.value;
    const { words } = this.host;
    const first = at.foundAddress >>> 2;
    this.#states.append(words.subarray(first, first + 2 * this.#layout.words * found));
    const parents = words.subarray(
      at.originsOfFoundAddress >>> 2,
      (at.originsOfFoundAddress >>> 2) + found,
    );
    // Initial states keep -1, because nothing has been expanded when they are collected.
    for (let i = 0; i < found; i += 1) parents[i] = (parents[i] as number) + this.expanded;
    this.#parents.append(parents);
  }

  #startKernel({ words, partBits, sharedShift, sharedBits }: StateBitLayout): WasmKernelExports {
    const kernel = instantiateWasmKernel(words, this.host.memory, {
      answer: (question, a, b) => {
        this.#hostCallsInBatch += 1;
        return this.host.answer(question, a, b);
      },
      violation: (properties, source, to) => this.#recordViolation(properties, source, to),
    });
    const { processCount, canonical } = this.#system;
    if (this.#maxCacheSlots !== undefined) kernel.maxMemoPlaces.value = this.#maxCacheSlots;
    kernel.packAs(partBits, sharedShift, sharedBits);
    kernel.start(processCount, canonical !== null, this.violations.length, this.edges !== null);
    return kernel;
  }

  #recordViolation(propertyBits: number, source: number, to: number): void {
    this.#kernel.unpack(to, at.violatingAddress);
    const found = {
      depth: source === -1 ? 0 : this.depth + 1,
      from: source === -1 ? -1 : this.expanded + source,
      to: this.host.stateAt(at.violatingAddress),
    };
    for (const property of this.violations.keys()) {
      if ((propertyBits & (1 << property)) !== 0) this.violations[property] ??= found;
    }
  }
}
