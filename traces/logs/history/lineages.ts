/**
 * Divides logs into lineages. A lineage is one history of Raft: a forced new cluster, a restored
 * snapshot or a new bootstrap begins another, with terms and entries of its own. etcd may keep the
 * IDs of the members and of the cluster, so a member belongs to the lineage of its first leader.
 */

import { compact, maxBy, sortBy, takeWhile, uniq } from "es-toolkit";

import { groupToMap } from "#traces/util/group.ts";
import {
  computeCausalOrder,
  type CausallyOrderedEvents,
  type HistoryEvent,
} from "./causal-order.ts";
import type { LogHistory, MemberHistory, RaftLogLine } from "./history.ts";
import { inferClusterSize, listLoggedVoters, listMembersWithoutLog } from "./membership.ts";
import { readReceipt } from "./message-edges.ts";
import { defaultElectionMs } from "./timers.ts";

/** The processes of a member from the start of its log, or from a change of its data, to the next. */
export interface DataPeriod {
  /** What the member started with. It is null if nothing shows that its data was replaced. */
  readonly data: "forced" | "restored" | "empty" | "foreign" | null;
  /** The first line of the period, and the line that shows `data`. */
  readonly first: HistoryEvent;
  readonly sign: HistoryEvent;
  /** The period before, which has another member ID if that changed with the data. */
  readonly previous: DataPeriod | undefined;
  clusterId: string | undefined;
  highestTerm: number;
  hasVotedForEmptyLog?: boolean;
  /** The first line that names a leader, or in which the member panics at a leader's commit index. */
  contact: HistoryEvent | undefined;
  /** 0 is the lineage in which the logs begin. It is undefined only while it is being determined. */
  lineage?: number;
}

/** A new etcd cluster starts in term 1, so no leader precedes one of this term. */
export const firstLeaderTerm = 2;

export interface Lineages {
  /** The periods of all members, in chronological order. */
  readonly periods: readonly DataPeriod[];
  /** Returns a member's lineage at a position in the causal order, by default at the end. */
  readonly lineageOf: (id: string, position?: number) => number;
}

/** Returns the name that a member's own lines state. */
export const findLoggedName = ({ server }: MemberHistory): string | undefined =>
  server.flatMap(({ event }) => (event.kind === "name" ? event.name : []))[0];

/** Returns the member whose log, under the same name or in the same file, this member's continues. */
export function findPredecessor(member: MemberHistory, all: readonly MemberHistory[]) {
  const listLines = ({ raft, server }: MemberHistory) =>
    sortBy([...raft, ...server], ["order"]).filter(({ timestamp }) => timestamp !== null);
  const [first] = member.processes[0]?.begins ? listLines(member) : [];
  const earlier = all.flatMap((other) => {
    const last =
      first && other !== member
        ? maxBy(listLines(other), ({ timestamp }) => timestamp!.ms)
        : undefined;
    if (last === undefined || last.timestamp!.basis !== first!.timestamp!.basis) return [];
    return last.timestamp!.ms <= first!.timestamp!.ms ? { ...last, other } : [];
  });
  const namesakes = earlier.filter(({ other }) => other.name === member.name);
  const above = earlier.filter(
    ({ location, other }) =>
      location.file === first!.location.file &&
      location.line < first!.location.line &&
      uniq(compact([other, member].map(findLoggedName))).length < 2,
  );
  return (
    maxBy(namesakes, ({ timestamp }) => timestamp!.ms) ??
    maxBy(above, ({ location }) => location.line)
  )?.other;
}

function classifyData({ line }: HistoryEvent): DataPeriod["data"] {
  if (line.source === "server") {
    const mode = line.event.kind === "started" && line.event.mode;
    if (mode === "forced") return mode;
    return mode === "new" ? "empty" : null;
  }
  if (line.parsed.kind !== "newRaft") return null;
  const { term, applied, lastIndex, peers } = line.parsed.fields;
  if (term === 0 && lastIndex === 0) return "empty";
  // "snapshot restore" writes a Raft snapshot of term 1, with one entry for each member.
  return term === 1 && applied === lastIndex && applied === peers.length ? "restored" : null;
}

function readLeader({ line, member }: HistoryEvent): { id: string; term: number } | null {
  if (line.source === "server") return null;
  const { kind, fields } = line.parsed;
  if (kind === "becameLeader") return { id: member.id, term: fields.term };
  return kind === "electedLeader" ? { id: fields.lead, term: fields.term } : null;
}

function listDataPeriods({ all }: CausallyOrderedEvents, { members }: LogHistory): DataPeriod[] {
  const periods: DataPeriod[] = [];
  const processes = groupToMap(all, ({ member, line }) => `${member.id} ${line.process}`);
  for (const events of processes.values()) {
    const first = events[0]!;
    const findLast = (member?: MemberHistory) => periods.findLast((p) => p.first.member === member);
    let period = findLast(first.member);
    const previous = period ?? findLast(findPredecessor(first.member, members));
    const [clusterId] = events.flatMap(({ line }) =>
      line.source === "server" && line.event.kind === "started" ? (line.event.clusterId ?? []) : [],
    );
    const isForeign = hasOtherClusterId({ clusterId, previous });
    const sign = events.find(classifyData) ?? first;
    const data = classifyData(sign) ?? (isForeign ? "foreign" : null);
    // Until it has a leader, a member starts with the same data each time.
    const isRepeated = period?.data === data && period.contact === undefined && !isForeign;
    if (period === undefined || (data !== null && !isRepeated))
      periods.push(
        (period = { data, first, sign, previous, clusterId, highestTerm: 0, contact: undefined }),
      );
    period.clusterId ??= clusterId;
    for (const event of events) {
      if (event.line.source === "server") continue;
      const { kind, fields } = event.line.parsed;
      if ("term" in fields) period.highestTerm = Math.max(period.highestTerm, fields.term);
      if (kind === "castVote" && fields.messageLogTerm <= 1) period.hasVotedForEmptyLog = true;
      if (kind === "commitOutOfRange" || readLeader(event) !== null) period.contact ??= event;
    }
  }
  return periods;
}

export const hasOtherClusterId = ({
  clusterId,
  previous,
}: Pick<DataPeriod, "clusterId" | "previous">): boolean =>
  clusterId !== undefined && (previous?.clusterId ?? clusterId) !== clusterId;

/** Tests whether the member had been part of a working cluster before the period. */
export const hadData = ({ previous }: DataPeriod): boolean =>
  previous !== undefined &&
  (previous.highestTerm > 1 || !previous.first.member.processes[0]!.begins);

export function findLineages(history: LogHistory, order: CausallyOrderedEvents): Lineages {
  const periods = listDataPeriods(order, history);
  const lineageOf = (id: string, position = Infinity): number =>
    periods.findLast(
      ({ first, lineage }) =>
        first.member.id === id && first.position <= position && lineage !== undefined,
    )?.lineage ?? 0;
  let count = 1;
  /** Returns the lineage that counted a member as a voter when its log began, if that settles it. */
  function findInherited({ data, first, previous, contact }: DataPeriod): number | undefined {
    const isJoining = data === "empty" && contact === undefined;
    if (previous?.first.member === first.member || (data !== null && !isJoining)) return undefined;
    return periods.findLast(
      ({ lineage = 0, data, first: { member, line, position } }) =>
        lineage > 0 &&
        position < first.position &&
        (isJoining || data === "restored") &&
        [...listLoggedVoters(member)].some(
          ([{ process }, voters]) => process >= line.process && voters.includes(first.member.id),
        ),
    )?.lineage;
  }
  function choose(period: DataPeriod): number {
    const { data, first, previous, contact, clusterId } = period;
    const inherited = findInherited(period);
    if (inherited !== undefined && contact === undefined) return inherited;
    const before = inherited ?? lineageOf((previous ?? period).first.member.id, first.position - 1);
    const leader = contact && readLeader(contact);
    const others = periods.filter(({ lineage }) => lineage === before);
    const isOtherCluster =
      hasOtherClusterId(period) ||
      others.some((other) => hasOtherClusterId({ clusterId, previous: other }));
    if (data === "forced") return count++;
    if (leader?.id === first.member.id) {
      // A member without the cluster's entries can only be elected by others that lack them too.
      const isLate = periods.some((other) =>
        other.data === "empty" && hadData(other)
          ? other.first.position < contact!.position
          : (other.contact ?? first).position < first.position,
      );
      const isNew = data === "restored" || (data !== null && isLate);
      return isNew || isOtherCluster ? count++ : before;
    }
    const leaderLog = (leader && order.byMember.get(leader.id)) ?? [];
    const led =
      leader && leaderLog[0] && leaderLog[0].position < contact.position
        ? lineageOf(leader.id, contact.position)
        : null;
    if (led !== null && led !== before) return led;
    // A log that ends too early does not show that the leader kept its data.
    const isLeaderOld = led !== null && leaderLog.at(-1)!.position > first.position;
    if (data === null || leader === null) return before;
    const joined = periods.findLast(
      (other) =>
        (other.lineage ?? 0) > before && other.data === data && other.clusterId === clusterId,
    )?.lineage;
    // Without the leader's log, its term or a vote for its empty log shows that it began anew.
    const oldTerm = Math.max(previous?.highestTerm ?? 0, firstLeaderTerm);
    const isNew =
      isOtherCluster ||
      (data === "restored" && !isLeaderOld && (leader?.term ?? 0) <= oldTerm) ||
      (hadData(period) && (period.hasVotedForEmptyLog || (leader?.term ?? Infinity) < oldTerm));
    if (isNew) return joined ?? count++;
    return led ?? joined ?? before;
  }
  // A leader's line precedes those of its followers, so its lineage is determined first.
  const dateOf = ({ data, first, contact }: DataPeriod) => (data === "forced" ? first : contact);
  for (const period of sortBy(periods, [(any) => dateOf(any)?.position ?? Infinity]))
    period.lineage = choose(period);
  return { periods, lineageOf };
}

/** A repaired member has to start and to time out before it takes part in an election. */
const minRepairMs = defaultElectionMs;

/**
 * Tests whether a repair that the logs do not show may lie between lines of one lineage.
 *
 * @param ids - The members that wrote the lines, or that the lines are about.
 */
export function mayHideRepair(
  events: readonly HistoryEvent[],
  ids: readonly string[],
  { periods, order }: Lineages & { readonly order: CausallyOrderedEvents },
): boolean {
  // A forced member is its only voter, whether or not the line about its start was kept.
  const isAlone = ({ member, line }: HistoryEvent): boolean => {
    const raft = member.raft.filter(({ process }) => process === line.process);
    return [...listLoggedVoters({ ...member, raft }).values()].at(-1)?.length === 1;
  };
  if (new Set(ids).size > 1 && events.some(isAlone)) return true;
  const repairs = periods.filter(({ lineage }) => lineage !== 0).map(({ first }) => first);
  // A repair repeats terms. Matching the messages of two lineages then looks like a clock's offset.
  for (const { offsetMs, isContradictory } of repairs.length > 0 ? order.clocks.offsets : [])
    if (isContradictory || Math.abs(offsetMs ?? 0) > minRepairMs) return true;
  const startMs = Math.min(...[...events, ...repairs].map(({ timeMs }) => timeMs));
  const endMs = Math.max(...events.map(({ timeMs }) => timeMs));
  /** Tests whether a member's log spans that time, and would show a start. */
  function isLogged(id: string): boolean {
    const own = periods.filter(({ first }) => first.member.id === id);
    if (own[0] === undefined || (own[0].first.timeMs > startMs && own[0].data === null))
      return false;
    const { raft, server } = own[0].first.member;
    return (
      order.byMember.get(id)!.at(-1)!.timeMs > endMs - minRepairMs &&
      own.every(({ data, contact }) => data === null || contact !== undefined) &&
      (raft.some(({ parsed }) => parsed.kind === "newRaft") ||
        server.some(({ event }) => event.kind === "streamUp"))
    );
  }
  // Only its first leader shows whether a member whose data was replaced stayed in its cluster.
  const leaders = periods
    .filter(({ data, first }) => data !== null && ids.includes(first.member.id))
    .filter(({ first }) => first.timeMs >= startMs && first.timeMs <= endMs)
    .flatMap(({ contact }) => (contact && readLeader(contact)?.id) ?? []);
  return endMs - startMs > minRepairMs && ![...ids, ...leaders].every(isLogged);
}

/**
 * Returns the lines of each lineage as a history of its own. A member's lines end before the first
 * message that it got from another lineage, because it may then hold entries of both.
 */
export function splitByLineage(history: LogHistory): LogHistory[] {
  const order = computeCausalOrder(history);
  const { lineageOf, periods } = findLineages(history, order);
  const groups = groupToMap(order.all, ({ member, position }) => lineageOf(member.id, position));
  if (groups.size < 2) return [history];
  const names = new Map([...history.absent, ...history.members].map(({ id, name }) => [id, name]));
  return [...groups].map(([lineage, events]) => {
    const isCrossing = ({ line, position }: HistoryEvent): boolean => {
      const from = line.source === "raft" && readReceipt(line.parsed)?.from;
      if (!from) return false;
      if (order.byMember.has(from)) return lineageOf(from, position) !== lineage;
      // A member without a log may have joined any later lineage.
      return periods.some((any) => any.lineage! > lineage && any.first.position < position);
    };
    const members = [...groupToMap(events, ({ member }) => member)].map(([member, own]) => {
      const lines = takeWhile(own, (event) => !isCrossing(event)).map(({ line }) => line);
      const raft = lines.filter((line): line is RaftLogLine => line.source === "raft");
      return { ...member, raft, server: lines.filter((line) => line.source === "server") };
    });
    const absent = listMembersWithoutLog(members, names, []);
    return { ...history, members, absent, clusterSize: inferClusterSize(members) };
  });
}
