/**
 * The model checker. It explores every interleaving of messages and timeouts from a scenario's initial
 * state, checks the invariants, bounds the election rounds, and finds livelocks. Each violation comes
 * with a trace that the judge has confirmed. checker/examples/tour.ts shows how to call it.
 */

import { assignMethods, type Assignment } from "./assignments.ts";
import { confirmRun } from "./confirm.ts";
import { invariantSearch } from "./exhaustive/invariants/invariant-search.ts";
import { progressSearch } from "./exhaustive/progress/progress-search.ts";
import { userLivenessSearch } from "./exhaustive/progress/user-liveness.ts";
import { Limits } from "./explore/limits.ts";
import { resolveFinding } from "./findings/best-finding.ts";
import { leaveUnknown } from "./findings/finding.ts";
import type { Method, MethodOutcome, MethodRun, Task } from "./findings/method.ts";

export const exhaustiveSearches = {
  /** Tests the invariants in every reachable state. */
  invariantSearch,
  /** Builds the graph of all states. A cycle shows a livelock, and a longest path the most rounds. */
  progressSearch,
  /** Looks in that graph for a cycle that never reaches the goal of a user's property. */
  userLivenessSearch,
};

/** `quorate check` uses these to try faster methods first, and to divide its time (plan/answer.ts). */
interface Strategy {
  readonly methods?: readonly Method[];
  readonly search?: (next: Assignment, runs: readonly MethodRun[]) => Promise<MethodOutcome>;
  readonly stopsAfter?: (run: MethodRun) => boolean;
}

/** Returns a finding for each property, and the runs on which they rest. */
export async function checkModel(task: Task, limits = new Limits(), strategy: Strategy = {}) {
  const { methods = Object.values(exhaustiveSearches), stopsAfter } = strategy;
  const { search = (next) => next.method.run(next.task, limits) } = strategy;
  const runs: MethodRun[] = [];
  for (const next of assignMethods(task, methods, runs)) {
    const proposed = await search(next, runs);
    const confirmed = await confirmRun(next, proposed, limits);
    runs.push(confirmed);
    if (stopsAfter?.(confirmed)) break;
  }
  const findings = task.properties.map(
    (each) => resolveFinding(each, runs)?.finding ?? leaveUnknown(each, { kind: "notStarted" }),
  );
  return { findings, runs };
}
