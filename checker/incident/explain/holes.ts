/** Finds the *holes*: lines that are known to be missing between the first and the last line of a log. */

import type {
  LogHistory,
  MemberHistory,
  RaftLogLine,
} from "#checker/incident/logs/history/history.ts";
import {
  listFilteredMembers,
  listTermJumps,
} from "#checker/incident/logs/history/missing-lines.ts";
import { maxLinesInStep, readFormerLeader } from "./read-facts.ts";

/** Each of these shows a single loss, but whatever caused it may have taken any other line too. */
export const hasHoles = (history: LogHistory): boolean =>
  lacksInfoLevel(history) ||
  history.sources.some(({ cutLines }) => cutLines > 0) ||
  listFilteredMembers(history.members).length > 0 ||
  history.members.some(
    (member) => listTermJumps(member).length > 0 || listUnexplainedStepDowns(member).length > 0,
  );

export const lacksInfoLevel = (history: LogHistory): boolean =>
  history.reset === null && !showsInfoLevel(history) && !showsOnlyFailedStarts(history);

/** A leader steps down for a higher term, for lack of a quorum, or because it was removed. */
export function listUnexplainedStepDowns({ id, raft }: MemberHistory): RaftLogLine[] {
  const reasons = ["higherTerm", "quorumNotActive", "switchedConfiguration"];
  const hasReason = (i: number) =>
    raft
      .slice(Math.max(0, i - maxLinesInStep), i + 1)
      .some((line) => reasons.includes(line.parsed.kind) || line.followsDroppedLines);
  return raft.filter(({ parsed }, i) => readFormerLeader(parsed) === id && !hasReason(i));
}

/** A process that exits this soon after its first line has had no election to log. */
const maxFailedStartMs = 1000;

const showsOnlyFailedStarts = ({ members }: LogHistory): boolean =>
  members.length > 0 && members.every(hasOnlyFailedToStart);

function hasOnlyFailedToStart({ raft, server, processes }: MemberHistory): boolean {
  if (raft.length > 0) return false;
  return [...Map.groupBy(server, ({ process }) => process)].every(([process, lines]) => {
    const { begins, end } = processes[process]!;
    const runMs = (lines.at(-1)!.timestamp?.ms ?? Infinity) - (lines[0]!.timestamp?.ms ?? 0);
    return begins && end === "panic" && runMs <= maxFailedStartMs;
  });
}

/** The lines that Raft logs as warnings. */
const warningKinds = ["quorumNotActive", "tickMissed", "changeNotApplied", "notPromotable"];

/** The journal keeps the level apart from the line, so Raft's own lines count too. */
const showsInfoLevel = ({ sources, members }: LogHistory): boolean =>
  sources.some(({ hasInfoLevel }) => hasInfoLevel) ||
  members.some(({ raft }) => raft.some(({ parsed }) => !warningKinds.includes(parsed.kind)));
