/** The files and screens of a failure, and its replay. */

import { existsSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { Ajv2020 } from "ajv/dist/2020.js";
import { expect, test, type TestContext } from "vitest";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { runWithoutDefaults } from "#test/checker/cli/in-process.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { searchToy, testToy, textbookCommand, toyCommand, unwrap } from "./toy.ts";

/** Runs that a release has saved. They must open in every later one, so never record them again. */
const archive = join(import.meta.dirname, "archive");
const staleRead = join(archive, "LinearizableReads.json");

const readJson = (path: string) => JSON.parse(readFileSync(path, "utf8")) as SavedRun;

const replay = (file: string, flags: string[], ...options: string[]) =>
  runWithoutDefaults("replay", file, ...options, "--", ...toyCommand(...flags));

function editRun(context: TestContext, changes: object): string {
  const path = join(createTempDirectory(context), "edited.json");
  writeFileSync(path, JSON.stringify({ ...readJson(staleRead), ...changes }));
  return path;
}

/** Release 1.4 saved the arguments of its command, and later ones do not. */
const commandsByName: Record<string, string[]> = {
  "CommittedOnMajority.json": textbookCommand("plain", "ignoresWriteError"),
  "SameLogSameVoters.json": textbookCommand("plain", "keepsCutVoters"),
};

for (const name of readdirSync(archive)) {
  slowTest(`the archived ${name} fails again, with its table`, async () => {
    const path = join(archive, name);
    const { command, property } = readJson(path);
    const adapter = commandsByName[name] ?? toyCommand(...command!.slice(2));
    const { code, out } = await runWithoutDefaults("replay", path, "--", ...adapter);
    expect(out).toMatch(new RegExp(`^FAIL  ${property}: `));
    expect(out).not.toContain("In step");
    expect(Math.max(...out.split("\n").map(({ length }) => length))).toBeLessThanOrEqual(80);
    await expect(out).toMatchFileSnapshot(join("screens", name.replace(".json", ".txt")));
    expect(code).toBe(1);
  });
}

slowTest("the table of a long run folds what repeats", async (context) => {
  const count = 5000;
  const refusedWrites = Array.from({ length: count }, (_, i) => ({
    id: i + 1,
    op: "propose",
    member: 1,
    seed: 0,
    arg: 1000 + i,
    outcomes: [],
  }));
  const rest = readJson(staleRead).steps.map(({ message, ...step }) => ({
    ...step,
    id: step.id + count,
    message: message && { ...message, cause: message.cause + count },
  }));
  const path = editRun(context, { steps: [...refusedWrites, ...rest] });

  const { code, out } = await replay(path, ["reads"]);
  expect(out).toMatch(/^FAIL {2}LinearizableReads[^]*Clients write v1000 to v5999 to n1/);
  expect(out.split("\n").length).toBeLessThan(200);
  expect(code).toBe(1);
});

test("the command in a file is never run", async (context) => {
  const marker = join(createTempDirectory(context), "ran");
  const command = [
    process.execPath,
    "-e",
    `require("fs").writeFileSync(${JSON.stringify(marker)}, "")`,
  ];
  const path = editRun(context, { command });

  const alone = await runWithoutDefaults("replay", path);
  expect(alone.err).toContain("quorate replay FILE -- COMMAND");
  expect([alone.code, (await replay(path, ["reads"])).code, existsSync(marker)]).toStrictEqual([
    2,
    1,
    false,
  ]);
});

test("replay --verbose shows the protocol once", async () => {
  const { err } = await replay(staleRead, ["reads"], "--verbose");
  expect(err.match(/^> \{"op":"reset"/gm)).toHaveLength(1);
  expect(err).toMatch(/^< \{"sent":.*"reads":\[\[\d+,0\]\]/m);
});

test("a run that cannot be repeated is one error", async (context) => {
  const [first] = readJson(staleRead).steps;
  const cases = [
    [{ version: 2 }, "version: expected 1, got 2"],
    [{ steps: [{ ...first, member: 5 }] }, "steps[0]: expected members from 1 to"],
    [{ steps: [first, first] }, 'steps[1]: expected an "id" above'],
    [{ steps: [{ ...first, op: "deliver" }] }, 'steps[0]: expected a "message" in every delivery'],
  ] as const;
  for (const [changes, message] of cases) {
    const { code, err } = await replay(editRun(context, changes), ["reads"]);
    expect(err).toContain(message);
    expect(code).toBe(2);
  }
  expect((await replay(staleRead, [])).err).toContain('the run needs the command "read"');
  expect((await replay(staleRead, ["reads"], "--on", "etcd-3.6")).err).toContain(
    "--on has no effect",
  );
});

slowTest(
  "a search saves its failure, a report, JUnit and a page, in which a note stays text",
  async (context) => {
    const out = createTempDirectory(context);
    const flags = ["reads", "note=<script>alert(1)</script>\u001b[2J"];
    const { code, out: screen } = await testToy("--first --out", flags, out);
    expect(code).toBe(1);
    expect(screen).not.toContain("\u001b");
    expect(readdirSync(out).sort()).toStrictEqual([
      "LinearizableReads.json",
      "index.html",
      "junit.xml",
      "report.json",
    ]);

    const ajv = new Ajv2020({ allowUnionTypes: true });
    for (const [name, schema] of [
      ["LinearizableReads.json", "run.json"],
      ["report.json", "test-report.json"],
    ] as const) {
      const isValid = ajv.validate(
        readJson(join(repositoryRoot, "traces/schema", schema)),
        readJson(join(out, name)),
      );
      expect(isValid, ajv.errorsText()).toBe(true);
    }

    const page = readFileSync(join(out, "index.html"), "utf8");
    expect(page).toContain('<a href="LinearizableReads.json">Saved run</a>');
    expect(page).toContain("&lt;script>alert(1)");
    expect(page).not.toContain("<script>alert");
    const junit = readFileSync(join(out, "junit.xml"), "utf8");
    expect(junit).toMatch(
      /name="LinearizableReads".*\n *<failure message="LinearizableReads: stale read on/,
    );
    expect((await replay(join(out, "LinearizableReads.json"), flags)).code).toBe(1);
  },
);

slowTest(
  "a later search keeps the failure of an earlier one, and does not save the same one twice",
  async (context) => {
    const out = createTempDirectory(context);
    const find = async (seed: number) =>
      (await searchToy(`--first --seed ${seed} --out`, ["forgets-term"], out)).failures[0]!.file;
    const first = await find(1);
    const saved = readFileSync(first!, "utf8");

    expect([await find(2), await find(1)]).toStrictEqual([
      join(out, "TermMonotonic-2.json"),
      first,
    ]);
    expect(readFileSync(first!, "utf8")).toBe(saved);
    expect(readdirSync(out).filter((name) => name.startsWith("Term"))).toHaveLength(2);
  },
);

test("a clean screen says what was exercised and what was not checked, and never that anything holds", async () => {
  const { out } = await testToy("--steps 3000", ["minimal"]);
  expect(unwrap(out)).toMatch(
    /^No violation found in .* after 3,000 steps\..* Coverage \d+ elections won .*\d+ writes applied/,
  );
  expect(unwrap(out)).toContain(
    "snapshots, reads, membership changes, learners, leadership transfers, disk stalls and background jobs, which the adapter does not list",
  );
  expect(unwrap(out)).toMatch(/ElectionSafety, .* because no response has "term"/);
  expect(out).not.toMatch(/holds|PASS/);
});
