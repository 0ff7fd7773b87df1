/**
 * Lists what a server does by itself, between the ticks and messages that a scheduler gives it.
 *
 * For example, it fast-forwards its election timer after a restart, and reports whether a snapshot has
 * arrived. An exhaustive search tries these actions at every possible time, and with wrong reports too.
 * A random search or a simulation uses this file instead, in which they are prompt and correct.
 */

import { memoizeByObject } from "#model/memoize.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { countImmediateRestartTicks } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { MemberAction } from "./actions.ts";
import { canReach, type Member } from "./member.ts";
import { listOwnInputs } from "./requests/own-inputs.ts";

export const createRestart = (member: NodeId, rules: RaftRules) =>
  ({ kind: "restart", member, advance: countImmediateRestartTicks(rules) }) as const;

/** Lists the actions by which a restarted member reaches its peers, and fast-forwards its timer. */
export function listActionsAfterRestart({
  node,
  isolated,
  pendingAdvanceTicks,
}: Member): MemberAction[] {
  if (pendingAdvanceTicks === 0 || isolated) return [];
  const advance = { kind: "advance", member: node.id } as const;
  return [
    { kind: "peersConnect", member: node.id },
    ...Array<MemberAction>(pendingAdvanceTicks).fill(advance),
  ];
}

/**
 * A quick test for whether {@link listActionsBeforeTick} may return anything. It is false for almost
 * every tick.
 */
export const mayActBeforeTick = ({ node }: Member, rules: RaftRules): boolean =>
  rules.module !== undefined || node.progress.some(({ state }) => state === "snapshot");

/**
 * Lists what precedes a member's tick. Its server reports on each snapshot that is no longer on its
 * way, and its module's failure detector reports each peer that is down or partitioned.
 */
export function listActionsBeforeTick(
  members: readonly Member[],
  member: NodeId,
  rules: RaftRules,
  isSnapshotOnItsWay?: (to: NodeId) => boolean,
): MemberAction[] {
  const actions: MemberAction[] = [];
  for (const { id: to, state, pendingSnapshot = 0 } of members[member - 1]!.node.progress) {
    if (state !== "snapshot" || isSnapshotOnItsWay?.(to)) continue;
    const hasFailed = members[to - 1]!.node.commit < pendingSnapshot;
    actions.push({ kind: "reportSnapshot", member, to, hasFailed });
  }
  for (const notice of listNotices(rules)[member - 1]!) {
    const peer = notice.peer!;
    if (!members[peer - 1]!.up || !canReach(members, peer, member)) actions.push(notice);
  }
  return actions;
}

/** Lists the notices that each member can get. */
const listNotices = memoizeByObject((rules: RaftRules) =>
  rules.members.map((member) =>
    listOwnInputs(rules, member, "notices").map(
      (input) => ({ kind: "notice", member, ...input }) as const,
    ),
  ),
);
