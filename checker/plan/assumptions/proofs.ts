/**
 * Words the assumptions of the two proofs that go beyond any one scenario. The texts restate the premises
 * in checker/methods/proofs, and must change when those do.
 */

import { compact } from "es-toolkit";

import type { AnyNetworkScope } from "#checker/methods/scopes.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { lateApplication } from "#checker/plan/allowed-events.ts";
import {
  describeClocks,
  describeNetwork,
  summarizeSize,
  summarizeTiming,
  anyNetwork,
  describeFreeTimers,
  nameTimeouts,
  fairVotes,
  type ScopeDescription,
} from "./model.ts";

/** The proof that a leader becomes stable from any state, once faults stop. */
export function describeAnyState(setup: ModelSetup): ScopeDescription {
  return {
    brief: [
      summarizeSize(setup.scenario.members),
      ...summarizeTiming(setup),
      fairVotes,
      "the membership does not change",
    ],
    scenario: "any state that satisfies Raft's invariants",
    network: describeNetwork(setup),
    clocks: describeClocks(setup),
    bounds: ["2 × delay + 2 × skew < election timeout"],
    faults: [
      "any faults, if they stop and leave a majority running and fully connected, and the others down or wholly cut off",
    ],
    excludedFaults: [
      "membership changes",
      "lost disks",
      "links that stay broken",
      "reordering",
      lateApplication,
    ],
  };
}

/** The proof that safety holds on any network, as long as the logs are short. */
export function describeAnyNetwork(setup: ModelSetup, scope: AnyNetworkScope): ScopeDescription {
  const { maxEntries } = scope;
  const timeouts = nameTimeouts(setup, scope);
  return {
    brief: compact([
      summarizeSize(setup.scenario.members),
      timeouts && `the module runs with ${timeouts}`,
      "there is no membership change, snapshot, transfer or read",
    ]),
    scenario: "bootstrap: empty logs",
    network: anyNetwork,
    clocks: describeFreeTimers(setup, scope),
    bounds: [
      `${maxEntries} ${maxEntries === 1 ? "entry" : "entries"} per log (--max-entries)`,
      "any number of terms",
    ],
    faults: ["any number of crashes, restarts, pauses and partitions; client writes"],
    excludedFaults: [
      "membership changes (--scenario replace-member)",
      "snapshots (--scenario rejoin-far-behind)",
      "leader transfers (--transfers 1)",
      "reads (--property LinearizableReads)",
      lateApplication,
    ],
  };
}
