/**
 * Decides the verdict of one property in one task: from the core's conclusion, or from the reason why the
 * task did not run to its end. This module is pure. decide-answer.ts adds these verdicts up.
 */

import { pick } from "es-toolkit";

import { isResourceLimit, type StopReason } from "#checker/core/explore/limits.ts";
import type { Conclusion } from "#checker/core/findings/conclusion.ts";
import { coversScope, isViolated, type Undecided } from "#checker/core/findings/finding.ts";
import type { MethodOutcome, MethodRun } from "#checker/core/findings/method.ts";
import {
  allowsPass,
  describeReason,
  stopDescriptions,
  vacuityDescriptions,
  type Reason,
} from "#checker/core/findings/reasons.ts";
import type { MethodKind } from "#checker/core/findings/search-statistics.ts";
import { findPremise, isRefutedBy } from "#checker/core/properties/implications.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { givesUpAfter, hasSkippedPremise, isTooLarge, type Policy } from "./policy.ts";
import { formatLocations, type Decision, type Statement } from "./result.ts";
import type { Task } from "./task.ts";

// What a task reports

/**
 * A panic counts in every task, even in one that searches for something else. But it is the right response to
 * some faults, such as a lost disk. So if the user has named properties without NoPanic, it is only mentioned.
 */
export function decideAboutPanics(tasks: readonly Task[]): readonly Task[] {
  const asked = tasks.filter(({ onlySubsumes }) => !onlySubsumes);
  if (asked.some(({ properties }) => properties.includes("NoPanic"))) return tasks;
  return tasks.map(toleratePanics);
}

export const toleratePanics = ({ tolerates = [], ...task }: Task): Task => ({
  ...task,
  tolerates: [...tolerates, "unrecordedPanic"],
});

/** Tests whether a conclusion becomes a result. It does unless it is skipped, or its suspicion is tolerated. */
export function isReported(task: Task, { finding, suspicion }: Conclusion): boolean {
  if (task.skipped.includes(finding.property.name)) return false;
  return suspicion === undefined || !task.tolerates?.includes(suspicion.kind);
}

/**
 * Tests whether a property fails, or seems to, by the livelock that the user has left out with `--skip`. That is
 * so if a worst case is unbounded. A write that is lost under a leader that lasts has another cause.
 */
export function failsBySkippedPremise(task: Task, { finding, suspicion }: Conclusion): boolean {
  const { property } = finding;
  if (!hasSkippedPremise(task, property)) return false;
  if (!isViolated(finding)) return suspicion !== undefined;
  return isRefutedBy(property, { property: findPremise(property)!, trace: finding.trace });
}

export const afterSkippedLivelock: Decision = {
  verdict: "not checked",
  reason: "the cluster may livelock, and --skip leaves that out",
  cause: "skipped",
};

/** One run of a method on a change (see coverage.ts). */
export interface MeasuredRun {
  readonly kind: MethodKind;
  readonly outcome: MethodOutcome;
  readonly unreached: readonly Statement[];
  /** Whether the change is a module, and has acted like its base in this run, apart from its log lines. */
  readonly missesChange: boolean;
  /** Whether a script has passed the module as an object, so that nothing is known about its statements. */
  readonly isObject: boolean;
}

export const unmeasuredObject =
  "a module that is passed as an object has no source, so its coverage cannot be measured; pass its path";

/**
 * Makes a proof fail if it has not run all of a module's code, or has never seen it make a difference. Its
 * abstraction may lack the very step that the module changes. Any other outcome is returned as it is.
 */
export function rejectPartialProof(run: MeasuredRun): MethodOutcome {
  const { kind, outcome } = run;
  const failure = describeCoverageGap(run);
  if (kind !== "proof" || failure === null || !outcome.findings.some(coversScope)) return outcome;

  const findings = outcome.findings.filter((finding) => !coversScope(finding));
  return { findings, searches: [{ states: 0, stopReason: null, failure, failureKind: "partial" }] };
}

function describeCoverageGap({ isObject, unreached, missesChange }: MeasuredRun): string | null {
  if (isObject) return unmeasuredObject;
  if (unreached.length > 0) return `it never ran the code at ${formatLocations(unreached)}`;
  return missesChange ? "the module acted like its base in all of its steps" : null;
}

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
 *     a smaller search takes its place            none found (see `givesUpAfter`)
 *     the search was blind to something           unknown (see `allowsPass`)
 *     the task must decide                        unknown
 *     otherwise                                   none found, or "not checked" after a failed proof
 */
export function decideVerdict(
  task: Task,
  { finding, run, suspicion, stopReason }: Conclusion,
): Decision {
  switch (finding.verdict) {
    case "violated":
      return { ...pick(finding, ["verdict", "trace", "lacksQuorum"]), reason: finding.violation };
    case "holds":
    case "estimated":
      return { verdict: finding.verdict };
    case "vacuous": {
      // A design may have no transfers.
      if (finding.property.kind === "transfer" && !task.mustDecide)
        return { verdict: "not checked", reason: "the leader accepts no transfer" };
      const reason = vacuityDescriptions[finding.vacuity];
      // The suite also reads from a sole voter, whose reads can be stale without any other member's term.
      // Its search says nothing about reads after a change of leader, so it must not outrank one that does.
      if (finding.vacuity === "noRelevantRead" && !task.mustDecide)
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
  if (givesUpAfter(task, run)) return afterGivingUp;
  return decideIncomplete(task, finding, run);
}

const afterGivingUp: Decision = {
  verdict: "none found",
  reason: "it is too large, so a shorter lag is searched",
};

/** Decides about a search that has done what it could, without covering its scope. */
function decideIncomplete(task: Task, { reasons }: Undecided, run: MethodRun): Decision {
  const gap = reasons.find((each) => !allowsPass(each) && !task.tolerates?.includes(each.kind));
  const reason = describeWithAdvice(gap ?? reasons[0], task);
  if (gap !== undefined) return { verdict: "unknown", reason };
  // Renumbering forgets the length of a long lag, so it cannot follow a leader that crosses it entry by entry.
  // Unlike a size, that ends no task early, because a later method may still decide.
  const isLagTooLong = reasons.some((each) => each.kind === "largeGap" || isTooLarge(each));
  if (task.givesUpAtSize && isLagTooLong) return afterGivingUp;
  if (task.mustDecide) {
    const cause = run.stopReason === "states" && { cause: run.stopReason };
    return { verdict: "unknown", reason, ...cause };
  }

  // A proof that fails has looked at no real execution, and a simulation looks for no violation.
  const hasSearched = run.kind !== "proof" && task.scope.kind !== "latency";
  return { verdict: hasSearched ? "none found" : "not checked", reason };
}

/** The capacity of a channel grows with the delay, so a fixed number could be lower than the one in effect. */
function describeWithAdvice(reason: Reason, { setup }: Task): string {
  // `--set capacity` cannot be combined with `--from`.
  if (reason.kind !== "capacity" || setup.variant.rollout !== undefined)
    return describeReason(reason);
  const { capacity } = setup.searchConfig.bounds;
  return `${describeReason(reason)}. To allow more than ${capacity}, use --set capacity=${4 * capacity}, which checks only one scenario`;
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

export function decideOmission({ mustDecide }: Policy, { kind, reason }: SkipReason): Decision {
  switch (kind) {
    case "skipped":
      return { verdict: "not checked", reason, cause: "skipped" };
    case "notPromised":
      return { verdict: "not checked", reason };
    case "evaded":
      return { verdict: "unknown", reason };
    case "undecidable":
      return { verdict: mustDecide ? "unknown" : "not checked", reason };
  }
}
