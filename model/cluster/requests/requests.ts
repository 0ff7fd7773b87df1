/**
 * Lists the requests that a client or an operator can make of a member: writes, reads, leadership
 * transfers and membership changes. Each spends a budget, such as `proposals`, which keeps the search
 * finite. Only a scenario's planned membership changes need none.
 */

import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import type { Member } from "#model/cluster/member.ts";
import {
  enable,
  type TransitionContext,
  type EnabledAction,
} from "#model/cluster/transition-context.ts";
import { isRollingRestart } from "#model/cluster/variants/upgrades.ts";
import { noNode, type NodeId } from "#model/raft/ids.ts";
import type { ConfChange, NodeState } from "#model/raft/node.ts";
import { findAcceptableChanges, listArbitraryChanges } from "./membership-changes.ts";
import { findNextRead } from "./reads.ts";

/** Lists the proposals, leader transfers, membership changes and reads that a member can receive. */
export function listClientRequests(member: Member, context: TransitionContext): EnabledAction[] {
  return [
    enable({ kind: "propose", member: member.node.id }, "proposals"),
    ...listTransfers(member, context),
    ...listChanges(member, context),
    ...listReads(member, context),
  ];
}

function listTransfers(member: Member, context: TransitionContext): EnabledAction[] {
  if (!context.hasBudget("transfers")) return [];
  const avoidsCancellation = isRollingRestart(context.scenario);
  return context
    .rulesOf(member)
    .members.filter((to) => !avoidsCancellation || !mayCancelTransfer(member.node, to))
    .map((to) => enable({ kind: "transfer", member: member.node.id, to }, "transfers"));
}

/**
 * Tests whether a transfer request could cancel a transfer that is already under way.
 *
 * A variant may transfer by itself, for example to a preferred leader. A request for another target
 * cancels that, although the first target may already have been told to campaign. Its victory would
 * then count as a step-down, which a rolling restart must not cause. A request that a follower forwards
 * may arrive at any time, so the operator of a rolling restart asks only the leader.
 */
function mayCancelTransfer({ role, leadTransferee }: NodeState, to: NodeId): boolean {
  if (role !== "leader") return true;
  return leadTransferee !== noNode && leadTransferee !== to;
}

/** Lists the scenario's own membership changes, and then the arbitrary ones. */
function listChanges(member: Member, context: TransitionContext): EnabledAction[] {
  const { node } = member;
  const { changes, hasBudget, rulesOf } = context;
  if (node.role !== "leader" || node.applied === undefined) return [];
  const rules = rulesOf(member);
  const request = (change: ConfChange) => ({ kind: "change", member: node.id, change }) as const;

  // Label membership changes as faults, so that a leader counts as stable even if a later membership
  // change could force it to step down.
  const planned = findAcceptableChanges(node, changes, rules).map((i) => ({
    ...enable(request(changes[i]!), null, edgeLabelFlags.fault),
    change: i + 1,
  }));
  const arbitrary = hasBudget("reconfigurations") ? listArbitraryChanges(node, rules) : [];
  return [...planned, ...arbitrary.map((change) => enable(request(change), "reconfigurations"))];
}

/** Lists the server's next ReadIndex request, which is for a new client read or a retry. */
function listReads(member: Member, context: TransitionContext): EnabledAction[] {
  const read = context.hasBudget("reads") ? findNextRead(member, context.rulesOf(member)) : null;
  return read === null ? [] : [enable(read, read.kind === "read" ? "reads" : "readRetries")];
}
