/** States how each member was doing at the end of the logs, and when it alone had no leader. */

import { maxBy, uniqBy } from "es-toolkit";

import type { LastMemberState, OutageCause, LogFindings } from "#traces/logs/findings.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { containsTime, isIntervalOngoing, sliceByTime } from "#traces/logs/history/intervals.ts";
import { formatDuration } from "#traces/util/format.ts";
import type { LogAnalysis } from "./analysis.ts";
import { citeLine, exitPhrases, formatAtTime, formatExitTime } from "./citations.ts";
import type { LeaderOutage, LeaderTenure } from "./leadership.ts";
import {
  findClosedConnection,
  findLastContactMs,
  findRemoval,
  findSuccessor,
  listMembers,
} from "./lifecycle.ts";
import { listPossibleLogs } from "#traces/logs/history/membership.ts";
import { findUnloggedRestart, placeWarnings } from "./warnings.ts";
import { findLastBrokenLinks } from "./unreachable.ts";

type State = Pick<LastMemberState, "state" | "message"> & { readonly line?: HistoryEvent };

/** Returns the state of each member by ID, except for those that have left the cluster. */
export function findLastStates(logs: LogAnalysis): Map<string, LastMemberState> {
  const voters = logs.listVoters(Infinity) ?? logs.history.absent.map(({ id }) => id);
  const states = new Map<string, LastMemberState>();
  for (const id of new Set([...logs.summaries.keys(), ...voters])) {
    const isInOtherLineage = logs.summaries.has(id) && logs.lineageOf(id) !== logs.mainLineage;
    if (findSuccessor(id, logs) ?? (!isInOtherLineage && findRemoval(id, logs))) continue;
    const restart = findUnloggedRestart(id, logs);
    if (restart !== null) {
      states.set(id, { member: logs.nameOf(id), state: "silent", ...restart });
      continue;
    }
    // If a peer's own log does not show its state, the errors of the connections to it do.
    const link = findLastBrokenLinks(logs).find(
      ({ peer, error, timeMs }) =>
        peer === id &&
        error.reason !== "refused" &&
        timeMs >= findLastContactMs(id, Infinity, logs),
    );
    if (link !== undefined && !logs.summaries.has(id)) {
      const message = `unreachable from ${logs.nameOf(link.member)}: ${link.error.clause}`;
      states.set(id, {
        member: logs.nameOf(id),
        state: "unreachable",
        message,
        evidence: [link.line],
      });
      continue;
    }
    const { line, ...state } =
      findDown(id, logs) ??
      findLeaderless(id, logs) ??
      findUnreachable(id, logs) ??
      findBehind(id, logs) ??
      findRole(id, logs);
    const evidence = line === undefined ? [] : [citeLine(line, logs)];
    states.set(id, { member: logs.nameOf(id), ...state, evidence });
  }
  // A log without an ID may be that of an ID whose own lines are missing. The more telling is listed.
  for (const [id, { state, member }] of states) {
    if (logs.summaries.has(id) && (state !== "silent" || member !== id)) continue;
    const twins = listPossibleLogs(id, logs.history.members).filter((twin) => states.has(twin.id));
    const isTelling = (own: string) => states.get(own)!.state !== "unknown";
    if (isTelling(id) && !twins.some((twin) => isTelling(twin.id)))
      for (const twin of twins) states.delete(twin.id);
    else if (twins.length > 0) states.delete(id);
  }
  return states;
}

function findDown(id: string, logs: LogAnalysis): State | null {
  const down = logs.downtimes.find((any) => any.member === id && isIntervalOngoing(any));
  // Its log may end before a restart that the others saw.
  if (down === undefined || findLastContactMs(id, Infinity, logs) > down.exitMs + logs.failoverMs)
    return null;
  const message = exitPhrases[down.exit] + formatExitTime(down, logs);
  return { state: "down", message, line: down.exitLine! };
}

/** etcd keeps this many entries for slow followers. A member that lacks more may need a snapshot. */
const farBehindEntries = 5000;

function findLeaderless(id: string, logs: LogAnalysis): State | null {
  const { summaries, raftEvents, lastMs, staleLogMs, failoverMs, tenures } = logs;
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
  const behind = lag >= farBehindEntries ? `; ${lag.toLocaleString("en")} entries behind` : "";
  if (loss === undefined) {
    if (refusal === undefined || summaries.has(id)) return null;
    const message = `heard no leader, and campaigned${formatAtTime(refusal.timeMs, logs)}${behind}`;
    return { state: "leaderless", message, line: refusal };
  }
  const { events, electionEvents } = summaries.get(id)!;
  let message = logs.leader.state === "leads" ? "has not heard the leader" : "no leader";
  message += formatAtTime(loss.startMs, logs, loss.isStart ? "since its start at" : "since");
  const usesPreVote = electionEvents.some(
    ({ kind, timeMs }) => kind === "preCampaign" && timeMs >= sinceMs,
  );
  const endMs = events.at(-1)!.timeMs;
  if (endMs < lastMs - staleLogMs) message += formatAtTime(endMs, logs, "and silent since");
  else if (loss.campaigns.length > 0)
    message += usesPreVote ? "; asks for pre-votes" : "; campaigns";
  return { state: "leaderless", message: message + behind, line: loss.first };
}

function findUnreachable(id: string, logs: LogAnalysis): State | null {
  const lastLineMs = logs.summaries.get(id)?.events.at(-1)?.timeMs ?? -Infinity;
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
  if (line === undefined) return null;
  const since = formatAtTime(line.timeMs, logs, "since");
  const message = closed
    ? `connections closed or refused${since}`
    : `unreachable from ${logs.nameOf(line.member.id)}${since}`;
  return { state: "unreachable", message, line };
}

function findBehind(id: string, logs: LogAnalysis): State | null {
  const line = logs.serverEvents("snapshot").findLast(({ line }) => line.event.peer === id);
  if (line === undefined || line.line.event.isSent) return null;
  const restored = sliceByTime(logs.raftEvents("tookSnapshot"), line.timeMs, Infinity);
  if (restored.some(({ member }) => member.id === id)) return null;
  const message = `far behind; still needed a snapshot${formatAtTime(line.timeMs, logs)}`;
  return { state: "behind", message, line };
}

function findRole(id: string, logs: LogAnalysis): State {
  const { summaries, nameOf } = logs;
  const leader =
    logs.groups.find(({ members }) => members.includes(id))?.claim?.leader ?? logs.leader.member;
  const claim = summaries.get(id)?.claims.at(-1);
  if (id === leader) return { state: "healthy", message: "leads" };
  if (!summaries.has(id)) return { state: "unknown", message: "no log" };
  if (claim === undefined) return { state: "unknown", message: "was running, but names no leader" };
  // The leader may have left for a new history since.
  if (
    claim.leader === leader &&
    logs.lineageOf(leader, claim.event.position) === logs.lineageOf(leader)
  )
    return { state: "healthy", message: `follows ${nameOf(claim.leader)}` };
  const loss = summaries.get(id)!.leaderless.at(-1)?.first;
  if (claim.kind === "initial" && loss !== undefined) {
    // That claim was inferred from the loss, so its time is not known.
    const message = `had no leader${formatAtTime(loss.timeMs, logs)}, and has logged no later one`;
    return { state: "silent", message, line: loss };
  }
  const role = claim.leader === id ? "led" : `followed ${nameOf(claim.leader)}`;
  const message = `${role}${formatAtTime(claim.event.timeMs, logs)}, and has logged no later leader`;
  return { state: "silent", message, line: claim.event };
}

/** Describes the periods in which a member missed the leader, unless an outage tells of one. */
export function describeLapses(
  outages: readonly (LeaderOutage & { readonly cause: OutageCause })[],
  logs: LogAnalysis,
): LogFindings["lapses"] {
  const { leaderless, tenures, failoverMs, nameOf } = logs;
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
      const hasRejoined = cause.kind === "higherTerm" && cause.members.includes(nameOf(member));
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
    let message = `${nameOf(member)} had no leader`;
    message += formatAtTime(first.timeMs, logs, "from") + formatAtTime(end.timeMs, logs, "to");
    const durationMs = end.timeMs - first.timeMs;
    if (durationMs >= (first.line.timestamp?.resolutionMs ?? Infinity))
      message += ` (${formatDuration(durationMs)})`;
    const kept = tenures.find(
      (any) =>
        containsTime(any, first.timeMs) && containsTime(any, end.timeMs) && isConfirmed(any, end),
    );
    if (kept !== undefined) message += `, while ${nameOf(kept.leader)} stayed the leader`;
    return {
      message: `${message}.`,
      evidence: [first, end].map((line) => citeLine(line, logs)),
      ...(kept && { leader: nameOf(kept.leader) }),
    };
  });
}
