/**
 * Lays out the table of a failure in 80 columns. For example:
 *
 *     Initial state
 *           n1, n2, n3: follower, term 1
 *
 *     Events
 *        1  n1 starts an election and wins term 2 with n2's vote.
 *             n1: leader, term 2
 *             n2: follower, term 2
 *
 * With a column for each member, five members would leave no room for words. Most events change
 * only one member, so we print the changes on indented lines below the event instead.
 */

import type { PartialMemberState } from "#traces/format/election-events.ts";
import type { MemberStatesByName } from "#traces/render/timeline.ts";
import { wrapText } from "#traces/util/format.ts";

/** One part of a member's state that a table can show, such as its role or its log. */
export interface StateField {
  readonly format: (state: PartialMemberState) => string;
  /** A sentence for the end of the table, if the field's text uses a notation. */
  readonly footnote?: string | undefined;
}

export type TableRow =
  | { readonly kind: "heading"; readonly text: string }
  /** The complete state of every member. */
  | { readonly kind: "states"; readonly states: MemberStatesByName }
  | { readonly kind: "remark"; readonly label: string; readonly text: string }
  | EventRow;

interface EventRow {
  readonly kind: "event";
  /** The event's number, or "" if it has none. */
  readonly label: string;
  readonly timeMs: number | null;
  readonly text: string;
  /** Further information, which goes on its own line in parentheses. */
  readonly detail?: string | undefined;
  /** The row lists the fields that differ between `before` and `after`. */
  readonly before: MemberStatesByName;
  readonly after: MemberStatesByName;
}

const pageWidth = 80;
const labelWidth = 4;
const gap = "  ";
const noBreakSpace = "\u00a0";

/** Returns the lines of a table, followed by the footnotes of its fields. */
export function layOutTable(rows: readonly TableRow[], fields: readonly StateField[]): string[] {
  const timeWidth = Math.max(0, ...rows.map((row) => formatTime(row).length));

  const lines = rows.flatMap((row, i) => {
    if (row.kind === "heading") return i === 0 ? [row.text] : ["", row.text];
    if (row.kind === "states")
      return formatStates(undefined, row.states, fields, " ".repeat(labelWidth) + gap);

    const time = timeWidth === 0 ? "" : formatTime(row).padStart(timeWidth) + gap;
    const margin = row.label.padStart(labelWidth) + gap + time;
    const indent = " ".repeat(margin.length);
    const text = wrapProse(row.text, margin, row.text.startsWith("- ") ? indent + gap : indent);
    return row.kind === "event"
      ? [...text, ...formatEventDetails(row, fields, indent + gap)]
      : text;
  });

  const footnotes = fields.flatMap(({ footnote }) => footnote ?? []);
  if (footnotes.length === 0) return lines;
  return [...lines, "", ...wrapText(footnotes.join(" "), "", "")];
}

export const createHeading = (text: string): TableRow => ({ kind: "heading", text });

export const createRemark = (text: string, label = ""): TableRow => ({
  kind: "remark",
  label,
  text,
});

export const createStateRows = (heading: string, states: MemberStatesByName): TableRow[] => [
  createHeading(heading),
  { kind: "states", states },
];

/** Wraps a text, but keeps each number on the same line as its label, as in "term 3". */
function wrapProse(text: string, firstPrefix: string, continuationPrefix: string): string[] {
  const joined = text.replaceAll(/\b(term|index|entry|event) (?=\d)/g, `$1${noBreakSpace}`);
  const lines = wrapText(joined, firstPrefix, continuationPrefix);
  return lines.map((line) => line.replaceAll(noBreakSpace, " "));
}

function formatTime(row: TableRow): string {
  return row.kind === "event" && row.timeMs !== null ? `${(row.timeMs / 1000).toFixed(1)} s` : "";
}

function formatEventDetails(
  { detail, before, after }: EventRow,
  fields: readonly StateField[],
  indent: string,
): string[] {
  const detailLines = detail === undefined ? [] : wrapText(`(${detail})`, indent, indent + gap);
  return [...detailLines, ...formatStates(before, after, fields, indent)];
}

/**
 * Lists the fields that have changed since `before`, or all fields if that is undefined.
 * Members with the same text share a line, as in "n2, n3: follower, term 2".
 */
function formatStates(
  before: MemberStatesByName | undefined,
  after: MemberStatesByName,
  fields: readonly StateField[],
  indent: string,
): string[] {
  const changes = [...after].map(([name, state]) => {
    const old = before?.get(name);
    const changed = fields.filter(({ format }) => !old || format(old) !== format(state));
    return { name, texts: changed.map(({ format }) => format(state)) };
  });

  const groups = Map.groupBy(
    changes.filter(({ texts }) => texts.length > 0),
    ({ texts }) => texts.join("\n"),
  );
  return [...groups.values()].flatMap((group) => {
    const names = group.map(({ name }) => name).join(", ");
    const [first, ...others] = group[0]!.texts;
    return wrapBetweenFields([`${names}: ${first}`, ...others], indent);
  });
}

/** Joins texts with semicolons. A line breaks within a text only if that is longer than a whole line. */
function wrapBetweenFields(texts: readonly string[], indent: string): string[] {
  const lines: string[] = [];
  for (const [i, field] of texts.entries()) {
    const text = i < texts.length - 1 ? `${field};` : field;
    const fits = i > 0 && `${lines.at(-1)} ${text}`.length <= pageWidth;
    if (fits) lines.push(`${lines.pop()} ${text}`);
    else lines.push(...wrapText(text, i === 0 ? indent : indent + gap, indent + gap));
  }
  return lines;
}
