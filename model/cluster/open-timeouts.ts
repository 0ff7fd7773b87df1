/** Converts between a node whose election timeout is still open, and the nodes for which it stands. */

import { range } from "es-toolkit";

import type { NodeState } from "#model/raft/node.ts";
import { copyNode } from "#model/raft/update.ts";

/** Lists the equally likely results of drawing a node's timeout, the shortest first. */
export function listDrawnNodes(open: NodeState, electionTick: number): NodeState[] {
  const { maxTimeout = 2 * electionTick - 1, ...node } = open;
  const draw = (timeout: number) => copyNode(node, { timeout, timeoutOpen: false });
  if (!node.timeoutOpen) return [draw(node.timeout)];
  return range(node.timeout, maxTimeout + 1).map(draw);
}
