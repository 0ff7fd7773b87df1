/** Determines who the voters were at each time, from configurations, campaigns and removals. */

import { difference, union, uniq } from "es-toolkit";

import { type HistoryEvent, isRaftHistoryEvent } from "./causal-order.ts";
import {
  isExitLine,
  type MemberAlias,
  type MemberHistory,
  type MemberWithoutLog,
  type RaftLogLine,
} from "./history.ts";
import { findFirstAfterTime } from "./intervals.ts";

const isStartupLine = ({ kind, fields }: RaftLogLine["parsed"]): boolean =>
  kind === "becameFollower" || kind === "newRaft" || "voters" in fields;

/** A starting member handles messages while it replays its changes of membership this fast. */
const maxReplayGap = { lines: 20, ms: 500 };

/** Tests whether another configuration of the same process follows the line `raft[i]` at once. */
const isReplayUnfinished = (raft: readonly RaftLogLine[], i: number): boolean =>
  raft
    .slice(i + 1, i + 1 + maxReplayGap.lines)
    .some(
      ({ parsed, process, timestamp }) =>
        "voters" in parsed.fields &&
        process === raft[i]!.process &&
        (timestamp?.ms ?? Infinity) - (raft[i]!.timestamp?.ms ?? 0) < maxReplayGap.ms,
    );

/** Returns the lines of a member that complete a list of the voters, each with the voters' IDs. */
export function listLoggedVoters({ id, raft }: MemberHistory): Map<RaftLogLine, readonly string[]> {
  const lists = new Map<RaftLogLine, readonly string[]>();
  let campaign: string[] = [];
  let isStarting = true;
  for (const [i, line] of raft.entries()) {
    const { kind, fields } = line.parsed;
    const next = raft[i + 1]?.parsed;
    let voters: readonly string[] = [];
    if (kind === "becameCandidate" || kind === "becamePreCandidate") {
      campaign = [id];
    } else if (kind === "sentVoteRequest" && campaign.length > 0) {
      campaign.push(fields.to);
      if (next !== undefined && next.kind !== kind) [voters, campaign] = [campaign, []];
    } else if (kind === "receivedVote" && fields.from === id) {
      // A candidate that wins without requesting any votes is the only voter.
      if (next?.kind === "becameLeader" || next?.kind === "becameCandidate") voters = campaign;
    } else if (kind === "newRaft") {
      voters = fields.peers.filter((peer) => peer !== "");
    } else if ("voters" in fields) {
      // A starting member adds the voters one at a time, and its log may end before the last.
      const isLast =
        next === undefined ? lists.size > 0 && fields.voters.length > 1 : !isStartupLine(next);
      if (!isStarting || (isLast && !isReplayUnfinished(raft, i)))
        voters = fields.voters.filter((voter) => voter !== "0");
    }
    if (!("voters" in fields))
      isStarting = isStartupLine(line.parsed) || (isStarting && isReplayUnfinished(raft, i));
    if (voters.length > 0) lists.set(line, [...new Set(voters)]);
  }
  return lists;
}

/**
 * A campaign names each voter in a line of its own, which may have been lost. So its list gains those that
 * log its request. If the logs have the server's lines, which should report a removal, it also gains the
 * earlier voters, except those that write no more lines and that the later lists omit too.
 */
function completeCampaigns(lists: Map<object, readonly string[]>, all: readonly HistoryEvent[]) {
  const events = all.filter(isRaftHistoryEvent);
  const lastSeen = new Map<string, number>();
  for (const [i, { line, member }] of events.entries())
    for (const id of lists.get(line) ?? [member.id]) lastSeen.set(id, i);
  const lastList = events.findLastIndex(({ line }) => lists.has(line));
  let latest: RaftLogLine | undefined;
  for (const [i, { line, member }] of events.entries()) {
    const [known, own] = [(latest && lists.get(latest)) ?? [], lists.get(line)];
    const { kind, fields } = line.parsed;
    const continues = own?.some((id) => known.includes(id)) && events.length < all.length;
    const remaining = known.filter((id) => i === lastList || lastSeen.get(id)! > i);
    if (kind === "sentVoteRequest" && continues) lists.set(line, union(own!, remaining));
    const candidate = latest?.parsed.kind === "sentVoteRequest" && latest.parsed.fields.node;
    if ("vote" in fields && fields.from === candidate)
      lists.set(latest!, union(known, [member.id]));
    if (own !== undefined) latest = line;
  }
}

/** A list of voters holds from the change of membership before it to the one after it. */
export function createVoterLookup(
  members: readonly MemberHistory[],
  all: readonly HistoryEvent[],
): (timeMs: number) => string[] | null {
  const byLine = new Map<object, readonly string[]>(
    members.flatMap((m) => [...listLoggedVoters(m)]),
  );
  const changes = all.filter(({ line }) =>
    line.source === "raft"
      ? "voters" in line.parsed.fields
      : line.event.kind === "memberMap" || line.event.kind === "removed",
  );
  const removals = changes.filter((change) => findRemovedMember(change) !== null);
  const lists = all.filter(({ line }) => byLine.has(line));
  completeCampaigns(byLine, all);
  return (timeMs) => {
    const endMs = findFirstAfterTime(changes, timeMs)?.timeMs ?? Infinity;
    const list = lists.findLast((candidate) => candidate.timeMs < endMs) ?? lists[0];
    if (list === undefined) return null;
    const voters = new Set(byLine.get(list.line));
    for (const removal of removals.toReversed()) {
      if (removal.timeMs <= timeMs) voters.delete(findRemovedMember(removal)!);
      else if (removal.timeMs < list.timeMs) voters.add(findRemovedMember(removal)!);
    }
    return voters.size === 0 ? null : [...voters];
  };
}

/** Returns the ID of the member whose removal a line reports, or null. */
export const findRemovedMember = ({ member, line }: HistoryEvent): string | null =>
  line.source === "server" && line.event.kind === "removed"
    ? (line.event.member ?? member.id)
    : null;

/** Returns the member IDs that a member's log mentions, including its own. */
export function listMentionedIds({ id, raft, server }: MemberHistory): ReadonlySet<string> {
  const mentioned = new Set([id]);
  for (const { parsed } of raft) {
    const fields = parsed.fields as Readonly<Record<string, unknown>>;
    for (const key of ["from", "to", "lead", "vote"]) {
      const peer = fields[key];
      if (typeof peer === "string" && peer !== "0") mentioned.add(peer);
    }
  }
  for (const { event } of server) if ("peer" in event) mentioned.add(event.peer);
  return mentioned;
}

/** Returns the members that the logs or the user mention, but whose own log is missing. */
export function listMembersWithoutLog(
  members: readonly MemberHistory[],
  names: ReadonlyMap<string, string | null>,
  userAliases: readonly MemberAlias[],
): readonly MemberWithoutLog[] {
  const present = new Set(members.map(({ id }) => id));
  const loggedIds = members.flatMap((member) => [...listMentionedIds(member)]);
  const configuredIds = members
    .flatMap(({ raft }) => raft)
    .flatMap(({ parsed: { kind, fields } }) =>
      kind === "switchedConfiguration" ? [...fields.voters, ...fields.learners] : [],
    );
  const mentioned = new Set([...userAliases.map(({ id }) => id), ...loggedIds, ...configuredIds]);
  return [...mentioned]
    .filter((id) => !present.has(id))
    .toSorted()
    .map((id) => ({ id, name: names.get(id) ?? null }));
}

/** Tests whether a log states its member's ID. Otherwise, `id` is the member's name. */
export const hasId = ({ id, raft }: MemberHistory) => raft.length > 0 || /^[\da-f]{8,16}$/.test(id);

/** Returns the members whose logs state no ID, and may be those of the member with this one. */
export const listPossibleLogs = (id: string, members: readonly MemberHistory[]): MemberHistory[] =>
  members.filter((member) => !hasId(member) && !listMentionedIds(member).has(id));

/** Returns the number of voters that was last logged, or else the odd one that fits the quorum. */
export function inferClusterSize(members: readonly MemberHistory[]): number | null {
  const voters = members.flatMap((member) => [...listLoggedVoters(member).values()]).at(-1);
  const quorum = members
    .flatMap(({ raft }) => raft)
    .flatMap(({ parsed: { fields } }) => ("quorum" in fields ? fields.quorum : []))
    .at(-1);
  return voters?.length ?? (quorum ? quorum * 2 - 1 : null);
}

/** The peers see an exit at once. This allows for a shutdown, and for a small clock offset. */
const maxExitDelayMs = 2000;

/**
 * Finds the ID of a member whose log states none, as after a rotation. Its log must end with an exit
 * just when the connections of one member without a log closed, and no other log may fit as well.
 */
export function inferIdFromExit(member: MemberHistory, members: readonly MemberHistory[]) {
  function listCandidates(own: MemberHistory): string[] {
    const exit = own.server.findLast(isExitLine)?.timestamp;
    if (hasId(own) || exit == null) return [];
    const closed = members
      .flatMap(({ server }) => server)
      .filter(({ timestamp }) => timestamp && Math.abs(timestamp.ms - exit.ms) <= maxExitDelayMs)
      .flatMap(({ event }) => ("isAttempt" in event && !event.isAttempt ? event.peer : []));
    return difference(uniq(closed), [...members.map(({ id }) => id), ...listMentionedIds(own)]);
  }
  const [id, ...others] = listCandidates(member);
  if (id === undefined || others.length > 0) return null;
  return members.some((other) => other !== member && listCandidates(other).includes(id))
    ? null
    : id;
}
