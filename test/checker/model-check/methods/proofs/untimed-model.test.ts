/** Specifies the edges of the untimed model from single states, by the paragraphs of its argument. */

import { compact, range, uniq } from "es-toolkit";
import { expect, test, vi } from "vitest";

import { endElection } from "#checker/model-check/methods/proofs/untimed/forget.ts";
import { UntimedModel } from "#checker/model-check/methods/proofs/untimed/model.ts";
import { adaptModule } from "#checker/model-check/methods/proofs/untimed/module.ts";
import {
  avoidTermZero,
  createRenumberer,
} from "#checker/model-check/methods/proofs/untimed/renumber.ts";
import type {
  UntimedMember,
  UntimedState,
} from "#checker/model-check/methods/proofs/untimed/state.ts";
import { UntimedSteps } from "#checker/model-check/methods/proofs/untimed/steps.ts";
import { StateNumbering } from "#checker/model-check/methods/proofs/untimed/symmetry.ts";
import { mayPropose } from "#checker/model-check/methods/proofs/untimed/writes.ts";
import { ignore, update } from "#checker/model-check/modules/helpers.ts";
import { emptyMember } from "#model/cluster/scenarios/scenarios.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import { withTimeoutDraws } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import * as canonical from "#model/reductions/canonical.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import {
  buildFixtureSetup,
  buildLeader,
  buildLog,
  buildMemberSpecs,
  buildMessage,
  buildNode,
  buildPeerProgress,
  type FixtureOverrides,
} from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";
import { alsoReply, describeAttempt, editStep, noEdit, type Edit } from "./edits.support.ts";
import {
  buildSmallSetup,
  createUntimedModel,
  loadModule,
  type Condition,
} from "./untimed.support.ts";

type Fields = Partial<Omit<UntimedMember, "node">> & { node?: FixtureOverrides<NodeState> };

/** By default, member 1 leads two others in term 5, and none can fail. The tick limit is 1. */
interface Situation {
  readonly first?: Fields;
  readonly second?: Fields;
  readonly third?: Fields;
  readonly messages?: readonly Message[];
  readonly budget?: Partial<UntimedState["budget"]>;
  readonly edit?: Edit;
  readonly isModule?: boolean;
  readonly omitsForwarding?: boolean;
}

const setup = buildSmallSetup([{ role: "leader" }, {}, {}], { targets: [] });

function createModel({ edit = noEdit, isModule, omitsForwarding }: Situation) {
  const rules = resolveSetupRules(setup);
  const steps = new UntimedSteps([rules, rules, rules], () => undefined, {
    step: (node, input) => editStep(edit)(node, withTimeoutDraws(input, "open"), rules),
    ...(isModule && { audit() {} }),
  });
  return {
    steps,
    model: new UntimedModel(setup, createReducedCluster(setup), steps, null, omitsForwarding),
  };
}

function buildState(
  { first, second, third, messages = [], budget }: Situation,
  { model, steps }: ReturnType<typeof createModel>,
): UntimedState {
  const members = [first, second, third].map((fields, i) => {
    const node =
      i === 0
        ? buildLeader(fields?.node)
        : buildNode({ id: i + 1, lead: 1, vote: 1, commit: 6, ...fields?.node });
    return { ...model.initial.members[i]!, ...fields, node: steps.interner.internNode(node) };
  });
  return {
    members,
    messages: messages.map((each) => steps.interner.internMessage(each)),
    budget: { ...model.initial.budget, ...budget },
  };
}

function listTargets(situation: Situation): UntimedState[] {
  const created = createModel(situation);
  return created.model.listEdges(buildState(situation, created)).map(({ target }) => target);
}

/** A loss keeps an edge from continuing, so each target shows which message was taken first. */
function listFirstSteps(situation: Situation): UntimedState[] {
  return listTargets({ ...situation, budget: { ...situation.budget, losses: 2 } });
}

const triesBothOrders = (situation: Situation): boolean =>
  listFirstSteps(situation).filter(({ budget }) => budget.losses === 1).length > 1;

const ask = (type: Message["type"], fields = {}) =>
  [2, 3].map((to) => buildMessage(type, { from: 1, to, ...fields }));
const answer = (type: Message["type"], fields = {}) =>
  [2, 3].map((from) => buildMessage(type, { from, ...fields }));
const heartbeats = { messages: ask("MsgHeartbeat") };
const answers = { messages: answer("MsgHeartbeatResp") };
const follower = { role: "follower", lead: 0, progress: [] } as const;
const candidate = {
  node: { ...follower, role: "candidate", votes: [{ from: 1, granted: true }] },
} as const;
const ahead = { node: { term: 6, lead: 0 } };
const reboot = { crashes: 1, restarts: 1 };

specify(
  "two requests are handled in both orders",
  (fields: Situation) => triesBothOrders({ ...heartbeats, ...fields }),
  {
    no: {
      "one member sent both": {},
      "it may restart": { budget: reboot },
      "it may be cut off for good": { budget: { partitions: 1 } },
      "no partition is there to heal": { budget: { heals: 1 } },
      "a write would go to it": { budget: { proposals: 1 }, third: { node: { lead: 0 } } },
      "their answers depose it": { second: ahead, third: ahead, budget: { crashes: 1 } },
      "only their sender can get a write": {
        omitsForwarding: true,
        budget: { proposals: 1 },
        third: { node: { lead: 2 } },
      },
      "a module cannot crash": { isModule: true, budget: { restarts: 1 } },
    },
    yes: {
      "they have two senders": {
        messages: [heartbeats.messages[0]!, buildMessage("MsgVote", { to: 3 })],
      },
      "a partition may come and go": { budget: { partitions: 1, heals: 1 } },
      "their sender's partition may heal": { first: { isolated: true }, budget: { heals: 1 } },
      "a tick advance may cause a timeout": { third: { advance: "late" } },
      "a write may go to another leader": {
        budget: { proposals: 1 },
        third: { node: { lead: 2 } },
      },
      "another leader may get a write": {
        omitsForwarding: true,
        budget: { proposals: 1 },
        third: { node: buildLeader({ id: 3, lead: 3, term: 6 }) },
      },
      "a forwarded write may do so": {
        messages: [...heartbeats.messages, buildMessage("MsgProp", { term: 0 })],
        third: { node: { lead: 2 } },
      },
      "a module may get a write": { isModule: true, budget: { proposals: 1 } },
      "a module may restart": { isModule: true, budget: reboot },
      "a restart may discard a higher term": {
        first: { up: false, node: follower },
        second: ahead,
        third: ahead,
        budget: { restarts: 1 },
      },
      "a receiver may forget a commit": {
        edit: ["MsgHeartbeat", ({ before }) => before.electionElapsed === 1 && { commit: 0 }],
      },
      "the receivers stop leading": {
        second: { node: buildLeader({ id: 2, lead: 2 }) },
        third: { node: buildLeader({ id: 3, lead: 3 }) },
        messages: ask("MsgHeartbeat", { term: 6 }),
      },
    },
  },
);

const rejections = {
  first: candidate,
  messages: answer("MsgVoteResp", { reject: true }),
  budget: { crashes: 1 },
};

specify(
  "two responses are handled in both orders",
  (fields: Situation) => triesBothOrders({ ...answers, ...fields }),
  {
    no: {
      "the leader has committed its log": {},
      "they decide a campaign": { first: candidate, messages: answer("MsgVoteResp") },
      "the first one only enters the tally": rejections,
      "they have one sender": {
        isModule: true,
        messages: [answers.messages[0]!, buildMessage("MsgAppResp")],
      },
    },
    yes: {
      "a module gets them": { isModule: true },
      "a write may follow": { budget: { proposals: 1 } },
      "their receiver may get a write": { omitsForwarding: true, budget: { proposals: 1 } },
      "a crash may intervene": { budget: { crashes: 1 } },
      "a restart may intervene": { budget: { restarts: 1 } },
      "a partition may intervene": { budget: { partitions: 1 } },
      "a heal may intervene": { budget: { heals: 1 } },
      "an entry is uncommitted": { first: { node: { commit: 5 } } },
      "a member has a higher term": { third: ahead },
      "one has a higher term": {
        messages: [
          answers.messages[0]!,
          buildMessage("MsgPreVoteResp", { from: 3, term: 6, reject: true }),
        ],
      },
      "one is a forwarded write": {
        messages: [answers.messages[0]!, buildMessage("MsgProp", { from: 3, term: 0 })],
      },
      "one may cause a broadcast": {
        edit: [
          "MsgHeartbeatResp",
          ({ before: { id, progress, electionElapsed } }) =>
            electionElapsed === 1 && {
              sent: progress
                .filter((peer) => peer.id !== id)
                .map((peer) => buildMessage("MsgHeartbeat", { from: id, to: peer.id })),
            },
        ],
      },
      "the first one may reset the timer": {
        ...rejections,
        edit: [
          "MsgVoteResp",
          ({ before }) => before.electionElapsed === 1 && { electionElapsed: 0 },
        ],
      },
      "the first one changes more than the tally": {
        ...rejections,
        edit: ["MsgVoteResp", { commit: 5 }],
      },
    },
  },
);

test.for([
  ["restarts", { up: false }],
  ["heals", { isolated: true }],
] as const)("a member %s before a response if that lets it receive a message", ([kind, absent]) => {
  const isRepaired = (reject: boolean, isTarget = true) =>
    listFirstSteps({
      first: candidate,
      third: { ...absent, isTarget },
      messages: [buildMessage("MsgVoteResp", { reject })],
      budget: { [kind]: 1 },
    }).some(({ budget }) => budget[kind] === 0);
  expect([isRepaired(false), isRepaired(true), isRepaired(false, false)]).toEqual([
    true,
    false,
    false,
  ]);
});

test("a member restarts before a response if a write may then reach it", () => {
  const targets = listFirstSteps({
    omitsForwarding: true,
    third: { up: false, isTarget: true },
    messages: [answers.messages[0]!],
    budget: { restarts: 1, proposals: 1 },
  });
  expect(targets.some(({ budget }) => budget.restarts === 0)).toBe(true);
});

const describeMember = ({
  node,
  up,
  isolated,
  ticksSinceReset,
  isLeaseExpired,
  advance,
}: UntimedMember) =>
  [
    up ? node.role : "down",
    ticksSinceReset > 0 && "silent",
    isLeaseExpired && "expired",
    isolated && "isolated",
    advance !== "none" && advance,
  ]
    .filter(Boolean)
    .join(" ");

/** Describes what can become of member 2 in a step other than a loss. */
const listFates = (situation: Situation): string =>
  uniq(
    listFirstSteps(situation)
      .filter(({ budget }) => budget.losses === 2)
      .map(({ members }) => describeMember(members[1]!)),
  )
    .sort()
    .join(", ");

const preVote = {
  messages: [buildMessage("MsgPreVote", { from: 3, to: 2, term: 6, logTerm: 5, index: 6 })],
  third: { node: { role: "preCandidate", lead: 0 } },
} as const;
const expired = { ticksSinceReset: 1, isLeaseExpired: true };

const refusal = buildMessage("MsgPreVoteResp", { from: 2, to: 3, reject: true });

function mayLeaderGetWrite(fields: Situation): boolean {
  const situation = { ...preVote, ...fields, budget: { proposals: 1, ...fields.budget } };
  const created = createModel(situation);
  const { memberRules } = createReducedCluster(setup);
  const cluster = { memberRules, steps: created.steps, tickLimit: 1, omitsForwarding: true };
  return mayPropose(cluster, buildState(situation, created), 0);
}

specify("during a pre-vote, the leader gets a write", mayLeaderGetWrite, {
  no: {
    "the voter ignores the request": {},
    "the voter has refused": { messages: [refusal] },
  },
  yes: {
    "the voter has granted it": { messages: [{ ...refusal, reject: false }] },
    "the voter's lease may have ended": { second: { ticksSinceReset: 1 } },
    "the voter rejects, but would ignore after an append": {
      second: { ...expired, node: { log: buildLog("4445555") } },
    },
    "the voter has another leader": { second: { node: { lead: 3 } } },
    "the voter has no entry of this term": { second: { node: { log: buildLog("444444") } } },
    "a term is above the leader's": { third: ahead },
    "a tick advance may cause a timeout": { second: { advance: "late" } },
    "there is a second pre-vote": {
      messages: [refusal, buildMessage("MsgPreVoteResp", { from: 1, to: 2, reject: true })],
    },
    "a message may be lost": { budget: { losses: 1 } },
    "a member may crash": { budget: { crashes: 1 } },
    "a member may restart": { budget: { restarts: 1 } },
    "a partition may begin": { budget: { partitions: 1 } },
    "a partition may heal": { budget: { heals: 1 } },
  },
});

specify("a member becomes", listFates, {
  follower: {
    "it hears its leader": { ...heartbeats, second: expired },
    "it is asked for a pre-vote during its lease": preVote,
    "it answers a stale leader during its lease": { messages: ask("MsgHeartbeat", { term: 4 }) },
    "its leader must first report a snapshot": {
      first: { node: buildLeader({}, { state: "snapshot", pendingSnapshot: 6 }) },
    },
  },
  "follower silent": {
    "its leader ticks": {},
    "its leader no longer leads": { ...heartbeats, first: { node: follower } },
    "its leader steps down": {
      messages: [buildMessage("MsgVote", { from: 3, term: 6, context: "CampaignTransfer" })],
      third: { node: { role: "candidate", term: 6 } },
    },
    "it changes its leader without a reset": {
      ...heartbeats,
      second: { node: { lead: 3 }, isLeaseExpired: true },
      edit: ["MsgHeartbeat", ({ before }) => ({ electionElapsed: before.electionElapsed })],
    },
    "the network empties after its lease": { ...preVote, third: { up: false }, second: expired },
  },
  "follower silent, preCandidate silent": {
    "it is at the limit": { second: { ticksSinceReset: 1 } },
  },
  "follower silent, follower silent expired": {
    "its lease may have ended": { ...preVote, second: { ticksSinceReset: 1 } },
  },
  "follower silent expired": { "its lease has ended": { ...preVote, second: expired } },
  "follower, follower silent isolated": {
    "its partition may heal": {
      second: { isolated: true, isTarget: true },
      budget: { heals: 1, partitions: 1 },
    },
  },
  "follower, follower isolated": {
    "it may be cut off": { ...heartbeats, second: { isTarget: true }, budget: { partitions: 1 } },
  },
  "down silent, follower silent pending": {
    "it may restart": {
      second: { up: false, isTarget: true, ticksSinceReset: 1, node: { lead: 0 } },
      budget: { restarts: 1 },
    },
  },
  "down silent isolated, follower silent isolated late": {
    "it may restart while it is cut off": {
      second: { up: false, isolated: true, isTarget: true, ticksSinceReset: 1, node: { lead: 0 } },
      budget: { restarts: 1 },
    },
  },
  "follower pending": {
    "its advance waits for an empty network": { ...heartbeats, second: { advance: "pending" } },
  },
  "follower silent, follower silent pending": {
    "its advance precedes its timeout": { second: { advance: "pending", ticksSinceReset: 1 } },
  },
  "follower late, follower silent, preCandidate silent": {
    "it keeps its leader in a late advance": {
      ...heartbeats,
      second: { advance: "late" },
      edit: ["tick", ({ before }) => ({ lead: before.lead })],
    },
    "its advance is late": { ...heartbeats, second: { advance: "late" } },
  },
  "follower silent isolated late, preCandidate silent isolated late": {
    "it ticks while it is cut off": {
      isModule: true,
      second: { advance: "late", isolated: true, ticksSinceReset: 1 },
    },
  },
  "down silent, follower isolated late, follower pending": {
    "it may fail before its advance": {
      ...heartbeats,
      second: { advance: "pending", isTarget: true },
      budget: { crashes: 1, partitions: 1 },
    },
  },
});

test.for([
  [{ loss: 0, skew: 1 }, 9, 1],
  [{ loss: 2, skew: 1 }, 9, 3],
  [{ loss: 9, skew: 2 }, 9, 5],
  [{ loss: 0, skew: 2 }, 3, 0],
] as const)(
  "with %j and a timeout of %i, the tick limit is %i",
  ([network, electionTick, limit]) => {
    const { model } = createUntimedModel(
      buildSmallSetup([{ role: "leader" }, {}, { lead: 0 }], { network, electionTick }),
    );
    expect(model.initial.members.map(({ ticksSinceReset }) => ticksSinceReset)).toEqual([
      0,
      0,
      limit,
    ]);
  },
);

test("a crash discards only the messages to its member, and changes no other", () => {
  const targets = listFirstSteps({
    ...heartbeats,
    second: { isTarget: true },
    budget: { crashes: 1 },
  });
  expect(targets.at(-1)).toMatchObject({
    members: [{ up: true }, { up: false }, { up: true }],
    messages: [{ message: { to: 3 } }],
  });
});

test("an edge ends before a second campaign, which it could not count", () => {
  const edit: Edit = [
    "candidate MsgVoteResp",
    ({ before: { id, term }, message }) => ({
      ...{ role: "candidate", term: term + 1, votes: [] },
      sent: [buildMessage("MsgVote", { from: id, to: message.from, term: term + 1 })],
    }),
  ];
  const messages = [buildMessage("MsgVoteResp", { reject: true })];
  const targets = listTargets({ first: candidate, second: { node: { lead: 0 } }, messages, edit });
  expect(targets.map(({ members }) => members[0]!.node.term)).toEqual([6]);
});

test.for([
  [{}, {}, "follower"],
  [{ electionElapsed: 1 }, {}, "follower silent"],
  [{}, { pendingAdvanceTicks: 1 }, "follower pending"],
  [{ electionElapsed: 1 }, { pendingAdvanceTicks: 1 }, "follower silent late"],
  [{}, { pendingAdvanceTicks: 1, isolated: true }, "follower isolated late"],
  [{ timeout: 9 }, {}, "election timeouts that are shorter or longer than etcd's"],
] as const)("a member that starts with %j and %j is: %s", async ([timer, fields, expected]) => {
  const cluster = createReducedCluster(setup);
  const [{ localStates, shared }] = cluster.initial;
  const second = { ...localStates[1]!, ...fields, node: { ...localStates[1]!.node, ...timer } };
  const initial = [{ localStates: localStates.with(1, second), shared }] as const;
  const create = () => new UntimedModel(setup, { ...cluster, initial }, createModel({}).steps);
  const outcome = await describeAttempt(create);
  expect(outcome === "accepted" ? describeMember(create().initial.members[1]!) : outcome).toBe(
    expected,
  );
});

test("the member with the shortest timeout sets the tick limit", () => {
  const mixed = buildSmallSetup([{}, {}], { memberOverrides: { 2: { electionTick: 2 } } });
  expect(createUntimedModel(mixed).model.initial.members[0]!.ticksSinceReset).toBe(0);
});

type Timers = [
  timers: number[],
  change: Exclude<Edit[1], (step: never) => unknown>,
  isModule?: boolean,
];

/** Lists the steps of a follower that sends two answers to a stale message, and differs at some timer values. */
function describeSteps([timers, change, isModule = true]: Timers): string {
  const edit: Edit = [
    "MsgApp",
    ({ before, sent }) => ({
      sent: [...sent, ...sent],
      ...(timers.includes(before.electionElapsed) && change),
    }),
  ];
  const { steps } = createModel({ edit, isModule });
  return steps
    .list(
      steps.interner.internNode(buildNode()),
      steps.interner.internMessage(buildMessage("MsgApp", { term: 4 })),
    )
    .map((step) =>
      compact([
        step.isPossibleInLease && "in",
        step.isPossibleAfterLease && "after",
        step.resetsTimer && "reset",
      ]).join(" "),
    )
    .join(", ");
}

const twoAnswers = [0, 1].map((index) => buildMessage("MsgAppResp", { from: 1, to: 2, index }));

specify("relative to a lease of 3 ticks, the steps are", describeSteps, {
  "in after": { "nothing differs": [[], {}] },
  "in after, in": {
    "its last tick differs": [[2], { commit: 4 }, false],
    "only a second message differs": [[2], { sent: twoAnswers }],
  },
  "in after, after": {
    "the first tick after it differs": [[3], { commit: 4 }, false],
    "the very last one does": [[4], { commit: 4 }, false],
  },
  "in after, in reset": {
    "one value resets the timer": [[2], { electionElapsed: 0 }],
    "0 differs": [[0], { commit: 4 }],
  },
  "in after, after, in reset": { "0 is like a value after the lease": [[0, 4], { commit: 4 }] },
});

test("each member takes its steps by its own rules", () => {
  const mixed = buildSmallSetup([{}, {}], { memberOverrides: { 2: { preVote: false } } });
  const { model, steps } = createUntimedModel(mixed);
  expect(
    model.initial.members.map(({ node }) =>
      steps.list(node, "timeout").map((step) => step.node.role),
    ),
  ).toEqual([["preCandidate"], ["candidate"]]);
});

test.for([
  ["neither", "follower"],
  ["votesAndLead", "preCandidate"],
] as const)(
  "after its election, a pre-candidate that keeps %s is a %s",
  ([preCandidateKeeps, role]) => {
    const pair = buildSmallSetup([{}, {}], {}, { preCandidateKeeps });
    const { steps } = createUntimedModel(pair);
    const { memberRules } = createReducedCluster(pair);
    const node = steps.interner.internNode(buildNode({ role: "preCandidate" }));
    expect(endElection({ memberRules, steps }, node, node.state.vote).role).toBe(role);
  },
);

test.for([
  ["none", 0],
  ["late", 1],
] as const)("with the advance %s, a follower awaits %i pre-votes", ([advance, count]) => {
  const targets = listFirstSteps({ ...preVote, second: expired, third: { advance } });
  expect(targets[0]!.messages).toHaveLength(count);
});

/** Returns the vote of member 2 once a last message has been handled. */
const findVote = (situation: Situation) =>
  `for ${listTargets({ messages: [answers.messages[0]!], ...situation })[0]!.members[1]!.node.state.vote}`;
const behind = { node: { term: 4 } };

specify("a vote is", findVote, {
  "for 2": {
    "its candidate has reached the term": {},
    "nobody can ask for it": { second: { node: { vote: 0 } } },
  },
  "for 0": { "a member can still ask for it": { second: { node: { vote: 0 } }, third: behind } },
  "for 3": { "its candidate may ask again": { second: { node: { vote: 3 } }, third: behind } },
  "for 1": { "a module may read it": { isModule: true } },
});

const staleVote = { messages: ask("MsgVote") };

specify(
  "the model gives up on",
  (situation: Situation) => describeAttempt(() => listTargets(situation)),
  {
    accepted: {
      "a module that restarts from its disk": {
        isModule: true,
        first: { isTarget: true },
        budget: reboot,
      },
      "an endless exchange, which the graph must show": {
        third: { up: false },
        edit: ["MsgHeartbeatResp", alsoReply("MsgHeartbeat")],
      },
      "a module that reads a late vote": {
        ...staleVote,
        isModule: true,
        edit: ["MsgVoteResp", { commit: 5 }],
      },
    },
    "a member that acts on a response to an earlier campaign or term": {
      "it may change": {
        ...staleVote,
        edit: ["MsgVoteResp", ({ before }) => before.electionElapsed === 1 && { commit: 5 }],
      },
      "it sends a request": { ...staleVote, edit: ["MsgVoteResp", alsoReply("MsgHeartbeat")] },
      "it resets its timer": { ...staleVote, edit: ["MsgVoteResp", { electionElapsed: 0 }] },
    },
    "a member that is elected before the tick advance after its restart": {
      "it leads": { first: { advance: "pending" } },
    },
    "a member that acts on a tick before its election timeout": {
      "it panics on the last one": {
        edit: ["follower tick", ({ before }) => before.electionElapsed === 3 && { panic: "bad" }],
      },
      "it sends a message": { edit: ["follower tick", { sent: answers.messages }] },
      "it changes": { edit: ["follower tick", { lead: 0 }] },
    },
    "an election timer that keeps running after it expires": {
      "at a timeout": {
        second: { ticksSinceReset: 1 },
        edit: ["follower tick", ({ before }) => ({ electionElapsed: before.electionElapsed + 1 })],
      },
      "at a quorum check": {
        first: { ticksSinceReset: 1 },
        edit: ["leader tick", ({ before }) => ({ electionElapsed: before.electionElapsed + 1 })],
      },
    },
    "a member that does more than reply when it receives a MsgHeartbeat": {
      "it also asks": { edit: ["MsgHeartbeat", alsoReply("MsgVote")] },
    },
    "a member panics": {
      "at a write during its lease": {
        budget: { proposals: 1 },
        edit: ["propose", ({ before }) => before.electionElapsed === 1 && { panic: "bad" }],
      },
      "at a heartbeat": { edit: ["MsgHeartbeat", { panic: "bad" }] },
    },
    "a step depends on member IDs": {
      "one member is silent": {
        edit: ["MsgHeartbeat", ({ before }) => before.id === 3 && { sent: [] }],
      },
    },
    "a restart that reads state which is not on disk": {
      "it may read the leader": {
        isModule: true,
        second: { isTarget: true },
        budget: reboot,
        edit: [
          "restart",
          ({ before }) => before.lead !== 0 && before.electionElapsed === 1 && { vote: 0 },
        ],
      },
    },
  },
);

test("states share a number only if they are equal up to a renaming", () => {
  const [created, numbering] = [createModel({}), new StateNumbering(3)];
  const toNumber = (situation: Situation) => numbering.number(buildState(situation, created));
  const nodes = [
    { commit: 5 },
    { vote: 0 },
    { lead: 0 },
    { leadTransferee: 1 },
    ...[true, false].map((granted) => ({ votes: [{ from: 1, granted }] })),
  ];
  const members: Fields[] = [
    { up: false },
    { isolated: true },
    { isTarget: true },
    { isLeaseExpired: true },
    { ticksSinceReset: 1 },
    { advance: "pending" },
    { advance: "late" },
    ...nodes.map((node) => ({ node })),
  ];
  const queue = [buildMessage("MsgAppResp"), buildMessage("MsgVoteResp")];
  const others = [
    {},
    { budget: reboot },
    { first: { node: buildLeader({}, { match: 5 }) } },
    heartbeats,
    answers,
    { messages: queue },
    { messages: queue.slice(1) },
    { messages: queue.with(0, buildMessage("MsgAppResp", { from: 3 })) },
    ...[
      [2, 3],
      [2, 1],
      [1, 2],
    ].map(([from, to]) => ({ messages: [buildMessage("MsgApp", { from: from!, to: to! })] })),
    {
      first: {
        node: { progress: buildLeader().progress.with(2, buildPeerProgress(3, { match: 5 })) },
      },
    },
    { first: { node: { votes: [{ from: 1, granted: true }] } } },
    { first: { node: { votes: [{ from: 2, granted: true }] } } },
    { messages: queue.toReversed() },
  ];
  const distinct = [...members.map((second) => ({ second })), ...others];
  expect(distinct.map(toNumber)).toEqual(range(distinct.length));
  expect(members.map((third) => toNumber({ third }))).toEqual(range(members.length));
});

function isShifted([scenario, rules]: [object, object?]): boolean {
  const given = buildFixtureSetup({}, { start: "bootstrap", term: 0, ...scenario }, rules);
  return avoidTermZero(given) !== given;
}

specify("a cluster is moved to term 1", isShifted, {
  yes: { "it is new": [{}] },
  no: {
    "it has another start": [{ start: "rejoin" }],
    "it has a term": [{ term: 2 }],
    "a member has a log": [{ cluster: [{ name: "a", ...emptyMember }, ...buildMemberSpecs([{}])] }],
    "its voters are given": [{ voters: [1] }],
    "its rules are mixed": [{ memberOverrides: {} }],
    "it runs a module": [{}, { module: "hash" }],
  },
});

/** Runs a step of a module that differs from etcd's at some members, timers and timeouts. */
function attemptModuleStep([kind, condition, isSymmetric = false]: [
  "tick" | "restart" | "deliver",
  Condition,
  boolean?,
]) {
  const variant = loadModule("etcd-3.6", (node, input, rules, base) => {
    const result = base(node, input, rules);
    return condition(node, input, rules, base) ? update(result, { commit: 4 }) : result;
  });
  const { step, audit } = adaptModule(variant, null, isSymmetric);
  const input = {
    tick: { kind: "tick", fires: false },
    restart: { kind: "restart", advance: 0 },
    deliver: { kind: "deliver", message: buildMessage("MsgHeartbeat") },
  } as const;
  const call = [
    buildNode({ lead: 0, electionElapsed: 2 }),
    input[kind],
    resolveSetupRules({ ...setup, variant }),
  ] as const;
  return describeAttempt(() => [step(...call), audit!(...call)]);
}

specify("for a module, the proof gives up on", attemptModuleStep, {
  accepted: {
    "a message": ["deliver", () => false, true],
    "a timeout that would have expired on this tick": [
      "tick",
      ({ timeout }) => timeout === 3,
      true,
    ],
    "an ID, if members are told apart": ["deliver", ({ id }) => id === 1],
  },
  "a step that depends on the value of node.timeout": {
    "the shortest": ["deliver", ({ timeout }) => timeout === 3],
    "the longest": ["tick", ({ timeout }) => timeout === 5],
    "that of a crashed member": ["restart", ({ timeout }) => timeout === 0],
  },
  "a step may depend on member IDs": {
    "one pair of members": [
      "deliver",
      ({ id }, input) => id === 1 && "message" in input && input.message.from === 3,
      true,
    ],
    "a member's tick with one timeout": [
      "tick",
      ({ id, timeout }) => id === 3 && timeout === 4,
      true,
    ],
    "its tick with the other": ["tick", ({ id, timeout }) => id === 3 && timeout === 5, true],
  },
  "a step that uses input.draws for more than the next election timeout": {
    "two equal draws": ["deliver", (_, { draws }) => draws[0] === draws[1]],
  },
});

test("a module that picks one of two equal peers depends on member IDs", () => {
  const variant = loadModule("etcd-3.6", (node) =>
    update(ignore(node), { vote: node.id === 1 ? 2 : 1 }),
  );
  const run = () =>
    adaptModule(variant, null, true).step(
      buildNode({ lead: 0 }),
      { kind: "propose" },
      resolveSetupRules({ ...setup, variant }),
    );
  expect(run).toThrow("member IDs");
});

test("a module gets a message between every two members, and a leader's tick with every timeout", () => {
  const seen = new Set<string>();
  const variant = loadModule("etcd-3.6", (node, input) => {
    seen.add("message" in input ? `${input.message.from} to ${node.id}` : `tick ${node.timeout}`);
    return ignore(node);
  });
  const [{ step }, rules] = [
    adaptModule(variant, null, true),
    resolveSetupRules({ ...setup, variant }),
  ];
  seen.clear();
  step(buildNode({ lead: 0 }), { kind: "deliver", message: buildMessage("MsgHeartbeat") }, rules);
  step(buildLeader({ electionElapsed: 2 }), { kind: "tick", fires: false }, rules);
  expect([...seen].sort().join(", ")).toBe(
    "1 to 2, 1 to 3, 2 to 1, 2 to 3, 3 to 1, 3 to 2, tick 3, tick 4, tick 5",
  );
});

test.for([
  ["terms", false, 1],
  ["nothing", true, 1],
  ["nothing", false, 2],
] as const)(
  "the renumbering merges %s (module: %s; member 3 follows %i)",
  ([abstracted, isModule, lead]) => {
    const create = vi.spyOn(canonical, "createCanonicalizer");
    createRenumberer(
      buildSmallSetup([{ role: "leader" }, {}, { lead }]),
      createModel({ isModule }).steps,
    );
    expect(create.mock.lastCall![1]).toMatchObject({ abstracted, areCrashesPermanent: false });
  },
);

test("a gap that has shrunk gives two states, unless the renumbering has reached its bound", () => {
  const [created, { createCanonicalizer }] = [createModel({}), canonical];
  function renumber(boundHit: string | null) {
    const alternative = { key: "", boundHit, apply: (_: number, member: object) => member };
    const relabeling = () => ({ ...alternative, alternative }) as never;
    vi.spyOn(canonical, "createCanonicalizer").mockImplementation((...call) => ({
      ...createCanonicalizer(...call)!,
      relabeling,
    }));
    return createRenumberer(setup, created.steps)(created.model.initial);
  }
  expect(renumber(null)).toHaveLength(2);
  expect(() => renumber("gap")).toThrow("far behind");
});

test("terms are renumbered alike in nodes and in messages, which may have the lowest one", () => {
  const created = createModel({});
  const renumber = createRenumberer(setup, created.steps);
  const listTerms = (term: number, sent: number) => {
    const member = { node: { term } };
    const state = buildState(
      {
        first: member,
        second: member,
        third: member,
        messages: ask("MsgHeartbeat", { term: sent }),
      },
      created,
    );
    return renumber(state).map(({ members, messages }) => [
      members[0]!.node.term,
      messages[0]!.term,
    ]);
  };
  const [term, sent] = listTerms(50, 49)[0]!;
  expect([term! - sent!, listTerms(90, 89), listTerms(50, 51)]).toEqual([
    1,
    [[term, sent]],
    [[sent, term]],
  ]);
});
