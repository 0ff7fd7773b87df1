/** Tests that lines which cannot prove a violation are not said to. */

import { join } from "node:path";

import { expect, test } from "vitest";

import { validate, validateHistories } from "#checker/api.ts";
import { examples } from "#test/checker/cli/incident.support.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { findSituation } from "#test/checker/analysis/incident/helpers.ts";
import { bootstrap, elect, start, writeLogs } from "#test/checker/analysis/incident/script.ts";

const read = (name: string) => findSituation(name)[0]!;

test("reads one second of lines that are newest first", async () => {
  const { violations } = await validate([read("crash.log")]);
  expect(violations.map(({ invariant }) => invariant)).toEqual(["LogLost"]);
});

test("lines that are reversed only within each second are undecided", async () => {
  const { name, text } = read("crash.log");
  const step = text.trim().split("\n").slice(2).join("\n");
  const later =
    "Feb 03 08:54:30 box-2 etcd[700]: c1c1c1c1c1c1c1c1 is starting a new election at term 12";
  const { verdict, notes } = await validate([{ name, text: `${step}\n${later}` }]);
  expect([verdict, notes[0]]).toEqual(["unknown", expect.stringContaining("out of order")]);
});

test("several Raft groups in one file are undecided", async () => {
  const text = "1 became follower at term 7\n1 is starting a new election at term 3";
  const { verdict, notes } = await validate([{ name: "groups.log", text }]);
  expect([verdict, notes[0]]).toEqual(["unknown", expect.stringContaining("Raft groups")]);
});

test("the check stops at a reset, and says so", async () => {
  const { verdict, notes } = await validate(
    writeLogs(...bootstrap, [10, "c", start(0)], ...elect(11, "c", 2)),
  );
  expect([verdict, notes[0]]).toEqual([
    "unknown",
    expect.stringMatching(/stopped at c\.log:\d+, where c started again/),
  ]);
});

test("a violation before a reset counts", async () => {
  const { verdict } = await validate(
    writeLogs(...bootstrap, [5, "b", ["$ became leader at term 2"]], [10, "c", start(0)]),
  );
  expect(verdict).toBe("violated");
});

test("a log that begins late may hide a reset", async () => {
  const ofOthers = bootstrap.filter(([, member]) => member !== "c");
  const { verdict, notes } = await validate(writeLogs(...ofOthers, ...elect(30, "c", 2)));
  expect([verdict, notes[0]]).toEqual(["unknown", expect.stringContaining("the logs do not show")]);
});

test("incident names replay for a trace", async () => {
  const { code, err } = await runQuorate("incident", join(examples, "incident.trace.json"));
  expect([code, err]).toEqual([2, expect.stringContaining("replay")]);
});

test("an :info that completes no operation is a marker", async () => {
  const { histories } = await validateHistories([read("marker.edn")]);
  expect(histories).toMatchObject([{ verdict: "linearizable" }]);
});
