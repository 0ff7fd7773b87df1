/** Takes the findings of every method to the judge. No violation is reported unless it agrees. */

import { omit } from "es-toolkit";

import { memoizeByObject } from "#model/memoize.ts";
import type { Trace } from "#traces/format/documents.ts";
import {
  describeDifference,
  replayTraceSteps,
  type ReplayMismatch,
} from "#traces/format/replay.ts";
import type { Violation } from "./judge/invariants.ts";
import { findOtherViolations, judge } from "./judge/judge.ts";
import type { Execution, Ruling } from "./judge/ruling.ts";
import { findProperty, type Property } from "./properties/properties.ts";
import { readSetup } from "./exhaustive/traces/concrete-steps.ts";
import { isViolated, leaveUnknown, listReasons, type Finding } from "./findings/finding.ts";
import { createCluster } from "#model/reductions/compose.ts";
import { stepNode } from "#model/raft/step.ts";
import { withFullStateObservation } from "./properties/user-property.ts";
import { recoveryGoals } from "./properties/recovery.ts";
import { createUnreducedStateMachine } from "./exhaustive/traces/concretize.ts";
import { withStopOfFaults } from "./exhaustive/progress/trap.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import type { Assignment } from "./assignments.ts";
import type { Limits } from "./explore/limits.ts";
import type { MethodOutcome, MethodRun } from "./findings/method.ts";

/** Returns the record of a method's run, in which the judge has ruled on every trace. */
export async function confirmRun(
  { method, task }: Assignment,
  proposed: MethodOutcome,
  limits: Limits,
): Promise<MethodRun> {
  const findings: Finding[] = [];
  for (const finding of proposed.findings) {
    // Other threads may be waiting for this one to hand them a task.
    await limits.yieldIfDue();
    findings.push(confirmFinding(finding));
  }
  limits.progress.done();
  const examined = task.properties.map(({ name }) => name);
  const traits = { method: method.name, ...pickDefined(method, ["kind", "moduleAssumption"]) };
  return { ...traits, examined, coverage: null, ...proposed, findings };
}

/** A trace whose steps are those of the model, and what the judge makes of them. */
interface JudgedTrace {
  readonly ok: true;
  readonly execution: Execution;
  readonly ruling: Ruling;
  /** The built-in invariants that it violates besides its claim, the most harmful first. */
  readonly others: readonly Violation[];
}

/** Takes the steps of a trace in its model, and judges them. Returns the first mismatch, if any. */
export function judgeTrace(trace: Trace, property: Property | null): JudgedTrace | ReplayMismatch {
  const { system, replayed } = replayOnce(trace, property);
  if (!replayed.ok) return replayed;
  const execution = { setup: readSetup(trace), cluster: system, path: replayed.path };
  const ruling = judge(execution, trace.claim, property);
  const stated = omit(trace.claim, ["propertyFile"]);
  const difference = ruling.outcome === "confirmed" && describeDifference(stated, ruling.claim);
  if (difference) return { ok: false, step: -1, error: `claim${difference}` };
  return { ok: true, execution, ruling, others: findOtherViolations(execution, trace.claim) };
}

function replay(trace: Trace, property: Property | null) {
  const { system, machine } = createReplayModel(trace, property);
  return { system, replayed: replayTraceSteps(trace, machine) };
}

let latest: { readonly key: string; readonly result: ReturnType<typeof replay> } | undefined;

/** Several properties often share a lasso, and their traces follow each other. */
function replayOnce(trace: Trace, property: Property | null): ReturnType<typeof replay> {
  if (trace.claim.kind !== "lasso") return replay(trace, property);
  const key = JSON.stringify({ ...trace, claim: trace.claim.cycle, reason: "" });
  if (latest?.key !== key) latest = { key, result: replay(trace, property) };
  return latest.result;
}

/**
 * Returns a finding if the judge confirms its trace, and otherwise an undecided one that says why. The
 * trace is read as `replay` would read it, so every saved trace replays.
 */
export const confirmFinding = memoizeByObject((finding: Finding): Finding => {
  const { property, trace } = finding;
  if (trace === undefined) return finding;
  const isOwn = trace.claim.property === property.name;
  const judged = judgeTrace(trace, isOwn ? property : findProperty(trace.claim.property));
  if (!judged.ok) return withdraw(finding, `its trace does not replay: ${judged.error}`);
  const { ruling, others } = judged;
  const cutAt = ({ claim, reason }: Pick<Trace, "claim" | "reason">): Trace => {
    return { ...trace, claim, reason, steps: trace.steps.slice(0, (claim.step ?? -1) + 1) };
  };
  // The steps are real even if their claim is not, and so is every invariant that they violate.
  const alsoViolates = others.map(cutAt);
  if (ruling.outcome !== "confirmed")
    return { ...withdraw(finding, ruling.objection), alsoViolates };
  if (isViolated(finding) && !ruling.isViolation)
    return { ...withdraw(finding, ruling.reason), alsoViolates };
  return { ...finding, alsoViolates: isOwn ? alsoViolates : [cutAt(ruling), ...alsoViolates] };
});

/** Unless a bound explains it, a search and the judge disagree, and a check must not pass. */
function withdraw(finding: Finding, objection: string): Finding {
  const { property, trace, notes = [] } = finding;
  const kind = trace!.claim.kind === "deadlock" ? "rejectedDeadlock" : "rejected";
  const rejection = { kind, objection, wasViolation: isViolated(finding) } as const;
  const others = listReasons(finding).filter((reason) => reason.kind !== "timeDeadlock");
  // Such a search ends at its limit on campaigns, and the user needs to know why it has one.
  if (others[0]?.kind === "notNormalized" && kind === "rejectedDeadlock")
    return { ...leaveUnknown(property, others[0]), notes };
  return { ...leaveUnknown(property, rejection, ...others), notes };
}

/** Creates the model in which the steps of a trace are taken. Only a trap has a `goal`. */
export function createReplayModel(trace: Trace, property: Property | null) {
  const setup = readSetup(trace);
  const cluster = createCluster(setup, stepNode);
  const system = property?.kind === "user" ? withFullStateObservation(cluster) : cluster;
  const machine = createUnreducedStateMachine(system);
  const goal = recoveryGoals.find(({ name }) => name === trace.claim.goal);
  const timeouts = trace.steps.flatMap(({ action }) =>
    "timeouts" in action ? action.timeouts : [],
  );
  if (goal === undefined) return { system, machine };
  return { system, machine: withStopOfFaults(machine, setup, goal, timeouts), goal };
}
