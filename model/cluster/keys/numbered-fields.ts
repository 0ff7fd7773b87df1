/**
 * Finds and replaces the terms or log indexes in nodes, inputs, messages and events. Term normalization
 * uses this, for example to turn the terms 151 and 152 into 1 and 2 throughout a state.
 *
 * At run time a term is a number like any other, so only the name of its field identifies it. A new
 * field that holds a term or an index must be added to one of the two sets below.
 */

import { mapValues } from "es-toolkit";

import { copyWith } from "#model/raft/update.ts";

/** The fields that hold log indexes. */
export const logIndexFieldNames: ReadonlySet<string> = new Set([
  "applied",
  "commit",
  "firstIndex",
  "index",
  "inflights",
  "last",
  "lastIndex",
  "match",
  "messageIndex",
  "next",
  "offset",
  "pendingConfIndex",
  "pendingSnapshot",
  "rejectHint",
  "sentCommit",
]);

/** The fields of nodes and messages that hold terms. */
export const termFieldNames: ReadonlySet<string> = new Set(["term", "logTerm"]);

/**
 * Says whether a field of a module's custom state (`own`) holds terms or indexes, in a node or a
 * message. Its name declares that, as in `leaseTerm` or `matchIndexes`, so a state can be renumbered
 * without the module that made it.
 */
export function classifyOwnField(name: string): "term" | "index" | null {
  if (/(^t|T)erms?$/.test(name)) return "term";
  return /(^i|I)ndex(es)?$/.test(name) ? "index" : null;
}

/** Applies `map` to the terms and indexes in a module's `own`. Values such as 0 and -1 mean "none". */
export const mapOwnNumbers = <Own extends object>(
  own: Own,
  map: (n: number, kind: "term" | "index") => number,
): Own =>
  mapValues(own, (field: unknown, name) => {
    const kind = classifyOwnField(name);
    const visit = (n: unknown) => (kind && typeof n === "number" && n > 0 ? map(n, kind) : n);
    return Array.isArray(field) ? field.map(visit) : visit(field);
  }) as Own;

/** Lists the terms or the indexes in a module's `own`. */
export const listOwnNumbers = (own: object | undefined, kind: "term" | "index"): number[] =>
  own === undefined ? [] : listDistinctNumbersInFields({ own }, new Set([kind])).slice(1);

/** Returns a deep copy of `value` in which `map` is applied to the numbers in `fields`. */
export function mapNumericFields<T>(
  value: T,
  fields: ReadonlySet<string>,
  map: (n: number, field: string) => number,
): T {
  function visit(part: unknown, key: string): unknown {
    if (typeof part === "number") return fields.has(key) ? map(part, key) : part;
    if (typeof part !== "object" || part === null) return part;
    if (key === "own") return mapOwnNumbers(part, (n, kind) => visit(n, kind) as number);
    if (Array.isArray(part)) return part.map((item) => visit(item, key));
    const copy = copyWith(part) as Record<string, unknown>;
    for (const field in copy) {
      const old = copy[field];
      // In an event, `inflights` is a count rather than a list of indexes.
      const mayChange = typeof old === "number" ? field !== "inflights" : typeof old === "object";
      if (mayChange) copy[field] = visit(old, field);
    }
    return copy;
  }
  return visit(value, "") as T;
}

/** Returns 0 and the distinct numbers in `fields` of `value`, in ascending order. */
export function listDistinctNumbersInFields(value: unknown, fields: ReadonlySet<string>): number[] {
  const numbers = new Set([0]);
  mapNumericFields(value, fields, (n) => {
    numbers.add(n);
    return n;
  });
  return [...numbers].sort((a, b) => a - b);
}

/**
 * Returns a function that maps `from[i]` to `to[i]`. Any other number keeps its offset from the
 * nearest point in `from`.
 */
export function createOffsetPreservingRenumbering(
  from: readonly number[],
  to: readonly number[],
): (n: number) => number {
  return (n) => {
    let i = 0;
    while (i + 1 < from.length && from[i + 1]! - n < n - from[i]!) i++;
    return to[i]! + n - from[i]!;
  };
}
