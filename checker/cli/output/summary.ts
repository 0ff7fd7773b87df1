/** Groups the results of a check into the rows that every format shows. */

import { compact, partition, sortBy, uniq } from "es-toolkit";

import type {
  CheckConfigurationSummary,
  CheckReport,
  PropertyResult,
} from "../../../traces/format/documents.ts";
import { formatCountWithNoun } from "../../../traces/util/format.ts";
import { groupToMap } from "../../../traces/util/group.ts";
import { isSampledScope } from "../../methods/method.ts";
import { safetyProperties } from "../../properties/properties.ts";
import { isEverydayFault } from "../../plan/everyday-faults.ts";
import {
  isSafetyResult,
  isSharedWithBase,
  decideVerdict,
  listUnexpectedResults,
  sortByImportance,
} from "../../plan/verdict.ts";

/** A result, and what the report says about its task, unless it was not checked. */
export interface ScopedResult extends PropertyResult {
  readonly task: CheckConfigurationSummary | undefined;
  /** Whether a violation, or `--quick`, ended the check before this was decided. */
  readonly isStopped: boolean;
}

/** What is known about one property, or one group of them. */
export interface SummaryRow {
  readonly topic: "safety" | "everydayFaults" | "property";
  readonly title: string;
  /** The results that answer it, the most important first. Each stands for its scope. */
  readonly evidence: readonly ScopedResult[];
  /** The results of the other scopes that were planned for it, and that say nothing about it. */
  readonly omitted: readonly ScopedResult[];
  /** All results about it. */
  readonly results: readonly ScopedResult[];
}

export interface VariantSummary {
  readonly name: string;
  readonly verdict: CheckReport["verdict"];
  /** The result that best explains why the variant does not pass, and whose trace is shown. */
  readonly culprit: ScopedResult | undefined;
  readonly rows: readonly SummaryRow[];
  readonly results: readonly ScopedResult[];
}

export interface CheckSummary extends Pick<VariantSummary, "verdict" | "culprit" | "results"> {
  readonly variants: readonly VariantSummary[];
}

type Subject = Pick<PropertyResult, "variant" | "question">;

/** Joins the results, tasks and searches of a report, in which `question` is the ID of a task. */
export const isSameTask = (a: Subject, b: Subject): boolean =>
  a.variant === b.variant && a.question === b.question;

/** Says whether Ctrl-C or the time limit ended the search behind a result. */
export const findEnding = (result: PropertyResult, { explorations }: CheckReport) =>
  explorations
    .filter((search) => isSameTask(search, result) && search.method === result.method)
    .map(({ stopReason }) => stopReason)
    .findLast((reason) => reason === "interrupted" || reason === "time");

export function summarizeCheck({
  results,
  checks,
}: Pick<CheckReport, "results" | "checks">): CheckSummary {
  const failures = listUnexpectedResults(results).filter(
    (result) => result.verdict === "violated" && !isSharedWithBase(result),
  );
  const endedEarly = (result: PropertyResult): boolean =>
    result.role === "added" &&
    result.verdict === "unknown" &&
    result.optional === true &&
    failures.some(
      (failure) =>
        isSameTask(failure, result) ||
        (failure.variant === result.variant && failure.property === result.property),
    );
  const scoped = results.map((result) => ({
    ...result,
    task: checks.find((task) => isSameTask(task, result)),
    isStopped: result.notChecked === "stopped" || isLeftToFullCheck(result) || endedEarly(result),
  }));
  const variants = [...groupToMap(scoped, ({ variant }) => variant)].map(([name, own]) => ({
    name,
    ...decideVerdict(own),
    rows: listRows(own),
    results: own,
  }));
  return { ...decideVerdict(scoped), results: scoped, variants };
}

export const isLeftToFullCheck = ({ notChecked }: PropertyResult): boolean =>
  notChecked === "quick";

export const isExpectedNotToHold = ({ expected = "holds" }: PropertyResult): boolean =>
  expected !== "holds";

function listRows(results: readonly ScopedResult[]): SummaryRow[] {
  const invariants = uniq(results.filter(isSafetyResult).map(({ property }) => property));
  // In a shared row, an expected violation would hide the outcomes of the other invariants.
  const singledOut = results.filter(isExpectedNotToHold).map(({ property }) => property);
  const shared = invariants.filter((name) => !singledOut.includes(name));
  function classify(result: ScopedResult): Pick<SummaryRow, "topic" | "title"> {
    if (isEverydayFault({ id: result.question }))
      return { topic: "everydayFaults", title: "Everyday faults" };
    if (shared.includes(result.property) && invariants.length === safetyProperties.length)
      return {
        topic: "safety",
        title: `Safety (${formatCountWithNoun(shared.length, "invariant")})`,
      };
    return { topic: "property", title: result.property };
  }
  const unexpected = listUnexpectedResults(results);
  const groups = groupToMap(results, (result) => classify(result).title);
  const rows = [...groups.values()].map((group): SummaryRow => {
    const row = { ...classify(group[0]!), results: group };
    const notable = group.filter(
      (result) => unexpected.includes(result) || isExpectedNotToHold(result),
    );
    const [first] = sortBy(sortByImportance(notable), [(result) => !unexpected.includes(result)]);
    if (first?.verdict === "violated") return { ...row, evidence: [first], omitted: [] };
    const [silent, others] = partition(selectOnePerTask(group), saysNothing);
    const rest = selectSupport(others, results).filter(
      (result) => !first || (row.topic !== "everydayFaults" && !isSameTask(result, first)),
    );
    const support = compact([first, ...rest]);
    if (support.length > 0) return { ...row, evidence: support, omitted: silent };
    return { ...row, evidence: silent.slice(0, 1), omitted: silent.slice(1) };
  });
  const requested = results.filter(({ role }) => role !== "added");
  return sortBy(rows, [
    ({ topic }) => ["safety", "property", "everydayFaults"].indexOf(topic),
    (row) => [...requested, ...results].findIndex((result) => row.results.includes(result)),
  ]);
}

const selectOnePerTask = (group: readonly ScopedResult[]): ScopedResult[] =>
  [...groupToMap(group, ({ question }) => question).values()].map(
    (results) =>
      results.find(({ verdict }) => verdict === "unknown") ??
      results.find(({ verdict }) => verdict === "holds") ??
      results[0]!,
  );

const saysNothing = ({ isStopped, notChecked, basis, task, verdict }: ScopedResult): boolean =>
  isStopped ||
  notChecked !== undefined ||
  basis?.missesChange === true ||
  (task?.kind === "anyState" && verdict !== "holds");

/**
 * Orders the results about a property without a violation. It drops those that a proof implies and,
 * as long as one remains, the samples that have their line in the row of their first property.
 */
function selectSupport(
  results: readonly ScopedResult[],
  all: readonly ScopedResult[],
): ScopedResult[] {
  // The proof on any network covers only short logs, so it does not imply the scenario's result.
  const isProved = results.some(
    ({ verdict, task }) =>
      verdict === "holds" && task?.kind !== "scenario" && task?.kind !== "anyNetwork",
  );
  const isPlainScenario = ({ task }: ScopedResult): boolean =>
    task?.kind === "scenario" &&
    task.network.delay === "sync" &&
    task.assumptions.faults.length === 0;
  const isShownElsewhere = (result: ScopedResult): boolean =>
    result.basis?.kind === "sample" &&
    !isSafetyResult(result) &&
    all.find((first) => isSameTask(first, result)) !== result;
  const needed = results.filter((result) => !isProved || !isPlainScenario(result));
  return sortBy(
    needed.every(isShownElsewhere)
      ? needed.slice(0, 1)
      : needed.filter((result) => !isShownElsewhere(result)),
    [
      // A table shows only the first result, and one without power losses says nothing about storage.
      ({ task }) => task?.assumptions.hasPowerLosses !== true,
      ({ verdict }) => verdict !== "holds",
      ({ task }) => !task || !isSampledScope(task),
      ({ task }) => task?.kind === "anyNetwork",
    ],
  );
}
