/**
 * Builds the JSON report. checker/docs/compatibility.md promises its `verdict` and `summary`, which give
 * scripts one verdict for each property:
 *
 *     "ElectionRounds": { "verdict": "holds", "worst": 1, "basis": "exhaustive", "bounds": "3 members; …" }
 */

import { compact } from "es-toolkit";

import { formatBounds } from "#checker/check/bounds.ts";
import { isLivelock, isViolation, type Result, type Row } from "#checker/check/result.ts";
import { decideAnswer, findCulprit, selectForEachProperty } from "#checker/check/decide-answer.ts";
import type { Writable } from "#model/raft/update.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import type { SavedFiles } from "./files.ts";
import { countStates } from "./remarks.ts";
import type { CheckReport, PropertySummary, RowSummary } from "./schema.ts";
import { missesChange } from "./search-lines.ts";

export function buildReport(rows: readonly Row[], saved?: SavedFiles): CheckReport {
  const results = rows.flatMap((row) =>
    [...row.results, ...row.besideBase].map((result) => ({
      label: row.question.label,
      kind: result.search.kind,
      search: result.search.id,
      property: result.property,
      ...summarizeResult(result, saved),
      ...pickDefined(result, ["notes", "compared"]),
    })),
  );
  return {
    format: "quorate-report",
    version: 5,
    verdict: decideAnswer(...rows),
    summary: rows.map((row) => summarizeRow(row, saved)),
    ...(saved && { traceDirectory: saved.directory }),
    results,
  };
}

export function summarizeRow(row: Row, saved?: SavedFiles): RowSummary {
  const culprit = findCulprit(row);
  const properties = selectForEachProperty(row.results).map(
    (result) => [result.property, summarizeResult(result, saved)] as const,
  );
  return {
    label: row.question.label,
    verdict: decideAnswer(row),
    ...(culprit && { culprit: culprit.property }),
    states: countStates(row.results.filter(({ basis }) => basis === "exhaustive")),
    properties: Object.fromEntries(properties),
  };
}

const worstCaseFields = { exact: "worst", atMost: "upperBound", atLeast: "atLeast" } as const;

export function summarizeResult(result: Result, saved?: SavedFiles): PropertySummary {
  const { search, verdict, basis, states, bounds, assumes, worstCase, trace } = result;
  const summary: Writable<PropertySummary> = {
    verdict,
    scope: search.where,
    ...pickDefined(result, ["reason", "basis", "recovery"]),
  };
  // What a sample calls `states` is the number of its steps, which may visit a state many times.
  if (states !== undefined && basis !== "sample") summary.states = states;

  if (bounds !== undefined) {
    summary.bounds = compact([
      formatBounds(bounds),
      worstCase?.withoutCollisions && "the count applies only if no timeouts collide",
      assumes && `if ${assumes.join(", and if ")}, which was only tested`,
      missesChange(result) && "the change never ran",
    ]).join("; ");
  }

  if (worstCase?.value === "unbounded") summary.worst = worstCase.value;
  else if (worstCase !== undefined && !isLivelock(result)) {
    summary[worstCaseFields[worstCase.bound]] = worstCase.value;
    if (worstCase.withoutCollisions) summary.withoutCollisions = true;
  }

  const file = isViolation(result) ? saved?.traces.get(trace!) : undefined;
  if (file !== undefined) summary.counterexample = file;
  return summary;
}
