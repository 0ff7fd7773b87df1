/**
 * Specifies which states the composed reductions merge. To merge two that differ in what can follow
 * would hide a violation, so each rule has the nearest cases that it must keep apart.
 */

import { expect, test } from "vitest";

import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import type { WriteHistory } from "#model/cluster/environment.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { withWriteRenumbered } from "#model/reductions/canonical.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { listCanonicalForms } from "#model/system/successors.ts";
import {
  buildFixtureSetup,
  buildInFlightMessage,
  buildLeader,
  buildLog,
  buildMembers,
  buildPeerProgress,
  type MemberFixtureOverrides,
} from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";

const progress = { abstraction: "progress" } as const;
const safety = { abstraction: "safety" } as const;

function listForms(
  cluster: ClusterTransitionSystem,
  members: MemberFixtureOverrides[],
  shared = {},
) {
  const state = {
    localStates: buildMembers(members),
    shared: { ...cluster.initial[0].shared, ...shared },
  };
  return listCanonicalForms(cluster, state);
}

type Case = [MemberFixtureOverrides, SearchConfigOverrides?, Partial<VersionRules>?];

/** Returns the second member's node in the canonical form of a cluster of followers. */
function canonicalize([member, config = progress, rules]: Case) {
  const cluster = createReducedCluster(buildFixtureSetup(config, {}, rules));
  return listForms(cluster, [{}, member, {}])[0]!.localStates[1]!.node;
}

function describeTimer(input: Case): string {
  const { electionElapsed, timeout } = canonicalize(input);
  return `${electionElapsed} of ${timeout}`;
}

const waiting = { electionElapsed: 3, timeout: 7 };
const receives = (...message: Parameters<typeof buildInFlightMessage>) => ({
  ...waiting,
  inbox: [buildInFlightMessage(message[0], { from: 1, to: 2, ...message[1] })],
});
const heartbeat = receives("MsgHeartbeat");
const newTerm = receives("MsgHeartbeat", { term: 6 });
const vote = { ...receives("MsgVote", { term: 6, logTerm: 5, index: 6 }), lead: 0 };

specify("a timer that a message in flight may reset", describeTimer, {
  "0 of 7": {
    "a heartbeat restarts it": [heartbeat],
    "a vote request may yet be refused, which would keep the timeout": [vote],
    "the lease lasts one more tick": [{ ...heartbeat, electionElapsed: 4 }],
  },
  "0 of 5": {
    "a new term draws another timeout": [newTerm],
    "so does a vote request to a candidate": [{ ...vote, role: "candidate" }],
    "there is no lease to expire": [{ ...newTerm, lead: 0, electionElapsed: 5 }],
  },
  "5 of 7": { "the lease has expired": [{ ...heartbeat, electionElapsed: 5 }] },
  "3 of 7": {
    "no message is in flight": [waiting],
    "the message is ignored": [receives("MsgAppResp")],
    "the member leads": [{ ...buildLeader(), ...newTerm, lead: 2 }],
    "a tick advance is pending": [{ ...heartbeat, pendingAdvanceTicks: 1 }],
    "it is under way": [{ ...heartbeat, advancing: true }],
    "the message may outlast a tick": [heartbeat, { ...progress, delay: 1 }],
    "it may be lost": [heartbeat, { ...progress, loss: 1 }],
    "no abstraction is allowed": [heartbeat, { abstraction: "none" }],
  },
});

const overdue = { electionElapsed: 6, timeout: 7 };

specify("a timer beyond the shortest timeout", describeTimer, {
  "5 of 5": { "only invariants are checked": [overdue, safety] },
  "3 of 5": { "it is not there yet": [waiting, safety] },
  "6 of 7": {
    "progress is checked": [overdue],
    "timeouts are drawn in advance": [overdue, { ...safety, timeouts: "eager" }],
    "messages are instant": [overdue, { ...safety, delay: "sync" }],
    "the member is down": [{ ...overdue, up: false }, safety],
    "it leads": [{ ...buildLeader(), ...overdue, lead: 2 }, safety],
  },
});

/** Member 2 leads, and probes both of its peers from this index. */
const probing = (next: number) => ({
  ...buildLeader({ commit: 3 }),
  progress: [1, 2, 3].map((id) =>
    buildPeerProgress(id, id === 2 ? {} : { next, match: 0, state: "probe" }),
  ),
});

specify("a commit index is discarded", (input: Case) => canonicalize(input).commit === 0, {
  yes: {
    "no step reads it": [{}],
    "the next append starts at it": [{ ...probing(4), lead: 2 }],
  },
  no: {
    "the next append starts below it": [{ ...probing(3), lead: 2 }],
    "an invariant may read it": [{}, safety],
    "a leader of etcd 3.6 reads it": [{}, progress, { commitUpdate: "ifCommitAdvances" }],
    "a message may be lost": [{}, { ...progress, loss: 1 }],
  },
});

test("without an abstraction, entries of a live term stay apart from older ones", () => {
  const countRuns = (config: SearchConfigOverrides) => canonicalize([{}, config]).log.runs.length;
  expect([countRuns(progress), countRuns({ abstraction: "none" })]).toEqual([1, 2]);
});

test("the history of reads is renumbered, even if every member is already canonical", () => {
  const cluster = createReducedCluster(buildFixtureSetup({}, { budgets: { reads: 1 } }));
  const members = [0, 1, 2].map(() => ({ term: 1, log: buildLog(""), commit: 0 }));
  const { committed } = listForms(cluster, members)[0]!.shared.clients!;
  expect(committed).not.toBe(cluster.initial[0].shared.clients!.committed);
  expect(committed).toBeGreaterThan(1);
});

test("with free timers, the initial state and each transition remain", () => {
  const free = { timers: "free", delay: "async", skew: "async" } as const;
  const cluster = createReducedCluster(buildFixtureSetup(free, { budgets: { expiries: 1 } }));
  const { transitions } = cluster.transitions(0, cluster.initial[0].localStates[0]!);
  expect(transitions.map(({ localState }) => localState.node.role)).toEqual(["candidate"]);
});

test("only a cluster whose leader can no longer change is marked as stable", () => {
  const cluster = createReducedCluster(buildFixtureSetup(progress));
  const isMarked = (...members: MemberFixtureOverrides[]) =>
    listForms(cluster, members)[0]!.localStates.map((member) => member.isInStableCluster === true);
  expect(isMarked(buildLeader(), {}, {})).toEqual([true, true, true]);
  expect(isMarked(buildLeader(), { isInStableCluster: true }, { lead: 0 })).not.toContain(true);
});

test("a large gap that has shrunk is reported, or searched both as a large and as a small one", () => {
  const log = { ...buildLog(""), runs: [{ term: 5, last: 2 ** 20 }] };
  const members = [0, 1, 2].map(() => ({ log, commit: 0 }));
  const relabel = (config: SearchConfigOverrides) => {
    const { canonical } = createReducedCluster(buildFixtureSetup(config));
    return canonical!.relabeling(
      buildMembers(members).map((each, i) => canonical!.signature(i, each)),
    );
  };
  expect(relabel(progress)!.boundHit).toBe("largeGap");
  const forms = listForms(createReducedCluster(buildFixtureSetup(safety)), members);
  const [large, small] = forms.map(({ localStates }) => localStates[0]!.node.log.runs[0]!.last);
  expect([large! > 2 ** 20, small! < 10]).toEqual([true, true]);
});

test("a client's write stays apart from another entry at its index, after every log has lost it", () => {
  const plain = createReducedCluster(buildFixtureSetup({ ...progress, skew: 3 }));
  const cluster = { ...plain, canonical: withWriteRenumbered(plain.canonical) };
  const members = [0, 1, 2].map(() => ({ term: 9, log: buildLog("444555"), commit: 6 }));
  function isInLog(term: number): boolean {
    const write = { entry: { term, last: 6 } } as WriteHistory;
    const { localStates, shared } = listForms(cluster, members, { write })[0]!;
    const { log, commit } = localStates[0]!.node;
    expect(commit).toBe(shared.write!.entry!.last);
    return log.runs.at(-1)!.term === shared.write!.entry!.term;
  }
  expect([5, 4, 6].map(isInLog)).toEqual([true, false, false]);
  expect(listForms(cluster, members)[0]!.localStates[0]!.node.commit).toBe(0);
});
