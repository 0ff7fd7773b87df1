/**
 * Checks the invariants that one member's log can violate by itself. For example, a member that comes
 * back with an empty data directory logs a lower term than before:
 *
 *     a became follower at term 3
 *     newRaft a [peers: [], term: 0, commit: 0, applied: 0, lastindex: 0, lastterm: 0]
 */

import { isCandidateLogStale } from "#traces/format/raft-lines.ts";
import type { MemberHistory, RaftLogLine } from "#traces/logs/history/history.ts";
import { createViolation, type LogViolation, type NameOf } from "./violations.ts";

/** @param persisted - The member's lines, without those of a step that a crash undid. */
export function checkMemberLog(
  member: MemberHistory,
  persisted: readonly RaftLogLine[],
  nameOf: NameOf,
): LogViolation[] {
  const cite = ({ first, second }: Decrease) => [first, second].map((line) => ({ member, line }));
  const terms = findTermDecreases(persisted).map((decrease) => {
    const message = `the term of ${member.name} decreased from ${decrease.from} to ${decrease.to}`;
    return createViolation("TermMonotonic", message, ...cite(decrease));
  });
  const commits = findDecreases(member.raft, readCommitIndex).map((decrease) => {
    const message = `the commit index of ${member.name} decreased from ${decrease.from} to ${decrease.to} across a restart`;
    return createViolation("CommitMonotonic", message, ...cite(decrease));
  });
  return [
    ...terms,
    ...commits,
    ...member.raft.flatMap((line) => checkLine(member, line, nameOf)),
    ...findEntriesOfSkippedTerms(member),
  ];
}

/** Two lines, of which the second states a lower value. No line between them states one. */
export interface Decrease {
  readonly first: RaftLogLine;
  readonly second: RaftLogLine;
  readonly from: number;
  readonly to: number;
}

export const findTermDecreases = (lines: readonly RaftLogLine[]): Decrease[] =>
  findDecreases(lines, readCurrentTerm);

function findDecreases(
  lines: readonly RaftLogLine[],
  read: (line: RaftLogLine) => number | null,
): Decrease[] {
  const decreases: Decrease[] = [];
  let last: { line: RaftLogLine; value: number } | undefined;
  for (const line of lines) {
    const value = read(line);
    if (value === null) continue;
    if (last !== undefined && value < last.value)
      decreases.push({ first: last.line, second: line, from: last.value, to: value });
    last = { line, value };
  }
  return decreases;
}

const readCommitIndex = ({ parsed }: RaftLogLine): number | null =>
  parsed.kind === "newRaft" ? parsed.fields.commit : null;

/** Returns the term that a start or a change of role gives a member, or null for any other line. */
export function readNewTerm({ parsed: { kind, fields } }: RaftLogLine): number | null {
  const changesRole =
    kind === "becameFollower" || kind === "becameCandidate" || kind === "becameLeader";
  return changesRole || kind === "newRaft" ? fields.term : null;
}

/** Like `readNewTerm`, but also reads the lines that mention the term without changing it. */
function readCurrentTerm(line: RaftLogLine): number | null {
  const { parsed } = line;
  switch (parsed.kind) {
    case "startingElection":
    case "becamePreCandidate":
    case "sentVoteRequest":
    case "receivedVote":
    case "receivedVoteRejection":
    case "castVote":
    case "rejectedVote":
    case "leaseNotExpired":
    case "higherTerm":
    case "lowerTerm":
      return parsed.fields.term;
    default:
      return readNewTerm(line);
  }
}

/** Returns the violations that a single line proves. */
function checkLine(member: MemberHistory, line: RaftLogLine, nameOf: NameOf): LogViolation[] {
  const { parsed } = line;
  const { name } = member;
  if (parsed.kind === "commitOutOfRange") {
    const message = `${name} received a commit index beyond the end of its log, so it has lost acknowledged entries`;
    return [createViolation("LogLost", message, { member, line })];
  }
  if (parsed.kind === "newRaft" && parsed.fields.commit > parsed.fields.lastIndex) {
    const message = `${name} restarted with a commit index beyond the end of its log`;
    return [createViolation("LogLost", message, { member, line })];
  }
  if (parsed.kind !== "castVote") return [];
  const { from, term } = parsed.fields;
  const message = `${name} voted at term ${term} for ${nameOf(from)}, whose log is behind the log of ${name}`;
  return isCandidateLogStale(parsed.fields)
    ? [createViolation("VoteForStaleLog", message, { member, line })]
    : [];
}

/**
 * Finds an entry of a term that the member had not reached. It shows in the three lines of one step:
 *
 *     b [term: 2] received a MsgVote message with higher term from c [term: 5]
 *     b became follower at term 5
 *     b [logterm: 4, index: 20, vote: 0] rejected MsgVote from c …
 */
function findEntriesOfSkippedTerms(member: MemberHistory): LogViolation[] {
  return member.raft.flatMap((line, i) => {
    const change = member.raft[i - 2];
    if (change?.parsed.kind !== "higherTerm") return [];
    if (line.parsed.kind !== "castVote" && line.parsed.kind !== "rejectedVote") return [];

    const { type, from, term, messageTerm } = change.parsed.fields;
    const answer = line.parsed.fields;
    const isSameStep = answer.type === type && answer.from === from && answer.term === messageTerm;
    // A member in term 0 has only the entries of its bootstrap, which no leader created.
    if (!isSameStep || term === 0 || answer.logTerm <= term) return [];

    const message = `${member.name} went from term ${term} to ${messageTerm}, yet has an entry of term ${answer.logTerm}`;
    return createViolation("LogMatching", message, { member, line: change }, { member, line });
  });
}
