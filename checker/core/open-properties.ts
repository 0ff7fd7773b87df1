/**
 * Decides what is left for the next method of a check.
 *
 * Suppose that a proof and then an exhaustive search are listed for two properties. If the proof shows
 * both, the search is skipped. If it shows only one, the other is still *open*, and the search gets it.
 */

import { union } from "es-toolkit";

import { findBest, findRun, isFinallyRefuted } from "./findings/best-finding.ts";
import { isSuspected, isViolated } from "./findings/finding.ts";
import type { Method, MethodRun, Problem } from "./findings/method.ts";
import { withPrerequisites } from "./properties/implications.ts";
import type { Property } from "./properties/properties.ts";

/**
 * Lists the properties that a method accepts, that still matter, and on which it could improve the
 * result.
 */
export function listOpenProperties(
  problem: Problem,
  method: Method,
  earlier: readonly MethodRun[],
): Property[] {
  const hasSuspicion = earlier.some(({ findings }) => findings.some(isSuspected));
  if (method.needsSuspicion && !hasSuspicion) return [];

  const proved = listProved(problem, earlier);
  return listNeeded(problem, earlier)
    .filter((property) => method.accepts(property) && canSayMore(method, property, earlier))
    .filter((property) => !method.isNeedless?.(property, problem.setup, proved));
}

/**
 * Lists the requested properties, and the prerequisites of those that are not refuted (see
 * implications.ts).
 */
function listNeeded({ properties, setup }: Problem, earlier: readonly MethodRun[]): Property[] {
  // Every prerequisite is a liveness property, which needs a notion of time. With unbounded clock skew
  // there is none.
  if (setup.searchConfig.network.skew === "async") return [...properties];

  const unrefuted = properties.filter((property) => !isViolated(findBest(property, earlier)));
  return union(properties, withPrerequisites(unrefuted));
}

/** Tests whether running `method` could improve on what the earlier runs have found about a property. */
function canSayMore(method: Method, property: Property, earlier: readonly MethodRun[]): boolean {
  const allFindings = earlier.flatMap(({ findings }) => findings);
  if (isFinallyRefuted(property, allFindings)) return false;

  const best = findBest(property, earlier);
  if (best === undefined) return true;
  // A limit is known to be exceeded. A search may still show by how much, but a proof cannot.
  if (isViolated(best)) return method.kind !== "proof";
  if (best.verdict !== "undecided") return false;

  // A method may be listed twice, first with a small state limit. If that run finished, a second would
  // only repeat it.
  const last = earlier.findLast(({ findings }) =>
    findings.some((each) => each.property === property),
  )!;
  return last.method !== method.name || last.stopReason !== null;
}

/** Lists the asked properties that no run has decided. */
export const listUndecided = ({ properties }: Problem, runs: readonly MethodRun[]): Property[] =>
  properties.filter((each) => (findBest(each, runs)?.verdict ?? "undecided") === "undecided");

/** Lists the properties that hold by a proof. */
export function listProved({ properties }: Problem, runs: readonly MethodRun[]): Property[] {
  return withPrerequisites(properties).filter((property) => {
    const best = findBest(property, runs);
    return best?.verdict === "holds" && findRun(best, runs).kind === "proof";
  });
}
