/** Lists the saved runs that a search knows about: those of `--known`, and those of earlier searches. */

import type { TestReport } from "#checker/real-code/report/schema.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatAmount } from "./quantities.ts";

type ReportedKnownFailure = NonNullable<TestReport["known"]>[number];

export const listKnownFailures = ({ known = [], lapsedFiles = [] }: TestReport): string[] => [
  ...known.map(describeKnown),
  ...lapsedFiles.map(describeFixedFailure),
];

/** For example: "known/gap.json: NoPanic, seen in 12 runs". */
export const describeKnown = ({ property, runs, file }: ReportedKnownFailure): string =>
  `${toPlainLine(file)}: ${property}, seen in ${formatAmount(runs, "run")}`;

const describeFixedFailure = (file: string): string =>
  `${toPlainLine(file)} no longer fails, so it suppresses nothing. If its bug is fixed, move it out of --known. Otherwise, check that the adapter has the same options as when the run was saved.`;

/** These files are in the output folder, where they could be mistaken for results of this search. */
export const listEarlierFiles = ({ earlierFiles = [] }: TestReport): string[] =>
  earlierFiles.map(toPlainLine);
