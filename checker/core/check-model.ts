/**
 * The entry point of the model checker. checker/examples/tour.ts shows how to call it.
 *
 * A check explores every interleaving of messages and timeouts from a scenario's initial state. What
 * it then does with those states depends on the property:
 *
 * - An invariant, such as "no term has two leaders", is tested on every state and every step.
 * - A liveness property, such as "a leader becomes stable", is violated by a cycle of states.
 * - A worst case, such as the number of election rounds, is the length of a longest path.
 *
 * `invariantSearch` does the first, and `progressSearch` the other two. Both merge equivalent states
 * to keep the graph small, so their counterexamples are only candidates. The judge (judge/judge.ts)
 * replays each one on concrete states, and withdraws any that does not show what it claims.
 */

import { difference } from "es-toolkit";

import { invariantSearch } from "./exhaustive/invariants/invariant-search.ts";
import { progressSearch } from "./exhaustive/progress/progress-search.ts";
import { userLivenessSearch } from "./exhaustive/progress/user-liveness.ts";
import { Limits } from "./explore/limits.ts";
import { drawConclusions, type Conclusion } from "./findings/conclusion.ts";
import type { Finding } from "./findings/finding.ts";
import type { Method, MethodRun, Problem } from "./findings/method.ts";
import { listOpenProperties, listProved, listUndecided } from "./open-properties.ts";
import { runMethod } from "./run-method.ts";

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
  /**
   * Receives the partial results during the check, so that they survive if its thread is terminated.
   */
  readonly onDecided?: (soFar: CheckedModel) => void;
}

export interface CheckedModel {
  /**
   * One for each requested property, in order, then one for each other invariant that may be violated.
   */
  readonly conclusions: Conclusion[];
  /** Every run of a method, in order. A run's partial results come before it, as runs of their own. */
  readonly runs: MethodRun[];
}

/** Runs one method after another, each for the properties that are still open. */
export async function checkModel(
  problem: Problem,
  givenLimits = new Limits(),
  { methods = exhaustiveSearches, isFinal = () => false, onDecided }: Strategy = {},
): Promise<CheckedModel> {
  const runs: MethodRun[] = [];
  // A search reports its violations while it runs. If one of them is final, this flag stops that
  // search.
  let isOver = false;
  const limits = givenLimits.with({ hasEnded: () => isOver });
  const conclude = () => ({ conclusions: drawConclusions(problem.properties, runs, isOver), runs });

  function record(run: MethodRun): void {
    runs.push(run);
    isOver ||= run.findings.some(isFinal);
    if (run.findings.length > 0) onDecided?.(conclude());
  }

  for (const method of methods) {
    const open = listOpenProperties(problem, method, runs);
    for (const properties of Map.groupBy(open, (each) => method.nameGroup?.(each)).values()) {
      const alsoOpen = difference(listUndecided(problem, runs), properties);
      const part = { ...problem, properties, proved: listProved(problem, runs), alsoOpen };
      const run = await runMethod(method, part, limits, record);
      record(run);
      if (isOver) return conclude();
    }
  }
  return conclude();
}
