/** Tests which finding and which run a conclusion rests on. */

import { expect, test } from "vitest";

import { drawConclusions } from "#checker/core/findings/conclusion.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import type { MethodRun } from "#checker/core/findings/method.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import {
  buildRun,
  buildSearch,
  buildTrace,
  holds,
  omission,
  shortfall,
  suspicion,
  unknown,
  vacuous,
  violated,
} from "#test/support/findings.ts";

const [rounds, write, stable] = ["ElectionRounds", "EventuallyCommitted", "EventuallyStableLeader"];

const conclude = (name: string, runs: MethodRun[]) =>
  drawConclusions([findProperty(name)!], runs, false)[0]!;
const worst = <const Bound>(bound: Bound, value: number | "unbounded" = 3) => ({
  worstCase: { bound, value },
});
const atLeast = (value: number | "unbounded") => violated(rounds, worst("atLeast", value));
const livelock = violated(stable);

test.for<[string, Finding[], number]>([
  ["the last counterexample", [violated(), violated(), unknown()], 1],
  ["an exact count before a lower bound", [violated(rounds, worst("exact")), atLeast(2)], 0],
  ["an unbounded count before a lower bound", [atLeast("unbounded"), atLeast(2)], 0],
  ["the last lower bound", [atLeast(2), atLeast(3), holds(rounds)], 1],
  ["its own counterexample before a livelock", [violated(rounds), livelock], 0],
  ["its own doubt before that of its premise", [unknown(rounds), unknown(stable, omission)], 0],
  ["the last decision", [holds(), vacuous(), unknown()], 1],
  [
    "the last suspicion",
    [unknown("NoPanic", suspicion), unknown("NoPanic", suspicion), unknown()],
    1,
  ],
  ["the last doubt", [unknown(), unknown()], 1],
  ["the whole run before its announcement", [livelock, livelock], 1],
])("a conclusion takes %s", ([, findings, best]) => {
  const runs = findings.map((each) => buildRun([each]));
  const { finding, run } = conclude(findings[0]!.property.name, runs);
  expect(finding).toBe(findings[best]);
  expect(run).toBe(runs[best]);
});

test.for<[string, Finding, object]>([
  ["keeps an exact count", holds(rounds, worst("exact")), worst("exact")],
  ["drops an upper bound", holds(rounds, worst("atMost")), {}],
  [
    "drops a count that leaves out collisions",
    holds(rounds, { worstCase: { bound: "exact", value: 3, withoutCollisions: true } }),
    {},
  ],
])("a property that a livelock refutes %s", ([, own, kept]) => {
  const { finding, run } = conclude(rounds, [buildRun([livelock]), buildRun([own])]);
  expect(finding).toEqual({ ...livelock, property: own.property, ...kept });
  expect(run).toEqual(buildRun([livelock]));
});

const ofPremise = (reason: Reason): Reason => ({ ...reason, concernsPremise: true });
const lastingLeader = buildTrace(stable, {
  claim: { cycle: { firstStep: 1 } },
  steps: [{ leader: "a" }],
});

test.for<[string, Finding[], [Reason, ...Reason[]]]>([
  ["was not examined", [], [ofPremise({ kind: "untimed" })]],
  [
    "is undecided",
    [unknown(stable, shortfall, omission)],
    [ofPremise(shortfall), ofPremise(omission)],
  ],
  [
    "lacks a majority",
    [violated(stable, { trace: lastingLeader })],
    [{ kind: "leaderWithoutMajority" }],
  ],
])("a write stays open with the reason that its leader %s", ([, premise, reasons]) => {
  for (const own of [holds(write), vacuous(write)]) {
    const run = buildRun([own]);
    expect(conclude(write, [run, buildRun(premise)])).toMatchObject({
      finding: unknown(write, ...reasons),
      run,
    });
  }
});

const method = "untimed";

test.for<[Reason, Partial<MethodRun>]>([
  [
    { kind: "methodStopped", method, limit: "time" },
    { searches: [buildSearch({ stopReason: "time", failure: "no" }), buildSearch()] },
  ],
  [{ kind: "proofFailed", method, failure: "no" }, { searches: [buildSearch({ failure: "no" })] }],
  [{ kind: "overApproximated", method }, { kind: "proof" }],
  [{ kind: "undecided", method }, { searches: [] }],
  [{ kind: "undecided", method }, { kind: "sample" }],
])("without a finding, the last method that tried gives the reason %j (%#)", ([reason, fields]) => {
  const examined = ["NoPanic", rounds];
  const run = buildRun([], { examined, method, ...fields });
  const runs = [buildRun([], { examined }), run, buildRun([holds(stable)])];
  for (const name of examined)
    expect(conclude(name, runs)).toMatchObject({ finding: unknown(name, reason), run });
});

test("a property's own suspicion comes before that of its premise", () => {
  const run = buildRun([unknown(stable, { kind: "trapTooLarge" }), unknown(rounds, suspicion)]);
  expect(conclude(rounds, [run]).suspicion).toBe(suspicion);
});
