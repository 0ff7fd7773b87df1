/** Tests how options select and change the tasks of a check. Nothing is searched. */

import { difference, uniq } from "es-toolkit";
import { expect, test } from "vitest";

import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { toleratePanics } from "#checker/verdict/decide-verdict.ts";
import { planCheck, type Plan } from "#checker/model-check/check/plan.ts";
import { listCheckRequests } from "#checker/model-check/check/check-request.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { defineChange, defineModule } from "#test/checker/model-check/check/support.ts";
import { matchUsageError } from "#test/support/assertions.ts";
import { isAsked, planFor, type AnyVariant } from "#test/support/plan.ts";
import { buildTask } from "#test/support/results.ts";
import { specify } from "#test/support/specify.ts";

const [rounds, write, stable] = ["ElectionRounds", "EventuallyCommitted", "EventuallyStableLeader"];
const reads = "LinearizableReads";
const safety = safetyProperties.map(({ name }) => name);
const change = defineChange();
const claim = { name: "Claim", description: "", checkState: () => null };

const listIds = (tasks: readonly Task[]): string[] => uniq(tasks.map(({ search }) => search.id));
const listNames = (tasks: readonly Task[]): string[] =>
  uniq(tasks.flatMap(({ properties }) => properties));
const isFallback = ({ unlessProved }: Task): boolean => unlessProved === "rejoin";
const listAsked = ({ tasks }: Plan): Task[] => tasks.filter(isAsked);

test.for([
  ["LinearizableReads", "any-network"],
  ["EventuallyRecovers", "any-state"],
] as const)("the fallbacks for %s alone wait for the proof %s too", ([property, id]) => {
  const { tasks } = planFor("etcd-3.6", { properties: [property] });
  const firstFallback = tasks.findIndex(({ unlessProved }) => unlessProved === id);
  expect(tasks.filter(({ role }) => role === "shortcut")).toEqual([tasks[firstFallback - 1]]);
  expect(tasks[firstFallback - 1]!.search.id).toBe(id);
});

test("only a quick check of a small cluster leaves out the slow proof, and only for the long lag", () => {
  const listHurried = (options: CheckRequestOptions) =>
    listIds(planFor(change, options).tasks.filter(({ skipsSlowProof }) => skipsSlowProof));
  expect(listHurried({ quick: true })).toEqual(["rejoin"]);
  expect(listHurried({ quick: true, members: 5 })).toEqual([]);
  expect(listHurried({})).toEqual([]);
});

// One scenario

test.for<CheckRequestOptions>([
  { scenario: "rejoin" },
  { set: ["mn-1.term=151"] },
  { crashes: 1 },
  { crashes: 0 },
  { set: ["dup=1"] },
  { broken: ["1--2"] },
])("%j limits a check to one scenario, which must decide all the usual properties", (options) => {
  const plan = planFor(change, options);
  expect(difference(listIds(plan.tasks), ["simulation"])).toEqual([
    expect.stringMatching(/^rejoin/),
  ]);
  expect(listNames(listAsked(plan))).toEqual([...safety, stable, rounds, write]);
});

test("with a delay, a write gets a search of a fixed size, unless the user names it", () => {
  const planWrite = (options: CheckRequestOptions) =>
    planFor(change, { delay: 1, ...options }).tasks.filter(({ properties }) =>
      properties.includes(write),
    );
  expect(listNames(listAsked(planFor(change, { delay: 1 })))).toEqual([...safety, stable, rounds]);
  expect(planWrite({})).toMatchObject([
    { role: "attempt", maxStates: 40_000, setup: { searchConfig: { network: { delay: 1 } } } },
    {
      role: "refuter",
      setup: { searchConfig: { network: { delay: "sync" } } },
    },
  ]);
  expect(planWrite({ effort: 2 })).toMatchObject([{ maxStates: 80_000 }, { maxStates: 400_000 }]);

  const named = planWrite({ properties: [write] });
  expect(named).toMatchObject([{ role: "required" }]);
  expect(named[0]).not.toHaveProperty("maxStates");
});

test("a scenario's own list does not excuse a panic, but the user's does", () => {
  const excuses = (options: CheckRequestOptions) =>
    planFor(change, { scenario: "reads", ...options }).tasks.some(({ tolerates }) =>
      tolerates?.includes("unrecordedPanic"),
    );
  expect(excuses({})).toBe(false);
  expect(excuses({ properties: ["LinearizableReads"] })).toBe(true);
});

test("--max-entries reaches the proof of safety in a scenario with a delay", () => {
  const { tasks } = planFor(change, { delay: 1, maxEntries: 3, properties: ["NoPanic"] });
  expect(tasks).toMatchObject([{ scope: { kind: "scenario", maxNewEntries: 3 } }]);
});

test.for<[CheckRequestOptions, object]>([
  [{ scenario: "partition", members: 4 }, { scenario: { name: "partition", members: 4 } }],
  [{ scenario: "rejoin", preVote: false }, { variant: { rules: { preVote: false } } }],
  [{ scenario: "rejoin", electionTimeout: 3000 }, { scenario: { electionTick: 10, tickMs: 300 } }],
  [
    { crashes: 2, restarts: 1, proposals: 3, targets: ["1"] },
    { scenario: { budgets: { crashes: 2, restarts: 1, proposals: 3 }, targets: [1] } },
  ],
  [
    { set: ["partitions=2", "transfers=3", "pauseTicks=4"] },
    { scenario: { budgets: { partitions: 2, transfers: 3 }, pauseTicks: 4 } },
  ],
  [
    { delay: 2, loss: 1, dup: 3, skew: 4, order: "any", fairTimeouts: false },
    {
      searchConfig: {
        network: { delay: 2, loss: 1, dup: 3, skew: 4, order: "any", fairTimeouts: false },
      },
    },
  ],
  [
    { capacity: 5, maxCampaigns: 3 },
    { searchConfig: { bounds: { capacity: 5, maxCampaigns: 3 } } },
  ],
  [
    { broken: ["1--2"], flapping: ["1--3"] },
    { scenario: { broken: [{ to: 2 }], flappingLinks: [{ to: 3 }] } },
  ],
  [{ scenario: "replace-member", changes: ["add"] }, { scenario: { steps: ["add"] } }],
])("%j reaches every task", ([options, expected]) => {
  const tasks = planFor(change, options).tasks.filter(({ role }) => role !== "refuter");
  for (const { setup } of tasks) expect(setup).toMatchObject(expected);
});

test("the added search with zero message delay keeps the other faults", () => {
  const { tasks } = planFor(change, { delay: 2, loss: 1, dup: 3, fairTimeouts: false });
  expect(tasks.filter(({ role }) => role === "refuter")).toMatchObject([
    { setup: { searchConfig: { network: { delay: "sync", loss: 1, dup: 3 } } } },
  ]);
});

test("a scenario's own list of properties switches off neither its reads nor a module's invariants", () => {
  const scenario = { format: "quorate-scenario", version: 2, properties: ["NoPanic"] } as const;
  const plan = planFor(defineModule({ invariants: [claim] }), { scenario, reads: 1 });
  expect(listNames(plan.tasks)).toEqual(["NoPanic", reads, "Claim"]);
});

specify(
  "a scenario is simulated",
  (options: CheckRequestOptions) => listIds(planFor(change, options).tasks).includes("simulation"),
  {
    yes: { "it has no faults": { scenario: "rejoin" } },
    no: {
      "a member may crash": { crashes: 1 },
      "a link flaps": { flapping: ["1--2"] },
      "a client writes": { proposals: 1 },
      "messages are late": { delay: 1 },
      "a message may be lost": { loss: 1 },
      "another property is named": { scenario: "rejoin", properties: [stable] },
    },
  },
);

specify(
  "the timeouts for safety and for progress",
  (options: CheckRequestOptions) =>
    planFor("etcd-3.6", { ...options, properties: ["NoPanic", stable] })
      .tasks.flatMap(({ setup, properties }) => properties.map(() => setup.scenario.electionTick))
      .join(" and "),
  {
    "2 and 3": {
      "etcd would livelock in a built-in scenario": { scenario: "bootstrap" },
      "a member has a rule of its own": { scenario: "bootstrap", set: ["mn-0.checkQuorum=false"] },
    },
    "2 and 5": { "messages are late": { scenario: "bootstrap", delay: 1 } },
    "3 and 7": { "more than three can split the vote": { scenario: "replace-member", delay: 1 } },
    "2 and 2": {
      "the user has chosen it": { scenario: "bootstrap", electionTick: 2 },
      "the user has chosen a member's": { scenario: "bootstrap", set: ["mn-0.election-tick=4"] },
      "a file has chosen it": {
        scenario: { format: "quorate-scenario", version: 2, electionTick: 2 },
      },
    },
    "5 and 5": { "etcd accepts it": { scenario: "rejoin", delay: 2 } },
  },
);

test.for<[CheckRequestOptions, RegExp, AnyVariant?]>([
  [{ delay: "async" }, /liveness needs a bound/],
  [{ skew: "async", properties: ["TimeToStableLeader:0"] }, /liveness needs a bound/],
  [
    { scenario: "rejoin", properties: [reads] },
    /^LinearizableReads cannot be checked in the scenario rejoin: it has no reads/,
  ],
  [{ crashes: 1, properties: ["RecoveryTime"] }, /no probabilities/],
  [{ powerLosses: 1, restarts: 1 }, /add --property safety/, "etcd-3.6+no-fsync"],
  [
    { properties: ["EventuallyRecovers"] },
    /no lease reads without/,
    "etcd-3.6+lease-reads+no-check-quorum",
  ],
  [{ scenario: "reads", electionTimeout: 30_000 }, /may expire at any time/, "etcd-3.6"],
  [{ scenario: "reads", electionTick: 3 }, /may expire at any time/, "etcd-3.6"],
  [{ scenario: "reads", set: ["mn-1.election-timeout=30s"] }, /30s has no effect/, "etcd-3.6"],
  [
    { delay: "async", expiries: 0, set: ["mn-0.election-tick=3"], properties: ["NoPanic"] },
    /mn-0.election-tick=3 has no effect on etcd-3.6/,
    "etcd-3.6",
  ],
  [
    { powerLosses: 1, restarts: 1, properties: ["ElectionRounds"] },
    /only safety is checked/,
    "etcd-3.6+no-fsync",
  ],
  [
    { scenario: "rejoin" },
    /allowsStart or quorum excludes/,
    defineModule({ allowsStart: () => false }),
  ],
  [
    { scenario: "reads", skew: 3, delay: 1, properties: [reads] },
    /cannot be checked/,
    defineModule({ timing: { skew: 1 } }),
  ],
  [{ electionTick: 2 }, /at least 3 ticks/],
])("%j is refused, and not softened", ([options, error, variant = "etcd-3.6"]) => {
  expect(() => planFor(variant, options)).toThrow(matchUsageError(error));
});

test("invariants need no time", () => {
  const plan = planFor("etcd-3.6", {
    delay: "async",
    properties: ["NoPanic", claim],
    maxRounds: 1,
  });
  expect(listNames(plan.tasks)).toEqual(["NoPanic", "ElectionRounds:1", "Claim"]);
});

// Comparisons

test("each row of a comparison has its label and its options, and a picture of its states", () => {
  const variants = ["etcd-3.4", "etcd-3.6"].map(resolveVariant);
  const questions = listCheckRequests(variants, { scenario: "rejoin", electionTick: 4 }, [
    { members: 3 },
    { members: 5 },
  ]);
  expect(questions.map(({ label }) => label)).toEqual([
    "etcd-3.4 / members=3",
    "etcd-3.4 / members=5",
    "etcd-3.6 / members=3",
    "etcd-3.6 / members=5",
  ]);
  expect(questions[1]!.changes).toEqual(["heartbeat-interval=300ms", "election-tick=4 (1200ms)"]);

  const { tasks } = planCheck(questions[1]!);
  expect(tasks[0]!.setup.scenario).toMatchObject({ name: "rejoin", members: 5, electionTick: 4 });
  expect(tasks.map(({ progressOptions }) => progressOptions.foldsStates)).toEqual([
    false,
    true,
    false,
  ]);
});

test("one row is no comparison, and two equal rows are an error", () => {
  const variant = resolveVariant("etcd-3.6");
  expect(listCheckRequests([variant], {})).toMatchObject([{ isCompared: false }]);
  expect(listCheckRequests([variant], {}, [{ members: 3 }, { members: 5 }])[0]!.isCompared).toBe(
    true,
  );
  expect(() => listCheckRequests([variant, variant], {})).toThrow(/listed twice/);
});

// Named properties and limits

test.for([
  ["NoPanic", "any-network"],
  [reads, "reads"],
  [stable, "rejoin"],
  [write, "rejoin"],
  ["StepDowns:0", "rejoin"],
  ["RecoveryTime", "simulation"],
] as const)("if %s is named, it keeps its searches, and must be decided in %s", ([name, id]) => {
  const plan = planFor(change, { properties: [name] });
  const usual = planFor(change).tasks.filter(
    (task) => task.properties.includes(name) && !isFallback(task),
  );
  const reported = plan.tasks.filter((task) => task.role !== "shortcut" && !isFallback(task));
  expect(listNames(reported)).toEqual([name]);
  expect(listIds(listAsked({ ...plan, tasks: reported }))).toEqual([id]);
  expect(reported.map(({ search }) => search.id)).toEqual(uniq([id, ...listIds(usual)]));
});

test("only an asked task has a limit on time, or the user's limit on states", () => {
  const [asked, ...others] = planFor(change, { properties: [stable], maxStates: 7 }).tasks;
  expect(asked).toMatchObject({ maxStates: 7, maxSeconds: 60 });
  expect(others.filter(({ maxStates, maxSeconds }) => maxStates === 7 || maxSeconds)).toEqual([]);

  const [timed] = planFor(change, { properties: [stable], maxSeconds: 600 }).tasks;
  expect([timed!.maxStates, timed!.maxSeconds]).toEqual([undefined, undefined]);
});

test("an effort repeats each sample under a new name and seed, and raises every other size", () => {
  const usual = planFor(change).tasks;
  const { tasks } = planFor(change, { effort: 3 });
  const isSample = ({ scope }: Task) => scope.kind === "sample" || scope.kind === "starts";
  const readSize = ({ scope, maxStates }: Task) =>
    scope.kind === "anyNetwork" ? scope.maxProofStates : maxStates;
  for (const [i, task] of usual.entries()) {
    if (isSample(task) || task.scope.kind === "catchUp") expect(tasks[i]).toEqual(task);
    else if (task.scope.kind === "againstBase")
      expect(tasks[i]!.scope).toMatchObject({ effort: 3 });
    else expect(readSize(tasks[i]!), task.search.id).toBe(3 * (readSize(task) ?? 1));
  }

  const count = usual.filter(isSample).length;
  expect(tasks).toHaveLength(usual.length + 2 * count);
  expect(listIds(tasks.filter(isSample))).toHaveLength(3 * count);
  expect(uniq(tasks.filter(isSample).map(({ scope }) => JSON.stringify(scope)))).toHaveLength(
    3 * count,
  );
});

test("an effort and a latency reach the simulation that was asked for", () => {
  const [task] = planFor("etcd-3.6", { properties: ["RecoveryTime"], effort: 3, latency: 7 }).tasks;
  expect(task!.scope).toMatchObject({ effort: 3, latencyMs: 7 });
});

test.for<[string[], string[]]>([
  [[stable], [stable, rounds, write, "StepDowns:0"]],
  [[rounds], [rounds]],
  [["StepDowns"], ["StepDowns:0"]],
  [
    ["RecoveryTime", "EventuallyRecovers"],
    ["RecoveryTime", "EventuallyRecovers"],
  ],
  [["safety"], safety],
])("to skip %j takes out %j, and nothing else", ([skip, expected]) => {
  const plan = planFor("etcd-3.6", { skip });
  const skipped = plan.omitted.filter(({ cause }) => cause === "skipped");
  expect(new Set(skipped.map(({ property }) => property))).toEqual(new Set(expected));
  expect(listNames(plan.tasks)).toEqual(difference(listNames(planFor("etcd-3.6").tasks), expected));
  expect(plan.tasks.filter(({ properties }) => properties.length === 0)).toEqual([]);
});

test("a task knows what is skipped, even if it does not ask for that", () => {
  expect(planFor("etcd-3.6", { properties: [write], skip: ["safety"] }).tasks[0]!.skipped).toEqual(
    safety,
  );
});

test("a property that is named twice is checked once", () => {
  const { tasks } = planFor(change, { scenario: "rejoin", properties: ["safety", "NoPanic"] });
  expect(tasks).toMatchObject([{ properties: safety }]);
});

test("a transfer and a user's liveness each get a task", () => {
  const goal = { name: "Goal", description: "", eventually: () => true };
  const { tasks } = planFor(change, {
    transfers: 1,
    properties: ["NoTransferTimeoutOrStaleTarget", goal],
  });
  expect(tasks).toMatchObject([
    { properties: ["NoTransferTimeoutOrStaleTarget"] },
    { properties: ["Goal"] },
  ]);
});

test("the suite leaves out only what an asked task has in the same search", () => {
  const { tasks, omitted } = planFor(change, { properties: ["NoPanic", rounds], skip: [rounds] });
  expect(listNames(tasks.filter(({ search }) => search.id === "rejoin"))).toContain("NoPanic");
  expect(omitted).toMatchObject([{ search: { id: "rejoin" }, property: rounds }]);

  const inRejoin = planFor(change, { properties: ["NoPanic", rounds] }).tasks.filter(
    ({ search }) => search.id === "rejoin",
  );
  expect(listNames(inRejoin)).toEqual([rounds, "NoPanic"]);
});

test("a check of one variant assesses its coverage, and draws no picture", () => {
  expect(planFor(change, { scenario: "rejoin", properties: [stable] })).toMatchObject({
    assessesCoverage: true,
    tasks: [{ progressOptions: { foldsStates: false } }],
  });
});

test("a repetition is numbered from 2, and its seed wraps around", () => {
  const { tasks } = planFor(change, {
    properties: ["EventuallyRecovers"],
    effort: 2,
    seed: 2 ** 31 - 1,
  });
  expect(tasks.at(-1)).toMatchObject({
    search: { id: "after-faults/0#2" },
    scope: { seed: 1_000_002 },
  });
});

test("a task that comes to tolerate panics still tolerates its other doubts", () => {
  expect(toleratePanics(buildTask({ tolerates: ["timelessCycle"] })).tolerates).toEqual([
    "timelessCycle",
    "unrecordedPanic",
  ]);
});

test("a write is not tested for a module's invariant beyond its timing", () => {
  const variant = defineModule({ invariants: [claim], timing: { skew: 1 } });
  const [task] = planFor(variant, { skew: 2, properties: [write] }).tasks;
  expect(task!.progressOptions.writeInvariants).toEqual(safety);
});
