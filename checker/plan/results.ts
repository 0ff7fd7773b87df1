/** Turns the outcomes of a plan into its report, with a result for every planned property. */

import { partition, pick, sumBy, uniq, uniqBy } from "es-toolkit";

import type {
  CheckConfigurationSummary,
  CheckReport,
  PropertyResult,
  Trace,
} from "../../traces/format/documents.ts";
import { pickDefined } from "../../traces/format/options.ts";
import { noteAskedSettings } from "../methods/exhaustive/asked-settings.ts";
import {
  explainBoundsHit,
  stopDescriptions,
  withinCampaignBound,
} from "../methods/exhaustive/incompleteness.ts";
import type { Finding, Task } from "../methods/method.ts";
import { deriveVerdict } from "../properties/evidence.ts";
import { eventuallyStableLeader } from "../properties/progress-properties.ts";
import {
  presupposesStableLeader,
  submitsWrite,
  findInvariant,
  keepsLeader,
  type Property,
} from "../properties/properties.ts";
import { findBest, type AttributedFinding } from "./answer.ts";
import { describeAssumptions, describeUnspentBudgets } from "./assumptions.ts";
import { blameScenario } from "./blame.ts";
import { mergeSamples, sampleCounts } from "./merge-samples.ts";
import { addUncheckedCode, findUncheckedCode, type UncheckedCode } from "./module-coverage.ts";
import { methodTitles } from "./order.ts";
import { isEverydayFault } from "./everyday-faults.ts";
import type { MethodRun, Outcome, PlannedTask } from "./planned-task.ts";
import { findTestedAssumption } from "./tested-assumptions.ts";
import { decideVerdict, mayStayUndecided, skipRules, sortByImportance } from "./verdict.ts";
import { attachExpectedVerdicts, type ExpectedVerdicts } from "./expectations.ts";
import { formatList } from "../../traces/util/format.ts";

/** The verdicts of a check, with their bounds and traces. */
export interface CheckResult extends Pick<
  CheckReport,
  "verdict" | "checks" | "results" | "explorations"
> {
  /**
   * Maps each property name to its counterexample, or to an execution that attains its worst case.
   */
  readonly traces: Readonly<Record<string, Trace>>;
}

/** @param all - The outcome of each task of the plan. */
export function buildCheckResult(all: readonly Outcome[]): CheckResult {
  const outcomes = mergeSamples(all);
  const unchecked = findUncheckedCode(outcomes);
  const checks: CheckResult["checks"][number][] = [];
  const results: PropertyResult[] = [];
  const explorations: CheckResult["explorations"][number][] = [];
  const found = new Map<PropertyResult, Trace>();
  const asked = new Set(all.flatMap(({ task }) => task.properties.map(({ name }) => name)));
  for (const outcome of outcomes) {
    const { task, runs } = outcome;
    const isAsked = (name: string): boolean => asked.has(name) || task.checkKind === "replay";
    const reported = task.properties.map((each) => reportProperty(outcome, each, unchecked));
    const own = addOtherViolations(reported, isAsked).map(({ result, trace }) => {
      if (trace !== undefined) found.set(result, trace);
      return result;
    });
    results.push(...own);
    if (own.every(({ notChecked }) => notChecked !== undefined)) continue;
    const subject = identify(task);
    for (const { method, searches } of runs)
      explorations.push(...searches.map((search) => ({ ...subject, method, ...search })));
    const unreached =
      checks.length === 0 && unchecked?.unreached.length && pick(unchecked, ["unreached"]);
    checks.push({ ...subject, ...summarizeScope(outcome, own), ...unreached });
  }
  // Each property keeps one trace: that of the result which a report would put first.
  const shown = uniqBy(sortByImportance([...found.keys()]), ({ property }) => property);
  const kept = new Map([...found].filter(([result]) => shown.includes(result)));
  return {
    verdict: decideVerdict(results).verdict,
    checks,
    results: results.map((result) =>
      kept.has(result) ? { ...result, depth: kept.get(result)!.steps.length } : result,
    ),
    explorations,
    traces: Object.fromEntries([...kept].map(([{ property }, trace]) => [property, trace])),
  };
}

/** A result, with its trace if that is worth showing, and what else the judge has found in that. */
interface Reported {
  readonly result: PropertyResult;
  readonly trace?: Trace | undefined;
  readonly alsoViolates?: Finding["alsoViolates"];
}

/**
 * A trace for one property may violate others, which may matter more. Each of those gets a result if
 * the check asks about it anywhere, and a note otherwise.
 */
function addOtherViolations(
  reported: readonly Reported[],
  isAsked: (name: string) => boolean,
): Reported[] {
  const all = new Map(reported.map((each) => [each.result.property, each]));
  for (const { result, trace, alsoViolates = [] } of reported) {
    const [wanted, unasked] = partition(alsoViolates, ({ claim }) => isAsked(claim.property));
    const names = unasked.map(({ claim }) => claim.property);
    const isUnsafe = result.verdict === "violated" && findInvariant(result.property) !== null;
    if (all.get(result.property)!.result === result)
      all.set(result.property, {
        result: names.length === 0 || isUnsafe ? result : noteViolations(result, names),
        trace: wanted.some(({ claim }) => claim.property === trace!.claim.property)
          ? undefined
          : trace,
      });
    for (const { claim, reason } of wanted) {
      const { property, step } = claim;
      if (all.get(property)?.result.verdict === "violated") continue;
      const origin = pick(result, ["variant", "question", "scope", "role", "method", "basis"]);
      all.set(property, {
        result: { ...origin, property, verdict: "violated", reason },
        trace: { ...trace!, claim, reason, steps: trace!.steps.slice(0, (step ?? -1) + 1) },
      });
    }
  }
  return [...all.values()];
}

function noteViolations(result: PropertyResult, alsoViolates: string[]): PropertyResult {
  const note = `the trace of ${result.property} also violates ${formatList(alsoViolates)}`;
  return { ...result, alsoViolates, notes: [...(result.notes ?? []), note] };
}

/** Returns the results of one task, as far as they do not depend on the others. */
export const listResults = (outcome: Outcome): PropertyResult[] =>
  outcome.task.properties.map((property) => reportProperty(outcome, property, null).result);

const identify = ({ setup, id, scopeName }: PlannedTask) => ({
  variant: setup.variant.name,
  question: id,
  scope: scopeName,
});

type Subject = ReturnType<typeof identify>;

const hostingAdvice =
  "a scenario that begins after a restart needs a restart step that sends nothing, has one result, " +
  "and keeps the term, vote and log; --scenario partition begins before the restart";

/** Returns the result of one property in one scope, and its trace if that is worth showing. */
function reportProperty(
  outcome: Outcome,
  property: Property,
  unchecked: UncheckedCode | null,
): Reported {
  const { task, runs, skipped } = outcome;
  const subject = { ...identify(task), role: task.role, property: property.name };
  const notChecked = runs.length === 0 ? skipped : runs.at(-1)!.skipsRest;
  if (notChecked !== undefined) {
    const { reason, mayPass } = skipRules[notChecked](task);
    const result: Mutable<PropertyResult> = { ...subject, verdict: "unknown", notChecked, reason };
    if (mayPass) result.optional = true;
    if (notChecked === "cannotHost") result.notes = [hostingAdvice];
    return { result };
  }

  const { run, finding: own } = resolveFinding(property, runs);
  const finding = addUncheckedCode(addNotes(own, task, runs), task, unchecked);
  const basis = describeBasis(property, run);
  if (skipped === "stopped" || skipped === "quick") basis.isPartial = true;
  const missesChange = deriveVerdict(finding) === "holds" && run.coverage?.differs === false;
  if (task.checkKind === "customVariant" && !isEverydayFault(task) && missesChange)
    basis.missesChange = true;
  // A sample that has not run all of a module cannot let it pass.
  const missesCode = task.scope.kind === "sample" && unchecked?.gap != null;
  const assumes =
    deriveVerdict(finding) === "holds" && !basis.missesChange && findTestedAssumption(run);
  const result: PropertyResult = {
    ...subject,
    ...reportFinding(finding),
    ...(assumes && { assumes }),
    method: run.method,
    basis,
    ...pickDefined(finding, ["base"]),
    ...(!missesCode && mayStayUndecided(task, finding, run) && { optional: true }),
  };
  if (basis.missesChange) return { result };
  return {
    result,
    alsoViolates: finding.alsoViolates,
    trace: (task.askedSetup ? noteAskedSettings(finding, task.askedSetup) : finding).trace,
  };
}

/** Combines the results of several variants into one report, which does not include the traces. */
export function buildCheckReport(
  variants: readonly CheckResult[],
  expectations: ExpectedVerdicts = new Map(),
): CheckReport {
  const results = variants.flatMap(({ results }) => attachExpectedVerdicts(results, expectations));
  const checks = variants.flatMap(({ checks }) => checks);
  const explorations = variants.flatMap(({ explorations }) => explorations);
  const { verdict } = decideVerdict(results);
  return { format: "quorate-report", version: 2, verdict, results, checks, explorations };
}

/** Returns the best finding about a property, in the light of its premise. If every method gave up, that is why the last one did. */
function resolveFinding(property: Property, runs: readonly MethodRun[]): AttributedFinding {
  const own = findBest(property, runs);
  const best = presupposesStableLeader(property)
    ? applyPremise(property, own, findBest(eventuallyStableLeader, runs))
    : own;
  if (best !== undefined) return best;
  const run = runs.findLast(({ examined }) => examined.includes(property.name))!;
  return {
    run,
    finding: { property, violation: null, incompleteBecause: explainFailure(run), vacuity: null },
  };
}

/** Combines the findings about a property and about the stable leader that it presupposes. */
function applyPremise(
  property: Property,
  own: AttributedFinding | undefined,
  premise: AttributedFinding | undefined,
): AttributedFinding | undefined {
  if (own !== undefined && (own.finding.violation !== null || own.finding.includesPremise))
    return own;
  const isComplete = own?.finding.incompleteBecause.length === 0;
  if (premise !== undefined && premise.finding.violation !== null) {
    if (own !== undefined && submitsWrite(property) && keepsLeader(premise.finding.trace)) {
      const incompleteBecause = [
        "no write was followed under a leader that lasts without a majority",
      ];
      return isComplete ? { ...own, finding: { ...own.finding, incompleteBecause } } : own;
    }
    const count =
      isComplete && !own.finding.largestWithCollisions && pickDefined(own.finding, ["largest"]);
    return {
      ...premise,
      finding: { ...count, ...premise.finding, property, incompleteBecause: [] },
    };
  }
  if (!isComplete) return own;
  const incompleteBecause = (
    premise?.finding.incompleteBecause ?? ["that needs bounded clock skew"]
  ).map((gap) => `no stable leader was shown: ${gap}`);
  return { ...own, finding: { ...own.finding, incompleteBecause } };
}

/** Says why a method decided nothing about a property. */
function explainFailure({ method, kind, searches: [search] }: MethodRun): string[] {
  const title = `the ${methodTitles[method]}`;
  if (search?.stopReason != null) return [`${title} ${stopDescriptions[search.stopReason]}`];
  if (search?.failure !== undefined) return [`${title} gave up, because ${search.failure}`];
  if (kind === "proof")
    return [`${title} covers more executions than can occur, and not all of them satisfy this`];
  return [`${title} could not decide this`];
}

/** Adds what a reader would ask next: why no proof helped, or whether any protocol could do better. */
function addNotes(finding: Finding, task: Task, runs: readonly MethodRun[]): Finding {
  const failedProofs = runs.filter(
    ({ kind, examined, findings }) =>
      kind === "proof" &&
      examined.includes(finding.property.name) &&
      findings.every(({ property }) => property !== finding.property),
  );
  if (finding.violation !== null && finding.trace?.claim.property === eventuallyStableLeader.name)
    return blameScenario({ ...finding, cause: "livelock" }, task);
  if (deriveVerdict(finding) !== "unknown") return blameScenario(finding, task);
  const added = failedProofs
    .flatMap(explainFailure)
    .filter((text) => !finding.incompleteBecause.includes(text));
  return { ...finding, notes: [...(finding.notes ?? []), ...added] };
}

function describeBasis(
  property: Property,
  { kind, searches }: MethodRun,
): Mutable<NonNullable<PropertyResult["basis"]>> {
  // After the search of its scope, an exhaustive method may go on with a client's write.
  const used = kind === "exhaustive" && !submitsWrite(property) ? searches.slice(0, 1) : searches;
  const counts = used[0] && pickDefined(used[0], sampleCounts);
  const states = sumBy(used, (search) => search.states);
  const basis = { kind, states, ...counts };
  const isPartial = kind === "exhaustive" && used.some(({ frontier = 0 }) => frontier > 0);
  return isPartial ? { ...basis, isPartial } : basis;
}

function reportFinding(finding: Finding): Omit<PropertyResult, keyof Subject | "role"> {
  const { property, violation, incompleteBecause, vacuity, largest, notes = [] } = finding;
  const verdict = deriveVerdict(finding);
  const reasons = {
    violated: [violation],
    unknown: incompleteBecause,
    vacuous: [vacuity],
    holds: [],
    estimated: [],
  };
  const [reason = null, ...otherReasons] = reasons[verdict];
  const allNotes = [...otherReasons.filter((text) => text !== null), ...notes];
  const result: Mutable<ReturnType<typeof reportFinding>> = {
    property: property.name,
    verdict,
    ...pickDefined(finding, [
      "suspected",
      "obstacle",
      "cause",
      "start",
      "upperBound",
      "searchedCampaigns",
      "recovery",
    ]),
  };
  if (reason !== null) result.reason = reason;
  if (largest !== undefined && verdict !== "vacuous") {
    if (largest !== "unbounded" && finding.cause) result.worstDespiteLivelock = largest;
    else if (largest === "unbounded" || incompleteBecause.length === 0) result.worst = largest;
    else if (largest > 0) result.atLeast = largest;
  }
  if (finding.largestWithCollisions !== undefined && (result.worst ?? result.atLeast) !== undefined)
    result.withCollisions = [...finding.largestWithCollisions];
  if (allNotes.length > 0) result.notes = allNotes;
  return result;
}

type Mutable<Fields> = { -readonly [Name in keyof Fields]: Fields[Name] };

function summarizeScope(
  { task, runs }: Outcome,
  results: readonly PropertyResult[],
): Omit<CheckConfigurationSummary, keyof Subject> {
  const { scope, setup, properties } = task;
  const decisive = uniq(properties.map((property) => resolveFinding(property, runs).run)).filter(
    ({ kind }) => kind !== "sample",
  );
  const searches = decisive.flatMap((run) => run.searches);
  const isBounded = properties.every(({ kind }) => kind === "user");
  const complete =
    results.every(({ verdict }) => verdict !== "unknown") &&
    searches.length > 0 &&
    searches.every(
      (search) =>
        search.stopReason === null &&
        !search.frontier &&
        explainBoundsHit(isBounded ? withinCampaignBound(search) : search).length === 0,
    );
  const counted = searches.filter(({ actions }) => actions !== undefined);
  const notes = complete ? describeUnspentBudgets(setup, counted) : [];
  if (task.note !== undefined) notes.push(task.note);
  return {
    kind: isEverydayFault(task) ? "everydayFault" : scope.kind,
    scenarioSettings: setup.scenario,
    network: setup.searchConfig.network,
    bounds: setup.searchConfig.bounds,
    ...(scope.kind === "anyNetwork" && { maxEntries: scope.maxEntries }),
    assumptions: describeAssumptions(task),
    complete,
    notes,
  };
}
