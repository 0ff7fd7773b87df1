/** Specifies every rule of a verdict. Made-up findings and results replace the searches. */

import { expect, test } from "vitest";

import type { Coverage } from "#checker/verdict/coverage.ts";
import {
  decideOmission,
  decideVerdict,
  type Decision,
  type SkipReason,
} from "#checker/verdict/decide-verdict.ts";
import { isLivelock, type Result, type SearchKind } from "#checker/model-check/check/result.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import {
  decideOverallVerdict,
  findPrimaryFailure,
  findFatalError,
  listPrimaryFailures,
  selectForEachProperty,
} from "#checker/model-check/check/primary-failure.ts";
import { exitCodes } from "#checker/cli/exit-codes.ts";
import { chooseHint } from "#checker/cli/output/hints.ts";
import {
  isEndedBy,
  isEndedByFinding,
  policies,
  type Policy,
} from "#checker/model-check/check/policy.ts";
import { toResults } from "#checker/model-check/check/to-results.ts";
import { assessWholeCheck } from "#checker/model-check/check/whole-check.ts";
import { drawConclusions } from "#checker/core/findings/conclusion.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import type { MethodRun } from "#checker/core/findings/method.ts";
import { describeReason, type Reason } from "#checker/core/findings/reasons.ts";
import type { SearchStatistics } from "#checker/core/findings/search-statistics.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import { buildRollout } from "#checker/model-check/options/build-rollout.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { buildRow } from "#test/checker/model-check/check/support.ts";
import { buildFixtureSetup } from "#test/support/builders.ts";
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
import { nameSearch, buildTask, buildResult } from "#test/support/results.ts";
import { specify } from "#test/support/specify.ts";

const [rounds, write, stable] = ["ElectionRounds", "EventuallyCommitted", "EventuallyStableLeader"];

// The answer of a check

const safe = buildResult("NoPanic", "holds");
const unsafe = buildResult("NoPanic", "violated");
const undecided = buildResult("NoPanic", "unknown");
const unexercised = buildResult("LogMatching", "vacuous");
const estimate = buildResult("RecoveryTime", "estimated");
const leftOut = buildResult(stable, "not checked");

specify("a check", (results: Result[]) => decideOverallVerdict(buildRow(results)), {
  pass: {
    "everything holds or is estimated": [safe, estimate],
    "there are only samples": [buildResult("NoPanic", "none found")],
    "a scenario does not exercise a safety invariant": [safe, unexercised],
    "a module's invariant is exercised in another search": [
      buildResult("Mine", "vacuous"),
      buildResult("Mine", "holds"),
    ],
    "a search was left out": [safe, leftOut],
  },
  fail: {
    "a property is violated in one search": [safe, unsafe, safe],
    "it is unknown in another": [undecided, unsafe],
    "another property is unknown": [undecided, buildResult("Mine", "violated")],
  },
  unknown: {
    "a property is unknown in one search": [safe, undecided, safe],
    "one part of a sample is unknown": [buildResult("NoPanic", "none found"), undecided],
    "everything is vacuous": [unexercised],
    "nothing was checked": [leftOut],
    "there is only an estimate besides": [unexercised, leftOut, estimate],
    "no read is exercised": [safe, buildResult("LinearizableReads", "vacuous")],
    "no search is known to exercise a module's invariant": [
      safe,
      buildResult("Mine", "none found"),
      buildResult("Mine", "vacuous"),
    ],
  },
});

specify(
  "a check in which the user has named the first property",
  (results: Result[]) => decideOverallVerdict(buildRow(results, results[0]!.property)),
  {
    pass: {
      "it is an estimate": [estimate, unexercised],
      "it is also skipped": [buildResult(stable, "not checked", { cause: "skipped" }), safe],
      "one of its searches was left out": [leftOut, buildResult(stable, "holds")],
    },
    unknown: { "it is vacuous": [unexercised, safe], "it was left out": [leftOut, safe] },
  },
);

specify(
  "a comparison",
  (results: Result[]) => decideOverallVerdict(...results.map((each) => buildRow([each]))),
  {
    pass: { "every row passes": [safe, safe] },
    fail: { "one row fails": [undecided, unsafe, safe] },
    unknown: {
      "one row is unknown": [safe, undecided],
      "one row shows nothing": [safe, unexercised],
    },
  },
);

test("a base neither excuses a violation nor adds one", () => {
  expect(decideOverallVerdict({ ...buildRow([unsafe]), advisoryResults: [unsafe] })).toBe("fail");
  expect(decideOverallVerdict({ ...buildRow([safe]), advisoryResults: [unsafe] })).toBe("pass");
});

test("an error takes the place of the answer, unless some row has a violation", () => {
  const broken = buildRow([buildResult(stable, "unknown", { cause: "error", reason: "it threw" })]);
  expect(findFatalError(buildRow([safe]), broken)?.message).toBe("it threw");
  expect(findFatalError(broken, buildRow([unsafe]))).toBeUndefined();
  expect(findFatalError(buildRow([undecided]))).toBeUndefined();
});

test("the first of several errors is shown, with all of its lines", () => {
  const errors = ["it threw\nat mine.ts:1", "it hung"].map((reason) =>
    buildResult(stable, "unknown", { cause: "error", reason }),
  );
  expect(findFatalError(buildRow(errors))?.message).toBe("it threw\nat mine.ts:1");
});

test("of two results about a property, the more telling verdict or else the earlier part of the screen stands", () => {
  const kinds = [
    "scenario",
    "otherScenario",
    "everydayFault",
    "randomFaults",
    "randomStarts",
    "anyNetwork",
    "anyState",
    "wholeCheck",
    "baseComparison",
  ] as const;
  const weaker = ["estimated", "vacuous", "none found", "not checked"] as const;
  const ordered = [
    ...kinds.map((kind) => buildResult(stable, "holds", { search: nameSearch(kind) })),
    ...weaker.map((verdict) => buildResult(stable, verdict)),
  ];
  for (const [i, result] of ordered.entries())
    expect(selectForEachProperty(ordered.slice(i).toReversed())).toEqual([result]);
});

specify("a result shows a livelock", isLivelock, {
  yes: {
    "one refutes another property": buildResult(rounds, "violated", { trace: buildTrace(stable) }),
  },
  no: {
    "its trace is about a write": buildResult(write, "violated", { trace: buildTrace(write) }),
    "it is no violation": buildResult(stable, "holds", { trace: buildTrace(stable) }),
  },
});

test("each answer has its exit code", () => {
  expect(exitCodes).toEqual({ pass: 0, fail: 1, unknown: 3 });
});

test("the result that best explains an answer comes first", () => {
  const names = [
    "ElectionSafety",
    "StateMachineSafety",
    "LogMatching",
    "TermMonotonic",
    stable,
    "StepDowns:0",
  ];
  const ordered = [
    ...names.map((name) => buildResult(name, "violated")),
    buildResult("Suspected", "unknown", { cause: "suspicion" }),
    buildResult("Searched", "unknown", { basis: "exhaustive" }),
    buildResult("Sampled", "unknown", { basis: "sample", search: nameSearch("randomFaults") }),
    undecided,
    buildResult("Mine", "vacuous"),
  ];
  const row = buildRow([safe, ...ordered.toReversed()]);
  expect(listPrimaryFailures(row)).toEqual(ordered);
  expect(findPrimaryFailure(row)).toBe(ordered[0]);
});

// The coverage of a change

/** Builds a result of a search that has run all of a change but these lines. */
function measured(
  kind: SearchKind,
  lines: number[],
  fields: Partial<Coverage> = {},
  property = "NoPanic",
) {
  const unreached = lines.map((id) => ({ id, location: `mine.ts:${id}`, isExempt: false }));
  const coverage = {
    unreached,
    differs: true,
    isExact: true,
    triesEveryStep: kind === "randomFaults",
    ...fields,
  };
  return buildResult(property, "holds", { search: nameSearch(kind), coverage });
}

function describeCoverage(results: Result[]): string {
  const [result] = assessWholeCheck(buildRow(results), []);
  return result === undefined ? "no objection" : `${result.verdict}, as ${result.reason}`;
}

const same = { differs: false };
const neverRan = "a statement, branch or operand at mine.ts:2 never ran";

specify("the coverage of a change", describeCoverage, {
  "no objection": {
    "a sample has run all of it": [measured("randomFaults", [])],
    "a scenario has run the rest": [measured("randomFaults", [1], same), measured("scenario", [2])],
    "a search of reads has": [
      measured("randomFaults", [1]),
      measured("scenario", [], {}, "LinearizableReads"),
    ],
    "no search has compared its steps": [measured("scenario", [], { ...same, isExact: false })],
    "in one scenario, only progress differs": [
      measured("scenario", [2], same),
      measured("scenario", [], {}, stable),
    ],
    "a limit has ended the check": [measured("randomFaults", [2]), undecided],
    "a violation has": [measured("randomFaults", [], same), unsafe],
    "nothing was measured": [safe],
  },
  [`unknown, as ${neverRan}`]: {
    "no search has run it": [measured("randomFaults", [1, 2]), measured("scenario", [2, 3])],
    "only a search for progress has": [
      measured("randomFaults", [2]),
      measured("everydayFault", [], {}, stable),
    ],
  },
  "unknown, as the code at mine.ts:2 runs only while a member is far behind, and no search has covered that":
    {
      "one run across the long lag has run it": [
        measured("randomFaults", [2]),
        measured("randomFaults", [], { triesEveryStep: false, isGlimpse: true }),
      ],
    },
  [`not checked, as ${neverRan}`]: {
    "only a scenario was searched": [measured("scenario", [2])],
    "only progress was sampled": [measured("randomFaults", [2], {}, stable)],
  },
  "unknown, as it behaved exactly as etcd-3.6 in every checked step": {
    "in a scenario": [measured("scenario", [], same)],
    "in a sample of progress": [measured("randomFaults", [], same, stable)],
    "only a sample has compared steps": [
      measured("randomFaults", [], same),
      measured("scenario", [], { ...same, isExact: false }),
    ],
  },
  "unknown, as it behaved exactly as etcd-3.6 in every step that was checked for safety": {
    "only progress differs": [
      measured("randomFaults", [], same),
      measured("everydayFault", [], {}, stable),
    ],
  },
});

test("the long lag counts as searched only if no part of it has given way to the short one", () => {
  const fallback = buildTask({ properties: [stable], unlessProved: "scenario" });
  const assess = (verdict: Result["verdict"]) => {
    const results = [
      measured("randomFaults", [2]),
      measured("scenario", []),
      buildResult(stable, verdict),
    ];
    return assessWholeCheck(buildRow(results), [fallback]).map(({ verdict }) => verdict);
  };
  expect(assess("holds")).toEqual([]);
  expect(assess("none found")).toEqual(["unknown"]);
});

test("a search in which something kept growing says what", () => {
  const searches = [buildSearch({ stopReason: "time", growth: "own.beats" })];
  const runs = [buildRun([unknown()], { searches })];
  const conclusions = drawConclusions([findProperty("NoPanic")!], runs, false);
  const results = toResults(buildTask(), { conclusions, runs }, undefined);
  expect(results[0]!.reason).toContain("own.beats kept growing");
  expect(chooseHint(buildRow(results))).toMatch(/^No search ends while own.beats grows/);
});

test("two statements of one line may be run by different searches", () => {
  const results = [1, 2].map((id) =>
    measured("randomFaults", [], {
      unreached: [{ id, location: "mine.ts:1", isExempt: false }],
    }),
  );
  expect(describeCoverage(results)).toBe("no objection");
});

test("a gap in the coverage is a property of the whole check", () => {
  expect(assessWholeCheck(buildRow([measured("scenario", [1])]), [])).toMatchObject([
    { property: "CodeCoverage", search: { kind: "wholeCheck" } },
  ]);
});

// One property in one task

/** A task and its runs. A finding stands for a complete search that has made it. */
type Case = [Partial<Task>, ...(MethodRun | Finding)[]];

function decide([fields, ...found]: Case, hasEnded = false): Decision {
  const task = buildTask(fields);
  const runs = found.map((each) => ("verdict" in each ? buildRun([each]) : each));
  return decideVerdict(
    task,
    drawConclusions([findProperty(task.properties[0]!)!], runs, hasEnded)[0]!,
  );
}

const format = ({ verdict, cause }: Decision): string =>
  cause ? `${verdict} (${cause})` : verdict;
const conclude = (given: Case): string => format(decide(given));

test("a rollout is not advised to raise the capacity, which --from refuses", () => {
  const runs = [buildRun([unknown("NoPanic", { kind: "capacity", hits: 1 })])];
  const conclusions = drawConclusions([findProperty("NoPanic")!], runs, false);
  const advise = (variant: RaftVariant) =>
    toResults(
      buildTask({ setup: { ...buildFixtureSetup(), variant } }),
      { conclusions, runs },
      undefined,
    )[0]!.reason;
  expect(advise(resolveVariant("etcd-3.6"))).toContain("--set capacity");
  expect(
    advise(buildRollout(resolveVariant("etcd-3.5"), resolveVariant("etcd-3.6"))),
  ).not.toContain("--set");
});

const stopped = (...limits: SearchStatistics["stopReason"][]) =>
  buildRun([unknown()], { searches: limits.map((stopReason) => buildSearch({ stopReason })) });
const sampled = (finding: Finding) =>
  buildRun([finding], { method: "random-search", kind: "sample" });
const proved = (...findings: Finding[]) =>
  buildRun(findings, { method: "untimed", kind: "proof", examined: ["NoPanic"] });
const rejected = unknown("NoPanic", shortfall, suspicion);
const { attempt } = policies;

for (const role of ["main", "required"] as const)
  specify(
    `a task that is ${role}`,
    (runs: (MethodRun | Finding)[]) => conclude([policies[role], ...runs]),
    {
      holds: {
        "a later method decides": [proved(), stopped("time"), holds()],
        "an earlier method has decided": [holds(), unknown()],
        "a complete search clears a suspicion": [sampled(rejected), holds()],
      },
      violated: {
        "a violation follows a proof": [proved(holds()), violated()],
        "a proof follows a violation": [violated(), proved(holds())],
      },
      estimated: { "it is simulated": [{ ...holds(), verdict: "estimated" } as Finding] },
      vacuous: { "nothing exercises the property": [vacuous()] },
      unknown: {
        "no network exercises it": [{ ...vacuous(), vacuity: "onAnyNetwork" } as Finding],
        "a sample finds nothing": [sampled(unknown())],
        "every method gives up": [proved()],
      },
      "unknown (states)": { "a search reaches its size": [stopped("states")] },
    },
  );

specify("an attempt", conclude, {
  "none found": {
    "a whole sample finds nothing": [attempt, sampled(unknown())],
    "a search reaches its size": [attempt, stopped("states"), stopped(null, "states")],
    "only another property is suspected": [attempt, unknown(stable, suspicion), unknown()],
  },
  "not checked": {
    "a proof fails": [attempt, proved()],
    "a simulation has no estimate": [
      { ...attempt, properties: ["RecoveryTime"] },
      sampled(unknown("RecoveryTime")),
    ],
  },
  violated: { "it finds a counterexample": [attempt, sampled(violated())] },
  unknown: {
    "one of its reasons is an omission": [attempt, unknown("NoPanic", shortfall, omission)],
    "no method has run": [attempt],
  },
  "unknown (suspicion)": {
    "the judge rejects a counterexample": [attempt, rejected],
    "an earlier method had a suspicion": [attempt, proved(rejected), sampled(unknown())],
    "time then runs out": [attempt, sampled(rejected), stopped("time")],
    "its premise was suspected": [
      { ...attempt, properties: [rounds] },
      sampled(unknown(stable, suspicion)),
      unknown(stable),
      unknown(rounds),
    ],
  },
});

const transfer = { properties: ["NoTransferTimeoutOrStaleTarget"] };
const noStep = { verdict: "vacuous", reason: "no member ever takes a step" } as const;

test.for<[string, Case, Decision]>([
  [
    "the suite demands no transfer",
    [{ ...attempt, ...transfer }, vacuous("NoTransferTimeoutOrStaleTarget")],
    { verdict: "not checked", reason: "the leader accepts no transfer" },
  ],
  [
    "a transfer that the user asks about must occur",
    [transfer, vacuous("NoTransferTimeoutOrStaleTarget")],
    noStep,
  ],
  ["any other property of an attempt stays vacuous", [attempt, vacuous()], noStep],
  [
    "the first omission is the reason for a doubt",
    [attempt, unknown("NoPanic", omission, { kind: "timelessCycle" })],
    { verdict: "unknown", reason: describeReason(omission) },
  ],
  [
    "without one, the first reason is given",
    [{ ...attempt, tolerates: [omission.kind] }, unknown("NoPanic", shortfall, omission)],
    { verdict: "none found", reason: describeReason(shortfall) },
  ],
  [
    "a suspicion is its own reason",
    [attempt, rejected],
    { verdict: "unknown", cause: "suspicion", reason: describeReason(suspicion) },
  ],
])("%s", ([, given, expected]) => {
  expect(decide(given)).toEqual(expected);
});

test.for(["time", "interrupted", "memory"] as const)(
  "no attempt may give up at the limit %s",
  (limit) => {
    expect(conclude([attempt, stopped(null, limit), stopped("states")])).toBe(`unknown (${limit})`);
  },
);

test.for<Reason>([
  { kind: "notRuledOut", hazard: "" },
  { kind: "notNormalized", cause: "" },
  { kind: "noAnsweredRead" },
  { kind: "unconfirmedSample" },
  { kind: "keptLosingLeader", members: 3, down: 0 },
  { kind: "unsettledStart", start: "", timeouts: 1 },
  { kind: "unrecordedTrap" },
  { kind: "trapTooLarge" },
  { kind: "undecidedTrap", members: 5, task: "", timeouts: 1 },
  { kind: "timeDeadlock" },
  { kind: "timelessCycle" },
  { kind: "spuriousPath" },
  { kind: "spuriousWrite" },
  { kind: "unrecordedWrite", invariant: "" },
  { kind: "unconfirmedLasso" },
  { kind: "unconfirmedState" },
])("no attempt may give up for the reason $kind", (reason) => {
  expect(decide([attempt, unknown("NoPanic", shortfall, reason)])).toMatchObject({
    verdict: "unknown",
    reason: describeReason(reason),
  });
});

specify(
  "a property of a task that a violation has ended",
  (given: Case) => format(decide(given, true)),
  {
    holds: { "it was decided before": [{}, holds()] },
    "unknown (suspicion)": { "it is suspected": [{}, rejected] },
    "not checked (ended)": {
      "its search was stopped": [{}, stopped("interrupted")],
      "none began": [{}],
    },
  },
);

const timeless = unknown("NoPanic", { kind: "timelessCycle" });
const changing = { ...attempt, setup: buildFixtureSetup({}, { steps: [{ kind: "leaveJoint" }] }) };
const everyday = { tolerates: ["timelessCycle"] } as const;

specify("time can stop, as when a module refuses a planned change", conclude, {
  "none found": { "the suite has planned that change": [{ ...changing, ...everyday }, timeless] },
  unknown: {
    "the user has planned it": [changing, timeless],
    "there is another omission": [
      { ...changing, ...everyday },
      unknown("NoPanic", { kind: "timelessCycle" }, omission),
    ],
  },
});

const asking = (...properties: string[]) => ({ properties });
const cycling = (...leaders: (string | null)[]) =>
  violated(stable, {
    trace: buildTrace(stable, {
      claim: { property: stable, cycle: { firstStep: 1 } },
      steps: leaders.map((leader) => ({ leader, members: [leader] })),
    }),
  });

specify("a property that presupposes a stable leader", conclude, {
  holds: {
    "both hold": [asking(rounds), holds(rounds), holds(stable)],
    "its own search has shown both": [asking(rounds), holds(rounds, { includesPremise: true })],
    "an invariant presupposes none": [{}, holds(), cycling("a", "b")],
  },
  violated: {
    "it is violated under a stable leader": [asking(rounds), violated(rounds), holds(stable)],
    "it holds in a livelock": [asking(write), holds(write), cycling("a", "b")],
    "only the leader was searched": [asking(write), cycling(null, null)],
    "a count holds under a leader without a majority": [
      asking(rounds),
      holds(rounds),
      cycling("a", "a"),
    ],
  },
  unknown: {
    "the leader is unknown": [asking(rounds), holds(rounds), unknown(stable)],
    "the leader was not examined": [asking(rounds), holds(rounds)],
    "only the leader is shown": [asking(rounds), holds(stable)],
    "no write was followed under a leader without a majority": [
      asking(write),
      holds(write),
      cycling("a", "a"),
    ],
  },
});

specify(
  "a finding that nobody has asked for gets a result",
  (findings: Finding[]) =>
    toResults(
      buildTask({ skipped: ["LogMatching"] }),
      {
        conclusions: drawConclusions([], [buildRun(findings)], false).map((each) => ({
          ...each,
          run: undefined,
        })),
        runs: [],
      },
      undefined,
    ).length > 0,
  {
    yes: { "an invariant is violated": [violated()], "it is suspected": [rejected] },
    no: {
      "it is merely unknown": [unknown()],
      "the suspicion was cleared": [rejected, holds()],
      "it is skipped": [violated("LogMatching")],
      "it is a premise": [violated(stable)],
    },
  },
);

test("a result has the estimate of its finding", () => {
  const recovery = { latencyMs: 7 };
  const finding = { ...holds(), verdict: "estimated", estimate: recovery } as Finding;
  const runs = [sampled(finding)];
  const conclusions = drawConclusions([finding.property], runs, false);
  expect(toResults(buildTask(), { conclusions, runs }, undefined)).toMatchObject([{ recovery }]);
});

test("more time is not advised for a write under a leader that appends entries of its own", () => {
  function advise(reason: Reason) {
    const runs = [{ ...buildRun([unknown(write, reason)]), stopReason: "time" as const }];
    const conclusions = drawConclusions([findProperty(write)!], runs, false);
    const results = toResults(buildTask(asking(write)), { conclusions, runs }, undefined);
    return chooseHint(buildRow(results));
  }
  expect(advise(shortfall)).toContain("Raise --max-seconds");
  expect(advise({ kind: "ownEntries" })).toMatch(/^While the logs grow/);
});

// A task that did not run to its end

specify(
  "a violation ends a task",
  ([property, policy]: [string, Policy]) => isEndedBy(policy, buildResult(property, "violated")),
  {
    yes: {
      "safety is violated": ["NoPanic", policies.main],
      "it would only give advice": [stable, policies.advice],
      "the task is one of the suite": [stable, policies.required],
    },
    no: {
      "the user has asked for the task": ["LinearizableReads", policies.main],
      "it fills in the table of the scenario": [stable, policies.extra],
      "it fills in the row of the base": [stable, policies.baseline],
    },
  },
);

specify(
  "a task that cannot run",
  ([kind, fields]: [SkipReason["kind"], Partial<Task>]) =>
    format(
      decideOmission(buildTask({ ...policies.required, ...fields }).role, { kind, reason: "" }),
    ),
  {
    "not checked (skipped)": { "the user has skipped it": ["skipped", {}] },
    "not checked": {
      "the variant does not promise it": ["notPromised", everyday],
      "no method can decide an attempt": ["undecidable", attempt],
    },
    unknown: {
      "the module excludes the start of an everyday fault": ["evaded", { ...attempt, ...everyday }],
      "no method can decide a required task": ["undecidable", {}],
    },
  },
);

specify(
  "a task's own finding ends it",
  ([policy, finding]: [Policy, Finding]) =>
    isEndedByFinding({ ...policy, skipped: [] }, [findProperty(write)!], finding),
  {
    yes: {
      "an attempt refutes what it asks": [attempt, violated(write)],
      "it violates an invariant that was not asked": [policies.main, violated()],
    },
    no: { "the user's task goes on after a lost write": [policies.main, violated(write)] },
  },
);

test.for(["skipped", "notPromised", "evaded", "undecidable"] as const)(
  "a task that is %s keeps its reason",
  (kind) => {
    expect(decideOmission("attempt", { kind, reason: "why" }).reason).toBe("why");
  },
);
