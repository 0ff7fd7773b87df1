/**
 * Compares the logs of members, so that a random search can tell which states are close to losing an
 * entry. For example, if a member lacks a committed entry, the search tries to elect it (trials.ts).
 */

import { findFirstLogConflict } from "#checker/core/properties/log-comparison.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { NodeState } from "#model/raft/node.ts";

/** Returns the last index up to which the logs of two members agree. */
export function findLastCommonIndex({ log: a }: NodeState, { log: b }: NodeState): number {
  const end = Math.min(lastIndex(a), lastIndex(b));
  return (findFirstLogConflict(a, b, end)?.first ?? end + 1) - 1;
}

/** Tests whether a member lacks an entry that another one has committed. */
export const lacksCommittedEntry = (node: NodeState, other: NodeState): boolean =>
  node !== other && findLastCommonIndex(node, other) < other.commit;

/** Returns a member with the highest commit index. */
export const findMostCommitted = (nodes: readonly NodeState[]): NodeState =>
  nodes.reduce((best, node) => (node.commit > best.commit ? node : best));
