/** Tests that `replay` passes a saved run only if its bug is fixed, and that a folder works as a regression suite. */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { expect, test, vi, type TestContext } from "vitest";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { replaySavedRuns } from "#checker/real-code/replay/replay-saved.ts";
import type { ReplayReport } from "#checker/real-code/report/schema.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { silentProgressReporter } from "#checker/core/explore/progress-reporter.ts";
import { runWithoutDefaults } from "#test/checker/cli/in-process.ts";
import { spawnQuorate } from "#test/support/processes.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { lookalikeCommand, saveFirstFailure } from "./lookalike-bugs.ts";
import { searchWithAdapter, soloCommand, textbookCommand, toyCommand, unwrap } from "./toy.ts";

const archive = join(import.meta.dirname, "archive");
const twoLeaders = join(archive, "ElectionSafety.json");

const readRun = (path: string) => JSON.parse(readFileSync(path, "utf8")) as SavedRun;

async function replay(args: string[], command: string[]) {
  const { code, out, err } = await runWithoutDefaults("replay", ...args, "--", ...command);
  return { code, out: unwrap(out), err };
}

async function replayAsJson(args: string[], command: string[]): Promise<ReplayReport> {
  const { out } = await runWithoutDefaults("replay", "--json", ...args, "--", ...command);
  return JSON.parse(out) as ReplayReport;
}

function editRun(context: TestContext, path: string, changes: Partial<SavedRun>): string {
  const edited = join(createTempDirectory(context), "edited.json");
  writeFileSync(edited, JSON.stringify({ ...readRun(path), ...changes }));
  return edited;
}

slowTest("a replay on a fixed library passes, and says what differs", async () => {
  const { code, out } = await replay([twoLeaders, "--steps", "5000"], toyCommand());
  expect(out).toMatch(
    /^PASS ElectionSafety did not reproduce in 10 replays, nor in .* variations .* 5,000 steps of new runs.* In step 6 of 7 \(event \d of the saved run\), n1 sends nothing instead of Granted to n3\./,
  );
  expect(code).toBe(0);
});

test("a bug is found near the saved steps although its messages have been renamed", async () => {
  const { code, out } = await replay([twoLeaders], toyCommand("forgets-vote", "renamed"));
  expect(out).toMatch(/^FAIL ElectionSafety: .* This is a variation of the saved run/);
  expect(out).toContain("In step 1 of 7 (event 1 of the saved run), n2 sends RaftVote");
  expect(code).toBe(1);
});

for (const [flag, cause] of [
  ["renamed", "in step 1 of 7, n2 sends RaftVote to n1 and n3 instead of Vote to n1 and n3"],
  ["hides-log", 'at the start, n1 does not report "first"'],
  ['patch=tick {"sent":[]}', "in step 1 of 7, n2 sends nothing instead of Vote"],
]) {
  slowTest(`a replay that ${flag} makes diverge is unknown`, async () => {
    const { code, out } = await replay([twoLeaders, "--steps", "5000"], toyCommand(flag!));
    expect(out).toContain(`UNKNOWN The saved run no longer applies: ${cause}`);
    expect(code).toBe(3);
  });
}

test("a replay that skips its property is unknown", async () => {
  const { code } = await replay([twoLeaders, "--skip", "ElectionSafety"], toyCommand());
  expect(code).toBe(3);
});

slowTest(
  "a replay is unknown if the adapter no longer reports what its property needs",
  async () => {
    const command = toyCommand("reads", 'patch=read {"reads":[]}');
    const { code, out } = await replay(
      [join(archive, "LinearizableReads.json"), "--steps", "5000"],
      command,
    );
    expect(out).toContain('LinearizableReads was not checked, because no response has "reads"');
    expect(code).toBe(3);
  },
);

slowTest(
  "the absence of a panic decides nothing if it was flaky, but does if it was never replayed",
  async (context) => {
    const path = await saveFirstFailure(context, soloCommand("old-bug"));
    const replayFixed = (count: number, reproduced: number) =>
      replay([editRun(context, path, { replays: { count, reproduced } })], soloCommand("fixed"));
    expect((await replayFixed(10, 1)).out).toMatch(/^UNKNOWN .* only 1 of 10 replays failed/);
    expect((await replayFixed(0, 0)).code).toBe(0);
  },
);

for (const bug of [
  "votesTwice",
  "forgetsVote",
  "acksNextWrite",
  "keepsCutVoters",
  "joinerRefusesVotes",
]) {
  extendedTest(
    `the replay of ${bug} passes with its fix, and with no other change`,
    async (context) => {
      const command = textbookCommand("plain", bug);
      const path = await saveFirstFailure(context, command, `--seed ${getTestSeed(context)}`);
      for (const change of ["preVote", "batches", "noEmptyEntry"])
        expect((await replayAsJson([path], [...command, change])).answer, change).not.toBe("pass");
      expect((await replayAsJson([path], textbookCommand("plain"))).answer).toBe("pass");
    },
  );
}

for (const [bug, halfFixed, design] of [
  ["forgetsVote", "forgetsVoteAfterSnapshot", []],
  ["votesTwice", "votesAgainAfterRestart", []],
  ["readsUnapplied", "readsWhileStalled", ["acksAtCommit", "appliesLate"]],
] as const) {
  extendedTest(`the replay of ${bug} fails if ${halfFixed} is left of it`, async (context) => {
    const command = textbookCommand("plain", ...design);
    const path = await saveFirstFailure(
      context,
      [...command, bug],
      `--seed ${getTestSeed(context)}`,
    );
    expect((await replayAsJson([path], [...command, halfFixed])).answer).toBe("fail");
  });
}

slowTest(
  "an open bug in --known is not mistaken for a remainder of the fixed one",
  async (context) => {
    const fixed = await saveFirstFailure(context, lookalikeCommand("staleAfterCompact"));
    const known = await saveFirstFailure(context, lookalikeCommand("staleAfterRestart"));
    const command = lookalikeCommand("staleAfterRestart", "tags");
    expect((await replay([fixed, "--steps", "3000"], command)).code).toBe(1);
    expect((await replay([fixed, "--steps", "3000", "--known", known], command)).code).toBe(0);
  },
);

slowTest("all saved runs are replayed before the search near any of them", async (context) => {
  const fixed = await saveFirstFailure(context, lookalikeCommand("staleAfterCompact"));
  const open = await saveFirstFailure(context, lookalikeCommand("panicsWhenEmpty"));
  // The time runs out when the first search begins.
  let isSearching = false;
  const note = (text: string) => void (isSearching ||= text.startsWith("searching"));
  const limits = new Limits({
    hasEnded: () => isSearching,
    progress: { ...silentProgressReporter, note },
  });

  const savedFiles = [fixed, open].map((path) => ({ path, saved: readRun(path) }));
  const options = { limits, maxCallMs: 60_000, skip: [], shrinks: false, nearbySteps: 1e9 };
  const { files } = await replaySavedRuns(savedFiles, {
    ...options,
    command: lookalikeCommand("panicsWhenEmpty"),
  });
  expect(files).toMatchObject([{ outcome: "stopped" }, { outcome: "failed" }]);
});

slowTest(
  "--record accepts an unrelated change, and the file still catches its bug",
  async (context) => {
    const path = editRun(context, twoLeaders, {});
    const replayWith = async (flags: string[], ...options: string[]) =>
      (await replay([path, "--steps", "3000", ...options], toyCommand(...flags))).code;

    expect(await replayWith(["renamed"])).toBe(3);
    expect(await replayWith(["renamed"], "--record")).toBe(0);
    expect(readRun(path).steps).toStrictEqual(readRun(twoLeaders).steps);
    expect(await replayWith(["renamed"])).toBe(0);
    expect(await replayWith(["renamed", "forgets-vote"])).toBe(1);
    expect(await replayWith(["hides-log"])).toBe(3);
  },
);

slowTest("--record saves a new failing run if the bug is still there", async (context) => {
  const path = editRun(context, twoLeaders, {});
  const command = toyCommand("renamed", "forgets-vote");
  const { results } = await replayAsJson([path, "--record"], command);
  expect(results).toMatchObject([{ answer: "fail" }]);
  expect(readRun(path).baseline).toBeUndefined();
  expect((await replayAsJson([results[0]!.savedAs!], command)).results).toMatchObject([
    { answer: "fail", nearbySteps: 0, differences: [] },
  ]);
});

slowTest(
  "each run of a folder and of several files has its own verdict, also in JSON and JUnit",
  async (context) => {
    const folder = createTempDirectory(context);
    const { failures } = await searchWithAdapter(
      "--steps 2000 --out",
      soloCommand("both-bugs"),
      folder,
    );
    const [open, fixed] = ["no entry", "another flaw"].map(
      (text) => failures.find(({ reason }) => reason.includes(text))!.file!,
    );

    const out = createTempDirectory(context);
    const output = await replay([folder, "--out", out], soloCommand("old-bug"));
    expect(output.out).toMatch(
      /^FAIL Of 2 saved failures, 1 still reproduces and 1 no longer reproduces\./,
    );
    expect(output.code).toBe(1);
    const junit = readFileSync(join(out, "junit.xml"), "utf8");
    expect(junit).toMatch(
      /<testsuites tests="2" failures="1"[^]*<failure message="NoPanic: .*no entry/,
    );

    expect((await replayAsJson([fixed!, open!], soloCommand("old-bug"))).results).toMatchObject([
      { file: fixed, answer: "pass" },
      { file: open, answer: "fail" },
    ]);
    expect((await replay([open!, "--format", "junit"], soloCommand("old-bug"))).out).toMatch(
      /^<\?xml/,
    );
    expect((await replay([createTempDirectory(context)], soloCommand())).err).toContain(
      "no saved run",
    );
  },
);

slowTest("a run that was saved unshrunk says so, and can be shrunk later", async (context) => {
  const { steps } = readRun(twoLeaders);
  const needless = { id: 1, op: "propose", member: 1, seed: 0, arg: 1, outcomes: [] } as const;
  const later = steps.map(({ id, message, ...step }) => ({
    ...step,
    id: id + 1,
    ...(message && { message: { ...message, cause: message.cause + 1 } }),
  }));
  const path = editRun(context, twoLeaders, { isShrunk: false, steps: [needless, ...later] });
  const command = toyCommand("forgets-vote");
  expect((await replay([path], command)).out).toContain("replay --shrink");

  const { results } = await replayAsJson([path, "--shrink"], command);
  expect(readRun(results[0]!.savedAs!)).toMatchObject({ isShrunk: true, steps: { length: 7 } });
  expect(readRun(path).steps).toHaveLength(8);
});

slowTest("a shrunk run stays so if a limit ends --shrink, and gets no copy", async (context) => {
  const path = await saveFirstFailure(context, toyCommand("forgets-vote"));
  const saved = readRun(path);
  // Shrinking gets a share of the limits, which has run out here.
  const limits = new Limits();
  vi.spyOn(limits, "share").mockReturnValue(new Limits({ deadlineMs: 0 }));
  const command = toyCommand("forgets-vote");
  const options = { command, limits, maxCallMs: 60_000, skip: [], shrinks: true };
  const { files } = await replaySavedRuns([{ path, saved }], options);
  expect(files).toMatchObject([{ failure: { isShrunk: true } }]);

  const renamed = editRun(context, path, {});
  const { results } = await replayAsJson([renamed, "--shrink"], command);
  expect(results[0]).toMatchObject({ answer: "fail" });
  expect(readdirSync(dirname(renamed))).toStrictEqual(["edited.json"]);
});

slowTest("a replay waits for an adapter that is paused, and pauses only once", async (context) => {
  const path = await saveFirstFailure(context, soloCommand("old-bug"));
  const command = soloCommand("pauses", "1500");
  const quorate = spawnQuorate(["replay", path, "--", ...command], { QUORATE_MAX_CALL_MS: "500" });
  expect(await quorate.ended).toBe(1);
  expect(quorate.err()).toContain("a debugger may have paused it");
  expect(unwrap(quorate.out())).toMatch(/panicked: no entry .* in 1 of 1 replay/);
});

slowTest("--verbose shows the library's log between a command and its answer", async (context) => {
  const path = await saveFirstFailure(context, soloCommand("old-bug"));
  const { err } = await replay([path, "--verbose"], soloCommand("logs"));
  expect(err).toMatch(/^> \{"op":"propose".*\n! handling propose\n< \{"panic"/m);
});
