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

import { groupToMap } from "#traces/util/group.ts";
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
import { listOpenProperties, listProved } from "./open-properties.ts";
import { findInvariant } from "./properties/properties.ts";

/** The methods of the core. Each takes the properties of its own kind. */
const exhaustiveSearches = [
  // Tests the invariants in every reachable state.
  invariantSearch,
  // Builds the graph of all states. A cycle shows a livelock, and a longest path the most rounds.
  progressSearch,
  // Looks in such a graph for a cycle that never reaches the goal of a user's property.
  userLivenessSearch,
];

/** Lets `quorate check` try faster methods first (see check/methods.ts). */
interface Strategy {
  /** The methods to try, in order. Default: {@link exhaustiveSearches}. */
  readonly methods?: readonly Method[];
  /** Tests whether a finding ends the check, although properties may still be undecided. */
  readonly isFinal?: (finding: Finding) => boolean;
  /** Receives all that is known while the check goes on, in case it never returns. */
  readonly onDecided?: (soFar: CheckedModel) => void;
}

export interface CheckedModel {
  /** One for each asked property, in order, and then one for each other invariant that is at risk. */
  readonly conclusions: Conclusion[];
  /** Every run of a method, with its statistics. */
  readonly runs: MethodRun[];
}

/** Runs one method after another, each for the properties that are still open. */
export async function checkModel(
  problem: Problem,
  givenLimits = new Limits(),
  { methods = exhaustiveSearches, isFinal = () => false, onDecided }: Strategy = {},
): Promise<CheckedModel> {
  const finished: MethodRun[] = [];
  // A method can *announce* findings while it searches on. They stand, whether it returns or not.
  const announced: MethodRun[] = [];
  let isOver = false;
  const limits = givenLimits.with({
    isInterrupted: () => isOver || givenLimits.options.isInterrupted(),
  });

  function record(judged: MethodRun, list: MethodRun[]): void {
    const run = addIncidentalViolations(judged);
    list.push(run);
    isOver ||= run.findings.some(isFinal);
  }
  function conclude(): CheckedModel {
    const runs = [...finished, ...announced];
    return { conclusions: drawConclusions(problem.properties, runs, isOver), runs };
  }

  for (const method of methods) {
    const open = listOpenProperties(problem, method, finished);
    for (const properties of groupToMap(open, (each) => method.nameGroup?.(each)).values()) {
      if (finished.length > 0) onDecided?.(conclude());
      const part = { ...problem, properties, proved: listProved(problem, finished) };
      const proposed = await runMethod(method, part, limits, (early) => {
        record({ ...confirmRun(method, part, early), examined: [] }, announced);
        onDecided?.(conclude());
      });
      record(confirmRun(method, part, proposed), finished);
      if (isOver) return conclude();
    }
  }
  return conclude();
}

/** Runs a method. One that gives up has no findings, and its search says why. */
async function runMethod(
  method: Method,
  problem: Problem,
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
