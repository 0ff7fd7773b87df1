/**
 * Merges a member's log files into one sequence of lines, and divides it into process lifetimes.
 */

import { partition, sum } from "es-toolkit";

import type {
  MemberHistory,
  ProcessLifetime,
  RaftLogLine,
  ServerLogLine,
  LogTimestamp,
} from "#traces/logs/history/history.ts";
import type { LogRecord, MemberLogRecords } from "./record.ts";
import { closingMessage } from "./server-lines.ts";
import { alignJournalTimestamps } from "./unify-timestamps.ts";
import { announcesTerm } from "#traces/logs/history/missing-lines.ts";

type Records = readonly LogRecord[];
type MemberLogs = readonly MemberLogRecords[];
type MergedMemberLog = Pick<MemberHistory, "raft" | "server" | "processes">;

/** Receives the warnings about dropped duplicates and reordered lines. */
type Warn = (file: string, message: string) => void;

/** Merges the files of one member in chronological order, and drops duplicate files. */
export function mergeMemberLogFiles(memberLogs: MemberLogs, warn: Warn): MergedMemberLog {
  const logs = dropDuplicateLogs(memberLogs, warn);
  for (const { records } of logs) alignJournalTimestamps(records);
  const parts = logs
    .map(({ file, records }) => restoreOrder(dropRepeats(records), file, warn))
    .toSorted(compareStartTimes);
  return numberProcesses(dropOverlappingRecords(parts).flat());
}

/** Removes the overlap from copies of one log that were joined in one file. */
const dropRepeats = (records: Records) => dropOverlappingRecords(splitAtTimeJumps(records)).flat();

/**
 * Removes the overlap from copies of one log that were taken at different times. If a copy begins
 * with a line that also occurs in an earlier copy, its lines are dropped up to and including the
 * last repeated one.
 *
 * @param parts - The copies of one log, sorted by their first timestamps.
 */
function dropOverlappingRecords(parts: readonly Records[]): readonly Records[] {
  if (parts.length === 1) return parts;
  const seen = new Set<string | null>();
  return parts.map((records) => {
    const keys = records.map(({ timestamp, origin, text, event }) =>
      timestamp === null ? null : JSON.stringify([timestamp.ms, origin, text, event]),
    );
    const isCopy = seen.has(keys.find((key) => key !== null) ?? null);
    const overlapEnd = isCopy ? keys.findLastIndex((key) => seen.has(key)) + 1 : 0;
    const hasNewLines = keys.slice(overlapEnd).some((key) => key !== null);
    for (const key of keys) if (key !== null) seen.add(key);
    return isCopy && !hasNewLines ? [] : records.slice(overlapEnd);
  });
}

/**
 * Drops each log that duplicates another log, for example when both a member's log file and its
 * journal were collected. The copy with the finer timestamps is kept.
 */
function dropDuplicateLogs(memberLogs: MemberLogs, warn: Warn): MemberLogs {
  const finestFirst = memberLogs.toSorted(
    (a, b) => resolutionOf(a) - resolutionOf(b) || b.records.length - a.records.length,
  );
  const kept: MemberLogRecords[] = [];
  for (const memberLog of finestFirst) {
    const original = kept.find((log) => containsAllLines(log, memberLog));
    if (original === undefined) kept.push(memberLog);
    else warn(memberLog.file, `ignored lines that duplicate ${original.file}`);
  }
  return memberLogs.filter((memberLog) => kept.includes(memberLog));
}

const resolutionOf = ({ records }: MemberLogRecords): number =>
  records.find(({ parsed, timestamp }) => parsed !== null && timestamp !== null)?.timestamp
    ?.resolutionMs ?? Infinity;

/** Tests whether the first log contains every Raft line of the second, in order. */
function containsAllLines(first: MemberLogRecords, second: MemberLogRecords): boolean {
  const raftRecords = second.records.filter(({ parsed }) => parsed !== null);
  // A member can log the same short sequence of lines more than once, so a short log is a duplicate
  // only if the timestamps also match.
  const needsSameTime = raftRecords.length < minLinesWithoutTimeCheck;
  if (raftRecords.length === 0 || (needsSameTime && raftRecords.length < second.records.length))
    return false;
  let i = 0;
  for (const { text, parsed, timestamp } of first.records) {
    const wanted = raftRecords[i];
    if (parsed === null || text !== wanted?.text) continue;
    const isSameTime = timestamp !== null && timestamp.ms === wanted.timestamp?.ms;
    if (needsSameTime ? isSameTime : mayBeSameTime(timestamp, wanted.timestamp)) i += 1;
  }
  return i === raftRecords.length;
}

/** Time zones differ by multiples of 15 minutes, so timestamps are compared modulo 15 minutes. */
const zoneStepMs = 15 * 60_000;

/**
 * Tests whether two timestamps may belong to copies of the same line. Equal text is not enough,
 * because a pre-candidate repeats identical lines for as long as it has no quorum.
 */
function mayBeSameTime(a: LogTimestamp | null, b: LogTimestamp | null): boolean {
  if (a === null || b === null || (a.basis === "uptime") !== (b.basis === "uptime")) return true;
  const differenceMs = Math.abs(a.ms - b.ms) % zoneStepMs;
  const toleranceMs = Math.max(a.resolutionMs, b.resolutionMs) + maxJournalDelayMs;
  return Math.min(differenceMs, zoneStepMs - differenceMs) <= toleranceMs;
}

/** The maximum delay between a server's timestamp for a line and the journal's timestamp for it. */
const maxJournalDelayMs = 500;

const minLinesWithoutTimeCheck = 4;

/**
 * Restores chronological order. A newest-first log is reversed. Any other log is sorted only if it
 * has sub-second timestamps and sorting reduces the number of times that the term decreases.
 */
function restoreOrder(records: Records, file: string, warn: Warn) {
  const isReverse = isLogNewestFirst(records);
  // A shell lists the current log before its rotations, so `cat` joins them newest first.
  const listStated = (section: LogRecord[]) => section.filter(({ owner }) => owner !== null);
  const rotations = splitAtTimeJumps(records)
    .reverse()
    .sort((a, b) => compareStartTimes(listStated(a), listStated(b)))
    .flatMap((section, i, all) => {
      // What overlaps the next rotation without an ID is the beginning of another member's log.
      const endMs = (all[i + 1]?.[0]!.timestamp?.ms ?? Infinity) + 1000;
      return section.filter(({ owner, timestamp }) => owner ?? (timestamp?.ms ?? 0) < endMs);
    });
  const areRotations = rotations[0] !== records[0] && splitAtTimeJumps(rotations).length === 1;
  if (!isReverse && areRotations && fitsAsRotations(rotations, records)) return rotations;
  if (!isReverse && !hasSubsecondTimestamps(records)) return records;
  const sorted = isReverse
    ? records.toReversed()
    : records.toSorted((a, b) => (a.timestamp?.ms ?? 0) - (b.timestamp?.ms ?? 0));
  if (!isReverse && countTermDecreases(sorted) >= countTermDecreases(records)) return records;
  warn(file, "lines were out of order and have been sorted by timestamp");
  return sorted;
}

/** A clock that is set back looks like a rotation. But nothing precedes a bootstrap or outlives an exit. */
function fitsAsRotations(rotations: Records, records: Records): boolean {
  const precedesBootstrap = numberProcesses(rotations).raft.some(
    ({ parsed, process }) => process > 0 && parsed.kind === "newRaft" && !parsed.fields.lastIndex,
  );
  const lastMoved = rotations[rotations.indexOf(records[0]!) - 1]?.event?.kind ?? "";
  const outlivesExit = /stopping|panic/.test(lastMoved) && !findProcessStarts(records).has(0);
  const decreases = countTermDecreases(records);
  if (decreases === 0 && (precedesBootstrap || outlivesExit)) return false;
  return countTermDecreases(rotations) <= decreases;
}

/** Divides lines where their time goes back further than a logger's delay can explain. */
export function splitAtTimeJumps(lines: Records): LogRecord[][] {
  const sections: LogRecord[][] = [[]];
  let last: LogTimestamp | null = null;
  for (const line of lines) {
    const { timestamp } = line;
    const jumpMs = timestamp && timestamp.basis === last?.basis ? last.ms - timestamp.ms : 0;
    if (jumpMs > (timestamp?.resolutionMs ?? 0) + maxJournalDelayMs) sections.push([]);
    sections.at(-1)!.push(line);
    last = timestamp ?? last;
  }
  return sections;
}

/** Counts how often the term decreases, which it never does in a correctly ordered log. */
function countTermDecreases(records: Records): number {
  const terms = records.flatMap(({ parsed }) =>
    parsed?.kind.startsWith("became") && "term" in parsed.fields ? parsed.fields.term : [],
  );
  return terms.filter((term, i) => i > 0 && term < terms[i - 1]!).length;
}

/**
 * Tests whether the records are in reverse chronological order, as exports from log aggregators
 * often are.
 */
export function isLogNewestFirst(records: Records): boolean {
  // Any log may have a few lines out of order, so compare the time differences between all
  // consecutive lines instead of relying on a single pair.
  const timestamps = records.flatMap(({ timestamp }) => timestamp ?? []);
  const stepsMs = timestamps.slice(1).flatMap((timestamp, i) => {
    const previous = timestamps[i]!;
    const stepMs = timestamp.basis === previous.basis ? timestamp.ms - previous.ms : 0;
    const earlier = stepMs < 0 ? timestamp : previous;
    return Math.abs(stepMs) >= Math.max(1, earlier.resolutionMs) ? stepMs : [];
  });
  const [backward, forward] = partition(stepsMs, (ms) => ms < 0);
  if (stepsMs.length > 0)
    return backward.length > forward.length && -sum(backward) > 4 * sum(forward);
  // If no timestamps differ, only the steps and the terms show the order.
  const lines = records.flatMap(({ parsed }) => parsed ?? []);
  const hasStep = (all: typeof lines) =>
    all.some((line, i) => i > 0 && announcesTerm(all[i - 1]!, line));
  if (hasStep(lines)) return false;
  if (hasStep(lines.toReversed())) return true;
  if (timestamps.length === 0) return false;
  return countTermDecreases(records) > 0 && countTermDecreases(records.toReversed()) === 0;
}

const hasSubsecondTimestamps = (records: Records): boolean =>
  records.every(
    ({ timestamp }) =>
      timestamp !== null &&
      timestamp.resolutionMs < 1000 &&
      timestamp.basis === records[0]?.timestamp?.basis,
  );

/** Compares logs by their first timestamps. Logs with incomparable timestamps keep their order. */
function compareStartTimes(a: Records, b: Records): number {
  const hasTimestamp = ({ timestamp }: LogRecord): boolean => timestamp !== null;
  const [startA, startB] = [a, b].map((records) => records.find(hasTimestamp)?.timestamp);
  if (startA == null || startB == null || startA.basis !== startB.basis) return 0;
  if (Math.abs(startA.ms - startB.ms) >= Math.max(startA.resolutionMs, startB.resolutionMs))
    return startA.ms - startB.ms;
  // The first timestamps are too coarse to order the files, so compare the last timestamps.
  const [endA, endB] = [a, b].map((records) => records.findLast(hasTimestamp)!.timestamp!);
  return endA!.ms - endB!.ms;
}

function numberProcesses(records: Records): MergedMemberLog {
  const processes: (ProcessLifetime & { end: ProcessLifetime["end"]; pid: number | null })[] = [];
  const raft: RaftLogLine[] = [];
  const server: ServerLogLine[] = [];
  const starts = findProcessStarts(records);
  const lastByPid = new Map(records.map(({ pid }, order) => [pid, order]));
  let hasRun = false;
  for (const [order, record] of records.entries()) {
    const { location, timestamp, text, parsed, event, pid, followsGap, family } = record;
    const current = processes.at(-1);
    // With zap, 3.4 can fail to start before its first stage.
    const isRetry = event?.kind === "started" && event.mode === "began" && current?.end != null;
    const begins = starts.has(order) || isRetry;
    // A container or an embedded server restarts under the same ID, and a wrapper may log under
    // another. So an ID shows a restart only if no start-up is under way, and the old ID never returns.
    const hasOtherPid = pid !== null && current?.pid != null && pid !== current.pid;
    const isStarting =
      current?.begins && !current.end && raft.at(-1)?.process !== processes.length - 1;
    const isNew: boolean =
      current === undefined ||
      current.end === "reboot" ||
      (begins && (hasRun || pid === null || pid !== current.pid)) ||
      (hasOtherPid && !isStarting && lastByPid.get(current.pid)! < order);
    hasRun = (hasRun && !isNew) || !isBeforeStages(record);
    if (isNew) processes.push({ pid, first: location, begins, end: null });
    const process = processes.length - 1;
    if (hasOtherPid && isStarting) processes[process]!.pid = pid;
    // A server that fails to start closes itself before it reports the error.
    if (text === closingMessage && records[order + 1]?.event?.kind === "panic") continue;
    if (event?.kind === "panic") processes[process]!.end = "panic";
    if (event?.kind === "stopping") processes[process]!.end = "signal";
    if (event?.kind === "rebooted") processes[process]!.end = "reboot";
    // The common fields are repeated in both object literals, because objects that are created with
    // spread syntax use more memory.
    if (parsed !== null)
      raft.push({
        source: "raft",
        location,
        timestamp,
        process,
        order,
        text,
        parsed,
        followsGap,
        family,
      });
    else if (event !== null)
      server.push({ source: "server", location, timestamp, process, order, text, event });
  }
  // A process that runs Raft has its ports, so a conflict among its lines is a second instance's.
  const isOfSecondInstance = ({ event, process }: ServerLogLine): boolean =>
    event.kind === "panic" &&
    event.message.includes("bind: address already in use") &&
    raft.some((line) => line.process === process);
  return { raft, server: server.filter((line) => !isOfSecondInstance(line)), processes };
}

/**
 * Returns the indexes of the records at which a new process starts. A server logs its startup lines
 * in a fixed order, and {@link LogRecord.stage} is a line's position in that order. A repeated or
 * earlier stage therefore indicates a new process.
 */
function findProcessStarts(records: Records): ReadonlySet<number> {
  const starts = new Set<number>();
  const first = records.findIndex((record) => !isBeforeStages(record));
  let lastStage = Infinity;
  for (const [i, { stage, parsed, event }] of records.entries()) {
    if (stage !== null) {
      if (i === first) starts.add(0);
      else if (stage <= lastStage) {
        const start = parsed?.kind === "newRaft" ? findFirstStartupRaftLine(records, i) : i;
        starts.add(includePreamble(records, start));
      }
      lastStage = stage;
    } else if (
      (parsed !== null && !startupLineKinds.has(parsed.kind)) ||
      event?.kind === "peerActive"
    ) {
      lastStage = Infinity;
    }
  }
  return starts;
}

/** Tests whether a starting server can log this line before its first startup stage. */
const isBeforeStages = ({ event, stage }: LogRecord): boolean =>
  stage === null && event !== null && ["name", "setting", "memberMap"].includes(event.kind);

const preambleMs = 300;

/**
 * Returns the index of the first record of a process, which may precede its first startup stage.
 */
function includePreamble(records: Records, start: number): number {
  const startMs = records[start]?.timestamp?.ms ?? Infinity;
  const isPreamble = ({ event, timestamp, stage }: LogRecord): boolean => {
    if (event?.kind === "started") return event.mode === "began" && stage === null;
    return event?.kind === "setting" && timestamp !== null && startMs - timestamp.ms < preambleMs;
  };
  let first = start;
  while (first > 0 && isPreamble(records[first - 1]!)) first -= 1;
  return first;
}

const startupLineKinds = new Set([
  "becameFollower",
  "switchedConfiguration",
  "switchedToJoint",
  "otherConfiguration",
]);

/**
 * Returns the index of the first Raft line of a process. Before `newRaft`, the library logs one
 * "switched to configuration" line and one "became follower" line. Any earlier configuration lines
 * belong to the previous process.
 */
function findFirstStartupRaftLine(records: Records, newRaft: number): number {
  const kindAt = (i: number): string | undefined => records[i]?.parsed?.kind;
  let i = newRaft;
  if (kindAt(i - 1) === "becameFollower") i -= 1;
  if (kindAt(i - 1) === "switchedConfiguration") i -= 1;
  return i;
}
