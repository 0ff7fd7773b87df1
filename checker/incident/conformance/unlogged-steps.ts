/**
 * Infers what happened to a member between two lines of its server log. Appends, commits and ticks
 * are not logged, so the validator assumes that as many of them occurred as the next line requires.
 * Changes of term, vote, leader and role are logged, so each such change that has to be assumed
 * counts as a line missing from the server log.
 */

import { noNode, type LogIndex, type NodeId, type Term } from "#model/raft/ids.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import { membershipOf, listTrackedMembers } from "#model/raft/membership.ts";
import type { ReceivedVote, Membership, NodeState, PeerProgress, Role } from "#model/raft/node.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { withPendingConfChange, withMembership } from "./expected-lines.ts";
import {
  nonLeaderRoles,
  type CandidateStepPrecondition,
  type RaftLogPosition,
} from "./candidate-steps.ts";

/**
 * Describes how much of a member's state is known.
 *
 * - "sinceLogStart": only the fields that the lines have revealed so far.
 * - "afterMissingLine": all fields except those that a missing line would have revealed.
 * - "complete": all fields.
 */
type StateKnowledge = "sinceLogStart" | "afterMissingLine" | "complete";

/** A member's state as inferred from a prefix of its server log. */
export interface InferredMemberState {
  readonly node: NodeState;
  readonly knowledge: StateKnowledge;
  /** The minimum number of lines missing from the server log so far. */
  readonly missing: number;
}

/**
 * Creates the state of a member before its first log line. Nothing is known about the member at
 * that point, except possibly the membership.
 */
export const createUnknownMemberState = (
  id: NodeId,
  { electionTick }: RaftRules,
  membership: Membership | undefined,
): InferredMemberState => ({
  node: withMembership(
    {
      id,
      term: 0 as Term,
      vote: noNode,
      lead: noNode,
      role: "follower",
      electionElapsed: electionTick,
      heartbeatElapsed: 0,
      timeout: electionTick,
      timeoutOpen: true,
      votes: [],
      leadTransferee: noNode,
      pendingConfIndex: 0 as LogIndex,
      commit: 0 as LogIndex,
      log: createLogEndingAt({ term: 0, index: 0 }, 0),
      progress: [],
    },
    membership,
  ),
  knowledge: "sinceLogStart",
  missing: 0,
});

/**
 * Advances a member's state by unlogged steps until it satisfies a precondition.
 *
 * @returns The new state, or the reason why no such state is reachable.
 */
export function advanceToSatisfyPrecondition(
  state: InferredMemberState,
  precondition: CandidateStepPrecondition,
  isRestart: boolean,
  rules: RaftRules,
  logsLeaders: boolean,
): InferredMemberState | string {
  const term = inferTerm(state, precondition);
  if (typeof term === "string") return term;
  const isLater = term > state.node.term;
  const atTerm: InferredMemberState = isLater ? advanceToTerm(state, term) : state;
  const end = inferLog(atTerm.node, precondition, isRestart);
  if (typeof end === "string") return end;
  const membership = precondition.membership ?? atTerm.node.log.base.membership;
  const withLog = withMembership({ ...atTerm.node, ...end }, membership);
  if (isRestart) return { ...atTerm, node: withLog };
  const inferred = inferLoggedFields(
    { ...atTerm, node: withLog },
    precondition,
    rules,
    logsLeaders,
  );
  if (typeof inferred === "string") return inferred;
  const targetMembership =
    precondition.pendingMembership ??
    (precondition.hasUnappliedChange === true ? membershipOf(inferred.node, rules) : undefined);
  const pending =
    targetMembership === undefined ? null : withPendingConfChange(inferred.node, targetMembership);
  const changed = inferred.changed || pending?.isKnown === false;
  // Only a line makes a member anything but a follower, so that role is known even if little else is.
  const leavesRole = atTerm.node.role !== "follower" && inferred.node.role !== atTerm.node.role;
  const isMissing = leavesRole || (changed && atTerm.knowledge === "complete");
  return {
    node: withTimers(pending?.node ?? inferred.node, precondition, rules),
    knowledge: isMissing ? "afterMissingLine" : atTerm.knowledge,
    missing: atTerm.missing + (isMissing ? 1 : 0),
  };
}

function inferTerm(
  { node, knowledge }: InferredMemberState,
  { term, termBelow }: CandidateStepPrecondition,
): number | string {
  const isFirst = knowledge === "sinceLogStart" && node.term === 0;
  if (termBelow !== undefined) {
    if (isFirst) return termBelow - 1;
    return node.term < termBelow ? node.term : `the member is already at term ${node.term}`;
  }
  if (term === undefined || term === node.term) return node.term;
  return term > node.term ? term : `the member is at term ${node.term}, and terms never decrease`;
}

/**
 * Raises the member's term. This counts as a missing line, unless the member's term was unknown
 * until now.
 */
function advanceToTerm(
  { node, knowledge, missing }: InferredMemberState,
  term: number,
): InferredMemberState {
  const isFirst = knowledge === "sinceLogStart" && node.term === 0;
  const later = {
    ...node,
    term: term as Term,
    vote: noNode,
    lead: noNode,
    votes: [],
    progress: [],
  };
  return {
    node: { ...later, role: "follower" },
    knowledge: isFirst ? "sinceLogStart" : "afterMissingLine",
    missing: isFirst ? missing : missing + 1,
  };
}

/**
 * Returns the Raft log that the precondition requires, or the reason why it is impossible.
 *
 * A Raft log never becomes less up to date, because entries are replaced only by entries from a
 * later leader. The exception is a restart, which may lose unpersisted entries, but never committed
 * ones.
 */
function inferLog(
  node: NodeState,
  { end, commit }: CandidateStepPrecondition,
  isRestart: boolean,
): Pick<NodeState, "log" | "commit"> | string {
  const currentEnd = { term: lastTerm(node.log), index: lastIndex(node.log) };
  if (end === undefined) {
    if (commit === undefined) return { log: node.log, commit: node.commit };
    const last = { term: currentEnd.term, index: Math.max(currentEnd.index, commit) };
    return { log: createLogEndingAt(last, commit), commit: commit as LogIndex };
  }
  const isEarlier =
    end.term < currentEnd.term || (end.term === currentEnd.term && end.index < currentEnd.index);
  if (isEarlier && !isRestart) {
    return `the member's log ends at index ${currentEnd.index} (term ${currentEnd.term}), which is after the logged position`;
  }
  if (end.index < node.commit) {
    return `the member has committed index ${node.commit}, but its log would end at index ${end.index}`;
  }
  const knownCommit = Math.max(commit ?? 0, node.commit);
  return { log: createLogEndingAt(end, commit ?? end.index), commit: knownCommit as LogIndex };
}

/**
 * Creates a Raft log with the given last entry. No validated line depends on the earlier entries.
 */
function createLogEndingAt({ term, index }: RaftLogPosition, commit: number): NodeState["log"] {
  const baseIndex = Math.min(index, commit) as LogIndex;
  const run = { term: term as Term, last: index as LogIndex };
  return { base: { term: term as Term, last: baseIndex }, runs: baseIndex < index ? [run] : [] };
}

/** Infers the role, vote, leader and received votes. etcd logs every change to these fields. */
function inferLoggedFields(
  { node, knowledge }: InferredMemberState,
  precondition: CandidateStepPrecondition,
  rules: RaftRules,
  logsLeaders: boolean,
): { readonly node: NodeState; readonly changed: boolean } | string {
  const role = inferRole(node, knowledge, precondition, rules);
  if (role === null)
    return `the member is a ${node.role} in term ${node.term}, not a ${precondition.roles?.[0] ?? ""}`;
  const vote =
    role === "candidate" || role === "leader" ? node.id : (precondition.vote ?? node.vote);
  if (node.vote !== noNode && vote !== node.vote)
    return `the member has already voted in term ${node.term}`;
  // Before etcd 3.3, a member may mistake the sender of any message with a higher term for the
  // leader, so its `lead` field can change within a term.
  const isLeaderCertain = knowledge === "complete" && rules.higherTermLead === "leadersOnly";
  const lead = inferLeader({ ...node, role, vote }, isLeaderCertain, precondition);
  if (lead === null) return `the member follows another leader in term ${node.term}`;
  const votes = inferVotes({ ...node, role }, precondition, rules);
  const changed =
    role !== node.role ||
    // A restored snapshot comes with a vote in term 1.
    (vote !== node.vote && node.term !== 1) ||
    (logsLeaders && lead !== node.lead) ||
    votes !== node.votes;
  return { node: { ...node, role, vote, lead, votes }, changed };
}

/**
 * The roles that a member can reach from each role without changing its term. "candidate" is never
 * among them, because becoming a candidate starts a new term.
 */
const nextRolesInTerm: Readonly<Record<Role, readonly Role[]>> = {
  follower: ["preCandidate"],
  preCandidate: ["follower"],
  candidate: ["follower", "preCandidate", "leader"],
  leader: ["follower", "preCandidate"],
};

/** Returns a role that satisfies the precondition and is reachable in the current term, or null. */
function inferRole(
  { role, vote, id }: NodeState,
  knowledge: StateKnowledge,
  { roles: given, lead, hasLead = (lead ?? noNode) !== noNode }: CandidateStepPrecondition,
  { preCandidateKeeps }: RaftRules,
): Role | null {
  // Only a leader records itself as the leader, and a member that campaigns forgets its leader.
  let rolesForLead: readonly Role[] = [role, "follower"];
  if (lead !== undefined) rolesForLead = lead === id ? ["leader"] : nonLeaderRoles;
  const forgetsLead = (other: Role): boolean =>
    other === "candidate" || (other === "preCandidate" && preCandidateKeeps === "neither");
  const roles = (given ?? rolesForLead).filter((other) => !hasLead || !forgetsLead(other));
  if (roles.includes(role)) return role;
  const mayLead = knowledge !== "complete" && (vote === noNode || vote === id);
  const isPossible = (next: Role): boolean =>
    nextRolesInTerm[role].includes(next) || (knowledge === "sinceLogStart" && mayLead);
  return roles.find(isPossible) ?? null;
}

/**
 * Returns the value that the member's `lead` field must have before the step, or null if the
 * precondition contradicts its state.
 */
function inferLeader(
  node: NodeState,
  isLeaderCertain: boolean,
  { lead, hasLead }: CandidateStepPrecondition,
): NodeId | null {
  const { id, role, vote } = node;
  if (role === "leader") return lead === undefined || lead === id ? id : null;
  const currentLeader = node.lead === id || role === "candidate" ? noNode : node.lead;
  if (lead === undefined) {
    if (hasLead !== true || currentLeader !== noNode) return currentLeader;
    return vote !== noNode && vote !== id ? vote : ((id === 1 ? 2 : 1) as NodeId);
  }
  if (lead === id) return null;
  const isDifferentLeader = currentLeader !== noNode && lead !== noNode && lead !== currentLeader;
  return isDifferentLeader && isLeaderCertain ? null : lead;
}

/**
 * Returns the votes that a candidate or pre-candidate has received, including its own. Responses
 * are added as needed to reach the vote counts that the precondition requires.
 */
function inferVotes(
  { id, role, votes, log }: NodeState,
  { voteCounts: loggedCounts, responder, needsOneMoreVote }: CandidateStepPrecondition,
  { members }: RaftRules,
): readonly ReceivedVote[] {
  if (role !== "candidate" && role !== "preCandidate") return votes;
  const received = votes.length === 0 ? [{ from: id, granted: true }] : votes;
  const voters = log.base.membership?.voters ?? members;
  const oneShortOfQuorum = { granted: quorumSize(voters.length) - 1, rejected: 0 };
  const voteCounts = loggedCounts ?? (needsOneMoreVote === true ? oneShortOfQuorum : undefined);
  // A duplicate response is not counted again.
  if (voteCounts === undefined || received.some(({ from }) => from === responder)) return received;
  const count = (isGranted: boolean): number =>
    received.filter(({ granted }) => granted === isGranted).length;
  const [granted, rejected] = [
    voteCounts.granted - count(true),
    voteCounts.rejected - count(false),
  ];
  if (granted < 0 || rejected < 0 || granted + rejected === 0) return received;
  const hasNotResponded = (from: NodeId): boolean =>
    from !== responder && received.every((vote) => vote.from !== from);
  const added = voters.filter(hasNotResponded).slice(0, granted + rejected);
  const ballots = added.map((from, i) => ({ from, granted: i < granted }));
  return [...received, ...ballots].toSorted((a, b) => a.from - b.from);
}

/**
 * Sets the timers and a leader's replication progress to values that allow the step. No validated
 * line records their changes, so this never counts as a missing line.
 */
function withTimers(
  node: NodeState,
  precondition: CandidateStepPrecondition,
  rules: RaftRules,
): NodeState {
  const { electionTick } = rules;
  const { elapsed, hasNoActivePeer } = precondition;
  const withTimeout = { ...node, timeout: electionTick, timeoutOpen: true };
  if (node.role !== "leader") {
    return { ...withTimeout, electionElapsed: elapsed ?? electionTick, progress: [] };
  }
  const match = lastIndex(node.log);
  const progress = listTrackedMembers(node, rules).map((id): PeerProgress => {
    const next = (match + 1) as LogIndex;
    const recentActive = id === node.id || hasNoActivePeer !== true;
    return { id, match, next, state: "replicate", paused: false, recentActive, inflights: [] };
  });
  return { ...withTimeout, electionElapsed: elapsed ?? 0, progress };
}
