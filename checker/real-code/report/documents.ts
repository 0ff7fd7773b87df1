/** Builds the documents of a search: the file of each failure, and the report. */

import { basename } from "node:path";

import { groupBy, pick, sortBy, sumBy } from "es-toolkit";

import { violationOf, type Failure } from "#checker/real-code/failures/investigate.ts";
import { recordRun } from "#checker/real-code/failures/record.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { helloSchema, type Hello, type OptionalOp } from "#checker/real-code/protocol/schema.ts";
import {
  fieldsByProperty,
  livenessProperties,
  propertyNames,
  type PropertyName,
} from "#checker/real-code/run/properties.ts";
import { riskySituations } from "#checker/real-code/random/effects.ts";
import type { KnownFailure } from "#checker/real-code/search/failure-list.ts";
import { createFeatureCheck, removableParts } from "#checker/real-code/random/features.ts";
import type { SearchOptions, TestOutcome } from "#checker/real-code/search/search.ts";
import { decide } from "#checker/verdict/decide.ts";
import { decideFailure, isConfirmed } from "#checker/verdict/real-code.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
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

/** Confirmed failures come first. Of those, one that a client would notice says more than a rule that was broken. */
export const sortFailures = (failures: readonly Failure[]): Failure[] =>
  sortBy(failures, [
    (failure) => Number(!isConfirmed(failure)),
    (failure) => propertyNames.indexOf(violationOf(failure).property),
  ]);

/** Names an adapter in a document. Those are sent to others, and an argument of its command may be a secret. */
export const identifyAdapter = (command: readonly string[], hello: Hello | null) => ({
  command: [basename(command[0]!)],
  ...(hello?.name && { name: hello.name }),
});

export interface FailurePaths {
  /** Where the failures of this search are saved, and those of earlier ones in the same folder. */
  readonly paths: ReadonlyMap<Failure, string>;
  readonly earlier: readonly string[];
  /** The known failures that are gone. */
  readonly lapsed: readonly string[];
}

export function buildTestReport(
  result: TestOutcome,
  options: SearchOptions,
  { paths, earlier, lapsed }: FailurePaths,
  seconds: number,
): TestReport {
  const { statistics, earlyEnd } = result;
  const { firstDifference, ...repeats } = statistics.repeats;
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
    failures: sortFailures(result.failures).map((each) => summarizeFailure(each, paths.get(each))),
    ...(result.known.length > 0 && { known: result.known.map(summarizeKnown) }),
    ...(lapsed.length > 0 && { lapsedFiles: lapsed }),
    ...(earlier.length > 0 && { earlierFiles: earlier }),
    ...(result.hasCutRecovery && { hasCutRecovery: true }),
    ...pick(statistics, ["exercised", "recoveries", "incidents"]),
    ...(statistics.hasIdleRestarts && { hasIdleRestarts: true }),
    situations: listSituations(result, options),
    ...(result.sweep && { sweep: result.sweep }),
    messages: Object.fromEntries(statistics.messagesByType),
    checked: propertyNames.filter(isChecked),
    notChecked,
    fields: [...statistics.fields].sort(),
    unknownFields: [...statistics.unknownFields],
    repeats: { ...repeats, ...(firstDifference && { firstDifference: firstDifference.text }) },
    run: { seconds: Number(seconds.toFixed(1)), jobs: options.jobs },
  };
  const { answer } = decide(listTestResults(findings), listNamedProperties(findings));
  return { answer, ...findings };
}

function summarizeFailure(failure: Failure, file: string | undefined): ReportedFailure {
  const { property, message } = violationOf(failure);
  return {
    property,
    verdict: decideFailure(failure),
    reason: toPlainLine(message),
    ...pick(failure, ["runs", "foundAfter", "replays", "isShrunk"]),
    steps: failure.run.schedule.steps.length,
    ...(file !== undefined && { file }),
  };
}

const summarizeKnown = ({ path, saved, runs }: KnownFailure) => ({
  ...pick(saved, ["property", "reason"]),
  runs,
  file: path,
});

type Exercise = keyof TestReport["exercised"];

/** What each count needs of the adapter, and what a screen calls it. */
export const exercises: Readonly<Record<Exercise, { noun: string; ops: readonly OptionalOp[] }>> = {
  elections: { noun: "election", ops: [] },
  writes: { noun: "write", ops: [] },
  restarts: { noun: "restart", ops: [] },
  snapshots: { noun: "snapshot", ops: ["compact"] },
  reads: { noun: "read", ops: ["read"] },
  membershipChanges: { noun: "membership change", ops: ["add", "remove"] },
  learners: { noun: "learner", ops: ["addLearner"] },
  transfers: { noun: "transfer", ops: ["transfer"] },
  stalls: { noun: "stalled disk", ops: ["stall"] },
  jobs: { noun: "pending job", ops: ["finish"] },
};

/** Leaves out the situations that cannot come about or be seen. "Not checked" names what those lack. */
function listSituations(
  { hello, statistics }: TestOutcome,
  { without, members }: SearchOptions,
): TestReport["situations"] {
  if (hello === null) return [];
  const may = createFeatureCheck(hello, without);
  return riskySituations.flatMap(({ name, needs = [], field, isLocal }, i) => {
    const isVisible = field === undefined || statistics.fields.has(field);
    const isPossible = needs.every(may) && isVisible && (isLocal || allowsPeers(members));
    return isPossible ? [{ name, count: statistics.situations[i]! }] : [];
  });
}

function listNotChecked(result: TestOutcome, options: SearchOptions): TestReport["notChecked"] {
  if (result.hello === null)
    return [{ names: propertyNames, reason: 'because the adapter has not answered "hello"' }];

  const gaps = [
    ...(Object.keys(exercises) as Exercise[]).map((exercise) => ({
      name: `${exercises[exercise].noun}s`,
      reason: explainMissingExercise(exercise, result, options),
    })),
    ...(["late", "sweep", "random"] as const).map((part) => ({
      name: removableParts[part],
      reason: options.without.includes(part) ? leftOut : null,
    })),
    { name: "additions of new members", reason: explainMissingAdditions(result, options) },
    ...propertyNames.map((name) => ({
      name,
      reason: explainMissingProperty(name, result, options),
    })),
    {
      name: "recovery after one of two voters has removed itself",
      reason: result.hello.limits?.includes("two-voters") ? 'which "limits" excuses' : null,
    },
  ];
  const byReason = groupBy(
    gaps.filter(({ reason }) => reason !== null),
    ({ reason }) => reason!,
  );
  return Object.entries(byReason).map(([reason, own]) => ({
    names: own.map(({ name }) => name),
    reason,
  }));
}

const leftOut = "which you left out";
const notShown = "which no answer has shown";
const noSpares = "because --members leaves no spares";

const allowsPeers = (sizes: SearchOptions["members"]): boolean =>
  sizes?.some((size) => size > 1) ?? true;

function explainMissingExercise(
  exercise: Exercise,
  { hello, statistics }: TestOutcome,
  { without, members }: SearchOptions,
): string | null {
  if (exercise === "restarts" && statistics.hasIdleRestarts) return "which changed nothing";
  if (statistics.exercised[exercise] > 0) return null;
  const { ops } = exercises[exercise];
  const listed = ops.filter((op) => hello?.ops?.includes(op));
  if (ops.length > 0 && listed.length === 0) return "which the adapter does not list";

  const moves = exercise === "restarts" ? (["restart"] as const) : listed;
  const isLeftOut = moves.length > 0 && !moves.some(createFeatureCheck(hello!, without));
  if (isLeftOut) return leftOut;
  if (members !== undefined && exercise === "learners" && !hello?.ops?.includes("demote"))
    return noSpares;
  const needsPeer = ["membershipChanges", "learners", "transfers"].includes(exercise);
  if (needsPeer && !allowsPeers(members)) return "because --members allows only one member";
  // A job cannot be requested, only ended.
  if (ops.length === 0 || exercise === "jobs") return notShown;
  const requests = sumBy(ops, (op) => statistics.commandsByOp.get(op) ?? 0);
  if (requests === 0) return "which the search has not got to";
  return `${notShown} after ${formatCountWithNoun(requests, "request")}`;
}

function explainMissingAdditions(
  { hello }: TestOutcome,
  { members }: SearchOptions,
): string | null {
  return hello?.ops?.includes("add") && members !== undefined ? noSpares : null;
}

/** Returns why a search has not checked a property, or null if it has. */
export function explainMissingProperty(
  name: PropertyName,
  { hello, statistics, failures }: TestOutcome,
  { skip, maxRounds }: SearchOptions,
): string | null {
  if (skip.includes(name)) return leftOut;
  if (failures.some((failure) => violationOf(failure).property === name)) return null;
  if (name === "ElectionRounds" && maxRounds === undefined) return null;
  if (name === "CommittedOnMajority" && hello?.limits?.includes("own-quorums"))
    return "because the library has its own quorums";
  if (name === "ClientsGetAnswers" && !hello?.answers?.length)
    return 'because hello has no "answers"';

  const missing = fieldsByProperty[name].filter((field) => !statistics.fields.has(field));
  if (missing.length > 0) return `because no answer has "${missing[0]}"`;
  const needsRecovery = livenessProperties.includes(name) || name === "ElectionRounds";
  return needsRecovery && statistics.recoveries.runs === 0 ? "because no run has recovered" : null;
}
