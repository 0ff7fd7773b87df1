/** Tests the check of a rollout: its plan, its refusals, its screen, and reported bugs of mixed clusters. */

import { spawnSync } from "node:child_process";
import { join } from "node:path";

import { countBy, omit, uniq } from "es-toolkit";
import { expect, test } from "vitest";

import { stepDown } from "#checker/api.ts";
import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { afterSkippedLivelock } from "#checker/verdict/decide-verdict.ts";
import { builtInQueue, nameQueue } from "#checker/model-check/check/executors/queue-connection.ts";
import { readAllResults } from "#checker/model-check/check/executors/queue-results.ts";
import { formatHeadline } from "#checker/model-check/check/report/headline.ts";
import { listRolloutNotes } from "#checker/model-check/check/rollout/rollout-lines.ts";
import { summarizeRow } from "#checker/model-check/check/report/json.ts";
import { countStates } from "#checker/model-check/check/report/remarks.ts";
import type { Result, Row } from "#checker/model-check/check/result.ts";
import { runCheck } from "#checker/model-check/check/run-plan.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import { formatCheckOutput } from "#checker/cli/output/check-output.ts";
import { chooseHint } from "#checker/cli/output/hints.ts";
import { toVariant, type ModelConfig } from "#checker/library/arguments.ts";
import { check } from "#checker/library/check-variant.ts";
import { planForVariant } from "#checker/library/replay/other-variant.ts";
import { exportTrace, parseTrace, replay } from "#checker/library/traces.ts";
import { buildRollout } from "#checker/model-check/options/build-rollout.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { findCase } from "#test/support/corpus.ts";
import { mapTasks, planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { bundledCliCommand } from "#test/support/processes.ts";
import { buildResult } from "#test/support/results.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { formatCounterexample } from "#traces/render/counterexample.ts";
import { formatTraceTitle } from "#traces/render/from-trace.ts";

const locate = (name: string) => (name.startsWith("etcd-") ? name : findCase(name));
const loadRollout = (to: string, from: string) =>
  buildRollout(resolveVariant(locate(from)), resolveVariant(locate(to)));
const plan = (to: string, from: string, options?: CheckRequestOptions) =>
  planFor(loadRollout(to, from), options);

const goalFile = "checker/examples/eventually-replicates.mjs";
const stable = "EventuallyStableLeader";
const healthy = "StepDowns:0";

test.for<[string, string, CheckRequestOptions, RegExp]>([
  ["etcd-3.6", "etcd-3.6", {}, /cannot change timers.*--set/],
  ["etcd-3.6+no-tick-advance", "etcd-3.6", {}, /differ only in how members advance/],
  ["etcd-3.6", "promised-lease", {}, /advance their timers after a restart in the same way/],
  ["etcd-3.6+parallel-fsync", "etcd-3.6", {}, /storage or fsync/],
  ["etcd-3.6+joint", "etcd-3.6", {}, /to both variants or to neither/],
  [
    "etcd-3.6",
    "etcd-3.4",
    { scenario: "rejoin" },
    /^--scenario cannot .* one fixed mix of versions/,
  ],
  [
    "etcd-3.6",
    "etcd-3.4",
    { set: ["mn-1.preVote=false"] },
    /^--set cannot .* one fixed mix of versions/,
  ],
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

const quickSearches = {
  "pair-write": 1,
  "any-mixture": 1,
  "leader-last": 1,
  "first-write": 1,
};
const furtherSearches = { "any-write": 1, "default-timeout": 1, "any-order": 1 };

test.for<[string, CheckRequestOptions, Record<string, number>]>([
  ["etcd-3.6", {}, { ...quickSearches, ...furtherSearches }],
  ["moved-vote", {}, { ...quickSearches, ...furtherSearches, "any-mixture": 3, "leader-last": 3 }],
  ["moved-vote", { quick: true }, quickSearches],
])("for %s with %j, the rolling restart begins under %j leaders", ([to, options, expected]) => {
  const { tasks } = selectTasks(plan(to, "etcd-3.5", options), "oneUpgrade");
  const ids = uniq(tasks.map(({ search }) => search.id));
  expect(countBy(ids, (id) => id.split("/")[0]!)).toEqual(expected);
});

test.for<[CheckRequestOptions, number[]]>([
  [{}, [5, 10]],
  [{ quick: true }, [5]],
  [{ electionTick: 7 }, [7]],
])("with %j, mixtures are searched with election timeouts of %j ticks", ([options, expected]) => {
  const whole = plan("etcd-3.6", "etcd-3.5", options);
  const { tasks } = selectTasks(whole, "oneUpgrade", "everydayFault", "randomStarts");
  expect(uniq(tasks.map(({ setup }) => setup.scenario.electionTick))).toEqual(expected);
});

test.for([
  ["etcd-3.6", "etcd-3.5", null],
  ["etcd-3.6", "etcd-3.4", "etcd-3.4 does not have PreVote"],
  ["prevote-inside", "etcd-3.4", "etcd-3.4 does not have PreVote"],
  ["prevote-inside", "etcd-3.5", "the base of prevote-inside does not have PreVote"],
] as const)(
  "a mixture of %s and %s must have a stable leader under faults, unless: %s",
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
  options: CheckRequestOptions,
  change: Change = () => false,
  to = "etcd-3.4+prevote",
) {
  function answer(task: Task, property: string): Result {
    const { search, scope, setup } = task;
    const value = search.id.startsWith("any-order") ? 6 : 1;
    return buildResult(property, scope.kind === "scenario" ? "holds" : "none found", {
      search,
      states: 1000,
      bounds: listBounds(scope, setup),
      ...(property === "ElectionRounds" && { worstCase: { bound: "exact", value } }),
      ...change(task, property),
    });
  }
  const row = await runCheck(plan(to, "etcd-3.4", options), (task) =>
    Promise.resolve(task.properties.map((property) => answer(task, property))),
  );
  return formatCheckOutput([row], { elapsedMs: 0 }).replaceAll(/\n {6,}/g, " ");
}

test("a rollout names the bug that it brings back", () => {
  const listNotes = (to: string, from: string) =>
    listRolloutNotes({ request: plan(to, from).request } as Row).join();
  expect(listNotes("etcd-3.6.18", "etcd-3.5.37")).toContain("etcd#22652");
  expect(listNotes("etcd-3.6.18", "etcd-3.5.35")).not.toContain("etcd#22652");
});

test("the screen of a PASS answers the operator's questions", async () => {
  expect(await showScreen({})).toMatchInlineSnapshot(`
    "PASS  No violation found in the rolling upgrade from etcd-3.4 to etcd-3.4+prevote.

      Data      No committed write was lost in 4,000 random steps with faults and 3 to 5 members, apart from steps that would trigger a known bug of etcd. Data formats are not checked.
      Restarts  With the leader last, the whole upgrade costs at most 1 election. Before each restart, wait until all members have the leader's log and have just heard from it. This covers every interleaving with 3 members, an election timeout of 5 ticks, zero message delay, links that keep messages in order, clocks within 1 tick of each other and no client writes. In any order, with the same waits and bounds, the whole upgrade costs at most 6 elections.
      During    Each mixed-version cluster that the search reaches keeps its leader unless something fails. To reach them, it restarts any one member and then perhaps a follower, and may transfer the leadership once. A crash or an early timeout can lead to other mixes of versions. This covers every interleaving with 3 members, an election timeout of 5 ticks, zero message delay, links that keep messages in order, clocks within 1 tick of each other and no client writes. These clusters also keep their leader with etcd's default timeout of 10 ticks. A short search with a timeout of 5 ticks found no write that a healthy mixed-version cluster fails to commit. Livelocks after a fault are not checked, because etcd-3.4 does not have PreVote. Recovery was possible in every state tried, but its time is not checked.
      After     The default check of etcd-3.4+prevote finds no violation.

    Checked  43,000 states and steps in 1 ms. --verbose lists all bounds."
  `);
});

test("a quick check claims nothing about other orders, and says what the rollout leaves behind", async () => {
  const screen = await showScreen({ quick: true }, undefined, "gated-prevote");
  expect(screen).toMatch(/Restarts .* Only one initial leader was tried\. Other orders are not/);
  expect(screen).toMatch(/During .* Only one initial leader .* with one new member fails to/);
  expect(screen).toContain(
    "keeps its leader, apart from leadership transfers, unless something fails",
  );
  expect(screen).not.toContain("10 ticks");
  expect(screen).toMatch(/After .* in a rejoin with own.hasPreVote = false/);
});

test("the searches of a rolling restart admit the write of a named EventuallyCommitted", async () => {
  expect(await showScreen({ properties: ["EventuallyCommitted"] })).toContain(
    "no client writes but that of EventuallyCommitted",
  );
});

test("a search of any order that does not finish gives only a lower bound", async () => {
  const partial = { verdict: "none found", worstCase: { bound: "atLeast", value: 4 } } as const;
  const screen = await showScreen({}, ({ search }) => search.id.startsWith("any-order") && partial);
  expect(screen).toMatch(
    /^PASS[^]* other orders did not finish\. It found no violation, and a cost of at least 4 elections/,
  );
});

test.for([
  ["default-timeout", /The search with etcd's default timeout of 10 ticks did not finish/],
  ["any-write", /one new member fails to commit\. The search with more new members did not finish/],
  [
    "-write",
    /did not finish, so it may not have tried a write in any healthy mixed-version cluster/,
  ],
] as const)("the screen says if the search %s did not finish", async ([id, sentence]) => {
  const partial = { verdict: "none found", hasReachedSize: true } as const;
  const screen = await showScreen({}, ({ search }) => search.id.includes(id) && partial);
  expect(screen).toMatch(/^PASS/);
  expect(screen).toMatch(sentence);
});

test("the screen names the user's timeout, and as many restarts as the search has", async () => {
  const screen = await showScreen({ electionTick: 7, members: 5 });
  expect(screen).toContain("A short search with a timeout of 7 ticks");
  expect(screen).toMatch(/Restarts .* 5 members, an election timeout of 7 ticks/);
  expect(screen).toMatch(/During .* up to 3 followers.* an election timeout of 7 ticks/);
});

test("the last line counts every search", async () => {
  let searches = 0;
  const screen = await showScreen({}, ({ properties }, property) => {
    if (property !== properties[0]) return { states: 0 };
    searches += 1;
    // Two tasks of one search differ in their methods.
    return { states: 1, method: property === stable ? "exact-progress" : "exact-invariants" };
  });
  expect(screen).toContain(`Checked  ${searches} states`);
});

test("a named property is reported under the search that examined it, with what that leaves out", async () => {
  expect(await showScreen({ properties: ["NoTransferTimeoutOrStaleTarget"] })).toMatch(
    /During +Each mixed-version cluster that the search reaches satisfies NoTransfer/,
  );
  expect(await showScreen({ properties: ["safety"] })).toMatch(
    /Restarts .* Whether the upgrade can finish is not checked/,
  );
});

test("a chain that is undecided has no cost", async () => {
  const open = { verdict: "unknown", reason: "it is too large" } as const;
  const screen = await showScreen(
    { quick: true },
    ({ search }) => search.id.startsWith("leader-last") && open,
  );
  expect(screen).toMatch(/^UNKNOWN[^]*Restarts +The upgrade with the leader last is undecided/);
  expect(screen).not.toContain("at most");
});

test.for([
  [stable, ["During", "After"], /keeps? (its|their) leader/],
  ["ElectionRounds", ["Restarts", "After"], /at most/],
  ["CommittedEntriesSurvive", ["Data", "Restarts", "After"], /No committed write/],
  ["EventuallyRecovers", ["During", "After"], /Recovery was possible/],
  ["LinearizableReads", ["Data", "After"], /Undecided/],
  [healthy, ["During", "After"], /keeps? (its|their) leader/],
] as const)("with --skip %s, the lines %j say so", async ([property, titles, claim]) => {
  const screen = await showScreen({ skip: [property] });
  const countGaps = (line: string) =>
    line.match(/(?<!its time is )not checked\.|It leaves out/g)?.length ?? 0;
  const listLines = (text: string) => text.split("\n").filter((line) => line.startsWith("  "));
  const usual = listLines(await showScreen({}));
  const lines = listLines(screen).filter((line, i) => countGaps(line) > countGaps(usual[i]!));
  expect(lines.map((line) => line.trim().split(" ")[0])).toEqual(titles);
  expect(screen).not.toMatch(claim);
  expect(screen.match(/skip/gi)).toHaveLength(1);
  expect(screen).toMatch(`--skip leaves out ${property}`);
});

test("a livelock that is skipped under one initial leader voids the cost under the others", async () => {
  const livelock = { ...afterSkippedLivelock, method: "exact-progress" } as const;
  const screen = await showScreen(
    { skip: [stable] },
    ({ search }, property) =>
      search.id === "leader-last/mn-1" &&
      ["ElectionRounds", "StepDowns"].includes(property) &&
      livelock,
    "gated-prevote",
  );
  expect(screen).toMatch(/With the leader last, no violation .* The restarts may livelock/);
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

test.for([
  ["etcd-3.4", "etcd-3.3", /^etcd-3.3.27 never retries a read, but this check lets it retry with/],
  ["etcd-3.3", "etcd-3.4", /^etcd-3.4 retries a read .*, but this check lets it retry none/],
  ["etcd-3.6+no-tick-advance", "etcd-3.4", /advance their timers differently after a restart/],
] as const)("a note says which rule of %s is lent to %s", ([to, from, note]) => {
  const { request } = plan(to, from, { quick: true });
  expect(listRolloutNotes({ request, results: [], advisoryResults: [] }).join()).toMatch(note);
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
    /Initial state[^]*old version[^]*restarts with the new version/,
  );
  expect(formatTraceTitle(trace)).toBe(
    "Counterexample: the rolling upgrade from etcd-3.6 to moved-vote violates VoteOncePerTerm",
  );
  expect(replay(trace).ok).toBe(true);
  expect(await exportTrace(trace, "log")).toContain("became follower");

  const { from, to } = trace.rollout!;
  expect(replay({ ...trace, rollout: { from: to, to: from } }).ok).toBe(false);
  const task = { ...narrowed.tasks[0]!, properties: [culprit!.property] };
  expect(readAllResults(JSON.parse(JSON.stringify([culprit])), task)).toHaveLength(1);

  // The model has no rollout in which members begin new.
  const scenarioSettings = { ...omit(trace.scenarioSettings, ["upgrades"]), oldMembers: [] };
  expect(() => parseTrace(JSON.stringify({ ...trace, scenarioSettings }))).toThrow(
    /members could begin new/,
  );
  expect(() => planForVariant(trace, resolveVariant("etcd-3.6"))).toThrow(/--from OLD/);
});

slowTest("a bug of the old variant is a FAIL, and is said to need no upgrade", async () => {
  const rollback = selectTasks(plan("etcd-3.6", "vote-cleared"), "random-faults/3");
  const row = await runPlan(rollback);
  expect(summarizeRow(row)).toMatchObject({ verdict: "fail", rollout: { needsNoUpgrade: true } });
  expect(formatHeadline(row)).toMatch(/^Before any upgrade, vote-cleared alone violates/);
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
  "a healthy mixed-version cluster with %s loses its leader while nothing fails",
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
  ["prefers-second", "etcd-3.6"],
  ["half-beats", "etcd-3.6"],
] as const)(
  "the correct %s passes the searches of a rolling restart from %s",
  async ([to, from]) => {
    const searches = selectTasks(plan(to, from, { quick: true }), "oneUpgrade");
    expect((await runPlan({ ...searches, assessesCoverage: false })).verdict).toBe("pass");
  },
);

extendedTest.for([
  ["migrated-vote", "etcd-3.6"],
  ["cluster-version", "etcd-3.4"],
  ["longer-prevote", "etcd-3.4"],
] as const)("the correct %s passes the searches with faults from %s", async ([to, from]) => {
  const searches = selectTasks(plan(to, from, { quick: true }), "randomFaults", "everydayFault");
  expect((await runPlan({ ...searches, assessesCoverage: false })).verdict).toBe("pass");
});

slowTest("a follower may drop a write although the other variant declares messages", async () => {
  const search = selectTasks(plan("notes-drop", "tags-beats", { quick: true }), "member-down");
  const { byProperty } = await runPlan({ ...search, assessesCoverage: false });
  expect(byProperty["EventuallyCommitted"]!.verdict).toBe("holds");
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

extendedTest.for([
  ["sleepy", "any-mixture", "violated"],
  ["sleepy-from-ten", "any-mixture", "holds"],
  ["sleepy-from-ten", "default-timeout", "violated"],
] as const)(
  "for the rare heartbeats of %s, the search %s ends with %s",
  async ([to, id, verdict]) => {
    const search = selectTasks(plan(to, "etcd-3.6+no-tick-advance"), `${id}/mn-0`);
    expect((await runPlan(search)).byProperty[healthy]!.verdict).toBe(verdict);
  },
);

// A member of slow-clock would lose its old followers, but it refuses transfers and never times out first.
extendedTest(
  "the claim about healthy mixed-version clusters leaves out one that only a crash reaches",
  async () => {
    const search = selectTasks(
      plan("slow-clock", "refuses-transfers", { quick: true }),
      "any-mixture",
    );
    const row = await runPlan({ ...search, assessesCoverage: false });
    const screen = formatCheckOutput([row], { elapsedMs: 0 }).replaceAll(/\s+/g, " ");
    expect(screen).toMatch(
      /^PASS .* Each mixed-version cluster that the search reaches keeps its leader/,
    );
    expect(screen).toContain("A crash or an early timeout can lead to other mixes of versions.");
  },
);

// A new variant without PreVote passes its plain check only with that skip.
extendedTest.for<CheckRequestOptions>([{}, { skip: [stable] }])(
  "with %j, a forwarded write that a mixture loses is found without PreVote",
  async (options) => {
    const search = selectTasks(
      plan("signed-writes", "etcd-3.4", { quick: true, ...options }),
      "first-write",
    );
    const { culprit } = await runPlan(search);
    expect(culprit).toMatchObject({ verdict: "violated", property: "EventuallyCommitted" });
    expect(culprit!.reason).toContain("a forwarded write is never appended");
    expect(replay(culprit!.trace!).ok).toBe(true);
  },
);

extendedTest(
  "a follower may refuse a write, and the short search never says that it holds",
  async () => {
    const search = selectTasks(plan("no-forwarding", "etcd-3.4", { quick: true }), "first-write");
    const { results } = await runPlan({ ...search, assessesCoverage: false });
    expect(results).toMatchObject([{ verdict: "none found" }]);
  },
);

/** Runs the chain with the leader last. The short timeout keeps it small. */
async function runChain(
  to: ModelConfig["variant"],
  from: string,
  skip: string[] = [],
  maxStates?: number,
) {
  const rollout = buildRollout(resolveVariant(from), toVariant(to));
  const whole = planFor(rollout, {
    quick: true,
    electionTick: 3,
    ...(skip.length > 0 && { skip }),
  });
  const chain = mapTasks(selectTasks(whole, "leader-last"), (task) =>
    maxStates ? { ...task, maxStates } : task,
  );
  return await runPlan({ ...chain, assessesCoverage: false });
}

extendedTest("to skip livelocks does not change the cost of a chain that has none", async () => {
  const plain = await runChain("etcd-3.4", "etcd-3.3");
  const skipping = await runChain("etcd-3.4", "etcd-3.3", [stable]);
  const { worstCase } = plain.byProperty["ElectionRounds"]!;
  expect(worstCase).toMatchObject({ bound: "exact" });
  expect(skipping.byProperty["ElectionRounds"]).toMatchObject({ verdict: "holds", worstCase });
});

extendedTest("a chain whose livelock is skipped has no cost", async () => {
  const resigns: ModelConfig["variant"] = {
    extends: "etcd-3.6",
    step(node, input, rules, base) {
      const result = base(node, input, rules);
      const isDue = input.kind === "tick" && node.role === "leader" && node.electionElapsed === 1;
      return isDue ? stepDown(result, input, rules) : result;
    },
  };
  expect((await runChain(resigns, "etcd-3.6")).culprit).toMatchObject({ property: stable });

  // The graph of this livelock is too large for the other properties.
  const row = await runChain(resigns, "etcd-3.6", [stable], 400_000);
  expect(row.results.filter(({ verdict }) => verdict === "violated")).toEqual([]);
  expect(row.byProperty["ElectionRounds"]).toMatchObject(afterSkippedLivelock);
  const screen = formatCheckOutput([row], { elapsedMs: 0 }).replaceAll(/\s+/g, " ");
  expect(screen).not.toContain("at most");
});

extendedTest("a chain whose next restart never comes is unknown", async () => {
  const chain = selectTasks(plan("counts-from-one", "etcd-3.6", { quick: true }), "leader-last");
  expect((await runPlan(chain)).culprit).toMatchObject({
    verdict: "unknown",
    reason: expect.stringContaining("cannot always finish") as string,
  });
});

extendedTest("the quick check of PreVote's rollout passes, with one election at most", async () => {
  const row = await runPlan(plan("etcd-3.4+prevote", "etcd-3.4", { quick: true }));
  expect(row.verdict).toBe("pass");
  expect(row.byProperty["ElectionRounds"]!.worstCase).toEqual({ bound: "exact", value: 1 });
  expect(countStates([...row.results, ...row.advisoryResults])).toBeLessThan(1_700_000);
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

extendedTest("camunda-30727 fails the quick check of its rollout", async () => {
  const { verdict, culprit } = await runPlan(
    plan("camunda-30727", "camunda-30727-old", { quick: true }),
  );
  expect([verdict, culprit!.property]).toEqual(["fail", "EventuallyRecovers"]);
});
