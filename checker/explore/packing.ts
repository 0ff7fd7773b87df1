/**
 * Chooses how a global state is packed into 64-bit words. The IDs of the local states come first,
 * followed by the ID of the shared state.
 */

import * as layout from "./kernel/layout.ts";

/** The positions and widths of the IDs in a packed state. */
export interface StateBitLayout {
  /** The number of 64-bit words in a packed state. */
  readonly words: number;
  /** The width of each local state ID, in bits. */
  readonly localStateBits: number;
  /** The bit position of the shared state ID in the last word. */
  readonly sharedShift: number;
  readonly sharedBits: number;
}

const maxIdsPerWord = 4;
/** The widest ID of a local or shared state that can be requested from `chooseStateBitLayout`. */
export const maxInternedIdBits = 22;

/**
 * Returns the smallest layout with at least the given ID widths, or null if that needs more words
 * per state than the search kernel supports.
 */
export function chooseStateBitLayout(
  processCount: number,
  localStateBits = 13,
  sharedBits = 10,
): StateBitLayout | null {
  for (let idsPerWord = Math.min(processCount, maxIdsPerWord); idsPerWord > 0; idsPerWord -= 1) {
    const words = Math.ceil(processCount / idsPerWord);
    const idsInLastWord = processCount - (words - 1) * idsPerWord;
    const availableBits = idsInLastWord === idsPerWord ? 64 - sharedBits : 64;
    const bits = Math.floor(availableBits / idsPerWord);
    const remainingBits = Math.min(64 - idsInLastWord * bits, maxInternedIdBits);
    if (words > layout.maxWordsPerPackedState) return null;
    if (Math.min(bits, maxInternedIdBits) < localStateBits || remainingBits < sharedBits) continue;
    return {
      words,
      localStateBits: bits,
      sharedShift: idsInLastWord * bits,
      sharedBits: remainingBits,
    };
  }
  return null;
}
