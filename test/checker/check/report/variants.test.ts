/** Tests what a report says about the variants themselves: their differences and their known bugs. */

import { expect, test } from "vitest";

import { resolveVariant } from "#checker/options/setup.ts";
import { describeDifferences } from "#checker/check/report/differences.ts";
import { describeKnownBug, listKnownBugs } from "#checker/check/report/known-bugs.ts";
import { planFor, runPlan } from "#test/support/plan.ts";
import { buildRow, compare, livelocking, mine, passing } from "./rows.ts";

test.for([
  ["etcd-3.4", "etcd-3.5", "etcd-3.5 adds PreVote to etcd-3.4, and changes 4 other rules."],
  [
    "etcd-3.5",
    "etcd-3.5+no-prevote",
    "etcd-3.5+no-prevote removes PreVote from etcd-3.5, and changes nothing else.",
  ],
  ["etcd-3.6", "etcd-3.7", "etcd-3.7 is etcd-3.6 with heartbeatContext=number."],
  ["etcd-3.1.4", "etcd-3.4", "etcd-3.4 changes 12 rules of etcd-3.1.4."],
  ["etcd-3.5", "etcd-3.5.30", "etcd-3.5.30 has the same rules as etcd-3.5."],
  ["etcd-3.5", "etcd-3.5", ""],
] as const)("the difference between %s and %s", ([first, second, expected]) => {
  expect(describeDifferences([buildRow(first, []), buildRow(second, [])]).join()).toBe(expected);
});

test("a module is related to its base, whatever the other rows are", () => {
  expect(describeDifferences([buildRow("etcd-3.6", []), buildRow(mine, [])])).toEqual([
    "mine is a module that extends etcd-3.4.",
  ]);
});

test.for([
  ["etcd-3.1.1", ["#9464", "#12134", "#7331"]],
  ["etcd-3.1.4+prevote", ["#8243", "#8501", "#10355", "#12134"]],
  ["etcd-3.4.41+prevote", ["#12134", "#20418"]],
  ["etcd-3.5.4+parallel-fsync", ["#14370", "#20418"]],
  ["etcd-3.5.28", null],
  ["raft-basic", null],
] as const)("the known bugs of %s are %j", ([name, reports]) => {
  expect(listKnownBugs(resolveVariant(name)).join().match(/#\d+/g)).toEqual(reports);
});

test("the fix of one stale read does not hide that of the lease", () => {
  expect(listKnownBugs(resolveVariant("etcd-3.6+lease-reads"))[0]).toContain("lease can be stale");
});

test("a comparison warns of a bug that its scenario cannot show", () => {
  const rows = compare(
    buildRow("3.5.21", passing),
    buildRow("3.5.28", passing),
    buildRow("3.5", passing),
  );
  expect(rows.map(describeKnownBug)).toEqual([
    "etcd-3.5.21 can serve a stale read (etcd#20418, fixed in 3.5.28).",
    null,
    null,
  ]);
});

test("a violation is a known bug only if that bug's fix prevents it", async () => {
  const options = {
    scenario: "reads",
    reads: 1,
    readRetries: 0,
    properties: ["LinearizableReads"],
  };
  const row = await runPlan(planFor("etcd-3.1.1", options));
  expect(describeKnownBug(row)).toBe("This is the known bug etcd#7331, which was fixed in 3.1.2.");
  expect(describeKnownBug({ ...row, results: livelocking })).toBeNull();

  const byLease = await runPlan(planFor("etcd-3.5.21+lease-reads", options));
  expect([byLease.verdict, describeKnownBug(byLease)]).toEqual(["fail", null]);
});
