/**
 * Warns that the members' clocks differ, since the report's times are then not those in every log:
 *
 *     The members' clocks or time zones differ. Compared with a, b is about 1 h ahead and c is about
 *     5 h behind. All times in this report are converted to the clock of a.
 */

import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import { formatList } from "#traces/util/format.ts";
import { citeLines } from "./statement.ts";

/** Returns one statement, or none if the clocks agree. */
export function describeClockDifferences({ order, nameOf }: Logs): Statement[] {
  const { member, aheadMs } = order.displayClock;
  if (member === null || aheadMs.size === 0) return [];

  const differences = [...aheadMs].map(
    ([id, ms]) =>
      `${nameOf(id)} is about ${formatOffset(Math.abs(ms))} ${ms > 0 ? "ahead" : "behind"}`,
  );
  const sentences = [
    "The members' clocks or time zones differ.",
    `Compared with ${nameOf(member)}, ${formatList(differences)}.`,
    `All times in this report are converted to the clock of ${nameOf(member)}.`,
  ];
  return [citeLines(sentences.join(" "), [])];
}

/** Returns a text such as "5 h 30 min". Nothing is rounded, because readers use it to find a line by its time. */
function formatOffset(ms: number): string {
  const seconds = Math.round(ms / 1000);
  const parts = [
    { count: Math.floor(seconds / 3600), unit: "h" },
    { count: Math.floor(seconds / 60) % 60, unit: "min" },
    { count: seconds % 60, unit: "s" },
  ];
  return parts
    .filter(({ count }) => count > 0)
    .map(({ count, unit }) => `${count} ${unit}`)
    .join(" ");
}
