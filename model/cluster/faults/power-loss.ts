/**
 * Models a power loss, which unlike a crash can undo writes that have not been synced. For example, a
 * follower that acknowledges an entry before its fsync may restart without that entry.
 *
 * A power loss takes three actions. On "stallDisk", the disk stops completing writes (see
 * raft/disk.ts). On "losePower", the member stops. On "restart", it reads its disk. The node keeps what
 * it had in memory until then, so that the invariants see a torn write only after a module's restart
 * has had a chance to repair it.
 */

import { getVariantModuleTransitions } from "#model/cluster/variants/variant-modules.ts";
import { toStoredState, withoutDisk } from "#model/raft/disk.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import { copyNode } from "#model/raft/update.ts";

/** Returns the node once its disk has stalled, or null if that has already happened. */
export function stallDisk(node: NodeState, rules: VersionRules): NodeState | null {
  if (node.disk !== undefined) return null;
  const { own = {}, durable = [] } = getVariantModuleTransitions(rules) ?? {};
  const synced = toStoredState({ ...node, own: node.own ?? own }, durable);
  return copyNode(node, { disk: { synced, torn: [], status: "idle" } });
}

/** Lists the states that a restart may read. In the one at position n, n writes of a step are complete. */
export function listRestartStates(node: NodeState, rules: VersionRules): NodeState[] {
  if (node.disk === undefined) return [node];
  const own = node.own ?? getVariantModuleTransitions(rules)?.own;
  return [node.disk.synced, ...node.disk.torn].map((stored) =>
    copyNode(
      withoutDisk(node),
      stored.own ? { ...stored, own: { ...own, ...stored.own } } : stored,
    ),
  );
}

/** Tests whether a member waits for a write that never completes, so that it can only lose power. */
export const awaitsDisk = ({ disk }: NodeState): boolean => disk?.status === "awaited";
