/**
 * Gives each result its status (see `ResultStatus`), which says what a finding means for its check.
 *
 * A method's finding does not know that. Suppose that a search stops at 200,000 states with "unknown".
 * If the check tried it of its own accord, with that very limit, the status is "gaveUp" and the check
 * can pass. If the user asked for the property, or the search ran out of time, it is "undecided".
 */

import { isSuspected, listReasons, type Finding } from "#checker/core/findings/finding.ts";
import type { MethodRun } from "#checker/core/findings/method.ts";
import { allowsPass, type Reason } from "#checker/core/findings/reasons.ts";
import { findInvariant, findProperty } from "#checker/core/properties/properties.ts";
import { isSampledScope, stopsFaults } from "#checker/methods/scopes.ts";
import type { PropertyResult, ResultStatus, SkipReason } from "#checker/reports/check-schema.ts";
import { missesChange } from "./missed-change.ts";
import type { PlannedTask } from "./planned-task.ts";

/**
 * Returns the status of a task's final finding about a property. For a task that never came to the
 * property, see skip-reasons.ts.
 *
 * @param run - The run on which the finding rests.
 */
export function decideStatus(task: PlannedTask, finding: Finding, run: MethodRun): ResultStatus {
  switch (finding.verdict) {
    case "violated":
    case "estimated":
      return { kind: finding.verdict };
    case "holds":
      if (missesChange(task, finding, run)) return { kind: "missedChange", isRequired: false };
      return { kind: "holds" };
    case "vacuous":
      return { kind: "vacuous", excusedBy: chooseExcuse(task, finding.property.name) };
    case "unknown":
      return classifyUnknown(task, finding, run);
  }
}

/** Says what must be true of another task for the check to pass beside a vacuous result. */
function chooseExcuse({ role, scope }: PlannedTask, property: string) {
  // A module's own invariant goes into every added search, and only one of them need exercise it.
  const isBuiltIn = findProperty(property) !== null;
  if (!isBuiltIn && role === "added") return "sameProperty";

  // Few scenarios exercise every safety invariant. But if no execution on any network exercises one,
  // the variant never does what that invariant is about.
  const isSafety = findInvariant(property)?.kind === "safety";
  return isSafety && scope.kind !== "anyNetwork" ? "anyAnswer" : "nothing";
}

function classifyUnknown(task: PlannedTask, finding: Finding, run: MethodRun): ResultStatus {
  if (isSuspected(finding)) return { kind: "suspected" };

  const isRequired = !mayStayUndecided(task, finding, run);
  if (missesChange(task, finding, run) && !hasOtherReasonToReport(task, finding))
    return { kind: "missedChange", isRequired };
  if (isRequired) return { kind: "undecided" };

  // A simulation is a sample too, but it measures a time, and does not look for violations.
  if (run.kind === "exhaustive" || task.scope.kind === "latency") return { kind: "gaveUp" };
  return { kind: run.kind === "sample" ? "noneFound" : "notProved" };
}

/**
 * Tests whether a sample has a reason that the report must show, which "missedChange" would hide.
 * Code that never ran is added as a reason to every sample. The sample of safety shows it, so that of
 * recovery need not repeat it.
 */
function hasOtherReasonToReport(task: PlannedTask, finding: Finding): boolean {
  const isRepeated = ({ kind }: Reason): boolean =>
    stopsFaults(task) && (kind === "unchangedSteps" || kind === "unreachedCode");
  return listReasons(finding).some((reason) => !allowsPass(reason) && !isRepeated(reason));
}

/** Tests whether the plan lets a task give up on a property, and the task gave up as planned. */
function mayStayUndecided(task: PlannedTask, finding: Finding, run: MethodRun): boolean {
  return (
    task.optional.includes(finding.property.name) &&
    listReasons(finding).every((reason) => allowsPass(reason) || isRefusedChange(task, reason)) &&
    hasDoneItsShare(task, run)
  );
}

/**
 * A module may refuse a membership change. The scenario then requests it again and again, while no
 * time passes. If the check itself has planned that change, this is not the module's fault.
 */
function isRefusedChange({ role, setup }: PlannedTask, { kind }: Reason): boolean {
  return kind === "timelessCycle" && role === "added" && setup.scenario.steps !== undefined;
}

/** A task with a size of its own must reach it, or a busy machine could turn FAIL into PASS. */
function hasDoneItsShare({ scope, maxStates }: PlannedTask, run: MethodRun): boolean {
  const limitsReached = run.searches.flatMap(({ stopReason }) => stopReason ?? []);

  // The size of a sample, or of a trace that is repeated, is its number of steps.
  if (isSampledScope(scope) || scope.kind === "trace") return limitsReached.length === 0;

  // The limit on states must have been the task's own, and not a lower one of the user's.
  if (maxStates !== undefined)
    return !run.isCutShort && limitsReached.every((limit) => limit === "states");

  // Any other task gets as far as it can.
  return !limitsReached.includes("interrupted");
}

/** Tests whether a result leaves its property unknown, and the check can do without the answer. */
export function isOptional({
  verdict,
  status,
}: Pick<PropertyResult, "verdict" | "status">): boolean {
  if (verdict !== "unknown") return false;
  if ("isRequired" in status) return !status.isRequired;
  return status.kind === "noneFound" || status.kind === "notProved" || status.kind === "gaveUp";
}

/** Tests whether a property was not checked, for one of the given reasons. */
export const wasLeftOut = ({ status }: PropertyResult, ...causes: readonly SkipReason[]): boolean =>
  status.kind === "notChecked" && causes.includes(status.cause);
