/**
 * Reports the invariants that a trace violates besides the property for which it was recorded.
 *
 * Suppose that a member panics on the way into a livelock. The judge then lists a counterexample to
 * NoPanic in the `alsoViolates` of the livelock's finding. If the check asks about NoPanic, we *promote*
 * that counterexample to the task's conclusion about NoPanic. Otherwise it stays a remark on the livelock.
 */

import { partition } from "es-toolkit";

import { claimViolation, isViolated, type Finding } from "#checker/core/findings/finding.ts";
import { findInvariant, findProperty } from "#checker/core/properties/properties.ts";
import type { Conclusion } from "./conclusions.ts";

/** Tests whether the check asks about the property with this name. */
type IsAsked = (property: string) => boolean;

/** A promoted violation replaces any conclusion about its property, except for another violation. */
export function promoteIncidentalViolations(
  conclusions: readonly Conclusion[],
  isAsked: IsAsked,
): Conclusion[] {
  const byProperty = new Map<string, Conclusion>();
  for (const { finding, run } of conclusions)
    byProperty.set(finding.property.name, { finding: removePromoted(finding, isAsked), run });

  for (const { finding, run } of conclusions) {
    for (const trace of finding.alsoViolates ?? []) {
      const name = trace.claim.property;
      if (isAsked(name) && !isViolated(byProperty.get(name)?.finding))
        byProperty.set(name, { finding: claimViolation(findProperty(name)!, trace), run });
    }
  }
  return [...byProperty.values()];
}

/** Returns a finding without the violations that get conclusions of their own. */
function removePromoted(finding: Finding, isAsked: IsAsked): Finding {
  const [promoted, remarks] = partition(finding.alsoViolates ?? [], ({ claim }) =>
    isAsked(claim.property),
  );

  if (isViolated(finding)) {
    // Once an invariant is violated, a list of further violated invariants tells the user nothing new.
    const isInvariant = findInvariant(finding.property.name) !== null;
    return { ...finding, alsoViolates: isInvariant ? [] : remarks };
  }

  // If the finding's own trace claims a promoted violation, only the new conclusion should show it.
  const { trace, ...withoutTrace } = finding;
  const isTracePromoted = promoted.some(({ claim }) => claim.property === trace?.claim.property);
  return { ...(isTracePromoted ? withoutTrace : finding), alsoViolates: remarks };
}
