/**
 * Finds the places at which a log is known to lack lines. A missing line may name a leader, so we must
 * not claim an outage across such a gap. Each of these lines shows one:
 *
 *     raft.node: c3 elected lea                          the line is truncated
 *     c3 became candidate at term 9                      the previous line had term 4
 *     raft.node: a1 lost leader a1 at term 8             no line gives a reason for the step-down
 *
 * A filter such as grep leaves gaps everywhere, and most of them cannot be located.
 */

import { sortBy, uniq, windowed } from "es-toolkit";
import sortedIndexBy from "es-toolkit/compat/sortedIndexBy";

import type {
  CausallyOrderedEvents,
  HistoryEvent,
} from "#checker/analysis/logs/history/causal-order.ts";
import {
  maxCutLines,
  type CutLine,
  type FileParseReport,
  type LogHistory,
  type MemberHistory,
  type RaftLogLine,
} from "#checker/analysis/logs/history/history.ts";
import {
  listFilteredMembers,
  listTermJumps,
} from "#checker/analysis/logs/history/missing-lines.ts";
import type { SourceLocation } from "#traces/files/location.ts";
import { maxLinesInStep, readFormerLeader } from "./read-facts.ts";

/** The lines are missing at some time after `startMs`, and before `endMs`. */
export interface GapInLog {
  /** The names of those who may have written them. */
  readonly members: readonly string[];
  readonly startMs: number;
  readonly endMs: number;
}

export const hasGapsEverywhere = (history: LogHistory): boolean =>
  lacksInfoLevel(history) ||
  history.sources.some(({ cutLines }) => cutLines.length >= maxCutLines) ||
  listFilteredDespiteCuts(history).length > 0;

/**
 * Lists the members whose logs were filtered. A missing line next to a truncated one does not count as
 * a sign of a filter.
 */
export function listFilteredDespiteCuts({ members, sources }: LogHistory): MemberHistory[] {
  const cutsByFile = new Map(sources.map(({ file, cutLines }) => [file, cutLines]));
  const hasCutBetween = (a: SourceLocation, b: SourceLocation): boolean => {
    const cuts = a.file === b.file ? cutsByFile.get(a.file) : undefined;
    const [from, to] = [Math.min(a.line, b.line), Math.max(a.line, b.line)];
    return cuts?.some(({ line }) => from <= line && line <= to) ?? false;
  };
  const pairs = members
    .flatMap(({ raft }) => windowed(raft, 2))
    .filter(([a, b]) => hasCutBetween(a!.location, b!.location));
  return listFilteredMembers(members, new Set(pairs.flat()));
}

/** Lists the gaps in the order of their starts. */
export function findLogGaps(
  { sources, members }: LogHistory,
  order: CausallyOrderedEvents,
): GapInLog[] {
  const logGaps = [
    ...sources.flatMap((source) => locateCutLines(source, order)),
    ...members.flatMap((member) => locateLostLines(member, order)),
  ];
  return sortBy(logGaps, ["startMs"]);
}

function locateCutLines(
  { file, cutLines }: FileParseReport,
  order: CausallyOrderedEvents,
): GapInLog[] {
  if (cutLines.length === 0) return [];
  const rowOf = ({ line }: HistoryEvent): number => line.location.line;
  const events = sortBy(
    order.all.filter(({ line }) => line.location.file === file),
    [rowOf],
  );
  const rows = events.map(rowOf);
  const members = uniq(events.map(({ member }) => member));

  return cutLines.map((cut) => {
    const next = sortedIndexBy(rows, cut.line);
    const neighbors = events.slice(Math.max(0, next - 1), next + 1);
    const writer = members.find(({ id }) => id === cut.writer);
    const names = (writer ? [writer] : members).map(({ name }) => name);
    return { members: names, ...dateCutLine(cut, neighbors) };
  });
}

/**
 * Estimates when a truncated line was written. The parser keeps few lines, so its neighbors may be
 * hours apart. If its timestamp survived, that narrows the range.
 */
function dateCutLine(
  { timestamps }: CutLine,
  neighbors: readonly HistoryEvent[],
): Omit<GapInLog, "members"> {
  // A file may have its newest line first.
  const times = neighbors.map(({ timeMs }) => timeMs).sort((a, b) => a - b);
  const [startMs = -Infinity, endMs = Infinity] = times.length === 2 ? times : [];

  const known = neighbors[0]?.line.timestamp;
  const own = timestamps.findLast(({ basis }) => basis === known?.basis);
  if (!known || !own) return { startMs, endMs };

  const timeMs = neighbors[0]!.timeMs + own.ms - known.ms;
  const narrowed = {
    startMs: Math.max(startMs, timeMs - own.resolutionMs),
    endMs: Math.min(endMs, timeMs + own.resolutionMs),
  };
  return narrowed.startMs <= narrowed.endMs ? narrowed : { startMs, endMs };
}

/**
 * Locates the gaps before a jump of the term or an unexplained step-down. Each begins at the last Raft
 * line of the previous step.
 */
function locateLostLines(member: MemberHistory, order: CausallyOrderedEvents): GapInLog[] {
  const signs = new Set<unknown>([...listTermJumps(member), ...listUnexplainedStepDowns(member)]);
  if (signs.size === 0) return [];
  const events = order.byMember.get(member.id)!.filter(({ line }) => line.source === "raft");

  return events.flatMap(({ line, timeMs }, i) => {
    if (!signs.has(line)) return [];
    // A line of raft.node follows the "became" of its own step.
    const distance = line.source === "raft" && line.parsed.source === "node" ? 2 : 1;
    const startMs = events[i - distance]?.timeMs ?? -Infinity;
    return { members: [member.name], startMs, endMs: timeMs };
  });
}

/** Returns the time until which a member's log has gaps that begin before `untilMs`, or -Infinity if it has none. */
export const findEndOfGapsMs = (
  logGaps: readonly GapInLog[],
  member: string,
  untilMs = Infinity,
): number =>
  logGaps
    .filter(({ members, startMs }) => members.includes(member) && startMs < untilMs)
    .reduce((latestMs, { endMs }) => Math.max(latestMs, endMs), -Infinity);

export const lacksInfoLevel = (history: LogHistory): boolean =>
  history.reset === null && !showsInfoLevel(history) && !showsOnlyFailedStarts(history);

/**
 * Lists the step-downs that lack a line with their reason: a higher term, a lost quorum or a removal.
 */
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

/**
 * Tests whether the logs include the level "info". journald does not print levels, so any informational
 * Raft line counts too.
 */
const showsInfoLevel = ({ sources, members }: LogHistory): boolean =>
  sources.some(({ hasInfoLevel }) => hasInfoLevel) ||
  members.some(({ raft }) => raft.some(({ parsed }) => !warningKinds.includes(parsed.kind)));
