/** Tests who is blamed for a violation in a rollout. The searches are made up, so that each case is certain. */

import { expect, test } from "vitest";

import type { CheckOptions } from "#checker/check/check-options.ts";
import { afterLimit } from "#checker/check/decide-verdict.ts";
import { stateAnswer } from "#checker/check/report/answer.ts";
import { summarizeRow } from "#checker/check/report/json.ts";
import { formatJunitReport } from "#checker/check/report/junit.ts";
import { describeInherited } from "#checker/check/report/rollout-lines.ts";
import { isViolation, type Result } from "#checker/check/result.ts";
import { runCheck } from "#checker/check/run-plan.ts";
import { leaveOpen, type Task } from "#checker/check/task.ts";
import { chooseHint } from "#checker/cli/output/hints.ts";
import { planForVariant } from "#checker/library/replay/other-variant.ts";
import { buildRollout } from "#checker/options/build-rollout.ts";
import { resolveVariant } from "#checker/options/setup.ts";
import { createCluster } from "#model/reductions/compose.ts";
import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { planFor } from "#test/support/plan.ts";
import { recordTrace } from "#traces/format/record.ts";

const [old, next] = ["etcd-3.5", "etcd-3.6"];
const rollout = buildRollout(resolveVariant(old), resolveVariant(next));
const mixture = rollout.name;

const stable = "EventuallyStableLeader";
const stuck = "StableLeaderReachable";
const [starts, sample, memberDown] = [
  "generated-starts/first",
  "random-faults/3",
  "member-down/mn-0",
];

/** A variant violates a property in a search, or runs out of time there. The search "trace" repeats a trace. */
type Fact = readonly [variant: string, search: string, property: string, outcome?: "time"];

function answer(task: Task, facts: readonly Fact[]): Result[] {
  const { search, scope, setup, properties } = task;
  const id = scope.kind === "trace" ? "trace" : search.id;
  const [, , property, outcome] =
    facts.find(([a, b, c]) => a === setup.variant.name && b === id && properties.includes(c)) ?? [];
  if (outcome === "time") return leaveOpen(task, afterLimit("time"));
  return properties.map((name): Result => {
    if (name !== property)
      return { search, property: name, verdict: "none found", reason: "a sample" };
    const claim = { kind: property === stable ? "lasso" : "counterexample", property } as const;
    const machine = createUnreducedStateMachine(createCluster(setup));
    const trace = recordTrace({ ...setup, claim, reason: "it fails" }, machine, []);
    return { search, property, verdict: "violated", reason: "it fails", trace };
  });
}

async function check(facts: readonly Fact[], options: CheckOptions = {}) {
  const plan = planFor(rollout, { quick: true, ...options });
  const row = await runCheck(plan, (task) => Promise.resolve(answer(task, facts)));
  const { verdict, culprit, rollout: blame, properties } = summarizeRow(row);
  const [text, hint] = [stateAnswer(row), chooseHint(row)];
  return { verdict, culprit, ...blame, properties, text, hint, row };
}

test("the trace of a mixture cannot clear one variant", async () => {
  const { row } = await check([[mixture, sample, "LogMatching"]]);
  const { trace } = row.results.find(isViolation)!;
  expect(() => planForVariant(trace, resolveVariant(next))).toThrow(/--from OLD/);
});

test("the mixture is blamed if neither variant has its violation", async () => {
  const checked = await check([[mixture, sample, "LogMatching"]]);
  expect(checked).toMatchObject({ verdict: "fail", failsAlone: false, inherited: [] });
  expect(checked.text).toMatch(/^A mixture .* Neither variant was found/);
});

test.for<[string, Fact[]]>([
  ["its plain check", [[next, `new/${sample}`, "LogMatching"]]],
  [
    "the same search",
    [
      [mixture, sample, "LogMatching"],
      [next, sample, "LogMatching"],
    ],
  ],
  [
    "a search that the old one fails too",
    [
      [next, `new/${sample}`, "LogMatching"],
      [old, "trace", "LogMatching"],
    ],
  ],
  [
    "a livelock that the old one lacks",
    [
      [mixture, memberDown, stable],
      [next, memberDown, stable],
    ],
  ],
])("the new variant is blamed if it fails alone in %s", async ([, facts]) => {
  const checked = await check(facts);
  expect(checked).toMatchObject({ verdict: "fail", failsAlone: true });
  expect(checked.text).not.toContain("mixture");
});

test.for<[CheckOptions, string]>([
  [{ scenario: "rejoin" }, "EventuallyCommitted"],
  [{ maxRounds: 5 }, "ElectionRounds:5"],
  [{ properties: ["StepDowns:0"] }, "StepDowns:0"],
])("with %j, the new variant alone is checked for %s", async ([options, property]) => {
  const checked = await check([[next, "new/rejoin", property]], { quick: false, ...options });
  expect(checked).toMatchObject({ verdict: "fail", failsAlone: true });
});

test("an inherited livelock is no answer to the group of liveness properties", async () => {
  const facts = [old, mixture].map((variant): Fact => [variant, "rejoin", stable]);
  const options = { quick: false, scenario: "rejoin", properties: ["liveness"] };
  expect((await check(facts, options)).verdict).toBe("unknown");
});

test("an inherited violation is no answer to a property that the scenario lists", async () => {
  const facts = [old, mixture].map((variant): Fact => [variant, "mine", stable]);
  const scenario = {
    format: "quorate-scenario",
    version: 2,
    extends: "rejoin",
    name: "mine",
  } as const;
  expect(await check(facts, { quick: false, scenario })).toMatchObject({ verdict: "pass" });
  const listing = { ...scenario, properties: [stable] };
  expect((await check(facts, { quick: false, scenario: listing })).verdict).toBe("unknown");
});

const inheritedLivelock: Fact[] = [
  [mixture, starts, stable],
  [old, starts, stable],
];

test("an inherited livelock passes, but is named, and does not count as holding", async () => {
  const checked = await check(inheritedLivelock);
  expect(checked).toMatchObject({ verdict: "pass", inherited: [stable, "EventuallyCommitted"] });
  expect(checked.properties[stable]!.verdict).toBe("not checked");
  expect(checked.text).toContain(`apart from the livelock that ${old} has alone`);
  expect(describeInherited(checked.row)!.text).toContain("never recover");
  expect(formatJunitReport([checked.row])).toMatch(
    /"EventuallyStableLeader">\s*<skipped message="inherited/,
  );
});

test("a livelock that both variants have fails until it is skipped, and is said of both", async () => {
  const facts = [old, next, mixture].map((variant): Fact => [variant, memberDown, stable]);
  const checked = await check(facts);
  expect(checked).toMatchObject({ verdict: "fail", failsAlone: true, inherited: [] });
  expect(checked.text).toContain(`${old} violates that property too`);
  expect(checked.hint).toContain(`--skip ${stable}`);

  const options = { skip: [stable] };
  expect((await check(facts, options)).verdict).toBe("pass");
  const trap: Fact = [mixture, "after-faults/1", "EventuallyRecovers"];
  expect((await check([...facts, trap], options)).verdict).toBe("fail");
});

test.for<[string, Fact]>([
  ["the same property in another search", [mixture, memberDown, stable]],
  ["a cluster that is stuck in the same search", [mixture, starts, stuck]],
])("an inherited livelock does not excuse %s", async ([, fact]) => {
  const checked = await check([...inheritedLivelock, fact]);
  expect(checked).toMatchObject({ verdict: "fail", culprit: fact[2], failsAlone: false });
});

test("a livelock that was inherited earlier limits the claim that neither variant has one", async () => {
  const earlier = [old, mixture].map((variant): Fact => [variant, memberDown, stable]);
  const { text } = await check([...earlier, [mixture, starts, stable]]);
  expect(text).toContain("alone in that search");
});

test("an inherited violation of safety is unknown until it is skipped, even if only its trace shows it", async () => {
  const facts: Fact[] = [
    [mixture, sample, "LogMatching"],
    [old, "trace", "LogMatching"],
  ];
  const checked = await check(facts);
  expect(checked).toMatchObject({ verdict: "unknown", inherited: ["LogMatching"] });
  expect(checked.hint).toContain("--skip LogMatching");
  expect((await check(facts, { skip: ["LogMatching"] })).verdict).toBe("pass");
});

test("a control that runs out of time neither blames nor clears its variant", async () => {
  const violation: Fact = [mixture, memberDown, stable];
  expect((await check([violation, [old, memberDown, stable, "time"]])).verdict).toBe("unknown");

  const checked = await check([violation, [next, memberDown, stable, "time"]]);
  expect(checked.verdict).toBe("fail");
  expect(checked.text).not.toContain("Neither");
});

test("a property that the user has named is unknown if it is inherited in the search that must decide it", async () => {
  const facts = [old, mixture].map((variant): Fact => [
    variant,
    "one-upgrade/mn-0-under-mn-0",
    "ElectionRounds:1",
  ]);
  expect((await check(facts, { quick: false, maxRounds: 1 })).verdict).toBe("unknown");
});
