/**
 * Finds the lines that show why a leader fell silent. For example:
 *
 *     a.log   slow fdatasync, took 5.0s                          its disk stalled
 *     b.log   failed to read a1 on stream Message (… EOF)        its process is gone
 *
 * The followers' election timeouts are no such evidence, because a disk stall, a pause, a crash and a
 * partition all cause them. Nor is a connection timeout, which follows both a pause and a partition.
 */

import { compact } from "es-toolkit";

import { selectDowntimes } from "./downtimes.ts";
import type { Cause } from "./cause.ts";
import {
  isKind,
  leaderOf,
  selectFacts,
  selectFirstReports,
  selectWorstStall,
  sliceByTime,
  type FactOf,
} from "./facts.ts";
import { leaveNoQuorum, type Logs } from "./logs.ts";
import { findEarliestFaultMs, listStalls, type Outage } from "./outage.ts";

/** One fact, or several reports of closed connections. It is empty if the logs have none, or the cause needs none. */
export type Evidence = readonly FactOf<"stalled" | "stopped" | "lostQuorum" | "disconnected">[];

/** A partitioned leader steps down within this time, which is often after the election. */
const maxStepDownMs = 5000;
/** A leader's first heartbeat after a stall arrives within this time, which is etcd's usual interval. */
const maxResumeMs = 100;

export function findEvidence(cause: Cause, outage: Outage, logs: Logs): Evidence {
  const { first, trigger, formerLeader: leader, timeoutMs } = outage;
  const stalls = listStalls(first.timeMs - timeoutMs, trigger.timeMs, logs);
  const ownStalls = stalls.filter(({ member }) => member === leader);
  if (cause.kind === "higherTerm") return compact([selectWorstStall(ownStalls)]);
  if (cause.kind === "leaderHeardNoQuorum")
    return compact([selectWorstStall(selectDecisiveStalls(stalls, outage, logs))]);
  if (!isSilenceOf(leader, cause)) return [];

  const stop = findStopOfLeader(outage, logs);
  if (stop !== undefined) return [stop];

  const stall = selectWorstStall(ownStalls.filter((each) => lastsUntilTimeout(each, outage)));
  if (stall !== undefined) return [stall];

  const closed = listClosedConnections(outage, logs);
  if (closed.length > 0) return closed;

  // A failed quorum check shows that the leader was still ticking, which rules out a pause or a disk stall.
  const later = sliceByTime(
    logs.listFactsOf(leader!),
    first.timeMs,
    trigger.timeMs + maxStepDownMs,
  );
  return selectFacts(later, "lostQuorum").slice(0, 1);
}

/** Finds a request to stop the leader. It explains nothing if the leader has since restarted or been followed. */
function findStopOfLeader({ formerLeader, trigger }: Outage, logs: Logs) {
  const latest = sliceByTime(logs.facts, 0, trigger.timeMs).findLast(
    (fact) =>
      leaderOf(fact) === formerLeader ||
      (fact.member === formerLeader && isKind(fact, "started", "stopped")),
  );
  return latest !== undefined && isKind(latest, "stopped") ? latest : undefined;
}

/** Tests whether a stall of the leader lasted long enough to explain the first follower's timeout. */
function lastsUntilTimeout(stall: FactOf<"stalled">, { first, timeoutMs }: Outage): boolean {
  if (stall.durationMs < timeoutMs) return stall.timeMs >= first.timeMs;

  // A longer stall may end just before the timeout, since the next heartbeat still comes too late. A
  // fact's time is also uncertain by half the resolution of its timestamp.
  const slackMs = maxResumeMs + (first.source.line.timestamp?.resolutionMs ?? 0) / 2;
  return stall.timeMs + slackMs >= first.timeMs;
}

/** Lists the reports that the leader closed its connections. After the trigger, they would not explain its silence. */
function listClosedConnections(outage: Outage, logs: Logs): FactOf<"disconnected">[] {
  const { trigger, formerLeader } = outage;
  const startMs = findStartOfSilenceMs(outage, logs);
  const reports = sliceByTime(logs.listFacts("disconnected"), startMs, trigger.timeMs);
  return selectFirstReports(reports).filter(
    ({ isClosedByPeer, peer }) => isClosedByPeer && peer === formerLeader,
  );
}

/**
 * Returns the earliest time at which the leader may have fallen silent. That can be long before the
 * trigger, because a follower with a slow disk times out late.
 */
function findStartOfSilenceMs(outage: Outage, logs: Logs): number {
  const { trigger, formerLeader } = outage;
  const downtime = selectDowntimes(logs.downtimes, trigger.timeMs, trigger.timeMs).find(
    ({ member }) => member === formerLeader,
  );
  return Math.min(findEarliestFaultMs(outage), downtime?.evidence.timeMs ?? Infinity);
}

/**
 * Selects the stalls that can have caused or prolonged an outage: the leader's, and those of followers if they left
 * no quorum. One slow follower of two is a bystander while the other two members run. But once the leader is
 * dead, no successor can be elected without it.
 */
export function selectDecisiveStalls(
  stalls: readonly FactOf<"stalled">[],
  { formerLeader, trigger }: Outage,
  logs: Logs,
): readonly FactOf<"stalled">[] {
  const gone = selectDowntimes(logs.downtimes, trigger.timeMs, trigger.timeMs);
  const ofFollowers = stalls.filter(({ member }) => member !== formerLeader);
  const silent = [...ofFollowers, ...gone].map(({ member }) => member);
  if (leaveNoQuorum(silent, trigger.timeMs, logs)) return stalls;
  return stalls.filter(({ member }) => member === formerLeader);
}

/** Tests whether others timed out on a known leader. */
export const isSilenceOf = (leader: string | null, cause: Cause): boolean =>
  cause.kind === "timeout" &&
  leader !== null &&
  cause.campaigns.every(({ member }) => member !== leader);
