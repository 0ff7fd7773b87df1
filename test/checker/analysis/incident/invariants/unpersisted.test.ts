/**
 * Tests the invariants across restarts. etcd logs a step before it persists it, and goes on stepping while
 * its disk hangs. So what a restart loses is a violation only if a peer has witnessed it.
 */

import { expect, test } from "vitest";

import { findInvariantViolationsInLogs } from "#checker/analysis/incident/invariants/log-invariants.ts";
import { validateLogs } from "#checker/analysis/incident/invariants/validate.ts";
import {
  readHistoryFromTexts,
  sampleMemberId,
} from "#test/checker/analysis/logs/parse/fixtures.ts";

const peerId = "b1b2c3d4e5f60718";

const newRaft = (term: number): string =>
  `newRaft ${sampleMemberId} [peers: [], term: ${term}, commit: 8, applied: 0, lastindex: 8, lastterm: 2]`;
const candidate = `${sampleMemberId} became candidate at term 3`;
const startupLines = (term: number): readonly string[] => [
  `${sampleMemberId} became follower at term ${term}`,
  newRaft(term),
];
/** From etcd 3.4 on, a start begins with this line, which has no term. */
const switched = `${sampleMemberId} switched to configuration voters=()`;
const voteFor = (peer: string): string =>
  `${sampleMemberId} [logterm: 2, index: 8, vote: 0] cast MsgVote for ${peer} [logterm: 2, index: 8] at term 3`;

async function readHistory(
  ownLines: readonly string[],
  peerLines: readonly string[] = [],
  peerSecond = "03",
) {
  const line = (text: string, i: number): string =>
    `Mar 13 05:51:${String(i).padStart(2, "0")} host etcd[${pidOf(ownLines, i)}]: ${text}`;
  const peerLog = peerLines.map((text) => `Mar 13 05:51:${peerSecond} there etcd[9]: ${text}`);
  const files = {
    "a.log": ownLines.map(line).join("\n"),
    "b.log": [`${peerId} became follower at term 2`, ...peerLog].join("\n"),
  };
  return readHistoryFromTexts(files);
}

const findViolations = async (...logs: Parameters<typeof readHistory>) =>
  findInvariantViolationsInLogs(await readHistory(...logs)).violations.map(({ check }) => check);

/**
 * Returns the process ID for line `i`. A new process starts one line before each `newRaft` line, or two.
 */
const pidOf = (lines: readonly string[], i: number): number =>
  lines.slice(0, i + (lines[i] === switched ? 3 : 2)).filter((text) => text.startsWith("newRaft"))
    .length + 10;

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

test("is undecided if the term decreases without a restart", async () => {
  const lines = [...startupLines(2), candidate, `${sampleMemberId} became follower at term 2`];
  const { violations, unknownReason } = findInvariantViolationsInLogs(await readHistory(lines));
  expect(violations).toStrictEqual([]);
  expect(unknownReason).toContain("the log shows no start between them");
});

const otherId = "c1c2c3d4e5f60718";
const hear = (term: number) => [
  `${sampleMemberId} [term: 2] received a MsgVote message with higher term from ${peerId} [term: ${term}]`,
  `${sampleMemberId} became follower at term ${term}`,
];
const countVote = `${peerId} received MsgVoteResp from ${sampleMemberId} at term 3`;
const hearFromMember = (type: string) =>
  `${peerId} [term: 2] received a ${type} message with higher term from ${sampleMemberId} [term: 3]`;
const restartWith = (commit: number, lastIndex: number) => [
  startupLines(2)[0]!,
  newRaft(2)
    .replace("commit: 8", `commit: ${commit}`)
    .replace("lastindex: 8", `lastindex: ${lastIndex}`),
];

test.for<[string, string[], string[], string[]]>([
  [
    "several terms",
    [...hear(3), candidate.replace("term 3", "term 4"), ...startupLines(2)],
    [],
    [],
  ],
  [
    "a term, with a vote that was counted",
    [...hear(3), voteFor(peerId), ...startupLines(2), ...hear(3)],
    [countVote],
    ["TermMonotonic"],
  ],
  [
    "a term, before the vote that was counted",
    [...hear(3), ...startupLines(2), ...hear(3), voteFor(peerId)],
    [countVote],
    [],
  ],
  [
    "a term, with a vote that only its peer logged",
    [...hear(3), ...startupLines(2)],
    [countVote],
    ["TermMonotonic"],
  ],
  ["a term that a start had read", [...startupLines(3), ...startupLines(2)], [], ["TermMonotonic"]],
  ["a vote", [...hear(3), voteFor(peerId), ...startupLines(3), voteFor(otherId)], [], []],
  [
    "a vote that was counted",
    [...hear(3), voteFor(peerId), ...startupLines(3), voteFor(otherId)],
    [countVote],
    ["VoteOncePerTerm"],
  ],
  [
    "a vote that was counted, and a later restart may have lost the second",
    [...hear(3), voteFor(peerId), ...startupLines(3), voteFor(otherId), ...startupLines(3)],
    [countVote],
    ["VoteOncePerTerm"],
  ],
  [
    "a vote, before the one that was counted and another restart",
    [...hear(3), voteFor(otherId), ...startupLines(3), voteFor(peerId), ...startupLines(3)],
    [countVote],
    [],
  ],
  ["a commit index", restartWith(5, 8), [], []],
  [
    "a commit index, and then its entries",
    [...restartWith(5, 8), ...restartWith(5, 7)],
    [],
    ["CommitMonotonic"],
  ],
  [
    "the second vote of one process",
    [...hear(3), voteFor(peerId), voteFor(otherId), ...startupLines(3)],
    [],
    ["VoteOncePerTerm"],
  ],
  [
    "a term that fell where the log may lack another start",
    [...hear(4), ...hear(3).slice(1), ...startupLines(2)],
    [],
    [],
  ],
  [
    "a term, with which it rejected a pre-vote",
    [candidate, ...startupLines(2)],
    [hearFromMember("MsgPreVoteResp")],
    ["TermMonotonic"],
  ],
  ["committed entries that a start had read", restartWith(5, 7), [], ["CommitMonotonic"]],
  [
    "a term, but not its entries",
    [startupLines(2)[0]!, newRaft(2).replace("lastterm: 2", "lastterm: 3")],
    [],
    [],
  ],
])("a restart loses %s", async ([, ownLines, peerLines, expected]) => {
  expect(await findViolations([...startupLines(2), ...ownLines], peerLines)).toEqual(expected);
});

test("a start that begins without a term still shows which steps are on disk", async () => {
  const lead = (id: string) => `${id} became leader at term 3`;
  const ownLines = [
    ...startupLines(2),
    candidate,
    lead(sampleMemberId),
    switched,
    ...startupLines(3),
  ];
  expect(await findViolations(ownLines, [lead(peerId)])).toEqual(["ElectionSafety"]);
});

test("a leader that has counted a peer's vote conflicts with another, even in its log's last second", async () => {
  const lead = (id: string) => `${id} became leader at term 3`;
  const vote = `${sampleMemberId} received MsgVoteResp from ${otherId} at term 3`;
  const ownLines = [...startupLines(2), candidate, vote, lead(sampleMemberId)];
  const peerLines = [hearFromMember("MsgVote"), lead(peerId)];
  expect(await findViolations(ownLines, peerLines, "04")).toContain("ElectionSafety");
});

test("two leaders conflict after a restart, even if no line shows their votes", async () => {
  const lead = (id: string) => `${id} became leader at term 3`;
  const ownLines = [lead(sampleMemberId), ...startupLines(2)];
  expect(await findViolations(ownLines, [lead(peerId)])).toContain("ElectionSafety");
});

test.for([
  [2, []],
  [3, ["ElectionSafety"]],
] as const)("a sole voter wins term 3, and restarts in term %i", async ([term, expected]) => {
  const lead = (id: string) => `${id} became leader at term 3`;
  const ownVote = `${sampleMemberId} received MsgVoteResp from ${sampleMemberId} at term 3`;
  const ownLines = [
    ...startupLines(2),
    candidate,
    ownVote,
    lead(sampleMemberId),
    ...startupLines(term),
  ];
  expect(await findViolations(ownLines, [lead(peerId)])).toEqual(expected);
});

test("a log that begins within a campaign does not show that its term was persisted", async () => {
  const request = `${sampleMemberId} [logterm: 2, index: 8] sent MsgVote request to ${peerId} at term 3`;
  expect(await findViolations([request, ...startupLines(2)])).toEqual([]);
});

const voteForOther = [...hear(3), voteFor(otherId)];
const lostTerm = [candidate, ...startupLines(2)];
const hearReply = hearFromMember("MsgAppResp");

// The member logs one line in each second, and its first start takes the seconds 0 and 1.
test.for<[string, string[], string, string, string]>([
  ["another vote, while it runs", voteForOther, countVote, "03", "violated"],
  ["another vote, in the last second of its log", voteForOther, countVote, "04", "unknown"],
  ["another vote, just after its log ends", voteForOther, countVote, "05", "unknown"],
  ["another vote, long after that", voteForOther, countVote, "30", "unknown"],
  ["a lost term, before the restart", lostTerm, hearReply, "03", "violated"],
  ["a lost term, after its log ends", lostTerm, hearReply, "06", "unknown"],
  [
    "a lost vote, on a clock that is ahead",
    [...hear(3), voteFor(peerId), ...startupLines(2)],
    countVote,
    "59",
    "violated",
  ],
  [
    "a vote in the term of its campaign, between two processes",
    [candidate, "", "", "", ...startupLines(4)],
    countVote,
    "04",
    "unknown",
  ],
  [
    "a vote in a term that it skipped, between two processes",
    [...hear(4), "", "", "", ...startupLines(5)],
    countVote,
    "05",
    "unknown",
  ],
])("a peer logs %s", async ([, ownLines, peerLine, second, verdict]) => {
  const history = await readHistory([...startupLines(2), ...ownLines], [peerLine], second);
  expect(validateLogs(history).verdict).toBe(verdict);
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
