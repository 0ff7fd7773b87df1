/**
 * Generates random executions, in the style of Jepsen: a nemesis restarts members, partitions the
 * network, and delays, duplicates and reorders messages.
 *
 * An execution is a sequence of moves, such as an election or a write, each of which reaches only
 * some members. The bugs of Raft need several elections that each get only so far, and independent
 * faults rarely line up in that way. Every execution has its own mix of moves and faults (swarm
 * testing, Groce et al., 2012), because one often masks another: with frequent restarts, for
 * example, no leader lasts long.
 */

import { countBy, difference, partition, remove } from "es-toolkit";

import type { ClusterAction } from "#model/cluster/actions.ts";
import { listArbitraryChanges } from "#model/cluster/membership-changes.ts";
import { listOwnInputs } from "#model/cluster/own-inputs.ts";
import { findRegisteredModule } from "#model/cluster/variant-modules.ts";
import { noNode, type NodeId } from "#model/raft/ids.ts";
import { isLogAtLeastAsUpToDate, lastIndex, lastTerm } from "#model/raft/log.ts";
import { applyConfChange, isPromotable, votersOf, membershipOf } from "#model/raft/membership.ts";
import {
  isElectionType,
  isMessageType,
  type Message,
  type MessageType,
} from "#model/raft/message.ts";
import { assertNever, type ConfChange, type NodeState, type RaftLog } from "#model/raft/node.ts";
import { hasQuorum, hasQuorumTo, quorumSize, quorumSizeOf } from "#model/raft/quorum.ts";
import { allowsJointChanges, type QuorumPurpose } from "#model/raft/rules.ts";
import type { ConcreteTimeoutStepFunction } from "#checker/core/variant-steps/step-call.ts";
import { Dice, rarely, sometimes, usually } from "#checker/methods/dice.ts";
import {
  ScheduleRunner,
  type ActionWithoutMove,
  type ScheduleState,
  type ScheduleAction,
  type ScheduleStart,
} from "./runner.ts";
import { drawStart, type SamplingOptions } from "./starts.ts";
import { awaitsDisk } from "#model/cluster/power-loss.ts";

/** A fault or a request of the model, or a combination of actions that rarely arises by chance. */
type NemesisMove =
  | Exclude<ClusterAction["kind"], ActionWithoutMove>
  | ("elect" | "contest" | "deliverLate" | "timeout" | "leaveBehind" | "divideJoint");

/** The weights that each move can have in an execution. */
const moveWeights: Record<NemesisMove, readonly number[]> = {
  elect: [1, 3, 6],
  contest: [0, 0, 1, 3],
  deliverLate: [0, 1, 3],
  timeout: [2, 4],
  tick: [0, 0, 1],
  restart: [0, 0, 0, 1, 2],
  propose: [1, 2, 4],
  read: [0, 0, 2, 4],
  transfer: [0, 0, 0, 2],
  compact: [0, 0, 1, 3],
  change: [1, 3, 5],
  pauseApply: [1, 3],
  leaveBehind: [0, 2, 4],
  divideJoint: [0, 2, 4],
  stallDisk: [0, 1, 3],
  input: [0, 1, 3, 6],
};

/** The moves that rarely begin at a leader. All others usually do. */
const followerMoves: readonly NemesisMove[] = ["tick", "restart", "pauseApply"];

/** Draws the moves of an execution, and its probabilities in percent. */
function drawProfile({ setup: { variant, scenario } }: ScheduleStart, dice: Dice) {
  const { budgets, appliesLate } = scenario;
  const { reconfigurations, powerLosses } = budgets;
  const requirements: Record<string, unknown> = {
    read: budgets.reads,
    transfer: budgets.transfers,
    compact: budgets.compactions,
    change: reconfigurations,
    pauseApply: appliesLate,
    stallDisk: powerLosses,
    input: findRegisteredModule(variant.rules.module)?.inputs,
    leaveBehind: (appliesLate ?? powerLosses) && reconfigurations,
    divideJoint: allowsJointChanges(variant.rules) && reconfigurations,
  };
  const moves: NemesisMove[] = [];
  for (const [move, weights] of Object.entries(moveWeights)) {
    if (move in requirements && !requirements[move]) continue;
    for (let weight = dice.pick(weights); weight > 0; weight -= 1) moves.push(move as NemesisMove);
  }
  return {
    moves,
    /** A message of an earlier term on the same link, right after a delivery. */
    echo: dice.pick([0, rarely, sometimes]),
    reorder: dice.pick([0, 0, rarely, usually]),
    duplicate: dice.pick([0, 0, rarely]),
    /** A tick of the receiver just before a delivery. */
    tick: dice.pick([0, 0, 0, rarely]),
    /** A request to a member that has just received a message. */
    interruption: dice.pick([0, 0, 0, rarely]),
    /** The delay of a message of one of the `rareTypes`. */
    ambush: dice.pick([0, rarely, sometimes]),
    /** A move that ends early, or in which one type of message is delayed. */
    cut: dice.pick([rarely, sometimes, usually]),
    /** A move that reaches every member. */
    connected: dice.pick([0, rarely, usually]),
    /** A compaction right after a commit. */
    compaction: moves.includes("compact") ? dice.pick([0, sometimes]) : 0,
    /** A disk that stalls just before a delivery, or a power loss just after one. */
    powerLoss: moves.includes("stallDisk") ? dice.pick([0, rarely]) : 0,
    /** A move whose election timeouts are random, rather than the shortest ones. */
    randomTimeouts: dice.pick([0, 0, usually]),
  };
}

/** The types whose delay ends an election or its replication halfway, repeated to weight them. */
const blockableTypes: readonly MessageType[] = [
  ...(["MsgVote", "MsgVoteResp", "MsgHeartbeat", "MsgHeartbeatResp", "MsgHeartbeatResp"] as const),
  ...(["MsgApp", "MsgApp", "MsgAppResp", "MsgAppResp", "MsgAppResp"] as const),
];

/** The types that are too rare to meet a partition by chance. A module's own count as rare too. */
const rareTypes = new Set([
  "MsgSnap",
  "MsgTimeoutNow",
  "MsgReadIndex",
  "MsgReadIndexResp",
  "MsgProp",
]);
export const isRare = ({ type }: Message): boolean => rareTypes.has(type) || !isMessageType(type);

/** A module's own messages may be part of an election too. */
export const isVote = ({ type }: Message): boolean => isElectionType(type) || !isMessageType(type);

const isAsUpToDate = (log: RaftLog, other: RaftLog): boolean =>
  isLogAtLeastAsUpToDate(other, lastTerm(log), lastIndex(log));

const isWithin = (group: readonly NodeId[], { from, to }: Message): boolean =>
  group.includes(from) && group.includes(to);

/** Picks a single change or a step of joint consensus, however many of each there are. */
export function pickChange(changes: readonly ConfChange[], dice: Dice): ConfChange {
  const [single, joint] = partition(changes, (change) => "member" in change);
  const isJoint = joint.length > 0 && (single.length === 0 || dice.happens(sometimes));
  return dice.pick<ConfChange>(isJoint ? joint : single);
}

/** The most deliveries in one move, and the most messages that are remembered for later ones. */
const maxMessages = 64;

/** Extends one execution. It does nothing more once that has violated an invariant. */
export class Nemesis {
  execution: ScheduleState;
  /** The messages of this move that have not arrived, oldest first. */
  pending: Message[] = [];
  /** The messages of earlier moves that have not arrived. They arrive late or never. */
  delayed: Message[] = [];
  /** The latest messages that have arrived, and may do so again. */
  delivered: Message[] = [];
  #profile: ReturnType<typeof drawProfile> | undefined;
  #draw = 0;

  /** @param observe - Is called after each action. */
  constructor(
    readonly runner: ScheduleRunner,
    readonly dice: Dice,
    readonly observe?: (nemesis: Nemesis) => void,
  ) {
    this.execution = runner.initial;
  }

  get profile(): ReturnType<typeof drawProfile> {
    return (this.#profile ??= drawProfile(this.runner.start, this.dice));
  }

  /** Returns a nemesis that continues from the same state, with other moves and faults. */
  fork(observe?: (nemesis: Nemesis) => void): Nemesis {
    const copy = new Nemesis(this.runner, this.dice, observe);
    copy.execution = this.execution;
    copy.pending = this.pending.slice();
    copy.delayed = this.delayed.slice();
    copy.delivered = this.delivered.slice();
    return copy;
  }

  /** Returns the state after each move. */
  takeMoves(length: number): ScheduleState[] {
    return Array.from({ length }, () => {
      this.move();
      return this.execution;
    });
  }

  move(): void {
    const { dice, profile } = this;
    this.delayPending();
    if (this.delayed.length > maxMessages) this.#forgetExcessMessages();
    this.#draw = dice.happens(profile.randomTimeouts) ? dice.roll(2 ** 30) : 0;
    const move = dice.pick(profile.moves);
    if (move === "elect") return this.#electSomeone();
    if (move === "contest") return this.#contestElection();
    if (move === "deliverLate") {
      const rare = dice.happens(sometimes) ? this.delayed.findLast(isRare) : undefined;
      const member = rare?.to ?? this.#pickMember(sometimes) ?? this.#pickMember(0)!;
      this.#deliverLate(member);
      if (dice.happens(sometimes)) this.spread(this.pickGroup(member));
      return;
    }
    const leaderRate =
      move === "input" ? sometimes : followerMoves.includes(move) ? rarely : usually;
    const member = this.#pickMember(leaderRate);
    if (member === undefined) return this.#electSomeone();
    // A pending transfer blocks all other requests until it times out.
    for (let left = this.runner.rules.electionTick; left > 0; left -= 1)
      if (this.#node(member).leadTransferee !== noNode && dice.happens(usually))
        this.act("tick", member);
    if (move === "leaveBehind") return this.#leaveBehind(member);
    if (move === "divideJoint") return this.#divideJoint(member);
    this.request(move, member);
    if (dice.happens(rarely)) return;
    if (dice.happens(rarely)) this.#deliverLate(member);
    this.spread([member, ...this.pickGroup(this.#node(member).lead || member)]);
  }

  /** Picks the members that a move reaches: all, one peer, any subset, a bare quorum, or just too few. */
  pickGroup(member: NodeId): readonly NodeId[] {
    const { dice } = this;
    const { members } = this.runner.rules;
    if (dice.happens(this.profile.connected)) return members;
    if (dice.happens(sometimes)) return this.pickQuorum(member, members, "commit");
    if (dice.happens(sometimes)) {
      const voters = votersOf(this.#node(member), this.runner.rules);
      return [...this.pickQuorum(member, members).slice(0, -1), ...difference(members, voters)];
    }
    if (dice.happens(sometimes)) return [member, dice.pick(members)];
    return members.filter((id) => id === member || dice.happens(sometimes));
  }

  /** Delivers the pending messages within a group, with the faults of the profile. */
  spread(group: readonly NodeId[]): void {
    const { dice, profile, pending } = this;
    const isCut = dice.happens(profile.cut);
    const blockedType = isCut && dice.happens(sometimes) ? dice.pick(blockableTypes) : null;
    let left = isCut && blockedType === null ? dice.roll(8) : maxMessages;
    while (left > 0 && pending.length > 0) {
      const message = dice.happens(profile.reorder) ? dice.take(pending) : pending.shift()!;
      const isBlocked = message.type === blockedType || !isWithin(group, message);
      if (isBlocked || (isRare(message) && dice.happens(profile.ambush))) {
        this.delayed.push(message);
      } else {
        this.#deliverWithFaults(message);
        left -= 1;
      }
    }
    this.delayPending();
  }

  /** Delivers the pending messages that pass a test, and their responses, and delays the others. */
  flush(passes: (message: Message) => boolean, limit = maxMessages): void {
    for (let left = limit; left > 0 && this.pending.length > 0; left -= 1) {
      const message = this.pending.shift()!;
      if (passes(message)) this.deliver(message);
      else this.delayed.push(message);
    }
  }

  delayPending(): void {
    if (this.pending.length > 0) this.delayed.push(...this.pending.splice(0));
  }

  /** Lists the `available` voters whose logs let them elect a member, or null if they are too few. */
  listSupporters(node: NodeState, available = this.execution.nodes): NodeId[] | null {
    const voters = votersOf(node, this.runner.rules);
    const supporters = available
      .filter(({ id, log }) => voters.includes(id) && isAsUpToDate(node.log, log))
      .map(({ id }) => id);
    const canWin =
      isPromotable(node, this.runner.rules) &&
      hasQuorumTo("elect", this.runner, membershipOf(node, this.runner.rules), (id) =>
        supporters.includes(id),
      );
    return canWin ? supporters : null;
  }

  /**
   * Tries to elect a member with the votes of a group. Its first appends remain pending.
   *
   * @param preVoters - The members that it reaches until it has won its pre-votes.
   */
  elect(member: NodeId, group: readonly NodeId[], preVoters = group): boolean {
    const isLeader = (): boolean => this.#node(member).role === "leader";
    for (let attempt = 0; attempt < 3; attempt += 1) {
      for (const id of preVoters) if (id !== member || isLeader()) this.#expireLease(id);
      this.delayPending();
      this.act("timeout", member);
      if (this.pending.length === 0 && attempt > 0) return false;
      for (let left = maxMessages; left > 0 && this.pending.length > 0 && !isLeader(); left -= 1) {
        const message = this.pending.shift()!;
        const reached = this.#node(member).role === "preCandidate" ? preVoters : group;
        const isReceived = isVote(message) && isWithin(reached, message);
        if (isReceived) this.deliver(message);
        else this.delayed.push(message);
        if (isReceived && this.dice.happens(this.profile.duplicate)) this.deliver(message);
      }
      if (isLeader()) return true;
    }
    return false;
  }

  /** Lets the others elect a leader and commit its entry, while all messages to a member are delayed. */
  commitWithout(member: NodeId): void {
    if (this.dice.happens(sometimes)) this.flush(({ to }) => to !== member);
    const others = this.execution.nodes.filter(({ id }) => id !== member);
    const eligible = others.filter((node) => this.listSupporters(node, others));
    const node = this.dice.shuffle(eligible).find(({ role }) => role !== "leader");
    if (node === undefined) return;
    const quorum = this.pickQuorum(node.id, this.listSupporters(node, others)!);
    if (this.elect(node.id, quorum)) this.flush((message) => isWithin(quorum, message));
  }

  deliver(message: Message): void {
    if (this.delivered.push(message) > maxMessages) this.delivered.splice(0, maxMessages / 4);
    this.#apply({ kind: "deliver", member: message.to, draw: this.#draw, message });
  }

  act(
    kind: "tick" | "timeout" | "restart" | "propose" | "read" | "compact" | "stallDisk",
    member: NodeId,
  ): void {
    this.#apply({ kind, member, draw: this.#draw });
  }

  /** Of two delayed messages, forgets the one of the more common type, until few enough are left. */
  #forgetExcessMessages(): void {
    const { dice, delayed } = this;
    const counts = countBy(delayed, ({ type }) => type);
    while (delayed.length > maxMessages) {
      const [i, j] = [dice.roll(delayed.length), dice.roll(delayed.length)];
      delayed.splice(counts[delayed[i]!.type] > counts[delayed[j]!.type] ? i : j, 1);
    }
  }

  #electSomeone(): void {
    const { dice } = this;
    const { members } = this.runner.rules;
    const { nodes } = this.execution;
    const eligible = nodes.filter((node) => node.role !== "leader" && this.listSupporters(node));
    // A leader that lacks entries will overwrite them.
    const behind = eligible.filter(({ log }) =>
      nodes.some((other) => !isAsUpToDate(log, other.log)),
    );
    const preferred = dice.pick([behind, behind, behind, eligible, nodes]);
    const node = dice.pick([preferred, eligible, nodes].find(({ length }) => length > 0)!);
    const voters = (dice.happens(usually) && this.listSupporters(node)) || members;
    let group = this.pickQuorum(node.id, voters);
    // Mostly leave the old leader out, so that it does not learn of its successor.
    if (group.some((id) => this.#node(id).role === "leader"))
      group = this.pickQuorum(node.id, voters);
    if (!this.elect(node.id, dice.happens(rarely) ? members : group)) return;
    if (this.runner.start.handsOver && dice.happens(sometimes)) return this.#handOver(node.id);
    if (dice.happens(rarely)) this.#deliverLate(node.id);
    if (dice.happens(rarely)) this.request(dice.pick(this.profile.moves), node.id);
    // A change that counts at once would alter the quorum for all that the new leader commits.
    if (node.membership !== undefined && dice.happens(sometimes)) this.request("change", node.id);
    if (dice.happens(usually))
      this.spread(dice.happens(sometimes) ? group : this.pickGroup(node.id));
  }

  /**
   * Lets a new leader hand over to the only member that has its first entry. A transfer is the one way
   * around etcd's lease, which otherwise hides what a leader does with a request for its vote.
   */
  #handOver(leader: NodeId): void {
    const to = this.dice.pick(difference(this.runner.rules.members, [leader]));
    const passes = (message: Message): boolean =>
      isWithin([leader, to], message) && (message.from === leader || message.type !== "MsgApp");
    this.flush(passes);
    this.#apply({ kind: "transfer", member: leader, draw: this.#draw, to });
    this.flush(passes);
  }

  /** Lets several members campaign at once, and delivers their votes in any order. */
  #contestElection(): void {
    const { dice, pending } = this;
    const { members } = this.runner.rules;
    for (const id of members) if (dice.happens(usually)) this.#expireLease(id);
    this.delayPending();
    for (let left = 1 + dice.roll(3); left > 0; left -= 1) this.act("timeout", dice.pick(members));
    for (let left = 10 + dice.roll(40); left > 0 && pending.length > 0; left -= 1) {
      const message = dice.take(pending);
      if (isVote(message) && dice.happens(usually)) this.#deliverWithFaults(message);
      else this.delayed.push(message);
    }
  }

  /**
   * Lets a leader make up to three membership changes that a voter does not receive, does not see
   * committed, does not apply, or stores only in part. That voter may then try to take over, with its
   * outdated membership.
   */
  #leaveBehind(leader: NodeId): void {
    const { dice } = this;
    const { rules } = this.runner;
    const followers = votersOf(this.#node(leader), rules).filter((id) => id !== leader);
    if (this.#node(leader).role !== "leader" || followers.length === 0) return;
    const member = dice.pick(followers);
    // Without late application, the move is drawn only for its power losses.
    const misses = this.runner.start.setup.scenario.appliesLate
      ? dice.pick(["entries", "commit", "application", "application"] as const)
      : "writes";
    if (misses === "writes") {
      // A leader sends each entry by itself only to a member that has caught up.
      this.act("timeout", leader);
      this.flush(() => true);
    }
    const end = lastIndex(this.#node(leader).log);
    const passes = ({ to, commit }: Message): boolean =>
      to !== member || misses === "application" || (misses === "commit" && commit <= end);
    if (misses === "application") this.#apply({ kind: "pauseApply", member, draw: 0 });
    // Quorums drift apart fastest if all changes go in one direction.
    const kind = dice.pick(["addVoter", "remove"] as const);
    for (let left = dice.pick([1, 2, 2, 3]); left > 0; left -= 1) {
      const changes = listArbitraryChanges(this.#node(leader), rules).filter(
        (change) => change.kind === kind && change.member !== member,
      );
      if (changes.length === 0) break;
      this.#apply({ kind: "change", member: leader, draw: this.#draw, change: dice.pick(changes) });
      this.flush(passes);
    }
    if (misses === "writes") return this.#takeOverAfterPowerLosses(member, leader);
    const isTransfer = dice.happens(sometimes);
    if (isTransfer) this.#apply({ kind: "transfer", member: leader, draw: this.#draw, to: member });
    else if (dice.happens(sometimes)) this.elect(member, this.pickQuorum(member, rules.members));
    this.spread([leader, ...this.pickGroup(member)]);
  }

  /**
   * Lets a member lose power in each step in which it catches up with a leader, and then campaign from
   * what its disk has kept. The leader tries to commit a write with the members that were not asked.
   */
  #takeOverAfterPowerLosses(member: NodeId, leader: NodeId): void {
    const { members } = this.runner.rules;
    for (const message of remove(this.delayed, (m) => m.to === member && m.from === leader)) {
      this.act("stallDisk", member);
      this.deliver(message);
      this.#losePower(member);
    }
    const voters = this.pickQuorum(member, difference(members, [leader]));
    if (!this.elect(member, voters)) return;
    this.act("propose", leader);
    this.flush((message) => isWithin(difference(members, voters), message));
  }

  /**
   * Lets a leader enter joint consensus, where only the new voters, or a bare majority of them, learn
   * that this is committed. They and the other members then each try to elect a leader and commit, which
   * is safe only because the new voters also need a majority of the old ones (Raft §6).
   */
  #divideJoint(leader: NodeId): void {
    const { dice } = this;
    const { rules } = this.runner;
    const node = this.#node(leader);
    const joint = listArbitraryChanges(node, rules).filter(({ kind }) => kind === "enterJoint");
    if (joint.length === 0) return;
    const old = membershipOf(node, rules);
    const isBareMajority = dice.happens(sometimes);
    function listInformed(change: ConfChange): readonly NodeId[] {
      const { voters } = applyConfChange(old, change);
      const newestFirst = partition(voters, (id) => !old.voters.includes(id)).flat();
      return isBareMajority ? newestFirst.slice(0, quorumSize(voters.length)) : voters;
    }
    const leavesQuorum = (informed: readonly NodeId[]): boolean =>
      hasQuorum(old, (id) => !informed.includes(id));
    const risky = isBareMajority ? joint.filter((each) => leavesQuorum(listInformed(each))) : [];
    const change = dice.pick(risky.length > 0 ? risky : joint);
    const voters = listInformed(change);
    this.#apply({ kind: "change", member: leader, draw: this.#draw, change });
    this.flush(({ to, commit }) => voters.includes(to) || commit <= lastIndex(node.log));
    for (const side of dice.shuffle([voters, difference(rules.members, voters)])) {
      if (side.length === 0) continue;
      const member = side.includes(leader) && dice.happens(sometimes) ? leader : dice.pick(side);
      if (member === leader && dice.happens(sometimes)) this.act("propose", leader);
      else this.elect(member, side, dice.happens(sometimes) ? side : rules.members);
      this.flush((message) => isWithin(side, message));
    }
  }

  /** Delivers duplicates to a member, or some of its delayed messages. */
  #deliverLate(member: NodeId): void {
    const { dice } = this;
    const { term } = this.#node(member);
    if (dice.happens(rarely)) {
      const received = this.delivered.filter((m) => m.to === member && m.term <= term);
      for (const message of received) if (dice.happens(sometimes)) this.deliver(message);
      return;
    }
    const own = this.delayed.filter(({ to }) => to === member);
    if (own.length === 0) return;
    const one = dice.pick(own.some(isRare) && dice.happens(sometimes) ? own.filter(isRare) : own);
    const isReleased = dice.pick<(message: Message) => boolean>([
      (message) => message.term <= term,
      (message) => message.from === one.from,
      (message) => message.type === one.type,
      (message) => message === one,
      (message) => message === one,
    ]);
    for (const message of remove(this.delayed, (m) => m.to === member && isReleased(m)))
      this.deliver(message);
  }

  #deliverWithFaults(message: Message): void {
    const { dice, profile } = this;
    const { commit, id } = this.#node(message.to);
    if (dice.happens(profile.tick)) this.act("tick", id);
    if (dice.happens(profile.powerLoss)) this.act("stallDisk", id);
    this.deliver(message);
    if (this.#node(id).disk?.status === "behind" && dice.happens(profile.powerLoss))
      this.#losePower(id);
    if (this.#node(id).commit > commit && dice.happens(profile.compaction)) this.act("compact", id);
    if (dice.happens(profile.duplicate)) this.deliver(message);
    if (dice.happens(profile.echo)) {
      const earlier = dice
        .pick([this.delayed, this.delivered])
        .filter(
          (m) => m.from === message.from && m.to === id && !isVote(m) && m.term < message.term,
        );
      if (earlier.length > 0) this.deliver(dice.pick(earlier));
    }
    if (dice.happens(profile.interruption)) this.request(dice.pick(profile.moves), id);
  }

  /** Takes the first actions of a move, if it is one of those that begin at a member. */
  request(kind: NemesisMove, member: NodeId): void {
    const { dice } = this;
    const { rules } = this.runner;
    const draw = this.#draw;
    switch (kind) {
      case "transfer":
        return this.#apply({ kind, member, draw, to: dice.pick(rules.members) });
      case "input": {
        const inputs = listOwnInputs(rules, member);
        if (inputs.length > 0) this.#apply({ kind, member, draw, input: dice.pick(inputs) });
        return;
      }
      case "change": {
        const changes = listArbitraryChanges(this.#node(member), rules);
        if (changes.length > 0)
          this.#apply({ kind, member, draw, change: pickChange(changes, dice) });
        return;
      }
      case "timeout":
        for (const { id: to, state } of this.#node(member).progress) {
          if (state === "snapshot" && dice.happens(sometimes))
            this.#apply({
              kind: "reportSnapshot",
              member,
              draw,
              to,
              hasFailed: dice.happens(sometimes),
            });
        }
        return this.act(kind, member);
      case "tick":
      case "propose": {
        const most = kind === "tick" ? rules.electionTick : dice.happens(rarely) ? 6 : 1;
        for (let left = 1 + dice.roll(most); left > 0; left -= 1) this.act(kind, member);
        return;
      }
      case "pauseApply": {
        const { isApplyPaused } = this.#node(member);
        return this.#apply({ kind: isApplyPaused ? "resumeApply" : kind, member, draw });
      }
      case "stallDisk":
        if (this.#node(member).disk) return this.#losePower(member);
        this.act(kind, member);
        if (dice.happens(sometimes)) this.act(dice.pick(["propose", "timeout"] as const), member);
        return;
      case "read":
      case "compact":
      case "restart":
        return this.act(kind, member);
      case "elect":
      case "contest":
      case "deliverLate":
      case "leaveBehind":
      case "divideJoint":
        return;
      default:
        return assertNever(kind);
    }
  }

  /** Restarts a member whose disk has stalled, usually from a torn write if there is one. */
  #losePower(member: NodeId): void {
    const torn = this.#node(member).disk?.torn;
    if (torn === undefined) return;
    const writes =
      torn.length > 0 && this.dice.happens(usually) ? 1 + this.dice.roll(torn.length) : 0;
    this.#apply({ kind: "restart", member, draw: this.#draw, writes });
  }

  /** Lets time pass at a member until it would answer a vote request. */
  #expireLease(member: NodeId): void {
    const { electionTick, checkQuorum } = this.runner.rules;
    for (let left = checkQuorum ? 2 * electionTick : 0; left > 0; left -= 1) {
      const { lead, electionElapsed } = this.#node(member);
      if (lead === noNode || electionElapsed >= electionTick) return;
      this.act("tick", member);
    }
  }

  /** Picks any member, or in `leaderRate` percent of the calls a leader, of which there may be none. */
  #pickMember(leaderRate: number): NodeId | undefined {
    const { dice } = this;
    if (!dice.happens(leaderRate)) return dice.pick(this.runner.rules.members);
    const leaders = this.execution.nodes.filter(({ role }) => role === "leader");
    if (leaders.length < 2) return leaders[0]?.id;
    return (
      dice.happens(sometimes) ? leaders.sort((a, b) => b.term - a.term)[0]! : dice.pick(leaders)
    ).id;
  }

  /** Picks a member and just enough of the `allowed` voters for a quorum. */
  pickQuorum(
    member: NodeId,
    allowed: readonly NodeId[],
    purpose: QuorumPurpose = "elect",
  ): NodeId[] {
    const voters = votersOf(this.#node(member), this.runner.rules);
    const others = voters.filter((id) => id !== member && allowed.includes(id));
    const group = [member];
    const membership = membershipOf(this.#node(member), this.runner.rules);
    // A member that is not a voter still takes up a place, unless it may lead.
    const isEnough = (): boolean =>
      isPromotable(this.#node(member), this.runner.rules)
        ? hasQuorumTo(purpose, this.runner, membership, (id) => group.includes(id))
        : group.length >= quorumSizeOf(membership);
    while (others.length > 0 && !isEnough()) group.push(this.dice.take(others));
    return group;
  }

  #node(member: NodeId): NodeState {
    return this.execution.nodes[member - 1]!;
  }

  #apply(action: ScheduleAction): void {
    const next = this.execution.violated ? null : this.runner.extend(this.execution, action);
    if (next === null) return;
    this.execution = next;
    for (const message of next.lastSent) this.pending.push(message);
    if (awaitsDisk(this.#node(action.member))) this.#losePower(action.member);
    else this.observe?.(this);
  }
}

/** Draws the number of moves in an execution from an initial state. */
export const drawLength = (dice: Dice): number => 6 + dice.roll(20);

export interface RandomExecution {
  readonly runner: ScheduleRunner;
  /** The state after each move. */
  readonly states: readonly ScheduleState[];
}

/** Yields executions without end, and checks no invariant. They depend only on the options. */
export function* generateExecutions(
  options: SamplingOptions,
  step: ConcreteTimeoutStepFunction,
): Generator<RandomExecution, never> {
  const dice = new Dice(options.seed);
  for (;;) {
    const nemesis = new Nemesis(new ScheduleRunner(drawStart(options, dice), step, []), dice);
    yield { runner: nemesis.runner, states: nemesis.takeMoves(drawLength(dice)) };
  }
}
