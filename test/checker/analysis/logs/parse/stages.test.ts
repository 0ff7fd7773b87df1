/** Tests the rules by which lines are given to members, put in order and divided into processes. */

import { expect, test } from "vitest";

import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { formatCapnslogLines as log, readHistoryFromTexts } from "./fixtures.ts";

const [a, b] = ["aaaaaaaaaaaaaaa1", "bbbbbbbbbbbbbbb2"];
const signal = "received terminated signal, shutting down";

/** Maps each member's ID to the numbers of its lines, in the order in which it wrote them. */
function listLineNumbers({ members }: LogHistory): Record<string, number[]> {
  const entries = members.map(({ id, raft, server }) => {
    const lines = [...raft, ...server].sort((x, y) => x.order - y.order);
    return [id, lines.map(({ location }) => location.line)] as const;
  });
  return Object.fromEntries(entries);
}

const readOne = (text: string) => readHistoryFromTexts({ "all.log": text });

test("in interleaved logs, a line without an ID belongs to nobody", async () => {
  const history = await readOne(
    log(
      [0, `${a} became follower at term 7`],
      [1, `${b} became follower at term 7`],
      [2, `${a} became follower at term 8`],
      [3, signal],
    ),
  );
  expect(listLineNumbers(history)).toEqual({ [a]: [1, 3], [b]: [2] });
  expect(history.unattributed.map(({ location }) => location.line)).toEqual([4]);
});

test("an ID that was cut at the beginning of a log is no further member", async () => {
  const text = `aaa1 became follower at term 6\n${a} became follower at term 7`;
  expect(listLineNumbers(await readOne(text))).toEqual({ [a]: [2] });
});

const campaign = (seconds: number, term: number) =>
  [seconds, `${a} became candidate at term ${term}`] as const;

test.for([
  [
    /a\.log:1: the newest line of this member comes first/,
    {
      "a.log": log(
        ...[3, 2, 1].map((i) => campaign(i, i)),
        ...[1, 2, 3, 4].map((i) => [i, `${b} became candidate at term ${i}`] as const),
      ),
    },
  ],
  [
    /a\.log:3: this line is older/,
    { "a.log": log(campaign(2, 2), campaign(3, 3), campaign(1, 1)) },
  ],
  [/a\.log:2: this line appears twice/, { "a.log": log(campaign(1, 1), campaign(1, 1)) }],
  [
    /b\.log:1: .*a\.log has lines of the same member/,
    { "a.log": log(campaign(1, 1), campaign(3, 3)), "b.log": log(campaign(2, 2)) },
  ],
  [
    /a\.log:2: this line is of another member/,
    { "a.log": log(campaign(1, 1), [2, `peer ${a} became inactive`]) },
  ],
] as const)("refuses with %s", async ([error, files]) => {
  await expect(readHistoryFromTexts(files)).rejects.toThrow(error);
});

test("accepts a clock that was set back, and rotated files in any order", async () => {
  const { members } = await readHistoryFromTexts({
    "a.log": log(campaign(9, 4)),
    "a.log.1": log(campaign(1, 1), campaign(3, 2), campaign(2, 3)),
  });
  expect(members[0]!.raft.map(({ text }) => text.at(-1)).join()).toBe("1,2,3,4");
});

test.for<[string, [pid: number, text: string][], number[]]>([
  [
    "a restart under the same process ID",
    [
      [1, "etcd Version: 3.4.23"],
      [1, `${a} became candidate at term 3`],
      [1, "etcd Version: 3.4.23"],
    ],
    [1, 1],
  ],
  [
    "a wrapper that logs the first line",
    [
      [845, "etcd Version: 3.4.23"],
      [846, `${a} became candidate at term 3`],
    ],
    [846],
  ],
  [
    "a new process ID without start-up lines",
    [
      [845, `${a} became candidate at term 3`],
      [846, `${a} became candidate at term 4`],
    ],
    [845, 846],
  ],
  [
    "a process ID that returns",
    [
      [845, `${a} became candidate at term 3`],
      [846, `${a} became candidate at term 4`],
      [845, `${a} became candidate at term 5`],
    ],
    [845],
  ],
])("finds the processes of %s", async ([, lines, pids]) => {
  const text = lines.map(([pid, line]) => `Mar 13 05:51:09 host1 etcd[${pid}]: ${line}`).join("\n");
  const { members } = await readOne(text);
  expect(members.flatMap(({ processes }) => processes.map(({ pid }) => pid))).toEqual(pids);
});

test("capnslog's level E is no error, since healthy servers log at it", async () => {
  const line = "2026-01-05 10:00:01.000000 E | etcdmain: forgot to set Type=notify in systemd";
  const { sources } = await readOne(`${log([0, `${a} became follower at term 7`])}\n${line}`);
  expect(sources[0]?.problems).toEqual([]);
});

test("a log that begins in the new year begins after one that begins in the old", async () => {
  const { members } = await readHistoryFromTexts({
    "a.log": `Dec 31 23:59:59 h1 etcd[1]: I | raft: ${a} became follower at term 2`,
    "b.log": `Jan 01 00:00:01 h2 etcd[1]: I | raft: ${b} became follower at term 2`,
  });
  const [oldYear, newYear] = members.map(({ raft }) => raft[0]!.timestamp!.ms);
  expect(newYear! - oldYear!).toBe(2000);
});

test.for([
  ["closing etcd server", "stopping"],
  ["configuring peer listeners", "started"],
  ["slow fdatasync", "stalled"],
])("reads zap's message %s without its fields", async ([message, kind]) => {
  const { members } = await readOne(
    log([0, `${a} became follower at term 2`]) +
      `\n2026-01-05T10:00:01.000Z\tinfo\tembed/etcd.go:1\t${message}`,
  );
  expect(members[0]?.server.map(({ event }) => event.kind)).toEqual([kind]);
});

test("a long warning keeps the reason at its end", async () => {
  const line = `2026-01-05 10:00:00.000000 W | wal: cannot write ${"/directory".repeat(40)}: no space left on device`;
  const [warning] = (await readOne(line)).sources[0]!.problems;
  expect(warning?.text).toMatch(/^cannot write .{40,50}….*: no space left on device$/);
});

test.for([
  'invalid value "x" for flag -election-timeout: parse error',
  'invalid boolean value "x" for -pre-vote: parse error',
])("the plain line '%s' ends a process", async (message) => {
  const { members } = await readOne(`${log([0, `${a} became follower at term 7`])}\n${message}`);
  expect(members[0]!.server.map(({ event }) => event)).toEqual([{ kind: "panic", message }]);
});
