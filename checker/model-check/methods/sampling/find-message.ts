/**
 * Finds the message that a delivery of a schedule means.
 *
 * That needs care while a schedule is being shrunk. If its first election is removed, all later terms are
 * lower, so "deliver the MsgVote of term 2" names a message that was never sent. It then means "deliver the
 * latest MsgVote on that link", and the rest of the schedule still does what it did.
 */

import type { Message } from "#model/raft/message.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { ScheduleState } from "./schedule.ts";

/**
 * Finds the message that a delivery takes: `wanted` itself if it was sent, or else the earliest equal one,
 * or else the latest one of the same kind on the same link. A message that is overdue does not count.
 *
 * @param arrivesOnce - Whether a message that has been delivered does not count either.
 */
export function findDeliverable(
  wanted: Message,
  { lastTaken, clocks }: ScheduleState,
  arrivesOnce: boolean,
): Message | undefined {
  const consumed: Message[] = [];
  /** The latest comes first. */
  const similar: Message[] = [];

  for (let taken = lastTaken; taken !== null; taken = taken.previous) {
    const { action, sent } = taken;
    // A forwarded message may name another sender than the member that sent it. It is never delivered.
    // In a timed schedule, the tick of one member may include those of the others.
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
