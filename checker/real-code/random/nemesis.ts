/**
 * The state that the moves of one run share, and their smallest parts: a step, a delivery, a choice of members.
 *
 * A run is a sequence of *moves*, such as "elect somebody" or "let the leader write". Each reaches only some
 * members, and only its own messages flow. What it leaves in flight is delayed, until a later move picks it.
 * The moves know what Raft's safety rests on (terms, logs and majorities), but no type of message.
 */

import { maxBy } from "es-toolkit";

import { drawSeed } from "#checker/real-code/run/fault-free-cluster.ts";
import { hasBetterLog, isQuorumOf, type Job } from "#checker/real-code/run/member-state.ts";
import { isBetween, type RunMessage } from "#checker/real-code/run/network.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { StepOp } from "#checker/real-code/run/schedule.ts";
import { evenChancePercent, type Random } from "#checker/core/random.ts";
import type { CoverageMap } from "./coverage-map.ts";
import type { SearchFeature, FeatureCheck } from "./features.ts";
import { chooseFaultMix, type FaultMix } from "./fault-mix.ts";

/** Older messages count as lost. */
const maxDelayed = 120;
/** A member whose jobs cause each other without end must not stop the run. */
const maxJobsPerStep = 20;

/** A step that is about to be taken. */
export interface PlannedStep {
  readonly op: StepOp;
  readonly member: number;
  readonly arg?: number;
  readonly message?: RunMessage;
  readonly job?: Job;
}

/** A run that is about to begin. */
export interface PlannedRun {
  readonly nemesis: Nemesis;
  readonly drive: () => Promise<void>;
}

export class Nemesis {
  /** The moves and chases so far, from which the benchmark learns what has found a bug. */
  readonly usedFeatures: SearchFeature[] = [];
  /** The ID of the current move's first step. */
  actionStart = 0;
  /** Whether voters have ignored a candidate, so that elections must first let their leases expire. */
  hasSeenLease = false;
  /** Looks for a chance to do harm after a step, and takes it. It returns true if it has taken steps. */
  followUp: () => Promise<boolean> | boolean = () => false;

  constructor(
    readonly run: Run,
    readonly random: Random,
    readonly coverage: CoverageMap,
    readonly isEnabled: FeatureCheck,
    readonly faultMix: FaultMix = chooseFaultMix(random, run, isEnabled),
  ) {}

  get members(): readonly number[] {
    return this.run.members;
  }

  get isStream(): boolean {
    return this.run.network.kind === "stream";
  }

  /** Whether an election may restart members, which ends their leases and their offices at once. */
  get mayRestart(): boolean {
    return this.isEnabled("restart");
  }

  get electionTicks(): number {
    return this.run.options.hello.electionTicks;
  }

  takeStep(op: StepOp, member: number, arg = 0): Promise<void> {
    return this.#takeWithJobs({ op, member, arg });
  }

  deliver(message: RunMessage): Promise<void> {
    return this.#takeWithJobs({ op: "deliver", member: message.to, message });
  }

  endJob(member: number, job: Job, op: "finish" | "fail"): Promise<void> {
    return this.#takeWithJobs({ op, member, job });
  }

  /** Whether a message is kept from arriving with the others of its move. */
  isHeld(_message: RunMessage): boolean {
    return false;
  }

  /** Whether a job of a stalled member has to wait. */
  protected isSlow(_member: number, job: Job): boolean {
    return this.faultMix.slowJobs.includes(job.kind);
  }

  waitsForDisk(member: number): boolean {
    return this.run.stalled.has(member) && this.faultMix.slowJobs.includes("write");
  }

  #takeWithJobs(input: PlannedStep): Promise<void> {
    const taken = this.take(input);
    if (!this.run.stalled.has(input.member)) return taken;
    return taken.then(() => this.finishJobs(input.member));
  }

  /** Finishes the jobs of a stalled member that are not slow, one by one. */
  protected async finishJobs(member: number): Promise<void> {
    for (let left = maxJobsPerStep; left > 0 && this.isEnabled("finish"); left -= 1) {
      const job = this.run.states[member]!.jobs.find((each) => !this.isSlow(member, each));
      if (job === undefined) return;
      await this.take({ op: "finish", member, job });
    }
  }

  /** Takes a step, and tells the guide of a delivery. */
  protected async take(input: PlannedStep): Promise<void> {
    const { run, coverage: guide } = this;
    const deliveries = input.message && guide.noteDelivery(run, input.message);
    await this.give(input);
    if (deliveries) guide.noteEffect(deliveries, run.observations.at(-1)!);
  }

  protected give({ op, member, arg, message, job }: PlannedStep): Promise<void> {
    const seed = drawSeed(this.random);
    if (message) return this.run.deliver(message, seed);
    if (job) return this.run.endJob(member, job, op === "fail" ? op : "finish", seed);
    return this.run.takeNewStep(op, member, seed, arg);
  }

  /** Delays all that is in flight. A stream cannot be overtaken, so its connections may break instead. */
  async beginAction(): Promise<void> {
    const { network } = this.run;
    this.actionStart = this.run.nextStepId;
    if (!this.isStream) {
      if (network.inFlight.length > maxDelayed)
        network.inFlight = network.inFlight.slice(-maxDelayed);
      return;
    }
    for (const a of this.members) {
      for (const b of this.members.slice(a)) {
        const isBusy = network.inFlight.some((message) => isBetween(message, a, b));
        if (isBusy && this.random.chance(this.faultMix.disconnect))
          await this.takeStep("disconnect", a, b);
      }
    }
  }

  isLeader(member: number): boolean {
    return this.run.states[member]!.isLeader;
  }

  listLeaders(): number[] {
    return this.members.filter((id) => this.isLeader(id));
  }

  findNewestLeader(): number | undefined {
    return maxBy(this.listLeaders(), (id) => this.termOf(id));
  }

  termOf(member: number): number {
    return this.run.states[member]!.term ?? 0;
  }

  get highestTerm(): number {
    return Math.max(...this.members.map((id) => this.termOf(id)));
  }

  isAhead(member: number, other: number): boolean {
    return hasBetterLog(this.run.states[member]!, this.run.states[other]!);
  }

  /** Tests whether a majority of a member's own voters could vote for it, without those that are `unavailable`. */
  couldWin(member: number, unavailable: readonly number[] = []): boolean {
    const voters = this.run.votersOf(member);
    const willing = voters.filter((id) => !unavailable.includes(id) && !this.isAhead(id, member));
    return voters.includes(member) && 2 * willing.length > voters.length;
  }

  /** Returns a member, and just enough of its voters for a majority. */
  pickQuorum(member: number, isShunned: (id: number) => boolean = () => false): number[] {
    const voters = this.run.votersOf(member);
    const others = this.random.shuffle(voters.filter((id) => id !== member));
    const byFavor = (a: number, b: number): number => Number(isShunned(a)) - Number(isShunned(b));
    others.sort(byFavor);
    const needed = Math.floor(voters.length / 2) + (voters.includes(member) ? 0 : 1);
    const quorum = [member, ...others.slice(0, needed)];

    // Whether a library wrongly does without the old half of a joint configuration shows only if that is left out.
    const state = this.run.states[member]!;
    if (!state.outgoing?.length || this.random.chance(evenChancePercent)) return quorum;
    for (const id of this.random.shuffle(state.outgoing).sort(byFavor))
      if (!quorum.includes(id) && !isQuorumOf(state, quorum)) quorum.push(id);
    return quorum;
  }

  /** Picks the members that a move at `member` reaches. */
  pickGroup(member: number): readonly number[] {
    const { random, members } = this;
    if (random.chance(this.faultMix.connected)) return members;
    if (random.chance(evenChancePercent)) return this.pickQuorum(member);
    if (random.chance(evenChancePercent)) return [member, random.pick(members)];
    return members.filter((id) => id === member || random.chance(evenChancePercent));
  }
}
