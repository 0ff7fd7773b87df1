/**
 * Drops the parts of a crashed member that no restart will read. The less it keeps, the more crashed
 * members count as one state.
 *
 * The built-in restart reads only the disk. A module's restart also sees the old timeout and the
 * durable fields of `own`. To learn whether it uses them, we simulate the restart with and without
 * them, and compare the results.
 */

import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import { copyMember, type Member } from "#model/cluster/member.ts";
import type { TransitionContext } from "#model/cluster/transition-context.ts";
import { guaranteesOf } from "#model/cluster/variants/guarantees.ts";
import { getVariantModuleTransitions } from "#model/cluster/variants/variant-modules.ts";
import type { NodeState } from "#model/raft/node.ts";
import { stopMember } from "./crash.ts";
import { listRestartInputs } from "./faults.ts";
import { listRestartStates } from "./power-loss.ts";

/** Returns a member that has just crashed, with as little state as its disk and its restart need. */
export function forgetUnreadState(member: Member, context: TransitionContext): Member {
  const rules = context.rulesOf(member);
  const withNode = (node: NodeState): Member => copyMember(member, { node });
  const { node } = stopMember(member, rules);
  if (guaranteesOf(rules).restartsFromDisk) return withNode(node);

  const { own } = member.node;
  const smaller = own === undefined ? [node] : [node, { ...node, own }];
  const expected = serializeRestarts(member, context);
  const restartsAlike = (other: Member) => serializeRestarts(other, context) === expected;
  return smaller.map(withNode).find(restartsAlike) ?? member;
}

/** Returns a key for all the outcomes that a module's restart of this member can have. */
function serializeRestarts(member: Member, context: TransitionContext): string {
  const rules = context.rulesOf(member);
  const mayRestart = context.isTarget(member) && context.hasBudget("restarts");
  // If the restart can never occur, skip the check that it commutes with term normalization, which
  // could fail needlessly.
  const unaudited = { timeouts: "lazy", normalizedFromTerm: null } as const;
  const outcomes = listRestartStates(member.node, rules).flatMap((node) =>
    listRestartInputs(member, context).flatMap((input) =>
      mayRestart
        ? context.steps.outcomes(node, input)
        : getVariantModuleTransitions(rules)!.branches(node, input, rules, unaudited),
    ),
  );
  return JSON.stringify(
    outcomes.map(({ step }) => [nodeStateKey(step.node), step.sent, step.panic]),
  );
}
