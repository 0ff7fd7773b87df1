/** Records a path or a lasso of a state graph as a trace of the unreduced model. */

import { memberKey } from "../../../model/cluster/member.ts";
import { startPath, type ClusterStep, type Path } from "../../../model/cluster/path.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { memoizeByObject } from "../../../model/memoize.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import { stepNode } from "../../../model/raft/step.ts";
import type { Trace, TraceClaim } from "../../../traces/format/documents.ts";
import { recordTrace } from "../../../traces/format/record.ts";
import {
  concretizeGraphPath,
  createUnreducedStateMachine,
  type StatePathEdge,
} from "./concretize.ts";
import { findShortestPath, type GraphPath } from "./paths.ts";
import type { WorstCasePathOrLasso } from "./progress-analysis.ts";
import { markDifferencesOnPath } from "../../variants/differences.ts";
import { loadVariantSteps } from "../../variants/load.ts";
import type { FinishedSearch } from "./finished-search.ts";
import { withoutAbstraction } from "./reductions.ts";

const noConcretePath = "cannot concretize the path";
const maxWarmUpIterations = 8;

/** Returns the concrete steps along consecutive paths of a search's graph, or null if there are none. */
function concretizeSearchPath(
  { cluster, explored }: FinishedSearch,
  paths: readonly GraphPath[],
): readonly ClusterStep[] | null {
  const edgesOf = memoizeByObject(({ edges, states }: GraphPath): readonly StatePathEdge[] =>
    edges.map((edge, i) => ({
      to: explored.stateAt(states[i + 1]!),
      edgeLabels: explored.graph!.edgeLabels[edge]!,
    })),
  );
  return concretizeGraphPath(cluster, paths.flatMap(edgesOf));
}

/** Returns the concrete steps of a shortest path to a state, or null if there are none. */
export const concretizePathTo = (
  search: FinishedSearch,
  target: number,
): readonly ClusterStep[] | null =>
  concretizeSearchPath(search, [
    findShortestPath(search.explored.graph!, (state) => state === target)!,
  ]);

/**
 * Records the trace of a finding. The trace of a lasso ends with two iterations of its cycle.
 * Returns null if term normalization made the path spurious.
 *
 * @param subject - The property and, for a path to a worst case, its count. A path without a count
 *   ends in a deadlock.
 * @param prefix - If the search did not start in the scenario's initial state, the steps that lead
 *   from there to a state with the same members as the search's initial state.
 */
export function recordProgressTrace(
  search: FinishedSearch,
  subject: Omit<TraceClaim, "kind" | "cycle">,
  reason: string,
  execution: WorstCasePathOrLasso,
  prefix: readonly ClusterStep[] = [],
): Trace | null {
  const { setup, cluster, explored } = search;
  const handleSpuriousPath = (problem: string): null => {
    if ((explored.boundHits["largeGap"] ?? 0) > 0) return null;
    throw new Error(`${subject.property} of ${cluster.name}: ${problem}`);
  };
  // Traces are replayed without abstraction.
  const concreteSetup: ModelSetup = {
    ...setup,
    searchConfig: withoutAbstraction(setup.searchConfig),
  };
  const concrete = createCluster(concreteSetup, stepNode);
  const machine = createUnreducedStateMachine(concrete);
  const record = (claim: TraceClaim, path: readonly ClusterStep[]): Trace => {
    const trace = recordTrace({ ...concreteSetup, reason, claim }, machine, path);
    return markDifferencesOnPath(trace, concrete, path, loadVariantSteps(setup.variant));
  };
  const concretize = (paths: readonly GraphPath[]): readonly ClusterStep[] | null => {
    const steps = concretizeSearchPath(search, paths);
    if (steps === null) return null;
    const repeated = repeatSteps(concrete, [...prefix, ...steps]);
    if (repeated === null) throw new Error(`${cluster.name}: cannot repeat a step`);
    return repeated.steps;
  };
  if (execution.kind === "witness") {
    const steps = concretize([execution.path]);
    const kind = subject.count === undefined ? "deadlock" : "witness";
    return steps === null
      ? handleSpuriousPath(noConcretePath)
      : record({ kind, ...subject }, steps);
  }
  const { stem, cycle } = execution.lasso;
  // Values that the abstraction hides may still change during the first iterations of the cycle.
  // Add warm-up iterations until an iteration starts and ends in the same concrete state.
  for (let warmUp = 0; warmUp < maxWarmUpIterations; warmUp += 1) {
    const path = concretize([stem, ...Array.from({ length: warmUp + 2 }, () => cycle)]);
    if (path === null) return handleSpuriousPath(noConcretePath);
    const start = path.length - 2 * cycle.edges.length;
    const next = path.length - cycle.edges.length;
    const keyAt = (stepCount: number): string =>
      machine.canonicalKey(path[stepCount - 1]?.after ?? machine.initial);
    const claim = { kind: "lasso", ...subject, cycle: { start, end: next } } as const;
    if (keyAt(start) === keyAt(next)) return record(claim, path);
  }
  return handleSpuriousPath(`the cycle does not close in ${maxWarmUpIterations} iterations`);
}

/**
 * Takes the same steps in another model, whose shared state may differ, as in its budgets. Returns
 * null if that model lacks one of them.
 */
export function repeatSteps(
  cluster: ClusterTransitionSystem,
  steps: readonly ClusterStep[],
): Path | null {
  const describe = ({ action, after }: ClusterStep): string =>
    JSON.stringify([action, after.localStates.map(memberKey)]);
  const path = startPath(cluster);
  for (const original of steps) {
    const { kind, member } = original.action;
    const wanted = describe(original);
    if (!path.take((step) => step.action.kind === kind && describe(step) === wanted, member))
      return null;
  }
  return path;
}
