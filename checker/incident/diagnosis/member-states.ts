/**
 * Finds how each member was doing at the end of the logs. The report lists the result:
 *
 *     Last known states
 *       a  leads
 *       b  exited with a fatal error at 10:07:13
 *       c  unreachable from a: connections time out
 *
 * A member's own log is the best evidence. For one without a log, such as c, its peers' lines are used.
 */

import { maxBy, uniq } from "es-toolkit";

import type { LastMemberState } from "#traces/logs/findings.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { isIntervalOngoing, sliceByTime } from "#traces/logs/history/intervals.ts";
import type { MemberLeaderlessInterval } from "#traces/logs/history/member-summary.ts";
import { listPossibleLogs } from "#traces/logs/history/membership.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { BrokenLink } from "./broken-links.ts";
import { findClosedConnection, findLastContactMs } from "./connections.ts";
import {
  findRemovalInLineage,
  findSuccessor,
  listMembers,
  type MemberDowntime,
} from "./lifecycle.ts";
import { placeWarnings } from "./placed-warnings.ts";
import { findUnloggedRestart } from "./unlogged-restart.ts";
import { findLastBrokenLinks } from "./unreachable.ts";

/** A member's last known state, and the `sign` from which we conclude that state. */
export type LastState = Readonly<OwnSign | PeerSign> & {
  readonly state: LastMemberState["state"];
  /** The line that shows the sign, if a single line does. */
  readonly line?: HistoryEvent;
};

/** What a member's own log shows. */
type OwnSign =
  | { sign: "noLog" | "namesNoLeader" }
  | { sign: "namesLeader" | "namesOldLeader"; leader: string }
  /** The member has no leader. `lag` is the number of entries that its last refused request lacked. */
  | { sign: "loss"; lag: number; loss: MemberLeaderlessInterval; usesPreVote: boolean }
  /** The member had no leader, and has stopped logging campaigns. */
  | { sign: "oldLoss" }
  | { sign: "exit"; downtime: MemberDowntime }
  /** The member runs again, but the lines of its start are missing (see unlogged-restart.ts). */
  | { sign: "unloggedRestart" };

/** What the logs of a member's peers show. */
type PeerSign =
  /** A peer saw the connection close, or logged that the member "became inactive". */
  | { sign: "closed" | "inactive" }
  | { sign: "brokenLink"; link: BrokenLink }
  /** The leader began to send the member a snapshot, which has not arrived. */
  | { sign: "snapshot" }
  /** A peer refused the member's request for a vote, which lacked `lag` entries. */
  | { sign: "request"; lag: number };

/** Returns the state of each member by ID, except for those that have left the cluster. */
export function findLastStates(logs: LogAnalysis): Map<string, LastState> {
  const voters = logs.listVoters(Infinity) ?? listPossibleVotersWithoutLog(logs);
  const ids = uniq([...logs.summaries.keys(), ...voters]).filter((id) => !hasLeftCluster(id, logs));
  return dropDuplicates(new Map(ids.map((id) => [id, findLastState(id, logs)])), logs);
}

/** The last configuration may be too early to list all voters, but it does show who is a learner. */
function listPossibleVotersWithoutLog({ history, raftEvents }: LogAnalysis): string[] {
  const learners = raftEvents("switchedConfiguration").at(-1)?.line.parsed.fields.learners ?? [];
  return history.absent.map(({ id }) => id).filter((id) => !learners.includes(id));
}

/** Tests whether a member was removed, or goes on under the ID that a new history gave it. */
export function hasLeftCluster(id: string, logs: LogAnalysis): boolean {
  if (findSuccessor(id, logs) !== undefined) return true;
  // A member that the main cluster has removed may still serve the history that it kept.
  const isInOtherLineage = logs.summaries.has(id) && logs.lineageOf(id) !== logs.mainLineage;
  return !isInOtherLineage && findRemovalInLineage(id, logs.mainLineage, logs) !== undefined;
}

/** Returns the most serious state that the logs show, unless a later restart has overtaken it. */
const findLastState = (id: string, logs: LogAnalysis): LastState =>
  findRestarted(id, logs) ??
  findBehindBrokenLink(id, logs) ??
  findDown(id, logs) ??
  findLeaderless(id, logs) ??
  findUnreachable(id, logs) ??
  findFarBehind(id, logs) ??
  findRole(id, logs);

/**
 * A rotated log may never state its writer's ID. The same member can then appear twice: as "b" by its
 * log, and as "81cd9630b2bdf3ff" by its peers' lines. Keeps the entry that says more.
 */
function dropDuplicates(
  states: ReadonlyMap<string, LastState>,
  logs: LogAnalysis,
): Map<string, LastState> {
  const kept = new Map(states);
  const hasKnownState = (id: string) => states.get(id)!.state !== "unknown";
  for (const [id, { state }] of states) {
    // An ID may also have a few old lines without a name, from before its log was rotated.
    const lacksCurrentLog =
      !logs.summaries.has(id) || (state === "silent" && logs.nameOf(id) === id);
    if (!lacksCurrentLog || !kept.has(id)) continue;

    const possibleLogs = listPossibleLogs(id, logs.history.members)
      .map((member) => member.id)
      .filter((name) => kept.has(name));
    if (possibleLogs.length === 0) continue;
    const dropped = hasKnownState(id) && !possibleLogs.some(hasKnownState) ? possibleLogs : [id];
    for (const duplicate of dropped) kept.delete(duplicate);
  }
  return kept;
}

function findRestarted(id: string, logs: LogAnalysis): LastState | null {
  return findUnloggedRestart(id, logs) && { state: "silent", sign: "unloggedRestart" };
}

/** If a member has no log, the errors of the connections to it show its state. */
function findBehindBrokenLink(id: string, logs: LogAnalysis): LastState | null {
  if (logs.summaries.has(id)) return null;
  const lastHeardMs = findLastContactMs(id, Infinity, logs);
  // A refused connection counts as a closed one, which `findUnreachable` dates better.
  const link = findLastBrokenLinks(logs).find(
    ({ peer, error, timeMs }) => peer === id && error.reason !== "refused" && timeMs >= lastHeardMs,
  );
  return link ? { state: "unreachable", sign: "brokenLink", link } : null;
}

function findDown(id: string, logs: LogAnalysis): LastState | null {
  const downtime = logs.downtimes.find((own) => own.member === id && isIntervalOngoing(own));
  if (downtime === undefined) return null;
  // Its log may end before a restart that the others saw.
  if (findLastContactMs(id, Infinity, logs) > downtime.exitMs + logs.failoverMs) return null;
  return { state: "down", sign: "exit", downtime, line: downtime.exitLine! };
}

function findLeaderless(id: string, logs: LogAnalysis): LastState | null {
  const summary = logs.summaries.get(id);
  if (summary === undefined) return findCampaigningWithoutLog(id, logs);
  const loss = summary.leaderless.find(isIntervalOngoing);
  if (loss === undefined) return null;

  const lag = findLastRefusal(id, loss.startMs, logs)?.lag ?? 0;
  const events = sliceByTime(summary.electionEvents, loss.startMs, Infinity);
  const usesPreVote = events.some(({ kind }) => kind === "preCampaign");
  return { state: "leaderless", sign: "loss", lag, loss, usesPreVote, line: loss.first };
}

/** Without a member's log, only its requests show that it misses a leader that the others have. */
function findCampaigningWithoutLog(id: string, logs: LogAnalysis): LastState | null {
  // The request must be recent, and not just a part of the last election.
  const lastElectionMs = logs.tenures.at(-1)?.startMs ?? -Infinity;
  const sinceMs = Math.max(logs.lastMs - logs.failoverMs, lastElectionMs + logs.failoverMs);
  const refusal = findLastRefusal(id, sinceMs, logs);
  if (refusal === undefined) return null;

  const connections = sliceByTime(logs.serverEvents("streamUp"), refusal.line.timeMs, Infinity);
  if (connections.some(({ line }) => line.event.peer === id)) return null;
  return { state: "leaderless", sign: "request", ...refusal };
}

/** Finds the last line in which a voter rejects or ignores a request of a candidate. */
function findLastRefusal(candidate: string, sinceMs: number, { raftEvents }: LogAnalysis) {
  const refusals = [...raftEvents("rejectedVote"), ...raftEvents("leaseNotExpired")].filter(
    ({ line, timeMs }) => line.parsed.fields.from === candidate && timeMs >= sinceMs,
  );
  const last = maxBy(refusals, ({ timeMs }) => timeMs);
  if (last === undefined) return undefined;
  const { index, messageIndex } = last.line.parsed.fields;
  return { line: last, lag: index - messageIndex };
}

/** Finds that a peer lost its connection to a member after the last sign of life of that member. */
function findUnreachable(id: string, logs: LogAnalysis): LastState | null {
  const lastSignMs = Math.max(
    logs.summaries.get(id)?.lastMs ?? -Infinity,
    placeWarnings(logs).findLast(({ writer }) => writer === id)?.timeMs ?? -Infinity,
    findLastContactMs(id, Infinity, logs),
  );
  const closed = findClosedConnection(id, { startMs: lastSignMs, endMs: Infinity }, logs);
  if (closed !== undefined) return { state: "unreachable", sign: "closed", line: closed };

  // A member that shuts down reports all of its peers as inactive.
  const isAboutToExit = ({ member, timeMs }: HistoryEvent) =>
    listMembers(logs.downtimes, timeMs, timeMs + logs.failoverMs).includes(member.id);
  const inactive = sliceByTime(logs.serverEvents("peerInactive"), lastSignMs, Infinity).find(
    (report) => report.line.event.peer === id && !isAboutToExit(report),
  );
  return inactive ? { state: "unreachable", sign: "inactive", line: inactive } : null;
}

/** Finds that the leader began to send a snapshot, and that no line shows its arrival. */
function findFarBehind(id: string, logs: LogAnalysis): LastState | null {
  const last = logs.serverEvents("snapshot").findLast(({ line }) => line.event.peer === id);
  if (last === undefined || last.line.event.isSent) return null;
  const restored = sliceByTime(logs.raftEvents("tookSnapshot"), last.timeMs, Infinity);
  if (restored.some(({ member }) => member.id === id)) return null;
  return { state: "behind", sign: "snapshot", line: last };
}

/** Describes a member that shows no trouble by the last leader that it names. */
function findRole(id: string, logs: LogAnalysis): LastState {
  const group = logs.groups.find(({ members }) => members.includes(id));
  const leader = group?.sighting?.leader ?? logs.leader.member;
  if (id === leader) return { state: "healthy", sign: "namesLeader", leader };

  const summary = logs.summaries.get(id);
  if (summary === undefined) return { state: "unknown", sign: "noLog" };
  const sighting = summary.sightings.at(-1);
  if (sighting === undefined) return { state: "unknown", sign: "namesNoLeader" };

  // The leader may have left for a new history since.
  const isSameHistory =
    logs.lineageOf(sighting.leader, sighting.event.position) === logs.lineageOf(sighting.leader);
  if (sighting.leader === leader && isSameHistory)
    return { state: "healthy", sign: "namesLeader", leader };

  // An initial sighting was inferred from the loss of that leader, so only the loss has a time.
  const loss = summary.leaderless.at(-1);
  if (sighting.kind === "initial" && loss)
    return { state: "silent", sign: "oldLoss", line: loss.first };
  return { state: "silent", sign: "namesOldLeader", leader: sighting.leader, line: sighting.event };
}
