/**
 * The messages of a random execution. Each is in one of three queues:
 *
 * - *pending*: it was sent during the current move, and may arrive in that move;
 * - *delayed*: its move has passed it over, so it arrives late or never;
 * - *delivered*: it has arrived, and may arrive again as a duplicate.
 *
 * A partition is therefore no state of the network. To cut member 3 off, a move delivers the pending
 * messages between 1 and 2, and delays the rest.
 */

import { countBy, remove } from "es-toolkit";

import type { Random } from "#checker/core/random.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { isElectionType, isMessageType, type Message } from "#model/raft/message.ts";

export type MessageFilter = (message: Message) => boolean;

/** The most delayed messages that are remembered, and the most delivered ones. */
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
   * Loses delayed messages until few enough are left. Of two random ones, it loses the one of the more
   * common type, because some bugs need an old message of an uncommon type.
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

/** Tests whether a message is too rare to meet a partition by chance. A module's own types count as rare. */
export const isRare = ({ type }: Message): boolean => rareTypes.has(type) || !isMessageType(type);

/** Tests whether a message may be part of an election, as any of a module's own types may. */
export const isVote = ({ type }: Message): boolean => isElectionType(type) || !isMessageType(type);

export const isWithin = (group: readonly NodeId[], { from, to }: Message): boolean =>
  group.includes(from) && group.includes(to);
