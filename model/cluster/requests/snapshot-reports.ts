/**
 * Decides when a leader's server reports the end of a snapshot transfer to the library (rafthttp
 * snapshot_sender.go, `ReportSnapshot`). Until then, the leader sends that peer no entries, so a
 * lost snapshot or a lost response would otherwise stall the peer forever.
 *
 * Differs from etcd: the server reports every transfer as soon as its HTTP request ends. In the
 * model, it reports only a transfer that is still unanswered after the longest round trip, and may
 * report either outcome, because either the snapshot or the response may have been lost. If delay
 * or clock skew is unbounded, there is no longest round trip, and nothing is overdue. With
 * unbounded skew, a scenario with compactions allows a report at any time.
 */

import type { NetworkModel } from "#model/cluster/config.ts";
import type { ModelMemberTransition } from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import { expandStep, type TransitionContext } from "#model/cluster/transition-context.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { createSnapshotStatusMessage } from "#model/raft/step.ts";

/** Returns the first peer whose snapshot must be reported before the next tick, or null. */
export function findOverdueSnapshotPeer(
  member: Member,
  { delay, skew }: NetworkModel,
): NodeId | null {
  const peer = member.node.progress.find(({ state }) => state === "snapshot");
  if (peer === undefined || delay === "async" || skew === "async") return null;
  // On a synchronous network, the report waits until no message is in flight.
  const isOverdue = delay === "sync" || (member.snapshotTicks ?? 0) > 2 * (skew + delay);
  return isOverdue ? peer.id : null;
}

/** Lists the messages with which a node's server may report on its pending snapshots. */
export const listSnapshotStatusMessages = (node: NodeState): Message[] =>
  node.progress
    .filter(({ state }) => state === "snapshot")
    .flatMap(({ id }) =>
      [true, false].map((hasFailed) => createSnapshotStatusMessage(node, id, hasFailed)),
    );

/** Updates `snapshotTicks` in the member's state after a transition. */
export function countSnapshotTicks(
  transition: ModelMemberTransition,
  { delay, skew }: NetworkModel,
): ModelMemberTransition {
  const { localState, kind, sent } = transition;
  if (typeof delay !== "number" || skew === "async") return transition;
  const isWaiting =
    localState.node.progress.some(({ state }) => state === "snapshot") &&
    !sent.some(({ type }) => type === "MsgSnap");
  const { snapshotTicks: before = 0, ...others } = localState;
  const isCounted = kind === "tick" && before <= 2 * (skew + delay);
  const snapshotTicks = isWaiting ? before + Number(isCounted) : 0;
  if (snapshotTicks === before) return transition;
  return { ...transition, localState: snapshotTicks === 0 ? others : { ...others, snapshotTicks } };
}

/** Lists the reports that the transfer of a snapshot to member `to` has failed, or has succeeded. */
export function listSnapshotReports(
  member: Member,
  to: NodeId,
  context: TransitionContext,
): ModelMemberTransition[] {
  return [true, false].flatMap((hasFailed) => {
    const message = createSnapshotStatusMessage(member.node, to, hasFailed);
    const action = { kind: "reportSnapshot", member: member.node.id, to, hasFailed } as const;
    return expandStep(member, { kind: "deliver", message }, action, { clock: "waits" }, context);
  });
}

/** Lists the reports that may come at any time because, with unbounded skew, none is ever overdue. */
export function listUntimedSnapshotReports(
  member: Member,
  context: TransitionContext,
): ModelMemberTransition[] {
  if (!context.hasBudget("compactions") || context.searchConfig.network.skew !== "async") return [];
  return member.node.progress
    .filter(({ state }) => state === "snapshot")
    .flatMap(({ id }) => listSnapshotReports(member, id, context));
}
