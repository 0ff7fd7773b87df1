/** Validates an excerpt of the logs of the etcd 3.1.4 incident. */

import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { expect, test } from "vitest";

import { validateLogs } from "#checker/analysis/incident/invariants/validate.ts";
import type {
  LogHistory,
  MemberHistory,
  RaftLogLine,
} from "#checker/analysis/logs/history/history.ts";
import { readHistoryFromTexts } from "#test/checker/analysis/logs/parse/fixtures.ts";
import { readLogHistoryOrThrow } from "#test/checker/analysis/incident/helpers.ts";
import { slowTest } from "#test/support/suite.ts";

const incident = await readLogHistoryOrThrow(
  join(dirname(fileURLToPath(import.meta.url)), "incident.txt"),
);

const transformLogs = (
  transform: (member: MemberHistory) => readonly RaftLogLine[],
): LogHistory => ({
  ...incident,
  members: incident.members.map((member) => ({ ...member, raft: transform(member) })),
});

test("accepts each member's log without the logs of its peers", () => {
  for (const { name } of incident.members) {
    const members = incident.members.filter((member) => member.name === name);
    const others = incident.members.filter((member) => member.name !== name);
    const absent = others.map((other) => ({ name: other.name, id: other.id }));
    expect(validateLogs({ ...incident, members, absent }).verdict, name).toBe("consistent");
  }
});

test("accepts a seven-line excerpt that begins at any line", () => {
  const { length } = incident.members[0]?.raft ?? [];
  for (let from = 0; from < length; from += 1) {
    const truncated = transformLogs(({ raft }) => raft.slice(from, from + 7));
    expect(validateLogs(truncated).verdict, `7 lines from ${from}`).toBe("consistent");
  }
});

slowTest("accepts the logs with any single line missing", () => {
  const { length } = incident.members[0]?.raft ?? [];
  for (let omitted = 0; omitted < length; omitted += 1) {
    const result = validateLogs(transformLogs(({ raft }) => raft.toSpliced(omitted, 1)));
    expect(result.verdict, `without line ${omitted}`).toBe("consistent");
  }
});

test("allows a crashed leader to lose unpersisted entries but not committed ones", async () => {
  const [a, b, c] = ["a1", "b2", "c3"];
  const restart = (last: number, commit: number, term: number): readonly string[] => [
    `${a} became follower at term ${term}`,
    `newRaft ${a} [peers: [], term: ${term}, commit: ${commit}, applied: 0, lastindex: ${last}, lastterm: ${term}]`,
  ];
  const leads = [
    `${a} is starting a new election at term 2`,
    `${a} became candidate at term 3`,
    `${a} received MsgVoteResp from ${a} at term 3`,
    `${a} [logterm: 2, index: 8] sent MsgVote request to ${b} at term 3`,
    `${a} [logterm: 2, index: 8] sent MsgVote request to ${c} at term 3`,
    `${a} received MsgVoteResp from ${b} at term 3`,
    `${a} [quorum:2] has received 2 MsgVoteResp votes and 0 vote rejections`,
    `${a} became leader at term 3`,
    `raft.node: ${a} elected leader ${a} at term 3`,
    `${a} [logterm: 3, index: 14, vote: ${a}] ignored MsgVote from ${b} [logterm: 3, index: 9] at term 3: ` +
      "lease is not expired (remaining ticks: 3)",
  ];
  const verdictOf = async (last: number): Promise<string> => {
    const lines = [...restart(8, 8, 2), ...leads, ...restart(last, Math.min(last, 8), 3)];
    const text = lines.map(
      (line, i) => `Mar 13 05:51:${10 + i} host etcd[${i < 12 ? 10 : 11}]: ${line}`,
    );
    return validateLogs(await readHistoryFromTexts({ "a.log": text.join("\n") })).verdict;
  };
  expect(await verdictOf(11)).toBe("consistent");
  expect(await verdictOf(7)).toBe("violated");
});
