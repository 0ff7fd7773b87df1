/** Applies the rules of ../answer to the rows of a check, and picks the results that explain their answers. */

import {
  combineVerdicts,
  decide,
  findPrevailingError,
  type OverallVerdict,
} from "#checker/verdict/decide.ts";
import { isError, verdicts } from "#checker/verdict/result.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { sortResults, type Result, type Row } from "./result.ts";

const decideRow = ({ question, results }: Row) => decide(results, question.named);

/** Returns the answer to one question, or the worst answer to several. */
export const decideOverallVerdict = (...rows: readonly Row[]): OverallVerdict =>
  combineVerdicts(rows.map((row) => decideRow(row).answer));

/** Returns the error that the user gets in place of an answer, as when a module has thrown. */
export function findFatalError(...rows: readonly Row[]): UsageError | undefined {
  const error = findPrevailingError(rows.flatMap(({ results }) => results));
  return error && new UsageError(...error.reason!.split("\n"));
}

export const listErrors = (rows: readonly Row[]): string[] =>
  rows.flatMap(({ results }) => results.filter(isError).map(({ reason }) => reason!));

/** Returns the result that best explains why a check does not pass, or undefined if it does. */
export const findPrimaryFailure = (row: Row): Result | undefined => listPrimaryFailures(row)[0];

/** Returns a result for each property that keeps a check from passing, the most important first. */
export const listPrimaryFailures = (row: Row): Result[] =>
  sortResults(selectForEachProperty(decideRow(row).objections));

/** Returns the result that stands for each property. One violation or doubt outweighs any "holds". */
export function selectForEachProperty(results: readonly Result[]): Result[] {
  const byProperty = Map.groupBy(results, ({ property }) => property);
  return [...byProperty.values()].map((all) => {
    const prevailing = verdicts.find((verdict) => all.some((each) => each.verdict === verdict));
    return sortResults(all.filter(({ verdict }) => verdict === prevailing))[0]!;
  });
}
