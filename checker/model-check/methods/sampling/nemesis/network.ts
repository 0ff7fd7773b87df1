/**
 * Holds the messages of a random execution. An execution is a sequence of operations, such as an
 * election (moves.ts), and each message is in one of three queues:
 * - *pending*: it was sent during the current operation, and may arrive during it;
 * - *delayed*: its operation did not deliver it, so it arrives later or never;
 * - *delivered*: it has arrived, and may arrive again as a duplicate.
 *
 * The network therefore needs no state for partitions. To isolate member 3, an operation delivers the
 * pending messages between 1 and 2, and delays the rest.
 */

import { countBy, remove } from "es-toolkit";

import type { Random } from "#checker/core/random.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { isElectionType, isMessageType, type Message } from "#model/raft/message.ts";

export type MessageFilter = (message: Message) => boolean;

/** The limit on the length of the delayed queue, and of the delivered queue. */
const maxRemembered = 64;

/** Each queue has its oldest message first. */
export class ModelNetwork {
  #pending: Message[] = [];
  #delayed: Message[] = [];
  #delivered: Message[] = [];

  get pending(): readonly Message[] {
    return this.#pending;
  }

  get delayed(): readonly Message[] {
    return this.#delayed;
  }

  get delivered(): readonly Message[] {
    return this.#delivered;
  }

  copy(): ModelNetwork {
    const copy = new ModelNetwork();
    copy.#pending = this.#pending.slice();
    copy.#delayed = this.#delayed.slice();
    copy.#delivered = this.#delivered.slice();
    return copy;
  }

  /** Makes messages pending. */
  send(messages: readonly Message[]): void {
    for (const message of messages) this.#pending.push(message);
  }

  /** Removes the oldest pending message, which must exist. The caller then delivers or delays it. */
  takeOldest(): Message {
    return this.#pending.shift()!;
  }

  /** Like {@link takeOldest}, but for any pending message. */
  takeRandom(random: Random): Message {
    return random.take(this.#pending);
  }

  /** Removes the delayed messages that pass a test, and returns them. */
  takeDelayed(passes: MessageFilter): Message[] {
    return remove(this.#delayed, passes);
  }

  delay(message: Message): void {
    this.#delayed.push(message);
  }

  /** Delays the pending messages that pass a test, or all of them. */
  delayPending(passes?: MessageFilter): void {
    if (this.#pending.length === 0) return;
    this.#delayed.push(...(passes ? remove(this.#pending, passes) : this.#pending.splice(0)));
  }

  /** Remembers that a message has arrived. If there are too many, it forgets the oldest quarter. */
  recordDelivery(message: Message): void {
    this.#delivered.push(message);
    if (this.#delivered.length > maxRemembered) this.#delivered.splice(0, maxRemembered / 4);
  }

  /**
   * Drops delayed messages until the queue is within its limit. Of two random messages, it drops the
   * one whose type is more common, because some bugs need an old message of an uncommon type.
   */
  loseExcessMessages(random: Random): void {
    const delayed = this.#delayed;
    if (delayed.length <= maxRemembered) return;
    const counts = countBy(delayed, ({ type }) => type);
    while (delayed.length > maxRemembered) {
      const i = random.drawInteger(delayed.length);
      const j = random.drawInteger(delayed.length);
      delayed.splice(counts[delayed[i]!.type] > counts[delayed[j]!.type] ? i : j, 1);
    }
  }
}

const rareTypes = new Set([
  "MsgSnap",
  "MsgTimeoutNow",
  "MsgReadIndex",
  "MsgReadIndexResp",
  "MsgProp",
]);

/**
 * Tests whether a message's type is so rare that a fault would seldom hit it by chance. Custom types
 * count as rare.
 */
export const isRare = ({ type }: Message): boolean => rareTypes.has(type) || !isMessageType(type);

/**
 * Tests whether a message may be part of an election. We assume that any of a module's custom types may
 * be.
 */
export const isVote = ({ type }: Message): boolean => isElectionType(type) || !isMessageType(type);

export const isWithin = (group: readonly NodeId[], { from, to }: Message): boolean =>
  group.includes(from) && group.includes(to);
