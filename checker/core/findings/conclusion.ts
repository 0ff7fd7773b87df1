/** Sums up the runs of a check as one *conclusion* for each property. */

import { compact, uniqBy } from "es-toolkit";

import { mergeStopReasons, type StopReason } from "#checker/core/explore/limits.ts";
import { withPrerequisites } from "#checker/core/properties/implications.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { findBest, resolveFinding } from "./best-finding.ts";
import { isSuspected, isViolated, leaveUndecided, listReasons, type Finding } from "./finding.ts";
import type { MethodRun } from "./method.ts";
import { isSuspicion, type Reason } from "./reasons.ts";

export interface Conclusion {
  /** The finding that says most. */
  readonly finding: Finding;
  /** The run that made it, or undefined if no method has examined the property. */
  readonly run: MethodRun | undefined;
  /** Signs that the property or its premise is violated, which no method has confirmed or cleared. */
  readonly suspicion: Reason | undefined;
  /** Why the methods have not done all that they would have done, if so. */
  readonly stopReason: StopReason | null;
}

/** Concludes about the asked properties, in order, and then about any other invariant that is at risk. */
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
