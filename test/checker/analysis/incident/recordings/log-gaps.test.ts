/** A gap costs only what it could refute. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import {
  explainLogs,
  listSegments,
  readLogHistoryOrThrow,
} from "#test/checker/analysis/incident/helpers.ts";
import {
  bootstrap,
  campaign,
  depose,
  elect,
  hear,
  stop,
  writeLogs,
} from "#test/checker/analysis/incident/script.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { extendedTest } from "#test/support/suite.ts";

const incident = readFileSync(join(repositoryRoot, "traces/examples/incident.txt"), "utf8").split(
  "\n",
);

const explainLines = (lines: string[]) =>
  explainLogs([{ name: "incident.txt", text: lines.join("\n") }]);

const cutLine = (row: number) => incident.with(row - 1, incident[row - 1]!.slice(0, -12));

test.for([
  ["before it, which lists a voter", 33, "for 13 s after mn-1 rejoined"],
  ["with a deposal", 109, "for at least 1.5 s after mn-1 rejoined"],
  ["with a member's only tally", 143, "for at least 3.5 s after mn-1 rejoined"],
  ["in the second loop", 200, "for at least 5.0 s after mn-1 rejoined"],
] as const)("the incident with a cut line %s", async ([, row, expected]) => {
  const { title, outages } = await explainLines(cutLine(row));
  expect(title).toBe(`etcd 3.1.4: no stable leader ${expected}`);
  expect(outages).toHaveLength(1);
});

test("nothing is told of what follows a gap, nor of a round that may have been won in it", async () => {
  const { story, gaps } = await explainLines(cutLine(200));
  expect(story.map(({ text }) => text).join(" ")).not.toMatch(/lost|won|without winning/);
  expect(gaps.at(-1)!.text).toMatch(/only up to the line at 05:51:15.* until the one at 05:51:22/);
});

test("a cut line that begins the outage leaves no other cause in its place", async () => {
  const { outages, gaps } = await explainLines(cutLine(57));
  expect(outages).toEqual([]);
  expect(gaps.at(-1)!.text).toMatch(/^There are signs of an outage/);
});

test("a count that leaves out an undecided round is a lower bound", async () => {
  const { story } = await explainLines(incident.with(297, incident[297]!.replace(/159/, "15")));
  expect(story.at(-1)!.text).toContain("mn-1 lost at least 2 elections");
});

const damage = (logs: ReturnType<typeof writeLogs>, file: string, from: RegExp, to: string) =>
  logs.map(({ name, text }) => ({ name, text: name === file ? text.replace(from, to) : text }));

/** c is cut off, and then deposes a. */
const rejoin = writeLogs(
  ...bootstrap,
  campaign(10, "c", 3),
  [30, "a", depose("c", 2, 3)],
  campaign(31, "a", 4),
  [31.01, "b", hear("MsgVote", "a", 2, 4)],
  ...elect(34, "b", 5, "a"),
);

test.for([
  ["the reason", /(message with hig).*/],
  ["the loss of the leader", /(lost lea).*/],
] as const)("a step-down with %s cut is not replaced by a member's outage", async ([, cut]) => {
  const { title, outages } = await explainLogs(damage(rejoin, "a.log", cut, "$1"));
  expect(title).toContain("the leader changed, but");
  expect(outages).toEqual([]);
});

test("two whole lines without a line break between them lose nothing", async () => {
  const { title, gaps } = await explainLogs(damage(rejoin, "a.log", /(\[term: 3\])\n/, "$1"));
  const whole = await explainLogs(rejoin);
  expect([title, gaps.length]).toEqual([whole.title, whole.gaps.length]);
});

test("a term that is cut before a lost line break is not believed", async () => {
  const logs = writeLogs(...bootstrap, ...elect(10, "b", 21, "a", "c"), [20, "b", stop]);
  const { sources } = await readLogHistoryOrThrow(
    ...damage(logs, "b.log", /(became leader at term 2)1\n/, "$1"),
  );
  expect(sources.flatMap(({ cutLines }) => cutLines)).toHaveLength(1);
});

test("a cut line in the first election does not keep a later one from the search", async () => {
  const logs = writeLogs(...bootstrap, ...elect(30, "b", 3, "a", "c"));
  const history = await readLogHistoryOrThrow(...damage(logs, "c.log", /(elected lea).*/, "$1"));
  expect(listSegments(history)).toHaveLength(1);
});

test("the log that lacks an election is named, and no other is asked for", async () => {
  const logs = writeLogs(
    ...bootstrap,
    [10, "c", hear("MsgVote", "b", 2, 3)],
    [
      10.1,
      "c",
      ["raft.node: $ lost leader $a at term 3", "raft.node: $ elected leader $b at term 3"],
    ],
    [14, "b", ["peer $a became inactive"]],
  );
  const { gaps, circumstances, explained } = await explainLogs(logs);
  expect(gaps[0]!.text).toBe("The log of b lacks term 3, in which it sent this message.");
  expect(explained).toBe(0);
  expect(circumstances.map(({ text }) => text).join(" ")).not.toContain("log of a");
});

test("a last line that is cut costs only that line", async () => {
  const [cut, shorter] = [cutLine(200).slice(0, 200), incident.slice(0, 199)];
  const { outages } = await explainLines(cut);
  expect(outages).toHaveLength(1);
  expect(outages).toEqual((await explainLines(shorter)).outages);
});

extendedTest(
  "no cut line makes the incident longer, or gives it another exact length",
  async () => {
    const rows = range(1, incident.length).filter((row) => incident[row - 1]!.includes(" etcd["));
    const reports = await Promise.all(rows.map((row) => explainLines(cutLine(row))));
    for (const { length } of reports.flatMap(({ outages }) => outages)) {
      if (length?.isExact) expect(length.ms).toBe(13_000);
      else expect(length?.ms ?? 0).toBeLessThanOrEqual(13_000);
    }
    const telling = reports.filter(({ title }) => title.endsWith("after mn-1 rejoined"));
    expect(telling.length).toBeGreaterThan(0.95 * rows.length);
  },
);

test("a gap withholds the outage beside it, and leaves another whole", async () => {
  const later = [campaign(60, "c", 4), campaign(62, "c", 5), campaign(64, "c", 6)];
  const explainWith = (line: string) =>
    explainLogs(writeLogs(campaign(10, "c", 3), [11, "c", [line]], ...later, [65, "c", stop]));
  const whole = await explainWith("raft.node: $ elected leader $a at term 3");
  const { outages, title } = await explainWith("raft.node: $ elected leader $a at");
  expect(whole.outages).toHaveLength(2);
  expect(outages.map(({ time, length }) => ({ time, length }))).toEqual([
    { time: whole.outages[1]!.time, length: whole.outages[1]!.length },
  ]);
  expect(title).toMatch(/Missing lines may hide a worse outage\.$/);
});

test("a table with only the messages says why its outage is shorter", async () => {
  const logs = ["a", "b", "c"].map((name) => {
    const path = join(repositoryRoot, `checker/examples/two-killed/${name}.log.gz`);
    return { name, text: String(gunzipSync(readFileSync(path))) };
  });
  const rows = logs.flatMap(({ name, text }) =>
    text
      .split("\n")
      .filter((line) => line.startsWith("{"))
      .map((line) => JSON.parse(line) as { ts: string; msg: string })
      .map(({ ts, msg }) => `${ts},${name},"${msg.replaceAll('"', '""')}"`),
  );
  const text = ["Date,Host,Content", ...rows].join("\n");
  const { title, gaps } = await explainLogs([{ name: "export.csv", text }]);
  expect((await explainLogs(logs)).title).toContain("at least 24 s");
  expect(title).toContain("at least 23 s");
  expect(gaps[0]!.text).toMatch(/without fields .* timers, .* an outage may seem shorter/);
});
