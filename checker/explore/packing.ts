/**
 * How a global state is packed into words of 64 bits: as many parts as fit into each word, and the shared
 * state in the rest of the last one.
 */

import * as at from "./kernel/layout.ts";

export interface StateBitLayout {
  readonly words: number;
  readonly partBits: number;
  readonly sharedShift: number;
  readonly sharedBits: number;
}

const maxIdsPerWord = 4;
export const maxIdBits = 22;

/** The fewest words in which numbers have at least so many bits; null: the kernel has no room for them. */
export function chooseStateBitLayout(
  processCount: number,
  partBits = 13,
  sharedBits = 10,
): StateBitLayout | null {
  for (let perWord = Math.min(processCount, maxIdsPerWord); perWord > 0; perWord -= 1) {
    const words = Math.ceil(processCount / perWord);
    const last = processCount - (words - 1) * perWord;
    const room = last === perWord ? 64 - sharedBits : 64;
    const bits = Math.floor(room / perWord);
    const left = Math.min(64 - last * bits, maxIdBits);
    if (words > at.wordsMax) return null;
    if (Math.min(bits, maxIdBits) < partBits || left < sharedBits) continue;
    return { words, partBits: bits, sharedShift: last * bits, sharedBits: left };
  }
  return null;
}
