/**
 * Words the footnote for verdicts with a star, such as "holds*".
 *
 * A proof or a reduction may assume something about a user's module, for example that it treats all
 * members alike. The checker can test such an assumption on the steps that it runs, but cannot prove it.
 * The footnote says what was assumed, and on how many steps it was tested.
 */

import { uniq } from "es-toolkit";

import { comparesOnly } from "#checker/methods/tested-assumptions.ts";
import type { PropertyResult } from "#checker/reports/check-schema.ts";
import { formatWithThousandsSeparators, wrapText } from "#traces/util/format.ts";

/** Returns the lines of the footnote. There are none if no verdict has a star. */
export function formatFootnote(results: readonly PropertyResult[]): string[] {
  const text = describeTestedAssumptions(results);
  return text === null ? [] : [...wrapText(text, "* ", "  ")];
}

/** The JSON report joins a result's assumptions into one text (see methods/tested-assumptions.ts). */
const clauseSeparator = ", and ";

/** Returns the text of the footnote, or null if no verdict has a star. */
export function describeTestedAssumptions(results: readonly PropertyResult[]): string | null {
  const tested = results.flatMap(({ assumes }) => assumes ?? []);
  if (tested.length === 0) return null;

  const clauses = uniq(tested.flatMap(({ assumption }) => assumption.split(clauseSeparator)));
  const steps = formatRange(tested.map(({ testedSteps }) => testedSteps));
  const text = `Assumes that ${clauses.join(clauseSeparator)}. That was tested on ${steps} steps, but not proved.`;
  if (!clauses.includes(comparesOnly)) return text;
  return `${text} The search could miss a rule such as "if the term is 100".`;
}

function formatRange(counts: readonly number[]): string {
  const ends = uniq([Math.min(...counts), Math.max(...counts)]);
  return ends.map(formatWithThousandsSeparators).join(" to ");
}
