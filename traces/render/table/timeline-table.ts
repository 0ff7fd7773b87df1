/** Formats the numbered events of a timeline as a table, between its first and its last states. */

import { takeRight } from "es-toolkit";

import {
  findEvent,
  getStatesAfter,
  type GroupedTimeline,
  type StepRangeSummary,
} from "#traces/render/timeline.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { createRemark, layOutLegend, layOutTable, type Facet, type TableRow } from "./layout.ts";

/** A run that could not be shrunk has hundreds of events. */
const maxRowsAtEachEnd = 30;
const maxElectionsInBetween = 5;

/**
 * @param remarks - Rows without cells, which follow the last states.
 * @param notes - Sentences that follow the legend.
 */
export function formatTimelineTable(
  timeline: GroupedTimeline,
  facets: readonly Facet[],
  remarks: readonly string[],
  notes: readonly string[],
): string[] {
  const createStatesRow = (text: string, step: number): TableRow => ({
    kind: "states",
    label: "",
    text,
    timeMs: null,
    after: getStatesAfter(timeline, step),
  });
  const rows = [
    createStatesRow("start", -1),
    ...listRangeRows(timeline),
    createStatesRow("end", timeline.steps.length - 1),
    ...remarks.map((text) => createRemark(text)),
  ];

  const names = timeline.members.map(({ name }) => name);
  return [
    ...layOutTable(rows, { names, facets, hasTimes: false, keepsTextWhole: true }),
    ...layOutLegend([...facets.map(({ legend }) => legend), ...notes]),
  ];
}

/** Each event shows what has changed since the row before it, also in the ranges that get no row. */
function listRangeRows(timeline: GroupedTimeline): TableRow[] {
  const { ranges, markers = [], eventNumbers } = timeline;
  const omitted = selectOmittedEvents(timeline);
  const rows: TableRow[] = [];
  let before = timeline.initial;
  let gap = 0;
  function endGap(): void {
    if (gap > 0)
      rows.push(
        createRemark(`(${formatCountWithNoun(gap, "event")} left out, which the page has)`),
      );
    gap = 0;
  }

  for (const range of ranges) {
    const { kind, firstStep, lastStep, description: text } = range;
    for (const marker of markers.filter(({ step }) => step === firstStep)) {
      endGap();
      rows.push(createRemark(marker.text));
    }
    if (omitted.has(range)) gap += 1;
    if (omitted.has(range) || kind === "routine") continue;

    endGap();
    const after = getStatesAfter(timeline, lastStep);
    const label = String(eventNumbers?.get(firstStep) ?? "");
    rows.push({ kind: "event", label, text, timeMs: null, before, after });
    before = after;
  }
  return rows;
}

/** Selects the middle of a long table, apart from its latest elections. */
function selectOmittedEvents({ ranges, steps }: GroupedTimeline): ReadonlySet<StepRangeSummary> {
  const middle = ranges
    .filter(({ kind }) => kind === "event")
    .slice(maxRowsAtEachEnd, -maxRowsAtEachEnd);
  const elections = middle.filter(({ firstStep, lastStep }) =>
    steps.slice(firstStep, lastStep + 1).some(({ events }) => findEvent(events, "elected")),
  );
  const omitted = new Set(middle).difference(new Set(takeRight(elections, maxElectionsInBetween)));
  return omitted.size > 1 ? omitted : new Set();
}
