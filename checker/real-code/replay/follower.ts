/**
 * Follows the steps of a saved run in a library that has changed since it was saved.
 *
 * After a change, the same steps may no longer elect a leader, let alone reach the bug. So wherever a member
 * does less in a step than it did in the saved run, we add random deliveries and ticks until it catches up:
 *
 *     saved                          now
 *     3 times out, and sends Vote    3 times out, and sends PreVote
 *                                      1 gets PreVote, and 3 gets the reply and sends Vote
 *     1 gets Vote                    1 gets Vote
 *
 * We also add extra faults, to find what a fix has overlooked. Every step is one that a real network could
 * cause, so a violation is real however far the run has diverged.
 */

import type { StepResponse } from "#checker/real-code/failures/differences.ts";
import type { SavedStep } from "#checker/real-code/failures/saved-run.ts";
import { drawSeed } from "#checker/real-code/run/fault-free-cluster.ts";
import { lastIndexOf } from "#checker/real-code/run/member-state.ts";
import type { RunMessage } from "#checker/real-code/run/network.ts";
import type { MessageName, StepOp } from "#checker/real-code/run/schedule.ts";
import type { Nemesis } from "#checker/real-code/random/nemesis.ts";
import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";

/** Two rounds of pre-votes among five members take about this many steps. */
const maxCatchUpSteps = 16;

const extraFaults = [
  ["timeout"],
  ["restart"],
  ["stall"],
  ["compact"],
  ["compact", "restart"],
] as const;

/** The IDs of the steps that we took in place of one saved step. `end` is exclusive. */
interface Span {
  readonly start: number;
  readonly end: number;
}

export class RunFollower {
  /** Maps the ID of a saved step to its span. Step 0 is the start of the members. */
  readonly #spans = new Map<number, Span>([[0, { start: 0, end: 1 }]]);
  /** Catching up can also lead away from the bug, so some runs do it for fewer of their steps. */
  readonly #catchUpPercent: number;
  /** The probability of an extra tick, write or delivery before each step. */
  readonly #noisePercent: number;
  /** If true, a message of any type may replace the saved one, in case the types have been renamed. */
  readonly #ignoresTypes: boolean;

  /** @param responses - What the members did in the saved steps. */
  constructor(
    private readonly nemesis: Nemesis,
    private readonly steps: readonly SavedStep[],
    private readonly responses: readonly StepResponse[],
  ) {
    const { random } = nemesis;
    this.#catchUpPercent = random.pick([100, 100, 90, 60, 0]);
    this.#noisePercent = random.pick([0, 0, 5, 20]);
    this.#ignoresTypes = random.chance(evenChancePercent);
  }

  async follow(): Promise<void> {
    const { run, random } = this.nemesis;
    const faultyStep =
      this.steps.length > 0 && random.chance(evenChancePercent) && random.pick(this.steps);
    for (const step of this.steps) {
      if (step === faultyStep) await this.#injectExtraFault(step);
      if (random.chance(this.#noisePercent)) await this.#addNoise(step);
      const start = run.nextStepId;
      await this.#takeSavedStep(step);

      const response = this.responses.find(
        (each) => each.step === step && each.member === step.member,
      );
      if (response && random.chance(this.#catchUpPercent))
        await this.#catchUp(step, response, start);
      this.#spans.set(step.id, { start, end: run.nextStepId });
    }
  }

  async #takeSavedStep({ op, member, arg, message, job }: SavedStep): Promise<void> {
    const { run, random } = this.nemesis;
    if (message) return this.#deliverSimilar(message, member);
    if (!job)
      return this.#takeStep(op, member, op === "propose" || op === "read" ? run.nextRequest : arg);

    const { start = 0 } = this.#spans.get(job.cause) ?? {};
    const jobs = run.states[member]!.jobs.filter(
      ({ kind, canFail }) => kind === job.kind && (op === "finish" || canFail),
    );
    const found = jobs.find(({ cause }) => cause >= start) ?? jobs[0];
    if (found) await run.endJob(member, found, op as "finish" | "fail", drawSeed(random));
  }

  /** Prefers a message that was sent for the same saved step, and then one of the same type. */
  async #deliverSimilar({ from, type, cause, nth }: MessageName, to: number): Promise<void> {
    const { run, random, isStream } = this.nemesis;
    const { start = 0, end = 0 } = this.#spans.get(cause) ?? {};
    const possible = isStream ? run.network.inFlight : run.network.listDeliverable();
    const onLink = possible.filter((message) => message.from === from && message.to === to);
    const fromSameStep = onLink.filter((message) => message.cause >= start && message.cause < end);
    const sameType = fromSameStep.filter((message) => message.type === type);
    const later = onLink.filter((message) => message.cause >= end && message.deliveries === 0);

    const message =
      (random.chance(highChancePercent)
        ? sameType.findLast((each) => each.nth === nth)
        : undefined) ??
      sameType.at(-1) ??
      (random.chance(lowChancePercent) ? fromSameStep[0] : fromSameStep.at(-1)) ??
      later.find((each) => each.type === type || this.#ignoresTypes);
    if (message === undefined) return;
    // On a stream, nothing overtakes what was sent before it.
    for (const each of isStream ? onLink.slice(0, onLink.indexOf(message) + 1) : [message])
      await this.#deliver(each);
  }

  async #catchUp(step: SavedStep, response: StepResponse, start: number): Promise<void> {
    const { run, random } = this.nemesis;
    for (let left = maxCatchUpSteps; left > 0 && this.#lags(step, response, start); left -= 1) {
      const next = run.network.inFlight.find(
        ({ from, to, cause }) => cause >= start && (from === step.member || to === step.member),
      );
      if (next !== undefined && !random.chance(lowChancePercent / 2))
        await this.#deliverInOrder(next);
      else await this.#letTimePass(step);
    }
  }

  /** We bypass `Nemesis.takeStep`, which might finish a stalled member's jobs before the saved steps do. */
  #takeStep(op: StepOp, member: number, arg = 0): Promise<void> {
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
    // True if a number grew in the saved step, and has not reached that value today.
    const lacks = (savedAfter = 0, savedBefore = 0, today = savedAfter): boolean =>
      savedAfter > savedBefore && today < savedAfter;
    const lastSavedIndex = (state = after): number =>
      (state.first ?? 1) + (state.log?.length ?? 0) - 1;
    const events = run.observations
      .filter((each) => each.step >= start)
      .map((each) => each.clientEvents);

    return (
      (after.leader && !before?.leader && !now.isLeader) ||
      lacks(after.term, before?.term, now.term) ||
      lacks(lastSavedIndex(after), lastSavedIndex(before), now.log && lastIndexOf(now.log)) ||
      lacks(after.commit, before?.commit, now.commit) ||
      lacks(after.applied.length, before?.applied.length, now.applied.length) ||
      (acked !== undefined && !events.some((each) => each.acked?.length)) ||
      (reads !== undefined && !events.some((each) => each.reads?.length)) ||
      this.#owesMessage(step, start)
    );
  }

  /** Tests whether a later step delivers a message of this one, and no similar message has been sent yet. */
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
      return this.#takeStep("propose", member, run.nextRequest);
    if (nemesis.isLeader(member) || random.chance(evenChancePercent))
      return this.#takeStep("tick", member, 1);

    if (op === "timeout" || op === "tick") {
      for (const peer of nemesis.pickGroup(member))
        if (peer !== member)
          await this.#takeStep("tick", peer, 1 + random.drawInteger(electionTicks));
      return this.#takeStep("timeout", member);
    }
    if (step.message) await this.#deliverSimilar(step.message, member);
  }

  /** A fix may handle the saved run, but not the same run with one more fault before one of its steps. */
  async #injectExtraFault(step: SavedStep): Promise<void> {
    const { random, members, isEnabled } = this.nemesis;
    const target = random.chance(highChancePercent) ? step.member : random.pick(members);
    const possible = extraFaults.filter((ops) =>
      ops.every((op) => op === "timeout" || isEnabled(op)),
    );
    for (const op of random.pick(possible)) await this.#takeStep(op, target);
  }

  /** A change may have made the failure need one more tick, write or message. */
  async #addNoise({ member }: SavedStep): Promise<void> {
    const { nemesis } = this;
    const { run, random, electionTicks } = nemesis;
    const waiting = run.network.inFlight.filter(({ to }) => to === member);
    if (waiting.length > 0 && random.chance(evenChancePercent))
      return this.#deliverInOrder(random.pick(waiting));
    if (nemesis.isLeader(member) && random.chance(evenChancePercent))
      return this.#takeStep("propose", member, run.nextRequest);
    await this.#takeStep("tick", member, 1 + random.drawInteger(electionTicks));
  }
}
