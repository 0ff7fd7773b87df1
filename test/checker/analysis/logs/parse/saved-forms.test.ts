/** Tests that a log gives the same history in every form in which people export and save it. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { chunk, range } from "es-toolkit";
import { expect, test } from "vitest";

import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { formatTimestamp } from "#checker/analysis/logs/history/timestamps.ts";
import { readLogs, type LogReadOptions } from "#checker/analysis/logs/parse/read-logs.ts";
import { formatCapnslogLines } from "./fixtures.ts";

const [a, b, c] = ["a1a1a1a1a1a1a1a1", "b2b2b2b2b2b2b2b2", "c3c3c3c3c3c3c3c3"];

const entries = [
  { msg: `${c} became follower at term 20` },
  { msg: `raft.node: ${c} elected leader ${a} at term 20` },
  {
    msg: "lost TCP streaming connection with remote peer",
    level: "warn",
    "remote-peer-id": a,
    error: "EOF",
  },
  { msg: `${c} is starting a new election at term 20` },
  { msg: `${c} became candidate at term 21` },
  { msg: `${c} [logterm: 20, index: 9] sent MsgVote request to ${b} at term 21` },
  { msg: `${c} became leader at term 21` },
].map((entry, i) => ({ level: "info", ts: `2026-03-04T09:00:0${i}.000Z`, ...entry }));

const zap = entries.map((entry) => JSON.stringify(entry));
const capnslog = entries.map(({ ts, msg, level }) => {
  const text =
    level === "warn"
      ? `lost the TCP streaming connection with peer ${a} (stream Message reader)`
      : msg;
  return `${ts.slice(0, -1).replace("T", " ")}000 I | raft: ${text}`;
});

const toText = (rows: readonly string[]) => `${rows.join("\n")}\n`;
const quote = (cell: string) => `"${cell.replaceAll('"', '""')}"`;
const quoteIfNeeded = (cell: string) => (/[",]/.test(cell) ? quote(cell) : cell);
const time = "2026-03-04T09:00:09Z";
const split = (line: string, length: number) =>
  chunk([...line], length).map((part) => part.join(""));
const toCri = (line: string, length: number) =>
  split(line, length).map(
    (part, i, all) => `${time} stderr ${i < all.length - 1 ? "P" : "F"} ${part}`,
  );
const toDocker = (log: string) => JSON.stringify({ log, stream: "stderr", time });
const toLokiStream = (level: string, lines: readonly string[]) => ({
  stream: { pod: "etcd-3", level },
  values: lines
    .map((line, i) => [`${1772614800 + i}000000000`, line])
    .filter((_, i) => entries[i]!.level === level)
    .toReversed(),
});

const read = (content: string | Buffer, options?: LogReadOptions) =>
  readLogs([{ name: "m.log", chunks: [content] }], options);

/** All that the analysis takes from a log, apart from the numbers of its lines. */
const summarize = ({ members, sources }: LogHistory) => ({
  warnings: sources.flatMap(({ warnings }) => warnings),
  members: members.map(({ id, raft, server }) => ({
    id,
    raft: raft.map(({ text, timestamp, order }) => [order, text, timestamp]),
    server: server.map(({ event, timestamp, order }) => [order, event, timestamp]),
  })),
});

type Form = (lines: readonly string[]) => string | Buffer;

const forms: Record<string, Form> = {
  "with CRLF": (lines) => lines.join("\r\n"),
  "with CR": (lines) => lines.join("\r"),
  "in UTF-8 with a byte order mark": (lines) => `\ufeff${toText(lines)}`,
  "in big-endian UTF-16": (lines) => Buffer.from(`\ufeff${toText(lines)}`, "utf16le").swap16(),
  "with a title": (lines) => toText(["Logs of the outage, copied on Monday", "", ...lines]),
  "with colors": (lines) => toText(lines.map((line) => `\u001b[32m${line}\u001b[0m\u001b[K`)),
  "with colors inside Docker's JSON": (lines) =>
    toText(lines.map((line) => toDocker(`\u001b[32m${line}\u001b[0m\n`))),
  "copied from a page": (lines) => toText(lines).replaceAll(" ", "\u00a0"),
  "below a stray bracket": (lines) => toText(["[", ...lines]),
  "with the newest line first": (lines) => toText(lines.toReversed()),
  "as CSV": (lines) =>
    toText(["@timestamp,message", ...lines.map((line) => `${time},${quote(line)}`)]),
  "as CSV with the message in the middle": (lines) =>
    toText(["Date,Content,Host", ...lines.map((line) => `${time},${quoteIfNeeded(line)},m3`)]),
  "as CSV without a header": (lines) =>
    toText(lines.map((line) => `${time},${quoteIfNeeded(line)},m3`)),
  "as CSV of one column": (lines) => toText(["message", ...lines.map(quote)]),
  "as CSV from a spreadsheet": (lines) =>
    [
      "\ufeffsep=;",
      "Outage;",
      "TIME;MESSAGE",
      ...lines.map((line) => `${time};${quote(line)}`),
      ";",
      "",
    ].join("\r\n"),
  "as CSV with line breaks in its cells": (lines) =>
    toText(["_time,_raw", ...lines.toReversed().map((line) => `${time},${quote(`${line}\n`)}`)]),
  "as CSV with backslashes": (lines) =>
    toText(["time,log", ...lines.map((line) => `${time},${JSON.stringify(line)}`)]),
  "as TSV without quotes": (lines) =>
    toText(["time\tline\thost", ...lines.map((line) => `${time}\t${line}\tm3`)]),
  "as a JSON array of strings": (lines) => JSON.stringify(lines, null, 2),
  "as a JSON array in one row, newest first": (lines) =>
    JSON.stringify(lines.toReversed().map((line) => ({ line, fields: { pod: "etcd-3" } }))),
  "as an indented answer of CloudWatch": (lines) =>
    JSON.stringify(
      { events: lines.map((message) => ({ timestamp: 1772614809000, message })), next: "x" },
      null,
      4,
    ),
  "as an answer of Elasticsearch with two copies": (lines) =>
    JSON.stringify({
      hits: {
        hits: lines.map((message) => ({ _source: { message }, fields: { message: [message] } })),
      },
    }),
  "as an answer of Loki with a stream for each level": (lines) =>
    JSON.stringify({
      data: { result: [toLokiStream("warn", lines), toLokiStream("info", lines)] },
    }),
  "in partial records of CRI": (lines) => toText(lines.flatMap((line) => toCri(line, 30))),
  "in partial records of CRI, between those of another stream": (lines) =>
    toText(
      lines
        .flatMap((line) => toCri(line, line.length - 1))
        .flatMap((row) => [row, `${time} stdout F ok`]),
    ),
  "in partial records of Docker": (lines) =>
    toText(["start\n", ...lines.flatMap((line) => split(`${line}\n`, 30))].map(toDocker)),
  "in Docker's fields without line breaks": (lines) => toText(lines.map(toDocker)),
};

test.for(Object.entries(forms))("reads a log %s", async ([, save]) => {
  for (const lines of [zap, capnslog]) {
    const clean = summarize(await read(toText(lines)));
    expect(clean).toMatchObject({
      warnings: [],
      members: [{ raft: { length: 6 }, server: { length: 1 } }],
    });
    expect(summarize(await read(save(lines)))).toEqual(clean);
  }
});

const columns = ["ts", "level", "msg", "remote-peer-id", "error"];
const toCells = (entry: Record<string, string | undefined>) =>
  columns.map((name) => quoteIfNeeded(entry[name] ?? ""));

test.for([
  ["an indented array", JSON.stringify(entries, null, 2), [2, 7]],
  ["the output of jq", toText(entries.map((entry) => JSON.stringify(entry, null, 2))), [1, 6]],
  ["an array without its first row", JSON.stringify(entries, null, 2).slice(2), [1, 6]],
  [
    "a column for each field",
    toText(
      [columns.map((name) => `jsonPayload.${name}`), ...entries.map(toCells)].map((row) =>
        row.join(),
      ),
    ),
    [2, 3],
  ],
] as const)(
  "reads zap's fields from %s, and cites the row where each entry begins",
  async ([, text, rows]) => {
    const history = await read(text);
    expect(summarize(history)).toEqual(summarize(await read(toText(zap))));
    expect(history.members[0]!.raft.slice(0, 2).map(({ location }) => location.line)).toEqual(rows);
  },
);

test("a line break may be split between two chunks", async () => {
  const { sources } = await readLogs([{ name: "m.log", chunks: split(zap.join("\r\n"), 3) }]);
  expect(sources[0]).toMatchObject({ lines: 7, raft: 6, warnings: [] });
});

const leader = `${c} became leader at term 2`;

test.for([
  ["JSON that ends in its message", `{"level":"info","ts":"${time}","msg":"${leader}\n`],
  ["JSON that ends after its message", `{"ts":"${time}","msg":"${leader}","log\n`],
  ["JSON without its beginning", `${leader.slice(3)}"}\n`],
  ["logfmt that ends in its message", `level=info msg="${leader}\n`],
  ["a message in YAML", `  msg: ${leader}\n`],
  ["a partial record without its rest", `${time} stderr P ${leader}\n`],
  ["a pager's cut", `${leader}>\n`],
  ["a file that ends within a term", leader],
  ["an indented entry that ends early", `{\n  "msg": "${leader}`],
  ["a lost connection without its peer", "lost TCP streaming connection with remote peer\n"],
])("%s is counted, and is no evidence", async ([, ending]) => {
  const whole = toText(zap.slice(0, -1));
  const { members, warnings } = summarize(await read(whole + ending));
  expect(members).toEqual(summarize(await read(whole)).members);
  expect(warnings).toEqual([expect.stringMatching(/^left out 1 line .* \(line 7\)/)]);
});

test.for([
  "as CSV",
  "as CSV with the message in the middle",
  "as a JSON array in one row, newest first",
  "as an indented answer of CloudWatch",
  "in partial records of CRI",
  "in partial records of Docker",
])("wherever a log %s is cut off, it yields no line that it did not have", async (name) => {
  for (const lines of [zap, capnslog]) {
    const text = String(forms[name]!(lines));
    const terms = [...text.matchAll(/term 2/g)].map(({ index }) => index + "term 2".length);
    for (const end of [...terms.slice(2), text.length - 9, text.length - 40]) {
      const { members } = await read(text.slice(0, end));
      const texts = members.flatMap(({ raft }) => raft.map((line) => line.text));
      expect(entries.map(({ msg }) => msg)).toEqual(expect.arrayContaining(texts));
    }
  }
});

test("only a cut line within a log suggests that events are missing", async () => {
  const cut = zap[4]!.slice(0, -3);
  const { sources } = await read(toText([...zap.slice(0, 4), cut, ...zap.slice(5), cut]));
  expect(sources[0]).toMatchObject({
    cutLines: [{ line: 5 }],
    warnings: ["left out 2 lines that could be read only in part (the first is line 5)"],
  });
});

test("at the limit on records, a reversed log keeps its newest lines", async () => {
  const lines = range(1, 500).map((i) =>
    formatCapnslogLines([i / 10, `${a} became follower at term ${i}`]),
  );
  const { members } = await read(toText(lines.toReversed()), { maxRecords: 100 });
  const terms = members[0]!.raft.map(({ text }) => Number(text.split(" ").at(-1)));
  expect(terms.at(-1)).toBe(499);
  expect(terms).toEqual(terms.toSorted((x, y) => x - y));
});

slowTest("the limit on a line applies to each entry of an array, and not to its row", async () => {
  const noise = range(5000).map(() => ({ msg: "x".repeat(1000) }));
  const long = split(JSON.stringify([...noise, ...entries]), 65_536);
  const history = await readLogs([{ name: "m.log", chunks: long }]);
  expect(summarize(history)).toEqual(summarize(await read(toText(zap))));

  const { sources } = await readLogs([
    { name: "m.log", chunks: [toText(zap), "x".repeat(5 << 20), "y\n"] },
  ]);
  expect(sources[0]?.warnings).toEqual(["left out line 8, which exceeds the limit of 4 MiB"]);
});

test("refuses gcloud's YAML, and names the option for JSON", async () => {
  await expect(read(`---\ninsertId: a\ntextPayload: ${leader}\n`)).rejects.toThrow(
    /YAML.*--format=json/,
  );
});

test("refuses an export that is nested too deeply", async () => {
  await expect(read(`[{"a":${"[".repeat(300)}`)).rejects.toThrow(/nested more than 200 levels/);
});

async function readTimes(...times: string[]) {
  const { members } = await read(
    toText(times.map((text, i) => `${text} ${a} became follower at term ${i + 1}`)),
  );
  return members[0]!.raft.map(({ timestamp }) => formatTimestamp(timestamp));
}

test.for([
  "12/24/2026 3:01:47 PM",
  "12/24/26, 3:01:47\u202fPM",
  "24/12/2026 15:01:47",
  "24-12-2026 15:01:47",
  "24.12.2026 15:01:47",
  "2026/12/24 3:01:47 p.m.",
  "2026-12-24 15:01:47 pm-1",
  "24-Dec-2026 15:01:47",
  "Dec 24, 2026 @ 15:01:47",
  "DECEMBER 24, 2026 at 3:01:47 PM",
])("reads the date %s", async (text) => {
  expect(await readTimes(text)).toEqual(["2026-12-24 15:01:47"]);
});

test("takes the order of day and month from all dates, or does without them", async () => {
  expect(await readTimes("03/04/2026 09:00:01")).toEqual(["09:00:01"]);
  expect(await readTimes("03/04/2026 23:59:59", "04/04/2026 00:00:01")).toEqual([
    "2026-04-03 23:59:59",
    "2026-04-04 00:00:01",
  ]);
  await expect(readTimes("03/04/2026 09:00:01", "03/09/2026 09:00:01")).rejects.toThrow(
    /m\.log:1: .* whether the day or the month comes first/,
  );
});

test("a file without a line of etcd is a gap only while a member has no log", async () => {
  const log = (id: string) => ({ name: `${id}.log`, text: `${id} became follower at term 2\n` });
  const others = [
    { name: "backup.log", text: "backup started\n" },
    { name: "jepsen.log", text: "INFO [main] jepsen.core: Running test\n" },
    { name: "._a.log", chunks: [Buffer.from("0005160700020000", "hex")] },
  ];
  const listGaps = async (...ids: string[]) =>
    (await readLogs([...ids.map(log), ...others])).skipped
      .filter(({ mayBeLog }) => mayBeLog)
      .map(({ file }) => file);
  expect(await listGaps(a, b)).toEqual(["backup.log"]);
  expect(await listGaps(a, b, c)).toEqual([]);
});

test("expands a pattern that the shell has left as it is", async (context) => {
  const directory = createTempDirectory(context);
  writeFileSync(join(directory, "m.log"), toText(zap));
  writeFileSync(join(directory, "other.txt"), `${a} became follower at term 2\n`);
  const { sources } = await readLogs([join(directory, "*.log")]);
  expect(sources.map(({ file }) => file)).toEqual([join(directory, "m.log")]);
  await expect(readLogs([join(directory, "*.gz")])).rejects.toThrow(/no file matches/);
});
