/**
 * Finds why an outage began, and the lines that show it.
 *
 * The most visible line is often only a symptom. Take this one, from the leader a:
 *
 *     a [term: 2] received a MsgVote message with higher term from b [term: 3]
 *
 * Perhaps b disrupted a healthy leader. But a logs the same if it asked b to take over, or if it had
 * stalled. So each explanation has a detector, which returns a cause or null, and the first match is
 * the outage's *trigger*. Errors at start-up or on connections may then refine it.
 *
 * Unless a silent member reports a stall, logs do not show whether it was paused or cut off, so no
 * cause asserts either.
 */

import { difference } from "es-toolkit";

import { findLogEventAtOrAfter } from "#checker/incident/diagnosis/analysis.ts";
import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import { listFailedStarts } from "#checker/incident/diagnosis/failures.ts";
import { listBlindSpots } from "#checker/incident/diagnosis/visibility.ts";
import { containsTime, isIntervalOngoing } from "#traces/logs/history/intervals.ts";
import type { Cause } from "./cause.ts";
import { firstLineOf, type OutageContext } from "./context.ts";
import { findHigherTerm } from "./higher-term.ts";
import {
  findFollowerTimeout,
  findLeaderDisconnected,
  findLeaderDown,
  findLeaderLostQuorum,
  findLeaderStalled,
} from "./lost-leader.ts";
import { addBrokenLinks } from "./network.ts";
import { findQuorumCause } from "./quorum.ts";
import { findSettingsDifferences } from "./settings-differences.ts";
import { findTransfer } from "./transfer.ts";

export function findCause(context: OutageContext): Cause {
  const trigger = addEarlierExits(findTrigger(context), context);
  const cause = addFailedStarts(trigger, context) ?? addBrokenLinks(trigger, context);
  return { ...cause, differences: findSettingsDifferences(cause, context.outage, context.logs) };
}

function findTrigger(context: OutageContext): Cause {
  const { outage, logs } = context;
  const leader = outage.previous?.leader;
  // Without a quorum, no member could have led, whatever became of the leader.
  let found = findQuorumCause(context);
  if (leader !== undefined) found ??= findLeaderCause(leader, context);

  // Missing lines just before the outage may hide an earlier fault, or another leader.
  const justBefore = { startMs: outage.startMs - logs.electionMs, endMs: outage.startMs };
  const followsBlindSpot = listBlindSpots(justBefore, logs).some(
    (blindSpot) => !isIntervalOngoing(blindSpot),
  );
  if (found !== null && !(followsBlindSpot && assumesLastLeader.includes(found.kind))) return found;

  const sign = leader === undefined || followsBlindSpot ? "noKnownLeader" : "none";
  const lines = [findLogEventAtOrAfter(logs, outage.startMs)];
  return { kind: "unknown", sign, members: [], lines };
}

/** Tries the ways to lose a leader. A cause comes before those that can be its symptoms. */
const findLeaderCause = (leader: string, context: OutageContext): Cause | null =>
  // A transfer and a stall can both end with a higher term, and a transfer can be part of an exit.
  findTransfer(leader, context) ??
  findLeaderStalled(leader, context) ??
  findHigherTerm(leader, context) ??
  findLeaderDown(leader, context) ??
  // The rest show only that the leader was out of reach, and not why.
  findLeaderLostQuorum(leader, context) ??
  findFollowerTimeout(leader, context) ??
  findLeaderDisconnected(leader, context);

/** The causes that hold only if the last known leader served until the outage. */
const assumesLastLeader: readonly Cause["kind"][] = ["higherTerm", "leaderDown", "leaderSilent"];

/** The causes whose members still run, but are out of reach. */
const lossesOfContact: readonly Cause["kind"][] = [
  "leaderStalled",
  "leaderLostQuorum",
  "leaderSilent",
];

/** Names the members that were already down, if a loss of contact left no quorum only with them. */
function addEarlierExits(cause: Cause, { outage, downtimes, logs }: OutageContext): Cause {
  if (!lossesOfContact.includes(cause.kind)) return cause;
  const down = downtimes.filter((downtime) => containsTime(downtime, outage.startMs));
  const alreadyDown = difference(
    down.map(({ member }) => member),
    cause.members,
  );
  const isDecisive =
    !leavesNoQuorum(cause.members, logs, outage.startMs) &&
    leavesNoQuorum([...cause.members, ...alreadyDown], logs, outage.startMs);
  if (!isDecisive) return cause;
  return { ...cause, alreadyDown, lines: [...cause.lines, ...down.map(firstLineOf)] };
}

/** Makes the error the cause if members that the quorum lacked failed to start again. */
function addFailedStarts(cause: Cause, { downtimes, logs }: OutageContext): Cause | null {
  if (cause.kind !== "quorumDown" && cause.kind !== "fatalError") return null;
  const down = downtimes.filter(({ member }) => cause.members.includes(member));
  const failedStarts = listFailedStarts(down, logs);
  return failedStarts.length === 0 ? null : { ...cause, kind: "fatalError", failedStarts };
}
