/** Holds the messages of one run. It never looks into their bodies. */

import type { NetworkKind } from "#checker/real-code/protocol/schema.ts";
import type { MessageName, StepOp } from "./schedule.ts";

export interface RunMessage extends MessageName {
  readonly to: number;
  readonly body: unknown;
  readonly note: string | undefined;
  /** The term that its sender had, or 0 if the adapter reports none. */
  readonly term: number;
  /** The message on whose arrival it was sent, and whether that came from an earlier term. */
  readonly answers: RunMessage | undefined;
  readonly answersStale: boolean;
  /** The step with which its chain of answers has begun, such as a read. */
  readonly origin: StepOp;
  deliveries: number;
  /** The search's number for all messages of this type and origin that answer the same type, or -1 until it needs one. */
  label: number;
}

/**
 * What a replay delivers if the message that a step names was not sent. That happens if another step was
 * removed, or if the library's threads have run in another order.
 */
export type Matching = "exact" | "similar";

export class Network {
  /** Every message of the run, oldest first. */
  readonly sent: RunMessage[] = [];
  /** Those that were neither delivered nor lost. */
  inFlight: RunMessage[] = [];

  constructor(readonly kind: NetworkKind) {}

  add(message: RunMessage): void {
    this.sent.push(message);
    this.inFlight.push(message);
  }

  /** Counts the messages of a type that the current step has sent on a link. */
  countSent(cause: number, from: number, to: number, type: string): number {
    for (let i = this.sent.length - 1; i >= 0 && this.sent[i]!.cause === cause; i -= 1) {
      const earlier = this.sent[i]!;
      if (earlier.to === to && earlier.from === from && earlier.type === type)
        return earlier.nth + 1;
    }
    return 0;
  }

  markDelivered(message: RunMessage): void {
    const position = this.inFlight.lastIndexOf(message);
    if (position !== -1) this.inFlight.splice(position, 1);
    message.deliveries += 1;
  }

  /** Loses what is in flight between two members, in both directions. */
  breakLink(a: number, b: number): void {
    this.inFlight = this.inFlight.filter((message) => !isBetween(message, a, b));
  }

  /** Lists the messages that may arrive next, including duplicates if the network has those. */
  listDeliverable(): readonly RunMessage[] {
    if (this.kind === "any") return this.sent;
    if (this.kind === "once") return this.inFlight;
    return this.inFlight.filter((message) => message === this.#findHead(message.from, message.to));
  }

  /** Returns the message that a step delivers, or undefined if none can arrive. */
  find(to: number, name: MessageName, matching: Matching): RunMessage | undefined {
    const isSimilar = (message: RunMessage): boolean =>
      message.to === to && message.from === name.from && message.type === name.type;
    const isNamed = (message: RunMessage): boolean =>
      message.cause === name.cause && message.nth === name.nth && isSimilar(message);

    if (this.kind === "stream") {
      const head = this.#findHead(name.from, to);
      return head && (matching === "similar" || isNamed(head)) ? head : undefined;
    }

    // Messages are in the order of their causes, so a replay of a long run need not look at all of them.
    const named = this.sent.findLast((message) => message.cause < name.cause || isNamed(message));
    if (named && isNamed(named) && (this.kind === "any" || named.deliveries === 0)) return named;
    return matching === "similar" ? this.inFlight.findLast(isSimilar) : undefined;
  }

  #findHead(from: number, to: number): RunMessage | undefined {
    return this.inFlight.find((message) => message.from === from && message.to === to);
  }
}

export const isBetween = ({ from, to }: RunMessage, a: number, b: number): boolean =>
  (from === a && to === b) || (from === b && to === a);
