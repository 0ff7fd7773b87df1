/**
 * Detects the causes that need no known leader, because too few members were running:
 *
 *     10:00:00  b: received signal; shutting down
 *     10:00:01  c: received signal; shutting down
 *     10:00:02  a: stepped down to follower since quorum is not active
 *
 * The last line is only the symptom. The cause is that b and c were down at the same time.
 */

import { compact, maxBy, sortBy, uniq } from "es-toolkit";

import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import { findDisconnectedMembers } from "#checker/incident/diagnosis/connections.ts";
import { leavesNoQuorum } from "#checker/incident/diagnosis/contact.ts";
import {
  isFailedAttempt,
  listMembers,
  type MemberDowntime,
} from "#checker/incident/diagnosis/lifecycle.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { containsTime, type TimeInterval } from "#traces/logs/history/intervals.ts";
import type { Cause } from "./cause.ts";
import { firstLineOf, type OutageContext } from "./context.ts";

export const findQuorumCause = (context: OutageContext): Cause | null =>
  // A fatal error also leaves the quorum down, but says why.
  findCrashes(context) ??
  // A member's own log is better evidence than its peers' lost connections.
  findQuorumDown(context) ??
  findObserverDown(context) ??
  findQuorumDisconnected(context);

/** Detects that the logs show no earlier leader, and that fatal errors ended too many members. */
function findCrashes({ outage, downtimes, logs }: OutageContext): Cause | null {
  const crashes = downtimes.filter(({ exit }) => exit === "crashed");
  if (outage.previous !== null || crashes.length === 0) return null;
  const members = uniq(crashes.map(({ member }) => member));
  const isDecisive = members.length === logs.summaries.size || leavesNoQuorum(members, logs);
  if (!isDecisive) return null;
  return { kind: "fatalError", sign: "crashes", members, lines: crashes.map(firstLineOf) };
}

/** Detects that too many voters had exited, or had been added but had never connected. */
function findQuorumDown(context: OutageContext): Cause | null {
  const { outage, logs } = context;
  const onsetEndMs = Math.min(outage.endMs, outage.startMs + logs.failoverMs);
  const down = findMostDownAtOnce(onsetEndMs, context);
  const exited = uniq(down.map(({ member }) => member));
  const additions = findUnconnectedVoters(onsetEndMs, logs);
  const added = [...additions.keys()];
  const members = [...exited, ...added];

  // The exit of the leader alone has a cause of its own, even in a cluster of two.
  const presumedLeader = outage.previous?.leader ?? exited[0];
  if (members.every((id) => id === presumedLeader)) return null;

  // An added voter changes the quorum, so the voters are then counted after its addition.
  const countedAtMs = added.length > 0 ? onsetEndMs : outage.startMs;
  if (!leavesNoQuorum(members, logs, countedAtMs)) return null;

  const lines = [...down.map(firstLineOf), ...additions.values()];
  return { kind: "quorumDown", sign: "exits", members, added, lines };
}

/** Returns the largest set of simultaneous downtimes from the outage's start to `untilMs`, by name. */
function findMostDownAtOnce(untilMs: number, context: OutageContext): MemberDowntime[] {
  const { outage, downtimes, logs } = context;
  const candidates = downtimes.filter(
    ({ startMs, exit }) => startMs <= untilMs && exit !== "removed",
  );

  // The set grows only when an absence begins, so no other times need to be tried.
  const sets = [outage.startMs, ...candidates.map((downtime) => toAbsence(downtime).startMs)]
    .filter((timeMs) => outage.earliestStartMs <= timeMs && timeMs <= untilMs)
    .map((timeMs) => candidates.filter((downtime) => containsTime(toAbsence(downtime), timeMs)));
  const largest = maxBy(sets, ({ length }) => length) ?? [];
  return sortBy(largest, [({ member }) => logs.nameOf(member)]);
}

/** A member that shuts down takes part until its last line. One that vanishes may be down from then. */
function toAbsence({ exitLine, exitMs, earliestStartMs, endMs }: MemberDowntime): TimeInterval {
  const isExitSeen = exitLine !== null && !isFailedAttempt(exitLine);
  return { startMs: isExitSeen ? exitMs : earliestStartMs, endMs };
}

/**
 * Returns the voters that were added to a running cluster and of which no log shows a sign until
 * `timeMs`, each with the line that adds it.
 */
function findUnconnectedVoters(timeMs: number, logs: LogAnalysis): Map<string, HistoryEvent> {
  const additions = new Map<string, HistoryEvent>();
  for (const id of logs.listVoters(timeMs) ?? []) {
    const added = findAddition(id, logs);
    if (added === undefined || added.timeMs > timeMs) continue;
    // A member that has no leader yet is only replaying old additions from its log.
    if (listMembers(logs.leaderless, added.timeMs).includes(added.member.id)) continue;
    const signs = compact([logs.summaries.get(id)?.events[0], logs.listSignsOf(id)[0]]);
    if (signs.every((sign) => sign.timeMs > timeMs)) additions.set(id, added);
  }
  return additions;
}

/** Finds the first line such as `added member 706bc9cf9fa65424 [http://10.9.0.12:2380]`. */
const findAddition = (id: string, { serverEvents }: LogAnalysis): HistoryEvent | undefined =>
  serverEvents("memberMap").find(({ line }) =>
    line.event.entries.some((entry) => entry.kind === "idAndUrl" && entry.id === id),
  );

/**
 * Detects that the member whose log shows the outage had itself gone down and restarted. The other
 * members may have had a leader all along.
 */
function findObserverDown({ outage, downtimes }: OutageContext): Cause | null {
  if (outage.isClusterWide) return null;
  const downtime = downtimes.find(
    ({ member, startMs, endMs }) =>
      outage.observers.includes(member) && startMs === outage.startMs && endMs <= outage.endMs,
  );
  if (downtime === undefined) return null;
  const { member, exit } = downtime;
  const kind = member === outage.previous?.leader ? "leaderDown" : "unknown";
  return { kind, sign: "observerExit", members: [member], exit, lines: [firstLineOf(downtime)] };
}

/** Detects that too many voters are gone, counting those without a log whose connections closed. */
function findQuorumDisconnected({ outage, downtimes, logs }: OutageContext): Cause | null {
  // If a leader is elected later on, only the members count that were gone before the first election.
  const onsetMs = outage.startMs + (outage.next === null ? logs.failoverMs : logs.electionMs);
  if (outage.endMs < onsetMs) return null;

  const voters = logs.listVoters(onsetMs) ?? [];
  const closed = [...findDisconnectedMembers(onsetMs, logs)].filter(([id]) => voters.includes(id));
  if (closed.length === 0) return null;

  const down = downtimes.filter((own) => containsTime(own, onsetMs) && voters.includes(own.member));
  const members = [...closed.map(([id]) => id), ...down.map(({ member }) => member)];
  const isLeaderAlone = members.every((id) => id === outage.previous?.leader);
  if (isLeaderAlone || !leavesNoQuorum(members, logs, onsetMs)) return null;

  const lines = [...closed.map(([, line]) => line), ...down.map(firstLineOf)];
  return { kind: "quorumDown", sign: "disconnections", members, voters: voters.length, lines };
}
