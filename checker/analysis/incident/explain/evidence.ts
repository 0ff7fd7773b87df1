/**
 * Finds the *evidence* with which an answer begins: the lines that tell why a leader fell silent. For example:
 *
 *     a.log   slow fdatasync, took 5.0s                          its disk
 *     b.log   failed to read a1 on stream Message (… EOF)        its process is gone
 *
 * A slow disk, a pause, a kill and a cut all make the followers time out, so a timeout tells none from another.
 * Nor does a connection that falls silent, which follows both a pause and a cut.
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

/** A leader that is cut off steps down within this time, which is often after the election. */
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

  // If others have followed it since it was stopped, it has started again, and that log is missing.
  const state = sliceByTime(logs.facts, 0, trigger.timeMs).findLast(
    (fact) =>
      leaderOf(fact) === leader || (fact.member === leader && isKind(fact, "started", "stopped")),
  );
  if (state !== undefined && isKind(state, "stopped")) return [state];

  // A leader that closes its connections after the timeout was silent before it was killed.
  const reports = sliceByTime(
    logs.listFacts("disconnected"),
    findStartOfSilenceMs(outage, logs),
    trigger.timeMs,
  );
  const closed = selectFirstReports(reports).filter(
    ({ isClosedByPeer, peer }) => isClosedByPeer && peer === leader,
  );
  // A leader that is paused, or waits for its disk, does not tick, and so does not miss its quorum.
  const stepDown = selectFacts(
    sliceByTime(logs.listFactsOf(leader!), first.timeMs, trigger.timeMs + maxStepDownMs),
    "lostQuorum",
  ).slice(0, 1);
  // A stall explains the timeout if it lasted until then. One that is longer than a timeout may end just before it,
  // since the next heartbeat comes too late. A line's time is the middle of its timestamp, which may be a second.
  const slackMs = maxResumeMs + (first.source.line.timestamp?.resolutionMs ?? 0) / 2;
  const lasts = ({ timeMs, durationMs }: FactOf<"stalled">) =>
    timeMs + (durationMs >= timeoutMs ? slackMs : 0) >= first.timeMs;
  const stall = selectWorstStall(ownStalls.filter(lasts));
  return [compact([stall]), closed, stepDown].find((facts) => facts.length > 0) ?? [];
}

/** A follower whose own disk is slow can time out long after the leader has gone. */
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
