/**
 * Replaces each state by the canonical representative of its equivalence class.
 *
 * For example, two states may differ only in that all terms are 10 higher, or that n2 and n3 are
 * swapped. The search should visit only one of them. The model chooses a _relabeling_ that maps a state
 * to its representative (see model/reductions/canonical.ts), from a short _signature_ of each member.
 * This file caches both that choice and its effect on each member's state.
 */

import { PairCache, ProjectionCache } from "./caches.ts";
import type { ComponentTable } from "./components.ts";
import type { Counter, NamedCounters } from "./counters.ts";
import { Interner } from "./interner.ts";
import type { StateCanonicalizer, StateRelabeling } from "#model/system/transition-system.ts";

/** A {@link StateRelabeling} in terms of IDs. */
export interface InternedRelabeling {
  readonly id: number;
  /** The new position of each component of a state. */
  readonly positions: readonly number[];
  /** The counter of the bound that this relabeling hits, if it loses information. */
  readonly boundHit: Counter | null;
  /** A further relabeling to apply, if the state has more than one canonical form. */
  readonly alternative: InternedRelabeling | null;
}

const noRelabeling = -1;

/** Applies a system's {@link StateCanonicalizer} to interned states, and caches its results. */
export class CachedCanonicalizer<LocalState, Shared> {
  readonly #relabelings = new Interner<StateRelabeling<LocalState, Shared>>(({ key }) => key);
  readonly #internedRelabelings: InternedRelabeling[] = [];
  readonly #choices: ProjectionCache;
  readonly #relabeledComponents = new PairCache((relabeling, component) =>
    this.#relabelComponent(this.#relabelings.valueOf(relabeling), component),
  );
  readonly #relabeledState: Int32Array;

  constructor(
    canonical: StateCanonicalizer<LocalState, Shared>,
    private readonly components: ComponentTable<LocalState, Shared>,
    private readonly boundHits: NamedCounters,
  ) {
    this.#relabeledState = new Int32Array(components.width);
    const signatures = new Interner<string>(String);
    const internSignature = (id: number): number =>
      signatures.idOf(
        components.isShared(id)
          ? (canonical.sharedSignature?.(components.sharedOf(id)) ?? "")
          : canonical.signature(components.positionOf(id), components.localStateOf(id)),
      );
    const width = canonical.sharedSignature ? components.width : components.processCount;
    this.#choices = new ProjectionCache(width, internSignature, (ids) => {
      const relabeling = canonical.relabeling(ids.map((id) => signatures.valueOf(id)));
      return relabeling === null ? noRelabeling : this.#intern(relabeling).id;
    });
  }

  get bytes(): number {
    return this.#choices.bytes + this.#relabeledComponents.bytes;
  }

  /** Returns the relabeling to the canonical form, or null if the state is canonical. */
  findRelabeling(state: Int32Array): InternedRelabeling | null {
    const id = this.#choices.get(state, 0);
    return id === noRelabeling ? null : this.#internedRelabelings[id]!;
  }

  /** Returns the relabeled state, in an array that the next call reuses. */
  relabel(state: Int32Array, { id, positions, boundHit }: InternedRelabeling): Int32Array {
    if (boundHit !== null) boundHit.count += 1;
    const relabeled = this.#relabeledState;
    for (let i = 0; i < positions.length; i += 1)
      relabeled[positions[i]!] = this.#relabeledComponents.get(id, state[i]!);
    return relabeled;
  }

  #intern(relabeling: StateRelabeling<LocalState, Shared>): InternedRelabeling {
    const { processIndexes, boundHit, alternative } = relabeling;
    const id = this.#relabelings.idOf(relabeling);
    return (this.#internedRelabelings[id] ??= {
      id,
      positions: Array.from({ length: this.components.width }, (_, i) => processIndexes?.[i] ?? i),
      boundHit: boundHit === null ? null : this.boundHits.counterOf(boundHit),
      alternative: alternative === undefined ? null : this.#intern(alternative),
    });
  }

  #relabelComponent(
    { apply, applyShared, processIndexes }: StateRelabeling<LocalState, Shared>,
    id: number,
  ): number {
    const components = this.components;
    if (components.isShared(id))
      return applyShared ? components.internShared(applyShared(components.sharedOf(id))) : id;
    const processIndex = components.positionOf(id);
    return components.internLocalState(
      processIndexes?.[processIndex] ?? processIndex,
      apply(processIndex, components.localStateOf(id)),
    );
  }
}
