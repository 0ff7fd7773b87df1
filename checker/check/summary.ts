/**
 * Derives the answer of a check from its results. The exit code and every format read this summary,
 * so they cannot disagree.
 */

import { sortBy, uniq } from "es-toolkit";

import type {
  CheckConfigurationSummary,
  CheckReport,
  PropertyResult,
} from "../../traces/format/documents.ts";
import { groupToMap } from "../../traces/util/group.ts";
import { rankByHarm, safetyProperties, visibleHarms } from "../properties/properties.ts";
import { isInconclusiveVerdict, isSafetyResult, listUnexpectedResults } from "./expectations.ts";

export const exitCodes = { pass: 0, fail: 1, unknown: 3 } as const;

/** A result, and its scope unless it was not checked. */
export interface ScopedResult extends PropertyResult {
  readonly check: CheckConfigurationSummary | undefined;
}

/** What is known about one question of the user. */
export interface SummaryRow {
  readonly topic: "safety" | "everydayFaults" | "property";
  readonly title: string;
  /** The results that answer it, the most important first. Each stands for its scope. */
  readonly evidence: readonly ScopedResult[];
  /** All results about the question. */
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

export interface CheckSummary extends Pick<VariantSummary, "verdict" | "culprit"> {
  readonly variants: readonly VariantSummary[];
}

export function summarizeCheck({
  results,
  checks,
}: Pick<CheckReport, "results" | "checks">): CheckSummary {
  const scoped = results.map((result) => ({
    ...result,
    check: checks.find(
      ({ variant, scope }) => variant === result.variant && scope === result.scope,
    ),
  }));
  const variants = [...groupToMap(scoped, ({ variant }) => variant)].map(([name, own]) => ({
    name,
    ...judge(own),
    rows: listRows(own),
    results: own,
  }));
  return { ...judge(scoped), variants };
}

function judge(results: readonly ScopedResult[]): Pick<VariantSummary, "verdict" | "culprit"> {
  const [culprit] = sortByImportance(listUnexpectedResults(results));
  if (culprit === undefined) return { verdict: "pass", culprit };
  return { verdict: isInconclusiveVerdict(culprit.verdict) ? "unknown" : "fail", culprit };
}

/** Harm that a client can see comes before a broken internal rule, and a cause before its effects. */
const propertiesByImportance = uniq([
  ...sortBy([...visibleHarms, ...safetyProperties], [rankByHarm]).map(({ name }) => name),
  ...["EventuallyRecovers", "EventuallyStableLeader"],
]).reverse();

const sortByImportance = (results: readonly ScopedResult[]): ScopedResult[] =>
  sortBy(results, [
    ({ verdict }) => isInconclusiveVerdict(verdict),
    ({ verdict }) => verdict !== "violated",
    ({ suspected }) => !suspected,
    ({ basis }) => !basis?.states,
    ({ property }) => -propertiesByImportance.indexOf(property),
  ]);

function listRows(results: readonly ScopedResult[]): SummaryRow[] {
  const invariants = uniq(results.filter(isSafetyResult).map(({ property }) => property));
  function classify(result: ScopedResult): Pick<SummaryRow, "topic" | "title"> {
    if (result.check?.kind === "everydayFault")
      return { topic: "everydayFaults", title: "Everyday faults" };
    if (isSafetyResult(result) && invariants.length === safetyProperties.length)
      return { topic: "safety", title: `Safety (${invariants.length} invariants)` };
    return { topic: "property", title: result.property };
  }
  const unexpected = listUnexpectedResults(results);
  const groups = groupToMap(results, (result) => classify(result).title);
  return [...groups.values()].flatMap((group) => {
    const notable = group.filter(
      (result) => unexpected.includes(result) || (result.expected ?? "holds") !== "holds",
    );
    const ranked = sortBy(sortByImportance(notable), [(result) => !unexpected.includes(result)]);
    const evidence = ranked.length > 0 ? ranked.slice(0, 1) : selectSupport(group, results);
    return evidence.length === 0 ? [] : { ...classify(group[0]!), evidence, results: group };
  });
}

/** Selects, for a question without a violation, one result from each scope that adds something. */
function selectSupport(
  group: readonly ScopedResult[],
  all: readonly ScopedResult[],
): ScopedResult[] {
  const byScope = [...groupToMap(group, ({ scope }) => scope).values()].map(
    (results) =>
      results.find(({ verdict }) => verdict === "unknown") ??
      results.find(({ verdict }) => verdict === "holds") ??
      results[0]!,
  );
  const isProved = byScope.some(
    ({ verdict, check, basis }) =>
      verdict === "holds" && check?.kind !== "scenario" && !basis?.missesChange,
  );
  const informative = byScope.filter(({ verdict, scope, check, basis }) => {
    if (check === undefined || basis?.missesChange) return false;
    switch (check.kind) {
      case "anyState":
        return verdict === "holds";
      case "scenario":
        return !isProved || check.network.delay !== "sync" || check.assumptions.faults.length > 0;
      case "sample":
      case "anyNetwork":
        // A violation of another property has ended this search.
        return !all.some((other) => other.scope === scope && other.verdict === "violated");
      default:
        return true;
    }
  });
  return sortBy(informative, [
    ({ verdict }) => verdict !== "holds",
    ({ check }) => check!.kind !== "sample",
  ]);
}
