/**
 * Plans what is particular to `check NEW --from OLD`. Its searches of mixtures are in rollout-suite.ts.
 *
 * The default check of the new variant comes first, and is the answer about the time after the rollout. It counts
 * only if it does not pass, since its "holds" says nothing about a mixture. The code that a module has for old
 * peers never runs there, so its coverage is that of both parts together.
 */

import { attempt, difference, omit } from "es-toolkit";

import type { TaskRole } from "#checker/verdict/roles.ts";
import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { findLeftovers } from "#checker/model-check/methods/recovery/finished-rollout.ts";
import { findProperties } from "#checker/model-check/options/property-files.ts";
import { formatOptionName, scenarioOptionNames } from "#checker/model-check/options/schema.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import { formatList } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { listMemberStates } from "#checker/model-check/check/suite/allowed-clusters.ts";
import { leaderLast } from "./restarts.ts";
import type { CheckRequest } from "#checker/model-check/check/check-request.ts";
import type { Row, SearchName } from "#checker/model-check/check/result.ts";
import { shortRejoin, type SearchLister } from "#checker/model-check/check/suite/searches.ts";
import type { Task } from "#checker/model-check/check/task.ts";

/** Returns the question about the new variant alone. */
export const askAboutNew = (question: CheckRequest): CheckRequest => ({
  ...question,
  variant: question.variant.rollout!.to,
});

/** The role that each task of that question has in the rollout's check. The others only give advice. */
const adoptedRoles: Partial<Record<TaskRole, TaskRole>> = {
  required: "prerequisite",
  attempt: "refuter",
  shortcut: "shortcut",
};

/** Returns a task of that question as a part of the rollout's check, or nothing if it only gives advice. */
export function adoptTask(task: Task): Task[] {
  const { search, scope, unlessProved } = task;
  const role = adoptedRoles[task.role];
  if (role === undefined || scope.kind === "latency") return [];
  const fallback = unlessProved !== undefined && { unlessProved: newPrefix + unlessProved };
  return [{ ...task, search: adoptSearch(search), ...fallback, role, endsAt: "anyViolation" }];
}

const newPrefix = "new/";

export const adoptSearch = (search: SearchName): SearchName => ({
  ...omit(search, ["scenario", "aside"]),
  kind: "alone",
  id: newPrefix + search.id,
});

export const leftBehindId = "left-behind";

/**
 * The rejoin of a member in the cluster that the upgrade leaves behind. There is no search if that cluster is the
 * one that `init` describes, which the default check of the new variant covers.
 */
export const rejoinAfterRollout: SearchLister = (question) => {
  const { to } = question.variant.rollout!;
  if (!findModule(to.rules)?.durable?.length) return [];
  const [chain] = leaderLast(question);
  // If the module throws, the other searches say so with the details.
  const [, own] = attempt(() => findLeftovers(chain!.setup, to));
  if (!own) return [];

  const fields = formatList(
    Object.entries(own).map(([name, value]) => `own.${name} = ${JSON.stringify(value)}`),
  );
  return shortRejoin(askAboutNew(question)).map(({ setup, ...search }) => {
    const cluster = listMemberStates(setup).map((member) => ({ ...member, own }));
    const description = "A follower rejoins in the cluster that the upgrade leaves behind.";
    const where = `in a rejoin with ${fields}, which no upgrade changes`;
    return {
      ...search,
      name: { kind: "alone", id: leftBehindId, where },
      setup: { ...setup, scenario: { ...setup.scenario, description, cluster } },
    };
  });
};

/** Returns all results in which the new variant ran, for the assessment of its coverage and its known bugs. */
export function toRowOfNew({ question, results, besideBase }: Row): Row {
  const passed = besideBase.filter(({ verdict }) => verdict !== "vacuous");
  return { question: askAboutNew(question), results: [...results, ...passed], besideBase: [] };
}

/** @throws UsageError if an option selects one scenario, or a named property has no meaning in a mixture. */
export function rejectInRollout({ variant, options, named, customProperties }: CheckRequest): void {
  // In one scenario, members would be upgraded at any moment, which correct designs need not survive unharmed.
  const option = [...scenarioOptionNames, "preVote" as const].find(
    (name) => options[name] !== undefined,
  );
  if (option !== undefined)
    throw new UsageError(
      `${formatOptionName(option)} cannot be combined with --from, which chooses its own scenarios. To check one fixed mix of versions, leave out --from and give some members their own rules, as in --scenario rejoin --set mn-1.preVote=false, or write a module whose step depends on node.id.`,
    );

  const { to } = variant.rollout!;
  const unshared = difference(listModuleInvariants(to), listModuleInvariants(variant));
  for (const property of findProperties(named, to, customProperties)) {
    const refusal = `${property.name} cannot be checked with --from, because`;
    if (unshared.some((each) => each === property))
      throw new UsageError(`${refusal} old members lack it or its fields. Leave out --from.`);
    if (property.kind === "eventually")
      throw new UsageError(`${refusal} a stopped member may stay down. Leave out --from.`);
    if (property.kind === "recoveryTime" || property.kind === "comparison")
      throw new UsageError(
        `${refusal} a mix of versions has no probability. Compare the variants instead: quorate check OLD NEW.`,
      );
  }
}
