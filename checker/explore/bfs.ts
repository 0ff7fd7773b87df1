/**
 * Implements breadth-first search of a transition system. States are numbered in order of
 * discovery, so the numbers increase with depth and the frontier is a suffix of the state list.
 */

import { ChunkedArray } from "./chunked-array.ts";
import { StateGraphBuilder } from "./graph.ts";
import { WasmKernelHost, IdOverflowError } from "./kernel-host.ts";
import * as layout from "./kernel/layout.ts";
import { instantiateWasmKernel } from "./load-kernel.ts";
import type { WasmKernelExports } from "./load-kernel.ts";
import { chooseStateBitLayout, maxInternedIdBits } from "./packing.ts";
import type { StateBitLayout } from "./packing.ts";
import type {
  GlobalState,
  InvariantProperty,
  StateOf,
  SystemTypes,
  TransitionSystem,
} from "./system.ts";

/** The first step that violates a property or leads to a violating state. */
interface FoundViolation<LocalState, Shared> {
  /** The length of a shortest path to `to`. */
  readonly depth: number;
  /** The ID of the preceding state, or -1 if `to` is an initial state. */
  readonly from: number;
  readonly to: GlobalState<LocalState, Shared>;
}

/**
 * The reduced batch size, which is used if the previous batch had many misses in the kernel's query
 * cache. Each miss is a slow call into JavaScript, so a full batch could take about a second and
 * delay the response to an interrupt.
 */
const smallBatchSize = 256;

/** Drives the WebAssembly kernel one batch at a time, and stores the states that it finds. */
export class BreadthFirstSearch<T extends SystemTypes> {
  readonly host;
  readonly edges: StateGraphBuilder | null;
  readonly violations: (FoundViolation<T["localState"], T["shared"]> | null)[];
  transitions = 0;
  /** The depth of the deepest state found. */
  depth = 0;
  /** The number of states whose successors are known. */
  expanded = 0;
  /** Whether a table has exceeded the kernel's 4 GiB address space, which ends the search. */
  isOutOfMemory = false;
  readonly #system;
  readonly #maxCacheSlots: number | undefined;
  /** For each state, the state from which it was discovered, or -1. */
  readonly #parents = new ChunkedArray(1);
  #states: ChunkedArray;
  #bitLayout: StateBitLayout;
  #kernel: WasmKernelExports;
  #levelStart = 0;
  #levelEnd = 0;
  #hostCallsInBatch = 0;

  /**
   * Creates a search whose frontier contains the initial states.
   *
   * @param maxCacheSlots - The maximum number of slots in the kernel's query cache. By default, the
   *   cache may grow until it fills its memory region.
   */
  constructor(
    system: TransitionSystem<T>,
    properties: readonly InvariantProperty<T["observation"], T["sharedObservation"]>[],
    keepsGraph: boolean,
    maxCacheSlots?: number,
  ) {
    const bitLayout = chooseStateBitLayout(system.processCount);
    if (bitLayout === null)
      throw new Error(`a packed state cannot hold ${system.processCount} processes`);
    this.#system = system;
    this.#maxCacheSlots = maxCacheSlots;
    this.host = new WasmKernelHost(system, properties, bitLayout);
    this.edges = keepsGraph ? new StateGraphBuilder() : null;
    this.violations = properties.map(() => null);
    this.#bitLayout = bitLayout;
    this.#states = new ChunkedArray(2 * bitLayout.words);
    this.#kernel = this.#startKernel(bitLayout);
    for (const state of system.initial) {
      this.host.writeWorkingState(state);
      this.#kernel.emitSuccessor(layout.workingStateAddress, -1, 0, 0);
    }
    this.#kernel.flushSuccessorBatch();
    this.#collectNewStates();
    this.#levelEnd = this.stateCount;
  }

  get stateCount(): number {
    return this.#states.count;
  }

  get frontier(): number {
    return this.stateCount - this.expanded;
  }

  /** Whether all states at one depth have been expanded, and none at the next depth. */
  get isLevelDone(): boolean {
    return this.expanded === this.#levelStart;
  }

  get bytes(): number {
    return (
      this.#kernel.countHashTableBytes() +
      this.#states.bytes +
      this.#parents.bytes +
      (this.edges?.bytes ?? 0)
    );
  }

  get areAllPropertiesViolated(): boolean {
    return this.violations.length > 0 && !this.violations.includes(null);
  }

  /**
   * Expands one batch of frontier states from the current level. If an interned ID no longer fits
   * in its bit field, the method repacks all states with wider fields instead, and the next call
   * repeats the batch.
   */
  advance(): void {
    const batchSize =
      this.#hostCallsInBatch > smallBatchSize ? smallBatchSize : layout.maxStatesExpandedPerBatch;
    this.#hostCallsInBatch = 0;
    const sourceCount = this.#loadStates(
      this.expanded,
      Math.min(batchSize, this.#levelEnd - this.expanded),
    );
    const expanded = this.#tryExpand(sourceCount);
    if (expanded instanceof IdOverflowError) {
      this.#recoverFromOverflow(expanded, sourceCount);
      return;
    }
    this.isOutOfMemory = this.#kernel.isOutOfMemory.value !== 0;
    if (this.isOutOfMemory) return;
    const edgeCount = this.#kernel.emittedEdgeCount.value;
    this.transitions += edgeCount;
    this.edges?.append(this.host.words, expanded, edgeCount);
    this.#collectNewStates();
    this.expanded += expanded;
    if (this.expanded < this.#levelEnd) return;
    if (this.frontier > 0) this.depth += 1;
    this.#levelStart = this.expanded;
    this.#levelEnd = this.stateCount;
  }

  stateAt(state: number): StateOf<T> {
    this.#loadStates(state, 1);
    this.#kernel.unpackState(layout.statesToExpandAddress, layout.workingStateAddress);
    return this.host.stateAt(layout.workingStateAddress);
  }

  /** Returns a shortest path from an initial state to `target`, or an empty path if it is -1. */
  pathTo(target: number): readonly StateOf<T>[] {
    const path: StateOf<T>[] = [];
    for (let state = target; state >= 0; state = this.#parents.read(state, 1)[0]!) {
      path.push(this.stateAt(state));
    }
    return path.reverse();
  }

  /** Returns a flag per state, which is 1 if at least one process satisfies `isFlagged`. */
  flagStates(
    isFlagged: (processIndex: number, localState: T["localState"]) => boolean,
  ): Uint8Array {
    const localFlags = this.host.flagLocalStates(isFlagged);
    const flags = new Uint8Array(this.stateCount);
    if (!localFlags.includes(1)) return flags;
    const ids = this.host.words.subarray(
      layout.workingStateAddress >>> 2,
      (layout.workingStateAddress >>> 2) + this.#system.processCount,
    );
    this.#unpackEach((state) => {
      for (const id of ids) if (localFlags[id] === 1) flags[state] = 1;
    });
    return flags;
  }

  /** Expands the loaded states. Returns the number expanded, or the error if a table overflowed. */
  #tryExpand(sourceCount: number): number | IdOverflowError {
    try {
      return this.#kernel.expandStates(sourceCount);
    } catch (error) {
      if (error instanceof IdOverflowError) return error;
      // V8 limits a Map to 2^24 entries, however large the heap is.
      if (error instanceof RangeError && error.message.startsWith("Map maximum size"))
        return new IdOverflowError("transitions");
      throw error;
    }
  }

  /** Switches to a bit layout with wider IDs, or sets `isOutOfMemory` if there is none. */
  #recoverFromOverflow({ table }: IdOverflowError, sourceCount: number): void {
    const localStateBits =
      Math.min(this.#bitLayout.localStateBits, maxInternedIdBits) + Number(table === "localStates");
    const sharedBits = this.#bitLayout.sharedBits + Number(table === "sharedStates");
    const wider =
      table === "transitions"
        ? null
        : chooseStateBitLayout(this.#system.processCount, localStateBits, sharedBits);
    if (wider === null) {
      this.isOutOfMemory = true;
      return;
    }
    this.#kernel.flushSuccessorBatch();
    this.host.discountAbortedBatch(() => this.#tryExpand(sourceCount));
    this.#repack(wider);
  }

  /**
   * Starts a new kernel with the given bit layout, and repacks all states for it. State IDs, edges
   * and cached queries stay valid.
   */
  #repack(bitLayout: StateBitLayout): void {
    this.#kernel.clearVisitedSet();
    const kernel = this.#startKernel(bitLayout);
    kernel.queryCacheSlotCount.value = this.#kernel.queryCacheSlotCount.value;
    kernel.queryCacheEntryCount.value = this.#kernel.queryCacheEntryCount.value;
    const states = new ChunkedArray(2 * bitLayout.words);
    const packed = this.host.words.subarray(
      layout.newStatesAddress >>> 2,
      (layout.newStatesAddress >>> 2) + 2 * bitLayout.words,
    );
    this.#unpackEach(() => {
      kernel.restoreVisitedState(layout.workingStateAddress);
      states.append(packed);
    });
    this.#kernel = kernel;
    this.#states = states;
    this.#bitLayout = bitLayout;
    this.host.bitLayout = bitLayout;
  }

  /**
   * Copies up to `maxCount` packed states to the kernel's input buffer, and returns the number
   * copied.
   */
  #loadStates(first: number, maxCount: number): number {
    const rows = this.#states.read(first, maxCount);
    this.host.words.set(rows, layout.statesToExpandAddress >>> 2);
    return rows.length / (2 * this.#bitLayout.words);
  }

  /**
   * Calls `visit` for every state in order, with the state unpacked in the kernel's working buffer.
   */
  #unpackEach(visit: (state: number) => void): void {
    const { unpackState } = this.#kernel;
    const { statesToExpandAddress, workingStateAddress } = layout;
    const stateBytes = 8 * this.#bitLayout.words;
    for (let first = 0; first < this.stateCount;) {
      const loaded = this.#loadStates(first, layout.maxStatesExpandedPerBatch);
      for (let i = 0; i < loaded; i += 1) {
        unpackState(statesToExpandAddress + i * stateBytes, workingStateAddress);
        visit(first + i);
      }
      first += loaded;
    }
  }

  #collectNewStates(): void {
    const newStateCount = this.#kernel.newStateCount.value;
    const { words } = this.host;
    const first = layout.newStatesAddress >>> 2;
    this.#states.append(words.subarray(first, first + 2 * this.#bitLayout.words * newStateCount));
    const parents = words.subarray(
      layout.newStateParentsAddress >>> 2,
      (layout.newStateParentsAddress >>> 2) + newStateCount,
    );
    // Convert positions in the batch to state IDs. The parent of an initial state stays -1, because
    // `expanded` is still 0 when those states are collected.
    for (let i = 0; i < newStateCount; i += 1) parents[i] = parents[i]! + this.expanded;
    this.#parents.append(parents);
  }

  #startKernel({
    words,
    localStateBits,
    sharedShift,
    sharedBits,
  }: StateBitLayout): WasmKernelExports {
    const kernel = instantiateWasmKernel(words, this.host.memory, {
      answer: (queryCode, a, b) => {
        this.#hostCallsInBatch += 1;
        return this.host.answerQuery(queryCode, a, b);
      },
      violation: (properties, source, to) => this.#recordViolation(properties, source, to),
    });
    const { processCount, canonical } = this.#system;
    if (this.#maxCacheSlots !== undefined) kernel.queryCacheSlotLimit.value = this.#maxCacheSlots;
    kernel.setStateBitLayout(localStateBits, sharedShift, sharedBits);
    kernel.initializeSearchKernel(
      processCount,
      canonical !== null,
      this.violations.length,
      this.edges !== null,
    );
    return kernel;
  }

  #recordViolation(propertyBits: number, source: number, to: number): void {
    this.#kernel.unpackState(to, layout.violatingStateAddress);
    const violation = {
      depth: source === -1 ? 0 : this.depth + 1,
      from: source === -1 ? -1 : this.expanded + source,
      to: this.host.stateAt(layout.violatingStateAddress),
    };
    for (const property of this.violations.keys()) {
      if ((propertyBits & (1 << property)) !== 0) this.violations[property] ??= violation;
    }
  }
}
