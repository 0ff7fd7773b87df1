/**
 * Selects the causes with which both the screen and the report begin. What is still wrong at the end of
 * the logs comes before what began the outage. For example:
 *
 *     Cause  cp3 went down 4 times from 04:34:03 to 04:34:30, and logged no request to stop.
 *     Cause  How the outage began: The leader, cp3, went down.
 */

import { isEqual, isSubsetWith } from "es-toolkit";

import type { IncidentReport } from "#checker/reports/incident.ts";
import type { LoggedFailure, LoggedOutage, LogStatement } from "#traces/logs/findings.ts";

export function listCauses({ failures = [], outages, analyzed }: IncidentReport): LogStatement[] {
  if (analyzed === null) return [...failures];
  const outage = outages[analyzed]!;
  const otherFailures = failures.filter((failure) => !isPartOfCause(failure, outage));

  const sentences = [outage.cause.message, ...describeDisruption(outage)];
  if (otherFailures.length > 0) sentences.unshift("How the outage began:");
  return [...otherFailures, { ...outage.cause, message: sentences.join(" ") }];
}

/** A member that cannot start may also be the cause of the outage, which then cites the same lines. */
function isPartOfCause({ evidence }: LoggedFailure, { cause }: LoggedOutage): boolean {
  return cause.kind === "fatalError" && isSubsetWith(cause.evidence, evidence, isEqual);
}

/** Returns a sentence on the harm that a member with a higher term did, if it did so repeatedly. */
function describeDisruption({ cause, events, nextLeader }: LoggedOutage): string[] {
  if (cause.kind !== "higherTerm" || cause.members.length !== 1) return [];
  const [disruptor] = cause.members;
  const loops = events.filter(({ loop, member }) => loop !== undefined && member === disruptor);
  if (loops.length === 0) return [];

  // A loop of timer resets consists of elections that the member lost.
  const keptLosing = loops.some(({ rules }) => rules.includes("timerReset"));
  return keptLosing && disruptor !== nextLeader
    ? ["It could not win an election, but kept the others from leading."]
    : ["It kept the others from leading."];
}
