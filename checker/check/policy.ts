/** Says how much depends on a task, and when it stops. suite.ts gives each task its policy. */

import {
  isSuspected,
  isViolated,
  listReasons,
  type Finding,
} from "#checker/core/findings/finding.ts";
import type { MethodRun } from "#checker/core/findings/method.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import { findPremise, isRefutedBy } from "#checker/core/properties/implications.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { isAboutSafety, isError, isViolation, type Result } from "./result.ts";

export interface Policy {
  /** If not, it may give up once it has reached its size, and the check can still pass. */
  readonly mustDecide: boolean;
  /** If not, its results are only shown, in `Row.besideBase`. */
  readonly affectsAnswer: boolean;
  /**
   * Which violation, in this task or an earlier one, ends it. One of safety always does, since an unsafe
   * protocol may have endless states. So does an error.
   */
  readonly endsAt: "anyViolation" | "unsafety";
  /** Doubts that would otherwise prevent a PASS. */
  readonly tolerates?: readonly Reason["kind"][];
  /** It searches only some of the executions that were asked about, so only a violation or a doubt counts. */
  readonly onlyRefutes?: true;
  /** Makes it a *fallback*, which is left out if the proof with this id succeeds. That must precede it. */
  readonly unlessProved?: string;
  /**
   * If an exhaustive search is too large, it gives up even if it must decide: "atOnce", or else "atLast", once
   * the slower methods have failed too.
   */
  readonly givesUpAtSize?: "atOnce" | "atLast";
  /** It takes the place of such a task for the same properties, and runs only if that has given up. */
  readonly ifTooLarge?: true;
  /** It is a proof that was not asked for, and runs only to subsume its fallbacks. Its results are dropped. */
  readonly onlySubsumes?: true;
}

// prettier-ignore
export const policies = {
  /** What the user has asked for, or the table of rejoin. It is completed even after a livelock. */
  main:     { mustDecide: true,  affectsAnswer: true,  endsAt: "unsafety" },
  /** A further column of that table, such as the recovery time. */
  extra:    { mustDecide: false, affectsAnswer: true,  endsAt: "unsafety" },
  /** The base's row of that table. */
  baseline: { mustDecide: false, affectsAnswer: false, endsAt: "unsafety" },
  /** A search of the suite that has to finish. */
  required: { mustDecide: true,  affectsAnswer: true,  endsAt: "anyViolation" },
  /** One that does not, such as a random search or a proof. */
  attempt:  { mustDecide: false, affectsAnswer: true,  endsAt: "anyViolation" },
  /** Advice about a change that has passed. */
  advice:   { mustDecide: false, affectsAnswer: false, endsAt: "anyViolation" },
} as const satisfies Record<string, Policy>;

/** Tests whether a task gives up after a run. If the run has raised a suspicion, a later method may confirm it. */
export function givesUpAfter(policy: Policy, { kind, findings }: MethodRun): boolean {
  if (policy.givesUpAtSize !== "atOnce" || kind !== "exhaustive") return false;
  if (findings.some(isSuspected)) return false;
  return findings.flatMap(listReasons).some(isTooLarge);
}

/** A long lag shows as too many states, or as too many appends in one channel. */
export const isTooLarge = (reason: Reason): boolean =>
  reason.kind === "capacity" || (reason.kind === "searchStopped" && reason.limit === "states");

/** Tests whether the result of an earlier task makes a task pointless. */
export const isEndedBy = (policy: Policy, result: Result): boolean =>
  isError(result) || (isViolation(result) && endsAtViolationOf(result.property, policy));

/** Tests whether a finding of one of its own methods does. */
export function isEndedByFinding(
  task: Policy & { readonly skipped: readonly string[] },
  asked: readonly Property[],
  finding: Finding,
): boolean {
  const { name, kind } = finding.property;
  if (!isViolated(finding) || task.skipped.includes(name) || !endsAtViolationOf(name, task))
    return false;
  if (hasSkippedPremise(task, finding.property)) return false;
  // The core also asks whether a leader lasts. That matters only if it refutes what the task asks.
  return (
    kind !== "progress" ||
    asked.some((each) => each === finding.property || isRefutedBy(each, finding))
  );
}

/** Tests whether a task has a property although `--skip` names its premise. skip-reasons.ts says when it does. */
export function hasSkippedPremise(
  { skipped }: { readonly skipped: readonly string[] },
  property: Property,
): boolean {
  const premise = findPremise(property);
  return premise !== undefined && skipped.includes(premise.name);
}

const endsAtViolationOf = (property: string, { endsAt }: Policy): boolean =>
  endsAt === "anyViolation" || isAboutSafety({ property });
