/** Tests that each property fails for a library with the matching bug, and that a correct library violates none. */

import { expect, test } from "vitest";

import { propertyNames } from "#checker/real-code/run/properties.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { selectBySuite, slowTest } from "#test/support/suite.ts";
import { searchWithAdapter, searchToy, textbookCommand, toyCommand } from "./toy.ts";

const textbook = (bug: string) => textbookCommand("plain", bug);

const violators = [
  ["StateMachineSafety", toyCommand("ignores-logs", "minimal"), "--skip AppliedNeverShrinks"],
  ["AckedWritesSurvive", toyCommand("acks-at-once", "hides-log"), ""],
  ["AckedWritesCommitted", textbook("acksNextWrite"), ""],
  ["LinearizableReads", toyCommand("reads"), ""],
  ["RefusedWritesVanish", toyCommand("refuses-and-applies"), ""],
  ["OnlyProposedValues", toyCommand("corrupts"), ""],
  ["AppliedNeverShrinks", toyCommand("lowers-commit"), ""],
  ["ElectionSafety", toyCommand("forgets-vote"), "--members 3"],
  ["LeaderCompleteness", toyCommand("ignores-logs"), ""],
  ["CommittedOnMajority", toyCommand("commits-alone"), ""],
  [
    "LogMatching",
    toyCommand("keeps-first-entry"),
    "--skip StateMachineSafety,CommittedOnMajority,LeaderCompleteness,AckedWritesSurvive",
  ],
  ["SameLogSameVoters", textbook("keepsCutVoters"), ""],
  ["VoteOncePerTerm", textbook("votesTwice"), "--skip ElectionSafety"],
  ["TermMonotonic", toyCommand("forgets-term"), ""],
  ["NoPanic", toyCommand("cuts"), ""],
  ["EventuallyRecovers", toyCommand("drops-later-writes"), "--members 2"],
  ["EventuallyStableLeader", toyCommand("keeps-timer"), "--members 2"],
  ["ClientsGetAnswers", textbook("forgetsWriters"), "--members 3"],
  ["ElectionRounds", toyCommand(), "--max-rounds 1"],
] as const;

test("every property has a violator", () => {
  expect(violators.map(([property]) => property)).toStrictEqual(propertyNames);
});

for (const [property, command, options] of violators) {
  slowTest(
    `${property} fails with ${[...command.slice(2), options].join(" ")}`,
    async (context) => {
      const seed = getTestSeed(context);
      const report = await searchWithAdapter(`--first --seed ${seed} ${options}`, command);
      expect(report).toMatchObject({ code: 1, answer: "fail", earlyEnd: "first" });

      const failure = report.failures.find((each) => each.property === property);
      expect(failure, JSON.stringify(report.failures)).toBeDefined();
      expect(failure!.replays.reproduced).toBe(failure!.replays.count);
      expect(failure!.steps).toBeLessThan(30);
    },
  );
}

// The toy panics at any delivery that its network rules out.
for (const flags of [
  [],
  ["network=once"],
  ["network=stream"],
  ["minimal", "one-cluster"],
  ["deterministic"],
  ["deterministic", "network=stream"],
]) {
  test(`a correct library passes with [${flags.join(" ")}]`, async (context) => {
    const steps = selectBySuite({ fast: 2000, slow: 20_000, extended: 300_000 });
    const report = await searchToy(`--steps ${steps} --seed ${getTestSeed(context)}`, flags);
    expect(report).toMatchObject({ code: 0, answer: "pass", failures: [], steps });
    expect(report.exercised.writes).toBeGreaterThan(0);
    expect(report.repeats.differing).toBe(0);
  });
}

slowTest("an adapter that wrongly calls itself deterministic causes no false alarm", async () => {
  const report = await searchToy("--steps 20000", ["deterministic", "unseeded"]);
  expect(report).toMatchObject({ code: 0, failures: [], steps: 20_000 });
  expect(report.repeats.differing).toBeGreaterThan(0);
});

slowTest("one search lists different panics apart, and the same one once", async () => {
  const { failures } = await searchToy("--steps 20000", ["cuts", "overflows"]);
  expect(
    failures.map(({ reason }) => /cannot cut|too large/.exec(reason)?.[0]).sort(),
  ).toStrictEqual(["cannot cut", "too large"]);
  for (const { runs } of failures) expect(runs).toBeGreaterThan(1);
});

slowTest("--skip shows what lies behind a property, and says that it was skipped", async () => {
  const skipped = "LeaderCompleteness,CommittedOnMajority,AppliedNeverShrinks";
  const report = await searchToy(`--first --skip ${skipped}`, ["ignores-logs"]);
  expect(report.failures[0]!.property).toBe("StateMachineSafety");
  expect(report.notChecked).toContainEqual({
    names: ["AppliedNeverShrinks", "LeaderCompleteness", "CommittedOnMajority"],
    reason: "which you disabled",
  });
});

slowTest("--skip NoPanic goes on after a panic", async () => {
  const report = await searchToy("--steps 10000 --skip NoPanic", ["cuts"]);
  expect(report).toMatchObject({ code: 0, failures: [], steps: 10_000 });
});

slowTest("without PreVote, a follower that returns forces the leader to step down", async () => {
  const { incidentsByKind, recoveries } = await searchToy("--steps 40000 --members 3");
  const incidents = incidentsByKind!.find(({ kind }) => kind === "partition")!;
  expect(incidents.runs).toBeGreaterThan(0);
  expect(incidents.deposed).toBe(incidents.runs);

  const { elections } = recoveries;
  const [atLimit, belowLimit] = [
    await searchToy(`--steps 40000 --members 3 --max-rounds ${elections}`),
    await searchToy(`--steps 40000 --members 3 --max-rounds ${elections - 1}`),
  ];
  expect(atLimit.answer).toBe("pass");
  expect(belowLimit.failures).toMatchObject([{ property: "ElectionRounds", verdict: "violated" }]);
});

test("a search in which no write was applied is unknown", async () => {
  const report = await searchToy("--steps 10 --members 3");
  expect(report).toMatchObject({ code: 3, answer: "unknown", steps: 10 });
});
