/**
 * Runs a cluster without faults, for the liveness check. In each tick, every running member's clock
 * advances, and then messages are delivered until none is left.
 *
 * The cluster also does what an operator would. For example, a removed member that keeps campaigning
 * would disrupt the others forever, so we shut it down once the cluster has a working leader.
 */

import { union } from "es-toolkit";

import type { Random } from "#checker/core/random.ts";
import type { RunMessage } from "./network.ts";
import { canGoOn } from "./quorums.ts";
import type { Run } from "./run.ts";
import type { StepOp } from "./schedule.ts";

/** Without a limit, members that reply to each other forever would stop the clocks. */
const maxDeliveriesPerTick = 100;

/**
 * The number of election timeouts without a leader after which the clocks fall out of step.
 *
 * At first, all clocks tick before any message arrives. That is the worst case for split votes, which
 * `--max-rounds` should see. But members with equal, fixed timeouts would then split the vote forever,
 * whereas real clocks drift apart until one member asks for votes before the others time out.
 */
const lockstepTimeouts = 8;

export const drawSeed = (random: Random): number => random.drawInteger(2 ** 31) | 0;

export class FaultFreeCluster {
  /** The number of ticks so far. */
  now = 0;
  /** The number of ticks that reached `maxDeliveriesPerTick`. */
  floodedTicks = 0;
  /** The running leader with the highest term, or 0 if there is none. */
  leader = 0;
  /** The tick in which `leader` or its term last changed. */
  leaderSince = 0;
  /** A running member whose messages are all lost, or 0. */
  partitioned = 0;
  /** The members that receive ticks and messages. These are the ones that are neither down nor shut down. */
  running: readonly number[];
  /** Set this once the cluster works, so that the members outside its configuration are shut down. */
  isMembershipSettled = false;

  #down: readonly number[];
  #leaderTerm: number | undefined;
  #areClocksInStep = true;
  /** For each member, the last tick in which it was sent a message other than a reply. */
  readonly #contactedAt: number[] = [];
  /** The members that missed a message because they were not running. */
  readonly #missedMessages = new Set<number>();

  /** @param down - The members that stay down. */
  constructor(
    readonly run: Run,
    readonly random: Random,
    down: readonly number[],
  ) {
    this.#down = down;
    this.running = this.#listAvailable();
    this.#updateLeader();
  }

  async tick(): Promise<void> {
    const { run, random } = this;
    this.now += 1;
    for (const member of this.running)
      if (this.#missedMessages.delete(member)) await this.loseMessages(member);
    if (run.options.hello.ops?.includes("suspect")) await this.#reportUnreachable();

    const members = random.shuffle(this.running);
    const groups = this.#areClocksInStep ? [members] : members.map((member) => [member]);
    let deliveriesLeft = maxDeliveriesPerTick;
    for (const group of groups) {
      await run.tickEach(group, () => drawSeed(random));
      while (deliveriesLeft > 0 && run.network.inFlight.length > 0) {
        const wave = run.network.inFlight.splice(0, deliveriesLeft);
        deliveriesLeft -= wave.length;
        await this.#deliver(wave);
      }
    }
    if (run.network.inFlight.length > 0) this.floodedTicks += 1;

    this.#updateLeader();
    if (this.leader === 0 && this.now - this.leaderSince >= lockstepTimeouts * this.electionTicks)
      this.#areClocksInStep = false;
    if (this.isMembershipSettled) this.#shutDownOutsiders();
  }

  get electionTicks(): number {
    return this.run.options.hello.electionTicks;
  }

  get down(): readonly number[] {
    return this.#down;
  }

  /** Whether, after a membership change, the running members may need one that is down. See quorums.ts. */
  get mayLackQuorum(): boolean {
    const { run } = this;
    return this.#down.length > 0 && run.hasMembershipChanges && !canGoOn(run, this.running);
  }

  /** Ends the liveness check without a verdict. Returns false, which its functions use to say "stop". */
  abandon(): false {
    this.run.recovery!.isAbandoned = true;
    return false;
  }

  takeStep(op: StepOp, member: number, arg = 0): Promise<void> {
    return this.run.takeNewStep(op, member, drawSeed(this.random), arg);
  }

  /** Submits a new write to the leader. */
  write(): Promise<void> {
    return this.takeStep("propose", this.leader, this.run.nextRequest);
  }

  /** Records an event that is not a step, so that the table of a failure can show it. */
  mark(text: string): void {
    this.run.recovery!.marks.push({ step: this.run.nextStepId, text });
  }

  /** Lists the leader, and the voters and learners in its configuration, except those that are down. */
  listLeaderAndFollowers(): number[] {
    const { leader, run } = this;
    const { outgoing = [], learners = [] } = run.states[leader]!;
    const configured = [leader, ...run.votersOf(leader), ...outgoing, ...learners];
    return this.#listAvailable().filter((id) => configured.includes(id));
  }

  /** Lists the running voters other than the leader. */
  listOtherVoters(): number[] {
    const voters = this.run.votersOf(this.leader);
    return this.running.filter((id) => id !== this.leader && voters.includes(id));
  }

  /** Lets a standby member run, before the leader is asked to add it. */
  switchOn(member: number): void {
    this.#contactedAt[member] = this.now;
    this.running = union(this.running, [member]);
  }

  /** Stops a member until `reboot`. */
  async powerOff(member: number): Promise<void> {
    await this.loseMessages(member);
    this.#down = [...this.#down, member];
    this.running = this.running.filter((id) => id !== member);
    this.#updateLeader();
  }

  async reboot(member: number): Promise<void> {
    this.#down = this.#down.filter((id) => id !== member);
    this.running = union(this.running, [member]);
    // The restart itself breaks the member's connections.
    this.#missedMessages.delete(member);
    await this.takeStep("restart", member);
  }

  /** Drops everything in flight between a member and the others. On a stream, that breaks its connections. */
  async loseMessages(member: number): Promise<void> {
    const { run } = this;
    for (const peer of this.running.filter((id) => id !== member)) {
      if (run.network.kind === "stream") await this.takeStep("disconnect", member, peer);
      else run.network.breakLink(member, peer);
    }
  }

  #deliver(messages: readonly RunMessage[]): Promise<void> {
    for (const { to, answers: request } of messages) {
      if (!this.running.includes(to)) this.#missedMessages.add(to);
      if (request?.from !== to) this.#contactedAt[to] = this.now;
    }
    const arriving = messages.filter((message) => this.#canArrive(message));
    return this.run.deliverEach(arriving, () => drawSeed(this.random));
  }

  #canArrive({ from, to }: Pick<RunMessage, "from" | "to">): boolean {
    const crossesPartition = from !== to && (from === this.partitioned || to === this.partitioned);
    return !crossesPartition && this.running.includes(to);
  }

  /**
   * Shuts down the members outside the leader's configuration, except those that are joining. A new server
   * may have to catch up before any configuration names it (Ongaro's dissertation, §4.2.1). We recognize
   * such a server because the others keep sending it requests.
   */
  #shutDownOutsiders(): void {
    const insiders = this.leader === 0 ? this.running : this.listLeaderAndFollowers();
    const isJoining = (id: number): boolean =>
      this.run.invited.has(id) &&
      this.now - (this.#contactedAt[id] ?? -Infinity) <= this.electionTicks;
    this.running = this.#listAvailable().filter((id) => insiders.includes(id) || isJoining(id));
  }

  /** Acts as an eventually perfect failure detector, like the model's (model/cluster/faults/failure-detector.ts). */
  async #reportUnreachable(): Promise<void> {
    for (const to of this.running)
      for (const from of this.run.members)
        if (!this.running.includes(from) || !this.#canArrive({ from, to }))
          await this.takeStep("suspect", to, from);
  }

  #listAvailable(): number[] {
    return this.run.members.filter((id) => !this.#down.includes(id));
  }

  #updateLeader(): void {
    const { states } = this.run;
    let leader = 0;
    for (const id of this.running) {
      const { isLeader, term } = states[id]!;
      if (isLeader && (leader === 0 || term! > states[leader]!.term!)) leader = id;
    }
    const { term } = states[leader]!;
    if (leader !== this.leader || term !== this.#leaderTerm) this.leaderSince = this.now;
    this.leader = leader;
    this.#leaderTerm = term;
  }
}
