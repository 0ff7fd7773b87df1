/**
 * Holds the messages of one run. A message stays in flight until a step delivers it, so a message is lost
 * simply by never being delivered, and duplicated by being delivered twice.
 *
 * The network never looks into a message's body. All that it knows comes from how the message was sent.
 * For example, a message that n2 sends while it handles a message from n1 counts as the reply to that one.
 */

import { createResponseError } from "#checker/real-code/protocol/lines.ts";
import type { Command, NetworkKind, ReportedMessage } from "#checker/real-code/protocol/schema.ts";
import type { MessageName, Step, StepOp } from "./schedule.ts";

export interface RunMessage extends MessageName {
  readonly to: number;
  readonly body: unknown;
  readonly note: string | undefined;
  /** The sender's term, or 0 if the adapter reports no terms. */
  readonly term: number;
  /** The message whose delivery made the sender send this one. */
  readonly answers: RunMessage | undefined;
  /** Whether that message came from an earlier term than the one that its receiver was in. */
  readonly answersStale: boolean;
  /** The kind of step that began this chain of replies. For example, a read causes heartbeats and their replies. */
  readonly origin: StepOp;
  deliveries: number;
  /** A cache for the coverage map, which numbers the classes of similar messages. It is -1 until first needed. */
  label: number;
}

/**
 * What a replay does if the message or job that a step names does not exist. That happens when the shrinker
 * has removed an earlier step, or when the library's threads ran in another order. "exact" skips the step,
 * and "similar" uses another message or job of the same kind.
 */
export type Matching = "exact" | "similar";

/** The command during which a member sent some messages. */
interface SendingCommand extends Command {
  readonly step: Step | undefined;
  readonly message: RunMessage | undefined;
}

const noMessages: readonly RunMessage[] = [];

export class Network {
  /** Every message of the run, oldest first. */
  readonly sent: RunMessage[] = [];
  /** The messages that have been neither delivered nor dropped. */
  inFlight: RunMessage[] = [];

  constructor(
    readonly kind: NetworkKind,
    private readonly memberCount: number,
  ) {}

  /**
   * Puts the messages of one response in flight, and returns them.
   *
   * @param termBefore - The sender's term before the command. `term` is its term afterwards.
   * @throws UsageError if a receiver is not in the cluster.
   */
  addSent(
    command: SendingCommand,
    reported: readonly ReportedMessage[],
    termBefore = 0,
    term = 0,
  ): readonly RunMessage[] {
    if (reported.length === 0) return noMessages;
    const { member: from, message: delivered } = command;
    const cause = command.step?.id ?? 0;

    // A library with one thread per peer may send in any order, which must not change the run.
    const sorted = isSortedByReceiver(reported) ? reported : reported.toSorted(compareReceivers);
    return sorted.map(({ to, type, body, note }) => {
      if (to > this.memberCount)
        throw createResponseError(
          command,
          `sent: expected a "to" from 1 to ${this.memberCount}, the size of this cluster, got ${to}.`,
        );
      const message: RunMessage = {
        from,
        to,
        type,
        cause,
        nth: this.#countSentInStep(cause, from, to, type),
        body,
        note: note ?? undefined,
        term,
        answers: delivered,
        answersStale: delivered !== undefined && delivered.term < termBefore,
        origin: delivered?.origin ?? (command.op as StepOp),
        deliveries: 0,
        label: -1,
      };
      this.sent.push(message);
      this.inFlight.push(message);
      return message;
    });
  }

  markDelivered(message: RunMessage): void {
    const position = this.inFlight.lastIndexOf(message);
    if (position !== -1) this.inFlight.splice(position, 1);
    message.deliveries += 1;
  }

  /** Drops the messages in flight between two members, in both directions. */
  breakLink(a: number, b: number): void {
    this.inFlight = this.inFlight.filter((message) => !isBetween(message, a, b));
  }

  /** Drops what is in flight on the connections of a member whose process has ended. Only a stream has connections. */
  closeConnections(member: number): void {
    if (this.kind !== "stream") return;
    this.inFlight = this.inFlight.filter(({ from, to }) => (from === member) === (to === member));
  }

  /** Lists the messages that may arrive next, including duplicates if the network allows them. */
  listDeliverable(): readonly RunMessage[] {
    if (this.kind === "any") return this.sent;
    if (this.kind === "once") return this.inFlight;
    return this.inFlight.filter((message) => message === this.#findHead(message.from, message.to));
  }

  /** Returns the message that a step of a schedule delivers, or undefined if there is none. */
  find(to: number, name: MessageName, matching: Matching): RunMessage | undefined {
    const isSimilar = (message: RunMessage): boolean =>
      message.to === to && message.from === name.from && message.type === name.type;
    const isNamed = (message: RunMessage): boolean =>
      message.cause === name.cause && message.nth === name.nth && isSimilar(message);

    if (this.kind === "stream") {
      const head = this.#findHead(name.from, to);
      return head && (matching === "similar" || isNamed(head)) ? head : undefined;
    }

    // `sent` is ordered by `cause`, so the search can stop at the first message of an earlier step.
    const named = this.sent.findLast((message) => message.cause < name.cause || isNamed(message));
    if (named && isNamed(named) && (this.kind === "any" || named.deliveries === 0)) return named;
    return matching === "similar" ? this.inFlight.findLast(isSimilar) : undefined;
  }

  /** Counts the messages of one type that the current step has already sent on a link. */
  #countSentInStep(step: number, from: number, to: number, type: string): number {
    for (let i = this.sent.length - 1; i >= 0 && this.sent[i]!.cause === step; i -= 1) {
      const earlier = this.sent[i]!;
      if (earlier.to === to && earlier.from === from && earlier.type === type)
        return earlier.nth + 1;
    }
    return 0;
  }

  /** Returns the oldest message in flight on a link, which is the only one that a stream can deliver. */
  #findHead(from: number, to: number): RunMessage | undefined {
    return this.inFlight.find((message) => message.from === from && message.to === to);
  }
}

export const isBetween = ({ from, to }: RunMessage, a: number, b: number): boolean =>
  (from === a && to === b) || (from === b && to === a);

const compareReceivers = (a: ReportedMessage, b: ReportedMessage): number => a.to - b.to;

const isSortedByReceiver = (messages: readonly ReportedMessage[]): boolean =>
  messages.every(({ to }, i) => i === 0 || messages[i - 1]!.to <= to);
