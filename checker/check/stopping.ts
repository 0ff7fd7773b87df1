/**
 * Says when a check stops early. A *failure* is a violation, or an error in a user's code.
 *
 * Any failure ends the suite. But the table of the scenario, and whatever the user has asked for, are
 * still filled in: a cluster that can livelock still has a recovery time. Only an error or a violation of
 * safety ends those tasks too, since an unsafe protocol may have endless states.
 */

import { isViolated, type Finding } from "#checker/core/findings/finding.ts";
import { isRefutedBy } from "#checker/core/properties/implications.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { isAboutSafety, isViolation, type Result } from "./result.ts";
import { policyOf } from "./search-kinds.ts";
import type { Task } from "./task.ts";
import { isBesideBase } from "./verdict.ts";

export const isFailure = (result: Result): boolean =>
  (isViolation(result) || result.cause === "error") && !isBesideBase(result);

/** Tests whether a failure makes a task pointless. */
export const isEndedBy = (task: Task, failure: Pick<Result, "property" | "cause">): boolean =>
  failure.cause === "error" || isAboutSafety(failure) || endsAtAnyFailure(task);

export const endsAtAnyFailure = ({ role, search }: Task): boolean =>
  role !== "asked" && !policyOf(search).outlastsViolation;

/** Applies the same rule within a task, to a finding of one of its methods. */
export function endsOwnTask(finding: Finding, task: Task, asked: readonly Property[]): boolean {
  const { name, kind } = finding.property;
  if (!isViolated(finding) || task.skipped.includes(name) || !isEndedBy(task, { property: name }))
    return false;
  // The core also asks whether a leader lasts. That matters only if it refutes what the task asks.
  return (
    kind !== "progress" ||
    asked.some((each) => each === finding.property || isRefutedBy(each, finding))
  );
}
