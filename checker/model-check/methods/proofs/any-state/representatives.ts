/**
 * Defines what the proof from any state (README.md) keeps of a member, and lists concrete nodes that stand
 * for everything else. For example, "a leaderless member in a lower term" may be a follower, a pre-candidate
 * or a candidate, with any vote and any log.
 *
 * ## Soundness
 *
 * The built-in rules only *compare* terms, IDs, timers and the ends of logs. Two nodes for which all those
 * comparisons come out alike take the same step. So each list below has a value for each outcome:
 *
 * | Field        | Compared with                     | Values                                                     |
 * | ------------ | --------------------------------- | ---------------------------------------------------------- |
 * | term         | The term of a message             | Equal to it, adjacent, or further away                     |
 * | log          | The campaigner's log              | Equal; shorter or longer; ending in a lower or higher term |
 * | vote, leader | The sender, and the node's own ID | Nobody, the sender, or a third member                      |
 * | timer        | The end of the lease              | Just started, just before that end, or at it               |
 * | ID           | The sender's ID                   | Lower or higher                                            |
 * | commit index | The end of the log                | 0, or the last index                                       |
 *
 * That the rules do no more than this is assumed. README.md says how it is tested.
 */

import {
  asLogIndex,
  asNodeId,
  asTerm,
  noIndex,
  noNode,
  noTerm,
  type NodeId,
  type Term,
} from "#model/raft/ids.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { NodeState, RaftLog, Role } from "#model/raft/node.ts";
import { createPeerProgress } from "#model/raft/peer-progress.ts";
import { createNode } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";

/** A term, relative to the *top term*, which is the highest term of a running member. */
export type RelativeTerm = "lower" | "top" | "next";

export interface AbstractMember {
  readonly term: RelativeTerm;
  /** Whether it is known to have no leader, or not to have heard from it for a timeout. */
  readonly isLeaderless: boolean;
  /** Whether its log is known to be no more up to date than the campaigner's. */
  readonly isNotAhead: boolean;
  /** Present only for the campaigner. The counts do not include its own vote. */
  readonly campaign?: { readonly role: Role; readonly granted: number; readonly rejected: number };
}

/** Any number would do that leaves room for the lower terms, and below those for the terms of logs. */
export const topTerm = asTerm(9);

/** Three lower terms can be equal, adjacent or further apart, and so can they and the top term. */
export const representativeTerms: Readonly<Record<RelativeTerm, readonly Term[]>> = {
  lower: [topTerm - 3, topTerm - 2, topTerm - 1].map(asTerm),
  top: [topTerm],
  next: [asTerm(topTerm + 1)],
};

const createLog = ({ term, last }: { term: number; last: number }): RaftLog => ({
  base: { term: noTerm, last: noIndex },
  runs: [{ term: asTerm(term), last: asLogIndex(last) }],
});

export const campaignerLog = createLog({ term: 2, last: 5 });

/** Logs are ordered by their last term first, so a longer one can be behind, and a shorter one ahead. */
const logsNotAhead = [
  campaignerLog,
  createLog({ term: 2, last: 4 }),
  createLog({ term: 1, last: 6 }),
  { ...campaignerLog, runs: [] },
];
export const logsAhead = [createLog({ term: 2, last: 6 }), createLog({ term: 3, last: 4 })];

/** Returns a log that ends in its owner's current term. It stands for one equal to the campaigner's. */
const createCurrentLog = (term: Term): RaftLog =>
  createLog({ term, last: lastIndex(campaignerLog) });

/**
 * A representative has the first or the last ID. Returns the other one, which is the member that it
 * exchanges messages with.
 */
export const peerOf = ({ id }: Pick<NodeState, "id">, { members }: RaftRules): NodeId =>
  asNodeId(id === 1 ? members.length : 1);

/** Lists the nodes that an abstract member stands for. Those with one ID are in ascending order of term. */
export function listRepresentatives(member: AbstractMember, rules: RaftRules): NodeState[] {
  const nodes: NodeState[] = [];
  for (const id of [1, rules.members.length].map(asNodeId)) {
    const roleStates = listRoleStates(member, id, rules);
    for (const term of representativeTerms[member.term]) {
      for (const log of [...listPossibleLogs(member), createCurrentLog(term)]) {
        // The commit index is not combined with the ID: one ID gets its lowest value, and one its highest.
        const commit = id === 1 ? noIndex : lastIndex(log);
        const node = createNode(id, { term, vote: noNode, commit, log }, rules, "open");
        nodes.push(...roleStates.map((fields) => ({ ...node, ...fields })));
      }
    }
  }
  return nodes;
}

function listPossibleLogs({ campaign, isNotAhead }: AbstractMember): RaftLog[] {
  if (campaign !== undefined) return [campaignerLog];
  return isNotAhead ? logsNotAhead : [...logsNotAhead, ...logsAhead];
}

/**
 * Lists the combinations of role, vote, leader and timer that a member may have. No timer is at 0, where
 * a reset would not show.
 */
function listRoleStates(
  member: AbstractMember,
  id: NodeId,
  rules: RaftRules,
): Partial<NodeState>[] {
  const { term, isLeaderless, campaign } = member;
  const { members, electionTick } = rules;
  const peer = peerOf({ id }, rules);
  // Any member other than the node and its peer. An ID outside the cluster is one even if it has only two.
  const third = asNodeId(members.length + 1);
  const votes = createTally(member, id, rules);

  const states: Partial<NodeState>[] = [{ role: "candidate", vote: id, votes, electionElapsed: 1 }];
  for (const vote of [noNode, peer, third]) {
    states.push(
      { role: "preCandidate", vote, votes, electionElapsed: 1 },
      { role: "follower", vote, electionElapsed: 1 },
      { role: "follower", vote, lead: third, electionElapsed: electionTick },
    );
    if (isLeaderless) continue;
    states.push(
      { role: "follower", vote, lead: peer, electionElapsed: 1 },
      { role: "follower", vote, lead: third, electionElapsed: electionTick - 1 },
    );
  }

  // A leader with the top term is stable, so the searches end there.
  if (!isLeaderless && term === "lower") {
    const progress = members.map((other) => createPeerProgress(other, noIndex, noIndex));
    states.push({ role: "leader", vote: id, lead: id, progress, electionElapsed: 1 });
  }
  return states.filter(({ role }) => campaign === undefined || role === campaign.role);
}

/** The responses so far come from members 2, 3, …, so that the peer's is the one that is still missing. */
function createTally(
  { campaign }: AbstractMember,
  id: NodeId,
  rules: RaftRules,
): NodeState["votes"] {
  const { granted = 0, rejected = 0 } = campaign ?? {};
  const responders = rules.members.slice(1, 1 + granted + rejected);
  return [
    { from: id, granted: true },
    ...responders.map((from, i) => ({ from, granted: i < granted })),
  ];
}

/** Returns what becomes of any node that learns a higher term from a response (F3 in README.md). */
export const createNodeInHigherTerm = (
  { id, log, commit }: NodeState,
  term: Term,
  rules: RaftRules,
): NodeState => createNode(id, { term, vote: noNode, commit, log }, rules, "open");
