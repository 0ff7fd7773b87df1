/**
 * Implements the host side of the WebAssembly kernel. It interns local states, messages, shared
 * effects, shared states and observations as integers, and evaluates the transition system on
 * behalf of the kernel. The kernel caches each result. See system.ts for the definitions of these
 * terms, and kernel/layout.ts for the memory layout.
 */

import { Interner } from "./interner.ts";
import * as layout from "./kernel/layout.ts";
import type { StateBitLayout } from "./packing.ts";
import type {
  InvariantProperty,
  StateOf,
  StateRelabeling,
  SystemTypes,
  TransitionSystem,
} from "./system.ts";

/** Thrown when a table has more entries than the bit layout or the memory layout can address. */
export class IdOverflowError extends Error {
  readonly table: "localStates" | "sharedStates" | "transitions";

  constructor(table: IdOverflowError["table"]) {
    super(`the search's ${table} table is full`);
    this.table = table;
  }
}

/** The maximum number of properties. The set of violated properties must fit in a 32-bit mask. */
const maxProperties = 30;

/** Maps the counters of a transition list in the kernel's memory to their names. */
interface TransitionListNames {
  readonly address: number;
  /** The action kind of each transition. */
  readonly kinds: readonly string[];
  /** For each transition that a bound excluded, the name of that bound. */
  readonly refused: readonly string[];
}

/**
 * Owns the kernel's memory, and evaluates the kernel's queries about a transition system and its
 * properties.
 */
export class WasmKernelHost<T extends SystemTypes> {
  /**
   * The kernel's memory. No other thread uses it, but it is declared as shared so that V8 does not
   * count it toward the heap.
   */
  readonly memory = new WebAssembly.Memory({
    initial: layout.initialWasmMemoryPages,
    maximum: 2 ** 16,
    shared: true,
  });
  /** A view of all regions except the visited set. It stays valid when the shared memory grows. */
  readonly words = new Int32Array(this.memory.buffer);
  /**
   * One interner of local states per process. The interners share one ID space, which starts at 1.
   */
  readonly localStates: readonly Interner<T["localState"]>[];
  readonly sharedStates: Interner<T["shared"]>;
  /** For each property, the number of distinct observations that exercised it. */
  readonly relevant: number[];
  /**
   * The current layout of packed states. An ID that does not fit it causes an `IdOverflowError`.
   */
  bitLayout: StateBitLayout;
  readonly #system: TransitionSystem<T>;
  readonly #properties: readonly InvariantProperty<T["observation"], T["sharedObservation"]>[];
  /** The process that owns each local state ID. */
  readonly #processOf: number[] = [-1];
  readonly #messages: Interner<T["message"]>;
  readonly #sharedEffects: Interner<T["sharedEffect"]>;
  readonly #signatures = new Interner<string>((signature) => signature);
  readonly #observations = new Interner<T["observation"]>((observation) =>
    JSON.stringify(observation),
  );
  readonly #sharedObservations = new Interner<T["sharedObservation"]>((observation) =>
    JSON.stringify(observation),
  );
  readonly #relabelings: Interner<StateRelabeling<T["localState"], T["shared"]>>;
  readonly #tuples = new TupleTable();
  /** Corrections to the counters, for batches of states that were counted but then discarded. */
  readonly #corrections: SearchCounters = { actions: {}, boundHits: {} };
  readonly #transitionLists: TransitionListNames[] = [];
  #arenaEnd = layout.transitionArenaAddress;

  constructor(
    system: TransitionSystem<T>,
    properties: readonly InvariantProperty<T["observation"], T["sharedObservation"]>[],
    bitLayout: StateBitLayout,
  ) {
    if (system.processCount > layout.maxProcessesPerState)
      throw new Error(`a search supports at most ${layout.maxProcessesPerState} processes`);
    if (system.bounds.length > layout.maxBoundHitCounters)
      throw new Error(`a search supports at most ${layout.maxBoundHitCounters} bounds`);
    if (properties.length > maxProperties)
      throw new Error(`a search supports at most ${maxProperties} properties`);
    this.#system = system;
    this.#properties = properties;
    this.relevant = properties.map(() => 0);
    this.bitLayout = bitLayout;
    const localStatesById: (T["localState"] | undefined)[] = [undefined];
    this.localStates = Array.from({ length: system.processCount }, (_, processIndex) => {
      const onNew = (id: number, localState: T["localState"]): void => {
        if (id >= Math.min(2 ** this.bitLayout.localStateBits, layout.maxLocalStateRecords))
          throw new IdOverflowError("localStates");
        this.#processOf.push(processIndex);
        this.#writeLocalStateRecord(processIndex, id, localState);
      };
      return new Interner(
        system.compactLocalStateKey ?? system.localStateKey,
        onNew,
        localStatesById,
      );
    });
    const onShared = (id: number, shared: T["shared"]): void => {
      if (id >= Math.min(2 ** this.bitLayout.sharedBits, layout.maxSharedStateRecords))
        throw new IdOverflowError("sharedStates");
      this.#writeSharedStateRecord(id, shared);
    };
    this.sharedStates = new Interner(system.sharedKey, onShared, [undefined]);
    this.#messages = new Interner(system.messageKey);
    this.#sharedEffects = new Interner(system.sharedEffectKey, undefined, [undefined]);
    const onRelabeling = (
      id: number,
      relabeling: StateRelabeling<T["localState"], T["shared"]>,
    ): void => this.#writeRelabelingRecord(id, relabeling);
    this.#relabelings = new Interner(({ key }) => key, onRelabeling, [undefined]);
  }

  /** Interns a state and writes its IDs to the kernel's working buffer. */
  writeWorkingState({ localStates, shared }: StateOf<T>): void {
    const ids = localStates.map((localState, processIndex) =>
      this.#internerOf(processIndex).idOf(localState),
    );
    this.words.set([...ids, this.sharedStates.idOf(shared)], layout.workingStateAddress >>> 2);
  }

  /** Decodes the unpacked state at an address in the kernel's memory. */
  stateAt(address: number): StateOf<T> {
    const state = this.words.subarray(
      address >>> 2,
      (address >>> 2) + this.#system.processCount + 1,
    );
    return {
      localStates: this.localStates.map((interner, processIndex) =>
        interner.valueOf(state[processIndex]!),
      ),
      shared: this.sharedStates.valueOf(state[this.#system.processCount]!),
    };
  }

  /** Returns a flag for each local state ID, which is 1 if that state satisfies `isFlagged`. */
  flagLocalStates(
    isFlagged: (processIndex: number, localState: T["localState"]) => boolean,
  ): Uint8Array {
    return Uint8Array.from(this.#processOf, (processIndex, id) =>
      processIndex >= 0 && isFlagged(processIndex, this.#internerOf(processIndex).valueOf(id))
        ? 1
        : 0,
    );
  }

  /**
   * Evaluates one query of the kernel. The operands are IDs, and the result is an ID, the address
   * of a record, or a bit set, depending on the query.
   */
  answerQuery(queryCode: number, a: number, b: number): number {
    switch (queryCode) {
      case layout.listTransitionsHostQueryCode:
        return this.#writeTransitionList(a);
      case layout.applyGuardHostQueryCode:
        return this.#applyGuard(a, b);
      case layout.receiveMessageHostQueryCode:
        return this.#writeReceiveOutcomes(a, this.#messages.valueOf(b >>> 8), b & 255);
      case layout.appendSignatureHostQueryCode:
      case layout.appendObservationHostQueryCode:
        return this.#tuples.extend(a, b);
      case layout.findRelabelingHostQueryCode:
        return this.#findRelabeling(this.#tuples.read(a, this.#signatures));
      case layout.relabelLocalStateHostQueryCode:
        return this.#relabelLocalState(a, this.#relabelings.valueOf(b));
      case layout.relabelSharedStateHostQueryCode: {
        const { applyShared } = this.#relabelings.valueOf(b);
        return applyShared === undefined
          ? a
          : this.sharedStates.idOf(applyShared(this.sharedStates.valueOf(a)));
      }
      case layout.checkInvariantsHostQueryCode:
        return this.#checkState(
          this.#tuples.read(a, this.#observations),
          this.#sharedObservations.valueOf(b),
        );
      default:
        throw new Error(`unknown kernel query ${queryCode}`);
    }
  }

  #writeLocalStateRecord(processIndex: number, id: number, localState: T["localState"]): void {
    const record = (layout.localStateRecordsAddress + id * layout.localStateRecordBytes) >>> 2;
    const { canonical, observe } = this.#system;
    if (canonical !== null) {
      const signature = this.#signatures.idOf(canonical.signature(processIndex, localState));
      this.words[record + layout.localStateSignatureOffset / 4] = signature;
    }
    if (this.#properties.length === 0) return;
    this.words[record + layout.localStateObservationOffset / 4] = this.#observations.idOf(
      observe(processIndex, localState),
    );
  }

  #writeSharedStateRecord(id: number, shared: T["shared"]): void {
    const record = (layout.sharedStateRecordsAddress + id * layout.sharedStateRecordBytes) >>> 2;
    const view = this.#system.view(shared);
    if (!(view >= 0 && view < 256))
      throw new Error(`the view of a shared state must be between 0 and 255, not ${view}`);
    this.words[record + layout.sharedStateViewOffset / 4] = view;
    const observation = this.#sharedObservations.idOf(this.#system.observeShared(shared));
    this.words[record + layout.sharedStateObservationOffset / 4] = observation;
  }

  /** Appends a record to the transition arena and returns its address. */
  #appendRecord(record: readonly number[]): number {
    const address = this.#arenaEnd;
    this.#arenaEnd += 4 * record.length;
    if (this.#arenaEnd > layout.transitionArenaEndAddress) throw new IdOverflowError("transitions");
    this.words.set(record, address >>> 2);
    return address;
  }

  /** Writes the transition list of a local state and returns its address. */
  #writeTransitionList(id: number): number {
    const processIndex = this.#processOf[id]!;
    const localState = this.#internerOf(processIndex).valueOf(id);
    const { transitions, ample, refused } = this.#system.transitions(processIndex, localState);
    const record: number[] = [transitions.length, 0, 0];
    let ampleOffset = 0;
    transitions.forEach((transition, position) => {
      if (position === ample) ampleOffset = 4 * record.length;
      const after =
        transition.localState === localState
          ? id
          : this.#internerOf(processIndex).idOf(transition.localState);
      const bytes =
        layout.transitionHeaderBytes + transition.messages.length * layout.messageRecordBytes;
      record.push(
        bytes,
        after,
        this.#sharedEffectIdOf(transition.sharedEffect),
        transition.edgeLabels,
        this.#checkTransition(id, after),
        0,
      );
      for (const { to, message } of transition.messages)
        record.push(to, this.#messages.idOf(message) << 8);
    });
    const address = this.#appendRecord(record);
    if (ampleOffset > 0)
      this.words[(address + layout.transitionListAmpleAddressOffset) >>> 2] = address + ampleOffset;
    this.words[
      (layout.localStateRecordsAddress +
        id * layout.localStateRecordBytes +
        layout.localStateTransitionListOffset) >>>
        2
    ] = address;
    this.#transitionLists.push({
      address,
      kinds: transitions.map(({ kind }) => kind),
      refused,
    });
    return address;
  }

  /**
   * Applies a shared effect. Returns `shared * 256 + edgeLabels`, or `~bound` if a bound is hit.
   */
  #applyGuard(sharedEffect: number, shared: number): number {
    const result = this.#system.guard(
      this.sharedStates.valueOf(shared),
      this.#sharedEffects.valueOf(sharedEffect),
    );
    if (result.refusedBy !== null) return ~this.#boundIndexOf(result.refusedBy);
    return (this.sharedStates.idOf(result.shared) << 8) | result.edgeLabels;
  }

  /** Writes the list of outcomes of receiving a message and returns its address. */
  #writeReceiveOutcomes(id: number, message: T["message"], view: number): number {
    const processIndex = this.#processOf[id]!;
    const localState = this.#internerOf(processIndex).valueOf(id);
    const { outcomes, refusedBy } = this.#system.receive(processIndex, localState, message, view);
    if (outcomes.length === 0) {
      if (refusedBy === null)
        throw new Error(
          "receive() must return an outcome or the name of the bound that was reached",
        );
      return this.#appendRecord([0, this.#boundIndexOf(refusedBy)]);
    }
    const record = [outcomes.length];
    for (const outcome of outcomes) {
      const after =
        outcome.localState === localState
          ? id
          : this.#internerOf(processIndex).idOf(outcome.localState);
      record.push(
        after,
        this.#sharedEffectIdOf(outcome.sharedEffect),
        this.#checkTransition(id, after),
      );
    }
    return this.#appendRecord(record);
  }

  #sharedEffectIdOf(sharedEffect: T["sharedEffect"] | null): number {
    return sharedEffect === null ? 0 : this.#sharedEffects.idOf(sharedEffect);
  }

  /** Returns the ID of a state's relabeling, or 0 if the state is canonical. */
  #findRelabeling(signatures: readonly string[]): number {
    const relabeling = this.#system.canonical?.relabeling(signatures) ?? null;
    if (relabeling === null) return 0;
    // The record of a relabeling contains the ID of its alternative, so intern the alternative
    // first.
    if (relabeling.alternative !== undefined) this.#relabelings.idOf(relabeling.alternative);
    return this.#relabelings.idOf(relabeling);
  }

  #writeRelabelingRecord(
    id: number,
    { boundHit, processIndexes, alternative }: StateRelabeling<T["localState"], T["shared"]>,
  ): void {
    if (id >= layout.maxRelabelingRecords) throw new IdOverflowError("transitions");
    const permutation = this.localStates.map(
      (_, processIndex) => processIndexes?.[processIndex] ?? processIndex,
    );
    const bound = boundHit === null ? 0 : this.#boundIndexOf(boundHit) + 1;
    const record = (layout.relabelingRecordsAddress + id * layout.relabelingRecordBytes) >>> 2;
    this.words.set([bound, ...permutation], record);
    if (alternative !== undefined)
      this.words[record + layout.relabelingAlternativeOffset / 4] =
        this.#relabelings.idOf(alternative);
  }

  #relabelLocalState(
    id: number,
    { apply, processIndexes }: StateRelabeling<T["localState"], T["shared"]>,
  ): number {
    const processIndex = this.#processOf[id]!;
    return this.#internerOf(processIndexes?.[processIndex] ?? processIndex).idOf(
      apply(processIndex, this.#internerOf(processIndex).valueOf(id)),
    );
  }

  /** Returns the bit set of properties that a state violates, and updates `relevant`. */
  #checkState(localStates: readonly T["observation"][], shared: T["sharedObservation"]): number {
    const state = { localStates, shared };
    this.#properties.forEach((property, index) => {
      if (property.relevant(state)) this.relevant[index] = this.relevant[index]! + 1;
    });
    return toBitSet(this.#properties, ({ checkState }) => (checkState?.(state) ?? null) !== null);
  }

  /** Returns the bit set of properties that a change of one local state violates. */
  #checkTransition(before: number, after: number): number {
    if (this.#properties.length === 0) return 0;
    const [from, to] = [this.#observationIdOf(before), this.#observationIdOf(after)];
    if (from === to) return 0;
    const [observedBefore, observedAfter] = [
      this.#observations.valueOf(from),
      this.#observations.valueOf(to),
    ];
    return toBitSet(
      this.#properties,
      ({ checkTransition }) => (checkTransition?.(observedBefore, observedAfter) ?? null) !== null,
    );
  }

  #observationIdOf(id: number): number {
    return this.words[
      (layout.localStateRecordsAddress +
        id * layout.localStateRecordBytes +
        layout.localStateObservationOffset) >>>
        2
    ]!;
  }

  /**
   * Undoes the counter increments of a batch of states whose expansion was aborted. This method
   * measures the increments by repeating the batch, which aborts at the same point again. It then
   * subtracts the increments of both attempts. This avoids saving all counters before every batch.
   */
  discountAbortedBatch(repeat: () => void): void {
    const before = this.readCounters();
    repeat();
    const after = this.readCounters();
    for (const group of ["actions", "boundHits"] as const) {
      for (const [name, count] of Object.entries(before[group]))
        increment(this.#corrections[group], name, 2 * count);
      for (const [name, count] of Object.entries(after[group]))
        increment(this.#corrections[group], name, -2 * count);
    }
  }

  /** Returns how often each kind of action was taken and each bound was hit. */
  readCounters(): SearchCounters {
    const { actionKinds, bounds } = this.#system;
    const counts = {
      actions: { ...createZeroCounters(actionKinds), ...this.#corrections.actions },
      boundHits: { ...createZeroCounters(bounds), ...this.#corrections.boundHits },
    };
    const words = this.words;
    bounds.forEach((name, bound) => {
      const low = (layout.boundHitCountersAddress >>> 2) + 2 * bound;
      increment(counts.boundHits, name, (words[low]! >>> 0) + words[low + 1]! * 2 ** 32);
    });
    for (const { address, kinds, refused } of this.#transitionLists) {
      const amount = words[(address + layout.transitionListExpansionCountOffset) >>> 2]!;
      for (const bound of refused) increment(counts.boundHits, bound, amount);
      let transition = (address + layout.transitionListHeaderBytes) >>> 2;
      for (const kind of kinds) {
        increment(
          counts.actions,
          kind,
          words[transition + layout.transitionEdgeCountOffset / 4]! >>> 0,
        );
        transition += words[transition]! >>> 2;
      }
    }
    return counts;
  }

  #internerOf(processIndex: number): Interner<T["localState"]> {
    const interner = this.localStates[processIndex];
    if (interner === undefined) throw new Error(`process ${processIndex} does not exist`);
    return interner;
  }

  #boundIndexOf(name: string): number {
    const bound = this.#system.bounds.indexOf(name);
    if (bound === -1) throw new Error(`the system does not declare the bound "${name}"`);
    return bound;
  }
}

interface SearchCounters {
  readonly actions: Record<string, number>;
  readonly boundHits: Record<string, number>;
}

const toBitSet = <Item>(items: readonly Item[], isSet: (item: Item) => boolean): number =>
  items.reduce((sum, item, index) => (isSet(item) ? sum | (1 << index) : sum), 0);

const createZeroCounters = (names: readonly string[]): Record<string, number> =>
  Object.fromEntries(names.map((name) => [name, 0]));

function increment(counts: Record<string, number>, name: string, amount: number): void {
  counts[name] = (counts[name] ?? 0) + amount;
}

/** Stores tuples of IDs, each as a prefix tuple and a last element. Tuple 0 is the empty tuple. */
class TupleTable {
  readonly #prefixes = [0];
  readonly #lastElements = [0];

  extend(prefix: number, last: number): number {
    this.#prefixes.push(prefix);
    return this.#lastElements.push(last) - 1;
  }

  read<Value>(tuple: number, values: Interner<Value>): Value[] {
    const elements: Value[] = [];
    for (let rest = tuple; rest !== 0; rest = this.#prefixes[rest]!) {
      elements.push(values.valueOf(this.#lastElements[rest]!));
    }
    return elements.reverse();
  }
}
