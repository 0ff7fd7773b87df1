/** Tests the parsing of logs that were exported or localized by other tools. */

import { gzipSync } from "node:zlib";

import { expect, test } from "vitest";

import { extendedTest } from "#test/support/suite.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

const id = "a1b2c3d4e5f60718";
const peer = "9c64fba479c5e94";
const raftMessages = [
  `${id} became follower at term 7`,
  `${id} [logterm: 7, index: 90, vote: 0] cast MsgVote for ${peer} [logterm: 7, index: 90] at term 8`,
  `raft.node: ${id} elected leader ${peer} at term 8`,
];
const streamLostMessage = "lost TCP streaming connection with remote peer";

/** The structured log entries of etcd 3.5. */
const objects: readonly Readonly<Record<string, string>>[] = [
  {
    level: "warn",
    ts: "2024-05-06T10:00:00.200Z",
    caller: "rafthttp/stream.go:421",
    msg: streamLostMessage,
    "remote-peer-id": peer,
  },
  ...raftMessages.map((msg) => ({
    level: "info",
    ts: "2024-05-06T10:00:01.600Z",
    logger: "raft",
    caller: "etcdserver/zap_raft.go:77",
    msg,
  })),
];
const zap = objects.map((object) => JSON.stringify(object));
const capnslog = [
  `2024-05-06 10:00:00.200000 W | rafthttp: lost the TCP streaming connection with peer ${peer} (stream Message reader)`,
  ...raftMessages.map((text) => `2024-05-06 10:00:01.600000 I | raft: ${text}`),
];
const quote = (text: string): string => JSON.stringify(text);

async function readChunks(
  chunks: readonly (string | Uint8Array)[],
  name = "x.txt",
): Promise<LogHistory> {
  return await readLogs([{ name, chunks }]);
}

function assertExpectedHistory(history: LogHistory, format: string): void {
  const [member, ...others] = history.members;
  expect(others, `${format}: ${others.map(({ name }) => name).join()}`).toHaveLength(0);
  expect.assert(member?.id === id, format);
  const kinds = member.raft.map((line) => line.parsed.kind);
  expect(kinds, format).toStrictEqual(["becameFollower", "castVote", "electedLeader"]);
  const events = member.server.map(({ event }) =>
    "peer" in event ? [event.kind, event.peer] : [event.kind],
  );
  expect(events, format).toStrictEqual([["streamLost", peer]]);
  const timestamp = member.raft[0]?.timestamp;
  expect(new Date(timestamp?.ms ?? 0).toISOString().slice(5, 19), format).toBe("05-06T10:00:01");
}

const textByFormat: Readonly<Record<string, string>> = {
  "Loki's logcli": zap
    .map((line) => `2024-05-06T10:00:02Z {namespace="kube-system", pod="etcd-m1"} ${line}`)
    .join("\n"),
  "a single-line Loki API response": JSON.stringify({
    status: "success",
    data: {
      result: [
        { stream: { pod: "etcd-m1" }, values: zap.map((line) => ["1714989602600000000", line]) },
      ],
    },
  }),
  "a Splunk export": zap
    .map((_raw) => JSON.stringify({ preview: false, result: { host: "m1", _raw } }))
    .join("\n"),
  "a Markdown table": zap.map((line, i) => `| ${i + 1} | m1 | ${line} |`).join("\n"),
  "RFC 5424 syslog": zap
    .map((line) => `<14>1 2024-05-06T10:00:02Z m1 etcd 4711 - - ${line}`)
    .join("\n"),
  "JSON with an unknown message key": objects
    .map(({ msg, ts, ...rest }) => JSON.stringify({ ...rest, body_txt: msg, "@timestamp": ts }))
    .join("\n"),
  logfmt: objects
    .map((object) =>
      Object.entries(object)
        .map(([key, value]) => `${key}=${quote(value)}`)
        .join(" "),
    )
    .join("\n"),
  "zap's console format": objects
    .map(
      ({ level, ts, caller, msg, ...rest }) =>
        `${ts}\t${level}\t${caller}\t${msg}${rest["logger"] === undefined ? `\t${JSON.stringify(rest)}` : ""}`,
    )
    .join("\n"),
  "a custom prefix": capnslog.map((line, i) => `[node m1] #${i} >> ${line}`).join("\n"),
};
for (const [language, month] of Object.entries({
  ja: "5月",
  de: "Mai",
  pl: "maj",
  pt: "mai",
  tr: "May",
  cs: "kvě",
  fr: "mai",
})) {
  const journal = capnslog
    .map((line) => line.replace(/^.*? \| \w+: /, ""))
    .map((text, i) => `${month} 06 10:00:0${i === 0 ? 0 : 1} m1 etcd[4711]: ${text}`);
  Object.assign(textByFormat, { [`the journal in ${language}`]: journal.join("\n") });
}

test("extracts etcd's messages from the output of other tools", async () => {
  for (const [format, text] of Object.entries(textByFormat))
    assertExpectedHistory(await readChunks([`${text}\n`]), format);
});

test("refuses a file with several Raft groups", async () => {
  const line = (channel: string, text: string): string =>
    `2024-05-06 10:00:01.600 UTC [orderer.consensus.etcdraft] Step -> INFO 02c ${text} channel=${channel} node=1`;
  const lines = [
    line("sales", "1 became leader at term 3"),
    line("system", "1 became follower at term 2"),
    line("system", "raft.node: 1 elected leader 2 at term 2"),
  ];
  await expect(readChunks([lines.join("\n")])).rejects.toThrow(/groups sales and system/);
});

test("parses voter IDs in decimal, and in the hexadecimal format of etcd 3.7", async () => {
  for (const voters of ["11651590505119483672 704338053214002836", `${id} ${peer}`]) {
    const { clusterSize, members } = await readChunks([
      `${id} switched to configuration voters=(${voters})\n${id} became candidate at term 7`,
    ]);
    expect(clusterSize).toBe(2);
    const [line] = members[0]?.raft ?? [];
    expect(
      line?.parsed.kind === "switchedConfiguration" && line.parsed.fields.voters,
    ).toStrictEqual([id, peer]);
  }
});

test("decodes UTF-16 that is split in the middle of a code unit", async () => {
  const bytes = new Uint8Array(Buffer.from(`\uFEFF${zap.join("\r\n")}\r\n`, "utf16le"));
  assertExpectedHistory(await readChunks([bytes.subarray(0, 701), bytes.subarray(701)]), "UTF-16");
});

extendedTest("rejects a decompression bomb", async () => {
  const chunk = gzipSync(`${"x".repeat(1 << 20)}\n`);
  const chunks = Array.from({ length: 70 }, () => chunk);
  await expect(readChunks(chunks, "bomb.gz")).rejects.toThrow(/compression ratio exceeds/);
});
