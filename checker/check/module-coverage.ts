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
import type { ModuleCoverage } from "../variants/coverage.ts";
import { refutesSafety } from "./answer.ts";
import type { MethodRun } from "./answer.ts";

const unchangedText = "no checked step of the module differed from the built-in one";

/** What a check has left out. */
interface UncheckedCode {
  /** The statements that never ran. */
  readonly unreached: NonNullable<CheckConfigurationSummary["unreached"]>;
  /** Why the random search of a default check does not speak for the whole module, or null. */
  readonly gap: string | null;
  /** Why the verdicts of any other check say nothing about the module, or null. */
  readonly vacuity: string | null;
  /** What the exhaustive searches and the proofs have left out, or null. */
  readonly note: string | null;
}

/**
 * Combines the coverage of the runs that covered their whole scope for some property, and of the
 * samples of a default check. A proof that fails does not count, nor a search that a limit stops.
 *
 * @returns null if the variant is not a module, or if there is no such run.
 */
export function findUncheckedCode(
  questions: readonly Question[],
  answers: readonly (readonly MethodRun[])[],
): UncheckedCode | null {
  const complete = answers
    .flat()
    .filter(({ findings }) =>
      findings.some(({ violation, gaps }) => !violation && gaps.length === 0),
    )
    .flatMap(({ coverage }) => coverage ?? []);
  const sampled = answers
    .filter((runs, i) => samplesSafety(questions[i]!) && !refutesSafety(questions[i]!, runs))
    .flatMap((runs) => runs.flatMap(({ coverage }) => coverage ?? []));
  const all = [...complete, ...sampled];
  if (all.length === 0) return null;
  const { variant } = questions[0]!.setup;
  const [unreached, unsearched] = [listUnreached(variant, all), listUnreached(variant, complete)];
  const unchanged = all.some(({ differs }) => differs) ? null : unchangedText;
  let note: string | null = null;
  if (unsearched.length > 0)
    note = `no exhaustive search or proof executed the statements at ${formatLocations(unsearched)}`;
  else if (unchanged === null && !complete.some(({ differs }) => differs))
    note = "only random executions had steps that differed from the built-in ones";
  if (sampled.length === 0) return { unreached, gap: null, vacuity: unchanged, note };
  const missed =
    `a statement, branch or operand at ${formatLocations(unreached)} never ran; ` +
    "check it in a scenario, or exempt its line with /* c8 ignore next */";
  return { unreached, gap: unreached.length > 0 ? missed : unchanged, vacuity: null, note };
}

/** A statement that ran only in the search for traps was not checked against any invariant. */
const samplesSafety = ({ scope, properties }: Question): boolean =>
  scope.kind === "sample" && properties.some(({ kind }) => kind === "safety");

/** Lists the lines of a module that have a statement which none of the records contains. */
function listUnreached(variant: RaftVariant, records: readonly ModuleCoverage[]) {
  const executed = records.reduce((union, { statements }) => union | statements, 0n);
  const statements = listModuleStatements(variant)!.filter(({ bit }) => (executed & bit) === 0n);
  return uniqWith(
    statements.map(({ file, line }) => ({ file, line })),
    isEqual,
  );
}

/** Adds to the finding of a sample, or to one that would hold, what the check has left out. */
export function addUncheckedCode(
  finding: Finding,
  { scope }: Question,
  unchecked: UncheckedCode | null,
): Finding {
  if (unchecked === null || finding.violation !== null) return finding;
  const { gap, vacuity, note } = unchecked;
  if (scope.kind === "sample" && gap !== null) return { ...finding, gaps: [gap, ...finding.gaps] };
  if (deriveVerdict(finding) !== "holds") return finding;
  return {
    ...finding,
    vacuity,
    notes: [...(note === null ? [] : [note]), ...(finding.notes ?? [])],
  };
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
