/**
 * Finds when a member's log begins and ends, counting the lines that the parser turns into no event.
 *
 * A healthy member logs nothing about Raft for days, but does log lines such as `compact tree index`.
 * They show that it was running, and that its log covers that time. The parser keeps only their first
 * and last timestamp in each file, so they count only if the member has the file to itself.
 */

import { compact } from "es-toolkit";

import type { TimedObservations } from "./thresholds.ts";

/** Returns the time of the first line in the log of a member. */
export function findLogStartMs(member: string, { summaries, history }: TimedObservations): number {
  const firstEvent = summaries.get(member)!.events[0]!;
  const { location, timestamp } = firstEvent.line;
  const isShared = [...summaries].some(
    ([id, { events }]) => id !== member && events[0]?.line.location.file === location.file,
  );
  if (isShared || timestamp === null) return firstEvent.timeMs;

  const { firstInfoTimes } = history.sources.find(({ file }) => file === location.file)!;
  const firstLine = firstInfoTimes?.find(({ basis }) => basis === timestamp.basis);
  if (firstLine === undefined) return firstEvent.timeMs;
  return firstEvent.timeMs + Math.min(0, firstLine.ms - timestamp.ms);
}

/**
 * Returns the time of a member's last line of the level "info", or -Infinity if that is not known.
 * A log without such lines has been filtered by level, so its end says nothing about the member.
 *
 * @param options.countsWarnings - Whether a later warning counts as well.
 */
export function findLogEndMs(
  member: string,
  { summaries, history, order }: TimedObservations,
  { countsWarnings = false } = {},
): number {
  const lastEvent = summaries.get(member)?.events.at(-1);
  if (lastEvent?.line.timestamp == null) return -Infinity;
  const { location, timestamp } = lastEvent.line;
  const isShared = order.all.some(
    (event) => event.member.id !== member && event.line.location.file === location.file,
  );
  const source = history.sources.find(({ file }) => file === location.file)!;
  if (isShared || source.lastInfoTimes === null) return -Infinity;

  const lastWarning = countsWarnings ? source.serverWarnings.at(-1)?.timestamp : undefined;
  // Only timestamps of the same kind, such as UTC or local time, can be subtracted.
  const ends = compact([...source.lastInfoTimes, lastWarning]).filter(
    ({ basis }) => basis === timestamp.basis,
  );
  return lastEvent.timeMs + Math.max(...ends.map(({ ms }) => ms)) - timestamp.ms;
}
