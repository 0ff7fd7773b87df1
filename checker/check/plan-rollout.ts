/**
 * Plans what is particular to `check NEW --from OLD`. Its searches of mixtures are a table in suite.ts, and
 * inheritance.ts decides who is to blame for what they find.
 *
 * Few mixtures consist only of new members, so they would often miss a bug that the new variant has by
 * itself. The plain check of that variant therefore comes first. It counts only if it does not pass, since
 * its "holds" says nothing about a mixture. The code that a module has for old peers never runs there, so its
 * coverage is that of both parts together.
 */

import { difference, omit } from "es-toolkit";

import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { findProperties } from "#checker/options/property-files.ts";
import { resolveScenario } from "#checker/options/setup.ts";
import type { RaftVariant } from "#model/cluster/variants.ts";
import { listDifferingRules } from "#model/raft/rules.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { isAboutOneScenario, type Question } from "./question.ts";
import type { Row, SearchName } from "./result.ts";
import type { SearchLister } from "./searches.ts";
import type { Task } from "./task.ts";

/** Returns the question about the new variant alone. */
export const askAboutNew = (question: Question): Question => ({
  ...question,
  variant: question.variant.rollout!.to,
  isPartOfRollout: true,
});

/** Returns a task of that question as a part of the rollout's check, or nothing if it only gives advice. */
export function adoptTask(task: Task): Task[] {
  const { search, setup, scope, affectsAnswer, unlessProved } = task;
  if (!affectsAnswer || scope.kind === "latency") return [];
  const fallback = unlessProved !== undefined && { unlessProved: newPrefix + unlessProved };
  const adopted = { ...task, search: adoptSearch(search, setup.variant), ...fallback };
  return [{ ...adopted, endsAt: "anyViolation" }];
}

export const adoptSearch = (search: SearchName, variant: RaftVariant): SearchName =>
  nameAlone(search, variant, newPrefix);

const newPrefix = "new/";
export const withoutChangePrefix = "old/";

const nameAlone = (search: SearchName, { name }: RaftVariant, prefix: string): SearchName => ({
  ...omit(search, ["scenario", "aside"]),
  kind: "alone",
  id: prefix + search.id,
  subject: name,
});

/** Repeats searches in a cluster of old members, where a restart changes nothing. */
export const withoutChange =
  (searches: SearchLister): SearchLister =>
  (question) => {
    const variant = question.variant.rollout!.from;
    return searches(question)
      .filter(({ obstacle }) => obstacle === undefined)
      .map(({ name, setup, ...search }) => ({
        ...search,
        name: nameAlone(name, variant, withoutChangePrefix),
        setup: { ...setup, variant, scenario: omit(setup.scenario, ["onlyUpgrades"]) },
      }));
  };

/** Returns all results in which the new variant ran, for the assessment of its coverage and its known bugs. */
export function toRowOfNew({ question, results, besideBase }: Row): Row {
  const passed = besideBase.filter(
    ({ search, verdict }) => search.id.startsWith(newPrefix) && verdict !== "vacuous",
  );
  return { question: askAboutNew(question), results: [...results, ...passed], besideBase: [] };
}

/** @throws UsageError if a property that the user or the scenario names has no meaning in a mixture. */
export function rejectNamedInRollout(question: Question): void {
  const { variant, options, named, customProperties } = question;
  const { to } = variant.rollout!;
  const listed = resolveScenario(options.scenario ?? "rejoin").properties ?? [];
  const properties = findProperties(named.length > 0 ? named : listed, to, customProperties);
  const unshared = difference(listModuleInvariants(to), listModuleInvariants(variant)).find(
    (each) => properties.includes(each),
  );
  if (unshared !== undefined)
    throw new UsageError(
      `${unshared.name} cannot be checked with --from, because old members lack it or its fields. Leave out --from.`,
    );

  // In the search of one upgrade, the member may also stay down, which a user's goal need not allow for.
  const goal = properties.find(({ kind }) => kind === "eventually");
  if (goal !== undefined && !isAboutOneScenario(question))
    throw new UsageError(
      `${goal.name} needs a scenario if it is checked with --from. Add one, such as --scenario rejoin.`,
    );

  const estimate = properties.find(({ kind }) => kind === "recoveryTime" || kind === "comparison");
  if (estimate !== undefined)
    throw new UsageError(
      `${estimate.name} cannot be checked with --from, because a mixture has no probability. Compare the variants instead: quorate check OLD NEW.`,
    );
}

/** @throws UsageError if a member's own value of a rule would have no effect while that member is old. */
export function rejectOverridesInRollout({ variant }: Question, tasks: readonly Task[]): void {
  const { from, to } = variant.rollout!;
  const overrides = tasks.flatMap(({ setup }) =>
    Object.values(setup.scenario.memberOverrides ?? {}),
  );
  const rule = listDifferingRules(from.rules, to.rules).find((name) =>
    overrides.some((rules) => name in rules),
  );
  if (rule !== undefined)
    throw new UsageError(
      `--from: the rollout changes ${rule}, so no member can have its own value of it. To check one fixed mixture, leave out --from.`,
    );
}
