/** Shared by untimed.test.ts and untimed.slow.test.ts. */

import assert from "node:assert/strict";

import fc from "fast-check";
import { test } from "vitest";

import { createUnreducedStateMachine } from "../../../../checker/methods/exhaustive/concretize.ts";
import { invariantSearch } from "../../../../checker/methods/exhaustive/invariant-search.ts";
import type { Finding, Method, Question } from "../../../../checker/methods/method.ts";
import { progressSearch } from "../../../../checker/methods/exhaustive/progress-search.ts";
import { withoutStateSpaceReductions } from "../../../../checker/methods/exhaustive/reductions.ts";
import {
  countEdgesWithLabel,
  findWorstCasePath,
} from "../../../../checker/methods/exhaustive/worst-case.ts";
import { unreadSharedState } from "../../../../checker/methods/sampling/runner.ts";
import { safetyProperties } from "../../../../checker/properties/properties.ts";
import { untimedProof } from "../../../../checker/methods/proofs/untimed/method.ts";
import { resolveModelOptions } from "../../../../checker/check/options/setup.ts";
import { resolveProperties } from "../../../../checker/check/options/user-files.ts";
import { Budget } from "../../../../checker/explore/budget.ts";
import {
  exploreUntimedModel,
  findFairRecurrence,
} from "../../../../checker/methods/proofs/untimed/graph.ts";
import {
  untimedFeatures,
  toModelMembers,
  untimedBudgetKinds,
  UntimedModel,
  type UntimedState,
} from "../../../../checker/methods/proofs/untimed/model.ts";
import { createRenumberer } from "../../../../checker/methods/proofs/untimed/renumber.ts";
import {
  UntimedSteps,
  type UntimedRules,
} from "../../../../checker/methods/proofs/untimed/steps.ts";
import { loadVariantModuleObject } from "../../../../checker/variants/load.ts";
import type { VariantModule } from "../../../../checker/variants/types.ts";
import type { RemainingBudget } from "../../../../model/cluster/environment.ts";
import { edgeLabelFlags } from "../../../../model/cluster/edge-labels.ts";
import { toObservableMemberState, type Member } from "../../../../model/cluster/member.ts";
import { listUncoveredFeatures } from "../../../../model/cluster/features.ts";
import { tryProof } from "../../../support/proofs.ts";
import type { ModelSetup } from "../../../../model/cluster/setup.ts";
import type { RaftVariant } from "../../../../model/cluster/variants.ts";
import { withTimeoutDraws } from "../../../../model/raft/inputs.ts";
import { stepNodeUnfrozen } from "../../../../model/raft/step.ts";
import { createCluster } from "../../../../model/reductions/compose.ts";
import type { ModelOptions } from "../../../../traces/format/options.ts";
import {
  arbitraryModelConfig,
  runComparisonOnGeneratedInputs,
  tryResolveModel,
} from "../../../support/random-config.ts";
import { generateRandomWalk } from "../../../support/random-walks.ts";
import { createSeededFastCheckOptions } from "../../../support/seeded.ts";

export const limitStates = (maxStates: number) => new Budget({ maxStates });

export const provable = [
  "safety",
  "EventuallyStableLeader",
  "EventuallyFollowed",
  "EventuallyCaughtUp",
  "EventuallyCommitted",
  "ElectionRounds",
  "StepDowns",
];

export const ask = (setup: ModelSetup, names: readonly string[]): Question => ({
  scope: { kind: "scenario" } as const,
  scopeName: "test",
  setup,
  properties: resolveProperties(names),
});

/** Returns the findings of the proof, of which it has none if it gives up. */
export const listFindings = async (
  question: Question,
  budget: Budget,
): Promise<readonly Finding[]> =>
  (await tryProof(untimedProof.run(question, budget)))?.findings ?? [];

type ModuleStep = VariantModule["step"];

const loadModule = (base: string, step: ModuleStep): RaftVariant =>
  loadVariantModuleObject(
    { extends: base, step },
    (name) => resolveModelOptions(name, {}).variant.rules,
  );

export type Condition = (...args: Parameters<ModuleStep>) => boolean;

/** Tests whether NoPanic is proved for a module that panics if the condition holds. */
export async function provesNoPanic(condition: Condition, options: ModelOptions): Promise<boolean> {
  const step: ModuleStep = (node, input, rules, base) =>
    condition(node, input, rules, base)
      ? { node, sent: [], events: [], panic: "hidden fault" }
      : base(node, input, rules);
  // The source of the step function tells the audit which terms to try.
  const variant = loadModule(
    "etcd-3.4",
    Object.assign(step, { toString: () => String(condition) }),
  );
  const question = ask(resolveModelOptions(variant, options), ["NoPanic"]);
  return (await listFindings(question, limitStates(Infinity))).length > 0;
}

export const exampleModule = (name: string): string =>
  `checker/examples/variants/${name}.variant.ts`;

const withLog = (last: number) => ({ log: [{ term: 1, last }], commit: 1 });

/** a lost its disk after c had voted for it. With that vote, it wins b's term a second time. */
export const lostTerm = {
  format: "quorate-scenario",
  version: 2,
  name: "lost-term",
  extends: "rejoin",
  electionTick: 3,
  cluster: [
    { name: "a", term: 1, ...withLog(1) },
    { name: "b", term: 2, vote: "a", log: [{ term: 1, last: 2 }], commit: 2 },
    { name: "c", term: 2, vote: "a", ...withLog(1) },
  ],
} as const;

/** Generates setups within the proof's reach. Most have PreVote, with which it proves more. */
const arbitrarySetup = fc
  .tuple(arbitraryModelConfig, fc.integer({ min: 2, max: 5 }), fc.nat(3))
  .map(([{ variant, scenario, loss, skew }, electionTick, choice]) => {
    const { broken, flappingLinks, pauseTicks, unlimitedFaults, ...covered } = scenario;
    const setup = tryResolveModel({
      variant,
      scenario: { ...covered, electionTick },
      ...(loss !== undefined && { loss }),
      ...(skew !== undefined && { skew }),
    });
    if (setup === null || choice === 0) return setup;
    const rules = { ...setup.variant.rules, preVote: true };
    return { ...setup, variant: { ...setup.variant, rules } };
  })
  .filter(
    (setup): setup is ModelSetup =>
      setup !== null && listUncoveredFeatures(setup, untimedFeatures).length === 0,
  );

async function runExactSearch(question: Question, maxStates: number): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const method of [invariantSearch, progressSearch] as Method[]) {
    for (const properties of method.plan(question).filter(({ length }) => length > 0)) {
      const outcome = await method.run({ ...question, properties }, limitStates(maxStates));
      findings.push(...outcome.findings);
    }
  }
  return findings;
}

/** Returns the number of proved properties that the exact search decides, too. */
export async function compareWithExactSearch(
  setup: ModelSetup,
  maxStates = 30_000,
): Promise<number> {
  const question = ask(setup, provable);
  const proved = await listFindings(question, limitStates(maxStates));
  const properties = proved.map(({ property }) => property);
  const exact = await runExactSearch({ ...question, properties }, maxStates);
  for (const { property, violation, largest, gaps, vacuity } of exact) {
    const { upperBound = 0 } = proved.find((finding) => finding.property === property)!;
    assert.equal(violation, null, property.name);
    if (gaps.length === 0 && property.kind === "safety") assert.equal(vacuity, null, property.name);
    assert.ok(Number(largest ?? 0) <= upperBound, `${property.name}: ${largest} > ${upperBound}`);
  }
  return exact.filter(({ gaps }) => gaps.length === 0).length;
}

/**
 * Serializes a state without messages, up to member IDs and timers. Of its elections, only the
 * existence of a vote above the lowest term remains, and what etcd 3.1 keeps of a pre-vote.
 */
function describeAnonymously(
  members: readonly Member[],
  budget: RemainingBudget,
  { preVote, preCandidateKeeps }: RaftVariant["rules"],
): string {
  const terms = members.map(({ node }) => node.term);
  const descriptions = members.map(({ up, isolated, node }) => {
    const { id, role, term, vote, lead, commit, log, votes, progress } = node;
    const isRepeatable = vote !== 0 && terms[vote - 1]! < term;
    const hasVoted = vote !== 0 || term === Math.min(...terms);
    const relations = [hasVoted, isRepeatable, lead === id ? "self" : Math.sign(lead)];
    const peers = progress.map((peer) => [peer.match, peer.next, peer.state, peer.recentActive]);
    const keepsTally = preVote && preCandidateKeeps !== "neither";
    const tally = keepsTally ? [role, ...votes.map(({ granted }) => granted).sort()] : [];
    return JSON.stringify([up, isolated, term, commit, log, relations, tally, peers.sort()]);
  });
  return [...descriptions.sort(), ...untimedBudgetKinds.map((kind) => budget[kind])].join();
}

/**
 * Compares the untimed model with the one for a module that has the same rules. That one keeps its
 * votes, and handles responses in every order, with the faults of all members in between.
 */
export function testAgainstUnreducedModel(
  models: readonly (readonly [string, ModelOptions])[],
): void {
  for (const [variant, options] of models) {
    const { scenario, ...named } = options;
    const name = typeof scenario === "object" ? scenario.name : scenario;
    test(`the reductions keep every state without messages, violation and bound: ${variant} ${name ?? "rejoin"} ${JSON.stringify(named)}`, async () => {
      const setup = resolveModelOptions(variant, options);
      const cluster = createCluster(setup);
      const step: UntimedRules["step"] = (node, input, rules) =>
        stepNodeUnfrozen(node, withTimeoutDraws(input, "open"), rules);
      async function explore(rules: UntimedRules) {
        const steps = new UntimedSteps(cluster.memberRules, () => undefined, rules);
        const model = new UntimedModel(setup, cluster, steps);
        const budget = limitStates(Infinity);
        const violated = new Set<string>();
        const visit = (state: UntimedState): void => {
          const localStates = toModelMembers(state).map(toObservableMemberState);
          for (const { name, checkState } of safetyProperties)
            if (checkState?.({ localStates, shared: unreadSharedState })) violated.add(name);
        };
        const graph = await exploreUntimedModel(model, [model.initial], visit, budget);
        const bounds = [edgeLabelFlags.campaign, edgeLabelFlags.stepDown].map((label) => {
          const weights = countEdgesWithLabel(graph, label);
          const result = findWorstCasePath(graph, { weights, until: null, endsWith: 0 });
          return result.kind === "bounded" ? result.worst : Infinity;
        });
        const describe = (state: UntimedState): string =>
          describeAnonymously(toModelMembers(state), state.budget, setup.variant.rules);
        const kept = [[...graph.quiescent.values()], findFairRecurrence(graph).states];
        const described = kept.map((states) => new Set(states.map(describe)));
        return { size: graph.states, kept: { described, violated, bounds } };
      }
      const [reduced, full] = [await explore({ step }), await explore({ step, audit() {} })];
      assert.ok(reduced.size < full.size);
      assert.equal(full.kept.violated.size > 0, name === "lost-term");
      assert.deepEqual(reduced.kept, full.kept);
    });
  }
}

export function testAgainstExecutions({
  setups,
  maxStates,
  simulatedModels,
  walks,
}: {
  setups: number;
  maxStates: number;
  simulatedModels: readonly (readonly [string, ModelOptions])[];
  walks: number;
}): void {
  test("the exact search never contradicts the proof on generated variants and scenarios", (context) =>
    runComparisonOnGeneratedInputs(context, arbitrarySetup, setups, (setup) =>
      compareWithExactSearch(setup, maxStates),
    ));

  for (const [variant, options] of simulatedModels) {
    test(`has a counterpart of each state without messages in random executions: ${variant} ${JSON.stringify(options)}`, async (context) => {
      const reduced = resolveModelOptions(variant, options);
      const setup = { ...reduced, searchConfig: withoutStateSpaceReductions(reduced.searchConfig) };
      const cluster = createCluster(setup);
      const steps = new UntimedSteps(cluster.memberRules, () => undefined);
      const renumber = createRenumberer(setup, steps);
      const model = new UntimedModel(setup, cluster, steps, renumber);
      const graph = await exploreUntimedModel(
        model,
        [model.initial],
        () => undefined,
        limitStates(Infinity),
      );
      function describe(state: UntimedState): string {
        const [canonical] = renumber(state);
        return describeAnonymously(toModelMembers(canonical!), state.budget, setup.variant.rules);
      }
      const known = new Set([...graph.quiescent.values()].map(describe));
      const machine = createUnreducedStateMachine(cluster);
      const { seed, numRuns } = createSeededFastCheckOptions(context, walks);
      for (let run = 0; run < Number(process.env["QUORATE_RUNS"] ?? numRuns); run += 1) {
        let length = 0;
        for (const { after } of generateRandomWalk(machine, 1000 * seed + run)) {
          const members = after.localStates.map(({ node, up, isolated }) => ({
            ...model.initial.members[0]!,
            node: steps.intern(node),
            up,
            isolated,
          }));
          const description = describe({
            members,
            messages: [],
            budget: after.shared.remainingBudget,
          });
          assert.ok(after.shared.inFlight > 0 || known.has(description), description);
          if ((length += 1) === 80 * setup.scenario.members) break;
        }
      }
    });
  }
}
