/**
 * Tests `validate` on logs from which a restart was cut. c campaigns while its disk hangs, and is killed. So it
 * has never sent that vote for itself, and may later vote for b in the same term.
 */

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import { validateLogs } from "#checker/analysis/incident/invariants/validate.ts";
import {
  bootstrap,
  campaign,
  hear,
  start,
  writeLogs,
  type Step,
} from "#test/checker/analysis/incident/script.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

const voteForB =
  "$ [logterm: 1, index: 3, vote: 0] cast MsgVote for $b [logterm: 1, index: 3] at term 3";
const followB = "raft.node: $ elected leader $b at term 3";

const writeIncident = (...extra: Step[]) =>
  writeLogs(
    ...bootstrap,
    campaign(10, "c", 3),
    ...extra,
    [20, "c", start(2)],
    campaign(25, "b", 3),
    [25.01, "c", [...hear("MsgVote", "b", 2, 3), voteForB]],
    [
      25.02,
      "b",
      ["$ received MsgVoteResp from $c at term 3", "$ became leader at term 3", followB],
    ],
    [25.03, "c", [followB]],
    campaign(60, "c", 4),
  );

type Logs = ReturnType<typeof writeLogs>;

const validate = async (logs: Logs) => validateLogs(await readLogs(logs));

/** Returns the logs with c's first process in one file, and its second, without the first lines, in another. */
function cutOffStart(logs: Logs, cutLines: number): Logs {
  const lines = logs.find(({ name }) => name === "c.log")!.text.split("\n");
  const restart = lines.findLastIndex((line) => line.includes("etcd Version"));
  return [
    ...logs.filter(({ name }) => name !== "c.log"),
    { name: "c-previous.log", text: lines.slice(0, restart).join("\n") },
    { name: "c.log", text: lines.slice(restart + cutLines).join("\n") },
  ];
}

test("the whole logs are consistent", async () => {
  expect((await validate(writeIncident())).verdict).toBe("consistent");
});

test.for(range(5, 11))("--tail does not make a double vote by cutting %i lines", async (count) => {
  for (const logs of [writeIncident(), writeIncident(campaign(12, "c", 4))]) {
    const { verdict, notes } = await validate(cutOffStart(logs, count));
    expect(verdict).toBe("unknown");
    expect(notes.join()).toContain("Give the whole log of every member");
  }
});

test("grep does not make a double vote", async () => {
  const logs = writeIncident().map(({ name, text }) => ({
    name,
    text: text
      .split("\n")
      .filter((line) => /cast|candidate/.test(line))
      .join("\n"),
  }));
  expect((await validate(logs)).verdict).toBe("unknown");
});

test("a double vote is still a violation if a peer has answered the first campaign", async () => {
  const logs = writeIncident([10.1, "c", ["$ received MsgVoteResp rejection from $a at term 3"]]);
  const { violations } = await validate(cutOffStart(logs, 7));
  expect(violations.map(({ invariant }) => invariant)).toContain("VoteOncePerTerm");
});

/** Returns the logs with both files of c in one, as `cat` joins them. */
function joinFilesOfC(logs: Logs): Logs {
  const [previous, current] = logs.slice(-2);
  return [...logs.slice(0, -2), { name: "c.log", text: `${previous!.text}\n${current!.text}` }];
}

test.for(range(5, 11))("joined files without %i lines make no double vote", async (count) => {
  const { verdict, notes } = await validate(joinFilesOfC(cutOffStart(writeIncident(), count)));
  expect(verdict).toBe("unknown");
  expect(notes.join()).toContain("Give the whole log of every member");
});

const dropTimes = (logs: Logs): Logs =>
  logs.map(({ name, text }) => ({ name, text: text.replaceAll(/^.*? etcd: /gm, "") }));

test.for(range(5, 11))("nor do they without times and %i lines", async (count) => {
  const logs = dropTimes(joinFilesOfC(cutOffStart(writeIncident(), count)));
  expect((await validate(logs)).verdict).toBe("unknown");
});

test.for([
  ["before the restart", 10.01, "unknown"],
  ["after the second campaign", 22.01, "consistent"],
] as const)(
  "c campaigns twice for one term, and a hears of it %s",
  async ([, seconds, verdict]) => {
    const logs = writeLogs(
      ...bootstrap,
      campaign(10, "c", 3),
      [20, "c", start(2)],
      campaign(22, "c", 3),
      [seconds, "a", hear("MsgVote", "c", 2, 3)],
    );
    expect((await validate(logs)).verdict).toBe(verdict);
    expect((await validate(dropTimes(logs))).verdict).toBe("unknown");
  },
);

test("a double vote in joined files is a violation if a peer has answered the first", async () => {
  const logs = writeIncident([10.1, "c", ["$ received MsgVoteResp rejection from $a at term 3"]]);
  const { violations } = await validate(joinFilesOfC(cutOffStart(logs, 7)));
  expect(violations.map(({ invariant }) => invariant)).toContain("VoteOncePerTerm");
});
