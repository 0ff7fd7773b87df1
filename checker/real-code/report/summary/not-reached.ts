/**
 * Lists what the search tried to set up, but could not. A bug that needs one of these situations
 * cannot have been found, however many steps the search took.
 */

import { compact, partition, sumBy, upperFirst } from "es-toolkit";

import type { TestReport, UnreachedGoal } from "#checker/real-code/report/schema.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatList, formatWithThousandsSeparators } from "#traces/util/format.ts";
import { formatAmount } from "./quantities.ts";

/** With fewer attempts, a low success rate may be chance. */
const minAttempts = 20;

export function listNotReached({ sweep, situations, unreachedGoals }: TestReport): string[] {
  // The user's scripts are reported by line, which says more than their names would.
  if (unreachedGoals !== undefined) return unreachedGoals.map(describeUnreachedGoal);

  const scenarios = sweep?.scenarios.filter(({ cameAbout }) => !cameAbout) ?? [];
  const [untried, failed] = partition(scenarios, ({ runs }) => runs === 0);
  const attempts = sumBy(failed, ({ runs }) => runs ?? 0);
  return compact([
    failed.length > 0 && `${nameScenarios(failed)} (${formatAmount(attempts, "attempt")})`,
    untried.length > 0 && `${nameScenarios(untried)} (the search ended first)`,
    ...situations.filter(({ count }) => count === 0).map(({ name }) => upperFirst(name)),
  ]);
}

/** For example: `race.scenario:7: "elect 2" did not reach its goal in 12 attempts with 3 voters.` */
export function describeUnreachedGoal(goal: UnreachedGoal): string {
  const step = `${toPlainLine(goal.file)}:${goal.line}: "${goal.step}"`;
  const size = formatAmount(goal.voters, "voter");
  if (goal.attempts === 0)
    return `${step} was never completed with ${size}, because every run ended before that.`;
  return `${step} did not reach its goal in ${formatAmount(goal.attempts, "attempt")} with ${size}.`;
}

/** For example: "A write right after an election: succeeded in 0 of 102 attempts". */
export const listUnreliableActions = ({ actions = [] }: TestReport): string[] =>
  actions
    .filter(({ attempts, successes }) => attempts >= minAttempts && 2 * successes < attempts)
    .map(
      ({ name, attempts, successes }) =>
        `${upperFirst(name)}: succeeded in ${formatWithThousandsSeparators(successes)} of ${formatAmount(attempts, "attempt")}`,
    );

function nameScenarios(scenarios: readonly { readonly name: string }[]): string {
  const names = formatList(scenarios.map(({ name }) => `"${name}"`));
  return `The ${scenarios.length === 1 ? "scenario" : "scenarios"} ${names}`;
}
