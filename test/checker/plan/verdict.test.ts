/** Specifies how the results of a check, and what the user expects of them, make its verdict. */

import { expect, test } from "vitest";

import {
  acceptExpectedViolations,
  attachExpectedVerdicts,
  markAccepted,
  parseExpectedVerdicts,
} from "../../../checker/plan/expectations.ts";
import type { PlannedTask } from "../../../checker/plan/planned-task.ts";
import {
  decideVerdict,
  exitCodes,
  listUnexpectedResults,
  sortByImportance,
} from "../../../checker/plan/verdict.ts";
import type { PropertyResult, Verdict } from "../../../traces/format/documents.ts";
import { UsageError } from "../../../traces/util/usage-error.ts";
import { specify, type Table } from "../../support/specify.ts";

const defineResult =
  (verdict: Verdict) =>
  (property = "NoPanic", fields: Partial<PropertyResult> = {}): PropertyResult => ({
    ...{ variant: "mine", role: "asked", question: "one", scope: "one", property, verdict },
    ...fields,
  });

const holds = defineResult("holds");
const violated = defineResult("violated");
const unknown = defineResult("unknown");
const vacuous = defineResult("vacuous");
const estimated = defineResult("estimated");

const optional = { optional: true } as const;
const quick = { ...optional, notChecked: "quick" } as const;
const stopped = { notChecked: "stopped" } as const;
const added = { role: "added" } as const;
const otherVariant = { variant: "other" };
const shared = { base: { variant: "base", verdict: "violated" } } as const;

const checked = ["NoPanic", "LogMatching", "EventuallyStableLeader", "ElectionRounds", "Mine"];
const parse = (...values: string[]) => parseExpectedVerdicts(values, checked);

function specifyVerdicts(
  expected: string[],
  table: Table<PropertyResult[], keyof typeof exitCodes>,
): void {
  const decide = (results: PropertyResult[]) =>
    decideVerdict(attachExpectedVerdicts(results, parse(...expected))).verdict;
  specify(`a check that expects ${expected.join(" and ") || "nothing"}`, decide, table);
}

specifyVerdicts([], {
  pass: {
    "everything holds or is estimated": [holds(), estimated("RecoveryTime")],
    "an optional result is unknown": [holds(), unknown("LogMatching", optional)],
    "there are only samples": [unknown("NoPanic", optional)],
    "a scenario does not exercise a safety invariant": [holds(), vacuous("LogMatching")],
    "a module's invariant is exercised in another scope": [vacuous("Mine", added), holds("Mine")],
    "a quick check omits that scope": [holds(), vacuous("Mine", added), unknown("Mine", quick)],
  },
  fail: {
    "a property is violated in one scope": [holds(), violated()],
    "another is unknown": [unknown(), violated("Mine")],
    "the base has the violation too": [violated("NoPanic", shared)],
    "the result is optional": [violated("NoPanic", optional)],
    "a module's invariant holds in another scope": [violated("Mine", added), holds("Mine")],
    "only a limit shows a livelock": [violated("ElectionRounds", { cause: "livelock" })],
  },
  unknown: {
    "a property is unknown in one scope": [holds(), unknown()],
    "a task was stopped without a violation": [holds(), unknown("NoPanic", stopped)],
    "everything is vacuous": [vacuous(), vacuous("LogMatching")],
    "everything is vacuous or optional": [vacuous(), unknown("LogMatching", optional)],
    "everything is vacuous for one variant": [vacuous(), holds("NoPanic", otherVariant)],
    "no network exercises a safety invariant": [
      holds(),
      vacuous("LogMatching", { method: "term-by-term" }),
    ],
    "another built-in property is vacuous in one scope": [
      holds("LinearizableReads"),
      vacuous("LinearizableReads", added),
    ],
    "a property that the user asked for is vacuous in one scope": [holds("Mine"), vacuous("Mine")],
    "no scope exercises a module's invariant": [holds(), vacuous("Mine", added)],
    "only another variant exercises it": [
      holds(),
      vacuous("Mine", added),
      holds("Mine", otherVariant),
    ],
  },
});

specifyVerdicts(["NoPanic=violated"], {
  pass: {
    "it is violated in one scope": [holds(), violated(), holds("LogMatching")],
    "it is vacuous or omitted in the others": [violated(), vacuous(), unknown("NoPanic", quick)],
  },
  fail: {
    "it holds": [holds(), unknown("NoPanic", optional)],
    "only another variant violates it": [holds(), violated("NoPanic", otherVariant)],
    "another property is violated too": [violated(), violated("LogMatching")],
  },
  unknown: {
    "only a sample looked for it": [holds("LogMatching"), unknown("NoPanic", optional)],
    "a quick check omits a scope": [holds(), unknown("NoPanic", quick)],
    "it is unknown in another scope": [violated(), unknown()],
    "it has stopped another task": [violated(), unknown("Mine", stopped)],
  },
});

specifyVerdicts(["NoPanic=holds"], {
  pass: { "it holds beside a sample": [holds(), unknown("NoPanic", optional)] },
  fail: { "it is violated in one scope": [holds(), violated()] },
  unknown: {
    "it is only sampled": [holds("LogMatching"), unknown("NoPanic", optional)],
    "it is vacuous": [holds("LogMatching"), vacuous()],
  },
});

specifyVerdicts(["NoPanic=unknown"], {
  pass: { "it is unknown": [unknown()] },
  fail: { "it is unknown only where a quick check omits it": [holds(), unknown("NoPanic", quick)] },
});

specifyVerdicts(["Mine=vacuous"], { pass: { "it is vacuous": [vacuous("Mine")] } });

specifyVerdicts(["Mine=holds"], {
  unknown: {
    "it is vacuous or omitted": [holds(), vacuous("Mine", added), unknown("Mine", quick)],
  },
});

specifyVerdicts(["safety=violated"], {
  pass: {
    "one invariant is violated": [violated(), holds("LogMatching")],
    "two are": [violated(), violated("LogMatching")],
  },
  fail: {
    "none is": [holds(), holds("LogMatching")],
    "a property outside the group is too": [violated(), violated("LinearizableReads")],
  },
});

specifyVerdicts(["safety=violated", "NoPanic=holds"], {
  pass: { "another invariant is violated": [holds(), violated("LogMatching")] },
  fail: { "both are": [violated(), violated("LogMatching")] },
});

const byLivelock = { cause: "livelock" } as const;
const livelock = violated("EventuallyStableLeader", byLivelock);

specifyVerdicts(["EventuallyStableLeader=violated"], {
  pass: {
    "the livelock refutes a limit": [livelock, violated("StepDowns:0", byLivelock)],
    "it makes the rounds unbounded": [livelock, violated("ElectionRounds")],
    "the step-downs are bounded": [livelock, holds("StepDowns")],
  },
  fail: {
    "a limit has its own counterexample": [livelock, violated("StepDowns:0")],
    "a write is lost": [livelock, violated("EventuallyCommitted")],
    "no leader is even reachable": [livelock, violated("StableLeaderReachable")],
    "a user's property is violated": [livelock, violated("Mine")],
    "the rounds are unbounded in another scope": [
      livelock,
      violated("ElectionRounds", { question: "two" }),
    ],
    "they are for another variant": [livelock, violated("ElectionRounds", otherVariant)],
    "they are from a generated start": [
      livelock,
      violated("ElectionRounds", { start: "two members" }),
    ],
  },
});

specifyVerdicts(["EventuallyStableLeader=violated", "ElectionRounds=holds"], {
  fail: { "the livelock makes the rounds unbounded": [livelock, violated("ElectionRounds")] },
});

test("each verdict has its exit code", () => {
  expect(exitCodes).toEqual({ pass: 0, fail: 1, unknown: 3 });
});

test("a violation stands for the tasks that it has stopped, but not for those of another variant", () => {
  const others = [violated(), unknown(), unknown("Mine", { ...stopped, ...otherVariant })];
  expect(listUnexpectedResults([unknown("Mine", stopped), ...others])).toEqual(others);
});

test("the result that best explains a verdict comes first", () => {
  const names = ["ElectionSafety", "StateMachineSafety", "LogMatching", "NoPanic", "TermMonotonic"];
  const ordered = [
    ...[...names, "EventuallyRecovers", "EventuallyStableLeader", "Mine"].map((name) =>
      violated(name),
    ),
    violated("ElectionSafety", shared),
    holds("Mine", { expected: "violated" }),
    unknown("Mine", { suspected: true }),
    unknown("Mine", { basis: { kind: "exhaustive", states: 1 } }),
    unknown("ElectionSafety", { basis: { kind: "exhaustive", states: 0 } }),
    unknown("NoPanic"),
  ];
  expect(sortByImportance(ordered.toReversed())).toEqual(ordered);
  expect(decideVerdict(ordered.toReversed()).culprit).toBe(ordered[0]);
});

test("a plan goes on only after the violations that are expected", () => {
  const expectations = parse(
    "safety=violated",
    "NoPanic=holds",
    "Mine=violated",
    "ElectionRounds=unknown",
  );
  const [task] = acceptExpectedViolations([{} as PlannedTask], expectations);
  const marked = markAccepted(
    checked.map((name) => violated(name)),
    task!.accepted,
  );
  const accepted = marked.filter(({ expected }) => expected === "violated");
  expect(accepted.map(({ property }) => property)).toEqual(["LogMatching", "Mine"]);
});

test("an expectation may be repeated", () => {
  expect([...parse("Mine=estimated", "Mine=estimated")]).toEqual([["Mine", "estimated"]]);
});

test.for([
  [["holds"], /expected NAME=VERDICT/],
  [["=holds"], /expected NAME=VERDICT/],
  [["Mine=maybe"], /expected NAME=VERDICT/],
  [["X=holds"], /"X" is not one of the checked properties; expected one of NoPanic/],
  [["Mine=holds", "Mine=violated"], /conflicts with --expect Mine=holds/],
] as const)("the expectations %j are an error", ([values, message]) => {
  expect(() => parse(...values)).toThrow(UsageError);
  expect(() => parse(...values)).toThrow(message);
});

test("an unmet expectation is not laid on an optional result if there is another", () => {
  const results = attachExpectedVerdicts(
    [holds(), unknown("NoPanic", optional)],
    parse("NoPanic=violated"),
  );
  expect(results.map(({ expected }) => expected)).toEqual(["violated", undefined]);
});
