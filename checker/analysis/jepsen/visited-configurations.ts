/**
 * Remembers the configurations that a search has visited, so that it can skip those that offer nothing
 * new (rule 4 in configurations.ts). For example, suppose that we reached the value 3 without using any
 * timed-out write. Reaching 3 with the same pending operations, but with one such write used up, cannot
 * lead any further.
 */

import { mixHash } from "#checker/core/explore/row-table.ts";
import type { Configuration } from "./configurations.ts";
import type { ClientOperation } from "./schema.ts";

/** Stands for the visited configurations that differ only in their used operations. */
interface Entry {
  readonly pending: readonly ClientOperation[];
  readonly stateId: number;
  /** The ID of the state that the wildcard has read, or -1. */
  readonly wildcardId: number;
  /** The sets of used operations, of which none contains another. */
  usedSets: readonly bigint[];
  /** Another entry with the same hash. */
  readonly next: Entry | undefined;
}

export class VisitedConfigurations {
  readonly #entriesByHash = new Map<number, Entry>();
  readonly #stateIds = new Map<string, number>();

  /**
   * Adds a configuration, and returns false if rule 4 skips it.
   *
   * @param stateClass - Its state, or a text that stands for all states that are equivalent to it.
   */
  add({ rest: { pending }, used, atWildcard }: Configuration, stateClass: string): boolean {
    const stateId = this.#identify(stateClass);
    const wildcardId = atWildcard === null ? -1 : this.#identify(atWildcard.state);
    const hash = hashConfiguration(stateId, wildcardId, pending);

    const first = this.#entriesByHash.get(hash);
    for (let entry = first; entry !== undefined; entry = entry.next) {
      const hasSameStates = entry.stateId === stateId && entry.wildcardId === wildcardId;
      if (hasSameStates && areSame(entry.pending, pending)) return addUsedSet(entry, used);
    }
    const entry = { pending, stateId, wildcardId, usedSets: [used], next: first };
    this.#entriesByHash.set(hash, entry);
    return true;
  }

  #identify(state: string): number {
    const id = this.#stateIds.get(state) ?? this.#stateIds.size;
    if (id === this.#stateIds.size) this.#stateIds.set(state, id);
    return id;
  }
}

function hashConfiguration(
  stateId: number,
  wildcardId: number,
  pending: readonly ClientOperation[],
): number {
  let hash = mixHash(mixHash(1, stateId), wildcardId);
  for (const { invokedAt } of pending) hash = mixHash(hash, invokedAt);
  return hash;
}

const areSame = (a: readonly ClientOperation[], b: readonly ClientOperation[]): boolean =>
  a.length === b.length && a.every((operation, i) => operation === b[i]);

function addUsedSet(entry: Entry, used: bigint): boolean {
  if (entry.usedSets.some((other) => isSubset(other, used))) return false;
  entry.usedSets = [...entry.usedSets.filter((other) => !isSubset(used, other)), used];
  return true;
}

const isSubset = (part: bigint, whole: bigint): boolean =>
  part === whole || (part & whole) === part;
