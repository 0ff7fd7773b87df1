/** Tests that no invariant reads the lines whose repetitions `validate` drops from long logs without a note. */

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import { findInvariantViolationsInLogs } from "#checker/analysis/incident/invariants/log-invariants.ts";
import {
  isUnreadByInvariants,
  unreadRaftKinds,
} from "#checker/analysis/incident/invariants/unread-lines.ts";
import { slowTest } from "#test/support/suite.ts";
import { readCorpus } from "#test/tools/incidents/corpus.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { LogHistory, LogLine, RaftLogLine } from "#checker/analysis/logs/history/history.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";
import { generateRandomClusterLogs } from "./random-history.ts";

/** Some of these violate an invariant, so that there are findings that a line could change. */
const generateHistories = (): LogHistory[] =>
  ["two-votes-in-one-term", "minority-quorum"].flatMap((mutant) =>
    range(1, 5).map((seed) => generateRandomClusterLogs(`mutant:${mutant}`, seed, 500)),
  );

/** Adds lines of the given kinds in the middle of each log. Whoever looks at one of their fields gets an error. */
function addUnreadableLines(history: LogHistory, kinds: readonly string[]): LogHistory {
  const createLine = (neighbor: RaftLogLine, kind: string): RaftLogLine => {
    const refuse = (): never => {
      throw new Error(`an invariant reads a line of the kind ${kind}`);
    };
    // The lookup of a process's release also asks each line for a type of message, to infer PreVote.
    const fields = new Proxy({}, { get: refuse, has: (_, key) => key !== "type" && refuse() });
    return { ...neighbor, parsed: { kind, fields } as ParsedRaftLine };
  };
  const members = history.members.map((member) => {
    const middle = Math.floor(member.raft.length / 2);
    const added = kinds.map((kind) => createLine(member.raft[middle]!, kind));
    return { ...member, raft: member.raft.toSpliced(middle, 0, ...added) };
  });
  return { ...history, members };
}

test("no invariant looks at the fields of a listed kind of line, or at its presence", () => {
  const histories = generateHistories();
  const findings = histories.map(summarizeFindings);
  expect(findings.some(({ violations }) => violations.length > 0)).toBe(true);

  const extended = histories.map((history) => addUnreadableLines(history, [...unreadRaftKinds]));
  expect(extended.map(summarizeFindings)).toStrictEqual(findings);

  // The test would notice a kind that does not belong in the list.
  for (const kind of ["castVote", "lowerTerm", "changedLeader"]) {
    const history = addUnreadableLines(histories[0]!, [kind]);
    expect(() => findInvariantViolationsInLogs(history)).toThrow(kind);
  }
});

/** Drops more than the reader does: an unread line stays only as the first or the last of its process. */
function dropUnreadLines<Line extends LogLine>(lines: readonly Line[]): Line[] {
  return lines.filter(
    (line, i) =>
      !isUnreadByInvariants(line) ||
      lines[i - 1]?.process !== line.process ||
      lines[i + 1]?.process !== line.process,
  );
}

slowTest("dropping the unread lines of a recording changes no finding", async () => {
  let [droppedLines, violations] = [0, 0];
  for (const { name, logs } of readCorpus()) {
    const history = await readLogs(logs);
    const members = history.members.map((member) => {
      const [raft, server] = [dropUnreadLines(member.raft), dropUnreadLines(member.server)];
      droppedLines += member.raft.length + member.server.length - raft.length - server.length;
      return { ...member, raft, server };
    });
    const [before, after] = [history, { ...history, members }].map(summarizeFindings);
    expect(after, name).toStrictEqual(before);
    violations += before!.violations.length;
  }
  expect(droppedLines).toBeGreaterThan(1000);
  expect(violations).toBeGreaterThan(0);
});

function summarizeFindings(history: LogHistory) {
  const { violations, unknownReason } = findInvariantViolationsInLogs(history);
  return { violations: violations.map(({ message }) => message), unknownReason };
}
