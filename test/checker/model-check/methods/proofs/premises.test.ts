/** Specifies what each proof assumes of a model and of its steps. No proof runs beyond its first state. */

import { expect, test, vi } from "vitest";

import { LimitReachedError, Limits } from "#checker/core/explore/limits.ts";
import { ProofFailure, type Method } from "#checker/core/findings/method.ts";
import { absentMemberProof } from "#checker/model-check/methods/proofs/absent-member/absent-member-proof.ts";
import {
  obeysTermOrder,
  obeysVotingRules,
} from "#checker/model-check/methods/proofs/any-network/assumptions.ts";
import { anyStateProof } from "#checker/model-check/methods/proofs/any-state/any-state-proof.ts";
import * as untimed from "#checker/model-check/methods/proofs/untimed/prove.ts";
import {
  assertTimerInRange,
  type UntimedStepFunction,
} from "#checker/model-check/methods/proofs/untimed/step-assumptions.ts";
import { UntimedSteps } from "#checker/model-check/methods/proofs/untimed/steps.ts";
import { untimedProof } from "#checker/model-check/methods/proofs/untimed/untimed-proof.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { stepWithoutOutput, withTimeoutDraws } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import {
  buildFixtureSetup,
  buildMemberSpecs,
  buildMessage,
  buildNode,
  buildRules,
  type FixtureOverrides,
  type MemberSpecOverrides,
  type ScenarioFixtureOverrides,
} from "#test/support/builders.ts";
import { buildState } from "#test/support/executions.ts";
import { specify } from "#test/support/specify.ts";

/** By default, member 1 leads three with PreVote on a synchronous network, and only member 2 may fail. */
interface Model extends ScenarioFixtureOverrides {
  readonly network?: SearchConfigOverrides;
  readonly initial?: readonly MemberSpecOverrides[];
  readonly preVote?: boolean;
}

const leader = { role: "leader" } as const;

async function isAccepted(attempt: () => unknown): Promise<boolean> {
  try {
    await attempt();
    return true;
  } catch (error) {
    if (error instanceof ProofFailure) return false;
    if (error instanceof LimitReachedError) return true;
    throw error;
  }
}

function applies(proof: Method, model: Model): Promise<boolean> {
  const { network, initial = [leader, {}, {}], preVote = true, ...fields } = model;
  const cluster = buildMemberSpecs(initial.map((member) => ({ lead: 1, vote: 1, ...member })));
  const scenario = { cluster, members: cluster.length, targets: [2], ...fields };
  const setup = buildFixtureSetup({ delay: "sync", ...network }, scenario, { preVote });
  const task = { setup, properties: [], scope: { kind: "scenario" }, scopeName: "" } as const;
  return isAccepted(() => proof.run(task, new Limits({ maxStates: 0 })));
}

const link = { from: 1, to: 2, oneWay: false };

test.for<[string, Model, string]>([
  ["a crash", { budgets: { crashes: 1, restarts: 1 } }, "any-state absent-member untimed"],
  ["a partition", { budgets: { partitions: 1, heals: 1 } }, "any-state absent-member untimed"],
  ["a write", { budgets: { proposals: 1 } }, "any-state absent-member untimed"],
  ["a lost message", { network: { loss: 1 } }, "any-state absent-member untimed"],
  ["a duplicate", { network: { dup: 1 } }, "any-state absent-member"],
  ["a delay", { network: { delay: 0 } }, "any-state absent-member"],
  ["a pause", { pauseTicks: 2 }, "any-state absent-member"],
  ["a transfer", { budgets: { transfers: 1 } }, "any-state"],
  ["a read", { budgets: { reads: 1 } }, "any-state"],
  ["a compaction", { budgets: { compactions: 1 } }, "any-state"],
  ["reordering", { network: { order: "any" } }, "absent-member"],
  ["unfair timeouts", { network: { delay: 0, fairTimeouts: false } }, "absent-member"],
  ["endless faults", { unlimitedFaults: true }, "absent-member"],
  ["mixed rules", { memberOverrides: { 3: { preVote: false } } }, "absent-member untimed"],
  [
    "a leader's given records",
    { initial: [{ ...leader, progress: [] }, {}, {}] },
    "absent-member untimed",
  ],
  ["inconsistentStart", { initial: [leader, {}, { lead: 2 }] }, "absent-member untimed"],
  ["unbounded delay", { network: { delay: "async" } }, ""],
  ["unbounded skew", { network: { skew: "async" } }, ""],
  ["free timers", { network: { timers: "free" } }, ""],
  ["a broken link", { broken: [link] }, ""],
  ["a flapping link", { flappingLinks: [link] }, ""],
  ["a learner", { voters: [1, 2] }, ""],
  ["a membership change", { steps: [{ kind: "remove", member: 2 }] }, ""],
  ["late application", { appliesLate: true }, ""],
  ["a power loss", { budgets: { powerLosses: 1 } }, ""],
  ["a small window", { maxInflight: 1 }, ""],
])("only the proofs whose arguments cover %s apply", async ([, model, expected]) => {
  const applicable = [];
  for (const proof of [anyStateProof, absentMemberProof, untimedProof])
    if (await applies(proof, model)) applicable.push(proof.name);
  expect(applicable.join(" ")).toBe(expected);
});

const [down, isolated] = [{ condition: "down" }, { condition: "isolated" }] as const;
const twoFaults = { targets: [2, 3], budgets: { crashes: 1, partitions: 1 } };

specify("the proof from any state applies", (model: Model) => applies(anyStateProof, model), {
  yes: {
    "the timeout exceeds twice the delay and skew": { electionTick: 5, network: { delay: 1 } },
    "two of five may fail": { ...twoFaults, initial: [leader, {}, {}, {}, {}] },
    "two faults have one target": { ...twoFaults, targets: [2] },
    "one of two faults is a pause": { ...twoFaults, pauseTicks: 2 },
    "the only target is already down": { budgets: { crashes: 1 }, initial: [leader, down, {}] },
  },
  no: {
    "there is no PreVote": { preVote: false },
    "the timeout equals twice the delay and skew": { electionTick: 4, network: { delay: 1 } },
    "the skew alone is that large": { electionTick: 4, network: { skew: 2 } },
    "two of four may fail": { ...twoFaults, initial: [leader, {}, {}, {}] },
    "a majority needs a restart": { targets: [2, 3], budgets: { crashes: 2, restarts: 2 } },
    "one is down, and another may crash": { budgets: { crashes: 1 }, initial: [leader, {}, down] },
    "one is isolated, and another may crash": {
      budgets: { crashes: 1 },
      initial: [leader, {}, isolated],
    },
  },
});

specify(
  "the proof about an absent member applies",
  (model: Model) => applies(absentMemberProof, model),
  {
    yes: { "that member is down": { initial: [leader, down, {}] } },
    no: {
      "two members may fail": { targets: [2, 3] },
      "the leader may fail": { targets: [1] },
      "the target does not exist": { targets: [4] },
      "there are two members": { initial: [leader, {}] },
      "there is no leader": { initial: [{}, {}, {}] },
      "that member is in another term": { initial: [leader, { term: 6 }, {}] },
      "another member is down": { initial: [leader, {}, down] },
      "another member is isolated": { initial: [leader, {}, isolated] },
    },
  },
);

specify("the untimed proof applies", (model: Model) => applies(untimedProof, model), {
  yes: { "there are two members": { initial: [leader, {}] } },
  no: { "there is one": { initial: [leader], targets: [1] } },
});

type Facts = Partial<untimed.UntimedProof>;

const committing = (commit: number) =>
  buildState([{ ...leader, commit: 6 }, { commit }]).localStates;
const lagging = { recurrentStates: [committing(6), committing(5)] };
const shown: untimed.UntimedProof = {
  states: 1,
  invariants: [],
  isUnviolated: true,
  bounds: new Map(),
  recurrentStates: [committing(6)],
  commitsWrite: true,
};

/** The start is inconsistent, so the proof must be repeated with an early write. */
async function provesWrite(facts: { settled?: Facts; early?: Facts | Error }): Promise<boolean> {
  vi.spyOn(untimed, "proveWithoutTickCounters").mockImplementation(({ scenario }) => {
    const found = scenario.budgets.proposals > 0 ? facts.early : facts.settled;
    return found instanceof Error ? Promise.reject(found) : Promise.resolve({ ...shown, ...found });
  });
  const cluster = buildMemberSpecs([{ ...leader, lead: 1, vote: 1 }, { lead: 1 }, { lead: 2 }]);
  const setup = buildFixtureSetup({ delay: "sync" }, { cluster });
  const properties = [findProperty("EventuallyCommitted")!];
  const task = { setup, properties, scope: { kind: "scenario" } } as const;
  return (await untimedProof.run(task, new Limits())).findings.length > 0;
}

specify("the untimed proof shows that a write commits", provesWrite, {
  yes: { "it does so both early and in a settled cluster": {} },
  no: {
    "a settled cluster may drop it": { settled: { commitsWrite: false } },
    "a member may lag forever": { settled: lagging },
    "elections may never end": { settled: { recurrentStates: null } },
    "an early write may stay uncommitted": { early: lagging },
    "it may cause endless elections": { early: { recurrentStates: null } },
    "it may violate an invariant": { early: { isUnviolated: false } },
    "the proof does not cover it": { early: new ProofFailure("") },
    "that proof is too large": { early: new LimitReachedError("states") },
  },
});

type NodeFields = FixtureOverrides<NodeState>;
const rules = buildRules();

specify(
  "the untimed proof covers a timer, at a timeout of 5 ticks",
  (fields: NodeFields) => isAccepted(() => assertTimerInRange(buildNode(fields), rules)),
  {
    yes: {
      "a follower's last tick": { timeout: 9, electionElapsed: 8 },
      "a leader's last tick": { ...leader, electionElapsed: 4 },
    },
    no: {
      "a shorter timeout": { timeout: 4 },
      "a longer timeout": { timeout: 10 },
      "a module's own range": { maxTimeout: 7 },
      "a follower's overdue timer": { electionElapsed: 9 },
      "a leader's overdue timer": { ...leader, electionElapsed: 5 },
    },
  },
);

/** What member 1, a follower in term 5, changes and sends in a step. */
interface Reaction extends NodeFields {
  readonly sent?: readonly Message[];
}

const sends = (type: Message["type"], fields = {}): Reaction => ({
  sent: [buildMessage(type, { from: 1, to: 2, ...fields })],
});
const react = (node: NodeState, { sent = [], ...fields }: Reaction) => ({
  ...stepWithoutOutput(buildNode({ ...node, ...fields })),
  sent,
});

function isCoveredByUntimedProof([trigger, reaction]: [Message["type"] | "timeout", Reaction]) {
  const step: UntimedStepFunction = (node, input) =>
    input.kind === "deliver" || (input.kind === "tick" && input.fires && trigger === "timeout")
      ? react(node, reaction)
      : stepNodeUnfrozen(node, withTimeoutDraws(input, "open"), rules);
  const steps = new UntimedSteps([rules, rules, rules], () => undefined, { step }, false);
  const node = steps.interner.internNode(buildNode());
  return isAccepted(() =>
    trigger === "timeout"
      ? steps.list(node, "timeout")
      : steps.list(node, steps.interner.internMessage(buildMessage(trigger))),
  );
}

specify("the untimed proof covers a step", isCoveredByUntimedProof, {
  yes: {
    "a request is answered": ["MsgApp", sends("MsgAppResp")],
    "a request resets the timer": ["MsgApp", { electionElapsed: 0 }],
    "a response causes a request": ["MsgAppResp", sends("MsgApp")],
    "a timeout resets the timer": ["timeout", { electionElapsed: 0 }],
  },
  no: {
    "the answer goes to another member": ["MsgApp", sends("MsgAppResp", { to: 3 })],
    "a request causes a request": ["MsgApp", sends("MsgApp")],
    "a request causes a campaign": ["MsgApp", { role: "candidate", term: 6, vote: 1 }],
    "a request makes a leader": ["MsgApp", leader],
    "a request sets the timer to 1": ["MsgApp", { electionElapsed: 1 }],
    "a request shortens the timeout": ["MsgApp", { timeout: 4 }],
    "a response is answered": ["MsgAppResp", sends("MsgAppResp")],
    "a timeout does not reset the timer": ["timeout", {}],
  },
});

function isCoveredTermByTerm(reaction: Reaction): boolean {
  const before = buildNode();
  const result = react(before, reaction);
  const step = { before, received: undefined, after: result.node, sent: result.sent };
  return obeysTermOrder(before, result) && obeysVotingRules(rules, step);
}

specify("the proof on any network covers a step", isCoveredTermByTerm, {
  yes: {
    "a campaign": { role: "candidate", term: 6, vote: 1, ...sends("MsgVote", { term: 6 }) },
    "a recorded vote": { vote: 2, ...sends("MsgVoteResp") },
    "a pre-vote for the next term": sends("MsgPreVote", { term: 6 }),
  },
  no: {
    "a lower term": { term: 4 },
    "a message of another term": sends("MsgAppResp", { term: 6, index: 6 }),
    "a vote without a record": sends("MsgVoteResp"),
    "a campaign in the old term": { role: "candidate", vote: 1 },
    "a leader without votes": { ...leader, term: 6, vote: 1 },
  },
});
