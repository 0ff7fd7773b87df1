/** Runs one fuzz case. The seed and the case number determine its input. */

import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { createSeededRandom, type SeededRandom } from "#test/support/random-walks.ts";
import { fuzzTargets, type FuzzTargetName } from "./targets.ts";

export interface FuzzFailure {
  readonly number: number;
  readonly target: string;
  readonly violation: string;
}

/**
 * The CPU time limit per case. A case normally takes well under a second, so this leaves a wide
 * margin for slow machines.
 */
const maxCpuSeconds = 15;

/** The relative frequency of each target. */
const weights: Readonly<Record<FuzzTargetName, number>> = {
  log: 4,
  "generated log": 3,
  "compressed log": 2,
  "validated log": 1,
  trace: 3,
  variant: 1,
  scenario: 1,
  report: 1,
};

const names = (Object.keys(weights) as FuzzTargetName[]).flatMap((name) =>
  Array.from({ length: weights[name] }, () => name),
);

/** Runs a case in a new directory under `root`. Returns its failure, or null if it passes. */
export async function runFuzzCase(
  seed: number,
  number: number,
  root: string,
): Promise<FuzzFailure | null> {
  const name = names[number % names.length]!;
  const random = createSeededRandom(seed * 2 ** 21 + number);
  const directory = mkdtempSync(join(root, "case-"));
  const before = process.cpuUsage();
  const targetViolation = await runTarget(name, random, directory);
  const used = process.cpuUsage(before);
  const seconds = (used.user + used.system) / 1e6;
  const outside = readdirSync(root).find((entry) => join(root, entry) !== directory);
  let violation = targetViolation;
  if (seconds > maxCpuSeconds) violation ??= `the case used ${seconds.toFixed(1)} s of CPU time`;
  if (outside !== undefined) violation ??= `the case wrote ${outside} outside its directory`;
  if (violation === null) rmSync(directory, { recursive: true });
  return violation === null ? null : { number, target: name, violation };
}

async function runTarget(
  name: FuzzTargetName,
  random: SeededRandom,
  directory: string,
): Promise<string | null> {
  try {
    return await fuzzTargets[name](random, directory);
  } catch (error) {
    return `uncaught exception: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`;
  }
}

/** Creates a temporary directory in which each fuzz case gets a subdirectory. */
export const createFuzzRootDirectory = (): string => mkdtempSync(join(tmpdir(), "quorate-fuzz-"));
