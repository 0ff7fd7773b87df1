/** Puts a member's lines from all files into one order, and numbers its processes. */

import type {
  ProcessLifetime,
  RaftLine,
  ServerLine,
  SourceLocation,
  Timestamp,
  TimestampBasis,
} from "../history/history.ts";
import type { LogRecord } from "../record.ts";
import type { MemberLog } from "./members.ts";

export interface MergedMemberLog {
  readonly raft: readonly RaftLine[];
  readonly server: readonly ServerLine[];
  readonly processes: readonly ProcessLifetime[];
  /** Warnings about dropped duplicates and reordered lines. */
  readonly warnings: readonly string[];
}

export function mergeMemberLogs(memberLogs: readonly MemberLog[]): MergedMemberLog {
  const warnings: string[] = [];
  const kept = withoutCopies(memberLogs, warnings);
  const ofOneClock = kept.map((memberLog) => ({
    ...memberLog,
    records: [...onOneClock(memberLog.records)],
  }));
  const sorted = ofOneClock.map((memberLog) => inOrder(memberLog, warnings)).toSorted(byStart);
  return { ...numberProcesses(sorted.flatMap((memberLog) => memberLog.records)), warnings };
}

/** `mn-0.log` and `mn-0.journal` may be the same log twice; the one with finer timestamps is kept. */
function withoutCopies(memberLogs: readonly MemberLog[], warnings: string[]): readonly MemberLog[] {
  const finestFirst = memberLogs.toSorted(
    (one, other) =>
      resolutionOf(one) - resolutionOf(other) || other.records.length - one.records.length,
  );
  const kept: MemberLog[] = [];
  for (const memberLog of finestFirst) {
    const original = kept.find((one) => containsAllLines(one, memberLog));
    if (original === undefined) kept.push(memberLog);
    else warnings.push(`${memberLog.file}: repeats the lines of ${original.file}; left out`);
  }
  return memberLogs.filter((memberLog) => kept.includes(memberLog));
}

const resolutionOf = ({ records }: MemberLog): number =>
  records.find(({ parsed, timestamp }) => parsed !== null && timestamp !== null)?.timestamp
    ?.resolutionMs ?? Infinity;

/** Tests whether the first log contains every Raft line of the second, in order. */
function containsAllLines(first: MemberLog, second: MemberLog): boolean {
  const wanted = second.records.filter(({ parsed }) => parsed !== null);
  // A few lines may really occur twice, but not with the same timestamps.
  const needsSameTime = wanted.length < copyMin;
  if (wanted.length === 0 || (needsSameTime && wanted.length < second.records.length)) return false;
  let at = 0;
  for (const { text, parsed, timestamp } of first.records) {
    if (needsSameTime && (timestamp === null || timestamp.ms !== wanted[at]?.timestamp?.ms))
      continue;
    if (parsed !== null && text === wanted[at]?.text) at += 1;
  }
  return at === wanted.length;
}

const copyMin = 4;

/**
 * The file's order is the member's, unless terms decrease in it and never do once its lines are sorted by
 * fine timestamps: then the lines were pasted in another order.
 */
function inOrder(memberLog: MemberLog, warnings: string[]): MemberLog {
  const { file, records } = memberLog;
  const isReverse = isNewestFirst(records);
  if (!isReverse && (termsGoBack(records) === 0 || !hasFineStamps(records))) return memberLog;
  const sorted = isReverse
    ? records.toReversed()
    : records.toSorted((one, other) => (one.timestamp?.ms ?? 0) - (other.timestamp?.ms ?? 0));
  if (!isReverse && termsGoBack(sorted) >= termsGoBack(records)) return memberLog;
  warnings.push(`${file}: its lines are not in the order of their stamps; they were put in order`);
  return { ...memberLog, records: sorted };
}

const termOf = ({ parsed }: LogRecord): number | null =>
  parsed !== null && /^became/.test(parsed.kind) && "term" in parsed.fields
    ? parsed.fields.term
    : null;

/** Counts how often the term decreases, which it never does in a correctly ordered log. */
function termsGoBack(records: readonly LogRecord[]): number {
  let last = 0;
  let times = 0;
  for (const record of records) {
    const term = termOf(record);
    if (term === null) continue;
    if (term < last) times += 1;
    last = term;
  }
  return times;
}

/** Tests for reverse chronological order, which log stores often use. */
export function isNewestFirst(records: readonly LogRecord[]): boolean {
  const [first, last] = [records[0]?.timestamp, records.at(-1)?.timestamp];
  if (first == null || last == null || last.ms + last.resolutionMs >= first.ms) return false;
  return records.every(({ timestamp }, at) => {
    const before = records[at - 1]?.timestamp ?? timestamp;
    return (
      timestamp !== null &&
      before !== null &&
      timestamp.ms < before.ms + Math.max(1, before.resolutionMs)
    );
  });
}

const hasFineStamps = (records: readonly LogRecord[]): boolean =>
  records.every(
    ({ timestamp }) =>
      timestamp !== null &&
      timestamp.resolutionMs < 1000 &&
      timestamp.basis === records[0]?.timestamp?.basis,
  );

/** Files of one member are ordered by their first timestamps, if those can be compared. */
function byStart(...memberLogs: readonly [MemberLog, MemberLog]): number {
  const [first, second] = memberLogs.map(
    ({ records }) => records.find(({ timestamp }) => timestamp !== null)?.timestamp ?? null,
  );
  return first == null || second == null || first.basis !== second.basis ? 0 : first.ms - second.ms;
}

interface Building {
  readonly number: number;
  readonly pid: number | null;
  readonly first: SourceLocation;
  readonly begins: boolean;
  end: ProcessLifetime["end"];
}

function numberProcesses(records: readonly LogRecord[]): Omit<MergedMemberLog, "warnings"> {
  const processes: Building[] = [];
  const raft: RaftLine[] = [];
  const server: ServerLine[] = [];
  const beginnings = findProcessStarts(records);
  for (const [
    order,
    { place, timestamp, text, parsed, event, pid, inferred = false },
  ] of records.entries()) {
    const current = processes.at(-1);
    const begins = beginnings.has(order);
    const hasOtherPid = pid !== null && current?.pid != null && pid !== current.pid;
    const isNew =
      current === undefined ||
      current.end === "reboot" ||
      hasOtherPid ||
      (begins && (pid === null || current.pid === null));
    const fresh = { number: processes.length, pid, first: place, begins, end: null };
    if (isNew) processes.push(fresh);
    const process = processes.at(-1) ?? fresh;
    if (event?.kind === "panic") process.end = "panic";
    if (event?.kind === "stopping") process.end = "signal";
    if (event?.kind === "rebooted") process.end = "reboot";
    if (event?.kind === "outOfMemory") process.end = "memory";
    // Object literals share one layout; spreading a common part would take more memory per line.
    if (parsed !== null)
      raft.push({
        source: "raft",
        place,
        timestamp,
        process: process.number,
        order,
        text,
        inferred,
        parsed,
      });
    else if (event !== null)
      server.push({
        source: "server",
        place,
        timestamp,
        process: process.number,
        order,
        text,
        inferred,
        event,
      });
  }
  return { raft, server, processes };
}

/**
 * Returns the first line of each start. A start has stages; if one comes again, or an earlier one,
 * the next process has begun.
 */
function findProcessStarts(records: readonly LogRecord[]): ReadonlySet<number> {
  const found = new Set<number>();
  const first = records.findIndex((record) => !isBeforeStages(record));
  let reached = Infinity;
  for (const [at, { stage, parsed, event }] of records.entries()) {
    if (stage !== null) {
      if (at === first) found.add(0);
      else if (stage <= reached)
        found.add(
          includePreamble(records, parsed?.kind === "newRaft" ? firstOfStart(records, at) : at),
        );
      reached = stage;
    } else if ((parsed !== null && !startKinds.has(parsed.kind)) || event?.kind === "peerActive") {
      reached = Infinity;
    }
  }
  return found;
}

/** Tests for a line that can precede the first recognized start-up stage. */
const isBeforeStages = ({ event, stage }: LogRecord): boolean =>
  stage === null &&
  event !== null &&
  (event.kind === "failure"
    ? event.of === "stopped"
    : ["name", "setting", "memberMap"].includes(event.kind));

const preambleMs = 300;

/** Moves a start back over the lines that the new process logs before its first stage. */
function includePreamble(records: readonly LogRecord[], start: number): number {
  const startMs = records[start]?.timestamp?.ms ?? Infinity;
  const isPreamble = ({ event, timestamp, stage }: LogRecord): boolean => {
    if (event?.kind === "started") return event.how === "began" && stage === null;
    return (
      (event?.kind === "unclassifiedError" || event?.kind === "setting") &&
      timestamp !== null &&
      startMs - timestamp.ms < preambleMs
    );
  };
  let first = start;
  while (first > 0 && isPreamble(records[first - 1]!)) first -= 1;
  return first;
}

const startKinds = new Set(["becameFollower", "switchedConfiguration", "otherConfiguration"]);

/**
 * Before newRaft, raft logs its term and one configuration; further ones are changes in the process before.
 */
function firstOfStart(records: readonly LogRecord[], newRaft: number): number {
  const kindAt = (at: number): string | undefined => records[at]?.parsed?.kind;
  let at = newRaft;
  if (kindAt(at - 1) === "becameFollower") at -= 1;
  if (kindAt(at - 1) === "switchedConfiguration") at -= 1;
  return at;
}

/**
 * With 3.4 and capnslog under systemd, raft's lines have a timestamp inside the journal's, and the server's
 * have only the journal's. Lines with both show the difference: whole minutes, from the zone and year that
 * the journal leaves out.
 */
function onOneClock(records: readonly LogRecord[]): readonly LogRecord[] {
  const shifts = new Map<TimestampBasis, { readonly basis: TimestampBasis; readonly ms: number }>();
  for (const { timestamp, outer } of records) {
    if (timestamp === null || outer === null || timestamp.basis === outer.basis) continue;
    const ms = Math.round((timestamp.ms - outer.ms) / minuteMs) * minuteMs;
    if (!shifts.has(outer.basis)) shifts.set(outer.basis, { basis: timestamp.basis, ms });
  }
  if (shifts.size === 0) return records;
  const shifted = (timestamp: Timestamp): Timestamp => {
    const shift = shifts.get(timestamp.basis);
    return shift === undefined
      ? timestamp
      : { ...timestamp, ms: timestamp.ms + shift.ms, basis: shift.basis };
  };
  return records.map((record) =>
    record.timestamp === null ? record : { ...record, timestamp: shifted(record.timestamp) },
  );
}

const minuteMs = 60_000;
