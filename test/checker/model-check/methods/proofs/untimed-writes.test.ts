/** Compares the untimed model in which only leaders get writes with the one in which every member does. */

import { attemptAsync, range } from "es-toolkit";
import * as fc from "fast-check";
import { expect, vi } from "vitest";

import { LimitReachedError } from "#checker/core/explore/limits.ts";
import { ProofFailure } from "#checker/core/findings/method.ts";
import { countMostEdges } from "#checker/core/graph/worst-case.ts";
import { findFairRecurrence } from "#checker/model-check/methods/proofs/untimed/fairness.ts";
import {
  exploreUntimedModel,
  type UntimedGraph,
} from "#checker/model-check/methods/proofs/untimed/graph.ts";
import { UntimedModel } from "#checker/model-check/methods/proofs/untimed/model.ts";
import { createRenumberer } from "#checker/model-check/methods/proofs/untimed/renumber.ts";
import {
  toModelMembers,
  type UntimedState,
} from "#checker/model-check/methods/proofs/untimed/state.ts";
import { UntimedSteps } from "#checker/model-check/methods/proofs/untimed/steps.ts";
import * as writes from "#checker/model-check/methods/proofs/untimed/writes.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import type { MemberSpecOverrides } from "#test/support/builders.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { specify } from "#test/support/specify.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import {
  ask,
  buildSmallSetup,
  describeAnonymously,
  limitStates,
  listFindings,
} from "./untimed.support.ts";

interface Case {
  readonly release: string;
  /** The members beside the first, which leads term 5 with the log "45". */
  readonly others: readonly MemberSpecOverrides[];
  readonly rules?: Partial<VersionRules>;
  readonly budgets?: Partial<typeof zeroFaultBudgets>;
  readonly targets?: readonly number[];
  readonly loss?: number;
  /** With 2, a follower may time out, or have lost its lease, at any moment. */
  readonly electionTick?: number;
}

function buildSetup({ release, others, rules, budgets, ...fields }: Case): ModelSetup {
  const { targets = [], loss = 0, electionTick = 5 } = fields;
  return buildSmallSetup(
    [{ role: "leader" as const }, ...others].map((member) => ({ log: "45", ...member })),
    {
      budgets: { ...zeroFaultBudgets, proposals: 1, ...budgets },
      targets,
      electionTick,
      network: { loss },
    },
    { ...resolveModelOptions(release, {}).variant.rules, preVote: true, ...rules },
  );
}

/** Lists, for each state, the states without messages that it reaches before the next tick. */
function listQuietSuccessors({ states, starts, targets, edgeLabels, quiescent }: UntimedGraph) {
  const known: Set<number>[] = [];
  function visit(state: number): Set<number> {
    if (known[state] !== undefined) return known[state];
    const reached = new Set(quiescent.has(state) ? [state] : []);
    for (const edge of range(starts[state]!, starts[state + 1]!)) {
      if ((edgeLabels[edge]! & edgeLabelFlags.time) !== 0) continue;
      for (const successor of visit(targets[edge]!)) reached.add(successor);
    }
    return (known[state] = reached);
  }
  return range(states).map(visit);
}

/**
 * Explores a model, and describes what can happen between one tick and the next. The set of all states
 * would say less, because a state that one exchange fails to reach is often reached by another.
 */
async function summarize(setup: ModelSetup, omitsForwarding: boolean) {
  const cluster = createReducedCluster(setup);
  const steps = new UntimedSteps(cluster.memberRules, () => undefined);
  const renumber = createRenumberer(setup, steps);
  const model = new UntimedModel(setup, cluster, steps, renumber, omitsForwarding);
  const initial = renumber(model.initial);
  const graph = await exploreUntimedModel(model, initial, () => undefined, limitStates(8000));
  const recurrence = findFairRecurrence(graph);

  // Only the unreduced model can waste a write, or lose one that it has forwarded.
  function describe(state: UntimedState): string {
    const budget = { ...state.budget, proposals: 0, losses: 0 };
    const timers = state.members
      .map(({ ticksSinceReset, advance }) => `${ticksSinceReset} ${advance}`)
      .sort();
    return `${describeAnonymously(toModelMembers(state), budget, setup.variant.rules)} ${timers.join()}`;
  }
  const descriptions = new Map([...graph.quiescent].map(([id, state]) => [id, describe(state)]));
  const quietSuccessors = listQuietSuccessors(graph);

  const facts = new Set(recurrence.states.map((state) => `recurs: ${describe(state)}`));
  for (const [source, before] of descriptions) {
    for (const edge of range(graph.starts[source]!, graph.starts[source + 1]!)) {
      const isTick = (graph.edgeLabels[edge]! & edgeLabelFlags.time) !== 0;
      for (const target of quietSuccessors[graph.targets[edge]!]!) {
        // A write that is dropped changes nothing.
        if (!isTick && descriptions.get(target) === before) continue;
        const { proposals, losses } = graph.quiescent.get(target)!.budget;
        const exchange = `${before} ${isTick ? "ticks" : "goes"} to ${descriptions.get(target)}`;
        for (const left of range(proposals + 1)) facts.add(`${exchange}, with ${left} writes left`);
        for (const left of range(losses + 1)) facts.add(`${exchange}, with ${left} losses left`);
      }
    }
  }
  facts.add(`recurring labels: ${recurrence.edgeLabels}`);
  for (const label of [edgeLabelFlags.campaign, edgeLabelFlags.stepDown])
    facts.add(`most edges with the label ${label}: ${countMostEdges(graph, label)}`);
  return { facts, states: graph.states };
}

/** Returns a fact that the reduced model lacks, if there is one, and the number of states that it saves. */
async function compare(setup: ModelSetup, known?: Awaited<ReturnType<typeof summarize>>) {
  const full = known ?? (await summarize(setup, false));
  const reduced = await summarize(setup, true);
  const lost = [...full.facts].find((fact) => !reduced.facts.has(fact));
  return { lost, saved: full.states - reduced.states };
}

const isReduced = (setup: ModelSetup) =>
  writes.mayOmitForwarding(setup, createReducedCluster(setup));

const lagging = { log: "4", lead: 0 };
const leaderless = { lead: 0 };

/** In each of these, an exchange is lost if the condition that it names is dropped from the argument. */
const cases: Record<string, Omit<Case, "release">> = {
  "the leader may get a write during another member's campaign": {
    others: [{}, { ...lagging, term: 4, vote: 0 }],
    rules: { checkQuorum: false, preVote: false },
  },
  "a voter grants the pre-vote": { others: [{}, leaderless], rules: { checkQuorum: false } },
  "the leader may crash": { others: [{}, leaderless], budgets: { crashes: 1 }, targets: [1] },
  "a write may precede a response": { others: [{}, { ...lagging, term: 4, vote: 0 }], loss: 1 },
};

slowTest.for(Object.entries(cases))("no exchange is lost if %s", async ([, fields]) => {
  const setup = buildSetup({ release: "etcd-3.6", ...fields });
  expect(isReduced(setup)).toBe(true);
  const { lost, saved } = await compare(setup);
  expect(lost).toBeUndefined();
  expect(saved).toBeGreaterThan(0);
});

const arbitraryMember = fc.constantFrom<MemberSpecOverrides>(
  {},
  leaderless,
  lagging,
  { log: "4" },
  { ...lagging, term: 4, vote: 0 },
  { ...lagging, term: 6, vote: 0 },
  { ...lagging, term: 4, condition: "down" },
  { ...leaderless, condition: "down" },
  { ...leaderless, condition: "restarted" },
  { ...lagging, condition: "isolated" },
);
const rarely = fc.constantFrom(0, 0, 0, 1);

const arbitraryCase: fc.Arbitrary<Case> = fc.record({
  release: fc.constantFrom(
    "etcd-3.1.4",
    "etcd-3.3",
    "etcd-3.4",
    "etcd-3.5",
    "etcd-3.6",
    "etcd-3.7",
  ),
  others: fc.oneof(
    { arbitrary: fc.tuple(fc.constantFrom({}, leaderless), arbitraryMember), weight: 3 },
    { arbitrary: fc.tuple(fc.constant({}), fc.constant({}), arbitraryMember), weight: 1 },
  ),
  rules: fc.record({
    checkQuorum: fc.boolean(),
    preVote: fc.constantFrom(true, true, true, false),
  }),
  budgets: fc.record({
    proposals: fc.constantFrom(1, 1, 1, 2),
    crashes: rarely,
    restarts: fc.nat(1),
    partitions: rarely,
    heals: rarely,
  }),
  targets: fc.constantFrom([1], [2], [3], [3], [1, 3]),
  loss: rarely,
  electionTick: fc.constantFrom(5, 5, 5, 2),
});

extendedTest("no exchange is lost in generated scenarios", async (context) => {
  const options = createSeededFastCheckOptions(context, Number(process.env["QUORATE_RUNS"] ?? 25));
  let smaller = 0;
  for (const fields of await fc.sample(fc.noBias(arbitraryCase), options)) {
    const setup = buildSetup(fields);
    if (!isReduced(setup)) continue;
    // Only the unreduced model may give up. If the reduced one does, a proof has been lost.
    const [error, full] = await attemptAsync(() => summarize(setup, false));
    if (error instanceof LimitReachedError || error instanceof ProofFailure) continue;
    expect(error).toBeNull();
    const { lost, saved } = await compare(setup, full!);
    expect(lost, JSON.stringify(fields)).toBeUndefined();
    if (saved > 0) smaller += 1;
  }
  void context.annotate(`${smaller} of ${options.numRuns} scenarios compared and reduced`);
  expect(smaller).toBeGreaterThan(options.numRuns / 3);
});

slowTest("the comparison notices a write that waits for every exchange", async () => {
  const { mayPropose } = writes;
  vi.spyOn(writes, "mayPropose").mockImplementation(
    (cluster, state, i) =>
      mayPropose(cluster, state, i) && !(cluster.omitsForwarding && state.messages.length > 0),
  );
  const setup = buildSetup({ release: "etcd-3.6", others: [{}, { ...lagging, term: 6 }] });
  expect((await compare(setup)).lost).toBeDefined();
});

specify(
  "followers get writes too",
  (others: MemberSpecOverrides[]) => !isReduced(buildSetup({ release: "etcd-3.6", others })),
  {
    no: { "the cluster is healthy": [{}, {}] },
    yes: {
      "a follower has an entry that its leader lacks": [{}, { log: "455" }],
      "a member follows one of an earlier term": [{}, { term: 6, lead: 2, vote: 0 }],
    },
  },
);

extendedTest.for([
  ["etcd-3.6", { scenario: "leader-crash" }],
  ["etcd-3.5", { scenario: "partition", electionTick: 10 }],
] as const)(
  "five members of %s are proved safe in 6,000 states: %j",
  async ([release, options]) => {
    const task = ask(resolveModelOptions(release, { members: 5, ...options }), ["safety"]);
    expect(await listFindings(task, limitStates(6000))).toHaveLength(10);
  },
);
