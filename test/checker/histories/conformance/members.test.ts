/**
 * Tests `validate` on the logs of a real etcd 3.4.23 cluster that goes through membership changes.
 * In the recording, a learner receives a snapshot, is promoted and becomes the leader of four
 * voters. A fifth member is then added, and finally the leader and a follower are removed.
 */

import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { test } from "vitest";

import { Budget } from "../../../../checker/explore/budget.ts";
import { validateLogsAgainstVariants } from "../../../../checker/histories/conformance/select-variant.ts";
import type { LogHistory, RaftLogLine } from "../../../../traces/logs/history/history.ts";
import { validateAgainstVariant, readLogHistoryOrThrow } from "../helpers.ts";
import { testRandomMembershipChanges } from "./members.support.ts";

const recorded = await readLogHistoryOrThrow(
  join(dirname(fileURLToPath(import.meta.url)), "members"),
);

test("matches every line of a history with membership changes and snapshots", async () => {
  const { variant, verdict, lines } = await validateLogsAgainstVariants(
    recorded,
    { variant: "auto" },
    new Budget(),
  );
  assert.deepEqual([variant, verdict], ["etcd-3.4+prevote", "conforming"]);
  assert.deepEqual(lines, { raft: 180, matched: 180, missing: 0, ignored: 2 });
});

testRandomMembershipChanges(3);

const transformLogs = (
  transform: (raft: readonly RaftLogLine[]) => readonly RaftLogLine[],
): LogHistory => ({
  ...recorded,
  members: recorded.members.map((member) => ({ ...member, raft: transform(member.raft) })),
});

const summarizeValidation = (history: LogHistory): readonly (string | number | undefined)[] => {
  const { verdict, firstImpossibleLine, lines } = validateAgainstVariant(
    history,
    "etcd-3.4+prevote",
    10,
  );
  return [verdict, lines.missing, firstImpossibleLine?.text];
};

test("rejects a leader elected by two of four voters", () => {
  const electionLine = "fe2141713bc9a275 became leader at term 3";
  // Move the election before the two lines that record the third vote.
  const electedTooEarly = transformLogs((raft) => {
    const index = raft.findIndex(({ text }) => text === electionLine);
    if (index === -1) return raft;
    const vote = raft.slice(index - 2, index);
    return [
      ...raft.slice(0, index - 2),
      ...raft.slice(index, index + 1),
      ...vote,
      ...raft.slice(index + 1),
    ];
  });
  assert.deepEqual(summarizeValidation(electedTooEarly), ["nonconforming", 0, electionLine]);
});

test("counts a missing line when a configuration adds two members in one change", () => {
  // Three of the logs begin by adding three voters, one per line. Without the line that adds the
  // second voter, each of those logs appears to add two voters in one change.
  const isSecond = /voters=\(6613869475636262352 12869269851847260349\)$/;
  const withoutSecondVoter = transformLogs((raft) =>
    raft.filter(({ text }) => !isSecond.test(text)),
  );
  assert.deepEqual(summarizeValidation(withoutSecondVoter), ["conforming", 3, undefined]);
});
