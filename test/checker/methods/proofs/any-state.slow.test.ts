/** The slow cases of any-state.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { buildModel } from "#checker/plan/options/setup.ts";
import { Limits } from "#checker/explore/limits.ts";
import { progressSearch } from "#checker/methods/exhaustive/progress-search.ts";
import { eventuallyStableLeader } from "#checker/properties/progress-properties.ts";
import { noNode } from "#model/raft/ids.ts";
import type { RaftStepResult } from "#model/raft/inputs.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import type { ModelOptions } from "#checker/plan/options/schema.ts";
import { isAnyStateProofApplicable } from "#test/support/proofs.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { auditRandomExecutions } from "./any-state-audit.ts";
import { findFailure } from "./any-state.support.ts";

test("the exact search agrees on both sides of the timing inequality", async () => {
  for (const [electionTick, delay] of [
    [3, 0],
    [2, 0],
    [5, 1],
    [4, 1],
  ] as const) {
    const scenario = "checker/examples/leader-down.json";
    const setup = buildModel("etcd-3.6", { scenario, electionTick, delay });
    const task = {
      scope: { kind: "scenario" } as const,
      scopeName: "test",
      setup,
      properties: [eventuallyStableLeader],
    };
    const { findings } = await progressSearch.run(task, new Limits());
    const expected = isAnyStateProofApplicable(setup) ? "holds" : "violated";
    assert.equal(findings[0]!.verdict, expected, `${electionTick} ticks, delay ${delay}`);
  }
});

test("every election of a random execution has a counterpart in the proof", (context) => {
  const { seed, numRuns } = createSeededFastCheckOptions(context, 60);
  const cases: [string, ModelOptions, down: number][] = [
    ["etcd-3.6", { delay: 1 }, 0],
    ["etcd-3.4", { delay: 1 }, 0],
    ["etcd-3.4+prevote", { delay: 2, electionTick: 7, members: 5 }, 1],
  ];
  for (const [variant, options, down] of cases) {
    const counts = auditRandomExecutions(buildModel(variant, options), down, numRuns, seed);
    assert.ok(counts.elections > 10 && counts.stable > 10, JSON.stringify(counts));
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

test("proves no edit that breaks elections or heartbeats", async () => {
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
  assert.deepEqual(proved, []);
});

test("a check with a delay names the properties that it omits", async () => {
  const { out } = await runQuorate(
    ...["check", "etcd-3.6", "--delay", "1", "--max-entries", "1", "--members", "2", "--quiet"],
    "--verbose",
  );
  assert.match(out, /EventuallyStableLeader +any state, delay 1, 2 members +holds/);
  assert.match(
    out,
    /ElectionRounds +rejoin, delay 1, 2 members +at most 1; if no timeouts collide /,
  );
  assert.match(out, /EventuallyCommitted +rejoin, delay 1, 2 members +not checked/);
});
