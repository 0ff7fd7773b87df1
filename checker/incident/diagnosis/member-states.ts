/** Finds how each member was doing at the end of the logs, and when it alone had no leader. */

import { maxBy, uniqBy } from "es-toolkit";

import type { LastMemberState } from "#traces/logs/findings.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { containsTime, isIntervalOngoing, sliceByTime } from "#traces/logs/history/intervals.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { LeaderTenure } from "./leadership.ts";
import {
  findClosedConnection,
  findLastContactMs,
  findRemoval,
  findSuccessor,
  listMembers,
  type MemberDowntime,
} from "./lifecycle.ts";
import { listPossibleLogs } from "#traces/logs/history/membership.ts";
import { findUnloggedRestart, placeWarnings } from "./warnings.ts";
import { findLastBrokenLinks, type BrokenLink } from "./unreachable.ts";
import type { MemberLeaderlessInterval } from "#traces/logs/history/member-summary.ts";
import type { Outage } from "./outages.ts";

/** A member's last known state, and the sign of it that `line` gives. */
export type LastState = Readonly<
  Pick<LastMemberState, "state"> & { line?: HistoryEvent } & (
      | { sign: "noLog" | "noClaim" | "closed" | "inactive" | "snapshot" | "oldLoss" }
      | { sign: "claim" | "oldClaim"; leader: string }
      | { sign: "unloggedRestart" }
      | { sign: "brokenLink"; link: BrokenLink }
      | { sign: "exit"; downtime: MemberDowntime }
      /** `lag` is the number of entries that its last vote request lacked. */
      | { sign: "request"; lag: number }
      | { sign: "loss"; lag: number; loss: MemberLeaderlessInterval; usesPreVote: boolean }
    )
>;

/** Returns the state of each member by ID, except for those that have left the cluster. */
export function findLastStates(logs: LogAnalysis): Map<string, LastState> {
  const voters = logs.listVoters(Infinity) ?? logs.history.absent.map(({ id }) => id);
  const states = new Map<string, LastState>();
  for (const id of new Set([...logs.summaries.keys(), ...voters])) {
    if (hasLeftCluster(id, logs)) continue;
    const state =
      findRestart(id, logs) ??
      findBrokenLink(id, logs) ??
      findDown(id, logs) ??
      findLeaderless(id, logs) ??
      findUnreachable(id, logs) ??
      findBehind(id, logs) ??
      findRole(id, logs);
    states.set(id, state);
  }
  // A log without an ID may be that of an ID whose own lines are missing. The more telling is listed.
  for (const [id, { state }] of states) {
    if (logs.summaries.has(id) && (state !== "silent" || logs.nameOf(id) !== id)) continue;
    const twins = listPossibleLogs(id, logs.history.members).filter((twin) => states.has(twin.id));
    const isTelling = (own: string) => states.get(own)!.state !== "unknown";
    if (isTelling(id) && !twins.some((twin) => isTelling(twin.id)))
      for (const twin of twins) states.delete(twin.id);
    else if (twins.length > 0) states.delete(id);
  }
  return states;
}

/** Tests whether a member was removed, or goes on under the ID that a new history gave it. */
export function hasLeftCluster(id: string, logs: LogAnalysis): boolean {
  if (findSuccessor(id, logs) !== undefined) return true;
  // A member that the main cluster has removed may still serve the history that it kept.
  const isInOtherLineage = logs.summaries.has(id) && logs.lineageOf(id) !== logs.mainLineage;
  return !isInOtherLineage && findRemoval(id, logs) !== undefined;
}

const findRestart = (id: string, logs: LogAnalysis): LastState | null =>
  findUnloggedRestart(id, logs) && { state: "silent", sign: "unloggedRestart" };

/** If a member has no log, the errors of the connections to it show its state. */
function findBrokenLink(id: string, logs: LogAnalysis): LastState | null {
  const link = findLastBrokenLinks(logs).find(
    ({ peer, error, timeMs }) =>
      peer === id && error.reason !== "refused" && timeMs >= findLastContactMs(id, Infinity, logs),
  );
  return link && !logs.summaries.has(id)
    ? { state: "unreachable", sign: "brokenLink", link }
    : null;
}

function findDown(id: string, logs: LogAnalysis): LastState | null {
  const down = logs.downtimes.find((any) => any.member === id && isIntervalOngoing(any));
  // Its log may end before a restart that the others saw.
  if (down === undefined || findLastContactMs(id, Infinity, logs) > down.exitMs + logs.failoverMs)
    return null;
  return { state: "down", sign: "exit", downtime: down, line: down.exitLine! };
}

function findLeaderless(id: string, logs: LogAnalysis): LastState | null {
  const { summaries, raftEvents, lastMs, failoverMs, tenures } = logs;
  const loss = summaries.get(id)?.leaderless.find(isIntervalOngoing);
  // Without a member's log, only its requests show that it misses a leader that the others have.
  const sinceMs =
    loss?.startMs ??
    Math.max(lastMs - failoverMs, (tenures.at(-1)?.startMs ?? -Infinity) + failoverMs);
  const refusals = [...raftEvents("rejectedVote"), ...raftEvents("leaseNotExpired")].filter(
    ({ line, timeMs }) => line.parsed.fields.from === id && timeMs >= sinceMs,
  );
  const refusal = maxBy(refusals, ({ timeMs }) => timeMs);
  const lag = refusal
    ? refusal.line.parsed.fields.index - refusal.line.parsed.fields.messageIndex
    : 0;
  if (loss === undefined) {
    if (refusal === undefined || summaries.has(id)) return null;
    const since = sliceByTime(logs.serverEvents("streamUp"), refusal.timeMs, Infinity);
    if (since.some(({ line }) => line.event.peer === id)) return null;
    return { state: "leaderless", sign: "request", lag, line: refusal };
  }
  const events = sliceByTime(summaries.get(id)!.electionEvents, sinceMs, Infinity);
  const usesPreVote = events.some(({ kind }) => kind === "preCampaign");
  return { state: "leaderless", sign: "loss", lag, loss, usesPreVote, line: loss.first };
}

function findUnreachable(id: string, logs: LogAnalysis): LastState | null {
  const lastLineMs = logs.summaries.get(id)?.lastMs ?? -Infinity;
  const warnedMs = placeWarnings(logs).findLast(({ writer }) => writer === id)?.timeMs ?? -Infinity;
  const startMs = Math.max(lastLineMs, warnedMs, findLastContactMs(id, Infinity, logs));
  const closed = findClosedConnection(id, { startMs, endMs: Infinity }, logs);
  // A member that shuts down reports all of its peers as inactive.
  const line =
    closed ??
    sliceByTime(logs.serverEvents("peerInactive"), startMs, Infinity).find(
      ({ member, line, timeMs }) =>
        line.event.peer === id &&
        !listMembers(logs.downtimes, timeMs, timeMs + logs.failoverMs).includes(member.id),
    );
  return line ? { state: "unreachable", sign: closed ? "closed" : "inactive", line } : null;
}

function findBehind(id: string, logs: LogAnalysis): LastState | null {
  const line = logs.serverEvents("snapshot").findLast(({ line }) => line.event.peer === id);
  if (line === undefined || line.line.event.isSent) return null;
  const restored = sliceByTime(logs.raftEvents("tookSnapshot"), line.timeMs, Infinity);
  if (restored.some(({ member }) => member.id === id)) return null;
  return { state: "behind", sign: "snapshot", line };
}

function findRole(id: string, logs: LogAnalysis): LastState {
  const { summaries } = logs;
  const leader =
    logs.groups.find(({ members }) => members.includes(id))?.claim?.leader ?? logs.leader.member;
  const claim = summaries.get(id)?.claims.at(-1);
  if (id === leader) return { state: "healthy", sign: "claim", leader };
  if (!summaries.has(id)) return { state: "unknown", sign: "noLog" };
  if (claim === undefined) return { state: "unknown", sign: "noClaim" };
  // The leader may have left for a new history since.
  if (
    claim.leader === leader &&
    logs.lineageOf(leader, claim.event.position) === logs.lineageOf(leader)
  )
    return { state: "healthy", sign: "claim", leader };
  const loss = summaries.get(id)!.leaderless.at(-1)?.first;
  // An initial claim was inferred from the loss, so its time is not known.
  if (claim.kind === "initial" && loss) return { state: "silent", sign: "oldLoss", line: loss };
  return { state: "silent", sign: "oldClaim", leader: claim.leader, line: claim.event };
}

/** Lists the periods in which a member missed the leader outside an outage, and who led throughout. */
export function listLapses(outages: readonly Outage[], logs: LogAnalysis) {
  const { leaderless, tenures, failoverMs } = logs;
  const lapses = leaderless.flatMap(({ member, startMs, first, isStart, campaigns, next }) => {
    // A starting member may campaign once before the leader connects to it.
    if (campaigns.length <= (isStart ? 1 : 0)) return [];
    const end = (
      next ?? logs.summaries.get(member)!.claims.find(({ event }) => event.timeMs > startMs)
    )?.event;
    if (end === undefined || end.timeMs <= (tenures[0]?.startMs ?? Infinity) + failoverMs)
      return [];
    const isTold = outages.some(({ cause, ...outage }) => {
      const around = { startMs: outage.startMs - failoverMs, endMs: outage.endMs + failoverMs };
      const hasRejoined = cause.kind === "higherTerm" && cause.members.includes(member);
      return containsTime(around, end.timeMs) && (hasRejoined || containsTime(around, startMs));
    });
    return isTold ? [] : { member, first, end };
  });
  // A member that returns to the same leader in the same term shows that it never stepped down.
  const isConfirmed = ({ leader, term }: LeaderTenure, end: HistoryEvent): boolean =>
    logs.claims.some(
      (claim) =>
        claim.event.timeMs >= end.timeMs &&
        claim.leader === leader &&
        claim.term === (term ?? claim.term),
    );
  return uniqBy(lapses, ({ end }) => end).map(({ member, first, end }) => {
    const kept = tenures.find(
      (any) =>
        containsTime(any, first.timeMs) && containsTime(any, end.timeMs) && isConfirmed(any, end),
    );
    return { member, first, end, leader: kept?.leader };
  });
}
