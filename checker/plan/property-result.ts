/** Builds the entries of a report's `results`: what one task found out about one property. */

import { sumBy } from "es-toolkit";

import { isViolated, listReasons, type Finding } from "#checker/core/findings/finding.ts";
import { describeReason, vacuityDescriptions } from "#checker/core/findings/reasons.ts";
import { submitsWrite, type Property } from "#checker/core/properties/properties.ts";
import { findTestedAssumption } from "#checker/methods/tested-assumptions.ts";
import {
  sampleCounts,
  type PropertyResult,
  type ResultBasis,
  type ResultStatus,
  type SkipReason,
} from "#checker/reports/check-schema.ts";
import type { Writable } from "#model/raft/update.ts";
import { formatList } from "#traces/util/format.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import type { Conclusion } from "./conclusions.ts";
import { identifyTask, type PlannedTask } from "./planned-task.ts";
import { explainSkip } from "./skip-reasons.ts";
import { decideStatus, isOptional } from "./status.ts";

type Fields = Writable<Partial<PropertyResult>>;

export function buildResult(task: PlannedTask, conclusion: Conclusion): PropertyResult {
  const { finding, run } = conclusion;
  const status = decideStatus(task, finding, run);
  const result: Writable<PropertyResult> = {
    ...identifyTask(task),
    role: task.role,
    property: finding.property.name,
    verdict: finding.verdict,
    status,
    ...reportVerdict(finding),
    ...reportWorstCase(finding),
    ...reportRemarks(finding),
    method: run.method,
    basis: reportBasis(task, conclusion, status),
    ...pickDefined(finding, ["base"]),
  };

  const assumes = status.kind === "holds" ? findTestedAssumption(run) : undefined;
  if (assumes !== undefined) result.assumes = assumes;
  return { ...result, ...reportStatusFlags(result, task) };
}

/** Returns the result for a property to which no method came. */
export function buildUncheckedResult(
  task: PlannedTask,
  property: Property,
  cause: SkipReason,
): PropertyResult {
  const { reason, isRequired } = explainSkip(task, cause);
  const result: PropertyResult = {
    ...identifyTask(task),
    role: task.role,
    property: property.name,
    verdict: "unknown",
    status: { kind: "notChecked", cause, isRequired },
    reason,
  };
  return { ...result, ...reportStatusFlags(result, task) };
}

/** Returns the fields that explain a verdict. */
function reportVerdict(finding: Finding): Fields {
  switch (finding.verdict) {
    case "holds":
      return {};
    case "violated":
      return { ...pickDefined(finding, ["start", "cause", "panicked"]), reason: finding.violation };
    case "vacuous":
      return { reason: vacuityDescriptions[finding.vacuity] };
    case "estimated":
      return { recovery: finding.estimate };
    case "unknown": {
      const [main] = finding.reasons;
      const fields: Fields = { reason: describeReason(main) };
      if (main.kind === "moreCampaigns") fields.searchedCampaigns = main.searched;
      if (finding.estimate !== undefined) fields.recovery = finding.estimate;
      return fields;
    }
  }
}

function reportWorstCase(finding: Finding): Fields {
  if (finding.worstCase === undefined) return {};
  const { bound, value } = finding.worstCase;
  if (value === "unbounded") return { worst: value };
  if (bound === "atMost") return { upperBound: value };
  if (isViolated(finding) && finding.cause !== undefined) return { worstDespiteLivelock: value };

  const condition = pickDefined(finding.worstCase, ["withoutCollisions"]);
  if (bound === "exact") return { worst: value, ...condition };
  // "At least 0" says nothing.
  return value > 0 ? { atLeast: value, ...condition } : {};
}

/** Returns the notes of a finding, its further reasons, and what else its trace violates. */
function reportRemarks(finding: Finding): Fields {
  const notes = [...listReasons(finding).slice(1).map(describeReason), ...(finding.notes ?? [])];
  const alsoViolates = (finding.alsoViolates ?? []).map(({ claim }) => claim.property);
  if (alsoViolates.length === 0) return notes.length > 0 ? { notes } : {};

  notes.push(`the trace of ${finding.property.name} also violates ${formatList(alsoViolates)}`);
  return { alsoViolates, notes };
}

function reportBasis(
  task: PlannedTask,
  { finding, run }: Conclusion,
  status: ResultStatus,
): ResultBasis {
  // After the search of its scope, an exhaustive method may go on with a client's write. Only the
  // property that asks for the write rests on those later searches.
  const isExhaustive = run.kind === "exhaustive";
  const restsOnFirst = isExhaustive && !submitsWrite(finding.property);
  const searches = restsOnFirst ? run.searches.slice(0, 1) : run.searches;

  const basis: Writable<ResultBasis> = {
    kind: run.kind,
    states: sumBy(searches, ({ states }) => states),
  };
  if (searches[0] !== undefined) Object.assign(basis, pickDefined(searches[0], sampleCounts));
  const leftStates = isExhaustive && searches.some(({ frontier = 0 }) => frontier > 0);
  const lacksParts = task.skipped === "stopped" || task.skipped === "quick";
  if (leftStates || lacksParts) basis.isPartial = true;
  if (status.kind === "missedChange") basis.missesChange = true;
  return basis;
}

/** Repeats the status in the flags that scripts read. */
function reportStatusFlags(result: PropertyResult, { scope }: PlannedTask): Fields {
  const { status } = result;
  const flags: Fields = {};
  if (status.kind === "notChecked") flags.notChecked = status.cause;
  if (status.kind === "suspected") flags.suspected = true;
  if (status.kind === "vacuous" && scope.kind === "anyNetwork") flags.neverExercised = true;
  if (isOptional(result)) flags.optional = true;
  return flags;
}
