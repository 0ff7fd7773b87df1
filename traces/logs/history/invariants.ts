/** Checks Raft's invariants directly on log lines, without running the model. */

import { isCandidateLogStale } from "../../format/raft-lines.ts";
import type { LogHistory, MemberHistory, RaftLogLine } from "./history.ts";

/** A log line that proves a violation. */
export interface ViolationEvidence {
  readonly message: string;
  /** The member's name. */
  readonly member: string;
  readonly file: string;
  readonly line: number;
}

export interface InvariantViolationInLogs {
  readonly check: ServerLogInvariantName;
  readonly message: string;
  readonly evidence: readonly ViolationEvidence[];
}

export type ServerLogInvariantName =
  | "ElectionSafety"
  | "VoteOncePerTerm"
  | "TermMonotonic"
  | "CommitMonotonic"
  | "VoteForStaleLog"
  | "LogLost";

/** A one-sentence description of each invariant, for use in reports. */
export const serverLogInvariantDescriptions: Readonly<Record<ServerLogInvariantName, string>> = {
  ElectionSafety: "At most one leader is elected in a given term (Raft §5.2).",
  VoteOncePerTerm: "A member votes for at most one candidate in a term (Raft §5.2).",
  TermMonotonic: "A member's term never decreases, even across a restart (Raft §5.1).",
  CommitMonotonic: "A member's commit index never decreases (Raft §5.3).",
  VoteForStaleLog:
    "A member never votes for a candidate whose log is less up to date than its own (Raft §5.4.1).",
  LogLost: "A member's log contains every entry that it has acknowledged (Raft §5.3).",
};

/** A value, such as a term or a vote, together with the log line that it was extracted from. */
interface LineValue<Value> {
  readonly member: MemberHistory;
  readonly line: RaftLogLine;
  readonly value: Value;
}

const createViolation = (
  check: ServerLogInvariantName,
  message: string,
  ...lines: readonly Pick<LineValue<unknown>, "member" | "line">[]
): InvariantViolationInLogs => ({
  check,
  message,
  evidence: lines.map(({ member, line: { location, text } }) => ({
    message: text,
    member: member.name,
    file: location.file,
    line: location.line,
  })),
});

/**
 * Returns all invariant violations that the logs prove. The list is empty for a healthy cluster.
 */
export function findInvariantViolationsInLogs(
  history: LogHistory,
): readonly InvariantViolationInLogs[] {
  const { members } = history;
  const nameOf = (id: string): string => members.find((member) => member.id === id)?.name ?? id;
  const leaders = members.flatMap((member) => collectValues(member, member.raft, extractLeader));
  return [
    ...findConflicts(leaders).map(([first, second]) => {
      const names = `${first.member.name} and ${second.member.name}`;
      return createViolation(
        "ElectionSafety",
        `${names} both became leader at term ${second.value.term}`,
        first,
        second,
      );
    }),
    ...members.flatMap((member) => {
      const unpersisted = findUnpersistedLines(member, history);
      const persisted = member.raft.filter((line) => !unpersisted.has(line));
      return [
        ...findDoubleVotes(member, persisted, nameOf),
        ...findDecreases(collectValues(member, persisted, extractOwnTerm)).map(
          ([first, second]) => {
            const message = `the term of ${member.name} decreased from ${first.value} to ${second.value}`;
            return createViolation("TermMonotonic", message, first, second);
          },
        ),
        ...findDecreases(collectValues(member, member.raft, extractCommitIndex)).map(
          ([first, second]) => {
            const message = `the commit index of ${member.name} decreased from ${first.value} to ${second.value} across a restart`;
            return createViolation("CommitMonotonic", message, first, second);
          },
        ),
        ...member.raft.flatMap((line) => checkLine(member, line, nameOf)),
      ];
    }),
  ];
}

const collectValues = <Value>(
  member: MemberHistory,
  lines: readonly RaftLogLine[],
  valueOf: (line: RaftLogLine) => Value | null,
): readonly LineValue<Value>[] =>
  lines.flatMap((line) => {
    const value = valueOf(line);
    return value === null ? [] : [{ member, line, value }];
  });

/** A term and the member chosen in it, either as the leader or as the recipient of a vote. */
interface Choice {
  readonly term: number;
  readonly member: string;
}

/**
 * Finds the lines that name a different member than the first line of the same term. Returns pairs
 * of the first line and the conflicting line.
 */
function findConflicts(
  choices: readonly LineValue<Choice>[],
): readonly (readonly [LineValue<Choice>, LineValue<Choice>])[] {
  const firstByTerm = new Map<number, LineValue<Choice>>();
  return choices.flatMap((choice) => {
    const first = firstByTerm.get(choice.value.term);
    if (first === undefined) firstByTerm.set(choice.value.term, choice);
    return first === undefined || first.value.member === choice.value.member
      ? []
      : [[first, choice]];
  });
}

/** Returns each pair of consecutive lines in which the value decreases. */
const findDecreases = (
  counts: readonly LineValue<number>[],
): readonly (readonly [LineValue<number>, LineValue<number>])[] =>
  counts.flatMap((current, i) => {
    const before = counts[i - 1];
    return before === undefined || current.value >= before.value ? [] : [[before, current]];
  });

const extractLeader = ({ parsed }: RaftLogLine): Choice | null =>
  parsed.kind === "becameLeader" && parsed.fields.term > 0
    ? { term: parsed.fields.term, member: parsed.fields.node }
    : null;

const extractCommitIndex = ({ parsed }: RaftLogLine): number | null =>
  parsed.kind === "newRaft" ? parsed.fields.commit : null;

/** Returns the member's term after the line, or null if the line does not state it. */
function extractOwnTerm({ parsed }: RaftLogLine): number | null {
  switch (parsed.kind) {
    case "becameFollower":
    case "becameCandidate":
    case "becameLeader":
    case "newRaft":
      return parsed.fields.term;
    default:
      return null;
  }
}

type NameOf = (id: string) => string;

const findDoubleVotes = (
  member: MemberHistory,
  lines: readonly RaftLogLine[],
  nameOf: NameOf,
): readonly InvariantViolationInLogs[] =>
  findConflicts(collectValues(member, lines, extractVote)).map(([first, second]) => {
    const candidates = `${nameOf(first.value.member)} and for ${nameOf(second.value.member)}`;
    return createViolation(
      "VoteOncePerTerm",
      `${member.name} voted for ${candidates} at term ${first.value.term}`,
      first,
      second,
    );
  });

/** Returns the vote that a line records. A candidate votes for itself. */
function extractVote({ parsed }: RaftLogLine): Choice | null {
  if (parsed.kind === "becameCandidate")
    return { term: parsed.fields.term, member: parsed.fields.node };
  if (parsed.kind !== "castVote" || parsed.fields.type !== "MsgVote") return null;
  return { term: parsed.fields.term, member: parsed.fields.from };
}

/** Returns the violations that a single line proves. */
function checkLine(
  member: MemberHistory,
  line: RaftLogLine,
  nameOf: NameOf,
): readonly InvariantViolationInLogs[] {
  const { parsed } = line;
  const { name } = member;
  if (parsed.kind === "commitOutOfRange") {
    const message = `${name} received a commit index beyond the end of its log, so it has lost acknowledged entries`;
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
 * Returns the lines of any term change that was lost in a crash before it was persisted. Such a
 * loss does not violate an invariant.
 *
 * etcd first logs a term change, such as "became candidate at term 3". It then persists the term,
 * and only then sends messages (etcdserver/raft.go, `start`). A process that is killed after
 * logging that line but before persisting the term restarts at term 2. A term change counts as
 * unpersisted only if it was the last step of a process that did not shut down cleanly, and no peer
 * received a message from the member with a term higher than any that the member logged after the
 * restart.
 */
function findUnpersistedLines(
  member: MemberHistory,
  { members }: LogHistory,
): ReadonlySet<RaftLogLine> {
  const unpersisted = new Set<RaftLogLine>();
  const receivedTerm = findHighestTermReceivedFrom(member, members);
  const byProcess = new Map<number, RaftLogLine[]>(
    member.processes.map(({ number }) => [number, []]),
  );
  for (const line of member.raft) byProcess.get(line.process)?.push(line);
  // The highest term that the member logged after the restart that is being examined.
  let laterTerm = 0;
  for (const [i, next] of [...member.processes.entries()].reverse()) {
    const terms = (byProcess.get(next.number) ?? []).flatMap((line) => extractOwnTerm(line) ?? []);
    for (const term of terms) laterTerm = Math.max(laterTerm, term);
    const before = member.processes[i - 1];
    const [restoredTerm] = terms;
    if (before === undefined || before.end !== null || !next.begins || restoredTerm === undefined)
      continue;
    const lines = byProcess.get(before.number) ?? [];
    const from = lines.findIndex((line) => (extractOwnTerm(line) ?? 0) > restoredTerm);
    if (from === -1 || receivedTerm > laterTerm) continue;
    const step = lines.slice(from);
    if (isOneUnpersistedStep(step)) for (const line of step) unpersisted.add(line);
  }
  return unpersisted;
}

/**
 * Returns the highest term in any message that a peer received from `member`, or 0 if there is
 * none.
 */
function findHighestTermReceivedFrom(
  member: MemberHistory,
  members: readonly MemberHistory[],
): number {
  let highest = 0;
  for (const { parsed } of members.flatMap((peer) => (peer === member ? [] : peer.raft))) {
    const fields = parsed.fields as Readonly<Record<string, unknown>>;
    const term = fields["messageTerm"] ?? fields["term"];
    if (fields["from"] === member.id && typeof term === "number") highest = Math.max(highest, term);
  }
  return highest;
}

/** Tests whether the lines all come from one Raft step and were logged before it was persisted. */
function isOneUnpersistedStep([first, ...rest]: readonly RaftLogLine[]): boolean {
  if (first?.parsed.kind !== "becameCandidate" && first?.parsed.kind !== "becameFollower")
    return false;
  return rest.every((line) => {
    const { parsed } = line;
    if (parsed.kind === "receivedVote") return parsed.fields.from === parsed.fields.node;
    const belongsToStep =
      parsed.kind === "sentVoteRequest" ||
      parsed.kind === "castVote" ||
      parsed.kind === "rejectedVote";
    return extractOwnTerm(line) === null && (belongsToStep || parsed.kind === "lostLeader");
  });
}
