/**
 * Plans the parts of `check NEW --from OLD` that concern the new variant alone. The searches of
 * mixed-version clusters are in rollout-suite.ts.
 *
 * After a rolling upgrade, the cluster runs only the new variant, so the plan begins with the
 * default check of that variant. Its tasks are _adopted_ into the upgrade's plan, where they count
 * only if they do not pass: their "holds" says nothing about a mixed-version cluster. A module's
 * code for old peers never runs in them, so its coverage is measured over both parts together.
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

/** Returns the same request for the new variant alone. */
export const toRequestForNewVariant = (request: CheckRequest): CheckRequest => ({
  ...request,
  variant: request.variant.rollout!.to,
});

/**
 * Maps the role of a task in the new variant's check to its role in the upgrade's. Tasks with other
 * roles only give advice, and are dropped.
 */
const adoptedRoles: Partial<Record<TaskRole, TaskRole>> = {
  required: "prerequisite",
  attempt: "refuter",
  shortcut: "shortcut",
};

/**
 * Converts a task of the new variant's check into one of the upgrade's. Returns none if it only
 * gives advice.
 */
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
 * Searches the rejoin of a member in the cluster that the upgrade leaves behind, whose durable
 * custom state may differ from that of a fresh cluster. There is no search if it is the state that
 * `init` describes, which the default check of the new variant covers.
 */
export const rejoinAfterRollout: SearchLister = (request) => {
  const { to } = request.variant.rollout!;
  if (!findModule(to.rules)?.durable?.length) return [];
  const [chain] = leaderLast(request);
  // Ignore an exception from the module here. The other searches will report it with the details.
  const [, own] = attempt(() => findLeftovers(chain!.setup, to));
  if (!own) return [];

  const fields = formatList(
    Object.entries(own).map(([name, value]) => `own.${name} = ${JSON.stringify(value)}`),
  );
  return shortRejoin(toRequestForNewVariant(request)).map(({ setup, ...search }) => {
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
export function toRowOfNew({ request, results, advisoryResults }: Row): Row {
  const passed = advisoryResults.filter(({ verdict }) => verdict !== "vacuous");
  return {
    request: toRequestForNewVariant(request),
    results: [...results, ...passed],
    advisoryResults: [],
  };
}

/**
 * Rejects what a rolling upgrade cannot check: an option that selects one scenario, or a property
 * that has no meaning in a mixed-version cluster.
 */
export function rejectInRollout({ variant, options, named, customProperties }: CheckRequest): void {
  // In a single scenario, members could be upgraded at any moment, which even a correct design need
  // not tolerate.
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
