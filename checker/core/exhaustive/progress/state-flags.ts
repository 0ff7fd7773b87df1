/**
 * Evaluates conditions on every state of a graph. The analyses of graph/ know nothing about Raft, so they
 * get the results as flags: one byte per state, which is 1 where the condition is true.
 */

import type { ExploredGraph } from "#checker/core/exhaustive/incompleteness.ts";
import { hasLeaderWithQuorum } from "#checker/core/properties/leaders.ts";
import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { copyNode } from "#model/raft/update.ts";

/** Flags the states that have a leader with a quorum. */
export const flagStatesWithLeader = (explored: ExploredGraph, quorum?: QuorumRule): Uint8Array =>
  explored.flagStatesByKey(toGoalKey, (members) => hasLeaderWithQuorum(members, quorum));

/** Flags the states in which at least one member is up. */
export const flagRunningStates = (explored: ExploredGraph): Uint8Array =>
  explored.flagStates((_processIndex, { up }) => up);

/**
 * Returns a key for everything that the goal of a built-in property can read of a member, which
 * excludes timers and messages. Most states differ only in those, so `flagStatesByKey` evaluates a goal
 * far less often with this key.
 */
export const toGoalKey = ({ node, up, isolated, broken }: Member): string =>
  `${toUntimedNodeKey(node)} ${up} ${isolated} ${JSON.stringify(broken)}`;

const toUntimedNodeKey = memoizeByObject((node: NodeState) =>
  nodeStateKey(copyNode(node, { electionElapsed: 0, timeout: 0, timeoutOpen: false })),
);

/** Flags the states that satisfy an arbitrary predicate. This decodes each state, and so is slow. */
export function flagStatesWhere(
  { graph, states, stateAt }: ExploredGraph,
  predicate: (state: ClusterState) => boolean,
): Uint8Array {
  return new Uint8Array(states).map((_, state) => {
    if ((state & 0xffff) === 0) graph?.throwIfAborted?.();
    return Number(predicate(stateAt(state)));
  });
}
