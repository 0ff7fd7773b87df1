/**
 * Derives each member's Raft log at the start of a segment. etcd never prints the entries, but the
 * lines of an election show where logs end. This one shows two *log ends*:
 *
 *     a1 [logterm: 7, index: 95, vote: 0] rejected MsgVote from b2 [logterm: 6, index: 90] at term 8
 *
 * We build logs that have those ends and share as many entries as they can. A log is given by the last
 * index of each of its terms, so a1 gets [{ term: 6, last: 90 }, { term: 7, last: 95 }].
 */

import { compact, partition, sortBy } from "es-toolkit";

import type { InitialMemberSpec } from "#model/cluster/scenarios/scenarios.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import {
  findMemberRestartedInSegment,
  listSegmentLines,
  type SegmentLine,
  type LogSegment,
} from "./segments.ts";
import type { LogLineToReproduce } from "./expected-lines.ts";

/** The term and index of the last entry of a Raft log, or of one term within it. */
interface LogEnd {
  readonly term: number;
  readonly last: number;
}

/** Tests whether a log is more up to date than another (Raft §5.4.1). */
export const isAheadOf = (a: LogEnd, b: LogEnd): boolean =>
  a.term > b.term || (a.term === b.term && a.last > b.last);

export interface InitialLeader {
  /** It is null if no member follows a leader. `term` is then the highest term of any member. */
  readonly id: string | null;
  readonly term: number;
}

/** Returns the commit index and the Raft log of each member, given the members' terms. */
export function deriveInitialLogs(
  segment: LogSegment,
  leader: InitialLeader,
  terms: readonly number[],
  electionMs: number,
): Pick<InitialMemberSpec, "commit" | "log">[] {
  // If the leader of a term is elected during the segment, no entries of that term exist yet.
  const maxEntryTerm = leader.id === null ? Math.max(...terms) : leader.term;
  const mentions = listLoggedLastEntries(segment).filter(({ term }) => term <= maxEntryTerm);
  const ends = findInitialLogEnds(segment, mentions, leader, electionMs);
  const knownEnds = sortBy(compact(ends), ["term", "last"]);

  // A member whose log end is never shown is as up to date as its term allows.
  const newestLog = buildLog(findNewestEnd(knownEnds, leader), knownEnds);
  const logs = ends.map((end, i) =>
    end === undefined
      ? newestLog.filter(({ term }) => term <= terms[i]!)
      : buildLog(end, knownEnds),
  );

  // Whatever a quorum shares with the newest log is committed.
  const shared = logs.map((log) => countSharedEntries(log, newestLog));
  const committed = shared.toSorted((a, b) => b - a)[quorumSize(logs.length) - 1]!;
  return logs.map((log, i) => ({ commit: Math.min(committed, shared[i]!), log }));
}

/** A leader has at least one entry of its own term, whether or not a line shows it. */
function findNewestEnd(sortedEnds: readonly LogEnd[], leader: InitialLeader): LogEnd {
  const newest = sortedEnds.at(-1) ?? { term: leader.term, last: 1 };
  const lacksLeadersEntry = leader.id !== null && newest.term < leader.term;
  return lacksLeadersEntry ? { term: leader.term, last: newest.last + 1 } : newest;
}

/** Builds a log that has a given end, and as many entries as possible of the logs with older ends. */
function buildLog(end: LogEnd, sortedEnds: readonly LogEnd[]): LogEnd[] {
  let oldest = { term: end.term, last: end.last };
  const log = [oldest];
  for (const { term, last } of sortedEnds.toReversed()) {
    if (term >= oldest.term) continue;
    // The entries of a term stop before any entry that is known to be of a later term.
    const later = [oldest, ...sortedEnds].filter((other) => other.term > term);
    oldest = { term, last: Math.min(last, ...later.map((other) => other.last - 1)) };
    log.unshift(oldest);
  }
  return log.filter(({ last }) => last > 0);
}

function countSharedEntries(log: readonly LogEnd[], newestLog: readonly LogEnd[]): number {
  const end = log.at(-1);
  const sameTerm = newestLog.find(({ term }) => term === end?.term);
  return end === undefined || sameTerm === undefined ? 0 : Math.min(end.last, sameTerm.last);
}

/** A mention of a member's last Raft entry. */
export interface LoggedLastEntry extends LogEnd {
  /** The ID of the member whose Raft log ends in the entry. */
  readonly owner: string;
  /** The line, or null for the restart that begins the segment. */
  readonly line: SegmentLine | null;
}

/** Lists every mention of a member's last Raft entry in a segment, in causal order. */
export function listLoggedLastEntries(segment: LogSegment): LoggedLastEntry[] {
  const restartLines = segment.members.flatMap((member) => member.restartLines);
  return [
    ...restartLines.flatMap((line) => readLastEntries(line, null)),
    ...listSegmentLines(segment).flatMap((line) => readLastEntries(line.restart ?? line, line)),
  ];
}

function readLastEntries(
  { fields }: LogLineToReproduce,
  line: SegmentLine | null,
): LoggedLastEntry[] {
  const entries: LoggedLastEntry[] = [];
  if ("lastTerm" in fields)
    entries.push({ owner: fields.node, term: fields.lastTerm, last: fields.lastIndex, line });
  if ("logTerm" in fields)
    entries.push({ owner: fields.node, term: fields.logTerm, last: fields.index, line });
  if ("messageIndex" in fields)
    entries.push({
      owner: fields.from,
      term: fields.messageLogTerm,
      last: fields.messageIndex,
      line,
    });
  return entries;
}

/** The most client writes that an execution makes to reach a logged index. */
export const maxReplayedWrites = 2000;

/**
 * Returns the log end with which each member starts, or undefined if none is shown. It is usually the
 * first that a line shows. But clients go on writing during a segment, so an end that is first shown late
 * may not have existed at the start. That member starts with an earlier end, and the search makes the
 * writes in between.
 */
function findInitialLogEnds(
  segment: LogSegment,
  mentions: readonly LoggedLastEntry[],
  leader: InitialLeader,
  electionMs: number,
): (LogEnd | undefined)[] {
  const firstMentions = segment.members.map(({ id }) => mentions.find(({ owner }) => owner === id));

  // A leader that loses its followers goes on writing, so its own entries may be recent.
  const isRejoin = findMemberRestartedInSegment(segment) !== undefined;
  const trusted = mentions.filter(
    (mention) => firstMentions.includes(mention) && (isRejoin || mention.owner !== leader.id),
  );
  const atStart = findNewestEarlyEnd(trusted, electionMs);
  if (atStart === null) return firstMentions;

  const isWrittenLater = ({ term, last }: LogEnd): boolean =>
    term === atStart.term && last > atStart.last && last <= atStart.last + maxReplayedWrites;
  return firstMentions.map((end) => (end !== undefined && isWrittenLater(end) ? atStart : end));
}

/**
 * Returns the newest end that is shown within an election timeout of the second mention. The first alone
 * says little, since it is usually of the member that disrupts the cluster, whose log may be far behind.
 */
function findNewestEarlyEnd(
  mentions: readonly LoggedLastEntry[],
  electionMs: number,
): LogEnd | null {
  const [first, second = first] = mentions;
  if (second === undefined) return null;

  // The restart that begins the segment, and any line without a timestamp, count as the earliest.
  const timeOf = ({ line }: LoggedLastEntry): number => line?.line.timestamp?.ms ?? -Infinity;
  return mentions
    .filter((mention) => timeOf(mention) <= timeOf(second) + electionMs)
    .reduce((newest, mention) => (isAheadOf(mention, newest) ? mention : newest));
}

/**
 * Undoes the leader's latest client writes, so that the search can make them again and have them in
 * flight. The running members whose last entry is of the leader's term all lose their entries from the
 * shortest one's last entry on. Returns `cluster` itself if that is impossible.
 */
export function rewindBeforeLatestClientWrites(
  cluster: readonly InitialMemberSpec[],
): readonly InitialMemberSpec[] {
  const term = cluster.find(({ role }) => role === "leader")?.term;
  if (term === undefined) return cluster;

  const lastIndexOf = ({ log }: InitialMemberSpec) => log.at(-1)?.last ?? 0;
  const upToDate = cluster.filter(({ log }) => log.at(-1)?.term === term);
  const [running, stopped] = partition(upToDate, ({ condition }) => condition === "up");
  const last = Math.min(...running.map(lastIndexOf)) - 1;

  // The leader's first entry must remain, and a stopped member cannot have an entry before the leader.
  const keepsEntryOfTerm = ({ log }: InitialMemberSpec) => (log.at(-2)?.last ?? 0) < last;
  if (!running.every(keepsEntryOfTerm) || stopped.some((member) => lastIndexOf(member) > last))
    return cluster;

  return cluster.map((member) =>
    running.includes(member)
      ? { ...member, commit: last, log: member.log.with(-1, { term, last }) }
      : member,
  );
}
