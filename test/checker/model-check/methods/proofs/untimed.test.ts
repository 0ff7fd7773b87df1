/** Tests the proof without tick counters against the exact search and against concrete executions. */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import { countMostEdges } from "#checker/core/graph/worst-case.ts";
import { electionSafetyInvariant } from "#checker/core/properties/invariants.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { findFairRecurrence } from "#checker/model-check/methods/proofs/untimed/fairness.ts";
import { exploreUntimedModel } from "#checker/model-check/methods/proofs/untimed/graph.ts";
import {
  UntimedModel,
  untimedFeatures,
} from "#checker/model-check/methods/proofs/untimed/model.ts";
import {
  avoidTermZero,
  createRenumberer,
} from "#checker/model-check/methods/proofs/untimed/renumber.ts";
import {
  toModelMembers,
  type UntimedState,
} from "#checker/model-check/methods/proofs/untimed/state.ts";
import type { UntimedProtocol } from "#checker/model-check/methods/proofs/untimed/step-auditor.ts";
import { UntimedSteps } from "#checker/model-check/methods/proofs/untimed/steps.ts";
import { untimedProof } from "#checker/model-check/methods/proofs/untimed/untimed-proof.ts";
import { mayOmitForwarding } from "#checker/model-check/methods/proofs/untimed/writes.ts";
import { listExercisedInvariants } from "#checker/model-check/methods/sampling/lasso-search.ts";
import { unreadSharedState } from "#checker/model-check/methods/sampling/observed-steps.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { update, ignore } from "#checker/model-check/modules/helpers.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { listUncoveredFeatures } from "#model/cluster/features.ts";
import { toObservableMemberState } from "#model/cluster/member.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { asNodeId } from "#model/raft/ids.ts";
import { stepWithoutOutput, withTimeoutDraws } from "#model/raft/inputs.ts";
import { createMessage } from "#model/raft/message.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { checkCore } from "#test/support/core.ts";
import {
  arbitraryModelConfig,
  runComparisonOnGeneratedInputs,
  tryResolveModel,
} from "#test/support/random-config.ts";
import { drawWalk } from "#test/support/random-walks.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { extendedTest, ifExtended, selectBySuite, slowTest } from "#test/support/suite.ts";
import {
  ask,
  listFindings,
  limitStates,
  provesNoPanic,
  listProved,
  type Condition,
  compareWithExactSearch,
  describeAnonymously,
  exampleModule,
  loadModule,
} from "./untimed.support.ts";

const withLog = (last: number) => ({ log: [{ term: 1, last }], commit: 1 });

/** a lost its disk after c had voted for it. With that vote, it wins b's term a second time. */
const lostTerm = {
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

/** Returns the steps of a cluster whose built-in rules are replaced. */
const replaceRules = (setup: ModelSetup, stepNode: typeof stepNodeUnfrozen): UntimedSteps =>
  new UntimedSteps(createReducedCluster(setup).memberRules, () => undefined, {
    step: (node, input, rules) => stepNode(node, withTimeoutDraws(input, "open"), rules),
  });

slowTest("proves no stable leader for a livelock, and no liveness for a deadlock", async () => {
  expect(await listProved("etcd-3.4", {})).toStrictEqual([
    "EventuallyResigns",
    "EventuallyCommitted",
    "StepDowns",
  ]);
  expect(await listProved("etcd-3.1.4+prevote", { loss: 1 })).toStrictEqual([
    "EventuallyResigns",
    "EventuallyCommitted",
    "ElectionRounds",
    "StepDowns",
  ]);
  expect(await listProved("etcd-3.5", { crashes: 2 })).not.toContain("EventuallyStableLeader");
});

test("proves only the invariants that a real execution exercises", async () => {
  const setup = resolveModelOptions("etcd-3.5", { scenario: "bootstrap", electionTick: 3 });
  const listExercised = async (broken: NonNullable<Scenario["broken"]>) => {
    const scenario = { ...setup.scenario, members: 2, broken };
    const invariants = [electionSafetyInvariant];
    return listExercisedInvariants({ ...setup, scenario }, invariants, limitStates(Infinity));
  };
  expect(await listExercised([])).toStrictEqual([electionSafetyInvariant]);
  expect(
    await listExercised([{ from: asNodeId(1), to: asNodeId(2), oneWay: false }]),
  ).toStrictEqual([]);
});

test("runs a leader's tick at every timer value", () => {
  const setup = resolveModelOptions("etcd-3.5", {});
  const cluster = createReducedCluster(setup);
  const leader = cluster.initial[0].localStates.find(({ node }) => node.role === "leader")!;
  const seen = new Set<number>();
  const steps = replaceRules(setup, (node, input, rules) => {
    seen.add(node.electionElapsed);
    return stepNodeUnfrozen(node, input, rules);
  });
  for (const checksQuorum of [false, true])
    steps.list(steps.interner.internNode(leader.node), checksQuorum ? "quorumCheck" : "heartbeat");
  expect([...seen]).toStrictEqual([0, 1, 2, 3, 4]);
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
    const task = ask(resolveModelOptions("etcd-3.5", options), ["ElectionRounds"]);
    await expect(untimedProof.run(task, limitStates(1))).rejects.toThrow(/it does not cover/);
  }
});

test("gives up if a restart sends messages", () => {
  const setup = resolveModelOptions("etcd-3.5", {});
  const steps = replaceRules(setup, (node, input, rules) => ({
    ...stepNodeUnfrozen(node, input, rules),
    sent: input.kind === "restart" ? [createMessage(asNodeId(3), "MsgHeartbeatResp", node)] : [],
  }));
  const { node } = createReducedCluster(setup).initial[0].localStates[0]!;
  expect(() => steps.list(steps.interner.internNode(node), "restart")).toThrow(
    /sends messages as it restarts/,
  );
});

test("gives up if the step function breaks an assumption", async () => {
  const setup = resolveModelOptions("etcd-3.5", { proposals: 1, electionTick: 10 });
  const cluster = createReducedCluster(setup);
  const exploreWith = (stepNode: typeof stepNodeUnfrozen) => {
    const model = new UntimedModel(setup, cluster, replaceRules(setup, stepNode));
    return exploreUntimedModel(model, [model.initial], () => undefined, limitStates(Infinity));
  };
  await expect(
    exploreWith((node, input, rules) =>
      input.kind === "propose" && node.id === 2 && node.role === "leader"
        ? stepWithoutOutput(node)
        : stepNodeUnfrozen(node, input, rules),
    ),
  ).rejects.toThrow(/depends on member IDs/);
  await expect(
    exploreWith((node, input, rules) => {
      const isEarly = input.kind === "tick" && node.role !== "leader" && node.electionElapsed === 4;
      return stepNodeUnfrozen(isEarly ? { ...node, timeout: 5 } : node, input, rules);
    }),
  ).rejects.toThrow(/acts on a tick before its election timeout/);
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
  "the timeout before a crash": ({ id, timeout }, { kind }) =>
    kind === "restart" && id === 3 && timeout === 7,
};

for (const [name, condition] of Object.entries(hiddenFaults)) {
  test(`proves nothing about a module that is unsafe only with ${name}`, async () => {
    const faults = name.endsWith("crash") ? { crashes: 1, restarts: 1 } : {};
    expect(await provesNoPanic(condition, faults)).toBe(false);
  });
}

for (const variant of ["etcd-3.4", "etcd-3.5"]) {
  test(`does not prove an invariant that a lost disk violates: ${variant}`, async () => {
    const setup = resolveModelOptions(variant, { scenario: lostTerm });
    expect((await checkCore(setup, ["LeaderCompleteness"])).verdicts).toEqual(["violated"]);
    expect(
      await listFindings(ask(setup, ["LeaderCompleteness"]), limitStates(Infinity)),
    ).toStrictEqual([]);
  });
}

test("a tick advance may cause a timeout during an exchange, if the restart has set the timer", () => {
  const options = { scenario: "leader-down", restarts: 1 };
  const setup = resolveModelOptions("etcd-3.6", options);
  function findAdvance(electionElapsed: number) {
    const steps = replaceRules(setup, (node, input, rules) => {
      const result = stepNodeUnfrozen(node, input, rules);
      if (input.kind !== "restart") return result;
      return { ...result, node: { ...result.node, electionElapsed } };
    });
    const model = new UntimedModel(setup, createReducedCluster(setup), steps);
    const members = model.listEdges(model.initial).flatMap(({ target }) => target.members);
    return members.find(({ advance }) => advance !== "none")!.advance;
  }
  expect([0, 2].map(findAdvance)).toStrictEqual(["pending", "late"]);
});

test("starts a new cluster in term 1 exactly if no member sends a message in term 0", () => {
  for (const variant of ["etcd-3.1.4", "etcd-3.1.4+prevote", "etcd-3.4", "etcd-3.7"]) {
    const setup = resolveModelOptions(variant, { scenario: "bootstrap" });
    const cluster = createReducedCluster(setup);
    const steps = new UntimedSteps(cluster.memberRules, () => undefined);
    const [voter, candidate] = cluster.initial[0].localStates.map(({ node }) =>
      steps.interner.internNode(node),
    );
    const [request] = steps.list(candidate!, "timeout")[0]!.sent;
    const [response] = steps.list(voter!, request!)[0]!.sent;
    expect(avoidTermZero(setup).scenario.term, variant).toBe(response!.message.term);
  }
});

type Model = readonly [string, ModelOptions];

const largerModels: readonly Model[] = [
  ["etcd-3.6", { members: 5 }],
  ["etcd-3.4+prevote", { members: 4, loss: 1 }],
  ["etcd-3.1.4+prevote", { members: 4 }],
  ["etcd-3.5", { crashes: 1, restarts: 1, electionTick: 3 }],
  ["etcd-3.6", { proposals: 1, electionTick: 3 }],
  ["etcd-3.5", { scenario: lostTerm, crashes: 1, restarts: 1 }],
];

const models = selectBySuite<readonly Model[]>({
  fast: [
    ["etcd-3.5", { scenario: lostTerm }],
    ["etcd-3.6", { members: 4 }],
  ],
  slow: largerModels,
  extended: [
    ...largerModels,
    ["etcd-3.6", { partitions: 1, heals: 1, electionTick: 3 }],
    ["etcd-3.6", { members: 4, crashes: 1, restarts: 1, electionTick: 3 }],
  ],
});

// Compares the untimed model with the one for a module that has the same rules. That one keeps its
// votes, and handles responses in every order, with the faults of all members in between.
for (const [variant, options] of models) {
  const { scenario, ...named } = options;
  const name = typeof scenario === "object" ? scenario.name : scenario;
  test(`the reductions keep every state without messages, violation and bound: ${variant} ${name ?? "rejoin"} ${JSON.stringify(named)}`, async () => {
    const setup = resolveModelOptions(variant, options);
    const cluster = createReducedCluster(setup);
    const step: UntimedProtocol["step"] = (node, input, rules) =>
      stepNodeUnfrozen(node, withTimeoutDraws(input, "open"), rules);
    async function explore(rules: UntimedProtocol) {
      const steps = new UntimedSteps(cluster.memberRules, () => undefined, rules);
      const model = new UntimedModel(setup, cluster, steps);
      const limits = limitStates(Infinity);
      const violated = new Set<string>();
      const visit = (state: UntimedState): void => {
        const localStates = toModelMembers(state).map(toObservableMemberState);
        for (const { name, checkState } of safetyProperties)
          if (checkState?.({ localStates, shared: unreadSharedState })) violated.add(name);
      };
      const graph = await exploreUntimedModel(model, [model.initial], visit, limits);
      const bounds = [edgeLabelFlags.campaign, edgeLabelFlags.stepDown].map((label) =>
        countMostEdges(graph, label),
      );
      const describe = (state: UntimedState): string =>
        describeAnonymously(toModelMembers(state), state.budget, setup.variant.rules);
      const kept = [[...graph.quiescent.values()], findFairRecurrence(graph).states];
      const described = kept.map((states) => new Set(states.map(describe)));
      return { size: graph.states, kept: { described, violated, bounds } };
    }
    const [reduced, full] = [await explore({ step }), await explore({ step, audit() {} })];
    expect(reduced.size).toBeLessThan(full.size);
    expect(full.kept.violated.size > 0).toBe(name === "lost-term");
    expect(reduced.kept).toStrictEqual(full.kept);
  });
}

const { simulatedModels, walks } = selectBySuite<{
  simulatedModels: readonly Model[];
  walks: number;
}>({
  fast: {
    simulatedModels: [
      ["etcd-3.5", { loss: 1 }],
      ["etcd-3.4", {}],
      ["etcd-3.6", { members: 2, electionTick: 3, crashes: 1, restarts: 1, proposals: 1 }],
      ["etcd-3.6", { members: 2, electionTick: 3, partitions: 1, heals: 1 }],
    ],
    walks: 5,
  },
  slow: {
    simulatedModels: [
      ["etcd-3.6", { crashes: 1, restarts: 1 }],
      ["etcd-3.1.4+prevote", { scenario: "leader-crash", electionTick: 6, skew: 2 }],
      ["etcd-3.6", { scenario: "rejoin-far-behind", loss: 1 }],
      ["etcd-3.4", { scenario: "partition" }],
      ["etcd-3.5", { scenario: "partition", electionTick: 4 }],
      ["etcd-3.4", { scenario: "leader-crash" }],
      ["etcd-3.6", { crashes: 1, restarts: 1, electionTick: 2 }],
      ...ifExtended<[string, ModelOptions]>(
        ["etcd-3.4+prevote", { members: 5, loss: 1 }],
        ["etcd-3.5", { partitions: 1, heals: 1 }],
      ),
    ],
    walks: 40,
  },
});

for (const [variant, options] of simulatedModels) {
  test(`has a counterpart of each state without messages in random executions: ${variant} ${JSON.stringify(options)}`, async (context) => {
    const reduced = resolveModelOptions(variant, options);
    const setup = { ...reduced, searchConfig: withoutStateSpaceReductions(reduced.searchConfig) };
    const cluster = createReducedCluster(setup);
    const steps = new UntimedSteps(cluster.memberRules, () => undefined);
    const renumber = createRenumberer(setup, steps);
    const omitsForwarding = mayOmitForwarding(setup, cluster);
    const model = new UntimedModel(setup, cluster, steps, renumber, omitsForwarding);
    const graph = await exploreUntimedModel(
      model,
      [model.initial],
      () => undefined,
      limitStates(Infinity),
    );
    function describe(state: UntimedState): string {
      const [canonical] = renumber(state);
      // A real execution can waste a write, or lose one that it has forwarded.
      const wastes = omitsForwarding && setup.scenario.budgets.proposals > 0;
      const budget = wastes ? { ...state.budget, proposals: 0, losses: 0 } : state.budget;
      return describeAnonymously(toModelMembers(canonical!), budget, setup.variant.rules);
    }
    const known = new Set([...graph.quiescent.values()].map(describe));
    const { seed, numRuns } = createSeededFastCheckOptions(context, walks);
    for (let run = 0; run < Number(process.env["QUORATE_RUNS"] ?? numRuns); run += 1) {
      for (const { after } of drawWalk(cluster, 80 * setup.scenario.members, 1000 * seed + run)) {
        const members = after.localStates.map(({ node, up, isolated }) => ({
          ...model.initial.members[0]!,
          node: steps.interner.internNode(node),
          up,
          isolated,
        }));
        const description = describe({
          members,
          messages: [],
          budget: after.shared.remainingBudget,
        });
        expect(after.shared.inFlight > 0 || known.has(description), description).toBe(true);
      }
    }
  });
}

slowTest("proves the safety of the module that hides no fault", async () => {
  expect(await provesNoPanic(() => false, {})).toBe(true);
});

slowTest("the exact search never contradicts the proof for two and four members", async () => {
  const models: ModelOptions[] = [
    { members: 2, loss: 1 },
    { members: 2, crashes: 1, restarts: 1 },
    { members: 2, partitions: 1, heals: 1 },
    ...ifExtended({ members: 4 }),
  ];
  for (const options of models) {
    const setup = resolveModelOptions("etcd-3.5", { electionTick: 3, ...options });
    expect(await compareWithExactSearch(setup, 150_000), JSON.stringify(options)).toBeGreaterThan(
      0,
    );
  }
});

extendedTest(
  "the exact search never contradicts the proof for modules, or without PreVote",
  async () => {
    const modules = ["keep-timer", "priority", "eager-commit"].map(exampleModule);
    for (const variant of ["etcd-3.1.4", ...modules]) {
      const setup = resolveModelOptions(variant, { electionTick: 3 });
      expect(await compareWithExactSearch(setup), variant).toBeGreaterThan(0);
    }
  },
);

extendedTest(
  "proves the safety of a new cluster whose timeout is too short for a lease to be certain",
  async () => {
    for (const variant of ["etcd-3.4", "etcd-3.6"]) {
      const setup = resolveModelOptions(variant, { scenario: "bootstrap" });
      expect(await listFindings(ask(setup, ["safety"]), limitStates(30_000))).toHaveLength(10);
      await compareWithExactSearch(setup);
    }
  },
);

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

slowTest("proves that PreVote fixes five members, and labels the upper bound", async () => {
  const setup = resolveModelOptions("etcd-3.4+prevote", { members: 5, electionTick: 10 });
  const { findings } = await checkCore(setup, ["LogMatching", "ElectionRounds"], {
    methods: [untimedProof],
  });
  expect(findings).toMatchObject([
    { verdict: "holds" },
    { verdict: "holds", worstCase: { bound: "atMost", value: 1 } },
  ]);
});

slowTest("proves nothing about a module with its own timeouts", async () => {
  for (const name of ["backoff", "loser-waits", "witness"])
    expect(await listProved(exampleModule(name), { electionTick: 3 }), name).toStrictEqual([]);
});

extendedTest(
  "the exact search never contradicts the proof on generated variants and scenarios",
  (context) =>
    runComparisonOnGeneratedInputs(context, arbitrarySetup, 8, (setup) =>
      compareWithExactSearch(setup, 30_000),
    ),
);

test.for([false, true])(
  "the rules for steps also cover a restart (it resumes a campaign: %s)",
  async (resumes) => {
    const variant = loadModule("etcd-3.6", (node, input, rules, base) => {
      const result = base(node, input, rules);
      return resumes && input.kind === "restart" ? update(result, { role: "candidate" }) : result;
    });
    const cluster = [
      { name: "a", term: 1, vote: "a", condition: "down", ...withLog(1) },
      { name: "b", term: 1, vote: "a", ...withLog(1) },
    ] as const;
    const setup = resolveModelOptions(variant, {
      scenario: { ...lostTerm, cluster },
      restarts: 1,
      targets: ["a"],
    });
    const findings = await listFindings(
      ask(setup, ["TermMonotonic", "LeaderAppendOnly"]),
      limitStates(10_000),
    );
    expect(findings.map(({ property }) => property.name)).toStrictEqual(
      resumes ? ["TermMonotonic"] : ["TermMonotonic", "LeaderAppendOnly"],
    );
  },
);

test.for([false, true])("a write is proved to commit unless it is dropped (%s)", async (drops) => {
  const variant = loadModule("etcd-3.6", (node, input, rules, base) =>
    drops && input.kind === "propose" ? ignore(node) : base(node, input, rules),
  );
  const cluster = [
    { name: "a", term: 1, role: "leader", ...withLog(1) },
    { name: "b", term: 1, lead: "a", ...withLog(1) },
  ] as const;
  const setup = resolveModelOptions(variant, { scenario: { ...lostTerm, cluster } });
  const findings = await listFindings(ask(setup, ["EventuallyCommitted"]), limitStates(10_000));
  expect(findings).toHaveLength(drops ? 0 : 1);
});
