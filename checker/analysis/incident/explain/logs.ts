/**
 * Prepares the parsed logs for analysis. The result, {@link Logs}, has the lines of all members in one
 * order, the facts that they prove, and lookups such as "who were the voters at this time?". Every
 * other file in this folder works on it.
 */

import { intersection, uniq } from "es-toolkit";

import {
  computeCausalOrder,
  type CausallyOrderedEvents,
} from "#checker/analysis/logs/history/causal-order.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { isMemberId } from "#checker/analysis/logs/history/identifiers.ts";
import { processOf } from "#checker/analysis/logs/history/settings.ts";
import { guessElectionMs, type TimerOptions } from "#checker/analysis/logs/history/timers.ts";
import { listLoggedVoters } from "#checker/analysis/logs/history/voter-lists.ts";
import { findDowntimes, isLateMessage, type Downtime } from "./downtimes.ts";
import { findLastByTime, leaderOf, sliceByTime, type Fact, type FactOf } from "./facts.ts";
import { findEndOfGapsMs, findLogGaps, type GapInLog } from "./log-gaps.ts";
import { readFacts } from "./read-facts.ts";

export interface Logs {
  readonly history: LogHistory;
  readonly order: CausallyOrderedEvents;
  /** In causal order, in which their times increase. */
  readonly facts: readonly Fact[];
  readonly listFacts: <Kind extends Fact["kind"]>(kind: Kind) => readonly FactOf<Kind>[];
  readonly listFactsOf: (member: string) => readonly Fact[];
  readonly downtimes: readonly Downtime[];
  readonly logGaps: readonly GapInLog[];
  readonly nameOf: (id: string) => string;
  /** Returns the IDs of the voters at a time, or null if no log lists them, or the last list is outdated. */
  readonly listVoters: (timeMs: number) => readonly string[] | null;
  /** The number of voters wherever no log lists them. */
  readonly clusterSize: { readonly voters: number; readonly isStated: boolean };
  /** Returns the election timeout of the process that logged a fact. It is a guess if nothing states it. */
  readonly timeoutMsOf: (fact: Fact) => number;
  readonly options: TimerOptions;
}

export function prepareLogs(history: LogHistory, options: TimerOptions = {}): Logs {
  const order = computeCausalOrder(history);
  const names = new Map([...history.absent, ...history.members].map(({ id, name }) => [id, name]));
  const nameOf = (id: string): string => names.get(id) ?? id;

  const timeoutMsOf = createTimeoutLookup(history, options);
  const logged = readFacts(history.members, order.all, nameOf);
  const downtimes = findDowntimes(logged);
  const facts = logged.filter((fact) => !isLateMessage(fact, downtimes, timeoutMsOf(fact)));
  const byKind = Map.groupBy(facts, ({ kind }) => kind);
  const byMember = Map.groupBy(facts, ({ member }) => member);
  const logGaps = findLogGaps(history, order);
  const voterLists = collectVoterLists(history, order, logGaps);
  const listVoters = createVoterLookup(voterLists, facts, nameOf);
  const isLastListOutdated = voterLists.length > 0 && listVoters(Infinity) === null;
  return {
    history,
    order,
    facts,
    listFacts: ((kind) => byKind.get(kind) ?? []) as Logs["listFacts"],
    listFactsOf: (member) => byMember.get(member) ?? [],
    downtimes: findDowntimes(facts),
    logGaps,
    nameOf,
    listVoters,
    clusterSize: resolveClusterSize(history, isLastListOutdated),
    timeoutMsOf,
    options,
  };
}

/** Tests whether the voters that are not among `members` are too few to elect or keep a leader. */
export function leaveNoQuorum(members: readonly string[], timeMs: number, logs: Logs): boolean {
  const { count, size } = countVoters(members, timeMs, logs);
  return 2 * (size - count) <= size;
}

/** Tests whether `members` are enough to elect or keep a leader. */
export function formQuorum(members: readonly string[], timeMs: number, logs: Logs): boolean {
  const { count, size } = countVoters(members, timeMs, logs);
  return 2 * count > size;
}

/** Counts the voters among `members`, and in the whole cluster. */
function countVoters(members: readonly string[], timeMs: number, logs: Logs) {
  const voters = logs.listVoters(timeMs)?.map(logs.nameOf);
  if (voters !== undefined)
    return { count: intersection(voters, members).length, size: voters.length };

  const { history, nameOf, clusterSize } = logs;
  const countAmong = (some: readonly { readonly id: string }[]) =>
    intersection(uniq(some.map(({ id }) => nameOf(id))), members).length;
  const maybeTwice = Math.min(countAmong(listUnidentified(history)), countAmong(history.absent));
  return { count: uniq(members).length - maybeTwice, size: clusterSize.voters };
}

/**
 * Lists the logs that never state their member's ID. Such a member may be the same as one that its
 * peers mention by ID, so we must not count both.
 */
const listUnidentified = ({ members }: LogHistory) => members.filter(({ id }) => !isMemberId(id));

const usualClusterSize = 3;

function resolveClusterSize(history: LogHistory, isOutdated: boolean): Logs["clusterSize"] {
  const { clusterSize, members, absent } = history;
  if (clusterSize !== null && !isOutdated) return { voters: clusterSize, isStated: true };
  const maybeTwice = Math.min(listUnidentified(history).length, absent.length);
  const mentioned = Math.max(
    members.length + absent.length - maybeTwice,
    countListedMembers(members),
  );
  return { voters: Math.max(usualClusterSize, mentioned, clusterSize ?? 0), isStated: false };
}

/**
 * Counts the members that servers list at start-up, before any Raft line names them. With too low a
 * count, one exit would look like a lost quorum.
 */
function countListedMembers(members: LogHistory["members"]): number {
  const entries = members
    .flatMap(({ server }) => server)
    .flatMap(({ event }) => (event.kind === "memberMap" ? event.entries : []));
  const countDistinct = (key: "id" | "name") =>
    new Set(entries.flatMap((entry: Partial<Record<typeof key, string>>) => entry[key] ?? [])).size;
  return Math.max(countDistinct("id"), countDistinct("name"));
}

/** A campaign lists the voters just after it begins, so a list also holds for a moment before it. */
const listDelayMs = 1000;

interface VoterList {
  readonly timeMs: number;
  readonly voters: readonly string[] | null;
}

/**
 * Returns a lookup of the voters by time. Only a voter can lead. So once a leader appears that the
 * latest list lacks, the logs have missed a membership change, and the voters are unknown.
 */
function createVoterLookup(
  logged: readonly VoterList[],
  facts: readonly Fact[],
  nameOf: Logs["nameOf"],
): Logs["listVoters"] {
  const lists = logged.flatMap((list, i) => {
    const names = list.voters?.map(nameOf) ?? [];
    const news = sliceByTime(facts, list.timeMs, logged[i + 1]?.timeMs).find((fact) => {
      const leader = leaderOf(fact);
      return leader !== null && !names.includes(leader);
    });
    return news === undefined ? [list] : [list, { timeMs: news.timeMs, voters: null }];
  });
  return (timeMs: number) =>
    (findLastByTime(lists, timeMs + listDelayMs) ?? lists[0])?.voters ?? null;
}

/**
 * If one request of a campaign is lost from the log, three voters look like two, and a single member seems
 * to take the quorum. So a campaign can shorten the list only after a removal, and one beside a gap
 * cannot give the first list.
 */
function collectVoterLists(
  { members }: LogHistory,
  order: CausallyOrderedEvents,
  logGaps: readonly GapInLog[],
) {
  const byLine = new Map(members.flatMap((member) => [...listLoggedVoters(member)]));
  const lists: VoterList[] = [];
  let minLength = 0;

  for (const { member, line, timeMs } of order.all) {
    if (line.source === "server") {
      if (line.event.kind === "removed") minLength = 0;
      continue;
    }
    const voters = byLine.get(line);
    if (voters === undefined) continue;
    if (line.parsed.kind === "sentVoteRequest") {
      const endOfGapsMs = findEndOfGapsMs(logGaps, member.name, timeMs + listDelayMs);
      const mayLackVoter = lists.length === 0 && endOfGapsMs > timeMs - listDelayMs;
      if (voters.length < minLength || mayLackVoter) continue;
    }
    lists.push({ timeMs, voters });
    minLength = voters.length;
  }
  return lists;
}

function createTimeoutLookup({ members }: LogHistory, options: TimerOptions): Logs["timeoutMsOf"] {
  const { heartbeatInterval, electionTick } = options;
  const givenMs = heartbeatInterval && electionTick ? heartbeatInterval * electionTick : null;
  const guessedMs = guessElectionMs(members);
  return ({ source }) => givenMs ?? processOf(source).settings.electionMs ?? guessedMs;
}
