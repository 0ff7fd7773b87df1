/**
 * Remembers, across runs, how often each kind of message has arrived in each situation.
 *
 * Bugs hide where few runs go. A heartbeat has arrived at an up-to-date follower a million times,
 * but an old snapshot may never have arrived at a member with a conflicting log. So when the
 * nemesis delivers a delayed message, it asks this map which one would be the most unusual.
 */

import { minBy } from "es-toolkit";

import type { RunMessage } from "#checker/real-code/run/network.ts";
import type { Observation } from "#checker/real-code/run/observation.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { StepOp } from "#checker/real-code/run/schedule.ts";
import { classifyPair, compare, hasConflict, pairClasses } from "./coverage-keys.ts";

/**
 * Counts one kind of delivery. The kind is given by the message's label (see `labelOf`), by the
 * receiver's role, and by whether the message is from an earlier term, the same term or a later
 * one.
 */
interface Deliveries {
  tries: number;
  /** The deliveries that changed the receiver or made it send something. */
  effects: number;
  /** The deliveries for each relation between receiver and sender, indexed by `classifyPair`. */
  readonly byPair: Uint32Array;
}

/**
 * Safety is at stake where two logs conflict, so we treat all other situations as this many times
 * more common.
 */
const conflictBonus = 8;
/** A kind of delivery that seldom has an effect is treated as more common, by at most this factor. */
const maxIdlePenalty = 100;
/**
 * Further types of message share one number. An adapter has about a dozen, unless it puts numbers
 * into their names.
 */
const maxTypes = 32;

/**
 * A type of message is rare if it has less than this share of all deliveries. Snapshots usually
 * are.
 */
const rareTypeShare = 0.01;

/**
 * These requests may cause messages that have a common type but a special content, such as a
 * heartbeat that confirms a read. Such messages get labels of their own.
 */
const requestClasses: Partial<Record<StepOp, number>> = { read: 1, add: 2, remove: 2, transfer: 3 };
const requestClassCount = 4;

export class CoverageMap {
  /** The number of liveness checks that have started from each coverage key (see liveness-phase.ts). */
  readonly recoveries = new Map<string, number>();

  readonly #deliveriesByType = new Uint32Array(maxTypes);
  #deliveryCount = 0;
  readonly #typeNumbers = new Map<string, number>();
  readonly #deliveries = new Map<number, Deliveries>();

  /** Returns the message whose delivery now would be the most unusual. */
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

  /**
   * Returns a number for the kind of a message. We never look inside a message, so we tell kinds
   * apart by three things: its type, the type that it replies to, and the request that started the
   * exchange.
   */
  labelOf(message: RunMessage): number {
    if (message.label === -1) {
      const { type, answers, answersStale, origin } = message;
      const cause = answers ? 1 + this.#numberOf(answers.type) * 2 + Number(answersStale) : 0;
      const requestClass = requestClasses[origin] ?? 0;
      message.label = (cause * requestClassCount + requestClass) * maxTypes + this.#numberOf(type);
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
