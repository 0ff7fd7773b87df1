/**
 * Extracts the numeric constants from the source of a variant module. A module that compares a term
 * or a log index with a constant makes term normalization unsound, so the audit in
 * normalization-audit.ts repeats steps with these values to detect such comparisons.
 */

import { tokenizer, tokTypes } from "acorn";

/** The values that the audit assigns to terms, to indexes and to the distances between them. */
export interface TermAndIndexConstants {
  readonly terms: readonly number[];
  readonly indexes: readonly number[];
  /**
   * A common multiple of the constants, or null if the code does not use the `%` operator. If a
   * value is too small to test, the audit increases it by a multiple of `period`. This does not
   * change its remainder when it is divided by one of the constants.
   */
  readonly period: number | null;
}

const indexName = /applied|commit|hint|index|inflights|last|match|next|snapshot/i;

/**
 * The largest constant to try. The audit adds several constants, and the sum must be a safe
 * integer.
 */
const maxConstant = 2 ** 45;

/**
 * Returns n - 1, n and n + 1 for each integer constant n in JavaScript source code.
 *
 * @param values - Values that the module computed while it was being loaded. The integers among
 *   them are also treated as constants.
 */
export function findTermAndIndexConstants(
  source: string,
  values: readonly unknown[] = [],
): TermAndIndexConstants {
  const tokens = [...tokenizer(source, { ecmaVersion: "latest" })].map(({ type, start, end }) => ({
    type,
    text: source.slice(start, end),
  }));
  const literals = tokens
    .filter(({ type }) => type === tokTypes.num)
    .map(({ text }) => Number(text.replaceAll(/_|n$/g, "")));
  const takesRemainder = tokens.some(({ type, text }) => type === tokTypes.modulo || text === "%=");
  // Distances below 3 are never normalized, so smaller constants matter only as divisors.
  const minConstant = takesRemainder ? 2 : 3;
  const constants = [...new Set([...literals, ...values])].filter(
    (value): value is number =>
      Number.isInteger(value) && Number(value) >= minConstant && Number(value) <= maxConstant,
  );
  const withNeighbors = [...new Set(constants.flatMap((n) => [n, n - 1, n + 1]))];
  // A field can be named in a string too, as in `node["term"]`, so this looks at the whole text.
  return {
    terms: /term/i.test(source) ? withNeighbors : [],
    indexes: indexName.test(source) ? withNeighbors : [],
    period: takesRemainder ? multiplyWithinLimit(constants) : null,
  };
}

/**
 * Multiplies the factors, starting with the smallest, as long as the product does not exceed
 * `maxConstant`.
 */
export function multiplyWithinLimit(factors: readonly number[]): number {
  return factors
    .toSorted((a, b) => a - b)
    .reduce((product, factor) => (product * factor <= maxConstant ? product * factor : product), 1);
}
