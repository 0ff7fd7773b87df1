/**
 * Formats a sweep as CSV. It has the rows of the screen's table, but is meant for a spreadsheet or a plot.
 * So each parameter that varies has a column of its own, and a figure stands without words where it can:
 *
 *     variant,electionTick,ElectionRounds,states,quorateVersion
 *     etcd-3.4,3,unbounded,…
 *     etcd-3.6,3,3,…
 */

import { sumBy, uniq, without, zip } from "es-toolkit";

import type { LabeledCell } from "#checker/cli/sweep/run.ts";
import { listVariedParameters, type ParameterName } from "#checker/plan/comparison.ts";
import { listTimeoutNotes } from "#checker/check/options/timers.ts";
import { isOptional } from "#checker/plan/status.ts";
import type { TaskResult } from "#checker/plan/task-result.ts";
import { formatEstimate, formatPercentage } from "#checker/check/report/estimate.ts";
import { toPlainLine } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { quorateVersion } from "#traces/util/version.ts";
import { tabulateComparison, type ComparisonCell } from "./comparison-table.ts";
import { describeResult, listQualifications } from "./result-text.ts";
import { listChecks } from "./sweep-report.ts";
import { formatCsvTable } from "./table.ts";

/** The cells that share a label. There is at least one, and they differ only in their property. */
type Row = readonly LabeledCell[];

type Field = readonly [column: string, text: string];

export function formatSweepCsv(cells: readonly LabeledCell[]): string {
  // Each property has a column for its result instead.
  const varied = without(
    listVariedParameters(cells.map(({ parameters }) => parameters)),
    "property",
  );
  const rows = [...groupToMap(cells, ({ label }) => label).values()].map((row) => ({
    fields: new Map([...listParameters(row, varied), ...listResults(row), ...listCaveats(row)]),
    states: formatStates(row),
  }));

  // Not every row has every field, so the columns are known only now.
  const columns = uniq(rows.flatMap(({ fields }) => [...fields.keys()]));
  return formatCsvTable({
    head: [...columns, "states", "quorateVersion"],
    rows: rows.map(({ fields, states }) => [
      ...columns.map((column) => fields.get(column) ?? ""),
      states,
      quorateVersion,
    ]),
  });
}

function listParameters(row: Row, names: readonly ParameterName[]): Field[] {
  const { parameters, variantName } = row[0]!;
  // With `preVote: true`, the results of "etcd-3.4" are those of etcd-3.4+prevote, and must say so.
  const variant = parameters.preVote === undefined ? parameters.variant : toPlainLine(variantName);
  const values = { ...parameters, variant };
  return names.map((name) => [name, String(values[name] ?? "")]);
}

function listResults(row: Row): Field[] {
  const { titles, rows } = tabulateComparison(listChecks(row));
  return rows.flatMap(({ cells }) =>
    zip(titles, cells).flatMap(([title, cell]) => convertTableCell(title, cell)),
  );
}

/** Converts a cell of the screen's table, whose column has the given title. */
function convertTableCell(title: string, { text, result }: ComparisonCell): Field[] {
  // A column for several properties, or a property that was left open, has no figure. Its words stay.
  if (result?.property !== title || isOptional(result))
    return [[title === "Safety" ? "safety" : title, text]];

  const { property, verdict, worst, recovery } = result;
  if (verdict === "holds" && worst !== undefined && isUnconditional(result))
    return [[property, String(worst)]];
  // A mean would hide the executions that never end.
  if (recovery !== undefined && recovery.unrecovered.value > 0)
    return [[property, `${verdict}, ${formatPercentage(recovery.unrecovered)} do not recover`]];
  if (recovery !== undefined && verdict === "estimated") return listEstimates(property, recovery);
  return [[property, describeResult(result)]];
}

/** A bare number would claim too much if it rests on an assumption, or is only an upper bound. */
const isUnconditional = (result: TaskResult): boolean =>
  listQualifications(result).length === 0 && !result.assumes;

const msPerSecond = 1000;

function listEstimates(
  property: string,
  { atLeast: [threshold], meanMs, p99Ms }: NonNullable<TaskResult["recovery"]>,
): Field[] {
  // A property such as RecoveryTime:3s asks for the chance that the outage lasts at least that long.
  if (threshold !== undefined) return [[property, formatPercentage(threshold.chance)]];
  // Every execution has recovered, so both figures exist.
  return [
    ["mean s", formatEstimate(meanMs!, msPerSecond)],
    ["p99 s", formatEstimate(p99Ms!, msPerSecond)],
  ];
}

/** Says whether the row's election timeout is not quite the one that was asked for, or a result is missing. */
function listCaveats(row: Row): Field[] {
  const fields: Field[] = [];
  const { parameters, result } = row[0]!;
  const scenario = result?.tasks[0]?.scenarioSettings;
  const notes = scenario ? listTimeoutNotes(parameters.electionTimeout, scenario) : [];
  if (notes.length > 0) fields.push(["timeout", notes.join("; ")]);

  const unanswered = row.find((cell) => cell.result === null);
  if (unanswered) fields.push(["job", unanswered.error === undefined ? "not run" : "failed"]);
  return fields;
}

/** Counts the states of the exhaustive searches. A sample counts its steps in that field, so it is left out. */
function formatStates(row: Row): string {
  const results = row.flatMap(({ result }) => result ?? []);
  const searches = results.flatMap(({ explorations }) => explorations);
  const states = sumBy(searches, (search) => (search.executions === undefined ? search.states : 0));
  const isStopped = results.some(
    ({ tasks, explorations }) =>
      tasks.some(({ complete }) => !complete) &&
      explorations.some(({ stopReason }) => stopReason !== null),
  );
  return isStopped ? `${states} (incomplete)` : String(states);
}
