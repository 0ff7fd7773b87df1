/**
 * Decides when a leader's server reports the end of a snapshot transfer to the library (rafthttp
 * snapshot_sender.go, `ReportSnapshot`). Until then, the leader sends that peer no entries, so a lost
 * snapshot or a lost response would otherwise stall the peer forever.
 *
 * Differs from etcd: the server reports every transfer as soon as its HTTP request ends. In the model,
 * it reports only a transfer that is still unacknowledged after the longest round trip, and may report
 * either outcome, because either the snapshot or the response may have been lost. If delay or clock
 * skew is unbounded, there is no longest round trip, and nothing is overdue. With unbounded skew, a
 * scenario with compactions allows a report at any time.
 */

import { omit } from "es-toolkit";

import type { ClusterAction, MemberAction } from "#model/cluster/actions.ts";
import type { NetworkModel } from "#model/cluster/config.ts";
import { copyMember, type Member } from "#model/cluster/member.ts";
import {
  enable,
  type TransitionContext,
  type EnabledAction,
} from "#model/cluster/transition-context.ts";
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

/** What a leader's wait for a snapshot depends on in a step. */
interface SnapshotStep {
  readonly kind: ClusterAction["kind"];
  readonly localState: Member;
  readonly sent: readonly Message[];
}

/** Returns the member after a step, with `snapshotTicks` updated. */
export function countSnapshotTicks(
  { localState, kind, sent }: SnapshotStep,
  { delay, skew }: NetworkModel,
): Member {
  if (typeof delay !== "number" || skew === "async") return localState;
  const isWaiting =
    localState.node.progress.some(({ state }) => state === "snapshot") &&
    !sent.some(({ type }) => type === "MsgSnap");
  const before = localState.snapshotTicks ?? 0;
  const isCounted = kind === "tick" && before <= 2 * (skew + delay);
  const ticks = isWaiting ? before + Number(isCounted) : 0;
  if (ticks === before) return localState;
  return ticks === 0
    ? copyMember(omit(localState, ["snapshotTicks"]))
    : copyMember(localState, { snapshotTicks: ticks });
}

/** Lists the reports that the transfer of a snapshot to member `to` has failed, or has succeeded. */
export const listSnapshotReports = (member: NodeId, to: NodeId): MemberAction[] =>
  [true, false].map((hasFailed) => ({ kind: "reportSnapshot", member, to, hasFailed }));

/** Lists the reports that may come at any time because, with unbounded skew, none is ever overdue. */
export function listUntimedSnapshotReports(
  { node }: Member,
  { hasBudget, searchConfig }: TransitionContext,
): EnabledAction[] {
  if (!hasBudget("compactions") || searchConfig.network.skew !== "async") return [];
  return node.progress
    .flatMap(({ id }) => listSnapshotReports(node.id, id))
    .map((action) => enable(action));
}
