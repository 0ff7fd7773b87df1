/**
 * Reduces the runs of one task to one final finding for each property.
 *
 * A task tries several methods in turn. For ElectionSafety, a proof may give up, a sample may suspect a
 * violation that the judge then rejects, and an exhaustive search may run out of time. The *conclusion*
 * is the finding of that search, but it keeps the sample's suspicion and notes why the proof failed.
 */

import { differenceWith, isEqual, partition, uniq } from "es-toolkit";

import { noteAskedSettings } from "#checker/core/exhaustive/traces/asked-settings.ts";
import { explainFailure, resolveFinding } from "#checker/core/findings/best-finding.ts";
import {
  addReasons,
  claimViolation,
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
import { findInvariant, findProperty } from "#checker/core/properties/properties.ts";
import { listOwnFields } from "#model/cluster/variant-modules.ts";
import { endsTask } from "./answer.ts";
import { blameScenario } from "./blame.ts";
import { missesChange } from "./missed-change.ts";
import { addUncheckedCode, type UncheckedCode } from "./module-coverage.ts";
import type { PlannedTask } from "./planned-task.ts";

/** The final finding about a property, and the run on which it rests. */
export interface Conclusion {
  readonly finding: Finding;
  readonly run: MethodRun;
}

/**
 * Returns the conclusions of a task. If it has ended at a violation, the properties that no search had
 * decided by then have none.
 *
 * @param unchecked - What the whole check has left out of a custom variant, if that is known.
 */
export function concludeTask(
  task: PlannedTask,
  runs: readonly MethodRun[],
  unchecked: UncheckedCode | null,
): Conclusion[] {
  const violations = runs.flatMap(({ findings }) => findings.filter(isViolated));
  const endedScenario = task.scope.kind === "scenario" && endsTask(task, violations);
  // The write of EventuallyCommitted may violate an invariant that the task does not ask about.
  const violatedInvariants = violations
    .map(({ property }) => property)
    .filter(({ kind }) => kind === "safety" || kind === "user");

  const conclusions: Conclusion[] = [];
  for (const property of uniq([...task.properties, ...violatedInvariants])) {
    const best = resolveFinding(property, runs);
    if (best === undefined) continue;

    let finding = keepWithdrawnEvidence(best.finding, runs);
    if (finding.verdict === "violated") finding = explainViolation(finding, task);
    if (finding.verdict === "unknown") finding = explainUnknown(finding, task, runs);
    if (endedScenario && hasNothingToReport(finding)) continue;

    finding = addUncheckedCode(finding, task, unchecked);
    // An execution in which the change never ran would only illustrate the base.
    if (missesChange(task, finding, best.run))
      finding = { ...dropTrace(finding), alsoViolates: [] };
    if (task.askedSetup !== undefined) finding = noteAskedSettings(finding, task.askedSetup);
    conclusions.push({ finding, run: best.run });
  }
  return conclusions;
}

function hasNothingToReport(finding: Finding): boolean {
  const { verdict, alsoViolates = [] } = finding;
  return verdict === "unknown" && !isSuspected(finding) && alsoViolates.length === 0;
}

/**
 * A later method's finding replaces an earlier one that was only suspected, or that the judge rejected.
 * The earlier trace still consists of real steps, so the invariants that it violates are kept. So is the
 * suspicion, unless `best` decides the property.
 */
function keepWithdrawnEvidence(best: Finding, runs: readonly MethodRun[]): Finding {
  // A sample that has confirmed one violation explains what else a proof could not rule out.
  const isExplained = (earlier: Finding): boolean =>
    hasReason(best, "endedEarly") && hasReason(earlier, "notRuledOut");
  const withdrawn = runs
    .flatMap(({ findings }) => findings.filter(({ property }) => property === best.property))
    .filter((earlier) => isSuspected(earlier) || hasReason(earlier, "rejectedDeadlock"))
    .filter((earlier) => !isExplained(earlier));

  const alsoViolates = uniq([best, ...withdrawn].flatMap((each) => each.alsoViolates ?? []));
  if (best.verdict !== "unknown" || isSuspected(best)) return { ...best, alsoViolates };

  const suspicions = withdrawn.flatMap(listReasons).filter(isSuspicion);
  return { ...addReasons(best, suspicions), alsoViolates };
}

/** Marks a livelock as such, and says so if any protocol would fail in this scenario. */
function explainViolation(finding: Violated, task: PlannedTask): Finding {
  const isLivelock = finding.trace.claim.property === eventuallyStableLeader.name;
  return blameScenario(isLivelock ? { ...finding, cause: "livelock" } : finding, task);
}

/** Adds what a reader would ask next: why no proof helped, and what in a module may be the cause. */
function explainUnknown(finding: Unknown, task: PlannedTask, runs: readonly MethodRun[]): Finding {
  const proofFailures = runs.filter((run) => isFailedProof(run, finding)).map(explainFailure);
  const news = differenceWith(proofFailures, finding.reasons, isSameReason);
  const notes = [...(finding.notes ?? []), ...news.map(describeReason)];

  // A field of a module is taken for a log index by its name. If it is none, it can look like a gap.
  const fields = listOwnFields(task.setup.variant.rules, "index");
  if (finding.reasons[0].kind === "largeGap" && fields.length > 0)
    return { ...finding, notes, reasons: [{ kind: "ownIndex", fields }, ...finding.reasons] };
  return { ...finding, notes };
}

function isFailedProof(run: MethodRun, { property }: Finding): boolean {
  if (run.kind !== "proof" || !run.examined.includes(property.name)) return false;
  return run.isUnaccepted === true || run.findings.every((each) => each.property !== property);
}

/** A limit that has stopped several methods is named once. */
const isSameReason = (a: Reason, b: Reason): boolean =>
  "limit" in a && "limit" in b ? a.limit === b.limit : isEqual(a, b);

/** Removes the trace of a finding, unless that is its counterexample. */
function dropTrace(finding: Finding): Finding {
  if (isViolated(finding)) return finding;
  const { trace, ...rest } = finding;
  return rest;
}

/**
 * Reports the invariants that a trace violates in passing. A livelock, say, may include a panic, which
 * matters more. If the check asks about NoPanic, that becomes a violation of its own, and replaces
 * whatever this task has concluded about NoPanic. Otherwise it stays a remark in `alsoViolates`.
 */
export function addIncidentalViolations(
  conclusions: readonly Conclusion[],
  isAsked: (property: string) => boolean,
): Conclusion[] {
  const byProperty = new Map(
    conclusions.map(({ finding, run }) => [
      finding.property.name,
      { finding: keepUnaskedViolations(finding, isAsked), run },
    ]),
  );
  for (const { finding, run } of conclusions) {
    for (const trace of finding.alsoViolates ?? []) {
      const name = trace.claim.property;
      if (isAsked(name) && !isViolated(byProperty.get(name)?.finding))
        byProperty.set(name, { finding: claimViolation(findProperty(name)!, trace), run });
    }
  }
  return [...byProperty.values()];
}

/** Returns a finding without the incidental violations that get results of their own. */
function keepUnaskedViolations(finding: Finding, isAsked: (property: string) => boolean): Finding {
  const { property, trace, alsoViolates = [] } = finding;
  const [asked, unasked] = partition(alsoViolates, ({ claim }) => isAsked(claim.property));

  // A trace that claims one of those violations belongs to that result.
  const givesTraceAway = asked.some(({ claim }) => claim.property === trace?.claim.property);
  const rest = givesTraceAway ? dropTrace(finding) : finding;

  // Once the variant is shown to be unsafe, a list of further broken invariants is no news.
  const isUnsafe = isViolated(finding) && findInvariant(property.name) !== null;
  return { ...rest, alsoViolates: isUnsafe ? [] : unasked };
}
