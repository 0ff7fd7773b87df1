/**
 * Combines the runs of a check into one *conclusion* for each property.
 *
 * Several methods may examine the same property. For example, a random search finds nothing, and an
 * exhaustive search then shows that it holds. The conclusion has the best of those findings
 * (best-finding.ts), and what the verdict needs to know about the other runs.
 */

import { compact, uniqBy } from "es-toolkit";

import { mergeStopReasons, type StopReason } from "#checker/core/explore/limits.ts";
import { withPrerequisites } from "#checker/core/properties/implications.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { findBest, resolveFinding } from "./best-finding.ts";
import { isSuspected, isViolated, leaveUndecided, listReasons, type Finding } from "./finding.ts";
import type { MethodRun } from "./method.ts";
import { isSuspicion, type Reason } from "./reasons.ts";

export interface Conclusion {
  /** The most informative finding. */
  readonly finding: Finding;
  /** The run that made it, or undefined if no method has examined the property. */
  readonly run: MethodRun | undefined;
  /** Signs that the property or its prerequisite is violated, which no method has confirmed or cleared. */
  readonly suspicion: Reason | undefined;
  /** Why the check stopped before its methods had finished, or null if it did not. */
  readonly stopReason: StopReason | null;
}

/**
 * Returns a conclusion for each requested property, and then for any other invariant that may be
 * violated.
 */
export function drawConclusions(
  asked: readonly Property[],
  runs: readonly MethodRun[],
  hasEnded: boolean,
): Conclusion[] {
  const stopReason = hasEnded ? "ended" : mergeStopReasons(runs.map((run) => run.stopReason));
  const properties = uniqBy([...asked, ...listInvariantsAtRisk(runs)], ({ name }) => name);
  return properties.map((property) => {
    const resolved = resolveFinding(property, runs);
    return {
      finding: resolved?.finding ?? leaveUndecided(property, { kind: "notStarted" }),
      run: resolved?.run,
      suspicion: findSuspicion(property, runs),
      stopReason,
    };
  });
}

/** Lists the invariants that some run found violated or suspect, even if nobody asked about them. */
function listInvariantsAtRisk(runs: readonly MethodRun[]): Property[] {
  return runs
    .flatMap(({ findings }) => findings.map(({ property }) => findBest(property, runs)!))
    .filter((best) => best.property.kind !== "progress" && (isViolated(best) || isSuspected(best)))
    .map(({ property }) => property);
}

function findSuspicion(property: Property, runs: readonly MethodRun[]): Reason | undefined {
  const findings = compact(withPrerequisites([property]).map((each) => findBest(each, runs)));
  return findings.flatMap(listReasons).find(isSuspicion);
}
