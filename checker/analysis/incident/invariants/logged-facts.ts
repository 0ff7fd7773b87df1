/**
 * Extracts what log lines prove about terms, votes, leaders and Raft logs. For example, this line shows
 * both members' last entries, that a1 campaigned in term 8, and that b2 voted for it:
 *
 *     b2 [logterm: 7, index: 95, vote: 0] cast MsgVote for a1 [logterm: 7, index: 95] at term 8
 *
 * Each fact follows from a single line, so it stays true however many other lines are missing.
 */

import { memoizeByObject } from "#model/memoize.ts";
import { isLeaderMessageType } from "#traces/format/election-events.ts";
import type { MemberHistory, RaftLogLine } from "#checker/analysis/logs/history/history.ts";
import { noMemberId } from "#checker/analysis/logs/history/identifiers.ts";
import { processOf } from "#checker/analysis/logs/history/settings.ts";
import { mayMistakeLeader } from "#checker/analysis/logs/history/versions.ts";

/** A line, and the member that wrote it. */
export interface LoggedLine {
  readonly member: MemberHistory;
  readonly line: RaftLogLine;
}

/** A fact about the member with the ID `subject`, which need not be the one that wrote the line. */
export interface TermFact extends LoggedLine {
  readonly subject: string;
  readonly term: number;
}

export interface VoteFact extends TermFact {
  readonly candidate: string;
}

/** The subject's Raft log ended in this entry at some time in `term`. */
export interface LogEndFact extends TermFact {
  readonly logTerm: number;
  readonly index: number;
}

/** With that last entry, the subject knew that the entries up to `commitIndex` were committed. */
export interface CommitFact extends LogEndFact {
  readonly commitIndex: number;
}

export interface LoggedFacts {
  /** The subject was the leader of the term. */
  readonly leaders: TermFact[];
  /** The subject voted. A candidate votes for itself, so campaigns are included. */
  readonly votes: VoteFact[];
  /** The subject asked for votes in the term, with this last entry. */
  readonly requests: LogEndFact[];
  readonly logEnds: LogEndFact[];
  readonly commits: CommitFact[];
}

/** Tests whether a member logged a fact about itself. */
export const isFirstHand = ({ member, subject }: TermFact): boolean => member.id === subject;

/** Returns a key that the facts about one member in one term share. */
export const subjectAndTermOf = ({ subject, term }: TermFact): string => `${subject} ${term}`;

/** @param unpersisted - The lines that prove nothing about their own writer, which may have forgotten them. */
export function collectLoggedFacts(
  members: readonly MemberHistory[],
  unpersisted: ReadonlySet<RaftLogLine>,
): LoggedFacts {
  const facts: LoggedFacts = { leaders: [], votes: [], requests: [], logEnds: [], commits: [] };
  for (const member of members) for (const line of member.raft) addFacts(facts, { member, line });

  const mayBeUndone = (fact: TermFact) => isFirstHand(fact) && unpersisted.has(fact.line);
  return {
    // A leader's term is on disk once a peer has voted. A sole voter waits for nobody.
    leaders: facts.leaders.filter((fact) => !mayBeUndone(fact) || !hasWonAlone(fact)),
    votes: selectBindingVotes(facts.votes, mayBeUndone),
    requests: facts.requests.filter((fact) => !mayBeUndone(fact)),
    logEnds: facts.logEnds.filter((fact) => !mayBeUndone(fact)),
    commits: facts.commits,
  };
}

const hasWonAlone = ({ member, line, term }: TermFact): boolean =>
  listLoneWins(member).has(`${line.process} ${term}`);

/** Lists the process and the term of each election that a member won by its own vote. */
const listLoneWins = memoizeByObject(({ id, raft }: MemberHistory): ReadonlySet<string> => {
  const wins = raft.flatMap(({ parsed, process }, i) => {
    const previous = raft[i - 1]?.parsed;
    const followsOwnVote = previous?.kind === "receivedVote" && previous.fields.from === id;
    return parsed.kind === "becameLeader" && followsOwnVote
      ? `${process} ${parsed.fields.term}`
      : [];
  });
  return new Set(wins);
});

/**
 * Leaves out the votes that a restart may have undone, unless an earlier vote of the same term was on disk. No
 * restart frees a member from that one, so it must not even log another.
 *
 * @param votes - Each member's are in the order of its lines.
 */
function selectBindingVotes(
  votes: readonly VoteFact[],
  mayBeUndone: (vote: VoteFact) => boolean,
): VoteFact[] {
  const onDisk = new Set<string>();
  const binding: VoteFact[] = [];
  for (const vote of votes) {
    if (mayBeUndone(vote) && !onDisk.has(subjectAndTermOf(vote))) continue;
    if (isFirstHand(vote)) onDisk.add(subjectAndTermOf(vote));
    binding.push(vote);
  }
  return binding;
}

function addFacts(facts: LoggedFacts, source: LoggedLine): void {
  const { parsed } = source.line;
  const addVote = (subject: string, candidate: string, term: number): void =>
    void facts.votes.push({ ...source, subject, candidate, term });
  const addLeader = (subject: string, term: number): void => {
    facts.leaders.push({ ...source, subject, term });
    addVote(subject, subject, term);
  };
  switch (parsed.kind) {
    case "becameCandidate":
      return addVote(parsed.fields.node, parsed.fields.node, parsed.fields.term);
    case "becameLeader":
      return addLeader(parsed.fields.node, parsed.fields.term);
    case "electedLeader":
    case "changedLeader": {
      const { node, lead, term } = parsed.fields;
      // Before etcd 3.3, a member takes the sender of almost any higher term for the leader.
      if (lead === node || !mayMistakeLeader(processOf(source))) addLeader(lead, term);
      return;
    }
    case "higherTerm":
    case "lowerTerm": {
      const { type, from, messageTerm } = parsed.fields;
      if (isLeaderMessageType(type)) addLeader(from, messageTerm);
      if (type === "MsgVote") addVote(from, from, messageTerm);
      return;
    }
    case "receivedVote": {
      const { type, from, node, term } = parsed.fields;
      if (type === "MsgVoteResp") addVote(from, node, term);
      return;
    }
    case "sentVoteRequest": {
      const { type, node, term, logTerm, index } = parsed.fields;
      const end = { ...source, subject: node, term, logTerm, index };
      facts.logEnds.push(end);
      if (type === "MsgVote") facts.requests.push(end);
      return;
    }
    case "castVote":
    case "rejectedVote":
    case "leaseNotExpired": {
      const { type, node, from, term, vote, logTerm, index } = parsed.fields;
      facts.logEnds.push({ ...source, subject: node, term, logTerm, index });
      if (vote !== noMemberId) addVote(node, vote, term);
      // The other lines do not show the term of the request.
      if (type !== "MsgVote" || parsed.kind === "leaseNotExpired") return;
      const { messageLogTerm, messageIndex } = parsed.fields;
      const end = { ...source, subject: from, term, logTerm: messageLogTerm, index: messageIndex };
      facts.requests.push(end);
      facts.logEnds.push(end);
      addVote(from, from, term);
      if (parsed.kind === "castVote") addVote(node, from, term);
      return;
    }
    case "newRaft": {
      const { node, term, commit, lastTerm, lastIndex } = parsed.fields;
      const end = { ...source, subject: node, term, logTerm: lastTerm, index: lastIndex };
      facts.logEnds.push(end);
      if (commit > 0) facts.commits.push({ ...end, commitIndex: commit });
      return;
    }
    default:
  }
}
