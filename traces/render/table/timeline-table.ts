/** Formats the numbered events of a timeline as a table, between its first and its last states. */

import { getStatesAfter, type GroupedTimeline } from "#traces/render/timeline.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { createRemark, layOutLegend, layOutTable, type Facet, type TableRow } from "./layout.ts";

/** A run that could not be shrunk has hundreds of events. */
const maxRowsAtEachEnd = 30;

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
    ...abridge(listRangeRows(timeline)),
    createStatesRow("end", timeline.steps.length - 1),
    ...remarks.map((text) => createRemark(text)),
  ];

  const names = timeline.members.map(({ name }) => name);
  return [
    ...layOutTable(rows, { names, facets, hasTimes: false, keepsTextWhole: true }),
    ...layOutLegend([...facets.map(({ legend }) => legend), ...notes]),
  ];
}

/** Routine ranges get no row, so each event shows what has changed since the event before it. */
function listRangeRows(timeline: GroupedTimeline): TableRow[] {
  const { ranges, markers = [], eventNumbers } = timeline;
  const rows: TableRow[] = [];
  let before = timeline.initial;
  for (const { kind, firstStep, lastStep, description: text } of ranges) {
    const ownMarkers = markers.filter(({ step }) => step === firstStep);
    rows.push(...ownMarkers.map((marker) => createRemark(marker.text)));
    if (kind === "routine") continue;

    const after = getStatesAfter(timeline, lastStep);
    const label = String(eventNumbers?.get(firstStep) ?? "");
    rows.push({ kind: "event", label, text, timeMs: null, before, after });
    before = after;
  }
  return rows;
}

/** Leaves out the middle of a long table, apart from its markers. */
function abridge(rows: readonly TableRow[]): readonly TableRow[] {
  const middle = rows.slice(maxRowsAtEachEnd, -maxRowsAtEachEnd);
  const markers = middle.filter(({ kind }) => kind === "remark");
  const omitted = middle.length - markers.length;
  if (omitted <= 1) return rows;
  const remark = createRemark(
    `(${formatCountWithNoun(omitted, "event")} left out, which the page has)`,
  );
  return [...rows.slice(0, maxRowsAtEachEnd), remark, ...markers, ...rows.slice(-maxRowsAtEachEnd)];
}
