/** Tests what a command accepts from Redis, and what it reuses. */

import { attempt, once } from "es-toolkit";
import { expect, test, vi } from "vitest";

import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import { afterError, afterLimit } from "#checker/verdict/decide-verdict.ts";
import { nameJob } from "#checker/model-check/check/executors/queue-connection.ts";
import {
  isReusable,
  readAllResults,
  readSomeResults,
} from "#checker/model-check/check/executors/queue-results.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { runTask } from "#checker/model-check/check/run-task.ts";
import { reportUnfinishedTask } from "#checker/model-check/check/task.ts";
import * as confirm from "#checker/core/confirm.ts";
import * as askedSettings from "#checker/core/exhaustive/traces/asked-settings.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { noPanicInvariant } from "#checker/core/properties/invariants.ts";
import * as design from "#checker/model-check/modules/declarations/design.ts";
import { simulated } from "#test/checker/model-check/check/report/rows.ts";
import { writeFile, writeModule } from "#test/checker/model-check/modules/modules.support.ts";
import { buildTrace } from "#test/support/findings.ts";
import { planFor } from "#test/support/plan.ts";
import { buildResult } from "#test/support/results.ts";
import { specify } from "#test/support/specify.ts";
import { slowTest } from "#test/support/suite.ts";
import * as reading from "#traces/format/read.ts";

const throughJson = <Value>(value: Value) => JSON.parse(JSON.stringify(value)) as Value;

const planTask = (variant: string, property = "EventuallyStableLeader") =>
  planFor(variant, { scenario: "rejoin", electionTick: 3, properties: [property] }).tasks[0]!;

const task = planTask("etcd-3.4");
const findLivelock = once(
  async () => throughJson(await runTask(task, { limits: new Limits() }))[0]!,
);

test("JSON loses nothing of a task", () => {
  const plans = [
    planFor(writeModule("")),
    planFor("etcd-3.6"),
    planFor("etcd-3.6", { delay: "async", properties: ["safety"] }),
  ];
  const tasks = plans.flatMap((plan) => plan.tasks);
  expect(throughJson(tasks)).toEqual(structuredClone(tasks));
});

test("a job gets another ID when a file that its module imports changes", () => {
  const module = writeModule("", 'import "./imported.mjs";');
  const [first, same, other] = [1, 1, 2].map((value) => {
    writeFile(`export const value = ${value};`, "imported.mjs");
    return nameJob(planTask(module));
  });
  expect([same === first, other === first]).toEqual([true, false]);
});

test("a real counterexample is accepted, but only for its own variant", async () => {
  const livelock = await findLivelock();
  expect(readAllResults([livelock], task)).toEqual([{ ...livelock, verdict: "violated" }]);
  expect(() => readAllResults([livelock], planTask("etcd-3.6"))).toThrow("does not confirm");
});

test("a real counterexample is rejected for another scenario or property", async () => {
  const livelock = await findLivelock();
  const options = { scenario: "rejoin", electionTick: 3, properties: [livelock.property] };
  for (const other of [{ electionTick: 4 }, { set: ["mn-1.term=151"] }, { delay: 1 }]) {
    const [otherTask] = planFor("etcd-3.4", { ...options, ...other }).tasks;
    expect(() => readAllResults([livelock], otherTask!)).toThrow("does not confirm");
  }

  const ofSafety = planTask("etcd-3.4", "NoPanic");
  const holds = buildResult("NoPanic", "holds");
  for (const forged of [[{ ...livelock, property: "NoPanic" }], [holds, livelock]])
    expect(() => readAllResults(forged, ofSafety)).toThrow("does not confirm");
});

slowTest("a real counterexample with other rules answers no task of the suite", async () => {
  const [leased] = planFor("etcd-3.6", { scenario: "reads", set: ["readOnly=leaseBased"] }).tasks;
  const results = throughJson(await runTask(leased!, { limits: new Limits() }));
  expect(readAllResults(results, leased!)).toMatchObject([{ verdict: "violated" }]);
  for (const each of planFor("etcd-3.6").tasks)
    expect(() => readSomeResults(results, each), each.search.id).toThrow("does not confirm");
});

test.for<[string, (real: Result) => unknown]>([
  ["no list", () => null],
  ["no result for the property", () => []],
  ["an unknown verdict", (real) => [{ ...real, verdict: "fine" }]],
  ["a violation without a trace", ({ trace, ...rest }) => [rest]],
  [
    "a trace that lacks a step",
    (real) => [{ ...real, trace: { ...real.trace, steps: real.trace!.steps.slice(1) } }],
  ],
])("rejects %s", async ([, forge]) => {
  const forged = forge(await findLivelock());
  expect(() => readAllResults(forged, task)).toThrow("Redis has an invalid result");
});

test("a result can neither control the terminal nor pass for that of another search", () => {
  const [open] = reportUnfinishedTask(task, afterError("\u001b[8m"));
  expect(readAllResults([{ ...open, search: { kind: "base" } }], task)).toMatchObject([
    { reason: "\\u001b[8m", search: task.search },
  ]);
});

test("nothing is reused of a task that was cut short, even if it has a verdict", async () => {
  const livelock = await findLivelock();
  expect(isReusable(livelock)).toBe(true);
  for (const why of [
    afterLimit("time"),
    afterLimit("memory"),
    afterLimit("interrupted"),
    afterError(""),
  ])
    for (const known of [[], [livelock]])
      expect(reportUnfinishedTask(task, why, known).some(isReusable)).toBe(false);

  const late = await runTask(task, { limits: new Limits({ deadlineMs: 0 }) });
  expect(late.map(isReusable)).toEqual([false]);
});

const plain = buildResult("EventuallyStableLeader", "unknown");

test.for([
  ["states", true],
  ["suspicion", true],
  ["ended", true],
  ["skipped", true],
  ["crash", false],
] as const)("a result with the cause %s is reusable: %s", ([cause, expected]) => {
  expect(isReusable(buildResult("NoPanic", "unknown", { cause }))).toBe(expected);
});

test("bounds come from the task, and nested text is escaped but keeps its lines", () => {
  const { scope, setup, properties, search } = task;
  expect(
    readAllResults([plain, { ...plain, bounds: { delay: 9 }, notes: ["a\n\u001b"] }], task),
  ).toEqual([
    { ...plain, search },
    { ...plain, search, bounds: listBounds(scope, setup, properties), notes: ["a\n\\u001b"] },
  ]);
});

test.for([{ maxNewEntries: 2 }, { searchedCampaigns: 8 }])(
  "a method's own bound %j is kept, since the task does not have it",
  (bounds) => {
    const [result] = readAllResults([{ ...plain, bounds }], task);
    expect(result!.bounds).toMatchObject(bounds);
  },
);

const isAccepted = (fields: object) =>
  attempt(() => readAllResults([{ ...plain, ...fields }], task))[0] === null;

const { tailEnd, ...recovery } = simulated(100).recovery!;
const stateSpace = {
  boxes: ["none", "atRisk", "stable"].map((leader) => ({
    leader,
    isStaleAhead: false,
    isMemberAway: true,
    states: 1,
  })),
  arrows: ["fault", "repair", "election", "stepDown", "campaign", "other"].map((event) => ({
    from: 0,
    to: 1,
    event,
  })),
  loops: [{ arrows: [0] }],
};

specify("a result from Redis is accepted", isAccepted, {
  yes: {
    "an exact worst case": { worstCase: { bound: "exact", value: 0, withoutCollisions: true } },
    "a sample's lower bound": {
      basis: "sample",
      worstCase: { bound: "atLeast", value: "unbounded" },
    },
    "a proof's upper bound": {
      basis: "proof",
      assumes: ["little"],
      worstCase: { bound: "atMost", value: 3 },
    },
    "a crash": { cause: "crash", stack: "at step", isCutShort: true },
    "the coverage of a change": {
      coverage: {
        unreached: [{ id: 0, location: "mine.ts:1", isExempt: false }],
        differs: true,
        isExact: true,
        triesEveryStep: false,
      },
    },
    "a picture": { picture: { stateSpace, loopTraces: [] } },
    "an estimate": { recovery: { ...recovery, tailEnd } },
    "one without a latency, a tail or a mean": {
      recovery: { ...recovery, latencyMs: 0, meanMs: null },
    },
  },
  no: {
    "an unknown field": { extra: 1 },
    "an unknown cause": { cause: "luck" },
    "a malformed trace": { trace: {} },
    "a malformed trace in a picture": { picture: { stateSpace, loopTraces: [{}] } },
    "a negative latency": { recovery: { ...recovery, latencyMs: -1 } },
    "a time without its probability": { recovery: { ...recovery, distribution: [[5]] } },
    "a time with two": { recovery: { ...recovery, distribution: [[5, 1, 1]] } },
  },
});

function isViolationAccepted({
  property = "NoPanic",
  isOfModule = false,
  ok = true,
  outcome = "confirmed",
  isViolation = true,
}) {
  vi.spyOn(reading, "parseTraceDocument").mockReturnValue({ ok: true } as never);
  vi.spyOn(design, "findClaimedInvariant").mockReturnValue(
    isOfModule ? (noPanicInvariant as never) : null,
  );
  vi.spyOn(confirm, "judgeTrace").mockReturnValue({
    ok,
    ruling: { outcome, isViolation },
  } as never);
  vi.spyOn(askedSettings, "readAskedSetup").mockReturnValue(task.setup);
  const trace = buildTrace(property, { rules: task.setup.variant.rules });
  const violation = buildResult(property, "violated", { trace });
  return attempt(() => readAllResults([plain, violation], task))[0] === null;
}

specify("a well-formed counterexample from Redis is accepted", isViolationAccepted, {
  yes: { "it violates a module's invariant": { property: "Mine", isOfModule: true } },
  no: {
    "nobody knows its property": { property: "Mine" },
    "it does not replay": { ok: false },
    "the judge refutes it": { outcome: "refuted" },
    "its claim is true, but no violation": { isViolation: false },
  },
});
