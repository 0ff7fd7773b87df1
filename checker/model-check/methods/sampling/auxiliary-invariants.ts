/**
 * Defines auxiliary invariants, which tell the random search that a state is close to a violation.
 *
 * For example, a leader believes that a follower has an entry which it lacks. No property is violated
 * yet, but one may be after a commit and an election. etcd's safety rests on these invariants, but a
 * safe variant may break them. So we never report one, and only save the state, to continue more
 * executions from there.
 */

import { lastIndex } from "#model/raft/log.ts";
import { logMembershipAt, membershipOf } from "#model/raft/membership.ts";
import type { NodeState } from "#model/raft/node.ts";
import { doQuorumsMeet, hasQuorumTo } from "#model/raft/quorum.ts";
import { findLastCommonIndex, findMostCommitted, lacksCommittedEntry } from "./log-agreement.ts";
import { listSupporters } from "./nemesis/groups.ts";
import type { ModelNemesis } from "./nemesis/nemesis.ts";

/**
 * Tests whether a peer really has the leader's entries up to `index`. A peer in a later term may have
 * replaced them.
 */
const isTrueMatch = (leader: NodeState, peer: NodeState, index: number): boolean =>
  peer.term > leader.term || index === 0 || index <= findLastCommonIndex(leader, peer);

const invariants = Object.entries<(node: NodeState, nemesis: ModelNemesis) => boolean>({
  "a peer has the entries up to its match index": (leader, { execution: { nodes } }) =>
    leader.progress.every(({ id, match }) => isTrueMatch(leader, nodes[id - 1]!, match)),
  "a peer has the entries that it acknowledges": (leader, { network, execution: { nodes } }) =>
    leader.role !== "leader" ||
    network.delayed
      .filter(({ type, reject, term }) => type === "MsgAppResp" && !reject && term === leader.term)
      .every(({ from, index }) => isTrueMatch(leader, nodes[from - 1]!, index)),
  "every quorum has the committed entries": (node, { execution: { nodes }, runner }) => {
    if (node.role !== "leader") return true;
    const membership = membershipOf(node, runner.rules);
    return !hasQuorumTo("elect", runner, membership, (id) =>
      lacksCommittedEntry(nodes[id - 1]!, node),
    );
  },
  "a member that lacks a committed entry cannot be elected": (node, nemesis) =>
    !lacksCommittedEntry(node, findMostCommitted(nemesis.execution.nodes)) ||
    listSupporters(nemesis, node) === null,
  "quorums before and after the pending changes meet": ({ log, applied }) =>
    applied === undefined ||
    doQuorumsMeet(logMembershipAt(log, applied)!, logMembershipAt(log, lastIndex(log))!),
  "a quorum that can elect a member meets those of the latest voters": (node, nemesis) => {
    const { rules } = nemesis.runner;
    const latest = membershipOf(findMostCommitted(nemesis.execution.nodes), rules);
    return (
      doQuorumsMeet(membershipOf(node, rules), latest) || listSupporters(nemesis, node) === null
    );
  },
});

/** Names the auxiliary invariants that the current state of an execution breaks. */
export function listBrokenInvariants(nemesis: ModelNemesis): string[] {
  // Skip a follower that has paused applying. Its membership may be arbitrarily old, but it does not
  // campaign.
  const nodes = nemesis.execution.nodes.filter((n) => !n.isApplyPaused || n.role !== "follower");
  return invariants
    .filter(([, holds]) => !nodes.every((node) => holds(node, nemesis)))
    .map(([name]) => name);
}
