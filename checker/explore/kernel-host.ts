/**
 * The host side of the WebAssembly kernel. It interns local states, messages, shared effects,
 * shared states and observations as integers, and evaluates the system for the kernel, which caches
 * each result.
 */

import { Interner } from "./interner.ts";
import * as at from "./kernel/layout.ts";
import type { StateBitLayout } from "./packing.ts";
import type {
  InvariantProperty,
  StateRelabelling,
  TransitionSystem,
  GlobalState,
} from "./system.ts";

/** Thrown when there are more distinct values of a kind than the state layout has ids for. */
export class IdOverflowError extends Error {
  readonly of: "part" | "shared" | "rules";

  constructor(of: IdOverflowError["of"]) {
    super(`more ${of} than a search has room for`);
    this.of = of;
  }
}

/** Properties are stored as a bit set. */
const propertiesMax = 30;

interface Counted {
  /** The address of a local state's transitions. */
  readonly transitions: number;
  readonly taken: readonly string[];
  readonly refused: readonly string[];
}

export class WasmKernelHost<
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  SharedObservation,
> {
  /** No thread shares this memory. It is marked shared so that V8 does not count it as heap. */
  readonly memory = new WebAssembly.Memory({
    initial: at.pagesAtStart,
    maximum: 2 ** 16,
    shared: true,
  });
  /** A view of all regions but the visited set. It survives growth, because the memory is shared. */
  readonly words = new Int32Array(this.memory.buffer);
  /** One interner per process. They share one id space, starting at 1. */
  readonly localStates: readonly Interner<LocalState>[];
  readonly shareds: Interner<Shared>;
  /** Per property: how many distinct observations exercised it. */
  readonly relevant: number[];
  /** Ids that do not fit this layout cause an `IdOverflowError`. */
  layout: StateBitLayout;
  readonly #system: TransitionSystem<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  >;
  readonly #properties: readonly InvariantProperty<Observation, SharedObservation>[];
  readonly #slotOf: number[] = [-1];
  readonly #messages: Interner<Message>;
  readonly #demands: Interner<SharedEffect>;
  readonly #signatures = new Interner<string>((signature) => signature);
  readonly #seen = new Interner<Observation>((seen) => JSON.stringify(seen));
  readonly #sharedSeen = new Interner<SharedObservation>((seen) => JSON.stringify(seen));
  readonly #relabellings: Interner<StateRelabelling<LocalState, Shared>>;
  readonly #tuples = new TupleTable();
  /** Corrections for batches that were counted but discarded. */
  readonly #corrections: ActionCounts = { actions: {}, refusals: {} };
  readonly #counted: Counted[] = [];
  #rulesEnd = at.rulesAddress;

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
    layout: StateBitLayout,
  ) {
    if (system.processCount > at.maxProcesses)
      throw new Error(`more than ${at.maxProcesses} slots`);
    if (system.bounds.length > at.maxBounds) throw new Error("more bounds than can be counted");
    if (properties.length > propertiesMax) throw new Error("too many properties for one search");
    this.#system = system;
    this.#properties = properties;
    this.relevant = properties.map(() => 0);
    this.layout = layout;
    const numbered: (LocalState | undefined)[] = [undefined];
    this.localStates = Array.from({ length: system.processCount }, (_, processIndex) => {
      const onNew = (id: number, localState: LocalState): void => {
        if (id >= Math.min(2 ** this.layout.partBits, at.maxLocalStates))
          throw new IdOverflowError("part");
        this.#slotOf.push(processIndex);
        this.#describe(processIndex, id, localState);
      };
      return new Interner(system.compactLocalStateKey ?? system.localStateKey, onNew, numbered);
    });
    const onShared = (id: number, shared: Shared): void => {
      if (id >= Math.min(2 ** this.layout.sharedBits, at.maxSharedStates))
        throw new IdOverflowError("shared");
      this.#describeShared(id, shared);
    };
    this.shareds = new Interner(system.sharedKey, onShared, [undefined]);
    this.#messages = new Interner(system.messageKey);
    this.#demands = new Interner(system.sharedEffectKey, undefined, [undefined]);
    const onRelabelling = (id: number, relabelling: StateRelabelling<LocalState, Shared>): void =>
      this.#record(id, relabelling);
    this.#relabellings = new Interner(({ key }) => key, onRelabelling, [undefined]);
  }

  /** Writes a state's components where the kernel builds successors. */
  draft({ localStates, shared }: GlobalState<LocalState, Shared>): void {
    const numbers = localStates.map((localState, processIndex) =>
      this.#interner(processIndex).idOf(localState),
    );
    this.words.set([...numbers, this.shareds.idOf(shared)], at.draftAddress >>> 2);
  }

  /** Returns the state whose components the kernel has at `address`. */
  stateAt(address: number): GlobalState<LocalState, Shared> {
    const state = this.words.subarray(
      address >>> 2,
      (address >>> 2) + this.#system.processCount + 1,
    );
    return {
      localStates: this.localStates.map((interner, processIndex) =>
        interner.valueOf(state[processIndex] ?? 0),
      ),
      shared: this.shareds.valueOf(state[this.#system.processCount] ?? 0),
    };
  }

  /** Returns a flag for each local state id. */
  flagged(isFlagged: (processIndex: number, localState: LocalState) => boolean): Uint8Array {
    return Uint8Array.from(this.#slotOf, (processIndex, id) =>
      processIndex >= 0 && isFlagged(processIndex, this.#interner(processIndex).valueOf(id))
        ? 1
        : 0,
    );
  }

  answer(question: number, a: number, b: number): number {
    switch (question) {
      case at.queryTransitions:
        return this.#movesOf(a);
      case at.queryGuard:
        return this.#passed(a, b);
      case at.queryReceived:
        return this.#received(a, this.#messages.valueOf(b >>> 8), b & 255);
      case at.querySignature:
      case at.queryObservation:
        return this.#tuples.extend(a, b);
      case at.queryRelabelling:
        return this.#relabelling(this.#tuples.read(a, this.#signatures));
      case at.queryRelabelled:
        return this.#relabelled(a, this.#relabellings.valueOf(b));
      case at.queryRelabelledShared: {
        const { applyShared } = this.#relabellings.valueOf(b);
        return applyShared === undefined
          ? a
          : this.shareds.idOf(applyShared(this.shareds.valueOf(a)));
      }
      default:
        return this.#verdict(this.#tuples.read(a, this.#seen), this.#sharedSeen.valueOf(b));
    }
  }

  #describe(processIndex: number, id: number, localState: LocalState): void {
    const record = (at.localStatesAddress + id * at.localStateBytes) >>> 2;
    const { canonical, observe } = this.#system;
    if (canonical !== null) {
      const signature = this.#signatures.idOf(canonical.signature(processIndex, localState));
      this.words[record + at.localStateSignatureOffset / 4] = signature;
    }
    if (this.#properties.length === 0) return;
    this.words[record + at.localStateObservationOffset / 4] = this.#seen.idOf(
      observe(processIndex, localState),
    );
  }

  #describeShared(id: number, shared: Shared): void {
    const record = (at.sharedStatesAddress + id * at.sharedBytes) >>> 2;
    const view = this.#system.view(shared);
    if (!(view >= 0 && view < 256)) throw new Error(`a view must be 0 to 255, not ${view}`);
    this.words[record + at.sharedViewOffset / 4] = view;
    const seen = this.#sharedSeen.idOf(this.#system.observeShared(shared));
    this.words[record + at.sharedObservationOffset / 4] = seen;
  }

  /** Appends a record for the kernel; returns its address. */
  #write(record: readonly number[]): number {
    const address = this.#rulesEnd;
    this.#rulesEnd += 4 * record.length;
    if (this.#rulesEnd > at.rulesEnd) throw new IdOverflowError("rules");
    this.words.set(record, address >>> 2);
    return address;
  }

  #movesOf(id: number): number {
    const processIndex = this.#slotOf[id] ?? 0;
    const localState = this.#interner(processIndex).valueOf(id);
    const { transitions, ample, refused } = this.#system.transitions(processIndex, localState);
    const record: number[] = [transitions.length, 0, 0];
    let ampleAt = 0;
    transitions.forEach((transition, position) => {
      if (position === ample) ampleAt = 4 * record.length;
      const after =
        transition.localState === localState
          ? id
          : this.#interner(processIndex).idOf(transition.localState);
      const bytes = at.transitionSentOffset + transition.messages.length * at.sentBytes;
      record.push(
        bytes,
        after,
        this.#demandId(transition.sharedEffect),
        transition.edgeLabels,
        this.#violated(id, after),
        0,
      );
      for (const { to, message } of transition.messages)
        record.push(to, this.#messages.idOf(message) << 8);
    });
    const address = this.#write(record);
    if (ampleAt > 0) this.words[(address + at.transitionListAmpleOffset) >>> 2] = address + ampleAt;
    this.words[
      (at.localStatesAddress + id * at.localStateBytes + at.localStateTransitionsOffset) >>> 2
    ] = address;
    this.#counted.push({
      transitions: address,
      taken: transitions.map(({ kind }) => kind),
      refused,
    });
    return address;
  }

  /** Applies a guard. Returns `shared * 256 + edgeLabels`, or a negative code for a bound hit. */
  #passed(sharedEffect: number, shared: number): number {
    const passed = this.#system.guard(
      this.shareds.valueOf(shared),
      this.#demands.valueOf(sharedEffect),
    );
    if (passed.refusedBy !== null) return ~this.#boundOf(passed.refusedBy);
    return (this.shareds.idOf(passed.shared) << 8) | passed.edgeLabels;
  }

  #received(id: number, message: Message, view: number): number {
    const processIndex = this.#slotOf[id] ?? 0;
    const localState = this.#interner(processIndex).valueOf(id);
    const { outcomes, refusedBy } = this.#system.receive(processIndex, localState, message, view);
    if (outcomes.length === 0) {
      if (refusedBy === null)
        throw new Error("a message without outcome must name the bound that refused it");
      return this.#write([0, this.#boundOf(refusedBy)]);
    }
    const record = [outcomes.length];
    for (const outcome of outcomes) {
      const after =
        outcome.localState === localState
          ? id
          : this.#interner(processIndex).idOf(outcome.localState);
      record.push(after, this.#demandId(outcome.sharedEffect), this.#violated(id, after));
    }
    return this.#write(record);
  }

  #demandId(sharedEffect: SharedEffect | null): number {
    return sharedEffect === null ? 0 : this.#demands.idOf(sharedEffect);
  }

  /** Returns the id of a state's relabelling, or 0 if the state is canonical. */
  #relabelling(signatures: readonly string[]): number {
    const relabelling = this.#system.canonical?.relabelling(signatures) ?? null;
    if (relabelling === null) return 0;
    // The record of a relabelling refers to its alternative, which therefore needs its id first.
    if (relabelling.other !== undefined) this.#relabellings.idOf(relabelling.other);
    return this.#relabellings.idOf(relabelling);
  }

  #record(id: number, { hit, processIndexes, other }: StateRelabelling<LocalState, Shared>): void {
    if (id >= at.maxRelabellings) throw new IdOverflowError("rules");
    const places = this.localStates.map(
      (_, processIndex) => processIndexes?.[processIndex] ?? processIndex,
    );
    const bound = hit === null ? 0 : this.#boundOf(hit) + 1;
    const record = (at.relabellingsAddress + id * at.relabellingBytes) >>> 2;
    this.words.set([bound, ...places], record);
    if (other !== undefined)
      this.words[record + at.relabellingOtherOffset / 4] = this.#relabellings.idOf(other);
  }

  #relabelled(id: number, { apply, processIndexes }: StateRelabelling<LocalState, Shared>): number {
    const processIndex = this.#slotOf[id] ?? 0;
    return this.#interner(processIndexes?.[processIndex] ?? processIndex).idOf(
      apply(processIndex, this.#interner(processIndex).valueOf(id)),
    );
  }

  #verdict(localStates: readonly Observation[], shared: SharedObservation): number {
    const state = { localStates, shared };
    this.#properties.forEach((property, index) => {
      if (property.relevant(state)) this.relevant[index] = (this.relevant[index] ?? 0) + 1;
    });
    return bits(this.#properties, ({ checkState }) => (checkState?.(state) ?? null) !== null);
  }

  /** Returns the bit set of properties that a change of one local state violates. */
  #violated(before: number, after: number): number {
    if (this.#properties.length === 0) return 0;
    const [from, to] = [this.#seenOf(before), this.#seenOf(after)];
    if (from === to) return 0;
    const [seenBefore, seenAfter] = [this.#seen.valueOf(from), this.#seen.valueOf(to)];
    return bits(
      this.#properties,
      ({ checkTransition }) => (checkTransition?.(seenBefore, seenAfter) ?? null) !== null,
    );
  }

  #seenOf(id: number): number {
    return (
      this.words[
        (at.localStatesAddress + id * at.localStateBytes + at.localStateObservationOffset) >>> 2
      ] ?? 0
    );
  }

  /**
   * Removes an aborted batch from the counts. Its contribution is measured by repeating it, which aborts at the
   * same point, and both attempts are then subtracted. This avoids saving all counters before every batch.
   */
  discountAbortedBatch(repeat: () => void): void {
    const before = this.counts();
    repeat();
    const after = this.counts();
    for (const group of ["actions", "refusals"] as const) {
      for (const [name, count] of Object.entries(before[group]))
        add(this.#corrections[group], name, 2 * count);
      for (const [name, count] of Object.entries(after[group]))
        add(this.#corrections[group], name, -2 * count);
    }
  }

  /** Returns how often each kind of action and each bound occurred. */
  counts(): ActionCounts {
    const { actionKinds, bounds } = this.#system;
    const counts = {
      actions: { ...zeroes(actionKinds), ...this.#corrections.actions },
      refusals: { ...zeroes(bounds), ...this.#corrections.refusals },
    };
    const words = this.words;
    bounds.forEach((name, bound) => {
      const low = (at.refusalsAddress >>> 2) + 2 * bound;
      add(counts.refusals, name, ((words[low] ?? 0) >>> 0) + (words[low + 1] ?? 0) * 2 ** 32);
    });
    for (const { transitions, taken, refused } of this.#counted) {
      const times = words[(transitions + at.transitionListTimesOffset) >>> 2] ?? 0;
      for (const bound of refused) add(counts.refusals, bound, times);
      let transition = (transitions + at.transitionListFirstOffset) >>> 2;
      for (const kind of taken) {
        add(counts.actions, kind, (words[transition + at.transitionTimesOffset / 4] ?? 0) >>> 0);
        transition += (words[transition] ?? 0) >>> 2;
      }
    }
    return counts;
  }

  #interner(processIndex: number): Interner<LocalState> {
    const interner = this.localStates[processIndex];
    if (interner === undefined) throw new Error(`there is no slot ${processIndex}`);
    return interner;
  }

  #boundOf(name: string): number {
    const bound = this.#system.bounds.indexOf(name);
    if (bound === -1) throw new Error(`the system does not list its bound "${name}"`);
    return bound;
  }
}

export interface ActionCounts {
  readonly actions: Record<string, number>;
  readonly refusals: Record<string, number>;
}

const bits = <Item>(items: readonly Item[], isSet: (item: Item) => boolean): number =>
  items.reduce((sum, item, index) => (isSet(item) ? sum | (1 << index) : sum), 0);

const zeroes = (names: readonly string[]): Record<string, number> =>
  Object.fromEntries(names.map((name) => [name, 0]));

function add(counts: Record<string, number>, name: string, times: number): void {
  counts[name] = (counts[name] ?? 0) + times;
}

/** Tuples of ids, each stored as a shorter tuple and a last element. Tuple 0 is empty. */
class TupleTable {
  readonly #prefixes = [0];
  readonly #lasts = [0];

  extend(prefix: number, last: number): number {
    this.#prefixes.push(prefix);
    return this.#lasts.push(last) - 1;
  }

  read<Value>(tuple: number, values: Interner<Value>): Value[] {
    const elements: Value[] = [];
    for (let rest = tuple; rest !== 0; rest = this.#prefixes[rest] as number) {
      elements.push(values.valueOf(this.#lasts[rest] as number));
    }
    return elements.reverse();
  }
}
