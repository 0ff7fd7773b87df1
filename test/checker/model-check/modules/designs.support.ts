import { readFileSync } from "node:fs";
import { dirname, extname, join } from "node:path";

import { expect } from "vitest";

import { codeCoverage } from "#checker/verdict/coverage.ts";
import { isViolation } from "#checker/verdict/result.ts";
import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import type { Row } from "#checker/model-check/check/result.ts";
import { decideOverallVerdict } from "#checker/model-check/check/primary-failure.ts";
import { formatCheckOutput } from "#checker/cli/output/check-output.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import { findCase } from "#test/support/corpus.ts";
import {
  planFor,
  runPlan,
  scaleSamples,
  selectTasks,
  type AnyVariant,
} from "#test/support/plan.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { writeFile } from "./modules.support.ts";
import { resolveExampleVariantPath } from "./support.ts";

export const examplePath = resolveExampleVariantPath("lease.variant.ts");

let edits = 0;

/** Writes a copy of a module with one change, and returns its path. */
export function edit(old: string, replacement: string, path = findCase("promised-lease")): string {
  const source = readFileSync(path, "utf8");
  expect(source).toContain(old);
  const edited = source.replace(old, replacement).replaceAll('from "./', `from "${dirname(path)}/`);
  return writeFile(edited, `edit-${++edits}${extname(path)}`);
}

/** Writes a file that the guide shows, and returns its path. */
export function copyFromGuide(name: string): string {
  const guide = readFileSync(join(repositoryRoot, "checker/docs/designs.md"), "utf8");
  return writeFile(guide.split(` file=${name}\n`)[1]!.split("```")[0]!, name);
}

/** A part of a check. */
export type Part = CheckRequestOptions & {
  /** The searches to run, as `selectTasks` names them. Default: all. */
  readonly row?: string | readonly string[];
  readonly property?: string;
  /** Multiplies the size of each sample. */
  readonly scale?: number;
};

/**
 * Runs a part of a check, and replays its main counterexample. It throws if the module breaks its contract.
 * Unlike `verdict`, the answer in `found` leaves aside the code that this part never runs.
 */
export async function checkPart(
  variant: AnyVariant,
  { row, property, scale = 1, ...options }: Part,
) {
  const whole = planFor(variant, property ? { ...options, properties: [property] } : options);
  const plan = row === undefined ? whole : selectTasks(whole, ...[row].flat());
  const outcome = await runPlan(scaleSamples(plan, scale));

  const { culprit } = outcome;
  if (culprit?.cause === "error") throw new Error(culprit.reason);
  if (culprit !== undefined && isViolation(culprit)) {
    const custom = plan.request.customProperties.find((each) => "checkState" in each);
    expect(verifyTrace(culprit.trace, custom)).toMatchObject({ ok: true, isViolation: true });
  }

  const results = outcome.results.filter((result) => result.property !== codeCoverage);
  return { ...outcome, found: decideOverallVerdict({ ...outcome, results }) };
}

/** Returns the screen of a check on one line. */
export const formatScreen = (row: Row, verbose = false): string =>
  formatCheckOutput([row], { elapsedMs: 0, verbose }).replaceAll(/\s+/g, " ");
