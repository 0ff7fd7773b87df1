/**
 * Compares the proof of safety on any network with long random runs, on mutants of `model/raft`. It
 * exits with 1 if the proof accepts a mutant that the runs show to be unsafe. Usage: `npm run
 * mutation:safety -- [--seed S] [--size N] [--executions N]`.
 */

import assert from "node:assert/strict";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";

import { countBy } from "es-toolkit";

import { bundleTestsWithMutants, resolveMutationTestBundlePath } from "./bundle.ts";
import { MutantTestRunner, readCpuSeconds } from "./runner.ts";
import { drawMutantSample, formatMutant } from "./sample.ts";

const { values: options } = parseArgs({
  options: {
    seed: { type: "string", default: "1" },
    size: { type: "string", default: "200" },
    executions: { type: "string", default: "2000" },
  },
});
for (const [name, value] of Object.entries(options))
  assert.match(value, /^[1-9]\d*$/, `--${name}: expected a positive integer`);
process.env["QUORATE_EXECUTIONS"] = options.executions;

const [workerFile, checksFile] = [
  "test/tools/mutation/worker.ts",
  "test/tools/mutation/safety-checks.ts",
];
const directory = resolve("coverage", `mutation-safety-${options.seed}-${options.size}`);
const sample = await drawMutantSample(options.seed, Number(options.size), ["model/raft"]);
await bundleTestsWithMutants([workerFile, checksFile], sample, directory);
const bundleUrl = pathToFileURL(resolveMutationTestBundlePath(directory, checksFile)).href;
const runner = new MutantTestRunner(
  resolveMutationTestBundlePath(directory, workerFile),
  sample.mutants.length,
);

const checkPositions = { original: 0, random: 1, proof: 2 };
function runCheck(check: keyof typeof checkPositions, active: number[], maxCpuSeconds: number) {
  const from = checkPositions[check];
  return runner.run({ bundleUrl, active, from, to: from + 1 }, maxCpuSeconds);
}

const baseline = await runCheck("original", [], Infinity);
const baselineProof = await runCheck("proof", [], Infinity);
assert.deepEqual([baseline.outcome, baselineProof.outcome], ["passed", "passed"]);

const missed = "unsafe, caught only at random";

async function classify(mutant: number): Promise<string> {
  if (!baseline.reached.has(mutant)) return "the same random runs as the original";
  const random = await runCheck("random", [mutant], baseline.cpuSeconds);
  if (random.outcome === "passed") return "no violation in the random runs";
  if (random.test.index === -1) return "fails to load";
  if (random.outcome === "timeout") return "random runs time out";
  const proof = await runCheck("proof", [mutant], 5 * baselineProof.cpuSeconds);
  if (proof.outcome === "timeout") return "unsafe, the proof times out";
  return proof.outcome === "passed" ? missed : "unsafe, caught by the proof";
}

console.log(`Seed ${options.seed}: ${sample.mutants.length} of ${sample.population} mutants`);
const classes: string[] = [];
for (const [i, mutant] of sample.mutants.entries()) {
  classes.push(await classify(i));
  console.log(`${i + 1}. ${classes[i]}: ${formatMutant(mutant)}`);
}
await runner.stop();
console.table(countBy(classes, String));
console.log(`${readCpuSeconds().toFixed(0)} CPU s. An exception counts as a violation.`);
process.exitCode = classes.includes(missed) ? 1 : 0;
