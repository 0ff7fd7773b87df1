/**
 * Lists the actions that can happen next at one member. faults.ts and requests.ts say which ones a scenario
 * allows, and apply-action.ts which of those the member's state admits.
 *
 * The list depends on the member's own state only. What depends on the whole cluster, such as the remaining
 * budgets and the skew of the clocks, is checked afterwards by `applySharedEffect` in environment.ts.
 */

import { copyWith } from "#model/raft/update.ts";
import { isResponsive, isPossible } from "./apply-action.ts";
import type { BudgetKind } from "./environment.ts";
import { listFaults, listWaysBack } from "./faults/faults.ts";
import { canTickWithinDelayBound, findDeliverableInboxPositions } from "./inbox.ts";
import type { Member } from "./member.ts";
import { listClientRequests } from "./requests/requests.ts";
import { listUntimedSnapshotReports } from "./requests/snapshot-reports.ts";
import { enable, type TransitionContext, type EnabledAction } from "./transition-context.ts";

/** Lists a member's actions in a deterministic order. own-inputs.ts adds those that a module declares. */
export function listEnabledActions(member: Member, context: TransitionContext): EnabledAction[] {
  const rules = context.rulesOf(member);
  const allowed = isResponsive(member)
    ? [
        ...listTicks(member, context),
        ...listMessageActions("deliver", null, member, context),
        ...listMessageActions("duplicate", "dups", member, context),
        ...listMessageActions("lose", "losses", member, context),
        ...listClientRequests(member, context),
        ...listUntimedSnapshotReports(member, context),
        ...listFaults(member, context),
      ]
    : listWaysBack(member, context);

  return allowed.filter(
    ({ action, spends }) =>
      (spends === null || context.hasBudget(spends)) && isPossible(member, action, rules),
  );
}

/** Lists a member's tick, unless a message has reached the maximum delay and must be delivered first. */
const listTicks = (member: Member, { searchConfig }: TransitionContext): EnabledAction[] =>
  canTickWithinDelayBound(member, searchConfig)
    ? [enable({ kind: "tick", member: member.node.id })]
    : [];

/**
 * Lists an action for each message that may arrive next: the oldest one from each sender on FIFO channels,
 * and otherwise any message in the inbox.
 */
function listMessageActions(
  kind: "deliver" | "duplicate" | "lose",
  spends: BudgetKind | null,
  member: Member,
  { searchConfig, hasBudget }: TransitionContext,
): EnabledAction[] {
  if (spends !== null && !hasBudget(spends)) return [];
  return findDeliverableInboxPositions(member, searchConfig).map((position) => {
    const action = { kind, member: member.node.id, message: member.inbox[position]!.message };
    const enabled = enable(action, spends);
    return kind === "duplicate" ? enabled : copyWith(enabled, { takes: position });
  });
}
