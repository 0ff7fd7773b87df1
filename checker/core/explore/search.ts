/**
 * Holds the data of one breadth-first search, which the loop in bfs.ts updates.
 *
 * States are identified by their number in `visited`. For each one we store only its parent, which is
 * enough to rebuild a shortest counterexample: follow the parents from the violating state back to an
 * initial one.
 */

import { CachedSystem } from "./cached-system.ts";
import { CachedCanonicalizer } from "./canonicalizer.ts";
import { ComponentTable } from "./components.ts";
import { StateGraphBuilder } from "./graph.ts";
import { InvariantChecker } from "./invariant-checker.ts";
import { IntegerList } from "./memory.ts";
import { RowTable } from "./row-table.ts";
import { StateClasses } from "./state-classes.ts";
import { noState, SuccessorBatch } from "./successor-batch.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type {
  GlobalState,
  InvariantProperty,
  StateObserver,
  TransitionSystem,
} from "#model/system/transition-system.ts";

/** The first violation of a property, with a shortest counterexample. */
export interface InvariantViolation<LocalState, Shared> {
  /** The length of a shortest counterexample. */
  readonly depth: number;
  /** Returns a shortest counterexample, starting with an initial state. */
  readonly path: () => readonly GlobalState<LocalState, Shared>[];
}

export interface BreadthFirstOptions<Observation, SharedObservation> {
  readonly properties: readonly InvariantProperty<Observation, SharedObservation>[];
  /** Whether to record the edges, which the graph analyses need. */
  readonly keepsGraph?: boolean;
}

/**
 * The tables of one search. If a batch runs out of memory, they still describe the states that were
 * expanded before it.
 */
export class Exploration<LocalState, Shared, Observation, SharedObservation> {
  /** The number of states whose successors have been visited. */
  expanded = 0;
  transitions = 0;
  /** The depth of the level that is being expanded. */
  depth = 0;
  readonly initial: readonly GlobalState<LocalState, Shared>[];
  readonly visited: RowTable;
  /** For each state, the state from which it was discovered, or `noState`. */
  readonly parents = new IntegerList();
  readonly graph: StateGraphBuilder | null;
  readonly violations: (InvariantViolation<LocalState, Shared> | null)[];
  readonly components: ComponentTable<LocalState, Shared>;
  readonly invariants: InvariantChecker<LocalState, Shared, Observation, SharedObservation>;
  readonly system: CachedSystem<LocalState, Shared>;
  readonly batch: SuccessorBatch<LocalState, Shared>;
  readonly #canonicalizer: CachedCanonicalizer<LocalState, Shared> | null;
  readonly #row: Int32Array;
  readonly #classify = memoizeByObject(
    (keyOf: (localState: LocalState) => string) =>
      new StateClasses(this.visited, this.components, keyOf),
  );

  constructor(
    system: TransitionSystem<LocalState, Shared> &
      StateObserver<LocalState, Shared, Observation, SharedObservation>,
    { properties, keepsGraph }: BreadthFirstOptions<Observation, SharedObservation>,
  ) {
    const components = new ComponentTable(system);
    this.initial = system.initial;
    this.visited = new RowTable(components.width);
    this.graph = keepsGraph ? new StateGraphBuilder() : null;
    this.violations = properties.map(() => null);
    this.components = components;
    this.invariants = new InvariantChecker(properties, system, components);
    this.system = new CachedSystem(system, components, (before, after) =>
      this.invariants.checkStep(before, after),
    );
    this.#canonicalizer =
      system.canonical &&
      new CachedCanonicalizer(system.canonical, components, this.system.boundHits);
    this.batch = new SuccessorBatch(this.system, this.#canonicalizer, components.processCount);
    this.#row = new Int32Array(components.width);
  }

  get states(): number {
    return this.parents.length;
  }

  /** How often the caches have had to run the code of the system or of a property. */
  get misses(): number {
    return this.system.misses + this.invariants.misses;
  }

  /** The size of the tables that are stored outside the JavaScript heap. */
  get bytes(): number {
    const { visited, parents, graph, invariants, system } = this;
    let bytes = 0;
    for (const table of [visited, parents, graph, invariants, system, this.#canonicalizer])
      bytes += table?.bytes ?? 0;
    return bytes;
  }

  /** Makes a step the counterexample of each property in the bit set that has none yet. */
  recordViolations(violated: number, source: number, target: number, depth: number): void {
    for (let property = 0; property < this.violations.length; property += 1) {
      if ((violated & (1 << property)) === 0 || this.violations[property] !== null) continue;
      const path = () => [...this.pathTo(source), this.stateAt(target)];
      this.violations[property] = { depth, path };
    }
  }

  stateAt(state: number): GlobalState<LocalState, Shared> {
    return this.components.decode(this.visited.read(state, this.#row));
  }

  /** Returns a shortest path from an initial state to `target`. It is empty for `noState`. */
  pathTo(target: number): readonly GlobalState<LocalState, Shared>[] {
    const path = [];
    for (let state = target; state !== noState; state = this.parents.get(state))
      path.push(this.stateAt(state));
    return path.reverse();
  }

  /** Returns a flag per state, which is 1 if at least one process satisfies `isFlagged`. */
  flagStates(isFlagged: (processIndex: number, localState: LocalState) => boolean): Uint8Array {
    const { components } = this;
    const componentFlags = new Uint8Array(components.count);
    for (let id = 0; id < components.count; id += 1) {
      if (components.isShared(id)) continue;
      if (isFlagged(components.positionOf(id), components.localStateOf(id))) componentFlags[id] = 1;
    }
    const flags = new Uint8Array(this.states);
    if (!componentFlags.includes(1)) return flags;
    for (let state = 0; state < flags.length; state += 1) {
      const row = this.visited.read(state, this.#row);
      for (let i = 0; i < row.length; i += 1) flags[state]! |= componentFlags[row[i]!]!;
    }
    return flags;
  }

  /** Flags the states that satisfy a predicate, which must read only what `keyOf` distinguishes. */
  flagStatesByKey(
    keyOf: (localState: LocalState) => string,
    isFlagged: (localStates: readonly LocalState[]) => boolean,
  ): Uint8Array {
    return this.#classify(keyOf).flag(this.states, isFlagged);
  }
}
