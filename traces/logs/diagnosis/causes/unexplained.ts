/**
 * Provides fallback findings for symptoms without a known cause. When findings are ranked, the
 * fallback for an outage is dropped if another finding explains that outage.
 */

import { findLogEventAtOrAfter } from "../../history/analysis.ts";
import type { LogAnalysis } from "../../history/analysis.ts";
import type { HistoryEvent } from "../../history/causal-order.ts";
import { isIntervalOngoing, intervalsOverlap } from "../../history/intervals.ts";
import { unnamedLeaderId } from "../../history/leadership.ts";
import { listEventsLoggedBy } from "../../history/observations.ts";
import { createSafeAdvice } from "../advice.ts";
import {
  defineCauseDetector,
  createDetectionFromLines,
  createCauseDetectionForOutage,
} from "../cause.ts";

const readMoreLogs = createSafeAdvice(
  "seeOtherLogs",
  "Check the other members' logs, and the earlier and later lines of these logs, before you change anything.",
);

const unexplainedOutage = defineCauseDetector({
  kind: "unknown",
  priority: "unexplained",
  detect: (analysis) =>
    analysis.outages.flatMap((outage) =>
      createCauseDetectionForOutage(
        outage,
        [],
        [findLogEventAtOrAfter(analysis, outage.startMs)],
        "unknown",
      ).map((found) => ({
        ...found,
        outage,
        // A short period without a leader at the start of the logs may be only the end of a normal
        // election, so it is reported as a warning.
        severity:
          outage.previous === null && outage.endMs - outage.startMs <= analysis.electionMs
            ? ("warning" as const)
            : ("fault" as const),
      })),
    ),
  describe: ({ outage: { previous } }, { formatNames }) =>
    previous === null
      ? "These logs do not show why the cluster had no leader."
      : `These logs do not show why the leader${previous.leader === unnamedLeaderId ? "" : ` ${formatNames([previous.leader])}`} was lost.`,
  advise: (found, { history }) => [
    readMoreLogs,
    isIntervalOngoing(found) &&
      history.clusterSize !== 1 &&
      createSafeAdvice("fixNetwork", "Check the network between the members."),
  ],
});

/**
 * The maximum delay between a fault and a request failure that it causes. etcd times out a request
 * after five seconds plus two election timeouts.
 */
const requestTimeoutMs = 10_000;

/** Returns the lines that are not close in time to any outage, fault or process start. */
function dropExplained(
  lines: readonly HistoryEvent[],
  { outages, faults, leaderless }: LogAnalysis,
): HistoryEvent[] {
  const known = [...outages, ...faults, ...leaderless.filter(({ isStart }) => isStart)];
  return lines.filter(
    ({ timeMs }) =>
      !known.some((interval) =>
        intervalsOverlap(interval, { startMs: timeMs, endMs: timeMs }, requestTimeoutMs),
      ),
  );
}

const unexplainedCampaigns = defineCauseDetector({
  kind: "unknown",
  priority: "unexplained",
  detect(analysis) {
    const events = analysis.electionEvents.filter(
      (event) =>
        event.kind === "campaign" ||
        event.kind === "preCampaign" ||
        ("candidate" in event &&
          (listEventsLoggedBy(analysis, event.candidate)[0]?.timeMs ?? Infinity) > event.timeMs),
    );
    const isCovered = (timeMs: number): boolean =>
      [...analysis.outages, ...analysis.faults].some((interval) =>
        intervalsOverlap(interval, { startMs: timeMs, endMs: timeMs }, 3 * analysis.electionMs),
      );
    const lines = [
      ...events.map(({ event }) => event),
      ...(analysis.outages.length > 0 ? [] : analysis.raftEvents("lowerTerm")),
    ];
    return createDetectionFromLines(
      [],
      lines.filter(({ timeMs }) => !isCovered(timeMs)),
      "unknown",
    );
  },
  describe: () => "A member started an election. These logs do not show why.",
  advise: () => [readMoreLogs],
});

const failedSnapshots = defineCauseDetector({
  kind: "unknown",
  priority: "unexplained",
  detect: (analysis) =>
    createDetectionFromLines(
      [],
      dropExplained(analysis.raftEvents("snapshotFailed"), analysis),
      "unknown",
    ),
  describe: () => "The leader failed to send a snapshot to a follower. These logs do not show why.",
  advise: () => [readMoreLogs],
});

const failedRequests = defineCauseDetector({
  kind: "unknown",
  priority: "unexplained",
  detect: (analysis) =>
    createDetectionFromLines(
      [],
      dropExplained(
        [...analysis.serverEvents("requestFailed"), ...analysis.serverEvents("transferFailed")],
        analysis,
      ),
      "unknown",
    ),
  describe: () => "Requests failed or timed out. These logs do not show why.",
  advise: (_, { serverEvents }) => [
    serverEvents("applySlow").some(({ line }) => line.event.isOwn) &&
      createSafeAdvice(
        "lessLoad",
        "Check disk, CPU and memory usage, because writes are slow to apply.",
      ),
    readMoreLogs,
  ],
});

const noFault = defineCauseDetector({
  detect: ({ history, order, leader }) => [
    {
      members: [],
      evidence: [],
      startMs: 0,
      endMs: 0,
      severity: "routine",
      certainty: leader.state === "leads" ? "likely" : "unknown",
      isTruncated:
        order.all.length === 0 && history.sources.some(({ truncatedLines }) => truncatedLines > 0),
    } as const,
  ],
  kind: ({ isTruncated }) => (isTruncated ? "unknown" : "none"),
  priority: "unexplained",
  describe: ({ isTruncated }) =>
    isTruncated
      ? "The log lines are truncated to the terminal width."
      : "These logs show no fault.",
  advise: ({ isTruncated }, { leader }) => [
    isTruncated &&
      createSafeAdvice(
        "seeOtherLogs",
        'Run "journalctl -u etcd --no-pager" to collect untruncated logs.',
      ),
    leader.state !== "leads" &&
      createSafeAdvice(
        "seeOtherLogs",
        "If you suspect a problem, check the later log lines and the other members' logs.",
      ),
  ],
});

export const unexplainedCauseDetectors = [
  unexplainedOutage,
  unexplainedCampaigns,
  failedSnapshots,
  failedRequests,
  noFault,
];
