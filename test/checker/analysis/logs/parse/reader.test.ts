/** Tests how log files are read and attributed to members, and how invalid input is handled. */

import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { gzipSync, zstdCompressSync } from "node:zlib";

import { expect, test } from "vitest";

import { skipOnWindows, symlinksNeedPrivilege } from "#test/support/windows.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";
import {
  electedLeaderLine,
  becameFollowerLine,
  readHistoryFromTexts,
  sampleMemberId,
  formatZapLine,
} from "./fixtures.ts";

test("extracts a member's metadata from its startup lines", async () => {
  const start = (pid: number, term: number): string =>
    [
      "etcd Version: 3.1.4",
      "name = mn-7",
      "heartbeat = 300ms",
      "election = 1500ms",
      `restarting member ${sampleMemberId} in cluster 5f at commit index 7`,
      `${sampleMemberId} became follower at term ${term}`,
      `newRaft ${sampleMemberId} [peers: [], term: ${term}, commit: 7, applied: 0, lastindex: 7, lastterm: 3]`,
      `peer 9c64fba479c5e94 became active`,
      `${sampleMemberId} is starting a new election at term ${term}`,
    ]
      .map((text) => `Mar 13 05:51:09 host etcd[${pid}]: ${text}`)
      .join("\n");
  const { members } = await readHistoryFromTexts({ "x.log": `${start(10, 3)}\n${start(20, 4)}\n` });
  const [member] = members;
  expect(member?.name).toBe("mn-7");
  expect(member?.version).toBe("3.1.4");
  expect(member?.settings).toStrictEqual({
    heartbeatMs: 300,
    electionMs: 1500,
    preVote: null,
    tickAdvance: null,
  });
  expect(
    member?.processes.map(({ pid, begins, first }) => [pid, begins, first.line]),
  ).toStrictEqual([
    [10, true, 1],
    [20, true, 10],
  ]);
  expect(member?.server.filter(({ event }) => event.kind === "peerActive").length).toBe(2);
  const named = await readHistoryFromTexts(
    { "x.log": start(10, 3) },
    { members: [{ name: "other", id: sampleMemberId }] },
  );
  expect(named.members[0]?.name).toBe("other");
});

test("recovers Raft lines from damaged or compressed files", async () => {
  const line = (text: string): string =>
    formatZapLine('"2026-03-13T05:51:09.1Z"', '"logger":"raft",', text);
  const concatenated = `${line(becameFollowerLine)}${line(electedLeaderLine)}`;
  const headless = `ft","caller":"x","msg":"${electedLeaderLine}"}`;
  const { members, sources } = await readHistoryFromTexts({
    "a.log": [concatenated, headless].join("\n"),
  });
  expect(members[0]?.raft.length).toBe(2);
  expect(sources[0]?.warnings).toEqual([
    "left out 1 line that could be read only in part (line 2)",
  ]);
  const compressed = await readHistoryFromTexts({
    "a.log.gz": gzipSync(`${becameFollowerLine}\n${electedLeaderLine}\n`),
  });
  expect(compressed.members[0]?.raft.length).toBe(2);
  const large = gzipSync(
    `${`${becameFollowerLine}\n`.repeat(2000)}${Array.from({ length: 2000 }, (_, i) => `noise ${i * 7919}`).join("\n")}`,
  );
  const truncated = await readHistoryFromTexts({ "a.gz": large.subarray(0, large.length - 2000) });
  expect(truncated.sources[0]?.warnings.join() ?? "").toMatch(/reading stopped before the end/);
});

const twoLines = `${becameFollowerLine}\n${electedLeaderLine}\n`;
const toUtf16 = (text: string) => Buffer.from(text, "utf16le");
const concatenate = (...parts: (string | Buffer)[]) =>
  Buffer.concat(parts.map((part) => Buffer.from(part)));

test.for([gzipSync, zstdCompressSync])(
  "reads every frame of a compressed file",
  async (compress) => {
    const file = concatenate(compress(twoLines), compress(twoLines));
    const { members, sources } = await readHistoryFromTexts({ "a.log": file });
    expect(members[0]?.raft).toHaveLength(4);
    expect(sources[0]?.warnings).toEqual([]);
  },
);

test("reads zstd data with skippable frames, as pzstd writes it", async () => {
  const skippable = Buffer.from("502a4d180400000000000000", "hex");
  const frame = zstdCompressSync(twoLines);
  const file = concatenate(skippable, frame, skippable, frame);
  const { members, sources } = await readHistoryFromTexts({ "a.log": file });
  expect(members[0]?.raft).toHaveLength(4);
  expect(sources[0]?.warnings).toEqual([]);
});

/** Builds a zstd frame with one uncompressed block, and a window of `2 ** windowLog` bytes (RFC 8878). */
function createZstdFrame(text: string, windowLog: number): Buffer {
  const header = Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 0, (windowLog - 10) << 3, 0, 0, 0]);
  header.writeUIntLE((text.length << 3) | 1, 6, 3);
  return concatenate(header, text);
}

test("reads zstd data with the large window of --long=30", async () => {
  const { members } = await readHistoryFromTexts({ "a.log": createZstdFrame(twoLines, 30) });
  expect(members[0]?.raft).toHaveLength(2);
});

test("does not call zstd data damaged if its window is too large", async () => {
  await expect(readHistoryFromTexts({ "a.log": createZstdFrame(twoLines, 35) })).rejects.toThrow(
    /needs too much memory/,
  );
});

test("says so if plain text follows compressed data", async () => {
  const { sources } = await readHistoryFromTexts({
    "a.log": concatenate(zstdCompressSync(twoLines), twoLines),
  });
  expect(sources[0]?.warnings.join()).toContain("other content follows the zstd data");
});

test.for([
  ["UTF-16", twoLines, toUtf16(twoLines), "UTF-8"],
  ["UTF-16 with a byte order mark", twoLines, toUtf16(`\ufeff${twoLines}`), "UTF-8"],
  ["gzip", twoLines, gzipSync(Array.from({ length: 200 }, (_, i) => i * 7919).join()), "UTF-8"],
  ["UTF-8", toUtf16(`\ufeff${twoLines}`), twoLines, "UTF-16LE"],
] as const)("refuses a log that goes on in %s", async ([, start, rest, encoding]) => {
  await expect(readHistoryFromTexts({ "a.log": concatenate(start, rest) })).rejects.toThrow(
    new RegExp(
      `a\\.log:\\d: what follows is not text in ${encoding}, but binary data or another encoding \\(`,
    ),
  );
});

test("reads on after a gap, and after a name in Latin-1", async () => {
  const file = concatenate(
    twoLines,
    Buffer.alloc(5000),
    Buffer.from("Jürgen\n", "latin1"),
    twoLines,
  );
  const { members } = await readHistoryFromTexts({ "a.log": file });
  expect(members[0]?.raft).toHaveLength(4);
});

test("a log that is no text may hide something, even if every member has another", async () => {
  const logs = ["a1", "b2", "c3"].map(
    (id) => [`${id}.log`, `${id} became follower at term 7\n`] as const,
  );
  const files = {
    ...Object.fromEntries(logs),
    "old.txt": toUtf16(twoLines),
    "x.png": toUtf16(twoLines),
  };
  const { skipped } = await readHistoryFromTexts(files);
  expect(skipped.map(({ mayBeLog }) => mayBeLog)).toEqual([true, false]);
});

test("counts irrelevant lines and reports unrecognized Raft lines", async () => {
  const lines = [
    becameFollowerLine,
    "some other line",
    "\0\0binary",
    `${sampleMemberId} became emperor at term 9`,
  ];
  const { sources } = await readHistoryFromTexts({ "a.log": lines.join("\r\n") });
  const [source] = sources;
  expect(source).toMatchObject({ lines: 4, raft: 1, unknownCount: 1, firstUnknownLine: 4 });
});

test("gives a specific error for each kind of unsupported input", async () => {
  const cases: readonly (readonly [string | Buffer, RegExp])[] = [
    ["", /is empty/],
    ["hello\nworld\n", /no line is in a format of etcd.*journalctl/],
    [
      '[2020/08/16 13:24:55.275 +00:00] [INFO] [raft.rs:894] ["became follower at term 12"] [raft_id=49]',
      /no line is in a format of etcd.*journalctl/,
    ],
    [
      zstdCompressSync(becameFollowerLine).subarray(0, 6),
      /the zstd data is damaged: unexpected end/,
    ],
    [gzipSync(becameFollowerLine).subarray(0, 12), /the gzip data is damaged: unexpected end/],
    [Buffer.from("BZh9"), /decompress the file with bzip2 -d/],
    [Buffer.from(becameFollowerLine, "utf16le"), /not text in UTF-8.*UTF-16/],
    [gzipSync(`${"\0".repeat(257)}ustar`), /archives are not supported/],
  ];
  for (const [text, reason] of cases)
    await expect(readHistoryFromTexts({ "a.log": text })).rejects.toThrow(reason);
  await expect(readLogs(["no/such/file.log"])).rejects.toThrow(/cannot be read/);
});

test("reads each log in a directory tree once, even if symlinks also point to it", async (context) => {
  skipOnWindows(context, symlinksNeedPrivilege);
  const directory = mkdtempSync(join(tmpdir(), "quorate-directory-"));
  try {
    const deep = join(
      directory,
      "pods/kube-system_etcd-m1_0f1e2d3c-0000-1111-2222-333344445555/etcd",
    );
    mkdirSync(deep, { recursive: true });
    mkdirSync(join(directory, "containers"));
    writeFileSync(join(deep, "0.log"), `2026-03-13T05:51:09Z stderr F ${becameFollowerLine}\n`);
    writeFileSync(
      join(directory, "kubelet.log"),
      "E0313 05:51:09.000000 1 kubelet.go:1] no space left on device\n",
    );
    symlinkSync(join(deep, "0.log"), join(directory, "containers/etcd.log"));
    symlinkSync(directory, join(directory, "containers/circle"));
    const read = await readLogs([directory]);
    expect(read.members.map(({ id: memberId, raft }) => [memberId, raft.length])).toStrictEqual([
      [sampleMemberId, 1],
    ]);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("ignores the errors of other programs in a host's journal", async () => {
  const lines = [
    `etcd[846]: ${becameFollowerLine}`,
    "kubelet[12]: E0313 05:51:10.000000 12 kubelet.go:1] write /a: no space left on device",
    "rsyslogd[13]: write error: no space left on device",
    "etcd[846]: panic: write wal: no space left on device",
  ];
  const { members } = await readHistoryFromTexts({
    messages: lines.map((line) => `Mar 13 05:51:09 host-a ${line}`).join("\n"),
  });
  expect(members).toHaveLength(1);
  expect(members[0]?.server.map(({ location }) => location.line)).toStrictEqual([4]);
});

test("tolerates JSON log lines whose fields are objects that override toString", async () => {
  const keys = ["caller", "_PID", "SYSLOG_IDENTIFIER", "level", "@module", "@level"];
  const fields = Object.fromEntries(keys.map((key) => [key, { toString: 1 }]));
  const lines = [
    JSON.stringify({ ...fields, msg: "an unknown message" }),
    JSON.stringify({ ...fields, "@message": "an unknown message" }),
    JSON.stringify({ ...fields, msg: becameFollowerLine }),
    electedLeaderLine,
  ];
  const { members, sources } = await readHistoryFromTexts({ "a.log": lines.join("\n") });
  expect(members[0]?.raft.length).toBe(2);
  expect(sources[0]?.warnings).toStrictEqual([]);
});

test("refuses a log that names hundreds of members", async () => {
  const lines = Array.from(
    { length: 300 },
    (_, i) => `${(i + 4096).toString(16)} became follower at term 7`,
  );
  await expect(readHistoryFromTexts({ "x.log": lines.join("\n") })).rejects.toThrow(/300 members/);
});

test("keeps the newest lines and the startup information when the record limit is reached", async () => {
  const lines = Array.from(
    { length: 500 },
    (_, i) => `raft: ${sampleMemberId} became follower at term ${i + 1}`,
  );
  const text = ["etcdmain: etcd Version: 3.4.9", ...lines].join("\n");
  const { members, sources } = await readHistoryFromTexts({ "x.log": text }, { maxRecords: 100 });
  expect(members[0]?.version).toBe("3.4.9");
  const terms = members[0]!.raft.flatMap(({ parsed: { fields } }) =>
    "term" in fields ? [fields.term] : [],
  );
  expect(terms.length >= 50 && terms.length <= 100).toBe(true);
  expect(terms).toStrictEqual(
    Array.from({ length: terms.length }, (_, i) => 501 - terms.length + i),
  );
  expect(sources[0]?.warnings.join() ?? "").toMatch(
    /dropped \d+ of its lines.* at most 100 relevant/,
  );
});

test("shares the record limit between files when the first file alone would reach it", async () => {
  const createLog = (id: string, length: number): string =>
    Array.from({ length }, (_, i) => `raft: ${id} became follower at term ${i + 1}`).join("\n");
  const { members } = await readHistoryFromTexts(
    { "a.log": createLog("aaaaaaaaaaaaaaaa", 100), "b.log": createLog("bbbbbbbbbbbbbbbb", 30) },
    { maxRecords: 100 },
  );
  expect(members.map(({ raft }) => raft.length)).toStrictEqual([50, 30]);
});

test("stops reading an endless log at the time limit", async () => {
  async function* generateLines() {
    for (;;) yield await setImmediate(`${becameFollowerLine}\n`);
  }
  const { sources } = await readLogs([{ name: "a.log", chunks: generateLines() }], {
    maxSeconds: 0.01,
  });
  expect(sources[0]?.warnings.join()).toMatch(/the time limit was reached/);
});

test("does not take a peer URL of any scheme for a name", async () => {
  const lines = [
    `added member ${sampleMemberId} [unix://peer:2380] to cluster 5f`,
    becameFollowerLine,
  ];
  const { members } = await readHistoryFromTexts({ "infra1.log": lines.join("\n") });
  expect(members.map(({ name }) => name)).toEqual(["infra1"]);
});

test.for([
  ["etcd2.log", "", "etcd2"],
  ["etcd.log", "etcd2  | ", "etcd2"],
  ["etcd.log", "Mar 01 10:00:00 core-1 etcd2[812]: ", "core-1"],
] as const)("in %s, the prefix '%s' names the member %s", async ([file, prefix, name]) => {
  const text = `${prefix}2024-03-01 10:00:00.000000 I | raft: 91bc3c398fb3c146 became leader at term 3\n`;
  expect(await readHistoryFromTexts({ [file]: text })).toMatchObject({ members: [{ name }] });
});
