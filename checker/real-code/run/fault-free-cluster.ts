/** A cluster after the faults: every clock runs, and every message arrives within a tick. */

import { union } from "es-toolkit";

import type { Random } from "#checker/core/random.ts";
import type { RunMessage } from "./network.ts";
import { canGoOn } from "./quorums.ts";
import type { Run } from "./run.ts";
import type { StepOp } from "./schedule.ts";

/** Members that answer each other without end must not stop the clocks. */
const maxDeliveriesPerTick = 100;

export const drawSeed = (random: Random): number => random.drawInteger(2 ** 31) | 0;

export class FaultFreeCluster {
  /** The number of ticks so far. */
  now = 0;
  /** The number of ticks in which the messages have not come to an end. */
  floodedTicks = 0;
  /** The running leader with the highest term, or 0 if there is none. */
  leader = 0;
  /** The tick in which that leader, or its term, last changed. */
  leaderSince = 0;
  /** A running member whose messages are all lost, or 0. */
  cutOff = 0;
  /** The members that get ticks and messages. */
  running: readonly number[];
  /** Whether an operator would by now switch off whoever is no part of the cluster. */
  isMembershipSettled = false;
  /** The members that may run. */
  readonly #available: readonly number[];
  /** The last tick in which each member was sent something that does not answer a message of its own. */
  readonly #calledAt: number[] = [];
  #leaderTerm: number | undefined;
  /** The members that have missed a message because they were not running. */
  readonly #absent = new Set<number>();

  /** @param down - The members that never run. */
  constructor(
    readonly run: Run,
    readonly random: Random,
    down: readonly number[],
  ) {
    this.#available = run.members.filter((id) => !down.includes(id));
    this.running = this.#available;
    this.#findLeader();
  }

  get electionTicks(): number {
    return this.run.options.hello.electionTicks;
  }

  /** Whether a change of members may have left those that run unable to do without those that are down. */
  get mayLackQuorum(): boolean {
    const { run } = this;
    const isWhole = this.#available.length === run.members.length;
    return !isWhole && run.hasMembershipChanges && !canGoOn(run, this.running);
  }

  /** Ends the recovery without a judgment. */
  abandon(): false {
    this.run.recovery!.isAbandoned = true;
    return false;
  }

  async tick(): Promise<void> {
    const { run, random } = this;
    this.now += 1;
    for (const member of this.running)
      if (this.#absent.delete(member)) await this.loseMessages(member);
    if (run.options.hello.ops?.includes("suspect")) await this.#reportUnreachable();
    await run.tickEach(random.shuffle(this.running), () => drawSeed(random));

    for (let left = maxDeliveriesPerTick; left > 0 && run.network.inFlight.length > 0;) {
      const wave = run.network.inFlight.splice(0, left);
      left -= wave.length;
      for (const { to, answers } of wave) {
        if (!this.running.includes(to)) this.#absent.add(to);
        if (answers?.from !== to) this.#calledAt[to] = this.now;
      }
      await run.deliverEach(
        wave.filter((message) => this.#arrives(message)),
        () => drawSeed(random),
      );
    }
    if (run.network.inFlight.length > 0) this.floodedTicks += 1;
    this.#findLeader();
    if (this.isMembershipSettled) this.#switchOffOutsiders();
  }

  takeStep(op: StepOp, member: number, arg = 0): Promise<void> {
    return this.run.takeNewStep(op, member, drawSeed(this.random), arg);
  }

  /** Gives the leader a new write. */
  write(): Promise<void> {
    return this.takeStep("propose", this.leader, this.run.nextRequest);
  }

  /** Notes something for the table that is no step. */
  mark(text: string): void {
    this.run.recovery!.marks.push({ step: this.run.nextStepId, text });
  }

  /** Lists the leader, and the voters and learners that it knows, unless they are down. */
  listLeaderAndFollowers(): number[] {
    const { leader, run } = this;
    const { outgoing = [], learners = [] } = run.states[leader]!;
    const known = [leader, ...run.votersOf(leader), ...outgoing, ...learners];
    return this.#available.filter((id) => known.includes(id));
  }

  /** Switches a spare on, before it is asked to join. */
  switchOn(member: number): void {
    this.#calledAt[member] = this.now;
    this.running = union(this.running, [member]);
  }

  /**
   * A member that was removed would disturb the others with its campaigns. But one that is joining may have to
   * catch up before any answer names it (dissertation, §4.2.1). It shows in that the others keep calling it.
   */
  #switchOffOutsiders(): void {
    const insiders = this.leader === 0 ? this.running : this.listLeaderAndFollowers();
    const isJoining = (id: number): boolean =>
      this.run.invited.has(id) &&
      this.now - (this.#calledAt[id] ?? -Infinity) <= this.electionTicks;
    this.running = this.#available.filter((id) => insiders.includes(id) || isJoining(id));
  }

  /** Loses all that is in flight between a member and the others. On a stream, that breaks its connections. */
  async loseMessages(member: number): Promise<void> {
    const { run } = this;
    for (const peer of this.running.filter((id) => id !== member)) {
      if (run.network.kind === "stream") await this.takeStep("disconnect", member, peer);
      else run.network.breakLink(member, peer);
    }
  }

  /** An eventually perfect failure detector, as the model's (model/cluster/faults/failure-detector.ts). */
  async #reportUnreachable(): Promise<void> {
    for (const to of this.running)
      for (const from of this.run.members)
        if (!this.running.includes(from) || !this.#arrives({ from, to }))
          await this.takeStep("suspect", to, from);
  }

  #arrives({ from, to }: Pick<RunMessage, "from" | "to">): boolean {
    const isLost = from !== to && (from === this.cutOff || to === this.cutOff);
    return !isLost && this.running.includes(to);
  }

  #findLeader(): void {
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
