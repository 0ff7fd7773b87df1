/**
 * Writes the headline of a check, which is the first line of its output and of its HTML report. For
 * example:
 *
 *     FAIL  mine violates NoPanic: mn-1 panics.
 *     PASS  mine: no violation found. It declares no reads, so those were not tried.
 *
 * Many readers stop there, so the headline says what was checked, and carries the caveats without
 * which a PASS would mislead. Most helpers here return one such sentence with a leading space, or
 * "" if it does not apply.
 */

import { difference, union, uniq } from "es-toolkit";

import { codeCoverage, unmeasuredObject } from "#checker/verdict/coverage.ts";
import type { OverallVerdict } from "#checker/verdict/decide.ts";
import { isAboutSafety, isViolation } from "#checker/verdict/result.ts";
import {
  decideOverallVerdict,
  findPrimaryFailure,
} from "#checker/model-check/check/primary-failure.ts";
import { describeBug } from "#checker/model-check/check/known-bugs.ts";
import { isAboutOneScenario, type CheckRequest } from "#checker/model-check/check/check-request.ts";
import {
  fixesLivelock,
  isInTable,
  isLivelock,
  type Result,
  type Row,
} from "#checker/model-check/check/result.ts";
import { buildAskedSetup } from "#checker/model-check/check/suite/searches.ts";
import {
  eventuallyStableLeader,
  noStableLeader,
} from "#checker/core/properties/progress-properties.ts";
import { findProgressProperty, findProperty } from "#checker/core/properties/properties.ts";
import { matchesName } from "#checker/model-check/options/property-files.ts";
import { resolveScenario } from "#checker/model-check/options/setup.ts";
import { listUnsupported, type OptionalFeature } from "#model/cluster/variants/unsupported.ts";
import { endSentence, formatList } from "#traces/util/format.ts";
import { comparedMeasures, describeComparison, findComparison } from "./comparison.ts";
import { formatLacks } from "./differences.ts";
import { buildOutageReport } from "./outages.ts";
import { findShownBug } from "./known-bugs.ts";
import { nameBlamed } from "#checker/model-check/check/rollout/rollout-lines.ts";
import { coversOneScenario } from "./table.ts";

/** Returns what follows PASS, FAIL or UNKNOWN, as in "mine violates NoPanic: mn-1 panics.". */
export function formatHeadline(row: Row): string {
  const failure = findPrimaryFailure(row);
  if (failure !== undefined) return describeFailure(row, failure);
  return isOnlyEstimated([row]) ? describeEstimate(row) : describePass(row);
}

/**
 * Returns the parts that say what a row has checked. The user's options follow the scenario if there
 * is only one, and otherwise the variant.
 */
function describeSubject(row: Row) {
  const { request } = row;
  const isOneScenario = coversOneScenario(row);
  const subject = isOneScenario ? request.label : withChanges(request.label, request);
  return {
    /** The variant, as in "etcd-3.6 with members=5". */
    subject,
    /** The part of `subject` after the variant's name. A rolling upgrade replaces that name. */
    afterName: subject.slice(request.variant.name.length),
    /** A text such as " in the scenario rejoin", or "" for a whole suite. */
    scenario: isOneScenario ? ` in ${nameScenario([row])}` : "",
  };
}

function describeFailure(row: Row, failure: Result): string {
  const { subject, afterName, scenario } = describeSubject(row);
  const { rollout } = row.request.variant;
  const blamed = rollout === undefined ? subject : nameBlamed(rollout, failure) + afterName;
  const problem = `${describeOutcome(failure)}${scenario || locate(failure)}: ${explain(failure)}`;
  return (
    endSentence(`${blamed} ${problem}`) +
    describeBaseFailure(row, failure) +
    describeFixedLivelock(row, failure) +
    warnOfZeroDelay([row])
  );
}

function describeEstimate(row: Row): string {
  const { subject, scenario } = describeSubject(row);
  if (findComparison(row) !== undefined)
    return `${subject} ${stateDifference(row)}. No property was checked.`;
  return `Estimated time until ${subject} has a stable leader${scenario}. No property was checked.`;
}

function describePass(row: Row): string {
  const { subject, afterName, scenario } = describeSubject(row);
  const { variant, options } = row.request;
  const { rollout } = variant;

  const searched = listSearchedProperties(row);
  const properties = searched.length > 0 ? ` of ${formatList(searched, "or")}` : "";
  const extent = options.quick ? `${scenario} in a quick check` : scenario;
  const skipped = rollout === undefined ? listSkipped([row]) : listSkippedInRollout(row);
  const caveats =
    describeUntestedPart([row]) + describeUnsupported(row) + warnOfZeroDelay([row]) + skipped;

  if (rollout === undefined)
    return `${subject}: no violation${properties} found${extent}.${caveats}`;
  const upgrade = `in the rolling upgrade from ${rollout.from.name} to ${rollout.to.name}${afterName}`;
  return `No violation${properties} found ${upgrade}${extent}.${caveats}`;
}

/**
 * Lists the properties that the user or the scenario has named, apart from those that were only
 * estimated or were skipped. Those have not been searched for violations.
 */
function listSearchedProperties({ request, results }: Row): string[] {
  const unsearched = results
    .filter(({ verdict, cause }) => verdict === "estimated" || cause === "skipped")
    .map(({ property }) => property);
  return difference([...request.named, ...listOwnProperties(request)], unsearched);
}

/**
 * Says that the base fails too, if it does. From the same initial state it may fail in a different
 * way, so the wording is stronger only if the same actions make it fail.
 */
export function describeBaseFailure({ baseFailure, request }: Row, failure: Result): string {
  if (baseFailure === undefined) return "";
  const { rollout } = request.variant;
  const base = ` ${rollout ? `The base of ${rollout.to.name}` : "Its base"}, ${baseFailure.base},`;
  if (baseFailure.when === "sameActions") return `${base} fails too after the same actions.`;
  return `${base} ${isLivelock(failure) ? "livelocks" : "fails"} there too, though perhaps in another way.`;
}

/**
 * Credits a variant that fails elsewhere with fixing the livelock of rejoin, which may have been
 * its purpose. An unsafe variant gets no such credit.
 */
function describeFixedLivelock(row: Row, failure: Result): string {
  if (!fixesLivelock(row) || isInTable(failure.search) || isAboutSafety(failure)) return "";
  return ` In rejoin, ${row.request.variant.name} does fix the livelock of its base.`;
}

/** Warns that some of a variant's code never ran. The line "Undecided" of the output says which. */
function describeUntestedPart(rows: readonly Row[]): string {
  const names = rows
    .filter(({ results }) => results.some(isUntestedPart))
    .map(({ request }) => request.variant.rollout?.to.name ?? request.variant.name);
  if (names.length === 0) return "";
  return ` Only a part of ${rows.length === 1 ? "the change" : formatList(uniq(names))} was tested.`;
}

const isUntestedPart = (result: Result): boolean =>
  result.property === codeCoverage &&
  result.verdict === "not checked" &&
  result.reason !== unmeasuredObject;

/** Says what a PASS has left out, as in " It declares no reads, so those were not tried.". */
function describeUnsupported({ request }: Row): string {
  const { rules, rollout } = request.variant;
  if (rollout === undefined) return describeDeclaration("It", listUnsupported(rules), "");

  // The new variant is also checked alone, with all the features that it has.
  const unsupportedByNew = listUnsupported(rollout.to.rules);
  const unsupportedOnlyByOld = difference(listUnsupported(rules), unsupportedByNew);
  return (
    describeDeclaration(rollout.to.name, unsupportedByNew, "") +
    describeDeclaration(rollout.from.name, unsupportedOnlyByOld, " during the upgrade")
  );
}

function describeDeclaration(
  subject: string,
  features: readonly OptionalFeature[],
  where: string,
): string {
  if (features.length === 0) return "";
  const sentence = ` ${subject} declares ${formatLacks(features)}, so those were not tried${where}`;
  // The model has an applied index only where it tracks the membership.
  return features.includes("membership")
    ? `${sentence}, nor was a cluster that applies entries late.`
    : `${sentence}.`;
}

/**
 * Says whether a variant is worse than its base. With several rows there is no separate line for
 * that, so this includes the measurements.
 */
function stateDifference(row: Row): string {
  const { status, text } = describeComparison(findComparison(row)!);
  const { name } = row.request.variant.base!;
  const finding =
    status === "worse"
      ? `is worse than ${name} in some cases`
      : `was not found to be worse than ${name} in ${comparedMeasures}`;
  return row.request.isCompared && status === "worse" ? `${finding}: ${text}` : finding;
}

/**
 * Returns the headline of one or more rows. It has no verdict if it states a finding instead, as an
 * estimate or a comparison of one scenario does.
 */
export function stateHeadline(rows: readonly Row[]): { answer?: OverallVerdict; text: string } {
  const outageFinding = buildOutageReport(rows)?.headline;
  if (outageFinding) return { text: outageFinding };

  const answer = decideOverallVerdict(...rows);
  if (rows.length > 1) {
    if (isOnlyEstimated(rows) && rows.every(findComparison))
      return { text: "Each change was compared with its base." };
    if (!rows.every(coversOneScenario)) return { answer, text: countVerdicts(rows) };
    // Whether the headline has a verdict must depend on the options, and not on which searches the
    // suite happens to have.
    const isFinding =
      isOnlyEstimated(rows) || rows.every(({ request }) => isAboutOneScenario(request));
    return { ...(!isFinding && { answer }), text: stateComparison(rows) };
  }
  const text = formatHeadline(rows[0]!);
  return isOnlyEstimated(rows) ? { text } : { answer, text };
}

/** Sums up several suites, as in "1 of 2 variants violates a property.". */
function countVerdicts(rows: readonly Row[]): string {
  const areVariants = rows.every(({ request }) => request.label === request.variant.name);
  const all = `${rows.length} ${areVariants ? "variants" : "rows"}`;
  const answer = decideOverallVerdict(...rows);
  const count = rows.filter((row) => decideOverallVerdict(row) === answer).length;
  switch (answer) {
    case "fail":
      return `${count} of ${all} ${count === 1 ? "violates" : "violate"} a property.`;
    case "unknown":
      return `${count} of ${all} ${count === 1 ? "is" : "are"} undecided.`;
    case "pass":
      return `Each of ${all} passes its check.`;
  }
}

/**
 * Like {@link formatHeadline}, but for one of several rows that ran the suite. No counterexample is
 * printed for it, so it names a known bug if one was found.
 */
export function formatRowHeadline(row: Row): string {
  const bug = findShownBug(row);
  if (bug === undefined) return formatHeadline(row);
  return `${withChanges(row.request.label, row.request)} ${describeBug(bug)}.`;
}

/** Returns the finding of a comparison, as in "In the scenario rejoin, only etcd-3.5 always elects …". */
export function stateComparison(rows: readonly Row[]): string {
  const scenario = nameScenario(rows);
  if (isOnlyEstimated(rows)) return `Estimated time until a leader is stable in ${scenario}.`;
  const listed = uniq(rows.flatMap(({ request }) => listOwnProperties(request)));
  const only = listed.length > 0 ? ` The scenario asks only for ${formatList(listed)}.` : "";
  return `In ${scenario}, ${compareRows(rows)}.${only}${describeUntestedPart(rows)}${warnOfZeroDelay(rows)}${listSkipped(rows)}`;
}

/** A scenario may list its own properties, and then nothing is known about the others. */
const listOwnProperties = ({ named, options }: CheckRequest): readonly string[] =>
  named.length > 0 ? [] : (resolveScenario(options.scenario ?? "rejoin").properties ?? []);

function compareRows(rows: readonly Row[]): string {
  const listLabels = (some: readonly Row[]) => formatList(some.map(({ request }) => request.label));

  const stable = rows.filter(alwaysElectsLeader);
  const livelocked = rows.filter(failsByLivelock);
  if (
    stable.length > 0 &&
    livelocked.length > 0 &&
    stable.length + livelocked.length === rows.length
  )
    return `only ${listLabels(stable)} always ${stable.length === 1 ? "elects" : "elect"} a stable leader`;

  const byOutcome = Map.groupBy(rows, (row) => describeOutcome(findPrimaryFailure(row)));
  const clauses = [...byOutcome].map(([outcome, alike]) => {
    if (alike.length === rows.length) return `every row ${outcome}`;
    return alike.length === 1
      ? `${listLabels(alike)} ${outcome}`
      : `each of ${listLabels(alike)} ${outcome}`;
  });
  return clauses.join("; ");
}

const alwaysElectsLeader = (row: Row): boolean =>
  findPrimaryFailure(row) === undefined &&
  row.results.some(
    ({ property, verdict }) => property === eventuallyStableLeader.name && verdict === "holds",
  );

function failsByLivelock(row: Row): boolean {
  const failure = findPrimaryFailure(row);
  return failure !== undefined && isLivelock(failure);
}

/** Explains a result that is not the subject of the first line, as in "mine leaves safety undecided: …". */
export const stateProblem = (label: string, result: Result): string =>
  endSentence(`${label} ${describeOutcome(result)}: ${explain(result)}`);

function describeOutcome(failure: Result | undefined): string {
  if (failure === undefined) return "passes";
  const { property, verdict, cause } = failure;
  if (failure.lacksQuorum) return "can lose its quorum";
  if (isLivelock(failure)) return "can livelock";
  if (verdict === "violated") return `violates ${property}`;
  if (cause === "suspicion") return `may violate ${property}`;
  if (property === codeCoverage) return "has a change that was not tested";
  if (verdict === "vacuous") return `never exercises ${property}`;
  return `leaves ${isAboutSafety(failure) ? "safety" : property} undecided`;
}

const explain = (failure: Result): string =>
  isLivelock(failure) && !failure.lacksQuorum ? noStableLeader : failure.reason!;

/**
 * Says in which search the failure was found. For safety, the only relevant part is whether the
 * initial state was generated, and so may be unreachable.
 */
function locate(failure: Result): string {
  const { search, start } = failure;
  if (search.kind === "wholeCheck") return "";
  if (isViolation(failure) && isAboutSafety(failure))
    return search.kind === "randomStarts" ? " from a generated initial state" : "";
  return start === undefined ? ` ${search.where}` : ` with ${start}`;
}

function nameScenario(rows: readonly Row[]): string {
  const names = uniq(rows.map(({ request }) => findScenario(request).name));
  const noun = names.length === 1 ? "scenario" : "scenarios";
  return withChanges(`the ${noun} ${formatList(names)}`, rows[0]!.request);
}

/**
 * Returns the scenario of the table. The suite gives a module another form of rejoin if it excludes
 * the usual one.
 */
const findScenario = (request: CheckRequest) =>
  isAboutOneScenario(request)
    ? resolveScenario(request.options.scenario ?? "rejoin")
    : buildAskedSetup(request).scenario;

const withChanges = (text: string, { changes }: CheckRequest): string =>
  changes.length === 0 ? text : `${text} with ${changes.join(", ")}`;

/**
 * Warns if a result depends on zero message delay. Otherwise, a user's property such as "no vote is
 * ever split" would seem to hold for Raft, and so would a time limit that one split vote exceeds.
 */
function warnOfZeroDelay(rows: readonly Row[]): string {
  const results = rows
    .filter((row) => decideOverallVerdict(row) !== "fail")
    .flatMap((row) => row.results)
    .filter(({ property, bounds }) => bounds && property !== codeCoverage);
  const userResults = results.filter(({ property }) => !findProperty(property));
  // The suite also tests a module's own invariants in searches that have delays.
  if (haveZeroDelay(userResults))
    return " Messages had zero delay, so elections never overlapped. To let them overlap, use --delay 1.";
  const limits = results.filter(({ property }) => findProgressProperty(property)?.getLimit);
  return haveZeroDelay(limits) ? " The time limit assumes zero message delay." : "";
}

const haveZeroDelay = (results: readonly Result[]): boolean =>
  results.length > 0 && results.every(({ bounds }) => bounds!.delay === "sync");

function listSkipped(rows: readonly Row[]): string {
  const names = nameSkipped(rows);
  return names.length === 0 ? "" : ` Skipped: ${names.join(", ")}.`;
}

/**
 * Names the skipped properties of a rolling upgrade that no search has covered. The lines below the
 * headline do not repeat that `--skip` is the reason.
 */
function listSkippedInRollout(row: Row): string {
  const searched = row.results
    .filter(({ verdict }) => verdict === "holds" || verdict === "none found")
    .map(({ property }) => property);
  const names = difference(nameSkipped([row]), searched);
  return names.length === 0 ? "" : ` --skip leaves out ${formatList(names)}.`;
}

/** Names what `--skip` has left out, including the properties that depend on those that it names. */
function nameSkipped(rows: readonly Row[]): string[] {
  const { skip = [] } = rows[0]!.request.options;
  const implied = rows
    .flatMap(({ results }) => results)
    .filter((result) => result.cause === "skipped" && !isAboutSafety(result))
    .map(({ property }) => property)
    .filter((property) => !skip.some((name) => matchesName(name, property)));
  return skip.length === 0 ? [] : union(skip, implied);
}

const isOnlyEstimated = (rows: readonly Row[]): boolean =>
  rows.every(({ results }) => results.every(({ verdict }) => verdict === "estimated"));
