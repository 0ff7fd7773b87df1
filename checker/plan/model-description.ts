/**
 * Words the parts of a model: its rules, network, clocks, bounds and faults. assumptions.ts picks those
 * that apply to a task. A `describe…` function gives the full wording of `--verbose`, and a `summarize…`
 * function the clauses of which the usual screen makes its sentences.
 */

import { compact, partition } from "es-toolkit";

import { guaranteesOf } from "#model/cluster/guarantees.ts";
import {
  hasUnappliedEntries,
  listScenarioMembers,
  scenarioHasLateApplication,
  scenarioHasMembershipChanges,
  type Scenario,
} from "#model/cluster/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { formatNetworkLink, nameMembers } from "#traces/format/member-names.ts";
import { listOverrides } from "#traces/render/configuration.ts";
import { formatChange } from "#traces/render/values.ts";
import { formatCountWithNoun, formatDuration } from "#traces/util/format.ts";
import { hasTargetedFaults, lateApplication, listAllowedEvents } from "./allowed-events.ts";
import { listInitialMembers } from "./options/unusable-budgets.ts";

const withNames = (scenario: Scenario) => nameMembers(scenario, listScenarioMembers(scenario));

// Members and rules

export const summarizeSize = (members: number | string): string =>
  `the cluster has ${members} members`;

export const summarizeMembers = (scenario: Scenario): string[] => [
  summarizeSize(scenario.members),
  ...listOverrides(withNames(scenario)),
];

const retryDescriptions = {
  newId: "a retried read gets a new ID, as in etcd 3.4.42, 3.5.28, 3.6.9 and later",
  sameId: "a retried read keeps its ID",
  none: "reads are not retried",
};

export function describeRules({ variant, scenario }: ModelSetup): string {
  const { checkQuorum, preVote } = variant.rules;
  const parts = [`CheckQuorum ${checkQuorum ? "on" : "off"}, PreVote ${preVote ? "on" : "off"}`];
  if ((scenario.budgets.reads ?? 0) > 0)
    parts.push(retryDescriptions[variant.rules.repeatedRead ?? "newId"]);
  return [...parts, ...listOverrides(withNames(scenario))].join("; ");
}

// Network and clocks

/** Returns clauses such as "messages are instant" and "the election timeout is 1.5 s (5 ticks)". */
export function summarizeTiming({ scenario, searchConfig: { network } }: ModelSetup): string[] {
  const { delay, order, skew, timers } = network;
  const hasClocks = timers !== "free";

  const items = [
    summarizeDelay(delay),
    hasClocks ? summarizeTimeout(scenario) : "a timer may expire at any time",
  ];
  if (order === "any") items.push("messages arrive in any order");
  if (hasClocks && skew !== 1) items.push(summarizeSkew(skew));
  return items;
}

function summarizeDelay(delay: number | "sync" | "async"): string {
  if (delay === "sync") return "messages are instant";
  if (delay === "async") return "messages may take any time";
  if (delay === 0) return "messages arrive before the receiver's next tick";
  return `messages arrive up to ${formatCountWithNoun(delay, "heartbeat")} late`;
}

function summarizeSkew(skew: number | "async"): string {
  if (skew === "async") return "clocks may drift without limit";
  return `clocks differ by at most ${formatCountWithNoun(skew, "tick")}`;
}

export const summarizeTimeout = ({ electionTick, tickMs }: Scenario): string =>
  `the election timeout is ${(electionTick * tickMs) / 1000} s (${electionTick} ticks)`;

export function describeNetwork({ searchConfig: { network } }: ModelSetup): string {
  const order = network.order === "fifo" ? "FIFO" : "any order";
  switch (network.delay) {
    case "sync":
      return `synchronous (messages arrive before any member's next tick), ${order}`;
    case "async":
      return `asynchronous (message delay is unbounded), ${order}`;
    case 0:
      return `bounded delay 0 (messages arrive before the receiver's next tick), ${order}`;
    default:
      return `bounded delay (the receiver ticks at most ${formatCountWithNoun(network.delay, "time")} before a message arrives), ${order}`;
  }
}

export function describeClocks({
  variant,
  scenario,
  searchConfig: { network },
}: ModelSetup): string {
  const { tickMs, electionTick } = scenario;
  if (network.timers === "free" && !guaranteesOf(variant.rules).readsOnlyExpiries)
    return `not modeled; in each step, the timers may have any value, with a base election timeout of ${electionTick} ticks`;
  if (network.timers === "free") return "not modeled; a timer may expire at any time";
  const skew =
    network.skew === "async"
      ? "unbounded skew"
      : `skew up to ${formatCountWithNoun(network.skew, "tick")}`;
  const timeout = `${formatDuration(tickMs * electionTick)} (${electionTick} ticks)`;
  return `tick ${tickMs} ms, base election timeout ${timeout}, ${skew}`;
}

// Bounds and faults

/** The usual screen omits these: a search that fills a channel says so in an unknown verdict. */
export function listMinorBounds({ searchConfig: { bounds, network } }: ModelSetup): string[] {
  const list = [`${formatCountWithNoun(bounds.capacity, "message")} per channel`];
  if (network.timers !== "free" && bounds.maxCampaigns === null)
    list.push("any number of election rounds");
  return list;
}

export function listBounds({ scenario, searchConfig: { bounds, network } }: ModelSetup): string[] {
  const list: string[] = [];
  const { expiries = 0, heartbeats = 0, soloCampaigns } = scenario.budgets;
  if (bounds.maxCampaigns !== null)
    list.push(formatCountWithNoun(bounds.maxCampaigns, "election round"));
  if (network.timers === "free")
    list.push(
      formatCountWithNoun(expiries, "election timeout"),
      formatCountWithNoun(heartbeats, "periodic heartbeat"),
    );
  if (soloCampaigns === 0) list.push("no campaigns by partitioned members");
  if (scenario.oneEntryPerAppend) list.push("one entry per append");
  if (scenario.maxInflight !== undefined)
    list.push(`${formatCountWithNoun(scenario.maxInflight, "append")} in flight`);
  return list;
}

/** Lists the faults and client requests that may occur. */
export function listFaults(setup: ModelSetup): string[] {
  const { scenario } = setup;
  return [
    ...listEventCounts(setup),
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
    ...listEventCounts(setup).map(allow),
    ...listFaultLocations(scenario),
    ...listMembershipEvents(setup),
    ...listLateApplication(scenario).map(allow),
  ];
}

/** Returns items such as "up to 1 crash, 2 restarts" and "any number of partitions". */
function listEventCounts(setup: ModelSetup): string[] {
  const [endless, limited] = partition(listAllowedEvents(setup), ({ count }) => count === Infinity);
  const counts = limited.map(
    ({ count, nouns: [one, many] }) => `${count} ${count === 1 ? one : many}`,
  );
  const unlimited = endless.map(({ nouns: [, many] }) => many);

  const items: string[] = [];
  if (counts.length > 0) items.push(`up to ${counts.join(", ")}`);
  if (unlimited.length > 0) items.push(`any number of ${unlimited.join(", ")}`);
  return items;
}

function listFaultLocations(scenario: Scenario): string[] {
  const { targets, broken = [], flappingLinks = [], pauseTicks } = withNames(scenario);
  const items: string[] = [];
  if (hasTargetedFaults(scenario))
    items.push(`members that may fail: ${compact(targets).join(", ") || "none"}`);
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

function listLateApplication(scenario: Scenario): string[] {
  if (!scenarioHasLateApplication(scenario)) return [];

  // Unless the scenario says that all members apply late, those do that begin with unapplied entries.
  const late = listScenarioMembers(scenario)
    .filter((_, i) => scenario.appliesLate ?? hasUnappliedEntries(scenario.cluster![i]!))
    .map(({ name }) => name);
  return [`${lateApplication} at ${late.join(", ")}, for any finite time`];
}
