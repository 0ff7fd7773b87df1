/** Specifies the parts of the proof on any network, on single steps and single members. */

import { range } from "es-toolkit";
import { expect, test, vi } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import {
  electionSafetyInvariant,
  termMonotonicInvariant,
} from "#checker/core/properties/invariants.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { VariantModuleContractError } from "#checker/core/variant-steps/step-call.ts";
import { AbstractMembers } from "#checker/model-check/methods/proofs/any-network/abstract-members.ts";
import {
  AbstractProtocol,
  maxVariedValues,
} from "#checker/model-check/methods/proofs/any-network/abstract-protocol.ts";
import { describeBrokenAssumption } from "#checker/model-check/methods/proofs/any-network/assumptions.ts";
import * as asyncSafety from "#checker/model-check/methods/proofs/any-network/async-safety.ts";
import { BoundCoverage } from "#checker/model-check/methods/proofs/any-network/bound-coverage.ts";
import {
  ensureCounterpart,
  listLogTerms,
} from "#checker/model-check/methods/proofs/any-network/counterpart.ts";
import { Cuts } from "#checker/model-check/methods/proofs/any-network/cuts.ts";
import type { Closure } from "#checker/model-check/methods/proofs/any-network/local-closure.ts";
import { SimulationAudit } from "#checker/model-check/methods/proofs/any-network/simulation-audit.ts";
import * as singleTerm from "#checker/model-check/methods/proofs/any-network/single-term.ts";
import { StepGenerator } from "#checker/model-check/methods/proofs/any-network/step-generator.ts";
import { termByTermProof } from "#checker/model-check/methods/proofs/any-network/term-by-term-proof.ts";
import {
  createDeliveryInput,
  createLogTermRanker,
  listSpontaneousInputs,
  currentTermPlaceholder,
  eraseHiddenState,
  isAssumedAlwaysInFlight,
  isPossibleAppend,
  listPossibleAppends,
  logEntriesKey,
  tickInput,
} from "#checker/model-check/methods/proofs/any-network/term-model.ts";
import { TermByTermSearch } from "#checker/model-check/methods/proofs/any-network/term-search.ts";
import { Random } from "#checker/core/random.ts";
import * as moduleCoverage from "#checker/model-check/modules/coverage/coverage.ts";
import { asLogIndex } from "#model/raft/ids.ts";
import type { StepFunctionCall } from "#model/raft/inputs.ts";
import { lastTerm } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState, PeerProgress } from "#model/raft/node.ts";
import {
  buildFixtureSetup,
  buildLeader,
  buildLog,
  buildMessage,
  buildNode,
  buildRules,
  type FixtureOverrides,
} from "#test/support/builders.ts";
import { tryProof } from "#test/support/proofs.ts";
import { specify } from "#test/support/specify.ts";
import { watchAudit } from "./audit.support.ts";
import { alsoReply, editStep, ignoreInput, noEdit, type Edit } from "./edits.support.ts";
import { listNodes } from "./node-sets.ts";

const rules = buildRules({ preVote: true });
const panic = { panic: "bad" };

type Call = [
  node: FixtureOverrides<NodeState>,
  input: Message | "tick" | "propose",
  change?: Edit[1],
];

function runCall([fields, given, change = {}]: Call) {
  const step = editStep([typeof given === "string" ? given : given.type, change]);
  const node = buildNode({ ...fields, timeoutOpen: false });
  const trigger =
    typeof given === "string" ? { kind: given, fires: false } : { kind: "deliver", message: given };
  const input = { ...trigger, draws: [5, 5, 5, 5] } as StepFunctionCall["input"];
  return { step, call: { node, input, rules, result: step(node, input, rules) } };
}

/** The first two members of the abstraction are swapped. A refinement must give the step a counterpart. */
function findCounterpart(given: Call): string {
  const { step, call } = runCall(given);
  const protocol = new AbstractProtocol(rules, step);
  protocol.recordOwnValue(call.node);
  if (![1, 2].every(() => ensureCounterpart(protocol, call, [1, 0, 2]))) return "missing";
  return ["present", "added"][protocol.refinements]!;
}

const heartbeat = buildMessage("MsgHeartbeat");
const stale = buildMessage("MsgHeartbeat", { term: 4 });
const request = buildMessage("MsgVote", { term: 6, logTerm: 5, index: 6 });
const append = buildMessage("MsgApp", { logTerm: 5, index: 6, entries: [{ term: 5, last: 7 }] });
const commits = { commit: 4 };
const ownVote = { lead: 0, votes: [{ from: 1, granted: true }] };

specify("the counterpart of a step is", findCounterpart, {
  present: {
    "it ignores a stale message": [{}, stale],
    "it steps down": [buildLeader({ electionElapsed: 4 }), "tick"],
    "it skips a term": [
      { lead: 0, electionElapsed: 5 },
      "tick",
      ({ before }) => ({ term: before.term + 2 }),
    ],
    "it grants a pre-vote": [{ lead: 0 }, { ...request, type: "MsgPreVote" }],
    "it appends": [{}, append],
    "it votes": [{ lead: 0 }, request],
    "it wins a pre-vote": [
      { ...ownVote, role: "preCandidate" },
      buildMessage("MsgPreVoteResp", { term: 6 }),
    ],
    "it takes a forwarded write": [buildLeader(), buildMessage("MsgProp", { term: 0 })],
    "it repeats an append": [
      buildLeader({}, { match: 3, next: 4 }),
      buildMessage("MsgHeartbeatResp"),
    ],
    "it always panics in a new term": [
      {},
      buildMessage("MsgHeartbeat", { term: 6 }),
      ({ before }) => ({ ...before, ...panic }),
    ],
  },
  added: {
    "it reads its ID": [{}, heartbeat, ({ before }) => before.id === 1 && commits],
    "it reads its timer, and panics": [
      {},
      heartbeat,
      ({ before }) => before.electionElapsed === 0 && panic,
    ],
    "it reads its own state, and sends more": [
      { own: { isSet: true } },
      heartbeat,
      (step) => !!step.before.own && alsoReply("MsgVoteResp")(step),
    ],
    "it reads its timer, and changes one message": [
      buildLeader({ electionElapsed: 1 }),
      "tick",
      ({ before, sent }) =>
        before.electionElapsed === 1 && {
          sent: sent.with(0, { ...sent[0]!, commit: asLogIndex(1) }),
        },
    ],
  },
  missing: {
    "it lowers its term": [{}, stale, { term: 4 }],
    "a stale message commits": [{}, stale, commits],
    "a stale message clears the vote": [{ vote: 2 }, stale, { vote: 0, lead: 0 }],
    "a stale message gets a vote": [{}, stale, alsoReply("MsgVoteResp")],
    "a stale message causes a panic": [{}, stale, panic],
    "a rejection commits": [{}, buildMessage("MsgAppResp", { reject: true }), commits],
    "it reads the value of its term": [{}, heartbeat, ({ before }) => before.term === 5 && commits],
    "it panics only in other terms": [
      {},
      heartbeat,
      ({ before }) => (before.term === 5 ? commits : panic),
    ],
    "it does the same in other terms, but panics": [
      {},
      heartbeat,
      ({ before }) => ({ ...commits, ...(before.term !== 5 && panic) }),
    ],
    "it keeps a vote in a new term": [
      { lead: 0, vote: 3 },
      request,
      ({ before }) => ({ vote: before.vote, sent: [] }),
    ],
    "it acts on a log that no rival offers": [
      { lead: 0 },
      buildMessage("MsgVote", { index: 2 }),
      ({ message }) => message.index === 2 && commits,
    ],
  },
});

specify("a message need not be recorded", isAssumedAlwaysInFlight, {
  yes: {
    "a refused vote": buildMessage("MsgVoteResp", { reject: true }),
    "a refused append": buildMessage("MsgAppResp", { reject: true, index: 1 }),
    "an acknowledgment of nothing": buildMessage("MsgAppResp"),
  },
  no: {
    "a vote": buildMessage("MsgVoteResp"),
    "an acknowledgment": buildMessage("MsgAppResp", { index: 1 }),
    "a heartbeat": heartbeat,
  },
});

test("a leader may send each slice of its log with each commit index, and nothing else", () => {
  const leader = buildLeader({ log: buildLog("45"), commit: 1 });
  const appends = listPossibleAppends(leader, rules, new Cuts(2));
  const [peers, slices, commitIndexes] = [2, 6, 2];
  expect(appends.map((each) => isPossibleAppend(leader, each))).toEqual(
    Array(peers * slices * commitIndexes).fill(true),
  );
  for (const fields of [{ to: 1 }, { commit: 2 }, { index: 3 }, { logTerm: 4 }])
    expect(isPossibleAppend(leader, buildMessage("MsgApp", { ...appends[0], ...fields }))).toBe(
      false,
    );
  expect(isPossibleAppend({ ...leader, role: "follower" }, appends[0]!)).toBe(false);
});

test("a new value of a module's own state invalidates a search that reads it, up to a limit", () => {
  const protocol = new AbstractProtocol(
    rules,
    editStep(["tick", ({ before }) => before.own?.["count"] === 1 && commits]),
  );
  const add = (count: number) => {
    protocol.recordOwnValue(buildNode({ own: { count } }));
    protocol.tryOwnValues(buildNode(), tickInput, protocol.ownValues.length);
    return protocol.refinements;
  };
  expect([0, 1, 1, 2].map(add)).toEqual([0, 1, 1, 2]);
  for (let count = 3; count < maxVariedValues - 2; count += 1) add(count);
  for (const isTooMany of [false, true]) {
    add(protocol.ownValues.length);
    expect(protocol.listOutcomes(buildNode(), tickInput)).toHaveLength(2);
    expect([protocol.hasTooManyOwnValues, protocol.hasTooManyVariations]).toEqual([
      isTooMany,
      isTooMany,
    ]);
  }
});

function isUnsearched(calls: { real?: Call[]; generated?: Call[] }): boolean {
  const coverage = new BoundCoverage(6);
  for (const origin of ["real", "generated"] as const)
    for (const each of calls[origin] ?? []) coverage.record(runCall(each).call, origin);
  return coverage.listUnsearchedChanges().length > 0;
}

const longLog = { log: buildLog("4445555") };

specify("a bound of six entries hides a change", isUnsearched, {
  yes: {
    "a longer log commits more": {
      real: [
        [longLog, heartbeat, commits],
        [{}, heartbeat],
      ],
    },
    "a longer log sends more": { real: [[longLog, heartbeat, alsoReply("MsgVoteResp")]] },
    "a follower invents a seventh entry": { real: [[{}, heartbeat, longLog]] },
    "a seventh entry is ignored": { real: [[{}, append, ignoreInput]] },
    "a seventh entry commits at once": { real: [[buildLeader(), "propose", { commit: 7 }]] },
  },
  no: {
    "there is none": { real: [[longLog, heartbeat]] },
    "it also occurs within the bound": {
      real: [[longLog, heartbeat, commits]],
      generated: [[{}, heartbeat, commits]],
    },
    "it occurs only in a generated step": { generated: [[longLog, heartbeat, commits]] },
    "it only holds back appends": { real: [[buildLeader(), "propose", { sent: [] }]] },
    "it is in an election with a full log": {
      real: [[{ ...ownVote, role: "candidate" }, buildMessage("MsgVoteResp"), commits]],
    },
  },
});

const createCache = (edit: Edit, maxEntries: number) =>
  new AbstractMembers(
    new AbstractProtocol(buildRules({ members: [1, 2] }), editStep(edit)),
    new Cuts(maxEntries),
  );

/** Searches one term of two members with at most one entry. Member 2 may have committed an old one. */
function findObjection([edit, secondLog = "", firstLog = ""]: [Edit, string?, string?]): string {
  const local = createCache(edit, 1);
  const replicas = [
    buildNode({ log: buildLog(firstLog), commit: 0 }),
    buildNode({ log: buildLog(secondLog), commit: secondLog.length }),
  ];
  let suspected = 0;
  for (const state of singleTerm.exploreSingleTerm(local, replicas)) suspected |= state.suspected;
  const names = safetyProperties.filter((_, i) => suspected & (1 << i)).map(({ name }) => name);
  return local.brokenAssumption?.name ?? (names.join(" ") || "nothing");
}

const votesForAnyLog: Edit = [
  "follower MsgVote",
  ({ after, message }) => after.vote === 0 && { vote: message.from, inEach: { reject: false } },
];

specify("the search of a term objects to", findObjection, {
  nothing: { "the built-in rules": [noEdit] },
  termOrder: { "a heartbeat in an old term": [["leader tick", { inEach: { term: 1 } }]] },
  simulation: {
    "a second campaign that differs from the first": [["candidate tick", { vote: 2 }]],
  },
  oneLeader: {
    "an unrecorded vote": [["MsgVote", { vote: 0 }]],
    "a message between followers": [["MsgApp", { inEach: { to: 3 } }]],
  },
  copiedEntries: { "an invented entry": [["MsgHeartbeat", { log: buildLog("1") }]] },
  NoPanic: {
    "a panic at a restart": [["restart", panic]],
    "a panic at a write": [["follower propose", panic]],
    "a panic at a rival's newest log": [
      ["leader MsgVote", ({ message }) => message.logTerm === currentTermPlaceholder && panic],
    ],
    "a panic at a rival's empty log": [
      [
        "MsgVote",
        ({ before, message }) => before.term < message.term && message.index === 0 && panic,
      ],
      "1",
      "1",
    ],
    "a panic at a vote for a rival": [
      [
        "MsgVoteResp",
        ({ before, message }) => before.id === 2 && before.term < message.term && panic,
      ],
    ],
    "a panic at a response of a new term": [
      [
        "MsgAppResp",
        ({ before, message }) => before.term < message.term && message.index === 0 && panic,
      ],
    ],
    "a panic at an append that etcd would not send": [
      ["MsgApp", ({ message }) => message.commit === 1 && message.index === 0 && panic],
    ],
    "a panic after a commit": [["MsgHeartbeat", ({ before }) => before.commit === 1 && panic]],
    "a panic with a lower commit index": [
      ["restart", ({ before }) => before.id === 2 && before.commit === 0 && panic],
      "1",
    ],
  },
  LeaderCompleteness: {
    "the election of a full log that lacks a commit": [votesForAnyLog, "2", "1"],
  },
  CommittedEntriesSurvive: {
    "the loss of an entry whose commit was forgotten": [
      [
        "restart",
        ({ before }) =>
          before.commit === 0 && before.log.runs[0]?.term === 1 && { log: buildLog("") },
      ],
      "1",
    ],
  },
});

/** Runs a search, and lists the boundary from which it has explored each term. */
function listSearchedBoundaries(search: TermByTermSearch) {
  const explore = vi.spyOn(singleTerm, "exploreSingleTerm");
  Array.from(search.run());
  return explore.mock.calls.map(([, boundary]) => boundary);
}

test("each member leads a term from every combination of logs, with the highest commit indexes", () => {
  const search = new TermByTermSearch(createCache(noEdit, 1));
  const starts = listSearchedBoundaries(search).map((boundary) =>
    boundary.map(({ log, commit }) => `[${logEntriesKey(log)}] ${commit}`).join(", "),
  );
  expect(new Set(starts)).toEqual(
    new Set(["[] 0, [] 0", "[] 0, [1.1] 0", "[1.1] 0, [] 0", "[1.1] 1, [1.1] 1"]),
  );
  expect(search.frontier).toBe(0);
});

test("a member keeps its highest commit index when only a node that forgot it changes the log", () => {
  const local = createCache(
    ["propose", ({ before }) => before.commit === 0 && { log: buildLog("11") }],
    2,
  );
  const node = buildNode({ id: 2, log: buildLog("1"), commit: 1 });
  const [exit] = local.close(local.startNodes(node.id, node), local.sets.empty).exits;
  expect(new Set(listNodes(local, exit!.nodes).map(({ commit }) => commit))).toEqual(
    new Set([0, 1]),
  );
});

test("a member ends a term with its highest commit index, even if it forgets that later", () => {
  const local = createCache(["restart", { commit: 0, leadTransferee: 1 }], 1);
  const node = buildNode({ id: 2, log: buildLog("1"), commit: 1 });
  expect(local.close(local.startNodes(node.id, node), local.sets.empty).replica.commit).toBe(1);
});

test("a third member answers under its own ID", () => {
  const local = new AbstractMembers(new AbstractProtocol(rules, editStep(noEdit)), new Cuts(1));
  const empty = buildNode({ log: buildLog(""), commit: 0 });
  const states = [...singleTerm.exploreSingleTerm(local, [empty, empty, empty])];
  const commits = states.map(({ closures }) =>
    closures.map(({ replica }) => replica.commit).join(""),
  );
  expect(new Set(commits)).toEqual(new Set(["000", "110", "101", "111"]));
  const leaders = listNodes(local, states.at(-1)!.nodes[0]!).filter(
    ({ role }) => role === "leader",
  );
  expect(leaders.map(({ progress }) => progress.map(({ match }) => match))).toContainEqual([
    1, 0, 1,
  ]);
});

test("a module may restart in any role", () => {
  const inputs = listSpontaneousInputs(buildLeader({ term: currentTermPlaceholder }), {
    ...rules,
    module: "hash",
  });
  expect(inputs.map(({ kind }) => kind)).toEqual(["tick", "propose", "restart"]);
});

test("the terms of entries keep their order", () => {
  const nodes = ["57", "35"].map((log) => buildNode({ log: buildLog(log) }));
  expect(createLogTermRanker(nodes)(buildLog("357"))).toEqual(buildLog("123"));
  expect(
    listLogTerms(nodes, [
      heartbeat,
      buildMessage("MsgApp", { logTerm: 1, entries: [{ term: 10, last: 1 }] }),
    ]),
  ).toEqual([1, 3, 5, 7, 10]);
});

test("a generated step on which a module breaks its contract counts as a panic", () => {
  const runWith = (error: Error) =>
    new AbstractProtocol(rules, () => {
      throw error;
    }).listOutcomes(buildNode(), tickInput);
  expect(
    runWith(new VariantModuleContractError("file", "bad", runCall([{}, "tick"]).call))[0]!.panic,
  ).toContain("bad");
  expect(() => runWith(new Error("bug"))).toThrow("bug");
});

test.for<[Call, string]>([
  [
    [{}, stale, commits],
    "When a follower in term 5 receives MsgHeartbeat of term 4, it changes its commit, and sends MsgAppResp. The proof expected no effect, a step-down, or a step that it has searched. Ignore",
  ],
  [
    [{ role: "preCandidate" }, "tick", panic],
    'In the "tick" step of a pre-candidate, it panics. The proof expected no effect, a step-down, or a step that it has searched. If that',
  ],
])("a broken assumption is explained by its step (%#)", ([call, text]) => {
  expect(describeBrokenAssumption({ name: "simulation", step: runCall(call).call })).toContain(
    text,
  );
});

/** Stands in for two members. A node is a number, at first 10 × its member + its commit index. */
function scriptMembers(close: (nodes: readonly number[], hasMessage: boolean) => Partial<Closure>) {
  const local = createCache(noEdit, 1);
  const { sets } = local;
  const blank = {
    logNumber: 0,
    sent: sets.empty,
    nodesToCheck: sets.empty,
    exits: [],
    violated: 0,
  };
  return Object.assign(local, {
    startNodes: (id: number, { commit }: NodeState) => sets.of([10 * id + commit]),
    route: (sent: number) => [sets.empty, sent],
    close: (nodes: number, inbox: number) => ({
      ...blank,
      nodes,
      ...close(sets.elements(nodes), inbox !== sets.empty),
    }),
  });
}

test.for([
  ["node", 13, []],
  ["message", 11, [1]],
] as const)("a state is expanded again if a longer path adds a %s", ([, target, messages]) => {
  const toExit = (logNumber: number, node: number, sent: readonly number[] = []) => ({
    logNumber,
    nodes: local.sets.of([node]),
    sent: local.sets.of(sent),
  });
  const local: AbstractMembers = scriptMembers((nodes, hasMessage) => {
    if (nodes.includes(10)) return { exits: [toExit(1, 11), toExit(2, 12)] };
    if (nodes.includes(12)) return { exits: [toExit(1, target, messages)] };
    return { violated: Number(hasMessage || nodes.includes(13)) };
  });
  const start = buildNode({ commit: 0 });
  expect([...singleTerm.exploreSingleTerm(local, [start, start])].at(-1)).toMatchObject({
    logs: [1, 0],
    suspected: 1,
  });
});

test("a boundary is skipped only for one in which no member has committed less", () => {
  // In each term, only the leader commits one more entry, up to two.
  const local = scriptMembers(([node]) => ({
    replica: buildNode({ commit: node! < 20 ? Math.min(node! - 9, 2) : node! - 20 }),
  }));
  const search = new TermByTermSearch(local);
  const starts = listSearchedBoundaries(search).map((boundary) =>
    boundary.map(({ commit }) => commit).join(""),
  );
  expect([starts.join(" "), search.states]).toEqual(["00 01 10 11 12 21 22", 7]);
});

const property = electionSafetyInvariant;
const sampling = { maxEntries: 1, electionTicks: [2], seed: 1, effort: 0.01 };
const setup = buildFixtureSetup(
  { delay: "async", skew: "async", order: "any" },
  { start: "bootstrap", term: 0, members: 2 },
);

type Outcome = Partial<asyncSafety.AsyncSafetyOutcome> & { name?: string; maxProofStates?: number };

async function judgeOutcome({
  name,
  maxProofStates = Infinity,
  ...fields
}: Outcome): Promise<string> {
  vi.spyOn(asyncSafety, "checkAsyncSafety").mockResolvedValue({
    ...{
      suspected: [],
      vacuous: [],
      unexercised: [],
      unsearchedChanges: [],
    },
    ...{ stopReason: null, brokenAssumption: null, hasTooManyOwnValues: false },
    ...{ states: 1, depth: 1, frontier: 0, transitions: 1 },
    ...fields,
  });
  const scope = { kind: "anyNetwork", ...sampling, maxProofStates } as const;
  const properties = [name === undefined ? property : { ...property, name }];
  const finding = (await tryProof(termByTermProof.run({ setup, scope, properties }, new Limits())))
    ?.findings[0];
  return finding?.verdict === "undecided"
    ? finding.reasons[0].kind
    : (finding?.verdict ?? "declined");
}

const stopped = { stopReason: "states", frontier: 1 } as const;

specify("the finding is", judgeOutcome, {
  holds: {
    ...Object.fromEntries(
      safetyProperties.filter(({ history }) => history).map(({ name }) => [name, { name }]),
    ),
    "nothing is in doubt": { maxProofStates: 9 },
  },
  vacuous: { "no state exercises it": { vacuous: [property], unexercised: [property] } },
  declined: {
    "the proof has no budget": { maxProofStates: 0 },
    "it exceeds its budget": { ...stopped, maxProofStates: 9 },
  },
  notRuledOut: {
    "it was suspected within that budget": { ...stopped, maxProofStates: 9, suspected: [property] },
  },
  dependsOnSuspected: { "another is suspected": { suspected: [termMonotonicInvariant] } },
  uncoveredHistory: { "the argument does not name it": { name: "Other" } },
  brokenAssumption: { "an assumption is false": { brokenAssumption: { name: "oneLeader" } } },
  searchStopped: { "the search is unfinished": stopped },
  auditStopped: { "the audit is unfinished": { stopReason: "states" } },
  sampledOwnState: { "a module counts": { hasTooManyOwnValues: true } },
  changesLongerLogs: { "the bound hides a change": { unsearchedChanges: ["MsgApp"] } },
  mayBeVacuous: { "no real execution exercises it": { unexercised: [property] } },
});

/** Audits generated variations of one searched step, after one real heartbeat. */
function audit(given: Call): string {
  const { step, call } = runCall(given);
  const protocol = new AbstractProtocol(rules, step);
  const sample = new SimulationAudit(protocol, new Cuts(6), [500], new Random(1));
  const real = runCall([{}, heartbeat]).call;
  sample.testRealStep(real.node, real.input, rules);
  const term = currentTermPlaceholder;
  const searched = {
    node: eraseHiddenState({ ...call.node, term }, rules),
    input:
      call.input.kind === "deliver" && !isAssumedAlwaysInFlight(call.input.message)
        ? createDeliveryInput({ ...call.input.message, term })
        : tickInput,
  };
  Array.from(sample.testGeneratedSteps([searched], 300));
  return sample.brokenAssumption?.name ?? (protocol.refinements > 0 ? "a refinement" : "nothing");
}

const readsPeer = (isRead: (peer: PeerProgress) => boolean): Call => [
  buildLeader({}, { match: 3 }),
  "tick",
  ({ before }) => before.progress.some((peer) => peer.id !== before.id && isRead(peer)) && panic,
];
const readsTally = (role: NodeState["role"], granted: boolean): Call => [
  { ...ownVote, role },
  heartbeat,
  ({ before }) =>
    before.votes.some((vote) => vote.from !== before.id && vote.granted === granted) && panic,
];
const readsAnswer = (order: number): Call => [
  {},
  buildMessage("MsgHeartbeatResp"),
  ({ before, message }) => Math.sign(message.term - before.term) === order && panic,
];

specify("the audit finds", audit, {
  nothing: { "the built-in rules": [buildLeader(), "tick"] },
  termOrder: { "a real step lowers a term": [{}, heartbeat, { term: 1 }] },
  "a refinement": {
    "a rule for one member": [{}, "tick", ({ before }) => before.id === 3 && panic],
  },
  simulation: {
    "a rule for a notable term": [{}, "tick", ({ before }) => before.term === 500 && panic],
    "one for a small term": [{}, "tick", ({ before }) => before.term < 200 && panic],
    "one for a gap between terms": [
      {},
      "tick",
      ({ before }) => before.term - lastTerm(before.log) === 2 && panic,
    ],
    "one for a paused peer": readsPeer(({ paused }) => paused),
    "one for an active peer": readsPeer(({ recentActive }) => recentActive),
    "one for a probe": readsPeer(
      ({ state, next, paused, recentActive }) =>
        state === "probe" && next > 4 && !paused && !recentActive,
    ),
    "one for a last entry in flight": readsPeer(
      ({ state, inflights }) => state === "replicate" && inflights[0] === 6,
    ),
    "one for a rejected vote": readsTally("candidate", false),
    "one for a granted pre-vote": readsTally("preCandidate", true),
    "one for a rejected pre-vote": readsTally("preCandidate", false),
    "one for a stale answer": readsAnswer(-1),
    "one for a current answer": readsAnswer(0),
    "one for an answer from a later term": readsAnswer(1),
  },
});

/** The whole proof, with a tiny sample, of two members whose logs have one entry. */
async function describeOutcome([edit, maxStates = 100]: [Edit, number?]): Promise<string> {
  const request = {
    ...sampling,
    setup,
    properties: [termMonotonicInvariant],
    step: editStep(edit),
  };
  const outcome = await asyncSafety.checkAsyncSafety(request, new Limits({ maxStates }));
  const vacuity =
    outcome.vacuous.includes(property) && outcome.unexercised.includes(property)
      ? "vacuity"
      : "nothing";
  return (
    outcome.stopReason ?? outcome.suspected[0]?.name ?? outcome.brokenAssumption?.name ?? vacuity
  );
}

test("the whole proof audits its full sample, and exercises an invariant", async () => {
  const request = {
    ...sampling,
    effort: 0.05,
    setup,
    properties: [property],
    step: editStep(noEdit),
  };
  const countAuditedSteps = watchAudit();
  const outcome = await asyncSafety.checkAsyncSafety(request, new Limits());
  expect(outcome).toMatchObject({
    frontier: 0,
    stopReason: null,
    suspected: [],
    brokenAssumption: null,
    unsearchedChanges: [],
  });
  expect([...outcome.vacuous, ...outcome.unexercised]).not.toContain(property);
  expect(countAuditedSteps()).toBeGreaterThanOrEqual(22_500 * request.effort);
});

specify("the whole proof reports", describeOutcome, {
  states: { "a limit": [noEdit, 2] },
  vacuity: { "nobody votes": [["MsgVote", ignoreInput]] },
  oneLeader: {
    "what the search has seen": [
      [
        "candidate tick",
        ({ before }) => ({
          ...before,
          sent: [],
          votes: [1, 2].map((from) => ({ from, granted: true })),
        }),
      ],
    ],
  },
  simulation: {
    "what a generated step has shown": [["tick", ({ before }) => before.term > 2000 && panic]],
  },
});

test.for([
  [1, "NoPanic"],
  [maxVariedValues, "finiteState"],
] as const)("%i refinements after the search lead to %s", async ([count, expected]) => {
  const { call } = runCall([{ electionElapsed: 99 }, "propose"]);
  vi.spyOn(SimulationAudit.prototype, "testGeneratedSteps").mockImplementationOnce(function* (
    this: SimulationAudit,
  ) {
    const { protocol } = this;
    for (let i = 0; i < count; i += 1)
      yield protocol.refine(call.input, { timersFrom: { ...call, rules: protocol.rules } });
  });
  expect(
    await describeOutcome([["propose", ({ before }) => before.electionElapsed === 99 && panic]]),
  ).toBe(expected);
});

test.for([
  ["a searched step", "tick"],
  ["a step that was only tested", heartbeat],
] as const)("%s is run with each value of a module's own state", ([, input]) => {
  const { step } = runCall([
    {},
    input,
    ({ before }) => !!before.own && before.electionElapsed > 3 && panic,
  ]);
  const protocol = new AbstractProtocol({ ...rules, module: "hash" }, step);
  const sample = new SimulationAudit(protocol, new Cuts(6), [], new Random(1));
  const real: Call[] = [
    [{}, heartbeat],
    [{ own: { isSet: true }, electionElapsed: 4 }, "propose"],
  ];
  for (const { call } of real.map(runCall)) sample.testRealStep(call.node, call.input, rules);
  Array.from(
    sample.testGeneratedSteps(
      [{ node: eraseHiddenState(buildNode(), rules), input: tickInput }],
      0,
    ),
  );
  expect(protocol.refinements).toBe(1);
});

test.for([
  [6, 1, []],
  [5, 0, ["MsgHeartbeat"]],
] as const)(
  "with a bound of %i entries, %i real steps with six count as proved",
  ([maxEntries, count, unsearched]) => {
    const add = vi.spyOn(moduleCoverage, "addCoverage");
    const { step, call } = runCall([{}, heartbeat, commits]);
    const sample = new SimulationAudit(
      new AbstractProtocol({ ...rules, module: "hash" }, step),
      new Cuts(maxEntries),
      [],
      new Random(1),
    );
    sample.testRealStep(call.node, call.input, rules);
    expect([add.mock.calls.length, sample.boundCoverage!.listUnsearchedChanges()]).toEqual([
      count,
      unsearched,
    ]);
  },
);

test("generated steps deliver a real append in earlier and later terms, and with each own state", () => {
  const step = vi.fn(editStep(noEdit));
  const protocol = new AbstractProtocol(rules, step);
  const sample = new SimulationAudit(protocol, new Cuts(6), [500], new Random(1));
  const real: Call[] = [
    [buildLeader({ term: 6 }), "propose"],
    [{ own: { isSet: true } }, "tick"],
  ];
  for (const { call } of real.map(runCall)) sample.testRealStep(call.node, call.input, rules);
  const node = eraseHiddenState(buildNode({ term: currentTermPlaceholder }), rules);
  Array.from(sample.testGeneratedSteps([{ node, input: tickInput }], 150));
  const kinds = step.mock.calls.flatMap(([{ id, term, own }, input]) => {
    if (input.kind !== "deliver" || input.message.type !== "MsgApp") return [];
    const { message } = input;
    const isWellFormed =
      message.to === id &&
      message.logTerm < message.term &&
      message.entries[0]!.term === message.term;
    return isWellFormed
      ? `${message.term < term ? "stale" : "later"} ${own ? "set" : "unset"}`
      : "malformed";
  });
  expect(new Set(kinds)).toEqual(new Set(["stale set", "stale unset", "later set", "later unset"]));
});

test("generated steps have every timeout, timer and draw, although real steps had only one", () => {
  const protocol = new AbstractProtocol(rules, editStep(noEdit));
  const generator = new StepGenerator(protocol, new Cuts(6), [500], new Random(1));
  generator.learnFrom(runCall([{}, "propose"]).call);
  const node = eraseHiddenState(buildNode({ term: currentTermPlaceholder }), rules);
  const steps = generator.generate([{ node, input: tickInput }]);
  const calls = range(1000).map(() => steps.next().value.call);

  const timeouts = range(rules.electionTick, 2 * rules.electionTick);
  const timers = range(2 * rules.electionTick - 1);
  expect(new Set(calls.map(({ node }) => node.timeout))).toEqual(new Set(timeouts));
  expect(new Set(calls.map(({ node }) => node.electionElapsed))).toEqual(new Set(timers));
  expect(new Set(calls.map(({ input }) => input.draws[0]))).toEqual(new Set(timeouts));
});

test.for([1, 2, 3])("a real timeout of member %i is tested under every name", (id) => {
  const { step, call } = runCall([
    { id, lead: 0, electionElapsed: 5 },
    "tick",
    ({ before }) => before.id === id && commits,
  ]);
  const sample = new SimulationAudit(
    new AbstractProtocol(rules, step),
    new Cuts(6),
    [],
    new Random(1),
  );
  sample.testRealStep(call.node, call.input, rules);
  expect(sample).toMatchObject({ steps: 3, brokenAssumption: null, protocol: { refinements: 1 } });
});

test("one tested step of each kind is repeated with each timer, and early and late with an own state", () => {
  const protocol = new AbstractProtocol({ ...rules, module: "hash" }, editStep(noEdit));
  const sample = new SimulationAudit(protocol, new Cuts(6), [], new Random(1));
  const answers = [{}, { term: 4 }, { reject: true }, { type: "MsgVoteResp" } as const].map(
    (fields) => buildMessage("MsgAppResp", fields),
  );
  const kinds = answers.flatMap((answer) => [0, 2].map((lead): Call => [{ lead }, answer]));
  for (const { call } of [...kinds, ...kinds].map(runCall))
    sample.testRealStep(call.node, call.input, rules);
  protocol.recordOwnValue(buildNode({ own: { isSet: true } }));
  const { steps } = sample;
  Array.from(sample.testGeneratedSteps([], 0));
  const timers = 2 * rules.electionTick - 1;
  expect(sample.steps - steps).toBe((timers + 2) * kinds.length);
});
