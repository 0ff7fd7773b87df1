/** Finds the statements of a variant module that never ran, and names them for the user. */

import { groupBy, isEqual, uniqWith } from "es-toolkit";

import type { ModuleCoverage } from "#checker/core/variant-steps/loaded-module.ts";
import type { TaskSummary } from "#checker/reports/check-schema.ts";
import { listModuleStatements } from "#checker/variants/load.ts";
import type { RaftVariant } from "#model/cluster/variants.ts";

/** Lines of source code, each with its file. */
export type CodeLocations = NonNullable<TaskSummary["unreached"]>;

/**
 * Lists the lines with a statement that none of the records contains. The code that reports a failed
 * assertion is meant never to run, so it is listed only with `includesAssertions`.
 */
export function listUnreached(
  variant: RaftVariant,
  records: readonly ModuleCoverage[],
  { includesAssertions = false } = {},
): CodeLocations {
  const locations = listModuleStatements(variant)!
    .filter(({ isAssertion }) => includesAssertions || !isAssertion)
    .filter(({ bit }) => !records.some(({ statements }) => statements & bit))
    .map(({ file, line }) => ({ file, line }));
  return uniqWith(locations, isEqual);
}

/** The number of locations that a sentence lists. The JSON report has all of them. */
const maxListed = 30;

/** Formats locations as in "a.ts:3, 7; b.ts:12". */
export function formatLocations(locations: CodeLocations = []): string {
  const listed = Object.entries(groupBy(locations.slice(0, maxListed), ({ file }) => file))
    .map(([file, group]) => `${file}:${group.map(({ line }) => line).join(", ")}`)
    .join("; ");
  const unlisted = locations.length - maxListed;
  return unlisted > 0 ? `${listed} and ${unlisted} more` : listed;
}
