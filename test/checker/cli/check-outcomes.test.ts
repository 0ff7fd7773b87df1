/** Tests what `check` prints, saves and exits with, for results that are made up. */

import { readdirSync } from "node:fs";
import { join } from "node:path";

import { expect, test, vi } from "vitest";

import * as files from "#checker/model-check/check/report/files.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { oneRound, panic, safe, undecided } from "#test/checker/model-check/check/report/rows.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate, runWithoutDefaults } from "./in-process.ts";
import { answerWith, thrown } from "./made-up-results.ts";

/** Checks one variant for each result. */
function check(results: readonly Result[], ...flags: string[]) {
  answerWith(...results);
  const variants = ["etcd-3.4", "etcd-3.5"].slice(0, results.length);
  return runQuorate("check", ...variants, "--scenario", "rejoin", "--quiet", ...flags);
}

const nothing = /^$/;
const open = undecided("NoPanic");

test.for<[string, number, Result[], RegExp, RegExp]>([
  ["a pass", 0, [safe], /^PASS/, nothing],
  ["a violation", 1, [panic], /^FAIL/, nothing],
  ["no answer", 3, [open], /^UNKNOWN/, nothing],
  ["an error", 2, [thrown], nothing, /the module threw/],
  ["a pass beside a pass", 0, [safe, safe], /every row passes/, nothing],
  ["no answer beside a pass", 3, [safe, open], /etcd-3.5 +unknown/, nothing],
  ["a violation beside no answer", 1, [open, panic], /etcd-3.5 +violated/, nothing],
  ["an error beside a pass", 2, [safe, thrown], /etcd-3.4 +holds/, /the module threw/],
  ["an error beside a violation", 1, [thrown, panic], /etcd-3.5 +violated/, /the module threw/],
])("%s exits with %i", async ([, code, results, out, err]) => {
  const output = await check(results);
  expect(output.code).toBe(code);
  expect(output.out).toMatch(out);
  expect(output.err).toMatch(err);
});

test.for<[string, string[], Result[]]>([
  ["a worst case", ["a.JSON"], [oneRound]],
  ["a worst case beside an error", ["a.JSON"], [thrown, oneRound]],
  ["a pass without a trace", [], [safe]],
])("%s saves %j", async ([, names, results], context) => {
  const directory = createTempDirectory(context);
  const { out, err } = await check(results, "--out", join(directory, "a.JSON"));
  expect(readdirSync(directory)).toEqual(names);
  expect(out.includes("a.JSON")).toBe(names.length > 0);
  expect(err.includes("nothing was written")).toBe(names.length === 0);
});

const usualDirectory = join("traces-out", "etcd-3.1.4");

test.for([
  ["--verbose", [usualDirectory], [usualDirectory]],
  ["--out=mine", [], ["mine"]],
  [`--out=${usualDirectory}`, [], [usualDirectory]],
  ["--out=-", [], []],
  ["--no-out", [], []],
] as const)("only the default directory is cleared: %s", async ([flag, cleared, written]) => {
  answerWith(safe);
  const clear = vi.spyOn(files, "clearDirectory").mockReturnValue();
  const save = vi
    .spyOn(files, "saveDirectory")
    .mockResolvedValue({ directory: "", traces: new Map() });
  const { code } = await runWithoutDefaults("check", "--scenario=rejoin", "--quiet", flag);
  expect(code).toBe(0);
  expect(clear.mock.calls.flat()).toEqual(cleared);
  expect(save.mock.calls.map(([, folder]) => folder.path)).toEqual(written);
});

test("a check that ends in an error leaves no earlier answer in the default directory", async () => {
  answerWith(thrown);
  const clear = vi.spyOn(files, "clearDirectory").mockReturnValue();
  const { code } = await runWithoutDefaults("check", "--scenario=rejoin", "--quiet");
  expect([code, clear.mock.calls.flat()]).toEqual([2, [usualDirectory]]);
});

test.for([
  ["", "still has trace.json from an earlier check"],
  ["trace.json", "The earlier file is still there"],
] as const)(
  "--out DIRECTORY/%s keeps an earlier trace, and says so",
  async ([name, note], context) => {
    const directory = createTempDirectory(context);
    files.saveTrace(oneRound.trace!, join(directory, "trace.json"));
    const { err } = await check([safe], "--out", join(directory, name));
    expect(err).toContain(note);
    expect(readdirSync(directory)).toContain("trace.json");
  },
);

test.for([
  ["--out a.LOG", "expected a folder, a .html file, a .json file or -"],
  ["--out junit.xml", "--format junit > junit.xml"],
  ["--format junit --out a.XML", "--format junit > a.XML"],
  ["--json --out report.json", "--json > report.json"],
  ["--json --out results.json", "--json > results.json"],
  ["--out out/report.json", "would get the trace"],
  ["--out - --format json", "both write to standard output"],
  ["--out - --format junit", "both write to standard output"],
  ["--verbose --format json", "--verbose has no effect"],
  ["--verbose --format junit", "--verbose has no effect"],
  ["--queue redis://nowhere --jobs 2", "--jobs has no effect"],
  ["--queue redis://nowhere --property safety,a.mjs", "--property a.mjs cannot be used"],
  ["--latency soon", "latency"],
  ["--crashes 1x", "crashes"],
] as const)("%s is rejected before any search", async ([flags, problem]) => {
  const search = answerWith();
  const { code, err } = await runWithoutDefaults("check", ...flags.split(" "));
  expect(code).toBe(2);
  expect(err).toContain(problem);
  expect(search).not.toHaveBeenCalled();
});
