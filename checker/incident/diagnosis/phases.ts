/** Divides an outage into phases, and finds the rules of etcd that cost time in each. */

import { compact, sortBy, uniq } from "es-toolkit";

import type { ProlongingRule } from "#traces/logs/findings.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LoggedElectionEvent } from "#traces/logs/history/member-summary.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import { processOf } from "#traces/logs/history/settings.ts";
import { groupToMap } from "#traces/util/group.ts";
import type { LogAnalysis } from "./analysis.ts";
import {
  findDisconnection,
  linesOf,
  listCampaigns,
  type OutageContext,
  type Cause,
} from "./causes.ts";
import { findCutOffMembers, leavesNoQuorum } from "./contact.ts";
import type { LeaderOutage } from "./leadership.ts";
import { listMembers, type MemberDowntime, listDowntimeLines } from "./lifecycle.ts";

export type Vote = Extract<LoggedElectionEvent, { candidate: string }>;

/** What one member did, or what happened to it. Members are identified by ID. */
export type Phase = Readonly<
  {
    member: string;
    lines: readonly HistoryEvent[];
    /** The rules that the lines show at work. */
    rules?: readonly ProlongingRule[];
    /** How often they delayed the recovery. From two turns on, the phase is a loop. */
    turns?: number;
  } & (
    | { kind: "exit"; downtime: MemberDowntime }
    | { kind: "cutOff"; downtime: MemberDowntime | undefined }
    | { kind: "earlyCampaign"; beganOutage: boolean }
    | { kind: "disconnected" | "lostQuorum" }
    /** `type` is that of the member's message. Without its line, `member` is itself a leader. */
    | { kind: "deposals"; leaders: readonly string[]; type: string | undefined; mistakes: number }
    | { kind: "ignored" | "lateRequests" | "lostElections"; votes: readonly Vote[] }
    | { kind: "rejected"; votes: readonly Vote[]; hadVoted: boolean }
    | { kind: "campaigns"; isPreVote: boolean; hasGap: boolean; isAnswered: boolean | null }
    | { kind: "elected"; term: number; hasTimedOut: boolean; round: number | null }
  )
>;

export const isLoop = ({ turns = 0 }: Phase): boolean => turns >= 2;

/** Lists the phases of an outage in the order of their first lines. */
export function listPhases(cause: Cause, context: OutageContext): Phase[] {
  const main = [...findRejoin(cause, context), ...findStepDowns(context)];
  // A rejoin includes its restart, and step-downs include the ignored campaigns that led to them.
  const told = new Set(main.flatMap(({ lines }) => lines));
  const others = [
    findExits,
    findIgnoredVotes,
    findRejectedVotes,
    findFailedCampaigns,
    findElections,
  ]
    .flatMap((find) => find(context))
    .filter(({ lines }) => !lines.every((line) => told.has(line)));
  return sortBy([...main, ...others], [({ lines }) => lines[0]!.position]);
}

/** Returns the terms that members won or lost, each formatted as "MEMBER TERM". */
const collectTerms = (kind: "elected" | "deposed", events: readonly LoggedElectionEvent[]) =>
  new Set(filterElectionEventsByKind(kind, events).map(({ member, term }) => `${member} ${term}`));

/** Lists the campaigns of the members whose higher term caused an outage. */
const listDisruptiveCampaigns = ({ kind, members }: Cause, logs: LogAnalysis) =>
  filterElectionEventsByKind("campaign", kind === "higherTerm" ? logs.electionEvents : []).filter(
    ({ member, by }) => members.includes(member) && by === "timeout",
  );

/**
 * Finds a campaign of the disruptive member, in an outage or just before it, that followed a restart by less
 * than the shortest election timeout. Only a server that advances its timer at startup is so quick.
 *
 * @returns The campaign, and the first line of Raft after the restart.
 */
export function findAdvancedCampaign(
  cause: Cause,
  { startMs, endMs }: LeaderOutage,
  logs: LogAnalysis,
) {
  const { downtimes, raftEvents, electionMs } = logs;
  const campaigns = sliceByTime(listDisruptiveCampaigns(cause, logs), startMs - electionMs, endMs);
  for (const campaign of campaigns) {
    const { member, line } = campaign.event;
    const { version, settings } = processOf(campaign.event);
    if (version === null || settings.tickAdvance === false) continue;
    const isOfProcess = (other: HistoryEvent | null) =>
      other?.member === member &&
      other.line.process === line.process &&
      other.line.order < line.order;
    if (!downtimes.some(({ restartLine }) => isOfProcess(restartLine))) continue;
    const start = raftEvents("becameFollower").find(isOfProcess);
    const [from, to] = [start?.line.timestamp, line.timestamp];
    if (from == null || to === null) continue;
    const { tickMs, electionTick } = logs.getTimers({ startMs, endMs });
    const timeoutMs = settings.electionMs ?? electionTick * tickMs;
    if (to.ms - from.ms + to.resolutionMs < timeoutMs - tickMs / 2)
      return { campaign, start: start! };
  }
  return undefined;
}

/** Finds how the disruptive member came by its term: while it was cut off, or by the tick advance. */
function* findRejoin(cause: Cause, context: OutageContext): Iterable<Phase> {
  const { outage, events, downtimes, logs } = context;
  const advanced = findAdvancedCampaign(cause, outage, logs);
  const alone = listDisruptiveCampaigns(cause, logs).findLast(
    (campaign) =>
      campaign !== advanced?.campaign &&
      campaign.timeMs + logs.reactionMs < outage.startMs &&
      campaign.term > (outage.previous?.term ?? Infinity),
  );
  if (alone && findCutOffMembers(alone.member, alone.timeMs + logs.reactionMs, logs)[0]) {
    // An exit with an error has a phase of its own, which quotes the error.
    const downtime = downtimes
      .filter(({ exit }) => exit !== "crashed" && exit !== "reportedByHost")
      .find(
        ({ member, endMs }) =>
          member === alone.member && alone.timeMs < endMs && endMs <= outage.startMs,
      );
    const lines = [alone.event, ...(downtime ? listDowntimeLines(downtime) : [])];
    yield { kind: "cutOff", member: alone.member, downtime, lines };
  }
  if (advanced === undefined) return;
  const { member, term, event, timeMs } = advanced.campaign;
  // The campaign cost time if it reset a timer, or deposed a leader that the old term would have spared.
  const hasCostTime = events.some((other) =>
    other.kind === "deposed"
      ? other.by?.from === member && other.term === term - 1 && other.newTerm === term
      : other.kind === "rejected" &&
        other.candidate === member &&
        other.term === term &&
        delaysVoter(other, context),
  );
  const [lines, beganOutage] = [[event, advanced.start], timeMs <= outage.startMs];
  if (hasCostTime)
    yield { kind: "earlyCampaign", member, lines, beganOutage, rules: ["tickAdvance"] };
}

/** A closed connection is the only sign that a member without a log went down. */
function findExits(context: OutageContext): Phase[] {
  const phases = context.downtimes.map((downtime): Phase => {
    const lines = listDowntimeLines(downtime);
    return { kind: "exit", member: downtime.member, downtime, lines };
  });
  for (const { id } of context.logs.history.absent) {
    const line = findDisconnection(id, context);
    if (line !== undefined) phases.push({ kind: "disconnected", member: id, lines: [line] });
  }
  return phases;
}

function* findStepDowns({ events, outage, logs }: OutageContext): Iterable<Phase> {
  const { previous, next, endMs } = outage;
  // A leader that was out of contact steps down only after its successor has been elected.
  const late = sliceByTime(logs.electionEvents, endMs, next?.endMs ?? endMs).filter(
    (event) =>
      (event.kind === "deposed" || event.kind === "lostQuorum") &&
      event.member === previous?.leader &&
      event.term === previous.term,
  );
  const all = uniq([...events, ...late]);
  for (const { member, event } of filterElectionEventsByKind("lostQuorum", all))
    yield { kind: "lostQuorum", member, lines: [event] };
  const falseLeads = filterElectionEventsByKind("falseLead", all);
  const inLease = filterElectionEventsByKind("ignoredInLease", all);
  const deposals = filterElectionEventsByKind("deposed", all);
  for (const group of groupToMap(deposals, ({ by }) => `${by?.from} ${by?.type}`).values()) {
    const { by, member } = group[0]!;
    const ignored = inLease.filter(
      (vote) => !vote.isPreVote && vote.candidate === by?.from && by.type === "MsgAppResp",
    );
    // In a turn, the others ignore a campaign and elect a leader, which that campaign's term deposes.
    const turns = group.filter(
      ({ timeMs, term }, i) =>
        term !== previous?.term &&
        sliceByTime(ignored, group[i - 1]?.timeMs ?? -Infinity, timeMs).length > 0,
    ).length;
    const mistakes = group.filter((deposed) =>
      falseLeads.some(({ member, term }) => member === deposed.member && term === deposed.newTerm),
    ).length;
    yield {
      kind: "deposals",
      member: by?.from ?? member,
      type: by?.type,
      leaders: group.map((deposed) => deposed.member),
      turns,
      mistakes,
      rules: compact([turns > 0 && "lease", mistakes > 0 && "mistakenLeader"] as const),
      lines: sortBy(linesOf(turns > 0 ? [...group, ...ignored] : group), ["position"]),
    };
  }
}

function findIgnoredVotes({ events }: OutageContext): Phase[] {
  const inLease = filterElectionEventsByKind("ignoredInLease", events);
  const groups = [...groupToMap(inLease, ({ candidate }) => candidate)];
  return groups.map(([member, votes]) => ({
    kind: "ignored",
    member,
    votes,
    lines: linesOf(votes),
  }));
}

function findRejectedVotes(context: OutageContext): Phase[] {
  const { events, downtimes, logs } = context;
  const won = collectTerms("elected", events);
  // A rejection in a term that the candidate won decided nothing, and may come long afterwards.
  const rejected = filterElectionEventsByKind("rejected", events).filter(
    ({ candidate, event }) => !won.has(`${candidate} ${findRejection(event)?.term}`),
  );
  // A campaign lasts an election timeout, so it was over if the next is logged at about that time.
  const campaigns = [...filterElectionEventsByKind("campaign", logs.electionEvents), ...rejected];
  const isLate = ({ candidate, term, timeMs }: Vote): boolean =>
    campaigns.some(
      (next) =>
        (next.term ?? 0) > (term ?? Infinity) &&
        next.timeMs < timeMs + logs.roundTripMs &&
        ("candidate" in next ? next.candidate : next.member) === candidate,
    );
  const groups = groupToMap(
    rejected,
    (vote) => `${vote.candidate} ${isLate(vote) || `${vote.hasStaleLog} ${vote.isPreVote}`}`,
  );
  return [...groups.values()].map((votes): Phase => {
    const { candidate, hasStaleLog, isPreVote, timeMs } = votes[0]!;
    const phase = { member: candidate, votes, lines: linesOf(votes) };
    if (isLate(votes[0]!)) return { ...phase, kind: "lateRequests" };
    const lacking = [...uniq(votes.map(({ member }) => member)), ...listMembers(downtimes, timeMs)];
    if (hasStaleLog && !isPreVote && leavesNoQuorum(lacking, logs, timeMs)) {
      const resets = votes.filter((vote) => delaysVoter(vote, context));
      const turns = uniq(resets.map(({ term }) => term)).length;
      const first = listCampaigns(events).find(
        ({ member, term }) => member === candidate && term === votes[0]!.term,
      );
      if (first) phase.lines.unshift(first.event);
      return { ...phase, kind: "lostElections", turns, rules: turns > 0 ? ["timerReset"] : [] };
    }
    const hadVoted = phase.lines.every((line) => (findRejection(line)?.vote ?? "0") !== "0");
    return { ...phase, kind: "rejected", hadVoted: hadVoted && !isPreVote };
  });
}

const maxLinesInStep = 6;

/**
 * Tests whether a rejected request cost time by resetting the voter's timer, as a new term does. It cost
 * none if a rival won that term, or if the voter was the leader, whose timer has to start anyway.
 */
function delaysVoter({ member, term, timeMs }: Vote, { events, logs }: OutageContext): boolean {
  const before = sliceByTime(logs.order.byMember.get(member)!, -Infinity, timeMs)
    .slice(-maxLinesInStep, -1)
    .findLast(({ line }) => line.source === "raft" && line.parsed.source !== "node")?.line;
  const isFree = events.some(
    (event) =>
      (event.kind === "elected" && event.term === term) ||
      (event.kind === "deposed" && event.member === member && event.newTerm === term),
  );
  return !isFree && before?.source === "raft" && before.parsed.kind === "becameFollower";
}

const findRejection = ({ line }: HistoryEvent) =>
  line.source === "raft" && line.parsed.kind === "rejectedVote" ? line.parsed.fields : undefined;

/** Finds the failed campaigns of members whose requests no voter rejects, or ignores for its lease. */
function findFailedCampaigns({ events, outage, logs }: OutageContext): Phase[] {
  const refused = events.flatMap((event) =>
    event.kind === "rejected" || event.kind === "ignoredInLease" ? event.candidate : [],
  );
  const won = collectTerms("elected", events);
  const attempts = listCampaigns(events).filter(({ by }) => by !== "wonPreVotes");
  return [...groupToMap(attempts, ({ member }) => member)].flatMap(([member, campaigns]) => {
    // With PreVote, several attempts have the same term, and only the last can have won it.
    const failed = campaigns.filter(
      ({ term }, i) => !won.has(`${member} ${term}`) || campaigns[i + 1]?.term === term,
    );
    if (refused.includes(member) || failed.length === 0) return [];
    const isAnswered = [...logs.summaries.get(member)!.contacts].some(
      ([peer, lines]) =>
        peer !== member && sliceByTime(lines, failed[0]!.timeMs, outage.endMs).length > 0,
    );
    // The logs may end before the result of the last campaign.
    if (isAnswered && outage.next === null && failed.length === 1) return [];
    const period = { startMs: failed[0]!.timeMs, endMs: failed.at(-1)!.timeMs };
    return {
      kind: "campaigns",
      member,
      lines: linesOf(failed),
      isPreVote: failed.every(({ kind }) => kind === "preCampaign"),
      hasGap: logs.summaries.get(member)!.member.raft.some(({ followsGap }) => followsGap),
      isAnswered: logs.coverage.shows(member, period) ? isAnswered : null,
    };
  });
}

/** Finds the elections that were won, except those whose winner a message deposed again. */
function findElections({ events, outage, logs }: OutageContext): Phase[] {
  const deposed = collectTerms("deposed", events);
  const campaigns = filterElectionEventsByKind("campaign", events);
  const hasAllLogs =
    logs.hasAllLogs(outage.startMs) &&
    outage.previous !== null &&
    [...logs.summaries.keys()].every((id) => logs.coverage.shows(id, outage));
  return filterElectionEventsByKind("elected", events)
    .filter(({ member, term }) => !deposed.has(`${member} ${term}`))
    .map(({ member, term, event, timeMs }) => {
      const own = campaigns.find((other) => other.member === member && other.term === term);
      const hasTimedOut =
        own !== undefined && own.by !== "transfer" && !logs.coverage.isFiltered(member);
      const isLast = member === outage.next?.leader && term === outage.next.term;
      const round = hasAllLogs && isLast ? sliceByTime(campaigns, -Infinity, timeMs).length : null;
      return { kind: "elected", member, term, hasTimedOut, round, lines: [event] };
    });
}
