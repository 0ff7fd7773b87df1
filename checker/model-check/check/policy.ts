/**
 * Defines a task's _policy_: how much its results count toward the verdict (see verdict/roles.ts),
 * and when it is canceled. The suite gives each task one.
 *
 * For example, once a check has found a livelock, further random searches are pointless. But the
 * table of the main scenario is still completed, so that the user sees its other properties.
 */

import { hasSkippedPrerequisite, type TaskRequirements } from "#checker/verdict/decide-verdict.ts";
import { isAboutSafety, isError, isViolation } from "#checker/verdict/result.ts";
import type { TaskRole } from "#checker/verdict/roles.ts";
import { isViolated, type Finding } from "#checker/core/findings/finding.ts";
import { isRefutedBy } from "#checker/core/properties/implications.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import type { Result } from "./result.ts";

export interface Policy {
  readonly role: TaskRole;
  /**
   * Which violation, in this task or an earlier one, ends the task. A safety violation always does,
   * since an unsafe protocol may have infinitely many states. So does an error.
   */
  readonly endsAt: "anyViolation" | "unsafety";
  /**
   * The ID of an earlier search. If that one succeeds, this task is skipped. Such a task is called
   * a *fallback*.
   */
  readonly unlessProved?: string;
}

// prettier-ignore
export const policies = {
  /** What the user has asked for, or the table of rejoin. It is completed even after a livelock. */
  main:         { role: "required",     endsAt: "unsafety" },
  /** A further column of that table, such as the recovery time. */
  extra:        { role: "attempt",      endsAt: "unsafety" },
  /** The base's row of that table. */
  baseline:     { role: "baseline",     endsAt: "unsafety" },
  refuter:      { role: "refuter",      endsAt: "unsafety" },
  required:     { role: "required",     endsAt: "anyViolation" },
  prerequisite: { role: "prerequisite", endsAt: "anyViolation" },
  attempt:      { role: "attempt",      endsAt: "anyViolation" },
  advice:       { role: "advice",       endsAt: "anyViolation" },
  shortcut:     { role: "shortcut",     endsAt: "anyViolation" },
} as const satisfies Record<string, Policy>;

/** Tests whether the result of an earlier task makes a task pointless. */
export const isEndedBy = (policy: Policy, result: Result): boolean =>
  isError(result) || (isViolation(result) && endsAtViolationOf(result.property, policy));

/** Tests whether a finding of one of the task's own methods ends the task. */
export function isEndedByFinding(
  task: Policy & Pick<TaskRequirements, "skipped">,
  asked: readonly Property[],
  finding: Finding,
): boolean {
  const { name, kind } = finding.property;
  if (!isViolated(finding) || task.skipped.includes(name) || !endsAtViolationOf(name, task))
    return false;
  if (hasSkippedPrerequisite(task, finding.property)) return false;
  // The core also checks for a stable leader as a prerequisite. A violation of that ends the task
  // only if it refutes a property of the task.
  return (
    kind !== "progress" ||
    asked.some((each) => each === finding.property || isRefutedBy(each, finding))
  );
}

const endsAtViolationOf = (property: string, { endsAt }: Policy): boolean =>
  endsAt === "anyViolation" || isAboutSafety({ property });
