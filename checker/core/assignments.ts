/** Chooses the next method of a check, and the properties that it still has to decide. */

import { findBest, findRun, isLowerBound } from "./findings/best-finding.ts";
import { isSuspected, isViolated, type Finding } from "./findings/finding.ts";
import type { Method, MethodRun, Task } from "./findings/method.ts";
import { findPremise, isRefutedBy, withPremises } from "./properties/implications.ts";
import { isWorstCase, submitsWrite, type Property } from "./properties/properties.ts";

/** One method, and the part of a task that it is given. */
export interface Assignment {
  readonly method: Method;
  readonly task: Task;
  /** Those of its properties that need this run. The run can only sharpen the bounds of the others. */
  readonly open: readonly Property[];
  /** The number of runs that were planned, and of those that may still follow this one. */
  readonly planned: number;
  readonly later: number;
}

/** Lists the runs that may answer a task, in order. The properties of one run share a search. */
export const planRuns = (task: Task, methods: readonly Method[]) =>
  methods
    .filter((method) => method.scopes.includes(task.scope.kind))
    .flatMap((method) => method.plan(task).map((properties) => ({ method, properties })))
    .filter(({ properties }) => properties.length > 0);

/**
 * Yields each planned run that could still change a verdict.
 *
 * @param runs - The runs so far. The caller adds each one before it asks for the next.
 */
export function* assignMethods(
  task: Task,
  methods: readonly Method[],
  runs: readonly MethodRun[],
): Generator<Assignment> {
  // Without bounded clock skew, the model has no time, and thus no fair executions.
  const hasTime = task.setup.searchConfig.network.skew !== "async";
  const asked = task.properties;
  const plan = planRuns({ ...task, properties: hasTime ? withPremises(asked) : asked }, methods);
  const listOpen = ({ method, properties }: (typeof plan)[number]) =>
    properties.filter((each) => mayChangeVerdict(method, each, asked, runs));
  for (const [i, { method, properties: planned }] of plan.entries()) {
    const open = listOpen(plan[i]!);
    const hasSuspicion = runs.some(({ findings }) => findings.some(isSuspected));
    if (open.length === 0 || (method.needsSuspicion && !hasSuspicion)) continue;
    // An exhaustive search that runs anyway also turns upper bounds into exact worst cases.
    const isImprovable = (property: Property): boolean =>
      method.kind === "exhaustive" && findBest(property, runs)?.worstCase?.bound === "atMost";
    const properties = planned.filter((each) => open.includes(each) || isImprovable(each));
    const proved = planned.filter((each) => !properties.includes(each) && isProved(each, runs));
    const later = plan.slice(i + 1).filter((run) => listOpen(run).length > 0).length;
    yield { method, task: { ...task, properties, proved }, open, planned: plan.length, later };
  }
}

function isProved(property: Property, runs: readonly MethodRun[]): boolean {
  const best = findBest(property, runs);
  return best?.verdict === "holds" && findRun(best, runs).kind === "proof";
}

/** Tests whether a method could still add to what the runs so far have shown about a property. */
function mayChangeVerdict(
  method: Method,
  property: Property,
  asked: readonly Property[],
  runs: readonly MethodRun[],
): boolean {
  const best = findBest(property, runs);
  if (best !== undefined && !canImprove(method, best, runs)) return false;
  const premise = findPremise(property);
  const ofPremise = premise && findBest(premise, runs);
  // If no leader lasts, that counterexample already refutes the write. A limit such as ElectionRounds:8
  // is refuted too, but is still searched, because a path that exceeds it is easier to read.
  if (submitsWrite(property)) return !isViolated(ofPremise) || !isRefutedBy(property, ofPremise);
  // A sample can refute a worst case only with a livelock, so it is useless if there is none.
  if (method.kind === "sample" && isWorstCase(property) && ofPremise?.verdict === "holds")
    return false;
  // A premise that was not requested matters only while a property depends on it.
  return (
    asked.includes(property) ||
    asked.some((other) => findPremise(other) === property && !isViolated(findBest(other, runs)))
  );
}

function canImprove(method: Method, best: Finding, runs: readonly MethodRun[]): boolean {
  // A proof cannot say by how much a limit is exceeded.
  if (isLowerBound(best)) return method.kind !== "proof";
  return best.verdict === "unknown" && findRun(best, runs).method !== method.name;
}
