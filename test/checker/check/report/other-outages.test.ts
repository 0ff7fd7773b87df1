/** Tests the wording of a change's simulation beside its base. */

import { expect, test } from "vitest";

import { describeOtherOutages, listAllDifferences } from "#checker/check/report/other-outages.ts";
import type {
  ComparedEvent,
  ComparedFigure,
} from "#checker/methods/simulation/compared-figures.ts";

const same = { value: 1, base: 1, change: null };
const compareRejoin = (figures: Record<string, ComparedFigure>): ComparedEvent => ({
  event: "rejoin",
  runs: 100,
  hasChangeRun: true,
  slowMs: 3000,
  horizonMs: 60_000,
  figures: { meanMs: same, slow: same, stepDowns: same, unrecovered: same, ...figures },
});

test.for([
  ["meanMs", 506, 499, "a mean of 0.51 s instead of 0.499 s"],
  ["slow", 0.106, 0.099, "11 % take over 3 s instead of 9.9 %"],
  ["stepDowns", 1.5, 0.2, "150 step-downs in 100 runs instead of 20"],
  ["unrecovered", 0.5, 0, "50 % do not recover within 60 s instead of 0 %"],
  ["meanMs", 1234, 0, "a mean of 1.23 s instead of 0 s"],
] as const)("words a loss in %s", ([name, value, base, text]) => {
  const event = compareRejoin({ [name]: { value, base, change: "worse" } });
  expect(listAllDifferences(event)).toEqual([`after a rejoin, ${text}`]);
});

test("the summary has only the gravest loss, and the details end with the gains", () => {
  const worse = { value: 0.5, base: 0, change: "worse" } as const;
  const meanMs = { value: 1000, base: 2000, change: "better" } as const;
  const event = compareRejoin({ meanMs, slow: worse, unrecovered: worse });
  const details = listAllDifferences(event);

  expect(details.join("; ")).toMatch(/do not recover.*take over.*a mean/);
  expect(describeOtherOutages([event]).text).toBe(`${details[0]} (simulated)`);
});

test("claims nothing about an omitted event", () => {
  const omitted = { event: "restart", omitted: "no leader" } as const;
  expect(listAllDifferences(omitted)).toEqual(["not compared after a restart: no leader"]);
  expect(describeOtherOutages([omitted]).status).toBe("not compared");
  expect(describeOtherOutages([omitted, compareRejoin({})]).text).toBe(
    "after a rejoin (simulated)",
  );
});

test.for([
  [null, 1000],
  [1000, null],
] as const)("a mean of %s is not compared with one of %s", ([value, base]) => {
  expect(listAllDifferences(compareRejoin({ meanMs: { value, base, change: "worse" } }))).toEqual(
    [],
  );
});

test.for([
  ["better", "no slower", "after a rejoin or a cold start"],
  [
    "worse",
    "slower",
    "after a rejoin, a mean of 2 s instead of 1 s; after a cold start, a mean of 2 s instead of 1 s",
  ],
] as const)("the summary names each event that is %s", ([change, status, text]) => {
  const figure = { value: change === "worse" ? 2000 : 500, base: 1000, change };
  const share = { value: figure.value / 10_000, base: 0.1, change };
  const event = compareRejoin({ meanMs: figure, slow: share, stepDowns: share });
  expect(describeOtherOutages([event, { ...event, event: "coldStart" }])).toEqual({
    status,
    text: `${text} (simulated)`,
  });
});
