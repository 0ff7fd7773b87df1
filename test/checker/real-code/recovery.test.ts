/**
 * Tests what the liveness check requires, and of which clusters. A scripted cluster can at most apply writes,
 * so it fails every other requirement. A run without a violation therefore shows that nothing else was required.
 */

import { describe, expect, test } from "vitest";

import type { AdapterResponse } from "#checker/real-code/protocol/schema.ts";
import { recover } from "#checker/real-code/run/liveness-check.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import { drawTasks } from "#checker/real-code/random/liveness-phase.ts";
import { CoverageMap } from "#checker/real-code/random/coverage-map.ts";
import { Nemesis } from "#checker/real-code/random/nemesis.ts";
import { Statistics } from "#checker/real-code/search/statistics.ts";
import { Random } from "#checker/core/random.ts";
import { runScript, type ScriptLine } from "./script.ts";

type Views = Record<number, Partial<AdapterResponse>>;

/** Returns why the liveness check fails after a membership change, with n1 down. If it does not, it must count as abandoned. */
async function recoverWithout1(views: Views, ...history: ScriptLine[]) {
  const script: ScriptLine[] = [
    ["add 4 at 1"],
    ...history,
    ...Object.entries(views).map(([id, view]): ScriptLine => [`tick at ${id}`, view]),
  ];
  const { run } = await runScript(script, {}, (run) =>
    recover(run, { seed: 0, down: [1], tasks: [] }),
  );
  const statistics = new Statistics();
  statistics.addRecovery(run);
  expect(statistics.recoveries.abandoned).toBe(run.violation === undefined ? 1 : 0);
  return run.violation?.message;
}

describe("a minority that stays down after a membership change", () => {
  const old = { voters: [1, 2, 3], log: [1] };
  const current = { voters: [1, 2, 3, 4], log: [1, 1] };

  test("must not keep the others from an election, even if a voter takes itself for a learner", async () => {
    const views = { 2: current, 3: current, 4: { ...old, learners: [4] } };
    expect(await recoverWithout1(views)).toMatch(/^no leader was elected .* with n1 down/);
  });

  test("must not do so either if an old voter has missed the change", async () => {
    const grown = { voters: [1, 2, 3], outgoing: [], log: [1, 1] };
    const views = { 2: { voters: [1, 2], outgoing: [], log: [1] }, 3: grown };
    expect(await recoverWithout1(views)).toMatch(/^no leader was elected/);
  });

  test("may do so if the only log that can win is that learner's", async () => {
    const views = { 2: current, 3: current, 4: { ...old, learners: [4], log: [1, 1, 1] } };
    expect(await recoverWithout1(views)).toBeUndefined();
  });

  test("may do so if no log shows who can win", async () => {
    const view = { voters: current.voters };
    expect(await recoverWithout1({ 2: view, 3: view, 4: view })).toBeUndefined();
  });

  test("may do so if the vote of a member that has left is needed", async () => {
    const views = { 2: current, 3: current, 4: { voters: [1, 2, 3], log: [1, 1] } };
    expect(await recoverWithout1(views)).toBeDefined();
    expect(await recoverWithout1(views, ["remove 4 at 1"])).toBeUndefined();
  });

  test("may stop a leader whose other half needs it, even if the adapter hides that half", async () => {
    const recoverWithLeader = (leader: Views[number], ...history: ScriptLine[]) =>
      recoverWithout1({ 2: { leader: true, voters: [2, 3, 4], ...leader }, 4: {} }, ...history);
    expect(await recoverWithLeader({ outgoing: [1, 2, 3] })).toMatch(/^no new write was applied/);
    expect(await recoverWithLeader({ outgoing: [1, 2] })).toBeUndefined();
    expect(await recoverWithLeader({}, ["tick at 2", { voters: [1, 2, 3] }])).toBeDefined();
    expect(await recoverWithLeader({}, ["tick at 2", { voters: [1, 2] }])).toBeUndefined();
  });

  test("has stopped nothing if the cluster serves its clients all the same", async () => {
    // The leader still counts on n1 and on the removed n4, so it seems to lack a quorum.
    const left = { voters: [1, 2, 3] };
    const script: ScriptLine[] = [
      ["remove 4 at 2", { ...left, outgoing: [1, 2, 3, 4], leader: true }],
      ["tick at 3", left],
      ["tick at 4", left],
    ];
    const drive = (run: Run) => recover(run, { seed: 0, down: [1], tasks: [] });
    const stuck = (await runScript(script, {}, drive)).run;
    expect([stuck.violation, stuck.recovery!.isAbandoned]).toStrictEqual([undefined, true]);

    const { recovery } = (await runScript(script, {}, drive, true)).run;
    expect(recovery!.isAbandoned).toBeUndefined();
    expect(recovery!.cost).toStrictEqual({ elections: 0, ticks: 0 });
  });
});

test.for([
  ["commit", { commit: 1 }],
  ["apply", { applied: [] }],
] as const)("a learner must %s what it has missed without a new write", async ([, lack]) => {
  const state = { term: 1, log: [1, 1], commit: 2, applied: [1], voters: [1, 2, 3], learners: [4] };
  const script: ScriptLine[] = [
    ["addLearner 4 at 1"],
    ["propose 1 at 1", { ...state, leader: true }],
    ["tick at 2", state],
    ["tick at 3", state],
    ["tick at 4", { ...state, ...lack }],
  ];
  const { run } = await runScript(script, {}, (run) =>
    recover(run, { seed: 0, down: [], tasks: [] }),
  );
  expect(run.violation?.message).toMatch(/^n4 did not catch up with the leader's commit index/);
});

describe("a cluster that has applied a new write", () => {
  const recoverWith = async (views: Views, hello = {}, tasks: "forward"[] = []) => {
    const state = { term: 1, log: [1], commit: 1, voters: [1, 2, 3] };
    const script = [1, 2, 3, 4].map((id): ScriptLine => [
      `tick at ${id}`,
      { ...state, leader: id === 1, ...views[id] },
    ]);
    return runScript(script, hello, (run) => recover(run, { seed: 0, down: [], tasks }), true);
  };

  test("must have forgotten a learner that its leader does not know", async () => {
    const { run } = await recoverWith({ 2: { learners: [4] } });
    expect(run.violation?.message).toMatch(/^n2 did not adopt the leader's voters and learners/);
  });

  test("may have a learner that only its leader knows", async () => {
    const { run } = await recoverWith({ 1: { learners: [4] }, 2: { learners: [] } });
    expect(run.violation).toBeUndefined();
  });

  test.for([
    ["a learner", [4], [], [4]],
    ["a follower", [], [], [2, 3]],
    ["a follower if learners do not forward", [4], ["no-learner-forwarding"], [2, 3]],
  ] as const)("is asked for a transfer at %s", async ([, learners, limits, expected]) => {
    const hello = { ops: ["transfer"], forwards: ["transfer"], limits };
    const { run, commands } = await recoverWith({ 1: { learners } }, hello, ["forward"]);
    expect(run.violation?.message).toMatch(/^no leadership transfer to n[23] succeeded/);
    const asked = new Set(commands.filter(({ op }) => op === "transfer").map((c) => c.member));
    expect([...asked]).toStrictEqual([expect.toBeOneOf([...expected])]);
  });
});

test("a waiting read must complete before the liveness check writes anything", async () => {
  const state = { term: 1, voters: [1, 2, 3] };
  const script: ScriptLine[] = [
    ["tick at 2", state],
    ["read 1 at 1", { ...state, leader: true }],
  ];
  const drive = (run: Run) => recover(run, { seed: 0, down: [], tasks: [] });
  const { run, commands } = await runScript(script, { answers: ["read"] }, drive, true);
  expect(run.violation?.message).toMatch(/^n1 returned no result for a read/);
  expect(commands.filter(({ op }) => op === "propose")).toStrictEqual([]);
});

test.for([
  [[1, 2], ["change"]],
  [[], []],
])("a cluster with the old voters %j must manage %j", async ([outgoing, tasks]) => {
  const { run } = await runScript([
    ["tick at 2", { voters: [2, 3], outgoing: outgoing as number[] }],
  ]);
  const nemesis = new Nemesis(run, new Random(0), new CoverageMap(), () => true);
  expect(drawTasks(nemesis, () => 0)).toStrictEqual(tasks);
});

describe('the limit "two-voters"', () => {
  const both = { voters: [1, 2] };
  const leaves: ScriptLine[] = [
    ["tick at 2", both],
    ["tick at 1", { ...both, leader: true }],
    ["remove 1 at 1", { voters: [2], leader: false }],
  ];
  const joins: ScriptLine[] = [
    ["tick at 2", { voters: [2], leader: true }],
    ["add 1 at 2", both],
    ["restart at 2", { leader: false }],
  ];
  const isAllowed = async (script: ScriptLine[], limits: "two-voters"[] = ["two-voters"]) => {
    const drive = (run: Run) => recover(run, { seed: 0, down: [], tasks: [] });
    const { violation } = (await runScript(script, { limits }, drive)).run;
    expect([undefined, "EventuallyRecovers"]).toContain(violation?.property);
    return violation === undefined;
  };

  test("allows a deadlock of a voter whose partner has removed itself", async () => {
    expect(await isAllowed(leaves)).toBe(true);
    expect(await isAllowed(leaves, [])).toBe(false);
  });

  test("allows the same deadlock after a joint change", async () => {
    const joint = { voters: [2, 3], outgoing: [1, 2] };
    const script: ScriptLine[] = [
      ["tick at 2", joint],
      ["tick at 3", joint],
      ["remove 1 at 1", { ...joint, leader: true }],
      ["tick at 1", { outgoing: [], leader: false }],
    ];
    expect(await isAllowed(script)).toBe(true);
    expect(await isAllowed(script.slice(0, -1))).toBe(false);
  });

  test("does not allow one of a voter whose partner is joining, for the first time or again", async () => {
    expect(await isAllowed([["tick at 1", { voters: [2] }], ...joins])).toBe(false);
    expect(await isAllowed([...leaves, ...joins])).toBe(false);
  });
});

test("the liveness check reports the members that are down to an adapter that lists suspect", async () => {
  const listSuspicions = async (ops: "suspect"[]) => {
    const { commands } = await runScript([], { ops }, (run) =>
      recover(run, { seed: 0, down: [3], tasks: [] }),
    );
    const suspicions = commands.filter(({ op }) => op === "suspect");
    return new Set(suspicions.map(({ member, arg }) => `${member} suspects ${arg}`));
  };
  expect(await listSuspicions(["suspect"])).toStrictEqual(
    new Set(["1 suspects 3", "2 suspects 3"]),
  );
  expect(await listSuspicions([])).toStrictEqual(new Set());
});
