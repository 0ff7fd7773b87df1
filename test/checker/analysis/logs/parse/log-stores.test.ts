/** Tests exports in which a log store has merged the logs of all members, and sorted them by its own time. */

import { sortBy } from "es-toolkit";
import { expect, test } from "vitest";

import type { LogHistory } from "#checker/analysis/logs/history/history.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

const ids = { a: "a1a1a1a1a1a1a1a1", b: "b2b2b2b2b2b2b2b2", c: "c3c3c3c3c3c3c3c3" };

interface Entry {
  readonly host: string;
  /** The store's time, in milliseconds. */
  readonly time: string;
  readonly fields: Readonly<Record<string, string>>;
  readonly line: string;
}

/** a and b lose c, and campaign in three seconds. The lines of one campaign are a microsecond apart. */
function listEntries(fractionDigits: 3 | 6): Entry[] {
  return [1, 2, 3].flatMap((second) =>
    (["a", "b"] as const).flatMap((host, member) =>
      [
        { msg: "peer became inactive (message send to peer failed)", "peer-id": ids.c },
        { msg: `${ids[host]} is starting a new election at term 4` },
        { msg: `${ids[host]} became pre-candidate at term 4` },
      ].map((content, i) => {
        const exact = `2026-03-04T09:00:0${second}.${member}0000${i}`;
        const ts = `${exact.slice(0, 20 + fractionDigits)}Z`;
        const fields = { level: "info", ts, caller: "raft.go:1", error: "a; b", ...content };
        return { host, time: `${exact.slice(0, 23)}Z`, fields, line: JSON.stringify(fields) };
      }),
    ),
  );
}

const quote = (cell: string) => `"${cell.replaceAll('"', '""')}"`;
const toText = (rows: readonly string[]) => `${rows.join("\n")}\n`;
const toRows = (entries: readonly Entry[]) => [
  "@timestamp,host.name,message",
  ...entries.map(({ time, host, line }) => `${time},${host},${quote(line)}`),
];
const toTable = (entries: readonly Entry[]) => toText(toRows(entries));

const read = (text: string) => readLogs([{ name: "export.csv", text }]);

const summarize = ({ members, sources, unattributed }: LogHistory) => ({
  warnings: sources.flatMap(({ warnings }) => warnings),
  unattributed,
  members: members.map(({ name, raft, server }) => ({
    name,
    raft: raft.map(({ text, timestamp, order }) => [order, text, timestamp]),
    server: server.map(({ event, timestamp, order }) => [order, event, timestamp]),
  })),
});

/** Reads the files that etcd wrote, which are named after their hosts. */
async function summarizeOriginals(entries: readonly Entry[]) {
  const files = (["a", "b"] as const).map((name) => ({
    name: `${name}.log`,
    text: toText(entries.filter(({ host }) => host === name).map(({ line }) => line)),
  }));
  const summary = summarize(await readLogs(files, { members: aliases }));
  expect(summary.members).toMatchObject(
    ["a", "b"].map((name) => ({ name, raft: { length: 6 }, server: { length: 3 } })),
  );
  return summary;
}

const aliases = (["a", "b"] as const).map((name) => ({ name, id: ids[name] }));

const newestFirst = (entries: readonly Entry[], digits: number) =>
  sortBy(entries, [({ time }) => -Date.parse(`${time.slice(0, digits)}Z`)]);

const forms: Record<string, (entries: readonly Entry[]) => string> = {
  "a table": toTable,
  "a table with the newest line first, but the oldest of each millisecond": (entries) =>
    toTable(newestFirst(entries, 23)),
  "that table upside down": (entries) => toTable(newestFirst(entries, 23).toReversed()),
  "a table with the newest line first, but the oldest of each second": (entries) =>
    toTable(newestFirst(entries, 19).map((entry) => ({ ...entry, time: entry.time.slice(0, 19) }))),
  "a table that a spreadsheet has saved as one column": (entries) =>
    toText(
      toRows(entries).map((row, i) => (i === 0 ? `${row};` : row.split(";").map(quote).join(";"))),
    ),
  "Grafana's table": (entries) =>
    toText([
      "labels,Time,Line",
      ...entries.map(({ host, time, line }) => [`{"pod":"${host}"}`, time, line].map(quote).join()),
    ]),
  "Datadog's table": (entries) =>
    toText([
      "Date,Host,Content",
      ...entries.map(({ host, time, line }) => [time, `"${host}"`, line].map(quote).join()),
    ]),
  "Datadog's API": (entries) =>
    JSON.stringify({
      data: entries.map(({ host, time, fields: { msg, ...attributes } }) => ({
        attributes: { host, timestamp: time, message: msg, attributes },
      })),
    }),
  "the fields of Elasticsearch": (entries) =>
    JSON.stringify({
      hits: entries.map(({ host, line }) => ({ fields: { message: [line], "host.name": [host] } })),
    }),
  "the results of CloudWatch Logs Insights": (entries) =>
    JSON.stringify({
      results: entries.map(({ host, line }) => [
        { field: "@message", value: line },
        { field: "@logStream", value: host },
      ]),
    }),
  "Elasticsearch's hits with their highlights": (entries) =>
    JSON.stringify({
      hits: entries.map(({ host, line }) => ({
        _source: { message: line, host },
        highlight: { message: [line.replace("became", "<em>became</em>")] },
      })),
    }),
  "Grafana's JSON, which has the extracted fields too": (entries) =>
    JSON.stringify(
      entries.map(({ host, line, fields: { msg } }) => ({ fields: { pod: host, msg }, line })),
    ),
  "Loki, with the extracted fields as labels": (entries) =>
    toLokiAnswer(
      entries.toReversed().map(({ host, line, fields: { msg, ts } }, i) => ({
        stream: { pod: host, msg, ts },
        values: [[`${1772614800000 - i}000000`, line]],
      })),
    ),
  "Loki, with the pod and the fields beside each line": (entries) =>
    toLokiAnswer([
      {
        stream: { job: "etcd" },
        values: entries.map(({ host, line, fields: { msg } }, i) => [
          `${1772614800000 + i}000000`,
          line,
          { structuredMetadata: { pod: host }, parsed: { msg } },
        ]),
      },
    ]),
  "Splunk's results in one row beyond the limit on lines": (entries) =>
    JSON.stringify({
      messages: [],
      results: [
        ...Array.from({ length: 5 }, () => ({ _raw: "x ".repeat(2 ** 19) })),
        ...entries.map(({ host, line }) => ({ _raw: line, host })),
      ],
    }),
  "the journal's JSON with messages as bytes": (entries) =>
    toText(
      entries.map(({ host, line }) =>
        JSON.stringify({ _HOSTNAME: host, MESSAGE: [...Buffer.from(`${line}\r`)] }),
      ),
    ),
};

const toLokiAnswer = (result: object[]) => JSON.stringify({ data: { result } });

test.for(Object.entries(forms))("reads each member's lines from %s", async ([, save]) => {
  for (const entries of [listEntries(3), listEntries(6)])
    expect(summarize(await read(save(entries)))).toEqual(await summarizeOriginals(entries));
});

/** Each wraps some of 18 entries, and says whether more follow. */
const pagers: Record<string, (hits: object[], isLast: boolean) => object> = {
  CloudWatch: (events, isLast) => ({ events, nextToken: isLast ? undefined : "Bxkq" }),
  "Google Cloud": (entries, isLast) => ({ nextPageToken: isLast ? "" : "x".repeat(900), entries }),
  Datadog: (data, isLast) => ({ data, meta: isLast ? {} : { page: { after: "eyJh" } } }),
  Elasticsearch: (hits) => ({ hits: { total: { value: 18, relation: "eq" }, hits } }),
  "Logs Insights": (results) => ({ results, statistics: { recordsMatched: 18 } }),
};

const hits = listEntries(3).map(({ host, line }) => ({ host, message: line }));

test.for(Object.entries(pagers))("needs every page of %s", async ([, toPage]) => {
  for (const indent of [0, 2]) {
    const pages = [toPage(hits.slice(0, 9), false), toPage(hits.slice(9), false), toPage([], true)];
    const texts = pages.map((page) => JSON.stringify(page, null, indent));
    await expect(read(texts[0]!)).rejects.toThrow("this is one page of a longer response");
    expect(summarize(await read(toText(texts)))).toEqual(await summarizeOriginals(listEntries(3)));
  }
});

test.for([
  [{ timed_out: true, hits }, '"timed_out"'],
  [{ results: hits, status: "Running" }, '"status"'],
  [{ hits: { total: { value: 18, relation: "gte" }, hits } }, "more entries than the 18 here"],
] as const)("refuses an answer that the store calls incomplete (%#)", async ([answer, cause]) => {
  await expect(read(JSON.stringify(answer))).rejects.toThrow(cause);
});

/** Swaps the last two lines of each of a's campaigns. */
const shuffle = (entries: readonly Entry[]) =>
  entries.map((_, i) => entries[i + ([0, 1, -1][i % 6] ?? 0)]!);

test("sorts the lines of one millisecond by etcd's own time", async () => {
  const entries = listEntries(6);
  const history = await read(toTable(shuffle(entries)));
  expect(summarize(history)).toEqual(await summarizeOriginals(entries));
});

test("refuses shuffled lines if etcd's own time is no finer than the store's", async () => {
  await expect(read(toTable(shuffle(listEntries(3))))).rejects.toThrow(
    /export\.csv:2: lines that have the same time are not in the order/,
  );
});

test("refuses a pre-vote that a collector has sent twice", async () => {
  const entries = listEntries(3);
  await expect(read(toTable([...entries, ...entries.slice(-3)]))).rejects.toThrow(
    /export\.csv:22: this line appears twice/,
  );
});

test("refuses any line that returns after later ones, but not one that is logged twice at once", async () => {
  const [lostPeer, ...rest] = listEntries(3) as [Entry, ...Entry[]];
  await expect(read(toTable([lostPeer, ...rest, lostPeer]))).rejects.toThrow(
    /export\.csv:20: this line appears twice/,
  );
  const { members } = await read(toTable([lostPeer, lostPeer, ...rest]));
  expect(members[0]?.server).toHaveLength(4);
});

test("a line whose quotes are still doubled is no evidence", async () => {
  const rows = listEntries(3).map(({ line }) => `note: ${quote(line)} end`);
  await expect(read(toText(rows))).rejects.toThrow(/12 Raft lines are cut/);
});

test("a tab ends a message, as in the text output of the AWS CLI", async () => {
  const message = `${ids.a} became follower at term 4`;
  const { members } = await read(`EVENTS\t1772614809000\t${message}\t1772614805000\n`);
  expect(members[0]?.raft.map(({ text }) => text)).toEqual([message]);
});
