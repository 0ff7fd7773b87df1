/** Builds the entries of a report's `tasks`: the bounds of a task that ran, and whether it covered them. */

import { compact, uniq } from "es-toolkit";

import { explainBoundsHit, withinCampaignBound } from "#checker/core/exhaustive/incompleteness.ts";
import { resolveFinding } from "#checker/core/findings/best-finding.ts";
import { isViolated } from "#checker/core/findings/finding.ts";
import { pickPanic, type MethodRun } from "#checker/core/findings/method.ts";
import { type MethodSearch } from "#checker/core/findings/search-statistics.ts";
import { noPanicInvariant } from "#checker/core/properties/invariants.ts";
import type { PropertyResult, TaskSummary } from "#checker/reports/check-schema.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { Writable } from "#model/raft/update.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { listAllowedEvents } from "./allowed-events.ts";
import { describeAssumptions } from "./assumptions.ts";
import { isEverydayFault } from "./everyday-faults.ts";
import { identifyTask, type PlannedTask } from "./planned-task.ts";

export function summarizeTask(
  task: PlannedTask,
  runs: readonly MethodRun[],
  results: readonly PropertyResult[],
): TaskSummary {
  const { scope, setup } = task;
  const searches = listDecisiveSearches(task, runs);
  const complete =
    results.every(({ verdict }) => verdict !== "unknown") &&
    searches.length > 0 &&
    searches.every((search) => isCompleteSearch(search, task));

  const summary: Writable<TaskSummary> = {
    ...identifyTask(task),
    kind: isEverydayFault(task) ? "everydayFault" : scope.kind,
    label: task.label ?? compact([setup.scenario.name, task.without]).join(" without "),
    ...pickDefined(task, ["without"]),
    scenarioSettings: setup.scenario,
    network: setup.searchConfig.network,
    bounds: setup.searchConfig.bounds,
    assumptions: describeAssumptions(task),
    complete,
    notes: compact([
      complete && describeUnspentBudgets(setup, searches),
      ...(task.notes ?? []),
      describePanic(task, runs),
    ]),
  };
  if (scope.kind === "anyNetwork") summary.maxEntries = scope.maxEntries;
  if (setup.variant.base !== undefined) summary.base = setup.variant.base.name;
  return summary;
}

/** Lists the proofs and exhaustive searches on which the results rest. An earlier attempt does not count. */
function listDecisiveSearches(task: PlannedTask, runs: readonly MethodRun[]): MethodSearch[] {
  const decisive = task.properties.flatMap((property) => resolveFinding(property, runs)?.run ?? []);
  return uniq(decisive)
    .filter(({ kind }) => kind !== "sample")
    .flatMap(({ searches }) => searches);
}

function isCompleteSearch(search: MethodSearch, { properties }: PlannedTask): boolean {
  // A user's invariant is only checked within the bound on campaigns, so its search may reach that bound.
  const isBounded = properties.every(({ kind }) => kind === "user");
  const boundsHit = explainBoundsHit(isBounded ? withinCampaignBound(search) : search);
  return search.stopReason === null && !search.frontier && boundsHit.length === 0;
}

/** Names the faults and requests that the budgets allow, but that no execution of complete searches has. */
function describeUnspentBudgets(
  setup: ModelSetup,
  searches: readonly MethodSearch[],
): string | null {
  const actionCounts = compact(searches.map(({ actions }) => actions));
  if (actionCounts.length === 0) return null;

  const unspent = listAllowedEvents(setup)
    .filter(({ isNotedIfUnspent }) => isNotedIfUnspent)
    .filter(({ action }) => actionCounts.every((counts) => counts[action!] === 0))
    .map(({ nouns: [, plural] }) => plural);
  if (unspent.length === 0) return null;
  return `The bounds allow the following events, but they do not occur in any execution: ${unspent.join(", ")}.`;
}

/** Mentions a panic that no result reports. Any property but NoPanic can hold in spite of one. */
function describePanic({ scopeName }: PlannedTask, runs: readonly MethodRun[]): string | null {
  const { panic } = pickPanic(runs.flatMap(({ searches }) => searches));
  const violations = runs.flatMap(({ findings }) => findings.filter(isViolated));
  if (panic === undefined || violations.some(({ property }) => property === noPanicInvariant))
    return null;
  return `The search (${scopeName}) saw a member panic, which violates NoPanic: "${panic}".`;
}
