/** Tests what `--set` changes: a fault, a setting, or the initial state. */

import { expect, test } from "vitest";

import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel, resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { ask } from "#test/checker/model-check/check/support.ts";
import { planFor } from "#test/support/plan.ts";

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

test("a member's timeout is counted in the ticks that the options set", () => {
  const { memberOverrides } = set("mn-1.election-timeout=5s", { heartbeatInterval: 100 });
  expect(memberOverrides).toStrictEqual({ 2: { electionTick: 50 } });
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
  expect(() => set("preVote=false", { preVote: true })).toThrow(/preVote has no effect/);
  const timeouts = "1.election-tick=5,2.election-tick=6,3.election-tick=7";
  expect(() => set(timeouts, { electionTick: 9 })).toThrow(/--election-tick has no effect/);
});

test.for([
  ["mn-1.preVote=false", "fail"],
  ["mn-1.preVote=true", "pass"],
  ["preVote=true", "pass"],
] as const)(
  "with --set %s, the check for disruptive elections gives %s",
  async ([item, verdict]) => {
    const options = { set: ["mn-1.term=151", item], electionTick: 3 };
    expect((await ask("etcd-3.4", "ElectionRounds:0", options)).verdict).toBe(verdict);
  },
);

test("a fault or a bound means the same in --set as in an option, and can be given once", () => {
  const listPlanned = (options: CheckRequestOptions) => planFor("etcd-3.6", options).tasks;
  expect(listPlanned({ set: ["dup=1", "max-campaigns=2", "order=any", "mn-1.term=151"] })).toEqual(
    listPlanned({ dup: 1, maxCampaigns: 2, order: "any", set: ["mn-1.term=151"] }),
  );
  expect(() => listPlanned({ loss: 1, set: ["loss=2"] })).toThrow(/set twice/);
  expect(() => listPlanned({ set: ["loss=x"] })).toThrow(/expected a number of messages/);
});

const change = (text: string) => buildModel("etcd-3.6", { set: text.split(",") }).scenario.cluster!;

test("a change adjusts the fields that depend on it", () => {
  expect(change("mn-1.index=2603551")[1]!.log).toStrictEqual([{ term: 151, last: 2603551 }]);
  const { log, commit, compacted } = change("mn-1.index=0")[1]!;
  expect([log, commit, compacted]).toStrictEqual([[], 0, 0]);
  const { vote, lead } = change("mn-0.term=153")[0]!;
  expect([vote, lead]).toStrictEqual([0, 0]);
  expect(change("sn-2.condition=down")[2]!.role).toBe("follower");
});

test.for([
  ["mn-1.term=150", /expected at least 151/],
  ["mn-1.index=2603552", /entries of term 151 that its leader, sn-2, lacks/],
  ["mn-0.index=5", /committed entries that no majority has/],
  ["sn-2.term=160", /no majority has voted for sn-2/],
  ["mn-0.term=152,mn-0.vote=mn-1", /whose log is behind/],
  ["sn-2.commit=2602517", /committed more than its leader/],
  ["sn-2.role=follower,mn-1.term=151,mn-1.condition=up,mn-1.lead=mn-0", /two leaders/],
  ["mn-0.role=leader", /term 151 has two leaders/],
  ["mn-1.vote=sn-2", /a term that sn-2 has not reached/],
  ["mn-1.term=151,2.term=152", /set twice/],
  ["mn-9.term=1", /unknown member "mn-9"/],
  ["mn-1.trem=1", /The fields are term, index/],
  ["mn-1.term=high", /expected a whole number/],
] as const)("--set %s is refused", ([text, error]) => expect(() => change(text)).toThrow(error));

test("--set does not take an entry on a majority for committed", () => {
  const set = ["mn-1.index=2", "mn-0.commit=2", "mn-0.condition=down"];
  expect(() => buildModel("etcd-3.6", { scenario: "figure-8", set })).toThrow(/could be elected/);
});
