/**
 * Runs mutation testing. Usage: `npm run mutation -- [--seed S] [--size N] [--resume]
 * [PATH_SUBSTRING…]`.
 */

import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";

import { chunk, sortBy } from "es-toolkit";

import { suiteOf } from "../../support/test-files.ts";
import { resolveMutationTestBundlePath, bundleTestsWithMutants } from "./bundle.ts";
import { readCpuSeconds, MutantTestRunner } from "./runner.ts";
import { drawMutantSample, formatMutant, mutatedDirectories, type MutantSample } from "./sample.ts";

interface Progress {
  readonly sample: MutantSample;
  /** The test that killed each mutant, by the mutant's index. */
  readonly killedBy: Record<number, string>;
  readonly finishedFiles: string[];
  /**
   * Tests that fail or time out in this runner even without a mutant, and therefore cannot kill any
   * mutant.
   */
  readonly unusableTests: string[];
}

/**
 * A test that exceeds this CPU time is run again without mutants, to determine whether a mutant
 * slowed it down.
 */
const slowTestCpuSeconds = 4;
const maxTestCpuSeconds = 15;
const workerFile = "test/tools/mutation/worker.ts";

function exitWithUsageError(message: string): never {
  console.error(message);
  process.exit(2);
}

const { values: options, positionals: filters } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: "string", default: "1" },
    size: { type: "string", default: "200" },
    resume: { type: "boolean", default: false },
  },
});
for (const name of ["seed", "size"] as const) {
  if (!/^[1-9]\d*$/.test(options[name]))
    exitWithUsageError(`--${name}: expected a positive integer`);
}
const directory = resolve("coverage", `mutation-${options.seed}-${options.size}`);
const progressPath = join(directory, "progress.json");
if (options.resume && !existsSync(progressPath))
  exitWithUsageError(`--resume: ${progressPath} does not exist`);

const testFiles = readdirSync("test", { recursive: true, encoding: "utf8" })
  .map((file) => join("test", file))
  .filter((file) => suiteOf(file) === "fast" && !file.includes("node_modules"))
  .filter((file) => filters.length === 0 || filters.some((text) => file.includes(text)));
if (testFiles.length === 0) exitWithUsageError(`No fast test file matches "${filters.join(" ")}".`);

const progress: Progress = options.resume
  ? (JSON.parse(readFileSync(progressPath, "utf8")) as Progress)
  : {
      sample: await drawMutantSample(options.seed, Number(options.size)),
      killedBy: {},
      finishedFiles: [],
      unusableTests: [],
    };
const { mutants, population } = progress.sample;
const runner = new MutantTestRunner(
  resolveMutationTestBundlePath(directory, workerFile),
  mutants.length,
);
const listSurvivors = () => [...mutants.keys()].filter((index) => !(index in progress.killedBy));
const saveProgress = () => writeFileSync(progressPath, JSON.stringify(progress));

/**
 * Uses bisection to find the mutants that one test kills. A kill counts only if the test passes
 * with no mutant and fails with that mutant alone.
 *
 * @returns Whether the test passes with no mutant.
 */
async function findKills(bundleUrl: string, index: number, label: string): Promise<boolean> {
  const request = { bundleUrl, from: index, to: index + 1 };
  const baseline = await runner.run({ ...request, active: [] }, maxTestCpuSeconds);
  if (baseline.outcome !== "passed") {
    // Replace the worker, because the failed test may have left global state behind.
    await runner.stop();
    return false;
  }
  const halve = (group: readonly number[]) => chunk(group, Math.ceil(group.length / 2) || 1);
  const groups = halve(listSurvivors().filter((mutant) => baseline.reached.has(mutant)));
  for (const active of groups) {
    const { outcome } = await runner.run({ ...request, active }, 4 * baseline.cpuSeconds + 1);
    if (outcome === "passed") continue;
    if (active.length === 1) progress.killedBy[active[0]!] = `${label} (${outcome})`;
    else groups.push(...halve(active));
  }
  return true;
}

/**
 * Runs a test file with all surviving mutants enabled together, so that a test that kills none of
 * them runs only once. If a test fails, `findKills` determines which mutants caused it.
 */
async function runFile(file: string): Promise<void> {
  const bundleUrl = pathToFileURL(resolveMutationTestBundlePath(directory, file)).href;
  for (let from = 0; ;) {
    const active = listSurvivors();
    const { outcome, test } = await runner.run(
      { bundleUrl, active, from, to: Infinity },
      slowTestCpuSeconds,
    );
    if (outcome === "passed") return;
    const label = `${file}: ${test.title}`;
    if (!(await findKills(bundleUrl, test.index, label))) progress.unusableTests.push(label);
    saveProgress();
    if (test.index >= 0) from = test.index + 1;
    else if (listSurvivors().length === active.length) return;
  }
}

function printReport(): void {
  for (const label of progress.unusableTests) console.log(`Not usable: ${label}`);
  const survivors = listSurvivors().map((index) => mutants[index]!);
  for (const mutant of survivors) console.log(`Survived: ${formatMutant(mutant)}`);
  for (const prefix of [...mutatedDirectories, ""]) {
    const count = (list: typeof mutants) =>
      list.filter(({ fileName }) => fileName.startsWith(prefix)).length;
    console.log(
      `${prefix || "Total"}: ${count(mutants) - count(survivors)} of ${count(mutants)} killed`,
    );
  }
}

console.log(`Seed ${options.seed}: ${mutants.length} of ${population} mutants`);
const pendingFiles = testFiles.filter((file) => !progress.finishedFiles.includes(file));
await bundleTestsWithMutants([workerFile, ...pendingFiles], progress.sample, directory);
saveProgress();
const bundles = pendingFiles.map((file) => ({
  file,
  code: readFileSync(resolveMutationTestBundlePath(directory, file), "utf8"),
}));
// Unit tests kill mutants most cheaply, so they run first. Smaller bundles run before larger ones.
const rankFile = (file: string) =>
  mutatedDirectories.some((name) => file.startsWith(`test/${name}`)) ? 0 : 1;
for (const { file, code } of sortBy(bundles, [
  ({ file }) => rankFile(file),
  ({ code }) => code.length,
])) {
  if (!listSurvivors().some((index) => code.includes(`isMutantActive(${index})`))) continue;
  await runFile(file);
  progress.finishedFiles.push(file);
  saveProgress();
  console.log(`${file}: ${listSurvivors().length} left after ${readCpuSeconds().toFixed(0)} CPU s`);
}
await runner.stop();
printReport();
