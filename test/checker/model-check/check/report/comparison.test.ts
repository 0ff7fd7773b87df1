/** Tests how the comparison of a change with its base is worded and saved. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { stateHeadline } from "#checker/model-check/check/report/headline.ts";
import { describeMeasurements } from "#checker/model-check/check/report/comparison.ts";
import { saveDirectory } from "#checker/model-check/check/report/files.ts";
import { listDetails } from "#checker/model-check/check/report/remarks.ts";
import { listSearchLines } from "#checker/model-check/check/report/search-lines.ts";
import { formatCheckOutput } from "#checker/cli/output/check-output.ts";
import type { Difference } from "#checker/model-check/methods/comparison/figures.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { OutputFolder } from "#traces/save/output-folder.ts";
import { buildRow, compare, mine, moveTo, passing, readExample, searched } from "./rows.ts";

const differ = (
  measure: Difference["measure"],
  mean: number,
  base: number,
  givenUp = 0,
): Difference => ({
  description: `case of ${measure}`,
  members: 3,
  measure,
  direction: mean > base ? "worse" : "better",
  changed: { mean, givenUp },
  base: { mean: base, givenUp: 0 },
  runs: 20,
  differingRuns: 18,
});

const [gain, loss, smallLoss] = [
  differ("read", 200, 2100),
  differ("write", 3300, 2100),
  differ("catchUp", 300, 200),
];

const compared = (differences: Difference[], untriedCases = 0) =>
  moveTo(
    "baseComparison",
    searched("BaseComparison", "estimated", {
      bounds: { members: [2, 3], latencyMs: 100 },
      comparison: { cases: 72, untriedCases, undecidedCases: 0, differences, firstStep: 9 },
    }),
  );

test.for([
  ["a read takes at least 6 s instead of 0.2 s", differ("read", 6000, 174, 20)],
  ["a later write takes 2.44 s instead of 2.38 s", differ("laterWrite", 2440, 2380)],
  ["there are 1.02 elections instead of 1", differ("elections", 1.023, 1)],
  ["there is 1 election instead of 0", differ("elections", 1, 0)],
  ["23 snapshots are sent instead of 0", differ("snapshots", 23, 0)],
  ["100 % of transfers fail instead of 0 %", differ("failedTransfers", 1, 0)],
] as const)("%s", ([text, difference]) => {
  expect(describeMeasurements(difference)).toBe(text);
});

test.for([
  [
    "worse | if case of write, a write takes 3.3 s instead of 2.1 s (simulated means, a latency of 100 ms, 3 members). Better: if case of read, a read takes 0.2 s instead of 2.1 s (simulated means, a latency of 100 ms, 3 members)",
    compared([gain, loss, smallLoss]),
  ],
  [
    "better | if case of read, a read takes 0.2 s instead of 2.1 s (simulated means, a latency of 100 ms, 3 members). No worse in waiting times, elections, failed transfers or snapshots, over 72 simulated cases with 2 or 3 members. Other messages were not counted",
    compared([gain]),
  ],
  [
    "no worse | in waiting times, elections, failed transfers or snapshots, over 72 simulated cases with 2 or 3 members; 7 undecided, which a higher --effort may decide. Other messages were not counted",
    compared([], 7),
  ],
] as const)("the line says %s", ([expected, result]) => {
  const [line] = listSearchLines(buildRow(mine, [result]));
  expect(`${line!.status} | ${line!.text}`).toBe(expected);
});

test.for([
  [/^if case of write, [^;]*members\)$/, compared([gain, loss], 7)],
  [/^if case of read, .*\(simulated, 3 members\)$/, compared([gain])],
] as const)("the line of a comparison that was not asked for matches %s", ([expected, result]) => {
  const [line] = listSearchLines({ ...buildRow(mine, []), advisoryResults: [result] });
  expect(line!.text).toMatch(expected);
  expect(line!.text).not.toContain("Better");
});

test("a comparison alone has a finding, and no verdict", () => {
  const row = buildRow(mine, [compared([loss])], { properties: ["BaseComparison"] });
  const text = "mine is worse than etcd-3.4 in some cases. No property was checked.";
  expect(stateHeadline([row])).toEqual({ text });
});

test("several comparisons alone have their figures, and no verdicts", () => {
  const row = buildRow(mine, [compared([loss])], { properties: ["BaseComparison"] });
  const screen = formatCheckOutput(compare(row, row), { elapsedMs: 0 });
  expect(screen).toContain("mine is worse than etcd-3.4 in some cases: if case of write,");
  expect(screen).not.toContain("PASS");
});

test("the details list every difference", () => {
  const [details] = listDetails(buildRow(mine, [compared([loss, smallLoss])]));
  expect(details!.items.at(-1)).toBe(
    "worse in 18 of 20 runs: if case of catchUp, catching up takes 0.3 s instead of 0.2 s (3 members)",
  );
});

test("the page has a row for each case, the losses first, and links the run with the largest", async (context) => {
  const directory = createTempDirectory(context);
  const differences = [gain, loss, smallLoss, { ...smallLoss, description: loss.description }];
  const advisoryResults = [{ ...compared(differences), trace: readExample("incident") }];
  const rows = [{ ...buildRow(mine, passing), advisoryResults }];
  const saved = await saveDirectory(rows, new OutputFolder(directory), (_, options) =>
    Promise.resolve(`opens at ${options?.openingStep}`),
  );

  expect([...saved.traces.values()]).toEqual(["trace.json", "worse.json"]);
  expect(readFileSync(join(directory, "worse.html"), "utf8")).toContain("opens at 9");
  const page = readFileSync(join(directory, "index.html"), "utf8");
  expect(page).toContain('href="worse.html"');
  expect(page.match(/(?<=If case of )\w+/g)).toEqual(["write", "catchUp", "read"]);
});
