/** Tests that `--out` means the same for every command, and that none replaces what is the user's. */

import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

import { describe, expect } from "vitest";

import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate } from "./in-process.ts";

const read = (path: string) => readFileSync(path, "utf8");

describe.for([
  ["check etcd-3.6 --scenario rejoin --property NoPanic --max-states 1 --quiet", "index.html"],
  ["play etcd-3.6", "index.html"],
  ["incident checker/examples/two-killed --quiet", "index.html"],
  ["export traces/examples/prevote.trace.json", "index.html"],
  ["replay traces/examples/livelock.trace.json --on etcd-3.1.4", "replay-1.html"],
] as const)("%s", ([command, pageName]) => {
  const run = (out: string) => runQuorate(...command.split(" "), "--out", out);

  slowTest.for([
    ["report", `report/${pageName}`],
    ["report.html", "report.html"],
  ] as const)("--out %s gives the page %s, and keeps an edit", async ([out, name], context) => {
    const directory = createTempDirectory(context);
    const page = join(directory, name);
    await run(join(directory, out));
    expect(read(page)).toMatch(/^<!doctype html>/);

    const edited = read(page).replace("<title>", "<title>Mine: ");
    writeFileSync(page, edited);
    const { code, err } = await run(join(directory, out));
    expect(err).toContain("has been edited since quorate wrote it");
    expect([code, read(page) === edited]).toEqual([2, true]);
  });
});

slowTest("incident's page gives each cited line its time and its member", async (context) => {
  const directory = createTempDirectory(context);
  await runQuorate(
    "incident",
    resolve("checker/examples/two-killed"),
    "--quiet",
    "--out",
    directory,
  );
  const blocks = read(join(directory, "index.html")).match(/(?<=<pre>)[^<]+/g)!;
  for (const line of blocks.join("").trimEnd().split("\n"))
    expect(line).toMatch(/^(\w)\.log\.gz:\d+ {2}\d\d:\d\d:\d\d {2}\1 {2}\S/);
});

slowTest("incident keeps an edited scenario, which a check still reads", async (context) => {
  const directory = createTempDirectory(context);
  const scenario = join(directory, "scenario.json");
  await runQuorate("incident", "--quiet", "--out", directory);
  const edited = read(scenario).replace(/"tickMs": \d+/, '"tickMs": 123');
  writeFileSync(scenario, edited);
  rmSync(join(directory, "trace.json"));

  const { code, err } = await runQuorate("incident", "--quiet", "--out", directory);
  expect(err).toContain("scenario.json: has been edited");
  expect([code, read(scenario)]).toEqual([2, edited]);
  expect(readdirSync(directory)).not.toContain("trace.json");
  const limits = ["--property", "NoPanic", "--max-states", "1"];
  expect(await runQuorate("check", "--scenario", scenario, ...limits)).toMatchObject({ code: 3 });
});

slowTest("incident's page links to no other file if it is saved alone", async (context) => {
  const directory = createTempDirectory(context);
  await runQuorate("incident", "--quiet", "--out", join(directory, "outage.html"));
  expect(readdirSync(directory)).toEqual(["outage.html"]);
  const page = read(join(directory, "outage.html"));
  expect(page).toContain("What would have helped");
  expect(page.match(/href="(?!#|https:|data:)[^"]*"|scenario\.json/g)).toBeNull();
});

slowTest("incident saves or prints only its trace", async (context) => {
  const run = (out: string) =>
    runQuorate("incident", "checker/examples/two-killed", "--quiet", "--out", out);
  const file = join(createTempDirectory(context), "outage.json");
  await run(file);
  expect(await runQuorate("replay", file)).toMatchObject({ code: 0 });

  const { out, err } = await run("-");
  expect(JSON.parse(read(file))).toMatchObject(JSON.parse(out) as object);
  expect(err).toContain("c had no leader");
});

slowTest("the command on the page of a module's trace replays it", async (context) => {
  const directory = createTempDirectory(context);
  const module = "test/corpus/fail/default-check/forget-vote.variant.ts";
  const options = "--scenario leader-down --property ElectionRounds:0 --jobs 1 --quiet".split(" ");
  await runQuorate("check", module, ...options, "--out", directory);

  const html = /class="command">(.*?)<\/code>/.exec(read(join(directory, "index.html")))![1]!;
  const [, , command, , ...shown] = html.replaceAll(/<[^>]*>/g, "").split(" ");
  expect(shown).toEqual(["--variant", module]);
  const { code } = await runQuorate(command!, join(directory, "trace.json"), ...shown);
  expect(code).toBe(0);
});
