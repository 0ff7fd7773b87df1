/**
 * Detects that the leader handed over, or tried to hand over, to another member: the *target*.
 *
 *     a: a [term 2] starts to transfer leadership to b
 *     b: b [term 2] received MsgTimeoutNow from a and starts an election to get leadership
 *     a: a [term: 2] received a MsgVote message with higher term from b [term: 3]
 *
 * Either log is enough. A request alone is not, since the target may never have received it.
 */

import { compact, uniq } from "es-toolkit";

import type { LeaderOutage } from "#checker/incident/diagnosis/leadership.ts";
import { containsTime, intervalsOverlap, sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LoggedElectionEvent } from "#traces/logs/history/member-summary.ts";
import { filterElectionEventsByKind, isTransferEvent } from "#traces/logs/history/observations.ts";
import type { Cause } from "./cause.ts";
import { linesOf, type OutageContext } from "./context.ts";
import { findLeaderDown } from "./lost-leader.ts";

export function findTransfer(leader: string, context: OutageContext): Cause | null {
  const { events, outage } = context;
  // If the leader went on until it lost its quorum, no transfer ended its tenure.
  const stepDown = events.find(
    ({ kind, member }) => member === leader && (kind === "lostQuorum" || kind === "deposed"),
  );
  if (stepDown?.kind === "lostQuorum") return null;

  const evidence = collectEvidence(leader, context);
  const target = findTarget(leader, evidence, outage);
  if (target === undefined || mayBeOtherLeadersTransfer(leader, context)) return null;

  const members = [leader];
  const steps = linesOf(evidence.steps);
  const hasWon =
    outage.next?.leader === target ||
    filterElectionEventsByKind("elected", events).some(({ member }) => member === target);
  if (!hasWon && mayTargetHaveFailed(target, context)) {
    const exit = findLeaderDown(leader, context);
    return exit ?? { kind: "unknown", sign: "failedTransfer", members, target, lines: steps };
  }

  const shutdown = findShutdownUnderWay(leader, context);
  const wasStopped = shutdown !== undefined;
  const lines = compact([shutdown?.exitLine, ...steps]);
  return { kind: "transfer", sign: "transfer", members, target, hasWon, wasStopped, lines };
}

interface TransferEvidence {
  /** The requests for a transfer at the start of the outage, and the campaigns that they began. */
  readonly steps: readonly LoggedElectionEvent[];
  /** The member whose vote request deposed the leader, if one did. */
  readonly candidate: string | undefined;
}

function collectEvidence(
  leader: string,
  { events, outage, logs }: OutageContext,
): TransferEvidence {
  // The line that starts the target's campaign may follow the first line of the outage.
  const atStart = events.filter(({ timeMs }) => timeMs <= outage.startMs + logs.roundTripMs);

  // Without the target's log, the leader's lines may be ordered after the end of the outage, and so
  // be missing from its events. They are read from its own log, up to where it was deposed.
  const leaderEvents = logs.summaries.get(leader)?.electionEvents ?? [];
  const late = sliceByTime(leaderEvents, outage.startMs, outage.startMs + logs.electionMs);
  const deposed = filterElectionEventsByKind("deposed", [...events, ...late]).find(
    ({ member }) => member === leader,
  );
  const whileLeading = deposed ? late.filter(({ timeMs }) => timeMs < deposed.timeMs) : [];

  return {
    steps: uniq([...atStart, ...whileLeading]).filter(isTransferEvent),
    candidate: deposed?.by?.type === "MsgVote" ? deposed.by.from : undefined,
  };
}

/** Returns the member that campaigned because of a transfer, if one is known to have done so. */
function findTarget(
  leader: string,
  { steps, candidate }: TransferEvidence,
  outage: LeaderOutage,
): string | undefined {
  const campaign = filterElectionEventsByKind("campaign", steps).find(
    ({ member }) => member !== leader,
  );
  if (campaign !== undefined) return campaign.member;

  // Without its log, the target has campaigned if it won, or if its vote request deposed the leader.
  const requested = filterElectionEventsByKind("transferRequested", steps).map(({ to }) => to);
  return requested.find((id) => id === outage.next?.leader || id === candidate);
}

/** A blind spot in the leader's log may hide another leader, unless the target logged who asked it. */
function mayBeOtherLeadersTransfer(leader: string, { outage, logs }: OutageContext): boolean {
  const period = { startMs: outage.startMs - logs.electionMs, endMs: outage.endMs };
  const blindSpots = logs.summaries.get(leader)?.blindSpots ?? [];
  if (!blindSpots.some((blindSpot) => intervalsOverlap(blindSpot, period))) return false;
  return !logs
    .raftEvents("startedElectionForTransfer")
    .some(({ timeMs, line }) => containsTime(period, timeMs) && line.parsed.fields.from === leader);
}

/** A failed transfer costs one election. A longer outage needs another fault, such as the target's. */
function mayTargetHaveFailed(target: string, { outage, downtimes, logs }: OutageContext): boolean {
  const isLong = Math.min(outage.endMs, logs.lastMs) - outage.startMs > logs.failoverMs;
  const mayHaveExited =
    downtimes.some(({ member }) => member === target) || !logs.coverage.shows(target, outage);
  return isLong && mayHaveExited;
}

/** Returns the leader's orderly shutdown, if the outage began during one. */
const findShutdownUnderWay = (leader: string, { outage, downtimes }: OutageContext) =>
  downtimes
    .filter(({ member, exit }) => member === leader && exit === "stopped")
    .find(({ startMs, exitMs }) => startMs <= outage.startMs && outage.startMs <= exitMs);
