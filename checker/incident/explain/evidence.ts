/**
 * Finds the *evidence* with which an answer begins: the lines that tell why a leader fell silent. For example:
 *
 *     a.log   slow fdatasync, took 5.0s                          its disk
 *     b.log   failed to read a1 on stream Message (… EOF)        its process is gone
 *
 * A slow disk, a pause, a kill and a cut all make the followers time out, so a timeout tells none from another.
 */

import { compact } from "es-toolkit";

import type { Cause } from "./cause.ts";
import {
  selectFacts,
  selectFirstReports,
  selectWorstStall,
  sliceByTime,
  type FactOf,
} from "./facts.ts";
import type { Logs } from "./logs.ts";
import { findLeadInMs, listStalls, type Outage } from "./outage.ts";

/** One fact, or several reports of lost connections. It is empty if the logs have none, or the cause needs none. */
export type Evidence = readonly FactOf<"stalled" | "stopped" | "lostQuorum" | "disconnected">[];

/** A member gives up a connection once it has been silent for this long, which is often after the election. */
const readTimeoutMs = 5000;

export function findEvidence(cause: Cause, outage: Outage, logs: Logs): Evidence {
  const { first, trigger, members, formerLeader: leader, timeoutMs } = outage;
  const stalls = listStalls(first.timeMs - timeoutMs, trigger.timeMs, logs);
  const ownStall = compact([selectWorstStall(stalls.filter(({ member }) => member === leader))]);
  if (cause.kind === "higherTerm") return ownStall;
  if (cause.kind === "leaderHeardNoQuorum") return compact([selectWorstStall(stalls)]);
  if (!isSilenceOf(leader, cause)) return [];

  const own = logs.listFactsOf(leader!);
  const state = selectFacts(sliceByTime(own, 0, trigger.timeMs), "started", "stopped").at(-1);
  if (state?.kind === "stopped") return [state];

  const reports = listEarlyReports(outage, logs).filter(
    ({ member, peer }) => peer === leader || (member === leader && members.includes(peer)),
  );
  // A leader that closes its connections after the timeout was silent before it was killed.
  const closed = reports.filter(
    (each) => each.isClosedByPeer && each.peer === leader && each.timeMs <= trigger.timeMs,
  );
  const lost = reports.filter(({ isClosedByPeer }) => !isClosedByPeer);
  // A leader that is paused, or waits for its disk, does not tick, and so does not miss its quorum.
  const stepDown = selectFacts(
    sliceByTime(own, first.timeMs, trigger.timeMs + readTimeoutMs),
    "lostQuorum",
  ).slice(0, 1);
  return [closed, ownStall, lost, stepDown].find((facts) => facts.length > 0) ?? [];
}

/** Lists the reports of lost connections that a fault before the outage can have caused. */
export const listEarlyReports = (outage: Outage, { listFacts }: Logs) =>
  selectFirstReports(
    sliceByTime(
      listFacts("disconnected"),
      findLeadInMs(outage),
      outage.trigger.timeMs + readTimeoutMs,
    ),
  );

/** Tests whether others timed out on a known leader. */
export const isSilenceOf = (leader: string | null, cause: Cause): boolean =>
  cause.kind === "timeout" &&
  leader !== null &&
  cause.campaigns.every(({ member }) => member !== leader);
