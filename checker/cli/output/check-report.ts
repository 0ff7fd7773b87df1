/**
 * Formats the text report of `quorate check`: the table of verdicts with their reasons, then the
 * counterexamples, then the bounds of each scope.
 */

import { join } from "node:path";

import { groupBy, pick, uniq, uniqBy } from "es-toolkit";

import type { CheckReport, PropertyResult, Trace } from "../../../traces/format/documents.ts";
import {
  formatCountWithNoun,
  formatWithThousandsSeparators,
  wrapText,
} from "../../../traces/util/format.ts";
import { formatCounterexample } from "../../../traces/render/counterexample.ts";
import { combineVerdicts, hasExpectedVerdict, isSafetyResult } from "../../check/expectations.ts";
import { eventuallyStableLeader } from "../../properties/progress-properties.ts";
import { findProgressProperty, safetyProperties } from "../../properties/properties.ts";
import { formatScopeBounds, summarizeScopeBounds } from "./bounds.ts";
import { formatRecoveryDistribution, summarizeRecoveryTime } from "./recovery-time.ts";
import { formatTerminalTable } from "./table.ts";

/**
 * Returns the lines of the report.
 *
 * @param traces - The traces of the results. Only counterexamples are printed.
 * @param isVerbose - Whether to list every invariant, counterexample and assumption, and the
 *   statistics of each search.
 */
export function formatCheckReport(
  report: CheckReport,
  traces: readonly Trace[],
  isVerbose: boolean,
): string[] {
  const { results } = report;
  const variants = uniq(results.map(({ variant }) => variant));
  const rows = isVerbose ? results : collapseSafety(results);
  const paragraphs = [
    tabulateVerdicts(rows, variants),
    formatReasons(rows, variants.length > 1),
    ...variants.map((variant) => formatRecoveryTimes(variant, results)),
    ...selectCounterexamples(results, traces, isVerbose).map((trace) => [
      ...(variants.length > 1 ? [`In ${trace.variant}:`] : []),
      ...formatCounterexample(trace),
    ]),
    ...(isVerbose ? formatScopeBounds(report, true) : [summarizeScopeBounds(report)]),
    formatSavedTracePaths(report),
  ];
  return paragraphs
    .filter((lines) => lines.length > 0)
    .flatMap((lines) => ["", ...lines])
    .slice(1);
}

const safetyRowName = `Safety (${safetyProperties.length} invariants)`;

/**
 * Replaces the results of the safety invariants with one result per variant and scope, unless only
 * some of the invariants were requested. A violated or unexpected verdict is named in its reason.
 */
function collapseSafety(results: readonly PropertyResult[]): readonly PropertyResult[] {
  const requested = uniq(results.filter(isSafetyResult).map(({ property }) => property));
  if (requested.length < safetyProperties.length) return results;
  return results.flatMap((result) => {
    if (!isSafetyResult(result)) return [result];
    const { variant, scope } = result;
    const group = results.filter(
      (other) => isSafetyResult(other) && other.variant === variant && other.scope === scope,
    );
    if (result !== group[0]) return [];
    const verdict = combineVerdicts(group);
    const notes = group.some((member) => member.verdict === "holds")
      ? describeVacuousInvariants(group)
      : [];
    for (const member of group) {
      const isNamed = member.verdict === "violated" || member.expected !== undefined;
      if (!isNamed && member.verdict !== verdict) continue;
      const name = `${member.property} ${member.verdict === "holds" ? "holds" : `is ${member.verdict}`}`;
      if (isNamed)
        notes.push([name + describeExpectation(member), member.reason ?? []].flat().join(": "));
      else if (member.reason !== undefined) notes.push(member.reason);
      notes.push(...(member.notes ?? []));
    }
    const representative = group.find((member) => member.verdict === verdict) ?? result;
    const common = pick(representative, ["variant", "scope", "basis", "optional"]);
    return [{ ...common, property: safetyRowName, verdict, notes: uniq(notes) }];
  });
}

function describeVacuousInvariants(results: readonly PropertyResult[]): string[] {
  const names = results
    .filter(({ verdict }) => verdict === "vacuous")
    .map(({ property }) => property);
  return names.length === 0
    ? []
    : [`vacuous, because no state exercises them: ${names.join(", ")}`];
}

/** Formats one row per property and scope, with one column per variant. */
function tabulateVerdicts(
  results: readonly PropertyResult[],
  variants: readonly string[],
): string[] {
  const rows = Object.values(
    groupBy(results, ({ property, scope }) => `${scope}: ${property}`),
  ).map((row) => {
    const cells = variants.map((variant) => row.find((result) => result.variant === variant));
    return [
      row[0]!.property,
      row[0]!.scope,
      ...cells.map((result) => (result === undefined ? "not checked" : formatVerdictCell(result))),
      describeMethods(cells),
    ];
  });
  return formatTerminalTable({ head: ["Property", "Scope", ...variants, "Method"], rows });
}

/**
 * Says how the verdicts of a row were reached, in the order of its columns: for example,
 * "exhaustive search, 1,204 and 96 states" or "proof | exhaustive search, 96 states".
 */
function describeMethods(cells: readonly (PropertyResult | undefined)[]): string {
  const names = cells.map(nameMethod);
  if (uniq(names).length > 1) return cells.map((cell) => describeMethods([cell])).join(" | ");
  const bases = cells.flatMap((cell) => cell?.basis ?? []);
  if (bases[0] === undefined || bases[0].kind === "proof") return names[0]!;
  const format = (field: "states" | "differingSteps"): string =>
    bases
      .flatMap((basis) => basis[field] ?? [])
      .map(formatWithThousandsSeparators)
      .join(" and ");
  const unit = bases[0].executions === undefined ? "state" : "step";
  const differing = format("differingSteps") && `, ${format("differingSteps")} differed`;
  return `${names[0]} ${format("states")} ${unit}${bases.at(-1)!.states === 1 ? "" : "s"}${differing}`;
}

function nameMethod(result: PropertyResult | undefined): string {
  switch (result?.basis?.kind) {
    case undefined:
      return "-";
    case "sample":
      return "sample,";
    case "proof":
      return result.verdict === "unknown" ? "proof attempt" : "proof";
    case "exhaustive":
      return result.basis.isPartial ? "exhaustive search, stopped at" : "exhaustive search,";
  }
}

/** Formats a verdict with its worst case, such as "holds, at most 1". */
function formatVerdictCell(result: PropertyResult): string {
  const { property, verdict, worst, atLeast, upperBound, withCollisions, recovery } = result;
  if (result.basis === undefined) return `not checked${describeExpectation(result)}`;
  if (result.optional)
    return (
      (result.basis.kind === "sample" ? "no violation found" : "not proved") +
      describeExpectation(result)
    );
  if (verdict === "estimated")
    return summarizeRecoveryTime(recovery!) + describeExpectation(result);
  const { expectation, max = Infinity } = findProgressProperty(property) ?? {};
  const isTime = expectation === "boundedTime";
  // A number within the limit is not the violation, which is the lack of a stable leader.
  if (verdict === "violated" && typeof worst === "number" && worst <= max)
    return `violated, no stable leader${describeExpectation(result)}`;
  const format = (count: number): string =>
    isTime ? formatCountWithNoun(count, "tick") : String(count);
  const parts: string[] = [verdict];
  if (worst === "unbounded") parts.push(worst);
  else if (worst !== undefined)
    parts.push(`${verdict === "holds" ? "at most" : "up to"} ${format(worst)}`);
  else if (upperBound !== undefined) parts.push(`upper bound ${format(upperBound)}`);
  else if (atLeast !== undefined) parts.push(`at least ${format(atLeast)}`);
  if (withCollisions !== undefined) {
    parts.push(`${parts.pop()} with no collision`);
    parts.push(...withCollisions.map((count, i) => `${count} with ${i + 1}`));
  }
  return parts.join(", ") + describeExpectation(result);
}

function describeExpectation(result: PropertyResult): string {
  if (result.expected === undefined) return "";
  return hasExpectedVerdict(result) ? " (as expected)" : ` (expected: ${result.expected})`;
}

/** Lists the reasons and notes of the results. Rows with the same text share an entry. */
function formatReasons(results: readonly PropertyResult[], namesVariant: boolean): string[] {
  const entries = results.flatMap((result) => {
    const { variant, scope, property, worst, reason, notes = [] } = result;
    const hasSeveralScopes = results.some(
      (other) => other.property === property && other.scope !== scope,
    );
    const title = property === safetyRowName ? "Safety" : property;
    const row = hasSeveralScopes ? `${title} (${scope})` : title;
    // The cell of an exact worst case already gives the reason, unless that is a livelock.
    const isInCell = worst !== undefined && reason !== eventuallyStableLeader.violation;
    const texts = reason === undefined || isInCell ? notes : [reason, ...notes];
    return texts.map((text) => ({ variant, row, text }));
  });
  const groups = groupBy(entries, ({ variant, text }) => `${variant}: ${text}`);
  return Object.values(groups).flatMap((group) => {
    const { variant, text } = group[0]!;
    const rows = group.map(({ row }) => row).join(", ");
    const subject = namesVariant ? `${rows} in ${variant}` : rows;
    return wrapText(`${subject}: ${text.replace(/\.?$/, ".")}`, "", "  ");
  });
}

/** Formats the one distribution that all `RecoveryTime` results of a variant share. */
function formatRecoveryTimes(variant: string, results: readonly PropertyResult[]): string[] {
  const all = results.flatMap((result) => (result.variant === variant && result.recovery) || []);
  if (all[0] === undefined) return [];
  const atLeast = all.flatMap((recovery) => recovery.atLeast);
  return formatRecoveryDistribution(variant, { ...all[0], atLeast });
}

/**
 * Returns the traces of the violated properties. Unless `isVerbose` is set, only the shortest of
 * each kind (finite counterexample, lasso or worst case) is returned, because traces of the same
 * kind usually show the same bug.
 */
function selectCounterexamples(
  results: readonly PropertyResult[],
  traces: readonly Trace[],
  isVerbose: boolean,
): Trace[] {
  // A property that presupposes a stable leader shares the trace and the reason of a livelock.
  const counterexamples = uniq(traces).filter((trace) =>
    results.some(
      ({ variant, property, verdict, reason }) =>
        verdict === "violated" &&
        variant === trace.variant &&
        (property === trace.claim.property || reason === trace.reason),
    ),
  );
  if (isVerbose) return counterexamples;
  return uniqBy(
    counterexamples.toSorted((a, b) => a.steps.length - b.steps.length),
    ({ claim }) => claim.kind,
  );
}

/**
 * Lists the paths of the saved traces, one per line. Paths are never wrapped, so that they remain
 * clickable in a terminal.
 */
function formatSavedTracePaths({ results, traceDirectory }: CheckReport): string[] {
  if (traceDirectory === undefined) return [];
  const names = uniq(results.flatMap(({ trace, html }) => [html ?? [], trace ?? []].flat()));
  return names.map((name, i) => `${i === 0 ? "Traces:" : "       "} ${join(traceDirectory, name)}`);
}
