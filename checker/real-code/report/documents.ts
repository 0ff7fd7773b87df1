/**
 * Builds the JSON documents of a search: the saved run of each failure, and report.json.
 *
 * The terminal output, the HTML report and junit.xml are all rendered from these, so they cannot disagree.
 * Users attach the documents to bug reports, so we omit the adapter's arguments, which may hold a secret.
 */

import { basename } from "node:path";

import { pick, sortBy } from "es-toolkit";

import { violationOf, type Failure } from "#checker/real-code/failures/investigate.ts";
import { recordRun } from "#checker/real-code/failures/record.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { describeSymptom, resembles } from "#checker/real-code/failures/signature.ts";
import { helloSchema, type Hello } from "#checker/real-code/protocol/schema.ts";
import { propertyNames, type PropertyName } from "#checker/real-code/run/properties.ts";
import type { CountedKnownFailure, KnownFailure } from "#checker/real-code/search/failure-list.ts";
import type { SearchOptions, TestOutcome } from "#checker/real-code/search/search.ts";
import { decide } from "#checker/verdict/decide.ts";
import { decideFailure, isConfirmed } from "#checker/verdict/real-code.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { listNotChecked, listPossibleSituations } from "./not-checked.ts";
import { listNamedProperties, listTestResults } from "./results.ts";
import type { ReportedFailure, TestReport } from "./schema.ts";

export function toSavedRun({
  run,
  replays,
  isShrunk,
}: Pick<Failure, "run" | "replays" | "isShrunk">): SavedRun {
  const { property, message, variety, panic, errorOutput } = run.violation!;
  const { hello, skip, maxRounds } = run.options;
  return {
    format: "quorate-run",
    version: 1,
    property,
    reason: toPlainLine(message),
    variety,
    ...(panic?.place !== undefined && { place: panic.place }),
    replays: { ...replays },
    isShrunk,
    hello: pick(hello, Object.keys(helloSchema.properties) as (keyof Hello)[]),
    ...(errorOutput && { errorOutput }),
    skip,
    ...(maxRounds !== undefined && { maxRounds }),
    ...recordRun(run),
  };
}

/** Puts confirmed failures first. Among those, one that a client would notice comes before a broken internal rule. */
export const sortFailures = (failures: readonly Failure[]): Failure[] =>
  sortBy(failures, [
    (failure) => Number(!isConfirmed(failure)),
    (failure) => propertyNames.indexOf(violationOf(failure).property),
  ]);

export const identifyAdapter = (command: readonly string[], hello: Hello | null) => ({
  command: [basename(command[0]!)],
  ...(hello?.name && { name: hello.name }),
});

export interface FailurePaths {
  /** Where each failure of this search is saved. */
  readonly paths: ReadonlyMap<Failure, string>;
  /** The runs that other searches have left in the same folder. */
  readonly earlier: readonly string[];
  /** The files of `--known` that no longer fail. */
  readonly notReproduced: readonly string[];
}

export function buildTestReport(
  result: TestOutcome,
  options: SearchOptions,
  { paths, earlier, notReproduced }: FailurePaths,
  seconds: number,
): TestReport {
  const { statistics, earlyEnd } = result;
  const { firstDifference, ...repeats } = statistics.repeats;
  const { count: errorCount, first: firstError } = statistics.loggedErrors;
  const notChecked = listNotChecked(result, options);
  const isChecked = (name: PropertyName): boolean =>
    notChecked.every(({ names }) => !names.includes(name)) &&
    (name !== "ElectionRounds" || options.maxRounds !== undefined);

  const findings: Omit<TestReport, "answer"> = {
    format: "quorate-test-report",
    version: 1,
    ...(options.maxRounds !== undefined && { maxRounds: options.maxRounds }),
    ...identifyAdapter(options.command, result.hello),
    seed: options.seed,
    runs: statistics.runs,
    steps: result.steps,
    clusterSizes: [...statistics.clusterSizes].sort(),
    ...(earlyEnd !== null && { earlyEnd }),
    failures: sortFailures(result.failures).map((each) =>
      summarizeFailure(each, paths.get(each), result.known),
    ),
    ...(result.known.length > 0 && { known: result.known.map(summarizeKnown) }),
    ...(notReproduced.length > 0 && { lapsedFiles: notReproduced }),
    ...(earlier.length > 0 && { earlierFiles: earlier }),
    ...(result.hasCutRecovery && { hasCutRecovery: true }),
    ...pick(statistics, ["exercised", "recoveries", "incidents"]),
    incidentsByKind: [...statistics.incidentsByKind].map(([kind, counts]) => ({ kind, ...counts })),
    ...(firstError && { loggedErrors: { count: errorCount, first: firstError } }),
    passingRuns: statistics.passing.runs,
    passingRunsByTag: Object.fromEntries(statistics.passing.byTag),
    ...(statistics.hasIdleRestarts && { hasIdleRestarts: true }),
    situations: listPossibleSituations(result, options),
    actions: [...statistics.actions].map(([name, counts]) => ({ name, ...counts })),
    ...(result.unreachedGoals && { unreachedGoals: result.unreachedGoals }),
    ...(result.sweep && { sweep: result.sweep }),
    messages: Object.fromEntries(statistics.messagesByType),
    checked: propertyNames.filter(isChecked),
    notChecked,
    fields: [...statistics.fields].sort(),
    unknownFields: [...statistics.unknownFields],
    repeats: { ...repeats, ...(firstDifference && { firstDifference: firstDifference.text }) },
    run: { seconds: Number(seconds.toFixed(1)), jobs: options.jobs },
  };
  const { verdict: answer } = decide(listTestResults(findings), listNamedProperties(findings));
  return { answer, ...findings };
}

function summarizeFailure(
  failure: Failure,
  file: string | undefined,
  known: readonly KnownFailure[],
): ReportedFailure {
  const { property, message } = violationOf(failure);
  const { tags } = describeSymptom(failure.run);
  const resembledFiles = listResembledFiles(failure, known);
  return {
    property,
    verdict: decideFailure(failure),
    reason: toPlainLine(message),
    ...pick(failure, ["runs", "foundAfter", "replays", "isShrunk"]),
    steps: failure.run.schedule.steps.length,
    ...(file !== undefined && { file }),
    ...(tags.length > 0 && { tags }),
    ...(resembledFiles.length > 0 && { resembles: resembledFiles }),
  };
}

/** Lists the files of `--known` that did not suppress this failure, but that may show the same bug. */
export function listResembledFiles({ run }: Failure, known: readonly KnownFailure[]): string[] {
  const symptom = describeSymptom(run);
  return known.filter(({ signature }) => resembles(symptom, signature)).map(({ path }) => path);
}

function summarizeKnown({
  path,
  property,
  reason,
  runs,
  signature: { tags },
}: CountedKnownFailure) {
  return { property, reason, runs, file: path, ...(tags.length > 0 && { tags }) };
}
