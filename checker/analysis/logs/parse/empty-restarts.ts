/**
 * Tells a member that has lost its data from a new one. Both start in term 0:
 *
 *     newRaft a1 [peers: [], term: 0, commit: 0, applied: 0, lastindex: 0, lastterm: 0]
 *
 * The member's own earlier lines decide that. But `kubectl logs` gives only the last process, so the logs of
 * its peers are asked too. Their clocks may be off by seconds, or by a time zone.
 */

import type {
  LogLine,
  MemberHistory,
  RaftLogLine,
  Reset,
} from "#checker/analysis/logs/history/history.ts";
import { readOwnTerm } from "#checker/analysis/logs/history/missing-lines.ts";

export interface ResettingStart extends Pick<Reset, "kind" | "line" | "earlier"> {
  readonly member: MemberHistory;
}

/** Returns a member's first start without data that follows a sign that it had some. */
export function findEmptyRestart(
  member: MemberHistory,
  all: readonly MemberHistory[],
): ResettingStart | null {
  const emptyStarts = member.raft.filter(isEmptyStart);
  const [first] = emptyStarts;
  if (first === undefined) return null;

  // A new cluster begins in term 1.
  const own = member.raft.find(({ parsed }) => (readOwnTerm(parsed) ?? 0) > 1);
  const restart = own && emptyStarts.find((start) => followsInOneLog(own, start));
  if (restart !== undefined) return { kind: "emptied", member, line: restart };

  for (const peer of all.filter((each) => each !== member)) {
    const earlier = findEarlierPart(first, member, peer) ?? findOlderCluster(first, member, peer);
    if (earlier !== undefined) return { kind: "seemsEmptied", member, line: first, earlier };
  }
  return null;
}

const isEmptyStart = ({ parsed }: RaftLogLine): boolean =>
  (parsed.kind === "newRaft" || parsed.kind === "becameFollower") && parsed.fields.term === 0;

/** Returns how much later the second line is dated, or null if the timestamps cannot be compared. */
function measureGapMs(
  { timestamp: first }: LogLine,
  { timestamp: second }: LogLine,
): number | null {
  if (first === null || second?.basis !== first.basis || first.basis === "uptime") return null;
  return second.ms - first.ms;
}

/**
 * Tests whether `second` was really written after `first`. A second file may be a copy of the log in
 * another format, whose first start must not count as a restart.
 */
function followsInOneLog(first: LogLine, second: LogLine): boolean {
  if (second.order < first.order) return false;
  const gapMs = measureGapMs(first, second);
  return gapMs === null ? first.location.file === second.location.file : gapMs > 0;
}

/** etcd itself warns of clocks that differ by a second, and a timestamp may be cut to seconds. */
const usualClockErrorMs = 2000;

/** No two time zones are further apart. */
const maxTimeZoneDifferenceMs = 26 * 3_600_000;

/** Returns a peer's line in which the member has led, campaigned or voted before its empty start. */
function findEarlierPart(
  start: LogLine,
  member: MemberHistory,
  peer: MemberHistory,
): LogLine | undefined {
  const sighting = peer.raft.find(
    ({ parsed: { fields } }) =>
      ("lead" in fields && fields.lead === member.id) ||
      ("from" in fields && fields.from === member.id),
  );
  if (sighting === undefined) return undefined;

  const gapMs = measureGapMs(sighting, start) ?? 0;
  if (gapMs <= usualClockErrorMs) return undefined;
  return gapMs <= maxTimeZoneDifferenceMs && isSameHistory(sighting, member, peer)
    ? undefined
    : sighting;
}

/**
 * Tests whether a peer's seemingly earlier line is explained by a wrong clock. In that case, the
 * member's own log reaches back to the same election. Two clusters can have the same first leader by
 * chance, so the two members must also have been connected.
 */
function isSameHistory(sighting: LogLine, member: MemberHistory, peer: MemberHistory): boolean {
  const [ownFirst] = listLeaders(member);
  const ofPeer = listLeaders(peer);
  const next = ofPeer.find(({ order }) => order >= sighting.order);
  if (ownFirst === undefined) return next === undefined;
  if (next !== undefined && next.term < ownFirst.term) return false;

  const isContradicted = ofPeer.some(
    ({ lead, term }) => term === ownFirst.term && lead !== ownFirst.lead,
  );
  const hadContact = member.server.some(
    ({ event }) => event.kind === "peerActive" && event.peer === peer.id,
  );
  return hadContact && !isContradicted;
}

const listLeaders = ({ raft }: MemberHistory) =>
  raft.flatMap(({ parsed, order }) =>
    parsed.kind === "electedLeader" ? { ...parsed.fields, order } : [],
  );

/** If the member founds a cluster, returns a line of a peer that had been running with data before. */
function findOlderCluster(
  start: LogLine,
  member: MemberHistory,
  peer: MemberHistory,
): LogLine | undefined {
  // A member that joins an existing cluster stays in term 0 until it hears from the leader.
  const foundsCluster = member.raft.some(
    ({ parsed }) => parsed.kind === "becameFollower" && parsed.fields.term === 1,
  );
  const first = peer.raft[0] ?? peer.server.find(({ event }) => "peer" in event);
  if (!foundsCluster || first === undefined || peer.raft.some(showsNewCluster)) return undefined;
  return (measureGapMs(first, start) ?? 0) > usualClockErrorMs ? first : undefined;
}

/** A founder is in term 1 until it campaigns, and has only entries of that term until there is a leader. */
function showsNewCluster({ parsed }: RaftLogLine): boolean {
  if ("logTerm" in parsed.fields && parsed.fields.logTerm <= 1) return true;
  return (readOwnTerm(parsed) ?? Infinity) <= 1;
}
