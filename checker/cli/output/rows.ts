/**
 * Says to which part of a comparison a statement applies.
 *
 * A *row* is a variant with some options, and has a label such as "etcd-3.4 / members=5". A statement
 * about every row needs no subject. Any other one names its rows, and its columns if those matter:
 *
 *     Recovery times come from a simulation of the scenario rejoin.
 *     For EventuallyStableLeader of etcd-3.6, there is a proof from any state, once faults stop.
 */

import { compact, uniq } from "es-toolkit";

import { labelSeparator } from "#checker/reports/check-schema.ts";
import { formatList } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { toSentence } from "./layout.ts";

/** A clause about one row, or about one of its cells. */
export interface Remark {
  readonly row: string;
  /** The title of the cell's column. */
  readonly column?: string | undefined;
  readonly text: string;
}

/** Returns a sentence for each distinct text, which names the rows and columns that have it. */
export function attributeRemarks(remarks: readonly Remark[], allRows: readonly string[]): string[] {
  return [...groupToMap(remarks, ({ text }) => text)].flatMap(([text, alike]) =>
    nameCells(alike, allRows).map((cells) =>
      toSentence(cells === "" ? text : `for ${cells}, ${text}`),
    ),
  );
}

/**
 * Names some cells, as in "Safety and ElectionRounds of etcd-3.4". Rows that have the same columns
 * share a phrase. The phrase for the whole table is empty.
 */
export function nameCells(
  cells: readonly Omit<Remark, "text">[],
  allRows: readonly string[],
): string[] {
  const rows = [...groupToMap(cells, ({ row }) => row)].map(([label, ofRow]) => ({
    label,
    columns: formatList(uniq(compact(ofRow.map(({ column }) => column)))),
  }));

  return [...groupToMap(rows, ({ columns }) => columns)].map(([columns, alike]) => {
    const labels = alike.map(({ label }) => label);
    if (allRows.every((row) => labels.includes(row))) return columns;
    const names = formatList(nameRows(labels, allRows));
    return columns === "" ? names : `${columns} of ${names}`;
  });
}

const maxRowsToSpellOut = 4;

/**
 * Names some rows, with one phrase for each variant: "etcd-3.4" for all of its rows, "etcd-3.4 with
 * members=3 or members=5" for a few, and "etcd-3.4 (5 of 6 rows)" for many.
 */
export function nameRows(labels: readonly string[], allRows: readonly string[]): string[] {
  const all = uniq(allRows).map(parseLabel);
  const selectedByVariant = groupToMap(uniq(labels).map(parseLabel), ({ variant }) => variant);

  return [...selectedByVariant].map(([variant, selected]) => {
    const total = all.filter((row) => row.variant === variant).length;
    if (selected.length === total) return variant;
    if (selected.length > maxRowsToSpellOut)
      return `${variant} (${selected.length} of ${total} rows)`;

    const alternatives = selected.map(({ options }) => options.join(" ") || "the defaults");
    return `${variant} with ${alternatives.join(" or ")}`;
  });
}

function parseLabel(label: string): { variant: string; options: string[] } {
  const [variant = label, ...options] = label.split(labelSeparator);
  return { variant, options };
}
