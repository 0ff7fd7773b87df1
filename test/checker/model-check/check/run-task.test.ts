/** Tests how the findings of methods become the results of a task. Made-up methods replace the searches. */

import { readFileSync } from "node:fs";

import { compact, difference, pick } from "es-toolkit";
import { expect, test, vi } from "vitest";

import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import * as choice from "#checker/model-check/check/methods.ts";
import { policies } from "#checker/model-check/check/policy.ts";
import { summarizeResult } from "#checker/model-check/check/report/json.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { runTask } from "#checker/model-check/check/run-task.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import * as confirm from "#checker/core/confirm.ts";
import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import * as askedSettings from "#checker/core/exhaustive/traces/asked-settings.ts";
import { LimitReachedError, Limits } from "#checker/core/explore/limits.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import {
  ProofFailure,
  type ReportPartialResult,
  type Method,
  type MethodOutcome,
  type Problem,
} from "#checker/core/findings/method.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { UnsupportedModuleError } from "#checker/core/variant-steps/step-call.ts";
import { loadProperties } from "#checker/model-check/options/property-files.ts";
import { NoStartError } from "#checker/model-check/modules/declarations/design.ts";
import { defineModule } from "#test/checker/model-check/check/support.ts";
import { buildFixtureSetup } from "#test/support/builders.ts";
import {
  buildSearch,
  buildTrace,
  holds,
  suspicion,
  unknown,
  violated,
} from "#test/support/findings.ts";
import { methods, planFor } from "#test/support/plan.ts";
import { buildTask } from "#test/support/results.ts";
import { specify } from "#test/support/specify.ts";
import type { Trace } from "#traces/format/documents.ts";
import { UsageError } from "#traces/util/usage-error.ts";

const [rounds, write, stable] = ["ElectionRounds", "EventuallyCommitted", "EventuallyStableLeader"];

type Fake = (
  problem: Problem,
  limits: Limits,
  announce: ReportPartialResult,
) => Partial<MethodOutcome>;
const finds =
  (...findings: Finding[]): Fake =>
  () => ({ findings });
const throws =
  (error: Error): Fake =>
  () => {
    throw error;
  };

const untimedProof = methods.find(({ name }) => name === "untimed")!;
const lastSearch = methods.findLast(({ name }) => name === "exact-progress")!;

interface Case extends Partial<Task> {
  /** These stand in for a proof, and for the exhaustive search that follows it. */
  readonly proof?: Fake;
  readonly exact?: Fake;
  /** Whether the judge sees the traces. It rejects every made-up one. */
  readonly isJudged?: true;
}

function run(
  { proof, exact, isJudged, ...fields }: Case,
  context: Partial<Parameters<typeof runTask>[1]> = {},
) {
  const imitate = (method: Method, fake: Fake): Method => ({
    ...method,
    accepts: () => true,
    run: async (task, limits, announce) => ({
      findings: [],
      searches: [buildSearch()],
      ...fake(task, limits, announce!),
    }),
  });
  vi.spyOn(choice, "selectMethods").mockReturnValue(
    compact([proof && imitate(untimedProof, proof), exact && imitate(lastSearch, exact)]),
  );

  if (!isJudged) {
    vi.spyOn(confirm, "confirmFinding").mockImplementation((finding) => finding);
  }
  vi.spyOn(askedSettings, "noteAskedSettings").mockImplementation((finding) => finding);
  return runTask(buildTask(fields), { limits: new Limits(), ...context });
}

const format = (results: readonly Result[]): string =>
  results.map(({ property, verdict, cause }) => `${property} ${cause ?? verdict}`).join(", ");

const livelock = violated(stable, {
  trace: buildTrace(stable, {
    claim: { property: stable, cycle: { firstStep: 1 } },
    steps: [{ leader: null, members: [] }],
  }),
});
const both = { properties: ["NoPanic", "LogMatching"] };
const alongside = (name: string) => holds("NoPanic", { alsoViolates: [buildTrace(name)] });
const announces =
  (finding: Finding, then: Fake): Fake =>
  (task, limits, announce) => {
    announce({ findings: [finding], searches: [] });
    return then(task, limits, announce);
  };

specify("the results of a task", async (given: Case) => format(await run(given)), {
  "NoPanic holds": {
    "a search follows a proof that gives up": {
      proof: throws(new ProofFailure("no")),
      exact: finds(holds()),
    },
    "or one that runs out of time": {
      proof: throws(new LimitReachedError("time")),
      exact: finds(holds()),
    },
    "a skipped invariant ends nothing": {
      skipped: ["LogMatching"],
      proof: finds(violated("LogMatching")),
      exact: finds(holds()),
    },
    "a trace also exceeds a count": { exact: finds(alongside("StepDowns:0")) },
  },
  "NoPanic holds, LogMatching violated": {
    "a search meets another violation": { exact: finds(holds(), violated("LogMatching")) },
    "the judge sees one on a trace": { exact: finds(alongside("LogMatching")) },
    "that overrules a search": {
      ...both,
      exact: finds(alongside("LogMatching"), holds("LogMatching")),
    },
  },
  "NoPanic holds, LogMatching suspicion": {
    "a search suspects another": { exact: finds(holds(), unknown("LogMatching", suspicion)) },
  },
  "NoPanic violated, LogMatching ended": {
    "unsafety ends it": { ...both, proof: finds(violated()), exact: finds(holds("LogMatching")) },
    "also if that is only announced": {
      ...both,
      proof: announces(violated(), finds()),
      exact: finds(holds("LogMatching")),
    },
  },
  "NoPanic violated, LogMatching error": {
    "a counterexample survives an error": {
      ...both,
      exact: announces(violated(), throws(new UsageError("bad"))),
    },
  },
  "NoPanic error, LogMatching error": {
    "a proof does not": { ...both, proof: finds(holds()), exact: throws(new UsageError("bad")) },
  },
  "NoPanic time": {
    "an attempt runs out of time": {
      ...policies.extra,
      exact: throws(new LimitReachedError("time")),
    },
  },
  "NoPanic unknown": {
    "a module excludes every start": { ...policies.extra, exact: throws(new NoStartError()) },
    "it is not supported": {
      ...policies.extra,
      exact: throws(new UnsupportedModuleError()),
    },
  },
});

test("in the suite, a livelock ends a task only if it refutes what that asks", async () => {
  const task = {
    ...policies.attempt,
    proof: finds(livelock),
    exact: finds(holds()),
  } as const;
  expect(format(await run(task))).toBe("NoPanic holds");
  for (const name of [stable, rounds])
    expect(format(await run({ ...task, properties: ["NoPanic", name] }))).toBe(
      `NoPanic ended, ${name} violated`,
    );
});

test("a counterexample counts only once the judge has confirmed it", async () => {
  const real = JSON.parse(readFileSync("traces/examples/prevote.trace.json", "utf8")) as Trace;
  const claim = { kind: "counterexample", property: "NoPanic", step: 0 } as const;
  const forged = violated("NoPanic", { trace: { ...real, claim, steps: real.steps.slice(0, 1) } });
  for (const exact of [finds(forged), announces(forged, finds())])
    expect(format(await run({ exact, isJudged: true }))).toBe("NoPanic suspicion");
});

test("a first try that gives up keeps its suspicion, and the full search still runs", async () => {
  const searches = [buildSearch({ stopReason: "states" })];
  const search = vi
    .fn<Method["run"]>()
    .mockResolvedValueOnce({ findings: [unknown("NoPanic", suspicion)], searches })
    .mockResolvedValueOnce({ findings: [unknown()], searches });
  const method = { ...invariantSearch, run: search };
  vi.spyOn(choice, "selectMethods").mockReturnValue([method, method]);

  const { setup } = planFor("etcd-3.6", { scenario: "rejoin" }).tasks[0]!;
  const results = await runTask(buildTask({ ...policies.attempt, setup }), {
    limits: new Limits(),
  });
  expect(format(results)).toBe("NoPanic suspicion");
  expect(search).toHaveBeenCalledTimes(2);
});

test.for([
  [{}, ", NoPanic suspicion"],
  [{ skip: ["NoPanic"] }, ""],
  [{ properties: [stable] }, ""],
] as const)("with %j, a panic in a search for progress adds %j", async ([options, added]) => {
  const task = planFor("etcd-3.6", options).tasks.find(({ properties }) =>
    properties.includes(stable),
  )!;
  const exact = () => ({ findings: [holds(stable)], searches: [buildSearch({ panic: "oh" })] });
  expect(format(await run({ ...task, properties: [stable], exact }))).toBe(
    `${stable} holds${added}`,
  );
});

test("a panic counts even if a later method decides the property", async () => {
  const proof = () => ({ searches: [buildSearch({ panic: "oh" })] });
  const task = { properties: [stable], proof, exact: finds(holds(stable)) };
  expect(format(await run(task))).toBe(`${stable} holds, NoPanic suspicion`);
});

test("a method cannot pass off a lack of time as its size", async () => {
  let nowMs = 0;
  const exact: Fake = (_, limits) => {
    nowMs = 2;
    limits.withinStates(9).isReached();
    return { findings: [unknown()], searches: [buildSearch({ stopReason: "states" })] };
  };
  const limits = new Limits({ deadlineMs: 1, nowMs: () => nowMs });
  expect(format(await run({ ...policies.attempt, exact }, { limits }))).toBe("NoPanic time");
});

test("a bug in a method is not taken for an answer, and hides no counterexample", async () => {
  const exact = announces(violated(), throws(Object.assign(new TypeError("bug"), { stack: "" })));
  expect(format(await run({ ...both, exact }))).toBe("NoPanic violated, LogMatching crash");
});

test("what is decided is passed on at once, and a violation interrupts the search", async () => {
  const reports: string[] = [];
  const exact: Fake = (_, limits, announce) => {
    expect([reports, limits.findStopReason()]).toEqual([["NoPanic holds"], null]);
    announce({ findings: [violated("LogMatching")], searches: [] });
    expect(limits.findStopReason()).toBe("ended");
    return {};
  };
  await run(
    { ...both, proof: finds(holds()), exact },
    { onDecided: (results) => reports.push(format(results)) },
  );
  expect(reports).toEqual(["NoPanic holds", "NoPanic holds, LogMatching violated"]);
});

test("a method gets the task's size, and a proof leaves time for the search", async () => {
  const seen: number[][] = [];
  const watch: Fake = (_, { options, remainingMs }) => {
    seen.push([options.maxStates, remainingMs]);
    return {};
  };
  await run(
    { maxStates: 7, proof: watch, exact: watch },
    { limits: new Limits({ deadlineMs: 900, nowMs: () => 0 }) },
  );
  expect(seen).toEqual([
    [7, 600],
    [7, 900],
  ]);
});

test("no method starts after an interrupt", async () => {
  const limits = new Limits({ isInterrupted: () => true });
  expect(format(await run({ exact: finds(holds()) }, { limits }))).toBe("NoPanic interrupted");
});

const invariants = [{ name: "Claim", description: "", checkState: () => null }];
const ofModule = planFor(defineModule({ invariants }), { scenario: "rejoin" }).tasks[0]!.setup;

test.for([
  [{ scenario: "rejoin" }, ["Claim"]],
  [{}, []],
] as const)(
  "with %j, a write is tested for safety and %j, unless skipped",
  async ([options, own]) => {
    const { tasks } = planFor(defineModule({ invariants }), { ...options, skip: ["NoPanic"] });
    await run(tasks.find(({ properties }) => properties.includes(write))!);
    const safety = safetyProperties.map(({ name }) => name);
    expect(vi.mocked(choice.selectMethods).mock.lastCall![1]!.writeInvariants).toEqual(
      difference([...safety, ...own], ["NoPanic"]),
    );
  },
);

test("a result says what it rests on", async () => {
  const finding = violated("NoPanic", { start: "two members", notes: ["a note"] });
  const { scope, setup, search } = buildTask();
  expect(await run({ proof: finds(), exact: finds(finding) })).toEqual([
    {
      search,
      property: "NoPanic",
      verdict: "violated",
      reason: "NoPanic fails",
      method: "exact-progress",
      basis: "exhaustive",
      states: 10,
      bounds: listBounds(scope, setup),
      ...pick(finding, ["trace", "start", "notes"]),
    },
  ]);
});

test("only a write counts the searches that follow it, and only the leader has the picture", async () => {
  const folded = {} as NonNullable<MethodOutcome["folded"]>;
  const exact = () => ({
    findings: [holds(stable), holds(write)],
    searches: [buildSearch(), buildSearch()],
    folded,
  });
  const results = await run({ properties: [stable, write], exact });
  expect(results.map(({ states, picture }) => [states, picture])).toEqual([
    [10, folded],
    [20, undefined],
  ]);
});

test("a search names a panic that it saw and, if it is complete, a budget that it never used", async () => {
  const setup = buildFixtureSetup({}, { budgets: { transfers: 1, proposals: 1 } });
  const searches = [buildSearch({ panic: "oh", actions: { propose: 1 } })];
  const results = await run({
    ...both,
    setup,
    exact: () => ({ findings: [holds("LogMatching"), unknown()], searches }),
  });
  expect(results[0]!.notes).toEqual(['a member can panic, which violates NoPanic: "oh"']);
  expect(results[1]!.notes!.slice(1).join()).toMatch(
    /^\S+ allows leader transfers, but no execution has any$/,
  );
});

test('only "holds" for a module rests on a tested assumption', async () => {
  const searches = [buildSearch({ reductions: ["term normalization"] })];
  const task = {
    ...both,
    exact: () => ({ findings: [holds(), violated("LogMatching")], searches }),
  };
  const results = [...(await run({ ...task, setup: ofModule })), ...(await run(task))];
  expect(results.map(({ assumes }) => assumes?.length)).toEqual([
    1,
    undefined,
    undefined,
    undefined,
  ]);
  expect(results.map(({ coverage }) => coverage?.isExact)).toEqual([
    true,
    true,
    undefined,
    undefined,
  ]);
});

const worst = <const Bound>(bound: Bound, value: number | "unbounded" = 3, fields = {}) => ({
  worstCase: { bound, value, ...fields },
});
const collisions = { withoutCollisions: true } as const;

test.for<[string, Finding[], object]>([
  [
    "a complete search",
    [holds(rounds, worst("exact", 3, collisions))],
    { lowerBound: 3, ...collisions },
  ],
  ["a proof", [holds(rounds, worst("atMost"))], { upperBound: 3 }],
  [
    "a search after a proof",
    [holds(rounds, worst("atMost", 5)), holds(rounds, worst("exact"))],
    { worst: 3 },
  ],
  [
    "a partial search",
    [{ ...unknown(rounds), ...worst("atLeast", 1) } as Finding],
    { lowerBound: 1 },
  ],
  ["a cycle", [violated(rounds, worst("atLeast", "unbounded")), livelock], { worst: "unbounded" }],
  [
    "an exceeded limit",
    [violated(rounds, worst("atLeast", 2)), violated(rounds, worst("exact"))],
    { worst: 3 },
  ],
  ["a search with a livelock", [holds(rounds, worst("exact")), livelock], {}],
  ["a proof with a livelock", [holds(rounds, worst("atMost")), livelock], {}],
])("the worst case from %s claims no more than was shown", async ([, findings, expected]) => {
  const [result] = await run({ properties: [rounds], exact: finds(holds(stable), ...findings) });
  expect(
    pick(summarizeResult(result!), ["worst", "upperBound", "lowerBound", "withoutCollisions"]),
  ).toEqual(expected);
});

test("a task without a size has no limit on states, and can name a user's property", async () => {
  const customProperties = loadProperties(invariants);
  const proof = vi.fn(finds());
  await run({ properties: ["Claim"], proof }, { customProperties });
  const [{ properties }, { options }] = proof.mock.lastCall!;
  expect([properties, options.maxStates]).toEqual([customProperties, Infinity]);
});

test("a result that is passed on early has its coverage", async () => {
  const early: Result[] = [];
  await run(
    { ...both, setup: ofModule, proof: finds(), exact: finds(holds()) },
    { onDecided: (results) => early.push(...results) },
  );
  expect(early[0]).toHaveProperty("coverage");
});

test.for([
  ["time", true],
  ["states", undefined],
] as const)(
  "after one method has run out of %s, isCutShort is %s",
  async ([stopReason, isCutShort]) => {
    const proof = () => ({ searches: [buildSearch({ stopReason })] });
    const [result] = await run({ proof, exact: finds(holds()) });
    expect(result!.isCutShort).toBe(isCutShort);
  },
);

test("the picture is that of the last search", async () => {
  const [partial, whole] = [{}, {}] as NonNullable<MethodOutcome["folded"]>[];
  const [result] = await run({
    properties: [stable],
    proof: () => ({ folded: partial! }),
    exact: () => ({ findings: [holds(stable)], folded: whole! }),
  });
  expect(result!.picture).toBe(whole);
});

test("the states and the unused budgets of a result are those of its first search", async () => {
  const setup = buildFixtureSetup({}, { budgets: { transfers: 1, soloCampaigns: 1 } });
  const searches = [buildSearch({ states: 3, actions: {} }), buildSearch()];
  const results = await run({ setup, exact: () => ({ findings: [holds()], searches }) });
  expect(results).toMatchObject([
    { states: 3, notes: [expect.stringContaining("leader transfers")] },
  ]);
});

test("the bounds of a result depend on what is asked", async () => {
  const [result] = await run({ properties: ["StepDowns:0"], exact: finds() });
  expect(result?.bounds?.conditions?.join()).toContain("only deposed leaders count");
});

test("a method that is abandoned keeps its count, although the next one never begins", async () => {
  let isInterrupted = false;
  const abandoned: Method = {
    ...invariantSearch,
    async run(_, limits) {
      isInterrupted = true;
      await limits.pollOrThrow(5000);
      return { findings: [], searches: [] };
    },
  };
  vi.spyOn(choice, "selectMethods").mockReturnValue([abandoned, invariantSearch]);
  const limits = new Limits({ isInterrupted: () => isInterrupted });
  const results = await runTask(buildTask({ properties: ["NoPanic"] }), { limits });
  expect(results).toMatchObject([{ cause: "interrupted", states: 5000 }]);
});
