import { ProjectionCache } from "./caches.ts";
import type { ComponentTable } from "./components.ts";
import { Interner } from "./interner.ts";
import { IntegerList } from "./memory.ts";
import type { RowTable } from "./row-table.ts";

/**
 * Evaluates a predicate on all states of a search, once for each class of states that it cannot tell
 * apart.
 *
 * For example, "has a leader with a quorum" ignores timers and messages. If `keyOf` ignores them too,
 * all states that differ only in those form one class. Each state is classified only once, although a
 * growing graph is analyzed repeatedly, and for several properties.
 */
export class StateClasses<LocalState, Shared> {
  /** The local states that stand for each class. */
  readonly #representatives: (readonly LocalState[])[] = [];
  readonly #classByState = new IntegerList();
  readonly #classes: ProjectionCache;

  constructor(
    private readonly visited: RowTable,
    private readonly components: ComponentTable<LocalState, Shared>,
    keyOf: (localState: LocalState) => string,
  ) {
    const byKey = new Interner(keyOf);
    this.#classes = new ProjectionCache(
      components.processCount,
      (id) => byKey.idOf(components.localStateOf(id)),
      (ids) => this.#representatives.push(ids.map((id) => byKey.valueOf(id))) - 1,
    );
  }

  /** Returns a flag for each of the first `states` states. The predicate is evaluated once for each class. */
  flag(states: number, isFlagged: (localStates: readonly LocalState[]) => boolean): Uint8Array {
    const classByState = this.#classByState;
    const row = new Int32Array(this.components.width);
    while (classByState.length < states)
      classByState.push(this.#classes.get(this.visited.read(classByState.length, row), 0));

    const flagByClass = Uint8Array.from(this.#representatives, (each) => Number(isFlagged(each)));
    const flags = new Uint8Array(states);
    for (let state = 0; state < states; state += 1)
      flags[state] = flagByClass[classByState.get(state)]!;
    return flags;
  }
}
