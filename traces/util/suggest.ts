/** Suggests corrections for a misspelled name. */

import { minBy } from "es-toolkit";
import leven from "leven";

/**
 * Returns up to three known names that are closest to `name` by edit distance. A known name is
 * never suggested if the distance exceeds half its length.
 */
export function suggestSimilarNames(name: string, known: readonly string[]): readonly string[] {
  const similar = known
    .map((candidate) => ({ candidate, distance: editDistance(name, candidate) }))
    .filter(({ candidate, distance }) => distance <= candidate.length / 2)
    .sort((a, b) => a.distance - b.distance);
  return similar
    .filter(({ distance }) => distance <= (similar[0]?.distance ?? 0) + 1)
    .slice(0, 3)
    .map(({ candidate }) => candidate);
}

/** Returns the known name that is closest to `name`, however far. A name that it contains is preferred. */
export const findNearestName = (name: string, known: readonly string[]): string | undefined =>
  minBy(
    known,
    (other) => editDistance(name, other) - (name.toLowerCase().includes(other) ? name.length : 0),
  );

const maxListedNames = 8;

/**
 * Formats the error message for an unknown name. The message suggests similar names if there are
 * any, and otherwise lists the first few known names.
 */
export function formatUnknownNameError(
  noun: string,
  name: string,
  items: readonly (string | { readonly name: string })[],
): string {
  const known = items.map((item) => (typeof item === "string" ? item : item.name));
  const similar = suggestSimilarNames(name, known);
  const first = known.slice(0, maxListedNames).join(", ");
  const end = known.length > maxListedNames ? ", …" : ".";
  const hint =
    similar.length > 0 ? `Did you mean ${similar.join(", ")}?` : `Known values: ${first}${end}`;
  return `unknown ${noun} "${name}". ${hint}`;
}

/** Returns the case-insensitive edit distance between the first 100 characters of two names. */
const editDistance = (a: string, b: string): number =>
  leven(a.slice(0, 100).toLowerCase(), b.slice(0, 100).toLowerCase());
