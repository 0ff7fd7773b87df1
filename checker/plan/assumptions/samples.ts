/**
 * Words the assumptions of the random searches, which are also called samples. A sample can find a
 * violation but cannot rule one out, so these texts only say where it has looked.
 */

import { compact, uniq } from "es-toolkit";

import type { SampleScope } from "#checker/methods/scopes.ts";
import type { BudgetName } from "#model/cluster/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { lateApplication } from "#checker/plan/allowed-events.ts";
import {
  describeClocks,
  describeNetwork,
  summarizeSize,
  summarizeTiming,
  anyNetwork,
  describeFreeTimers,
  nameTimeouts,
  finalWrite,
  type ScopeDescription,
} from "./model.ts";

/** The steps that a sample never takes, because etcd's own rules then fail (see sampling/known-bugs.ts). */
const knownBugs = [
  "duplicated read requests, reads at a removed leader that leaves a single voter",
  "joint consensus with only one voter",
  "up to etcd 3.4, a transfer to a member with an unapplied membership change",
];

export function describeRandomSearch(setup: ModelSetup, scope: SampleScope): ScopeDescription {
  if (scope.stopsFaults) return describeRecoverySample(setup, scope);
  if (scope.isTimed) return describeTimedSample(setup, scope);
  return describeSample(setup, scope);
}

/** The usual sample, in which messages and timers are arbitrary, and faults never stop. */
function describeSample(setup: ModelSetup, scope: SampleScope): ScopeDescription {
  const { sizes, excluded = [] } = scope;
  const members = `${uniq([Math.min(...sizes), Math.max(...sizes)]).join(" to ")} members`;
  return {
    brief: [`the cluster has ${members}`, "no step triggers a known bug of etcd"],
    scenario: `${members} with short or long logs; a removed member keeps running`,
    network: anyNetwork,
    clocks: describeFreeTimers(setup, scope),
    bounds: ["a random sample, which can only find violations"],
    faults: listSampledFaults(excluded),
    excludedFaults: knownBugs,
  };
}

function listSampledFaults(zeroBudgets: readonly BudgetName[]): string[] {
  const allows = (name: BudgetName): boolean => !zeroBudgets.includes(name);
  const events = compact([
    "network faults",
    allows("crashes") && allows("restarts") && "restarts",
    allows("transfers") && "leader transfers",
    allows("reads") && "reads",
    allows("compactions") && "compaction, snapshots",
    allows("reconfigurations") && "learners and membership changes",
  ]);
  return compact([events.join(", "), allows("reconfigurations") && lateApplication]);
}

/** This sample stops its faults at some point, and tests whether the cluster then recovers. */
function describeRecoverySample(setup: ModelSetup, scope: SampleScope): ScopeDescription {
  return {
    ...describeSample(setup, scope),
    network: "asynchronous until faults stop, and then synchronous",
    excludedFaults: [
      "links that stay broken",
      "a leader that keeps running after its own removal",
      ...knownBugs,
    ],
  };
}

/** This sample respects the bounds on skew and delay that a module with a lease declares in `timing`. */
function describeTimedSample(setup: ModelSetup, scope: SampleScope): ScopeDescription {
  const { skew, delay } = setup.searchConfig.network;
  const clocks = `clocks differ by at most ${formatCountWithNoun(Number(skew), "tick")}`;
  const arrival = describeArrival(delay);
  return {
    ...describeSample(setup, scope),
    brief: [
      `only reads and the module's invariants assume that ${clocks}, and that messages arrive ${arrival}, or never`,
    ],
    network: `${describeNetwork(setup)}, with any loss and duplication`,
    clocks: `${clocks}; the module runs with ${nameTimeouts(setup, scope)}`,
  };
}

function describeArrival(delay: number | "sync" | "async"): string {
  if (delay === "async") return "at any time";
  if (delay === "sync" || delay === 0) return "before the receiver's next tick";
  return `within ${formatCountWithNoun(delay, "tick")}`;
}

/** This sample draws initial states ("starts") at random, and searches all executions from each. */
export function describeStarts(setup: ModelSetup): ScopeDescription {
  const majority = setup.variant.rules.preVote
    ? "a majority is able to elect a leader"
    : "a majority is able to elect a leader, and knows which changes are committed";
  return {
    brief: [summarizeSize("2 to 5"), ...summarizeTiming(setup), majority],
    scenario:
      "2 to 5 voters and learners, of which some are down, lag, miss a membership change, or have conflicting or compacted logs; " +
      "a majority runs, with a member that can be elected; without PreVote, a voter that has a committed change knows that it is committed",
    network: describeNetwork(setup),
    clocks: describeClocks(setup),
    bounds: ["a random sample of starts, with all executions from each", finalWrite],
    faults: [],
    excludedFaults: ["any fault after the start"],
  };
}
