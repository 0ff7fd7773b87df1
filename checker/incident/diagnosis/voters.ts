/**
 * Decides whose lines describe the cluster, and who its voters are. The logs' own lists of voters
 * mislead in three cases, each of which has a function here.
 */

import { difference } from "es-toolkit";

import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { hadData } from "#traces/logs/history/data-periods.ts";
import { isIntervalOngoing } from "#traces/logs/history/intervals.ts";
import { createVoterLookup, hasId } from "#traces/logs/history/membership.ts";
import { findRemovalInLineage, type LogEvidence } from "./lifecycle.ts";

/**
 * Returns the evidence about one cluster.
 *
 * @param keeps - Tests whether a line belongs to that cluster.
 */
export function selectEvidence(
  logs: LogEvidence,
  keeps: (line: HistoryEvent) => boolean,
): LogEvidence {
  const restricted = restrictEvidence(logs, keeps);
  return nameVotersThatFailedEarly(ignoreVotersOfWipedMembers(restricted, keeps));
}

/** Returns the evidence without the leaders, elections and voters that `keeps` rejects. */
function restrictEvidence(logs: LogEvidence, keeps: (line: HistoryEvent) => boolean): LogEvidence {
  if (logs.order.all.every(keeps)) return logs;
  return {
    ...logs,
    sightings: logs.sightings.filter(({ event }) => keeps(event)),
    electionEvents: logs.electionEvents.filter(({ event }) => keeps(event)),
    leaderless: logs.leaderless.filter(({ first }) => keeps(first)),
    listVoters: createVoterLookup(logs.history.members, logs.order.all.filter(keeps), logs),
  };
}

/** Tests whether the process that wrote a line began after its member had been removed. */
export type RemovalTest = (line: HistoryEvent) => boolean;

/**
 * Case 1: a removed member that is started again. Its peers ignore it, so it has no leader, or it
 * elects itself. Neither is an outage of the cluster that it has left.
 */
export function createRemovalTest(logs: LogEvidence): RemovalTest {
  const lines = new Set(
    logs.periods.flatMap(({ first, lineage }) =>
      listLinesAfterRemoval(first.member.id, lineage, logs),
    ),
  );
  return (line) => lines.has(line);
}

/** Lists a member's lines in a lineage, from its first start after that lineage has removed it. */
function listLinesAfterRemoval(id: string, lineage: number, logs: LogEvidence): HistoryEvent[] {
  const isInLineage = ({ member, position }: HistoryEvent) =>
    logs.lineageOf(member.id, position) === lineage;
  const removal = findRemovalInLineage(id, lineage, logs);
  if (removal === undefined || !isInLineage(removal)) return [];

  const { events, member } = logs.summaries.get(id)!;
  const start = events.findIndex(
    ({ line, timeMs }, i) =>
      timeMs > removal.timeMs &&
      line.process !== events[i - 1]?.line.process &&
      member.processes[line.process]!.begins,
  );
  return start === -1 ? [] : events.slice(start).filter(isInLineage);
}

/**
 * Case 2: a member that comes back empty, and exits because its log is lost. It first logs the voters
 * of its --initial-cluster option, which the cluster may long have outgrown:
 *
 *     cp1 switched to configuration voters=(cp1)
 *     tocommit(61) is out of range [lastIndex(1)]. Was the raft log corrupted, truncated, or lost?
 *
 * The voters are then taken from the other lines, if those list any.
 */
function ignoreVotersOfWipedMembers(
  logs: LogEvidence,
  keeps: (line: HistoryEvent) => boolean,
): LogEvidence {
  const wipedProcesses = logs.raftEvents("commitOutOfRange").filter(({ member, position }) => {
    const period = logs.periods.findLast(
      ({ first }) => first.member === member && first.position <= position,
    );
    return period?.data === "empty" && hadData(period);
  });
  if (wipedProcesses.length === 0) return logs;
  const isWiped = ({ member, line }: HistoryEvent) =>
    wipedProcesses.some((exit) => exit.member === member && exit.line.process === line.process);
  const lines = logs.order.all.filter((line) => keeps(line) && !isWiped(line));
  const listVoters = createVoterLookup(logs.history.members, lines, logs);
  return { ...logs, listVoters: (timeMs) => listVoters(timeMs) ?? logs.listVoters(timeMs) };
}

/**
 * Case 3: members that fail before they log their ID. Their logs are known by name, such as cp2 and
 * cp3, while their peers know them by ID, such as 81cd… and eabe…. If there are as many such logs as
 * voters without a log, they are the same members, although no line says which is which. The voters
 * are then listed by name, so that their failures count against the quorum.
 */
function nameVotersThatFailedEarly(logs: LogEvidence): LogEvidence {
  const names = logs.history.members.filter((member) => !hasId(member)).map(({ id }) => id);
  const ids = logs.history.absent.map(({ id }) => id);
  const hasFailed = (name: string) =>
    logs.downtimes.some(
      (down) => down.member === name && down.exit === "crashed" && isIntervalOngoing(down),
    );
  if (names.length === 0 || names.length !== ids.length || !names.every(hasFailed)) return logs;
  function listVoters(timeMs: number) {
    const voters = logs.listVoters(timeMs);
    if (voters === null || !ids.every((id) => voters.includes(id))) return voters;
    return [...difference(voters, ids), ...names];
  }
  return { ...logs, listVoters };
}
