/** What a failure keeps of a panic, which panics are the same, and the failures that a user has accepted. */

import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { hideArguments } from "#checker/adapters/protocol/hide-arguments.ts";
import { describePanic } from "#checker/adapters/run/panics.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { searchToy, searchWithAdapter, soloCommand, testAdapter, unwrap } from "./toy.ts";

const traceback = (line: string, error: string) =>
  `Traceback (most recent call last):\n  File "a.py", line 9, in ${line}\n    pass\n${error}`;

test.for([
  [true, "member 1a lacks [] after 300ms", "member f3 lacks [4, -5] after 1.5s"],
  [true, "no entry at 0xc000123\ngoroutine 7", "no entry at 0x1f\nanother stack"],
  [true, "peer 6ba7b810-9dad-11d1-80b4-00c04fd430c8", "peer 2"],
  [false, "no entry 3", "no snapshot 3"],
  [false, `at ${"/path".repeat(60)}.rs:9:\nno entry`, `at ${"/path".repeat(60)}.rs:9:\nno term`],
  [false, traceback("step", "raft.Gap: 7"), traceback("step", "KeyError: 7")],
  [false, traceback("step", "AssertionError"), traceback("restore", "AssertionError")],
] as const)("%s: %j is the same panic as %j", ([isSame, first, second]) => {
  expect(describePanic("member 1", first).key === describePanic("member 2", second).key).toBe(
    isSame,
  );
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
    /^No new violation found .* Known NoPanic in \d+ runs \(.*NoPanic\.json\)/,
  );
  expect(code).toBe(0);

  const both = await searchWithAdapter("--steps 2000 --known", soloCommand("both-bugs"), known);
  expect(both).toMatchObject({
    code: 1,
    failures: [{ reason: "member 1 panicked: another flaw" }],
  });
  expect(both.known![0]!.runs).toBeGreaterThan(0);

  writeFileSync(join(known, "damaged.json"), '{"format": "quorate-run", ');
  expect((await testAdapter("--known", soloCommand("old-bug"), known)).err).toContain(
    "damaged.json",
  );
});

slowTest("a panic that release 1.4 has saved is known too", async () => {
  const file = join(import.meta.dirname, "archive/NoPanic.json");
  const { command } = JSON.parse(readFileSync(file, "utf8")) as { command: string[] };
  const report = await searchToy("--steps 4000 --known", command.slice(2), file);
  expect(report.failures).toStrictEqual([]);
  expect(report.known![0]!.runs).toBeGreaterThan(0);
});

slowTest("a clean search says that a failure in its folder is an earlier one", async (context) => {
  const out = createTempDirectory(context);
  await testAdapter("--first --out", soloCommand("old-bug"), out);
  const { code, out: screen } = await testAdapter(
    "--steps 500 --without restart --out",
    soloCommand("mended"),
    out,
  );
  for (const text of [unwrap(screen), readFileSync(join(out, "index.html"), "utf8")])
    expect(text).toMatch(/not from this search: .*NoPanic\.json/);
  expect(code).toBe(0);
});

slowTest("a panic keeps its whole text and its lines", async (context) => {
  const out = createTempDirectory(context);
  const screen = (await testAdapter("--first --out", soloCommand("long-panic"), out)).out;
  expect(screen).toContain("THE CAUSE");
  expect(readFileSync(join(out, "junit.xml"), "utf8")).toContain(
    `${"/a/long/path".repeat(99)}.rs:96:\nTHE CAUSE\n    at a frame`,
  );
  expect(readFileSync(join(out, "index.html"), "utf8")).toContain("    at a frame");
});

for (const oddity of ["tells-in-panic", "tells-in-death"]) {
  slowTest(`no saved file has an argument of an adapter that ${oddity}`, async (context) => {
    const out = createTempDirectory(context);
    const command = soloCommand(oddity, "db://admin:open5esame@host", "--token=swordfish42");
    expect((await testAdapter("--first --out", command, out)).code).toBe(1);

    const files = readdirSync(out).map((name) => readFileSync(join(out, name), "utf8"));
    expect(files).toHaveLength(4);
    for (const text of files) {
      expect(text).toContain("cannot log in with");
      expect(text).not.toMatch(/esame|swordfish|tells-in/);
    }
  });
}

test("an argument is hidden in each of its forms, but no word that only begins like it", () => {
  const command = ["sh", "-c", 'KEY=a"bcdef ./run last 3', import.meta.filename];
  const text = `bcdef ${JSON.stringify(command[2])} last lastIndex 3 ${import.meta.filename}`;
  expect(hideArguments(text, command)).toBe(`*** "***" *** lastIndex 3 ${import.meta.filename}`);
});

slowTest("a stuck recovery that the limit has cut is finished", async () => {
  // Each stuck recovery would take more steps than the whole search has.
  const report = await searchToy("--steps 4000 --members 3", [
    "never-catches-up",
    "election-ticks=40",
  ]);
  expect(report).toMatchObject({
    code: 1,
    failures: [{ property: "EventuallyRecovers", foundAfter: 4000 }],
  });
});
