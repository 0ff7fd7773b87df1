/** Finds the leader of each lineage at the end of the logs, and the lineage whose outages count. */

import { maxBy, sortBy } from "es-toolkit";

import { quorumSize } from "#model/raft/quorum.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import type { LoggedLeaderClaim } from "#traces/logs/history/member-summary.ts";
import { groupToMap } from "#traces/util/group.ts";
import {
  findLogEndMs,
  findRemoval,
  findSuccessor,
  listMembers,
  type LogEvidence,
} from "./lifecycle.ts";
import {
  createRemovalTest,
  ignoreVotersOfWipedMembers,
  nameVotersThatFailedEarly,
  restrictEvidence,
  type RemovalTest,
} from "./voters.ts";

/** The members that end in one lineage. */
interface FinalGroup {
  readonly lineage: number;
  readonly members: readonly string[];
  /** Whether they still have a leader. No claim names it if it was elected before the logs begin. */
  readonly isLed: boolean;
  readonly claim: LoggedLeaderClaim | undefined;
  /** Whether a log lacks the lines about connections, which show that a peer has exited. */
  readonly isFiltered: boolean;
}

export interface FinalGroups {
  /** The oldest lineage comes first. It is empty unless the members end in different lineages. */
  readonly groups: readonly FinalGroup[];
  /** The oldest lineage that still has a leader, or else that of the last line. */
  readonly mainLineage: number;
  readonly isAfterRemoval: RemovalTest;
}

/** Tests whether a log begins after a repair, and shows neither the member's data nor its leader. */
function isLate(id: string, { periods }: LogEvidence): boolean {
  const repairMs = periods.find(({ lineage }) => lineage !== 0)?.first.timeMs ?? Infinity;
  const own = periods.filter(({ first }) => first.member.id === id);
  return own.every(({ first, data, contact }) => first.timeMs > repairMs && !data && !contact);
}

/** @param divergedMs - When the latest lineage began. */
function findLeaderOfGroup(members: readonly string[], divergedMs: number, logs: LogEvidence) {
  const { summaries, leaderless, downtimes } = logs;
  const unavailable = listMembers([...leaderless, ...downtimes], Infinity);
  const running = members.filter((id) => !unavailable.includes(id)).map((id) => summaries.get(id)!);
  const claim = maxBy(
    running.flatMap(({ claims }) => claims.slice(-1)),
    ({ event }) => event.position,
  );
  const isRunning = (id: string) =>
    !summaries.has(id) || (!unavailable.includes(id) && (members.includes(id) || isLate(id, logs)));
  // A server that is killed logs nothing. One that runs reports the peer that left, unless a
  // filter removed even the connections after its start. Then a leader counts until it is missed.
  const voters = (claim && logs.listVoters(claim.event.timeMs)) ?? members;
  const isUnchallenged =
    claim !== undefined &&
    voters.filter(isRunning).length >= quorumSize(voters.length) &&
    !leaderless.some(
      ({ lostLeader, startMs, isStart }) =>
        !isStart && lostLeader === claim.leader && startMs > claim.event.timeMs,
    );
  const isFiltered = running.some(
    ({ member }) =>
      member.processes.at(-1)!.begins && !member.server.some(({ event }) => "peer" in event),
  );
  const isAlive = running.some(
    ({ lastMs, member }) =>
      Math.max(lastMs, findLogEndMs(member.id, logs, true)) >= divergedMs ||
      (isUnchallenged && isFiltered),
  );
  const isLed = isAlive && (claim === undefined || isRunning(claim.leader));
  return { isLed, isFiltered, claim: isLed ? claim : undefined };
}

/** Sets aside the elections that other lineages, or removed members, held beside the main cluster. */
export function followMainLineage(logs: LogEvidence): LogEvidence & FinalGroups {
  const isAfterRemoval = createRemovalTest(logs);
  const { groups, mainLineage, isMain = () => true } = divideByLineage(logs);
  const keeps = (line: HistoryEvent) => isMain(line) && !isAfterRemoval(line);
  const kept = logs.order.all.every(keeps) ? logs : restrictEvidence(logs, keeps);
  return {
    ...nameVotersThatFailedEarly(ignoreVotersOfWipedMembers(kept, keeps)),
    groups: groups.length > 0 ? groups : divideByRemoval(logs, mainLineage, isAfterRemoval),
    mainLineage,
    isAfterRemoval,
  };
}

function divideByRemoval(logs: LogEvidence, lineage: number, isAfterRemoval: RemovalTest) {
  const elections = [...logs.summaries.values()].flatMap(({ claims, member }) =>
    claims.slice(-1).filter(({ leader, event }) => leader === member.id && isAfterRemoval(event)),
  );
  const strays = elections.map(({ leader, event }) => ({
    lineage,
    members: [leader],
    ...findLeaderOfGroup([leader], event.timeMs, logs),
  }));
  const members = [...logs.summaries.keys()].filter(
    (id) => !elections.some(({ leader }) => leader === id),
  );
  if (members.length === 0 || !strays.some(({ isLed }) => isLed)) return [];
  return [
    {
      lineage,
      members,
      ...findLeaderOfGroup(members, findRemoval(elections[0]!.leader, logs)!.timeMs, logs),
    },
    ...strays,
  ];
}

function divideByLineage(logs: LogEvidence) {
  const { lineageOf, periods, order, summaries } = logs;
  // If a rebuilt cluster hears from a member whose log ended before, that member's data is unknown.
  const outlivesLog = (id: string): boolean =>
    periods.some(
      ({ data, lineage, first: { member, timeMs } }) =>
        (data === "restored" || data === "empty") &&
        lineage! > lineageOf(id) &&
        summaries.get(id)!.lastMs < timeMs &&
        summaries.get(member.id)!.listContacts(id, timeMs).length > 0,
    );
  const ids = [...summaries.keys()].filter(
    (id) => !findSuccessor(id, logs) && !outlivesLog(id) && !isLate(id, logs),
  );
  const findStartMs = (lineage: number, line: "first" | "sign" = "first"): number =>
    lineage === 0 ? -Infinity : periods.find((period) => period.lineage === lineage)![line].timeMs;
  const byLineage = sortBy(
    [...groupToMap(ids, (id) => lineageOf(id))],
    [([id]) => findStartMs(id)],
  );
  const [latest = 0] = byLineage.at(-1) ?? [];
  if (byLineage.length < 2) return { groups: [], mainLineage: latest };
  const groups = byLineage.map(([lineage, members]) => ({
    lineage,
    members,
    ...findLeaderOfGroup(members, findStartMs(latest, "sign"), logs),
  }));
  const main = groups.find(({ isLed }) => isLed);
  const mainLineage = main?.lineage ?? lineageOf(order.all.at(-1)!.member.id);
  // With the same IDs, the members of two lineages can elect a common leader.
  const followsMain = (id: string) =>
    main?.claim && summaries.get(id)!.claims.at(-1)?.leader === main.claim.leader;
  if (ids.some((id) => lineageOf(id) !== mainLineage && followsMain(id)))
    return { groups, mainLineage };
  const startMs = findStartMs(mainLineage);
  const isMain = ({ member, position, timeMs }: HistoryEvent): boolean =>
    timeMs < startMs || lineageOf(member.id, position) === mainLineage;
  return { groups, mainLineage, isMain };
}
