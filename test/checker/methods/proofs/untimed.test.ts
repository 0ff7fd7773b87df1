/** Tests the proof without tick counters against the exact search and against concrete executions. */

import assert from "node:assert/strict";
import test from "node:test";

import fc from "fast-check";

import { createUnreducedStateMachine } from "../../../../checker/methods/exhaustive/concretize.ts";
import { listExercisedInvariants } from "../../../../checker/methods/exhaustive/lasso-search.ts";
import { invariantSearch } from "../../../../checker/methods/exhaustive/invariant-search.ts";
import type { Finding, Method, Question } from "../../../../checker/methods/method.ts";
import { progressSearch } from "../../../../checker/methods/exhaustive/progress-search.ts";
import { withoutStateSpaceReductions } from "../../../../checker/methods/exhaustive/reductions.ts";
import { untimedProof } from "../../../../checker/methods/proofs/untimed/method.ts";
import { resolveModelOptions } from "../../../../checker/check/options/setup.ts";
import { resolveProperties } from "../../../../checker/check/options/user-files.ts";
import { planRuns } from "../../../../checker/check/order.ts";
import { Budget } from "../../../../checker/explore/budget.ts";
import { exploreUntimedModel } from "../../../../checker/methods/proofs/untimed/graph.ts";
import {
  isUntimedModelApplicable,
  toModelMembers,
  untimedBudgetKinds,
  UntimedModel,
} from "../../../../checker/methods/proofs/untimed/model.ts";
import type { UntimedState } from "../../../../checker/methods/proofs/untimed/model.ts";
import { createRenumberer } from "../../../../checker/methods/proofs/untimed/renumber.ts";
import { UntimedSteps } from "../../../../checker/methods/proofs/untimed/steps.ts";
import { electionSafetyInvariant } from "../../../../checker/properties/invariants.ts";
import { loadVariantModuleObject } from "../../../../checker/variants/load.ts";
import type { VariantModule } from "../../../../checker/variants/types.ts";
import { createTransitionSystemForSetup } from "../../../../checker/variants/transition-system.ts";
import type { RemainingBudget } from "../../../../model/cluster/environment.ts";
import type { Member } from "../../../../model/cluster/member.ts";
import type { Scenario } from "../../../../model/cluster/scenarios.ts";
import type { ModelSetup } from "../../../../model/cluster/setup.ts";
import { asNodeId } from "../../../../model/raft/ids.ts";
import type { RaftVariant } from "../../../../model/cluster/variants.ts";
import { stepWithoutOutput, withTimeoutDraws } from "../../../../model/raft/inputs.ts";
import { stepNodeUnfrozen } from "../../../../model/raft/step.ts";
import type { ModelOptions } from "../../../../traces/format/options.ts";
import { checkSetup } from "../../../support/model.ts";
import {
  arbitraryModelConfig,
  runComparisonOnGeneratedInputs,
  tryResolveModel,
} from "../../../support/random-config.ts";
import { generateRandomWalk } from "../../../support/random-walks.ts";
import { createSeededFastCheckOptions } from "../../../support/seeded.ts";
import { fastTest, isSlowSuite, slowTest } from "../../../support/suite.ts";

const limitStates = (maxStates: number) => new Budget({ maxStates });

const provable = [
  "safety",
  "EventuallyStableLeader",
  "EventuallyFollowed",
  "EventuallyCaughtUp",
  "EventuallyCommitted",
  "ElectionRounds",
  "StepDowns",
];

const ask = (setup: ModelSetup, names: readonly string[]): Question => ({
  scope: "test",
  setup,
  anyNetwork: null,
  properties: resolveProperties(names),
});

/** Returns the steps of a cluster whose built-in rules are replaced. */
const replaceRules = (setup: ModelSetup, stepNode: typeof stepNodeUnfrozen): UntimedSteps =>
  new UntimedSteps(createTransitionSystemForSetup(setup).memberRules, () => undefined, {
    step: (node, input, rules) => stepNode(node, withTimeoutDraws(input, "open"), rules),
  });

async function listProved(variant: string | RaftVariant, options: ModelOptions): Promise<string[]> {
  const question = ask(resolveModelOptions(variant, options), provable.slice(1));
  const { findings } = await untimedProof.run(question, limitStates(Infinity));
  return findings.map(({ property }) => property.name);
}

fastTest("proves that PreVote fixes five members, and labels the upper bound", async () => {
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

fastTest("proves no stable leader for a livelock, and no liveness for a deadlock", async () => {
  assert.deepEqual(await listProved("etcd-3.4", {}), ["EventuallyCommitted", "StepDowns"]);
  assert.deepEqual(await listProved("etcd-3.1.4+prevote", { loss: 1 }), [
    "EventuallyCommitted",
    "ElectionRounds",
    "StepDowns",
  ]);
  assert.ok(!(await listProved("etcd-3.5", { crashes: 2 })).includes("EventuallyStableLeader"));
});

fastTest("proves only the invariants that a real execution exercises", async () => {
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

fastTest("runs a leader's tick at every timer value", () => {
  const setup = resolveModelOptions("etcd-3.5", {});
  const cluster = createTransitionSystemForSetup(setup);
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

fastTest("is not planned where its argument does not apply, or an exact result is cheap", () => {
  const isPlanned = (variant: string, options: ModelOptions): boolean =>
    planRuns(ask(resolveModelOptions(variant, options), ["ElectionRounds"])).some(
      ({ method }) => method === untimedProof,
    );
  assert.ok(isPlanned("etcd-3.5", { members: 5 }));
  assert.ok(!isPlanned("etcd-3.5", {}));
  assert.ok(!isPlanned("etcd-3.5", { loss: 1 }));
  assert.ok(!isPlanned("mutant:vote-not-kept-over-restart", { members: 5 }));
  const uncovered: ModelOptions[] = [
    { delay: 0 },
    { dup: 1 },
    { order: "any" },
    { transfers: 1 },
    { broken: ["1--2"] },
    { noReduction: ["abstraction"] },
    { scenario: "replace-member" },
  ];
  for (const options of uncovered) assert.ok(!isPlanned("etcd-3.5", { members: 5, ...options }));
});

fastTest("gives up if the step function breaks an assumption", async () => {
  const setup = resolveModelOptions("etcd-3.5", { proposals: 1, electionTick: 10 });
  const cluster = createTransitionSystemForSetup(setup);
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

type ModuleStep = VariantModule["step"];

const loadModule = (base: string, step: ModuleStep): RaftVariant =>
  loadVariantModuleObject(
    { extends: base, step },
    (name) => resolveModelOptions(name, {}).variant.rules,
  );

type Condition = (...args: Parameters<ModuleStep>) => boolean;

/** Tests whether NoPanic is proved for a module that panics if the condition holds. */
async function provesNoPanic(condition: Condition, options: ModelOptions): Promise<boolean> {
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
  return (await untimedProof.run(question, limitStates(Infinity))).findings.length > 0;
}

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
  fastTest(`proves nothing about a module that is unsafe only with ${name}`, async () => {
    const faults = name.endsWith("crash") ? { crashes: 1, restarts: 1 } : {};
    assert.ok(!(await provesNoPanic(condition, faults)));
  });
}

const exampleModule = (name: string): string => `checker/examples/variants/${name}.variant.ts`;

fastTest("proves nothing about a module with its own timeouts", async () => {
  for (const name of ["backoff", "loser-waits", "witness"])
    assert.deepEqual(await listProved(exampleModule(name), { electionTick: 3 }), [], name);
});

slowTest("proves the safety of the module that hides no fault", async () => {
  assert.ok(await provesNoPanic(() => false, {}));
});

/** Generates setups within the proof's reach. Most have PreVote, with which it proves more. */
const arbitrarySetup = fc
  .tuple(arbitraryModelConfig, fc.integer({ min: 3, max: 5 }), fc.nat(3))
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
  .filter((setup): setup is ModelSetup => setup !== null && isUntimedModelApplicable(setup));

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
async function compareWithExactSearch(
  setup: ModelSetup,
  maxStates = isSlowSuite ? 30_000 : 2000,
): Promise<number> {
  const question = ask(setup, provable);
  const proved = (await untimedProof.run(question, limitStates(maxStates))).findings;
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

test("the exact search never contradicts the proof on generated variants and scenarios", (context) =>
  runComparisonOnGeneratedInputs(context, arbitrarySetup, isSlowSuite ? 8 : 1, (setup) =>
    compareWithExactSearch(setup),
  ));

slowTest("the exact search never contradicts the proof for two and four members", async () => {
  const models: ModelOptions[] = [
    { members: 2, loss: 1 },
    { members: 2, crashes: 1, restarts: 1 },
    { members: 2, partitions: 1, heals: 1 },
    { members: 4 },
  ];
  for (const options of models) {
    const setup = resolveModelOptions("etcd-3.5", { electionTick: 3, ...options });
    assert.ok((await compareWithExactSearch(setup, 150_000)) > 0, JSON.stringify(options));
  }
});

slowTest(
  "the exact search never contradicts the proof for modules, or without PreVote",
  async () => {
    const modules = ["keep-timer", "tie-break", "priority", "eager-commit"].map(exampleModule);
    for (const variant of ["etcd-3.1.4", "etcd-3.4", ...modules]) {
      const setup = resolveModelOptions(variant, { electionTick: 3 });
      assert.ok((await compareWithExactSearch(setup)) > 0, variant);
    }
  },
);

/** Serializes a state without its timers and member IDs. */
function describeAnonymously(members: readonly Member[], budget: RemainingBudget): string {
  const descriptions = members.map(({ up, isolated, node }) => {
    const { id, role, term, vote, lead, commit, log, votes, progress } = node;
    const relations = [vote, lead].map((other) => (other === id ? "self" : Math.sign(other)));
    const peers = progress.map((peer) => [peer.match, peer.next, peer.state, peer.recentActive]);
    const tally = votes.map(({ granted }) => granted).sort();
    return JSON.stringify([up, isolated, role, term, commit, log, relations, tally, peers.sort()]);
  });
  return [...descriptions.sort(), ...untimedBudgetKinds.map((kind) => budget[kind])].join();
}

const simulatedModels: readonly (readonly [string, ModelOptions])[] = isSlowSuite
  ? [
      ["etcd-3.4+prevote", { members: 5, loss: 1 }],
      ["etcd-3.5", { partitions: 1, heals: 1 }],
      ["etcd-3.6", { crashes: 1, restarts: 1 }],
      ["etcd-3.1.4+prevote", { scenario: "leader-crash", electionTick: 6, skew: 2 }],
      ["etcd-3.6", { scenario: "rejoin-far-behind", loss: 1 }],
      ["etcd-3.4", { scenario: "partition" }],
    ]
  : [
      ["etcd-3.5", { loss: 1 }],
      ["etcd-3.4", {}],
    ];

for (const [variant, options] of simulatedModels) {
  test(`has a counterpart of each state without messages in random executions: ${variant} ${JSON.stringify(options)}`, async (context) => {
    const reduced = resolveModelOptions(variant, options);
    const setup = { ...reduced, searchConfig: withoutStateSpaceReductions(reduced.searchConfig) };
    const cluster = createTransitionSystemForSetup(setup);
    const steps = new UntimedSteps(cluster.memberRules, () => undefined);
    const renumber = setup.variant.rules.preVote ? null : createRenumberer(setup, steps);
    const model = new UntimedModel(setup, cluster, steps, renumber);
    const graph = await exploreUntimedModel(
      model,
      [model.initial],
      () => undefined,
      limitStates(Infinity),
    );
    function describe(state: UntimedState): string {
      const [canonical] = renumber?.(state) ?? [state];
      return describeAnonymously(toModelMembers(canonical!), state.budget);
    }
    const known = new Set([...graph!.quiescent.values()].map(describe));
    const machine = createUnreducedStateMachine(cluster);
    const { seed, numRuns } = createSeededFastCheckOptions(context, isSlowSuite ? 40 : 5);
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
