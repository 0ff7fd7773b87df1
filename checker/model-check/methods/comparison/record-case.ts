/**
 * Records one run of a benchmark case as a trace, so that the user can see why a variant was slower or
 * panicked.
 *
 * The comparison keeps no steps, because that is slow. But its runs are deterministic, so we run the
 * chosen one again with recording on, and then take the same steps in the model (../record-run.ts).
 */

import { attempt } from "es-toolkit";

import { findViolations } from "#checker/core/judge/invariants.ts";
import { noPanicInvariant } from "#checker/core/properties/invariants.ts";
import { baseComparison } from "#checker/core/properties/properties.ts";
import { getVariantSteps } from "#checker/core/variant-steps/loaded-module.ts";
import {
  recordFollowed,
  followRun,
  type FollowedRun,
} from "#checker/model-check/methods/record-run.ts";
import type { MemberStep } from "#model/cluster/concrete.ts";
import type { StepFunctionCall } from "#model/raft/inputs.ts";
import type { Trace } from "#traces/format/documents.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { CaseRunner } from "./case-runner.ts";
import type { BenchmarkCase } from "./cases.ts";
import type { Measure } from "./figures.ts";
import { PanicError, type PairedRun } from "./paired-run.ts";

/**
 * The limit on a run's steps times its election timeout in ticks. The model tries every possible
 * timeout, so the cost of recording grows with both.
 */
const maxRecordingCost = 30_000;

/**
 * Records the run behind a measurement, from the boot on, as a trace that claims no violation.
 *
 * @param runner - Must have been created with `records`.
 * @param number - The number of the run, as for `CaseRunner.runCase`.
 * @returns The trace and the step at which the case's event begins, or undefined if the run is too
 *   long.
 */
export function recordMeasuredRun(
  runner: CaseRunner,
  benchmarkCase: BenchmarkCase,
  number: number,
  measure: Measure,
): { readonly trace: Trace; readonly firstStep: number } | undefined {
  const { outcome, boot } = runner.runCase(benchmarkCase, number)!;
  const { run } = outcome[measure];
  if (run.recorded!.length * runner.setup.scenario.electionTick > maxRecordingCost)
    return undefined;
  const followed = followRun(runner.setup, listTracedSteps(run));

  const firstStep = listTracedSteps(boot.run).length + 1;
  const leader = followed.machine.members[boot.membersByRole[0]! - 1]!.name;
  // The model may lack a step of the run. For example, our client retries a read, which etcd's server
  // does not do before 3.4.20.
  const isTruncated = followed.path.steps.length < followed.steps.length;
  const reason = `the case begins at step ${firstStep}, when the cluster has booted and ${leader} leads${isTruncated ? "; the model cannot repeat the end of this run" : ""}`;
  const claim = { kind: "walk", property: baseComparison.name } as const;
  return { trace: toTrace(followed, { claim, reason }), firstStep };
}

/** Records a run that ends in a panic. Returns null if the model cannot reproduce the panic. */
export function recordPanic(
  runner: CaseRunner,
  benchmarkCase: BenchmarkCase,
  number: number,
): Trace | null {
  const [error] = attempt(() => runner.runCase(benchmarkCase, number));
  if (!(error instanceof PanicError)) return null;
  const followed = followRun(runner.setup, listTracedSteps(error.run));
  const [violation] = findViolations(followed.cluster, followed.path, [noPanicInvariant]);
  return violation === undefined ? null : toTrace(followed, violation);
}

/**
 * Drops the failure detector's notices that had no effect, since a trace omits those
 * (failure-detector.ts).
 */
const listTracedSteps = ({ recorded }: PairedRun): MemberStep[] =>
  recorded!.filter(({ action, call }) => action.kind !== "notice" || hasEffect(call!));

const hasEffect = ({ node, result }: StepFunctionCall): boolean =>
  result.panic !== null ||
  result.sent.length > 0 ||
  result.readStates !== undefined ||
  !isJsonEqual(result.node, node);

const toTrace = (followed: FollowedRun, header: Pick<Trace, "claim" | "reason">): Trace =>
  recordFollowed(followed, header, getVariantSteps(followed.setup.variant));
