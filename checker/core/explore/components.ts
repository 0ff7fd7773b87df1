import { memoize } from "es-toolkit";

import { Interner } from "./interner.ts";
import type { GlobalState, TransitionSystem } from "#model/system/transition-system.ts";

/**
 * Assigns IDs to the components of states, which are the local states and the shared state.
 *
 * The search represents a state as a row of these IDs: one per process, and then that of the shared
 * state. In a cluster of three, [4, 9, 12, 3] is one state, and a tick of the second member may lead to
 * [4, 15, 12, 3]. A system has far fewer components than states, so almost every call of one of its
 * functions can be served from a cache.
 */
export class ComponentTable<LocalState, Shared> {
  readonly processCount: number;
  /** The number of IDs in a state. */
  readonly width: number;
  /** The components by ID. All interners share this array, so their IDs are distinct. */
  readonly #values: (LocalState | Shared)[] = [];
  readonly #positions: number[] = [];
  readonly #localStates: readonly Interner<LocalState>[];
  readonly #sharedStates: Interner<Shared>;

  constructor({ initial, localStateKey, sharedKey }: TransitionSystem<LocalState, Shared>) {
    const createInterner = <Value>(keyOf: (value: Value) => string, position: number) =>
      new Interner(keyOf, () => this.#positions.push(position), this.#values as unknown as Value[]);
    this.#localStates = initial[0]!.localStates.map((_, i) => createInterner(localStateKey, i));
    this.processCount = this.#localStates.length;
    this.width = this.processCount + 1;
    this.#sharedStates = createInterner(sharedKey, this.processCount);
  }

  get count(): number {
    return this.#values.length;
  }

  internLocalState(processIndex: number, localState: LocalState): number {
    return this.#localStates[processIndex]!.idOf(localState);
  }

  internShared(shared: Shared): number {
    return this.#sharedStates.idOf(shared);
  }

  /** Returns the position of a component in a row. For a local state, it is the process index. */
  positionOf(id: number): number {
    return this.#positions[id]!;
  }

  isShared(id: number): boolean {
    return this.#positions[id] === this.processCount;
  }

  localStateOf(id: number): LocalState {
    return this.#values[id] as LocalState;
  }

  sharedOf(id: number): Shared {
    return this.#values[id] as Shared;
  }

  /** Returns a function that encodes states. It is fast if they share the objects of their components. */
  createEncoder(): (state: GlobalState<LocalState, Shared>) => number[] {
    const encoders = this.#localStates.map((interner) =>
      memoize((localState: LocalState) => interner.idOf(localState)),
    );
    const encodeShared = memoize((shared: Shared) => this.internShared(shared));
    return ({ localStates, shared }) => [
      ...localStates.map((localState, i) => encoders[i]!(localState)),
      encodeShared(shared),
    ];
  }

  decode(row: Int32Array): GlobalState<LocalState, Shared> {
    return {
      localStates: this.#localStates.map((_, i) => this.localStateOf(row[i]!)),
      shared: this.sharedOf(row[this.processCount]!),
    };
  }
}
