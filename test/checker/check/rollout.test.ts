/** Tests the check of a rollout: its plan, its refusals, its screen, and reported bugs of mixed clusters. */

import { spawnSync } from "node:child_process";
import { join } from "node:path";

import { countBy, omit, uniq } from "es-toolkit";
import { expect, test } from "vitest";

import type { CheckOptions } from "#checker/check/check-options.ts";
import { builtInQueue, nameQueue } from "#checker/check/executors/queue-connection.ts";
import { readAllResults } from "#checker/check/executors/queue-results.ts";
import { stateAnswer } from "#checker/check/report/answer.ts";
import { summarizeRow } from "#checker/check/report/json.ts";
import { countStates } from "#checker/check/report/remarks.ts";
import type { Result } from "#checker/check/result.ts";
import { runCheck } from "#checker/check/run-plan.ts";
import type { Task } from "#checker/check/task.ts";
import { formatCheckScreen } from "#checker/cli/output/check-screen.ts";
import { chooseHint } from "#checker/cli/output/hints.ts";
import { check } from "#checker/library/check-variant.ts";
import { planForVariant } from "#checker/library/replay/other-variant.ts";
import { exportTrace, parseTrace, replay } from "#checker/library/traces.ts";
import { buildRollout } from "#checker/options/build-rollout.ts";
import { resolveVariant } from "#checker/options/setup.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { bundledCliCommand } from "#test/support/processes.ts";
import { buildResult } from "#test/support/results.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { formatCounterexample } from "#traces/render/counterexample.ts";

const locate = (name: string) => (name.startsWith("etcd-") ? name : findCase(name));
const loadRollout = (to: string, from: string) =>
  buildRollout(resolveVariant(locate(from)), resolveVariant(locate(to)));
const plan = (to: string, from: string, options?: CheckOptions) =>
  planFor(loadRollout(to, from), options);

const goalFile = "checker/examples/eventually-replicates.mjs";
const stable = "EventuallyStableLeader";
const healthy = "StepDowns:0";

test.for<[string, string, CheckOptions, RegExp]>([
  ["etcd-3.6", "etcd-3.6", {}, /cannot change timers.*--set/],
  ["etcd-3.6+no-tick-advance", "etcd-3.6", {}, /differ only in how members advance/],
  ["etcd-3.6", "promised-lease", {}, /advance their timers after a restart in the same way/],
  ["etcd-3.6+parallel-fsync", "etcd-3.6", {}, /storage or fsync/],
  ["etcd-3.6+joint", "etcd-3.6", {}, /to both variants or to neither/],
  ["etcd-3.6", "etcd-3.4", { scenario: "rejoin" }, /^--scenario cannot .* one fixed mixture/],
  ["etcd-3.6", "etcd-3.4", { set: ["mn-1.preVote=false"] }, /^--set cannot .* one fixed mixture/],
  ["etcd-3.6", "etcd-3.4", { set: ["preVote=false"] }, /cannot be combined with --from/],
  ["etcd-3.6", "etcd-3.4", { crashes: 1 }, /^--crashes cannot be combined with --from/],
  ["etcd-3.6", "etcd-3.4", { delay: 1 }, /^--delay cannot be combined with --from/],
  [
    "etcd-3.6",
    "etcd-3.4",
    { quick: true, properties: ["LinearizableReads"] },
    /not with --property/,
  ],
  ["etcd-3.6", "etcd-3.4", { properties: [goalFile] }, /a stopped member may stay down/],
  ["etcd-3.6", "etcd-3.4", { properties: ["RecoveryTime"] }, /cannot be checked with --from/],
  ["etcd-3.6", "etcd-3.4", { properties: ["BaseComparison"] }, /cannot be checked with --from/],
  ["etcd-3.6", "etcd-3.4", { latency: 5 }, /has no effect/],
])("the rollout of %s from %s with %j is refused", ([to, from, options, error]) => {
  expect(() => plan(to, from, options)).toThrow(error);
});

test.for<[string, CheckOptions, Record<string, number>]>([
  ["etcd-3.6", {}, { "any-mixture": 1, "leader-last": 1, "any-order": 1 }],
  ["moved-vote", {}, { "any-mixture": 3, "leader-last": 3, "any-order": 1 }],
  ["moved-vote", { quick: true }, { "any-mixture": 1, "leader-last": 1 }],
])("for %s with %j, the careful operator begins under %j leaders", ([to, options, expected]) => {
  const { tasks } = selectTasks(plan(to, "etcd-3.5", options), "oneUpgrade");
  const ids = uniq(tasks.map(({ search }) => search.id));
  expect(countBy(ids, (id) => id.split("/")[0]!)).toEqual(expected);
});

test.for([
  ["etcd-3.6", "etcd-3.5", null],
  ["etcd-3.6", "etcd-3.4", "etcd-3.4 does not have PreVote"],
  ["prevote-inside", "etcd-3.4", "etcd-3.4 does not have PreVote"],
  ["prevote-inside", "etcd-3.5", "the base of prevote-inside does not have PreVote"],
] as const)(
  "a mixture of %s and %s owes a stable leader under faults, unless: %s",
  ([to, from, reason]) => {
    const { tasks, omitted } = plan(to, from);
    const listKinds = (property: string) =>
      uniq(
        tasks.flatMap(({ search, properties }) =>
          properties.includes(property) ? search.kind : [],
        ),
      );
    const underFaults = ["randomFaults", "everydayFault", "randomStarts"];
    expect(listKinds(stable).sort()).toEqual(
      ["alone", "oneUpgrade", ...(reason ? [] : underFaults)].sort(),
    );
    expect([...listKinds("EventuallyRecovers"), ...listKinds("StableLeaderReachable")]).toEqual(
      expect.arrayContaining(["randomFaults", "everydayFault"]),
    );
    expect(uniq(omitted.map((each) => each.reason))).toEqual(reason ? [reason] : []);
  },
);

// The screen. Its searches are made up, so that each case is certain.

type Change = (task: Task, property: string) => Partial<Result> | false;

/** Returns the screen, without its line breaks, of a check whose searches find nothing but what `change` says. */
async function showScreen(
  options: CheckOptions,
  change: Change = () => false,
  to = "etcd-3.4+prevote",
) {
  function answer(task: Task, property: string): Result {
    const { search, scope } = task;
    const value = search.id.startsWith("any-order") ? 6 : 1;
    return buildResult(property, scope.kind === "scenario" ? "holds" : "none found", {
      search,
      states: 1000,
      bounds: { members: [3] },
      ...(property === "ElectionRounds" && { worstCase: { bound: "exact", value } }),
      ...change(task, property),
    });
  }
  const row = await runCheck(plan(to, "etcd-3.4", options), (task) =>
    Promise.resolve(task.properties.map((property) => answer(task, property))),
  );
  return formatCheckScreen([row], { elapsedMs: 0 }).replaceAll(/\n {6,}/g, " ");
}

test("the screen of a PASS answers the operator's questions", async () => {
  expect(await showScreen({})).toMatchInlineSnapshot(`
    "PASS  No violation found on the way from etcd-3.4 to etcd-3.4+prevote.

      Data        No committed write was lost in 4,000 random steps with faults and 3 members, which avoid etcd's known bugs. Formats of data are not checked.
      Restarts    With the leader last, the whole rollout costs at most 1 election. That covers every interleaving with 3 members, instant messages and no client writes, if each restart waits until all members have the leader's log and have just heard from it. In any order with such waits, the whole rollout costs at most 6 elections.
      Halfway     While nothing fails, no healthy mixture has a step-down, in every interleaving with 3 members, instant messages and no client writes. Livelocks after a fault are not checked, because etcd-3.4 does not have PreVote. Recovery was possible in every state tried, but its time is not checked.
      Afterwards  The plain check of etcd-3.4+prevote finds no violation.

    Checked  37,000 states and steps in 1 ms. --verbose lists all bounds."
  `);
});

test("a quick check claims nothing about other orders, and says where a module's plain check begins", async () => {
  const screen = await showScreen({ quick: true }, undefined, "gated-prevote");
  expect(screen).toMatch(/Restarts .* Other orders are not checked\. Only one initial leader/);
  expect(screen).toMatch(/Afterwards .* It begins from init/);
});

test("the careful operator's searches admit the write of a named EventuallyCommitted", async () => {
  expect(await showScreen({ properties: ["EventuallyCommitted"] })).toContain(
    "no client writes but that of EventuallyCommitted",
  );
});

test("a search of any order that does not finish gives only a lower bound", async () => {
  const partial = { verdict: "none found", worstCase: { bound: "atLeast", value: 4 } } as const;
  const screen = await showScreen({}, ({ search }) => search.id.startsWith("any-order") && partial);
  expect(screen).toMatch(
    /^PASS[^]* In any order with such waits, it can cost at least 4 elections/,
  );
});

test("a named property is reported under the search that examined it, with what that leaves out", async () => {
  expect(await showScreen({ properties: ["NoTransferTimeoutOrStaleTarget"] })).toMatch(
    /Halfway +While nothing fails, no healthy mixture violates NoTransfer/,
  );
  expect(await showScreen({ properties: ["safety"] })).toMatch(
    /Restarts .* Whether the rollout can reach its end is not checked/,
  );
});

test("a chain that is undecided has no cost", async () => {
  const open = { verdict: "unknown", reason: "it is too large" } as const;
  const screen = await showScreen(
    { quick: true },
    ({ search }) => search.id.startsWith("leader-last") && open,
  );
  expect(screen).toMatch(/^UNKNOWN[^]*Restarts +The rollout with the leader last is undecided/);
  expect(screen).not.toContain("at most");
});

test.for([
  [stable, ["Restarts", "Halfway", "Afterwards"], /at most|has a step-down/],
  ["CommittedEntriesSurvive", ["Data", "Restarts", "Afterwards"], /No committed write/],
  ["EventuallyRecovers", ["Halfway", "Afterwards"], /Recovery was possible/],
  ["LinearizableReads", ["Data", "Afterwards"], /Undecided/],
  [healthy, ["Halfway", "Afterwards"], /has a step-down/],
] as const)("with --skip %s, the lines %j say so", async ([property, titles, claim]) => {
  const screen = await showScreen({ skip: [property] });
  const lines = screen
    .split("\n")
    .filter((line) => /not checked, because --skip|With --skip, it is not checked/.test(line));
  expect(lines.map((line) => line.trim().split(" ")[0])).toEqual(titles);
  expect(screen).not.toMatch(claim);
});

test("a suspicion without an upgrade is blamed on the old variant, and a skip is offered", async () => {
  const doubt = {
    verdict: "unknown",
    cause: "suspicion",
    reason: "it is slow",
    needsNoUpgrade: true,
  } as const;
  const screen = await showScreen(
    { quick: true },
    ({ search }, property) => search.kind !== "alone" && property === "EventuallyRecovers" && doubt,
  );
  expect(screen).toMatch(/^UNKNOWN +Before any upgrade, etcd-3.4 alone may violate/);
  expect(screen).toMatch(/--skip EventuallyRecovers\. That also hides .* etcd-3.4\+prevote/);
});

// Real searches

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
  const task = { ...narrowed.tasks[0]!, properties: [culprit!.property] };
  expect(readAllResults(JSON.parse(JSON.stringify([culprit])), task)).toHaveLength(1);

  // In a trace of 1.1.0, members could begin new.
  const scenarioSettings = { ...omit(trace.scenarioSettings, ["upgrades"]), oldMembers: [] };
  expect(() => parseTrace(JSON.stringify({ ...trace, scenarioSettings }))).toThrow(
    /no longer replay/,
  );
  expect(() => planForVariant(trace, resolveVariant("etcd-3.6"))).toThrow(/--from OLD/);
});

slowTest("a bug of the old variant is a FAIL, and is said to need no upgrade", async () => {
  const rollback = selectTasks(plan("etcd-3.6", "vote-cleared"), "random-faults/3");
  const row = await runPlan(rollback);
  expect(summarizeRow(row)).toMatchObject({ verdict: "fail", rollout: { needsNoUpgrade: true } });
  expect(stateAnswer(row)).toMatch(/^Before any upgrade, vote-cleared alone violates/);
  expect(chooseHint(row)).toContain(`--skip ${row.culprit!.property}. That also hides`);
});

extendedTest.for([
  ["etcd-3.6", "before-prevote", "after-faults/1", "EventuallyRecovers"],
  ["version-gate", "etcd-3.6", "after-faults/1", "EventuallyRecovers"],
  ["tagged-snap", "dragonboat-223", "after-faults/1", "EventuallyRecovers"],
  ["tagged-acks", "etcd-3.6", "after-faults/1", "EventuallyRecovers"],
  ["tagged-entries", "etcd-3.4", "after-faults/1", "EventuallyRecovers"],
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
    expect(culprit!.needsNoUpgrade).toBeUndefined();
    expect(replay(culprit!.trace!).ok).toBe(true);
  },
);

extendedTest.for(["tikv-7747", "sleeps-after-transfer", "counts-tagged-answers"])(
  "a healthy mixture with %s loses its leader while nothing fails",
  async (to) => {
    const search = selectTasks(plan(to, "etcd-3.6", { quick: true }), "any-mixture");
    const { culprit, traces } = await runPlan(search);
    expect(culprit!.verdict).toBe("violated");
    expect(replay(traces[healthy]!).ok).toBe(true);
  },
);

extendedTest.for([
  ["tikv-7747-fix", "etcd-3.6"],
  ["negotiated", "etcd-3.6"],
  ["prevote-inside", "etcd-3.4"],
] as const)("the correct %s passes the careful operator's searches from %s", async ([to, from]) => {
  const searches = selectTasks(plan(to, from, { quick: true }), "oneUpgrade");
  expect((await runPlan({ ...searches, assessesCoverage: false })).verdict).toBe("pass");
});

extendedTest.for([
  ["migrated-vote", "etcd-3.6"],
  ["cluster-version", "etcd-3.4"],
  ["longer-prevote", "etcd-3.4"],
] as const)("the correct %s passes the searches with faults from %s", async ([to, from]) => {
  const searches = selectTasks(plan(to, from, { quick: true }), "randomFaults", "everydayFault");
  expect((await runPlan({ ...searches, assessesCoverage: false })).verdict).toBe("pass");
});

slowTest("a livelock that needs one of two survivors to be new is found", async () => {
  const starts = selectTasks(
    plan("raft-rs-420-411", "etcd-3.6", { quick: true }),
    "generated-starts",
  );
  const { culprit } = await runPlan({ ...starts, assessesCoverage: false });
  expect(culprit).toMatchObject({ verdict: "violated", property: stable });
  expect(culprit!.needsNoUpgrade).toBeUndefined();
  expect(replay(culprit!.trace!).ok).toBe(true);
});

extendedTest("a chain whose next restart never comes is unknown", async () => {
  const chain = selectTasks(plan("counts-from-one", "etcd-3.6", { quick: true }), "leader-last");
  expect((await runPlan(chain)).culprit).toMatchObject({
    verdict: "unknown",
    reason: expect.stringContaining("cannot always reach its end") as string,
  });
});

extendedTest("the quick check of PreVote's rollout passes, with one election at most", async () => {
  const row = await runPlan(plan("etcd-3.4+prevote", "etcd-3.4", { quick: true }));
  expect(row.verdict).toBe("pass");
  expect(row.byProperty["ElectionRounds"]!.worstCase).toEqual({ bound: "exact", value: 1 });
  expect(countStates([...row.results, ...row.besideBase])).toBeLessThan(509_000);
});

extendedTest("a user's invariant can hold in a rollout", async () => {
  const property = { name: "Fine", description: "It holds.", checkState: () => null };
  expect((await check("etcd-3.6", { from: "etcd-3.5", property, maxSeconds: 3600 })).verdict).toBe(
    "pass",
  );
});

extendedTest.for([
  ["checker/examples/bugs/etcd-8501.json"],
  [findCase("prevote-at-boot")],
] as const)("%s fails by itself, although the old variant can livelock too", async ([to]) => {
  const { summary } = await check(to, { from: "etcd-3.4", quick: true });
  expect(summary).toMatchObject({ verdict: "fail", rollout: { failsAlone: true } });
});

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
