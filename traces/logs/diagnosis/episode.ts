/**
 * Splits a history into episodes and builds the timeline of each. An episode is a period in which
 * either the whole cluster (an outage) or a single member had no leader.
 */

import type { ExplainedEpisode } from "../../schema/explanation.ts";
import { groupLogEventsIntoSteps } from "../../timeline/from-logs.ts";
import { summarizeTimelineEvents } from "../../timeline/summarize.ts";
import { formatDuration, formatCountWithNoun } from "../../util/format.ts";
import { findLogEventAtOrAfter } from "../history/analysis.ts";
import type { LogAnalysis } from "../history/analysis.ts";
import { causalOrderTimeIncrementMs } from "../history/causal-order.ts";
import type { HistoryEvent } from "../history/causal-order.ts";
import {
  compareByStartTime,
  containsTime,
  isIntervalOngoing,
  intervalsOverlap,
  sliceByTime,
} from "../history/intervals.ts";
import type { TimeInterval } from "../history/intervals.ts";
import type { LeaderOutage } from "../history/leadership.ts";
import type { LoggedElectionEvent } from "../history/member-summary.ts";
import { filterElectionEventsByKind } from "../history/observations.ts";
import { formatTimestamp } from "../history/timestamps.ts";
import type { CauseFinding } from "./cause.ts";
import { explainFinding, estimateOutageDurationFromLogs } from "./summary.ts";

/** A period in which the cluster, or a single member, had no leader. */
export interface LeaderLossEpisode extends TimeInterval {
  readonly began: ExplainedEpisode["began"]["kind"];
  /**
   * The member that `began` describes, such as the one that rejoined or the leader that was lost.
   */
  readonly member: string;
  /** The outage that the episode covers, or null if the cluster kept its leader. */
  readonly outage: LeaderOutage | null;
  /** The findings that explain the episode, with the root cause first. */
  readonly findings: readonly CauseFinding[];
}

/** Returns all episodes, sorted by start time. */
export function findLeaderLossEpisodes(
  analysis: LogAnalysis,
  findings: readonly CauseFinding[],
): LeaderLossEpisode[] {
  const outages = analysis.outages.map((outage) => {
    const causes = findings.filter(
      (finding) =>
        finding.outages.includes(outage) ||
        (isIntervalOngoing(finding) && isIntervalOngoing(outage)),
    );
    return {
      ...findBeginning(outage, causes[0], analysis),
      endMs: outage.endMs,
      outage,
      findings: causes,
    };
  });
  const episodes: LeaderLossEpisode[] = [...outages];
  for (const interval of analysis.leaderless) {
    const { member, startMs, isStart, campaigns } = interval;
    const enclosing = outages.find((episode) => intervalsOverlap(episode, interval));
    if (
      (!isStart && campaigns.length === 0) ||
      (enclosing !== undefined && enclosing.startMs <= startMs)
    )
      continue;
    const endMs = Math.min(
      interval.endMs,
      (enclosing?.startMs ?? Infinity) - causalOrderTimeIncrementMs / 2,
    );
    const causes = findings.filter(
      (finding) =>
        finding.members.includes(member) &&
        finding.startMs <= endMs &&
        intervalsOverlap(finding, interval, analysis.electionMs),
    );
    episodes.push({
      began: isStart ? "start" : "isolation",
      member,
      startMs,
      endMs,
      outage: null,
      findings: causes,
    });
  }
  return episodes.sort(compareByStartTime);
}

/** The maximum time that a starting member needs to connect to a reachable peer. */
const maxStartupMs = 1000;

function findBeginning(
  outage: LeaderOutage,
  cause: CauseFinding | undefined,
  analysis: LogAnalysis,
): Pick<LeaderLossEpisode, "began" | "member" | "startMs"> {
  const { startMs, previous } = outage;
  if (cause?.kind === "rejoinerWithHigherTerm") {
    const member = cause.members[0]!;
    const returnMs = analysis.faults.findLast(
      (fault) =>
        fault.member === member &&
        fault.endMs <= startMs &&
        fault.endMs > startMs - analysis.profile.reportDelayMs,
    )?.endMs;
    // A member that starts while it is still partitioned rejoins only when it first connects.
    const connection = sliceByTime(
      analysis.serverEvents("peerActive"),
      returnMs ?? startMs - analysis.electionMs,
      startMs,
    ).find((event) => event.member.id === member);
    const isLate =
      connection !== undefined && connection.timeMs > (returnMs ?? -Infinity) + maxStartupMs;
    return { began: "return", member, startMs: isLate ? connection.timeMs : (returnMs ?? startMs) };
  }
  if (previous !== null)
    return {
      began: cause?.kind === "plannedTransfer" ? "transfer" : "leaderLost",
      member: previous.leader,
      startMs,
    };
  const { member, isStart } = analysis.leaderless.find((interval) => interval.startMs === startMs)!;
  return { began: isStart ? "start" : "unknown", member, startMs };
}

const beginnings: Record<LeaderLossEpisode["began"], string> = {
  start: "starts",
  return: "rejoins",
  leaderLost: "loses leadership",
  transfer: "transfers leadership",
  isolation: "loses contact with the leader",
  unknown: "has no leader",
};

/**
 * The longest expected delay between the start of a process or connection and its first log line.
 */
const firstLineDelayMs = 100;

/** Converts an episode to its entry in the explanation document. */
export function explainEpisode(
  episode: LeaderLossEpisode,
  analysis: LogAnalysis,
): Omit<ExplainedEpisode, "number" | "remedies"> {
  const { began, member, outage, startMs, endMs } = episode;
  const nameOf = (id: string): string => analysis.formatNames([id]);
  // Look past the end of the episode, because followers log the result of an election later than
  // the winner does.
  const untilMs = began === "isolation" ? endMs : endMs + analysis.electionMs;
  const isRelevant = (event: HistoryEvent): boolean =>
    began !== "isolation" || event.member.id === member;
  const first = findLogEventAtOrAfter(analysis, startMs);
  const lines = sliceByTime(analysis.order.all, startMs, untilMs).filter(isRelevant);
  const events = sliceByTime(analysis.electionEvents, startMs, untilMs).filter(({ event }) =>
    isRelevant(event),
  );
  // Also count ignored vote requests up to the next loss of a leader: a partition may delay them
  // until long after their sender has rejoined.
  const nextLossMs =
    analysis.leaderless.find((interval) => interval.startMs > endMs)?.startMs ?? Infinity;
  const late =
    began === "isolation" ? [] : sliceByTime(analysis.electionEvents, untilMs, nextLossMs);
  const sinceStart = (ms: number | null): number | null =>
    ms === null || first.ms === null ? null : Math.round(ms - first.ms + first.timeMs - startMs);
  const locate = (event: LoggedElectionEvent & { term: number }) => ({
    member: nameOf(event.member),
    term: event.term,
    ...event.event.line.location,
    atMs: sinceStart(event.event.ms),
  });
  const listCampaigns = (kind: "campaign" | "preCampaign") =>
    filterElectionEventsByKind(kind, events).map(
      (event) =>
        ({ ...locate(event), trigger: event.by === "transfer" ? event.by : "timeout" }) as const,
    );
  const tenure =
    outage === null
      ? analysis.tenures.find((candidate) => containsTime(candidate, startMs))
      : outage.next;
  const details = {
    campaigns: listCampaigns("campaign"),
    preCampaigns: listCampaigns("preCampaign"),
    elections: filterElectionEventsByKind("elected", events).map(locate),
    stepDowns: filterElectionEventsByKind("deposed", events).map((event) => ({
      ...locate(event),
      newTerm: event.newTerm,
      cause: event.by && { message: event.by.type, from: nameOf(event.by.from) },
    })),
    quorumLosses: filterElectionEventsByKind("lostQuorum", events).map(locate),
    votesIgnoredByLease: filterElectionEventsByKind("ignoredInLease", [...events, ...late]).length,
    falseLeads: filterElectionEventsByKind("falseLead", events).map((event) => ({
      ...locate(event),
      lead: nameOf(event.lead),
    })),
    stable: tenure?.term == null ? null : { leader: nameOf(tenure.leader), term: tenure.term },
    outageMs: estimateOutageDurationFromLogs(outage, analysis)?.durationMs ?? null,
  };
  const beginning = `${nameOf(member)} ${beginnings[began]}`;
  const timeToStableMs = outage === null ? 0 : sinceStart(tenure?.first.ms ?? null);
  return {
    kind: began === "isolation" ? "isolation" : "disturbance",
    message:
      outage === null
        ? `${beginning}; ${tenure == null ? "the leader" : nameOf(tenure.leader)} remains leader.`
        : summarizeOutage(details, isIntervalOngoing(outage)),
    began: {
      kind: began,
      member: first.member.name,
      message: beginning,
      ...first.line.location,
      timestamp: formatTimestamp(first.line.timestamp),
    },
    ...details,
    timeToStableMs,
    timeToStableUncertaintyMs:
      timeToStableMs === null
        ? null
        : estimateUncertaintyMs(first, tenure?.first ?? first, analysis) + (first.timeMs - startMs),
    timeline: groupLogEventsIntoSteps(analysis, lines).steps.flatMap(
      ({ member: name, timeMs: atMs, events, lines: [line] }) => {
        if (events.length === 0 || line === undefined) return [];
        return [
          {
            atMs: sinceStart(atMs),
            member: name,
            ...line.location,
            message: summarizeTimelineEvents(events).slice(name.length + 1, -1),
          },
        ];
      },
    ),
    causes: episode.findings.map(explainFinding),
  };
}

function summarizeOutage(
  {
    campaigns,
    elections,
    stepDowns,
    stable,
    outageMs,
  }: Pick<ExplainedEpisode, "campaigns" | "elections" | "stepDowns" | "stable" | "outageMs">,
  ongoing: boolean,
): string {
  const counts = `The logs show ${formatCountWithNoun(campaigns.length, "campaign")}, ${formatCountWithNoun(elections.length, "election")} and ${formatCountWithNoun(stepDowns.length, "step-down")}`;
  if (ongoing) return `${counts}. There is no stable leader by the end of the logs.`;
  const result =
    stable === null
      ? "Leadership became stable"
      : `${stable.leader} became the stable leader (term ${stable.term})`;
  return `${counts}. ${result}${outageMs === null ? "" : ` after ${formatDuration(outageMs)}`}.`;
}

/**
 * Returns the uncertainty in the time between two lines, due to timestamp resolution, clock offsets
 * and logging delay.
 */
function estimateUncertaintyMs(
  from: HistoryEvent,
  to: HistoryEvent,
  { order }: LogAnalysis,
): number {
  let totalMs = firstLineDelayMs;
  for (const { line, member } of [from, to]) {
    totalMs += (line.timestamp?.resolutionMs ?? 0) / 2;
    const offset = order.clocks.offsets.find((difference) => difference.member === member.id);
    if (from.member !== to.member && offset?.skew === "detected")
      totalMs += offset.uncertaintyMs ?? 0;
  }
  return Math.round(totalMs);
}
