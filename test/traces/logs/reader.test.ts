import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { gzipSync } from "node:zlib";

import { readHistoryFromFiles } from "../../../traces/logs/ingest/read-files.ts";
import { elected, follower, historyOf, id, json, readFiles } from "./reading.ts";

test("votes in the words of 3.0 are those of the one table", async () => {
  const lines = [
    `${id} [logterm: 3, index: 9, vote: 0] voted for 2 [logterm: 3, index: 9] at term 4`,
    `${id} [logterm: 3, index: 9, vote: 0] rejected vote from 2 [logterm: 2, index: 9] at term 4`,
    `${id} [logterm: 3, index: 9, vote: 0] ignored vote from 2 [logterm: 2, index: 9] at term 4: lease is not expired (remaining ticks: 3)`,
    `${id} [q:2] has received 1 votes and 1 vote rejections`,
    `${id} received vote from 2 at term 4`,
    `${id} [logterm: 3, index: 9] sent vote request to 2 at term 4`,
  ];
  const { members } = await historyOf({ "a.log": lines.join("\n") });
  assert.deepEqual(
    members[0]?.raft.map(({ parsed: { kind } }) => kind),
    ["castVote", "rejectedVote", "leaseNotExpired", "tally", "receivedVote", "sentVoteRequest"],
  );
  assert.equal(members[0]?.version, "2.x-3.0");
});

test("names, version, settings and processes come from the log", async () => {
  const start = (pid: number, term: number): string =>
    [
      "etcd Version: 3.1.4",
      "name = mn-7",
      "heartbeat = 300ms",
      "election = 1500ms",
      `restarting member ${id} in cluster 5f at commit index 7`,
      `${id} became follower at term ${term}`,
      `newRaft ${id} [peers: [], term: ${term}, commit: 7, applied: 0, lastindex: 7, lastterm: 3]`,
      `peer 9c64fba479c5e94 became active`,
      `${id} is starting a new election at term ${term}`,
    ]
      .map((text) => `Mar 13 05:51:09 host etcd[${pid}]: ${text}`)
      .join("\n");
  const { members } = await historyOf({ "x.log": `${start(10, 3)}\n${start(20, 4)}\n` });
  const [member] = members;
  assert.equal(member?.name, "mn-7");
  assert.equal(member?.version, "3.1.4");
  assert.deepEqual(member?.settings, {
    heartbeatMs: 300,
    electionMs: 1500,
    preVote: null,
    tickAdvance: null,
  });
  assert.deepEqual(
    member?.processes.map(({ pid, begins, first }) => [pid, begins, first.line]),
    [
      [10, true, 1],
      [20, true, 10],
    ],
  );
  assert.equal(member?.server.filter(({ event }) => event.kind === "peerActive").length, 2);
  const named = await historyOf({ "x.log": start(10, 3) }, { members: [{ name: "other", id }] });
  assert.equal(named.members[0]?.name, "other");
});

test("wrapped, glued, cut and compressed lines lose nothing", async () => {
  const line = (text: string): string => json('"2026-03-13T05:51:09.1Z"', '"logger":"raft",', text);
  const whole = line(follower);
  const wrapped = `${whole.slice(0, 60)}\n${whole.slice(60)}`;
  const glued = `${line(follower)}${line(elected)}`;
  const headless = `ft","caller":"x","msg":"${elected}"}`;
  const { members, sources } = await historyOf({ "a.log": [wrapped, glued, headless].join("\n") });
  assert.equal(members[0]?.raft.length, 4);
  assert.match(sources[0]?.warnings.join() ?? "", /1 wrapped/);
  const packed = await historyOf({ "a.log.gz": gzipSync(`${follower}\n${elected}\n`) });
  assert.equal(packed.members[0]?.raft.length, 2);
  const cut = gzipSync(
    `${`${follower}\n`.repeat(2000)}${Array.from({ length: 2000 }, (_, at) => `noise ${at * 7919}`).join("\n")}`,
  );
  const half = await historyOf({ "a.gz": cut.subarray(0, cut.length - 2000) });
  assert.match(half.sources[0]?.warnings.join() ?? "", /reading stopped before the end/);
});

test("what is not about raft is noise, and counted; what is of raft and not known is told", async () => {
  const lines = [follower, "some other line", "\0\0binary", `${id} became emperor at term 9`];
  const { sources } = await historyOf({ "a.log": lines.join("\r\n") });
  const [source] = sources;
  assert.deepEqual(
    [source?.lines, source?.raft, source?.noise, source?.unknownCount],
    [4, 1, 2, 1],
  );
  assert.match(source?.unknown[0]?.text ?? "", /emperor/);
});

test("look-alikes and files without a line of raft are refused by name", async () => {
  const refusals: readonly (readonly [string | Buffer, RegExp])[] = [
    ["", /is empty/],
    ["hello\nworld\n", /found no Raft log lines/],
    [
      '[2020/08/16 13:24:55.275 +00:00] [INFO] [raft.rs:894] ["became follower at term 12"] [raft_id=49]',
      /TiKV/,
    ],
    [Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 0, 0]), /zstd/],
  ];
  for (const [text, reason] of refusals) {
    const read = await readFiles({ "a.log": text });
    assert.equal(read.ok, false);
    assert.match(read.ok ? "" : read.error, reason);
  }
  const missing = await readHistoryFromFiles(["no/such/file.log"]);
  assert.match(missing.ok ? "" : missing.error, /cannot be read/);
});

test("a folder is read at any depth, links to logs too, and each log once", async () => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-folder-"));
  try {
    const deep = join(folder, "pods/kube-system_etcd-m1_0f1e2d3c-0000-1111-2222-333344445555/etcd");
    mkdirSync(deep, { recursive: true });
    mkdirSync(join(folder, "containers"));
    writeFileSync(join(deep, "0.log"), `2026-03-13T05:51:09Z stderr F ${follower}\n`);
    writeFileSync(
      join(folder, "kubelet.log"),
      "E0313 05:51:09.000000 1 kubelet.go:1] no space left on device\n",
    );
    symlinkSync(join(deep, "0.log"), join(folder, "containers/etcd.log"));
    symlinkSync(folder, join(folder, "containers/circle"));
    const read = await readHistoryFromFiles([folder]);
    assert.ok(read.ok);
    assert.deepEqual(
      read.value.members.map(({ id: own, raft }) => [own, raft.length]),
      [[id, 1]],
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("in a host's journal only etcd's own failures are etcd's", async () => {
  const lines = [
    `etcd[846]: ${follower}`,
    "kubelet[12]: E0313 05:51:10.000000 12 kubelet.go:1] write /a: no space left on device",
    "rsyslogd[13]: write error: no space left on device",
    "etcd[846]: panic: write wal: no space left on device",
  ];
  const { members } = await historyOf({
    messages: lines.map((line) => `Mar 13 05:51:09 host-a ${line}`).join("\n"),
  });
  assert.equal(members.length, 1);
  assert.deepEqual(
    members[0]?.server.map(({ place }) => place.line),
    [4],
  );
});

test("reads on after a line whose fields are objects with a toString key", async () => {
  const keys = ["caller", "_PID", "SYSLOG_IDENTIFIER", "level", "@module", "@level"];
  const fields = Object.fromEntries(keys.map((key) => [key, { toString: 1 }]));
  const lines = [
    JSON.stringify({ ...fields, msg: "an unknown message" }),
    JSON.stringify({ ...fields, "@message": "an unknown message" }),
    JSON.stringify({ ...fields, msg: follower }),
    elected,
  ];
  const { members, sources } = await historyOf({ "a.log": lines.join("\n") });
  assert.equal(members[0]?.raft.length, 2);
  assert.deepEqual(sources[0]?.warnings, []);
});

test("attaches the warning about a duplicate log to the ignored file", async () => {
  const log = [follower, elected, follower, elected].join("\n");
  const { sources } = await historyOf({ "a.log": log, "b.log": log });
  assert.deepEqual(sources[0]?.warnings, []);
  assert.deepEqual(sources[1]?.warnings, [`ignored lines that duplicate ${sources[0]?.file}`]);
});

test("a log that names thousands of members is told by those with the most lines", async () => {
  const ids = Array.from({ length: 5000 }, (_, at) => (at + 4096).toString(16));
  const lines = [...ids, "1007", "1003"].map((one) => `raft: ${one} became follower at term 7`);
  const { members, sources } = await historyOf({ "x.log": lines.join("\n") });
  assert.ok(members.length < 1000);
  assert.ok(["1003", "1007"].every((one) => members.some((member) => member.id === one)));
  assert.match(sources[0]?.warnings.join() ?? "", /more than \d+ members/);
});
