/**
 * Converts between a node whose election timeout is still _open_, and the concrete nodes for which it
 * stands.
 *
 * etcd chooses a random timeout at every timer reset. A search would need one state for each value,
 * although most timers are reset again long before they expire. So it keeps a range instead, and
 * decides only when a tick depends on the value. With an `electionTick` of 5, a node with `timeoutOpen`
 * has one of these forms:
 *
 *     timeout: 5                                   5 to 9, which is etcd's range
 *     timeout: 10, maxTimeout: 14                  10 to 14
 *     timeout: 10, maxTimeout: 14, undrawn: […]    only the listed choices, such as 10, 12 and 14
 *
 * A listed choice may also set fields of a module's `own`.
 */

import { countBy, isEqual, pickBy, range, sortBy, uniq, uniqBy } from "es-toolkit";

import type { NodeState } from "#model/raft/node.ts";
import { copyNode } from "#model/raft/update.ts";

/** Lists the equally likely nodes that an open timeout stands for, the shortest timeout first. */
export function listDrawnNodes(open: NodeState, electionTick: number): NodeState[] {
  const { maxTimeout = 2 * electionTick - 1, undrawn } = open;
  const node = copyNode(open);
  Object.assign(node, { maxTimeout: undefined, undrawn: undefined });
  const draw = (timeout: number) => copyNode(node, { timeout, timeoutOpen: false });
  if (!node.timeoutOpen) return [draw(node.timeout)];
  if (undrawn === undefined) return range(node.timeout, maxTimeout + 1).map(draw);
  return undrawn.map(({ timeout, own }) =>
    copyNode(draw(timeout), own && { own: { ...node.own, ...own } }),
  );
}

/**
 * Returns the one node that stands for equally likely nodes, which differ only in `timeout` and `own`.
 *
 * @param initialOwn - The value of an `own` that a node omits.
 */
export function mergeDrawnNodes(
  drawn: readonly NodeState[],
  electionTick: number,
  initialOwn: NodeState["own"] = {},
): NodeState {
  // Duplicates make a choice more likely, so they can be dropped only if every choice has equally many.
  const toKey = ({ timeout, own }: NodeState) => `${timeout} ${JSON.stringify(own)}`;
  const isUniform = uniq(Object.values(countBy(drawn, toKey))).length === 1;
  const nodes = sortBy(isUniform ? uniqBy(drawn, toKey) : drawn, ["timeout"]);
  const [first, maxTimeout] = [nodes[0]!, nodes.at(-1)!.timeout];
  if (nodes.length === 1) return first;

  const open = copyNode(first, { timeoutOpen: true });
  if (nodes.some(({ own }) => !isEqual(own, first.own))) {
    const varies = (value: unknown, name: string) =>
      nodes.some(({ own = initialOwn }) => !isEqual(own[name], value));
    open.own ??= initialOwn;
    open.undrawn = nodes.map(({ timeout, own = initialOwn }) => ({
      timeout,
      own: pickBy(own, varies) as typeof own,
    }));
  } else if (nodes.some(({ timeout }, i) => timeout !== first.timeout + i))
    open.undrawn = nodes.map(({ timeout }) => ({ timeout }));
  if (open.undrawn || maxTimeout !== 2 * electionTick - 1) open.maxTimeout = maxTimeout;
  return open;
}
