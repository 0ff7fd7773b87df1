/** Tests what a report says about the variants themselves: their differences and their known bugs. */

import { expect, test, vi } from "vitest";

import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { contrastVariants, contrastRows } from "#checker/model-check/check/report/differences.ts";
import { describeKnownBug, listKnownBugs } from "#checker/model-check/check/report/known-bugs.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import * as repetition from "#checker/model-check/methods/repetition.ts";
import { buildTrace, unknown } from "#test/support/findings.ts";
import { planFor, runPlan } from "#test/support/plan.ts";
import { buildRow, compare, livelocking, mine, passing, searched, undecided } from "./rows.ts";

test.for([
  [
    "etcd-3.4",
    "etcd-3.5",
    "etcd-3.5 has PreVote, unlike etcd-3.4, and differs from it in 5 other rules.",
  ],
  [
    "etcd-3.5",
    "etcd-3.5+no-prevote",
    "etcd-3.5+no-prevote removes PreVote from etcd-3.5, and changes nothing else.",
  ],
  ["etcd-3.6", "etcd-3.7", "etcd-3.7 is etcd-3.6 with heartbeatContext=number."],
  ["etcd-3.1.4", "etcd-3.4", "etcd-3.4 changes 12 rules of etcd-3.1.4."],
  ["etcd-3.5", "etcd-3.5.36", "etcd-3.5.36 has the same rules as etcd-3.5."],
  ["etcd-3.5", "etcd-3.5.35", "etcd-3.5.35 is etcd-3.5 with removedLeaderRead=answered."],
  ["etcd-3.5", "etcd-3.5", ""],
  ["etcd-3.4+prevote+no-check-quorum", "etcd-3.4+prevote", ""],
] as const)("the difference between %s and %s", ([first, second, expected]) => {
  expect(contrastRows([buildRow(first, []), buildRow(second, [])]).join()).toBe(expected);
});

test.for([
  [
    "is etcd-3.4 with readOnly=leaseBased and earlyRead=answered",
    { readOnly: "leaseBased", earlyRead: "answered" },
  ],
  [
    "changes 3 rules of etcd-3.4",
    { readOnly: "leaseBased", earlyRead: "answered", repeatedRead: "sameId" },
  ],
  [
    "has PreVote, unlike etcd-3.4, and differs from it in 1 other rule",
    { preVote: true, readOnly: "leaseBased" },
  ],
] as const)("a change %s", ([expected, rules]) => {
  const base = resolveVariant("etcd-3.4");
  expect(contrastVariants({ ...mine, rules: { ...base.rules, ...rules } }, base)).toBe(
    `mine ${expected}.`,
  );
});

test.for([
  ["etcd-3.1.4", "etcd-3.4", 12],
  ["etcd-3.4", "etcd-3.5", 5],
] as const)("--verbose lists the rules in which %s and %s differ", ([first, second, count]) => {
  const [text] = contrastRows([buildRow(first, []), buildRow(second, [])], true);
  expect(text!.match(/\w=/g)).toHaveLength(count);
});

test("each release is related to the one before it", () => {
  const rows = ["3.5.30", "3.5.31", "3.5.32"].map((name) => buildRow(name, []));
  expect(contrastRows(rows)).toEqual([
    "etcd-3.5.31 has the same rules as etcd-3.5.30.",
    "etcd-3.5.32 has the same rules as etcd-3.5.31.",
  ]);
});

test("the rows of one module have no difference", () => {
  expect(contrastRows([buildRow(mine, []), buildRow({ ...mine }, [])])).toEqual([]);
});

test("a module is related to its base, whatever the other rows are", () => {
  expect(contrastRows([buildRow("etcd-3.6", []), buildRow(mine, [])])).toEqual([
    "mine is a module that extends etcd-3.4.",
  ]);
});

test.for([
  ["etcd-3.1.1", ["#9464", "#12134", "#22652", "#7331"]],
  ["etcd-3.1.4+prevote", ["#12134", "#22652", "#8243", "#8501", "#10355"]],
  ["etcd-3.4.41+prevote", ["#12134", "#22652", "#20418"]],
  ["etcd-3.5.4+parallel-fsync", ["#22652", "#20418", "#14370"]],
  ["etcd-3.5.28", ["#22652"]],
  ["etcd-3.5.36", null],
  ["etcd-3.7.5", ["#22652"]],
  ["raft-basic", null],
  ["etcd-3.3.0+prevote", ["#12134", "#22652", "#8501", "#10355"]],
  ["etcd-3.6.9+parallel-fsync", ["#22652"]],
] as const)("the known bugs of %s are %j", ([name, reports]) => {
  expect(listKnownBugs(resolveVariant(name)).join().match(/#\d+/g)).toEqual(reports);
});

test.for([
  ["etcd-3.5.0", "It can serve a stale read (etcd#20418, fixed in 3.5.28)."],
  [
    "etcd-3.6",
    "Some releases before 3.6.9 can serve a stale read (etcd#20418). This variant has the fix.",
  ],
] as const)("the stale read of %s names its fix", ([name, expected]) => {
  expect(listKnownBugs(resolveVariant(name))).toEqual([
    expect.stringContaining("#22652"),
    expected,
  ]);
});

test("a member mistakes another for the leader before 3.3", () => {
  expect(listKnownBugs(resolveVariant("3.2.32")).join()).toContain("mistake another");
});

test("a change is not blamed for the bugs of its base", () => {
  const base = resolveVariant("3.5.21");
  const change = { ...base, name: "mine", base };
  expect(listKnownBugs(change)).toEqual([]);
  expect(compare(buildRow(change, passing)).map(describeKnownBug)).toEqual([null]);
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

const reads = "LinearizableReads";
const staleRead = searched(reads, "violated", { trace: buildTrace(reads) });
const cured = unknown(reads, { kind: "otherActions" });

test("a known bug is confirmed with its fix, and with the variant's other rules", () => {
  const repeat = vi.spyOn(repetition, "repeatCounterexample").mockReturnValue(cured);
  expect(describeKnownBug(buildRow("etcd-3.5.21+no-prevote", [staleRead]))).toContain("etcd#20418");
  expect(repeat.mock.lastCall?.[1].rules).toEqual(resolveVariant("etcd-3.5.28+no-prevote").rules);
});

test.for<[string, Result, Finding?]>([
  ["the check passes", searched(reads, "holds")],
  ["the check is undecided", undecided(reads)],
  [
    "another property is violated",
    searched("NoPanic", "violated", { trace: buildTrace("NoPanic") }),
  ],
  ["the trace cannot be repeated", { ...staleRead, trace: buildTrace(reads, { history: [] }) }],
  ["the fix leads to another violation", staleRead, { ...cured, trace: buildTrace("NoPanic") }],
  ["the repetition shows nothing", staleRead, unknown(reads)],
])("no known bug is named if %s", ([, result, withFix = cured]) => {
  vi.spyOn(repetition, "repeatCounterexample").mockReturnValue(withFix);
  expect(describeKnownBug(buildRow("3.5.21", [result]))).toBeNull();
});
