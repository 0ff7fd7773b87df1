/** Records a path or a lasso of a state graph as a trace of the unreduced model. */

import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { Trace } from "../../../traces/format/documents.ts";
import { recordTrace } from "../../../traces/format/record.ts";
import { concretizeGraphPath, createUnreducedStateMachine } from "../../analysis/concretize.ts";
import type { StatePathEdge } from "../../analysis/concretize.ts";
import type { GraphPath } from "../../analysis/paths.ts";
import type { WorstCasePathOrLasso } from "../../analysis/progress.ts";
import { createTransitionSystemForSetup } from "../../variants/transition-system.ts";
import type { FinishedSearch } from "./finished-search.ts";
import { withoutAbstraction } from "./reductions.ts";

const noConcretePath = "cannot concretize the path";
const maxWarmUpIterations = 8;

/**
 * Records the trace of a finding. The trace of a lasso ends with two iterations of its cycle.
 * Returns null if term normalization made the path spurious.
 */
export function recordProgressTrace(
  { setup, cluster, explored }: FinishedSearch,
  property: string,
  reason: string,
  execution: WorstCasePathOrLasso,
): Trace | null {
  const handleSpuriousPath = (problem: string): null => {
    if ((explored.boundHits["largeGap"] ?? 0) > 0) return null;
    throw new Error(`${property} of ${cluster.name}: ${problem}`);
  };
  const edgesOf = ({ edges, states }: GraphPath): readonly StatePathEdge[] =>
    edges.map((edge, i) => ({
      to: explored.stateAt(states[i + 1] ?? 0),
      edgeLabels: explored.graph?.edgeLabels[edge] ?? 0,
    }));
  // Traces are replayed without abstraction.
  const concreteSetup: ModelSetup = {
    ...setup,
    searchConfig: withoutAbstraction(setup.searchConfig),
  };
  const header = { ...concreteSetup, kind: execution.kind, property, reason };
  const machine = createUnreducedStateMachine(createTransitionSystemForSetup(concreteSetup));
  if (execution.kind === "witness") {
    const steps = concretizeGraphPath(cluster, edgesOf(execution.path));
    return steps === null
      ? handleSpuriousPath(noConcretePath)
      : recordTrace(header, machine, steps);
  }
  const { stem, cycle } = execution.lasso;
  // Values that the abstraction hides may still change during the first iterations of the cycle.
  // Add warm-up iterations until an iteration starts and ends in the same concrete state.
  for (let warmUp = 0; warmUp < maxWarmUpIterations; warmUp += 1) {
    const loopIterations = Array.from({ length: warmUp + 2 }, () => edgesOf(cycle)).flat();
    const path = concretizeGraphPath(cluster, [...edgesOf(stem), ...loopIterations]);
    if (path === null) return handleSpuriousPath(noConcretePath);
    const start = path.length - 2 * cycle.edges.length;
    const next = path.length - cycle.edges.length;
    const keyAt = (stepCount: number): string =>
      machine.canonicalKey(path[stepCount - 1]?.after ?? machine.initial);
    if (keyAt(start) === keyAt(next)) return recordTrace(header, machine, path, start);
  }
  return handleSpuriousPath(`the cycle does not close in ${maxWarmUpIterations} iterations`);
}
