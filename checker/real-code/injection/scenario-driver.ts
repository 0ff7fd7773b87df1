/**
 * A nemesis that does no harm of its own, and holds what a scenario or a fault has left in force: a member that is cut
 * off, a delayed message or a slow job. It hands each step to its director, which may strike there.
 */

import { union } from "es-toolkit";

import type { JobKind } from "#checker/real-code/protocol/schema.ts";
import { hasOpenEntry, type Job } from "#checker/real-code/run/member-state.ts";
import type { RunMessage } from "#checker/real-code/run/network.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { StepOp } from "#checker/real-code/run/schedule.ts";
import { flush, passTime } from "#checker/real-code/random/deliveries.ts";
import type { CoverageMap } from "#checker/real-code/random/coverage-map.ts";
import { Nemesis, type PlannedStep } from "#checker/real-code/random/nemesis.ts";
import type { FeatureCheck } from "#checker/real-code/random/features.ts";
import { faultFreeMix } from "#checker/real-code/random/fault-mix.ts";
import { evenChancePercent, type Random } from "#checker/core/random.ts";

/** What becomes of the messages of a member that is cut off. */
type Fate = "lost" | "late";

export class ScenarioDriver extends Nemesis {
  /** Takes each step in place of the stage, by calling `take`, unless a fault prevents that. */
  direct: ((input: PlannedStep, take: () => Promise<void>) => Promise<void>) | null = null;
  hasInjectedFault = false;

  readonly #cuts = new Map<number, Fate>();
  readonly #heldLinks = new Set<string>();
  #delayed: RunMessage[] = [];
  #slowJobs: { readonly member: number; readonly job: Job }[] = [];
  readonly #heldKinds = new Map<number, readonly JobKind[]>();

  constructor(run: Run, random: Random, guide: CoverageMap, may: FeatureCheck) {
    // A library may spare an heir the checks that any other candidate must pass. The leader's message to that heir
    // is delivered at once, so it may overtake others.
    const handover = may("transfer") && may("overtaking") ? evenChancePercent : 0;
    super(run, random, guide, may, { ...faultFreeMix, electByTransfer: handover });
  }

  /** The guide is not told, since it would take the situations of the scenarios for common ones. */
  protected override take(input: PlannedStep): Promise<void> {
    return this.direct?.(input, () => this.give(input)) ?? this.give(input);
  }

  override isHeld(message: RunMessage): boolean {
    const { from, to } = message;
    if (this.#cuts.has(from) || this.#cuts.has(to) || this.#heldLinks.has(`${from}>${to}`))
      return true;
    if (this.isStream) return this.#delayed.some((held) => held.from === from && held.to === to);
    return this.#delayed.includes(message);
  }

  /** A restart lets the adapter use an ID again, so the job's cause must agree too. */
  protected override isSlow(member: number, { id, cause, kind }: Job): boolean {
    if (this.#heldKinds.get(member)?.includes(kind)) return true;
    return this.#slowJobs.some(
      (slow) => slow.member === member && slow.job.id === id && slow.job.cause === cause,
    );
  }

  /** A restart in the middle of a scenario would be a fault that the sweep has not chosen. */
  override get mayRestart(): boolean {
    return this.hasInjectedFault && this.isEnabled("restart");
  }

  override waitsForDisk(member: number): boolean {
    if (!this.isEnabled("finish")) return this.run.stalled.has(member);
    return this.run.states[member]!.jobs.some(({ kind }) => kind === "write");
  }

  listReachable(): number[] {
    return this.members.filter((id) => !this.#cuts.has(id));
  }

  partition(member: number, fate: Fate): void {
    this.#cuts.set(member, this.isEnabled("late") ? fate : "lost");
  }

  holdLink(from: number, to: number): void {
    this.#heldLinks.add(`${from}>${to}`);
  }

  async reconnect(): Promise<void> {
    const lost = this.run.network.inFlight.filter(({ from, to }) =>
      [from, to].some((id) => this.#cuts.get(id) === "lost"),
    );
    this.#cuts.clear();
    this.#heldLinks.clear();
    for (const message of lost) if (!this.#delayed.includes(message)) await this.#lose(message);
  }

  /** Reconnects, and lets what was held arrive, oldest first. */
  async heal(): Promise<void> {
    const { network } = this.run;
    const held = network.inFlight.filter((message) => this.isHeld(message));
    await this.reconnect();
    for (const message of held)
      if (network.inFlight.includes(message) && !this.isHeld(message)) await this.deliver(message);
  }

  async restartAll(): Promise<void> {
    for (const member of this.members) await this.takeStep("restart", member);
    for (const message of [...this.run.network.inFlight]) await this.#lose(message);
  }

  async #lose(message: RunMessage): Promise<void> {
    const { network } = this.run;
    if (!this.isStream) network.inFlight = network.inFlight.filter((each) => each !== message);
    else if (network.inFlight.includes(message))
      await this.give({ op: "disconnect", member: message.from, arg: message.to });
  }

  /** Holds a message back. If it has already arrived, it will arrive again. */
  delay(message: RunMessage): void {
    this.#delayed.push(message);
  }

  delayJob(member: number, job: Job): void {
    this.#slowJobs.push({ member, job });
  }

  /** Gives a command, and holds the jobs that it begins. Returns whether there are any. */
  async beginSlowJob(op: StepOp, member: number): Promise<boolean> {
    await this.takeStep("stall", member);
    await this.give({ op, member });
    const { jobs } = this.run.states[member]!;
    for (const job of jobs) this.delayJob(member, job);
    return jobs.length > 0;
  }

  /** Lets none of a member's jobs of these kinds end. */
  async delayJobs(member: number, kinds: readonly JobKind[]): Promise<void> {
    this.#heldKinds.set(member, union(this.#heldKinds.get(member) ?? [], kinds));
    if (!this.run.stalled.has(member)) await this.takeStep("stall", member);
  }

  /** Lets the delayed messages arrive. */
  async releaseMessages(): Promise<void> {
    const delayed = this.#delayed;
    this.#delayed = [];
    for (const message of delayed)
      if (this.run.network.listDeliverable().includes(message)) await this.deliver(message);
  }

  /** Lets the members do the work that they were kept from. */
  async releaseJobs(): Promise<void> {
    this.#slowJobs = [];
    this.#heldKinds.clear();
    for (const member of [...this.run.stalled]) {
      if (this.isEnabled("finish")) await this.finishJobs(member);
      else await this.takeStep("sync", member);
    }
  }
}

const patienceTimeouts = 3;
/** After a fault, a scenario may never reach its goal. */
const ticksAfterFault = 2;

export const leaderOf = (stage: ScenarioDriver): number => stage.findNewestLeader() ?? 1;

/** Lets messages arrive, and time pass, until a goal is reached and the leader's followers agree with it. */
export async function waitForConvergence(
  stage: ScenarioDriver,
  isReached = (): boolean => true,
): Promise<boolean> {
  await flush(stage, stage.members);
  for (let left = patienceTimeouts * stage.electionTicks; left > 0; left -= 1) {
    if (isSettled(stage) && isReached()) return true;
    if (stage.hasInjectedFault) left = Math.min(left, ticksAfterFault);
    await passTime(stage, stage.listReachable(), 1);
  }
  return false;
}

function isSettled(stage: ScenarioDriver): boolean {
  const { states } = stage.run;
  const leader = states[leaderOf(stage)]!;
  const followers = [...stage.run.votersOf(leaderOf(stage)), ...(leader.learners ?? [])];
  const agrees = (id: number): boolean =>
    states[id]!.commit === leader.commit && states[id]!.applied.length === leader.applied.length;
  const reachable = stage.listReachable().filter((id) => followers.includes(id));
  return leader.isLeader && !hasOpenEntry(leader) && reachable.every(agrees);
}
