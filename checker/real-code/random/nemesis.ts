/**
 * Provides the building blocks of all actions: taking a step, delivering a message, and choosing
 * members. As in Jepsen, the *nemesis* is the part of a test that causes the faults.
 *
 * There is no separate command for losing or delaying a message. Instead, each action involves only
 * some members, and delivers only the messages that were sent since it began. Everything else stays
 * in flight, until a later action picks it or the run ends. For example, an election among n1 and
 * n2 leaves n1's vote request to n3 in flight, and n3 may receive it three terms later.
 *
 * The nemesis knows about terms, logs and majorities, on which Raft's safety rests. It knows no
 * type of message, so it works with any library.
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

/** Delayed messages beyond this number are dropped, oldest first, to keep long runs fast. */
const maxDelayed = 120;
/** Bounds the work after one step, in case each job of a member starts another one forever. */
const maxJobsPerStep = 20;

/** A step that is about to be taken. */
export interface PlannedStep {
  readonly op: StepOp;
  readonly member: number;
  readonly arg?: number;
  readonly message?: RunMessage;
  readonly job?: Job;
}

/** A run that has been set up. `drive` takes its steps. */
export interface PlannedRun {
  readonly nemesis: Nemesis;
  readonly drive: () => Promise<void>;
}

/** Whether one attempt of a scripted action, such as electing a chosen member, reached its goal. */
export interface ActionResult {
  readonly name: string;
  readonly hasSucceeded: boolean;
}

export class Nemesis {
  readonly actionResults: ActionResult[] = [];
  /** The member that `runElection` has just elected, until it gets its first write. */
  newLeader: number | undefined;
  /** The actions and faults used so far. The benchmark reads them to tell what found a bug. */
  readonly usedFeatures: SearchFeature[] = [];
  /** The ID of the current action's first step. Messages that were sent before it count as delayed. */
  actionStart = 0;
  /**
   * True once voters have ignored a candidate in this run. The library then probably has leases, as
   * with CheckQuorum, and later elections start by letting those expire.
   */
  hasSeenLease = false;
  /**
   * Called after a step, to follow up a risky state (follow-ups.ts). Returns true if it took any
   * steps.
   */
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

  /**
   * Whether setting up an election may restart members, which is the quickest way to end a lease or
   * a leadership.
   */
  get mayRestart(): boolean {
    return this.isEnabled("restart");
  }

  get electionTicks(): number {
    return this.run.options.hello.electionTicks;
  }

  takeStep(op: StepOp, member: number, arg = 0): Promise<void> {
    return this.#takeStepAndFinishJobs({ op, member, arg });
  }

  deliver(message: RunMessage): Promise<void> {
    return this.#takeStepAndFinishJobs({ op: "deliver", member: message.to, message });
  }

  endJob(member: number, job: Job, op: "finish" | "fail"): Promise<void> {
    return this.#takeStepAndFinishJobs({ op, member, job });
  }

  /**
   * Whether a partition or a delay holds the message back. Only scenarios do that
   * (scenario-driver.ts).
   */
  isHeld(_message: RunMessage): boolean {
    return false;
  }

  /**
   * Whether a job of a stalled member must stay pending. The other jobs are finished after each
   * step.
   */
  protected isSlow(_member: number, job: Job): boolean {
    return this.faultMix.slowJobs.includes(job.kind);
  }

  waitsForDisk(member: number): boolean {
    return this.run.stalled.has(member) && this.faultMix.slowJobs.includes("write");
  }

  /** Whether messages can pass between two members, in both directions. */
  areConnected(_a: number, _b: number): boolean {
    return true;
  }

  /** Whether a fault may keep the member from doing its part in an action. */
  isImpaired(member: number): boolean {
    return this.run.stalled.has(member) || this.run.states[member]!.isStopped;
  }

  /**
   * Counts an attempt of a scripted action. The actions assume things about the library, such as when
   * it accepts a write. If an assumption is wrong, they fail silently, and so does the search. Call
   * this only for attempts that should succeed, so that a low success rate is worth a warning.
   */
  recordAction(name: string, hasSucceeded: boolean): void {
    this.actionResults.push({ name, hasSucceeded });
  }

  /** Tests whether a member should get a quorum from `group`, given the faults in force and the logs. */
  hasSupport(member: number, group: readonly number[]): boolean {
    const supporters = group.filter(
      (id) => !this.isImpaired(id) && this.areConnected(member, id) && !this.isAhead(id, member),
    );
    const isVoter = this.run.votersOf(member).includes(member);
    return isVoter && supporters.includes(member) && this.isQuorum(member, supporters);
  }

  /** Tests whether `ids` are a quorum of the configuration that `member` has. */
  isQuorum(member: number, ids: readonly number[]): boolean {
    return isQuorumOf({ ...this.run.states[member]!, voters: this.run.votersOf(member) }, ids);
  }

  #takeStepAndFinishJobs(step: PlannedStep): Promise<void> {
    const taken = this.take(step);
    if (!this.run.stalled.has(step.member)) return taken;
    return taken.then(() => this.finishJobs(step.member));
  }

  /** Finishes the jobs of a stalled member that are not slow, one by one. */
  protected async finishJobs(member: number): Promise<void> {
    for (let left = maxJobsPerStep; left > 0 && this.isEnabled("finish"); left -= 1) {
      const job = this.run.states[member]!.jobs.find((each) => !this.isSlow(member, each));
      if (job === undefined) return;
      await this.take({ op: "finish", member, job });
    }
  }

  /** Takes a step. If it is a delivery, also records it in the coverage map. */
  protected async take(step: PlannedStep): Promise<void> {
    const { run, coverage } = this;
    const deliveries = step.message && coverage.noteDelivery(run, step.message);
    await this.give(step);
    if (deliveries) coverage.noteEffect(deliveries, run.observations.at(-1)!);
  }

  /** Sends the step to the adapter, and does nothing else. */
  protected give({ op, member, arg, message, job }: PlannedStep): Promise<void> {
    const seed = drawSeed(this.random);
    if (message) return this.run.deliver(message, seed);
    if (job) return this.run.endJob(member, job, op === "fail" ? op : "finish", seed);
    return this.run.takeNewStep(op, member, seed, arg);
  }

  /**
   * Starts a new action, which delays every message that is now in flight.
   *
   * On a stream, a new message cannot overtake an old one, so the old ones would arrive with the
   * new action after all. The only way to be rid of them is to break their connection.
   */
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

  /** Tests whether the election of `member` may begin with a leadership transfer from `leader`. */
  mayElectByTransfer(_leader: number, _member: number): boolean {
    return true;
  }

  isLeader(member: number): boolean {
    return this.run.states[member]!.isLeader;
  }

  listLeaders(): number[] {
    return this.members.filter((id) => this.isLeader(id));
  }

  findNewestLeader(): number | undefined {
    const leaders = this.listLeaders();
    if (leaders.length < 2 || this.highestTerm > 0) return maxBy(leaders, (id) => this.termOf(id));
    // The adapter reports no terms, so take the leader that was elected last.
    return this.run.observations.findLast(
      ({ member, before }) => leaders.includes(member) && !before.isLeader,
    )?.member;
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

  /**
   * Tests whether a member could be elected: a majority of its voters, not counting those that are
   * `unavailable`, have logs that are no better than its own.
   */
  couldWin(member: number, unavailable: readonly number[] = []): boolean {
    const voters = this.run.votersOf(member);
    const willing = voters.filter((id) => !unavailable.includes(id) && !this.isAhead(id, member));
    return voters.includes(member) && 2 * willing.length > voters.length;
  }

  /**
   * Returns the member, followed by just enough of its voters for a majority. Voters for which
   * `isAvoided` is true are picked last.
   */
  pickQuorum(member: number, isAvoided: (id: number) => boolean = () => false): number[] {
    const voters = this.run.votersOf(member);
    const others = this.random.shuffle(voters.filter((id) => id !== member));
    const avoidedLast = (a: number, b: number): number =>
      Number(isAvoided(a)) - Number(isAvoided(b));
    others.sort(avoidedLast);
    const needed = Math.floor(voters.length / 2) + (voters.includes(member) ? 0 : 1);
    const quorum = [member, ...others.slice(0, needed)];

    // A joint configuration also needs a majority of the outgoing voters. Half of the time we omit
    // them, to find a library that forgets this.
    const state = this.run.states[member]!;
    if (!state.outgoing?.length || this.random.chance(evenChancePercent)) return quorum;
    for (const id of this.random.shuffle(state.outgoing).sort(avoidedLast))
      if (!quorum.includes(id) && !isQuorumOf(state, quorum)) quorum.push(id);
    return quorum;
  }

  /**
   * Picks the members that take part in an action at `member`: all, a quorum, a pair, or a random
   * subset.
   */
  pickGroup(member: number): readonly number[] {
    const { random, members } = this;
    if (random.chance(this.faultMix.connected)) return members;
    if (random.chance(evenChancePercent)) return this.pickQuorum(member);
    if (random.chance(evenChancePercent)) return [member, random.pick(members)];
    return members.filter((id) => id === member || random.chance(evenChancePercent));
  }
}
