/**
 * Shortens the logs of an execution, because the library stores every entry.
 *
 * In the incident, one member has 2,602,517 entries and no snapshot. No step reads more than the last few,
 * so the library gets the others as a snapshot. The model's states are cut in the same place to be compared.
 */

import { asLogIndex, type LogIndex, type NodeId } from "#model/raft/ids.ts";
import { lastIndex } from "#model/raft/log.ts";
import { compactLog } from "#model/raft/membership.ts";
import type { NodeState } from "#model/raft/node.ts";
import { decline, type Execution } from "./executions.ts";

/** A log is left as it is unless the cut saves more entries than this. */
const minSavedEntries = 1000;
/** Each step encodes the whole log. */
const maxEntries = 100_000;

/**
 * Returns a function that cuts the log of any state of an execution.
 *
 * @throws UsageError if the steps need too many entries.
 */
export function createLogCutter(execution: Execution): (node: NodeState) => NodeState {
  const cuts = execution.members.map(({ node }) => {
    const cut = findCut(node.id, execution);
    return cut - node.log.base.last > minSavedEntries ? cut : node.log.base.last;
  });
  function cutLog(node: NodeState): NodeState {
    const cut = cuts[node.id - 1]!;
    if (cut <= node.log.base.last) return node;
    return { ...node, log: compactLog(node.log, cut) };
  }

  for (const { node } of execution.members) {
    const { log } = cutLog(node);
    const count = lastIndex(log) - log.base.last;
    if (count > maxEntries)
      decline(`it needs a log of ${count} entries, and the limit is ${maxEntries}`);
  }
  return cutLog;
}

/** Returns an index below every entry that a member reads, sends or applies. */
function findCut(id: NodeId, { members, steps }: Execution): LogIndex {
  const own = steps.flatMap(({ member, raft }) => (member === id && raft ? [raft.after] : []));
  const nodes = [members[id - 1]!.node, ...own.map(({ node }) => node)];
  const needed = [
    ...nodes.flatMap(({ commit, applied = commit, progress, log }) => [
      applied,
      ...progress.map(({ next }) => next - 1),
      // A restart applies each membership change again.
      ...log.runs.flatMap(({ change, last }) => (change ? [last - 1] : [])),
    ]),
    ...own.flatMap(({ sent }) =>
      sent.flatMap(({ type, reject, rejectHint, index }) => {
        if (type === "MsgAppResp" && reject) return [rejectHint];
        return type === "MsgApp" || type === "MsgSnap" ? [index] : [];
      }),
    ),
  ];
  return asLogIndex(Math.max(0, needed.reduce((a, b) => Math.min(a, b)) - 1));
}
