/**
 * Follows a saved run in a library that has changed since. Where a member does less in a step than it did then,
 * the follower helps it along at random, as a calm network would:
 *
 *     saved                          now
 *     3 times out, and sends Vote    3 times out, and sends PreVote
 *                                      1 gets PreVote, and 3 gets the answer and sends Vote
 *     1 gets Vote                    1 gets Vote
 *
 * It only ever takes legal steps, so a violation that it reaches is real however far it has strayed.
 */

import type { StepResponse } from "#checker/real-code/failures/differences.ts";
import type { SavedStep } from "#checker/real-code/failures/saved-run.ts";
import { drawSeed } from "#checker/real-code/run/fault-free-cluster.ts";
import { lastIndexOf } from "#checker/real-code/run/member-state.ts";
import type { RunMessage } from "#checker/real-code/run/network.ts";
import type { MessageName, StepOp } from "#checker/real-code/run/schedule.ts";
import type { Nemesis } from "#checker/real-code/random/nemesis.ts";
import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";

/** A round of pre-votes among five members, and a second try, take about this many. */
const maxHelpingSteps = 16;

const extraFaults = [
  ["timeout"],
  ["restart"],
  ["stall"],
  ["compact"],
  ["compact", "restart"],
] as const;

/** The IDs of the steps that were taken for one saved step. `end` is that of the next. */
interface Span {
  readonly start: number;
  readonly end: number;
}

export class Follower {
  /** By the ID of the saved step. */
  readonly #spans = new Map<number, Span>([[0, { start: 0, end: 1 }]]);
  /** Help can lead astray too, so some runs give less of it. These are probabilities in percent. */
  readonly #helpPercent: number;
  readonly #noisePercent: number;
  /** Whether a message of another type may stand for the saved one, as after a renaming. */
  readonly #ignoresTypes: boolean;

  /** @param reactions - What the members did in the saved steps. */
  constructor(
    private readonly nemesis: Nemesis,
    private readonly steps: readonly SavedStep[],
    private readonly reactions: readonly StepResponse[],
  ) {
    const { random } = nemesis;
    this.#helpPercent = random.pick([100, 100, 90, 60, 0]);
    this.#noisePercent = random.pick([0, 0, 5, 20]);
    this.#ignoresTypes = random.chance(evenChancePercent);
  }

  async follow(): Promise<void> {
    const { run, random } = this.nemesis;
    const struck =
      this.steps.length > 0 && random.chance(evenChancePercent) && random.pick(this.steps);
    for (const step of this.steps) {
      if (step === struck) await this.#strike(step);
      if (random.chance(this.#noisePercent)) await this.#addNoise(step);
      const start = run.nextStepId;
      await this.#take(step);

      const reaction = this.reactions.find(
        (each) => each.step === step && each.member === step.member,
      );
      if (reaction && random.chance(this.#helpPercent)) await this.#catchUp(step, reaction, start);
      this.#spans.set(step.id, { start, end: run.nextStepId });
    }
  }

  async #take({ op, member, arg, message, job }: SavedStep): Promise<void> {
    const { run, random } = this.nemesis;
    if (message) return this.#deliverLike(message, member);
    if (!job)
      return this.#act(op, member, op === "propose" || op === "read" ? run.nextRequest : arg);

    const { start = 0 } = this.#spans.get(job.cause) ?? {};
    const jobs = run.states[member]!.jobs.filter(
      ({ kind, canFail }) => kind === job.kind && (op === "finish" || canFail),
    );
    const found = jobs.find(({ cause }) => cause >= start) ?? jobs[0];
    if (found) await run.endJob(member, found, op as "finish" | "fail", drawSeed(random));
  }

  /** Prefers a message that was sent for the same saved step, and then one of the same type. */
  async #deliverLike({ from, type, cause, nth }: MessageName, to: number): Promise<void> {
    const { run, random, isStream } = this.nemesis;
    const { start = 0, end = 0 } = this.#spans.get(cause) ?? {};
    const possible = isStream ? run.network.inFlight : run.network.listDeliverable();
    const onLink = possible.filter((message) => message.from === from && message.to === to);
    const own = onLink.filter((message) => message.cause >= start && message.cause < end);
    const sameType = own.filter((message) => message.type === type);
    const later = onLink.filter((message) => message.cause >= end && message.deliveries === 0);

    const message =
      (random.chance(highChancePercent)
        ? sameType.findLast((each) => each.nth === nth)
        : undefined) ??
      sameType.at(-1) ??
      (random.chance(lowChancePercent) ? own[0] : own.at(-1)) ??
      later.find((each) => each.type === type || this.#ignoresTypes);
    if (message === undefined) return;
    // On a stream, nothing overtakes what was sent before it.
    for (const each of isStream ? onLink.slice(0, onLink.indexOf(message) + 1) : [message])
      await this.#deliver(each);
  }

  async #catchUp(step: SavedStep, reaction: StepResponse, start: number): Promise<void> {
    const { run, random } = this.nemesis;
    for (let left = maxHelpingSteps; left > 0 && this.#lags(step, reaction, start); left -= 1) {
      const next = run.network.inFlight.find(
        ({ from, to, cause }) => cause >= start && (from === step.member || to === step.member),
      );
      if (next !== undefined && !random.chance(lowChancePercent / 2))
        await this.#deliverInOrder(next);
      else await this.#letTimePass(step);
    }
  }

  /** Unlike the nemesis, this leaves the jobs of a stalled member to the saved steps. */
  #act(op: StepOp, member: number, arg = 0): Promise<void> {
    return this.nemesis.run.takeNewStep(op, member, drawSeed(this.nemesis.random), arg);
  }

  #deliver(message: RunMessage): Promise<void> {
    return this.nemesis.run.deliver(message, drawSeed(this.nemesis.random));
  }

  #deliverInOrder(message: RunMessage): Promise<void> {
    const { run, isStream } = this.nemesis;
    const isOnLink = ({ from, to }: RunMessage): boolean =>
      from === message.from && to === message.to;
    return this.#deliver(isStream ? run.network.inFlight.find(isOnLink)! : message);
  }

  /** Tests whether a member has yet to do something that it did in the saved step. */
  #lags(step: SavedStep, { before, after, acked, reads }: StepResponse, start: number): boolean {
    const { run } = this.nemesis;
    const now = run.states[step.member]!;
    const lacks = (then = 0, earlier = 0, today = then): boolean => then > earlier && today < then;
    const endOf = (state = after): number => (state.first ?? 1) + (state.log?.length ?? 0) - 1;
    const events = run.observations
      .filter((each) => each.step >= start)
      .map((each) => each.clientEvents);

    return (
      (after.leader && !before?.leader && !now.isLeader) ||
      lacks(after.term, before?.term, now.term) ||
      lacks(endOf(after), endOf(before), now.log && lastIndexOf(now.log)) ||
      lacks(after.commit, before?.commit, now.commit) ||
      lacks(after.applied.length, before?.applied.length, now.applied.length) ||
      (acked !== undefined && !events.some((each) => each.acked?.length)) ||
      (reads !== undefined && !events.some((each) => each.reads?.length)) ||
      this.#owesMessage(step, start)
    );
  }

  /** Tests whether a later step delivers a message of this one, whose like has not been sent. */
  #owesMessage({ id, member }: SavedStep, start: number): boolean {
    const { nemesis } = this;
    const sent = nemesis.run.network.sent.filter(
      ({ from, cause, term }) =>
        from === member && cause >= start && term === nemesis.termOf(member),
    );
    return this.steps.some(
      ({ member: receiver, message }) =>
        message?.cause === id &&
        message.from === member &&
        !sent.some(
          ({ to, type }) => to === receiver && (this.#ignoresTypes || type === message.type),
        ),
    );
  }

  /** A library may now send only in a tick, wait for a write, or refuse votes until a lease has expired. */
  async #letTimePass(step: SavedStep): Promise<void> {
    const { nemesis } = this;
    const { run, random, electionTicks } = nemesis;
    const { op, member } = step;
    const [job] = run.states[member]!.jobs;
    if (job && random.chance(lowChancePercent))
      return run.endJob(member, job, "finish", drawSeed(random));
    if (nemesis.isLeader(member) && random.chance(lowChancePercent))
      return this.#act("propose", member, run.nextRequest);
    if (nemesis.isLeader(member) || random.chance(evenChancePercent))
      return this.#act("tick", member, 1);

    if (op === "timeout" || op === "tick") {
      for (const peer of nemesis.pickGroup(member))
        if (peer !== member) await this.#act("tick", peer, 1 + random.drawInteger(electionTicks));
      return this.#act("timeout", member);
    }
    if (step.message) await this.#deliverLike(step.message, member);
  }

  /** A fix may cover the saved run, but not the same run with one more fault at one of its moments. */
  async #strike(step: SavedStep): Promise<void> {
    const { random, members, isEnabled: may } = this.nemesis;
    const victim = random.chance(highChancePercent) ? step.member : random.pick(members);
    const possible = extraFaults.filter((ops) => ops.every((op) => op === "timeout" || may(op)));
    for (const op of random.pick(possible)) await this.#act(op, victim);
  }

  /** A change may have made the failure need one more tick, write or message. */
  async #addNoise({ member }: SavedStep): Promise<void> {
    const { nemesis } = this;
    const { run, random, electionTicks } = nemesis;
    const waiting = run.network.inFlight.filter(({ to }) => to === member);
    if (waiting.length > 0 && random.chance(evenChancePercent))
      return this.#deliverInOrder(random.pick(waiting));
    if (nemesis.isLeader(member) && random.chance(evenChancePercent))
      return this.#act("propose", member, run.nextRequest);
    await this.#act("tick", member, 1 + random.drawInteger(electionTicks));
  }
}
