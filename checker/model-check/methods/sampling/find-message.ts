/**
 * Finds the sent message that a "deliver" action refers to.
 *
 * That needs care while an execution is being shrunk. If its first election is removed, all later terms
 * are lower, so "deliver the MsgVote of term 2" names a message that was never sent. We then deliver
 * the latest MsgVote on that link instead, so that the remaining actions keep their effect.
 */

import type { Message } from "#model/raft/message.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { ScheduleState } from "./schedule.ts";

/**
 * Returns the message to deliver, or undefined if there is none. In order of preference, that is
 * `wanted` itself, the earliest equal message, or the latest one of the same kind on the same link.
 * Messages that have exceeded the maximum delay are skipped.
 *
 * @param arrivesOnce - Whether to also skip the messages that were already delivered.
 */
export function findDeliverable(
  wanted: Message,
  { lastTaken, clocks }: ScheduleState,
  arrivesOnce: boolean,
): Message | undefined {
  const consumed: Message[] = [];
  /** The sent messages of the same kind, the latest first. */
  const similar: Message[] = [];

  for (let taken = lastTaken; taken !== null; taken = taken.previous) {
    const { action, sent } = taken;
    // Look only at the actions of `wanted.from`. So a forwarded message that names another sender is
    // never delivered. The exception is a tick under bounded clock skew, which can force the other
    // members to tick and send too.
    const isCommonTick =
      clocks !== undefined && (action.kind === "tick" || action.kind === "timeout");
    const mayBeSender = action.member === wanted.from || isCommonTick;
    if (mayBeSender) {
      for (let i = sent.length - 1; i >= 0; i -= 1) {
        const message = sent[i]!;
        if (!isSameKind(message, wanted)) continue;
        if (consumed.includes(message) || clocks?.isOverdue(message)) continue;
        if (message === wanted) return message;
        similar.push(message);
      }
    }
    if (arrivesOnce && action.kind === "deliver") consumed.push(action.message);
  }
  return similar.findLast((message) => isJsonEqual(message, wanted)) ?? similar[0];
}

const isSameKind = (a: Message, b: Message): boolean =>
  a.to === b.to && a.type === b.type && a.from === b.from && a.reject === b.reject;
