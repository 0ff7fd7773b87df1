/** Detects communication problems: partitions, unreachable peers, TLS errors and clock drift. */

import type { CauseKind } from "../../../schema/explanation.ts";
import { formatDuration } from "../../../util/format.ts";
import type { LogAnalysis } from "../../history/analysis.ts";
import type { MemberFaultPeriod } from "../../history/fault-period.ts";
import { containsTime, isIntervalOngoing } from "../../history/intervals.ts";
import { filterElectionEventsByKind, listEventsLoggedBy } from "../../history/observations.ts";
import { groupToMap } from "../../../util/group.ts";
import { classifyNetworkError, pickMostSpecificNetworkError } from "../../network-errors.ts";
import type { LoggedNetworkError, NetworkErrorReason, TlsProblem } from "../../network-errors.ts";
import { createSafeAdvice } from "../advice.ts";
import type { OperatorAdvice } from "../advice.ts";
import {
  chooseSingularOrPlural,
  defineCauseDetector,
  groupConcurrentFaultPeriods,
  createDetectionFromLines,
  shortenErrorMessage,
} from "../cause.ts";
import type { CauseDetection } from "../cause.ts";

const errorDescriptions: Record<Exclude<NetworkErrorReason, "certificate">, string> = {
  refused: "connections were refused",
  timeout: "connections timed out",
  noRoute: "there was no route to the host",
  noSuchHost: "name resolution failed",
  closed: "connections were closed",
  reset: "connections were reset",
  canceled: "requests were canceled",
};

function describeError(error: LoggedNetworkError | null): string {
  if (error === null) return "the reason was not logged";
  if (error.reason === null) return shortenErrorMessage(error.text);
  if (error.reason !== "certificate") return errorDescriptions[error.reason];
  if (error.problem === "rejectedByPeer")
    return "the other side rejected this member's certificate";
  return error.problem === "schemeMismatch"
    ? "one side uses HTTPS and the other HTTP"
    : `TLS error (${shortenErrorMessage(error.text)})`;
}

const wrongNameAdvice = createSafeAdvice(
  "renewCertificates",
  "Issue certificates that include the addresses that the members use.",
);
const tlsAdvice: Record<TlsProblem, OperatorAdvice> = {
  rejectedByPeer: createSafeAdvice(
    "renewCertificates",
    "Check the issuer, names and validity period of this member's certificate.",
  ),
  schemeMismatch: createSafeAdvice(
    "fixNames",
    "Use the same URL scheme, https or http, on both sides.",
  ),
  notYetValid: createSafeAdvice(
    "fixClock",
    "Correct the system clock. It is set to a time before the start of the certificates' validity period.",
  ),
  expired: createSafeAdvice(
    "renewCertificates",
    "If the system clocks are correct, renew the certificates and restart the processes that use them.",
  ),
  keyUsage: createSafeAdvice(
    "renewCertificates",
    "Issue certificates that allow both serverAuth and clientAuth.",
  ),
  wrongName: wrongNameAdvice,
  wrongPeerName: wrongNameAdvice,
  untrusted: createSafeAdvice(
    "renewCertificates",
    "Issue certificates from a certificate authority that both sides trust.",
  ),
};

function adviseOnError(error: LoggedNetworkError | null, who: string): OperatorAdvice {
  if (error?.reason === "certificate") return tlsAdvice[error.problem];
  if (error?.reason === "noSuchHost")
    return createSafeAdvice(
      "fixNames",
      `Fix DNS resolution, or correct the peer addresses of ${who}.`,
    );
  return createSafeAdvice(
    "fixNetwork",
    `Check the firewall rules, routes and network links of ${who}.`,
  );
}

function detectNetworkFaults<Period extends MemberFaultPeriod>(
  periods: readonly Period[],
  analysis: LogAnalysis,
) {
  return groupConcurrentFaultPeriods(periods, analysis).map((found) => {
    const error = pickMostSpecificNetworkError(found.periods.map((period) => period.error ?? null));
    return {
      ...found,
      error,
      reason: error?.reason === "closed" ? "reset" : (error?.reason ?? null),
    };
  });
}

const kindByReason = ({ reason }: CauseDetection): CauseKind =>
  reason === null ? "linkLost" : "peersUnreachable";

const partition = defineCauseDetector({
  kind: kindByReason,
  priority: "process",
  detect: (analysis) =>
    detectNetworkFaults(
      analysis.faults.filter(({ state }) => state === "partitioned"),
      analysis,
    ),
  describe(found, { who, leaderless }) {
    const endedWithProcess = leaderless.some(
      ({ endMs, next, endedSilently }) => endMs === found.endMs && next === null && !endedSilently,
    );
    if (found.periods.some(({ endsWithRemoval }) => endsWithRemoval))
      return `${who} lost contact with the leader before being removed from the cluster: ${describeError(found.error)}.`;
    if (endedWithProcess && !isIntervalOngoing(found))
      return `${who} lost contact with the leader before exiting: ${describeError(found.error)}.`;
    const extent = isIntervalOngoing(found)
      ? "The logs do not show a reconnection"
      : `Contact resumed after about ${formatDuration(found.endMs - found.startMs)}`;
    return `${who} ${chooseSingularOrPlural(found.members, "was", "were")} running but partitioned: ${describeError(found.error)}. ${extent}.`;
  },
  advise: ({ error }, { who }) => [adviseOnError(error, who)],
});

const unreachable = defineCauseDetector({
  kind: kindByReason,
  priority: "network",
  detect: (analysis) =>
    detectNetworkFaults(
      analysis.faults.filter((fault) => fault.state === "unknown"),
      analysis,
    ).map((found) => ({
      ...found,
      peers: found.members,
      // A partitioned member keeps logging, so a member that logs nothing was more likely paused or
      // down.
      isSilent:
        found.error?.reason !== "certificate" &&
        found.periods.every(
          ({ member, startMs }) =>
            (listEventsLoggedBy(analysis, member).at(-1)?.timeMs ?? Infinity) < startMs,
        ),
      // Do not blame any member if the fault could be on either side.
      members: found.certainty === "unknown" ? [] : found.members,
      reporters: [...new Set(found.periods.flatMap(({ reporters }) => reporters))],
    })),
  describe({ reporters, peers, certainty, error, isSilent }, { formatNames }) {
    const who = formatNames(peers);
    const isMutual = reporters.every((id) => peers.includes(id));
    const failure = `${isMutual ? `${who} could not reach each other` : `${formatNames(reporters)} could not reach ${who}`}: ${describeError(error)}.`;
    if (isSilent && certainty !== "unknown")
      return `${failure} ${who} logged nothing from then on, which suggests a paused process or a host that is down.`;
    return certainty === "unknown"
      ? `${failure} The logs do not show which side is at fault, because the reporting member may itself be partitioned.`
      : failure;
  },
  advise(found, { who, formatNames }) {
    const { error, reporters, peers, certainty } = found;
    const mayBeDown = peers.filter((id) => !reporters.includes(id));
    return [
      found.isSilent && certainty !== "unknown"
        ? createSafeAdvice("seeOtherLogs", `Check the host and the process of ${who}.`)
        : adviseOnError(
            error,
            certainty === "unknown" ? formatNames([...new Set([...reporters, ...peers])]) : who,
          ),
      isIntervalOngoing(found) &&
        error?.reason !== "certificate" &&
        mayBeDown.length > 0 &&
        createSafeAdvice(
          "startPeers",
          `Start ${formatNames(mayBeDown)} if ${chooseSingularOrPlural(mayBeDown, "it is", "they are")} down.`,
        ),
    ];
  },
});

/**
 * Detects a candidate that does not receive the leader's messages. The evidence is that voters
 * ignore its vote requests for an election timeout or longer, which shows that they still have a
 * leader.
 */
const unheardLeader = defineCauseDetector({
  kind: "linkLost",
  priority: "symptom",
  detect({ electionEvents, electionMs, summaries, outages }) {
    const ignored = filterElectionEventsByKind("ignoredInLease", electionEvents).filter(
      ({ candidate, timeMs }) =>
        !summaries.has(candidate) && !outages.some((outage) => containsTime(outage, timeMs)),
    );
    const runs: (typeof ignored)[] = [];
    for (const events of groupToMap(ignored, ({ candidate }) => candidate).values()) {
      for (const [i, event] of events.entries()) {
        // A candidate retries within two timeouts, so a gap of more than five timeouts separates
        // two incidents.
        const previous = events[i - 1];
        if (previous === undefined || event.timeMs - previous.timeMs > 5 * electionMs)
          runs.push([]);
        runs.at(-1)!.push(event);
      }
    }
    return runs
      .flatMap((run) =>
        createDetectionFromLines(
          [run[0]!.candidate],
          run.map(({ event }) => event),
          "likely",
        ),
      )
      .filter(({ startMs, endMs }) => endMs - startMs >= electionMs);
  },
  describe: (_, { who }) =>
    `${who} keeps requesting votes, so it is not receiving heartbeats from the current leader.`,
  advise: (_, { who }) => [adviseOnError(null, who)],
});

/**
 * Detects incoming TLS connections that a member rejects. They may come from a peer or a client.
 */
const rejectedConnections = defineCauseDetector({
  detect({ serverEvents, leader, faults, lastMs }) {
    const rejections = serverEvents("connectionRejected")
      .map((event) => ({
        event,
        from: event.line.event.from,
        error: classifyNetworkError(event.line.event.error),
      }))
      .filter(({ error }) => error.reason === "certificate");
    const error = pickMostSpecificNetworkError(rejections.map((rejection) => rejection.error));
    if (
      error?.reason !== "certificate" ||
      faults.some((fault) => fault.error?.reason === "certificate")
    )
      return [];
    const { from } = rejections.find((rejection) => rejection.error === error)!;
    const peers = faults
      .filter((fault) => fault.error?.text.includes(` ${from}:`))
      .map(({ member }) => member);
    const isLocal = /^(?:127\.|\[?::1\b|localhost)/.test(from);
    const isPeer =
      peers.length > 0 ||
      error.problem === "wrongPeerName" ||
      (leader.state !== "leads" && !isLocal && faults.length === 0);
    // A rejected client cannot cause a member's fault, with one exception: if a local health probe
    // fails, the supervisor stops or restarts the member.
    const isRelevant =
      isPeer ||
      faults.every(
        (fault) =>
          isLocal &&
          fault.state === "down" &&
          (fault.reason === "stopped" || fault.reason === "restarted"),
      );
    return createDetectionFromLines(
      peers,
      rejections.map(({ event }) => event),
      "likely",
    ).map((found) => ({
      ...found,
      error,
      from,
      isPeer,
      reason: isPeer ? "certificate" : null,
      endMs: lastMs - found.endMs < maxRetryIntervalMs ? Infinity : found.endMs,
      severity: isRelevant ? ("fault" as const) : ("warning" as const),
    }));
  },
  kind: ({ isPeer }) => (isPeer ? "peersUnreachable" : "none"),
  priority: "trigger",
  describe: ({ from, error, isPeer }) =>
    `Connections from ${from}${isPeer ? "" : ", probably a client,"} failed: ${describeError(error)}.`,
  advise: ({ error }) => [tlsAdvice[error.problem]],
});

/**
 * If no connection is rejected for this long, the remote side is assumed to have stopped retrying.
 */
const maxRetryIntervalMs = 300_000;

const clockDrift = defineCauseDetector({
  kind: "none",
  priority: "symptom",
  detect({ serverEvents, faults }) {
    // Ignore drift warnings if there was a fault, because a delayed probe looks like clock drift.
    const lines = faults.length > 0 ? [] : serverEvents("clockDrift");
    return createDetectionFromLines(
      lines.map(({ line }) => line.event.peer),
      lines,
    ).map((found) => ({ ...found, severity: "warning" as const }));
  },
  describe: (_, { who }) =>
    `The clock of ${who} differs from that of a peer. Clock drift affects certificate validation, but not elections.`,
  advise: () => [createSafeAdvice("fixClock", "Synchronize the clocks of all members with NTP.")],
});

export const networkCauseDetectors = [
  partition,
  unreachable,
  unheardLeader,
  rejectedConnections,
  clockDrift,
];
