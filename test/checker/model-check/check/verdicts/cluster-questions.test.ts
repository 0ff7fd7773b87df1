/** Tests the answers that an operator may quote: times, stalls, and the loss of a quorum. */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { formatBounds } from "#checker/model-check/check/bounds.ts";
import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { createCheckRequest } from "#checker/model-check/check/check-request.ts";
import { renderResultPage } from "#checker/model-check/check/report/page.tsx";
import type { Row } from "#checker/model-check/check/result.ts";
import { formatCheckOutput } from "#checker/cli/output/check-output.ts";
import { describeReason } from "#checker/core/findings/reasons.ts";
import { findMisusedName } from "#checker/library/replay/trace-names.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import {
  buildModel,
  resolveModelOptions,
  resolveScenario,
  resolveVariant,
} from "#checker/model-check/options/setup.ts";
import { mayTermsDiverge } from "#model/reductions/applicability.ts";
import { selectReductions } from "#model/reductions/registry.ts";
import { compare } from "#test/checker/model-check/check/report/rows.ts";
import { matchUsageError } from "#test/support/assertions.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, scaleSamples } from "#test/support/plan.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { toScenarioFile } from "#traces/format/scenario-file.ts";
import { describeTraceConfiguration } from "#traces/render/configuration.ts";
import { formatTraceTitle } from "#traces/render/from-trace.ts";

const stable = "EventuallyStableLeader";
const stallFile = { format: "quorate-scenario", version: 2, extends: "leader-stalls" } as const;
const ask = (variant: string, options: CheckRequestOptions) => runPlan(planFor(variant, options));
const show = (...rows: Row[]) => formatCheckOutput(rows, { elapsedMs: 1 }).replaceAll(/\s+/g, " ");

// The two scenarios

test.for([2, 3, 5, 7])("of %i members, the one that is down or stalls is the leader", (members) => {
  const [down, stalls] = ["leader-down", "leader-stalls"].map((scenario) =>
    toScenarioFile(buildModel("etcd-3.6", { scenario, members }).scenario),
  );
  const leader = stalls!.cluster!.find(({ role }) => role === "leader")!.name;
  expect(stalls!.targets).toEqual([leader]);
  expect(down!.cluster!.filter(({ condition }) => condition === "down")).toMatchObject([
    { name: leader },
  ]);
});

test.for(["leader-down", "leader-stalls"])("%s has the reductions of its printed file", (name) => {
  const [builtIn, printed] = [name, toScenarioFile(resolveScenario(name))].map((scenario) =>
    buildModel("etcd-3.6", { scenario }),
  );
  expect(selectReductions(builtIn!)).toEqual(selectReductions(printed!));
  expect(mayTermsDiverge(builtIn!.scenario)).toBe(mayTermsDiverge(printed!.scenario));
});

slowTest.for([
  ["etcd-3.6", "ElectionRounds:0"],
  ["etcd-3.6", "StepDowns:0"],
  ["etcd-3.6+no-prevote", "ElectionRounds:0"],
  ["etcd-3.6+no-prevote", "StepDowns:0"],
] as const)("%s has %s after a stall of 7 ticks, but not of 8", async ([variant, property]) => {
  const stall = (pauseTicks: number) =>
    ask(variant, { scenario: "leader-stalls", pauseTicks, properties: [property] });
  const [short, long] = [await stall(7), await stall(8)];
  expect([short.verdict, long.verdict]).toEqual(["pass", "fail"]);

  const page = describeTraceConfiguration(long.culprit!.trace!).Bounds;
  for (const text of [show(short), page]) expect(text).toContain("1 stall");
  expect(show(short) + show(long) + page).not.toContain("partition");
});

extendedTest.for([11, 13, 15, 18, 21])(
  "a stall of %i ticks, which cost real leaders, can do so",
  async (pauseTicks) => {
    for (const variant of ["etcd-3.5.16", "etcd-3.5.16+no-prevote"]) {
      const options = { scenario: "leader-stalls", pauseTicks, properties: ["ElectionRounds:0"] };
      expect((await ask(variant, options)).verdict).toBe("fail");
    }
  },
);

slowTest.for<[string, CheckRequestOptions]>([
  ["in a file that extends the scenario", { scenario: { ...stallFile, pauseTicks: "900ms" } }],
  ["by resigning", { broken: ["mn-0->sn-2", "mn-1->sn-2"], partitions: 0 }],
  ["without a successor", { set: ["mn-0.condition=down", "mn-1.condition=down"] }],
])("leader-stalls fails by default if the leader is lost %s", async ([, options]) => {
  const { culprit } = await ask("etcd-3.6", { scenario: "leader-stalls", ...options });
  expect(culprit).toMatchObject({ property: "ElectionRounds:0", verdict: "violated" });
});

test("a file on an older base still does not inherit its properties", () => {
  expect(resolveScenario({ ...stallFile, extends: "bootstrap" }).properties).toBeUndefined();
});

test.for<CheckRequestOptions>([
  { scenario: "leader-stalls", set: ["partitions=0"] },
  { scenario: { ...stallFile, budgets: { partitions: 0 }, broken: ["mn-0--mn-1"] } },
])("without a budget, %j drops its inherited stall, but rejects a given one", (given) => {
  const { options, changes } = createCheckRequest(resolveVariant("etcd-3.6"), given);
  expect(resolveModelOptions("etcd-3.6", options).scenario).not.toHaveProperty("pauseTicks");
  expect(changes.join()).not.toContain("stall");
  expect(() => planFor("etcd-3.6", { ...given, pauseTicks: 5 })).toThrow(/has no effect/);
});

test("the bounds of stalls mention heals only if a member starts in a partition", () => {
  const describe = (set: string[]) => {
    const setup = buildModel("etcd-3.6", { scenario: "partition", pauseTicks: 5, set });
    return formatBounds({ events: listBounds({ kind: "scenario" }, setup).events });
  };
  expect(describe([])).not.toMatch(/heal|partition/);
  expect(describe(["mn-0.condition=isolated"])).toContain("1 stall, 1 heal");
});

slowTest("a worst time says how it counts a stall, whose length is stated once", async () => {
  const options = { scenario: "leader-stalls", properties: ["TimeToStableLeader"] };
  const screen = show(await ask("etcd-3.6", options));
  expect(screen).toMatch(/at most 0 s .* counts a stalled leader as a leader/);
  expect(screen.match(/5 ticks/g)).toHaveLength(1);
});

test("a simulation with a delay is pointed to --latency", () => {
  const options = { scenario: "leader-down", delay: "75ms", properties: ["RecoveryTime"] } as const;
  expect(() => planFor("etcd-3.6", options)).toThrow(/; use --latency instead of --delay/);
  // That would not help if the scenario has a fault.
  const withCrash = { ...options, scenario: "leader-crash" };
  expect(() => planFor("etcd-3.6", withCrash)).toThrow(/as --scenario leader-down does/);
});

test("runs that do not recover are not blamed on the latency", () => {
  const reason = describeReason({ kind: "unrecoveredRuns", count: 9, runs: 9, horizonMs: 1000 });
  expect(reason).toMatch(/; check StableLeaderReachable/);
});

slowTest("a file or trace of 1.1.0 may still have the name leader-down", async () => {
  const scenario = findCase("leader-down.json");
  const { traces } = await ask("etcd-3.6", {
    scenario,
    electionTick: 3,
    properties: ["ElectionRounds"],
  });
  expect(traces["ElectionRounds"]!.scenario).toBe("leader-down");
  expect(findMisusedName(traces["ElectionRounds"]!)).toBeNull();
});

test("a built-in replacement is printed with the changes that a file would have", () => {
  expect(toScenarioFile(resolveScenario("replace-dead-member")).changes).toEqual([
    { kind: "addLearner", member: "mn-3" },
    { kind: "addVoter", member: "mn-3" },
    { kind: "remove", member: "mn-1" },
  ]);
});

// Durations

test.for<[CheckRequestOptions, number, string]>([
  [{ delay: "150ms" }, 2, "delay=150ms (rounded up to 2 ticks of 100ms)"],
  [{ delay: "1.1s" }, 11, "delay=1.1s (11 ticks)"],
  [{ delay: "0ms" }, 0, "delay=0ms (0 ticks)"],
  [{ delay: "150ms", heartbeatInterval: 50 }, 3, "delay=150ms (3 ticks)"],
  [{ set: ["pauseTicks=701ms"] }, 8, "pauseTicks=701ms (rounded up to 8 ticks of 100ms)"],
  [{ set: ["heals=0", "pause-ticks=1s"] }, 10, "heals=0,pause-ticks=1s (10 ticks)"],
  [{ scenario: { ...stallFile, pauseTicks: "750ms" } }, 8, "a stall of 8 ticks (0.8 s)"],
  [
    { scenario: { ...stallFile, pauseTicks: "750ms" }, heartbeatInterval: 50 },
    15,
    "a stall of 15 ticks (0.75 s)",
  ],
])("%j becomes %i ticks, and says so", ([given, ticks, text]) => {
  const { options, changes } = createCheckRequest(resolveVariant("etcd-3.6"), {
    scenario: "leader-stalls",
    ...given,
  });
  const { scenario, searchConfig } = buildModel("etcd-3.6", options);
  expect("delay" in given ? searchConfig.network.delay : scenario.pauseTicks).toBe(ticks);
  expect(changes).toContain(text);
});

test.for(["0ms", "101s", "soon"])("a stall of %s is an error", (length) => {
  const options = { scenario: "leader-stalls", set: [`pauseTicks=${length}`] };
  expect(() => planFor("etcd-3.6", options)).toThrow(
    matchUsageError(/^--set pauseTicks: expected/),
  );
});

// Conditions

extendedTest(
  "a simulated time that exceeds a worst case has its reason on the screen",
  async (context) => {
    const anyOptions = fc.record({
      scenario: fc.constantFrom("leader-down", "rejoin"),
      electionTick: fc.integer({ min: 5, max: 7 }),
      heartbeatInterval: fc.constantFrom(50, 100, 300),
      latency: fc.constantFrom(0, 1, 10, 25, 40),
      properties: fc.constantFrom(
        ["TimeToStableLeader", "RecoveryTime"],
        ["TimeToStableLeader:1m", "RecoveryTime"],
      ),
    });
    let exceeded = 0;
    const property = fc.property(anyOptions, async (options) => {
      const row = await runPlan(scaleSamples(planFor("etcd-3.6", options), 0.05));
      const [worst, simulated] = options.properties.map((name) => row.byProperty[name]!);
      const worstMs = Number(worst!.worstCase!.value) * options.heartbeatInterval;

      const screen = show(row);
      expect(screen).toContain(`at most ${worstMs / 1000} s with zero message delay`);
      expect(screen).toContain(`a latency of ${options.latency} ms`);
      if (simulated!.recovery!.p99Ms!.value <= worstMs) return;
      exceeded += 1;
      expect(screen).toContain("leaves out travel time and split votes. The simulation has both");
    });
    await fc.assert(property, createSeededFastCheckOptions(context, 40));
    expect(exceeded).toBeGreaterThan(0);
  },
);

slowTest(
  "a time limit that holds only for zero message delay says so in the first line",
  async () => {
    const row = await ask("etcd-3.6", {
      scenario: "leader-down",
      properties: ["TimeToStableLeader:2s"],
    });
    expect(show(row)).toMatch(/^PASS [^.]*\.6[^.]*\. The time limit assumes zero message delay/);
    expect(show(row)).not.toContain("--delay");
    expect(show(row)).toContain("an election timeout of 1 s");
    expect(await renderResultPage([row], new Map())).toContain(
      "requests. Zero message delay leaves",
    );
  },
);

// The loss of a quorum

const down = (...names: string[]) => names.map((name) => `${name}.condition=down`);
const jointChange: ScenarioFile = {
  ...stallFile,
  extends: "replace-dead-member",
  changes: [
    {
      kind: "enterJoint",
      changes: [
        { kind: "addVoter", member: "mn-3" },
        { kind: "remove", member: "mn-0" },
      ],
    },
  ],
};
const flexible = "checker/examples/variants/flexible-quorums.variant.ts";

slowTest.for<[string, CheckRequestOptions, string]>([
  ["etcd-3.6", { members: 2 }, "only 1 of 2 voters is running, so no leader can be elected"],
  ["etcd-3.4", { set: down("mn-0") }, "only 1 of 3 voters is running, so no leader can be elected"],
  ["etcd-3.6", { set: down("mn-0", "mn-1") }, "no voter is running"],
  ["etcd-3.6", { crashes: 1, properties: ["ElectionRounds"] }, "only 1 of 3 voters is running"],
  ["etcd-3.6", { members: 2, properties: ["StableLeaderReachable"] }, "only 1 of 2 voters"],
  ["etcd-3.6", { set: ["mn-0.condition=isolated"] }, "no member reaches more than 1 of 3 voters"],
  ["etcd-3.6", { broken: ["mn-0->mn-1"] }, "no member reaches more than 1 of 3 voters"],
  [
    "etcd-3.6+no-check-quorum",
    { scenario: "rejoin", set: down("mn-0", "mn-1") },
    "only 1 of 3 voters is running, so no leader can commit a write",
  ],
  [flexible, { members: 5, set: down("mn-0") }, "only 3 of 5 voters are running"],
  ["etcd-3.6", { scenario: findCase("add-first.json") }, "only 2 of 4 voters are running"],
  ["etcd-3.6+joint", { scenario: jointChange }, "only 1 of 3 new voters is running"],
])("%s with %j loses its quorum", async ([variant, options, cause]) => {
  const row = await ask(variant, {
    scenario: "leader-down",
    properties: [stable],
    electionTick: 3,
    ...options,
  });
  const trace = row.culprit!.trace!;
  const replayed = verifyTrace(trace);

  expect(show(row)).toMatch(/^FAIL \S+ can lose its quorum /);
  expect(row.culprit).toMatchObject({ lacksQuorum: true, reason: trace.reason });
  for (const text of [
    show(row),
    show(...compare(row, row)),
    row.culprit!.reason,
    replayed.ok && replayed.reason,
  ])
    expect(text).toContain(cause);
  expect(show(row) + formatTraceTitle(trace) + trace.reason).not.toMatch(
    /livelock|--election-tick/,
  );
});

slowTest.for<[string, CheckRequestOptions]>([
  ["etcd-3.4", { scenario: "rejoin", electionTick: 3 }],
  ["etcd-3.6", { scenario: "checker/examples/only-one-reaches-all.json" }],
])("%s with %j has a quorum, and livelocks whatever its timeout", async ([variant, options]) => {
  const screen = show(await ask(variant, { ...options, properties: [stable] }));
  expect(screen).toContain("can livelock");
  expect(screen).not.toMatch(/quorum in|--election-tick/);
});
