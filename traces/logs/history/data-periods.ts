/**
 * Finds where a member's data was replaced. Raft assumes that a member keeps its disk, but an operator
 * who repairs a cluster may not. Each kind of repair shows at the next start:
 *
 *     forcing restart of member a1 in cluster 5f …                 "forced": --force-new-cluster
 *     newRaft a1 [peers: [a1,b2,c3], term: 1, …, applied: 3, …]    "restored": from a snapshot
 *     newRaft a1 [peers: [], term: 0, …, lastindex: 0, …]          "empty": wiped, or a new member
 *     restarting member a1 in cluster 7e …                         "foreign": of another cluster
 *
 * A *data period* is the time from one such start, or from the beginning of the log, to the next.
 * lineages.ts then decides to which history of Raft each period belongs.
 */

import { maxBy, sortBy } from "es-toolkit";

import { groupToMap } from "#traces/util/group.ts";
import type { CausallyOrderedEvents, HistoryEvent } from "./causal-order.ts";
import type { LogTimestamp, MemberHistory, RaftLogLine, ServerLogLine } from "./history.ts";
import type { MemberId, MemberName } from "./identifiers.ts";

type ReplacedData = "forced" | "restored" | "empty" | "foreign";

/** What one member's own log shows about a data period. */
export interface LoggedDataPeriod {
  /** What the member started with. It is null if nothing shows that its data was replaced. */
  readonly data: ReplacedData | null;
  /** The first line of the period. */
  readonly first: HistoryEvent;
  /** The line that shows `data`. */
  readonly sign: HistoryEvent;
  /** The period before, which has another member ID if that changed with the data. */
  readonly previous: LoggedDataPeriod | undefined;
  readonly clusterId: string | undefined;
  readonly highestTerm: number;
  /** Whether the member voted for a candidate that had no entry of any leader. */
  readonly hasVotedForEmptyLog: boolean;
  /** The first line that names a leader, or in which the member panics at a leader's commit index. */
  readonly contact: HistoryEvent | undefined;
}

type OpenPeriod = { -readonly [Key in keyof LoggedDataPeriod]: LoggedDataPeriod[Key] };

/** Lists the periods of all members, in chronological order. */
export function listDataPeriods(
  members: readonly MemberHistory[],
  order: CausallyOrderedEvents,
): readonly LoggedDataPeriod[] {
  const periods: OpenPeriod[] = [];
  const findLatest = (member: MemberHistory | undefined) =>
    periods.findLast(({ first }) => first.member === member);

  const processes = groupToMap(order.all, ({ member, line }) => `${member.id} ${line.process}`);
  for (const events of processes.values()) {
    const { member } = events[0]!;
    let period = findLatest(member);
    const started = beginPeriod(events, period ?? findLatest(findPredecessor(member, members)));
    if (period === undefined || replacesData(started, period)) {
      period = started;
      periods.push(period);
    }
    period.clusterId ??= started.clusterId;
    for (const event of events) addLine(period, event);
  }
  return periods;
}

/** Returns the period that a process would begin. */
function beginPeriod(
  process: readonly HistoryEvent[],
  previous: LoggedDataPeriod | undefined,
): OpenPeriod {
  const first = process[0]!;
  const [clusterId] = process.flatMap(({ line }) =>
    line.source === "server" && line.event.kind === "started" ? (line.event.clusterId ?? []) : [],
  );
  const sign = process.find((event) => readReplacedData(event) !== null) ?? first;
  const data =
    readReplacedData(sign) ?? (hasOtherClusterId({ clusterId, previous }) ? "foreign" : null);

  const nothingSeenYet = { highestTerm: 0, hasVotedForEmptyLog: false, contact: undefined };
  return { data, first, sign, previous, clusterId, ...nothingSeenYet };
}

function readReplacedData({ line }: HistoryEvent): ReplacedData | null {
  if (line.source === "server") {
    if (line.event.kind !== "started") return null;
    if (line.event.mode === "forced") return "forced";
    return line.event.mode === "new" ? "empty" : null;
  }
  if (line.parsed.kind !== "newRaft") return null;

  const { term, applied, lastIndex, peers } = line.parsed.fields;
  if (term === 0 && lastIndex === 0) return "empty";
  // "snapshot restore" writes a Raft snapshot of term 1, with one entry for each member.
  return term === 1 && applied === lastIndex && applied === peers.length ? "restored" : null;
}

function replacesData(started: LoggedDataPeriod, current: LoggedDataPeriod): boolean {
  // Until it has a leader, a member starts with the same data each time.
  const isSameDataAgain =
    started.data === current.data && current.contact === undefined && !hasOtherClusterId(started);
  return started.data !== null && !isSameDataAgain;
}

function addLine(period: OpenPeriod, event: HistoryEvent): void {
  if (event.line.source === "server") return;
  const { kind, fields } = event.line.parsed;
  if ("term" in fields) period.highestTerm = Math.max(period.highestTerm, fields.term);
  if (kind === "castVote" && fields.messageLogTerm < firstLeaderTerm)
    period.hasVotedForEmptyLog = true;
  if (kind === "commitOutOfRange" || readLeader(event) !== null) period.contact ??= event;
}

/** A new etcd cluster starts in term 1, so no leader precedes one of this term. */
export const firstLeaderTerm = 2;

export interface NamedLeader {
  readonly id: MemberId;
  readonly term: number;
}

/** Returns the leader whose election a line reports, or null. */
export function readLeader({ line, member }: HistoryEvent): NamedLeader | null {
  if (line.source === "server") return null;
  const { kind, fields } = line.parsed;
  if (kind === "becameLeader") return { id: member.id, term: fields.term };
  return kind === "electedLeader" ? { id: fields.lead, term: fields.term } : null;
}

/** Tests whether a period and the one before it both state a cluster ID, and not the same. */
export const hasOtherClusterId = ({
  clusterId,
  previous,
}: Pick<LoggedDataPeriod, "clusterId" | "previous">): boolean =>
  clusterId !== undefined && previous?.clusterId !== undefined && previous.clusterId !== clusterId;

/** Tests whether the member had been part of a working cluster before the period. */
export function hadData({ previous }: LoggedDataPeriod): boolean {
  if (previous === undefined) return false;
  const wasRunningBeforeLog = !previous.first.member.processes[0]!.begins;
  return previous.highestTerm >= firstLeaderTerm || wasRunningBeforeLog;
}

/** Returns the name that a member's own lines state. */
export const findLoggedName = ({ server }: MemberHistory): MemberName | undefined =>
  server.flatMap(({ event }) => (event.kind === "name" ? event.name : []))[0];

/**
 * A server whose data is replaced can get a new ID, and then looks like a further member. This finds
 * the member that it was before: one whose log ends before this one starts, and that has the same name
 * or stands above it in the same file.
 */
export function findPredecessor(
  member: MemberHistory,
  all: readonly MemberHistory[],
): MemberHistory | undefined {
  if (member.processes[0]?.begins !== true) return undefined;
  const [first] = listTimedLines(member);
  if (first === undefined) return undefined;

  const earlier = all.flatMap((other) => {
    if (other === member) return [];
    const last = maxBy(listTimedLines(other), ({ timestamp }) => timestamp.ms);
    if (last?.timestamp.basis !== first.timestamp.basis) return [];
    return last.timestamp.ms <= first.timestamp.ms ? { other, last } : [];
  });

  const namesakes = earlier.filter(({ other }) => other.name === member.name);
  if (namesakes.length > 0) return maxBy(namesakes, ({ last }) => last.timestamp.ms)?.other;

  const { file, line } = first.location;
  const above = earlier.filter(
    ({ other, last: { location } }) =>
      location.file === file && location.line < line && !stateDifferentNames(other, member),
  );
  return maxBy(above, ({ last }) => last.location.line)?.other;
}

type TimedLine = (RaftLogLine | ServerLogLine) & { readonly timestamp: LogTimestamp };

const listTimedLines = ({ raft, server }: MemberHistory): TimedLine[] =>
  sortBy([...raft, ...server], ["order"]).filter(
    (line): line is TimedLine => line.timestamp !== null,
  );

function stateDifferentNames(a: MemberHistory, b: MemberHistory): boolean {
  const [nameA, nameB] = [findLoggedName(a), findLoggedName(b)];
  return nameA !== undefined && nameB !== undefined && nameA !== nameB;
}
