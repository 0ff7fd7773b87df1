/** Tests the proof without tick counters against the exact search and against concrete executions. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { listExercisedInvariants } from "../../../../checker/methods/exhaustive/lasso-search.ts";
import { untimedProof } from "../../../../checker/methods/proofs/untimed/method.ts";
import { resolveModelOptions } from "../../../../checker/check/options/setup.ts";
import { exploreUntimedModel } from "../../../../checker/methods/proofs/untimed/graph.ts";
import { UntimedModel } from "../../../../checker/methods/proofs/untimed/model.ts";
import { avoidTermZero } from "../../../../checker/methods/proofs/untimed/renumber.ts";
import { UntimedSteps } from "../../../../checker/methods/proofs/untimed/steps.ts";
import { electionSafetyInvariant } from "../../../../checker/properties/invariants.ts";
import type { Scenario } from "../../../../model/cluster/scenarios.ts";
import type { ModelSetup } from "../../../../model/cluster/setup.ts";
import { asNodeId } from "../../../../model/raft/ids.ts";
import type { RaftVariant } from "../../../../model/cluster/variants.ts";
import { stepWithoutOutput, withTimeoutDraws } from "../../../../model/raft/inputs.ts";
import { createMessage } from "../../../../model/raft/message.ts";
import { stepNodeUnfrozen } from "../../../../model/raft/step.ts";
import { createCluster } from "../../../../model/reductions/compose.ts";
import type { ModelOptions } from "../../../../traces/format/options.ts";
import { checkSetup } from "../../../support/model.ts";
import {
  ask,
  listFindings,
  exampleModule,
  limitStates,
  lostTerm,
  provable,
  provesNoPanic,
  testAgainstExecutions,
  testAgainstUnreducedModel,
  type Condition,
} from "./untimed.support.ts";

/** Returns the steps of a cluster whose built-in rules are replaced. */
const replaceRules = (setup: ModelSetup, stepNode: typeof stepNodeUnfrozen): UntimedSteps =>
  new UntimedSteps(createCluster(setup).memberRules, () => undefined, {
    step: (node, input, rules) => stepNode(node, withTimeoutDraws(input, "open"), rules),
  });

async function listProved(variant: string | RaftVariant, options: ModelOptions): Promise<string[]> {
  const question = ask(resolveModelOptions(variant, options), provable.slice(1));
  const findings = await listFindings(question, limitStates(Infinity));
  return findings.map(({ property }) => property.name);
}

test("proves that PreVote fixes five members, and labels the upper bound", async () => {
  const setup = resolveModelOptions("etcd-3.4+prevote", { members: 5, electionTick: 10 });
  const { results, checks } = await checkSetup(setup, ["LogMatching", "ElectionRounds"]);
  assert.deepEqual(
    results.map(({ verdict, method, worst, upperBound }) => [verdict, method, worst, upperBound]),
    [
      ["holds", "untimed", undefined, undefined],
      ["holds", "untimed", undefined, 1],
    ],
  );
  assert.equal(checks[0]!.complete, true);
});

test("proves no stable leader for a livelock, and no liveness for a deadlock", async () => {
  assert.deepEqual(await listProved("etcd-3.4", {}), ["EventuallyCommitted", "StepDowns"]);
  assert.deepEqual(await listProved("etcd-3.1.4+prevote", { loss: 1 }), [
    "EventuallyCommitted",
    "ElectionRounds",
    "StepDowns",
  ]);
  assert.ok(!(await listProved("etcd-3.5", { crashes: 2 })).includes("EventuallyStableLeader"));
});

test("proves only the invariants that a real execution exercises", async () => {
  const setup = resolveModelOptions("etcd-3.5", { scenario: "bootstrap", electionTick: 3 });
  const listExercised = async (broken: NonNullable<Scenario["broken"]>) => {
    const scenario = { ...setup.scenario, members: 2, broken };
    const invariants = [electionSafetyInvariant];
    return listExercisedInvariants({ ...setup, scenario }, invariants, limitStates(Infinity));
  };
  assert.deepEqual(await listExercised([]), [electionSafetyInvariant]);
  assert.deepEqual(
    await listExercised([{ from: asNodeId(1), to: asNodeId(2), oneWay: false }]),
    [],
  );
});

test("runs a leader's tick at every timer value", () => {
  const setup = resolveModelOptions("etcd-3.5", {});
  const cluster = createCluster(setup);
  const leader = cluster.initial[0].localStates.find(({ node }) => node.role === "leader")!;
  const seen = new Set<number>();
  const steps = replaceRules(setup, (node, input, rules) => {
    seen.add(node.electionElapsed);
    return stepNodeUnfrozen(node, input, rules);
  });
  for (const checksQuorum of [false, true])
    steps.tickLeader(steps.intern(leader.node), checksQuorum);
  assert.deepEqual([...seen], [0, 1, 2, 3, 4]);
});

test("declines where its argument does not apply", async () => {
  const uncovered: ModelOptions[] = [
    { delay: 0 },
    { dup: 1 },
    { order: "any" },
    { transfers: 1 },
    { broken: ["1--2"] },
    { scenario: "replace-member" },
  ];
  for (const options of uncovered) {
    const question = ask(resolveModelOptions("etcd-3.5", options), ["ElectionRounds"]);
    await assert.rejects(untimedProof.run(question, limitStates(1)), /it does not cover/);
  }
});

test("gives up if a restart sends messages", () => {
  const setup = resolveModelOptions("etcd-3.5", {});
  const steps = replaceRules(setup, (node, input, rules) => ({
    ...stepNodeUnfrozen(node, input, rules),
    sent: input.kind === "restart" ? [createMessage(asNodeId(3), "MsgHeartbeatResp", node)] : [],
  }));
  const { node } = createCluster(setup).initial[0].localStates[0]!;
  assert.throws(() => steps.restart(steps.intern(node)), /a restart sends messages/);
});

test("gives up if the step function breaks an assumption", async () => {
  const setup = resolveModelOptions("etcd-3.5", { proposals: 1, electionTick: 10 });
  const cluster = createCluster(setup);
  const exploreWith = (stepNode: typeof stepNodeUnfrozen) => {
    const model = new UntimedModel(setup, cluster, replaceRules(setup, stepNode));
    return exploreUntimedModel(model, [model.initial], () => undefined, limitStates(Infinity));
  };
  await assert.rejects(
    exploreWith((node, input, rules) =>
      input.kind === "propose" && node.id === 2 && node.role === "leader"
        ? stepWithoutOutput(node)
        : stepNodeUnfrozen(node, input, rules),
    ),
    /depends on member IDs/,
  );
  await assert.rejects(
    exploreWith((node, input, rules) => {
      const isEarly = input.kind === "tick" && node.role !== "leader" && node.electionElapsed === 4;
      return stepNodeUnfrozen(isEarly ? { ...node, timeout: 5 } : node, input, rules);
    }),
    /a tick before the election timeout has an effect/,
  );
});

const hiddenFaults: Record<string, Condition> = {
  "one timer value": (node, { kind }) => kind === "deliver" && node.electionElapsed === 2,
  "a timer at 0": (node, { kind }) => kind === "deliver" && node.electionElapsed === 0,
  "one timeout": (node, { kind }) => kind === "deliver" && node.timeout === 7,
  "a timer past its timeout": (node) => node.electionElapsed > node.timeout,
  "one pair of draws": (_, { kind, draws }) =>
    kind === "deliver" && draws[0] === 6 && draws[1] === 8,
  "one member's tick before its timeout": (node, { kind }) =>
    kind === "tick" && node.id === 3 && node.timeout === 8 && node.electionElapsed === 6,
  "one member and one timer value": (node, { kind }) =>
    kind === "deliver" && node.id === 2 && node.electionElapsed === 3,
  "one pair of members": (node, input) =>
    input.kind === "deliver" && node.id === 3 && input.message.from === 2,
  "a high term": ({ term }) => term === 1000,
  "the role before a crash": ({ role }, { kind }) => kind === "restart" && role === "leader",
};

for (const [name, condition] of Object.entries(hiddenFaults)) {
  test(`proves nothing about a module that is unsafe only with ${name}`, async () => {
    const faults = name.endsWith("crash") ? { crashes: 1, restarts: 1 } : {};
    assert.ok(!(await provesNoPanic(condition, faults)));
  });
}

test("proves nothing about a module with its own timeouts", async () => {
  for (const name of ["backoff", "loser-waits", "witness"])
    assert.deepEqual(await listProved(exampleModule(name), { electionTick: 3 }), [], name);
});

for (const variant of ["etcd-3.4", "etcd-3.5"]) {
  test(`does not prove an invariant that a lost disk violates: ${variant}`, async () => {
    const setup = resolveModelOptions(variant, { scenario: lostTerm });
    const { results } = await checkSetup(setup, ["LeaderCompleteness"]);
    assert.equal(results[0]!.verdict, "violated");
    assert.deepEqual(
      await listFindings(ask(setup, ["LeaderCompleteness"]), limitStates(Infinity)),
      [],
    );
  });
}

test("starts a new cluster in term 1 exactly if no member sends a message in term 0", () => {
  for (const variant of ["etcd-3.1.4", "etcd-3.1.4+prevote", "etcd-3.4", "etcd-3.7"]) {
    const setup = resolveModelOptions(variant, { scenario: "bootstrap" });
    const cluster = createCluster(setup);
    const steps = new UntimedSteps(cluster.memberRules, () => undefined);
    const [voter, candidate] = cluster.initial[0].localStates.map(({ node }) => steps.intern(node));
    const [request] = steps.timeOut(candidate!)[0]!.sent;
    const [response] = steps.deliver(voter!, request!)[0]!.sent;
    assert.equal(avoidTermZero(setup).scenario.term, response!.message.term, variant);
  }
});

testAgainstUnreducedModel([
  ["etcd-3.5", { scenario: lostTerm }],
  ["etcd-3.6", { members: 4 }],
]);

testAgainstExecutions({
  setups: 1,
  maxStates: 2000,
  simulatedModels: [
    ["etcd-3.5", { loss: 1 }],
    ["etcd-3.4", {}],
  ],
  walks: 5,
});
