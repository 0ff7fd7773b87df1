/**
 * The entry of the model checker. checker/examples/tour.ts shows how to call it.
 *
 * A check explores every interleaving of messages and timeouts from a scenario's initial state. What it
 * then does with those states depends on the property:
 *
 * - An invariant, such as "no term has two leaders", is tested on every state and every step.
 * - A liveness property, such as "a leader becomes stable", is violated by a cycle of states.
 * - A worst case, such as the number of election rounds, is the length of a longest path.
 *
 * `searchInvariants` does the first, and `searchProgress` the other two. Both merge states to keep the
 * graph small, so they only propose counterexamples. `confirmRun` then repeats each of them on concrete
 * states, and withdraws any that does not show what it claims.
 */

import { assignRun, planRuns, withPremisesOfProblem, type Assignment } from "./assignments.ts";
import { confirmRun } from "./confirm.ts";
import { invariantSearch } from "./exhaustive/invariants/invariant-search.ts";
import { progressSearch } from "./exhaustive/progress/progress-search.ts";
import { userLivenessSearch } from "./exhaustive/progress/user-liveness.ts";
import { LimitReachedError, Limits } from "./explore/limits.ts";
import { drawConclusions, type Conclusion } from "./findings/conclusion.ts";
import { claimViolation, type Finding } from "./findings/finding.ts";
import {
  ProofFailure,
  type Announce,
  type Method,
  type MethodOutcome,
  type MethodRun,
  type Problem,
} from "./findings/method.ts";
import { findInvariant } from "./properties/properties.ts";

/** The methods of the core. Each takes the properties of its own kind. */
export const exhaustiveSearches = {
  /** Tests the invariants in every reachable state. */
  invariantSearch,
  /** Builds the graph of all states. A cycle shows a livelock, and a longest path the most rounds. */
  progressSearch,
  /** Looks in such a graph for a cycle that never reaches the goal of a user's property. */
  userLivenessSearch,
};

/** Lets `quorate check` try faster methods first (see check/run-task.ts). */
interface Strategy {
  /** The methods to try, in order. Default: {@link exhaustiveSearches}. */
  readonly methods?: readonly Method[];
  /** Tests whether a finding ends the check, although properties may still be undecided. */
  readonly isFinal?: (finding: Finding) => boolean;
  /** Receives all that is known while the check goes on, in case it never returns. */
  readonly onDecided?: (soFar: readonly Conclusion[]) => void;
}

interface CheckedModel {
  readonly conclusions: Conclusion[];
  /** The findings of just those conclusions that the problem has asked for, in order. */
  readonly findings: Finding[];
  /** Every run of a method, with its statistics. */
  readonly runs: MethodRun[];
}

/** Runs one method after another, each for the properties that are still open (see assignments.ts). */
export async function checkModel(
  problem: Problem,
  givenLimits = new Limits(),
  { methods = Object.values(exhaustiveSearches), isFinal = () => false, onDecided }: Strategy = {},
): Promise<CheckedModel> {
  const finished: MethodRun[] = [];
  // A method can *announce* findings while it searches on. They stand, whether it returns or not.
  const announced: MethodRun[] = [];
  const listRuns = () => [...finished, ...announced];

  let isOver = false;
  const conclude = () => drawConclusions(problem.properties, listRuns(), isOver);
  const limits = givenLimits.with({
    isInterrupted: () => isOver || givenLimits.options.isInterrupted(),
  });
  function record(judged: MethodRun, list: MethodRun[]): void {
    const run = addIncidentalViolations(judged);
    list.push(run);
    isOver ||= run.findings.some(isFinal);
  }

  for (const planned of planRuns(withPremisesOfProblem(problem), methods)) {
    const assignment = assignRun(problem, planned, finished);
    if (assignment === null) continue;
    if (finished.length > 0) onDecided?.(conclude());

    const announce: Announce = (early) => {
      record({ ...confirmRun(assignment, early), examined: [] }, announced);
      onDecided?.(conclude());
    };
    const proposed = await runMethod(assignment, limits, announce);
    record(confirmRun(assignment, proposed), finished);
    if (isOver) break;
  }

  const conclusions = conclude();
  const findings = conclusions.slice(0, problem.properties.length).map(({ finding }) => finding);
  return { conclusions, findings, runs: listRuns() };
}

/** Runs a method. One that gives up has no findings, and its search says why. */
async function runMethod(
  { method, problem }: Assignment,
  limits: Limits,
  announce: Announce,
): Promise<MethodOutcome> {
  // In a scenario, a proof or a sample is only a shortcut, and must leave time for the exact search.
  const isShortcut = problem.scope.kind === "scenario" && method.kind !== "exhaustive";
  try {
    limits.throwIfReached();
    return await method.run(problem, isShortcut ? limits.share(2 / 3) : limits, announce);
  } catch (error) {
    if (error instanceof LimitReachedError)
      return { findings: [], searches: [{ states: 0, stopReason: error.stopReason }] };
    if (!(error instanceof ProofFailure)) throw error;
    return { findings: [], searches: [{ states: 0, stopReason: null, failure: error.message }] };
  }
}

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
