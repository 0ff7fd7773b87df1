/**
 * Words the faults, client requests and membership changes that a scenario allows. For example:
 *
 *     ["up to 1 crash, 1 restart", "members that may fail: mn-1"]
 */

import { compact, partition } from "es-toolkit";

import {
  hasUnappliedEntries,
  listScenarioMembers,
  scenarioHasLateApplication,
  scenarioHasMembershipChanges,
  type Scenario,
} from "#model/cluster/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { formatNetworkLink } from "#traces/format/member-names.ts";
import { formatChange } from "#traces/render/values.ts";
import { formatCountWithNoun, formatList } from "#traces/util/format.ts";
import {
  hasTargetedFaults,
  lateApplication,
  listAllowedEvents,
} from "#checker/plan/allowed-events.ts";
import { listInitialMembers } from "#checker/check/options/unusable-budgets.ts";
import { withNames } from "./model.ts";

/** Lists the faults and client requests that may occur. */
export function listFaults(setup: ModelSetup): string[] {
  const { scenario } = setup;
  return [
    ...listEventCounts(setup, (events) => events.join(", ")),
    ...listFaultLocations(scenario),
    ...listMembershipEvents(setup),
    ...listLateApplication(scenario),
  ];
}

/** Returns the items of {@link listFaults} as clauses. */
export function summarizeFaults(setup: ModelSetup): string[] {
  const { scenario } = setup;
  const allow = (events: string) => `there can be ${events}`;
  return [
    ...listEventCounts(setup, formatList).map(allow),
    ...listFaultLocations(scenario),
    ...listMembershipEvents(setup),
    ...listLateApplication(scenario).map(allow),
  ];
}

/** Returns items such as "up to 1 crash, 2 restarts" and "any number of partitions". */
function listEventCounts(setup: ModelSetup, join: (events: string[]) => string): string[] {
  const [endless, limited] = partition(listAllowedEvents(setup), ({ count }) => count === Infinity);
  const counts = limited.map(
    ({ count, nouns: [one, many] }) => `${count} ${count === 1 ? one : many}`,
  );
  const unlimited = endless.map(({ nouns: [, many] }) => many);

  const items: string[] = [];
  if (counts.length > 0) items.push(`up to ${join(counts)}`);
  if (unlimited.length > 0) items.push(`any number of ${join(unlimited)}`);
  return items;
}

function listFaultLocations(scenario: Scenario): string[] {
  const { targets, broken = [], flappingLinks = [], pauseTicks } = withNames(scenario);
  const items: string[] = [];
  if (hasTargetedFaults(scenario))
    items.push(`members that may fail: ${compact(targets).join(", ") || "none"}`);
  if (scenario.sparesLeaders) items.push("no fault strikes a connected leader or candidate");
  if (pauseTicks !== undefined)
    items.push(
      `members are paused for ${formatCountWithNoun(pauseTicks, "tick")} instead of partitioned`,
    );
  if (broken.length > 0) items.push(`broken links: ${broken.map(formatNetworkLink).join(", ")}`);
  if (flappingLinks.length > 0)
    items.push(`flapping links: ${flappingLinks.map(formatNetworkLink).join(", ")}`);
  return items;
}

function listMembershipEvents(setup: ModelSetup): string[] {
  const { scenario } = setup;
  const items: string[] = [];

  const { steps } = withNames(scenario);
  const changes = steps?.map((step) => (typeof step === "string" ? step : formatChange(step)));
  if (changes !== undefined) items.push(`membership changes: ${changes.join(", ")}`);
  if (!scenarioHasMembershipChanges(scenario)) return items;

  const members = listScenarioMembers(scenario);
  for (const { isNew, node } of listInitialMembers(setup)) {
    if (isNew) items.push(`${members[node.id - 1]!.name} may start once`);
  }
  const keepsRunning = scenario.removedMembers === "keep-running";
  items.push(`a removed member ${keepsRunning ? "keeps running" : "stops"}`);
  return items;
}

/** Names the members that may apply a committed entry only after a delay. */
function listLateApplication(scenario: Scenario): string[] {
  if (!scenarioHasLateApplication(scenario)) return [];

  // `appliesLate` covers all members. Without it, a member is late if it begins with unapplied entries.
  const late = listScenarioMembers(scenario)
    .filter((_, i) => scenario.appliesLate ?? hasUnappliedEntries(scenario.cluster![i]!))
    .map(({ name }) => name);
  return [`${lateApplication} at ${late.join(", ")}, for any finite time`];
}
