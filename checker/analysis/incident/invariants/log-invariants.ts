/**
 * Checks Raft's invariants directly on log lines, without running the model. For example, these two
 * lines violate ElectionSafety, whatever else the logs hold:
 *
 *     a became leader at term 5
 *     b became leader at term 5
 *
 * A violation is proved by lines that are present, never by the absence of one. But two lines can also
 * conflict for an innocent reason, such as a restore between them that the logs do not show. A conflict
 * with such a harmless *explanation* is reported as undecided.
 */

import { uniqBy } from "es-toolkit";

import type {
  LogHistory,
  MemberHistory,
  RaftLogLine,
} from "#checker/analysis/logs/history/history.ts";
import {
  findAlteredRequests,
  findDoubleVotes,
  findTwoLeaders,
  findUnsentRejections,
  findUnsentVotes,
} from "./elections.ts";
import { findForeignEntries, findLostCommits } from "./entries.ts";
import { createExplanationFinder } from "./explanations.ts";
import { collectLoggedFacts } from "./logged-facts.ts";
import { checkMemberLog } from "./member-log.ts";
import { findUnpersistedLines, splitAtRestarts } from "./unpersisted.ts";
import type { LogViolation, NameOf } from "./violations.ts";

interface InvariantFindings {
  /** The violations that the logs prove. There are none for a healthy cluster. */
  readonly violations: LogViolation[];
  /** Describes the first conflict that is undecided, without a final period. It is null if none is. */
  readonly unknownReason: string | null;
}

/**
 * Returns the violations that the logs prove. The parser has already cut the history at the first
 * restore, across which Raft guarantees nothing.
 */
export function findInvariantViolationsInLogs(history: LogHistory): InvariantFindings {
  const conflicts = findConflicts(history, false);
  if (conflicts.length === 0) return { violations: [], unknownReason: null };

  const findExplanation = createExplanationFinder(conflicts, history);
  const violations = findConflicts(history, true).filter((each) => findExplanation(each) === null);
  const unconfirmed = conflicts.find(
    (each) => violations.length === 0 || findExplanation(each) !== null,
  );
  if (unconfirmed === undefined) return { violations, unknownReason: null };

  const places = unconfirmed.lines
    .map(({ line: { location } }) => `${location.file}:${location.line}`)
    .join(" and ");
  const explanation =
    findExplanation(unconfirmed) ??
    "a step that never reached the disk would explain that, if lines are missing after it or the clocks differ. Give the whole log of every member";
  const unknownReason = `${unconfirmed.check} is undecided: ${places} conflict, but ${explanation}`;
  return { violations, unknownReason };
}

function findConflicts(history: LogHistory, mayLackLines: boolean): LogViolation[] {
  const names = new Map([...history.absent, ...history.members].map(({ id, name }) => [id, name]));
  const nameOf = (id: string): string => names.get(id) ?? id;
  const unpersisted = findUnpersistedLines(history, mayLackLines);
  // A process forgets nothing while it runs, so all of its own lines must agree.
  const withinProcesses = history.members.flatMap((member) =>
    splitAtRestarts(member, history, mayLackLines)
      .filter((raft) => unpersisted.has(raft.at(-1)!))
      .flatMap((raft) => compareLines([{ ...member, raft }], new Set(), nameOf)),
  );
  const conflicts = [...compareLines(history.members, unpersisted, nameOf), ...withinProcesses];
  return uniqBy(conflicts, ({ message }) => message);
}

function compareLines(
  members: readonly MemberHistory[],
  unpersisted: ReadonlySet<RaftLogLine>,
  nameOf: NameOf,
): LogViolation[] {
  const listPersisted = ({ raft }: MemberHistory) => raft.filter((line) => !unpersisted.has(line));
  const allLines = members.flatMap((member) =>
    listPersisted(member).map((line) => ({ member, line })),
  );
  const facts = collectLoggedFacts(members, unpersisted);

  return [
    ...findTwoLeaders(facts, nameOf),
    ...findDoubleVotes(facts, nameOf),
    ...findLostCommits(facts, nameOf),
    ...findForeignEntries(facts, nameOf),
    ...findAlteredRequests(facts, nameOf),
    ...findUnsentVotes(allLines, facts, nameOf),
    ...findUnsentRejections(allLines, facts, nameOf),
    ...members.flatMap((member) => checkMemberLog(member, listPersisted(member), nameOf)),
  ];
}
