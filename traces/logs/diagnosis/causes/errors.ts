/**
 * Detects errors that a server logs about itself: failed starts, crashes and rejected operations.
 */

import { formatLogTimeOfDay } from "../../history/analysis.ts";
import type { LogAnalysis } from "../../history/analysis.ts";
import type { FatalErrorKind } from "../../history/history.ts";
import { isIntervalOngoing } from "../../history/intervals.ts";
import { groupToMap } from "../../../util/group.ts";
import { createSafeAdvice } from "../advice.ts";
import type { ErrorInterpretation } from "../advice.ts";
import {
  defineCauseDetector,
  createDetectionFromLines,
  extendCauseDetectionUntilRecovery,
  findTimeMemberRegainedLeader,
  shortenErrorMessage,
} from "../cause.ts";
import type { CauseTextContext, CauseDetection } from "../cause.ts";
import { etcdErrorCatalog } from "../etcd-errors.ts";

export interface DetectedLoggedError extends CauseDetection {
  /** The message as logged, for display only. */
  readonly text: string;
  /** The interpretation of the error, or null if it is not in the product's error catalog. */
  readonly meaning: ErrorInterpretation | null;
}

function lookUpError(
  text: string,
  member: string,
  analysis: LogAnalysis,
): ErrorInterpretation | null {
  for (const [pattern, interpret] of etcdErrorCatalog) {
    const match = pattern.exec(text);
    if (match !== null) return interpret(analysis.formatNames([member]), match);
  }
  return null;
}

/**
 * Returns one detection for each failure of a member with an error of the given kind. All errors
 * logged before the member recovers count as one failure, and the first of them is reported as the
 * reason. Members that were removed afterward are omitted, because their errors no longer matter.
 */
export function detectLoggedErrors(
  kind: FatalErrorKind,
  analysis: LogAnalysis,
): DetectedLoggedError[] {
  const lines = [...analysis.serverEvents("failure"), ...analysis.serverEvents("panic")]
    .filter(({ line }) => line.event.errorKind === kind)
    .sort((a, b) => a.timeMs - b.timeMs);
  const byMember = groupToMap(
    lines,
    ({ member, line: { event } }) => (event.kind === "failure" ? event.member : null) ?? member.id,
  );
  return [...byMember].flatMap(([member, all]) => {
    if (wasRemovedAfter(member, all.at(-1)!.timeMs, analysis)) return [];
    const runs = groupToMap(all, ({ timeMs }) =>
      findTimeMemberRegainedLeader(member, timeMs, analysis),
    );
    return [...runs.values()].flatMap((run) => {
      const text = run[0]!.line.event.message;
      return createDetectionFromLines([member], run).map((found) =>
        extendCauseDetectionUntilRecovery(
          { ...found, text, meaning: lookUpError(text, member, analysis) },
          analysis,
        ),
      );
    });
  });
}

/**
 * Tests whether a member was removed from the cluster after the given time, and has not returned.
 */
export const wasRemovedAfter = (member: string, timeMs: number, { faults }: LogAnalysis): boolean =>
  faults.some(
    (fault) =>
      fault.member === member &&
      fault.state === "down" &&
      fault.reason === "removed" &&
      fault.startMs > timeMs &&
      isIntervalOngoing(fault),
  );

const crashLoop = defineCauseDetector({
  kind: "crashLoop",
  priority: "error",
  detect: (analysis) => detectLoggedErrors("crash", analysis),
  describe: ({ text }, { who }) => `${who} panicked: ${shortenErrorMessage(text)}.`,
  advise: (_, { who }) => [
    createSafeAdvice("upgrade", `Upgrade ${who} to the latest patch release of its version.`),
  ],
});

const errorTexts = {
  describe: ({ meaning, text }: DetectedLoggedError, { who }: CauseTextContext) =>
    meaning?.message ?? `${who} logged: ${shortenErrorMessage(text)}.`,
  advise: ({ meaning }: DetectedLoggedError) => [
    meaning === null
      ? createSafeAdvice(
          "seeOtherLogs",
          "Check the log lines around that error, and check the other members' logs.",
        )
      : createSafeAdvice(...meaning.advice),
  ],
};

const hasRecovered = (
  { members: [member], endMs, evidence }: DetectedLoggedError,
  analysis: LogAnalysis,
): boolean =>
  endMs !== Infinity &&
  endMs === findTimeMemberRegainedLeader(member!, evidence.at(-1)!.timeMs, analysis);

/**
 * Reports errors outside Raft, such as a port that is in use. There is no dedicated cause kind for
 * them.
 */
const fatalError = defineCauseDetector({
  kind: "unknown",
  priority: "error",
  detect: (analysis) => [
    ...detectLoggedErrors("stopped", analysis),
    ...detectLoggedErrors("exited", analysis).map((found) => ({
      ...found,
      certainty: "unknown" as const,
    })),
    // Do not report a failed join if the logs show connection errors, which already explain it.
    ...(analysis.faults.some(({ error }) => error != null)
      ? []
      : detectLoggedErrors("peersUnavailable", analysis)),
    ...detectLoggedErrors("changeRefused", analysis).map((found) => ({
      ...found,
      endMs: found.startMs,
      outages: [],
    })),
  ],
  describe(found, context) {
    const text = errorTexts.describe(found, context);
    if (!hasRecovered(found, context)) return text;
    const time = formatLogTimeOfDay(context, found.endMs);
    return `Resolved${time === null ? "" : ` at ${time}`}: ${text}`;
  },
  advise: (found, context) => (hasRecovered(found, context) ? [] : errorTexts.advise(found)),
});

/**
 * Reports an unclassified error. Healthy servers log errors too, so the error is reported only if
 * the logs show no election and no unreachable or paused member.
 */
const otherError = defineCauseDetector({
  kind: "unknown",
  priority: "error",
  detect(analysis): DetectedLoggedError[] {
    if (
      analysis.tenures.some(({ startMs }) => startMs !== -Infinity) ||
      analysis.faults.some(
        ({ error, state }) =>
          (error?.reason != null && error.reason !== "closed" && error.reason !== "reset") ||
          state === "partitioned" ||
          state === "paused",
      )
    )
      return [];
    const lines = analysis.serverEvents("unclassifiedError");
    const [known] = etcdErrorCatalog.flatMap(
      ([pattern]) => lines.findLast(({ line }) => pattern.test(line.event.message)) ?? [],
    );
    const event = known ?? lines.at(-1);
    if (event === undefined) return [];
    const text = event.line.event.message;
    const panics = analysis.serverEvents("panic");
    const isExit =
      panics.length > 0 && panics.every(({ line }) => line.event.errorKind === "exited");
    return createDetectionFromLines(
      [event.member.id],
      [event],
      known === undefined && !isExit ? "unknown" : "likely",
    ).map((found) => ({
      ...found,
      text,
      meaning: lookUpError(text, event.member.id, analysis),
      endMs: Infinity,
      severity: known !== undefined || isExit ? "fault" : "warning",
    }));
  },
  ...errorTexts,
});

export const errorCauseDetectors = [crashLoop, fatalError, otherError];
