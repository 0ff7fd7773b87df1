/** Suggests corrections for a misspelled name. */

import leven from "leven";

/**
 * The known names nearest to an unknown one, for a helpful error. None if all differ in more than half of
 * their letters.
 */
export function suggestNames(name: string, known: readonly string[]): readonly string[] {
  const near = known
    .map((candidate) => ({ candidate, distance: distanceOf(name, candidate) }))
    .filter(({ candidate, distance }) => distance <= candidate.length / 2)
    .sort((a, b) => a.distance - b.distance);
  return near
    .filter(({ distance }) => distance <= (near[0]?.distance ?? 0) + 1)
    .slice(0, 3)
    .map(({ candidate }) => candidate);
}

const shownMost = 8;

/** Says that a name is unknown, and lists the nearest known ones, or else the first. */
export function formatUnknownName(noun: string, name: string, known: readonly string[]): string {
  const near = suggestNames(name, known);
  const first = known.slice(0, shownMost).join(", ");
  const end = known.length > shownMost ? ", …" : ".";
  const mend = near.length > 0 ? `Did you mean ${near.join(", ")}?` : `Known: ${first}${end}`;
  return `no ${noun} "${name}". ${mend}`;
}

/** Ignoring case. Only the beginnings of long names count. */
const distanceOf = (a: string, b: string): number =>
  leven(a.slice(0, 100).toLowerCase(), b.slice(0, 100).toLowerCase());
