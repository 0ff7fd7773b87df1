/**
 * Takes the steps of a scenario, and keeps its faults in force between them.
 *
 * In a random run, a fault lasts for one action. In a scenario, it lasts until it is ended: after
 * `cut 3`, every later step must keep n3's messages from arriving, until `heal`. The driver therefore
 * remembers which links are blocked, which messages are delayed and which jobs are stalled.
 *
 * It is a nemesis, so that scenarios can use the same elections and deliveries as random runs. But it
 * causes no fault by chance. Faults come only from the script, and from the FaultInjector, which can
 * intercept each step.
 */

import { union } from "es-toolkit";

import { maxMembers, type JobKind } from "#checker/real-code/protocol/schema.ts";
import type { CoverageMap } from "#checker/real-code/random/coverage-map.ts";
import { faultFreeMix } from "#checker/real-code/random/fault-mix.ts";
import type { FeatureCheck } from "#checker/real-code/random/features.ts";
import { Nemesis, type PlannedStep } from "#checker/real-code/random/nemesis.ts";
import type { Job } from "#checker/real-code/run/member-state.ts";
import type { RunMessage } from "#checker/real-code/run/network.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import { evenChancePercent, type Random } from "#checker/core/random.ts";

/** The connection from one member to another, in one direction. */
export interface DirectedLink {
  readonly from: number;
  readonly to: number;
}

/** What happens to the messages on a blocked link when it is healed. */
type Outcome = "dropped" | "delayed";

const keyOf = ({ from, to }: DirectedLink): number => from * (maxMembers + 1) + to;

export class ScenarioDriver extends Nemesis {
  /** If set, this is called for each step. It must call `take` to let the step happen. */
  interceptor: ((step: PlannedStep, take: () => Promise<void>) => Promise<void>) | null = null;
  hasInjectedFault = false;

  /** A partitioned member gets no ticks, so a partitioned leader does not notice that it is alone. */
  readonly #partitioned = new Set<number>();
  readonly #blockedLinks = new Map<number, Outcome>();
  #delayedMessages: RunMessage[] = [];
  #delayedJobs: { readonly member: number; readonly job: Job }[] = [];
  readonly #stalledKinds = new Map<number, readonly JobKind[]>();
  readonly #stalledByScript = new Set<number>();

  /**
   * @param variesElections - Whether half of the elections start with a leadership transfer. That finds
   *   a library which spares the transferee some checks. But the old leader's message reaches the
   *   transferee even through a partition, which a user's script would not expect.
   */
  constructor(
    run: Run,
    random: Random,
    coverage: CoverageMap,
    isEnabled: FeatureCheck,
    variesElections: boolean,
  ) {
    const usesTransfers = variesElections && isEnabled("transfer") && isEnabled("overtaking");
    const electByTransfer = usesTransfers ? evenChancePercent : 0;
    super(run, random, coverage, isEnabled, { ...faultFreeMix, electByTransfer });
  }

  /** The leader with the highest term. If there is none, requests go to n1. */
  get leader(): number {
    return this.findNewestLeader() ?? 1;
  }

  /** Skips the coverage map. Scenarios repeat their situations so often that those would look common. */
  protected override take(step: PlannedStep): Promise<void> {
    return this.interceptor?.(step, () => this.give(step)) ?? this.give(step);
  }

  /** A restart before the injected fault would be a second fault, which nobody asked for. */
  override get mayRestart(): boolean {
    return this.hasInjectedFault && this.isEnabled("restart");
  }

  /** After a fault, it is normal for an action to miss its goal. */
  override recordAction(name: string, hasSucceeded: boolean): void {
    if (!this.hasInjectedFault) super.recordAction(name, hasSucceeded);
  }

  // The network

  override isHeld(message: RunMessage): boolean {
    if (this.#blockedLinks.has(keyOf(message))) return true;
    // On a stream, a delayed message also holds back everything behind it.
    if (this.isStream) return this.#delayedMessages.some((held) => keyOf(held) === keyOf(message));
    return this.#delayedMessages.includes(message);
  }

  override areConnected(a: number, b: number): boolean {
    const links = [keyOf({ from: a, to: b }), keyOf({ from: b, to: a })];
    return !links.some((link) => this.#blockedLinks.has(link));
  }

  /**
   * A leader first sends its transferee the entries that it lacks. If the scenario has partitioned the
   * leader in order to lose those entries, a transfer would carry them across the partition.
   */
  override mayElectByTransfer(leader: number, member: number): boolean {
    return this.areConnected(leader, member) || !this.isAhead(leader, member);
  }

  /** Lists the members that are not partitioned. */
  listConnected(): number[] {
    return this.members.filter((id) => !this.#partitioned.has(id));
  }

  partition(member: number, outcome: Outcome): void {
    this.#partitioned.add(member);
    for (const link of this.#listLinks(member)) this.blockLink(link, outcome);
  }

  /** Once a link drops its messages, it keeps doing so until it is healed. */
  blockLink(link: DirectedLink, outcome: Outcome): void {
    const drops = !this.isEnabled("late") || this.#blockedLinks.get(keyOf(link)) === "dropped";
    this.#blockedLinks.set(keyOf(link), drops ? "dropped" : outcome);
  }

  /** Lists the messages in flight on these links, except those that a link drops. */
  listWaitingMessages(links: readonly DirectedLink[]): RunMessage[] {
    const keys = links.map(keyOf).filter((key) => this.#blockedLinks.get(key) !== "dropped");
    return this.run.network.inFlight.filter((message) => keys.includes(keyOf(message)));
  }

  /** Ends all partitions. The messages that they have delayed stay in flight. */
  async reconnect(): Promise<void> {
    this.#partitioned.clear();
    await this.#unblock(this.members.flatMap((id) => this.#listLinks(id)));
  }

  /** Ends all partitions, and delivers the messages that they have delayed. */
  async heal(): Promise<void> {
    this.#partitioned.clear();
    await this.healLinks(this.members.flatMap((id) => this.#listLinks(id)));
  }

  /** Heals a member's links, except those to other partitioned members. Returns whether anything changed. */
  async healMember(member: number): Promise<boolean> {
    const wasPartitioned = this.#partitioned.delete(member);
    const links = this.#listLinks(member).filter(
      ({ from, to }) => !this.#partitioned.has(from) && !this.#partitioned.has(to),
    );
    return (await this.healLinks(links)) || wasPartitioned;
  }

  /** Unblocks links, and delivers the messages that they have delayed. Returns whether any was blocked. */
  async healLinks(links: readonly DirectedLink[]): Promise<boolean> {
    const blocked = links.filter((link) => this.#blockedLinks.has(keyOf(link)));
    const waiting = this.listWaitingMessages(blocked);
    await this.#unblock(blocked);
    // A fault during one of these deliveries may block a link again.
    for (const message of waiting) if (!this.isHeld(message)) await this.deliverInOrder([message]);
    return blocked.length > 0;
  }

  async #unblock(links: readonly DirectedLink[]): Promise<void> {
    const dropping = links.map(keyOf).filter((key) => this.#blockedLinks.get(key) === "dropped");
    const dropped = this.run.network.inFlight.filter(
      (message) => dropping.includes(keyOf(message)) && !this.#delayedMessages.includes(message),
    );
    for (const link of links) this.#blockedLinks.delete(keyOf(link));
    await this.dropMessages(dropped);
  }

  #listLinks(member: number): DirectedLink[] {
    return this.members
      .filter((peer) => peer !== member)
      .flatMap((peer) => [
        { from: member, to: peer },
        { from: peer, to: member },
      ]);
  }

  /** Skips a message that is no longer in flight, or that would overtake another one on a stream. */
  async deliverInOrder(messages: readonly RunMessage[]): Promise<void> {
    const { network } = this.run;
    for (const message of messages) {
      const possible = this.isStream ? network.listDeliverable() : network.inFlight;
      if (possible.includes(message)) await this.deliver(message);
    }
  }

  /** A stream cannot lose a single message, so there we break the message's connection. */
  async dropMessages(messages: readonly RunMessage[]): Promise<void> {
    const { network } = this.run;
    if (!this.isStream) {
      network.inFlight = network.inFlight.filter((message) => !messages.includes(message));
      return;
    }
    for (const message of [...messages])
      if (network.inFlight.includes(message))
        await this.give({ op: "disconnect", member: message.from, arg: message.to });
  }

  /** Holds one message back until `releaseMessages`. If it has already arrived, it then arrives again. */
  delayMessage(message: RunMessage): void {
    this.#delayedMessages.push(message);
  }

  async releaseMessages(): Promise<void> {
    const delayed = this.#delayedMessages;
    this.#delayedMessages = [];
    for (const message of delayed)
      if (this.run.network.listDeliverable().includes(message)) await this.deliver(message);
  }

  // Disks and state machines

  /** An adapter may use a job's ID again after a restart, so we also compare the step that started it. */
  protected override isSlow(member: number, { id, cause, kind }: Job): boolean {
    if (this.#stalledKinds.get(member)?.includes(kind)) return true;
    return this.#delayedJobs.some(
      (delayed) =>
        delayed.member === member && delayed.job.id === id && delayed.job.cause === cause,
    );
  }

  override waitsForDisk(member: number): boolean {
    if (!this.isEnabled("finish")) return this.run.stalled.has(member);
    return this.run.states[member]!.jobs.some(({ kind }) => kind === "write");
  }

  override isImpaired(member: number): boolean {
    return this.#stalledKinds.has(member) || this.run.states[member]!.isStopped;
  }

  /** Keeps one job pending until `releaseJobs`. */
  delayJob(member: number, job: Job): void {
    this.#delayedJobs.push({ member, job });
  }

  /** Keeps all of a member's jobs of these kinds pending until `releaseJobs`, including future ones. */
  async delayJobs(member: number, kinds: readonly JobKind[]): Promise<void> {
    this.#stalledKinds.set(member, union(this.#stalledKinds.get(member) ?? [], kinds));
    if (!this.run.stalled.has(member)) await this.takeStep("stall", member);
  }

  /** Like `delayJobs`, but later steps know of the stall, and do not wait for the member to catch up. */
  stallForScript(member: number, kinds: readonly JobKind[]): Promise<void> {
    this.#stalledByScript.add(member);
    return this.delayJobs(member, kinds);
  }

  isStalledByScript(member: number): boolean {
    return this.#stalledByScript.has(member);
  }

  /** Stops delaying a member's jobs, without finishing them. */
  forgetStall(member: number): void {
    this.#delayedJobs = this.#delayedJobs.filter((delayed) => delayed.member !== member);
    this.#stalledKinds.delete(member);
    this.#stalledByScript.delete(member);
  }

  /** Finishes the pending jobs of these members, and stops delaying new ones. */
  async releaseJobs(members = this.members): Promise<void> {
    for (const member of members) this.forgetStall(member);
    for (const member of [...this.run.stalled].filter((id) => members.includes(id))) {
      if (this.isEnabled("finish")) await this.finishJobs(member);
      else await this.takeStep("sync", member);
    }
  }
}
