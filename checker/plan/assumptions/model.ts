/**
 * Words the settings of a model: its rules, network, clocks and bounds. Most settings have two wordings:
 *
 *     summarize…  for the usual screen   "messages are instant"
 *     describe…   for --verbose          "synchronous (messages arrive before any member's next tick), FIFO"
 */

import { isEqual, pickBy, uniq } from "es-toolkit";

import type { Sampling } from "#checker/methods/scopes.ts";
import type { CheckAssumptions } from "#checker/reports/check-schema.ts";
import { guaranteesOf } from "#model/cluster/guarantees.ts";
import { listScenarioMembers, type Scenario } from "#model/cluster/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { MemberRuleOverrides } from "#model/raft/rules.ts";
import { nameMembers } from "#traces/format/member-names.ts";
import { listOverrides, listSettings } from "#traces/render/configuration.ts";
import { formatCountWithNoun, formatDuration, formatList } from "#traces/util/format.ts";

/** The assumptions that depend on the kind of a task's scope. */
export type ScopeDescription = Pick<
  CheckAssumptions,
  "brief" | "scenario" | "network" | "clocks" | "bounds" | "faults" | "excludedFaults"
>;

export const finalWrite = "1 final write for EventuallyCommitted";
export const fairVotes = "randomized timeouts eventually stop colliding";
export const anyTimers = "any timer may expire at any time";
export const anyNetwork = "asynchronous: any delay, loss, duplication and reordering";

// Members and rules

/** Replaces the IDs of members in a scenario by their names. */
export const withNames = (scenario: Scenario) =>
  nameMembers(scenario, listScenarioMembers(scenario));

export const summarizeSize = (members: number | string): string =>
  `the cluster has ${members} members`;

export const summarizeMembers = (scenario: Scenario): string[] => [
  summarizeSize(scenario.members),
  ...summarizeOverrides(scenario),
];

/** `--set checkQuorum=false` gives each member the same override, which needs saying only once. */
function summarizeOverrides(scenario: Scenario): string[] {
  const named = withNames(scenario);
  const overrides = Object.values(named.memberOverrides ?? {});
  const [first = {}] = overrides;
  const isUniform =
    overrides.length === scenario.members && overrides.every((each) => isEqual(each, first));
  return isUniform ? [`every member has ${listSettings(first).join(", ")}`] : listOverrides(named);
}

/** Returns the overrides that every member has, and that therefore replace the variant's rules. */
function findSharedOverrides({ members, memberOverrides = {} }: Scenario): MemberRuleOverrides {
  const overrides = Object.values(memberOverrides);
  if (overrides.length < members) return {};
  return pickBy(overrides[0]!, (value, name) => overrides.every((each) => each[name] === value));
}

const retryDescriptions = {
  newId: "a retried read gets a new ID, as in etcd 3.4.42, 3.5.28, 3.6.9 and later",
  sameId: "a retried read keeps its ID",
  none: "reads are not retried",
};

export function describeRules({ variant, scenario }: ModelSetup): string {
  const rules = { ...variant.rules, ...findSharedOverrides(scenario) };
  const { checkQuorum, preVote } = rules;
  const parts = [`CheckQuorum ${checkQuorum ? "on" : "off"}, PreVote ${preVote ? "on" : "off"}`];
  if ((scenario.budgets.reads ?? 0) > 0)
    parts.push(retryDescriptions[rules.repeatedRead ?? "newId"]);
  return [...parts, ...summarizeOverrides(scenario)].join("; ");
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
  // A skew of 1 is the default: the clocks run at the same rate, but need not tick together.
  if (hasClocks && skew !== 1) items.push(summarizeSkew(skew));
  return items;
}

export function summarizeDelay(delay: number | "sync" | "async"): string {
  if (delay === "sync") return "messages are instant";
  if (delay === "async") return "messages may take any time";
  if (delay === 0) return "messages arrive before the receiver's next tick";
  return `messages arrive up to ${formatCountWithNoun(delay, "heartbeat")} late`;
}

function summarizeSkew(skew: number | "async"): string {
  if (skew === "async") return "clocks may drift without limit";
  return `clocks differ by at most ${formatCountWithNoun(skew, "tick")}`;
}

export function summarizeTimeout({
  electionTick,
  tickMs,
  memberOverrides = {},
}: Pick<Scenario, "electionTick" | "tickMs" | "memberOverrides">): string {
  const clause = `the election timeout is ${(electionTick * tickMs) / 1000} s (${electionTick} ticks)`;
  const hasException = Object.values(memberOverrides).some((own) => own.electionTick !== undefined);
  return hasException ? `${clause} unless a member has its own` : clause;
}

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
  if (network.timers === "free") {
    // A module may read a timer's value, and not only react when the timer expires.
    const readsTimerValues = !guaranteesOf(variant.rules).readsOnlyExpiries;
    if (!readsTimerValues) return "not modeled; a timer may expire at any time";
    return `not modeled; in each step, the timers may have any value, with a base election timeout of ${electionTick} ticks`;
  }

  const skew =
    network.skew === "async"
      ? "unbounded skew"
      : `skew up to ${formatCountWithNoun(network.skew, "tick")}`;
  const timeout = `${formatDuration(tickMs * electionTick)} (${electionTick} ticks)`;
  return `tick ${tickMs} ms, base election timeout ${timeout}, ${skew}`;
}

/** Describes the clocks of a proof or a random search, which do not count ticks. */
export function describeFreeTimers(setup: ModelSetup, scope: Sampling): string {
  const timeouts = nameTimeouts(setup, scope);
  return timeouts === null ? anyTimers : `${anyTimers}; the module runs with ${timeouts}`;
}

/** Names the election timeouts that were tried. Returns null if their length cannot affect the variant. */
export function nameTimeouts({ variant }: ModelSetup, { electionTicks }: Sampling): string | null {
  if (guaranteesOf(variant.rules).readsOnlyExpiries) return null;
  const ticks = uniq(electionTicks).map(String);
  return `${ticks.length === 1 ? "a timeout" : "timeouts"} of ${formatList(ticks)} ticks`;
}

// Bounds

/** Lists the bounds that only `--verbose` shows. If a channel does fill up, the verdict is unknown and says so. */
export function listMinorBounds({ searchConfig: { bounds, network } }: ModelSetup): string[] {
  const list = [`${formatCountWithNoun(bounds.capacity, "message")} per channel`];
  if (network.timers !== "free" && bounds.maxCampaigns === null)
    list.push("any number of election rounds");
  return list;
}

interface Bound {
  /** For the list in `--verbose`, as in "2 election rounds". */
  readonly item: string;
  /** For the usual screen, as in "at most 2 election rounds can occur". */
  readonly clause: string;
}

/** Lists the bounds that rule out executions. */
export function listBounds({ scenario, searchConfig: { bounds, network } }: ModelSetup): Bound[] {
  const { expiries = 0, heartbeats = 0, soloCampaigns } = scenario.budgets;
  const list: Bound[] = [];

  if (bounds.maxCampaigns !== null) list.push(limitEvents(bounds.maxCampaigns, "election round"));
  if (network.timers === "free")
    list.push(
      limitEvents(expiries, "election timeout"),
      limitEvents(heartbeats, "periodic heartbeat"),
    );
  if (soloCampaigns === 0)
    list.push({
      item: "no campaigns by partitioned members",
      clause: "a partitioned member does not campaign",
    });
  if (scenario.oneEntryPerAppend)
    list.push({ item: "one entry per append", clause: "a leader sends one entry per append" });
  if (scenario.maxInflight !== undefined) {
    const item = `${formatCountWithNoun(scenario.maxInflight, "append")} in flight`;
    list.push({ item, clause: `there can be at most ${item}` });
  }
  return list;
}

function limitEvents(count: number, noun: string): Bound {
  const item = formatCountWithNoun(count, noun);
  return { item, clause: count === 0 ? `there are no ${noun}s` : `at most ${item} can occur` };
}
