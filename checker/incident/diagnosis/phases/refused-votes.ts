/**
 * Finds the phases of an outage in which voters ignored or rejected a candidate. For example:
 *
 *     b [logterm: 2, index: 20, vote: 0] rejected MsgVote from c [logterm: 2, index: 11] at term 5
 *
 * Here c has a stale log, and cannot win. Its request can still prolong the outage: the higher term
 * resets the election timer of b, which could have won. Each such term counts as a *turn* of the phase.
 */

import { compact, uniqBy } from "es-toolkit";

import { isRaftHistoryEvent, type HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import { groupToMap } from "#traces/util/group.ts";
import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import {
  createTermTest,
  linesOf,
  listCampaigns,
  type OutageContext,
} from "#checker/incident/diagnosis/causes/context.ts";
import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import { listMembers } from "#checker/incident/diagnosis/lifecycle.ts";
import type { Phase, Vote } from "./phase.ts";

export function findIgnoredVotes({ events }: OutageContext): Phase[] {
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
export function findRejectedVotes(context: OutageContext): Phase[] {
  const { events, logs } = context;
  // A rejection in a term that the candidate won decided nothing, and may come long afterwards.
  const hasWon = createTermTest("elected", events);
  const rejections = filterElectionEventsByKind("rejected", events).filter(
    ({ candidate, event }) => !hasWon(candidate, readRejection(event)?.term),
  );

  const campaigns = filterElectionEventsByKind("campaign", logs.electionEvents);
  // If a candidate's log is missing, its rejected requests still show when it campaigned.
  const attempts = [...campaigns.map((own) => ({ ...own, candidate: own.member })), ...rejections];
  const late = new Set(rejections.filter((vote) => isLate(vote, attempts, logs)));
  const groups = groupToMap(rejections, (vote) => {
    const { candidate, hasStaleLog, isPreVote } = vote;
    return JSON.stringify(late.has(vote) ? { candidate } : { candidate, hasStaleLog, isPreVote });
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
export function delaysVoter(
  { member, term, timeMs }: Vote,
  { events, logs }: OutageContext,
): boolean {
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
