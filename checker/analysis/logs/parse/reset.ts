/**
 * Ends the logs at the first *reset*: a start with which a member leaves the history of its cluster.
 *
 *     forcing restart of member a1 in cluster 5f …                 --force-new-cluster
 *     newRaft a1 [peers: [a1,b2,c3], term: 1, …, applied: 3, …]    a restored snapshot
 *     newRaft a1 [peers: [], term: 0, …, lastindex: 0, …]          an empty disk, if a1 has run before
 *     restarting member a1 in cluster 7e …                         another cluster than before
 *
 * Terms repeat after a reset, so later lines would seem to show two leaders in one term, and would
 * upset the estimates of the clocks. We do not try to tell which members left, or whether they returned.
 */

import { remove, sortBy, takeWhile } from "es-toolkit";

import type {
  LogLine,
  MemberHistory,
  RaftLogLine,
  Reset,
} from "#checker/analysis/logs/history/history.ts";
import { listMentionedIds } from "#checker/analysis/logs/history/membership.ts";
import { processOf } from "#checker/analysis/logs/history/settings.ts";
import {
  listConfiguredVoters,
  listLoggedVoters,
} from "#checker/analysis/logs/history/voter-lists.ts";
import { findEmptyRestart, type ResettingStart } from "./empty-restarts.ts";
import { findLoggedName } from "./member-names.ts";

type Members = readonly MemberHistory[];

/** Returns the first reset, and the members with the lines that precede its process. */
export function cutAtReset(whole: Members): { members: Members; reset: Reset | null } {
  const starts = [
    ...whole.flatMap(listRecoveries),
    ...whole.flatMap((member) => findEmptyRestart(member, whole) ?? []),
    ...listStartsInOtherClusters(whole),
    ...listMembersOfOtherClusters(whole),
  ];
  const [first] = sortBy(starts, [findStartMs]);
  if (first === undefined) return { members: whole, reset: null };

  const members = whole
    .map((member) => keepLinesBefore(first, member))
    .filter(({ raft, server }) => raft.length + server.length > 0);
  // A restore can give several servers one ID, so the name that this process states is the best.
  const { server, version } = processOf(first);
  const member = findLoggedName(server) ?? first.member.name;
  return { members, reset: { ...first, member, version } };
}

const resetPhrases: Readonly<Record<Reset["kind"], string>> = {
  forced: "was started with --force-new-cluster",
  restored: "was restored from a snapshot",
  emptied: "started again without its data",
  seemsEmptied:
    "started without data, although its cluster had run before, if the hosts' clocks agree",
  otherCluster: "ran in a second cluster",
  otherVoters: "lists none of the earlier members, so it may be of a second cluster",
};

/** Returns a clause such as "cp1 was restored from a snapshot". */
export const describeReset = ({ member, kind }: Reset): string => `${member} ${resetPhrases[kind]}`;

function listRecoveries(member: MemberHistory): ResettingStart[] {
  const forced = member.server.find(
    ({ event }) => event.kind === "started" && event.mode === "forced",
  );
  const restored = member.raft.find(showsRestoredSnapshot);

  const starts: ResettingStart[] = [];
  if (forced !== undefined) starts.push({ kind: "forced", member, line: forced });
  if (restored !== undefined) starts.push({ kind: "restored", member, line: restored });
  return starts;
}

/** "snapshot restore" writes a snapshot of term 1, with one entry for each member. */
function showsRestoredSnapshot({ parsed }: RaftLogLine): boolean {
  if (parsed.kind !== "newRaft") return false;
  const { term, applied, lastIndex, peers } = parsed.fields;
  return term === 1 && applied > 0 && applied === lastIndex && applied === peers.length;
}

/**
 * Finds a member of a second cluster whose start-up lines are missing. No chain of mentioned IDs leads
 * from the first member's log to it.
 */
function listMembersOfOtherClusters(members: Members): ResettingStart[] {
  const withVoters = members.flatMap((member) => {
    const [line] = listLoggedVoters(member).keys();
    return line === undefined ? [] : { member, line };
  });
  const [first, ...later] = sortBy(withVoters, [({ line }) => timeOf(line)]);
  if (first === undefined) return [];

  const mentions = members.map(listLinks);
  const known = new Set([first.member.id]);
  // The loop also visits the IDs that it adds.
  for (const id of known) {
    for (const ids of remove(mentions, (each) => each.has(id)))
      ids.forEach((other) => known.add(other));
  }

  const stranger = later.find(({ member }) => !known.has(member.id));
  return stranger === undefined ? [] : [{ kind: "otherVoters", ...stranger, earlier: first.line }];
}

/** Returns the IDs that tie a log to its cluster. Right after a start, it has heard from no peer yet. */
function listLinks(member: MemberHistory): ReadonlySet<string> {
  const ofRaft = member.raft.flatMap(({ parsed }) => listConfiguredVoters(parsed));
  const ofServer = member.server.flatMap(({ event }) => {
    if (event.kind === "started") return event.clusterId ?? [];
    if (event.kind !== "memberMap") return [];
    return event.entries.flatMap((entry) => (entry.kind === "idAndUrl" ? entry.id : []));
  });
  return new Set([...listMentionedIds(member), ...ofRaft, ...ofServer]);
}

function listStartsInOtherClusters(members: Members): ResettingStart[] {
  const starts = members.flatMap((member) =>
    member.server.flatMap((line) => {
      const clusterId = line.event.kind === "started" ? line.event.clusterId : undefined;
      return clusterId === undefined ? [] : { member, line, clusterId };
    }),
  );
  const [first, ...later] = sortBy(starts, [({ line }) => timeOf(line)]);
  const other = later.find(({ clusterId }) => clusterId !== first!.clusterId);
  if (other === undefined) return [];
  return [{ kind: "otherCluster", member: other.member, line: other.line, earlier: first!.line }];
}

function keepLinesBefore(start: ResettingStart, member: MemberHistory): MemberHistory {
  const endMs = findStartMs(start);
  const isBefore = (line: LogLine) =>
    member === start.member ? line.process < start.line.process : timeOf(line) < endMs;

  const lines = takeWhile(listLines(member), isBefore);
  return {
    ...member,
    raft: lines.filter((line) => line.source === "raft"),
    server: lines.filter((line) => line.source === "server"),
  };
}

/** Returns the time at which the process of a reset began to log. */
function findStartMs(start: ResettingStart): number {
  const lines = listLines(processOf(start));
  return timeOf(lines.find(({ timestamp }) => timestamp !== null) ?? start.line);
}

const listLines = ({ raft, server }: MemberHistory): LogLine[] =>
  sortBy([...raft, ...server], ["order"]);

/** The clocks can be corrected only after the cut, so this is the time as it was logged. */
const timeOf = ({ timestamp }: LogLine): number => timestamp?.ms ?? 0;
