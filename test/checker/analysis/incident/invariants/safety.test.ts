/**
 * Tests the verdicts of `validate` on altered logs, which must name an invariant, and on legal logs
 * that are incomplete, which must never be called impossible.
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { expect, test } from "vitest";

import { findInvariantViolationsInLogs } from "#checker/analysis/incident/invariants/log-invariants.ts";
import { validateLogs } from "#checker/analysis/incident/invariants/validate.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { readLogHistoryOrThrow } from "#test/checker/analysis/incident/helpers.ts";
import { slowTest } from "#test/support/suite.ts";

/** The first election of a cluster, a restart of c3, and a second election. */
const legal = `
a1 is starting a new election at term 1
a1 became candidate at term 2
a1 received MsgVoteResp from a1 at term 2
a1 [logterm: 1, index: 3] sent MsgVote request to b2 at term 2
a1 [logterm: 1, index: 3] sent MsgVote request to c3 at term 2
b2 [term: 1] received a MsgVote message with higher term from a1 [term: 2]
b2 became follower at term 2
b2 [logterm: 1, index: 3, vote: 0] cast MsgVote for a1 [logterm: 1, index: 3] at term 2
a1 received MsgVoteResp from b2 at term 2
a1 has received 2 MsgVoteResp votes and 0 vote rejections
a1 became leader at term 2
c3 [term: 1] received a MsgApp message with higher term from a1 [term: 2]
c3 became follower at term 2
c3 became follower at term 2
newRaft c3 [peers: [], term: 2, commit: 20, applied: 0, lastindex: 20, lastterm: 2]
b2 is starting a new election at term 2
b2 became candidate at term 3
b2 received MsgVoteResp from b2 at term 3
b2 [logterm: 2, index: 30] sent MsgVote request to a1 at term 3
b2 [logterm: 2, index: 30] sent MsgVote request to c3 at term 3
c3 [term: 2] received a MsgVote message with higher term from b2 [term: 3]
c3 became follower at term 3
c3 [logterm: 2, index: 20, vote: 0] cast MsgVote for b2 [logterm: 2, index: 30] at term 3
b2 received MsgVoteResp from c3 at term 3
b2 has received 2 MsgVoteResp votes and 0 vote rejections
b2 became leader at term 3`;

const readLog = (text: string) =>
  readLogHistoryOrThrow({
    name: "raft.log",
    text: text.trim().replaceAll(/^/gm, "host etcd[7]: "),
  });

const pathOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

test("accepts the unaltered log", async () => {
  const report = validateLogs(await readLog(legal));
  expect([report.verdict, report.violations, report.lines]).toStrictEqual(["consistent", [], 24]);
});

for (const [description, from, to, invariant, lines] of [
  [
    "a leader that lacks a committed entry",
    /index: 30/g,
    "index: 19",
    "LeaderCompleteness",
    [15, 19, 26],
  ],
  [
    "a counted vote that was rejected",
    /cast MsgVote for a1/,
    "rejected MsgVote from a1",
    "ReceivedWasSent",
    [8, 9],
  ],
  [
    "a counted vote from a member that learned of the term later",
    /from b2 at term 2/,
    "from c3 at term 2",
    "ReceivedWasSent",
    [12, 9],
  ],
  [
    "a counted rejection that was a vote",
    /Resp from c3/,
    "Resp rejection from c3",
    "ReceivedWasSent",
    [23, 24],
  ],
  [
    "a request that differs from the one sent",
    /(for b2 .*)30/,
    "$131",
    "ReceivedWasSent",
    [19, 23],
  ],
  ["a counted vote that went to another member", /for b2/, "for a1", "VoteOncePerTerm", [23, 24]],
  ["appends from a second leader", /(MsgApp .* from) a1/, "$1 b2", "ElectionSafety", [11, 12]],
  [
    "an entry that its leader cannot have created",
    /commit: 20, applied: 0, lastindex: 20/,
    "commit: 2, applied: 0, lastindex: 2",
    "LogMatching",
    [4, 15],
  ],
] as const) {
  test(`reports ${invariant} for ${description}`, async () => {
    const { violations } = findInvariantViolationsInLogs(await readLog(legal.replace(from, to)));
    const found = violations.find(({ check }) => check === invariant);
    expect(found?.lines.map(({ line }) => line.location.line)).toStrictEqual(lines);
  });
}

test("is undecided about a term that goes back without a start", async () => {
  const history = await readLog(legal.replace(/(b2 became candidate at term) 3/, "$1 9"));
  const { violations, unknownReason } = findInvariantViolationsInLogs(history);
  expect(violations.map(({ check }) => check)).not.toContain("TermMonotonic");
  expect(unknownReason).toMatch(/TermMonotonic is undecided: .*17 and .*18 conflict/);
});

test("accepts a user of the library that has PreVote but not CheckQuorum", async () => {
  const history = await readLog(`
b2 became pre-candidate at term 3
a1 became leader at term 3
a1 [logterm: 3, index: 6, vote: a1] cast MsgPreVote for b2 [logterm: 3, index: 6] at term 3`);
  const report = validateLogs(history);
  expect(report.verdict).toBe("consistent");
});

test("validate prints a violated invariant with its lines, and exits with 1", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.onTestFinished(() => rmSync(directory, { recursive: true }));
  const altered = legal.replace("cast MsgVote for a1", "rejected MsgVote from a1");
  writeFileSync(join(directory, "a.log"), altered.trim().replaceAll(/^/gm, "INFO "));
  const { code, out } = await runQuorate("validate", directory);
  expect(code).toBe(1);
  expect(out).toMatch(
    /^The logs violate ReceivedWasSent\.\n\n.*a1 counts a vote of b2[^]*a\.log:\d+\n.*rejected/,
  );
});

test.for(["partial/rawnode.log", "partial/grepped.log", "joint-election.log"])(
  "validate accepts %s",
  async (file) => {
    expect((await runQuorate("validate", pathOf(file))).code).toBe(0);
  },
);

slowTest("finds no violation whichever lines are missing", async () => {
  const history = await readLog(legal);
  for (let period = 2; period <= 5; period += 1) {
    for (let phase = 0; phase < period; phase += 1) {
      const members = history.members.map((member) => ({
        ...member,
        raft: member.raft.filter(({ location }) => location.line % period !== phase),
      }));
      const report = validateLogs({ ...history, members });
      expect(report.verdict, `without every ${period}. line from ${phase}`).not.toBe("violated");
    }
  }
});
