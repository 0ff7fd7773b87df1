/**
 * Words the section "Checked", which says how the cells of a comparison were obtained:
 *
 *     For ElectionRounds, the results cover every interleaving of the scenario rejoin.
 *     For Safety, the search of the scenario rejoin did not decide.
 *     Recovery times come from a simulation of the scenario rejoin.
 *
 * This file writes one clause for each cell. rows.ts then merges equal clauses, and adds the "For …".
 */

import { partition, uniq } from "es-toolkit";

import type { SearchedResult } from "#checker/plan/task-result.ts";
import { groupToMap } from "#traces/util/group.ts";
import { isOfScenarioAsAsked, type Citation } from "./citations.ts";
import { describeEvidence, describeScope } from "./evidence-text.ts";
import { describeVerdict } from "./result-text.ts";
import { attributeRemarks, type Remark } from "./rows.ts";

/** A cell of the table, with the words by which a sentence refers to the cell's scenario. */
interface Cell extends Citation {
  readonly row: string;
  readonly scenario: string;
}

/** Returns sentences that account for every cell of a comparison. `allRows` has the labels of its rows. */
export function describeChecked(
  citations: readonly Citation[],
  allRows: readonly string[],
): string[] {
  const [estimates, verdicts] = partition(toCells(citations), isEstimate);
  const completeFirst = partition(verdicts, coversScenario).flat();
  const remarks = completeFirst.map((cell) => ({
    row: cell.row,
    column: cell.column,
    text: describeMethod(cell),
  }));

  return attributeRemarks(
    [...widenToRows(remarks, verdicts), ...estimates.map(describeEstimate)],
    allRows,
  );
}

function toCells(citations: readonly Citation[]): Cell[] {
  // If the rows compare scenarios, their labels already name those, and all rows can share a sentence.
  const areNamedByRows = comparesScenarios(citations.map(({ result }) => result));

  return citations.map(({ column, result }) => ({
    row: result.variant,
    column,
    result,
    scenario: areNamedByRows ? "each row's scenario" : `the scenario ${result.task.label}`,
  }));
}

/** Tests whether there are several scenarios, but only one in each row. */
function comparesScenarios(results: readonly SearchedResult[]): boolean {
  const inScenarios = results.filter(hasScenario);
  const rows = [...groupToMap(inScenarios, ({ variant }) => variant).values()];
  return countScenarios(inScenarios) > 1 && rows.every((row) => countScenarios(row) === 1);
}

const countScenarios = (results: readonly SearchedResult[]): number =>
  uniq(results.map(({ task }) => task.label)).length;

/** A task of the kind "latency" simulates its scenario. */
const hasScenario = ({ task }: SearchedResult): boolean =>
  task.kind === "scenario" || task.kind === "latency";

const isEstimate = ({ result }: Cell): boolean => result.verdict === "estimated";

/** Tests whether a cell accounts for all executions of its scenario. */
function coversScenario({ result }: Cell): boolean {
  const { verdict, basis } = result;
  if (!isOfScenarioAsAsked(result) || verdict === "unknown") return false;
  if (basis.kind === "proof") return verdict === "holds";

  // A search that stops at its first counterexample is partial.
  return basis.kind === "exhaustive" && !basis.isPartial;
}

function describeMethod(cell: Cell): string {
  const { result, scenario } = cell;
  const { verdict, task, basis } = result;
  if (coversScenario(cell)) return `the results cover every interleaving of ${scenario}`;

  if (task.kind === "scenario") {
    if (verdict === "holds" && basis.kind === "proof")
      return `there is a proof for every interleaving of ${task.label}`;
    if (verdict === "unknown") return `the search of ${scenario} did not decide`;
    if (verdict === "violated") return `a counterexample was found in ${scenario}`;
  }

  if (verdict === "violated") return `a counterexample was found ${describeScope(result)}`;
  if (verdict === "holds" && basis.kind === "proof")
    return `there is a proof ${describeScope(result)}`;
  return `the result is "${describeVerdict(result)}" ${describeEvidence(result)}`;
}

const describeEstimate = ({ row, scenario }: Cell): Remark => ({
  row,
  text: `recovery times come from a simulation of ${scenario}`,
});

/**
 * Drops the column from each remark that is true of every cell in its row. The sentence then begins with
 * "For etcd-3.4" instead of "For Safety, EventuallyStableLeader and ElectionRounds of etcd-3.4".
 */
function widenToRows(remarks: readonly Remark[], cells: readonly Cell[]): Remark[] {
  const isSaidOf = ({ row, column }: Cell, text: string) =>
    remarks.some((each) => each.row === row && each.column === column && each.text === text);

  return remarks.map((remark) => {
    const { row, text } = remark;
    const cellsOfRow = cells.filter((cell) => cell.row === row);
    return cellsOfRow.every((cell) => isSaidOf(cell, text)) ? { row, text } : remark;
  });
}
