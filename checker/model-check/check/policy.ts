/** Says how much depends on a task, and when it stops. The suite gives each task its policy. */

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
   * Which violation, in this task or an earlier one, ends it. One of safety always does, since an unsafe
   * protocol may have endless states. So does an error.
   */
  readonly endsAt: "anyViolation" | "unsafety";
  /** Makes it a *fallback*, which is left out if the search with this id succeeds. That must precede it. */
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

/** Tests whether a finding of one of its own methods does. */
export function isEndedByFinding(
  task: Policy & Pick<TaskRequirements, "skipped">,
  asked: readonly Property[],
  finding: Finding,
): boolean {
  const { name, kind } = finding.property;
  if (!isViolated(finding) || task.skipped.includes(name) || !endsAtViolationOf(name, task))
    return false;
  if (hasSkippedPrerequisite(task, finding.property)) return false;
  // The core also asks whether a leader lasts. That matters only if it refutes what the task asks.
  return (
    kind !== "progress" ||
    asked.some((each) => each === finding.property || isRefutedBy(each, finding))
  );
}

const endsAtViolationOf = (property: string, { endsAt }: Policy): boolean =>
  endsAt === "anyViolation" || isAboutSafety({ property });
