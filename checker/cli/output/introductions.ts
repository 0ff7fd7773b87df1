/**
 * Introduces the searches that a check runs of its own accord. The table of results names them in a word
 * or two, such as "rejoin", which means nothing to a reader who has not asked for them:
 *
 *     Checked  The scenario rejoin, in which mn-1 returns with a higher term and a stale log.
 *              Everyday faults, which are small scenarios such as a dead leader.
 */

import { uniq, uniqBy } from "es-toolkit";

import { summarizeDelay } from "#checker/plan/assumptions/model.ts";
import type { Topic, VariantSummary } from "#checker/plan/summary.ts";
import { wasSearched, type SearchedResult } from "#checker/plan/task-result.ts";
import type { TaskSummary } from "#checker/reports/check-schema.ts";
import { formatList } from "#traces/util/format.ts";
import { survivesFaults } from "./everyday-faults-text.ts";
import { isFruitlessSample } from "./topic-text.ts";

/** Names the base of a custom variant, to which a counterexample or a note on a release may refer. */
export function introduceVariant({ name, results }: VariantSummary): string[] {
  const base = results.find(wasSearched)?.task.base;
  return base === undefined ? [] : [`The variant ${name}, whose base is ${base}.`];
}

/** Returns the section "Checked" of a single variant, whose table already gives each method. */
export function introduceSearches(topics: readonly Topic[], hasFailed: boolean): string[] {
  const results = topics.flatMap(({ evidence }) => evidence);
  const texts = listScenarios(results).map(
    ({ name, outline }) => `The scenario ${name}, in which ${outline}.`,
  );

  // Beside a failure, the searches that found nothing are not worth the room.
  if (hasFailed) return texts;

  if (results.some(({ task, verdict }) => task.kind === "anyNetwork" && verdict === "holds"))
    texts.push(anyNetworkIntroduction);

  const survivedFaults = topics
    .filter(survivesFaults)
    .flatMap((topic) => topic.results.filter(wasSearched))
    .filter(({ verdict }) => verdict === "holds");
  if (survivedFaults.length > 0) texts.push(introduceEverydayFaults(survivedFaults));

  const random = results.filter(isFruitlessSample).find(({ task }) => task.kind === "sample");
  if (random !== undefined) {
    const [events] = random.task.assumptions.faults;
    texts.push(`Random steps, which can include ${events}. They can miss a rare violation.`);
  }
  if (results.filter(isFruitlessSample).some(({ basis }) => basis.starts))
    texts.push(initialStatesIntroduction);
  return texts;
}

const initialStatesIntroduction =
  "Random initial states, such as faults could leave behind. An exhaustive search starts from each.";

const anyNetworkIntroduction =
  "Any network, which means any delay, loss, duplication and reordering of messages, and any number of restarts.";

/** The section "Assumed" leaves out the everyday faults, so this gives their main assumptions. */
function introduceEverydayFaults(results: readonly SearchedResult[]): string {
  const delays = uniq(results.map(({ task }) => summarizeDelay(task.network.delay)));
  const properties = uniq(results.map(({ property }) => property));
  return (
    "Everyday faults, which are small scenarios such as a dead leader. " +
    `Between them, they check ${formatList(properties)}. ` +
    `Each assumes that no other fault occurs, and that ${delays.join(" or that ")}.`
  );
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
