/** Tests that `--known` suppresses the bugs that it names, and no others. */

import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { range } from "es-toolkit";
import { expect, test } from "vitest";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { containsShape, describeShape } from "#checker/real-code/failures/shape.ts";
import { suppresses, type FailureSignature } from "#checker/real-code/failures/signature.ts";
import type { TestReport } from "#checker/real-code/report/schema.ts";
import { listKnownFailures } from "#checker/real-code/report/summary/known-failures.ts";
import type { LivenessGoalName } from "#checker/real-code/run/schedule.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { lookalikeCommand, saveFirstFailure } from "./lookalike-bugs.ts";
import { ScriptedRun } from "./scripted-run.ts";
import {
  searchToy,
  searchWithAdapter,
  soloCommand,
  testAdapter,
  testToy,
  textbookCommand,
  unwrap,
} from "./toy.ts";

const shape = { stepKinds: ["write", "read"], lastCommand: "read" };
const otherShape = { stepKinds: ["compact", "read"], lastCommand: "read" };
const crash = { command: "tick", stack: ["cut (log.go:7)"] };

test.for<[boolean, string, Partial<FailureSignature>, Partial<FailureSignature>]>([
  [true, "the same shape", {}, {}],
  [
    true,
    "further kinds of step",
    {},
    { shape: { ...shape, stepKinds: ["restart", "read", "write"] } },
  ],
  [false, "a missing kind of step", {}, { shape: otherShape }],
  [false, "another last command", {}, { shape: { ...shape, lastCommand: "write" } }],
  [false, "another property", { tags: ["a"] }, { tags: ["a"], key: "other" }],
  [true, "the tag, in another shape", { tags: ["a"] }, { tags: ["a", "b"], shape: otherShape }],
  [false, "the shape, but not the tag", { tags: ["a"] }, { tags: ["b"] }],
  [false, "one of two tags", { tags: ["a", "b"] }, { tags: ["a"] }],
  [true, "the same crash, in another shape", { crash }, { crash, shape: otherShape }],
  [false, "a crash in another command", { crash }, { crash: { ...crash, command: "read" } }],
  [false, "a crash on another line", { crash }, { crash: { ...crash, stack: ["cut (log.go:9)"] } }],
  [false, "the same crash, but not the tag", { crash, tags: ["a"] }, { crash }],
])("%s: a known failure suppresses a run with %s", ([expected, , known, run]) => {
  const base = { key: "key", tags: [], shape };
  expect(suppresses({ ...base, ...known }, { ...base, ...run })).toBe(expected);
});

test("a cluster that is stuck with a member down, or on one goal, matches none without that", () => {
  const describeStuckRun = (down: number[], tasks: LivenessGoalName[]) => {
    const run = new ScriptedRun();
    run.take("propose", 1, {});
    run.stopFaults();
    const saved = run.finish(down);
    return describeShape({ ...saved, recovery: { ...saved.recovery!, tasks } });
  };
  const plain = describeStuckRun([], []);
  for (const special of [describeStuckRun([3], []), describeStuckRun([], ["change"])])
    expect([containsShape(special, plain), containsShape(plain, special)]).toStrictEqual([
      true,
      false,
    ]);
});

const searchWithKnown = (known: string, ...switches: string[]) =>
  searchWithAdapter("--steps 3000 --known", lookalikeCommand(...switches), known);

slowTest(
  "a tag suppresses only its own bug, even if the file is older than the tag",
  async (context) => {
    const known = await saveFirstFailure(context, lookalikeCommand("staleAfterRestart"));

    const alone = await searchWithKnown(known, "staleAfterRestart", "tags");
    expect(alone).toMatchObject({ code: 0, known: [{ tags: ["read after restart"] }] });
    expect(alone.known![0]!.runs).toBeGreaterThan(0);

    const both = await searchWithKnown(known, "staleAfterRestart", "staleAfterCompact", "tags");
    expect(both.failures).toMatchObject([{ property: "LinearizableReads", verdict: "violated" }]);
    expect(both.failures[0]!.resembles).toBeUndefined();
  },
);

slowTest(
  "without a tag, a failure of another shape is reported as resembling the known one",
  async (context) => {
    const known = await saveFirstFailure(context, lookalikeCommand("staleAfterRestart"));
    const alone = await searchWithKnown(known, "staleAfterRestart");
    expect(alone.code).toBe(0);
    expect(alone.known![0]!.runs).toBeGreaterThan(0);

    const both = lookalikeCommand("staleAfterRestart", "staleAfterCompact");
    const { code, out } = await testAdapter("--steps 3000 --known", both, known);
    expect(unwrap(out)).toMatch(
      /resembles the known failure .* A tag from the adapter .* would settle/,
    );
    expect(code).toBe(1);
  },
);

slowTest("a saved run suppresses the run from which it was shrunk", async (context) => {
  const command = textbookCommand("plain", "votesTwice");
  const first = await searchWithAdapter("--first --out", command, createTempDirectory(context));
  const { file, foundAfter } = first.failures[0]!;

  const second = await searchWithAdapter("--first --steps 3000 --known", command, file!);
  expect(second.known![0]!.runs).toBeGreaterThan(0);
  for (const failure of second.failures)
    expect(failure.foundAfter).toBeGreaterThanOrEqual(foundAfter);
});

slowTest("a tag that most passing runs have is reported, and a precise one is not", async () => {
  const search = async (tags: string) =>
    unwrap(
      (await testAdapter("--steps 3000 --skip LinearizableReads", lookalikeCommand(tags))).out,
    );
  expect(await search("broadTags")).toMatch(/The tag "always" is on (\d+) of the \1 passing runs/);
  expect(await search("tags")).not.toContain("The tag");
});

slowTest("a panic keeps the tag of its own response", async (context) => {
  const known = await saveFirstFailure(context, lookalikeCommand("panicsWhenEmpty"));
  const report = await searchWithKnown(known, "panicsWhenEmpty", "tags");
  expect(report).toMatchObject({ code: 0, known: [{ tags: ["empty snapshot"] }] });
});

for (const [knownBug, newBug] of [
  ["panicsWhenEmpty", "panicsWhenLong"],
  ["killedInCompact", "killedInRead"],
] as const) {
  extendedTest(
    `the crash ${knownBug} does not hide ${newBug}, whether or not it is fixed`,
    async (context) => {
      const known = await saveFirstFailure(context, lookalikeCommand(knownBug));
      const search = (...bugs: string[]) =>
        searchWithAdapter("--first --steps 3000 --known", lookalikeCommand(...bugs), known);

      expect(await search(newBug)).toMatchObject({ code: 1, lapsedFiles: [known] });
      expect(await search(knownBug, newBug)).toMatchObject({
        code: 1,
        failures: [{ resembles: [known] }],
      });
    },
  );
}

for (const replays of [
  { count: 0, reproduced: 0 },
  { count: 10, reproduced: 1 },
]) {
  slowTest(
    `a file with ${replays.reproduced} of ${replays.count} replays suppresses nothing unless it fails today`,
    async (context) => {
      const known = await saveFirstFailure(context, lookalikeCommand("staleAfterRestart"));
      const saved = JSON.parse(readFileSync(known, "utf8")) as SavedRun;
      writeFileSync(known, JSON.stringify({ ...saved, replays }));
      expect(await searchWithKnown(known, "staleAfterCompact")).toMatchObject({
        code: 1,
        lapsedFiles: [known],
      });
    },
  );
}

slowTest(
  "a search stops early if the adapter never starts, and --known does not make it pass",
  async (context) => {
    const command = lookalikeCommand("neverStarts");
    const found = await searchWithAdapter(
      "--steps 20000 --out",
      command,
      createTempDirectory(context),
    );
    expect(found).toMatchObject({ code: 1, earlyEnd: "deaths", runs: 20 });
    const again = await searchWithAdapter(
      "--steps 20000 --known",
      command,
      found.failures[0]!.file!,
    );
    expect(again).toMatchObject({ code: 3, earlyEnd: "deaths" });
  },
);

slowTest("200 known runs are replayed in one process", async (context) => {
  const run = await saveFirstFailure(context, lookalikeCommand("staleAfterRestart"));
  const known = createTempDirectory(context);
  for (const i of range(200)) copyFileSync(run, join(known, `${i}.json`));

  const starts = join(createTempDirectory(context), "starts");
  const command = lookalikeCommand("staleAfterRestart", "tags", `starts=${starts}`);
  const report = await searchWithAdapter("--steps 1 --known", command, known);
  expect(report.known).toHaveLength(200);
  // The second process is that of the search.
  expect(readFileSync(starts, "utf8")).toBe("started\n".repeat(2));
});

slowTest("a known panic is counted, and hides no other", async (context) => {
  const known = createTempDirectory(context);
  const found = await searchWithAdapter("--steps 2000 --out", soloCommand("old-bug"), known);
  expect(found.failures).toHaveLength(1);

  const { code, out } = await testAdapter(
    "--steps 2000 --seed 2 --without restart --known",
    soloCommand("old-bug"),
    known,
  );
  expect(unwrap(out)).toMatch(
    /^No new violation found .* - \S*NoPanic\.json: NoPanic, seen in \d+ runs/,
  );
  expect(code).toBe(0);

  const both = await searchWithAdapter("--steps 2000 --known", soloCommand("both-bugs"), known);
  expect(both).toMatchObject({
    code: 1,
    failures: [{ reason: "n1 panicked: another flaw" }],
  });
  expect(both.known![0]!.runs).toBeGreaterThan(0);

  writeFileSync(join(known, "damaged.json"), '{"format": "quorate-run", ');
  expect((await testAdapter("--known", soloCommand("old-bug"), known)).err).toContain(
    "damaged.json",
  );
});

slowTest("a known failure that is fixed hides no new bug with its property", async (context) => {
  const known = createTempDirectory(context);
  const old = await searchToy("--first --out", ["ignores-logs"], known);
  expect(old.failures).toMatchObject([{ property: "LeaderCompleteness" }]);

  const options = "--json --steps 5000 --skip CommittedOnMajority --known";
  const open = await testToy(options, ["ignores-logs"], known);
  expect(JSON.parse(open.out)).toMatchObject({ known: [{ property: "LeaderCompleteness" }] });

  const { out } = await testToy(options, ["forgets-log"], known);
  const report = JSON.parse(out) as TestReport;
  expect(report.lapsedFiles).toStrictEqual([join(known, "LeaderCompleteness.json")]);
  expect(listKnownFailures(report)).toStrictEqual([expect.stringContaining("no longer fails")]);
  expect(report.failures).toContainEqual(
    expect.objectContaining({ property: "LeaderCompleteness" }),
  );
});

slowTest("a bug that only lies near a known failure is new", async (context) => {
  const known = createTempDirectory(context);
  const options = "--first --skip VoteOncePerTerm";
  await searchWithAdapter(`${options} --out`, textbookCommand("plain", "forgetsVote"), known);

  const other = textbookCommand("plain", "preVote", "votesTwice");
  const report = await searchWithAdapter(`${options} --known`, other, known);
  expect(report.lapsedFiles).toStrictEqual([join(known, "ElectionSafety.json")]);
  expect(report.failures).toMatchObject([{ property: "ElectionSafety" }]);
});

extendedTest(
  "a known deadlock after a membership change hides none without one",
  async (context) => {
    const known = createTempDirectory(context);
    const old = ["plain", "changesOnApply", "joinerRefusesVotes"];
    const noLeader = { reason: expect.stringMatching(/^no leader was elected/) as string };
    const found = await searchWithAdapter("--first --out", textbookCommand(...old), known);
    expect(found.failures).toMatchObject([noLeader]);

    const both = textbookCommand(...old, "refusesShorterLog");
    const report = await searchWithAdapter("--first --known", both, known);
    expect(report.lapsedFiles).toBeUndefined();
    expect(report.failures).toMatchObject([noLeader]);
  },
);

slowTest("a panic that release 1.4 has saved is known too", async () => {
  const file = join(import.meta.dirname, "archive/NoPanic.json");
  const { command } = JSON.parse(readFileSync(file, "utf8")) as { command: string[] };
  const report = await searchToy("--steps 4000 --known", command.slice(2), file);
  expect(report.failures).toStrictEqual([]);
  expect(report.known![0]!.runs).toBeGreaterThan(0);
});

slowTest("a stuck liveness check that the limit has interrupted is finished", async () => {
  // Each stuck liveness check would take more steps than the whole search has.
  const report = await searchToy("--steps 4000 --members 3", [
    "never-catches-up",
    "election-ticks=40",
  ]);
  expect(report).toMatchObject({
    code: 1,
    failures: [{ property: "EventuallyRecovers", foundAfter: 4000 }],
  });
});
