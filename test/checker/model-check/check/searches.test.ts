/** Tests the name, the initial state and the skip reasons of each search. Nothing is searched. */

import { compact } from "es-toolkit";
import { expect, test } from "vitest";

import type { ScenarioFile } from "#checker/api.ts";
import { listMemberStates } from "#checker/model-check/check/suite/allowed-clusters.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import {
  memberDown,
  splitVotes,
  tiedVotes,
} from "#checker/model-check/check/suite/faults/elections.ts";
import {
  leaderHearsMinority,
  followerDisrupts,
  followerReturns,
} from "#checker/model-check/check/suite/faults/links.ts";
import { jointRemoval } from "#checker/model-check/check/suite/faults/membership.ts";
import {
  transferAfterWrite,
  transferAroundWrite,
} from "#checker/model-check/check/suite/faults/transfers.ts";
import { createCheckRequest } from "#checker/model-check/check/check-request.ts";
import * as searches from "#checker/model-check/check/suite/searches.ts";
import { findSkipReason } from "#checker/model-check/check/skip-reasons.ts";
import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import { toVariant } from "#checker/library/arguments.ts";
import { loadProperties } from "#checker/model-check/options/property-files.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { defineChange, defineModule } from "#test/checker/model-check/check/support.ts";
import { specify } from "#test/support/specify.ts";

type Case = [searches.SearchLister, CheckRequestOptions?, RaftVariant?];

const change = toVariant(defineChange("etcd-3.6+joint"));
const list = ([lister, options, variant = change]: Case) =>
  lister(createCheckRequest(variant, options));
const findFirst = (given: Case) => list(given)[0]!;

const sample = { steps: 1, stream: 1 };
const inFile = (fields: Partial<ScenarioFile>): CheckRequestOptions => ({
  scenario: { format: "quorate-scenario", version: 2, ...fields },
});

const lease = toVariant(defineModule({ timing: { skew: 2, delay: 1 } }));
const skewOnly = toVariant(defineModule({ timing: { skew: 1 } }));
const withoutStarts = toVariant(defineModule({ allowsStart: () => false }));
const firstNeverLeads = toVariant(
  defineModule({
    extends: "etcd-3.6+joint",
    allowsStart: (nodes) => nodes.every(({ lead }) => lead !== 1),
  }),
);

test.for<[string, ...Case]>([
  ["scenario: in the scenario rejoin", searches.scenarioWithinTiming("rejoin")],
  [
    "scenario: in the scenario partition",
    searches.scenarioWithinTiming("reads"),
    { scenario: "partition" },
  ],
  ["scenario: in the scenario bootstrap", searches.scenarioForProgress, { scenario: "bootstrap" }],
  ["simulation: in a simulation of rejoin", searches.simulation(1)],
  ["base: in the scenario rejoin", searches.repeatForBase(searches.scenario)],
  ["otherScenario: in the scenario reads", searches.scenarioWithinTiming("reads")],
  ["otherScenario: in the scenario partition", searches.builtIn("partition")],
  ["scenario: in the scenario rejoin-2-behind", searches.shortRejoin],
  ["anyState: from any state", searches.anyState],
  ["anyNetwork: on any network", searches.anyNetwork()],
  ["randomFaults: under random faults", searches.randomFaults(sample)],
  ["randomFaults: under random faults within its timing", searches.timedFaults(sample), {}, lease],
  ["randomFaults: after random faults", searches.faultsThenRecovery(sample)],
  ["randomStarts: from generated initial states", searches.generatedStarts("first")],
  ["baseComparison: against its base", searches.againstBase],
  ["everydayFault: if mn-0 stays down", memberDown],
  ["everydayFault: if mn-0 and sn-4 stay down", memberDown, { members: 5 }],
  ["everydayFault: if sn-2 stays down and messages are late", splitVotes],
  ["everydayFault: if a joint change removes sn-2, which is down", jointRemoval],
  ["everydayFault: if the follower mn-1 drops out and returns", followerDisrupts],
])("a search is shown as %s", ([expected, ...given]) => {
  const { kind, aside, where } = findFirst(given).name;
  expect(`${aside ?? kind}: ${where}`).toBe(expected);
});

function describeStart(given: Case): string {
  const members = findFirst(given).setup.scenario.cluster!.map(
    ({ condition, role, lead, log, commit }) => {
      if (condition === "down") return "down";
      const hasWrite = log.some(({ last }) => last > commit);
      return compact([
        role === "leader" ? role : `under ${lead || "none"}`,
        hasWrite && "with a write",
      ]).join(" ");
    },
  );
  return members.join(", ");
}

specify("the members at the start of an everyday fault", describeStart, {
  "down, under 1, under 1": { "the leader has crashed": [memberDown] },
  "down, under none, under none": {
    "the target cannot have led": [memberDown, {}, firstNeverLeads],
  },
  "down, under 1, under 1, under 1, down": {
    "only a majority runs": [memberDown, { members: 5 }],
  },
  "under 3, under 3, down": { "votes may split": [splitVotes] },
  "under none, under none": { "votes may tie": [tiedVotes] },
  "leader, under 1, down": { "a member is removed": [jointRemoval] },
  "under 2, leader, down": {
    "the first cannot lead the removal": [jointRemoval, {}, firstNeverLeads],
  },
  "under 3, under 3, leader, under 3": {
    "the target of a partition never leads": [followerReturns, { members: 4 }, firstNeverLeads],
  },
  "leader, under 1": { "a write is yet to come": [transferAroundWrite] },
  "leader with a write, under 1, under 1": {
    "a transfer follows a write": [transferAfterWrite],
    "a leader of three is deaf": [leaderHearsMinority, { members: 3 }],
    "a module rules out a deaf leader of four": [
      leaderHearsMinority,
      {},
      toVariant(defineModule({ allowsStart: (nodes) => nodes.length === 3 })),
    ],
  },
  "leader with a write, under 1 with a write, under 1, down": {
    "a leader of four is deaf": [leaderHearsMinority],
  },
  "leader with a write, under 1 with a write, under 1 with a write, under 1, down, down": {
    "a leader of six is deaf": [leaderHearsMinority, { members: 6 }],
  },
});

test.for<[string, object, ...Case]>([
  [
    "a large cluster has as many outages",
    Array(3).fill({ scope: { isLarge: true } }),
    memberDown,
    { members: 4 },
  ],
  [
    "a large cluster has as many removals",
    Array(3).fill({ scope: { isLarge: true } }),
    jointRemoval,
    { members: 4 },
  ],
  [
    "only members of the cluster are targets",
    [{ name: { id: "split-votes/mn-0" } }, { name: { id: "split-votes/mn-1" } }],
    splitVotes,
    { members: 2 },
  ],
  [
    "the built-in partition serves for its own target",
    ["partition", "partition-under-mn-1", "partition-under-mn-0"].map((name) => ({
      setup: { scenario: { name } },
    })),
    followerReturns,
  ],
])("%s", ([, expected, ...given]) => {
  expect(list(given)).toMatchObject(expected);
});

test.for<[string, object, ...Case]>([
  [
    "all have voted for the leader",
    { cluster: Array(3).fill({ term: 1, vote: 1, commit: 1 }) },
    jointRemoval,
  ],
  [
    "a disruptive follower is only partitioned",
    { electionTick: 3, budgets: { partitions: 1, crashes: 0, restarts: 0 } },
    followerDisrupts,
  ],
  [
    "a fault without a scenario applies to rejoin",
    { start: "rejoin" },
    searches.scenarioWithinTiming("reads"),
    { crashes: 1 },
  ],
  [
    "progress outlasts the skew",
    { electionTick: 7 },
    searches.scenarioForProgress,
    { scenario: "bootstrap", delay: 1, skew: 2 },
  ],
  [
    "zero message delay need only a round trip",
    { electionTick: 3 },
    searches.scenarioForProgress,
    { scenario: "bootstrap", members: 5 },
  ],
  [
    "no timeout outlasts any delay",
    { electionTick: 2 },
    searches.scenarioForProgress,
    { scenario: "bootstrap", delay: "async", skew: 1 },
  ],
  [
    "no timeout outlasts any skew",
    { electionTick: 2 },
    searches.scenarioForProgress,
    { scenario: "bootstrap", skew: "async" },
  ],
  [
    "one member's timeout counts as a choice",
    { electionTick: 2 },
    searches.scenarioForProgress,
    { scenario: "bootstrap", set: ["mn-0.election-tick=4", "mn-1.checkQuorum=false"] },
  ],
  [
    "the shortest timeout comes with the heartbeat of rejoin",
    { electionTick: 3, tickMs: 300 },
    searches.builtIn("bootstrap"),
    { electionTick: 3 },
  ],
  ["cases are run with etcd's timers", { electionTick: 10, tickMs: 100 }, searches.againstBase],
])("in the scenario of a search, %s", ([, expected, ...given]) => {
  expect(findFirst(given).setup.scenario).toMatchObject(expected);
});

test.for<[string, object, ...Case]>([
  [
    "keeps a module's timing",
    { skew: 2, delay: 1 },
    searches.scenarioWithinTiming("reads"),
    {},
    lease,
  ],
  [
    "has any delay unless that is declared",
    { skew: 1, delay: "async" },
    searches.scenarioWithinTiming("rejoin"),
    {},
    skewOnly,
  ],
  [
    "is the one that the user names",
    { skew: 2, delay: "sync" },
    searches.scenarioWithinTiming("reads"),
    { network: "sync" },
    lease,
  ],
  ["has the largest delay that is proved", { delay: 3 }, searches.anyState, { electionTick: 10 }],
  ["has no negative delay", { delay: 0 }, searches.anyState, { electionTick: 3, members: 5 }],
  [
    "is arbitrary under random faults",
    { delay: "async", order: "any" },
    searches.randomFaults(sample),
  ],
])("the network of a search %s", ([, expected, ...given]) => {
  expect(findFirst(given).setup.searchConfig.network).toMatchObject(expected);
});

const lastSeed = { seed: 2 ** 31 - 1 };

test.for<[string, object, ...Case]>([
  ["a stream's seed wraps around", { seed: 100_002 }, searches.randomFaults(sample), lastSeed],
  [
    "timeouts just exceed twice the skew",
    { electionTicks: [3, 4, 5, 5, 10] },
    searches.timedFaults(sample),
    {},
    skewOnly,
  ],
  [
    "an effort extends a scenario's simulation",
    { effort: 6 },
    searches.simulation(2),
    { scenario: "rejoin", effort: 3 },
  ],
  ["a message takes a tenth of the timeout", { latencyMs: 100 }, searches.againstBase],
  [
    "a latency is rounded up",
    { latencyMs: 3 },
    searches.againstBase,
    { electionTick: 7, heartbeatInterval: 3 },
  ],
  [
    "a declared delay of 0 is approached",
    { latencyMs: 1 },
    searches.againstBase,
    {},
    toVariant(defineModule({ timing: { skew: 1, delay: 0 } })),
  ],
  ["the user's latency prevails", { latencyMs: 0 }, searches.againstBase, { latency: 0 }],
])("in the scope of a search, %s", ([, expected, ...given]) => {
  expect(findFirst(given).scope).toMatchObject(expected);
});

test("the seed of a sample's part wraps around", () => {
  const parts = list([
    searches.inParts(2, searches.randomFaults({ steps: 2, stream: 0 })),
    lastSeed,
  ]);
  expect(parts).toMatchObject([{ scope: lastSeed }, { scope: { seed: 10_006 } }]);
});

test("a proof that the user asks for has no size, even for a lease", () => {
  expect(findFirst([searches.anyNetwork(), {}, lease]).scope).not.toHaveProperty("maxProofStates");
});

test("a sample records its counterexample from an empty cluster, without reductions", () => {
  const { scenario, searchConfig } = findFirst([searches.randomFaults(sample)]).setup;
  expect(scenario.start).toBe("bootstrap");
  expect(searchConfig).toEqual(withoutStateSpaceReductions(searchConfig));
});

test("in the short rejoin, only the restarted follower lacks two entries", () => {
  const cluster = listMemberStates(findFirst([searches.shortRejoin]).setup);
  const newest = cluster[0]!.commit;
  expect(cluster).toMatchObject(
    [newest, newest - 2, newest].map((last) => ({ commit: last, log: [{ last }] })),
  );
});

test("time may stop only in an everyday fault that plans a change", () => {
  expect(findFirst([jointRemoval]).tolerates).toEqual(["timelessCycle"]);
  expect(findFirst([memberDown]).tolerates).toBeUndefined();
});

test("an error of allowsStart is not excused with three members", () => {
  const variant = toVariant(defineModule({ allowsStart: (nodes) => nodes[3]!.term > 0 }));
  expect(() => list([memberDown, {}, variant])).toThrow(/term/);
});

const claim = { name: "Claim", description: "", checkState: () => null };
const [stable, time] = ["EventuallyStableLeader", "RecoveryTime"];
const noFsync = toVariant("etcd-3.6+no-fsync");
const losingPower: Case = [searches.scenario, { powerLosses: 1, restarts: 1, reads: 1 }, noFsync];

specify(
  "the reason to skip a property",
  ([property, ...given]: [string | typeof claim, ...Case]) =>
    findSkipReason(findFirst(given), loadProperties([property])[0]!, [])?.kind ?? "none",
  {
    none: {
      "a proof needs no start": [stable, searches.anyState, {}, withoutStarts],
      "a comparison with the base has its own": [
        "BaseComparison",
        searches.againstBase,
        {},
        withoutStarts,
      ],
      "safety meets power losses": ["NoPanic", ...losingPower],
      "reads do": ["LinearizableReads", ...losingPower],
      "a user's invariant does": [claim, ...losingPower],
      "a simulation leaves out a scenario's own requests": [
        time,
        searches.simulation(1),
        inFile({ budgets: { proposals: 1 } }),
      ],
      "the user asks for no requests": [time, searches.simulation(1), { proposals: 0 }],
      "messages are instant at the shortest timeout": [stable, memberDown, { electionTick: 3 }],
    },
    notPromised: {
      "a model exceeds the declared timing": [
        "LinearizableReads",
        searches.builtIn("reads"),
        {},
        lease,
      ],
      "the quorum needs the target": [stable, followerReturns, { members: 2 }],
    },
    evaded: {
      "a module excludes a scenario's start": [stable, searches.scenario, {}, withoutStarts],
    },
    undecidable: {
      "a limit meets power losses": ["ElectionRounds:1", ...losingPower],
      "a simulation meets a repair": [
        time,
        searches.simulation(1),
        { set: ["mn-1.condition=down"], restarts: 1 },
      ],
      "it meets a planned change": [
        time,
        searches.simulation(1),
        inFile({ changes: [{ kind: "remove", member: "mn-0" }] }),
      ],
    },
  },
);

test("a search that cannot run counts as skipped if the user skips its property", () => {
  const search = findFirst([memberDown, {}, withoutStarts]);
  expect(findSkipReason(search, loadProperties([stable])[0]!, [stable])?.kind).toBe("skipped");
});
