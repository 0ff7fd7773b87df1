/**
 * Words the section "Checked": whether a verdict rests on an exhaustive search, a proof, a random
 * search or a simulation. For example:
 *
 *     For ElectionRounds, the results cover every interleaving of the scenario rejoin, by exhaustive search.
 *     For Safety, the search of the scenario rejoin did not decide.
 *     Recovery times come from a simulation of the scenario rejoin.
 */

import { partition, uniq } from "es-toolkit";

import type { SearchedResult } from "#checker/plan/task-result.ts";
import { groupToMap } from "#traces/util/group.ts";
import { describeEvidence, describeVerdict } from "./result-text.ts";
import { attributeRemarks, type Remark } from "./rows.ts";
import type { Citation } from "./topic-text.ts";

/** Returns sentences that account for every citation of a comparison, whose rows have these labels. */
export function describeChecked(
  citations: readonly Citation[],
  allRows: readonly string[],
): string[] {
  const { covered, others, simulated } = listRemarks(citations);
  return attributeRemarks([...covered, ...others, ...simulated], allRows);
}

/** Says only which scenarios were covered or simulated. The table of a single variant gives the rest. */
export function describeCoverage(citations: readonly Citation[], row: string): string[] {
  const inScenarios = citations.filter(({ result }) => hasScenario(result));
  const { covered, simulated } = listRemarks(inScenarios);
  return attributeRemarks([...covered, ...simulated], [row]);
}

function listRemarks(citations: readonly Citation[]) {
  const nameScenario = chooseScenarioNames(citations.map(({ result }) => result));
  const [estimates, verdicts] = partition(citations, (each) => each.result.verdict === "estimated");
  const [covering, others] = partition(verdicts, ({ result }) => coversScenario(result));

  const methods = uniq(covering.map(({ result }) => result.basis.kind))
    .map((kind) => (kind === "proof" ? "by proof" : "by exhaustive search"))
    .sort()
    .join(" or ");
  const describeCovered = (result: SearchedResult) =>
    `the results cover every interleaving of ${nameScenario(result)}, ${methods}`;

  return {
    covered: toRemarks(covering, describeCovered, verdicts),
    others: toRemarks(others, (result) => describeOther(result, nameScenario(result)), verdicts),
    simulated: estimates.map(({ result }) => ({
      row: result.variant,
      text: `recovery times come from a simulation of ${nameScenario(result)}`,
    })),
  };
}

const hasScenario = ({ task }: SearchedResult): boolean =>
  task.kind === "scenario" || task.kind === "latency";

/** Tests whether a result accounts for all executions of its scenario, with all faults that were asked for. */
function coversScenario({ verdict, task, basis }: SearchedResult): boolean {
  if (task.kind !== "scenario" || task.without !== undefined || verdict === "unknown") return false;
  if (basis.kind === "proof") return verdict === "holds";
  return basis.kind === "exhaustive" && !basis.isPartial;
}

function describeOther(result: SearchedResult, scenario: string): string {
  const { verdict, task, basis } = result;
  if (task.kind === "scenario" && verdict === "unknown")
    return `the search of ${scenario} did not decide`;
  if (verdict === "violated")
    return `a counterexample was found ${task.kind === "scenario" ? `in ${scenario}` : describeEvidence(result)}`;
  if (verdict === "holds" && basis.kind === "proof")
    return `there is a proof ${describeEvidence(result, "")}`;
  return `the result is "${describeVerdict(result)}" ${describeEvidence(result)}`;
}

/** If each row has one scenario, and they differ, the rows' labels name them and the rows share a sentence. */
function chooseScenarioNames(results: readonly SearchedResult[]): (of: SearchedResult) => string {
  const listNames = (some: readonly SearchedResult[]) => uniq(some.map(({ task }) => task.label));
  const inScenarios = results.filter(hasScenario);
  const rows = [...groupToMap(inScenarios, ({ variant }) => variant).values()];

  const variesByRow =
    listNames(inScenarios).length > 1 && rows.every((row) => listNames(row).length === 1);
  return ({ task }) => (variesByRow ? "each row's scenario" : `the scenario ${task.label}`);
}

/** Words some citations. A remark names its column, unless its text applies to all columns of its row. */
function toRemarks(
  citations: readonly Citation[],
  describe: (result: SearchedResult) => string,
  all: readonly Citation[],
): Remark[] {
  const remarks = citations.map(({ column, result }) => ({
    row: result.variant,
    column,
    text: describe(result),
  }));

  return remarks.map(({ row, column, text }) => {
    const alike = remarks.filter((other) => other.row === row && other.text === text);
    const isWholeRow = all
      .filter(({ result }) => result.variant === row)
      .every((cell) => alike.some((other) => other.column === cell.column));
    return { row, column: isWholeRow ? undefined : column, text };
  });
}
