/**
 * Runs one task on the current thread. Every executor ends up here. For "is etcd-3.6 safe in
 * rejoin?", for example, it:
 *
 * 1. loads the variant's code, and looks up the properties by name;
 * 2. lets the core try one method after another (see methods.ts);
 * 3. converts the core's conclusions into results (see to-results.ts).
 */

import { noop } from "es-toolkit";

import { isViolation } from "#checker/verdict/result.ts";
import { checkModel } from "#checker/core/check-model.ts";
import { refuteUnsafeStart } from "#checker/core/exhaustive/invariants/unsafe-start.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import type { AnyScope } from "#checker/model-check/methods/scopes.ts";
import { findProperties } from "#checker/model-check/options/property-files.ts";
import { loadVariant } from "#checker/model-check/modules/loading/load.ts";
import { CoverageMeter } from "./coverage.ts";
import { afterThrow } from "./failures.ts";
import { selectMethods } from "./methods.ts";
import { isEndedByFinding } from "./policy.ts";
import type { Result } from "./result.ts";
import { runComparison } from "./run-comparison.ts";
import { reportUnfinishedTask, type Task } from "./task.ts";
import { toResults } from "./to-results.ts";

interface TaskContext {
  readonly limits: Limits;
  /** The user's own properties, which the task may name. */
  readonly customProperties?: readonly Property[];
  /**
   * Receives the results that are decided so far, so that they survive if this thread has to be
   * terminated.
   */
  readonly onDecided?: (results: Result[]) => void;
}

/** Returns a result for each property of a task, and for each other invariant that it finds at risk. */
export async function runTask(
  task: Task,
  { limits, customProperties, onDecided = noop }: TaskContext,
): Promise<Result[]> {
  const { scope } = task;
  let violations: Result[] = [];
  try {
    const setup = { ...task.setup, variant: loadVariant(task.setup.variant) };
    if (scope.kind === "againstBase") return await runComparison({ ...task, setup, scope }, limits);

    const properties = findProperties(task.properties, setup.variant, customProperties);
    return await searchWithCore({ ...task, setup, scope }, properties, limits, (soFar) => {
      violations = soFar.filter(isViolation);
      onDecided(soFar.filter((each) => isViolation(each) || each.verdict === "holds"));
    });
  } catch (error) {
    return reportUnfinishedTask(
      task,
      { ...afterThrow(error), ...limits.options.reached },
      violations,
    );
  }
}

async function searchWithCore(
  task: Task & { scope: AnyScope },
  properties: readonly Property[],
  limits: Limits,
  onDecided: (soFar: Result[]) => void,
): Promise<Result[]> {
  const { scope, setup, maxStates = Infinity } = task;
  const problem = { scope, setup, properties };
  const refutation = refuteUnsafeStart(setup, task.skipped);
  const listed = refutation ? [refutation] : selectMethods(problem, task.progressOptions);
  const methods = listed.filter(({ name }) => name !== "untimed" || !task.skipsSlowProof);

  // Measure coverage only for a modified variant, which has a change that a search might miss.
  const measured = setup.variant.rollout?.to ?? setup.variant;
  const meter = measured.base && new CoverageMeter(measured, scope);
  const checked = await checkModel(problem, limits.with({ maxStates }), {
    methods: meter ? methods.map((method) => meter.supervise(method)) : methods,
    isFinal: (finding) => isEndedByFinding(task, properties, finding),
    onDecided: (soFar) => onDecided(toResults(task, soFar, meter?.read())),
  });
  return toResults(task, checked, meter?.read());
}
