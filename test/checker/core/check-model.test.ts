/** Tests which method gets which properties and limits, and what is kept of its run. The methods are made up. */

import { noop } from "es-toolkit";
import { expect, test, vi } from "vitest";

import { checkModel } from "#checker/core/check-model.ts";
import * as confirm from "#checker/core/confirm.ts";
import { LimitReachedError, Limits } from "#checker/core/explore/limits.ts";
import { isViolated, type Finding } from "#checker/core/findings/finding.ts";
import {
  ofKind,
  ProofFailure,
  selectProperties,
  wasStopped,
  type Method,
  type MethodRun,
  type Problem,
} from "#checker/core/findings/method.ts";
import { listOpenProperties, listProved } from "#checker/core/open-properties.ts";
import { findProperty, type Property } from "#checker/core/properties/properties.ts";
import { runMethod } from "#checker/core/run-method.ts";
import { buildFixtureSetup } from "#test/support/builders.ts";
import {
  buildRun,
  buildSearch,
  buildTrace,
  holds,
  suspicion,
  unknown,
  vacuous,
  violated,
} from "#test/support/findings.ts";
import { specify } from "#test/support/specify.ts";

const [rounds, write, stable] = ["ElectionRounds", "EventuallyCommitted", "EventuallyStableLeader"];

const ask = (...names: string[]): Problem => ({
  scope: { kind: "scenario" },
  setup: buildFixtureSetup(),
  properties: names.map((name) => findProperty(name)!),
});
const finds = (findings: Finding[] = [], searches = [buildSearch()]) =>
  vi.fn<Method["run"]>().mockResolvedValue({ findings, searches });
const buildMethod = (fields: Partial<Method> = {}): Method => ({
  name: "exact-invariants",
  kind: "exhaustive",
  accepts: () => true,
  run: finds(),
  ...fields,
});
const formatNames = (properties: readonly Property[] = []) =>
  properties.map(({ name }) => name).join(", ") || "nothing";
const trustTraces = () =>
  vi.spyOn(confirm, "confirmFinding").mockImplementation((finding) => finding);

// What is left for a method

/** A finding stands for a complete run of the same method. */
function listOpen([problem, earlier, method]: [
  Problem,
  (Finding | MethodRun)[],
  Partial<Method>?,
]) {
  const runs = earlier.map((each) => ("verdict" in each ? buildRun([each]) : each));
  return formatNames(listOpenProperties(problem, buildMethod(method), runs));
}

const safety = ask("NoPanic");
const exceeded = (bound: "exact" | "atLeast", value: number | "unbounded" = 3) =>
  violated(rounds, { worstCase: { bound, value } });
const stopped = buildRun([unknown(), holds(stable)], { stopReason: "states" });

specify("what is open", listOpen, {
  NoPanic: {
    "another method has left it undecided": [safety, [unknown()], { name: "untimed" }],
    "this method was stopped at it": [safety, [stopped, holds(stable)]],
    "only another property is violated": [safety, [violated("LogMatching")]],
    "the method accepts nothing else": [
      ask("NoPanic", stable),
      [],
      { accepts: ({ name }) => name === "NoPanic" },
    ],
    "the method has the suspicion that it needs": [
      safety,
      [stopped, buildRun([holds(write), unknown(rounds, suspicion)])],
      { needsSuspicion: true },
    ],
  },
  nothing: {
    "the method lacks the suspicion that it needs": [safety, [stopped], { needsSuspicion: true }],
    "the method says that it is needless": [safety, [], { isNeedless: () => true }],
    "this method has since run to its end": [safety, [stopped, unknown()]],
    "it holds": [safety, [holds()], { name: "untimed" }],
    "it is vacuous": [safety, [vacuous()], { name: "untimed" }],
    "it is violated": [safety, [violated(stable), violated()]],
    "a count is known exactly": [ask(rounds), [exceeded("exact")]],
    "it is unbounded": [ask(rounds), [exceeded("atLeast", "unbounded")]],
    "a proof cannot raise a lower bound": [ask(rounds), [exceeded("atLeast")], { kind: "proof" }],
    "a livelock has refuted a write": [ask(write), [violated(stable)]],
  },
  [rounds]: {
    "a search can raise a lower bound": [ask(rounds), [exceeded("atLeast")]],
    "so can a sample": [ask(rounds), [exceeded("atLeast")], { kind: "sample" }],
    "a count is still searched beside a livelock": [ask(rounds), [violated(stable)]],
    "a model without time has no premise": [
      { ...ask(rounds), setup: buildFixtureSetup({ skew: "async" }) },
      [],
    ],
  },
  [stable]: { "a count that holds still needs its premise": [ask(rounds), [holds(rounds)]] },
  [`${write}, ${stable}`]: { "a panic refutes no write": [ask(write), [violated()]] },
});

test("only what holds by a proof is proved, even if it is just a premise", () => {
  const runs = [
    buildRun([holds(stable), unknown(rounds), vacuous(write)], { kind: "proof" }),
    buildRun([holds()]),
  ];
  expect(formatNames(listProved(ask("NoPanic", "LogMatching", rounds, write), runs))).toBe(stable);
});

test("properties are selected by any of several kinds", () => {
  const problem = ask("NoPanic", stable, "StepDowns:0");
  expect(selectProperties(problem, "progress", "counter")).toEqual(problem.properties.slice(1));
  expect(problem.properties.map(ofKind("progress", "counter"))).toEqual([false, true, true]);
});

// One method after another

test("each group gets its own run, and learns what has been proved", async () => {
  const run = finds();
  const methods = [
    buildMethod({ kind: "proof", run: finds([holds()]) }),
    buildMethod({ run, nameGroup: ({ kind }) => kind }),
  ];
  await checkModel(ask("NoPanic", "LogMatching", rounds), new Limits(), { methods });
  expect(
    run.mock.calls.map(([{ properties, proved }]) => [properties, proved].map(formatNames)),
  ).toEqual([
    ["LogMatching", "NoPanic"],
    [`${rounds}, ${stable}`, "NoPanic"],
  ]);
});

test.for([
  ["by default, a violation ends nothing", {}, 2],
  ["one final finding among others spares the next group", { isFinal: isViolated }, 1],
] as const)("%s", async ([, strategy, count]) => {
  trustTraces();
  const methods = [
    buildMethod({ run: finds([holds("LogMatching"), violated()]), nameGroup: ({ name }) => name }),
  ];
  const { runs } = await checkModel(ask("NoPanic", stable), new Limits(), { methods, ...strategy });
  expect(runs).toHaveLength(count);
});

// One run

const runOnce = (fields: Partial<Method>) =>
  runMethod(buildMethod(fields), safety, new Limits(), noop);
const sized = (maxStates: number) =>
  ({ kind: "proof", chooseSize: () => ({ maxStates, maxFrontier: 5 }) }) as const;

test.for<[string, Partial<Method>, string, object]>([
  [
    "a method with a size gets that, and all the time",
    sized(10),
    "scenario",
    { maxStates: 10, maxFrontier: 5, deadlineMs: 900 },
  ],
  ["its size cannot exceed that of the check", sized(200), "scenario", { maxStates: 100 }],
  [
    "a sample of a scenario leaves time for the search",
    { kind: "sample" },
    "scenario",
    { deadlineMs: 600 },
  ],
  ["a sample of another scope does not", { kind: "sample" }, "latency", { deadlineMs: 900 }],
])("%s", async ([, fields, kind, expected]) => {
  const run = finds();
  const limits = new Limits({ maxStates: 100, deadlineMs: 900, nowMs: () => 0 });
  await runMethod(buildMethod({ ...fields, run }), { ...safety, scope: { kind } }, limits, noop);
  expect(run.mock.lastCall?.[1].options).toMatchObject(expected);
});

test.for([
  [new ProofFailure("it is hard"), { states: 0, stopReason: null, failure: "it is hard" }],
  [new LimitReachedError("states"), { states: 0, stopReason: "states" }],
] as const)(
  "a run that throws %s records what it examined and assumed, and why it gave up",
  async ([error, search]) => {
    const fields = { kind: "proof", moduleAssumptions: ["little"] } as const;
    expect(await runOnce({ ...fields, run: () => Promise.reject(error) })).toEqual(
      buildRun([], { ...fields, examined: ["NoPanic"], searches: [search] }),
    );
  },
);

test("an invariant that several traces violate gets one finding: its own, or else the first", async () => {
  trustTraces();
  const alsoViolates = [
    buildTrace("NoPanic"),
    buildTrace("Mine"),
    buildTrace("LogMatching"),
    buildTrace("LogMatching", { reason: "again" }),
  ];
  const own = violated("NoPanic", { alsoViolates });
  expect((await runOnce({ run: finds([own]) })).findings).toEqual([own, violated("LogMatching")]);
});

test("the first panic is a suspicion, unless the run has a finding about panics", async () => {
  const searches = [{}, { panic: "first" }, { panic: "second" }].map(buildSearch);
  const listFindings = async (...own: Finding[]) =>
    (await runOnce({ run: finds(own, searches) })).findings;
  expect(await listFindings()).toEqual([
    unknown("NoPanic", { kind: "unrecordedPanic", message: "first" }),
  ]);
  expect(await listFindings(holds(stable), unknown())).toEqual([holds(stable), unknown()]);
});

specify("a method was stopped", wasStopped, {
  yes: { "one search was": { searches: [buildSearch(), buildSearch({ stopReason: "states" })] } },
  no: { "none was": { searches: [buildSearch()] } },
});
