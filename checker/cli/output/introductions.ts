/**
 * Introduces the searches that a check runs of its own accord. The table of results names them in a word
 * or two, such as "rejoin", which means nothing to a reader who has not asked for them:
 *
 *     Checked  The scenario rejoin, in which mn-1 returns with a higher term and a stale log.
 *              Everyday faults, which are small scenarios such as a dead leader.
 */

import { uniqBy } from "es-toolkit";

import type { Topic } from "#checker/plan/summary.ts";
import type { SearchedResult } from "#checker/plan/task-result.ts";
import type { TaskSummary } from "#checker/reports/check-schema.ts";
import { survivesFaults } from "./everyday-faults-text.ts";
import { isFruitlessSample } from "./topic-text.ts";

/** Returns the section "Checked" of a single variant, whose table already gives each method. */
export function introduceSearches(topics: readonly Topic[], hasFailed: boolean): string[] {
  const results = topics.flatMap(({ evidence }) => evidence);
  const texts = listScenarios(results).map(
    ({ name, outline }) => `The scenario ${name}, in which ${outline}.`,
  );

  // Beside a failure, the searches that found nothing are not worth the room.
  if (hasFailed) return texts;

  const hasFinishedFault = topics
    .filter(survivesFaults)
    .some(({ evidence }) => evidence.some(({ verdict }) => verdict === "holds"));
  if (hasFinishedFault)
    texts.push("Everyday faults, which are small scenarios such as a dead leader.");

  const random = results.filter(isFruitlessSample).find(({ task }) => task.kind === "sample");
  if (random !== undefined) {
    const [events] = random.task.assumptions.faults;
    texts.push(`Random steps, which can include ${events}. They can miss a rare violation.`);
  }
  return texts;
}

/** Lists the scenarios of some results that need an introduction, with a clause that outlines each. */
export function listScenarios(
  results: readonly SearchedResult[],
): { name: string; outline: string }[] {
  const tasks = results
    .map(({ task }) => task)
    .filter(({ kind }) => kind === "scenario" || kind === "latency");

  return uniqBy(tasks, ({ label }) => label).flatMap((task) => {
    // The rows of a comparison can change one scenario in different ways.
    const outline = outlineScenario(task);
    const namesakes = tasks.filter(({ label }) => label === task.label);
    const fitsAll = namesakes.every((each) => outlineScenario(each) === outline);
    return outline !== null && fitsAll ? { name: task.label, outline } : [];
  });
}

function outlineScenario({ scenarioSettings }: TaskSummary): string | null {
  const { name, start, cluster, budgets } = scenarioSettings;
  const hasCustomInitialState = cluster !== undefined || start !== name;
  if (hasCustomInitialState) return null;

  if (name === "rejoin") return "mn-1 returns with a higher term and a stale log";
  if (name === "reads" && budgets.reads && budgets.expiries)
    return "clients read while a member may time out";
  return null;
}
