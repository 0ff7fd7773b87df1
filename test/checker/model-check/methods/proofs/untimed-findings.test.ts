/** Specifies how the proof without tick counters gets from a graph to its findings. */

import { expect, test, vi } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import {
  electionSafetyInvariant,
  termMonotonicInvariant,
  type ClusterInvariant,
} from "#checker/core/properties/invariants.ts";
import { proveWriteCommits } from "#checker/model-check/methods/proofs/untimed/client-write.ts";
import * as fairness from "#checker/model-check/methods/proofs/untimed/fairness.ts";
import { exploreUntimedModel } from "#checker/model-check/methods/proofs/untimed/graph.ts";
import type { UntimedModel } from "#checker/model-check/methods/proofs/untimed/model.ts";
import * as untimed from "#checker/model-check/methods/proofs/untimed/prove.ts";
import type {
  UntimedMember,
  UntimedState,
} from "#checker/model-check/methods/proofs/untimed/state.ts";
import { untimedProof } from "#checker/model-check/methods/proofs/untimed/untimed-proof.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import * as modules from "#model/cluster/variants/variant-modules.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import type { MemberSpecOverrides } from "#test/support/builders.ts";
import { findCase } from "#test/support/corpus.ts";
import { buildState } from "#test/support/executions.ts";
import { specify } from "#test/support/specify.ts";
import { slowTest } from "#test/support/suite.ts";
import { describeAttempt, ignoreInput, type Edit } from "./edits.support.ts";
import { ask, buildSmallSetup, createUntimedModel, limitStates } from "./untimed.support.ts";

const { time, election, campaign, stepDown } = edgeLabelFlags;
const leader = { role: "leader" } as const;
const pair = buildSmallSetup([leader, {}]);

/** A state of equal members is named by their silences, so "01" and "10" are symmetric. */
type Edge = [from: string, to: string, resets: number, edgeLabels?: number];

/** Explores a graph from the source of its first edge. */
async function findRecurrence(edges: readonly Edge[], ...fields: Partial<UntimedMember>[]) {
  const equals = [...edges[0]![0]].map(() => ({ lead: 0, vote: 0 }));
  const { initial } = createUntimedModel(buildSmallSetup(equals)).model;
  const toName = ({ members }: UntimedState) =>
    members.map(({ ticksSinceReset }) => ticksSinceReset).join("");
  const toState = (name: string): UntimedState => ({
    ...initial,
    members: initial.members.map((each, i) => ({
      ...each,
      ...fields[i],
      ticksSinceReset: Number(name[i]),
    })),
  });
  const listEdges = (state: UntimedState) =>
    edges
      .filter(([from]) => from === toName(state))
      .map(([, to, resets, edgeLabels = time]) => ({ target: toState(to), resets, edgeLabels }));
  const model = { initial, listEdges } as UntimedModel;
  const graph = await exploreUntimedModel(
    model,
    [toState(edges[0]![0])],
    () => undefined,
    limitStates(10),
  );
  const { states, edgeLabels } = fairness.findFairRecurrence(graph);
  return { states: states.map(toName), edgeLabels };
}

specify(
  "a cycle is fair",
  async (graph: Parameters<typeof findRecurrence>) =>
    (await findRecurrence(...graph)).states.length > 0,
  {
    yes: {
      "each member resets its timer on some edge": [
        [
          ["01", "02", 0b01],
          ["02", "01", 0b10],
        ],
      ],
      "the members take turns by symmetry": [[["01", "10", 0b01]]],
      "the other member is down": [[["01", "01", 0b01]], {}, { up: false }],
      "all are down, and nothing happens": [[["01", "02", 0]], { up: false }, { up: false }],
      "an isolated member awaits its tick advance": [
        [["01", "01", 0b11]],
        { advance: "late", isolated: true },
      ],
    },
    no: {
      "one member never resets its timer": [[["01", "01", 0b01]]],
      "it does so only to leave the cycle": [
        [
          ["01", "01", 0b01],
          ["01", "02", 0b10],
        ],
      ],
      "a connected member awaits its tick advance": [[["01", "01", 0b11]], { advance: "pending" }],
    },
  },
);

test("fairness follows each of three members around a cycle of three states", async () => {
  // The last edge swaps two members, so they can share a reset, but not with the first one.
  const isFair = async (first: number, second: number) =>
    (
      await findRecurrence([
        ["012", "312", first],
        ["312", "412", second],
        ["412", "021", 0],
      ])
    ).states.length === 3;
  expect([
    await isFair(0b001, 0b100),
    await isFair(0b010, 0b001),
    await isFair(0b010, 0b100),
  ]).toEqual([true, true, false]);
});

test("only the labels on fair cycles recur, and time must pass on every cycle", async () => {
  const edges: Edge[] = [
    ["01", "01", 0b01, time | campaign],
    ["01", "02", 0, stepDown],
    ["02", "02", 0b11, time | election],
  ];
  expect(await findRecurrence(edges)).toEqual({ states: ["02"], edgeLabels: time | election });
  await expect(findRecurrence([["01", "01", 0b11, 0]])).rejects.toThrow("endless exchange");
});

const prove = (setup: typeof pair, goals: Partial<untimed.UntimedGoals> = {}) =>
  untimed.proveWithoutTickCounters(
    setup,
    { invariants: [], hasWrite: false, ...goals },
    limitStates(1000),
  );

test.for([0, election])("a goal or a write counts only if elections end (%i)", async (label) => {
  const { findFairRecurrence } = fairness;
  // The cycle has a leader in every state without messages, so only its label shows the election.
  vi.spyOn(fairness, "findFairRecurrence").mockImplementation((graph) => ({
    ...findFairRecurrence(graph),
    edgeLabels: time | label,
  }));
  const { recurrentStates, commitsWrite } = await prove(pair, { hasWrite: true });
  expect([recurrentStates !== null, commitsWrite]).toEqual([label === 0, label === 0]);
});

test("a count is bounded unless it grows on a cycle", async () => {
  const count = async (members: MemberSpecOverrides[], preVote: boolean) => {
    const { bounds } = await prove(buildSmallSetup(members, {}, { preVote }));
    return [bounds.get(campaign), bounds.get(stepDown)];
  };
  expect(await count([leader, { term: 6, lead: 0, vote: 0 }], true)).toEqual([1, 1]);
  expect(await count([{ condition: "down" }, {}], false)).toEqual([Infinity, 0]);
});

/** Member 2 is alone, and may crash and restart. */
async function judgeInvariant(fields: Partial<ClusterInvariant>): Promise<string> {
  const scenario = { targets: [2], budgets: { crashes: 1, restarts: 1 } };
  const invariant = { ...termMonotonicInvariant, relevant: () => true, ...fields };
  const proof = await prove(buildSmallSetup([{ condition: "down" }, {}], scenario), {
    invariants: [termMonotonicInvariant, invariant],
  });
  return `${proof.invariants.includes(invariant) ? "proved" : "not proved"}, ${proof.isUnviolated ? "unviolated" : "violated"}`;
}

specify("an invariant is", judgeInvariant, {
  "proved, unviolated": { "nothing violates it": {} },
  "not proved, unviolated": {
    "no state exercises it": { relevant: () => false },
    "no argument covers its history": { history: electionSafetyInvariant.history! },
  },
  "not proved, violated": {
    "a later state violates it": {
      checkState: ({ localStates }) => (localStates.some(({ up }) => up) ? null : "bad"),
    },
    "a timeout violates it": {
      checkTransition: ({ up }, { role }) => (up && role === "preCandidate" ? "bad" : null),
    },
    "a restart violates it": { checkTransition: ({ up }) => (up ? null : "bad") },
  },
});

test("terms must not grow forever if one is 0, and so cannot be renumbered", async () => {
  const fresh = { term: 0, vote: 0, lead: 0, commit: 0, log: "" };
  const setup = buildSmallSetup(
    [
      { ...fresh, condition: "down" },
      { ...fresh, term: 1 },
    ],
    {},
    { preVote: false },
  );
  expect(await describeAttempt(() => prove(setup))).toBe("terms grow forever");
});

slowTest("logs must not grow forever if they are not renumbered", async () => {
  const scenario = findCase("healthy-pair.json");
  const setup = resolveModelOptions(findCase("noop-each-tick"), { scenario });
  expect(await describeAttempt(() => prove(setup))).toBe("logs grow forever");
});

test("an invariant is checked in states that differ only in a node", async () => {
  const checkState: ClusterInvariant["checkState"] = ({ localStates }) =>
    localStates.some(({ commit }) => commit > 1) ? "bad" : null;
  const invariants = [{ ...termMonotonicInvariant, checkState }, electionSafetyInvariant];
  expect((await prove(buildSmallSetup([{}, {}]), { invariants })).invariants).toEqual([
    electionSafetyInvariant,
  ]);
});

test("a declared quorum keeps members apart that no step tells apart", async () => {
  const setup = buildSmallSetup([
    { lead: 0, vote: 0 },
    { lead: 0, vote: 0 },
  ]);
  const countLeaders = async () =>
    new Set((await prove(setup)).recurrentStates!.map(([first]) => first!.node.lead)).size;
  expect(await countLeaders()).toBe(1);
  vi.spyOn(modules, "findDeclaredQuorum").mockReturnValue(({ ids }) => ids.length === 2);
  expect(await countLeaders()).toBe(2);
});

test("one run decides an invariant and a write together", async () => {
  const task = ask(pair, ["ElectionSafety", "EventuallyCommitted"]);
  const { findings } = await untimedProof.run(
    { ...task, properties: task.properties.filter(untimedProof.accepts) },
    limitStates(1000),
  );
  expect(findings.map(({ property }) => property)).toEqual(task.properties);
});

interface Write {
  /** The recurrent states. */
  readonly clusters?: MemberSpecOverrides[][];
  readonly edit?: Edit;
  readonly quorum?: QuorumRule;
  readonly maxStates?: number;
}

async function commitsWrite({ clusters = [[leader, {}]], edit, quorum, maxStates = 500 }: Write) {
  const setups = clusters.map((members) => buildSmallSetup(members));
  const { model, steps } = createUntimedModel(setups[0]!, edit);
  const states = setups.map((setup) => createUntimedModel(setup, edit, steps).model.initial);
  return (await proveWriteCommits(model, states, limitStates(maxStates), quorum)) !== null;
}

const [isolated, longer] = [{ condition: "isolated" } as const, { log: "55", commit: 2 }];

specify("a write commits in a settled cluster", commitsWrite, {
  yes: {
    "all follow the leader": {},
    "a third member is cut off": { clusters: [[leader, {}, isolated]] },
    "another state has no leader": {
      clusters: [
        [leader, {}],
        [{}, {}],
      ],
    },
  },
  no: {
    "no state has a leader": { clusters: [[{}, {}]] },
    "an entry may be uncommitted": {
      clusters: [
        [leader, {}],
        [leader, { commit: 0 }],
      ],
    },
    "a member that never campaigns may not know the leader": {
      edit: [
        "follower tick",
        ({ before, fires }) => fires && { ...before, electionElapsed: 0, sent: [] },
      ],
      clusters: [
        [leader, {}],
        [leader, { lead: 0 }],
      ],
    },
    "a third member, with another first entry, ignores it": {
      clusters: [[{ ...leader, ...longer }, longer, { ...longer, log: "45" }]],
      edit: ["MsgApp", (step) => step.before.log.runs[0]!.term === 4 && ignoreInput(step)],
    },
    "a follower drops it": { edit: ["follower propose", ignoreInput] },
    "it is dropped after a longer log": {
      clusters: [
        [leader, {}],
        [{ ...leader, ...longer }, longer],
      ],
      edit: ["propose", (step) => step.before.commit === 2 && ignoreInput(step)],
    },
    "a leader that needs nobody may be cut off, and drop it": {
      clusters: [
        [{ ...leader, ...isolated }, isolated],
        [{ ...leader, ...longer }, longer],
      ],
      quorum: ({ ids }) => ids.includes(1),
      edit: ["propose", (step) => step.before.commit === 1 && ignoreInput(step)],
    },
    "it starts a campaign": { edit: ["follower propose", { role: "preCandidate" }] },
    "the search is too large": { maxStates: 2 },
  },
});

const [led, leaderless] = [leader, {}].map((first) => buildState([first, {}]).localStates);

/** By default, the proof has found a lasting leader after two campaigns and no step-down. */
async function describeFinding([name, facts]: [string, Partial<untimed.UntimedProof>?]) {
  const bounds = new Map([
    [campaign, 2],
    [stepDown, 0],
  ]);
  const proof = {
    states: 1,
    invariants: [],
    isUnviolated: true,
    commitsWrite: false,
    bounds,
    recurrentStates: [led!],
    ...facts,
  };
  vi.spyOn(untimed, "proveWithoutTickCounters").mockResolvedValue(proof);
  const task = ask(pair, [name]);
  const [finding] = (
    await untimedProof.run(
      { ...task, properties: task.properties.filter(untimedProof.accepts) },
      new Limits(),
    )
  ).findings;
  return finding
    ? [finding.verdict, finding.worstCase?.bound, finding.worstCase?.value].join(" ").trim()
    : "none";
}

specify("the finding is", describeFinding, {
  holds: {
    "a count reaches its limit": ["ElectionRounds:2"],
    "only the other count exceeds it": ["StepDowns:0"],
    "every recurrent state has the goal": ["EventuallyStableLeader"],
  },
  "holds atMost 2": { "a bound may be too high": ["ElectionRounds"] },
  "holds exact 0": { "a bound is 0": ["StepDowns"] },
  none: {
    "an invariant is not proved": ["NoPanic"],
    "a count exceeds its limit": ["ElectionRounds:1"],
    "a count has no bound": ["ElectionRounds", { bounds: new Map([[campaign, Infinity]]) }],
    "a recurrent state lacks the goal": [
      "EventuallyStableLeader",
      { recurrentStates: [led!, leaderless!] },
    ],
    "the property is about time": ["TimeToStableLeader"],
  },
});
