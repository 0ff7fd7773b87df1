/** Checks Raft's invariants directly on log lines, independently of the version. */

import { isCandidateLogStale } from "../etcd/raft-lines.ts";
import type { History, MemberHistory, RaftLine } from "./history.ts";

/** A line, and what it shows. */
export interface ViolationEvidence {
  readonly message: string;
  /** The member's name. */
  readonly member: string;
  readonly file: string;
  readonly line: number;
}

export interface HistoryViolation {
  readonly check: HistoryInvariantName;
  readonly message: string;
  readonly evidence: readonly ViolationEvidence[];
}

export type HistoryInvariantName =
  | "ElectionSafety"
  | "VoteOncePerTerm"
  | "TermMonotonic"
  | "CommitMonotonic"
  | "VoteForStaleLog"
  | "LogLost";

/** The rule of each check. */
export const historyInvariantDescriptions: Readonly<Record<HistoryInvariantName, string>> = {
  ElectionSafety: "At most one member becomes leader in any one term (Raft §5.2).",
  VoteOncePerTerm: "A member votes for at most one candidate in a term (Raft §5.2).",
  TermMonotonic: "A member's term never goes back, not even over a restart (Raft §5.1).",
  CommitMonotonic: "A member's commit index never goes back (Raft §5.3).",
  VoteForStaleLog: "Nobody votes for a candidate whose log is behind its own (Raft §5.4.1).",
  LogLost: "A member's log holds every entry that it has acknowledged (Raft §5.3).",
};

/** A member's line, and what it shows for a check. */
interface LineValue<Value> {
  readonly member: MemberHistory;
  readonly line: RaftLine;
  readonly value: Value;
}

const createViolation = (
  check: HistoryInvariantName,
  message: string,
  ...lines: readonly Pick<LineValue<unknown>, "member" | "line">[]
): HistoryViolation => ({
  check,
  message,
  evidence: lines.map(({ member, line: { place, text } }) => ({
    message: text,
    member: member.name,
    file: place.file,
    line: place.line,
  })),
});

/** Returns all violations; a correct Raft has none. */
export function findHistoryViolations(history: History): readonly HistoryViolation[] {
  const { members } = history;
  const nameOf = (id: string): string => members.find((member) => member.id === id)?.name ?? id;
  const leaders = members.flatMap((member) => collectValues(member, member.raft, leadIn));
  return [
    ...conflicts(leaders).map(([one, other]) => {
      const who = `${one.member.name} and ${other.member.name}`;
      return createViolation(
        "ElectionSafety",
        `${who} both became leader at term ${other.value.term}`,
        one,
        other,
      );
    }),
    // hashicorp/raft logs too few terms and indexes for the other invariants.
    ...(history.product === "etcd" ? members : []).flatMap((member) => {
      const unsaved = findUnpersistedLines(member, history);
      const saved = member.raft.filter((line) => !unsaved.has(line));
      return [
        ...twoVotes(member, saved, nameOf),
        ...goesBack(collectValues(member, saved, ownTermOf)).map(([one, other]) => {
          const message = `${member.name} went from term ${one.value} back to ${other.value}`;
          return createViolation("TermMonotonic", message, one, other);
        }),
        ...goesBack(collectValues(member, member.raft, commitIn)).map(([one, other]) => {
          const message = `${member.name} had committed ${one.value} entries and started again with ${other.value}`;
          return createViolation("CommitMonotonic", message, one, other);
        }),
        ...member.raft.flatMap((line) => checkLine(member, line, nameOf)),
      ];
    }),
  ];
}

const collectValues = <Value>(
  member: MemberHistory,
  lines: readonly RaftLine[],
  valueOf: (line: RaftLine) => Value | null,
): readonly LineValue<Value>[] =>
  lines.flatMap((line) => {
    const value = valueOf(line);
    return value === null ? [] : [{ member, line, value }];
  });

/** Who leads in a term, or gets a vote. */
interface Choice {
  readonly term: number;
  readonly who: string;
}

/** Returns the first line of each term, with every other line that contradicts it. */
function conflicts(
  choices: readonly LineValue<Choice>[],
): readonly (readonly [LineValue<Choice>, LineValue<Choice>])[] {
  const first = new Map<number, LineValue<Choice>>();
  return choices.flatMap((one) => {
    const before = first.get(one.value.term);
    if (before === undefined) first.set(one.value.term, one);
    return before === undefined || before.value.who === one.value.who ? [] : [[before, one]];
  });
}

/** Returns each pair of consecutive lines in which the value decreases. */
const goesBack = (
  counts: readonly LineValue<number>[],
): readonly (readonly [LineValue<number>, LineValue<number>])[] =>
  counts.flatMap((one, at) => {
    const before = counts[at - 1];
    return before === undefined || one.value >= before.value ? [] : [[before, one]];
  });

const leadIn = ({ parsed }: RaftLine): Choice | null =>
  parsed.kind === "becameLeader" && parsed.fields.term > 0
    ? { term: parsed.fields.term, who: parsed.fields.node }
    : null;

const commitIn = ({ parsed }: RaftLine): number | null =>
  parsed.kind === "newRaft" ? parsed.fields.commit : null;

/** Returns the member's term from this line on, if the line has it. */
function ownTermOf({ parsed }: RaftLine): number | null {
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

const twoVotes = (
  member: MemberHistory,
  lines: readonly RaftLine[],
  nameOf: NameOf,
): readonly HistoryViolation[] =>
  conflicts(collectValues(member, lines, voteIn)).map(([one, other]) => {
    const whom = `${nameOf(one.value.who)} and for ${nameOf(other.value.who)}`;
    return createViolation(
      "VoteOncePerTerm",
      `${member.name} voted for ${whom} at term ${one.value.term}`,
      one,
      other,
    );
  });

/** Returns the vote that a line records. A candidate votes for itself. */
function voteIn({ parsed }: RaftLine): Choice | null {
  if (parsed.kind === "becameCandidate")
    return { term: parsed.fields.term, who: parsed.fields.node };
  if (parsed.kind !== "castVote" || parsed.fields.type !== "MsgVote") return null;
  return { term: parsed.fields.term, who: parsed.fields.from };
}

/** Returns the violations that a single line proves. */
function checkLine(
  member: MemberHistory,
  line: RaftLine,
  nameOf: NameOf,
): readonly HistoryViolation[] {
  const { parsed } = line;
  const { name } = member;
  if (parsed.kind === "commitOutOfRange") {
    const message = `${name} was told of committed entries that its log has lost`;
    return [createViolation("LogLost", message, { member, line })];
  }
  if (parsed.kind !== "castVote") return [];
  const { from, term } = parsed.fields;
  const message = `${name} voted at term ${term} for ${nameOf(from)}, whose log is behind its own`;
  return isCandidateLogStale(parsed.fields)
    ? [createViolation("VoteForStaleLog", message, { member, line })]
    : [];
}

/**
 * Lines of a term that the next process does not know, and need not know. etcd prints "became candidate at
 * term 3" when it takes the step, and saves the term later (etcdserver/raft.go, `start`: `storage.Save`,
 * then the messages are sent). A process that is killed in between restarts at term 2, and nobody has heard
 * of term 3. So this must have been the last thing that the process did: one change of the term, then no
 * line with an answer, no orderly end, and no message at another member that is not from a later time.
 */
function findUnpersistedLines(member: MemberHistory, { members }: History): ReadonlySet<RaftLine> {
  const unsaved = new Set<RaftLine>();
  const heard = heardFrom(member, members);
  const byProcess = new Map<number, RaftLine[]>(member.processes.map(({ number }) => [number, []]));
  for (const line of member.raft) byProcess.get(line.process)?.push(line);
  /** Returns the highest term of all later processes. */
  let reached = 0;
  for (const [at, next] of [...member.processes.entries()].reverse()) {
    const terms = (byProcess.get(next.number) ?? []).flatMap((line) => ownTermOf(line) ?? []);
    for (const term of terms) reached = Math.max(reached, term);
    const before = member.processes[at - 1];
    const [kept] = terms;
    if (before === undefined || before.end !== null || !next.begins || kept === undefined) continue;
    const own = byProcess.get(before.number) ?? [];
    const from = own.findIndex((line) => (ownTermOf(line) ?? 0) > kept);
    if (from === -1 || heard > reached) continue;
    const step = own.slice(from);
    if (isOneUnsavedStep(step)) for (const line of step) unsaved.add(line);
  }
  return unsaved;
}

/** Returns the highest term that others received from the member, or 0. */
function heardFrom(member: MemberHistory, members: readonly MemberHistory[]): number {
  let highest = 0;
  for (const { parsed } of members.flatMap((other) => (other === member ? [] : other.raft))) {
    const fields = parsed.fields as Readonly<Record<string, unknown>>;
    const term = fields["messageTerm"] ?? fields["term"];
    if (fields["from"] === member.id && typeof term === "number") highest = Math.max(highest, term);
  }
  return highest;
}

/** Tests whether the lines belong to one step and precede its write to disk. */
function isOneUnsavedStep([first, ...rest]: readonly RaftLine[]): boolean {
  if (first?.parsed.kind !== "becameCandidate" && first?.parsed.kind !== "becameFollower")
    return false;
  return rest.every((line) => {
    const { parsed } = line;
    if (parsed.kind === "receivedVote") return parsed.fields.from === parsed.fields.node;
    const isOfStep =
      parsed.kind === "sentVoteRequest" ||
      parsed.kind === "castVote" ||
      parsed.kind === "rejectedVote";
    return ownTermOf(line) === null && (isOfStep || parsed.kind === "lostLeader");
  });
}
