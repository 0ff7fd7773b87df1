/**
 * The reads for which a leader has still to confirm that it leads (Raft dissertation §6.4; read_only.go). A
 * heartbeat carries the read that came last, and its answer confirms that one and all before it.
 */

import { quorumSize } from "./node.ts";
import type { NodeState, PendingRead, ReadRequest, ReadOnlyState } from "./node.ts";
import type { NodeId } from "./ids.ts";
import { votersOf } from "./membership.ts";
import type { Rules } from "./rules.ts";

type Reader = { -readonly [Field in keyof NodeState]: NodeState[Field] };

const none: ReadOnlyState = { pending: [], postponed: [], count: 0 };

function change(node: Reader, changed: Partial<ReadOnlyState>): void {
  const reads = { ...none, ...node.reads, ...changed };
  if (reads.pending.length + reads.postponed.length + reads.count > 0) node.reads = reads;
  else delete node.reads;
}

/**
 * Notes a read, with the commit index at which it was asked, and returns the context of its heartbeats. A
 * request with a known id is not noted again: it counts as the one before (`addReadRequest`).
 */
export function addReadRequest(
  node: Reader,
  read: ReadRequest,
  { heartbeatContext }: Rules,
): string {
  const { pending, count } = node.reads ?? none;
  const isNumbered = heartbeatContext === "number";
  const isKnown = !isNumbered && pending.some(({ context }) => context === read.context);
  const number = isNumbered ? count + 1 : 0;
  const added = { ...read, index: node.commit, acks: [node.id], number };
  if (!isKnown) change(node, { pending: [...pending, added], count: number });
  return isNumbered ? String(number) : read.context;
}

/** The context of periodic heartbeats (`lastPendingRequestCtx`); "": no read waits. */
export function lastPendingReadContext({ reads }: NodeState): string {
  const last = reads?.pending.at(-1);
  if (last === undefined) return "";
  return last.number > 0 ? String(last.number) : last.context;
}

/**
 * A member has answered a heartbeat with this context (`recvAck`). Returns the reads that a quorum has now
 * confirmed, which are no longer pending (`advance`).
 */
export function receiveReadAck(
  node: Reader,
  from: NodeId,
  context: string,
  rules: Rules,
): readonly PendingRead[] {
  const { pending } = node.reads ?? none;
  const isNumbered = rules.heartbeatContext === "number";
  const isMeant = (read: PendingRead): boolean =>
    isNumbered ? read.number <= Number(context) : read.context === context;
  const voters = votersOf(node, rules);
  const isConfirmed = ({ acks }: PendingRead): boolean =>
    acks.filter((id) => voters.includes(id)).length >= quorumSize(voters.length);
  const after = pending.map((read) =>
    isMeant(read) && !read.acks.includes(from)
      ? { ...read, acks: [...read.acks, from].sort((a, b) => a - b) }
      : read,
  );
  const last = after.findLastIndex((read) => isMeant(read) && isConfirmed(read));
  if (pending.length > 0) change(node, { pending: after.slice(last + 1) });
  return after.slice(0, last + 1);
}

export const postponeRead = (node: Reader, read: ReadRequest): void =>
  change(node, { postponed: [...(node.reads ?? none).postponed, read] });

/** The postponed reads, which wait no longer. */
export function takePostponedReads(node: Reader): readonly ReadRequest[] {
  const { postponed } = node.reads ?? none;
  change(node, { postponed: [] });
  return postponed;
}

/** In another role or term nothing is pending any more; what is postponed stays (raft.go `reset`). */
export function clearPendingReads(node: Reader): void {
  if (node.reads !== undefined) change(node, { pending: [], count: 0 });
}
