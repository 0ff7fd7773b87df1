/**
 * Finds when a leader fell silent. A leader that is stalled or cut off does not notice that at once, so
 * its step-down comes too late to date the outage:
 *
 *     10:00:11.4  b: is starting a new election at term 4
 *     10:00:12.0  a: slow fdatasync, took 1.9s
 *     10:00:12.0  a: became follower at term 5
 *
 * Here the leader, a, has been silent since 10:00:10.1, as its own warning shows. Without such a
 * warning, we go by the followers' *losses*, which are their periods without a leader.
 */

import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import { beginsWithTimeout } from "#checker/incident/diagnosis/leadership.ts";
import { findStall, listMembers } from "#checker/incident/diagnosis/lifecycle.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import { isTransferEvent } from "#traces/logs/history/observations.ts";
import { mayHaveLost, type Loss, type TenureEvidence } from "./tenure-evidence.ts";

/** Returns the start of the silence that ended a tenure, or undefined if the logs show none. */
export function findSilenceMs(evidence: TenureEvidence): number | undefined {
  const losses = evidence.losses.filter(
    (loss) => isFinalLoss(loss, evidence) && !followsTransfer(loss, evidence),
  );
  return findStallStartMs(losses, evidence) ?? findQuorumLossMs(losses, evidence);
}

/** Tests whether a member lost the leader, and did not find it again before the tenure's logged end. */
function isFinalLoss(loss: Loss, { tenure, loggedEnd }: TenureEvidence): boolean {
  if (!mayHaveLost(tenure.leader, loss) || loss.startMs > loggedEnd.timeMs) return false;
  const foundOtherLeader = loss.next !== null && loss.next.leader !== tenure.leader;
  return foundOtherLeader || loss.endMs >= loggedEnd.timeMs;
}

/** In a leadership transfer, the members lose a leader that they can still hear. */
function followsTransfer({ startMs }: Loss, { logs }: TenureEvidence): boolean {
  const { electionEvents, electionMs, roundTripMs } = logs;
  const nearby = sliceByTime(electionEvents, startMs - electionMs, startMs + roundTripMs);
  return nearby.some(isTransferEvent);
}

/** Finds a stall of the leader that explains a loss, and that the tenure did not outlast by much. */
function findStallStartMs(
  losses: readonly Loss[],
  { tenure, loggedEnd, logs }: TenureEvidence,
): number | undefined {
  for (const loss of losses) {
    const stall = findStall(tenure.leader, loss.startMs - logs.electionMs, logs);
    // A stall is logged when it ends.
    if (stall !== undefined && stall.timeMs > loggedEnd.timeMs - logs.failoverMs)
      return stall.timeMs - stall.line.event.durationMs;
  }
  return undefined;
}

/** Finds when a quorum last heard the leader, by counting the followers as they lose it. */
function findQuorumLossMs(
  losses: readonly Loss[],
  { tenure, logs }: TenureEvidence,
): number | undefined {
  const ofFollowers = losses.filter(({ member }) => member !== tenure.leader);
  // Only a timeout shows a silence, and only a line with a timestamp can date it.
  const isDated = ofFollowers.some((loss) => beginsWithTimeout(loss) && loss.first.ms !== null);
  if (!isDated) return undefined;

  const lostFollowers: string[] = [];
  for (const { member, startMs } of ofFollowers) {
    lostFollowers.push(member);
    const unavailable = [...listMembers(logs.downtimes, startMs), ...lostFollowers];
    // A follower neither campaigns nor votes until it has missed its leader for an election timeout.
    if (leavesNoQuorum(unavailable, logs, startMs)) return startMs - logs.electionMs;
  }
  return undefined;
}
