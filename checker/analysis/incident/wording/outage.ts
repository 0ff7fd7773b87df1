/**
 * Summarizes an outage for the report's headline and its list of outages. For example: "no stable
 * leader for 13 s after mn-1 rejoined", or "c had no leader for at least 24 s, until its log ends".
 */

import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import {
  beganWithTimeout,
  findBeginning,
  measureOutage,
  type Length,
  type Outage,
} from "#checker/analysis/incident/explain/outage.ts";
import type { ExplainedOutage } from "#checker/analysis/incident/explain/outages.ts";
import type { OutageSummary } from "#checker/analysis/incident/schema.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatDuration, formatList } from "#traces/util/format.ts";
import { describeCause, describeEvidence } from "./cause.ts";
import { formatTime } from "./statement.ts";

/** The words for a length that was not measured, or whose lower bound is too small to say anything. */
export const unknownLength = "an unknown time";

/** @param lacksLines - Whether lines are missing. One of them may name a leader, so no length is given. */
export function summarizeOutage(
  outage: ExplainedOutage,
  logs: Logs,
  lacksLines: boolean,
): OutageSummary {
  const { trigger, cause, members, isClusterWide, isOngoing } = outage;
  const isMeasurable = !lacksLines && trigger.source.ms !== null;
  const measured = isMeasurable ? measureOutage(outage, logs) : null;
  const length = measured && {
    ...measured,
    ms: Math.round(measured.ms),
    text: describeLength(measured, outage),
  };

  let text = isClusterWide ? "no stable leader" : `${formatList(members.toSorted())} had no leader`;
  text += ` for ${length?.text ?? unknownLength}`;
  if (cause.kind === "disruption" && cause.rejoin) text += ` after ${cause.member} rejoined`;
  if (isOngoing && logs.history.reset === null)
    text += isClusterWide || members.length > 1 ? ", until the logs end" : ", until its log ends";

  return {
    text: toPlainLine(text),
    time: formatTime(findBeginning(outage, logs)),
    members: members.toSorted(),
    isClusterWide,
    isOngoing,
    length,
    evidence: describeEvidence(outage),
    cause: { kind: cause.kind, ...describeCause(outage) },
  };
}

/** Above this, `formatDuration` itself leaves out the fraction of a second. */
const maxFractionalMs = 20_000;

/**
 * Formats a length with no more precision than the timestamps have: "13 s", and not "13.0 s", if they
 * are in whole seconds.
 */
function describeLength({ ms, isExact }: Length, outage: Outage): string {
  if (!isExact) {
    if (ms >= outage.timeoutMs / 2) return `at least ${formatDuration(ms)}`;
    return beganWithTimeout(outage) ? "about an election timeout or more" : unknownLength;
  }

  const { resolutionMs } = outage.trigger.source.line.timestamp!;
  if (ms < resolutionMs / 2) return "a moment";
  const isInSeconds = resolutionMs >= 1000 && ms < maxFractionalMs;
  return isInSeconds ? `${Math.round(ms / 1000)} s` : formatDuration(ms);
}
