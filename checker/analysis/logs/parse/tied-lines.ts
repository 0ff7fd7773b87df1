/**
 * Restores the order of *tied* lines: those to which a log store has given the same time. A store sorts by
 * that time alone, so an export with the newest line first can have each tie with its oldest line first:
 *
 *     09:00:02.000   a1 became leader at term 8
 *     09:00:01.000   a1 is starting a new election at term 7
 *     09:00:01.000   a1 became candidate at term 8
 *
 * Read from the bottom, a1's term falls. The ties of a file are reordered only if Raft's lines show twice
 * that they are out of order, since one step back can also be a clock that was set.
 */

import { sortBy, sumBy, uniqBy } from "es-toolkit";

import type { LogTimestamp } from "#checker/analysis/logs/history/history.ts";
import { readOwnTerm } from "#checker/analysis/logs/history/missing-lines.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { readStoreMs, reverseMessages } from "./newest-first.ts";
import type { LogRecord } from "./record.ts";

type Tie = readonly LogRecord[];

/** @throws UsageError if the ties are shuffled, and etcd's own times are too coarse to sort them. */
export function orderTiedLines(records: readonly LogRecord[]): readonly LogRecord[] {
  const ties = splitIntoTies(records);
  const { forward, backward } = countSteps(ties);
  if (backward < minBackwardSteps) return records;
  if (forward === 0) return ties.flatMap(reverseMessages);

  const sorted = ties.map(sortByOwnTime);
  const shuffled = sorted.find((tie) => countSteps([tie]).backward > 0);
  if (shuffled === undefined) return sorted.flat();

  const { file, line } = shuffled[0]!.location;
  throw new UsageError(
    `${toPlainLine(file)}:${line}: lines that have the same time are not in the order in which etcd wrote them. Export them again, sorted also by their offset in the file, or give the files that etcd wrote.`,
  );
}

const minBackwardSteps = 2;

function splitIntoTies(records: readonly LogRecord[]): Tie[] {
  const ties: LogRecord[][] = [];
  let previousMs = NaN;
  for (const record of records) {
    const ms = readStoreMs(record) ?? NaN;
    if (ms === previousMs) ties.at(-1)!.push(record);
    else ties.push([record]);
    previousMs = ms;
  }
  return ties;
}

/** Counts how often a member's line is known to be later, or earlier, than its previous one in the tie. */
function countSteps(ties: readonly Tie[]): { forward: number; backward: number } {
  const directions = ties.flatMap((tie) => {
    const latest = new Map<string | null, LogRecord>();
    return tie.flatMap((record) => {
      if (record.source !== "raft" || record.statedId === null) return [];
      const previous = latest.get(record.statedId);
      latest.set(record.statedId, record);
      return previous === undefined ? [] : compareLines(previous, record);
    });
  });
  return {
    forward: sumBy(directions, (direction) => Number(direction > 0)),
    backward: sumBy(directions, (direction) => Number(direction < 0)),
  };
}

/**
 * Returns a positive number if `b` was logged after `a`, a negative one if before, and 0 if we cannot
 * tell.
 */
function compareLines(a: LogRecord, b: LogRecord): number {
  const [timeA, timeB] = [a.timestamp!, b.timestamp!];
  if (!areComparable(timeA, timeB)) return 0;
  if (timeA.ms !== timeB.ms) return timeB.ms - timeA.ms;

  // Within a second a member can campaign twice, or restart without its data. Within a millisecond it cannot.
  if (Math.min(timeA.resolutionMs, a.outerTimestamp?.resolutionMs ?? Infinity) > 1) return 0;
  const [termA, termB] = [readOwnTerm(a.parsed!), readOwnTerm(b.parsed!)];
  if (termA === undefined || termB === undefined) return 0;
  return termB - termA || Number(beginsElection(a, b)) - Number(beginsElection(b, a));
}

const beginsElection = (first: LogRecord, second: LogRecord): boolean =>
  first.parsed?.kind === "startingElection" && second.parsed?.kind === "becamePreCandidate";

const areComparable = (a: LogTimestamp, b: LogTimestamp): boolean =>
  a.basis === b.basis && a.resolutionMs === b.resolutionMs;

/** Leaves a tie as it is unless all its times are of one kind. In etcd 3.4, only Raft's lack a fraction. */
function sortByOwnTime(tie: Tie): Tie {
  const kinds = uniqBy(tie, ({ timestamp }) => `${timestamp?.basis} ${timestamp?.resolutionMs}`);
  return kinds.length === 1 ? sortBy(tie, [({ timestamp }) => timestamp?.ms]) : tie;
}
