/** Tests that `test` and `replay` lose no run, overlook no file, and leave no misleading report. */

import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";

import { expect, test, type TestContext } from "vitest";

import { readSavedFiles } from "#checker/real-code/failures/saved-files.ts";
import type { ReplayReport, TestReport } from "#checker/real-code/report/schema.ts";
import { saveFile, saveIfAbsent } from "#traces/save/save-files.ts";
import { runWithoutDefaults } from "#test/checker/cli/in-process.ts";
import { pollUntil, spawnQuorate } from "#test/support/processes.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { skipOnWindows } from "#test/support/windows.ts";
import { lookalikeCommand } from "./lookalike-bugs.ts";
import { soloCommand, testAdapter, textbookCommand, toyCommand, unwrap } from "./toy.ts";

const twoLeaders = join(import.meta.dirname, "archive/ElectionSafety.json");
const staleRead = join(import.meta.dirname, "archive/LinearizableReads.json");
/** If a command names this adapter in its error, it has tried to start the search. */
const missingAdapter = ["./no-such-adapter"];

/** Returns a folder with a copy of each file, under its given name. */
function createFolder(context: TestContext, files: Record<string, string>): string {
  const folder = createTempDirectory(context);
  for (const [name, source] of Object.entries(files)) copyFileSync(source, join(folder, name));
  return folder;
}

test("each file of a folder is read or named", (context) => {
  skipOnWindows(context, "links need a privilege there");
  const folder = createFolder(context, {
    "a.json": twoLeaders,
    "b.JSON": twoLeaders,
    ".c.json": twoLeaders,
    "d.json.bak": twoLeaders,
  });
  symlinkSync(createFolder(context, { "e.json": twoLeaders }), join(folder, "linked"));
  symlinkSync(folder, join(folder, "loop"));
  const report = '\uFEFF{"format": "quorate-test-report"}';
  writeFileSync(join(folder, "report-8.json"), report);
  writeFileSync(join(folder, "report-16.json"), report, "utf16le");
  writeFileSync(
    join(folder, "run-16.json"),
    `\uFEFF${readFileSync(twoLeaders, "utf8")}`,
    "utf16le",
  );
  writeFileSync(join(folder, "truncated.json"), '{"$sch');
  writeFileSync(join(folder, ".gitkeep"), "");

  const { files, ignored } = readSavedFiles([folder]);
  const inFolder = (...names: string[]) => names.map((name) => join(folder, name));
  expect(files.filter((file) => "saved" in file).map(({ path }) => path)).toStrictEqual(
    inFolder(".c.json", "a.json", "b.JSON", "linked/e.json", "run-16.json"),
  );
  expect(files.filter((file) => "error" in file).map(({ path }) => path)).toStrictEqual(
    inFolder("truncated.json"),
  );
  expect(ignored).toStrictEqual(inFolder("d.json.bak", "report-16.json", "report-8.json"));
});

slowTest(
  "a JSON file that is too large for the heap is named, and does not crash quorate",
  async (context) => {
    const known = createTempDirectory(context);
    writeFileSync(join(known, "big.json"), `[${"{},".repeat(10_000_000)}{}]`);
    const quorate = spawnQuorate(["test", "--no-out", "--known", known, "--", ...missingAdapter], {
      NODE_OPTIONS: "--max-old-space-size=100",
    });
    expect(await quorate.ended).toBe(2);
    expect(quorate.err()).toContain("big.json");
  },
);

slowTest("a known run that the adapter cannot replay is named", async (context) => {
  const known = createFolder(context, { "a.json": twoLeaders, "b.json": staleRead });
  const { code, err } = await testAdapter("--known", toyCommand("forgets-vote"), known);
  expect(err).toContain(`${join(known, "b.json")}: the run needs the command "read"`);
  expect(code).toBe(2);
});

slowTest("a time limit that ends the replay of known runs is blamed on --known", async () => {
  const silent = [process.execPath, "-e", "setInterval(() => {}, 1000)"];
  const { code, err } = await testAdapter("--max-seconds 0.1 --known", silent, twoLeaders);
  expect(err).toContain("--known: stopped after replaying 0 of 1");
  expect(code).toBe(3);
});

slowTest("runs that cannot be replayed do not cost another run its verdict", async (context) => {
  const folder = createFolder(context, { "a.json": staleRead, "c.json": twoLeaders });
  writeFileSync(join(folder, "b.json"), '{"format": "quorate-run", ');
  const out = createTempDirectory(context);
  const replay = async (command: string[]) => {
    const { code, err } = await runWithoutDefaults(
      "replay",
      folder,
      "--steps",
      "2000",
      "--out",
      out,
      "--",
      ...command,
    );
    const { results } = JSON.parse(readFileSync(join(out, "report.json"), "utf8")) as ReplayReport;
    expect(err).toMatch(/a\.json: the run needs the command "read"[^]*b\.json: /);
    return [code, ...results.map(({ answer }) => answer)];
  };

  expect(await replay(toyCommand("forgets-vote"))).toStrictEqual([1, "unknown", "unknown", "fail"]);
  expect(readFileSync(join(out, "junit.xml"), "utf8")).toContain('tests="3" failures="3"');
  expect(await replay(toyCommand())).toStrictEqual([2, "unknown", "unknown", "pass"]);
});

slowTest(
  "replay prints its verdict before an error about a file that it cannot save",
  async (context) => {
    const out = createTempDirectory(context);
    mkdirSync(join(out, "ElectionSafety.html"));
    const result = await runWithoutDefaults(
      "replay",
      twoLeaders,
      "--out",
      out,
      "--",
      ...toyCommand("forgets-vote"),
    );
    expect(result.out).toMatch(/^FAIL {2}ElectionSafety/);
    expect(result.err).toContain("ElectionSafety.html: was not written by quorate");
    expect(result.code).toBe(2);
  },
);

slowTest("export and replay --out turn a saved run into an HTML report", async (context) => {
  const out = createTempDirectory(context);
  expect((await runWithoutDefaults("export", twoLeaders, "--out", out)).code).toBe(0);
  await runWithoutDefaults("replay", twoLeaders, "--out", out, "--", ...toyCommand("forgets-vote"));

  for (const name of ["index.html", "ElectionSafety.html"])
    expect(readFileSync(join(out, name), "utf8")).toMatch(/<title>FAIL.*ElectionSafety/);
  expect((await runWithoutDefaults("export", twoLeaders, "--to", "itf")).err).toContain(
    "only with --to html",
  );
});

test("an output folder inside --known is refused, also through a link", async (context) => {
  skipOnWindows(context, "links need a privilege there");
  const [known, linked] = [createTempDirectory(context), createTempDirectory(context)];
  symlinkSync(linked, join(known, "more"));
  for (const out of [known, join(known, "new/out"), linked])
    for (const command of [["test"], ["replay", twoLeaders]]) {
      const { code, err } = await runWithoutDefaults(
        ...command,
        "--known",
        known,
        "--out",
        out,
        "--",
        ...missingAdapter,
      );
      expect([code, err]).toStrictEqual([2, expect.stringContaining("is inside --known")]);
    }
  expect(readdirSync(known)).toStrictEqual(["more"]);
});

test("an unusable output is refused before the search", async (context) => {
  const folder = createTempDirectory(context);
  for (const name of ["junit.xml", "mine.html"]) writeFileSync(join(folder, name), "mine");
  for (const [out, message] of [
    [folder, "junit.xml: was not written by quorate"],
    [join(folder, "mine.html"), "mine.html: was not written by quorate"],
    [join(folder, "junit.xml/report.html"), "cannot be written"],
  ] as const)
    expect((await testAdapter("--out", missingAdapter, out)).err).toContain(message);
});

slowTest("no report of an earlier search is left after an error", async (context) => {
  const out = createTempDirectory(context);
  expect(
    (await testAdapter("--steps 500 --without restart --out", soloCommand("fixed"), out)).code,
  ).toBe(0);
  expect(readdirSync(out)).toHaveLength(3);

  expect((await testAdapter("--out", missingAdapter, out)).code).toBe(2);
  expect(readdirSync(out)).toStrictEqual([]);
});

test.for([
  ["test --steps many --out OUT -- ./adapter", []],
  ["test --no-such-option --out=OUT -- ./adapter", []],
  ["test --seed 1 --seed 2 --out OUT -- ./adapter", []],
  ["replay fixed --steps many --out OUT -- ./adapter", []],
  ["test --help --out OUT -- ./adapter", ["report.json"]],
  ["test --out OUT", ["report.json"]],
  ["test --steps many --no-out -- ./adapter --out OUT", ["report.json"]],
] as const)("after `%s`, the earlier reports are %j", async ([commandLine, kept], context) => {
  const out = createTempDirectory(context);
  saveFile(join(out, "report.json"), '{\n "quorateVersion": "1.5.0"\n}\n');
  writeFileSync(join(out, "junit.xml"), "the user's own file");

  await runWithoutDefaults(...commandLine.split(" ").map((word) => word.replace("OUT", out)));
  expect(readdirSync(out).sort()).toStrictEqual(["junit.xml", ...kept]);
});

slowTest("two leaders are not said to lead at different times", async () => {
  const command = toyCommand("forgets-vote");
  const { out } = await runWithoutDefaults("replay", twoLeaders, "--", ...command);
  expect(unwrap(out)).toMatch(/both leaders in term 1\. .* n2, n3: leader, term 1/);
});

slowTest("replay gives no advice about options that only test has", async () => {
  const run = join(import.meta.dirname, "archive/SameLogSameVoters.json");
  const quorate = spawnQuorate([
    "replay",
    run,
    "--steps",
    "100",
    "--",
    ...textbookCommand("plain"),
  ]);
  expect(await quorate.ended).not.toBe(2);
  expect(quorate.err()).not.toContain("--standby");
});

test("a name is taken as soon as another process has reserved it", (context) => {
  const path = join(createTempDirectory(context), "NoPanic.json");
  writeFileSync(path, "");
  expect([saveIfAbsent(path, "{}"), saveIfAbsent(`${path}2`, "{}")]).toStrictEqual([false, true]);
  expect(readFileSync(path, "utf8")).toBe("");
});

slowTest(
  "two searches in one folder both keep their runs, each beside its report",
  async (context) => {
    const [cwd, meeting] = [createTempDirectory(context), createTempDirectory(context)];
    const searches = ["panicsWhenEmpty", "panicsWhenLong"].map((bug) =>
      spawnQuorate(
        ["test", "--first", "--jobs", "1", "--", ...lookalikeCommand(bug, `waitsFor=${meeting}`)],
        {},
        cwd,
      ),
    );
    expect(await Promise.all(searches.map(({ ended }) => ended))).toStrictEqual([1, 1]);

    const runs = ["test", "test-2"].map((name) => {
      const folder = join("traces-out", name);
      const { failures } = JSON.parse(
        readFileSync(join(cwd, folder, "report.json"), "utf8"),
      ) as TestReport;
      expect(dirname(failures[0]!.file!)).toBe(folder);
      return readFileSync(join(cwd, failures[0]!.file!), "utf8");
    });
    expect(runs.map((text) => text.includes('"op":"propose"')).sort()).toStrictEqual([false, true]);
  },
);

for (const [shellCommand, earlyEnd] of [
  ["/usr/bin/node", "interrupted"],
  ["/usr/bin/nohup", undefined],
] as const) {
  slowTest(
    `after SIGHUP, a search under ${shellCommand} ${earlyEnd ? "stops" : "continues"} and reports`,
    async (context) => {
      skipOnWindows(context, "Windows has no signals");
      const out = createTempDirectory(context);
      const starts = join(out, "starts");
      const steps = earlyEnd ? "1000000000" : "3000";
      const args = [
        "test",
        "--jobs",
        "1",
        "--steps",
        steps,
        "--out",
        out,
        "--",
        ...lookalikeCommand(`starts=${starts}`),
      ];
      const quorate = spawnQuorate(args, { _: shellCommand });
      await pollUntil("the adapter to start", 60, () => existsSync(starts));

      quorate.child.kill("SIGHUP");
      await quorate.ended;
      const report = JSON.parse(readFileSync(join(out, "report.json"), "utf8")) as TestReport;
      expect(report.earlyEnd).toBe(earlyEnd);
    },
  );
}

slowTest("a clean search says that a failure in its folder is an earlier one", async (context) => {
  const out = createTempDirectory(context);
  await testAdapter("--first --out", soloCommand("old-bug"), out);
  const { code, out: output } = await testAdapter(
    "--steps 500 --without restart --out",
    soloCommand("fixed"),
    out,
  );
  for (const text of [unwrap(output), readFileSync(join(out, "index.html"), "utf8")])
    expect(text).toMatch(/Saved by earlier searches.*NoPanic\.json/);
  expect(code).toBe(0);
});
