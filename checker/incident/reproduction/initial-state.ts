/**
 * Derives the cluster's state at the start of an episode, which is the period from a restart or
 * disruption until the members agree on a leader again (see episodes.ts). Fields that the server
 * logs do not show default to those of a healthy cluster, in which every member follows the leader
 * and has the leader's Raft log. A wrong default can make the search fail, but cannot cause a false
 * match.
 */

import { compact, isUndefined, maxBy, omitBy, sortBy } from "es-toolkit";

import type { InitialMemberSpec, Scenario } from "#model/cluster/scenarios.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import { isLeaderMessageType } from "#traces/format/election-events.ts";
import type { LogLineToReproduce } from "./expected-lines.ts";
import {
  beginsMidElection,
  findMemberRestartedInEpisode,
  listEpisodeLines,
  type EpisodeLine,
  type EpisodeMember,
  type LogEpisode,
  type LoggedMemberState,
} from "./episodes.ts";

/** The term and index of the last entry of a Raft log. */
interface LogEnd {
  readonly term: number;
  readonly last: number;
}

/** Returns the initial state of each member, in the order of `episode.members`. */
export function deriveEpisodeInitialState(
  episode: LogEpisode,
  electionMs: number,
): InitialMemberSpec[] {
  const { members } = episode;
  const states = members.map((member) => ({
    ...member.stateBefore,
    ...inferFromLaterLines(member),
    ...inferFromFirstReply(member, episode),
  }));
  const leader = findInitialLeader(states);
  const terms = states.map(({ term }) => term ?? leader.term);
  const logs = deriveLogs(episode, leader, terms, electionMs);
  const isLeaderless = !members.some(
    ({ id, restartLines }, i) =>
      id === leader.id && restartLines.length === 0 && (states[i]!.lead ?? id) === id,
  );
  const numberOf = (id: string): number => members.findIndex((member) => member.id === id) + 1;

  return members.map((member, i) => {
    const isBehind = terms[i]! < leader.term || states[i]!.lead === "0";
    const condition = inferCondition(member, isLeaderless || isBehind);
    const term = Math.max(terms[i]!, logs[i]!.log.at(-1)?.term ?? 0);
    const defaultLeader = term === leader.term ? leader.id : "0";
    const { lead = defaultLeader, vote = defaultLeader } = states[i]!;
    const isLeader = lead === member.id && condition === "up";
    return {
      name: member.name,
      id: member.id,
      condition,
      role: isLeader ? "leader" : "follower",
      term,
      vote: numberOf(isLeader ? member.id : vote),
      lead: condition === "down" ? 0 : numberOf(lead),
      ...logs[i]!,
    };
  });
}

/** Returns the latest leader that a member follows or, without one, "0" and the highest term. */
function findInitialLeader(states: readonly LoggedMemberState[]): { id: string; term: number } {
  const following = states.filter(
    ({ lead = "0", isLeadMistaken }) => lead !== "0" && !isLeadMistaken,
  );
  const latest = maxBy(following.length > 0 ? following : states, ({ term }) => term ?? 0)!;
  return { id: following.length > 0 ? latest.lead! : "0", term: latest.term ?? 1 };
}

/** A member is down if it was removed, or logs nothing where a running one would campaign. */
function inferCondition(member: EpisodeMember, lacksLeader: boolean) {
  const { lines, restartLines, isVoter, followedBy } = member;
  if (restartLines.length > 0) return "restarted";
  if (lines?.[0] !== undefined) return lacksLeader && lines[0].restart ? "down" : "up";
  return !isVoter || (lacksLeader && lines !== null && followedBy !== "lines") ? "down" : "up";
}

/** Returns the commit index and the Raft log of each member, given the members' terms. */
function deriveLogs(
  episode: LogEpisode,
  leader: ReturnType<typeof findInitialLeader>,
  terms: readonly number[],
  electionMs: number,
): Pick<InitialMemberSpec, "commit" | "log">[] {
  // If the leader of a term is elected during the episode, no entries of that term exist yet.
  const maxEntryTerm = leader.id === "0" ? Math.max(...terms) : leader.term;
  const logged = listLoggedLastEntries(episode).filter(({ term }) => term <= maxEntryTerm);
  const knownEnds = findInitialLogEnds(episode, logged, leader.id, electionMs);
  const known = sortBy(compact(knownEnds), ["term", "last"]);
  let newest: LogEnd = known.at(-1) ?? { term: leader.term, last: 1 };
  if (leader.id !== "0" && newest.term < leader.term)
    newest = { term: leader.term, last: newest.last + 1 };

  const newestLog = buildLog(newest, known);
  const logs = knownEnds.map((end, i) =>
    end === undefined ? newestLog.filter(({ term }) => term <= terms[i]!) : buildLog(end, known),
  );
  const replicated = logs.map((log) => {
    const end = log.at(-1);
    return Math.min(end?.last ?? 0, newestLog.find(({ term }) => term === end?.term)?.last ?? 0);
  });
  const committed = replicated.toSorted((a, b) => b - a)[quorumSize(logs.length) - 1]!;
  return logs.map((log, i) => ({ commit: Math.min(committed, replicated[i]!), log }));
}

/**
 * Rewinds the cluster to before the leader's latest client writes, so that the search can replay
 * them and have them in flight during the episode. The leader and the running followers whose last
 * entry is from the leader's term are all truncated to the same index. Returns `cluster` unchanged
 * if it cannot be rewound.
 */
export function rewindBeforeLatestClientWrites(
  cluster: readonly InitialMemberSpec[],
): readonly InitialMemberSpec[] {
  const leaderTerm = cluster.find(({ role }) => role === "leader")?.term;
  const current = cluster.filter(({ log }) => log.length > 0 && log.at(-1)?.term === leaderTerm);
  const running = current.filter(({ condition }) => condition === "up");
  const last = Math.min(...running.map(({ log }) => log.at(-1)!.last)) - 1;
  const canUndo = current.every((member) =>
    running.includes(member)
      ? (member.log.at(-2)?.last ?? 0) < last
      : member.log.at(-1)!.last <= last,
  );
  if (leaderTerm === undefined || !canUndo) return cluster;
  return cluster.map((member) =>
    running.includes(member)
      ? { ...member, commit: last, log: member.log.with(-1, { term: leaderTerm, last }) }
      : member,
  );
}

/** A mention of a member's last Raft entry. */
export interface LoggedLastEntry extends LogEnd {
  /** The ID of the member whose Raft log ends in the entry. */
  readonly owner: string;
  /** The line, or null for the restart that begins the episode. */
  readonly line: EpisodeLine | null;
}

/** Lists every mention of a member's last Raft entry in an episode, in causal order. */
export function listLoggedLastEntries(episode: LogEpisode): LoggedLastEntry[] {
  const ends: LoggedLastEntry[] = [];
  function read({ fields }: LogLineToReproduce, line: EpisodeLine | null): void {
    const add = (owner: string, term: number, last: number) =>
      ends.push({ owner, term, last, line });
    if ("lastTerm" in fields) add(fields.node, fields.lastTerm, fields.lastIndex);
    if ("logTerm" in fields) add(fields.node, fields.logTerm, fields.index);
    if ("messageIndex" in fields) add(fields.from, fields.messageLogTerm, fields.messageIndex);
  }
  for (const line of episode.members.flatMap(({ restartLines }) => restartLines)) read(line, null);
  for (const line of listEpisodeLines(episode)) read(line.restart ?? line, line);
  return ends;
}

/**
 * Returns when an execution starts: `leadTicks` ticks before a member logs `line`. If a leader is
 * about to fail, the execution starts early enough to include the failure.
 */
export function findEpisodeOrigin(
  episode: LogEpisode,
  { cluster = [], memberOverrides, ...timers }: Scenario,
): { member: number; line: LogLineToReproduce; leadTicks: number } {
  for (const [member, { restartLines }] of episode.members.entries())
    if (restartLines.length > 0) return { member, line: restartLines.at(-1)!, leadTicks: 0 };
  const line = listEpisodeLines(episode)[0]!;
  const member = episode.members.findIndex(({ lines }) => lines?.[0] === line);
  const electionTick = memberOverrides?.[member + 1]?.electionTick ?? timers.electionTick;
  const leader = cluster.find(({ role }) => role === "leader");
  // A pre-vote keeps the random timeout, so the first of a series may have to be a long one.
  const [own, ...others] = episode.members.filter(({ lines }) => lines !== null);
  if (leader === undefined && others.length === 0 && own?.lines?.[1]?.kind === "becamePreCandidate")
    return { member, line, leadTicks: electionTick };
  const isHealthy = leader !== undefined && cluster.every(({ term }) => term <= leader.term);
  const isSudden = line.kind === "startedElectionForTransfer" || !isHealthy;
  return { member, line, leadTicks: isSudden ? 1 : 2 * electionTick - 2 };
}

/** The most client writes that an execution makes to reach a logged index. */
export const maxReplayedWrites = 2000;

/**
 * Returns the last entry that each member is first seen with. An entry that was written well after
 * the start is replaced with the newest one that is seen earlier, and the search replays the writes.
 */
function findInitialLogEnds(
  episode: LogEpisode,
  logged: readonly LoggedLastEntry[],
  leaderId: string,
  electionMs: number,
): (LogEnd | undefined)[] {
  const firsts = episode.members.map(({ id }) => logged.find(({ owner }) => owner === id));
  const getMs = ({ line }: LoggedLastEntry): number => line?.line.timestamp?.ms ?? -Infinity;
  // A leader that loses its followers goes on writing, so its own entries may be recent.
  const isRejoin = findMemberRestartedInEpisode(episode) !== undefined;
  const seen = logged.filter((end) => firsts.includes(end) && (isRejoin || end.owner !== leaderId));
  const second = seen[1] ?? seen[0];
  if (second === undefined) return firsts;
  const early = seen.filter((end) => getMs(end) <= getMs(second) + electionMs);
  const newest = early.reduce((a, b) => ((b.term - a.term || b.last - a.last) > 0 ? b : a));
  const isReplayed = ({ term, last }: LogEnd): boolean =>
    term === newest.term && last > newest.last && last <= newest.last + maxReplayedWrites;
  return firsts.map((end) => (end && isReplayed(end) ? newest : end));
}

/**
 * Builds a Raft log that ends at `end` and shares as many entries as possible with the older Raft
 * logs whose ends are listed in `sorted`.
 */
function buildLog(end: LogEnd, sorted: readonly LogEnd[]): LogEnd[] {
  const runs = [{ term: end.term, last: end.last }];
  for (const { term, last } of sorted.toReversed()) {
    if (term >= runs[0]!.term) continue;
    const newer = [runs[0]!, ...sorted].filter((logEnd) => logEnd.term > term);
    runs.unshift({ term, last: Math.min(last, ...newer.map((logEnd) => logEnd.last - 1)) });
  }
  return runs.filter(({ last }) => last > 0);
}

/**
 * Infers the state of a member whose server log is missing, if the first line of the episode shows a
 * message from it that a follower of the known leader would not send.
 */
function inferFromFirstReply({ id, lines }: EpisodeMember, episode: LogEpisode): LoggedMemberState {
  const first = listEpisodeLines(episode).find(({ restart }) => restart === undefined);
  if (lines !== null || first === undefined) return {};
  const isRejoin = findMemberRestartedInEpisode(episode) !== undefined;
  const leads = (term: number): LoggedMemberState => ({ term, vote: id, lead: id });
  if (first.kind === "electedLeader" && first.fields.lead === id && isRejoin)
    return leads(first.fields.term);
  if (first.kind !== "higherTerm" || first.fields.from !== id) return {};
  const { type, messageTerm: term } = first.fields;
  if (isLeaderMessageType(type)) return isRejoin ? leads(term) : {};
  if (type !== "MsgVote") return { term, vote: id, lead: "0" };
  const hasCampaigned = term > first.fields.term + 1;
  return hasCampaigned || isRejoin ? { term: term - 1, vote: "0", lead: "0" } : {};
}

/**
 * Fills in the unknown fields of `member.stateBefore` from the first lines of the episode that
 * reveal each field.
 */
function inferFromLaterLines({ lines, stateBefore }: EpisodeMember): LoggedMemberState {
  let { term, vote, lead } = stateBefore;
  // A log that begins in the middle of an election may begin after the change of term.
  const first = lines?.find(({ fields, kind }) => "term" in fields && kind !== "lostLeader");
  if (first && beginsMidElection(lines?.[0]) && followsNewTerm(first))
    term = first.fields.term! - 1;
  for (const { kind, fields } of lines ?? []) {
    term ??= fields.term;
    if (fields.term === term) vote ??= fields.vote;
    if (kind === "electedLeader") lead ??= "0";
    if (kind === "changedLeader") lead ??= fields.from;
    if (kind === "lostLeader") lead ??= fields.lead;
  }
  return omitBy({ term, vote, lead }, isUndefined);
}

const followsNewTerm = ({ kind, fields }: EpisodeLine): boolean =>
  /^became(?!Pre)|^electedLeader/.test(kind) ||
  (/Vote/.test(kind) && /^MsgVote/.test(String(fields.type)));
