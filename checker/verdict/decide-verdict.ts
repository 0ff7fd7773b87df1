/**
 * Decides the verdict of one property in one task: from the core's conclusion, or from the reason why the
 * task did not run to its end. decide.ts adds these verdicts up.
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

/** All that these rules know about a task. */
export interface TaskRequirements {
  readonly role: TaskRole;
  readonly properties: readonly string[];
  /** The properties of `--skip`. The task must not report them, even if it meets a violation. */
  readonly skipped: readonly string[];
  /** Doubts that would otherwise prevent a PASS. */
  readonly tolerates?: readonly Reason["kind"][];
}

/** A verdict, and what must come with it. "Holds" cannot have a reason for doubt. */
export type Decision = Readonly<
  | { verdict: "holds" | "estimated"; reason?: never; cause?: never }
  | { verdict: "violated"; reason: string; cause?: never; trace: Trace }
  | { verdict: "vacuous" | "none found"; reason: string; cause?: never }
  | { verdict: "unknown" | "not checked"; reason: string; cause?: ResultCause }
> & {
  /** For a violation: too few voters are running or connected, and `reason` has the numbers. */
  readonly lacksQuorum?: true;
  /** For "none found": every interleaving was searched, but none puts the property to its real test. */
  readonly isFullySearched?: true;
  /** For the cause "crash". */
  readonly stack?: string;
};

// What a task reports

/**
 * A panic counts in every task, even in one that searches for something else. But it is the right response to
 * some faults, such as a lost disk. So if the user has named properties without NoPanic, it is only mentioned.
 */
export function decideAboutPanics<Task extends TaskRequirements>(
  tasks: readonly Task[],
): readonly Task[] {
  const asked = tasks.filter(({ role }) => role !== "shortcut");
  if (asked.some(({ properties }) => properties.includes("NoPanic"))) return tasks;
  return tasks.map(toleratePanics);
}

export const toleratePanics = <Task extends TaskRequirements>(task: Task): Task => ({
  ...task,
  tolerates: [...(task.tolerates ?? []), "unrecordedPanic"],
});

/** Tests whether a conclusion becomes a result. It does unless it is skipped, or its suspicion is tolerated. */
export function isReported(task: TaskRequirements, { finding, suspicion }: Conclusion): boolean {
  if (task.skipped.includes(finding.property.name)) return false;
  return suspicion === undefined || !task.tolerates?.includes(suspicion.kind);
}

/**
 * Tests whether a property fails, or seems to, by the livelock that the user has left out with `--skip`. That is
 * so if a worst case is unbounded. A write that is lost under a leader that lasts has another cause.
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

/** Tests whether a task has a property although `--skip` names its premise. check/skip-reasons.ts says when it does. */
export function hasSkippedPrerequisite(
  { skipped }: Pick<TaskRequirements, "skipped">,
  property: Property,
): boolean {
  const premise = findPrerequisite(property);
  return premise !== undefined && skipped.includes(premise.name);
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
      // A design may have no transfers.
      if (finding.property.kind === "transfer" && !mustDecide(task.role))
        return { verdict: "not checked", reason: "the leader accepts no transfer" };
      const reason = vacuityDescriptions[finding.vacuity];
      // The suite also reads from a sole voter, whose reads can be stale without any other member's term.
      // Its search says nothing about reads after a change of leader, so it must not outrank one that does.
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

  // Only a limit on states is the same on every machine. Any other must not turn a FAIL into a PASS.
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

/** A module is valid, but the search cannot begin with it. */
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
   * - "skipped": `--skip` names it;
   * - "notPromised": the variant never claimed it there, as when its quorums need the member that fails;
   * - "evaded": the module rules out every cluster for this search, and must not pass by doing so;
   * - "undecidable": the question makes sense, but no method can answer it.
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
