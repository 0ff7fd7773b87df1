/**
 * Compares the proof from any state with the exact search, on model/raft and on edits of it. The
 * proof runs the step function only on representatives, so an edit may break liveness unnoticed.
 */

import { expect } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { exploreStateGraph } from "#checker/core/exhaustive/search-snapshot.ts";
import { flattenGraphResult } from "#test/checker/core/explore/search-helpers.ts";
import { analyzeProgressProperties } from "#checker/core/exhaustive/progress/progress-analysis.ts";
import { proveFromAnyState } from "#checker/model-check/methods/proofs/any-state/prove.ts";
import { describeReason } from "#checker/core/findings/reasons.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { stepWithoutOutput, type RaftStepResult } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { findProofFailure } from "#test/support/proofs.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

type Step = typeof stepNodeUnfrozen;

/** Each satisfies the proof's assumptions. With one member down, every remaining step is needed. */
const scenarios = [
  "leader-down",
  "checker/examples/bugs/longest-log-lowest-term.scenario.json",
  "rejoin",
];

/** These reductions make assumptions about the step function that an edit may break too. */
const noReduction: ModelOptions["noReduction"] = ["abstraction", "partial-order"];

const buildSetups = (variant: string): ModelSetup[] =>
  scenarios.map((scenario) => buildModel(variant, { scenario, electionTick: 3, noReduction }));

async function isProved(setup: ModelSetup, step: Step): Promise<boolean> {
  const protocol = { rules: resolveSetupRules(setup), step };
  return (await findProofFailure(proveFromAnyState(protocol, new Limits()))) === null;
}

/** Returns why the exact search does not confirm EventuallyStableLeader, or null if it does. */
async function findObjection(setups: readonly ModelSetup[], step: Step): Promise<string | null> {
  for (const setup of setups) {
    const limits = new Limits({ maxStates: 15_000 });
    const explored = await exploreStateGraph(createReducedCluster(setup, step), limits);
    const { violation, incompleteBecause } = analyzeProgressProperties(explored, [
      eventuallyStableLeader,
    ]).map(flattenGraphResult)[0]!;
    const objection = violation ?? incompleteBecause.map(describeReason)[0];
    if (objection !== undefined) return `${setup.scenario.name}: ${objection}`;
  }
  return null;
}

for (const variant of ["etcd-3.4+prevote", "etcd-3.5", "etcd-3.7", "etcd-3.6+no-check-quorum"]) {
  slowTest(`the exact search confirms the proof for the unedited ${variant}`, async () => {
    const setups = buildSetups(variant);
    expect(await isProved(setups[0]!, stepNodeUnfrozen)).toBe(true);
    expect(await findObjection(setups, stepNodeUnfrozen)).toBeNull();
  });
}

/** The inputs that each role gets during elections and replication. */
const inputsByRole = {
  follower: ["tick", "MsgPreVote", "MsgVote", "MsgApp", "MsgHeartbeat"],
  preCandidate: ["tick", "MsgPreVote", "MsgVote", "MsgApp", "MsgHeartbeat", "MsgPreVoteResp"],
  candidate: ["tick", "MsgPreVote", "MsgVote", "MsgApp", "MsgHeartbeat", "MsgVoteResp"],
  leader: ["tick", "MsgPreVote", "MsgVote", "MsgVoteResp", "MsgAppResp", "MsgHeartbeatResp"],
};

const withNode = (result: RaftStepResult, fields: Partial<NodeState>): RaftStepResult => ({
  ...result,
  node: { ...result.node, ...fields },
});

/** The mistakes that a handler can make. */
const mistakes: Record<string, (result: RaftStepResult, before: NodeState) => RaftStepResult> = {
  "does nothing": (_, before) => stepWithoutOutput(before),
  "sends nothing": (result) => ({ ...result, sent: [] }),
  "resets its timer": (result) => withNode(result, { electionElapsed: 0 }),
  "keeps its timer": (result, { electionElapsed }) => withNode(result, { electionElapsed }),
  "keeps its log": (result, { log, commit }) => withNode(result, { log, commit }),
};

/** Yields the step function with each mistake in each handler. */
function* generateEdits(): Generator<[name: string, step: Step]> {
  for (const [role, inputs] of Object.entries(inputsByRole)) {
    for (const edited of inputs) {
      for (const [mistake, edit] of Object.entries(mistakes)) {
        const step: Step = (node, input, rules) => {
          const result = stepNodeUnfrozen(node, input, rules);
          const type = input.kind === "deliver" ? input.message.type : input.kind;
          return node.role === role && type === edited ? edit(result, node) : result;
        };
        yield [`on ${edited}, a ${role} ${mistake}`, step];
      }
    }
  }
}

extendedTest("the proof accepts no edit to which the exact search objects", async (context) => {
  const setups = buildSetups("etcd-3.6");
  const falseProofs: string[] = [];
  let refuted = 0;
  for (const [name, step] of generateEdits()) {
    // The small searches are faster than a proof that succeeds, so they come first.
    const objection = await findObjection(setups, step);
    if (objection === null) continue;
    refuted += 1;
    if (await isProved(setups[0]!, step)) falseProofs.push(`${name} (${objection})`);
  }
  void context.annotate(`the exact search objects to ${refuted} edits`);
  expect(falseProofs).toStrictEqual([]);
  expect(
    refuted,
    "too few edits break liveness for the comparison to mean much",
  ).toBeGreaterThanOrEqual(10);
});
