/**
 * Joins the files of one member into one sequence of records, in the order in which they were written.
 *
 * Files are sorted by their first timestamps. Within a file, we repair three kinds of disorder:
 *
 * - An export from a log aggregator has the newest line first.
 * - `cat etcd.log*` puts the current log before its older rotations.
 * - A log shipper delivers some lines late.
 *
 * The time also goes back when a clock is set, and those lines must stay where they are. Moving them
 * would invent a loss of data, or hide an outage. So the last two repairs check the terms.
 */

import { dropDuplicateLogs, joinWithoutOverlap } from "./duplicates.ts";
import { countTermDecreases, isLogNewestFirst, splitAtTimeJumps } from "./line-order.ts";
import { findProcessStarts } from "./process-starts.ts";
import { splitIntoProcesses } from "./processes.ts";
import type { FileNote, LogRecord, MemberLogRecords } from "./record.ts";
import { alignJournalTimestamps } from "./unify-timestamps.ts";

type Records = readonly LogRecord[];

export interface MergedLog {
  readonly records: Records;
  readonly notes: readonly FileNote[];
}

/** Merges the files of one member in chronological order, without the lines that they share. */
export function mergeMemberLogs(memberLogs: readonly MemberLogRecords[]): MergedLog {
  const distinct = dropDuplicateLogs(memberLogs);

  const notes = [...distinct.notes];
  const parts: Records[] = [];
  for (const { file, records: inFileOrder } of distinct.logs) {
    // One file, too, can hold overlapping copies of a log.
    const sections = splitAtTimeJumps(alignJournalTimestamps(inFileOrder));
    const { records, repair } = restoreOrder(joinWithoutOverlap(sections));
    parts.push(records);
    if (repair === "reversed" || repair === "sorted")
      notes.push({ file, message: "lines were out of order and have been sorted by timestamp" });
  }

  return { records: joinWithoutOverlap(parts.sort(compareStartTimes)), notes };
}

interface RestoredOrder {
  readonly records: Records;
  readonly repair: "none" | "reversed" | "rotations" | "sorted";
}

function restoreOrder(records: Records): RestoredOrder {
  if (isLogNewestFirst(records)) return { records: records.toReversed(), repair: "reversed" };

  const rotations = reorderAsRotations(records);
  if (rotations !== null && !looksLikeClockChange(rotations, records))
    return { records: rotations, repair: "rotations" };

  const sorted = sortByFineTimestamps(records);
  if (sorted !== null && countTermDecreases(sorted) < countTermDecreases(records))
    return { records: sorted, repair: "sorted" };

  return { records, repair: "none" };
}

/**
 * Takes the sections between jumps in time for rotations, and puts the oldest first. Returns null if
 * that moves nothing to the front, or if the time still jumps back.
 */
function reorderAsRotations(records: Records): Records | null {
  const listOwnLines = (section: Records) => section.filter(({ statedId }) => statedId !== null);
  // Sections that cannot be compared end up reversed, since a shell lists the current log first.
  const sections = splitAtTimeJumps(records)
    .reverse()
    .sort((a, b) => compareStartTimes(listOwnLines(a), listOwnLines(b)));

  const rotations = sections.flatMap((section, i) => dropForeignEnd(section, sections[i + 1]));
  const hasMoved = rotations[0] !== records[0];
  return hasMoved && splitAtTimeJumps(rotations).length === 1 ? rotations : null;
}

/** The coarsest resolution of a timestamp. */
const secondMs = 1000;

/**
 * A rotation ends before the next one begins. Later lines that state no ID are the beginning of another
 * member's log, which follows in the same file.
 */
function dropForeignEnd(rotation: Records, next: Records | undefined): Records {
  const nextStart = next?.[0]?.timestamp;
  if (nextStart == null) return rotation;
  return rotation.filter(
    ({ statedId, timestamp }) =>
      statedId !== null || timestamp === null || timestamp.ms < nextStart.ms + secondMs,
  );
}

/** Tests whether the reordered records tell a less plausible story than those in the file's order. */
function looksLikeClockChange(reordered: Records, original: Records): boolean {
  const originalDecreases = countTermDecreases(original);
  if (countTermDecreases(reordered) > originalDecreases) return true;
  if (originalDecreases > 0) return false;

  // The terms allow both orders. But no process precedes a member's first start.
  const precedesFirstStart = splitIntoProcesses(reordered).raft.some(
    ({ parsed, process }) =>
      process > 0 && parsed.kind === "newRaft" && parsed.fields.lastIndex === 0,
  );
  // And a process that has exited does not run on without a start.
  const lastMoved = reordered[reordered.indexOf(original[0]!) - 1]?.event;
  const endsWithExit = lastMoved?.kind === "stopping" || lastMoved?.kind === "panic";
  return precedesFirstStart || (endsWithExit && !findProcessStarts(original).has(0));
}

/** Returns null unless all timestamps are comparable, and fine enough to order an election's lines. */
function sortByFineTimestamps(records: Records): Records | null {
  const basis = records[0]?.timestamp?.basis;
  const areFine = records.every(
    ({ timestamp }) =>
      timestamp !== null && timestamp.resolutionMs < secondMs && timestamp.basis === basis,
  );
  return areFine ? records.toSorted((a, b) => a.timestamp!.ms - b.timestamp!.ms) : null;
}

/** Compares logs by their first timestamps. Logs with incomparable timestamps keep their order. */
function compareStartTimes(a: Records, b: Records): number {
  const [spanA, spanB] = [findTimeSpan(a), findTimeSpan(b)];
  if (spanA === null || spanB === null || spanA.first.basis !== spanB.first.basis) return 0;

  const differenceMs = spanA.first.ms - spanB.first.ms;
  const resolutionMs = Math.max(spanA.first.resolutionMs, spanB.first.resolutionMs);
  // If the first timestamps are too coarse to order the logs, the last ones decide.
  return Math.abs(differenceMs) >= resolutionMs ? differenceMs : spanA.last.ms - spanB.last.ms;
}

function findTimeSpan(records: Records) {
  const first = records.find(({ timestamp }) => timestamp !== null)?.timestamp;
  const last = records.findLast(({ timestamp }) => timestamp !== null)?.timestamp;
  return first == null || last == null ? null : { first, last };
}
