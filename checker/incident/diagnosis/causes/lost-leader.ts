/**
 * Detects that the leader stalled, went down, or was out of reach. To its followers these look alike:
 *
 *     b is starting a new election at term 2
 *
 * Only the leader's own log, or a closed connection, tells them apart.
 */

import { compact } from "es-toolkit";

import { findCutOffMembers } from "#checker/incident/diagnosis/contact.ts";
import { hasLeaderExited } from "#checker/incident/diagnosis/leadership.ts";
import { findRemoval, findStall, listMembers } from "#checker/incident/diagnosis/lifecycle.ts";
import {
  listKnownVoters,
  showsLeaderAt,
  showsMemberAt,
} from "#checker/incident/diagnosis/visibility.ts";
import {
  causalOrderTimeIncrementMs,
  isRaftHistoryEvent,
} from "#traces/logs/history/causal-order.ts";
import { intervalsOverlap, sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LoggedElectionEvent } from "#traces/logs/history/member-summary.ts";
import type { Cause } from "./cause.ts";
import {
  findDisconnection,
  firstLineOf,
  listCampaigns,
  type LoggedCampaign,
  type OutageContext,
} from "./context.ts";

/** Detects that a warning of the leader itself, such as `slow fdatasync`, covers its silence. */
export function findLeaderStalled(leader: string, { outage, logs }: OutageContext): Cause | null {
  const stall = findStall(leader, outage.startMs, logs);
  if (stall === undefined) return null;
  const { previous, next, isClusterWide } = outage;
  const hasKeptTerm = isClusterWide && next?.leader === leader && next.term === previous?.term;
  const nextStall = hasKeptTerm ? findStall(leader, stall.timeMs, logs) : undefined;
  return {
    kind: "leaderStalled",
    sign: "stall",
    members: [leader],
    lines: compact([stall, nextStall]),
    durationMs: stall.line.event.durationMs,
    hasKeptTerm,
    hasRecurred: nextStall !== undefined,
  };
}

/** Detects that the leader was removed from the cluster, or that its process ended. */
export function findLeaderDown(leader: string, context: OutageContext): Cause | null {
  const { outage, logs, downtimes } = context;
  const cause = { kind: "leaderDown", sign: "leaderExit", members: [leader] } as const;
  const removal = findRemoval(leader, outage.startMs, logs);
  if (removal !== undefined && removal.timeMs <= outage.startMs + logs.roundTripMs)
    return { ...cause, exit: "removed", lines: [removal] };

  // The start of an outage may be an estimate, so the exit may seem to come a little later.
  const onset = { startMs: outage.startMs, endMs: outage.startMs + logs.electionMs };
  const downtime = downtimes.find(
    ({ member, earliestStartMs, endMs }) =>
      member === leader && intervalsOverlap({ startMs: earliestStartMs, endMs }, onset),
  );
  if (downtime === undefined) return null;
  return { ...cause, exit: downtime.exit, lines: [firstLineOf(downtime)] };
}

/** Lists the election events of the time in which members first notice an outage. */
const listOnsetEvents = ({ outage, logs }: OutageContext): readonly LoggedElectionEvent[] =>
  sliceByTime(logs.electionEvents, outage.startMs, outage.startMs + logs.failoverMs);

/** Detects that the leader stepped down for lack of a quorum, and names those cut off with it. */
export function findLeaderLostQuorum(leader: string, context: OutageContext): Cause | null {
  const { outage, logs } = context;
  const stepDown = listOnsetEvents(context).find(
    ({ kind, member }) => kind === "lostQuorum" && member === leader,
  );
  if (stepDown === undefined) return null;

  // The leader's side is the one that was cut off only if the other side elected the successor.
  const side = findCutOffMembers(leader, stepDown.timeMs + logs.failoverMs, logs);
  const isPartition = side.length > 1 && !side.includes(outage.next?.leader ?? leader);
  const members = isPartition ? side : [leader];
  return { kind: "leaderLostQuorum", sign: "stepDown", members, lines: [stepDown.event] };
}

/** Detects that a follower campaigned because it had heard nothing from this leader. */
export function findFollowerTimeout(leader: string, context: OutageContext): Cause | null {
  const { outage, logs } = context;
  const timeout = listCampaigns(listOnsetEvents(context)).find((campaign) =>
    showsSilenceOf(leader, campaign, context),
  );
  if (timeout === undefined) return null;

  // A filtered log may lack the line in which the leader asked for this campaign.
  const isImmediate = timeout.timeMs < outage.startMs + logs.reactionMs;
  if (isImmediate && logs.coverage.isFiltered(timeout.member)) return null;

  const kind = mayHaveBeenDeposed(leader, context) ? "unknown" : "leaderSilent";
  return { kind, sign: "timeout", members: [leader], lines: [timeout.event] };
}

function showsSilenceOf(
  leader: string,
  { member, by, event, timeMs }: LoggedCampaign,
  { downtimes, logs }: OutageContext,
): boolean {
  if (member === leader || by !== "timeout") return false;
  // A member that has just restarted was not listening, and may campaign before a full timeout.
  const hasJustRestarted = downtimes.some(
    (down) =>
      down.member === member && down.endMs <= timeMs && timeMs < down.endMs + logs.electionMs,
  );
  if (hasJustRestarted) return false;
  const lostLeader = logs.leaderless.find(({ campaigns }) => campaigns.includes(event))?.lostLeader;
  return (lostLeader ?? leader) === leader;
}

/**
 * A leader that is deposed stops sending heartbeats, so its followers time out just as if it had
 * failed. Tests whether that may be what happened, in a line that is missing.
 */
function mayHaveBeenDeposed(leader: string, { outage, logs }: OutageContext): boolean {
  const { startMs, endMs } = outage;

  // 1. The fate of the leader is known: it exited, or it logged on without stepping down.
  if (hasLeaderExited({ ...outage.previous!, endMs: startMs }, logs)) return false;
  const hasLeaderLog = showsLeaderAt(leader, startMs, logs);
  if (hasLeaderLog && logs.summaries.get(leader)!.lastMs > startMs) return false;

  // 2. Its peers show it. A deposed leader goes on to vote, and keeps its connections.
  const fromMs = startMs + causalOrderTimeIncrementMs;
  const untilMs = Math.min(endMs, startMs + logs.failoverMs);
  const signs = sliceByTime(logs.listSignsOf(leader), fromMs, untilMs);
  if (signs.some((sign) => sign.member.id !== leader && isRaftHistoryEvent(sign))) return true;
  const lost = sliceByTime(logs.serverEvents("peerInactive"), startMs, startMs + logs.staleLogMs);
  if (lost.some(({ line }) => line.event.peer === leader)) return false;

  // 3. Nothing shows it, so ask whether a third member could have had a higher term. That takes a
  // member without a leader, or a member whose log of that time is missing.
  const others = listKnownVoters(startMs, logs).filter((id) => id !== leader);
  if (others.length < 2) return !hasLeaderLog;
  const leaderless = listMembers(logs.leaderless, startMs - logs.electionMs, startMs);
  if (others.some((id) => leaderless.includes(id))) return true;
  return !hasLeaderLog && others.some((id) => !showsMemberAt(id, startMs, logs));
}

/** Detects that a peer saw the connection close to a leader whose own log is missing. */
export function findLeaderDisconnected(leader: string, context: OutageContext): Cause | null {
  if (context.logs.summaries.has(leader)) return null;
  const line = findDisconnection(leader, context);
  if (line === undefined) return null;
  return { kind: "leaderSilent", sign: "closedConnection", members: [leader], lines: [line] };
}
