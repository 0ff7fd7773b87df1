/**
 * Detects that a member with a higher term deposed a working leader, as in etcd#9464:
 *
 *     c: c became candidate at term 9                 while it was cut off
 *     a: a [term: 2] received a MsgAppResp message with higher term from c [term: 9]
 *
 * This is the cause that PreVote prevents, so reporting it wrongly leads to wrong advice. The second
 * line alone is no proof: a leader that had failed, and has been replaced, logs it too when it returns.
 */

import { compact, difference } from "es-toolkit";

import { findCutOffMembers, leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import { listMembers } from "#checker/incident/diagnosis/lifecycle.ts";
import { isLeaderMessageType } from "#traces/format/election-events.ts";
import { isRaftHistoryEvent } from "#traces/logs/history/causal-order.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LoggedElectionEvent } from "#traces/logs/history/member-summary.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import type { Cause } from "./cause.ts";
import { linesOf, type OutageContext } from "./context.ts";

/** A leader's step-down because it learned of a higher term. */
type StepDown = LoggedElectionEvent & { readonly kind: "deposed" };

/** The message from which the leader learned of that term. */
type DeposingMessage = NonNullable<StepDown["by"]>;

export function findHigherTerm(leader: string, context: OutageContext): Cause | null {
  const deposed = filterElectionEventsByKind("deposed", context.events).find(
    ({ member, timeMs }) => member === leader && timeMs <= context.outage.startMs,
  );
  if (deposed === undefined) return null;

  const { by: message, newTerm, event } = deposed;
  const unexplained = { kind: "unknown", members: [leader], newTerm, lines: [event] } as const;
  if (message === null) return { ...unexplained, sign: "laterTerm" };
  // A leader that was paused or cut off hears from a successor that was elected without it.
  if (isLeaderMessageType(message.type)) return { ...unexplained, sign: "successor" };
  if (mayHideTransfer(leader, message, context) || mayHideFailure(leader, message, context))
    return { ...unexplained, sign: "laterTerm" };

  return blameSender(message, deposed, context) ?? { ...unexplained, sign: "successor" };
}

/** Tests whether the leader's log is complete for the election timeout before the outage. */
function showsTimeBeforeOutage(leader: string, { outage, logs }: OutageContext): boolean {
  const firstLine = logs.summaries.get(leader)!.events[0]!;
  return firstLine.timeMs < outage.startMs - logs.electionMs && !logs.coverage.isFiltered(leader);
}

/**
 * etcd's lease makes a leader ignore every vote request but that of a transfer's target. So if a
 * request deposes the leader, and its sender had a leader until then, the lines of a transfer are
 * probably missing.
 */
function mayHideTransfer(
  leader: string,
  message: DeposingMessage,
  context: OutageContext,
): boolean {
  const { outage, logs } = context;
  const leaderless = listMembers(logs.leaderless, outage.startMs - logs.electionMs);
  if (message.type !== "MsgVote" || leaderless.includes(message.from)) return false;

  // Another program that uses etcd's Raft may have no lease. We believe that only of a whole log.
  const { events, blindSpots } = logs.summaries.get(leader)!;
  const isEtcd = events.some((event) => event.timeMs < outage.endMs && !isRaftHistoryEvent(event));
  const lacksLines = blindSpots.some((blindSpot) => blindSpot.startMs < outage.endMs);
  return isEtcd || lacksLines || !showsTimeBeforeOutage(leader, context);
}

/** Tests whether the leader may have failed, or lost its quorum, in lines that are missing. */
function mayHideFailure(leader: string, message: DeposingMessage, context: OutageContext): boolean {
  const { outage, logs } = context;
  const { startMs, endMs } = outage;
  if (showsTimeBeforeOutage(leader, context) && !logs.coverage.lacksServerLines) return false;

  // The voters of a sender that wins at once had already missed the leader.
  if (outage.next?.leader === message.from && endMs < startMs + logs.reactionMs) return true;

  // A member that takes no part in the election may have exited, and left the leader without a quorum.
  const election = sliceByTime(logs.electionEvents, startMs, endMs + logs.electionMs);
  const silent = difference(
    [...logs.summaries.keys()],
    election.map(({ member }) => member),
  );
  return silent.length > 0 && leavesNoQuorum([message.from, ...silent], logs, startMs);
}

/**
 * Blames the higher term on its sender, and on any members that were cut off with it. Returns null
 * if the sender may only have passed on the term of a successor whose election is not in the logs.
 */
function blameSender(
  { from: sender, type }: DeposingMessage,
  deposed: StepDown,
  { events, outage, logs, downtimes }: OutageContext,
): Cause | null {
  const { term, newTerm, timeMs } = deposed;
  const cutOff = findCutOffMembers(sender, timeMs, logs);
  const members = cutOff.length > 0 ? cutOff : [sender];

  const campaign = filterElectionEventsByKind("campaign", logs.electionEvents).findLast(
    (each) => members.includes(each.member) && each.term === newTerm && each.timeMs <= timeMs,
  );
  const hasRaisedTerm = campaign !== undefined || type === "MsgVote";
  const isTermAlreadyLed =
    outage.next?.term === newTerm && outage.next.startMs < timeMs + logs.roundTripMs;
  if (isTermAlreadyLed && !hasRaisedTerm) return null;

  const hasRestarted = downtimes.some(({ member, endMs }) => member === sender && endMs <= timeMs);
  const staleRejection = filterElectionEventsByKind("rejected", events).find(
    ({ candidate, hasStaleLog }) => members.includes(candidate) && hasStaleLog,
  );
  return {
    kind: "higherTerm",
    sign: "higherTerm",
    members,
    lines: linesOf(compact([campaign, deposed, staleRejection])),
    term,
    newTerm,
    hasRejoined: hasRestarted || cutOff.length > 0,
    hasStaleLog: staleRejection !== undefined,
  };
}
