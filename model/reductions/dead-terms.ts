/**
 * Numbers the dead terms of a state, which only old log entries still have. renumbering.ts defines
 * "dead", and argues that this is sound.
 *
 * Dead terms are numbered 1, 2, 3 and so on. A term shares the number of the one before it if all its
 * entries come after that one's:
 *
 *     term 3 at 1 to 4,  term 8 at 5 to 9,  term 9 at 7 to 9   become   1, 1, 2
 *
 * Terms 3 and 8 are _merged_. Terms 8 and 9 stay apart, because two logs disagree about index 7.
 */

import { largeGap } from "./gaps.ts";
import { uniteExtents, type TermExtent } from "./term-index-signature.ts";

export interface DeadTermNumbering {
  readonly numbers: ReadonlyMap<number, number>;
  /** The number that follows those of the dead terms, and so belongs to the lowest live term. */
  readonly firstLive: number;
}

/** Numbers the terms of `extents`, which must all be dead. */
export function numberDeadTerms(extents: readonly TermExtent[]): DeadTermNumbering {
  const groups = groupMergeableTerms(extents, []);
  const numbers = new Map<number, number>();
  for (const [i, group] of groups.entries()) for (const term of group) numbers.set(term, i + 1);
  return { numbers, firstLive: groups.length + 1 };
}

/**
 * Numbers the dead terms for a module that may copy them, so that a merged term stays recognizable.
 *
 * A state has no room for a flag beside each term, so the number itself tells. Numbers are divided into
 * blocks. Those in blocks 0, 2, 4 and so on stand for exactly one term, and those in the odd blocks may
 * stand for several. The numbers still ascend: they skip to the next block wherever the kind changes.
 *
 * @param copyableIndexes - The indexes whose terms the module may copy. Those terms are not merged.
 */
export function numberCopyableDeadTerms(
  extents: readonly TermExtent[],
  copyableIndexes: readonly number[],
): DeadTermNumbering {
  const numbers = new Map<number, number>();
  let number = 0;
  for (const group of groupMergeableTerms(extents, copyableIndexes)) {
    const isMerged = group.length > 1 || group.some(isMergedTerm);
    number = findNextNumber(number, isMerged);
    for (const term of group) numbers.set(term, number);
  }
  return { numbers, firstLive: findNextNumber(number, false) };
}

/** The size of a block. It leaves room for the large gaps among the live terms, which share one block. */
export const termBlock = 64 * largeGap;

/** Tests whether a number of `numberCopyableDeadTerms` may stand for several terms. */
export const isMergedTerm = (term: number): boolean => Math.floor(term / termBlock) % 2 === 1;

function findNextNumber(previous: number, isMerged: boolean): number {
  const staysInBlock = isMerged === isMergedTerm(previous);
  return staysInBlock ? previous + 1 : previous + 1 + termBlock;
}

/** Groups the terms that can share a number, in ascending order. A term at a `pinned` index stays alone. */
function groupMergeableTerms(
  extents: readonly TermExtent[],
  pinned: readonly number[],
): number[][] {
  const groups: number[][] = [];
  /** A term can join the last group if its entries begin above this index. */
  let groupEnd = Infinity;
  for (const { term, first, last } of uniteExtents(extents)) {
    const isPinned = pinned.some((index) => first <= index && index <= last);
    if (!isPinned && first > groupEnd) groups.at(-1)!.push(term);
    else groups.push([term]);
    groupEnd = isPinned ? Infinity : last;
  }
  return groups;
}
