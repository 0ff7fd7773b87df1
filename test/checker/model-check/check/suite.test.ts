/** Tests which searches a plain check has. Nothing is searched. */

import { compact, findKey, isEqual, memoize, omit, uniq } from "es-toolkit";
import { expect, test } from "vitest";

import { isAboutSafety } from "#checker/verdict/result.ts";
import { policies } from "#checker/model-check/check/policy.ts";
import { formatBounds } from "#checker/model-check/check/bounds.ts";
import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import { selectMethods } from "#checker/model-check/check/methods.ts";
import type { Method } from "#checker/core/findings/method.ts";
import { defineChange, defineModule } from "#test/checker/model-check/check/support.ts";
import { planFor, selectTasks, toProblem, type AnyVariant } from "#test/support/plan.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { specify } from "#test/support/specify.ts";

const change = defineChange();

const namePolicy = (task: Task) =>
  findKey(policies, (policy) => isEqual({ ...task, ...policy }, task))!;

const nameMethod = (method: Method): string =>
  "chooseSize" in method ? `short ${method.name}` : method.name;

function describeTask(task: Task): string {
  const { search, properties, scope, setup, maxStates } = task;
  const names = uniq(
    properties.map((property) => (isAboutSafety({ property }) ? "safety" : property)),
  );
  const bounds = formatBounds(
    omit(listBounds(scope, setup), ["scenario", "conditions", "release"]),
  );
  const size = JSON.stringify({ ...scope, maxStates }).replaceAll('"', "");
  const condition = task.unlessProved ? `[unless ${task.unlessProved}] ` : "";
  const methods =
    scope.kind === "againstBase"
      ? "none"
      : selectMethods(toProblem(task)).map(nameMethod).join(" → ");
  return `${condition}${search.id} of ${setup.variant.name}, ${namePolicy(task)}: ${names.join(", ")}\n  ${bounds}\n  ${size}\n  methods: ${methods}\n`;
}

const claim = { name: "Claim", description: "", checkState: () => null };
const design = defineModule({
  extends: "etcd-3.6+joint",
  timing: { skew: 2, delay: 1 },
  invariants: [claim],
});

test.for([{ quick: true }, {}, { members: 5 }])(
  "with %j, rejoin may give up, and a short lag must then decide the same properties",
  (options) => {
    const { tasks } = planFor(design, options);
    const long = tasks.filter(
      ({ search, properties }) => search.id === "rejoin" && !properties.includes("Claim"),
    );
    const short = tasks.filter(({ unlessProved }) => unlessProved === "rejoin");
    const listProperties = (some: Task[]) => some.flatMap(({ properties }) => properties).sort();
    expect(long).toMatchObject([{ role: "attempt" }, { role: "attempt" }]);
    expect(listProperties(short)).toEqual(listProperties(long));
    for (const task of short)
      expect(task).toMatchObject({ role: "required", maxStates: 1_000_000 });
  },
);

// A search that is lost or shrinks lets some bug pass, which only a run of the whole corpus would show.
test.for([
  ["release", "etcd-3.6"],
  ["module", design],
] as const)("the suite of a %s is as reviewed", async ([name, variant]) => {
  const { tasks } = planFor(variant);
  const quick = name === "module" ? planFor(variant, { quick: true }).tasks : [];
  expect(tasks.slice(0, quick.length).map(describeTask)).toEqual(quick.map(describeTask));

  const lines = tasks.map((task, i) => (i < quick.length ? "[quick] " : "") + describeTask(task));
  await expect(lines.join("")).toMatchFileSnapshot(
    `${repositoryRoot}/test/golden/suite-of-${name}.txt`,
  );
});

test("every kind of change gets the same searches", () => {
  const listSearches = (variant: AnyVariant) =>
    planFor(variant, { preVote: true }).tasks.map((task) => omit(task, ["setup"]));
  expect(listSearches(defineModule())).toEqual(listSearches(change));
  expect(listSearches("mutant:pre-vote-changes-term")).toEqual(listSearches(change));
});

test.for(["etcd-3.1.4", "etcd-3.3.14+prevote", "etcd-3.5.20"])(
  "%s gets the searches for a livelock that its rules would get as a change",
  (release) => {
    const listIds = (variant: AnyVariant) =>
      planFor(variant, { properties: ["EventuallyStableLeader", "StepDowns:0"] })
        .tasks.filter(
          ({ search, unlessProved }) => search.aside !== "base" && unlessProved !== "rejoin",
        )
        .map(({ search }) => search.id)
        .sort();
    expect(listIds(release)).toEqual(listIds(defineChange(release)));
  },
);

/** To find that a module allows no start, a plan tries every arrangement, which is slow. */
const planPlainCheck = memoize((variant: AnyVariant) => planFor(variant));

function describeSearch([id, variant, options]: [
  string,
  AnyVariant,
  CheckRequestOptions?,
]): string {
  const plan = options ? planFor(variant, options) : planPlainCheck(variant);
  const isWanted = ({ search }: Task | Result) => search.id === id;
  return (
    plan.tasks.filter(isWanted).map(namePolicy)[0] ??
    plan.omitted.find(isWanted)?.verdict ??
    "absent"
  );
}

const withoutStarts = defineModule({ allowsStart: () => false });

specify("a search", describeSearch, {
  attempt: { "a sample chooses its own starts": ["random-faults/3", withoutStarts] },
  required: {
    "a release answers reads early": ["reads", "etcd-3.1.1"],
    "it repeats their IDs": ["reads", "etcd-3.5.20"],
    "it serves them from a lease": ["reads", "etcd-3.6+lease-reads"],
    "a change only answers reads early": [
      "reads",
      defineChange("etcd-3.6", { earlyRead: "answered" }),
    ],
    "it can lose writes": ["power-loss", "etcd-3.6+no-fsync"],
    "a large cluster loses a member": ["member-down/mn-0", change, { members: 5 }],
  },
  extra: { "one scenario is simulated": ["simulation", change, { scenario: "rejoin" }] },
  absent: {
    "a module has no joint changes": ["joint-removal/sn-2", defineModule()],
    "joint changes come without a module": [
      "joint-removal/sn-2",
      defineChange("etcd-3.6+joint"),
      { properties: ["EventuallyCommitted"] },
    ],
    "it declares no timing": ["timed-faults/1", defineModule()],
    "no leader promises to resign": ["deaf-leader", defineChange("etcd-3.6+no-check-quorum")],
  },
  "not checked": {
    "terms would grow without end": ["power-loss", "etcd-3.4+no-fsync"],
    "etcd itself would fail": ["tied-votes", change, { electionTick: 4 }],
    "it needs every member": [
      "member-down/mn-0",
      defineModule({ quorum: ({ ids, voters }) => ids.length === voters.length }),
    ],
  },
  unknown: {
    "the module excludes an everyday fault": ["member-down/mn-0", withoutStarts],
    "it excludes rejoin": ["rejoin", withoutStarts],
    "it excludes a transfer": ["transfer/after-write", withoutStarts],
  },
});

test.for(["etcd-3.4", "etcd-3.6+no-check-quorum"])(
  "%s does not promise that no leader is deposed",
  (release) => {
    const [task] = selectTasks(planFor(release), "follower-returns").tasks;
    expect(task!.properties).toEqual(["EventuallyStableLeader"]);
  },
);

test("the samples of a variant that can lose writes have power losses", () => {
  for (const { setup } of selectTasks(planFor("etcd-3.6+no-fsync"), "random-faults").tasks)
    expect(setup.scenario.budgets.powerLosses).toBe(1);
});

test("a size, timers and a setting reach every search, also of the base", () => {
  const options = { members: 4, electionTimeout: 350, heartbeatInterval: 50, preVote: false };
  for (const { search, scope, setup } of planFor(design, options).tasks) {
    expect(listBounds(scope, setup).members, search.id).toEqual([4]);
    expect(setup.scenario, search.id).toMatchObject({ electionTick: 7, tickMs: 50 });
    expect(setup.variant.rules.preVote, search.id).toBe(false);
    if ("electionTicks" in scope) expect(scope.electionTicks, search.id).toEqual([7]);
  }
});

test("a seed reaches every random search", () => {
  const listSeeds = (seed: number) =>
    compact(planFor(design, { seed }).tasks.map(({ scope }) => "seed" in scope && scope.seed));
  expect(listSeeds(9)).toEqual(listSeeds(1).map((seed) => seed + 8));
});

test.for([
  [{ members: 6 }, 2],
  [{ members: 7 }, 1],
  [{ maxEntries: 3 }, 3],
] as const)("with %j, the proof covers %i entries", ([options, maxEntries]) => {
  const [task] = selectTasks(planFor("etcd-3.6", options), "any-network").tasks;
  expect(task!.scope).toMatchObject({ maxEntries });
});

test("without a timing, every sample tests a module's invariants, and those of safety its reads", () => {
  const plan = planFor(defineModule({ extends: "etcd-3.4", invariants: [claim] }));
  for (const { search, properties } of selectTasks(plan, "randomFaults").tasks) {
    // An invariant may take a second member for granted.
    if (search.id === "after-faults/7") continue;
    expect(properties, search.id).toContain("Claim");
    // Such a run has no clients.
    if (search.id.startsWith("catch-up")) continue;
    expect(properties.includes("LinearizableReads"), search.id).toBe(
      properties.includes("NoPanic"),
    );
  }
  expect(selectTasks(plan, "follower-returns/mn-1").tasks).toMatchObject([
    { ...policies.attempt, properties: ["EventuallyStableLeader"] },
    { properties: ["Claim"], scope: { isLarge: true } },
  ]);
});

test.for([
  ["release", "etcd-3.6", ["main", "required"]],
  ["change", change, ["attempt", "attempt"]],
] as const)(
  "in a large cluster, a %s is searched for a livelock before its safety",
  ([, variant, ofRejoin]) => {
    const plan = planFor(variant, { members: 4 });
    expect(selectTasks(plan, "rejoin").tasks.map(namePolicy)).toEqual(ofRejoin);
    expect(plan.tasks.filter(({ search }) => search.id.startsWith("member-down"))).toMatchObject(
      Array(3).fill({
        ...policies.required,
        properties: ["EventuallyStableLeader", "EventuallyCommitted"],
      }),
    );
  },
);

test("a release that can lose writes gets a long sample, whatever is proved", () => {
  const { tasks } = planFor("etcd-3.6+no-fsync", { properties: ["NoPanic", "LinearizableReads"] });
  const parts = tasks.filter(
    ({ search, unlessProved }) => search.id.startsWith("random-faults/5/") && !unlessProved,
  );
  expect(parts).toMatchObject(
    Array(8).fill({
      ...policies.attempt,
      properties: ["NoPanic", "LinearizableReads"],
      scope: { effort: 0.97 / 8 },
    }),
  );
});

test("five members of a release get the whole proof, and the samples for what it leaves out", () => {
  const describePlan = (variant: string, members: number) => {
    const { tasks } = planFor(variant, { members });
    const samples = tasks.filter(({ search }) => search.id.startsWith("random-faults"));
    const { scope } = tasks.find(({ search }) => search.id === "any-network")!;
    return {
      size: "maxProofStates" in scope && scope.maxProofStates,
      samples: samples.length,
      certain: samples.filter(({ unlessProved }) => !unlessProved).map(({ search }) => search.id),
    };
  };
  const short = "random-faults/3";
  expect(describePlan("etcd-3.6", 5)).toStrictEqual({
    size: 60_000,
    samples: 10,
    certain: [short, "random-faults/1/1", "random-faults/4"],
  });
  for (const members of [3, 7])
    expect(describePlan("etcd-3.6", members)).toStrictEqual({
      size: 1500,
      samples: 10,
      certain: [short],
    });
});
