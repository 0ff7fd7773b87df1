/**
 * Says what a check of a variant module never ran. A verdict is about the module's change only if a
 * search or a proof executed that change.
 */

import { groupBy, isEqual, uniqWith } from "es-toolkit";

import type { RaftVariant } from "../../model/cluster/variants.ts";
import type { CheckConfigurationSummary } from "../../traces/format/documents.ts";
import { deriveVerdict } from "../properties/evidence.ts";
import { listModuleStatements } from "../variants/load.ts";
import type { Finding, Question } from "../methods/method.ts";
import type { MethodRun } from "./answer.ts";

export const unchangedVacuity = "no checked step of the module differed from the built-in one";

/** What the exhaustive searches and the proofs of a check have left out. */
interface UncheckedCode {
  readonly unreached: NonNullable<CheckConfigurationSummary["unreached"]>;
  /** Whether every step that they took had the result of the built-in step. */
  readonly isUnchanged: boolean;
  /** Whether this is a default check, whose verdicts on any network speak for the whole module. */
  readonly isDefaultCheck: boolean;
}

/**
 * Combines the coverage of the runs that covered their whole scope for some property. A search for
 * counterexamples never does, nor does a proof that fails or a search that a limit stops.
 *
 * @returns null if the variant is not a module, or if there is no such run.
 */
export function findUncheckedCode(
  questions: readonly Question[],
  runs: readonly MethodRun[],
): UncheckedCode | null {
  const counted = runs.flatMap(({ findings, coverage }) =>
    findings.some(({ violation, gaps }) => violation === null && gaps.length === 0)
      ? (coverage ?? [])
      : [],
  );
  if (counted.length === 0) return null;
  const executed = counted.reduce((union, { statements }) => union | statements, 0n);
  return {
    unreached: listUnreached(questions[0]!.setup.variant, executed),
    isDefaultCheck: questions.some(({ scope }) => scope.kind === "sample"),
    isUnchanged: !counted.some(({ differs }) => differs),
  };
}

/** Lists the lines of a module that have a statement whose bit is not in `executed`. */
export function listUnreached(variant: RaftVariant, executed: bigint): UncheckedCode["unreached"] {
  const statements = listModuleStatements(variant)!.filter(({ bit }) => (executed & bit) === 0n);
  return uniqWith(
    statements.map(({ file, line }) => ({ file, line })),
    isEqual,
  );
}

/** Adds to a finding that would hold what the check has left out. */
export function addUncheckedCode(
  finding: Finding,
  { scope }: Question,
  unchecked: UncheckedCode | null,
): Finding {
  if (unchecked === null || deriveVerdict(finding) !== "holds") return finding;
  const { unreached, isUnchanged, isDefaultCheck } = unchecked;
  const vacuity = isUnchanged ? unchangedVacuity : null;
  if (unreached.length === 0) return { ...finding, vacuity };
  const text = `no exhaustive search or proof executed the statements at ${formatLocations(unreached)}`;
  if (isUnchanged || !isDefaultCheck || scope.kind !== "anyNetwork")
    return { ...finding, vacuity, notes: [text, ...(finding.notes ?? [])] };
  const advice = "check them in a scenario, and exempt them with /* c8 ignore next */";
  return { ...finding, gaps: [`${text}; ${advice}`], notes: [] };
}

/** The number of locations that a sentence lists. The JSON report has all of them. */
const maxListed = 30;

/** Formats locations as in "a.ts:3, 7; b.ts:12". */
export function formatLocations(locations: CheckConfigurationSummary["unreached"] = []): string {
  const listed = Object.entries(groupBy(locations.slice(0, maxListed), ({ file }) => file))
    .map(([file, group]) => `${file}:${group.map(({ line }) => line).join(", ")}`)
    .join("; ");
  return locations.length > maxListed
    ? `${listed} and ${locations.length - maxListed} more`
    : listed;
}
