/** Specifies what becomes of a finding for each ruling of the judge. Its trace is a real one of three steps. */

import { expect, test, vi } from "vitest";

import { createConcreteCluster } from "#checker/core/judge/concrete-cluster.ts";
import * as judging from "#checker/core/judge/judge.ts";
import { doubt, refute, type Ruling } from "#checker/core/judge/ruling.ts";
import { confirmFinding, judgeTrace } from "#checker/core/confirm.ts";
import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { listReasons, type Finding } from "#checker/core/findings/finding.ts";
import { logMatchingInvariant, noPanicInvariant } from "#checker/core/properties/invariants.ts";
import { startPath } from "#model/cluster/path.ts";
import type { Trace, TraceClaim } from "#traces/format/documents.ts";
import { recordTrace } from "#traces/format/record.ts";
import * as replaying from "#traces/format/replay.ts";
import { buildFixtureSetup } from "#test/support/builders.ts";
import { holds, shortfall, unknown, violated } from "#test/support/findings.ts";
import { specify } from "#test/support/specify.ts";

const setup = buildFixtureSetup();
const cluster = createConcreteCluster(setup);
const path = startPath(cluster);
while (path.steps.length < 3) path.take(() => true);

const claim: TraceClaim = { kind: "counterexample", property: "NoPanic", step: 3 };
const trace = recordTrace(
  { ...setup, claim, reason: "" },
  createUnreducedStateMachine(cluster),
  path.steps,
);
const withClaim = (fields: Partial<TraceClaim>): Trace => ({
  ...trace,
  claim: { ...claim, ...fields },
});
const forged = { ...trace, steps: trace.steps.map((step) => ({ ...step, hash: "0" })) };

const confirmed: Ruling = { outcome: "confirmed", claim, reason: "a panic", isViolation: true };
const harmless = { ...confirmed, isViolation: false };

/** Without a ruling, the real judge decides. */
function confirm(finding: Finding, ruling?: Ruling): Finding {
  if (ruling !== undefined) vi.spyOn(judging, "judge").mockReturnValue(ruling);
  return confirmFinding({ ...finding });
}

function describeOutcome(given: Parameters<typeof confirm>): string {
  const finding = confirm(...given);
  return [finding.verdict, ...listReasons(finding).map(({ kind }) => kind)].join(", ");
}

const violation = violated("NoPanic", { trace });
const stoppedTime = {
  ...unknown("NoPanic", { kind: "timeDeadlock" }, shortfall),
  trace: withClaim({ kind: "deadlock" }),
};

specify("a finding that is taken to the judge", describeOutcome, {
  violated: {
    "the violation is confirmed": [violation, confirmed],
    "its claim also names a file": [
      { ...violation, trace: withClaim({ propertyFile: "mine.ts" }) },
      confirmed,
    ],
  },
  holds: {
    "it has no trace": [holds()],
    "its worst case is confirmed": [holds("NoPanic", { trace }), harmless],
  },
  "undecided, rejected": {
    "the violation is made up": [violation],
    "the judge cannot decide": [violation, doubt("it is too large")],
    "the claim is true, but no violation": [violation, harmless],
    "the claim names another step": [{ ...violation, trace: withClaim({ step: 1 }) }, confirmed],
    "the steps are not the model's": [{ ...violation, trace: forged }, confirmed],
    "a worst case is refuted": [holds("NoPanic", { trace }), refute("it is shorter")],
  },
  "undecided, rejectedDeadlock, sampled": {
    "a deadlock is refuted": [stoppedTime, refute("time can pass")],
  },
});

test("a rejected finding loses its trace, keeps its notes, and says why", () => {
  const rejection = { kind: "rejected", objection: "it ends", wasViolation: true } as const;
  expect(confirm({ ...violation, notes: ["a note"] }, refute("it ends"))).toEqual({
    ...unknown("NoPanic", rejection),
    notes: ["a note"],
    alsoViolates: [],
  });
});

test.for([confirmed, harmless, refute("it ends")])(
  "other violations of a trace survive any ruling, cut at their step (%#)",
  (ruling) => {
    const others = [0, 2].map((step) => ({
      claim: { ...claim, property: "LogMatching", step },
      reason: "logs differ",
    }));
    vi.spyOn(judging, "findOtherViolations").mockReturnValue(
      others.map((other) => ({ ...other, invariant: logMatchingInvariant, involvedMembers: [] })),
    );
    expect(confirm(violation, ruling).alsoViolates).toEqual([
      { ...trace, ...others[0], steps: [] },
      { ...trace, ...others[1], steps: trace.steps.slice(0, 2) },
    ]);
  },
);

test("a trace is judged by the property that it names", () => {
  const { alsoViolates } = confirm(violated("ElectionRounds", { trace }), confirmed);
  expect(judging.judge).toHaveBeenLastCalledWith(expect.anything(), claim, noPanicInvariant);
  expect(alsoViolates).toEqual([{ ...trace, reason: "a panic" }]);
});

test("two lassos share a replay only if they differ in nothing but their property", () => {
  const replay = vi.spyOn(replaying, "replayTraceSteps");
  const buildLasso = (property: string, start: number) =>
    withClaim({ kind: "lasso", property, cycle: { firstStep: start + 1, lastStep: 2 } });
  const lassos = [
    buildLasso("A", 0),
    buildLasso("B", 0),
    buildLasso("B", 1),
    { ...buildLasso("B", 1), steps: forged.steps },
  ];
  for (const each of [...lassos, trace, trace]) judgeTrace(each, null);
  expect(replay.mock.calls.map(([replayed]) => replayed)).toEqual([
    ...lassos.toSpliced(1, 1),
    trace,
    trace,
  ]);
});
