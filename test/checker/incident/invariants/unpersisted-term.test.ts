/**
 * Tests the TermMonotonic check across restarts. etcd logs a new term before it persists the term,
 * so a member that crashes in between can restart at the previous term. This must not be reported
 * as a violation.
 */

import { expect, test } from "vitest";

import { findInvariantViolationsInLogs } from "#checker/incident/invariants/log-invariants.ts";
import { readHistoryFromTexts, sampleMemberId } from "#test/traces/logs/parse/fixtures.ts";

const peerId = "b1b2c3d4e5f60718";

const newRaft = (term: number): string =>
  `newRaft ${sampleMemberId} [peers: [], term: ${term}, commit: 8, applied: 0, lastindex: 8, lastterm: 2]`;
const candidate = `${sampleMemberId} became candidate at term 3`;
const startupLines = (term: number): readonly string[] => [
  `${sampleMemberId} became follower at term ${term}`,
  newRaft(term),
];
const voteFor = (peer: string): string =>
  `${sampleMemberId} [logterm: 2, index: 8, vote: 0] cast MsgVote for ${peer} [logterm: 2, index: 8] at term 3`;

async function findViolations(
  ownLines: readonly string[],
  peerLines: readonly string[] = [],
): Promise<readonly string[]> {
  const line = (text: string, i: number): string =>
    `Mar 13 05:51:${String(i).padStart(2, "0")} host etcd[${pidOf(ownLines, i)}]: ${text}`;
  const peerLog = peerLines.map(
    (text, i) => `Mar 13 05:51:${String(i + 10)} there etcd[9]: ${text}`,
  );
  const files = {
    "a.log": ownLines.map(line).join("\n"),
    "b.log": [`${peerId} became follower at term 2`, ...peerLog].join("\n"),
  };
  return findInvariantViolationsInLogs(await readHistoryFromTexts(files)).violations.map(
    ({ check }) => check,
  );
}

/**
 * Returns the process ID for line `i`. A new process starts one line before each `newRaft` line.
 */
const pidOf = (lines: readonly string[], i: number): number =>
  lines.slice(0, i + 2).filter((text) => text.startsWith("newRaft")).length + 10;

test("accepts a restart at the previous term if the member crashed right after becoming a candidate", async () => {
  expect(await findViolations([...startupLines(2), candidate, ...startupLines(2)])).toStrictEqual(
    [],
  );
  expect(
    await findViolations([
      ...startupLines(2),
      candidate,
      ...startupLines(2),
      `${sampleMemberId} became follower at term 3`,
      voteFor(peerId),
    ]),
  ).toStrictEqual([]);
});

test("reports a violation if a restart loses a term that a peer has already seen", async () => {
  const voteResponse = `${sampleMemberId} received MsgVoteResp from ${peerId} at term 3`;
  expect(
    await findViolations([...startupLines(2), candidate, voteResponse, ...startupLines(2)]),
  ).toStrictEqual(["TermMonotonic"]);
  const voteRequest = `${peerId} [term: 2] received a MsgVote message with higher term from ${sampleMemberId} [term: 3]`;
  expect(
    await findViolations([...startupLines(2), candidate, ...startupLines(2)], [voteRequest]),
  ).toStrictEqual(["TermMonotonic"]);
});

test("reports a violation if the term decreases without a restart, or by more than one across a restart", async () => {
  expect(
    await findViolations([
      ...startupLines(2),
      candidate,
      `${sampleMemberId} became follower at term 2`,
    ]),
  ).toStrictEqual(["TermMonotonic"]);
  const twice = [candidate, `${sampleMemberId} became candidate at term 4`];
  expect(await findViolations([...startupLines(2), ...twice, ...startupLines(2)])).toStrictEqual([
    "TermMonotonic",
  ]);
});

test.for([
  `${peerId} [logterm: 2, index: 8, vote: 0] rejected MsgPreVote from ${sampleMemberId} [logterm: 2, index: 7] at term 3`,
  `${peerId} [term: 4] ignored a MsgPreVote message with lower term from ${sampleMemberId} [term: 3]`,
  `${peerId} [logterm: 2, index: 8, vote: 0] ignored MsgVote from ${sampleMemberId} [logterm: 2, index: 8] at term 3: lease is not expired (remaining ticks: 5)`,
  `raft.node: ${peerId} changed leader from ${sampleMemberId} to ${peerId} at term 3`,
])("a term that is not the sender's does not show that it was persisted: %s", async (peerLine) => {
  const ownLines = [...startupLines(2), candidate, ...startupLines(2)];
  expect(await findViolations(ownLines, [peerLine])).toStrictEqual([]);
});
