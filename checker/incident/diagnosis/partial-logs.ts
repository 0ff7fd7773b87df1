/** Finds how the logs are visibly incomplete. */

import { difference, sumBy } from "es-toolkit";

import { findTermJumps, readOwnTerm, type LineTopic } from "#traces/logs/history/missing-lines.ts";
import type { LogAnalysis } from "./analysis.ts";
import { listWatchers, type LeaderOutage } from "./leadership.ts";
import { listMembers } from "./lifecycle.ts";
import { firstLeaderTerm } from "#traces/logs/history/data-periods.ts";
import { listPossibleLogs } from "#traces/logs/history/membership.ts";
import type { Outage } from "./outages.ts";

export type Shortfall = Readonly<
  | { sign: "noServerLines" | "onlyLearners" | "beginsInElection" | "noEarlierLeader" }
  | { sign: "cutLines" | "unreadLines"; count: number }
  | { sign: "filter"; topic: LineTopic }
  | { sign: "termJump"; member: string; term: number }
  | { sign: "missingTerms"; from: number; to: number }
  | { sign: "unattributed"; file: string; line: number }
  | { sign: "endedEarly" | "beganLate" | "absent"; members: readonly string[] }
>;

function findCutLines({ history }: LogAnalysis, hasOutage: boolean): Shortfall | null {
  const cutLines = sumBy(history.sources, (source) => source.cutLines);
  const unknownLines = sumBy(history.sources, (source) => source.unknownCount);
  // A copy of a running server's log may end within a line. That matters only to an all-clear.
  if (cutLines > (hasOutage ? history.sources.length : 0))
    return { sign: "cutLines", count: cutLines };
  // An unreadable line between others may be a step of the outage, so its state is not known.
  const isWithin = history.sources.some(({ unknown, lines }) =>
    unknown.some(({ line }) => 1 < line && line < lines),
  );
  if (unknownLines === 0 || (hasOutage && !isWithin)) return null;
  return { sign: "unreadLines", count: unknownLines };
}

function findFilter({ coverage, history }: LogAnalysis): Shortfall | null {
  const [topic] = coverage.filteredTopics;
  if (topic !== undefined) return { sign: "filter", topic };
  // A program that embeds only the Raft library has no lines of a server at all.
  const isServer = history.members.some(({ server }) => server.length > 0);
  return isServer && coverage.lacksServerLines ? { sign: "noServerLines" } : null;
}

function findGap({ history, order }: LogAnalysis, hasOutage: boolean): Shortfall | null {
  for (const member of history.members) {
    const [jump] = findTermJumps(member);
    if (jump !== undefined)
      return { sign: "termJump", member: member.id, term: readOwnTerm(jump.parsed)! };
  }
  if (history.unattributed !== undefined) return { sign: "unattributed", ...history.unattributed };
  if (hasOutage) return null;
  // Each log may be free of gaps, and yet cover another time than the others.
  let latest: number | undefined;
  for (const { line } of order.all) {
    const term = line.source === "raft" && readOwnTerm(line.parsed);
    if (!term) continue;
    const isReported = line.parsed.kind === "becameFollower";
    if (latest !== undefined && term > latest + 1 && !isReported)
      return { sign: "missingTerms", from: latest, to: term };
    latest = Math.max(latest ?? term, term);
  }
  return null;
}

/** Tests whether a running member of an established cluster has no leader when its log begins. */
function beginsInElection({ outages, leaderless, history, memberIds }: LogAnalysis): boolean {
  if (memberIds.length < 2) return false;
  if (outages[0]?.previous === null)
    return !outages[0].isBootstrap && leaderless[0]?.isStart === false;
  return history.members.every(
    ({ raft: [first], processes }) =>
      first?.parsed.kind === "electedLeader" &&
      first.parsed.fields.term > firstLeaderTerm &&
      !processes[first.process]!.begins,
  );
}

/** Finds the missing log or time that could have shown an outage's cause. */
function findMissingPart(logs: LogAnalysis, outage: Outage | undefined): Shortfall | null {
  const { history, coverage } = logs;
  if (coverage.endedEarly.length > 0) return { sign: "endedEarly", members: coverage.endedEarly };
  const running = difference([...logs.summaries.keys()], listMembers(logs.downtimes, Infinity));
  const watchers = listWatchers(logs.tenures.at(-1), logs);
  if (!outage && running.length > 0 && !running.some((id) => watchers.includes(id)))
    return { sign: "onlyLearners" };
  if (outage === undefined) return beginsInElection(logs) ? { sign: "beginsInElection" } : null;
  if (outage.cause.kind !== "unknown") return null;
  if (outage.previous === null) return { sign: "noEarlierLeader" };
  const absent = history.absent.map(({ id }) => id);
  if (absent.length > 0) return { sign: "absent", members: absent };
  const late = [...logs.summaries.keys()].filter(
    (id) => !coverage.spans(id, { startMs: 0, endMs: 0 }),
  );
  return late.length === 0 ? null : { sign: "beganLate", members: late };
}

/** @param outage - The outage that the report is about, if there is one. */
export const findShortfall = (logs: LogAnalysis, outage: Outage | undefined): Shortfall | null =>
  findCutLines(logs, outage !== undefined) ??
  findFilter(logs) ??
  findGap(logs, outage !== undefined) ??
  findMissingPart(logs, outage);

/** Lists the voters, at the start of an outage or at the end, of which no log was read. */
export function listMissingLogs(
  outages: readonly LeaderOutage[],
  { history, listVoters }: LogAnalysis,
) {
  const times = [...outages.map(({ startMs }) => startMs), Infinity];
  return history.absent.filter(
    ({ id, name }) =>
      (name === null || !history.otherClusterMembers?.includes(name)) &&
      listPossibleLogs(id, history.members).length === 0 &&
      times.some((timeMs) => listVoters(timeMs)?.includes(id) ?? true),
  );
}
