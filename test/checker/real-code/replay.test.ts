/** `replay` says PASS only if it has tried the failure, and a folder of saved runs is a regression suite. */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

import { expect, test, vi, type TestContext } from "vitest";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { trySavedRun } from "#checker/real-code/replay/replay-saved.ts";
import type { ReplayReport } from "#checker/real-code/report/schema.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { runWithoutDefaults } from "#test/checker/cli/in-process.ts";
import { spawnQuorate } from "#test/support/processes.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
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

/** Returns the file of the first failure. */
async function saveFailure(context: TestContext, command: string[], options = ""): Promise<string> {
  const out = createTempDirectory(context);
  return (await searchWithAdapter(`--first ${options} --out`, command, out)).failures[0]!.file!;
}

function editRun(context: TestContext, path: string, changes: Partial<SavedRun>): string {
  const edited = join(createTempDirectory(context), "edited.json");
  writeFileSync(edited, JSON.stringify({ ...readRun(path), ...changes }));
  return edited;
}

slowTest("a replay on a mended library passes, and says what differs", async () => {
  const { code, out } = await replay([twoLeaders], toyCommand());
  expect(out).toMatch(
    /^PASS ElectionSafety did not fail again in 10 replays, nor in .* In step 6 of 7 \(event \d of the saved run\), member 1 sends nothing instead of Granted to 3\./,
  );
  expect(code).toBe(0);
});

test("a bug is found near the saved steps although its messages have been renamed", async () => {
  const { code, out } = await replay([twoLeaders], toyCommand("forgets-vote", "renamed"));
  expect(out).toMatch(/^FAIL ElectionSafety: .* This is a run near the saved one/);
  expect(out).toContain("In step 1 of 7 (event 1 of the saved run), member 2 sends RaftVote");
  expect(code).toBe(1);
});

for (const [flag, cause] of [
  ["renamed", "in step 1 of 7, member 2 sends RaftVote to 1 and 3 instead of Vote to 1 and 3"],
  ["hides-log", 'at the start, member 1 does not report "first"'],
  ['patch=tick {"sent":[]}', "in step 1 of 7, member 2 sends nothing instead of Vote"],
]) {
  slowTest(`a replay that ${flag} leads another way is unknown`, async () => {
    const { code, out } = await replay([twoLeaders], toyCommand(flag!));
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
    const { code, out } = await replay([join(archive, "LinearizableReads.json")], command);
    expect(out).toContain('LinearizableReads was not checked, because no answer has "reads"');
    expect(code).toBe(3);
  },
);

slowTest(
  "the absence of a panic decides nothing if it seldom came back, but does if it was never repeated",
  async (context) => {
    const path = await saveFailure(context, soloCommand("old-bug"));
    const replayMended = (count: number, reproduced: number) =>
      replay([editRun(context, path, { replays: { count, reproduced } })], soloCommand("mended"));
    expect((await replayMended(10, 1)).out).toMatch(
      /^UNKNOWN .* it came back in only 1 of 10 replays/,
    );
    expect((await replayMended(0, 0)).code).toBe(0);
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
      const path = await saveFailure(context, command, `--seed ${getTestSeed(context)}`);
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
    const path = await saveFailure(context, [...command, bug], `--seed ${getTestSeed(context)}`);
    expect((await replayAsJson([path], [...command, halfFixed])).answer).toBe("fail");
  });
}

slowTest("a known failure of the same property keeps new faults out of a replay", async () => {
  const path = join(archive, "ElectionSafety.json");
  const { out } = await replay([path, "--known", path], toyCommand("reads"));
  expect(out).toMatch(/random steps near them, with 3 voters and without read/);
});

slowTest(
  "each run of a folder and of several files has its own answer, also in JSON and JUnit",
  async (context) => {
    const folder = createTempDirectory(context);
    const { failures } = await searchWithAdapter(
      "--steps 2000 --out",
      soloCommand("both-bugs"),
      folder,
    );
    const [open, mended] = ["no entry", "another flaw"].map(
      (text) => failures.find(({ reason }) => reason.includes(text))!.file!,
    );

    const out = createTempDirectory(context);
    const screen = await replay([folder, "--out", out], soloCommand("old-bug"));
    expect(screen.out).toMatch(/^FAIL Of 2 saved failures, 1 is still there and 1 is gone\./);
    expect(screen.code).toBe(1);
    const junit = readFileSync(join(out, "junit.xml"), "utf8");
    expect(junit).toMatch(
      /<testsuites tests="2" failures="1"[^]*<failure message="NoPanic: .*no entry/,
    );

    expect((await replayAsJson([mended!, open!], soloCommand("old-bug"))).results).toMatchObject([
      { file: mended, answer: "pass" },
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
  const path = await saveFailure(context, toyCommand("forgets-vote"));
  const saved = readRun(path);
  // Shrinking gets a share of the limits, which has run out here.
  const limits = new Limits();
  vi.spyOn(limits, "share").mockReturnValue(new Limits({ deadlineMs: 0 }));
  const command = toyCommand("forgets-vote");
  const options = { command, limits, maxCallMs: 60_000, skip: [], shrinks: true };
  expect(await trySavedRun(saved, options)).toMatchObject({
    failure: { isShrunk: true },
  });

  const renamed = editRun(context, path, {});
  const { results } = await replayAsJson([renamed, "--shrink"], command);
  expect(results[0]).toMatchObject({ answer: "fail" });
  expect(readdirSync(dirname(renamed))).toStrictEqual(["edited.json"]);
});

slowTest("a replay waits for an adapter that is paused, and pauses only once", async (context) => {
  const path = await saveFailure(context, soloCommand("old-bug"));
  const command = soloCommand("pauses", "1500");
  const quorate = spawnQuorate(["replay", path, "--", ...command], { QUORATE_MAX_CALL_MS: "500" });
  expect(await quorate.ended).toBe(1);
  expect(quorate.err()).toContain("a debugger may have paused it");
  expect(unwrap(quorate.out())).toMatch(/panicked: no entry .* in 1 of 1 replay/);
});

slowTest("--verbose shows the library's log between a command and its answer", async (context) => {
  const path = await saveFailure(context, soloCommand("old-bug"));
  const { err } = await replay([path, "--verbose"], soloCommand("logs"));
  expect(err).toMatch(/^> \{"op":"propose".*\n! handling propose\n< \{"panic"/m);
});
