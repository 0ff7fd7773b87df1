/**
 * Runs one method, such as an exhaustive search or a proof, and validates what it finds.
 *
 * Every method goes through here, so that none can skip these steps: it gets its share of the limits,
 * each of its counterexamples is replayed by the judge, and any limit that stopped it is recorded. For
 * example, a search that runs out of time yields a run whose `stopReason` is "time", even if the method
 * itself does not say so.
 */

import { uniqBy } from "es-toolkit";

import { pickDefined } from "#traces/util/pick-defined.ts";
import { confirmFinding } from "./confirm.ts";
import {
  LimitReachedError,
  mergeStopReasons,
  type Limits,
  type StopReason,
} from "./explore/limits.ts";
import { claimViolation, isViolated, leaveUndecided, type Finding } from "./findings/finding.ts";
import {
  pickPanic,
  ProofFailure,
  type Method,
  type MethodOutcome,
  type MethodRun,
  type Problem,
} from "./findings/method.ts";
import { noPanicInvariant } from "./properties/invariants.ts";
import { findInvariant } from "./properties/properties.ts";

/**
 * Runs `method` on `problem`. `onPartialResult` receives what it has decided while it is still
 * searching.
 */
export async function runMethod(
  method: Method,
  problem: Problem,
  allowed: Limits,
  onPartialResult: (partial: MethodRun) => void,
): Promise<MethodRun> {
  // The limits report when they are reached, so no method can hide that it was cut short.
  const reached = new Set<StopReason>();
  const limits = chooseLimits(method, problem, allowed).with({
    onStop: (limit) => reached.add(limit),
  });

  const toRun = (outcome: MethodOutcome): MethodRun => ({
    ...outcome,
    ...pickDefined(method, ["kind", "moduleAssumptions"]),
    method: method.name,
    examined: problem.properties.map(({ name }) => name),
    findings: [...confirmFindings(outcome.findings), ...suspectPanic(outcome)],
    stopReason: mergeStopReasons([
      ...reached,
      ...outcome.searches.map(({ stopReason }) => stopReason),
    ]),
  });

  let outcome: MethodOutcome;
  limits.options.reached.states = 0;
  try {
    limits.throwIfReached();
    outcome = await method.run(problem, limits, (early) => onPartialResult(toRun(early)));
  } catch (error) {
    outcome = toOutcomeOfFailure(error, limits.options.reached.states);
  }
  return toRun(outcome);
}

function chooseLimits(method: Method, problem: Problem, allowed: Limits): Limits {
  const size = method.chooseSize?.(problem);
  if (size !== undefined)
    return allowed.withinStates(size.maxStates).with({ maxFrontier: size.maxFrontier });

  // In a scenario, a proof or a random search is only a quicker attempt, and must leave time for the
  // exhaustive search.
  const isOptional = problem.scope.kind === "scenario" && method.kind !== "exhaustive";
  return isOptional ? allowed.share(2 / 3) : allowed;
}

/**
 * Converts the error with which a method gave up to an outcome without findings. Other errors are
 * rethrown.
 */
function toOutcomeOfFailure(error: unknown, states: number): MethodOutcome {
  if (error instanceof LimitReachedError)
    return { findings: [], searches: [{ states, stopReason: error.stopReason }] };
  if (!(error instanceof ProofFailure)) throw error;
  const failure = { failure: error.message, ...(error.kind && { failureKind: error.kind }) };
  return { findings: [], searches: [{ states: 0, stopReason: null, ...failure }] };
}

/** Has the judge confirm each finding. Any other invariant that a trace violates becomes a finding too. */
function confirmFindings(proposed: readonly Finding[]): Finding[] {
  const confirmed = proposed.map((each) => confirmFinding(each));
  const traces = confirmed.flatMap(({ alsoViolates = [] }) => alsoViolates);
  const incidental = traces.flatMap((trace) => {
    const invariant = findInvariant(trace.claim.property);
    return invariant === null || invariant.kind === "counter"
      ? []
      : claimViolation(invariant, trace);
  });
  const refuted = confirmed.filter(isViolated).map(({ property }) => property);
  const others = incidental.filter(({ property }) => !refuted.includes(property));
  return [...confirmed, ...uniqBy(others, ({ property }) => property)];
}

/**
 * Returns an undecided finding for NoPanic if a search for another property saw a panic. There is no
 * trace of it, so we cannot report a violation, but the check must not pass.
 */
function suspectPanic({ findings, searches }: MethodOutcome): Finding[] {
  const { panic } = pickPanic(searches);
  if (panic === undefined || findings.some(({ property }) => property === noPanicInvariant))
    return [];
  return [leaveUndecided(noPanicInvariant, { kind: "unrecordedPanic", message: panic })];
}
