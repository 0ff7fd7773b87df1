/** Packs a global state into 64-bit words: the local states first, then the shared state. */

import * as at from "./kernel/layout.ts";

export interface StateBitLayout {
  readonly words: number;
  readonly partBits: number;
  readonly sharedShift: number;
  readonly sharedBits: number;
}

const maxIdsPerWord = 4;
export const maxInternedIdBits = 22;

/**
 * Returns the smallest layout with at least the given id widths, or null if none fits the kernel.
 */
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
    const left = Math.min(64 - last * bits, maxInternedIdBits);
    if (words > at.maxWords) return null;
    if (Math.min(bits, maxInternedIdBits) < partBits || left < sharedBits) continue;
    return { words, partBits: bits, sharedShift: last * bits, sharedBits: left };
  }
  return null;
}
