/** Gives each option of schema.ts its flag and its help. */

import { budgetDefinitions, type BudgetNameWith } from "#model/cluster/budgets.ts";
import { memberReplacementStepNames } from "#model/cluster/config.ts";
import { reductionSwitchNames } from "#model/reductions/registry.ts";
import type { ModelOptions, SearchLimitOptions } from "./schema.ts";

const initialState = {
  scenario: 'a name from "quorate list scenarios" or a .json file; default: rejoin',
  set: "change the initial state or a setting, as in mn-1.term=151 or mn-1.preVote=true",
  members: "cluster size, from 2 to 7",
  preVote: "PreVote on all members (for one member, use --set)",
  heartbeatInterval: "length of a tick, such as 100ms",
  electionTimeout: "election timeout, such as 1s",
  electionTick: "election timeout in ticks",
};

const network = {
  network:
    "sync (every message arrives before the next tick of any member) or async (unbounded delay); default: sync",
  delay: "bounded delay: the receiver may tick this many times before a message arrives",
  latency: "mean one-way latency of simulations, such as 0.5ms; default for RecoveryTime: 10ms",
  order: "delivery order on each link: fifo or any",
  loss: "number of messages that may be lost",
  dup: "number of messages that may be delivered twice",
  skew: "maximum clock difference between running members, in ticks (async for no limit)",
  fairTimeouts: "with --delay N, drop the assumption that split votes stop",
};

const faults = {
  ...(Object.fromEntries(
    budgetDefinitions.flatMap(({ name, help }) => (help ? [[name, help]] : [])),
  ) as Record<BudgetNameWith<"help">, string>),
  targets: "members that may fail, by name or number; default: all, unless the scenario names some",
  pauseTicks: "pause a member for this many ticks instead of isolating it",
  broken: "broken links: 1--2 (both directions) or '1->2' (one direction)",
  flapping: "links that break and heal repeatedly",
  changes: `steps that replace a member: ${memberReplacementStepNames.join(", ")}`,
};

const bounds = {
  capacity: "maximum number of messages in flight on each link",
  maxCampaigns: "maximum number of campaigns (election rounds) per execution",
  maxEntries:
    "maximum log length when checking safety on any network; default: 2, or 1 in a default check of 7 members",
  seed: "seed of the random search on any network, and of RecoveryTime; default: 1",
  effort: "take n times as many random steps; default: 1",
  quick: "run a quick check of a change: only its first searches, in a few seconds",
  noReduction: `reductions of the exact search to disable: ${reductionSwitchNames.join(", ")}; without term-normalization, --max-campaigns defaults to 4`,
};

const limits = {
  maxStates: "stop each search after this many states",
  maxSeconds:
    "stop after this time, such as 90s or 10m; default: 1 to 3 minutes, or none for a plain check of 3 members",
};

// An option without a flag is a compile error.
void ({ ...initialState, ...network, ...faults, ...bounds, ...limits } satisfies Record<
  keyof (ModelOptions & SearchLimitOptions),
  string
>);

/** The options of `quorate check` that affect its results, under the headings of its help. */
export const optionGroups = {
  "Initial state and timing:": initialState,
  "Network and clocks:": network,
  "Faults and client requests (maximum per execution):": faults,
  "Bounds and reductions:": bounds,
  "Search limits (undecided properties are reported as unknown):": limits,
};

/** Converts a name such as `readRetries` to `read-retries`. */
export const toFlagName = (name: string): string =>
  name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

/** Returns the command-line arguments that are equivalent to an options object. */
export const toCliArguments = (options: object): readonly string[] =>
  Object.entries(options).flatMap(([name, value]): readonly string[] => {
    const flag = name === "delay" && typeof value === "string" ? "network" : toFlagName(name);
    if (value === undefined || (value === true && name === "fairTimeouts")) return [];
    if (value === false && name === "quick") return [];
    return typeof value === "boolean"
      ? [value ? `--${flag}` : `--no-${flag}`]
      : [`--${flag}`, String(value)];
  });
