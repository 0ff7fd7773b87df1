/** Defines what a method can find out about a property, and the verdict that follows from it. */

import type {
  PropertyResult,
  RecoveryTimeEstimate,
  Trace,
  Verdict,
  ViolationCause,
} from "../../traces/format/documents.ts";
import type { Property } from "../properties/properties.ts";

/** What a search or a proof found out about one property. */
export interface Finding {
  readonly property: Property;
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
  /** The largest value of a worst-case metric. It is the exact worst case if the search was complete. */
  readonly largest?: number | "unbounded";
  /** A value that no execution exceeds, although none may attain it. */
  readonly upperBound?: number;
  /**
   * The largest values with at most 1, 2, … collisions, if timeouts are assumed to be fair. `largest`
   * then covers the executions with no collision.
   */
  readonly largestWithCollisions?: readonly number[];
  /** For an undecided invariant, the bound on campaigns within which the search was complete. */
  readonly searchedCampaigns?: number;
  readonly recovery?: RecoveryTimeEstimate;
  /** The counterexample, or an execution that attains `largest`. */
  readonly trace?: Trace;
  /**
   * A counterexample for each other invariant that the method's trace violates, the most harmful
   * first. Only the judge sets it.
   */
  readonly alsoViolates?: readonly Trace[];
  /** Marks a violation that a proof or a finite run suggests, and no counterexample has confirmed. */
  readonly suspected?: true;
  /** Marks a finding whose trace the judge has not confirmed. */
  readonly isWithdrawn?: true;
  /** Marks a path that a search with term normalization found, and that no execution follows. */
  readonly isSpurious?: true;
  /** The step on which a proof failed, in a few words. `incompleteBecause` says more. */
  readonly obstacle?: string;
  /** Whether the search has also shown that a leader lasts, which the property presupposes. */
  readonly includesPremise?: boolean;
  /** Why no leader becomes stable, if that is the violation. */
  readonly cause?: ViolationCause;
  /** For a violation from a generated start: that start in words. */
  readonly start?: string;
  /** What the variant's base does. No method sets it; see plan/base.ts. */
  readonly base?: NonNullable<PropertyResult["base"]>;
  /** Remarks that do not affect the verdict. */
  readonly notes?: readonly string[];
}

/** What a method has found if it covered every execution and met no violation. */
export const completeEvidence = { violation: null, incompleteBecause: [], vacuity: null } as const;

/** Derives the verdict of a finding. No other function decides or revises a verdict. */
export function deriveVerdict({
  violation,
  incompleteBecause,
  vacuity,
  isEstimate,
}: Pick<Finding, "violation" | "incompleteBecause" | "vacuity" | "isEstimate">): Verdict {
  if (violation !== null) return "violated";
  if (incompleteBecause.length > 0) return isEstimate ? "estimated" : "unknown";
  return vacuity === null ? "holds" : "vacuous";
}
