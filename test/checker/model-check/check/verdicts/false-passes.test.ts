/** Tests the searches and refusals without which a broken variant would pass under default settings. */

import { join } from "node:path";

import { expect, test } from "vitest";

import type { VariantFile } from "#checker/api.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { formatHeadline } from "#checker/model-check/check/report/headline.ts";
import { buildAskedSetup } from "#checker/model-check/check/suite/searches.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import { replay, parseTrace } from "#checker/library/traces.ts";
import { buildRollout } from "#checker/model-check/options/build-rollout.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { joinVariants } from "#checker/model-check/modules/loading/join-variants.ts";
import { ensureVariantModuleLoaded } from "#checker/model-check/modules/loading/load.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import { ask, defineChange, defineModule } from "#test/checker/model-check/check/support.ts";
import { edit } from "#test/checker/model-check/modules/designs.support.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, selectTasks, type AnyVariant } from "#test/support/plan.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

const paperRaft = join(repositoryRoot, "checker/examples/paper-raft.mjs");

const runSearch = (
  variant: AnyVariant,
  search: string,
  options: CheckRequestOptions = { quick: true },
) => runPlan({ ...selectTasks(planFor(variant, options), search), assessesCoverage: false });

const listIds = (tasks: readonly Task[]) => tasks.map(({ search }) => search.id);

// Searches

slowTest.for([
  ["far-behind", "catch-up/rejoin", "EventuallyRecovers"],
  ["ignores-large-snapshot", "catch-up/rejoin-far-behind", "EventuallyRecovers"],
  ["cowsql-458be3d", "transfer/after-loss", "NoTransferTimeoutOrStaleTarget"],
  ["cowsql-af243f8", "old-snapshot", "StateMachineSafety"],
  ["silent-commit", "leader-leaves", "EventuallyStableLeader"],
  ["ignores-far-candidate", "lagging-voter", "EventuallyStableLeader"],
  ["sole-drops-writes", "after-faults/7", "EventuallyRecovers"],
  ["jraft-1109", "sole-voter", "LinearizableReads"],
  ["sole-voter-commits-early", "sole-voter", "LeaderCompleteness"],
] as const)("%s fails a quick check in %s, which etcd passes", async ([name, search, property]) => {
  const { traces, verdict } = await runSearch(findCase(name), search);
  expect(verdict).toBe("fail");
  expect(replay(parseTrace(JSON.stringify(traces[property]))).ok).toBe(true);

  expect((await runSearch(defineChange("etcd-3.6+parallel-fsync"), search)).verdict).toBe("pass");
});

extendedTest(
  "a random search ends snapshots at older entries too, and its trace replays",
  async () => {
    const { traces } = await runSearch(findCase("cowsql-af243f8"), "random-faults", {});
    const trace = traces["LeaderCompleteness"]!;
    expect(trace.steps.some(({ action }) => action.kind === "compact" && action.index)).toBe(true);
    expect(replay(parseTrace(JSON.stringify(trace))).ok).toBe(true);
  },
);

extendedTest(
  "a random search lets a client retry a transfer whose first request is late",
  async () => {
    const plan = planFor(findCase("votes-for-transferee.variant.mjs"));
    const tasks = plan.tasks.filter(({ scope }) => "handsOver" in scope);
    const { traces } = await runPlan({ ...plan, tasks, assessesCoverage: false });
    expect(replay(traces["LeaderCompleteness"]!).ok).toBe(true);
  },
);

slowTest("the reads of a sole voter do not show that reads hold", async () => {
  const { results } = await runSearch(defineChange("etcd-3.6+parallel-fsync"), "sole-voter");
  const ofReads = results.filter(({ property }) => property === "LinearizableReads");
  expect(ofReads.map(({ verdict }) => verdict)).toEqual(["none found"]);
});

slowTest.for(["one-entry", "throttle"])(
  "%s crosses a lag entry by entry, and passes the election with a lagging voter",
  async (name) => {
    const { verdict, results } = await runSearch(findCase(name), "lagging-voter");
    expect(verdict).toBe("pass");
    expect(results).toMatchObject([{ method: "exact-progress" }]);
  },
);

test("a design may exclude the states in which a snapshot meets leftover entries", () => {
  const witness = join(repositoryRoot, "checker/examples/variants/witness-design.variant.ts");
  const verdicts = selectTasks(planFor(witness), "old-snapshot").omitted.map(
    ({ verdict }) => verdict,
  );
  expect(new Set(verdicts)).toEqual(new Set(["not checked"]));
});

slowTest.for(["sole-never-commits", "sole-never-reads"])(
  "%s fails in a cluster of one, which the paper's Raft passes",
  async (name) => {
    const { traces } = await runSearch(findCase(name), "after-faults/7");
    expect(replay(parseTrace(JSON.stringify(traces["EventuallyRecovers"]))).ok).toBe(true);
    expect((await runSearch(paperRaft, "after-faults/7")).verdict).toBe("pass");
  },
);

slowTest("a follower may refuse a write, but not drop it in silence", async () => {
  const small = { scenario: findCase("led-pair.json"), electionTick: 3 };
  const { culprit } = await ask(findCase("drops-writes"), "EventuallyCommitted", small);
  expect(culprit!.reason).toContain("neither forwards a write nor returns an error");
  expect(replay(parseTrace(JSON.stringify(culprit!.trace))).ok).toBe(true);
  expect((await ask(findCase("no-forwarding"), "EventuallyCommitted", small)).verdict).toBe("pass");
});

extendedTest("a livelock that needs the long lag does not pass a quick check", async () => {
  const { verdict, culprit } = await runPlan(planFor(findCase("far"), { quick: true }));
  expect(verdict).toBe("unknown");
  expect(culprit!.reason).toContain("runs only while a member is far behind");
});

extendedTest.for([4, 7])(
  "an election that needs a lagging voter is also tried with %d members",
  async (members) => {
    const check = (variant: AnyVariant) => {
      const plan = planFor(variant, { members, quick: true });
      return runPlan({
        ...selectTasks(plan, "lagging-voter", "catch-up/lagging-voter"),
        assessesCoverage: false,
      });
    };
    const { verdict, culprit } = await check(findCase("ignores-far-candidate"));
    expect(verdict).toBe("fail");
    expect(replay(parseTrace(JSON.stringify(culprit!.trace))).ok).toBe(true);
    expect((await check(findCase("one-entry"))).verdict).toBe("pass");
  },
);

slowTest("endless campaigns there do not pass for lack of a cycle", async () => {
  const refusesFar = edit(
    "index >= last.index",
    "index >= last.index && index < last.index + 500",
    paperRaft,
  );
  const { verdict, culprit } = await runSearch(refusesFar, "lagging-voter");
  expect(verdict).toBe("unknown");
  expect(culprit!.reason).toContain("cannot find a livelock in which terms grow");
});

const goesBackByOne = () => edit("Math.min(index, rejectHint + 1)", "index", paperRaft);

slowTest("one run follows a port that goes back entry by entry across the whole lag", async () => {
  const { verdict, results } = await runSearch(goesBackByOne(), "catch-up");
  expect(verdict).toBe("pass");
  expect(results[0]!.states).toBeGreaterThan(2 * 1034);
});

extendedTest("such a port gets a short lag for a property that the user names", async () => {
  const plan = planFor(goesBackByOne(), { properties: ["EventuallyStableLeader"] });
  const { verdict, results } = await runPlan(selectTasks(plan, "scenario"));
  expect(verdict).toBe("pass");
  expect(results.map((each) => `${each.search.id}: ${each.verdict}`)).toEqual(
    expect.arrayContaining(["rejoin: none found", "rejoin-2-behind: holds"]),
  );
});

test.for<CheckRequestOptions>([{ scenario: "rejoin" }, { maxStates: 100 }])(
  "with %j, no short lag stands in for the long one",
  (options) => {
    const { tasks } = planFor(defineModule(), { properties: ["StepDowns"], ...options });
    expect(listIds(tasks)).toEqual(["rejoin"]);
  },
);

test("--scenario accepts each scenario that the table of the suite names", () => {
  const variant = defineModule({ allowsStart: (nodes) => nodes.every(({ lead }) => lead !== 3) });
  const { tasks } = selectTasks(planFor(variant), "scenario");
  expect(listIds(tasks)).toEqual(
    expect.arrayContaining(["rejoin-rearranged", "rejoin-2-behind-rearranged"]),
  );
  for (const { search, setup } of tasks) {
    const { request } = planFor(variant, { scenario: search.id });
    expect(buildAskedSetup(request).scenario).toEqual(setup.scenario);
  }
});

// A user's invariant

const claim = { name: "Claim", description: "", checkState: () => null };

test.for([{}, { timing: { skew: 1, delay: 0 } }])(
  "a user's invariant gets the searches of a module's own, given %j",
  (fields) => {
    const listSearches = (variant: AnyVariant, property: string | typeof claim) =>
      new Set(listIds(planFor(variant, { properties: [property] }).tasks));
    const ofOwn = listSearches(defineModule({ ...fields, invariants: [claim] }), "Claim");

    expect(listSearches(defineModule(fields), claim)).toEqual(ofOwn);
    if (!("timing" in fields)) expect(listSearches("etcd-3.6", claim)).toEqual(ofOwn);
  },
);

test.for([
  ["etcd-3.6", claim],
  [paperRaft, "ElectionRounds"],
] as const)(
  "%s is searched for %j with a timeout that the suite refuses",
  ([variant, property]) => {
    expect(() => planFor(variant, { electionTick: 2 })).toThrow("at least 3 ticks");
    const { tasks } = planFor(variant, { electionTick: 2, properties: [property] });
    expect(new Set(tasks.map(({ setup }) => setup.scenario.electionTick))).toEqual(new Set([2]));
  },
);

slowTest("a user's false invariant fails, although it holds in rejoin", async () => {
  const options = { properties: [findCase("leader-commit-highest")] };
  const { culprit } = await runSearch("etcd-3.6", "random-faults/3", options);
  expect(culprit).toMatchObject({ verdict: "violated", property: "LeaderCommitHighest" });
});

slowTest("so does one that is false only while a majority is down", async () => {
  const property = {
    name: "LeaderHasMajority",
    description: "While a leader runs, a majority does.",
    checkState: ({ members }: { members: readonly { up: boolean; role: string }[] }) => {
      const running = members.filter(({ up }) => up);
      return running.length === 1 && running[0]!.role === "leader" ? "it is alone" : null;
    },
  };
  const { culprit } = await runSearch("etcd-3.6", "any-crashes", { properties: [property] });
  expect(culprit).toMatchObject({ verdict: "violated", property: "LeaderHasMajority" });
});

// Rules without effect

test.for([
  ["etcd-3.4", "lowerTermPreVote=ignored", "PreVote"],
  ["etcd-3.6+no-check-quorum", "lease=none", "CheckQuorum"],
  ["etcd-3.6", "fullWindow=freesOne", "a full window"],
])("%s refuses --set %s", ([variant, item, noun]) => {
  expect(() => planFor(variant!, { set: [item!] })).toThrow(`has no effect without ${noun}`);
});

test("one member with PreVote lets the rules about it take effect", () => {
  const set = ["lowerTermPreVote=ignored", "mn-1.preVote=true"];
  expect(planFor("etcd-3.4", { set }).tasks).not.toEqual([]);
});

test("a suffix about a feature that a module lacks is refused", () => {
  expect(() => planFor(`${paperRaft}+lease-reads`)).toThrow('declares "reads" unsupported');
});

test.for([
  ["fsync=never", "a power loss"],
  ["mn-1.readOnly=leaseBased", "a read"],
  ["changeCounts=onceAppended", "a membership change"],
  ["snapshotStarts=ifAppendIsDue", "a snapshot"],
])("--set %s is refused without %s", ([item, noun]) => {
  expect(() => planFor("etcd-3.6", { set: [item!] })).toThrow(`has no effect without ${noun}`);
});

const small = { scenario: "leader-down", electionTick: 3 };

test.for<[string, string | VariantFile, string]>([
  ["+no-fsync", "etcd-3.6+no-fsync", "power-loss"],
  ["+lease-reads", "etcd-3.4+prevote+lease-reads", "reads"],
  ["+no-tick-advance", "etcd-3.6+no-tick-advance", "rejoin"],
  ["+joint", "etcd-3.6+joint", "competing-changes"],
  ["the rule fsync", defineChange("etcd-3.6", { fsync: "never" }), "power-loss"],
])("%s is unknown in a scenario that cannot test it", async ([text, variant, scenario]) => {
  const { line } = await ask(variant, "ElectionSafety", small);
  expect(line).toMatch(/^UNKNOWN .* has a change that was not tested/);
  expect(line).toContain(`: ${text} has no effect without`);
  expect(line).toContain(`--scenario ${scenario}.`);

  const plan = planFor(variant, { scenario, properties: ["ElectionSafety"], maxStates: 1 });
  const { results } = await runPlan({
    ...plan,
    tasks: plan.tasks.map((task) => ({ ...task, role: "attempt" })),
  });
  expect(results.filter(({ cause }) => cause === "idleRule")).toEqual([]);
});

test("a variant of which a scenario tests only some rules says so in its first line", async () => {
  const variant = defineChange("etcd-3.6", { fsync: "never", preVote: false });
  const { line } = await ask(variant, "ElectionSafety", small);
  expect(line).toMatch(/^PASS .* Only a part of the change was tested\.$/);
});

// A part of a module that never ran

slowTest.for([
  ["other log lines", "{ ...result, events: [] }", /^unknown .* behaved exactly as etcd-3.6/],
  ["other messages", "{ ...result, sent: result.sent.toReversed() }", /^pass .* Only a part of/],
] as const)("beside %s, a line that a scenario never runs", async ([, change, expected]) => {
  const source = findCase("far-behind");
  const module = edit(
    "return base(node, input, rules);",
    `const result = base(node, input, rules); return ${change};`,
    source,
  );
  const row = await runPlan(planFor(module, { ...small, properties: ["ElectionSafety"] }));
  expect(`${row.verdict} ${formatHeadline(row)}`).toMatch(expected);
});

// Forwarded writes in a rollout

const loadRollout = (to: string, from: string) =>
  buildRollout(resolveVariant(from), resolveVariant(findCase(to)));

test("a rollout that comes from another thread knows the messages of its variants", () => {
  const rollout = structuredClone(loadRollout("forward-ok", "etcd-3.4").rollout!);
  const { versions } = joinVariants("rollout", rollout, ensureVariantModuleLoaded);
  expect(findModule(versions!.new)?.messages).toHaveProperty("MsgForward");
});

slowTest.for([
  ["an old leader ignores the writes of a new follower", "forward-ok"],
  ["a new leader ignores the writes of an old follower", "signed-writes"],
] as const)("a rollout fails if %s", async ([, name]) => {
  const { culprit } = await runSearch(loadRollout(name, "etcd-3.4"), "pair-write");
  expect(culprit!.reason).toContain("a forwarded write is never appended");
});

// The cluster that a rollout leaves behind

slowTest("a flag that only init sets is missing after a rollout", async () => {
  const row = await runSearch(loadRollout("gated-prevote", "etcd-3.4"), "left-behind");
  expect(formatHeadline(row)).toBe(
    "After the upgrade from etcd-3.4, gated-prevote can livelock in a rejoin with own.hasPreVote = false, which no upgrade changes: no leader becomes stable.",
  );
  expect(replay(parseTrace(JSON.stringify(row.culprit!.trace))).ok).toBe(true);
});

test.for(["flag-at-upgrade", "cluster-version", "migrated-vote"])(
  "%s leaves the cluster that init describes",
  (name) => {
    const { tasks } = planFor(loadRollout(name, "etcd-3.4"), { quick: true });
    expect(listIds(tasks)).not.toContain("left-behind");
  },
);

// Declared rules

const declare = (rules: string, source = paperRaft) =>
  edit(
    "  step(node, input, rules, base) {",
    `  rules: ${rules},\n  step(node, input, rules, base) {`,
    source,
  );

slowTest.for<CheckRequestOptions>([{ quick: true }, { scenario: "rejoin" }])(
  "with %j, a rule that a port's own code bypasses is refused",
  (options) => {
    const port = declare('{ timerReset: "etcd" }');
    expect(() => planFor(port, options)).toThrow(
      "declares the rule timerReset, which has no effect",
    );
  },
);

test.for([
  ["that base applies", '{ timerReset: "paper" }'],
  ["that chooses searches", '{ lease: "none" }'],
  ["of the server", '{ restartTicks: "none" }'],
])("a declared rule %s is accepted", ([, rules]) => {
  expect(planFor(declare(rules!, findCase("far-behind"))).tasks).not.toEqual([]);
});
