/** Names the executions of a model, for the lines of progress and for the `scope` of a result. */

import { budgetDefinitions } from "#model/cluster/budgets.ts";
import type { Scenario } from "#model/cluster/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { toFlagName } from "#checker/check/options/flags.ts";

/**
 * Returns a short name, such as "rejoin, delay 1, crashes 1".
 *
 * @param original - The scenario before options were applied to it. The name lists the size and the
 *   faults that differ from it.
 * @param timing - Replaces the name of the network's delay.
 */
export function nameScope(setup: ModelSetup, original: Scenario, timing?: string): string {
  const { scenario, searchConfig } = setup;
  const { delay } = searchConfig.network;
  const { maxCampaigns } = searchConfig.bounds;

  const parts = [
    scenario.name,
    timing ?? (typeof delay === "number" ? `delay ${delay}` : delay),
    ...listUnusualNetworkSettings(setup),
    ...listScenarioChanges(scenario, original),
  ];
  if (maxCampaigns !== null) parts.push(formatCountWithNoun(maxCampaigns, "campaign"));
  return parts.join(", ");
}

function listUnusualNetworkSettings({ searchConfig }: ModelSetup): string[] {
  const { delay, order, loss, dup, skew, fairTimeouts } = searchConfig.network;
  const parts: string[] = [];
  if (fairTimeouts === false) parts.push("unfair timeouts");
  if (order === "any") parts.push("messages in any order");
  if (loss > 0) parts.push(`loss ${loss}`);
  if (dup > 0) parts.push(`dup ${dup}`);

  const usualSkew = delay === "async" ? "async" : 1;
  if (skew !== usualSkew)
    parts.push(skew === "async" ? "any clock skew" : `clocks differ by up to ${skew} heartbeats`);
  return parts;
}

function listScenarioChanges(scenario: Scenario, original: Scenario): string[] {
  const parts: string[] = [];
  if (scenario.members !== original.members) parts.push(`${scenario.members} members`);
  for (const { name } of budgetDefinitions) {
    const count = scenario.budgets[name];
    if (count !== original.budgets[name]) parts.push(`${toFlagName(name)} ${count}`);
  }
  if (!isJsonEqual(scenario.broken, original.broken)) parts.push("broken links");
  if (!isJsonEqual(scenario.flappingLinks, original.flappingLinks)) parts.push("flapping links");
  if (scenario.pauseTicks !== original.pauseTicks) parts.push("pauses");
  // Only --changes overrides the steps, and it gives them by name.
  if (!isJsonEqual(scenario.steps, original.steps))
    parts.push(scenario.steps!.filter((step) => typeof step === "string").join("-"));
  return parts;
}
