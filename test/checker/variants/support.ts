import { fileURLToPath } from "node:url";

import { expect } from "vitest";

import type { CheckReport } from "#checker/check/report/schema.ts";
import type { PropertyResult } from "#checker/reports/check-schema.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";

/** Returns the absolute path of a file in checker/examples/variants. */
export function resolveExampleVariantPath(name: string): string {
  return fileURLToPath(new URL(`../../../checker/examples/variants/${name}`, import.meta.url));
}

/**
 * Runs `quorate check` and parses its JSON report. `options` is split into arguments at spaces, and
 * `paths` are appended without splitting.
 */
export async function runCheckAndParseReport(variant: string, options: string, ...paths: string[]) {
  const { code, out, err } = await runQuorate(
    "check",
    variant,
    "--json",
    "--quiet",
    ...options.split(" "),
    ...paths,
  );
  expect(code, err).not.toBe(2);
  const report = JSON.parse(out) as CheckReport;
  const result = (name: string): PropertyResult =>
    report.results.find(({ property }) => property === name) ??
    expect.fail(`no result for ${name}`);
  const isNormalized = report.explorations.some(({ reductions }) =>
    reductions?.includes("term normalization"),
  );
  return { code, report, result, isNormalized };
}
