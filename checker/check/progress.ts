/**
 * Derives the result and the trace of each progress property (a liveness property or a worst-case
 * metric) from the analysis of a state graph.
 */

import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import type { SearchConfig } from "../../model/cluster/config.ts";
import type { PropertyResult, Trace, Verdict } from "../../traces/format/documents.ts";
import { recordTrace } from "../../traces/format/record.ts";
import type { GraphPath } from "../analysis/paths.ts";
import type {
  ClusterSearchResult,
  ProgressFindings,
  WorstCasePathOrLasso,
} from "../analysis/progress.ts";
import { metricUnitNames } from "../properties/properties.ts";
import type { ProgressProperty, WorstCaseMetric } from "../properties/properties.ts";
import { createUnreducedStateMachine, concretizeGraphPath } from "../analysis/concretize.ts";
import type { StatePathEdge } from "../analysis/concretize.ts";
import { resolveEffectiveReductions, withoutAbstraction } from "./plan.ts";
import { createTransitionSystemForSetup } from "../variants/transition-system.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import { withholdVacuousProgress } from "./vacuity.ts";

/** The outcome of a search, together with the model that was explored. */
export interface FinishedSearch {
  readonly setup: ModelSetup;
  readonly cluster: ClusterTransitionSystem;
  readonly explored: ClusterSearchResult;
}

/**
 * A result with its evidence: a counterexample, a lasso, or an execution that attains the worst
 * case.
 */
export interface ResultWithTrace {
  readonly result: PropertyResult;
  readonly trace: Trace | null;
}

/**
 * Evaluates a progress property from the findings of `search`. The result is reported under
 * `searchConfig`, the configuration that the user requested, although `search` may have used a
 * stricter network.
 */
export function evaluateProgressProperty(
  property: ProgressProperty,
  progress: ProgressFindings,
  search: FinishedSearch,
  searchConfig: SearchConfig = search.setup.searchConfig,
): ResultWithTrace {
  const { variant, scenario } = search.setup;
  const { verdict, worst, reason, evidence } = decideProperty(property, progress);
  const limitingBounds = Object.keys(progress.limitingBounds);
  const notes = [
    ...(verdict === "unknown" && limitingBounds.length > 0
      ? [
          `the property was not verified, because these bounds excluded some steps: ${limitingBounds.join(", ")}`,
        ]
      : []),
  ];
  const trace =
    evidence === null
      ? null
      : recordFindingTrace(search, property.name, reason ?? property.description, evidence);
  return {
    result: {
      variant: variant.name,
      scenario: scenario.name,
      ...searchConfig,
      reductions: resolveEffectiveReductions(search.setup),
      property: property.name,
      verdict,
      ...(reason === null ? {} : { reason }),
      ...(worst === null ? {} : { worst }),
      ...(trace === null ? {} : { depth: trace.steps.length }),
      ...(notes.length === 0 ? {} : { notes }),
    },
    trace,
  };
}

export const describeUnboundedMetric = (metric: WorstCaseMetric): string =>
  `the number of ${metricUnitNames[metric]}s is unbounded`;

interface ProgressVerdict {
  readonly verdict: Verdict;
  readonly worst: number | "unbounded" | null;
  readonly reason: string | null;
  readonly evidence: WorstCasePathOrLasso | null;
}

function decideProperty(
  { analysis, max }: ProgressProperty,
  { worst: worstCases, liveness }: ProgressFindings,
): ProgressVerdict {
  const livenessFinding = liveness.find(({ name }) => name === analysis);
  if (livenessFinding !== undefined) return { ...livenessFinding, worst: null };
  const found = worstCases.find(({ name }) => name === analysis);
  if (found === undefined) throw new Error(`no analysis result for ${analysis}`);
  const { worst, atLeast, evidence } = found;
  const noun = metricUnitNames[found.name];
  const formatMetric = (count: number): string => `${count} ${noun}${count === 1 ? "" : "s"}`;
  if (worst === "unbounded") {
    return { verdict: "violated", worst, reason: describeUnboundedMetric(found.name), evidence };
  }
  const largest = worst ?? atLeast ?? 0;
  if (max !== null && largest > max) {
    return {
      verdict: "violated",
      worst,
      reason: `an execution has ${formatMetric(largest)}`,
      evidence,
    };
  }
  if (found.withheld !== undefined) return { ...found.withheld, worst: null, evidence: null };
  if (worst === null)
    return { verdict: "unknown", worst, reason: `at least ${formatMetric(largest)}`, evidence };
  return { verdict: "holds", worst, reason: `at most ${formatMetric(worst)}`, evidence };
}

/**
 * Downgrades the findings that the search does not prove. A finding is downgraded if it is vacuous,
 * or if its path in the state graph does not correspond to a concrete execution.
 */
export function downgradeUnprovenProgressResults(
  findings: ProgressFindings,
  search: FinishedSearch,
): ProgressFindings {
  const progress = withholdVacuousProgress(findings, search);
  if (progress.limitingBounds["largeGap"] === undefined) return progress;
  const hasConcretePath = ({
    name,
    evidence,
  }: {
    readonly name: string;
    readonly evidence: WorstCasePathOrLasso | null;
  }): boolean => evidence === null || recordFindingTrace(search, name, "", evidence) !== null;
  return {
    ...progress,
    worst: progress.worst.map((analysis) =>
      hasConcretePath(analysis)
        ? analysis
        : { ...analysis, worst: null, atLeast: null, evidence: null },
    ),
    liveness: progress.liveness.map((analysis) =>
      hasConcretePath(analysis)
        ? analysis
        : { ...analysis, verdict: "unknown", reason: null, evidence: null },
    ),
  };
}

const noConcretePath = "cannot concretize the path";
const maxWarmUpIterations = 8;

/**
 * Records the trace of a finding. The trace of a lasso ends with two iterations of its cycle.
 * Returns null if term normalization made the path spurious.
 */
function recordFindingTrace(
  { setup, cluster, explored }: FinishedSearch,
  property: string,
  reason: string,
  evidence: WorstCasePathOrLasso,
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
  const header = { ...concreteSetup, kind: evidence.kind, property, reason };
  const machine = createUnreducedStateMachine(createTransitionSystemForSetup(concreteSetup));
  if (evidence.kind === "witness") {
    const steps = concretizeGraphPath(cluster, edgesOf(evidence.path));
    return steps === null
      ? handleSpuriousPath(noConcretePath)
      : recordTrace(header, machine, steps);
  }
  const { stem, cycle } = evidence.lasso;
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
