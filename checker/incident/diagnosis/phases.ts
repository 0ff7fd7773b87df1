/**
 * Divides an outage into phases, and finds the rules of etcd that cost time in each.
 *
 * An outage can have hundreds of lines that repeat a few patterns. A *phase* gathers the lines of one
 * pattern and one member, so that the report can tell it in a sentence:
 *
 *     While cut off, c raised its term.                    cutOff
 *     c's replies deposed 4 leaders.                       deposals, 3 turns
 *     c lost 5 elections because of its stale log.         lostElections, 5 turns
 *     a timed out and won term 12.                         elected
 *
 * A *turn* is one time that a rule of etcd delayed the recovery. Phases may overlap.
 */

import { compact, sortBy, uniq, uniqBy } from "es-toolkit";

import type { ProlongingRule } from "#traces/logs/findings.ts";
import { isRaftHistoryEvent, type HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { countUpTo, sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LoggedElectionEvent } from "#traces/logs/history/member-summary.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import { groupToMap } from "#traces/util/group.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { Cause } from "./causes/cause.ts";
import {
  findDisconnection,
  linesOf,
  listCampaigns,
  type LoggedCampaign,
  type OutageContext,
} from "./causes/context.ts";
import { leavesNoQuorum } from "./contact.ts";
import type { LeaderOutage } from "./leadership.ts";
import { listDowntimeLines, listMembers, type MemberDowntime } from "./lifecycle.ts";
import { findAdvancedCampaign, findCampaignWhileCutOff, type AdvancedCampaign } from "./rejoin.ts";

/** A voter's answer to a request for a vote or a pre-vote, including the decision to ignore it. */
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
    /** It raised its term while it was cut off, and may then have restarted. */
    | { kind: "cutOff"; downtime: MemberDowntime | undefined }
    /** The tick advance made it campaign (see rejoin.ts). */
    | { kind: "earlyCampaign"; beganOutage: boolean }
    | { kind: "disconnected" | "lostQuorum" }
    /**
     * Its messages of one `type` deposed `leaders`, of which `mistakes` took it for the new leader.
     * If the lines with the messages are missing, there is no type, and `member` is itself a leader.
     */
    | { kind: "deposals"; leaders: readonly string[]; type: string | undefined; mistakes: number }
    /** Its requests were ignored for a lease, came too late, or failed because of its stale log. */
    | { kind: "ignored" | "lateRequests" | "lostElections"; votes: readonly Vote[] }
    | { kind: "rejected"; votes: readonly Vote[]; hadVoted: boolean }
    /** It campaigned in vain. `isAnswered` is null if its log may lack the answers. */
    | { kind: "campaigns"; isPreVote: boolean; lacksLines: boolean; isAnswered: boolean | null }
    /** `round` counts the campaigns of the outage, if it won the last and the logs show them all. */
    | { kind: "elected"; term: number; hasTimedOut: boolean; round: number | null }
  )
>;

export const isLoop = ({ turns = 0 }: Phase): boolean => turns >= 2;

/** Lists the phases of an outage in the order of their first lines. */
export function listPhases(cause: Cause, context: OutageContext): Phase[] {
  const main = [...findRejoin(cause, context), ...findStepDowns(context)];
  const others = [
    ...findExits(context),
    ...findIgnoredVotes(context),
    ...findRejectedVotes(context),
    ...findFailedCampaigns(context),
    ...findElections(context),
  ];
  // A rejoin includes its restart, and step-downs include the ignored campaigns that led to them.
  const told = new Set(main.flatMap(({ lines }) => lines));
  const untold = others.filter(({ lines }) => lines.some((line) => !told.has(line)));
  return sortBy([...main, ...untold], [({ lines }) => lines[0]!.position]);
}

function findRejoin(cause: Cause, context: OutageContext): Phase[] {
  const advanced = findAdvancedCampaign(cause, context.outage, context.logs);
  const cutOff = findCampaignWhileCutOff(cause, context, advanced);
  const phases: Phase[] = [];
  if (cutOff !== undefined) phases.push(describeCutOff(cutOff, context));
  if (advanced !== undefined && hasCostTime(advanced, context)) {
    const { member, event, timeMs } = advanced.campaign;
    const beganOutage = timeMs <= context.outage.startMs;
    const lines = [event, advanced.start];
    phases.push({ kind: "earlyCampaign", member, lines, beganOutage, rules: ["tickAdvance"] });
  }
  return phases;
}

function describeCutOff(
  campaign: LoggedElectionEvent,
  { downtimes, outage }: OutageContext,
): Phase {
  const { member, event, timeMs } = campaign;
  // An exit with an error has a phase of its own, which quotes the error.
  const downtime = downtimes
    .filter(({ exit }) => exit !== "crashed" && exit !== "reportedByHost")
    .find((own) => own.member === member && timeMs < own.endMs && own.endMs <= outage.startMs);
  const lines = downtime ? [event, ...listDowntimeLines(downtime)] : [event];
  return { kind: "cutOff", member, downtime, lines };
}

/** Tests whether a campaign reset a timer, or deposed a leader that the old term would have spared. */
function hasCostTime({ campaign: { member, term } }: AdvancedCampaign, context: OutageContext) {
  const hasDeposed = filterElectionEventsByKind("deposed", context.events).some(
    (deposed) =>
      deposed.by?.from === member && deposed.term === term - 1 && deposed.newTerm === term,
  );
  const hasResetTimer = filterElectionEventsByKind("rejected", context.events).some(
    (vote) => vote.candidate === member && vote.term === term && delaysVoter(vote, context),
  );
  return hasDeposed || hasResetTimer;
}

function findExits(context: OutageContext): Phase[] {
  const phases = context.downtimes.map((downtime): Phase => {
    const lines = listDowntimeLines(downtime);
    return { kind: "exit", member: downtime.member, downtime, lines };
  });
  // A closed connection is the only sign that a member without a log went down.
  for (const { id } of context.logs.history.absent) {
    const line = findDisconnection(id, context);
    if (line !== undefined) phases.push({ kind: "disconnected", member: id, lines: [line] });
  }
  return phases;
}

/** Returns a phase for each step-down by CheckQuorum, and for each member that deposed leaders. */
function findStepDowns({ events, outage, logs }: OutageContext): Phase[] {
  const { previous, next, endMs } = outage;
  // A leader that was out of contact steps down only after its successor has been elected.
  const late = sliceByTime(logs.electionEvents, endMs, next?.endMs ?? endMs).filter(
    (event) =>
      (event.kind === "deposed" || event.kind === "lostQuorum") &&
      event.member === previous?.leader &&
      event.term === previous.term,
  );
  const all = uniq([...events, ...late]);

  const lostQuorum = filterElectionEventsByKind("lostQuorum", all).map(
    ({ member, event }): Phase => ({ kind: "lostQuorum", member, lines: [event] }),
  );
  const deposals = filterElectionEventsByKind("deposed", all);
  const byMessage = groupToMap(deposals, ({ by }) => `${by?.from} ${by?.type}`);
  return [
    ...lostQuorum,
    ...[...byMessage.values()].map((group) => describeDeposals(group, all, outage)),
  ];
}

/** @param deposals - The step-downs that one member caused with one type of message. */
function describeDeposals(
  deposals: readonly (LoggedElectionEvent & { readonly kind: "deposed" })[],
  events: readonly LoggedElectionEvent[],
  { previous }: LeaderOutage,
): Phase {
  const { by, member } = deposals[0]!;
  // In a turn of the lease, the others ignore a campaign and elect a leader in a lower term. The
  // candidate's reply to that leader then deposes it.
  const ignored = filterElectionEventsByKind("ignoredInLease", events).filter(
    (vote) => !vote.isPreVote && vote.candidate === by?.from && by.type === "MsgAppResp",
  );
  const turns = deposals.filter(({ timeMs, term }, i) => {
    const sinceMs = deposals[i - 1]?.timeMs ?? -Infinity;
    return term !== previous?.term && sliceByTime(ignored, sinceMs, timeMs).length > 0;
  }).length;

  // Before etcd 3.3, a deposed leader takes the sender of the higher term for the new leader.
  const falseLeads = filterElectionEventsByKind("falseLead", events);
  const mistakes = deposals.filter((deposed) =>
    falseLeads.some((lead) => lead.member === deposed.member && lead.term === deposed.newTerm),
  ).length;

  const rules: ProlongingRule[] = [];
  if (turns > 0) rules.push("lease");
  if (mistakes > 0) rules.push("mistakenLeader");
  return {
    kind: "deposals",
    member: by?.from ?? member,
    type: by?.type,
    leaders: deposals.map((deposed) => deposed.member),
    turns,
    mistakes,
    rules,
    lines: sortBy(linesOf(turns > 0 ? [...deposals, ...ignored] : deposals), ["position"]),
  };
}

function findIgnoredVotes({ events }: OutageContext): Phase[] {
  const ignored = filterElectionEventsByKind("ignoredInLease", events);
  const byCandidate = [...groupToMap(ignored, ({ candidate }) => candidate)];
  return byCandidate.map(([member, votes]) => ({
    kind: "ignored",
    member,
    votes,
    lines: linesOf(votes),
  }));
}

type Rejection = Vote & { readonly kind: "rejected" };

/** Returns a phase for each candidate and each reason for which voters rejected it. */
function findRejectedVotes(context: OutageContext): Phase[] {
  const { events, logs } = context;
  // A rejection in a term that the candidate won decided nothing, and may come long afterwards.
  const hasWon = createTermTest("elected", events);
  const rejections = filterElectionEventsByKind("rejected", events).filter(
    ({ candidate, event }) => !hasWon(candidate, readRejection(event)?.term),
  );

  const campaigns = filterElectionEventsByKind("campaign", logs.electionEvents);
  const attempts = [...campaigns.map((own) => ({ ...own, candidate: own.member })), ...rejections];
  const late = new Set(rejections.filter((vote) => isLate(vote, attempts, logs)));
  const groups = groupToMap(rejections, (vote) => {
    const reason = late.has(vote)
      ? "late"
      : `stale: ${vote.hasStaleLog}, pre-vote: ${vote.isPreVote}`;
    return `${vote.candidate} ${reason}`;
  });

  return [...groups.values()].map((votes): Phase => {
    const first = votes[0]!;
    const phase = { member: first.candidate, votes, lines: linesOf(votes) };
    if (late.has(first)) return { ...phase, kind: "lateRequests" };
    if (losesForStaleLog(votes, context)) return describeLostElections(votes, context);
    const hadVoted = !first.isPreVote && phase.lines.every(showsEarlierVote);
    return { ...phase, kind: "rejected", hadVoted };
  });
}

/**
 * Tests whether a request arrived after its campaign was over, as when a partition heals. A campaign
 * lasts an election timeout, so it was over if a later one is logged by about the same time.
 */
function isLate(
  { candidate, term, timeMs }: Vote,
  attempts: readonly Pick<Vote, "candidate" | "term" | "timeMs">[],
  { roundTripMs }: LogAnalysis,
): boolean {
  if (term === null) return false;
  return attempts.some(
    (later) =>
      later.candidate === candidate &&
      later.term !== null &&
      later.term > term &&
      later.timeMs < timeMs + roundTripMs,
  );
}

/** Tests whether so many voters found a candidate's log stale, or were down, that it could not win. */
function losesForStaleLog(
  votes: readonly Rejection[],
  { downtimes, logs }: OutageContext,
): boolean {
  const { hasStaleLog, isPreVote, timeMs } = votes[0]!;
  const lacking = [...votes.map(({ member }) => member), ...listMembers(downtimes, timeMs)];
  return hasStaleLog && !isPreVote && leavesNoQuorum(lacking, logs, timeMs);
}

function describeLostElections(votes: readonly Rejection[], context: OutageContext): Phase {
  const { candidate, term: firstTerm } = votes[0]!;
  const resets = votes.filter((vote) => delaysVoter(vote, context));
  const turns = uniqBy(resets, ({ term }) => term).length;
  const firstCampaign = listCampaigns(context.events).find(
    ({ member, term }) => member === candidate && term === firstTerm,
  );
  const lines = linesOf(compact([firstCampaign, ...votes]));
  const rules = turns > 0 ? (["timerReset"] as const) : [];
  return { kind: "lostElections", member: candidate, votes, lines, turns, rules };
}

/** Only a few lines, of the server or of `raft.node`, can lie between two lines of one step of Raft. */
const maxLinesInStep = 6;

/**
 * Tests whether a rejected request cost time by resetting the voter's timer. It does so by raising the
 * voter's term, which shows as this pair of lines:
 *
 *     b became follower at term 5
 *     b [logterm: 2, index: 20, vote: 0] rejected MsgVote from c [logterm: 2, index: 11] at term 5
 */
function delaysVoter({ member, term, timeMs }: Vote, { events, logs }: OutageContext): boolean {
  // It costs nothing if a rival won that term, or if the voter was the leader, and had no timer running.
  const isHarmless = events.some(
    (event) =>
      (event.kind === "elected" && event.term === term) ||
      (event.kind === "deposed" && event.member === member && event.newTerm === term),
  );
  if (isHarmless) return false;

  const upToRejection = sliceByTime(logs.order.byMember.get(member)!, -Infinity, timeMs);
  const lineBefore = upToRejection
    .slice(-maxLinesInStep, -1)
    .filter(isRaftHistoryEvent)
    .findLast(({ line }) => line.parsed.source !== "node");
  return lineBefore?.line.parsed.kind === "becameFollower";
}

const readRejection = ({ line }: HistoryEvent) =>
  line.source === "raft" && line.parsed.kind === "rejectedVote" ? line.parsed.fields : undefined;

/** Raft logs `vote: 0` for a member that has not voted in its term. */
const showsEarlierVote = (line: HistoryEvent): boolean =>
  (readRejection(line)?.vote ?? "0") !== "0";

/** Returns a test for whether a member was elected, or was deposed, in a term. */
function createTermTest(kind: "elected" | "deposed", events: readonly LoggedElectionEvent[]) {
  const keys = new Set(
    filterElectionEventsByKind(kind, events).map(({ member, term }) => `${member} ${term}`),
  );
  return (member: string, term: number | null | undefined) => keys.has(`${member} ${term}`);
}

/** Finds the failed campaigns of members whose requests no voter rejects, or ignores for its lease. */
function findFailedCampaigns(context: OutageContext): Phase[] {
  const { events } = context;
  const refused = events.flatMap((event) =>
    event.kind === "rejected" || event.kind === "ignoredInLease" ? event.candidate : [],
  );
  const hasWon = createTermTest("elected", events);
  // A campaign for votes that follows a won pre-vote is the same attempt.
  const attempts = listCampaigns(events).filter(
    ({ by, member }) => by !== "wonPreVotes" && !refused.includes(member),
  );
  return [...groupToMap(attempts, ({ member }) => member)].flatMap(([member, own]) => {
    // With PreVote, several attempts have the same term, and only the last can have won it.
    const failed = own.filter(({ term }, i) => !hasWon(member, term) || own[i + 1]?.term === term);
    return describeFailedCampaigns(failed, context) ?? [];
  });
}

function describeFailedCampaigns(
  failed: readonly LoggedCampaign[],
  { outage, logs }: OutageContext,
): Phase | null {
  const [first] = failed;
  if (first === undefined) return null;
  const { member, timeMs: startMs } = first;
  const summary = logs.summaries.get(member)!;
  const isAnswered = [...summary.contacts.keys()].some(
    (peer) => peer !== member && summary.listContacts(peer, startMs, outage.endMs).length > 0,
  );
  // The logs may end before the result of the only campaign.
  if (isAnswered && outage.next === null && failed.length === 1) return null;

  const showsAnswers = logs.coverage.shows(member, { startMs, endMs: failed.at(-1)!.timeMs });
  return {
    kind: "campaigns",
    member,
    lines: linesOf(failed),
    isPreVote: failed.every(({ kind }) => kind === "preCampaign"),
    lacksLines: summary.member.raft.some(({ followsDroppedLines }) => followsDroppedLines),
    isAnswered: showsAnswers ? isAnswered : null,
  };
}

/** Finds the elections that were won, except those whose winner a message deposed again. */
function findElections({ events, outage, logs }: OutageContext): Phase[] {
  const wasDeposed = createTermTest("deposed", events);
  const campaigns = filterElectionEventsByKind("campaign", events);
  const showsAllCampaigns =
    logs.hasAllLogs(outage.startMs) &&
    outage.previous !== null &&
    [...logs.summaries.keys()].every((id) => logs.coverage.shows(id, outage));

  return filterElectionEventsByKind("elected", events)
    .filter(({ member, term }) => !wasDeposed(member, term))
    .map(({ member, term, event, timeMs }) => {
      const campaign = campaigns.find((own) => own.member === member && own.term === term);
      // A filter may hide the line of a transfer.
      const hasTimedOut =
        campaign !== undefined && campaign.by !== "transfer" && !logs.coverage.isFiltered(member);
      const endsOutage = member === outage.next?.leader && term === outage.next.term;
      const round = showsAllCampaigns && endsOutage ? countUpTo(campaigns, timeMs) : null;
      return { kind: "elected", member, term, hasTimedOut, round, lines: [event] };
    });
}
