/**
 * Summarizes each kind of search in the suite in one line. (The main scenario has a table instead.)
 *
 *     Small scenarios  hold*       in every interleaving, with 2 to 4 members
 *     Random searches  none found  in 1.4 million steps, apart from …
 *
 * A line gives only its most important bound. `--verbose` and the HTML report list all others.
 */

import { compact, partition, pick, sumBy, uniq } from "es-toolkit";

import type { Verdict } from "#checker/verdict/result.ts";
import { formatBounds } from "#checker/model-check/check/bounds.ts";
import {
  boundsNewEntries,
  isInTable,
  type Result,
  type Row,
  type SearchKind,
} from "#checker/model-check/check/result.ts";
import {
  formatCountWithNoun,
  formatList,
  formatWithThousandsSeparators,
} from "#traces/util/format.ts";
import { describeComparison } from "./comparison.ts";
import { listRolloutLines } from "#checker/model-check/check/rollout/rollout-lines.ts";
import { describeCell, selectWeakest } from "./table.ts";

export interface SearchLine {
  readonly title: string;
  readonly verdict: Verdict;
  /** A short verdict such as "none found". It is empty if `text` consists of whole sentences. */
  readonly status: string;
  readonly text: string;
  /** The results that the line sums up. */
  readonly results: readonly Result[];
}

type Wording = Pick<SearchLine, "status" | "text">;

/** The lines in their order: the title of each, and what it says if nothing there prevents a PASS. */
const lineDefinitions: Record<
  Exclude<SearchKind, "simulation" | "trace" | "oneUpgrade" | "alone">,
  readonly [string, (results: readonly Result[], row: Row) => Wording]
> = {
  scenario: ["Other scenarios", describeScenarios],
  everydayFault: ["Small scenarios", describeScenarios],
  randomFaults: [
    "Random searches",
    (results) => describeRandomSearch(results, "steps that avoid some known bugs"),
  ],
  randomStarts: ["Initial states", (results) => describeRandomSearch(results, "states")],
  anyNetwork: ["Safety proof", (results) => describeProof(results, "on any network")],
  anyState: [
    "Liveness proof",
    (results) => describeProof(results, "a leader becomes stable from any state"),
  ],
  wholeCheck: ["Undecided", ([result]) => describeProblem(result!)],
  baseComparison: [
    "Versus its base",
    ([result], row) => describeComparison(result!, row.results.includes(result!)),
  ],
};

export function listSearchLines(row: Row): SearchLine[] {
  if (row.request.variant.rollout !== undefined) return listRolloutLines(row);
  const shown = [...row.results, ...row.advisoryResults].filter(
    (result) =>
      !isInTable(result.search) &&
      result.search.aside !== "base" &&
      result.cause !== "skipped" &&
      result.cause !== "ended" &&
      !isOmittedProof(result),
  );
  const hasRandomFaults = shown.some(({ search }) => search.kind === "randomFaults");
  return Object.entries(lineDefinitions).flatMap(([kind, [title, describe]]) => {
    const kindResults = shown.filter(({ search }) => search.kind === kind);
    if (kindResults.length === 0) return [];

    const weakest = selectWeakest(kindResults);
    const hasProblem =
      ["violated", "unknown", "vacuous"].includes(weakest.verdict) || !kindResults.some(hasRun);
    // Generated initial states are a random search too, so they need no line of their own to say
    // that they found nothing.
    if (kind === "randomStarts" && !hasProblem && hasRandomFaults) return [];
    const wording = hasProblem ? describeProblem(weakest) : describe(kindResults, row);
    return { title, verdict: weakest.verdict, results: kindResults, ...wording };
  });
}

const hasRun = ({ bounds }: Result): boolean => bounds !== undefined;

/**
 * Tests whether a proof was skipped because it does not apply to the variant. The user can do
 * nothing about that, so only the details list it.
 */
const isOmittedProof = (result: Result): boolean =>
  ["anyNetwork", "anyState"].includes(result.search.kind) &&
  result.verdict === "not checked" &&
  (result.isInapplicable === true || !hasRun(result));

const describeProblem = (result: Result): Wording => ({
  status: describeCell(result),
  text: result.reason!,
});

/** Returns the result that stands for each search. Properties that it was not meant to check do not count. */
function listSearches(results: readonly Result[]): Result[] {
  const groups = [...Map.groupBy(results, ({ search }) => search.id).values()];
  return groups.map((group) => {
    const run = group.some(hasRun) ? group.filter(hasRun) : group;
    // A property that was hardly tested must not hide one whose search is incomplete.
    const informative = run.filter(({ isFullySearched }) => !isFullySearched);
    return selectWeakest(informative.length > 0 ? informative : run);
  });
}

const markAssumption = (status: string, results: readonly Result[]): string =>
  results.some(({ assumes }) => assumes !== undefined) ? `${status}*` : status;

/** Tests whether a module acted exactly like its base, so that a result says nothing about the change. */
export const missesChange = ({ coverage }: Result): boolean =>
  coverage?.differs === false && coverage.isExact;

function describeScenarios(results: readonly Result[]): Wording {
  const [searched, leftOut] = partition(
    listSearches(results),
    (each) => hasRun(each) && each.verdict !== "not checked",
  );
  if (searched.length === 0) return describeProblem(leftOut[0]!);
  const incomplete = searched.filter(
    ({ verdict, isFullySearched }) =>
      verdict !== "holds" && verdict !== "vacuous" && !isFullySearched,
  );
  const isComplete = incomplete.length === 0;
  const bounded = results.find(boundsNewEntries);
  const clauses = compact([
    `in ${nameScenarios(searched, isComplete && !bounded)} with ${describeSizes(searched)}`,
    bounded && `safety only for ${formatBounds(pick(bounded.bounds!, ["maxNewEntries"]))}`,
    !isComplete && `${incomplete.length} not searched completely`,
    leftOut.length > 0 &&
      `${leftOut.length} left out, because ${uniq(leftOut.map(({ reason }) => reason)).join(", or ")}`,
    results.filter(hasRun).every(missesChange) && "the change never ran there",
  ]);
  return {
    status: isComplete ? markAssumption("hold", results) : "none found",
    text: clauses.join("; "),
  };
}

/**
 * Names the searched scenarios if they are built in. The suite's small scenarios have no names that
 * a user would know, so those are only counted.
 */
function nameScenarios(searched: readonly Result[], isExhaustive: boolean): string {
  if (searched[0]!.search.kind === "everydayFault")
    return isExhaustive ? "every interleaving," : formatCountWithNoun(searched.length, "scenario");
  const names = formatList(searched.map(({ search }) => search.id));
  return isExhaustive ? `every interleaving of ${names}` : names;
}

function describeRandomSearch(results: readonly Result[], unit: string): Wording {
  const count = sumBy(listSearches(results), ({ states = 0 }) => states);
  const size =
    count < 1e6 ? formatWithThousandsSeparators(count) : `${(count / 1e6).toFixed(1)} million`;
  const clauses = compact([
    `in ${size} ${unit}`,
    results.filter(hasRun).every(missesChange) && "the change never ran there",
  ]);
  return { status: "none found", text: clauses.join("; ") };
}

const describeSizes = (results: readonly Result[]): string =>
  formatBounds({ members: results.flatMap(({ bounds }) => bounds?.members ?? []) });

function describeProof(results: readonly Result[], claim: string): Wording {
  const { verdict, bounds, reason, shortReason } = selectWeakest(results);
  if (verdict !== "holds") return { status: "not proved", text: shortReason ?? reason! };
  const main = pick(bounds!, ["members", "delay", "maxEntries"]);
  const limits = formatBounds(main, " and ", bounds!.timeout?.tickMs);
  const status = markAssumption("holds", results);
  // "holds*" occurs only for a module, whose output is the longest. So omit the claim there, which
  // the title already suggests.
  return { status, text: status === "holds" ? `${claim}, for ${limits}` : `for ${limits}` };
}
