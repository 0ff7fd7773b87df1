/** Points out signs of a mistake in the adapter, such as a misspelled field in its responses. */

import { compact } from "es-toolkit";

import type { TestReport } from "#checker/real-code/report/schema.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatList } from "#traces/util/format.ts";
import { formatAmount } from "./quantities.ts";

/** Most runs of a working adapter apply a write, so this many runs without one cannot be chance. */
const minRunsWithoutWrite = 10;

export function listAdapterRemarks(report: TestReport): string[] {
  const { repeats, unknownFields, exercised, failures, runs, loggedErrors } = report;
  const neverWrote = exercised.writes === 0 && runs >= minRunsWithoutWrite;
  const fields = formatList(unknownFields.map((name) => `"${toPlainLine(name)}"`));
  return compact([
    neverWrote &&
      failures.length > 0 &&
      "No run applied a write, so suspect the adapter before the library.",
    repeats.differing > 0 &&
      `The adapter is not deterministic: ${repeats.differing} of ${repeats.runs} replayed runs diverged, so a failure may be hard to reproduce. First difference: ${repeats.firstDifference}`,
    loggedErrors &&
      `The library logged ${formatAmount(loggedErrors.count, "error")}. That is not a failure, but may point to a mistake in the adapter. The first was: ${loggedErrors.first[0]}`,
    unknownFields.length > 0 &&
      `Its responses contain ${fields}, which the protocol does not define.`,
  ]);
}
