/**
 * Shortens long member names, so that they leave room for the facts on a screen. For example:
 *
 *     ip-10-0-11-101.eu-central-1.compute.internal   becomes   ip-10-0-11-101
 *     etcd-prod-frankfurt-master-0                   becomes   frankfurt-master-0
 */

import { isEqual, uniq } from "es-toolkit";

/** Names up to this length, which include IDs and IPv4 addresses, are left as they are. */
const maxNameLength = 18;

const domain = /\.[a-z].*/i;
/** A final number is not a word, since it usually tells the members apart. */
const lastWord = /(?<=.)[-_.][a-z][^-_.]*$/i;
const firstOfThreeWords = /^[^-_.]+[-_.](?=.+[-_.].)/;

/** Returns distinct names in the same order, without their domains and the words that all share. */
export function shortenNames(names: readonly string[]): readonly string[] {
  return [domain, lastWord, firstOfThreeWords].reduce(removeRepeatedly, names);
}

/** Removes a part from the names for as long as some are too long, and all stay distinct. */
function removeRepeatedly(names: readonly string[], part: RegExp): readonly string[] {
  const findPart = (name: string) => part.exec(name)?.[0];
  const partsOfLongNames = uniq(names.filter(({ length }) => length > maxNameLength).map(findPart));
  const hasSuchPart = (name: string) => partsOfLongNames.includes(findPart(name));

  // A domain may differ between members. Any other part goes only if it says nothing about them.
  const isDomain = partsOfLongNames.some((text) => text?.startsWith("."));
  const isShared = partsOfLongNames.length === 1 && names.filter(hasSuchPart).length > 1;
  if (!isDomain && !isShared) return names;

  const shorter = names.map((name) => (hasSuchPart(name) ? name.replace(part, "") : name));
  const areDistinct = uniq(shorter).length === shorter.length;
  return areDistinct && !isEqual(shorter, names) ? removeRepeatedly(shorter, part) : names;
}
