/**
 * Suggests corrections for a misspelled name, as in `unknown scenario "rejion". Did you mean rejoin?`
 *
 * Edit distance finds typos. But a new user may also guess another word, such as "nodes" for "members",
 * so we try a table of synonyms first.
 */

import { minBy } from "es-toolkit";
import leven from "leven";

import { UsageError } from "./usage-error.ts";

/**
 * Words that a new user may guess, each with the names of our fields, variants, scenarios or properties
 * for it.
 */
const synonyms: readonly (readonly [guess: RegExp, ...names: string[]])[] = [
  [/^(nodes?|servers|replicas|peers|size)$/, "cluster", "members"],
  [/^(election)?timeout$/, "electionTimeout", "electionTick"],
  [/^(heartbeat(interval|ms)?|tick(ms)?)$/, "heartbeatInterval", "tickMs"],
  [/^(faults|failures|crash(es)?|partitions|events|steps|actions|schedule)$/, "budgets"],
  [/^(latenc(y|ies)|rtts?|delays?)$/, "roundTrips"],
  [/^(raft|(raft)?paper|basic|vanilla)$/, "raft-basic"],
  [/^(reboot|restart|incident)$/, "restarts", "rejoin"],
  [/^(base|from)$/, "extends"],
  [/^(state|status|down|up)$/, "role", "condition"],
  [/^(overrides|rules|prevote)$/, "memberOverrides"],
  [/^(no)?livelock$/, "EventuallyStableLeader"],
  [/^(no)?splitbrain$/, "ElectionSafety", "partition"],
];

/** Returns the known names that differ from `name` only in case and punctuation, or else mean the same. */
function findSynonyms(name: string, known: readonly string[]): string[] {
  const normalize = (text: string) => text.toLowerCase().replaceAll(/[-_+ ]/g, "");
  const findSpellings = (word: string) =>
    known.filter((each) => normalize(each) === normalize(word));
  if (findSpellings(name).length > 0) return findSpellings(name);
  return synonyms.flatMap(([guess, ...names]) =>
    guess.test(normalize(name)) ? names.flatMap(findSpellings) : [],
  );
}

/**
 * Returns the synonyms of `name`, or else the three known names closest by edit distance. A name is
 * never suggested if the distance exceeds half its length.
 */
export function suggestSimilarNames(name: string, known: readonly string[]): readonly string[] {
  const meant = findSynonyms(name, known);
  if (meant.length > 0) return meant;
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

const maxListedNames = 12;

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

/** Returns the item with a name, or throws a `UsageError` that begins with `prefix` and suggests others. */
export function getByName<Item extends { readonly name: string }>(
  noun: string,
  name: string,
  items: readonly Item[],
  prefix = "",
): Item {
  const found = items.find((item) => item.name === name);
  if (found !== undefined) return found;
  throw new UsageError(prefix + formatUnknownNameError(noun, name, items));
}

/** Returns the case-insensitive edit distance between the first 100 characters of two names. */
const editDistance = (a: string, b: string): number =>
  leven(a.slice(0, 100).toLowerCase(), b.slice(0, 100).toLowerCase());
