/**
 * Computes the overall verdict of a check's rows (see verdict/decide.ts), and picks the _primary
 * failure_: the one result that best explains a FAIL or an UNKNOWN. The headline, the
 * counterexample and the hint are all about that result.
 *
 * For example, if a variant both loses a committed entry and livelocks, the primary failure is the
 * lost entry. `sortResults` in result.ts defines the order.
 */

import {
  combineVerdicts,
  decide,
  findPrevailingError,
  type OverallVerdict,
} from "#checker/verdict/decide.ts";
import { isError, verdicts } from "#checker/verdict/result.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { sortResults, type Result, type Row } from "./result.ts";

const decideRow = ({ request, results }: Row) => decide(results, request.named);

/** Returns the verdict of one row, or the worst verdict of several. */
export const decideOverallVerdict = (...rows: readonly Row[]): OverallVerdict =>
  combineVerdicts(rows.map((row) => decideRow(row).verdict));

/** Returns the error that the user gets instead of a verdict, as when a module has thrown. */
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
  sortResults(selectForEachProperty(decideRow(row).blockingResults));

/**
 * Returns one representative result for each property. A violation or an "unknown" outranks any
 * "holds".
 */
export function selectForEachProperty(results: readonly Result[]): Result[] {
  const byProperty = Map.groupBy(results, ({ property }) => property);
  return [...byProperty.values()].map((all) => {
    const prevailing = verdicts.find((verdict) => all.some((each) => each.verdict === verdict));
    return sortResults(all.filter(({ verdict }) => verdict === prevailing))[0]!;
  });
}
