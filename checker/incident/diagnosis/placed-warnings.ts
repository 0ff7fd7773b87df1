/**
 * Gives each of the servers' warnings the name of its writer and a place on the common timeline.
 *
 * The members' clocks may disagree, so the analysis puts the lines that it understands, the events, on
 * a timeline of its own. Warnings are not among them, and have only their writer's timestamp. We place
 * each relative to a nearby event: if m1 logs an event at 01:42:27 and a warning at 01:42:28, the
 * warning goes one second after wherever that event was put.
 */

import { basename } from "node:path";

import { sortBy, uniqBy } from "es-toolkit";

import { memoizeByObject } from "#model/memoize.ts";
import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { findLoggedName } from "#traces/logs/history/data-periods.ts";
import type {
  FileParseReport,
  MemberHistory,
  ServerWarning,
} from "#traces/logs/history/history.ts";
import { inferMemberNameFromPath } from "#traces/logs/parse/origin.ts";
import { groupToMap } from "#traces/util/group.ts";
import type { LogAnalysis } from "./analysis.ts";

export interface PlacedWarning extends ServerWarning {
  /** The name by which the report calls the writer. */
  readonly member: string;
  /** The time on the common timeline, or null if it is unknown. */
  readonly timeMs: number | null;
}

/** Lists the warnings of all files in order of time. Those without a time come last. */
export const placeWarnings = memoizeByObject((logs: LogAnalysis): readonly PlacedWarning[] => {
  const eventsByFile = groupToMap(logs.order.all, ({ line }) => line.location.file);

  const placed = logs.history.sources.flatMap((source) => {
    const events = sortBy(eventsByFile.get(source.file) ?? [], [lineNumberOf]);
    return isFromOtherCluster(source, events, logs)
      ? []
      : placeWarningsOfFile(source, events, logs);
  });

  return dropDuplicates(sortBy(placed, [({ timeMs }) => timeMs ?? Infinity]));
});

const lineNumberOf = ({ line }: HistoryEvent): number => line.location.line;

/** The timeline covers one cluster. A file of another has lines that were parsed, but are not on it. */
function isFromOtherCluster(
  source: FileParseReport,
  fileEvents: readonly HistoryEvent[],
  logs: LogAnalysis,
): boolean {
  const hasParsedLines = source.raft + source.server > 0;
  return hasParsedLines && fileEvents.length === 0 && logs.order.all.length > 0;
}

function placeWarningsOfFile(
  { file, serverWarnings }: FileParseReport,
  fileEvents: readonly HistoryEvent[],
  logs: LogAnalysis,
): PlacedWarning[] {
  const byWriter = groupToMap(serverWarnings, ({ writer }) => writer);

  return [...byWriter].flatMap(([id, warnings]) => {
    const writer = id === null ? undefined : logs.summaries.get(id);
    const writerName = writer && nameMember(writer.member);

    // Only the writer's own events are sure to share its clock. Those of others are a last resort.
    const events = writer ? fileEvents.filter(({ member }) => member.id === id) : fileEvents;
    const eventElsewhere = writer?.events[0] ?? logs.order.all[0];
    const advanceTo = createEventCursor(events);

    return warnings.map((warning) => {
      const neighbor = advanceTo(warning.location.line);
      const measuredMs = measureFrom(neighbor ?? eventElsewhere, warning);
      return {
        ...warning,
        member: writerName ?? warning.origin ?? inferMemberNameFromPath(file) ?? basename(file),
        timeMs: measuredMs ?? neighbor?.timeMs ?? null,
      };
    });
  });
}

/**
 * A member that was replaced has the same name as its successor, so the history calls it by its ID.
 * Its warnings are still shown under the name that it logged.
 */
function nameMember(member: MemberHistory): string {
  if (member.name !== member.id) return member.name;
  return findLoggedName(member) ?? member.id;
}

/**
 * Returns a function that finds the last event up to a line, or the first event if all come later.
 * It only moves forward, so it must be given the lines in ascending order.
 */
function createEventCursor(events: readonly HistoryEvent[]) {
  const lineNumbers = events.map(lineNumberOf);
  let index = 0;
  return (line: number): HistoryEvent | undefined => {
    while ((lineNumbers[index + 1] ?? Infinity) <= line) index += 1;
    return events[index];
  };
}

/** Places a warning by its distance from an event. Returns null if their timestamps do not compare. */
function measureFrom(
  anchor: HistoryEvent | undefined,
  { timestamp }: ServerWarning,
): number | null {
  if (anchor === undefined || timestamp === null) return null;

  const reference = anchor.line.timestamp;
  if (reference?.basis !== timestamp.basis) return null;
  return anchor.timeMs + timestamp.ms - reference.ms;
}

/** Two files may cover the same part of a member's log, whose warnings must not be counted twice. */
function dropDuplicates(warnings: readonly PlacedWarning[]): PlacedWarning[] {
  return uniqBy(warnings, ({ member, writer, unalignedMs, location, text, failure }) =>
    [member, writer, unalignedMs ?? location.line, text, failure?.peer].join(" "),
  );
}
