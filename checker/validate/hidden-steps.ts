/**
 * Infers what happened to a member between two lines of its log. Appends, commits and ticks are not
 * logged, so they are assumed to be whatever the next line requires. Changes of term, vote, leader
 * and role are logged, so each one that has to be assumed counts as a missing line.
 */

import type { ReceivedVote, Membership, NodeState, Progress, Role } from "../../model/raft/node.ts";
import type { Index, NodeId, Term } from "../../model/raft/ids.ts";
import type { Rules } from "../../model/raft/rules.ts";
import { withPendingConfChange, withMembership } from "./lines.ts";
import { nonLeaderRoles } from "./candidate-steps.ts";
import type { Precondition, LogPosition } from "./candidate-steps.ts";

/**
 * How much of a member's state is known: only what the lines have revealed since the log began,
 * everything except what a missing line would have revealed, or everything.
 */
export type StateKnowledge = "begins" | "missing" | "all";

export interface InferredMemberState {
  readonly node: NodeState;
  readonly known: StateKnowledge;
  /** The minimum number of lines missing from the log so far. */
  readonly missing: number;
}

const nobody = 0 as NodeId;

/** Creates the state of a member before its first line, when at most the membership is known. */
export const createUnknownMemberState = (
  id: NodeId,
  { electionTick }: Rules,
  membership: Membership | undefined,
): InferredMemberState => ({
  node: withMembership(
    {
      id,
      term: 0 as Term,
      vote: nobody,
      lead: nobody,
      role: "follower",
      electionElapsed: electionTick,
      heartbeatElapsed: 0,
      timeout: electionTick,
      timeoutOpen: true,
      votes: [],
      leadTransferee: nobody,
      pendingConfIndex: 0 as Index,
      commit: 0 as Index,
      log: logUpTo({ term: 0, index: 0 }, 0),
      progress: [],
    },
    membership,
  ),
  known: "begins",
  missing: 0,
});

/**
 * Advances a member's state by unlogged steps until it satisfies a precondition.
 *
 * @returns The new state, or the reason why no such state is reachable.
 */
export function satisfyPrecondition(
  standing: InferredMemberState,
  before: Precondition,
  isRestart: boolean,
  rules: Rules,
): InferredMemberState | string {
  const term = termBefore(standing, before);
  if (typeof term === "string") return term;
  const isLater = term > standing.node.term;
  const from: InferredMemberState = isLater ? inLaterTerm(standing, term) : standing;
  const end = endBefore(from.node, before, isRestart);
  if (typeof end === "string") return end;
  const membership = before.membership ?? from.node.log.base.membership;
  const placed = withMembership({ ...from.node, ...end }, membership);
  if (isRestart) return { ...from, node: placed };
  const printed = printedBefore({ ...from, node: placed }, before, rules);
  if (typeof printed === "string") return printed;
  const present = printed.node.log.base.membership ?? { voters: rules.members, learners: [] };
  const to = before.changesTo ?? (before.holdsChange === true ? present : undefined);
  const changing = to === undefined ? null : withPendingConfChange(printed.node, to);
  const changed = printed.changed || changing?.isKnown === false;
  const isMissing = changed && from.known === "all";
  return {
    node: withTimers(changing?.node ?? printed.node, before, rules),
    known: isMissing ? "missing" : from.known,
    missing: from.missing + (isMissing ? 1 : 0),
  };
}

function termBefore(
  { node, known }: InferredMemberState,
  { term, termBelow }: Precondition,
): number | string {
  const isFirst = known === "begins" && node.term === 0;
  if (termBelow !== undefined) {
    if (isFirst) return termBelow - 1;
    return node.term < termBelow ? node.term : `it is already at term ${node.term}`;
  }
  if (term === undefined || term === node.term) return node.term;
  return term > node.term ? term : `it is at term ${node.term}, and terms never decrease`;
}

/** Raises the member's term. This counts as a missing line, except at the start of the log. */
function inLaterTerm(
  { node, known, missing }: InferredMemberState,
  term: number,
): InferredMemberState {
  const isFirst = known === "begins" && node.term === 0;
  const later = {
    ...node,
    term: term as Term,
    vote: nobody,
    lead: nobody,
    votes: [],
    progress: [],
  };
  return {
    node: { ...later, role: "follower" },
    known: isFirst ? "begins" : "missing",
    missing: isFirst ? missing : missing + 1,
  };
}

/**
 * Returns the Raft log that the precondition requires, or the reason why it is impossible.
 *
 * A log never becomes less up to date, because a leader has every committed entry and sends all
 * that it has. A restart, however, recovers only persisted entries, which include the committed
 * ones.
 */
function endBefore(
  node: NodeState,
  { end, commit }: Precondition,
  isRestart: boolean,
): Pick<NodeState, "log" | "commit"> | string {
  const own = endOf(node);
  if (end === undefined) {
    if (commit === undefined) return { log: node.log, commit: node.commit };
    const last = { term: own.term, index: Math.max(own.index, commit) };
    return { log: logUpTo(last, commit), commit: commit as Index };
  }
  const isEarlier = end.term < own.term || (end.term === own.term && end.index < own.index);
  if (isEarlier && !isRestart) {
    return `its log ends at index ${own.index} of term ${own.term}, which is after the logged position`;
  }
  if (end.index < node.commit) {
    return `it has committed up to index ${node.commit}, and its log would end at ${end.index}`;
  }
  const known = Math.max(commit ?? 0, node.commit);
  return { log: logUpTo(end, commit ?? end.index), commit: known as Index };
}

const endOf = ({ log }: NodeState): LogPosition => {
  const { term, last } = log.runs.at(-1) ?? log.base;
  return { term, index: last };
};

/**
 * Creates a Raft log with the given last entry. No validated line depends on the earlier entries.
 */
function logUpTo({ term, index }: LogPosition, commit: number): NodeState["log"] {
  const at = Math.min(index, commit) as Index;
  const run = { term: term as Term, last: index as Index };
  return { base: { term: term as Term, last: at }, runs: at < index ? [run] : [] };
}

type Printed = { readonly node: NodeState; readonly changed: boolean };

/** Infers the role, vote, leader and received votes, all of whose changes are logged. */
function printedBefore(
  { node, known }: InferredMemberState,
  before: Precondition,
  rules: Rules,
): Printed | string {
  const role = roleBefore(node, known, before);
  if (role === null)
    return `it is a ${node.role} of term ${node.term}, not a ${before.roles?.[0] ?? ""}`;
  const vote = role === "candidate" || role === "leader" ? node.id : (before.vote ?? node.vote);
  if (node.vote !== nobody && vote !== node.vote)
    return `it has already voted in term ${node.term}`;
  // Before etcd 3.3, a member may follow a false leader until it hears from the real one.
  const isSure = known === "all" && rules.higherTermLead === "leadersOnly";
  const lead = leadBefore({ ...node, role, vote }, isSure, before);
  if (lead === null) return `it follows another leader in term ${node.term}`;
  const votes = votesBefore({ ...node, role }, before, rules);
  const changed =
    role !== node.role || vote !== node.vote || lead !== node.lead || votes !== node.votes;
  return { node: changed ? { ...node, role, vote, lead, votes } : node, changed };
}

const leading: readonly Role[] = ["leader"];

/** The roles reachable within one term. Becoming a candidate starts a new term. */
const rolesAfter: Readonly<Record<Role, readonly Role[]>> = {
  follower: ["preCandidate"],
  preCandidate: ["follower"],
  candidate: ["follower", "preCandidate", "leader"],
  leader: ["follower", "preCandidate"],
};

function roleBefore(
  { role, vote, id }: NodeState,
  known: StateKnowledge,
  before: Precondition,
): Role | null {
  // Only a leader records itself as the leader.
  const byLead = before.lead === undefined ? [role] : before.lead === id ? leading : nonLeaderRoles;
  const roles = before.roles ?? byLead;
  if (roles.includes(role)) return role;
  const mayLead = known !== "all" && (vote === nobody || vote === id);
  const isPossible = (next: Role): boolean =>
    rolesAfter[role].includes(next) || (known === "begins" && mayLead);
  return roles.find(isPossible) ?? null;
}

function leadBefore(
  node: NodeState,
  isSure: boolean,
  { lead, hasLead }: Precondition,
): NodeId | null {
  const { id, role, vote } = node;
  if (role === "leader") return lead === undefined || lead === id ? id : null;
  const own = node.lead === id || role === "candidate" ? nobody : node.lead;
  if (lead === undefined) {
    if (hasLead !== true || own !== nobody) return own;
    return vote !== nobody && vote !== id ? vote : ((id === 1 ? 2 : 1) as NodeId);
  }
  if (lead === id) return null;
  const isOther = own !== nobody && lead !== nobody && lead !== own;
  return isOther && isSure ? null : lead;
}

/** Returns a candidate's own vote and as many other responses as the precondition counts. */
function votesBefore(
  { id, role, votes, log }: NodeState,
  { counted: told, answering, isNearlyWon }: Precondition,
  { members }: Rules,
): readonly ReceivedVote[] {
  if (role !== "candidate" && role !== "preCandidate") return votes;
  const own = votes.length === 0 ? [{ from: id, granted: true }] : votes;
  const voters = log.base.membership?.voters ?? members;
  const nearlyWon = { granted: Math.floor(voters.length / 2), rejected: 0 };
  const counted = told ?? (isNearlyWon === true ? nearlyWon : undefined);
  // A duplicate response is not counted again.
  if (counted === undefined || own.some(({ from }) => from === answering)) return own;
  const count = (isGranted: boolean): number =>
    own.filter(({ granted }) => granted === isGranted).length;
  const [granted, rejected] = [counted.granted - count(true), counted.rejected - count(false)];
  if (granted < 0 || rejected < 0 || granted + rejected === 0) return own;
  const isFree = (from: NodeId): boolean =>
    from !== answering && own.every((vote) => vote.from !== from);
  const added = voters.filter(isFree).slice(0, granted + rejected);
  const ballots = added.map((from, i) => ({ from, granted: i < granted }));
  return [...own, ...ballots].toSorted((a, b) => a.from - b.from);
}

/** Sets the timers and a leader's replication progress, whose changes are never logged. */
function withTimers(
  node: NodeState,
  before: Precondition,
  { electionTick, members }: Rules,
): NodeState {
  const { voters, learners } = node.log.base.membership ?? { voters: members, learners: [] };
  const { elapsed, isAlone } = before;
  const timed = { ...node, timeout: electionTick, timeoutOpen: true };
  if (node.role !== "leader") {
    return { ...timed, electionElapsed: elapsed ?? electionTick, progress: [] };
  }
  const { index } = endOf(node);
  const progress = [...voters, ...learners]
    .toSorted((a, b) => a - b)
    .map((id): Progress => {
      const match = index as Index;
      const next = (match + 1) as Index;
      const recentActive = id === node.id || isAlone !== true;
      return { id, match, next, state: "replicate", paused: false, recentActive, inflights: [] };
    });
  return { ...timed, electionElapsed: elapsed ?? 0, progress };
}
