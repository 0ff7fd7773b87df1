/**
 * Recognizes the steps that run into a known bug of etcd itself (see examples/bugs).
 *
 * Suppose that a module extends etcd 3.4, and changes only its heartbeats. A random search would sooner
 * or later find etcd#12134 in it, and stop with a counterexample that has nothing to do with the
 * change. So the runner treats these steps as not enabled, unless `ScheduleStart.meetsKnownBugs` is
 * set.
 */

import type { MemberAction } from "#model/cluster/actions.ts";
import { findVersionRules } from "#model/cluster/variants/variant-modules.ts";
import { noTerm } from "#model/raft/ids.ts";
import type { InputWithoutTimeoutDraws, RaftStepResult } from "#model/raft/inputs.ts";
import { listUnappliedConfChanges, votersOf } from "#model/raft/membership.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/**
 * Tests whether a message forwards a read to the leader. If one is duplicated, etcd can serve a stale
 * read, as in etcd#20418. A module may use a custom type for it, so we also recognize it by its fields:
 * a read ID, and no term.
 */
export const forwardsRead = ({ type, term, context }: Message): boolean =>
  type === "MsgReadIndex" || (term === noTerm && context !== "");

/**
 * Tests whether an action brings a read to a leader that has removed itself, leaving a single other
 * voter. etcd assumes that the only voter is the leader, and serves the read without asking anyone.
 */
export function readsAtRemovedLeader(
  action: MemberAction,
  node: NodeState,
  rules: RaftRules,
): boolean {
  const isRead = "context" in action || (action.kind === "deliver" && forwardsRead(action.message));
  if (!isRead || node.role !== "leader" || !hasEtcdMembership(node)) return false;
  const voters = votersOf(node, rules);
  return voters.length === 1 && voters[0] !== node.id;
}

/**
 * Tests whether a transfer has made a member campaign before it has applied its membership changes. Up to
 * etcd 3.4, that can elect it by an outdated membership (etcd#12134).
 */
export function campaignsBeforeApplying(
  input: InputWithoutTimeoutDraws,
  { node, sent }: RaftStepResult,
  rules: RaftRules,
): boolean {
  const hasBug =
    findVersionRules(node, rules).timeoutNow !== "asTimeout" && hasEtcdMembership(node);
  if (!hasBug || input.kind !== "deliver") return false;
  const isTransfer =
    input.message.type === "MsgTimeoutNow" ||
    sent.some(({ context }) => context === "CampaignTransfer");
  const hasCampaigned = node.term === input.message.term + 1;
  return isTransfer && hasCampaigned && listUnappliedConfChanges(node).length > 0;
}

/** Tests whether a follower gets a forwarded request for a transfer. etcd panics if it forwards that again. */
export const forwardsTransferAgain = (action: MemberAction, { role }: NodeState): boolean =>
  action.kind === "deliver" && action.message.type === "MsgTransferLeader" && role === "follower";

/**
 * In etcd, a membership change takes effect when applied. Only variants in which it does so when
 * appended set `membership`.
 */
const hasEtcdMembership = (node: NodeState): boolean => node.membership === undefined;
