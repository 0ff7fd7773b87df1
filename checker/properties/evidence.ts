/** Defines what a method can find out about a property, and the verdict that follows from it. */

import type { Verdict } from "../../traces/format/documents.ts";

/** What a search or a proof found out about one property. */
export interface Evidence {
  /** Describes how a real execution violates the property, or is null if none was found. */
  readonly violation: string | null;
  /**
   * The reasons why a violation may have been missed, such as a limit that stopped the search. It
   * is empty only if every execution in the scope was covered.
   */
  readonly incompleteBecause: readonly string[];
  /** The reason why no execution that was covered exercises the property, or null if one does. */
  readonly vacuity: string | null;
  /** Whether the property asks for a statistic, and the sample for it was taken in full. */
  readonly isEstimate?: boolean;
}

/** The evidence of a method that covered every execution and found no violation. */
export const completeEvidence: Evidence = { violation: null, incompleteBecause: [], vacuity: null };

/** Derives a verdict from evidence. No other function decides or revises a verdict. */
export function deriveVerdict({
  violation,
  incompleteBecause,
  vacuity,
  isEstimate,
}: Evidence): Verdict {
  if (violation !== null) return "violated";
  if (incompleteBecause.length > 0) return isEstimate ? "estimated" : "unknown";
  return vacuity === null ? "holds" : "vacuous";
}
