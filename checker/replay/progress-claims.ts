/**
 * Verifies what a trace claims about progress. It defines no violation: the path of the trace is a
 * state graph, and it gets the analyses that a search gets. Where a violation depends on what else
 * could happen, such as a way out of a cycle, the graph is searched from the states of the trace.
 */

import { range } from "es-toolkit";

import { assumesFairTimeouts } from "../../model/cluster/collisions.ts";
import { overrideSearchConfig } from "../../model/cluster/config.ts";
import { edgeLabelFlags, faultOrRepairLabels } from "../../model/cluster/edge-labels.ts";
import type { ClusterStep } from "../../model/cluster/path.ts";
import type { ClusterTransitionSystem, ClusterState } from "../../model/cluster/system.ts";
import { createCluster } from "../../model/reductions/compose.ts";
import type { Trace, TraceClaim } from "../../traces/format/documents.ts";
import { formatCountWithNoun } from "../../traces/util/format.ts";
import { searchBreadthFirst } from "../explore/bfs.ts";
import { summarizeSearch } from "../explore/explore.ts";
import { StateGraphBuilder } from "../explore/graph.ts";
import { Search } from "../explore/search.ts";
import {
  flagSettledStates,
  isNoWritePending,
  ordinaryActionKinds,
  prepareForWrite,
  withClientWrite,
} from "../methods/exhaustive/client-write.ts";
import { readSetup } from "../methods/exhaustive/concrete-steps.ts";
import {
  analyzeGoal,
  analyzeProgressProperties,
  timeDeadlockViolationText,
} from "../methods/exhaustive/progress-analysis.ts";
import { findCollisionLabels } from "../methods/exhaustive/progress-search.ts";
import { unionOfEdgeLabels } from "../methods/exhaustive/scc.ts";
import {
  explainBoundsHit,
  type ClusterSearchResult,
  type ExploredGraph,
} from "../methods/exhaustive/incompleteness.ts";
import { repeatSteps } from "../methods/exhaustive/progress-path.ts";
import { repeatCycle } from "../properties/growing-cycle.ts";
import type { ProgressProperty } from "../properties/progress-properties.ts";
import {
  dependsOnFairTimeouts,
  describeExcess,
  isWorstCase,
  submitsWrite,
} from "../properties/properties.ts";
import {
  userLivenessViolationText,
  type UserLivenessProperty,
} from "../properties/user-property.ts";
import { TermNormalizationError } from "../variants/normalization-audit.ts";

/** What the steps of a trace demonstrate. */
export interface Demonstration extends Pick<Trace, "claim" | "reason"> {
  readonly isViolation: boolean;
  /** Why the claim is neither shown nor refuted, if that is so. */
  readonly unverified?: string;
}

/** A trace whose steps have been taken in its model. */
export interface Replayed {
  readonly trace: Trace;
  readonly cluster: ClusterTransitionSystem;
  readonly steps: readonly ClusterStep[];
}

/** Whether something is shown, or null if the search for that was too large. */
type Answer = boolean | null;

/** Returns what a lasso, a deadlock or a witness shows about a property, or null if it shows nothing. */
export function deriveProgressClaim(
  replayed: Replayed,
  property: ProgressProperty,
): Demonstration | null {
  const { claim, scenarioSettings } = replayed.trace;
  const bare: TraceClaim = { kind: claim.kind, property: property.name };
  const finding = analyze(replayed, toGraph(replayed), property);
  if (claim.kind === "witness" && isWorstCase(property)) {
    const [count, { unit }] = [finding.largest as number, property];
    const excess = describeExcess(property, count, scenarioSettings.tickMs);
    const reason = excess ?? `the execution takes ${formatCountWithNoun(count, unit)}`;
    return { claim: { ...bare, count, unit }, reason, isViolation: excess !== null };
  }
  let isShown: Answer = finding.violation !== null;
  if (property.expectation === "alwaysReachable") isShown = isTrapped(replayed, property);
  else if (!isShown && claim.kind === "deadlock")
    return conclude(replayed, stopsTime(replayed), timeDeadlockViolationText, false);
  else if (!isShown && property.expectation === "boundedTime")
    isShown = staysUnstable(replayed, property);
  else if (!isShown && submitsWrite(property)) isShown = neverCommitsWrite(replayed);
  return conclude(replayed, isShown, property.violation);
}

/** As {@link deriveProgressClaim}, for a user's `eventually`. Without it, only the fairness is verified. */
export function deriveEventuallyClaim(
  replayed: Replayed,
  property: UserLivenessProperty | null,
): Demonstration | null {
  const { trace, cluster } = replayed;
  const isGoal = property?.createGoal(cluster.members) ?? (() => false);
  const iterations = listStates(replayed).slice(trace.claim.cycle?.start ?? -1);
  const isShown =
    avoidsGoal(replayed, isGoal) &&
    (property === null || repeatCycle(property, iterations, cluster.members) !== "unconfirmed");
  return conclude(replayed, isShown, userLivenessViolationText);
}

function conclude(
  { trace }: Replayed,
  isShown: Answer,
  reason: string,
  isViolation = true,
): Demonstration | null {
  const { kind, property, cycle } = trace.claim;
  if (isShown === false || (kind !== "lasso" && kind !== "deadlock")) return null;
  const claim = { kind, property, ...(kind === "lasso" && { cycle: cycle! }) };
  const unverified = `more than ${maxStates.toLocaleString("en")} states can follow its steps`;
  return { claim, reason, isViolation, ...(isShown === null && { unverified }) };
}

const listStates = ({ cluster, steps }: Replayed): ClusterState[] => [
  cluster.initial[0],
  ...steps.map(({ after }) => after),
];

/** Returns the states and steps on which a claim rests: a cycle, the last state, or the whole path. */
function toGraph(replayed: Replayed): ExploredGraph {
  const { kind, cycle } = replayed.trace.claim;
  const { length } = replayed.steps;
  const { start, end } =
    kind === "lasso" ? cycle! : { start: kind === "deadlock" ? length : 0, end: length + 1 };
  const states = listStates(replayed).slice(start, end);
  const builder = new StateGraphBuilder();
  for (const [i, { edgeLabels }] of replayed.steps.slice(start, end).entries())
    builder.addEdge(i, (i + 1) % states.length, edgeLabels);
  builder.finishStates(states.length);
  const flag = (isFlagged: (members: ClusterState["localStates"]) => boolean) =>
    Uint8Array.from(states, ({ localStates }) => Number(isFlagged(localStates)));
  return {
    graph: builder.build(states.length),
    states: states.length,
    frontier: 0,
    stopReason: null,
    boundHits: {},
    stateAt: (state) => states[state]!,
    flagStates: (isFlagged) => flag((members) => members.some((each, i) => isFlagged(i, each))),
    flagStatesByKey: (_keyOf, isFlagged) => flag(isFlagged),
  };
}

const hasFairTimeouts = ({ trace }: Replayed, property: ProgressProperty): boolean =>
  assumesFairTimeouts(trace.network) && dependsOnFairTimeouts(property);

const analyze = (replayed: Replayed, graph: ExploredGraph, property: ProgressProperty) =>
  analyzeProgressProperties(graph, [property], hasFairTimeouts(replayed, property))[0]!;

/** Tests whether the trace ends in a fair way in which a goal is never true. */
const avoidsGoal = (replayed: Replayed, isGoal: (state: ClusterState) => boolean): boolean =>
  analyzeGoal(toGraph(replayed), isGoal, replayed.trace.network).counterexample !== null;

/** Tests whether no stable leader can be reached from the end of the trace. */
function isTrapped(replayed: Replayed, property: ProgressProperty): Answer {
  const { trace } = replayed;
  if (trace.claim.kind === "lasso" && !avoidsGoal(replayed, () => false)) return false;
  const excluded = edgeLabelFlags.fault;
  return searchFrom(trace, listStates(replayed).slice(-1), excluded, (explored) => {
    if (analyze(replayed, explored, property).startsTrapped) return true;
    return flagSettledStates(explored).includes(1) ? false : null;
  });
}

/** Tests whether the leader of a cycle, although it never changes there, can always be deposed. */
function staysUnstable(replayed: Replayed, property: ProgressProperty): Answer {
  const { trace, steps } = replayed;
  const isFair = hasFairTimeouts(replayed, property);
  // A limit does not assume that collisions stop, so its cycle may have some.
  const passesTime = isFair
    ? avoidsGoal(replayed, () => false)
    : steps
        .slice(trace.claim.cycle?.end)
        .some(({ edgeLabels }) => edgeLabels & edgeLabelFlags.time);
  if (trace.claim.kind !== "lasso" || !passesTime) return false;
  const excluded = faultOrRepairLabels | (isFair ? edgeLabelFlags.collision : 0);
  return searchFrom(trace, listStates(replayed).slice(-1), excluded, (explored) =>
    analyze(replayed, explored, property).violation === null ? null : true,
  );
}

/** Tests whether time cannot pass after the trace, for another reason than a bound of its search. */
function stopsTime(replayed: Replayed): Answer {
  const excluded = edgeLabelFlags.fault;
  return searchFrom(replayed.trace, listStates(replayed).slice(-1), excluded, (explored) => {
    const isBounded =
      explainBoundsHit(explored).length > 0 || "soloCampaigns" in explored.boundHits;
    if (isBounded || unionOfEdgeLabels(explored.graph!) & edgeLabelFlags.time) return false;
    return explored.frontier === 0 ? true : null;
  });
}

/** Tests whether the last write was submitted once the cluster had settled, and stays pending. */
function neverCommitsWrite(replayed: Replayed): Answer {
  const { trace, cluster, steps } = replayed;
  const { cycle } = trace.claim;
  const states = listStates(replayed);
  const kinds = steps.map(({ action }) => action.kind);
  const write = kinds.lastIndexOf("propose");
  if (cycle === undefined || write === -1 || write >= cycle.start) return false;

  const initial = [prepareForWrite(states[write]!)] as const;
  const extended = { ...withClientWrite(cluster, false), initial };
  const later = repeatSteps(extended, steps.slice(write));
  const claim = { ...trace.claim, cycle: { start: cycle.start - write, end: cycle.end - write } };
  const rest = later && { trace: { ...trace, claim }, cluster: extended, steps: later.steps };
  if (rest === null || !avoidsGoal(rest, isNoWritePending)) return false;

  // The write may come at any time after a settled state, and is no part of the scenario's budget.
  const first =
    1 + kinds.slice(0, write).findLastIndex((each) => !ordinaryActionKinds.includes(each));
  const candidates = range(first, write + 1).map((i) => {
    const { localStates, shared } = states[i]!;
    const remainingBudget = { ...shared.remainingBudget };
    remainingBudget.proposals -= 1;
    return { localStates, shared: { ...shared, remainingBudget } };
  });
  return searchFrom(trace, candidates, faultOrRepairLabels, (explored) =>
    flagSettledStates(explored).some(
      (isSettled, state) => isSettled && explored.pathTo(state).length === 1,
    )
      ? true
      : null,
  );
}

/** A search from the states of a trace gives up at this size, after some seconds. */
const maxStates = 1_000_000;

/**
 * Searches from some states, with the reductions that a check of progress uses.
 *
 * @param excludedLabels - The labels of the steps to leave out.
 * @param decide - Is asked as the graph grows, and returns null while that shows nothing. If even the
 *   whole graph does not, the answer is false.
 */
function searchFrom(
  trace: Trace,
  initial: readonly ClusterState[],
  excludedLabels: number,
  decide: (explored: ClusterSearchResult) => Answer,
): Answer {
  const setup = readSetup(trace);
  const searchConfig = overrideSearchConfig(setup.searchConfig, {
    symmetry: false,
    abstraction: "progress",
  });
  const cluster = createCluster({ ...setup, searchConfig });
  const system = {
    ...cluster,
    initial,
    findExcludedLabels: (state: ClusterState) =>
      excludedLabels | (excludedLabels & edgeLabelFlags.collision ? findCollisionLabels(state) : 0),
    guard(...request: Parameters<typeof cluster.guard>) {
      const result = cluster.guard(...request);
      const isExcluded = result.shared !== null && (result.edgeLabels & excludedLabels) !== 0;
      return isExcluded ? { shared: null, refusedBy: "faults" } : result;
    },
  };
  const search = new Search(system, { properties: [], keepsGraph: true });
  let checkpoint = 1000;
  try {
    for (const isNewLevel of searchBreadthFirst(search)) {
      if (!isNewLevel || search.states < checkpoint) continue;
      const answer = decide(summarizeSearch(search, "states"));
      if (answer !== null || search.states >= maxStates) return answer;
      checkpoint = Math.min(2 * search.states, maxStates);
    }
  } catch (error) {
    // A check would have recorded such a trace without term normalization.
    if (error instanceof TermNormalizationError) return false;
    throw error;
  }
  return decide(summarizeSearch(search, null)) ?? false;
}
