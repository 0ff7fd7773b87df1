/**
 * Tests the argument of the proof from any state on random executions of the exact model. Each has
 * a chaotic beginning, and then bounded delays without faults or collisions.
 */

import { range } from "es-toolkit";
import { expect } from "vitest";

import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import { createElectionModel } from "#checker/model-check/methods/proofs/any-state/elections.ts";
import type { AbstractMember } from "#checker/model-check/methods/proofs/any-state/representatives.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { crashMember } from "#model/cluster/faults/crash.ts";
import type { ModelMemberTransition } from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { awaitsElectionMessage } from "#model/cluster/timers/collisions.ts";
import { noNode } from "#model/raft/ids.ts";
import { isLogAtLeastAsUpToDate, lastIndex, lastTerm } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { createSeededRandom } from "#test/support/random-walks.ts";

type Pick = <Item>(items: readonly Item[]) => Item;

function take(
  cluster: ClusterTransitionSystem,
  members: Member[],
  { localState, messages }: ModelMemberTransition,
  isLost: (message: Message) => boolean = () => false,
): void {
  expect(localState.panic).toBeNull();
  members[localState.node.id - 1] = localState;
  for (const { to, message } of messages.filter(({ message }) => !isLost(message)))
    members[to] = cluster.receive(to, members[to]!, message).outcomes[0]!.localState;
}

/** Runs rounds with their own losses, faults and requests, and leaves messages in flight. */
function runChaos(cluster: ClusterTransitionSystem, pick: Pick): Member[] {
  const members = [...cluster.initial[0].localStates];
  const { electionTick } = cluster.rules;
  for (let rounds = pick(range(1, 12)); rounds > 0; rounds -= 1) {
    const cut = pick(range(members.length + 1));
    const lostType = pick(["", "MsgApp", "MsgApp", "MsgVote", "MsgVoteResp", "MsgHeartbeat"]);
    const isLost = ({ from, to, type }: Message) => from === cut || to === cut || type === lostType;
    const attempt = (i: number, kind: string): void => {
      const enabled = cluster.transitions(i, members[i]!).transitions;
      const chosen = enabled.filter((step) => step.kind === kind || step.kind === "advance");
      if (chosen.length > 0) take(cluster, members, pick(chosen), isLost);
    };
    for (const i of members.keys()) {
      const extra = pick([
        [],
        [],
        ["propose"],
        ["propose"],
        ["crash", "restart"],
        ["transfer"],
        ["compact"],
      ]);
      const ticks = Array<string>(pick([0, 1, 1, 2]) * electionTick - pick([0, 0, -1])).fill(
        "tick",
      );
      for (const kind of [...extra, "peersConnect", ...ticks]) attempt(i, kind);
    }
    for (let count = pick([2, 5, 10, 30]) * members.length; count > 0; count -= 1)
      attempt(pick([...members.keys()]), pick(range(20)) === 0 ? "duplicate" : "deliver");
  }
  return members;
}

const findTopTerm = (nodes: readonly NodeState[]): number =>
  Math.max(...nodes.map(({ term }) => term));

const isStableLeader = (node: NodeState, _: number, nodes: readonly NodeState[]): boolean =>
  node.role === "leader" && node.term === findTopTerm(nodes);

/** Returns a function that asserts that an election, from one timeout to the next, has a counterpart. */
function createElectionAudit({ rules }: ClusterTransitionSystem) {
  const { start, advance } = createElectionModel({ rules, step: stepNodeUnfrozen });
  const abstract = (nodes: readonly NodeState[], { log }: NodeState): AbstractMember[] =>
    nodes.map((node) => {
      const isLeaderless = node.lead === noNode || node.electionElapsed >= rules.electionTick;
      const isNotAhead =
        isLeaderless && isLogAtLeastAsUpToDate(node.log, lastTerm(log), lastIndex(log));
      return { term: node.term === findTopTerm(nodes) ? "top" : "lower", isLeaderless, isNotAhead };
    });
  // The proof postpones the learning of a term until the member's next step.
  const covers = (member: AbstractMember, actual: AbstractMember): boolean =>
    (member.term === actual.term || (member.term === "lower" && actual.isLeaderless)) &&
    (actual.isLeaderless || !member.isLeaderless);
  const coverAll = ([first, ...rest]: AbstractMember[], actual: AbstractMember[]): boolean =>
    first === undefined ||
    actual.some((one, i) => covers(first, one) && coverAll(rest, actual.toSpliced(i, 1)));

  /** The campaigner is the first node of both lists. */
  return (before: readonly NodeState[], after: readonly NodeState[]): void => {
    const members = abstract(before, before[0]!);
    const [campaigner, ...others] = abstract(after, after[0]!);
    // With one earlier rise, the proof forgets least.
    const rises = 1 + findTopTerm(after) - findTopTerm(before);
    const pending = start(members, 0, 1);
    const seen = new Set<string>();
    for (let election = pending.pop(); election !== undefined; election = pending.pop()) {
      const key = JSON.stringify(election);
      if (seen.has(key)) continue;
      seen.add(key);
      const isStable =
        election.campaigner.campaign!.role === "leader" && election.campaigner.term === "top";
      if (isStable && after.some(isStableLeader) && election.rises === rises) return;
      if (isStable) continue;
      pending.push(...advance(election));
      const matches =
        election.others.every(({ inbox }) => inbox.length === 0) &&
        !after.some(isStableLeader) &&
        election.rises === rises &&
        covers(election.campaigner, campaigner!) &&
        coverAll(
          election.others.map(({ member }) => member),
          others,
        );
      if (matches) return;
    }
    expect.fail(`no counterpart of ${JSON.stringify({ before, after })}`);
  };
}

/**
 * Asserts that each election has a counterpart, and that a leader with the top term is stable.
 *
 * @param down - The number of members that stay down.
 */
export function auditRandomExecutions(setup: ModelSetup, down: number, runs: number, seed: number) {
  const random = createSeededRandom(seed);
  const pick: Pick = (items) => items[random.below(items.length)]!;
  const searchConfig = overrideSearchConfig(withoutStateSpaceReductions(setup.searchConfig), {
    capacity: Infinity,
  });
  const calm = createReducedCluster({ ...setup, searchConfig });
  const budgets = { crashes: 1, restarts: 1, proposals: 1, transfers: 1, compactions: 1 };
  const chaotic = createReducedCluster({
    ...setup,
    scenario: { ...setup.scenario, budgets: { ...setup.scenario.budgets, ...budgets } },
    searchConfig: overrideSearchConfig(searchConfig, { delay: "async", dup: 1 }),
  });
  const auditElection = createElectionAudit(calm);
  const { electionTick } = calm.rules;
  const counts = { elections: 0, stable: 0, withStaleLeader: 0 };

  for (let run = 0; run < runs; run += 1) {
    const members = runChaos(chaotic, pick);
    while (members.filter(({ up }) => !up).length < down) {
      const i = random.below(members.length);
      members[i] = crashMember(members[i]!);
    }
    let shared = {
      ...calm.initial[0].shared,
      clocks: members.map(({ up }): number => (up ? 0 : -1)),
    };
    const speeds = members.map(() => pick([1, 4, 16]));
    const deliverySpeed = pick([1, 4, 16]);
    const listNodes = (first?: number): NodeState[] =>
      members
        .flatMap(({ up, node }) => (up ? [node] : []))
        .sort((a, b) => Number(b.id === first) - Number(a.id === first));
    let election: NodeState[] | null = null;
    let stableSince: number | null = null;
    let isLate = false;

    for (let time = 0; time < (stableSince ?? 10 * electionTick) + 2 * electionTick;) {
      const isBusy = members.some(awaitsElectionMessage);
      // By now, the heartbeats of every leader have arrived, unless its election is still going on.
      isLate ||= !isBusy && time >= electionTick - 1 && members.every(isSettled);
      const hasWon = election !== null && !isBusy && listNodes().some(isStableLeader);
      if (hasWon && stableSince === null) {
        auditElection(election!, listNodes(election![0]!.id));
        stableSince = time;
        counts.elections += 1;
        counts.stable += 1;
      }
      const choices = members.flatMap((member, i) =>
        calm.transitions(i, member).transitions.flatMap((step) => {
          const isCollision = isBusy && step.kind === "tick" && isTimeout(step);
          const isBlocked =
            step.sharedEffect !== null && calm.guard(shared, step.sharedEffect).shared === null;
          const weight = step.kind === "deliver" ? deliverySpeed : speeds[i]!;
          return isCollision || isBlocked ? [] : Array<ModelMemberTransition>(weight).fill(step);
        }),
      );
      const step = pick(choices);
      const { id } = step.localState.node;
      if (isTimeout(step)) {
        expect(stableSince, "a timeout expired under a leader with the top term").toBeNull();
        if (election !== null) {
          auditElection(election, listNodes(election[0]!.id));
          counts.elections += 1;
        }
        const isCovered = isLate && !listNodes().some(isStableLeader);
        election = isCovered ? listNodes(id) : null;
        if (election?.some(({ role }) => role === "leader")) counts.withStaleLeader += 1;
      }
      if (step.sharedEffect !== null) {
        const next = calm.guard(shared, step.sharedEffect);
        if (next.shared !== null && (next.edgeLabels & edgeLabelFlags.time) !== 0) time += 1;
        shared = next.shared as typeof shared;
      }
      take(calm, members, step);
      if (stableSince !== null)
        expect(listNodes().some(isStableLeader), "the leader was deposed").toBe(true);
    }
  }
  return counts;
}

const isTimeout = ({ edgeLabels }: ModelMemberTransition): boolean =>
  (edgeLabels & edgeLabelFlags.timeout) !== 0;

/** Tests whether nothing is left of a restart or a leader transfer. */
const isSettled = ({ node, inbox, pendingAdvanceTicks }: Member): boolean =>
  pendingAdvanceTicks === 0 &&
  node.leadTransferee === noNode &&
  inbox.every(({ message }) => message.type !== "MsgTimeoutNow");
