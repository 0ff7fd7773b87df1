/**
 * Prevents false alarms, by looking for a harmless explanation of lines that seem to violate an
 * invariant. Here, a member's term seems to decrease:
 *
 *     1 became follower at term 7
 *     1 is starting a new election at term 3
 *
 * That is no bug if the lines belong to different Raft groups, if they are out of order, if an operator
 * restored the member in between, or if a missing restart undid the first step. If the logs allow any
 * of these, the invariant is undecided.
 */

import { memoizeByObject } from "#model/memoize.ts";
import type {
  LogHistory,
  MemberHistory,
  RaftLogLine,
} from "#checker/analysis/logs/history/history.ts";
import { announcesTerm } from "#checker/analysis/logs/history/missing-lines.ts";
import { defaultTickMs } from "#checker/analysis/logs/history/timers.ts";
import { findTermDecreases, type Decrease } from "./member-log.ts";
import type { LogViolation } from "./violations.ts";

/** Returns a function that words the explanation for a conflict, or returns null if there is none. */
export function createExplanationFinder(conflicts: readonly LogViolation[], history: LogHistory) {
  const unorderedLogs = conflicts
    .filter(({ check }) => check === "TermMonotonic")
    .flatMap(({ lines: [first, second] }) =>
      areOutOfOrder(first!.line, second!.line) ? first!.member.id : [],
    );

  const unexplainedFalls = conflicts.filter(
    ({ check, lines }) => check === "TermMonotonic" && !showsStartBetween(lines),
  );

  return ({ lines }: LogViolation): string | null => {
    // Every explanation is about what lies between two lines.
    if (lines.length === 1) return null;
    if (mayMixGroups(history))
      return "they may belong to different Raft groups. Give the lines of one group, in order";
    if (unorderedLogs.some((unordered) => lines.every(({ member }) => member.id === unordered)))
      return "the lines of that log are out of order. Give them in the order in which they were written";

    if (mayHideReset(lines, history))
      return "a restore or an empty restart that the logs do not show would explain that. Give the whole log of every member";
    if (unexplainedFalls.some((fall) => surrounds(lines, fall)))
      return "a running process never lowers its term, and the log shows no start between them. Give the whole log of every member";
    return null;
  };
}

/** Tests whether the second of a member's lines is from a later process, whose start is in the log. */
function showsStartBetween([first, second]: LogViolation["lines"]): boolean {
  const { member, line } = second!;
  return line.process > first!.line.process && member.processes[line.process]!.begins;
}

/** Tests whether a conflict is between one member's lines from before and after a fall of its term. */
function surrounds(lines: LogViolation["lines"], fall: LogViolation): boolean {
  const [before, after] = fall.lines;
  return (
    lines.every(({ member }) => member.id === before!.member.id) &&
    lines.some(({ line }) => line.order <= before!.line.order) &&
    lines.some(({ line }) => line.order >= after!.line.order)
  );
}

/** A restart can take milliseconds, but nobody restores or wipes a member in less time than this. */
const minResetMs = 1000;

/**
 * Tests whether a member that a conflict involves may have been reset between its lines. The member's
 * own log would show that, if it reaches back to the first line and has the state at each later start.
 */
function mayHideReset(lines: LogViolation["lines"], { members }: LogHistory): boolean {
  const timesMs = lines.map(({ line }) => line.timestamp?.ms ?? 0);
  const firstMs = Math.min(...timesMs);
  if (Math.max(...timesMs) - firstMs <= minResetMs) return false;

  const ids = lines.flatMap(({ member, subject = member.id }) => [member.id, subject]);
  return ids.some((id) => {
    const member = members.find((each) => each.id === id);
    return member === undefined || !showsStartsSince(firstMs, member);
  });
}

function showsStartsSince(sinceMs: number, { raft }: MemberHistory): boolean {
  const [first] = raft;
  if (first === undefined || (first.timestamp?.ms ?? 0) > sinceMs + minResetMs) return false;

  const starts = raft.filter(({ parsed }) => parsed.kind === "newRaft");
  const shown = new Set([first, ...starts].map(({ process }) => process));
  return raft.every(({ process }) => shown.has(process));
}

/** Returns how much later the second line's timestamp is, or null if either has none. */
function measureDelayMs(first: RaftLogLine, second: RaftLogLine): number | null {
  if (first.timestamp === null || second.timestamp === null) return null;
  return second.timestamp.ms - first.timestamp.ms;
}

/** Tests whether the second line was written first, by its timestamp or as the cause of the other. */
function areOutOfOrder(first: RaftLogLine, second: RaftLogLine): boolean {
  const delayMs = measureDelayMs(first, second);
  if (delayMs !== null && delayMs !== 0) return delayMs < 0;
  return announcesTerm(second.parsed, first.parsed);
}

/** etcd's member IDs are hashes of 64 bits. Other users of its library count theirs from 1. */
const minHashedIdLength = 12;

/**
 * Tests whether the lines of one member ID may come from several Raft groups. etcd runs only one
 * group, but other programs run many in one process, with the same small IDs in each.
 */
const mayMixGroups = memoizeByObject(({ members }: LogHistory): boolean =>
  members.some(
    ({ id, raft }) => id.length < minHashedIdLength && findTermDecreases(raft).some(maySwitchGroup),
  ),
);

/** The lines with which Raft begins to handle a timeout or a message. */
const firstLinesOfStep = ["startingElection", "higherTerm", "lowerTerm", "leaseNotExpired"];

/**
 * Tests whether a decrease of the term looks like a switch to another Raft group: the second line
 * begins a new step, or both were logged within one tick.
 */
function maySwitchGroup({ first, second }: Decrease): boolean {
  if (firstLinesOfStep.includes(second.parsed.kind) && first.process === second.process)
    return true;
  const delayMs = measureDelayMs(first, second);
  return delayMs !== null && delayMs < defaultTickMs;
}
