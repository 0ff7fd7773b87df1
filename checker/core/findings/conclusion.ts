/** Sums up the runs of a check as one *conclusion* for each property. A caller needs nothing else of them. */

import { compact, uniqBy } from "es-toolkit";

import { withPremises } from "#checker/core/properties/implications.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { findBest, resolveFinding } from "./best-finding.ts";
import { isSuspected, isViolated, leaveUnknown, listReasons, type Finding } from "./finding.ts";
import type { MethodRun } from "./method.ts";
import { isSuspicion, type Reason } from "./reasons.ts";

export interface Conclusion {
  /** The finding that says most. */
  readonly finding: Finding;
  /** The run that made it, or undefined if no method has examined the property. */
  readonly run: MethodRun | undefined;
  /** Signs that the property or its premise is violated, which no method has confirmed or cleared. */
  readonly suspicion: Reason | undefined;
  /** Whether a violation has ended the check. */
  readonly hasEnded: boolean;
  /** The limits that have stopped a search, in order, apart from sizes. They differ between machines. */
  readonly limits: readonly ("time" | "memory" | "interrupted")[];
  /** For `EventuallyStableLeader`, if the problem has `foldsStates`. */
  readonly picture: MethodRun["folded"];
}

/** Concludes about the asked properties, in order, and then about any other invariant that is at risk. */
export function drawConclusions(
  asked: readonly Property[],
  runs: readonly MethodRun[],
  hasEnded: boolean,
): Conclusion[] {
  const limits = runs
    .flatMap(({ searches }) => searches.map(({ stopReason }) => stopReason))
    .filter((limit) => limit !== null && limit !== "states" && limit !== "frontier");
  const picture = runs.findLast(({ folded }) => folded)?.folded;

  const properties = uniqBy([...asked, ...listInvariantsAtRisk(runs)], ({ name }) => name);
  return properties.map((property) => {
    const resolved = resolveFinding(property, runs);
    return {
      finding: resolved?.finding ?? leaveUnknown(property, { kind: "notStarted" }),
      run: resolved?.run,
      suspicion: findSuspicion(property, runs),
      hasEnded,
      limits,
      picture: property === eventuallyStableLeader ? picture : undefined,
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
  const findings = compact(withPremises([property]).map((each) => findBest(each, runs)));
  return findings.flatMap(listReasons).find(isSuspicion);
}
