/**
 * Says what a member loses when it stops.
 *
 * A crash keeps the persistent state (term, vote and log), and loses everything else: the role, the
 * timers, a leader's record of its followers, and the messages on their way to it.
 */

import { isEqual } from "es-toolkit";

import { copyMember, type Member } from "#model/cluster/member.ts";
import { getVariantModuleTransitions } from "#model/cluster/variants/variant-modules.ts";
import { noNode } from "#model/raft/ids.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { copyNode } from "#model/raft/update.ts";

/** Returns a member whose process has ended. Its node still has all that was in memory. */
export const shutDown = (member: Member, inbox: Member["inbox"] = []): Member =>
  copyMember(member, {
    up: false,
    pendingAdvanceTicks: 0,
    advancing: false,
    peerWaitTicks: 0,
    inbox,
  });

/**
 * Returns the member after a crash, without its inbox and its volatile Raft state. The restart step of
 * a variant module may read the timeout and the durable fields of its custom state (`own`), which this
 * also drops (but see `stopMember`).
 */
export const crashMember = (member: Member): Member =>
  copyMember(shutDown(member), { node: clearVolatileState(member.node) });

/**
 * Crashes a member, but keeps its custom state if a durable field has changed. A restart or a property
 * may read that.
 */
export function stopMember(member: Member, rules: VersionRules): Member {
  const crashed = crashMember(member);
  const { own } = member.node;
  if (own === undefined) return crashed;
  const { own: declared = {}, durable = [] } = getVariantModuleTransitions(rules) ?? {};
  if (durable.every((field) => isEqual(own[field], declared[field]))) return crashed;
  return { ...crashed, node: { ...crashed.node, own } };
}

export const clearVolatileState = ({
  reads,
  own,
  maxTimeout,
  undrawn,
  ...node
}: NodeState): NodeState => copyNode(node, clearedVolatileState);

/**
 * The values of the volatile fields after a crash. The model clears them at the crash rather than
 * at the restart, so that crashed members with the same persistent state count as one state.
 */
export const clearedVolatileState = {
  lead: noNode,
  role: "follower",
  electionElapsed: 0,
  heartbeatElapsed: 0,
  timeout: 0,
  timeoutOpen: false,
  votes: [],
  leadTransferee: noNode,
  progress: [],
} as const;
