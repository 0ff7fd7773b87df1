/** Tests that the bounds of a result name all that limits it, and nothing that does not. */

import { expect, test } from "vitest";

import type { ModelOptions, ScenarioFile } from "#checker/api.ts";
import { formatBounds, listBounds } from "#checker/check/bounds.ts";
import { buildModel } from "#checker/check/options/setup.ts";
import { defineChange, defineModule } from "#test/checker/check/support.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, selectTasks, type AnyVariant } from "#test/support/plan.ts";

const describeScenario = (options: ModelOptions, variant = "etcd-3.6"): string =>
  formatBounds(listBounds({ kind: "scenario" }, buildModel(variant, options)));

const inFile = (fields: Partial<ScenarioFile>): ModelOptions => ({
  scenario: { format: "quorate-scenario", version: 2, ...fields },
});

test.for<[string, ModelOptions, string?]>([
  ["5 members", { members: 5 }],
  ["an election timeout of 0.7 s (7 ticks)", { electionTick: 7, heartbeatInterval: 100 }],
  ["mn-1 has preVote=false", { set: ["mn-1.preVote=false"] }],
  ["a delay of up to 0 ticks", { delay: 0 }],
  ["a clock skew of up to 2 ticks", { skew: 2 }],
  ["any delay; any clock skew", { delay: "async" }],
  [
    "3 members; any delay; any clock skew; at most 2 election timeouts",
    { delay: "async", expiries: 2 },
  ],
  ["messages in any order", { order: "any" }],
  ["at most 2 crashes, 1 restart;", { crashes: 2, restarts: 1 }],
  ["at most 1 lost message, 2 duplicated messages;", { loss: 1, dup: 2 }],
  ["only mn-0 and sn-2 may fail", { crashes: 1, targets: ["1", "3"] }],
  [
    "any number of partitions; only mn-1 may fail",
    inFile({ unlimitedFaults: true, targets: ["mn-1"] }),
  ],
  ["the broken links mn-0->mn-1", { broken: ["1->2"] }],
  [
    "instant messages; any number of link failures; the flapping links mn-0--mn-1",
    { flapping: ["1--2"], targets: ["1"] },
  ],
  ["pauses of 3 ticks", { partitions: 1, pauseTicks: 3 }],
  ["the membership changes add", { scenario: "replace-member", changes: ["add"] }],
  ["a removed member stops; no late application", { reconfigurations: 1 }],
  [
    "keeps running; late application",
    { reconfigurations: 1, ...inFile({ removedMembers: "keep-running", appliesLate: true }) },
  ],
  ["at most 0 election rounds", { maxCampaigns: 0 }],
  ["at most 2 appends in flight", inFile({ maxInflight: 2 })],
  ["one entry per append", inFile({ oneEntryPerAppend: true })],
  [
    "no campaign while partitioned",
    inFile({ extends: "partition", budgets: { soloCampaigns: 0 } }),
  ],
  ["split votes end if random timeouts can end them", { delay: 1 }],
  ["timeouts may collide forever", { delay: 1, fairTimeouts: false }],
  ["no power losses", {}, "etcd-3.6+no-fsync"],
])('"%s" is a bound with %j', ([text, options, variant]) => {
  expect(describeScenario(options, variant)).toContain(text);
  expect(describeScenario({})).not.toContain(text);
});

test.for<[string, ModelOptions, string?]>([
  ["a client writes only", { proposals: 1 }],
  ["may fail", { crashes: 1 }],
  ["no new faults", inFile({ changes: [{ kind: "remove", member: "mn-0" }] })],
  ["split votes end", { delay: 1, fairTimeouts: false }],
  ["the rules of etcd", { set: ["repeatedRead=sameId"] }],
  ["the rules of etcd", {}, "etcd-3.6.8"],
  ["no power losses", { powerLosses: 1 }, "etcd-3.6+no-fsync"],
])('"%s" is no bound with %j', ([text, options, variant]) => {
  expect(describeScenario(options, variant)).not.toContain(text);
});

function describeSearch(variant: AnyVariant, name: string): string {
  const { scope, setup, properties } = selectTasks(planFor(variant), name).tasks[0]!;
  return formatBounds(listBounds(scope, setup, properties));
}

test("each kind of search has its bounds", () => {
  const names = [
    "rejoin",
    "simulation",
    "any-state",
    "any-network",
    "generated-starts",
    "random-faults",
    "after-faults",
  ];
  expect(names.map((name) => `${name}: ${describeSearch("etcd-3.6", name)}`))
    .toMatchInlineSnapshot(`
    [
      "rejoin: a follower (mn-1) has just rebooted and rejoins with a stale log and a higher term (etcd#9464); 3 members; an election timeout of 1.5 s (5 ticks); instant messages; no new faults or requests; the rules of etcd 3.6.9 or later; a client writes only for EventuallyCommitted",
      "simulation: 3 members; an election timeout of 1.5 s (5 ticks); a latency of 5 to 15 ms; no new faults or requests; the rules of etcd 3.6.9 or later; a leader is stable once it has lasted 10 timeouts",
      "any-state: 3 members; an election timeout of 1.5 s (5 ticks); a delay of up to 1 tick; the rules of etcd 3.6.9 or later; the faults stop, and leave a majority; split votes end if random timeouts can end them; a fixed membership",
      "any-network: 3 members; logs of up to 2 entries; the rules of etcd 3.6.9 or later; any restarts, and any loss, duplication and reordering of messages; no membership change, snapshot, transfer, read or power loss",
      "generated-starts: 2 to 5 members; an election timeout of 0.9 s (3 ticks); instant messages; the rules of etcd 3.6.9 or later; a majority can elect a leader",
      "random-faults: 3 to 5 members; the rules of etcd 3.6.9 or later; any restarts, and any loss, duplication and reordering of messages; transfers, reads, snapshots and membership changes; no step triggers a known bug of etcd",
      "after-faults: 3 to 5 members; the rules of etcd 3.6.9 or later; any restarts, and any loss, duplication and reordering of messages; transfers, reads, snapshots and membership changes; then the faults stop, and leave a majority; no step triggers a known bug of etcd",
    ]
  `);
});

test.for<[string, string, AnyVariant]>([
  ["random-faults", "etcd#12134", defineChange("etcd-3.3")],
  ["random-faults", "; power losses", "etcd-3.6+no-fsync"],
  ["rejoin", "members begin as init says", defineModule({ init: () => ({}) })],
  ["follower-returns", "only deposed leaders count", "etcd-3.6"],
  ["any-network", "timeouts of 2, 3, 4, 5 or 10 ticks", defineModule()],
  ["follower-returns", "no fault strikes a connected leader", defineModule()],
  ["rejoin", "a true notice comes before every tick", findCase("two-notices")],
])('%s can have the bound "%s"', ([name, text, variant]) => {
  expect(describeSearch(variant, name)).toContain(text);
});
