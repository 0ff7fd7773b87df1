/** Tests the settings that `--set` takes. comparison.test.ts tests its changes to the initial state. */

import { expect, test } from "vitest";

import { describeAssumptions } from "#checker/plan/assumptions.ts";
import { expandMatrix } from "#checker/plan/comparison.ts";
import type { ModelOptions } from "#checker/check/options/schema.ts";
import { resolveModelOptions } from "#checker/check/options/setup.ts";
import { resolvePlan } from "#checker/plan/plan.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";

const set = (items: string, options: ModelOptions = {}) =>
  resolveModelOptions("etcd-3.4", { ...options, set: items.split(",") }).scenario;

test.for([
  ["mn-1.preVote=true", { 2: { preVote: true } }],
  ["2.pre-vote=true,mn-1.newLeader=3.6", { 2: { preVote: true, newLeader: "3.6" } }],
  ["mn-1.election-timeout=1.2s", { 2: { electionTick: 4 } }],
  [
    "mn-0.electionTick=20,sn-2.election-tick=7",
    { 1: { electionTick: 20 }, 3: { electionTick: 7 } },
  ],
] as const)(
  "--set %s becomes an override, and leaves the initial state alone",
  ([items, overrides]) => {
    const { memberOverrides, cluster } = set(items);
    expect([memberOverrides, cluster]).toStrictEqual([overrides, undefined]);
  },
);

test("a rule without a member applies to all, however many there are", () => {
  const { memberOverrides = {} } = set("checkQuorum=false", { members: 5 });
  expect(Object.values(memberOverrides)).toStrictEqual(Array(5).fill({ checkQuorum: false }));
});

test("a setting joins the overrides of a scenario file, and changes to the initial state", () => {
  const scenario = {
    format: "quorate-scenario",
    version: 2,
    memberOverrides: { "mn-1": { preVote: true, electionTick: 9 } },
  } as const;
  const { memberOverrides, cluster } = set("mn-1.election-tick=7,mn-1.term=151", { scenario });
  expect(memberOverrides).toStrictEqual({ 2: { preVote: true, electionTick: 7 } });
  expect(cluster?.[1]?.term).toBe(151);
  expect(set("mn-1.term=151").memberOverrides).toBeUndefined();
});

test("a member's timeout is counted in the ticks that the options set, and rounding is noted", () => {
  const { memberOverrides } = set("mn-1.election-timeout=5s", { heartbeatInterval: 100 });
  expect(memberOverrides).toStrictEqual({ 2: { electionTick: 50 } });
  const [task] = resolvePlan("etcd-3.4", { set: ["mn-1.election-timeout=5s"] });
  expect(task?.notes).toContain(
    "an election timeout of 5000 ms is rounded down to 16 ticks of 300 ms",
  );
});

test("the others' timeout is not lengthened behind the back of a user who has set a member's", () => {
  const listTicks = (item: string) =>
    resolvePlan("etcd-3.4", { scenario: "replace-member", delay: 1, set: [item] })
      .filter(({ id }) => id === "scenario-progress")
      .map(({ setup }) => setup.scenario.electionTick);
  expect(listTicks("mn-0.preVote=true")).toHaveLength(1);
  expect(listTicks("mn-0.election-tick=4")).toStrictEqual([]);
});

test("the notes and assumptions are about the rules that --set has given the members", () => {
  const plan = (item: string) => resolvePlan("etcd-3.1.4", { set: [item] })[0]!;
  expect(plan("mn-1.preVote=true").notes?.join()).toContain("--pre-vote only since 3.4");
  expect(plan("checkQuorum=false").notes?.join()).not.toContain("--pre-vote");

  const assume = (item: string) => describeAssumptions(plan(item));
  expect(assume("preVote=true").model).toContain("PreVote on");
  expect(assume("mn-1.preVote=true").model).toContain("PreVote off; mn-1 has preVote=true");
  expect(assume("mn-1.election-tick=9").summary).toContain("unless a member has its own");
});

test("each value of a setting makes a row", () => {
  const rows = expandMatrix({ set: ["checkQuorum=true,false,mn-1.election-timeout=1.5s"] });
  expect(rows.map((row) => row.set)).toStrictEqual([
    "checkQuorum=true,mn-1.election-timeout=1.5s",
    "checkQuorum=false,mn-1.election-timeout=1.5s",
  ]);
});

test.for([
  ["checkQuorum", /expected MEMBER.FIELD=VALUE or RULE=VALUE/],
  ["checkQuorum=off", /checkQuorum: expected/],
  ["mn-1.prevote=true", /Did you mean preVote/],
  ["term=151", /expected a member before term/],
  ["election-timeout=5s", /use the option --election-timeout/],
  ["mn-1.heartbeat-interval=1s", /use the option --heartbeat-interval/],
  ["mn-1.election-timeout=500ms", /at least two heartbeat intervals \(600ms\)/],
  ["mn-1.election-tick=1", /electionTick: expected/],
  ["mn-1.module=0", /unknown field "module"/],
  ["mn-1.election-timeout=3s,mn-1.election-tick=10", /set twice/],
  ["preVote=true,mn-1.preVote=false", /set twice/],
] as const)("--set %s is refused", ([items, error]) => expect(() => set(items)).toThrow(error));

test("an option that --set overrides for every member is refused", () => {
  expect(() => set("preVote=false", { preVote: true })).toThrow(/--pre-vote has no effect/);
  const timeouts = "1.election-tick=5,2.election-tick=6,3.election-tick=7";
  expect(() => set(timeouts, { electionTick: 9 })).toThrow(/--election-tick has no effect/);
});

test.for([
  ["mn-1.preVote=false", 1],
  ["mn-1.preVote=true", 0],
  ["preVote=true", 0],
] as const)(
  "with --set %s, the check for disruptive elections exits with %i",
  async ([item, code]) => {
    const line = `check etcd-3.4 --set mn-1.term=151,${item} --election-tick 3 --property ElectionRounds:0`;
    expect(await runQuorate(...line.split(" "))).toMatchObject({ code, err: "" });
  },
);
