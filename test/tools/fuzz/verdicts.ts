/** Compares `check` with the reference checker on a generated scenario, variant and module. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { Random, lowChancePercent, highChancePercent } from "#checker/core/random.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import {
  compare,
  listDisagreements,
  unlessRejected,
  type Comparison,
  type Pair,
} from "#test/reference/compare.support.ts";
import { explore } from "#test/reference/graph.ts";
import { createModel } from "#test/reference/model.ts";
import { generateModule } from "./generate-module.ts";
import { generateScenario } from "./generate-scenario.ts";
import type { FuzzFailure } from "./run.ts";

const maxStates = 600;

const variants = [
  "etcd-3.1.4",
  "etcd-3.4",
  "etcd-3.4+prevote",
  "etcd-3.5",
  "etcd-3.6",
  "etcd-3.6",
  "etcd-3.6+no-check-quorum",
  "etcd-3.6+append-time",
  "etcd-3.6+joint",
  "etcd-3.6+joint+append-time",
  "raft-basic",
];

/** Writes the files of a case. Most scenarios are small enough for a complete search. */
function generatePair(random: Random, directory: string): Pair {
  const scenario = join(directory, "scenario.json");
  for (;;) {
    const variant = random.pick(variants);
    const { document, options } = generateScenario(random, variant);
    writeFileSync(scenario, JSON.stringify(document, null, 2));
    const model = unlessRejected(() =>
      createModel(resolveModelOptions(variant, { scenario, ...options })),
    );
    if (model === null) continue;
    const graph = explore([model.initial], model.keyOf, model.listSuccessors, maxStates / 2);
    if (graph.open.length > 0 && random.chance(highChancePercent)) continue;
    if (random.chance(2 * lowChancePercent)) return { variant, scenario, ...options };
    const module = join(directory, "variant.mjs");
    writeFileSync(module, generateModule(random, variant, graph));
    return { variant: module, scenario, ...options };
  }
}

/**
 * Runs the case that a seed and a number determine, in a new directory under `root`. If it fails,
 * the directory keeps the files that the failure's calls name.
 */
export async function runVerdictCase(
  seed: number,
  number: number,
  root: string,
): Promise<{ comparisons: Comparison[]; failure: FuzzFailure | null }> {
  const directory = mkdtempSync(join(root, "case-"));
  const pair = generatePair(new Random(seed * 2 ** 21 + number), directory);
  const problems: string[] = [];
  const comparisons = await compare(pair, maxStates).catch((error: Error) => {
    problems.push(`${JSON.stringify(pair)}: ${error.stack}`);
    return [];
  });
  problems.push(...listDisagreements(comparisons));
  if (problems.length === 0) rmSync(directory, { recursive: true });
  const failure = { number, target: "verdict", violation: ["", ...problems].join("\n  ") };
  return { comparisons, failure: problems.length === 0 ? null : failure };
}
