/**
 * A simulated run that follows a timeline of faults, and adds up the time in which no leader can commit.
 * It begins in a healthy cluster, at a random moment of the leader's check of its quorum.
 */

import { maxBy } from "es-toolkit";

import {
  areLinked,
  followsLeader,
  listLeadersWithQuorum,
} from "#checker/core/properties/leaders.ts";
import type { RunStep } from "#checker/model-check/methods/follow-step.ts";
import type { MemberAction } from "#model/cluster/actions.ts";
import { canReach, setLinkBroken, type Member } from "#model/cluster/member.ts";
import { createRestart } from "#model/cluster/server-routine.ts";
import { asNodeId, noNode, type NodeId } from "#model/raft/ids.ts";
import { logTermAt } from "#model/raft/log.ts";
import { SimulatedRun, type Simulator } from "./simulator.ts";
import type { LinkedState, SimulatedStep } from "./steps.ts";
import type { Fault, Links, Slowness, Target, Timeline } from "./timeline.ts";

/** Linux sends a lost packet again after a round trip and this time. From the third attempt on, the wait doubles. */
const minRetransmissionMs = 200;
/** etcd closes a connection that is silent for so long, and dials again. */
const readTimeoutMs = 5000;
/** After a longer cut, a link takes up to this long to carry messages again. It is a guess. */
const redialMs = 1000;
/** A message takes up to this share more or less than half of the round trip. */
const jitter = 0.1;

type Link = readonly [from: NodeId, to: NodeId];
type SlowLinks = Omit<Slowness, "links"> & { readonly links: readonly Link[] };

export class TimelineRun extends SimulatedRun {
  /** The total time without a leader that can commit. */
  outageMs = 0;
  /** When the present outage began, in ticks. */
  downSince: number | null = null;
  /** Whether a member could not stall or stop, because it had already done either. */
  hasSkippedFault = false;
  /** If this is set, it gets each step. */
  recorded: RunStep[] | null = null;

  #events: { at: number; act: () => void }[] = [];
  #slow: SlowLinks[] = [];
  #quality: { roundTripMs: number; loss: number }[] = [];
  /** How many faults cut each link. */
  readonly #cuts = new Map<number, number>();
  /** The links that a short cut holds up, with the time of its end, and that of TCP's first attempt after it. */
  readonly #held = new Map<number, { repairAt: number; retryAt?: number }>();
  #leader = noNode;

  constructor(
    simulator: Simulator,
    states: readonly LinkedState[],
    readonly timeline: Timeline,
  ) {
    super(simulator, states);
  }

  run(): this {
    const { network, faults, durationMs, writesPerSecond } = this.timeline;
    const { tickMs, timeoutMs, drawFraction, graph } = this.simulator;
    this.#setSlow(network.map((slow) => ({ ...slow, links: this.#listLinks(slow.links) })));
    this.start(graph.drawOrder);
    const longestMs = Math.max(...this.#quality.map(({ roundTripMs }) => roundTripMs));
    const warmUpMs = 2 * tickMs + longestMs + drawFraction() * timeoutMs;
    for (const fault of faults) this.#after(warmUpMs + fault.atMs, () => this.#begin(fault));
    const lastMs = Math.max(
      0,
      ...faults.map(({ atMs, forMs }) => atMs + (forMs < Infinity ? forMs : 0)),
    );
    const end = (warmUpMs + (durationMs ?? lastMs + 20 * timeoutMs)) / tickMs;

    // A write resets the followers' timers, so only the last one before a fault matters. All would cost ten times as much.
    for (const { atMs } of writesPerSecond > 0 ? faults : []) {
      const ageMs = Math.min(tickMs, (-1000 * Math.log(1 - drawFraction())) / writesPerSecond);
      this.#after(warmUpMs + atMs - ageMs, () =>
        this.take({ kind: "propose", member: this.#findLeader() }),
      );
    }

    while (this.now < end && (this.#events.length > 0 || !this.#isSettled())) {
      // An event precedes the steps that are due at its time.
      const event = this.#events[0];
      const isDue = event !== undefined && event.at <= Math.min(end, this.now + 1);
      this.wait(isDue ? Math.max(0, event.at - this.now - 1e-9) : Math.min(1, end - this.now));
      if (isDue) this.#events.shift()!.act();
    }
    if (this.downSince !== null) this.outageMs += (this.now - this.downSince) * tickMs;
    return this;
  }

  #after(ms: number, act: () => void): void {
    if (ms === Infinity) return;
    this.#events.push({ at: this.now + ms / this.simulator.tickMs, act });
    this.#events.sort((a, b) => a.at - b.at);
  }

  #begin(fault: Fault): void {
    const { forMs } = fault;
    switch (fault.kind) {
      case "stall":
      case "stallDisk":
        for (const member of this.#listMembers(fault.target)) {
          // Only a write meets the disk. A leader has sent it to its followers by then.
          if (fault.kind === "stallDisk" && member === this.#leader)
            this.take({ kind: "propose", member });
          if (!this.#strike({ kind: "pause", member })) continue;
          this.holdUntil(member, this.now + Math.min(forMs, 1e9) / this.simulator.tickMs);
          this.#after(forMs, () => {
            this.take({ kind: "resume", member });
            this.#applyCuts(member);
          });
        }
        return;
      case "stop":
        for (const member of this.#listMembers(fault.target)) {
          if (!this.#strike({ kind: "crash", member })) continue;
          this.#after(forMs, () => {
            this.take(createRestart(member, this.rules));
            this.#applyCuts(member);
            this.start([member]);
          });
        }
        return;
      case "moveLeader": {
        const to = this.#pick(this.#listMembers(fault.target));
        if (to !== undefined) this.take({ kind: "transfer", member: this.#findLeader(), to });
        return;
      }
      case "cut":
        for (const link of this.#listLinks(fault.links)) {
          if (forMs < readTimeoutMs) this.#hold(link, forMs);
          else {
            this.#changeCuts(link, 1);
            this.#after(forMs + this.simulator.drawFraction() * redialMs, () =>
              this.#changeCuts(link, -1),
            );
          }
        }
        return;
      case "slow": {
        const slow = { ...fault, links: this.#listLinks(fault.links) };
        this.#setSlow([...this.#slow, slow]);
        this.#after(forMs, () => this.#setSlow(this.#slow.filter((each) => each !== slow)));
      }
    }
  }

  #strike(action: MemberAction): boolean {
    const hasStruck = this.take(action) !== null;
    this.hasSkippedFault ||= !hasStruck;
    return hasStruck;
  }

  // Targets

  /** Without a leader, this is the one that led last. */
  #findLeader(): NodeId {
    const leaders = this.members.filter(({ up, node }) => up && node.role === "leader");
    return (this.#leader = maxBy(leaders, ({ node }) => node.term)?.node.id ?? this.#leader);
  }

  #listMembers(target: Target): readonly NodeId[] {
    if (typeof target !== "string") return target;
    const leader = this.#findLeader();
    if (target === "leader") return [leader];
    if (target === "leader-zone") return this.timeline.zones.find((zone) => zone.includes(leader))!;
    const follower = this.#pick(this.members.filter(({ up, node }) => up && node.id !== leader));
    return follower === undefined ? [] : [follower.node.id];
  }

  #pick<Item>(items: readonly Item[]): Item | undefined {
    return items[Math.floor(this.simulator.drawFraction() * items.length)];
  }

  #listLinks({ from, to, oneWay }: Links): Link[] {
    const sources = this.#listMembers(from);
    const sinks = to
      ? this.#listMembers(to)
      : this.rules.members.filter((id) => !sources.includes(id));
    const links: Link[] = [];
    for (const a of sources)
      for (const b of sinks) if (a !== b) links.push([a, b], ...(oneWay ? [] : [[b, a] as const]));
    return links;
  }

  // The network

  #indexOf(from: NodeId, to: NodeId): number {
    return (from - 1) * this.members.length + to - 1;
  }

  #setSlow(slow: SlowLinks[]): void {
    this.#slow = slow;
    this.#quality = Array.from({ length: this.members.length ** 2 }, () => ({
      roundTripMs: 1,
      loss: 0,
    }));
    for (const { links, roundTripMs, loss } of slow)
      for (const [from, to] of links) {
        const quality = this.#quality[this.#indexOf(from, to)]!;
        quality.roundTripMs = roundTripMs ?? quality.roundTripMs;
        quality.loss = loss ?? quality.loss;
      }
  }

  #changeCuts([from, to]: Link, change: number): void {
    const index = this.#indexOf(from, to);
    this.#cuts.set(index, (this.#cuts.get(index) ?? 0) + change);
    this.#applyCuts(from);
  }

  /** The model keeps a cut at the sender, and cannot change it while that is down or stalled. */
  #applyCuts(member: NodeId): void {
    for (const to of this.rules.members) {
      const isCut = (this.#cuts.get(this.#indexOf(member, to)) ?? 0) > 0;
      if (isCut === canReach(this.members, member, to))
        this.take({ kind: isCut ? "cut" : "heal", member, link: { to, oneWay: true } });
    }
  }

  /** A connection survives a short cut, and loses nothing. But it is silent until TCP tries again. */
  #hold([from, to]: Link, forMs: number): void {
    const { tickMs } = this.simulator;
    const index = this.#indexOf(from, to);
    const hold = this.#held.getOrInsert(index, { repairAt: 0 });
    const repairAt = (hold.repairAt = Math.max(hold.repairAt, this.now + forMs / tickMs));
    this.#measure();
    this.#after(forMs, () =>
      this.#after(Math.max(0, (hold.retryAt ?? 0) - this.now) * tickMs, () => {
        if (hold.repairAt === repairAt) this.#held.delete(index);
        this.#measure();
      }),
    );
  }

  /** TCP turns a lost packet into a delay, of this message and of all behind it. */
  protected override drawLatency(from: NodeId, to: NodeId): number | null {
    if (!this.members[to - 1]!.up) return null;
    const { drawFraction, tickMs } = this.simulator;
    const { roundTripMs, loss } = this.#quality[this.#indexOf(from, to)]!;
    const hold = this.#held.size > 0 ? this.#held.get(this.#indexOf(from, to)) : undefined;
    const cutMs = hold === undefined ? 0 : (hold.repairAt - this.now) * tickMs;

    let waitMs = 0;
    while (waitMs < cutMs || (loss > 0 && drawFraction() < loss))
      waitMs += Math.max(waitMs, roundTripMs + minRetransmissionMs);
    let sentAt = this.now + Math.min(waitMs, readTimeoutMs) / tickMs;
    if (cutMs > 0)
      sentAt = hold!.retryAt! >= hold!.repairAt ? hold!.retryAt! : (hold!.retryAt = sentAt);
    return (
      sentAt - this.now + ((roundTripMs / 2) * (1 + jitter * (2 * drawFraction() - 1))) / tickMs
    );
  }

  // The measurement

  override take(action: MemberAction): SimulatedStep | null {
    const before = this.members[action.member - 1]!.node;
    const step = super.take(action);
    if (step === null) return null;
    const { node } = step.member;
    this.recorded?.push(this.#toRunStep(action, before, step));

    const isRoutine = action.kind === "tick" || action.kind === "deliver";
    const isSame =
      node.term === before.term && node.role === before.role && node.commit === before.commit;
    if (!isRoutine || !isSame || node.leadTransferee !== before.leadTransferee) this.#measure();
    return step;
  }

  #measure(): void {
    this.#findLeader();
    if (this.#findCommittingLeader() === undefined) this.downSince ??= this.now;
    else if (this.downSince !== null) {
      this.outageMs += (this.now - this.downSince) * this.simulator.tickMs;
      this.downSince = null;
    }
  }

  #toRunStep(
    action: MemberAction,
    before: Member["node"],
    { member, sent, effects }: SimulatedStep,
  ): RunStep {
    if (effects === null) return { action };
    const result = {
      node: { ...member.node, timeoutOpen: false },
      sent: structuredClone(sent),
      panic: member.panic,
      events: [],
    };
    const rules = this.simulator.cluster.memberRules[action.member - 1]!;
    return { action, call: { node: before, rules, result } as unknown as RunStep["call"] };
  }

  /** Returns a leader that has committed an entry of its term, takes writes, and has a quorum that runs. */
  #findCommittingLeader(): Member | undefined {
    const running = this.members.map((member) =>
      member.paused === undefined ? member : { ...member, up: false },
    );
    for (const index of this.#held.keys()) {
      const [from, to] = [
        Math.floor(index / running.length),
        asNodeId((index % running.length) + 1),
      ];
      running[from] = setLinkBroken(running[from]!, { to, oneWay: true }, true);
    }
    return listLeadersWithQuorum(running, this.simulator.quorum).find(
      ({ node }) =>
        logTermAt(node.log, node.commit) === node.term && node.leadTransferee === noNode,
    );
  }

  /** Tests whether nothing can depose the leader any more, so that the run may end. */
  #isSettled(): boolean {
    const { members, simulator } = this;
    const { tickMs, hasBuiltInRules, shortestTimeoutMs } = simulator;
    const isFast = ({ roundTripMs, loss }: { roundTripMs: number; loss: number }) =>
      loss === 0 && (1 + jitter) * roundTripMs + 2 * tickMs <= shortestTimeoutMs;
    if (this.downSince !== null || !hasBuiltInRules || !this.#quality.every(isFast)) return false;

    const leader = this.#findCommittingLeader()!;
    const isCalm = (member: Member) =>
      areLinked(leader, member) &&
      followsLeader(member, leader) &&
      member.node.electionElapsed <= 1;
    const calm = members.filter((member) => member === leader || isCalm(member));
    const isHarmless = ({ up, node }: Member) =>
      !up || calm.every((other) => !canReach(members, node.id, other.node.id));
    return (
      members.every((member) => calm.includes(member) || isHarmless(member)) &&
      !this.hasInFlight(({ term }) => term > leader.node.term)
    );
  }
}
