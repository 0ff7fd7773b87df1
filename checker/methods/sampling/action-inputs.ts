/**
 * Turns an action of a schedule into an input of the step function, if the action is enabled.
 *
 * That needs care while a schedule is being shrunk. If its first election is removed, all later terms are
 * lower, so "deliver the MsgVote of term 2" names a message that was never sent. It then means "deliver the
 * latest MsgVote on that link", and the rest of the schedule still does what it did.
 */

import { listArbitraryChanges } from "#model/cluster/requests/membership-changes.ts";
import { mayReceiveTransfer, mayReceiveWrite } from "#model/cluster/requests/requests.ts";
import { mayUpgrade } from "#model/cluster/variants/variant-modules.ts";
import type { InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import { countImmediateRestartTicks } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { createSnapshotStatusMessage } from "#model/raft/step.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { createReadRequest } from "./reads.ts";
import type { ActionWithStep, ScheduleState, TakenAction } from "./schedule.ts";

/** Returns the input of an action's Raft steps, or null if the exact model does not enable it. */
export function createInput(
  action: ActionWithStep,
  { nodes, reads }: ScheduleState,
  rules: RaftRules,
): InputWithoutTimeoutDraws | null {
  const node = nodes[action.member - 1]!;
  switch (action.kind) {
    case "deliver":
      // etcd panics if a follower forwards a request for a transfer that was already forwarded.
      if (action.message.type === "MsgTransferLeader" && node.role === "follower") return null;
      return { kind: "deliver", message: action.message };
    case "input":
      return { kind: "input", ...action.input };
    case "resumeApply":
      return node.isApplyPaused ? { kind: "resumeApply" } : null;
    case "propose":
      return mayReceiveWrite(node, rules) ? { kind: "propose" } : null;
    case "restart": {
      const input = { kind: "restart", advance: countImmediateRestartTicks(rules) } as const;
      return action.upgrades && mayUpgrade(node, rules) ? { ...input, upgrades: true } : input;
    }
    case "transfer": {
      const isEnabled = mayReceiveTransfer(node, action.to, rules);
      return isEnabled ? { kind: "transferLeader", to: action.to } : null;
    }
    case "read": {
      const request = reads && createReadRequest(reads, node, rules);
      return request && { kind: "readIndex", context: request.context };
    }
    case "change": {
      const isEnabled = listArbitraryChanges(node, rules).some((change) =>
        isJsonEqual(change, action.change),
      );
      return isEnabled ? { kind: "propose", change: action.change } : null;
    }
    case "reportSnapshot": {
      const peer = node.progress.find(({ id }) => id === action.to);
      const message = createSnapshotStatusMessage(node, action.to, action.hasFailed);
      return peer?.state === "snapshot" ? { kind: "deliver", message } : null;
    }
    case "tick":
    case "advance":
    case "timeout":
      return { kind: "tick", fires: false };
  }
}

/**
 * Finds the message that a delivery takes: `wanted` itself if it was sent, or else the earliest equal one,
 * or else the latest one of the same kind on the same link. A message that is overdue does not count.
 *
 * @param arrivesOnce - Whether a message that has been delivered does not count either.
 */
export function findDeliverable(
  wanted: Message,
  lastTaken: TakenAction | null,
  arrivesOnce: boolean,
): Message | undefined {
  const clocks = lastTaken?.clocks;
  const consumed: Message[] = [];
  /** The latest comes first. */
  const similar: Message[] = [];

  for (let taken = lastTaken; taken !== null; taken = taken.previous) {
    const { action, sent, parts } = taken;
    // A forwarded message may name another sender than the member that sent it. It is never delivered.
    const mayBeSender = action.member === wanted.from || parts !== undefined;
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
