/** Turns the runs of the core into the results of a task. decision.ts decides, and this file adds the evidence. */

import { sumBy, uniqBy } from "es-toolkit";

import { noteAskedSettings } from "#checker/core/exhaustive/traces/asked-settings.ts";
import { resolveFinding } from "#checker/core/findings/best-finding.ts";
import { claimViolation, type Finding } from "#checker/core/findings/finding.ts";
import { pickPanic, type MethodRun } from "#checker/core/findings/method.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { findInvariant, submitsWrite, type Property } from "#checker/core/properties/properties.ts";
import { findTestedAssumptions } from "#checker/methods/tested-assumptions.ts";
import { budgetDefinitions } from "#model/cluster/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { Writable } from "#model/raft/update.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { listBounds } from "./bounds.ts";
import type { Coverage, Evidence, Provenance, Result } from "./result.ts";
import { markCutShort, type Task } from "./task.ts";
import { decideVerdict, listInvariantsAtRisk } from "./decision.ts";
import { isEndedByFinding } from "./policy.ts";

/** Returns a result for each asked property, and for each other invariant that the runs found at risk. */
export function toResults(
  task: Task,
  asked: readonly Property[],
  judged: readonly MethodRun[],
  coverage: Coverage | undefined,
): Result[] {
  const runs = judged.map(addIncidentalViolations);
  const hasEnded = runs.some(({ findings }) =>
    findings.some((each) => isEndedByFinding(task, asked, each)),
  );
  const bounds = listBounds(task.scope, task.setup, task.properties);

  const properties = uniqBy([...asked, ...listInvariantsAtRisk(task, runs)], ({ name }) => name);
  const results = properties.map((property) => ({
    search: task.search,
    property: property.name,
    ...decideVerdict(task, property, runs, hasEnded),
    ...collectEvidence(property, runs, task.setup),
    bounds,
    ...(coverage && { coverage }),
  }));
  return runs.some(lackedResources) ? results.map(markCutShort) : results;
}

const lackedResources = ({ searches }: MethodRun): boolean =>
  searches.some(({ stopReason }) => stopReason === "time" || stopReason === "memory");

/** The judge lists the invariants that a trace violates besides its claim. They become findings too. */
function addIncidentalViolations(run: MethodRun): MethodRun {
  const traces = run.findings.flatMap(({ alsoViolates = [] }) => alsoViolates);
  const incidental = traces.flatMap((trace) => {
    const invariant = findInvariant(trace.claim.property);
    return invariant === null || invariant.kind === "counter"
      ? []
      : claimViolation(invariant, trace);
  });
  return { ...run, findings: [...run.findings, ...incidental] };
}

/** Copies what the best finding about a property has found, and how. */
function collectEvidence(
  property: Property,
  runs: readonly MethodRun[],
  setup: ModelSetup,
): Partial<Provenance> & Evidence {
  const resolved = resolveFinding(property, runs);
  if (resolved === undefined) return {};
  const { run } = resolved;
  const finding = noteAskedSettings(resolved.finding, setup);

  // After the search of a scenario, the same run may follow a client's write in further searches.
  const searches = submitsWrite(property) ? run.searches : run.searches.slice(0, 1);
  const evidence: Writable<Partial<Provenance> & Evidence> = {
    method: run.method,
    basis: run.kind,
    states: sumBy(searches, ({ states }) => states),
    notes: [...(finding.notes ?? []), ...listRemarks(finding, run, setup)],
    ...pickDefined(finding, ["trace", "worstCase"]),
  };
  if ("start" in finding) evidence.start = finding.start;
  if ("estimate" in finding) evidence.recovery = finding.estimate;

  const assumption = findTestedAssumptions(run, setup.variant);
  if (finding.verdict === "holds" && assumption !== undefined) evidence.assumes = assumption;

  const picture = runs.findLast(({ folded }) => folded)?.folded;
  if (property === eventuallyStableLeader && picture !== undefined) evidence.picture = picture;
  return evidence;
}

/** Lists what "holds" must not be taken to cover: a panic, or an allowed event that never occurs. */
function listRemarks(
  finding: Finding,
  { searches }: MethodRun,
  { scenario }: ModelSetup,
): string[] {
  const { panic } = pickPanic(searches);
  const remarks =
    panic === undefined ? [] : [`a member can panic, which violates NoPanic: "${panic}"`];

  const actions = searches[0]?.actions;
  if (finding.verdict !== "holds" || actions === undefined) return remarks;
  const unspent = budgetDefinitions
    .filter(({ name, action }) => scenario.budgets[name] && action && !actions[action])
    .map(({ nouns: [, plural] }) => `${scenario.name} allows ${plural}, but no execution has any`);
  return [...remarks, ...unspent];
}
