/** Runs one fuzz case. The seed and the case number determine its input. */

import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { createSeededRandom } from "../../checker/check/simulate.ts";
import type { SeededRandom } from "../../checker/check/simulate.ts";
import { fuzzTargets } from "./targets.ts";
import type { FuzzTargetName } from "./targets.ts";

export interface FuzzFailure {
  readonly number: number;
  readonly kind: string;
  readonly violation: string;
}

/** A case needs well under a second. The margin allows for slow machines. */
const maxCpuSeconds = 15;

/** The relative frequency of each target. */
const shares: Readonly<Record<FuzzTargetName, number>> = {
  log: 4,
  "generated log": 3,
  "compressed log": 2,
  "validated log": 1,
  trace: 3,
  recording: 3,
  variant: 1,
  scenario: 1,
  plan: 1,
  report: 1,
};

const names = (Object.keys(shares) as FuzzTargetName[]).flatMap((name) =>
  Array.from({ length: shares[name] }, () => name),
);

/** Runs a case in a new folder under `top`. Returns its failure, or null. */
export async function runFuzzCase(
  seed: number,
  number: number,
  top: string,
): Promise<FuzzFailure | null> {
  const name = names[number % names.length] ?? "log";
  const random = createSeededRandom(seed * 2 ** 21 + number);
  const folder = mkdtempSync(join(top, "case-"));
  const before = process.cpuUsage();
  const breach = await runTarget(name, random, folder);
  const used = process.cpuUsage(before);
  const seconds = (used.user + used.system) / 1e6;
  const outside = readdirSync(top).find((entry) => join(top, entry) !== folder);
  const found =
    breach ??
    (seconds > maxCpuSeconds ? `it took ${seconds.toFixed(1)} s of a processor` : null) ??
    (outside === undefined ? null : `it wrote ${outside} outside its folder`);
  if (found === null) rmSync(folder, { recursive: true });
  return found === null ? null : { number, kind: name, violation: found };
}

async function runTarget(
  name: FuzzTargetName,
  random: SeededRandom,
  folder: string,
): Promise<string | null> {
  try {
    return await fuzzTargets[name](random, folder);
  } catch (error) {
    return `it threw ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`;
  }
}

/** Creates the parent of the cases' folders. */
export const createFuzzFolder = (): string => mkdtempSync(join(tmpdir(), "quorate-hostile-"));
