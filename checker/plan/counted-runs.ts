/**
 * Selects the runs of a check whose coverage counts (see module-coverage.ts).
 *
 * It is not enough that a module's statement ran somewhere. If it ran only in a proof that then failed,
 * or in a search that ran out of time, nothing is known about its effects.
 */

import { partition } from "es-toolkit";

import { coversScope, isViolated } from "#checker/core/findings/finding.ts";
import type { MethodRun } from "#checker/core/findings/method.ts";
import { stopsFaults } from "#checker/methods/scopes.ts";
import { isEverydayFault } from "./everyday-faults.ts";
import type { PlannedTask } from "./planned-task.ts";

export interface CountedRuns {
  /** The exhaustive searches and the proofs that were completed. */
  readonly searches: readonly MethodRun[];
  /** The random searches. */
  readonly samples: readonly MethodRun[];
  /** What those random searches test. */
  readonly sampledFor: "safety" | "recovery";
}

/**
 * Returns null if a violation or a limit has ended a sample early. The report should then give that
 * reason, and not list the code that the sample had no time to run.
 */
export function selectCountedRuns(
  runsByTask: ReadonlyMap<PlannedTask, readonly MethodRun[]>,
): CountedRuns | null {
  const tasks = [...runsByTask.keys()];
  const runsOf = (task: PlannedTask) => runsByTask.get(task)!;

  const { sampleTasks, sampledFor } = selectSampleTasks(tasks);
  const samples = sampleTasks.flatMap(runsOf);
  if (sampleTasks.some(({ skipped }) => skipped === "stopped") || samples.some(endedEarly))
    return null;

  // The small scenarios of everyday faults ask about progress, and not about the safety invariants.
  const searches = tasks
    .filter((task) => !isEverydayFault(task))
    .flatMap(runsOf)
    .filter(wasCompleted);
  return { searches, samples, sampledFor };
}

/**
 * A statement that ran only in a sample of recovery was not checked against the safety invariants. So
 * such a sample counts only if the selected properties leave no sample of safety.
 */
function selectSampleTasks(tasks: readonly PlannedTask[]) {
  const samples = tasks.filter(({ scope }) => scope.kind === "sample");
  const [ofRecovery, ofSafety] = partition(samples, stopsFaults);
  if (ofSafety.length > 0) return { sampleTasks: ofSafety, sampledFor: "safety" } as const;

  const added = ofRecovery.filter(({ role }) => role === "added");
  return { sampleTasks: added, sampledFor: "recovery" } as const;
}

const endedEarly = ({ findings, searches }: MethodRun): boolean =>
  searches.some(({ stopReason }) => stopReason !== null) || findings.some(isViolated);

/**
 * Tests whether a run covered all of its executions for some property, without a violation. That
 * includes a proof that was rejected only for the code that it missed (see partial-proof.ts).
 */
const wasCompleted = ({ findings, isUnaccepted }: MethodRun): boolean =>
  isUnaccepted === true || findings.some(coversScope);
