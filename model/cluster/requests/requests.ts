/**
 * The transitions in which a client or an operator makes a request.
 *
 * With the built-in rules, proposals are enabled only at a member that has a known leader, and
 * transfers only at the leader. A variant module may handle requests that the built-in rules drop
 * or forward, so with a variant module, proposals and transfers are enabled at every member.
 */

import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import type { BudgetKind } from "#model/cluster/environment.ts";
import { type ModelMemberTransition, extendEffect } from "#model/cluster/member-transition.ts";
import { knowsLeader, type Member } from "#model/cluster/member.ts";
import { expandStep, type TransitionContext } from "#model/cluster/transition-context.ts";
import { guaranteesOf } from "#model/cluster/variants/guarantees.ts";
import { isRollingRestart } from "#model/cluster/variants/upgrades.ts";
import { noNode, type NodeId } from "#model/raft/ids.ts";
import type { ConfChange, NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { findAcceptableChanges, listArbitraryChanges } from "./membership-changes.ts";
import { createNextReadIndexRequest } from "./reads.ts";

/** Tests whether a client may give a member a write. Proofs and samples ask this too. */
export const mayReceiveWrite = (node: NodeState, rules: RaftRules): boolean =>
  !guaranteesOf(rules).leavesRequestsToLeader || knowsLeader(node);

/** Tests whether an operator may ask a member to transfer the leadership to member `to`. */
export const mayReceiveTransfer = (node: NodeState, to: NodeId, rules: RaftRules): boolean =>
  !guaranteesOf(rules).leavesRequestsToLeader || (node.role === "leader" && to !== node.id);

/** Lists the proposals, leader transfers, membership changes and reads that a member can receive. */
export function listClientRequests(
  member: Member,
  context: TransitionContext,
): ModelMemberTransition[] {
  return [
    ...listProposals(member, context),
    ...listTransfers(member, context),
    ...listChanges(member, context),
    ...listReads(member, context),
  ];
}

function listProposals(member: Member, context: TransitionContext): ModelMemberTransition[] {
  if (!context.hasBudget("proposals")) return [];
  if (!mayReceiveWrite(member.node, context.rulesOf(member))) return [];
  const action = { kind: "propose", member: member.node.id } as const;
  return expandStep(member, { kind: "propose" }, action, { spends: "proposals" }, context);
}

function listTransfers(member: Member, context: TransitionContext): ModelMemberTransition[] {
  if (!context.hasBudget("transfers")) return [];
  const rules = context.rulesOf(member);
  const avoidsHandovers = isRollingRestart(context.scenario);
  const targets = rules.members
    .filter((to) => mayReceiveTransfer(member.node, to, rules))
    .filter((to) => !avoidsHandovers || !mayCancelHandover(member.node, to));
  return targets.flatMap((to) => {
    const action = { kind: "transfer", member: member.node.id, to } as const;
    const input = { kind: "transferLeader", to } as const;
    return expandStep(member, input, action, { spends: "transfers" }, context);
  });
}

/**
 * A variant may hand over by itself, for example to a preferred leader. A request for another target cancels
 * that, although the first target may already have been told to campaign. Its victory would then count as a
 * step-down, which a rolling restart must not cause. A request that a follower forwards may
 * arrive at any time, so its operator asks only the leader.
 */
function mayCancelHandover({ role, leadTransferee }: NodeState, to: NodeId): boolean {
  if (role !== "leader") return true;
  return leadTransferee !== noNode && leadTransferee !== to;
}

/** Lists the scenario's own membership changes, and then the arbitrary ones. */
function listChanges(member: Member, context: TransitionContext): ModelMemberTransition[] {
  const { node } = member;
  const { changes, hasBudget, rulesOf } = context;
  if (node.role !== "leader" || node.applied === undefined) return [];
  const rules = rulesOf(member);
  function request(change: ConfChange, spends: BudgetKind | null) {
    const action = { kind: "change", member: node.id, change } as const;
    // On a synchronous network, the operator waits until no message is in flight.
    const effects = { clock: "waits", spends } as const;
    return expandStep(member, { kind: "propose", change }, action, effects, context);
  }
  // Label membership changes as faults, so that a leader counts as stable even if a later
  // membership change could depose it.
  const planned = findAcceptableChanges(node, changes, rules).flatMap((i) =>
    request(changes[i]!, null).map((transition) => ({
      ...extendEffect(transition, { change: i + 1 }),
      edgeLabels: transition.edgeLabels | edgeLabelFlags.fault,
    })),
  );
  const arbitrary = hasBudget("reconfigurations") ? listArbitraryChanges(node, rules) : [];
  return [...planned, ...arbitrary.flatMap((change) => request(change, "reconfigurations"))];
}

/** Lists the transitions that send a ReadIndex request, for a new client read or as a retry. */
function listReads(member: Member, context: TransitionContext): ModelMemberTransition[] {
  if (!context.hasBudget("reads")) return [];
  const request = createNextReadIndexRequest(member, context.rulesOf(member));
  const spends = request?.kind === "retryRead" ? "readRetries" : "reads";
  if (request === null || !context.hasBudget(spends)) return [];
  const { kind, context: id, member: after } = request;
  const action = { kind, member: member.node.id, context: id };
  return expandStep(after, { kind: "readIndex", context: id }, action, { spends }, context);
}
