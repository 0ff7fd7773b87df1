/** Compares every step of some searches and samples with etcd's Raft library. */

import { fileURLToPath } from "node:url";

import { omit } from "es-toolkit";
import { expect, test } from "vitest";

import { replay, type VariantModule } from "#checker/api.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import type { Problem } from "#checker/core/findings/method.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { generateExecutions } from "#checker/model-check/methods/sampling/nemesis/moves.ts";
import { RandomSearch } from "#checker/model-check/methods/sampling/random-search.ts";
import type { SampleScope } from "#checker/model-check/methods/scopes.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import { newestRelease } from "#model/cluster/variants/releases.ts";
import type { ConcreteTimeoutStepFunction } from "#model/raft/inputs.ts";
import { listUnappliedConfChanges, membershipOf } from "#model/raft/membership.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { checkCore } from "#test/support/core.ts";
import { resolveWholeSample, type SampleProblem } from "#test/support/plan.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, selectBySuite } from "#test/support/suite.ts";
import { libraryModel, stepAndCompare } from "./oracle.ts";

const withoutPreVote = `etcd-${newestRelease}+no-prevote+joint`;

/** Scales the number of steps in each sample. */
const effort = selectBySuite({ fast: 0.2, slow: 0.2, extended: 1 });

/** Returns a module with the steps of a variant, so that a search compares each one that it takes. */
function createComparingModule(variant: string): VariantModule {
  function step(
    ...[node, input, rules, base]: [
      ...Parameters<ConcreteTimeoutStepFunction>,
      ConcreteTimeoutStepFunction,
    ]
  ) {
    const result = base(node, input, rules);
    // The search branches on each draw that is read, so the library gets only those that are used.
    const draws = input.draws.slice(0, result.drawn);
    stepAndCompare(omit(node, ["own"]), { ...input, draws }, rules);
    return result;
  }
  const init = ({ timeout }: { timeout: number }) => ({ timeout });
  return { extends: variant, init, step } as unknown as VariantModule;
}

/** Unlike built-in rules, a module is given every request in every role, even those that it drops. */
const resolveSample = (variant: string, options: { seed?: number } = {}): SampleProblem =>
  resolveWholeSample(
    loadVariantModuleObject(createComparingModule(variant), resolveVariant),
    options,
  );

extendedTest(
  "without PreVote, the library has a replayable livelock when a member rejoins",
  async () => {
    const variant = createComparingModule(withoutPreVote);
    const properties = ["ElectionSafety", "EventuallyStableLeader", "ElectionRounds"];
    const { findings, verdicts, traces } = await checkCore(
      { variant, electionTick: 3 },
      properties,
    );
    expect(verdicts).toEqual(["holds", "violated", "violated"]);
    expect(findings[2]!.worstCase?.value).toBe("unbounded");
    expect(replay(traces["EventuallyStableLeader"]!, null, variant).ok).toBe(true);
  },
);

for (const variant of [libraryModel, withoutPreVote]) {
  test(`the library agrees with ${variant} on random executions, including their log lines`, async () => {
    const { setup, scope, properties } = resolveSample(variant) as Problem<
      ClusterInvariant,
      SampleScope
    >;
    const executions = generateExecutions({ ...scope, setup }, stepAndCompare);
    for (let actions = 0; actions < 8000 * effort;)
      actions += executions.next().value.states.at(-1)!.length;
    const steps = { checked: stepAndCompare, unchecked: stepAndCompare, base: null };
    const request = { ...scope, setup, properties, steps, maxSteps: 50_000 * effort };
    const search = new RandomSearch(request, new Limits());
    const { stopReason, counterexamples } = await search.run();
    expect(stopReason).toBeNull();
    expect(counterexamples.size).toBe(0);
  });
}

/** Returns a random search of a default check in which every execution may apply entries late. */
function withLateApplication(question: SampleProblem): typeof question {
  const scenario = { ...question.setup.scenario, appliesLate: true } as const;
  return { ...question, setup: { ...question.setup, scenario } };
}

test("the library agrees with the model while membership changes wait to be applied", () => {
  const question = resolveSample(libraryModel);
  const { setup, scope } = withLateApplication(question);
  const met = new Set<string>();
  const executions = generateExecutions({ ...scope, setup }, (node, input, rules) => {
    if (!node.isApplyPaused) return stepNodeUnfrozen(node, input, rules);
    const result = stepAndCompare(node, input, rules);
    if (listUnappliedConfChanges(node).length > 0)
      for (const { kind } of [input, ...result.events]) met.add(`${node.role} ${kind}`);
    return result;
  });
  const risky = [
    ...["follower changeNotApplied", "follower restart", "follower resumeApply"],
    ...["follower castVote", "leader refusedChange", "leader resumeApply"],
  ];
  const listUnmet = (): string[] => risky.filter((name) => !met.has(name));
  for (let left = 2000; left > 0 && listUnmet().length > 0; left -= 1) executions.next();
  expect(listUnmet()).toStrictEqual([]);
});

test("the library agrees with the model in joint consensus, including its log lines", (context) => {
  const question = resolveSample(libraryModel, { seed: getTestSeed(context) });
  const { setup, scope } = withLateApplication(question);
  const met = new Set<string>();
  let compared = 0;
  const executions = generateExecutions({ ...scope, setup }, (node, input, rules) => {
    const predicted = stepNodeUnfrozen(node, input, rules);
    const [before, after] = [node, predicted.node].map((state) => membershipOf(state, rules));
    const outgoing = before!.outgoing ?? after!.outgoing;
    const isAboutChange = input.kind === "propose" && input.change !== undefined;
    if (outgoing === undefined && !isAboutChange) return predicted;
    const result = stepAndCompare(node, input, rules);
    compared += 1;
    for (const { kind } of result.events) met.add(kind);
    if (outgoing && !after!.outgoing)
      met.add(`left ${outgoing.autoLeave ? "alone" : "on request"}`);
    if (outgoing?.learners.length && !after!.outgoing) met.add("demoted");
    return result;
  });
  const risky = [
    ...["switchedToJoint", "leavingJoint", "left alone", "left on request", "demoted"],
    ...["refusedChange", "refusedInJoint", "refusedLeave", "becameLeader", "quorumNotActive"],
    ...["newRaft", "restoredSnapshot", "sentTimeoutNowAtOnce"],
  ];
  const listUnmet = (): string[] => risky.filter((name) => !met.has(name));
  const wanted = Number(process.env["QUORATE_JOINT_STEPS"] ?? 10_000 * effort);
  while (compared < wanted || (compared < 100_000 && listUnmet().length > 0)) executions.next();
  expect(listUnmet()).toStrictEqual([]);
  void context.annotate(`${compared} steps compared`);
});

async function searchScenario(path: string, property: string): Promise<string> {
  const scenario = fileURLToPath(new URL(path, import.meta.url));
  const variant = createComparingModule(libraryModel);
  return (await checkCore({ variant, scenario }, [property])).verdicts[0]!;
}

test("a learner that hears nothing does not make the search infinite", async () => {
  expect(await searchScenario("idle-learner.json", "EventuallyStableLeader")).toBe("holds");
});

test("known bug: a leader of two that has removed itself serves a stale read", async () => {
  const scenario = "../../../../checker/examples/bugs/removed-leader-reads.scenario.json";
  expect(await searchScenario(scenario, "LinearizableReads")).toBe("violated");
});

test("known bug: a follower that has lost the end of its log panics", async () => {
  const scenario = "../../../../checker/examples/bugs/lost-tail.scenario.json";
  expect(await searchScenario(scenario, "NoPanic")).toBe("violated");
});
