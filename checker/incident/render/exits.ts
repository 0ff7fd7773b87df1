/**
 * Words how a member's process ended, and when it started again. For example:
 *
 *     cp1 exited with a fatal error at 04:43:55 ("walpb: crc mismatch"). It restarted at 04:43:59.
 */

import { uniqBy } from "es-toolkit";

import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import {
  isFailedAttempt,
  type MemberDowntime,
  type ProcessExitKind,
} from "#checker/incident/diagnosis/lifecycle.ts";
import { citeLine, formatAtTime } from "./quotes.ts";

/** The predicate of a sentence about a member that exits in the given way. */
export const exitPhrases: Readonly<Record<ProcessExitKind, string>> = {
  stopped: "was stopped",
  crashed: "exited with a fatal error",
  reportedByHost: "exited",
  rebooted: "went down with its host",
  removed: "was removed from the cluster",
  unlogged: "went down",
};

interface DowntimeStyle {
  /** False in a story, where the time stands beside the sentence. */
  readonly showsExitTime: boolean;
  /** Whether to quote the error of the exit, if it has one. */
  readonly mayQuote: boolean;
}

export function describeDowntime(
  downtime: MemberDowntime,
  { showsExitTime, mayQuote }: DowntimeStyle,
  logs: LogAnalysis,
): { message: string; quotesError?: true } {
  const { member, exit, endMs, restartLine } = downtime;
  const error = mayQuote ? readExitError(downtime, logs) : null;
  const when = describeWhen(downtime, showsExitTime, logs);
  const quote = error === null ? "" : ` ("${error}")`;
  const sentences = [`${logs.nameOf(member)} ${exitPhrases[exit]}${when}${quote}.`];
  if (restartLine !== null)
    sentences.push(`It restarted${restartLine.ms === null ? "" : formatAtTime(endMs, logs)}.`);

  const message = sentences.join(" ");
  return error === null ? { message } : { message, quotesError: true };
}

function describeWhen(downtime: MemberDowntime, showsExitTime: boolean, logs: LogAnalysis): string {
  // A peer's failed attempt to connect shows only that the exit lies before it.
  if (isFailedAttempt(downtime.exitLine))
    return showsExitTime ? formatExitTime(downtime, logs) : " by then";
  const isTimeKnown = downtime.earliestStartMs === downtime.startMs;
  return showsExitTime && isTimeKnown ? formatExitTime(downtime, logs) : "";
}

/** Formats when a member went down, as " at 10:00:00", " by 10:00:00" or " after 10:00:00". */
export function formatExitTime({ exitLine, startMs }: MemberDowntime, logs: LogAnalysis): string {
  if (isFailedAttempt(exitLine)) return formatAtTime(startMs, logs, "by");
  // An exit without a timestamp, such as a panic, is only known to follow the line before it.
  const hasBorrowedTime = exitLine?.ms === null && exitLine.timeMs === startMs;
  return formatAtTime(startMs, logs, hasBorrowedTime ? "after" : "at");
}

/** Returns the fatal error of an exit, or the host's report of it. It is null for any other exit. */
export function readExitError(
  { exit, exitLine }: MemberDowntime,
  logs: LogAnalysis,
): string | null {
  const hasError = exitLine !== null && (exit === "crashed" || exit === "reportedByHost");
  return hasError ? citeLine(exitLine, logs).message : null;
}

/**
 * Selects the first exit with each error, so that a crash loop does not repeat its error at every turn.
 *
 * @param quotedErrors - The errors that an earlier part of the report has quoted.
 */
export function selectExitsToQuote(
  exits: readonly MemberDowntime[],
  quotedErrors: readonly string[],
  logs: LogAnalysis,
): MemberDowntime[] {
  const withNewError = exits.filter((exit) => {
    const error = readExitError(exit, logs);
    return error !== null && !quotedErrors.includes(error);
  });
  return uniqBy(withNewError, (exit) => readExitError(exit, logs));
}
