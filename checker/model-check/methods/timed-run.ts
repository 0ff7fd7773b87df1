/**
 * Runs a cluster as a discrete-event simulation, in which time is a real number of ticks. A run may
 * begin like this:
 *
 *     0.31   member 2 ticks, times out, and asks the others for their votes
 *     0.38   member 1 gets the request, and grants it
 *     0.52   member 2 gets the vote, and becomes leader
 *     0.77   member 3 ticks
 *
 * Each member ticks at its own offset. Links are FIFO, and the peers of a restarted member connect at
 * once. A subclass makes the random choices: the offsets, the latencies and the election timeouts.
 */

import type { MemberAction } from "#model/cluster/actions.ts";
import { losesInbox } from "#model/cluster/apply-action.ts";
import type { MemberStep } from "#model/cluster/concrete.ts";
import { canReach, type Member } from "#model/cluster/member.ts";
import {
  listActionsBeforeTick,
  listActionsAfterRestart,
  createRestart,
  mayActBeforeTick,
} from "#model/cluster/server-routine.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/**
 * A tick or a delivery, and when it is due. Each clock reuses one event, whose time advances with each
 * tick.
 */
interface ScheduledEvent {
  at: number;
  readonly action: MemberAction & { readonly kind: "tick" | "deliver" };
}

export abstract class TimedRun<Step extends Pick<MemberStep, "member" | "sent">> {
  now = 0;
  readonly members: Member[];
  /** The pending events, with the earliest last, because an array is quickest to change at its end. */
  #queue: ScheduledEvent[] = [];
  /** When the latest message on each link arrives. No later one may overtake it. */
  #lastArrivals: number[];

  constructor(
    readonly rules: RaftRules,
    members: readonly Member[],
  ) {
    this.members = members.slice();
    this.#lastArrivals = new Array<number>(members.length ** 2).fill(-Infinity);
  }

  /** Lets the model apply an action, with random timeouts. Returns null if the action is not possible. */
  protected abstract apply(action: MemberAction): Step | null;

  /** Returns how long a message takes, or null if it is lost. */
  protected abstract drawLatency(from: NodeId, to: NodeId, message: Message): number | null;

  /** Returns the time until the first tick of a member that starts now. */
  protected abstract drawTickOffset(member: NodeId): number;

  /** Takes an action now, and sends its messages on their way. Returns null if it is not possible. */
  take(action: MemberAction): Step | null {
    const step = this.apply(action);
    if (step === null) return null;

    const { member } = action;
    this.members[member - 1] = step.member;
    if (!step.member.up) this.#cancel(member, "tick");
    if (losesInbox(action)) this.#cancel(member, "deliver");
    for (const message of step.sent) this.#send(member, message);
    return step;
  }

  /**
   * Lets time pass. If `isOver` returns true, the events that were still due are skipped, so the run
   * must not be continued.
   */
  wait(ticks: number, isOver?: () => boolean): void {
    this.waitUntil(this.now + ticks, isOver);
  }

  waitUntil(until: number, isOver?: () => boolean): void {
    while (this.#queue.length > 0 && this.#queue.at(-1)!.at <= until && !isOver?.()) {
      const event = this.#queue.pop()!;
      this.now = event.at;
      if (event.action.kind === "tick") this.#prepareTick(event);
      this.take(event.action);
    }
    this.now = until;
  }

  /** Schedules a member's next tick, and lets its server take the actions that precede the current one. */
  #prepareTick(event: ScheduledEvent): void {
    event.at += 1;
    this.#schedule(event);

    const { members, rules } = this;
    const { member } = event.action;
    if (!mayActBeforeTick(members[member - 1]!, rules)) return;
    const awaitsSnapshot = (peer: NodeId): boolean =>
      this.hasInFlight(({ type, to }) => type === "MsgSnap" && to === peer);
    for (const action of listActionsBeforeTick(members, member, rules, awaitsSnapshot))
      this.take(action);
  }

  /** Starts the clocks of members that have just come up. */
  start(members: readonly NodeId[]): void {
    for (const member of members)
      this.#schedule({
        at: this.now + this.drawTickOffset(member),
        action: { kind: "tick", member },
      });
    for (const member of members)
      for (const action of listActionsAfterRestart(this.members[member - 1]!)) this.take(action);
  }

  /** Restarts members at one instant. The messages to them are lost, but not those that they send as they start. */
  restart(members: readonly NodeId[]): void {
    for (const member of members) {
      this.take({ kind: "crash", member });
      this.#cancel(member, "deliver");
    }
    for (const member of members) this.take(createRestart(member, this.rules));
    this.start(members);
  }

  /** The number of messages in flight, and of running clocks. */
  get appointments(): number {
    return this.#queue.length;
  }

  hasInFlight(matches: (message: Message) => boolean): boolean {
    return this.#queue.some(({ action }) => action.kind === "deliver" && matches(action.message));
  }

  /** Makes a new run go on from where another one is, as if that had happened `shift` ticks later. */
  protected continueFrom(other: TimedRun<Step>, shift = 0): void {
    this.now = other.now + shift;
    this.#queue = other.#queue.map(({ at, action }) => ({ at: at + shift, action }));
    this.#lastArrivals = other.#lastArrivals.map((at) => at + shift);
  }

  #send(from: NodeId, message: Message): void {
    const { to } = message;
    const latency = canReach(this.members, from, to) ? this.drawLatency(from, to, message) : null;
    if (latency === null) return;

    const link = (from - 1) * this.members.length + to - 1;
    const at = Math.max(this.#lastArrivals[link]!, this.now + latency);
    this.#lastArrivals[link] = at;
    this.#schedule({ at, action: { kind: "deliver", member: to, message } });
  }

  /**
   * Inserts an event as insertion sort does, which is fast for so short a queue. Simultaneous events
   * keep their order.
   */
  #schedule(event: ScheduledEvent): void {
    const queue = this.#queue;
    let position = queue.length;
    for (; position > 0 && queue[position - 1]!.at <= event.at; position -= 1)
      queue[position] = queue[position - 1]!;
    queue[position] = event;
  }

  #cancel(member: NodeId, kind: ScheduledEvent["action"]["kind"]): void {
    this.#queue = this.#queue.filter(
      ({ action }) => action.member !== member || action.kind !== kind,
    );
  }
}
