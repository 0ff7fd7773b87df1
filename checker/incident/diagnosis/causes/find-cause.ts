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
import type { BrokenLink } from "#checker/incident/diagnosis/broken-links.ts";
import { listBlindSpots } from "#checker/incident/diagnosis/visibility.ts";
import { containsTime, isIntervalOngoing, sliceByTime } from "#traces/logs/history/intervals.ts";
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
import { findDecisiveLinks, findLeaderLinks } from "./outage-links.ts";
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

/** Adds the errors on the members' connections to a cause, or replaces it if they say more. */
function addBrokenLinks(cause: Cause, context: OutageContext): Cause {
  if (!mayComeFromNetwork[cause.kind]) return cause;
  // A leader that a message deposed was in contact, even if the line with that message is missing.
  if (cause.sign === "laterTerm") return cause;

  const links = findDecisiveLinks(context.outage, context.logs);
  if (links.length === 0) {
    const isLeaderOutOfReach = cause.kind === "leaderSilent" || cause.kind === "leaderLostQuorum";
    return isLeaderOutOfReach ? addLeaderLinks(cause, context) : cause;
  }
  if (!areBetterCause(links, cause, context)) return { ...cause, links };
  const members = links.map(({ peer }) => peer);
  return { kind: "peersUnreachable", sign: "brokenLinks", members, lines: [], links };
}

/** Whether errors on connections can have any bearing on a kind of cause. */
const mayComeFromNetwork: Readonly<Record<Cause["kind"], boolean>> = {
  fatalError: false,
  quorumDown: true,
  peersUnreachable: false,
  transfer: false,
  higherTerm: false,
  leaderDown: true,
  leaderStalled: false,
  leaderLostQuorum: true,
  leaderSilent: true,
  unknown: true,
};

function areBetterCause(links: readonly BrokenLink[], cause: Cause, { outage }: OutageContext) {
  // The leader's exit stays the cause. The links only explain why no successor was elected.
  if (cause.kind === "leaderDown") return false;
  // An error such as a rejected certificate shows that the peer was neither down nor paused.
  if (links.every(({ error }) => error.isPeerRunning)) return true;
  // Any error says more than "unknown", except that connections to a stalled leader time out too.
  const mayBeStall = links.every(
    ({ peer, error }) => peer === outage.previous?.leader && error.reason === "timeout",
  );
  return cause.kind === "unknown" && !mayBeStall;
}

/** Adds the errors on the connections with a leader that fell silent or lost its quorum. */
function addLeaderLinks(cause: Cause, { outage, logs }: OutageContext): Cause {
  const links = findLeaderLinks(outage, logs);
  const [firstLink] = links;
  if (firstLink === undefined) return cause;
  if (cause.sign !== "timeout") return { ...cause, links };

  // Connections to a paused leader time out too. Only a line of Raft that the leader wrote during its
  // silence shows that it was running, and thus that the network failed.
  const leaderLines = logs.summaries.get(outage.previous!.leader)?.events ?? [];
  const untilMs = Math.min(outage.endMs + logs.reactionMs, firstLink.timeMs - logs.reactionMs);
  const [signOfLife] = sliceByTime(leaderLines, outage.startMs + logs.reactionMs, untilMs);
  if (signOfLife?.line.source !== "raft") return { ...cause, links };
  return { ...cause, sign: "unheardLeader", lines: [...cause.lines, signOfLife], links };
}
