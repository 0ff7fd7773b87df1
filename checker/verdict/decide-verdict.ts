/**
 * Decides the verdict of one property in one task. The core only reports what a search has
 * established, and the same finding can mean different things. For example, a search that reaches
 * its limit on states gives "unknown" if the check depends on it, but "none found" if it was only
 * an extra attempt to find a bug.
 *
 * This file also has the verdicts for a task that was stopped early or could not run. decide.ts
 * then combines the verdicts of all tasks.
 */

import { pick } from "es-toolkit";

import { isResourceLimit, type StopReason } from "#checker/core/explore/limits.ts";
import type { Conclusion } from "#checker/core/findings/conclusion.ts";
import { isViolated, type Undecided } from "#checker/core/findings/finding.ts";
import type { MethodRun } from "#checker/core/findings/method.ts";
import {
  allowsPass,
  describeReason,
  stopDescriptions,
  vacuityDescriptions,
  type Reason,
} from "#checker/core/findings/reasons.ts";
import { findPrerequisite, isRefutedBy } from "#checker/core/properties/implications.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import type { Trace } from "#traces/format/documents.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import type { ResultCause } from "./result.ts";
import { mustDecide, type TaskRole } from "./roles.ts";

/** The parts of a task on which its verdicts depend. */
export interface TaskRequirements {
  readonly role: TaskRole;
  readonly properties: readonly string[];
  /** The properties of `--skip`. The task must not report them, even if it meets a violation. */
  readonly skipped: readonly string[];
  /**
   * The kinds of reason that would normally make the verdict "unknown", but that this task accepts.
   */
  readonly tolerates?: readonly Reason["kind"][];
}

/**
 * A verdict with its details. The type ensures that a violation has a trace, and that "holds" has
 * no caveat.
 */
export type Decision = Readonly<
  | { verdict: "holds" | "estimated"; reason?: never; cause?: never }
  | { verdict: "violated"; reason: string; cause?: never; trace: Trace }
  | { verdict: "vacuous" | "none found"; reason: string; cause?: never }
  | { verdict: "unknown" | "not checked"; reason: string; cause?: ResultCause }
> & {
  /** For a violation: too few voters are running or connected, and `reason` has the numbers. */
  readonly lacksQuorum?: true;
  /**
   * For "none found": every interleaving was searched, but none of them fully exercises the
   * property.
   */
  readonly isFullySearched?: true;
  /** For the cause "crash". */
  readonly stack?: string;
};

// What a task reports

/**
 * Lets all tasks tolerate panics if none of them checks NoPanic.
 *
 * A panic normally counts in every task, even in one that searches for something else. But it is
 * the right response to some faults, such as a lost disk. So if the user has named properties and
 * omitted NoPanic, a panic is only mentioned.
 */
export function decideAboutPanics<Task extends TaskRequirements>(
  tasks: readonly Task[],
): readonly Task[] {
  const requested = tasks.filter(({ role }) => role !== "shortcut");
  if (requested.some(({ properties }) => properties.includes("NoPanic"))) return tasks;
  return tasks.map(toleratePanics);
}

export const toleratePanics = <Task extends TaskRequirements>(task: Task): Task => ({
  ...task,
  tolerates: [...(task.tolerates ?? []), "unrecordedPanic"],
});

/**
 * Tests whether a conclusion becomes a result. It does not if its property is skipped, or if it is
 * an unconfirmed violation that the task tolerates.
 */
export function isReported(task: TaskRequirements, { finding, suspicion }: Conclusion): boolean {
  if (task.skipped.includes(finding.property.name)) return false;
  return suspicion === undefined || !task.tolerates?.includes(suspicion.kind);
}

/**
 * Tests whether a property fails, or is suspected to, only because of a livelock that the user has
 * excluded with `--skip`. For example, a livelock makes every worst case unbounded, and reporting
 * that would bring the skipped failure back. A write that is lost under a stable leader has a
 * different cause, and is still reported.
 */
export function failsBySkippedPrerequisite(
  task: TaskRequirements,
  { finding, suspicion }: Conclusion,
): boolean {
  const { property } = finding;
  if (!hasSkippedPrerequisite(task, property)) return false;
  if (!isViolated(finding)) return suspicion !== undefined;
  return isRefutedBy(property, { property: findPrerequisite(property)!, trace: finding.trace });
}

/**
 * Tests whether `--skip` names a property's prerequisite. check/skip-reasons.ts says when a task
 * checks the property anyway.
 */
export function hasSkippedPrerequisite(
  { skipped }: Pick<TaskRequirements, "skipped">,
  property: Property,
): boolean {
  const prerequisite = findPrerequisite(property);
  return prerequisite !== undefined && skipped.includes(prerequisite.name);
}

export const afterSkippedLivelock: Decision = {
  verdict: "not checked",
  reason: "the cluster may livelock, and --skip leaves that out",
  cause: "skipped",
};

// A task that has run

/**
 * Says what a conclusion means for a task. The core does not know how much depends on it.
 * "Undecided" becomes "none found" after a random search that has taken all of its steps, but
 * "unknown" after one that ran out of time. The first line that applies counts:
 *
 *     violated, holds, estimated or vacuous       the same, with two exceptions for "vacuous"
 *     a violation is suspected                    unknown
 *     another violation has ended the task        not checked
 *     time or memory has run out                  unknown
 *     the search was blind to something           unknown (see `allowsPass`)
 *     the task must decide                        unknown
 *     otherwise                                   none found, or "not checked" after a failed proof
 *
 * @param describe - Words the reason why a search was incomplete.
 */
export function decideVerdict(
  task: TaskRequirements,
  { finding, run, suspicion, stopReason }: Conclusion,
  describe = describeReason,
): Decision {
  switch (finding.verdict) {
    case "violated":
      return { ...pick(finding, ["verdict", "trace", "lacksQuorum"]), reason: finding.violation };
    case "holds":
    case "estimated":
      return { verdict: finding.verdict };
    case "vacuous": {
      // A design need not support leadership transfers.
      if (finding.property.kind === "transfer" && !mustDecide(task.role))
        return { verdict: "not checked", reason: "the leader accepts no transfer" };
      const reason = vacuityDescriptions[finding.vacuity];
      // The suite also reads from a single-voter cluster, whose reads can be stale without any
      // change of leader. That search says nothing about reads after a change of leader. So it gets
      // "none found", which does not outrank the verdict of a search that does.
      if (finding.vacuity === "noRelevantRead" && !mustDecide(task.role))
        return { verdict: "none found", reason, isFullySearched: true };
      // If no execution on any network exercises an invariant, the variant never does what that is about.
      const verdict = finding.vacuity === "onAnyNetwork" ? "unknown" : "vacuous";
      return { verdict, reason };
    }
    case "undecided":
      break;
  }

  if (suspicion !== undefined)
    return { verdict: "unknown", reason: describeReason(suspicion), cause: "suspicion" };
  if (stopReason === "ended") return afterEnd;

  // A limit on states gives the same result on every machine, but limits on time and memory do not.
  // A slow machine must not turn a FAIL into a PASS, so those always give "unknown".
  if (isResourceLimit(stopReason)) return afterLimit(stopReason);
  if (run === undefined) return { verdict: "unknown", reason: "no method can decide it here" };
  return decideIncomplete(task, finding, run, describe);
}

/** Decides about a search that has done what it could, without covering its scope. */
function decideIncomplete(
  task: TaskRequirements,
  { property, reasons }: Undecided,
  run: MethodRun,
  describe: typeof describeReason,
): Decision {
  const gap = reasons.find((each) => !allowsPass(each) && !task.tolerates?.includes(each.kind));
  const reason = describe(gap ?? reasons[0]);
  if (gap !== undefined) return { verdict: "unknown", reason };
  if (mustDecide(task.role)) {
    const cause = run.stopReason === "states" && { cause: run.stopReason };
    return { verdict: "unknown", reason, ...cause };
  }

  // A proof that fails has looked at no real execution, and a simulation looks for no violation.
  const hasSearched = run.kind !== "proof" && property.kind !== "recoveryTime";
  return { verdict: hasSearched ? "none found" : "not checked", reason };
}

// A task that did not run to its end

export const afterEnd: Decision = {
  verdict: "not checked",
  reason: "the check had already ended",
  cause: "ended",
};

export const afterLimit = (limit: StopReason): Decision => ({
  verdict: "unknown",
  reason: `the search ${stopDescriptions[limit]}`,
  cause: limit,
});

/** The decision for a valid module for which the search cannot build its initial state. */
export const afterRefusal = (reason: string): Decision => ({ verdict: "unknown", reason });

export const afterError = (reason: string): Decision => ({
  verdict: "unknown",
  reason,
  cause: "error",
});

export const afterCrash = (error: unknown): Decision => ({
  verdict: "unknown",
  reason: `a search failed with ${toPlainLine(String(error))}`,
  cause: "crash",
  stack: (error instanceof Error && error.stack) || String(error),
});

// A task that cannot run

/** Why a property cannot be checked in some search. */
export interface SkipReason {
  readonly reason: string;
  /**
   * - "skipped": `--skip` names the property.
   * - "notPromised": the variant does not guarantee it there, as when its quorums need the member
   *   that fails.
   * - "evaded": the module excludes every initial state of this search, and must not pass by doing
   *   so.
   * - "undecidable": the property applies, but no method can decide it.
   */
  readonly kind: "skipped" | "notPromised" | "evaded" | "undecidable";
}

export function decideOmission(role: TaskRole, { kind, reason }: SkipReason): Decision {
  switch (kind) {
    case "skipped":
      return { verdict: "not checked", reason, cause: "skipped" };
    case "notPromised":
      return { verdict: "not checked", reason };
    case "evaded":
      return { verdict: "unknown", reason };
    case "undecidable":
      return { verdict: mustDecide(role) ? "unknown" : "not checked", reason };
  }
}
