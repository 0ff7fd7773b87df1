/** Tests the proof from any state against broken rules, the exact search and concrete executions. */

import { expect, test } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { progressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import { proveFromAnyState } from "#checker/model-check/methods/proofs/any-state/prove.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import { noNode } from "#model/raft/ids.ts";
import { stepWithoutOutput, type RaftStepResult } from "#model/raft/inputs.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { planFor } from "#test/support/plan.ts";
import { isAnyStateProofApplicable, findProofFailure } from "#test/support/proofs.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { slowTest } from "#test/support/suite.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { auditRandomExecutions } from "./any-state-audit.ts";

async function findFailure(variant: string, members = 3, step = stepNodeUnfrozen) {
  const setup = buildModel(variant, { members });
  const rules = resolveSetupRules(setup);
  return await findProofFailure(proveFromAnyState({ rules, step }, new Limits()));
}

test("proves no variant that has a livelock or a deadlock", async () => {
  const bugs = [8243, 8501, 10355].map((issue) => `checker/examples/bugs/etcd-${issue}.json`);
  for (const variant of ["etcd-3.1.4", "etcd-3.4", "etcd-3.1.4+prevote", ...bugs])
    expect(await findFailure(variant), variant).not.toBe(null);
});

test.for([
  ["etcd-3.6", 3, 175],
  ["etcd-3.4+prevote", 4, 578],
  ["etcd-3.6+no-check-quorum", 3, 201],
] as const)(
  "proves %s with %i members, and explores every election",
  async ([variant, members, states]) => {
    // A proof that skips some clusters or steps still succeeds. Only its size shows that.
    const rules = resolveSetupRules(buildModel(variant, { members }));
    expect(await proveFromAnyState({ rules, step: stepNodeUnfrozen }, new Limits())).toBe(states);
  },
);

test("proves no variant that needs every member", async () => {
  // With all three running, it elects a leader as etcd does.
  const needsAllPreVotes: typeof stepNodeUnfrozen = (node, input, rules) => {
    const result = stepNodeUnfrozen(node, input, rules);
    const hasWon = node.role === "preCandidate" && result.node.role === "candidate";
    if (!hasWon || input.kind !== "deliver" || node.votes.length === 2) return result;
    const votes = [...node.votes, { from: input.message.from, granted: true }];
    return stepWithoutOutput({ ...node, votes });
  };
  expect((await findFailure("etcd-3.6", 3, needsAllPreVotes))!).toMatch(/some pre-vote succeeds/);
});

type Members = Partial<NonNullable<ScenarioFile["cluster"]>[number]>[];

const startWith = (...members: Members): ModelOptions => ({
  scenario: {
    format: "quorate-scenario",
    version: 2,
    name: "test",
    extends: "rejoin",
    cluster: members.map((fields, i) => ({ name: `m${i}`, term: 5, log: [], ...fields })),
  },
});

test("applies only if every fair execution satisfies the assumptions", () => {
  const applies = (options: ModelOptions, variant = "etcd-3.6"): boolean =>
    isAnyStateProofApplicable(buildModel(variant, options));
  const committed = { log: [{ term: 4, last: 2 }], commit: 2 };
  const covered: ModelOptions[] = [
    { delay: 1, loss: 2, dup: 1, transfers: 1 },
    { delay: 3, electionTick: 10 },
    { members: 5, delay: 1, electionTick: 7 },
    { members: 5, electionTick: 3 },
    { members: 5, crashes: 1, partitions: 1 },
    { crashes: 3, targets: ["mn-1"] },
    { scenario: "figure-8", electionTick: 3 },
    { scenario: "rejoin-far-behind" },
    startWith(committed, committed, { term: 1 }),
  ];
  const declined: ModelOptions[] = [
    { delay: 1, electionTick: 4 },
    { members: 4, delay: 1, electionTick: 6 },
    { delay: 1, set: ["mn-0.election-tick=2"] },
    { delay: 1, skew: 2 },
    { delay: 0, fairTimeouts: false },
    { order: "any" },
    { members: 4, crashes: 1, partitions: 1 },
    { crashes: 2, restarts: 2 },
    { broken: ["mn-0--mn-1"] },
    { flapping: ["mn-0--mn-1"] },
    { reconfigurations: 1 },
    { scenario: "replace-dead-member" },
    { scenario: "checker/examples/lost-disk.json" },
    { scenario: "leader-down", crashes: 1 },
    // A committed entry can be overwritten, or a term can get a second leader.
    startWith(committed, {}, {}),
    startWith(committed, committed, { log: [{ term: 5, last: 1 }] }),
    startWith({ role: "leader" }, { term: 4 }, { term: 4 }),
  ];
  for (const options of covered) expect(applies(options), JSON.stringify(options)).toBe(true);
  for (const options of declined) expect(applies(options), JSON.stringify(options)).toBe(false);
  expect(applies({ preVote: true }, "checker/examples/variants/keep-timer.variant.ts")).toBe(false);
  expect(applies({ preVote: true }, "mutant:minority-quorum")).toBe(false);
});

test("only a suite asks about any state, with the largest covered delay", () => {
  function findDelay(options: ModelOptions) {
    const task = planFor("etcd-3.6", options).tasks.find(({ scope }) => scope.kind === "anyState");
    return task?.setup.searchConfig.network.delay;
  }
  expect(findDelay({})).toBe(1);
  expect(findDelay({ members: 5, electionTick: 10 })).toBe(2);
  expect(findDelay({ electionTick: 3 })).toBe(0);
  expect(findDelay({ scenario: "rejoin" })).toBeUndefined();
});

slowTest("the exact search agrees on both sides of the timing inequality", async () => {
  for (const [electionTick, delay] of [
    [3, 0],
    [2, 0],
    [5, 1],
    [4, 1],
  ] as const) {
    const scenario = "leader-down";
    const setup = buildModel("etcd-3.6", { scenario, electionTick, delay });
    const task = {
      scope: { kind: "scenario" } as const,
      setup,
      properties: [eventuallyStableLeader],
    };
    const { findings } = await progressSearch.run(task, new Limits());
    const expected = isAnyStateProofApplicable(setup) ? "holds" : "violated";
    expect(findings[0]!.verdict, `${electionTick} ticks, delay ${delay}`).toBe(expected);
  }
});

slowTest("every election of a random execution has a counterpart in the proof", (context) => {
  const { seed, numRuns } = createSeededFastCheckOptions(context, 60);
  const cases: [string, ModelOptions, down: number][] = [
    ["etcd-3.6", { delay: 1 }, 0],
    ["etcd-3.4", { delay: 1 }, 0],
    ["etcd-3.4+prevote", { delay: 2, electionTick: 7, members: 5 }, 1],
  ];
  for (const [variant, options, down] of cases) {
    const counts = auditRandomExecutions(buildModel(variant, options), down, numRuns, seed);
    expect(counts.elections > 10 && counts.stable > 10, JSON.stringify(counts)).toBe(true);
  }
});

type Edit = (result: RaftStepResult, before: NodeState, message?: Message) => RaftStepResult;

const withNode = (result: RaftStepResult, fields: Partial<NodeState>): RaftStepResult => ({
  ...result,
  node: { ...result.node, ...fields },
});

const dropMessages =
  (isDropped: (message: Message, sender: NodeState) => boolean): Edit =>
  (result) => ({ ...result, sent: result.sent.filter((sent) => !isDropped(sent, result.node)) });

const edits: Readonly<Record<string, Edit>> = {
  "a pre-vote resets the timer": (result, _, message) =>
    message?.type === "MsgPreVote" ? withNode(result, { electionElapsed: 0 }) : result,
  "a heartbeat leaves the timer running": (result, { electionElapsed }, message) =>
    message?.type === "MsgHeartbeat" ? withNode(result, { electionElapsed }) : result,
  "a late heartbeat is ignored": (result, before, message) =>
    message?.type === "MsgHeartbeat" && before.electionElapsed === 2
      ? { ...result, node: before, sent: [] }
      : result,
  "a follower does not record its leader": (result) =>
    result.node.role === "follower" ? withNode(result, { lead: noNode }) : result,
  "a pre-candidate never times out": (result, before, message) =>
    !message && before.role === "preCandidate" ? { ...result, node: before, sent: [] } : result,
  "heartbeats are not answered": dropMessages(({ type }) => type === "MsgHeartbeatResp"),
  "a peer that awaits a snapshot gets no heartbeat": dropMessages(({ to }, { progress }) =>
    progress.some(({ id, state }) => id === to && state === "snapshot"),
  ),
  "a peer that has caught up gets no heartbeat": dropMessages(({ to }, { progress, log }) =>
    progress.some(({ id, match }) => id === to && match === lastIndex(log)),
  ),
  "a peer that has answered gets no heartbeat": dropMessages(
    ({ type, to }, { progress }) =>
      type === "MsgHeartbeat" && progress.some(({ id, recentActive }) => id === to && recentActive),
  ),
  "an early response deposes the leader": (result, { role, electionElapsed }, message) =>
    role === "leader" && message?.type === "MsgHeartbeatResp" && electionElapsed === 2
      ? withNode(result, { role: "follower", lead: noNode, progress: [] })
      : result,
  "an entry of the current term prevents a pre-vote": dropMessages(
    ({ type }, { term, log }) => type === "MsgPreVoteResp" && lastTerm(log) === term,
  ),
  "an entry of the current term stops the timer": (result, before, message) =>
    !message && before.role === "follower" && lastTerm(before.log) === before.term
      ? { ...result, node: before, sent: [] }
      : result,
  "a new leader sends no append": dropMessages(({ type }) => type === "MsgApp"),
  "only lower IDs get a vote": dropMessages(
    ({ type, from, to }) => type === "MsgVoteResp" && to > from,
  ),
};

slowTest("proves no edit that breaks elections or heartbeats", async () => {
  const proved: string[] = [];
  for (const [name, edit] of Object.entries(edits)) {
    const failure = await findFailure("etcd-3.6", 3, (node, input, rules) =>
      edit(
        stepNodeUnfrozen(node, input, rules),
        node,
        "message" in input ? input.message : undefined,
      ),
    );
    if (failure === null) proved.push(name);
  }
  expect(proved).toStrictEqual([]);
});
