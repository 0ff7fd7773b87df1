/** Tests the comparison of a change with its base, without the rest of its suite. */

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import {
  andThen,
  campaign,
  ignore,
  isMessage,
  send,
  stepDown,
  update,
  type VariantModule,
} from "#checker/api.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { findComparison } from "#checker/model-check/check/report/comparison.ts";
import { runTask } from "#checker/model-check/check/run-task.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import { CaseRunner } from "#checker/model-check/methods/comparison/case-runner.ts";
import { describeCase, listCases } from "#checker/model-check/methods/comparison/cases.ts";
import { maxWaitInTimeouts } from "#checker/model-check/methods/comparison/measure.ts";
import { recordMeasuredRun } from "#checker/model-check/methods/comparison/record-case.ts";
import { tally, type Pair } from "#checker/model-check/methods/comparison/tally.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, scaleSamples, selectTasks } from "#test/support/plan.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

const step: VariantModule["step"] = (node, input, rules, base) => base(node, input, rules);

const define = (fields: Partial<VariantModule> = {}) =>
  loadVariantModuleObject({ extends: "etcd-3.6", step, ...fields }, resolveVariant);

const planComparison = (variant: string | RaftVariant, options: CheckRequestOptions = {}) =>
  selectTasks(planFor(variant, options), "baseComparison");

/** Also returns a line for each difference, such as "worse write: the leader crashes (3)". */
async function compare(
  variant: string | RaftVariant,
  options: CheckRequestOptions,
  effort: number,
) {
  const outcome = await runPlan(scaleSamples(planComparison(variant, options), effort));
  const { comparison, trace, bounds } = findComparison(outcome) ?? {};
  const lines = (comparison?.differences ?? []).map(
    ({ direction, measure, description, members }) =>
      `${direction} ${measure}: ${description} (${members})`,
  );
  if (trace !== undefined)
    expect(verifyTrace(trace)).toMatchObject({ ok: true, isViolation: false });
  return { ...outcome, comparison, trace, bounds, lines };
}

// The table

function listCasesOf(variant: RaftVariant, members: number, voters = members) {
  const { setup } = planComparison(variant, { members }).tasks[0]!;
  return listCases({ members, voters }, setup);
}

test("a case is one event or a follower that returns, and has a text of its own", () => {
  const cases = listCasesOf(define({ inputs: { nudge: { peer: "any" } } }), 3);
  const texts = cases.map(describeCase);

  expect(new Set(texts).size).toBe(22);
  expect(texts).toHaveLength(22);
  expect(texts).toContain("the leader is cut off");
  expect(texts).toContain("a follower is cut off and returns after two writes");
  expect(texts).toContain("a follower gets the input nudge about the leader");
});

test("a release without membership changes meets none", () => {
  const texts = listCasesOf(define({ extends: "etcd-3.3" }), 3).map(describeCase);
  expect(texts.filter((text) => /removed|added/.test(text))).toEqual([]);
});

extendedTest.for([3, 2])("the model repeats every case of %i voters", (count, context) => {
  const variant = define({ inputs: { nudge: {} } });
  const { setup } = planComparison(variant).tasks[0]!;
  const voters = resolveSetupRules(setup).members.slice(0, count);
  const scenario = { ...setup.scenario, electionTick: 5, voters, learners: [] };
  const options = { seed: getTestSeed(context), latency: 0.1, records: true };
  const runner = new CaseRunner({ ...setup, scenario }, options);

  for (const benchmarkCase of listCasesOf(variant, 3, count)) {
    const number = range(20).find((each) => runner.runCase(benchmarkCase, each) !== null)!;
    const { trace } = recordMeasuredRun(runner, benchmarkCase, number, "laterRead")!;
    expect(trace.reason, describeCase(benchmarkCase)).not.toContain("cannot repeat");
    expect(trace.steps.some(({ action }) => action.kind === "read")).toBe(true);
  }
});

slowTest(
  "the trace of a run has its notices, and the messages that members send as they start",
  () => {
    const module: VariantModule<unknown, "peerDown"> = {
      extends: "etcd-3.6",
      inputs: { peerDown: { peer: "down" } },
      step(node, input, rules, base) {
        if (input.kind === "peerDown")
          return input.peer === node.lead ? stepDown(ignore(node), input, rules) : ignore(node);
        const result = base(node, input, rules);
        // The next member is still down when it is sent, if they all restart at once.
        const next = (node.id % 3) + 1;
        return input.kind === "restart" ? send(result, next, "MsgHeartbeatResp") : result;
      },
    };
    const variant = define(module as VariantModule);
    const { setup } = planComparison(variant, { members: 3 }).tasks[0]!;
    const runner = new CaseRunner(setup, { seed: 1, latency: 0.1, records: true });
    const leaderCrashes = listCasesOf(variant, 3).find(({ kind }) => kind === "crash")!;
    const { trace } = recordMeasuredRun(runner, leaderCrashes, 0, "elections")!;

    expect(trace.reason).not.toContain("cannot repeat");
    expect(trace.steps.filter(({ action }) => action.kind === "notice")).toHaveLength(2);
    expect(trace.scenarioSettings).toMatchObject({ queuesWhileDown: true });
    expect(verifyTrace(trace)).toMatchObject({ ok: true });
  },
);

// The statistics

/** Returns 100 pairs, of which the first `count` have these figures for the change. */
function createPairs(count: number, figures: Partial<Pair["changed"]>): Pair[] {
  const times = { read: 1, write: 1, laterRead: 1, laterWrite: 1, catchUp: 1 };
  const base = { ...times, elections: 1, failedTransfers: 0, snapshots: 0 };
  return range(100).map((number) => ({
    number,
    base,
    changed: number < count ? { ...base, ...figures } : base,
  }));
}

test.for([
  ["25 more elections", 25, { elections: 2 }, "elections", 5],
  ["a time that is 6 % of a timeout longer", 100, { write: 1.06 }, "write", 10],
  ["a negligible time", 100, { write: 1.04 }, "write", 0],
  [
    "a leader that serves on after a failed transfer",
    100,
    { write: 0, failedTransfers: 1 },
    "write",
    0,
  ],
  ["a cluster that is too stuck to elect", 100, { elections: 0, catchUp: 6 }, "elections", 0],
] as const)("the score of %s", ([, count, figures, measure, score]) => {
  expect(tally(createPairs(count, figures), measure).score).toBeCloseTo(score);
});

test("differences lean to one side unless they nearly cancel out", () => {
  const withGains = (count: number) => [
    ...createPairs(12, { elections: 2 }),
    ...createPairs(count, { elections: 0 }),
  ];
  expect([0, 3, 5].map((count) => tally(withGains(count), "elections").leans)).toEqual([
    true,
    true,
    false,
  ]);
});

test("a loss whose plain means show a gain is none", () => {
  const failed = createPairs(50, { write: 0, failedTransfers: 1 }).slice(0, 50);
  const slow = createPairs(50, { write: 1.5 }).slice(0, 50);
  expect(tally(slow, "write").score).toBeGreaterThan(7);
  expect(tally([...failed, ...slow], "write").score).toBe(0);
});

// What is found

slowTest("a removal that the leader drops is neither a gain nor a loss", async (context) => {
  const stubborn = define({
    step: (node, input, rules, base) =>
      input.kind === "propose" && input.change?.kind === "remove"
        ? ignore(node)
        : base(node, input, rules),
  });
  const { lines } = await compare(stubborn, { seed: getTestSeed(context), members: 2 }, 0.1);
  expect(lines).toEqual([]);
});

slowTest("a refused write is not served by an entry of the leader's own", (context) => {
  const refusing = define({
    step(node, input, rules, base) {
      if (input.kind === "propose") return { ...ignore(node), error: "refused" };
      const result = base(node, input, rules);
      if (input.kind !== "tick" || result.node.role !== "leader") return result;
      return andThen(result, (next) => base(next, { kind: "propose", draws: input.draws }, rules));
    },
  });
  const { setup } = planComparison(refusing).tasks[0]!;
  const runner = new CaseRunner(setup, { seed: getTestSeed(context), latency: 0.1 });
  const benchmarkCase = listCasesOf(refusing, 3).find(({ kind }) => kind === "compact")!;
  expect(runner.runCase(benchmarkCase, 0)!.outcome.laterWrite.value).toBe(maxWaitInTimeouts);
});

slowTest("a module that acts like its base has no difference", async (context) => {
  const { comparison } = await compare(define(), { seed: getTestSeed(context), members: 2 }, 0.05);
  expect(comparison).toMatchObject({ differences: [], untriedCases: 0, undecidedCases: 0 });
  expect(comparison!.cases).toBeGreaterThan(10);
});

extendedTest("other draws from the same distribution make no difference", async (context) => {
  const mirrored = define({
    init: ({ timeout }) => ({ timeout }),
    step(node, input, rules, base) {
      const draws = input.draws.map((draw) => 3 * rules.electionTick - 1 - draw);
      return base(node, { ...input, draws }, rules);
    },
  });
  expect((await compare(mirrored, { seed: getTestSeed(context) }, 1)).lines).toEqual([]);
});

extendedTest(
  "the target of a transfer loses in ra-ad5e674, which changes no verdict",
  async (context) => {
    const options = { seed: getTestSeed(context), members: 2 };
    const { lines, results, trace, comparison } = await compare(
      findCase("ra-ad5e674"),
      options,
      0.1,
    );
    expect(lines).toContain("worse failedTransfers: leadership is transferred (2)");
    expect(results).toEqual([]);
    const transfer = trace!.steps.find(({ action }) => action.kind === "transfer")!;
    expect(comparison!.firstStep).toBe(transfer.number);
  },
);

extendedTest.for([
  ["ra-ad5e674", /^worse failedTransfers: leadership is transferred/m],
  ["nats-5314", /^worse failedTransfers: leadership is transferred/m],
  ["logcabin-e333046", /^worse read: the logs are compacted \(3\)$/m],
  ["tikv-8216", /^worse write: the leader crashes \(3\)$/m],
  ["hashicorp-494", /^worse elections: a follower .* after two writes/m],
  ["scylladb-30099", /^worse elections: a follower restarts \(3\)$/m],
] as const)("the cases show the harm of %s", async ([name, line], context) => {
  const { lines, comparison } = await compare(findCase(name), { seed: getTestSeed(context) }, 1);
  expect(lines.join("\n")).toMatch(line);
  expect(comparison!.untriedCases).toBe(0);
});

extendedTest.for([
  ["braft-465", 3, 4, /^worse elections: all members restart/m],
  ["etcd-5879", 2, 1.5, /^worse elections: a follower crashes and quickly restarts/m],
] as const)(
  "rare harm of %s shows with more runs",
  async ([name, members, effort, line], context) => {
    const { lines } = await compare(
      findCase(name),
      { seed: getTestSeed(context), members },
      effort,
    );
    expect(lines.join("\n")).toMatch(line);
  },
);

extendedTest.for([1, 2, 3])("member %i has its turn to restart", async (id, context) => {
  // As in scylladb#30099, this member wins every election at which it boots with the others.
  const hasty = define({
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      if (input.kind !== "restart" || node.id !== id) return result;
      return campaign(result, input, { ...rules, preVote: false });
    },
  });
  const { lines } = await compare(hasty, { seed: getTestSeed(context), members: 3 }, 1);
  expect(lines.join("\n")).toMatch(/^worse elections: a follower restarts/m);
  expect(lines).toContain("better write: all members restart (3)");
});

extendedTest.for([
  ["etcd-3.4", true, "better"],
  ["etcd-3.6", false, "worse"],
] as const)(
  "a rejoin shows what %s does with preVote: %s",
  async ([release, preVote, direction], context) => {
    const switched = define({
      extends: release,
      step: (node, input, rules, base) => base(node, input, { ...rules, preVote }),
    });
    const { lines } = await compare(switched, { seed: getTestSeed(context), members: 3 }, 0.5);
    expect(lines.join("\n")).toMatch(
      new RegExp(`^${direction} elections: a follower is cut off and returns`, "m"),
    );
  },
);

extendedTest.for([
  ["resigns", false, []],
  ["refuses writes from then on", true, ["worse laterWrite: the leader gets the input order (3)"]],
] as const)("a leader that %s on an input of its own", async ([, refuses, expected], context) => {
  const obedient = define({
    inputs: { order: {} },
    own: { refuses: false },
    init: () => ({}),
    step(node, input, rules, base) {
      if (input.kind === "propose" && node.own["refuses"]) return ignore(node);
      if ((input.kind as string) !== "order") return base(node, input, rules);
      if (node.role !== "leader") return ignore(node);
      return refuses
        ? update(ignore(node), { own: { refuses } })
        : stepDown(ignore(node), input, rules);
    },
  });
  const { lines } = await compare(obedient, { seed: getTestSeed(context), members: 3 }, 0.2);
  expect(lines).toEqual(expected);
});

extendedTest("a cluster boots with the durable fields that init gives it", async (context) => {
  const slow = define({
    own: { isSlow: false },
    durable: ["isSlow"],
    init: ({ timeout }) => ({ own: { isSlow: true }, timeout: 2 * timeout }),
    step(node, input, rules, base) {
      const factor = node.own["isSlow"] ? 2 : 1;
      return base(node, { ...input, draws: input.draws.map((draw) => factor * draw) }, rules);
    },
  });
  const { lines } = await compare(slow, { seed: getTestSeed(context), members: 2 }, 0.15);
  expect(lines).toContain("worse write: all members restart (2)");
});

// What goes wrong

const panicking = () =>
  define({
    step: (node, input, rules, base) =>
      isMessage(input, "MsgTimeoutNow")
        ? { ...ignore(node), panic: "not now" }
        : base(node, input, rules),
  });

slowTest("a panic in a case fails a check that asks about panics", async () => {
  const { verdict, culprit } = await compare(panicking(), { members: 2 }, 0.05);
  expect([verdict, culprit!.property]).toEqual(["fail", "NoPanic"]);
  expect(verifyTrace(culprit!.trace!)).toMatchObject({ ok: true, isViolation: true });
});

slowTest("a panic leaves the comparison alone unknown", async () => {
  const { culprit } = await compare(
    panicking(),
    { members: 2, properties: ["BaseComparison"] },
    0.05,
  );
  expect(culprit).toMatchObject({
    verdict: "unknown",
    reason:
      'a member panics: "not now", if leadership is transferred (2 members); check NoPanic too for a trace',
  });
});

test.for<[string, Partial<VariantModule>]>([
  ["excludes every initial state", { allowsStart: (nodes) => nodes.every(({ term }) => term > 0) }],
  ["no cluster of 3 voters settled", { step: (...args) => ({ ...step(...args), sent: [] }) }],
  [
    "broken",
    {
      step(node, input, rules, base) {
        if (rules.electionTick === 10 && input.kind === "deliver") throw new Error("broken");
        return base(node, input, rules);
      },
    },
  ],
])("a comparison that cannot be made says %s, and affects no answer", async ([reason, fields]) => {
  const { results, advisoryResults } = await compare(define(fields), { members: 3 }, 0.002);
  expect(results).toMatchObject([{ property: "CodeCoverage" }]);
  expect(advisoryResults[0]!.reason).toContain(reason);
});

slowTest("a module whose messages multiply cannot hold up the comparison", async () => {
  const chatty = define({
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      return isMessage(input, "MsgHeartbeatResp")
        ? base(node, { ...input, kind: "tick", fires: false }, rules)
        : result;
    },
  });
  const { advisoryResults } = await compare(chatty, { members: 3, latency: 0 }, 0.001);
  expect(advisoryResults).toHaveLength(1);
});

test("a limit leaves no figures, which would depend on the speed of the machine", async () => {
  const limits = new Limits({ isInterrupted: () => true });
  const [result] = await runTask(planComparison(define()).tasks[0]!, { limits });
  expect([result!.cause, result!.comparison]).toEqual(["interrupted", undefined]);
});

// The plan

test("the options and a module's timing set the sizes, the timeout and the latency", () => {
  const options = {
    members: 5,
    heartbeatInterval: 50,
    electionTimeout: 400,
    latency: 4,
    effort: 2,
  };
  expect(planComparison(define(), options).tasks).toMatchObject([
    {
      scope: { latencyMs: 4, sizes: [5], effort: 2 },
      setup: { scenario: { electionTick: 8, tickMs: 50 } },
    },
  ]);
  expect(planComparison(define({ timing: { skew: 2, delay: 1 } })).tasks).toMatchObject([
    { scope: { latencyMs: 50 }, setup: { scenario: { electionTick: 13, tickMs: 100 } } },
  ]);
});

test("--property runs it alone, and --quick and --skip leave it out", () => {
  const listKinds = (options: CheckRequestOptions) =>
    planFor(define(), options).tasks.map(({ search }) => search.kind);
  const properties = ["BaseComparison"];

  expect(listKinds({ properties })).toEqual(["baseComparison"]);
  expect(listKinds({ quick: true })).not.toContain("baseComparison");
  expect(listKinds({ skip: properties })).not.toContain("baseComparison");
  expect(() => planFor("etcd-3.6", { properties })).toThrow("etcd-3.6 is a release");
  expect(() => planFor(define(), { properties, crashes: 1 })).toThrow("chooses its own faults");
});

slowTest(
  "a size at which only the base gets a leader leaves the comparison undecided",
  async () => {
    const smallOnly = define({
      step: (node, input, rules, base) =>
        input.kind === "tick" && rules.members.length > 3
          ? { node, sent: [] }
          : base(node, input, rules),
    });
    const { advisoryResults } = await compare(smallOnly, {}, 0.1);
    expect(advisoryResults).toMatchObject([{ verdict: "unknown" }]);
  },
);
