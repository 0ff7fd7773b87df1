/**
 * Who is a member, by the entries that one has applied (Raft dissertation §4; etcd's confchange and
 * tracker). In the dissertation a change counts as soon as it is in the log.
 */

import { quorumSize } from "./node.ts";
import type { ConfChange, Log, Membership, NodeState } from "./node.ts";
import type { Index, NodeId } from "./ids.ts";
import { entriesAfter, lastIndex, termAt } from "./log.ts";
import type { Rules, ClusterSettings, VersionRules } from "./rules.ts";

type Counting = ClusterSettings & Pick<VersionRules, "changeCounts">;

export function membershipOf(
  { log, applied }: NodeState,
  { members, changeCounts }: Counting,
): Membership {
  const at = changeCounts === "onceInLog" ? lastIndex(log) : (applied ?? log.base.last);
  return membershipAt(log, at) ?? { voters: members, learners: [] };
}

function membershipAt(log: Log, at: Index): Membership | undefined {
  const { last, membership } = log.base;
  if (membership === undefined) return undefined;
  const changes = changesWithin(log, last, at);
  return changes.reduce((before, { change }) => changed(before, change), membership);
}

export const votersOf = (node: NodeState, settings: Counting): readonly NodeId[] =>
  membershipOf(node, settings).voters;

/** A majority of the voters elects and commits (Raft §5.2, §5.3). */
export const voterQuorumSize = (node: NodeState, rules: Rules): number =>
  quorumSize(votersOf(node, rules).length) - (rules.bug === "minorityQuorum" ? 1 : 0);

/** Only voters campaign (raft.go `promotable`). */
export const isPromotable = (node: NodeState, settings: Counting): boolean =>
  node.applied === undefined || votersOf(node, settings).includes(node.id);

interface ChangeAt {
  readonly change: ConfChange;
  readonly at: Index;
}

/** The changes after one index, up to and including another. */
const changesWithin = ({ runs }: Log, after: Index, to: Index): readonly ChangeAt[] =>
  runs.flatMap(({ change, last }) =>
    change !== undefined && last > after && last <= to ? [{ change, at: last }] : [],
  );

/** Changes that are committed and not applied; until then a member may not campaign (raft.go `hup`). */
export const unappliedChanges = ({ log, applied, commit }: NodeState): readonly ChangeAt[] =>
  applied === undefined ? [] : changesWithin(log, applied, commit);

/** Adding a voter as a learner demotes it; etcd's server never asks for that. */
function changed({ voters, learners }: Membership, { kind, member }: ConfChange): Membership {
  const without = (ids: readonly NodeId[]): readonly NodeId[] => ids.filter((id) => id !== member);
  const withIt = (ids: readonly NodeId[]): readonly NodeId[] =>
    [...without(ids), member].sort((a, b) => a - b);
  switch (kind) {
    case "addVoter":
      return { voters: withIt(voters), learners: without(learners) };
    case "addLearner":
      return { voters: without(voters), learners: withIt(learners) };
    case "remove":
      return { voters: without(voters), learners: without(learners) };
  }
}

/** The log, compacted up to and including an index. */
export function compactLog(log: Log, to: Index): Log {
  const membership = membershipAt(log, to);
  const base = { term: termAt(log, to), last: to };
  return {
    base: membership === undefined ? base : { ...base, membership },
    runs: entriesAfter(log, to),
  };
}
