/**
 * Finds when each member's process was not running.
 *
 * A member that is stopped says so. One that is killed, or loses power, logs nothing:
 *
 *     10:00:02  a: raft.node: a elected leader b at term 2       (a's last line)
 *     10:07:13  b: lost TCP streaming connection with a (EOF)
 *     10:07:45  a: restarting local member
 *
 * Each process therefore has up to three signs of its end. From the best to the worst, they are a line
 * of its own, a line of a peer, and the start of the next process.
 */

import { isRaftHistoryEvent, type HistoryEvent } from "#traces/logs/history/causal-order.ts";
import {
  compareByStartTime,
  findFirstAfterTime,
  isIntervalOngoing,
  sliceByTime,
  type TimeInterval,
} from "#traces/logs/history/intervals.ts";
import type { MemberLogSummary } from "#traces/logs/history/member-summary.ts";
import { beginsWithFirstStart } from "#traces/logs/history/observations.ts";
import { groupToMap } from "#traces/util/group.ts";
import { findClosedConnection, findLastContactMs } from "./connections.ts";
import {
  findSuccessor,
  isFailedAttempt,
  type MemberDowntime,
  type ProcessExitKind,
} from "./lifecycle.ts";
import { findLogStartMs } from "./log-extent.ts";
import type { TimedObservations } from "./thresholds.ts";

/** One run of a member's server. */
interface Process {
  readonly member: string;
  /** It is empty for a process that ended before the log begins. */
  readonly lines: readonly HistoryEvent[];
  readonly isFirstInLog: boolean;
  /** The first line of the member's next process, if it has one. */
  readonly restartLine: HistoryEvent | null;
  /** From its last line to the restart. The exit lies in this period, or in a shutdown before it. */
  readonly silence: TimeInterval;
}

/** The lines that show the exit of a process, where they exist. */
interface ExitSigns {
  readonly own: { readonly line: HistoryEvent; readonly kind: ProcessExitKind } | undefined;
  readonly peerLine: HistoryEvent | undefined;
}

/** Returns the downtimes of all members that have a log, sorted by start time. */
export function findMemberDowntimes(logs: TimedObservations): MemberDowntime[] {
  return [...logs.summaries.values()]
    .flatMap((summary) => splitIntoProcesses(summary, logs))
    .flatMap((process) => findDowntimeAfter(process, logs) ?? [])
    .sort(compareByStartTime);
}

function splitIntoProcesses(summary: MemberLogSummary, logs: TimedObservations): Process[] {
  const member = summary.member.id;
  const groups = [...groupToMap(summary.events, ({ line }) => line.process).values()];
  if (beginsWithRestart(summary, groups[0] ?? [], logs)) groups.unshift([]);

  const successor = findSuccessor(member, logs) ?? null;
  const processes = groups.map((lines, i): Process => {
    const restartLine = groups[i + 1]?.[0] ?? successor;
    const silence = {
      startMs: lines.at(-1)?.timeMs ?? -Infinity,
      endMs: restartLine?.timeMs ?? Infinity,
    };
    return { member, lines, isFirstInLog: i === 0, restartLine, silence };
  });
  return beginsWithFragment(processes) ? processes.slice(1) : processes;
}

/** Tests whether a log begins with a start from existing data, which an earlier process has left. */
function beginsWithRestart(
  { member }: MemberLogSummary,
  firstLines: readonly HistoryEvent[],
  { periods }: TimedObservations,
): boolean {
  // The earlier process may be in the logs after all, under the member's previous ID.
  const hadOtherId = periods.find(({ first }) => first.member === member)?.previous !== undefined;
  if (!member.processes[0]?.begins || hadOtherId) return false;
  return !beginsWithFirstStart(member) && firstLines.some(showsExistingData);
}

/**
 * In a filtered log, the first lines of a start can look like a process of their own. They are only
 * a fragment of the next process if they never ran Raft, log no exit, and left no data behind.
 */
function beginsWithFragment([first, second]: readonly Process[]): boolean {
  if (first === undefined || second === undefined) return false;
  return (
    !first.lines.some(isRaftHistoryEvent) &&
    findOwnExit(first) === undefined &&
    !second.lines.some(showsExistingData)
  );
}

function showsExistingData({ line }: HistoryEvent): boolean {
  if (line.source === "raft")
    return line.parsed.kind === "newRaft" && line.parsed.fields.lastIndex > 0;
  return line.event.kind === "started" && ["restart", "forced"].includes(line.event.mode);
}

/** Returns the downtime that follows a process, or null if nothing shows that the process ended. */
function findDowntimeAfter(process: Process, logs: TimedObservations): MemberDowntime | null {
  const { member, restartLine, silence } = process;
  const own = findOwnExit(process);
  const peerLine = findPeerSign(process, own?.line, logs);
  const exitLine = own?.line ?? peerLine ?? null;
  const anySign = restartLine ?? exitLine;
  if (anySign === null) return null;

  const datingLine = chooseDatingLine(process, { own, peerLine });
  const startMs = (datingLine ?? anySign).timeMs;
  const isExact = datingLine !== undefined && !isFailedAttempt(datingLine);
  return {
    member,
    exit: own?.kind ?? "unlogged",
    earliestStartMs: isExact ? startMs : silence.startMs,
    startMs,
    ...findAbsence(process, startMs, logs),
    exitLine,
    restartLine,
  };
}

/** Finds the first line in the log of a process that announces its exit. */
function findOwnExit({ member, lines }: Process): ExitSigns["own"] {
  const kinds = lines.map((line) => classifyExit(line, member));
  const lastOrdinaryLine = kinds.lastIndexOf(null);
  for (const [i, kind] of kinds.entries()) {
    // If the member logs on after its host reports an exit, the report is about another process.
    if (kind === null || (kind === "reportedByHost" && i < lastOrdinaryLine)) continue;
    return { line: lines[i]!, kind };
  }
  return undefined;
}

/** Returns the kind of exit that a line of `member` announces, or null. */
function classifyExit({ line }: HistoryEvent, member: string): ProcessExitKind | null {
  if (line.source === "raft") return line.parsed.kind === "commitOutOfRange" ? "crashed" : null;
  switch (line.event.kind) {
    case "stopping":
      return "stopped";
    case "panic":
      return "crashed";
    case "exitReport":
      return "reportedByHost";
    case "rebooted":
      return "rebooted";
    case "removed":
      return (line.event.member ?? member) === member ? "removed" : null;
    default:
      return null;
  }
}

const hasTimestamp = (line: HistoryEvent | undefined): boolean =>
  line !== undefined && line.ms !== null;

/** Finds the line in which a peer first misses a process. */
function findPeerSign(
  { member, silence }: Process,
  ownLine: HistoryEvent | undefined,
  logs: TimedObservations,
): HistoryEvent | undefined {
  const closed = findClosedConnection(member, silence, logs);
  const isDated = hasTimestamp(ownLine) || (closed !== undefined && !isFailedAttempt(closed));
  if (isDated) return closed;
  return findUnansweredAttempt(member, silence, logs) ?? closed;
}

/**
 * Chooses the line that dates an exit. A Go panic or a journal's `-- Reboot --` has no timestamp, so
 * the peer that noticed the exit dates it.
 */
function chooseDatingLine(
  { lines, isFirstInLog }: Process,
  { own, peerLine }: ExitSigns,
): HistoryEvent | undefined {
  if (own === undefined) return peerLine;
  // A process that begins with its error, such as `flag provided but not defined`, never connected
  // to a peer. The peers' lines are about the exit of the process before it.
  const hasNeverRun = own.line === lines[0] && !isFirstInLog;
  return hasTimestamp(own.line) || hasNeverRun ? own.line : peerLine;
}

/** Returns from when until when a member whose exit began at `startMs` took no part in Raft. */
function findAbsence(
  { member, restartLine, silence }: Process,
  startMs: number,
  logs: TimedObservations,
): Pick<MemberDowntime, "exitMs" | "endMs"> {
  // If lines are missing after the exit and the log then goes on, the member restarted at an unknown
  // time within that blind spot. It is known to be down only until the blind spot begins.
  const { blindSpots } = logs.summaries.get(member)!;
  const blindSpot = blindSpots.find(({ endMs }) => startMs < endMs && endMs < silence.startMs);
  if (blindSpot !== undefined) {
    const lastKnownMs = Math.max(startMs, blindSpot.startMs);
    return { exitMs: lastKnownMs, endMs: lastKnownMs };
  }

  // A member that shuts down takes part until its last line.
  const exitMs = Math.max(startMs, silence.startMs);
  if (restartLine !== null || !logs.coverage.endedEarly.includes(member))
    return { exitMs, endMs: silence.endMs };

  // The log was cut off before a restart that the others saw.
  const returned = findFirstAfterTime(logs.listSignsOf(member), exitMs);
  return { exitMs, endMs: returned?.timeMs ?? Infinity };
}

/**
 * Finds the first sign that a host was off. A host that loses power logs no exit, and closes no
 * connection. Its log stops, and its peers get no answer until it restarts. A member that is merely
 * cut off would log campaigns meanwhile, so this needs the member's own log of that time.
 */
function findUnansweredAttempt(
  member: string,
  silence: TimeInterval,
  logs: TimedObservations,
): HistoryEvent | undefined {
  const restartMs = silence.endMs;
  const atRestart = { startMs: restartMs, endMs: restartMs };
  if (isIntervalOngoing(silence) || !logs.coverage.shows(member, atRestart)) return undefined;

  const hasEarlierLines = silence.startMs > -Infinity;
  const quietSinceMs = Math.max(
    hasEarlierLines ? silence.startMs : findLogStartMs(member, logs),
    findLastContactMs(member, restartMs - logs.roundTripMs, logs),
  );
  return sliceByTime(logs.order.all, quietSinceMs, restartMs).find((attempt) => {
    if (attempt.member.id === member || !missesPeer(attempt, member)) return false;
    // If the restart does not bring the contact back, the peer may have been cut off itself.
    const [contact] = logs.summaries.get(attempt.member.id)!.listContacts(member, attempt.timeMs);
    return (
      contact?.line.process === attempt.line.process && contact.timeMs < restartMs + logs.staleLogMs
    );
  });
}

/** Tests whether a line reports a peer's silence, or a request that the peer would have logged. */
function missesPeer({ line }: HistoryEvent, peer: string): boolean {
  if (line.source === "server") return "isAttempt" in line.event && line.event.peer === peer;
  const { kind, fields } = line.parsed;
  return kind === "quorumNotActive" || (kind === "sentVoteRequest" && fields.to === peer);
}
