/**
 * Arranges the results of one scenario as a table, with a row per variant and a column per
 * property. A modified variant is shown below its base:
 *
 *                 Safety  EventuallyStableLeader  ElectionRounds  RecoveryTime
 *     etcd-3.4    holds   violated                unbounded       3.5 s / 8.0 s
 *     keep-timer  holds*  holds*                  at most 4*      1.8 s / 4.1 s
 *
 * The terminal and the HTML report both render this table. "*" marks a result that rests on a
 * tested assumption about a module.
 */

import { intersection, minBy, union, uniq } from "es-toolkit";

import { isAboutSafety, type Verdict } from "#checker/verdict/result.ts";
import { formatTicks } from "#checker/model-check/check/bounds.ts";
import { isAboutOneScenario } from "#checker/model-check/check/check-request.ts";
import {
  boundsNewEntries,
  hasUnrecoveredRuns,
  isInTable,
  isLivelock,
  listScenarioResults,
  sortResults,
  type Result,
  type Row,
} from "#checker/model-check/check/result.ts";
import type { Estimate, RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import { findProgressProperty } from "#checker/core/properties/properties.ts";
import { formatChanceWithInterval, formatPercentage } from "./estimate.ts";

export interface ResultTable {
  readonly titles: readonly string[];
  /** A cell is undefined if the row lacks that property, as with another module's own invariant. */
  readonly rows: readonly {
    readonly label: string;
    readonly cells: readonly (Result | undefined)[];
  }[];
}

const usualTitles = ["Safety", "EventuallyStableLeader", "ElectionRounds", "EventuallyCommitted"];

/**
 * Tests whether all of a row's results are in the table. That also happens if the user names a
 * property that the suite searches only in rejoin.
 */
export const coversOneScenario = ({ request, results }: Row): boolean =>
  isAboutOneScenario(request) ||
  results.every(
    ({ search, cause }) => isInTable(search) || search.kind === "wholeCheck" || cause === "skipped",
  );

/** Builds the table. A property gets a column only if it was checked for some row. */
export function tabulate(rows: readonly Row[]): ResultTable {
  // A base is shown once, even if several changes extend it, or it is a row itself.
  const labels = new Set(rows.map(({ request }) => request.label));
  const lines = rows.flatMap((row) => {
    const { label, variant, named } = row.request;
    const baseResults = row.advisoryResults.filter(({ search }) => search.aside === "base");
    const own = { label, columns: groupByTitle(listScenarioResults(row), named) };
    if (baseResults.length === 0) return [own];

    // A label is the name of its variant, followed by the options of its row.
    const baseLabel = variant.base!.name + label.slice(variant.name.length);
    if (labels.has(baseLabel)) return [own];
    labels.add(baseLabel);
    return [{ label: baseLabel, columns: groupByTitle(baseResults, named) }, own];
  });

  const checked = lines.flatMap(({ columns }) =>
    [...columns].filter(([, cell]) => deservesColumn(cell)),
  );
  const present = uniq(checked.map(([title]) => title));
  const titles = union(intersection(usualTitles, present), present);
  return {
    titles,
    rows: lines.map(({ label, columns }) => ({
      label,
      cells: titles.map((title) => columns.get(title)),
    })),
  };
}

const deservesColumn = (cell: Result): boolean =>
  cell.verdict !== "not checked" || hasUnrecoveredRuns(cell);

/** The safety invariants share a column, unless the user has named single ones. */
function groupByTitle(results: readonly Result[], named: readonly string[]): Map<string, Result> {
  const groups = Map.groupBy(results, (result) =>
    isAboutSafety(result) && !named.includes(result.property) ? "Safety" : result.property,
  );
  return new Map([...groups].map(([title, group]) => [title, mergeIntoCell(group)]));
}

/**
 * Merges the results of one column into a cell. Together, they hold only under all of their
 * assumptions, and within the narrowest bounds.
 */
function mergeIntoCell(results: readonly Result[]): Result {
  const weakest = selectWeakest(results);
  if (weakest.verdict !== "holds") return weakest;
  const narrowest = results.find(boundsNewEntries) ?? weakest;
  const assumes = uniq(results.flatMap((each) => each.assumes ?? []));
  return assumes.length > 0 ? { ...narrowest, assumes } : narrowest;
}

const weakestFirst: readonly Verdict[] = [
  "violated",
  "unknown",
  "none found",
  "not checked",
  "holds",
  "estimated",
  "vacuous",
];

/**
 * Returns the result that represents several in the output. They are shown as "holds" only if none
 * of them is undecided.
 */
export function selectWeakest(results: readonly Result[]): Result {
  return minBy(sortResults(results), ({ verdict, cause }) =>
    cause === "skipped" ? weakestFirst.length : weakestFirst.indexOf(verdict),
  )!;
}

/** Returns a text such as "holds", "none found", "at most 1" or "3.6 s / 9.7 s". */
export function describeCell(result: Result): string {
  const { verdict, recovery, worstCase, cause, assumes } = result;
  if (verdict === "estimated" && recovery !== undefined) return describeRecovery(recovery);
  if (hasUnrecoveredRuns(result)) return describeMean(recovery!);
  if (cause === "suspicion") return "suspected";
  if (worstCase?.value === "unbounded") return "unbounded";

  const marker = assumes === undefined ? "" : "*";
  const newEntries = result.bounds?.maxNewEntries;
  if (newEntries !== undefined)
    return `${verdict}${marker} up to ${newEntries} new ${newEntries === 1 ? "entry" : "entries"}`;
  const campaigns = result.bounds?.searchedCampaigns;
  if (campaigns !== undefined) return `${verdict} up to ${campaigns} election rounds`;

  // A finite count is not a worst case if the cluster can livelock, or if the search did not end.
  if (worstCase === undefined || isLivelock(result) || verdict === "unknown")
    return verdict + marker;

  const { value, bound, withoutCollisions } = worstCase;
  const amount = isWorstTime(result) ? formatWorstTime(value, result) : String(value);
  let condition = withoutCollisions ? " without concurrent elections" : "";
  // People copy such a time into their service objectives, so its cell has the condition too.
  if (isWorstTime(result) && result.bounds?.delay === "sync")
    condition = " with zero message delay";
  if (verdict === "holds") return `at most ${amount}${marker}${condition}`;
  return `${verdict}, ${bound === "atLeast" ? "at least" : "up to"} ${amount}${condition}`;
}

export const isWorstTime = ({ property }: Result): boolean =>
  findProgressProperty(property)?.expectation === "boundedTime";

function formatWorstTime(ticks: number, { bounds }: Result): string {
  const tickMs = bounds?.timeout?.tickMs;
  return tickMs === undefined ? formatTicks(ticks, tickMs) : `${(ticks * tickMs) / 1000} s`;
}

function describeRecovery(estimate: RecoveryTimeEstimate): string {
  const { atLeast, meanMs, p99Ms, distribution, tickMs, timeline } = estimate;
  const [tail] = atLeast;
  if (tail?.chance.value === 0) {
    const longestMs = distribution.at(-1)![0] * tickMs;
    return `no run took ${tail.ms / 1000} s; all ended within ${longestMs / 1000} s`;
  }
  if (tail !== undefined)
    return `${formatPercentage(tail.chance)} take ${tail.ms / 1000} s or more`;
  const times = `${formatSeconds(meanMs)} / ${formatSeconds(p99Ms)}`;
  if (timeline === undefined) return times;
  if (meanMs === null) return describeMean(estimate);
  return `${times} without commits; leader changes in ${formatChanceWithInterval(timeline.leaderChange)}`;
}

/** Returns a text such as "3.6 s". There is no mean if some runs have not recovered. */
export function describeMean({ meanMs, distribution, unrecovered }: RecoveryTimeEstimate): string {
  if (meanMs !== null) return formatSeconds(meanMs);
  if (distribution.length === 0) return "no run recovered";
  return `${formatPercentage(unrecovered)} did not recover`;
}

export const formatSeconds = (ms: Estimate | null): string =>
  ms === null ? "unknown" : `${(ms.value / 1000).toFixed(1)} s`;
