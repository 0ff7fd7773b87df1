/**
 * Evaluates the progress properties of an explored cluster: exact worst cases and liveness, with
 * their witnesses. If a search bound may have excluded some executions, any property that is not
 * violated is reported as unknown.
 */

import { edgeLabelFlags, decodeStepDownSender } from "../../model/cluster/edge-labels.ts";
import type { ClusterEnvironment } from "../../model/cluster/environment.ts";
import type { Member } from "../../model/cluster/member.ts";
import type { SearchResult } from "../explore/explore.ts";
import type { StateGraph } from "../explore/graph.ts";
import { createEdgeLabelCountTable, findWorstCasePath } from "./worst-case.ts";
import type { EdgeWeights, WorstCasePath } from "./worst-case.ts";
import { checkAlwaysEventually, checkAlwaysReachable, findStableStates } from "./liveness.ts";
import { unionOfEdgeLabels } from "./scc.ts";
import { BfsPathFinder, emptyGraphPath, isGraphFullyExplored } from "./paths.ts";
import type { Lasso, GraphPath } from "./paths.ts";
import {
  hasLeaderWithQuorum,
  isDisruptiveServer,
  isLeaderFollowedByAll,
  isLogReplicatedToAll,
} from "../properties/invariants.ts";
import { worstCaseMetrics } from "../properties/properties.ts";
import type { LivenessPropertyName, WorstCaseMetric } from "../properties/properties.ts";
import type { Verdict } from "../../traces/format/documents.ts";

/** The result of exploring the state space of a Raft cluster. */
export type ClusterSearchResult = SearchResult<Member, ClusterEnvironment>;

/** The evidence for a finding: a worst-case execution or a lasso. */
export type WorstCasePathOrLasso =
  | { readonly kind: "witness"; readonly path: GraphPath }
  | {
      readonly kind: "lasso";
      readonly lasso: Lasso;
      /** Whether the same member remains leader throughout the cycle without becoming stable. */
      readonly keepsLeader?: boolean;
    };

/**
 * The verdict to report instead of "holds" when a complete search still does not establish the
 * property, and the reason why.
 */
export interface WithheldVerdict {
  readonly verdict: "vacuous" | "unknown";
  readonly reason: string;
}

interface WorstCaseFinding {
  readonly name: WorstCaseMetric;
  /** The exact worst case, or null if the search was incomplete or hit a bound. */
  readonly worst: number | "unbounded" | null;
  /** A lower bound on the worst case if `worst` is null, and otherwise null. */
  readonly atLeast: number | null;
  readonly withheld?: WithheldVerdict;
  readonly evidence: WorstCasePathOrLasso | null;
}

interface LivenessFinding {
  readonly name: LivenessPropertyName;
  readonly verdict: Verdict;
  readonly reason: string | null;
  readonly evidence: WorstCasePathOrLasso | null;
}

/** The worst cases and liveness verdicts that were computed from one state graph. */
export interface ProgressFindings {
  /**
   * The number of times that each bound in {@link searchTruncatingBoundNames} was hit. Bounds
   * without hits are omitted.
   */
  readonly limitingBounds: Readonly<Record<string, number>>;
  readonly worst: readonly WorstCaseFinding[];
  readonly liveness: readonly LivenessFinding[];
  readonly stableStates: number;
}

/**
 * The bounds that truncate a search, and can therefore exclude real executions. Any other bound
 * defines the scenario or the network, so hitting it does not weaken a verdict.
 */
export const searchTruncatingBoundNames = ["capacity", "campaigns", "largeGap"] as const;
export type SearchTruncatingBoundName = (typeof searchTruncatingBoundNames)[number];

/** The violation message of each liveness property. Trace replay rejects any other text. */
export const livenessViolationTexts: Readonly<Record<LivenessPropertyName, string>> = {
  EventuallyStableLeader: "livelock: no leader becomes stable",
  StableLeaderReachable: "a stable leader is no longer reachable",
  EventuallyFollowed: "a member never follows the leader",
  EventuallyCaughtUp: "a member never catches up with the leader's log",
};

/**
 * The message for a cycle in which the leader never steps down but always could, for example
 * because a partitioned member can rejoin at any time.
 */
export const leaderNeverStableViolationText =
  "the leader never becomes stable: it can always be forced to step down later";

/** The message for a state from which time cannot advance. */
export const timeDeadlockViolationText =
  "time cannot pass, because no member can tick within the bounds";

export type ProgressPropertyName = WorstCaseMetric | LivenessPropertyName;

/**
 * The properties that are analyzed by default. The others are slow, because they decode every
 * state.
 */
export const defaultProgressPropertyNames: readonly ProgressPropertyName[] = [
  ...worstCaseMetrics,
  "EventuallyStableLeader",
  "StableLeaderReachable",
];

/**
 * Evaluates the requested properties. If the graph is partial, no verdict is "holds".
 *
 * @throws Error if the search did not record the state graph.
 */
export function analyzeProgressProperties(
  explored: ClusterSearchResult,
  requested: readonly ProgressPropertyName[] = defaultProgressPropertyNames,
): ProgressFindings {
  const { graph } = explored;
  if (graph === null) throw new Error("the search did not record the state graph");
  const limitingBounds = searchTruncatingBoundNames.flatMap((name): [string, number][] => {
    const hits = explored.boundHits[name] ?? 0;
    return hits > 0 ? [[name, hits]] : [];
  });
  const isComplete = explored.frontier === 0 && limitingBounds.length === 0;
  const hasLeader = flagStatesWithLeader(explored);
  const stable = flagStableStates(graph, hasLeader);
  // A cycle without a leader is a clearer counterexample than one with an unstable leader.
  const isLeaderless = (state: number): boolean => hasLeader[state] === 0;
  const options = { isComplete, isPreferred: isLeaderless };
  const liveness: LivenessFinding[] = [];
  if (requested.includes("EventuallyStableLeader"))
    liveness.push(checkEventually("EventuallyStableLeader", graph, stable, options));
  if (requested.includes("StableLeaderReachable"))
    liveness.push(checkStableLeaderReachable(graph, stable, options, limitingBounds.length > 0));
  for (const goal of allMemberLivenessGoals) {
    if (requested.includes(goal.name))
      liveness.push(checkAllMemberGoal(goal, explored, graph, isComplete));
  }
  return {
    limitingBounds: Object.fromEntries(limitingBounds),
    worst: worstCaseMetrics
      .filter((name) => requested.includes(name))
      .map((name) =>
        toWorstCaseFinding(
          name,
          findWorstCaseForMetric(name, graph, { stable, isLeaderless }, explored),
          isComplete,
        ),
      ),
    liveness,
    stableStates: stable.reduce((count, flag) => count + flag, 0),
  };
}

/** Flags the states whose leader is stable in the absence of further faults. */
const flagStableStates = (graph: StateGraph, hasLeader: Uint8Array): Uint8Array =>
  findStableStates(graph, hasLeader, { destabilizing, faults: edgeLabelFlags.fault });

/**
 * Tests whether some execution reaches a stable state without an election, after all faults have
 * ended according to `haveFaultsEnded`. Returns null if no such execution was found but the graph
 * is incomplete.
 */
export function canStabilizeWithoutElection(
  explored: ClusterSearchResult,
  haveFaultsEnded: (state: ReturnType<ClusterSearchResult["stateAt"]>) => boolean,
): boolean | null {
  const { graph, stateAt } = explored;
  if (graph === null) throw new Error("the search did not record the state graph");
  const stable = flagStableStates(graph, flagStatesWithLeader(explored));
  const isGoal = (state: number): boolean => stable[state] === 1 && haveFaultsEnded(stateAt(state));
  const path = new BfsPathFinder(graph).find(0, (edge, _source, target) => {
    if ((graph.edgeLabels[edge]! & edgeLabelFlags.election) !== 0) return "ignore";
    return target < graph.states && isGoal(target) ? "accept" : "follow";
  });
  return path !== null || (isGraphFullyExplored(graph) ? false : null);
}

/**
 * The label bits of edges that end stability. Campaigns are not included, because a failed campaign
 * does not change the leader.
 */
const destabilizing = edgeLabelFlags.election | edgeLabelFlags.stepDown;

/**
 * Flags the states that have a leader which is connected to a quorum. The quorum is checked only if
 * a member is down, isolated or has a broken link.
 */
function flagStatesWithLeader({ graph, flagStates, stateAt }: ClusterSearchResult): Uint8Array {
  const hasLeader = flagStates((_processIndex, { up, node }) => up && node.role === "leader");
  const hasFault = flagStates(
    (_processIndex, { up, isolated, broken }) => !up || isolated || broken !== undefined,
  );
  for (let state = 0; state < hasLeader.length; state += 1) {
    if ((state & 0xffff) === 0) graph?.throwIfAborted?.();
    if (hasLeader[state] === 0 || hasFault[state] === 0) continue;
    if (!hasLeaderWithQuorum(stateAt(state).localStates)) hasLeader[state] = 0;
  }
  return hasLeader;
}

interface LeaderFlags {
  readonly stable: Uint8Array;
  readonly isLeaderless: (state: number) => boolean;
}

function findWorstCaseForMetric(
  name: WorstCaseMetric,
  graph: StateGraph,
  { stable, isLeaderless }: LeaderFlags,
  explored: ClusterSearchResult,
): WorstCasePath {
  const labels = unionOfEdgeLabels(graph);
  const zero = { kind: "bounded", worst: 0, path: emptyGraphPath } as const;
  const countEdges = (
    label: number,
    weights: EdgeWeights = createEdgeLabelCountTable(label),
  ): WorstCasePath =>
    (labels & label) === 0 ? zero : findWorstCasePath(graph, { weights, until: null, endsWith: 0 });
  switch (name) {
    case "ElectionRounds":
      return countEdges(edgeLabelFlags.campaign);
    case "Elections":
      return countEdges(edgeLabelFlags.election);
    case "StepDowns":
      return countEdges(edgeLabelFlags.stepDown);
    case "TimeToStableLeader":
      if ((labels & edgeLabelFlags.election) === 0 && !stable.includes(0)) return zero;
      return findWorstCasePath(graph, {
        weights: createEdgeLabelCountTable(edgeLabelFlags.time),
        until: stable,
        endsWith: edgeLabelFlags.election,
        finalWeight: (edge, source) =>
          stable[0] === 0
            ? countExtraTickIfMidRound(explored.stateAt(source).shared, graph.edgeLabels[edge]!)
            : 0,
        isPreferred: isLeaderless,
      });
    case "Disruptions":
      return countEdges(edgeLabelFlags.stepDown, createDisruptionWeights(graph, explored));
  }
}

/**
 * Returns 1 if a step happens in the middle of a tick round, that is, when only some of the members
 * have ticked, and the step does not complete that round. Otherwise returns 0.
 *
 * Elapsed time advances only when the last member ticks, so an election can happen up to a tick
 * later than the elapsed time indicates. Callers must add this tick when they measure from the
 * initial state, but not when they measure from a fault. The worst-case fault occurs just before
 * time advances, so that measurement already includes the extra tick.
 *
 * @param environment - The shared state before the step.
 */
export const countExtraTickIfMidRound = (
  { clocks }: ClusterEnvironment,
  edgeLabels: number,
): number => Number((edgeLabels & edgeLabelFlags.time) === 0 && clocks.some((ticks) => ticks > 0));

/**
 * Returns weights that count disruptions: step-downs of a leader that has a quorum, forced by a
 * member that could not win an election.
 */
function createDisruptionWeights(graph: StateGraph, explored: ClusterSearchResult): EdgeWeights {
  return (edge, source) => {
    const labels = graph.edgeLabels[edge]!;
    if ((labels & edgeLabelFlags.stepDown) === 0 || decodeStepDownSender(labels) === 0) return 0;
    return isDisruptiveServer(explored.stateAt(source).localStates, decodeStepDownSender(labels))
      ? 1
      : 0;
  };
}

function toWorstCaseFinding(
  name: WorstCaseMetric,
  result: WorstCasePath,
  isComplete: boolean,
): WorstCaseFinding {
  if (result.kind === "unbounded") {
    const evidence = { kind: "lasso", lasso: result.lasso } as const;
    return { name, worst: "unbounded", atLeast: null, evidence };
  }
  const evidence = { kind: "witness", path: result.path } as const;
  return isComplete
    ? { name, worst: result.worst, atLeast: null, evidence }
    : { name, worst: null, atLeast: result.worst, evidence };
}

interface AllMemberGoal {
  readonly name: LivenessPropertyName;
  readonly isSatisfied: (members: readonly Member[]) => boolean;
}

/**
 * The liveness conditions that must hold infinitely often for all members connected to the leader.
 */
export const allMemberLivenessGoals: readonly AllMemberGoal[] = [
  { name: "EventuallyFollowed", isSatisfied: isLeaderFollowedByAll },
  { name: "EventuallyCaughtUp", isSatisfied: isLogReplicatedToAll },
];

function checkAllMemberGoal(
  { name, isSatisfied }: AllMemberGoal,
  { stateAt }: ClusterSearchResult,
  graph: StateGraph,
  isComplete: boolean,
): LivenessFinding {
  const good = Uint8Array.from({ length: graph.states }, (_, i) => {
    if ((i & 0xffff) === 0) graph.throwIfAborted?.();
    return isSatisfied(stateAt(i).localStates) ? 1 : 0;
  });
  return checkEventually(name, graph, good, { isComplete });
}

interface LivenessOptions {
  readonly isComplete: boolean;
  /**
   * Identifies the states without a leader. A lasso that passes through such a state is preferred.
   */
  readonly isPreferred?: (state: number) => boolean;
}

function checkEventually(
  name: LivenessPropertyName,
  graph: StateGraph,
  good: Uint8Array,
  { isComplete, isPreferred }: LivenessOptions,
): LivenessFinding {
  const result = checkAlwaysEventually(graph, good, {
    time: edgeLabelFlags.time,
    faults: edgeLabelFlags.fault,
    isPreferred,
  });
  switch (result.kind) {
    case "holds": {
      const verdict = isComplete ? "holds" : "unknown";
      return { name, verdict, reason: null, evidence: null };
    }
    case "violated": {
      const { lasso } = result;
      const keepsLeader =
        isPreferred !== undefined &&
        !lasso.cycle.states.some(isPreferred) &&
        lasso.cycle.edges.every((edge) => (graph.edgeLabels[edge]! & destabilizing) === 0);
      const reason = keepsLeader ? leaderNeverStableViolationText : livenessViolationTexts[name];
      return { name, verdict: "violated", reason, evidence: { kind: "lasso", lasso, keepsLeader } };
    }
    case "stuck": {
      return {
        name,
        verdict: "unknown",
        reason: timeDeadlockViolationText,
        evidence: { kind: "witness", path: result.path },
      };
    }
  }
}

function checkStableLeaderReachable(
  graph: StateGraph,
  stable: Uint8Array,
  { isComplete, isPreferred }: LivenessOptions,
  isBoundHit: boolean,
): LivenessFinding {
  const result = checkAlwaysReachable(graph, stable, { excludedLabels: edgeLabelFlags.fault });
  const name = "StableLeaderReachable";
  if (result.kind === "holds") {
    return { name, verdict: isComplete ? "holds" : "unknown", reason: null, evidence: null };
  }
  const reason = livenessViolationTexts[name];
  // A step that a bound prevented might have led to a stable state, so the violation is certain
  // only if no bound was hit. Unexplored states need no such check, because checkAlwaysReachable
  // assumes that they can reach a stable state.
  const verdict = isBoundHit ? "unknown" : "violated";
  // A state is trapped if it cannot reach a stable state. The path to the first trapped state may
  // be empty, so the witness continues into a cycle of trapped states. Such a cycle exists unless
  // time cannot pass, for example because every member is down.
  const trapped = checkAlwaysEventually(graph, result.canReach, {
    time: edgeLabelFlags.time,
    faults: edgeLabelFlags.fault,
    isPreferred,
  });
  if (trapped.kind === "violated")
    return { name, verdict, reason, evidence: { kind: "lasso", lasso: trapped.lasso } };
  return { name, verdict, reason, evidence: { kind: "witness", path: result.path } };
}
