/** Checks the results of the example modules in checker/examples/variants. */

import { sumBy, uniqBy } from "es-toolkit";
import { expect } from "vitest";

import { formatCheckOutput } from "#checker/cli/output/check-output.ts";
import { findCase } from "#test/support/corpus.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { checkPart, formatScreen, type Part } from "./designs.support.ts";
import { resolveExampleVariantPath } from "./support.ts";

const locate = (name: string): string =>
  name.startsWith("etcd") ? name : resolveExampleVariantPath(`${name}.variant.ts`);

const twoEqual = { scenario: resolveExampleVariantPath("two-equal.json") };
const situations = {
  "after a rejoin": { scenario: "rejoin" },
  "with a member down": { scenario: resolveExampleVariantPath("one-down.json") },
  "with equal logs": twoEqual,
  "with equal logs and PreVote": { ...twoEqual, preVote: true },
  "if timeouts may always collide": { ...twoEqual, delay: 1, fairTimeouts: false },
} satisfies Record<string, Part>;

type Count = number | "unbounded";
type WorstCase = [variant: string, keyof typeof situations, rounds: Count, ticks: Count];

async function assertWorstCase([name, situation, ...expected]: WorstCase): Promise<void> {
  const properties = ["ElectionRounds", "TimeToStableLeader"];
  const { byProperty } = await checkPart(locate(name), { ...situations[situation], properties });
  expect(properties.map((each) => byProperty[each]!.worstCase?.value)).toEqual(expected);
}

slowTest.for<WorstCase>([
  ["etcd-3.4", "with equal logs", 1, 9],
  ["priority", "with equal logs", "unbounded", "unbounded"],
  ["priority", "with equal logs and PreVote", 1, 9],
  ["witness", "with equal logs", 1, 9],
  ["witness", "with a member down", 0, "unbounded"],
])("%s %s needs %s rounds and %s ticks", assertWorstCase);

extendedTest.for<WorstCase>([
  ["keep-timer", "after a rejoin", 4, 10],
  ["keep-timer", "with a member down", 2, 9],
  ["loser-waits", "after a rejoin", 4, 23],
  ["loser-waits", "with a member down", "unbounded", "unbounded"],
  ["backoff", "after a rejoin", 4, 23],
  ["etcd-3.4+prevote", "if timeouts may always collide", "unbounded", "unbounded"],
  ["tie-break", "if timeouts may always collide", 1, 17],
])("%s %s needs %s rounds and %s ticks", assertWorstCase);

extendedTest.for([
  ["keep-timer", 2153],
  ["loser-waits", 3219],
] as const)("%s is safe in rejoin, and recovers in %i ms on average", async ([name, exactMs]) => {
  const part = { scenario: "rejoin", latency: 0, properties: ["safety", "RecoveryTime"] };
  const { verdict, byProperty } = await checkPart(locate(name), part);
  const { value, high } = byProperty["RecoveryTime"]!.recovery!.meanMs!;
  expect(verdict).toBe("pass");
  expect(Math.abs(value - exactMs)).toBeLessThan(2 * (high - value));
});

extendedTest("eager-commit makes a follower panic, but guarded-commit is safe", async () => {
  const part = { scenario: "rejoin", loss: 1, preVote: true, electionTick: 3 };
  expect((await checkPart(locate("eager-commit"), { ...part, property: "NoPanic" })).verdict).toBe(
    "fail",
  );
  expect((await checkPart(locate("guarded-commit"), { ...part, property: "safety" })).verdict).toBe(
    "pass",
  );
});

extendedTest("a PASS with a line of every kind takes 20 lines and a footnote", async () => {
  const row = await checkPart(findCase("startup-grace"), { scale: 0.2 });
  const saved = { directory: "out", page: "index.html", traces: new Map() };
  const screen = formatCheckOutput([row], { elapsedMs: 0, saved });
  expect(screen).toMatch(/^PASS.*Small scenarios.*Random searches.*Safety proof.*Versus its base/s);
  expect(screen).toMatch(/only\s+2\s+entries\s+behind/);
  const withoutFootnote = screen.replace(/^\* Assumes.*\n(?: {2}.*\n)*/m, "");
  expect(withoutFootnote.split("\n").length, screen).toBeLessThanOrEqual(20);
});

extendedTest("one entry per append gets a quick PASS within a million states", async () => {
  const row = await checkPart(findCase("one-entry"), { quick: true });
  // The simulation counts steps, and keeps no states.
  const searched = row.results.filter(({ method }) => method !== "simulation");
  const perSearch = uniqBy(searched, ({ search, method, states }) =>
    [search.id, method, states].join(),
  );
  expect(row.verdict).toBe("pass");
  expect(sumBy(perSearch, ({ states = 0 }) => states)).toBeLessThan(1_000_000);
  expect(formatScreen(row)).toMatch(
    /rejoin was too large for a search of .* only 2 entries behind/,
  );
});
