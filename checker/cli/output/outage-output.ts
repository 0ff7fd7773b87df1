/** Lays out the table of a simulated timeline for the terminal. check/report/outages.ts has its words. */

import type { OutageReport } from "#checker/model-check/check/report/outages.ts";
import { wrapText } from "#traces/util/format.ts";
import { formatSplitTable } from "./table.ts";

export function formatOutageTable(report: OutageReport): string[] {
  const { titles, settingCount, cells, remarks } = report;
  const indent = ([first, ...others]: readonly string[]) => [`  ${first}`, ...others];
  const table = {
    head: indent(titles.map(([upper]) => upper)),
    rows: [titles.map(([, lower]) => lower), ...cells].map(indent),
  };
  return [
    ...formatSplitTable(table, settingCount),
    "",
    ...remarks.flatMap((text) => wrapText(text, "  ", "  ")),
  ];
}
