/**
 * Finds how the logs are visibly incomplete. The report names one such *shortfall* at its top:
 *
 *     These logs are filtered: they have elections, but no counts of votes.
 *
 * The bar depends on the answer. Without an outage, any shortfall matters, since the report would
 * otherwise give an all-clear. With an outage, a shortfall matters only if it could change the story.
 */

import { difference, intersection, sumBy } from "es-toolkit";

import { isRaftHistoryEvent } from "#traces/logs/history/causal-order.ts";
import { firstLeaderTerm } from "#traces/logs/history/data-periods.ts";
import type { MemberHistory, MemberWithoutLog } from "#traces/logs/history/history.ts";
import { listPossibleLogs } from "#traces/logs/history/membership.ts";
import { findTermJumps, readOwnTerm, type LineTopic } from "#traces/logs/history/missing-lines.ts";
import type { LogAnalysis } from "./analysis.ts";
import { listPossibleCandidates } from "./leaders/final-leader.ts";
import type { LeaderOutage } from "./leadership.ts";
import { findRemoval, listMembersAtEnd } from "./lifecycle.ts";
import type { Outage } from "./outages.ts";

export type Shortfall = Readonly<
  /** Lines lack their end, as when they were copied from a pager, or cannot be parsed. */
  | { sign: "cutLines" | "unreadLines"; count: number }
  /** Every line on one topic is missing, as after a grep. */
  | { sign: "filter"; topic: LineTopic }
  /** A start shows in Raft's lines, but not in the server's. */
  | { sign: "noServerLines" }
  /** No line shows how a member reached a term. */
  | { sign: "termJump"; member: string; term: number }
  /** Each log is whole, but no log covers the terms in between. */
  | { sign: "missingTerms"; from: number; to: number }
  /** A line in a shared file has no known writer. */
  | { sign: "unattributed"; file: string; line: number }
  /** The running members may be learners, which would not complain about a missing leader. */
  | { sign: "onlyLearners" }
  /** The logs begin after the last stable leader was lost. */
  | { sign: "beginsInElection" | "noEarlierLeader" }
  /** The logs of these members end too early, begin too late, or were not given. */
  | { sign: "endedEarly" | "beganLate" | "absent"; members: readonly string[] }
>;

/**
 * Returns the most basic shortfall, or null. Damage to the lines comes first, since it can make a
 * whole log seem to have blind spots.
 *
 * @param outage - The outage that the report is about, if there is one.
 */
export function findShortfall(logs: LogAnalysis, outage: Outage | undefined): Shortfall | null {
  return outage === undefined ? findDoubtAboutAllClear(logs) : findDoubtAboutOutage(outage, logs);
}

const findDoubtAboutOutage = (outage: Outage, logs: LogAnalysis): Shortfall | null =>
  // A copy of a running server's log may end within a line, so each file may have one cut line.
  findCutLines(logs, logs.history.sources.length) ??
  (hasUnreadLineWithin(logs) ? findUnreadLines(logs) : null) ??
  findFilter(logs) ??
  findMissingLines(logs) ??
  findEarlyEnds(logs) ??
  explainUnknownCause(outage, logs);

const findDoubtAboutAllClear = (logs: LogAnalysis): Shortfall | null =>
  findCutLines(logs, 0) ??
  findUnreadLines(logs) ??
  findFilter(logs) ??
  findMissingLines(logs) ??
  findMissingTerms(logs) ??
  findEarlyEnds(logs) ??
  findOnlyLearners(logs) ??
  findElectionAtStart(logs);

function findCutLines({ history }: LogAnalysis, allowed: number): Shortfall | null {
  const count = sumBy(history.sources, ({ cutLines }) => cutLines);
  return count > allowed ? { sign: "cutLines", count } : null;
}

function findUnreadLines({ history }: LogAnalysis): Shortfall | null {
  const count = sumBy(history.sources, ({ unknownCount }) => unknownCount);
  return count > 0 ? { sign: "unreadLines", count } : null;
}

/** The first and the last line of an excerpt are often torn. Any other may be a step of the outage. */
const hasUnreadLineWithin = ({ history }: LogAnalysis): boolean =>
  history.sources.some(({ unknown, lines }) =>
    unknown.some(({ line }) => 1 < line && line < lines),
  );

function findFilter({ coverage, history }: LogAnalysis): Shortfall | null {
  const [topic] = coverage.filteredTopics;
  if (topic !== undefined) return { sign: "filter", topic };
  // A program that embeds only the Raft library has no lines of a server at all.
  const isServer = history.members.some(({ server }) => server.length > 0);
  return isServer && coverage.lacksServerLines ? { sign: "noServerLines" } : null;
}

function findMissingLines({ history }: LogAnalysis): Shortfall | null {
  for (const member of history.members) {
    const [jump] = findTermJumps(member);
    if (jump !== undefined)
      return { sign: "termJump", member: member.id, term: readOwnTerm(jump.parsed)! };
  }
  return history.unattributed ? { sign: "unattributed", ...history.unattributed } : null;
}

/** Each log may be free of blind spots, and yet cover another time than the others. */
function findMissingTerms({ order }: LogAnalysis): Shortfall | null {
  let highest: number | undefined;
  for (const { line } of order.all.filter(isRaftHistoryEvent)) {
    const term = readOwnTerm(line.parsed);
    if (!term) continue;
    // "became follower at term 9" reports its own jump, so no line need be missing before it.
    const isReported = line.parsed.kind === "becameFollower";
    if (highest !== undefined && term > highest + 1 && !isReported)
      return { sign: "missingTerms", from: highest, to: term };
    highest = Math.max(highest ?? term, term);
  }
  return null;
}

function findEarlyEnds({ coverage: { endedEarly } }: LogAnalysis): Shortfall | null {
  return endedEarly.length > 0 ? { sign: "endedEarly", members: endedEarly } : null;
}

function findOnlyLearners(logs: LogAnalysis): Shortfall | null {
  const running = difference([...logs.summaries.keys()], listMembersAtEnd(logs.downtimes));
  const candidates = listPossibleCandidates(logs.tenures.at(-1), logs);
  const wouldNobodyCampaign = running.length > 0 && intersection(running, candidates).length === 0;
  return wouldNobodyCampaign ? { sign: "onlyLearners" } : null;
}

/** Finds that a running member of an established cluster has no leader when its log begins. */
function findElectionAtStart(logs: LogAnalysis): Shortfall | null {
  if (logs.memberIds.length < 2) return null;
  const [first] = logs.outages;
  const beginsInElection =
    first?.previous === null
      ? !first.isBootstrap && logs.leaderless[0]?.isStart === false
      : logs.history.members.every(beginsWithNewLeader);
  return beginsInElection ? { sign: "beginsInElection" } : null;
}

/** Tests whether a log begins, without a start, with the result of an election other than the first. */
const beginsWithNewLeader = ({ raft: [first], processes }: MemberHistory): boolean =>
  first?.parsed.kind === "electedLeader" &&
  first.parsed.fields.term > firstLeaderTerm &&
  !processes[first.process]!.begins;

/** Finds the missing log or time that could have shown an outage's cause. */
function explainUnknownCause(outage: Outage, logs: LogAnalysis): Shortfall | null {
  if (outage.cause.kind !== "unknown") return null;
  if (outage.previous === null) return { sign: "noEarlierLeader" };
  const absent = logs.history.absent.map(({ id }) => id);
  if (absent.length > 0) return { sign: "absent", members: absent };

  const firstLineOfAll = { startMs: 0, endMs: 0 };
  const late = [...logs.summaries.keys()].filter((id) => !logs.coverage.spans(id, firstLineOfAll));
  return late.length > 0 ? { sign: "beganLate", members: late } : null;
}

/** Lists the voters, at the start of an outage or at the end, of which no log was read. */
export function listMissingLogs(
  outages: readonly LeaderOutage[],
  logs: LogAnalysis,
): MemberWithoutLog[] {
  const { history, listVoters } = logs;
  const times = [...outages.map(({ startMs }) => startMs), Infinity];
  return history.absent.filter(({ id, name }) => {
    // Its log was read, but belongs to another cluster by now, or may be one that states no ID.
    if (name !== null && history.otherClusterMembers?.includes(name)) return false;
    if (listPossibleLogs(id, history.members).length > 0) return false;
    // Without a list of the voters, any member may be one, until it is removed.
    function mayVote(timeMs: number): boolean {
      const removal = findRemoval(id, timeMs, logs);
      return removal === undefined || timeMs < removal.timeMs;
    }
    return times.some((timeMs) => listVoters(timeMs)?.includes(id) ?? mayVote(timeMs));
  });
}
