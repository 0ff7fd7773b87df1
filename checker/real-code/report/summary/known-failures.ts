/**
 * Describes the saved runs that a search knows about: those of `--known`, and those of earlier searches.
 *
 * A known failure suppresses runs, so the reader must be able to see how many, and by which rule:
 *
 *     known/stale-read.json: LinearizableReads, tagged "removed leader reads", seen in 12 runs
 */

import type { TestReport } from "#checker/real-code/report/schema.ts";
import type { PropertyName } from "#checker/real-code/run/properties.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatList, formatWithThousandsSeparators } from "#traces/util/format.ts";
import { formatAmount } from "./quantities.ts";

type ReportedKnownFailure = NonNullable<TestReport["known"]>[number];

/** With fewer passing runs than this, most of them could have a precise tag by chance. */
const minPassingRuns = 10;

export const listKnownFailures = ({ known = [], lapsedFiles = [] }: TestReport): string[] => [
  ...known.map(describeKnown),
  ...lapsedFiles.map(describeFixedFailure),
];

export function describeKnown({ property, runs, file, tags }: ReportedKnownFailure): string {
  const tagged = tags === undefined ? "" : `, tagged ${formatList(tags.map(quoteTag))}`;
  return `${toPlainLine(file)}: ${property}${tagged}, seen in ${formatAmount(runs, "run")}`;
}

/** Warns of each tag that most passing runs have. The runs of a new bug would mostly have it too. */
export function listBroadTagWarnings({
  passingRuns = 0,
  passingRunsByTag = {},
}: TestReport): string[] {
  if (passingRuns < minPassingRuns) return [];
  return Object.entries(passingRunsByTag)
    .filter(([, runs]) => 2 * runs > passingRuns)
    .map(
      ([tag, runs]) =>
        `The tag ${quoteTag(tag)} is on ${formatWithThousandsSeparators(runs)} of the ${formatAmount(passingRuns, "passing run")}, so a known failure with this tag hides most new bugs of its property. Report the tag only where a correct library would act differently.`,
    );
}

const quoteTag = (tag: string): string => `"${toPlainLine(tag)}"`;

/** Explains why a failure was reported, although the known failures in `files` look like it. */
export function describeResemblance(property: PropertyName, files: readonly string[]): string {
  const others = files.length > 1 ? ` and ${formatAmount(files.length - 1, "other")}` : "";
  const opening = `It resembles the known failure ${toPlainLine(files[0]!)}${others}`;
  if (property === "NoPanic")
    return `${opening}, but its command or its stack differs. If it is the same bug, add this run to --known too.`;
  return `${opening}, but its steps differ. A tag from the adapter ("triggered") would settle whether it is the same bug.`;
}

const describeFixedFailure = (file: string): string =>
  `${toPlainLine(file)} no longer fails, so it suppresses nothing. If its bug is fixed, move it out of --known. Otherwise, check that the adapter has the same options as when the run was saved.`;

/** These files are in the output folder, where they could be mistaken for results of this search. */
export const listEarlierFiles = ({ earlierFiles = [] }: TestReport): string[] =>
  earlierFiles.map(toPlainLine);
