/** Tests the check of a rollout: its plan, its refusals, and reported bugs of mixed clusters. */

import { spawnSync } from "node:child_process";
import { join } from "node:path";

import { expect, test } from "vitest";

import type { CheckOptions } from "#checker/check/check-options.ts";
import { builtInQueue, nameQueue } from "#checker/check/executors/queue-connection.ts";
import { readAllResults } from "#checker/check/executors/queue-results.ts";
import { listSearchLines } from "#checker/check/report/search-lines.ts";
import { check } from "#checker/library/check-variant.ts";
import { exportTrace, replay } from "#checker/library/traces.ts";
import { buildRollout } from "#checker/options/build-rollout.ts";
import { resolveVariant } from "#checker/options/setup.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { bundledCliCommand } from "#test/support/processes.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { formatCounterexample } from "#traces/render/counterexample.ts";

const locate = (name: string) => (name.startsWith("etcd-") ? name : findCase(name));
const loadRollout = (to: string, from: string) =>
  buildRollout(resolveVariant(locate(from)), resolveVariant(locate(to)));
const plan = (to: string, from: string, options?: CheckOptions) =>
  planFor(loadRollout(to, from), options);

test.for<[string, string, CheckOptions, RegExp]>([
  ["etcd-3.6", "etcd-3.6", {}, /cannot change timers.*--set/],
  ["etcd-3.6+no-tick-advance", "etcd-3.6", {}, /differ only in how members advance/],
  ["etcd-3.6+parallel-fsync", "etcd-3.6", {}, /storage or fsync/],
  ["etcd-3.6+joint", "etcd-3.6", {}, /to both variants or to neither/],
  ["etcd-3.6", "etcd-3.4", { set: ["mn-1.preVote=false"] }, /the rollout changes preVote/],
  ["etcd-3.6", "etcd-3.4", { properties: ["RecoveryTime"] }, /cannot be checked with --from/],
  ["etcd-3.6", "etcd-3.4", { properties: ["BaseComparison"] }, /cannot be checked with --from/],
  ["etcd-3.6", "etcd-3.4", { latency: 5 }, /has no effect/],
])("the rollout of %s from %s with %j is refused", ([to, from, options, error]) => {
  expect(() => plan(to, from, options)).toThrow(error);
});

test("a full check upgrades each member under each leader only if a module can tell them apart", () => {
  const count = (to: string, options?: CheckOptions) =>
    new Set(
      selectTasks(plan(to, "etcd-3.5", options), "oneUpgrade").tasks.map(({ search }) => search.id),
    ).size;
  expect([count("etcd-3.6"), count("moved-vote"), count("moved-vote", { quick: true })]).toEqual([
    2, 9, 2,
  ]);
});

test.for([
  ["etcd-3.5", ["deaf-leader", "split-votes", "follower-returns"]],
  ["etcd-3.4", ["deaf-leader", "split-votes"]],
] as const)("mixtures with %s owe what both variants promise: %j", ([from, expected]) => {
  const searches = plan("etcd-3.6", from).tasks.map(({ search }) => search.id.split("/")[0]);
  const faults = ["deaf-leader", "split-votes", "follower-returns"];
  expect(faults.filter((fault) => searches.includes(fault))).toEqual(expected);
});

test("a rollout goes to the workers that have its module", () => {
  const { module } = resolveVariant(findCase("moved-vote")).rules;
  expect(nameQueue(loadRollout("etcd-3.6", "etcd-3.5"))).toBe(builtInQueue);
  expect(nameQueue(loadRollout("moved-vote", "etcd-3.5"))).toBe(module);
  expect(nameQueue(loadRollout("etcd-3.5", "moved-vote"))).toBe(module);
});

slowTest("a vote that an upgrade loses is found, shown, replayed and exported", async () => {
  const narrowed = selectTasks(plan("moved-vote", "etcd-3.6"), "random-faults/3");
  const { culprit } = await runPlan(narrowed);
  expect(culprit).toMatchObject({ verdict: "violated", property: "VoteOncePerTerm" });

  const trace = culprit!.trace!;
  expect(trace.steps.at(-1)!.action).toMatchObject({ kind: "restart", upgrades: true });
  expect(formatCounterexample(trace).join("\n")).toMatch(
    /start .* old\b[^]*restarts with the new version/,
  );
  expect(replay(trace).ok).toBe(true);
  expect(await exportTrace(trace, "log")).toContain("became follower");

  const { from, to } = trace.rollout!;
  expect(replay({ ...trace, rollout: { from: to, to: from } }).ok).toBe(false);
  const { controls, ...sent } = culprit!;
  const task = { ...narrowed.tasks[0]!, properties: [sent.property] };
  expect(readAllResults(JSON.parse(JSON.stringify([sent])), task)).toHaveLength(1);
});

extendedTest.for([
  ["etcd-3.6", "before-prevote", "after-faults/1", "EventuallyRecovers"],
  ["version-gate", "etcd-3.6", "after-faults/1", "EventuallyRecovers"],
  ["lease-short", "lease-long", "timed-faults/1", "LinearizableReads"],
] as const)(
  "a mixture of %s and %s fails in %s, and violates %s",
  async ([to, from, search, property]) => {
    const { culprit } = await runPlan(selectTasks(plan(to, from), search));
    expect(culprit).toMatchObject({
      verdict: "violated",
      property,
      search: { kind: "randomFaults" },
    });
    expect(replay(culprit!.trace!).ok).toBe(true);
  },
);

extendedTest(
  "the upgrade of a follower to PreVote deposes no leader, unlike its restart without",
  async () => {
    const id = "one-upgrade/sn-2-under-mn-0";
    const row = await runPlan(selectTasks(plan("etcd-3.4+prevote", "etcd-3.4"), id, `old/${id}`));
    expect(listSearchLines(row)).toMatchObject([
      {
        status: "holds",
        text: expect.stringMatching(/0 step-downs; without the change, .* 1 step-down/) as string,
      },
    ]);
  },
);

extendedTest("the whole check of the upgrade from 3.4 to 3.5 passes", async () => {
  expect((await runPlan(plan("etcd-3.5", "etcd-3.4"))).verdict).toBe("pass");
});

extendedTest("a user's invariant can hold in a rollout", async () => {
  const property = { name: "Fine", description: "It holds.", checkState: () => null };
  expect((await check("etcd-3.6", { from: "etcd-3.5", property, maxSeconds: 3600 })).verdict).toBe(
    "pass",
  );
});

extendedTest("the rollout of PreVote inherits a livelock, and is never stuck", async () => {
  const { verdict, results } = await runPlan(
    selectTasks(plan("etcd-3.4+prevote", "etcd-3.4"), "generated-starts/first"),
  );
  expect(verdict).toBe("pass");
  expect(results).toContainEqual(
    expect.objectContaining({ property: "EventuallyStableLeader", cause: "inherited" }),
  );
  expect(results).toContainEqual(
    expect.objectContaining({ property: "StableLeaderReachable", verdict: "none found" }),
  );
});

extendedTest(
  "an inherited livelock does not hide that the new variant can get stuck (etcd#8501)",
  async () => {
    const { summary } = await check("checker/examples/bugs/etcd-8501.json", { from: "etcd-3.4" });
    expect(summary).toMatchObject({ verdict: "fail", rollout: { failsAlone: true } });
  },
);

extendedTest.for([
  ["before-prevote", "pass"],
  ["etcd-3.5", "unknown"],
] as const)("code for old peers in a rollout from %s gives %s", async ([from, verdict]) => {
  const samples = selectTasks(
    plan("prevote-fallback", from),
    "new/random-faults/3",
    "random-faults/3",
  );
  expect((await runPlan(samples)).verdict).toBe(verdict);
});

extendedTest(
  "another process replays the trace of two modules only if it is given both",
  async (context) => {
    const path = join(createTempDirectory(context), "trace.json");
    const [to, from] = [findCase("moved-vote"), findCase("version-gate")];
    const checked = await runQuorate(
      "check",
      to,
      "--from",
      from,
      "--scenario",
      "rejoin",
      "--set",
      "mn-1.condition=down,mn-1.vote=mn-1",
      "--restarts",
      "1",
      "--property",
      "VoteOncePerTerm",
      "--out",
      path,
    );
    expect(checked.code).toBe(1);

    const [node, program] = bundledCliCommand;
    const replayWith = (...modules: string[]) =>
      spawnSync(node, [program, "replay", path, ...modules.flatMap((each) => ["--variant", each])])
        .status;
    expect([replayWith(to), replayWith(to, from)]).toEqual([2, 0]);
  },
);
