/**
 * Checks the invariants that one member's log can violate by itself. For example, a member that comes
 * back with an empty data directory logs a lower term than before:
 *
 *     a became follower at term 3
 *     newRaft a [peers: [], term: 0, commit: 0, applied: 0, lastindex: 0, lastterm: 0]
 */

import { isCandidateLogStale } from "#traces/format/raft-lines.ts";
import type { MemberHistory, RaftLogLine } from "#checker/analysis/logs/history/history.ts";
import { createViolation, type LogViolation, type NameOf } from "./violations.ts";

/** @param persisted - The member's lines, without those that a restart may have undone. */
export function checkMemberLog(
  member: MemberHistory,
  persisted: readonly RaftLogLine[],
  nameOf: NameOf,
): LogViolation[] {
  const terms = findTermDecreases(persisted).map(({ first, second, from, to }) => {
    const message = `the term of ${member.name} decreased from ${from} to ${to}`;
    return createViolation(
      "TermMonotonic",
      message,
      { member, line: first },
      { member, line: second },
    );
  });
  return [
    ...terms,
    ...findLostCommittedEntries(member),
    ...member.raft.flatMap((line) => checkLine(member, line, nameOf)),
  ];
}

/** etcd does not wait for its disk to save a commit index, so a lower one counts only if the entries are gone. */
function findLostCommittedEntries(member: MemberHistory): LogViolation[] {
  const starts = member.raft.flatMap((line) =>
    line.parsed.kind === "newRaft" ? { member, line, ...line.parsed.fields } : [],
  );
  let highest = starts[0];
  return starts.slice(1).flatMap((start) => {
    const earlier = highest!;
    if (start.commit >= earlier.commit) highest = start;
    if (start.lastIndex >= earlier.commit) return [];
    const message = `${member.name} had committed index ${earlier.commit}, but restarted with a log that ends at index ${start.lastIndex}`;
    return createViolation("CommitMonotonic", message, earlier, start);
  });
}

/** Two lines, of which the second states a lower term. No line between them states one. */
export interface Decrease {
  readonly first: RaftLogLine;
  readonly second: RaftLogLine;
  readonly from: number;
  readonly to: number;
}

export function findTermDecreases(lines: readonly RaftLogLine[]): Decrease[] {
  const decreases: Decrease[] = [];
  let last: { line: RaftLogLine; value: number } | undefined;
  for (const line of lines) {
    const value = readCurrentTerm(line);
    if (value === null) continue;
    if (last !== undefined && value < last.value)
      decreases.push({ first: last.line, second: line, from: last.value, to: value });
    last = { line, value };
  }
  return decreases;
}

/** Returns the term that a start or a change of role gives a member, or null for any other line. */
export function readNewTerm({ parsed: { kind, fields } }: RaftLogLine): number | null {
  const changesRole =
    kind === "becameFollower" || kind === "becameCandidate" || kind === "becameLeader";
  return changesRole || kind === "newRaft" ? fields.term : null;
}

/** Like `readNewTerm`, but also reads the lines that mention the term without changing it. */
export function readCurrentTerm(line: RaftLogLine): number | null {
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
