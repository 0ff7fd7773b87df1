/**
 * Lists the events of a timeline as the rows of a table.
 *
 * A run that could not be shrunk has hundreds of events, which would bury the verdict in a terminal.
 * We then keep the beginning, the end, and the latest elections in between.
 */

import { takeRight } from "es-toolkit";

import {
  findEvent,
  getStatesAfter,
  type GroupedTimeline,
  type StepRangeSummary,
} from "#traces/render/timeline.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { createRemark, type TableRow } from "./layout.ts";

const maxRowsAtEachEnd = 30;
const maxElectionsInBetween = 5;

/**
 * Each row shows what has changed since the previous row, so the changes of omitted events are not lost.
 *
 * @param requiredSteps - The indexes of steps whose events must not be omitted.
 */
export function listTimelineRows(
  timeline: GroupedTimeline,
  requiredSteps: readonly number[],
): TableRow[] {
  const { ranges, markers = [], eventNumbers } = timeline;
  const omitted = selectOmittedEvents(timeline, requiredSteps);

  const rows: TableRow[] = [];
  let before = timeline.initial;
  let omittedCount = 0;
  for (const range of ranges) {
    const { kind, firstStep, lastStep, description: text, detail } = range;
    const markersHere = markers.filter(({ step }) => step === firstStep);
    const isShown = kind === "event" && !omitted.has(range);

    if (omittedCount > 0 && (isShown || markersHere.length > 0)) {
      const count = formatCountWithNoun(omittedCount, "event");
      rows.push(createRemark(`(${count} omitted here. The HTML report has them all.)`));
      omittedCount = 0;
    }
    rows.push(...markersHere.map((marker) => createRemark(marker.text, "----")));
    if (omitted.has(range)) omittedCount += 1;
    if (!isShown) continue;

    const after = getStatesAfter(timeline, lastStep);
    const label = String(eventNumbers?.get(firstStep) ?? "");
    rows.push({ kind: "event", label, text, detail, timeMs: null, before, after });
    before = after;
  }
  return rows;
}

function selectOmittedEvents(
  { ranges, steps }: GroupedTimeline,
  requiredSteps: readonly number[],
): ReadonlySet<StepRangeSummary> {
  const middle = ranges
    .filter(({ kind }) => kind === "event")
    .slice(maxRowsAtEachEnd, -maxRowsAtEachEnd);
  const elections = middle.filter(({ firstStep, lastStep }) =>
    steps.slice(firstStep, lastStep + 1).some(({ events }) => findEvent(events, "elected")),
  );
  const required = middle.filter(({ firstStep, lastStep }) =>
    requiredSteps.some((step) => firstStep <= step && step <= lastStep),
  );

  const kept = new Set([...takeRight(elections, maxElectionsInBetween), ...required]);
  const omitted = new Set(middle).difference(kept);
  // A remark in place of one event would save nothing.
  return omitted.size > 1 ? omitted : new Set();
}
