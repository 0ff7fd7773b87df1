/**
 * Finds the periods in which a member was down, as shown by its own log or by a configuration
 * change.
 */

import { groupToMap } from "../../util/group.ts";
import { isRaftHistoryEvent } from "./causal-order.ts";
import type { HistoryEvent, ServerHistoryEvent } from "./causal-order.ts";
import type { MemberDownReason, MemberFaultPeriod } from "./fault-period.ts";
import type { ServerLogEvent } from "./history.ts";
import {
  compareByStartTime,
  isIntervalOngoing,
  findFirstAfterTime,
  findLastUpToTime,
  sliceByTime,
} from "./intervals.ts";
import type { MemberLogSummary, UnreachablePeerReport } from "./member-summary.ts";
import { beginsWithFirstStart } from "./observations.ts";
import type { LogObservations } from "./observations.ts";

const exitReasons: Partial<Record<ServerLogEvent["kind"], MemberDownReason>> = {
  stopping: "stopped",
  panic: "crashed",
  rebooted: "rebooted",
  outOfMemory: "outOfMemory",
};

function exitReasonOf({ line }: HistoryEvent): MemberDownReason | undefined {
  if (line.source === "server") return exitReasons[line.event.kind];
  return line.parsed.kind === "commitOutOfRange" ? "crashed" : undefined;
}

function showsExistingData({ line }: HistoryEvent): boolean {
  if (line.source === "raft")
    return line.parsed.kind === "newRaft" && line.parsed.fields.lastIndex > 0;
  return (
    line.event.kind === "started" && (line.event.mode === "restart" || line.event.mode === "forced")
  );
}

/**
 * Detects a shutdown whose "received signal" line is missing. The detection relies on the lines
 * that a server logs just before it exits: etcd logs that it stops its peer connections, and Vault
 * logs that it is sealed.
 */
function findShutdown(
  lines: readonly HistoryEvent[],
  isRestarted: boolean,
): HistoryEvent | undefined {
  const lastSecond = sliceByTime(lines, lines.at(-1)!.timeMs - 1000, Infinity);
  const seal = lastSecond.find(
    ({ line }) => line.source === "server" && line.event.kind === "sealed",
  );
  if (
    seal !== undefined &&
    isRestarted &&
    !lastSecond.some(({ line }) => line.source === "server" && line.event.kind === "started")
  )
    return seal;
  const stopped = groupToMap(lastSecond, ({ line }) =>
    line.source === "server" && line.event.kind === "peerRemoved" ? line.event.peer : null,
  );
  const peers = [...stopped].filter(([peer]) => peer !== null);
  const isRemoval = lastSecond.some(
    ({ line }) =>
      line.source === "server" &&
      line.event.kind === "failure" &&
      line.event.errorKind === "removed",
  );
  return peers.length > (isRestarted ? 0 : 1) && !isRemoval ? peers[0]![1][0] : undefined;
}

/** Returns the periods from each exit of a member's process to its next start. */
export function findProcessExitPeriods(
  { member, events }: MemberLogSummary,
  observations: LogObservations,
): MemberFaultPeriod[] {
  const processes = [...groupToMap(events, ({ line }) => line.process).values()];
  const down = { member: member.id, state: "down", certainty: "confirmed" } as const;
  const periods: MemberFaultPeriod[] = [];
  const [first] = events;
  if (
    first !== undefined &&
    member.processes[0]?.begins &&
    !beginsWithFirstStart(member) &&
    processes[0]!.some(showsExistingData)
  ) {
    const startMs =
      findFirstReport(member.id, -Infinity, first.timeMs, observations)?.timeMs ?? first.timeMs;
    periods.push({ ...down, reason: "restarted", startMs, endMs: first.timeMs, evidence: [first] });
  }
  for (const [i, lines] of processes.entries()) {
    const last = lines.at(-1)!;
    const restart = processes[i + 1]?.slice(0, 1) ?? [];
    const endMs = restart[0]?.timeMs ?? Infinity;
    const exit =
      lines.find((event) => exitReasonOf(event) !== undefined) ??
      findShutdown(lines, restart.length > 0);
    // A missing shutdown line does not always mean that the process was killed. An excerpt may
    // begin partway through startup, and a filtered log lacks both startup and shutdown lines.
    const isFragment = i === 0 && !member.processes[0]?.begins && !lines.some(isRaftHistoryEvent);
    if (isFragment && exit === undefined && !processes[1]?.some(showsExistingData)) continue;
    const isFiltered =
      processes[i + 1]?.some(
        ({ line }) =>
          line.source === "server" &&
          (line.event.kind === "started" || line.event.kind === "peerActive"),
      ) === false;
    const reason = isFragment || isFiltered ? "restarted" : "killed";
    const notice = findFirstReport(member.id, last.timeMs, endMs, observations);
    if (
      exit !== undefined &&
      exit.ms === null &&
      exitReasonOf(exit) === "rebooted" &&
      notice === undefined &&
      restart.length > 0
    ) {
      periods.push({
        ...down,
        reason: "rebooted",
        earliestStartMs: last.timeMs,
        startMs: endMs,
        endMs,
        evidence: [exit, ...restart],
      });
    } else if (exit !== undefined) {
      // Panics and reboot markers have no timestamp, so use the time at which a peer noticed the
      // exit.
      const startMs = (exit.ms === null ? (notice ?? exit) : exit).timeMs;
      periods.push({
        ...down,
        reason: exitReasonOf(exit) ?? "stopped",
        startMs,
        exitMs: Math.max(startMs, last.timeMs),
        endMs,
        evidence: [exit, ...restart],
      });
    } else if (restart.length > 0 && notice !== undefined) {
      periods.push({
        ...down,
        reason,
        startMs: notice.timeMs,
        endMs,
        evidence: [notice.event, ...restart],
      });
    } else if (restart.length > 0) {
      periods.push({
        ...down,
        reason,
        earliestStartMs: last.timeMs,
        startMs: endMs,
        endMs,
        evidence: [last, ...restart],
      });
    }
  }
  return periods;
}

/**
 * Returns a peer's first report that a connection to the member failed. A report is
 * ignored if the peer heard from the member again before the member restarted.
 */
function findFirstReport(
  member: string,
  fromMs: number,
  restartMs: number,
  { reports }: LogObservations,
): UnreachablePeerReport | undefined {
  const lasting = sliceByTime(reports, fromMs, restartMs).filter(
    ({ peer, recoveredMs }) => peer === member && recoveredMs >= restartMs,
  );
  // Prefer closed or refused connections, because a timeout may be due to an earlier fault or to a
  // fault of the reporter.
  return (
    lasting.find(({ error }) => error?.reason === "closed" || error?.reason === "refused") ??
    lasting.find(({ error }) => error !== null)
  );
}

/**
 * Returns the periods in which a running Vault server was sealed. A sealed server does not run
 * Raft.
 */
export function findVaultSealedPeriods(
  { member, events }: MemberLogSummary,
  { serverEvents }: LogObservations,
): MemberFaultPeriod[] {
  const isOwn = (event: HistoryEvent): boolean => event.member === member;
  const unseals = events.filter(({ line }) =>
    line.source === "raft"
      ? line.parsed.kind === "newRaft" || line.parsed.kind === "becameLeader"
      : line.event.kind === "unsealed",
  );
  const stops = serverEvents("stopping").filter(isOwn);
  const periods: MemberFaultPeriod[] = [];
  for (const seal of serverEvents("sealed").filter(isOwn)) {
    const unseal = findFirstAfterTime(unseals, seal.timeMs);
    const endMs = unseal?.timeMs ?? Infinity;
    const isShutdown = findLastUpToTime(stops, seal.timeMs)?.line.process === seal.line.process;
    const isSetup =
      unseal === unseals[0] &&
      (beginsWithFirstStart(member) || (seal.ms === null && seal.line.process === 0));
    if (isShutdown || isSetup || periods.at(-1)?.endMs === endMs) continue;
    periods.push({
      member: member.id,
      state: "down",
      reason: "sealed",
      certainty: "confirmed",
      startMs: seal.timeMs,
      endMs,
      evidence: [seal],
    });
  }
  return periods;
}

/**
 * Returns a period for each member that was removed from the configuration.
 *
 * If Autopilot removed a server that had already failed, the removal is skipped, because it is only
 * an effect of that failure. A period ends if the member later becomes leader or a leader resumes
 * replication to it.
 */
export function findMemberRemovalPeriods(observations: LogObservations): MemberFaultPeriod[] {
  const { serverEvents, profile, reports, claims, electionMs } = observations;
  // A starting etcd member applies past configuration changes again, and logs them as if they were
  // new.
  const isReplay = ({ member, line, timeMs }: ServerHistoryEvent<"failure">): boolean =>
    (line.event.member ?? member.id) !== member.id &&
    sliceByTime(observations.raftEvents("newRaft"), timeMs - electionMs, timeMs).some(
      (start) => start.member === member,
    );
  const notices = serverEvents("failure").filter(
    (notice) => notice.line.event.errorKind === "removed" && !isReplay(notice),
  );
  const periods: MemberFaultPeriod[] = [];
  for (const [member, all] of groupToMap(
    notices,
    (notice) => notice.line.event.member ?? notice.member.id,
  )) {
    const isCleanup = (notice: HistoryEvent): boolean =>
      profile.library === "hashicorp" &&
      notice.member.id !== member &&
      reports.some(
        (report) =>
          report.peer === member &&
          report.reporter === notice.member.id &&
          report.timeMs < notice.timeMs &&
          report.recoveredMs > notice.timeMs,
      );
    const evidence = all.filter((notice) => !isCleanup(notice));
    if (evidence[0] === undefined) continue;
    const startMs = evidence[0].timeMs;
    const returns = claims
      .filter(({ leader, kind }) => leader === member && kind !== "initial")
      .map(({ event }) => event);
    // A removed peer can reconnect only with hashicorp/raft, because etcd never reuses a member ID.
    if (profile.library === "hashicorp")
      returns.push(...serverEvents("peerActive").filter(({ line }) => line.event.peer === member));
    const endMs =
      findFirstAfterTime(
        returns.sort((a, b) => a.timeMs - b.timeMs),
        evidence.at(-1)!.timeMs + electionMs,
      )?.timeMs ?? Infinity;
    periods.push({
      member,
      state: "down",
      reason: "removed",
      certainty: "confirmed",
      startMs,
      endMs,
      evidence,
    });
  }
  const forced = listForcedRecoveries(observations).flatMap(({ event, excluded }) =>
    excluded.map((member): MemberFaultPeriod => ({
      member,
      state: "down",
      reason: "removed",
      certainty: "confirmed",
      startMs: event.timeMs,
      endMs: Infinity,
      evidence: [event],
    })),
  );
  // If a member was both removed and excluded by a forced recovery, keep only the earlier period.
  const all = [...periods, ...forced].sort(compareByStartTime);
  return all.filter((period, i) =>
    all.slice(0, i).every((other) => other.member !== period.member || !isIntervalOngoing(other)),
  );
}

/** A process start that forcibly replaced the member's Raft configuration. */
interface ForcedRecovery {
  readonly event: HistoryEvent;
  /** The known members that the new configuration does not contain. */
  readonly excluded: readonly string[];
}

/** Lists the process starts that used --force-new-cluster or a peers.json file. */
export function listForcedRecoveries({
  serverEvents,
  summaries,
}: LogObservations): ForcedRecovery[] {
  return serverEvents("started")
    .filter(({ line }) => line.event.mode === "forced")
    .map((event) => {
      const { id } = event.member;
      const { contacts, reports } = summaries.get(id)!;
      const isEarlier = ({ timeMs }: { timeMs: number }): boolean => timeMs < event.timeMs;
      const formerPeers = new Set([
        ...[...contacts].filter(([, lines]) => lines.some(isEarlier)).map(([peer]) => peer),
        ...reports.filter(isEarlier).map(({ peer }) => peer),
      ]);
      return { event, excluded: [...formerPeers].filter((peer) => peer !== id).sort() };
    });
}
