/** Runs one method: it gets its limits, it searches, and the judge rules on its traces. */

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

/** @param onAnnounced - Receives what the method has decided while it searches on. */
export async function runMethod(
  method: Method,
  problem: Problem,
  allowed: Limits,
  onAnnounced: (partial: MethodRun) => void,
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
    outcome = await method.run(problem, limits, (early) => onAnnounced(toRun(early)));
  } catch (error) {
    outcome = giveUp(error, limits.options.reached.states);
  }
  return toRun(outcome);
}

function chooseLimits(method: Method, problem: Problem, allowed: Limits): Limits {
  const size = method.chooseSize?.(problem);
  if (size !== undefined)
    return allowed.withinStates(size.maxStates).with({ maxFrontier: size.maxFrontier });

  // In a scenario, a proof or a sample is only a shortcut, and must leave time for the exact search.
  const isShortcut = problem.scope.kind === "scenario" && method.kind !== "exhaustive";
  return isShortcut ? allowed.share(2 / 3) : allowed;
}

/** A method that gives up has no findings, and its statistics say why. */
function giveUp(error: unknown, states: number): MethodOutcome {
  if (error instanceof LimitReachedError)
    return { findings: [], searches: [{ states, stopReason: error.stopReason }] };
  if (!(error instanceof ProofFailure)) throw error;
  const failure = { failure: error.message, ...(error.kind && { failureKind: error.kind }) };
  return { findings: [], searches: [{ states: 0, stopReason: null, ...failure }] };
}

/** The judge also lists the invariants that a trace violates besides its claim. They become findings too. */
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

/** A search can pass through a panic without recording a trace of it. That is no violation, but a suspicion. */
function suspectPanic({ findings, searches }: MethodOutcome): Finding[] {
  const { panic } = pickPanic(searches);
  if (panic === undefined || findings.some(({ property }) => property === noPanicInvariant))
    return [];
  return [leaveUndecided(noPanicInvariant, { kind: "unrecordedPanic", message: panic })];
}
