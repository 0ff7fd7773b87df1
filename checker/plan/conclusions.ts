/**
 * Reduces the runs of one task to one final finding for each property, its *conclusion*.
 *
 * A task tries several methods in turn. For ElectionSafety, they might end like this:
 *
 *     proof               gives up
 *     random search       reports a violation, which the judge cannot confirm: a *suspicion*
 *     exhaustive search   unknown, because it runs out of time
 *
 * `resolveFinding` picks the finding that says most, here the last. This file adds what that finding does
 * not know: the suspicion, which must prevent a PASS, and a note on why the proof gave up.
 */

import { differenceWith, isEqual, uniq } from "es-toolkit";

import { noteAskedSettings } from "#checker/core/exhaustive/traces/asked-settings.ts";
import { explainFailure, resolveFinding } from "#checker/core/findings/best-finding.ts";
import {
  addReasons,
  hasReason,
  isSuspected,
  isViolated,
  listReasons,
  type Finding,
  type Unknown,
  type Violated,
} from "#checker/core/findings/finding.ts";
import type { MethodRun } from "#checker/core/findings/method.ts";
import { describeReason, isSuspicion, type Reason } from "#checker/core/findings/reasons.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { listOwnFields } from "#model/cluster/variant-modules.ts";
import { endsTask } from "./answer.ts";
import { blameScenario } from "./blame.ts";
import { missesChange } from "./missed-change.ts";
import { weakenByCoverage, type UncheckedCode } from "./module-coverage.ts";
import type { PlannedTask } from "./planned-task.ts";

/** The final finding about a property, and the run on which it rests. */
export interface Conclusion {
  readonly finding: Finding;
  readonly run: MethodRun;
}

/**
 * Returns the conclusions of a task. If a violation has ended the task, the properties that were still
 * undecided get no conclusion, and the report lists them as not checked.
 *
 * @param unchecked - What the whole check has left out of a custom variant, if that is known.
 */
export function concludeTask(
  task: PlannedTask,
  runs: readonly MethodRun[],
  unchecked: UncheckedCode | null,
): Conclusion[] {
  const violations = runs.flatMap(({ findings }) => findings.filter(isViolated));

  let conclusions = listReportedProperties(task, violations)
    .map((property) => concludeProperty(property, task, runs))
    .filter((conclusion) => conclusion !== null);

  if (task.scope.kind === "scenario" && endsTask(task, violations))
    conclusions = conclusions.filter(({ finding }) => !isMerelyUndecided(finding));

  return conclusions.map(({ finding, run }) => {
    const weakened = weakenByCoverage(finding, task, unchecked);
    return { finding: prepareTraces(weakened, task, run), run };
  });
}

/**
 * Lists the task's properties, and any other invariant that it has found violated. The search for
 * EventuallyCommitted, for example, also tests the invariants while it follows a client's write.
 */
function listReportedProperties(task: PlannedTask, violations: readonly Violated[]): Property[] {
  const violatedInvariants = violations
    .map(({ property }) => property)
    .filter(({ kind }) => kind === "safety" || kind === "user");
  return uniq([...task.properties, ...violatedInvariants]);
}

/** Returns null if the task ended before any method examined the property. */
function concludeProperty(
  property: Property,
  task: PlannedTask,
  runs: readonly MethodRun[],
): Conclusion | null {
  const best = resolveFinding(property, runs);
  if (best === undefined) return null;

  let finding = keepUnconfirmedEvidence(best.finding, runs);
  if (finding.verdict === "violated") finding = addCause(finding, task);
  if (finding.verdict === "unknown")
    finding = blameIndexFields(noteFailedProofs(finding, runs), task);
  return { finding, run: best.run };
}

function isMerelyUndecided(finding: Finding): boolean {
  const { verdict, alsoViolates = [] } = finding;
  return verdict === "unknown" && !isSuspected(finding) && alsoViolates.length === 0;
}

function prepareTraces(finding: Finding, task: PlannedTask, run: MethodRun): Finding {
  // If a custom variant acted like its base throughout the run, a trace would only illustrate the base.
  if (!isViolated(finding) && missesChange(task, finding, run)) {
    const { trace, ...withoutTrace } = finding;
    return { ...withoutTrace, alsoViolates: [] };
  }
  // A method may record a trace under other bounds than the user's, which `replay --on` needs to know.
  return task.askedSetup === undefined ? finding : noteAskedSettings(finding, task.askedSetup);
}

// Violations that were not confirmed

/** Adds to the best finding what must not be lost from the unconfirmed violations of its property. */
function keepUnconfirmedEvidence(best: Finding, runs: readonly MethodRun[]): Finding {
  const unconfirmed = listUnconfirmedViolations(best, runs);

  // A trace that fails to show its claim still consists of real steps. If those steps violate some other
  // invariant, that violation is real.
  const alsoViolates = uniq([best, ...unconfirmed].flatMap((each) => each.alsoViolates ?? []));

  // Deciding the property clears every suspicion. Otherwise, one suspicion must remain to prevent a PASS.
  if (best.verdict !== "unknown" || isSuspected(best)) return { ...best, alsoViolates };
  const suspicions = unconfirmed.flatMap(listReasons).filter(isSuspicion);
  return { ...addReasons(best, suspicions), alsoViolates };
}

function listUnconfirmedViolations(best: Finding, runs: readonly MethodRun[]): Finding[] {
  // A deadlock that the judge has rejected is no suspicion, since the search only ran into a bound. But
  // its trace can violate an invariant like any other.
  const unconfirmed = runs
    .flatMap(({ findings }) => findings.filter(({ property }) => property === best.property))
    .filter((finding) => isSuspected(finding) || hasReason(finding, "rejectedDeadlock"));

  // One bug can make a proof suspect several invariants ("notRuledOut"). If a random search has then
  // stopped at a real violation of another invariant ("endedEarly"), that bug explains the suspicion.
  if (hasReason(best, "endedEarly"))
    return unconfirmed.filter((finding) => !hasReason(finding, "notRuledOut"));
  return unconfirmed;
}

// Explanations, which do not change a finding's verdict

/** Marks a livelock as such, and says so if any protocol would fail in this scenario. */
function addCause(finding: Violated, task: PlannedTask): Violated {
  const isLivelock = finding.trace.claim.property === eventuallyStableLeader.name;
  return blameScenario(isLivelock ? { ...finding, cause: "livelock" } : finding, task);
}

/** Adds a note for each proof that gave up, unless the finding already states the same reason. */
function noteFailedProofs(finding: Unknown, runs: readonly MethodRun[]): Unknown {
  const failures = runs.filter((run) => isFailedProof(run, finding.property)).map(explainFailure);
  const unstated = differenceWith(failures, finding.reasons, isSameReason);
  return { ...finding, notes: [...(finding.notes ?? []), ...unstated.map(describeReason)] };
}

function isFailedProof(run: MethodRun, property: Property): boolean {
  if (run.kind !== "proof" || !run.examined.includes(property.name)) return false;
  const hasFinding = run.findings.some((finding) => finding.property === property);
  return !hasFinding || run.isUnaccepted === true;
}

/** Two methods that reach the same limit, such as the time limit, fail for the same reason. */
const isSameReason = (a: Reason, b: Reason): boolean =>
  "limit" in a && "limit" in b ? a.limit === b.limit : isEqual(a, b);

/**
 * A search renumbers log indexes, and cannot decide anything if they drift too far apart ("largeGap").
 * It takes a module's field for a log index if the name suggests so. A misnamed counter can therefore
 * cause the drift, and the user should hear of those fields first.
 */
function blameIndexFields(finding: Unknown, task: PlannedTask): Unknown {
  const fields = listOwnFields(task.setup.variant.rules, "index");
  if (finding.reasons[0].kind !== "largeGap" || fields.length === 0) return finding;
  return { ...finding, reasons: [{ kind: "ownIndex", fields }, ...finding.reasons] };
}
