/** Tests that the bounds of a result name all that limits it, and nothing that does not. */

import { expect, test } from "vitest";

import type { ModelOptions, ScenarioFile } from "#checker/api.ts";
import { formatBounds, type Bounds } from "#checker/model-check/check/bounds.ts";
import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import { toVariant } from "#checker/library/arguments.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { defineChange, defineModule } from "#test/checker/model-check/check/support.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, selectTasks, type AnyVariant } from "#test/support/plan.ts";
import { repositoryRoot } from "#test/support/repository.ts";

const describeScenario = (options: ModelOptions, variant = "etcd-3.6"): string =>
  formatBounds(listBounds({ kind: "scenario" }, buildModel(variant, options)));

const inFile = (fields: Partial<ScenarioFile>): ModelOptions => ({
  scenario: { format: "quorate-scenario", version: 2, ...fields },
});

test.for<[string, ModelOptions, string?]>([
  ["5 members", { members: 5 }],
  ["an election timeout of 0.7 s (7 ticks)", { electionTick: 7, heartbeatInterval: 100 }],
  ["mn-1 has preVote=false", { set: ["mn-1.preVote=false"] }],
  ["messages that arrive before their receiver's next tick", { delay: 0 }],
  ["clocks within 2 ticks of each other", { skew: 2 }],
  ["any delay; links that keep messages in order; any clock skew", { delay: "async" }],
  [
    "3 members; any delay; links that keep messages in order; any clock skew; at most 2 election timeouts",
    { delay: "async", expiries: 2 },
    "etcd-3.6+no-tick-advance",
  ],
  [
    "(5 ticks); any delay; links that keep messages in order; any clock skew; at most 2 election timeouts",
    { delay: "async", expiries: 2 },
  ],
  ["links that reorder messages", { order: "any" }],
  ["at most 2 crashes, 1 restart;", { crashes: 2, restarts: 1 }],
  ["at most 1 lost message, 2 duplicated messages;", { loss: 1, dup: 2 }],
  ["only mn-0 and sn-2 may fail", { crashes: 1, targets: ["1", "3"] }],
  [
    "any number of partitions; only mn-1 may fail",
    inFile({ unlimitedFaults: true, targets: ["mn-1"] }),
  ],
  ["the broken links mn-0->mn-1", { broken: ["1->2"] }],
  [
    "of each other; any number of link failures; the flapping links mn-0--mn-1",
    { flapping: ["1--2"], targets: ["1"] },
  ],
  [
    "at most 1 client write; any number of partitions",
    { proposals: 1, ...inFile({ unlimitedFaults: true }) },
  ],
  ["at most 1 stall; a stall lasts 3 ticks", { partitions: 1, pauseTicks: 3 }],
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
  ["elections may overlap forever", { delay: 1, fairTimeouts: false }],
  ["no power losses", {}, "etcd-3.6+no-fsync"],
])('"%s" is a bound with %j', ([text, options, variant]) => {
  expect(describeScenario(options, variant)).toContain(text);
  expect(describeScenario({})).not.toContain(text);
});

test.for(["scenario", "anyState"] as const)(
  "the defaults of the network bound the scope %s",
  (kind) => {
    expect(formatBounds(listBounds({ kind }, buildModel("etcd-3.6")))).toContain(
      "zero message delay; links that keep messages in order; clocks within 1 tick of each other",
    );
  },
);

test.for<[string, ModelOptions, string?]>([
  ["a client writes only", { proposals: 1 }],
  ["may fail", { crashes: 1 }],
  ["may fail", inFile({ targets: ["mn-1"] })],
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

test("each kind of search has its bounds", async () => {
  const names = [
    "rejoin",
    "simulation",
    "any-state",
    "any-network",
    "generated-starts",
    "random-faults",
    "after-faults",
  ];
  const lines = names.map((name) => `${name}: ${describeSearch("etcd-3.6", name)}\n`);
  await expect(lines.join("")).toMatchFileSnapshot(`${repositoryRoot}/test/golden/bounds.txt`);
});

test.for<[string, string, AnyVariant]>([
  ["random-faults", "etcd#12134", defineChange("etcd-3.4")],
  ["random-faults", "no learners or membership changes", "etcd-3.3"],
  ["generated-starts", "no learners or membership changes", defineChange("etcd-3.3")],
  ["random-faults", "; power losses", "etcd-3.6+no-fsync"],
  ["rejoin", "members begin as init says", defineModule({ init: () => ({}) })],
  ["follower-returns", "only deposed leaders count", "etcd-3.6"],
  ["any-network", "timeouts of 2, 3, 4, 5 or 10 ticks", defineModule()],
  ["follower-returns", "no fault affects a connected leader", defineModule()],
  ["rejoin", "a true notice comes before every tick", findCase("two-notices")],
])('%s can have the bound "%s"', ([name, text, variant]) => {
  expect(describeSearch(variant, name)).toContain(text);
});

test.for<[Bounds, string]>([
  [{ scenario: "As in 3.4. A member fails." }, "as in 3.4. A member fails"],
  [{ scenario: "Alice fails." }, "Alice fails"],
  [{ members: [4, 5, 3] }, "3 to 5 members"],
  [{ maxEntries: 1, members: [7] }, "7 members | logs of up to 1 entry"],
])('%j reads "%s"', ([bounds, text]) => {
  expect(formatBounds(bounds, " | ")).toBe(text);
});

test("a simulation names the overrides and broken links of its scenario", () => {
  const setup = buildModel("etcd-3.6", { set: ["mn-1.preVote=false"], broken: ["1->2"] });
  const bounds = listBounds({ kind: "latency", latencyMs: 1, seed: 1, effort: 1 }, setup);
  expect(bounds).toMatchObject({ overrides: ["mn-1 has preVote=false"], broken: ["mn-0->mn-1"] });
});

test("allowsStart bounds only a search that generates its initial states", () => {
  const setup = buildModel(toVariant(defineModule({ allowsStart: () => true })));
  const starts = { kind: "starts", part: "first", seed: 1, effort: 1 } as const;
  expect(formatBounds(listBounds(starts, setup))).toContain("that allowsStart accepts");
  expect(formatBounds(listBounds({ kind: "scenario" }, setup))).not.toMatch(
    /allowsStart|init says/,
  );
});

test("only a new member may start", () => {
  expect(describeScenario({ scenario: "replace-member" }).match(/\S+ may start once/g)).toEqual([
    "mn-3 may start once",
  ]);
});

test("step-downs are explained among other properties too", () => {
  const bounds = listBounds({ kind: "scenario" }, buildModel("etcd-3.6"), [
    "ElectionRounds",
    "StepDowns",
  ]);
  expect(formatBounds(bounds)).toContain("only deposed leaders count");
});
