/**
 * What the search remembers between runs: how often each kind of message has arrived in each situation. Bugs hide
 * where few runs go, so the nemesis asks the guide which old message would be the most unusual to deliver now.
 */

import { minBy } from "es-toolkit";

import type { RunMessage } from "#checker/real-code/run/network.ts";
import type { Observation, Run } from "#checker/real-code/run/run.ts";
import type { StepOp } from "#checker/real-code/run/schedule.ts";
import { classifyPair, compare, hasConflict, pairClasses } from "./coverage-keys.ts";

/** The deliveries of one label, to a leader, another voter or an outsider, from an earlier, the same or a later term. */
interface Deliveries {
  tries: number;
  effects: number;
  readonly byPair: Uint32Array;
}

/** Safety is at stake where two logs conflict. Other situations count as this many times more common. */
const conflictBonus = 8;
/** A message whose like is nearly always ignored counts as at most this many times more common. */
const maxIdlePenalty = 100;
/** Types beyond this share a number. An adapter has a dozen, unless it puts numbers into their names. */
const maxTypes = 32;

/** A type that has less than this share of all deliveries is a rare one, such as that of a snapshot. */
const rareTypeShare = 0.01;

/** The requests whose messages may carry something special, although they have the usual types. */
const errands: Partial<Record<StepOp, number>> = { read: 1, add: 2, remove: 2, transfer: 3 };
const errandClasses = 4;

export class CoverageMap {
  /** How many recoveries have begun in each shape of cluster (see endings.ts). */
  readonly recoveries = new Map<string, number>();

  readonly #deliveriesByType = new Uint32Array(maxTypes);
  #deliveryCount = 0;
  readonly #typeNumbers = new Map<string, number>();
  readonly #deliveries = new Map<number, Deliveries>();

  /** Returns the message whose delivery would now be least like those of the past. */
  pickRarest(run: Run, messages: readonly RunMessage[]): RunMessage | undefined {
    return minBy(messages, (message) => {
      const { tries, effects, byPair } = this.#findDeliveries(run, message);
      const pair = classifyPair(run.states[message.to]!, run.states[message.from]!);
      const idlePenalty = Math.min(maxIdlePenalty, (tries + 1) / (effects + 1));
      return (byPair[pair]! + 1) * idlePenalty * weigh(pair);
    });
  }

  hasRareType(message: RunMessage): boolean {
    const count = this.#deliveriesByType[this.labelOf(message) % maxTypes]!;
    return count < rareTypeShare * this.#deliveryCount;
  }

  /** Counts a delivery that is about to happen. The result must be given to `noteEffect`. */
  noteDelivery(run: Run, message: RunMessage): Deliveries {
    const deliveries = this.#findDeliveries(run, message);
    deliveries.tries += 1;
    this.#deliveriesByType[message.label % maxTypes]! += 1;
    this.#deliveryCount += 1;
    deliveries.byPair[classifyPair(run.states[message.to]!, run.states[message.from]!)]! += 1;
    return deliveries;
  }

  noteEffect(deliveries: Deliveries, { before, after, sent }: Observation): void {
    if (sent.length > 0 || after !== before) deliveries.effects += 1;
  }

  #findDeliveries({ states }: Run, message: RunMessage): Deliveries {
    const { term, isLeader, voters } = states[message.to]!;
    const isOutsider = voters?.includes(message.to) === false;
    const role = isLeader ? 2 : Number(isOutsider);
    const key = (this.labelOf(message) * 3 + compare(message.term, term)) * 3 + role;
    return this.#deliveries.getOrInsertComputed(key, () => ({
      tries: 0,
      effects: 0,
      byPair: new Uint32Array(pairClasses),
    }));
  }

  /** What a message answers, and the request behind it, tell it from others of its type without a look inside. */
  labelOf(message: RunMessage): number {
    if (message.label === -1) {
      const { type, answers, answersStale, origin } = message;
      const cause = answers ? 1 + this.#numberOf(answers.type) * 2 + Number(answersStale) : 0;
      const errand = errands[origin] ?? 0;
      message.label = (cause * errandClasses + errand) * maxTypes + this.#numberOf(type);
    }
    return message.label;
  }

  #numberOf(type: string): number {
    const known = this.#typeNumbers.get(type);
    if (known !== undefined) return known;
    if (this.#typeNumbers.size === maxTypes) return maxTypes - 1;
    this.#typeNumbers.set(type, this.#typeNumbers.size);
    return this.#typeNumbers.size - 1;
  }
}

const weigh = (pair: number): number => (hasConflict(pair) ? 1 : conflictBonus);
