/**
 * Tests the term-by-term search (see term-search.ts), an abstraction that verifies safety on an
 * asynchronous network. The tests cover its verdicts, counterexamples and assumptions, and its use
 * by `check`. The exact search is the ordinary search, which enumerates concrete states.
 */

import { mapValues } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";

import { replay } from "#checker/api.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import type { BrokenAssumption } from "#checker/model-check/methods/proofs/any-network/assumptions.ts";
import {
  type AsyncSafetyRequest,
  checkAsyncSafety,
  type AsyncSafetyOutcome,
} from "#checker/model-check/methods/proofs/any-network/async-safety.ts";
import { termByTermProof } from "#checker/model-check/methods/proofs/any-network/term-by-term-proof.ts";
import { currentTermPlaceholder } from "#checker/model-check/methods/proofs/any-network/term-model.ts";
import {
  electionSafetyInvariant,
  type ClusterInvariant,
  termMonotonicInvariant,
} from "#checker/core/properties/invariants.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { mutantVariants } from "#checker/model-check/modules/mutants.ts";
import { noTerm, noNode, decrementIndex } from "#model/raft/ids.ts";
import { stepWithoutOutput } from "#model/raft/inputs.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import { optionalRuleDefinitions, requiredRuleDefinitions } from "#model/raft/rules.ts";
import { stepNodeUnfrozen, stepNode } from "#model/raft/step.ts";
import { check } from "#test/support/api.ts";
import { createMutantStep } from "#test/support/mutants.ts";
import { planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { askAnyNetwork, buildEmptyCluster } from "#test/support/samples.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { watchAudit } from "./audit.support.ts";

const isVerified = ({ frontier, suspected, brokenAssumption }: AsyncSafetyOutcome): boolean =>
  frontier === 0 && suspected.length === 0 && brokenAssumption === null;

function search(request: Partial<AsyncSafetyRequest>) {
  const defaults = {
    setup: buildEmptyCluster("etcd-3.5"),
    properties: safetyProperties,
    maxEntries: 1,
    electionTicks: [2, 5],
    seed: 1,
    effort: 1,
    step: stepNodeUnfrozen,
  };
  return checkAsyncSafety({ ...defaults, ...request }, new Limits());
}

slowTest(
  "a check of safety on any network uses the proof, and states its bound on entries",
  async () => {
    const plan = planFor("etcd-3.5", { properties: ["safety"], maxEntries: 1 });
    const { results } = await runPlan(selectTasks(plan, "anyNetwork"));
    const proved = { verdict: "holds", method: "term-by-term", bounds: { maxEntries: 1 } };
    expect(results).toMatchObject(safetyProperties.map(() => proved));
  },
);

test("reports unknown when the state limit is reached", async () => {
  const task = { ...askAnyNetwork("etcd-3.5", []), properties: safetyProperties };
  const { findings, searches } = await termByTermProof.run(task, new Limits({ maxStates: 2 }));
  expect(findings).toMatchObject(safetyProperties.map(() => ({ verdict: "undecided" })));
  expect(searches).toMatchObject([{ stopReason: "states" }]);
});

test("declines an invariant that the term-by-term search does not support", () => {
  // Two members can be leaders in different terms, which the term-by-term search cannot observe.
  const oneLeader: ClusterInvariant = {
    kind: "user",
    name: "OneLeader",
    description: "At most one member is a leader.",
    source: "test",
    checkState: ({ localStates }) =>
      localStates.filter(({ role }) => role === "leader").length > 1 ? "two leaders" : null,
    checkTransition: null,
    relevant: () => true,
  };
  const task = {
    ...askAnyNetwork("etcd-3.4", []),
    properties: [electionSafetyInvariant, oneLeader],
  };
  expect(task.properties.filter(termByTermProof.accepts)).toStrictEqual([electionSafetyInvariant]);
});

test("rejects maxEntries and seed together with a scenario, where they have no effect", async () => {
  const options = { variant: "etcd-3.5", scenario: "rejoin" };
  await expect(check({ ...options, maxEntries: 3 })).rejects.toThrow(/--max-entries has no effect/);
  await expect(check({ ...options, properties: ["safety"], seed: 3 })).rejects.toThrow(
    /--seed has no effect/,
  );
});

test("a violation that exists only in the abstraction gives no proof", async () => {
  const outcome = await search({
    effort: 0.1,
    step(node, input, rules) {
      const result = stepNodeUnfrozen(node, input, rules);
      // Keep real executions in term 0, so that only the abstraction reaches the panic below.
      if (node.term === noTerm) return { ...result, node, sent: [] };
      const panics = node.term === currentTermPlaceholder && input.kind === "propose";
      return panics ? { ...result, node, sent: [], panic: "only in the abstraction" } : result;
    },
  });
  expect(outcome.suspected.map(({ name }) => name)).toStrictEqual(["NoPanic"]);
  expect(isVerified(outcome)).toBe(false);
});

test("invariants about leaders are vacuous if no leader is elected", async () => {
  const { vacuous } = await search({
    effort: 0.1,
    step: (node, input, rules) => ({ ...stepNodeUnfrozen(node, input, rules), sent: [] }),
  });
  const names = vacuous.map(({ name }) => name);
  expect(names.includes("ElectionSafety") && !names.includes("VoteOncePerTerm"), names.join()).toBe(
    true,
  );
});

type StepFunction = AsyncSafetyRequest["step"];

/** None of the bugs below violates this invariant, so the search does not end early. */
const unviolated = [termMonotonicInvariant];

/** Changes to the rules, each named after the assumption that it breaks. Empty logs have a cut at every index. */
const assumptionViolations: Record<Exclude<BrokenAssumption["name"], "cuts">, StepFunction> = {
  termOrder(node, input, rules) {
    const result = stepNodeUnfrozen(node, input, rules);
    return {
      ...result,
      sent: result.sent.map((sent) =>
        sent.type === "MsgHeartbeat" ? { ...sent, term: noTerm } : sent,
      ),
    };
  },
  oneLeader: createMutantStep("mutant:minority-quorum"),
  copiedEntries(node, input, rules) {
    const result = stepNodeUnfrozen(node, input, rules);
    const sent = result.sent.map((message) =>
      message.type === "MsgApp" && message.index > 0 ? { ...message, logTerm: noTerm } : message,
    );
    return { ...result, sent };
  },
  simulation(node, input, rules) {
    const result = stepNodeUnfrozen(node, input, rules);
    const keepsLead = result.node.term > node.term && result.node.lead === noNode;
    return keepsLead ? { ...result, node: { ...result.node, lead: node.lead } } : result;
  },
  finiteState(node, input, rules) {
    const steps = Number(node.own?.["steps"] ?? 0);
    const ignoresTick = input.kind === "tick" && steps < 3;
    const result = ignoresTick ? stepWithoutOutput(node) : stepNodeUnfrozen(node, input, rules);
    return { ...result, node: { ...result.node, own: { steps: steps + 1 } } };
  },
};

for (const [assumption, step] of Object.entries(assumptionViolations)) {
  slowTest(`detects a step function that breaks the ${assumption} assumption`, async () => {
    expect((await search({ step, properties: unviolated })).brokenAssumption?.name).toBe(
      assumption,
    );
  });
}

/** Bugs that depend on fields or messages that the abstraction discards. */
const hiddenBugs: Record<string, StepFunction> = {
  "a heartbeat commits entries that were sent but not acknowledged"(node, input, rules) {
    const progress = node.progress.map((peer) => ({ ...peer, match: decrementIndex(peer.next) }));
    const result = stepNodeUnfrozen(node, input, rules);
    if (input.kind !== "tick") return result;
    return { ...result, sent: stepNodeUnfrozen({ ...node, progress }, input, rules).sent };
  },
  "a paused peer counts as caught up"(node, input, rules) {
    const match = lastIndex(node.log);
    const progress = node.progress.map((peer) => (peer.paused ? { ...peer, match } : peer));
    return stepNodeUnfrozen({ ...node, progress }, input, rules);
  },
  "the hint of a rejected append is used as the match index"(node, input, rules) {
    if (input.kind !== "deliver" || input.message.rejectHint === 0)
      return stepNodeUnfrozen(node, input, rules);
    const message = { ...input.message, reject: false, index: input.message.rejectHint };
    return stepNodeUnfrozen(node, { ...input, message }, rules);
  },
  "a follower clears its vote when its lease expires"(node, input, rules) {
    const expires = node.role === "follower" && node.electionElapsed === rules.electionTick - 1;
    return stepNodeUnfrozen(expires ? { ...node, vote: noNode } : node, input, rules);
  },
  "a follower clears its vote when it ignores a request during its lease"(node, input, rules) {
    const result = stepNodeUnfrozen(node, input, rules);
    const isBlocked =
      node.role === "follower" && result.events.some(({ kind }) => kind === "leaseNotExpired");
    return isBlocked ? { ...result, node: { ...result.node, vote: noNode } } : result;
  },
  "a late pre-vote counts as a vote"(node, input, rules) {
    const isLate =
      input.kind === "deliver" &&
      input.message.type === "MsgPreVoteResp" &&
      input.message.term === node.term;
    return stepNodeUnfrozen(
      node,
      isLate ? { ...input, message: { ...input.message, type: "MsgVoteResp" } } : input,
      rules,
    );
  },
};

for (const [name, step] of Object.entries(hiddenBugs)) {
  slowTest(`the proof alone does not accept a bug in which ${name}`, async () => {
    const { suspected, brokenAssumption } = await search({ step, properties: unviolated });
    expect([suspected, brokenAssumption]).not.toStrictEqual([[], null]);
  });
}

slowTest(
  "detects the election of a stale candidate even if the winner's log already has maxEntries entries",
  async () => {
    const comparesOnlyLengths: StepFunction = (node, input, rules) => {
      if (input.kind !== "deliver" || input.message.type !== "MsgVote")
        return stepNodeUnfrozen(node, input, rules);
      return stepNodeUnfrozen(
        node,
        { ...input, message: { ...input.message, logTerm: lastTerm(node.log) } },
        rules,
      );
    };
    expect((await search({ step: comparesOnlyLengths })).suspected).not.toStrictEqual([]);
  },
);

slowTest("safety holds for every value of every rule", async () => {
  const { variant } = buildEmptyCluster("etcd-3.5");
  const unverified: string[] = [];
  for (const [name, { values }] of Object.entries({
    ...requiredRuleDefinitions,
    ...optionalRuleDefinitions,
  })) {
    const current: unknown = Reflect.get(variant.rules, name) ?? values[0];
    for (const value of values) {
      if (value === current) continue;
      const setup = buildEmptyCluster({
        ...variant,
        rules: { ...variant.rules, [name]: value },
      });
      const outcome = await search({ setup, effort: 0.1 });
      if (!isVerified(outcome)) unverified.push(`${name}=${value}: ${outcome.suspected[0]?.name}`);
    }
  }
  expect(unverified).toStrictEqual([]);
});

extendedTest(
  "the proof's assumptions hold for random rules on the whole sample that a module gets",
  async (context) => {
    const definitions = { ...requiredRuleDefinitions, ...optionalRuleDefinitions };
    const arbitraryRules = fc.record(
      mapValues(definitions, ({ values }) => fc.constantFrom<unknown>(...values)),
    );
    const { variant } = buildEmptyCluster("etcd-3.5");
    await fc.assert(
      fc.property(arbitraryRules, fc.boolean(), async (chosen, preVote) => {
        const rules = Object.assign({}, variant.rules, chosen, { preVote });
        const setup = buildEmptyCluster({ ...variant, rules });
        const countAuditedSteps = watchAudit();
        const outcome = await search({
          setup,
          maxEntries: 2,
          step: (...call) => stepNodeUnfrozen(...call),
        });
        expect(isVerified(outcome)).toBe(true);
        expect(countAuditedSteps()).toBeGreaterThanOrEqual(45_000);
      }),
      createSeededFastCheckOptions(context, 3),
    );
  },
);

slowTest("stepNodeUnfrozen agrees with stepNode, and leaves its argument unchanged", async () => {
  const outcome = await search({
    setup: buildEmptyCluster("etcd-3.6"),
    effort: 0.1,
    step(node, input, rules) {
      const before = JSON.stringify(node);
      const result = stepNodeUnfrozen(node, input, rules);
      expect(JSON.stringify(node)).toBe(before);
      expect(result).toStrictEqual(stepNode(node, input, rules));
      return result;
    },
  });
  expect(isVerified(outcome)).toBe(true);
});

for (const { name, caughtBy, scenario } of mutantVariants) {
  if (!safetyProperties.some((property) => property.name === caughtBy)) continue;
  // The proof has no membership changes, so this takes a search of a large scenario.
  const defineTest = scenario === "competing-changes" ? extendedTest : slowTest;
  defineTest(`the default check catches ${name}, and its traces replay`, async (context) => {
    const { traces } = await check({ variant: name });
    // When the search starts from empty logs, a leader that overwrites its log
    // overwrites its entries in the same step in which it becomes leader. LeaderAppendOnly does not
    // apply to that step, so LeaderCompleteness catches the bug instead.
    const expected = name === "mutant:leader-overwrites-its-log" ? "LeaderCompleteness" : caughtBy;
    expect(safetyProperties.some((property) => property.name in traces)).toBe(true);
    // The default check stops at the first visible harm, which can precede this violation.
    // The proof on any network has no membership changes, so a bug in those needs its scenario.
    const scope = scenario === "competing-changes" && { scenario };
    const alone = await check({ variant: name, ...scope }, { properties: [expected] });
    expect.assert(expected in alone.traces);
    for (const trace of [...Object.values(traces), ...Object.values(alone.traces)]) {
      expect(replay(trace).ok, trace.claim.property).toBe(true);
      void context.annotate(`${trace.claim.property}: ${trace.steps.length} steps`);
    }
  });
}
