/**
 * Expands one action of a random execution's schedule into the actions of the model, which we call its
 * *parts*.
 *
 * For example, "restart" expands into a crash and a restart. If clock skew is bounded, the tick of one
 * member may force the slower members to tick first.
 */

import type { MemberAction } from "#model/cluster/actions.ts";
import type { Member } from "#model/cluster/member.ts";
import { listArbitraryChanges } from "#model/cluster/requests/membership-changes.ts";
import { findNextRead } from "#model/cluster/requests/reads.ts";
import { createRestart } from "#model/cluster/server-routine.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import { mayUpgrade } from "#model/cluster/variants/variant-modules.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { ScheduleAction, ScheduleState } from "./schedule.ts";

/** Lists the parts of an action, or nothing if the action is not enabled in this state. */
export function listParts(
  action: Exclude<ScheduleAction, { kind: "timeout" }>,
  { members, clients, clocks }: ScheduleState,
  rules: RaftRules,
): readonly MemberAction[] {
  const member = members[action.member - 1]!;
  switch (action.kind) {
    case "tick":
      return clocks?.listActionsToTick(action.member, members) ?? [action];
    case "deliver":
      return clocks?.isOverdue(action.message) ? [] : [action];
    case "restart":
      return listRestartActions(member, action, rules);
    case "read": {
      const read = clients === undefined ? null : findNextRead(member, rules);
      return read === null ? [] : [read];
    }
    case "change": {
      const allowed = listArbitraryChanges(member.node, rules);
      return allowed.some((change) => isJsonEqual(change, action.change)) ? [action] : [];
    }
    case "compact":
      return supports(rules, "snapshots") ? [action] : [];
    case "reportSnapshot":
      // With bounded clocks, the search may not choose when a snapshot is reported. clocks.ts adds the
      // report when it is due.
      return clocks === undefined ? [action] : [];
    default:
      return [action];
  }
}

/** Lists the crash of a member or its loss of power, unless it is down already, and then its restart. */
function listRestartActions(
  { up, node }: Member,
  { member, writes = 0, upgrades }: Extract<ScheduleAction, { kind: "restart" }>,
  rules: RaftRules,
): MemberAction[] {
  const restart = {
    ...createRestart(member, rules),
    ...(upgrades && mayUpgrade(node, rules) && { upgrades }),
    ...(writes > 0 && { writes }),
  };
  return up
    ? [{ kind: node.disk === undefined ? "crash" : "losePower", member }, restart]
    : [restart];
}
