/**
 * Returns a number just above a large power of two, with which to test whether a user's code depends on the size
 * of terms or indexes.
 *
 * The power itself would not do. JavaScript's bitwise operators keep only the lowest 32 bits, so to a test such as
 * `term >> 8 !== 0`, the term 2^40 + 151 looks like 151. This number has bits set in each of its low bytes.
 */
export const createHugeNumber = (exponent: number): number => 2 ** exponent + 0xaaaa_aaaa;
