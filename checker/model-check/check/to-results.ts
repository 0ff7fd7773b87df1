/**
 * Converts the core's conclusions into the results of a task. verdict/decide-verdict.ts decides
 * each verdict. This file adds what the output needs to explain it: the bounds, the method, the
 * number of states, the trace and any notes.
 *
 * For example, the core's "undecided, time limit" becomes "unknown: the search reached the time
 * limit, while own.counter kept growing".
 */

import { compact, sumBy, uniq } from "es-toolkit";

import type { Coverage } from "#checker/verdict/coverage.ts";
import type { CheckedModel } from "#checker/core/check-model.ts";
import { noteAskedSettings } from "#checker/core/exhaustive/traces/asked-settings.ts";
import { isResourceLimit } from "#checker/core/explore/limits.ts";
import type { Conclusion } from "#checker/core/findings/conclusion.ts";
import {
  hasReason,
  isViolated,
  listReasons,
  type Finding,
} from "#checker/core/findings/finding.ts";
import { pickPanic, type MethodRun } from "#checker/core/findings/method.ts";
import { describeReason, type Reason } from "#checker/core/findings/reasons.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { submitsWrite } from "#checker/core/properties/properties.ts";
import { listTestedAssumptions } from "#checker/model-check/methods/tested-assumptions.ts";
import { budgetDefinitions } from "#model/cluster/scenarios/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { Writable } from "#model/raft/update.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { withSizes, type Bounds } from "./bounds.ts";
import { listBounds } from "./list-bounds.ts";
import {
  afterSkippedLivelock,
  decideVerdict,
  failsBySkippedPrerequisite,
  isReported,
  type Decision,
} from "#checker/verdict/decide-verdict.ts";
import type { ResultEvidence, Provenance, Result } from "./result.ts";
import { markCutShort, type Task } from "./task.ts";

/** Returns a result for each conclusion that the task reports. */
export function toResults(
  task: Task,
  { conclusions, runs }: CheckedModel,
  coverage: Coverage | undefined,
): Result[] {
  // A module may exclude some of the cluster sizes that a random search was planned for, so report
  // those that really ran.
  const sampledSizes = runs.flatMap(({ searches }) => searches.flatMap(({ sizes = [] }) => sizes));
  const bounds = withSizes(listBounds(task.scope, task.setup, task.properties), sampledSizes);
  const lackedResources = runs.some(({ stopReason }) => isResourceLimit(stopReason));
  const picture = runs.findLast(({ folded }) => folded)?.folded;

  return conclusions
    .filter((conclusion) => isReported(task, conclusion))
    .map((conclusion): Result => {
      const subject = { search: task.search, property: conclusion.finding.property.name };
      const evidence = collectEvidence(conclusion, task.setup, runs);
      if (failsBySkippedPrerequisite(task, conclusion)) {
        const effort = pickDefined(evidence, ["method", "basis", "states"]);
        return { ...subject, ...afterSkippedLivelock, ...effort, bounds };
      }

      const result = {
        ...subject,
        ...explainDecision(task, conclusion),
        ...evidence,
        bounds: narrowBounds(bounds, conclusion.finding),
        ...(picture && conclusion.finding.property === eventuallyStableLeader && { picture }),
        ...(coverage && { coverage }),
      };
      return lackedResources ? markCutShort(result) : result;
    });
}

/**
 * Decides a conclusion's verdict. If that is undecided because something kept growing, it adds that
 * to the reason.
 */
function explainDecision(
  task: Task,
  conclusion: Conclusion,
): Decision & Pick<ResultEvidence, "growth"> {
  const decision = decideVerdict(task, conclusion, (reason) => describeWithAdvice(reason, task));
  // Normalization hides that a leader keeps appending entries. Name that as the growth, because no
  // amount of time would show that it then commits a write.
  const appends = decision.cause === "time" && hasReason(conclusion.finding, "ownEntries");
  const growth = appends
    ? "the logs"
    : conclusion.run?.searches.find((each) => each.growth)?.growth;
  const isOpen = decision.verdict === "unknown" || decision.verdict === "none found";
  const isExplained =
    decision.cause === "suspicion" || hasReason(conclusion.finding, "moreCampaigns");
  if (growth === undefined || !isOpen || isExplained) return decision;
  return { ...decision, reason: `${decision.reason}, while ${growth} kept growing`, growth };
}

/**
 * Describes a reason. For a full channel, it suggests a capacity relative to the current one, which
 * grows with the delay.
 */
function describeWithAdvice(reason: Reason, { setup }: Task): string {
  // `--set capacity` cannot be combined with `--from`.
  if (reason.kind !== "capacity" || setup.variant.rollout !== undefined)
    return describeReason(reason);
  const { capacity } = setup.searchConfig.bounds;
  return `${describeReason(reason)}. To allow more than ${capacity}, use --set capacity=${4 * capacity}, which checks only one scenario`;
}

/**
 * Adds the bounds that a method has imposed itself, since it may cover less than the task's scope.
 */
function narrowBounds(bounds: Bounds, finding: Finding): Bounds {
  if (finding.verdict !== "holds") return bounds;
  return { ...bounds, ...pickDefined(finding, ["maxNewEntries", "searchedCampaigns"]) };
}

/** Copies what was found about a property, and how. */
function collectEvidence(
  conclusion: Conclusion,
  setup: ModelSetup,
  runs: readonly MethodRun[],
): Partial<Provenance> & ResultEvidence {
  const { run } = conclusion;
  if (run === undefined) return {};
  const finding = noteAskedSettings(conclusion.finding, setup);

  const evidence: Writable<Partial<Provenance> & ResultEvidence> = {
    method: run.method,
    basis: run.kind,
    states: sumBy(listSearchesBehind(finding, run, runs), ({ states }) => states),
    notes: [
      ...(finding.notes ?? []),
      ...listRemarks(finding, run, setup),
      ...explainMissingProof(conclusion, runs),
    ],
    ...pickDefined(finding, ["trace", "worstCase"]),
    ...summarizeFailedProof(finding, run, setup),
  };
  if ("start" in finding) evidence.start = finding.start;
  if (needsNoUpgrade(conclusion)) evidence.needsNoUpgrade = true;
  if (run.stopReason === "states") evidence.hasReachedSize = true;
  if ("estimate" in finding) evidence.recovery = finding.estimate;

  const assumptions = listTestedAssumptions(run, setup.variant, finding.property);
  // A search that was limited to a number of campaigns has normalized nothing, and so needs no
  // assumptions, even if the same run made them for other properties.
  const isUnbounded = finding.verdict === "holds" && finding.searchedCampaigns === undefined;
  if (isUnbounded && assumptions.length > 0) evidence.assumes = assumptions;
  return evidence;
}

/** Lists the searches on which a finding rests. */
function listSearchesBehind({ property }: Finding, run: MethodRun, runs: readonly MethodRun[]) {
  // After the search of a scenario, the same run may follow a client's write in further searches.
  if (submitsWrite(property)) return run.searches;

  // A limit such as StepDowns:0 is an invariant, so its prerequisite, a stable leader, has a search
  // of its own.
  const prerequisiteRun =
    property.kind === "counter" ? runs.findLast(({ method }) => method === "exact-progress") : run;
  return compact(uniq([run, prerequisiteRun]).map((each) => each?.searches[0]));
}

/**
 * Tests whether a failure in a rolling upgrade occurs in an execution in which no member is
 * upgraded.
 */
function needsNoUpgrade({ finding, suspicion }: Conclusion): boolean {
  if (!isViolated(finding)) return suspicion?.needsNoUpgrade === true;
  const { rollout, steps } = finding.trace;
  return rollout !== undefined && !steps.some(({ action }) => "upgrades" in action);
}

const shortReasons: Partial<Record<Reason["kind"], string>> = {
  brokenAssumption: "the module breaks an assumption of the proof",
  changesLongerLogs: "the change needs longer logs; raise --max-entries",
  sampledOwnState: "the module's own state has too many values",
};

function summarizeFailedProof(finding: Finding, run: MethodRun, setup: ModelSetup): ResultEvidence {
  if (run.kind !== "proof" || finding.verdict !== "undecided") return {};
  const [reason] = finding.reasons;
  const shortReason = shortReasons[reason.kind];
  if (shortReason !== undefined) return { shortReason };
  if (reason.kind !== "proofFailed") return {};

  const { failureKind } = run.searches[0]!;
  if (failureKind === "inapplicable") return { isInapplicable: true };
  if (failureKind === "partial") return { shortReason: "it did not run all of the changed code" };
  const tooLarge = `too large for ${setup.scenario.members} members; try --property safety`;
  return { shortReason: failureKind === "tooLarge" ? tooLarge : reason.failure };
}

/**
 * Says why the proof before an exhaustive search did not decide safety. With a delay, that search
 * is seldom small enough, so the proof's reason is the more useful one.
 */
function explainMissingProof({ finding, run }: Conclusion, runs: readonly MethodRun[]): string[] {
  const proof = runs.find(({ method }) => method === "term-by-term");
  if (finding.verdict !== "undecided" || proof === undefined || run?.kind !== "exhaustive")
    return [];
  const own = proof.findings.find(({ property }) => property === finding.property);
  const [reason] = own === undefined ? [] : listReasons(own).map(describeReason);
  const why = reason ?? proof.searches[0]?.failure;
  return why === undefined ? [] : [`safety was not proved either: ${why}`];
}

/** Lists what "holds" must not be taken to cover: a panic, or an allowed event that never occurs. */
function listRemarks(
  finding: Finding,
  { searches }: MethodRun,
  { scenario }: ModelSetup,
): string[] {
  const { panic } = pickPanic(searches);
  const remarks =
    panic === undefined || (isViolated(finding) && finding.property.name === "NoPanic")
      ? []
      : [`a member can panic, which violates NoPanic: "${panic}"`];

  const actions = searches[0]?.actions;
  if (finding.verdict !== "holds" || actions === undefined) return remarks;
  const unspent = budgetDefinitions
    .filter(({ name, action }) => scenario.budgets[name] && action && !actions[action])
    .map(({ nouns: [, plural] }) => `${scenario.name} allows ${plural}, but no execution has any`);
  return [...remarks, ...unspent];
}
