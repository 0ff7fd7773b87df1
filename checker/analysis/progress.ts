/**
 * Progress of an explored cluster: exact worst cases, liveness, and the paths that show them. If a bound
 * could hide something, what is not refuted is "unknown", never "holds".
 */

import { edgeLabelBits, decodeStepDownSender } from "../../model/cluster/edge-labels.ts";
import type { ClusterEnvironment } from "../../model/cluster/environment.ts";
import type { Member } from "../../model/cluster/member.ts";
import type { SearchResult } from "../explore/explore.ts";
import type { StateGraph } from "../explore/graph.ts";
import { createEdgeWeightsForLabels, findWorstCasePath } from "./worst-case.ts";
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
import type { Verdict } from "../../traces/schema/documents.ts";

export type ClusterSearchResult = SearchResult<Member, ClusterEnvironment>;

/** The evidence for a finding: a worst-case execution or a lasso. */
export type WitnessPath =
  | { readonly kind: "witness"; readonly path: GraphPath }
  | {
      readonly kind: "lasso";
      readonly lasso: Lasso;
      /** Whether one leader lasts throughout the cycle, although it is not stable. */
      readonly keepsLeader?: boolean;
    };

/** The verdict that replaces "holds" after a complete search, and why. */
export interface WithheldVerdict {
  readonly verdict: "vacuous" | "unknown";
  readonly reason: string;
}

export interface WorstCaseFinding {
  readonly name: WorstCaseMetric;
  /** Null if the search was incomplete or hit a bound. */
  readonly worst: number | "unbounded" | null;
  /** A lower bound, if `worst` is null. */
  readonly atLeast: number | null;
  readonly withheld?: WithheldVerdict;
  readonly shown: WitnessPath | null;
}

export interface LivenessFinding {
  readonly name: LivenessPropertyName;
  readonly verdict: Verdict;
  readonly reason: string | null;
  readonly shown: WitnessPath | null;
}

export interface ProgressFindings {
  /** Bounds that were hit and could hide something, and how often. */
  readonly limitingBounds: Readonly<Record<string, number>>;
  readonly worst: readonly WorstCaseFinding[];
  readonly liveness: readonly LivenessFinding[];
  readonly stableStates: number;
}

/** The bounds that can hide behaviour. All others are part of the scenario or network. */
export const searchBoundNames = ["capacity", "campaigns", "farGap"] as const;
export type SearchBoundName = (typeof searchBoundNames)[number];

/** What a counterexample to each liveness property claims. A replay accepts no other text. */
export const livenessViolationMessages: Readonly<Record<LivenessPropertyName, string>> = {
  EventuallyStableLeader: "livelock: no leader becomes stable",
  StableLeaderReachable: "no stable leader can be reached any more",
  EventuallyFollowed: "a member never follows the leader",
  EventuallyCaughtUp: "a member never gets the leader's log",
};

/** Replaces "livelock" if a leader lasts throughout the cycle, for example while a member delays its return. */
export const unstableLeaderMessage =
  "the leader can still be forced to step down after any length of time";

export const timeDeadlockMessage = "time cannot pass, because no member can tick within the bounds";

export type ProgressPropertyName = WorstCaseMetric | LivenessPropertyName;

/** All findings except those about every member, which must unpack each state. */
export const defaultProgressPropertyNames: readonly ProgressPropertyName[] = [
  ...worstCaseMetrics,
  "EventuallyStableLeader",
  "StableLeaderReachable",
];

/** Computes the requested findings. The graph may be partial; nothing "holds" then. */
export function analyzeProgressProperties(
  explored: ClusterSearchResult,
  asked: readonly ProgressPropertyName[] = defaultProgressPropertyNames,
): ProgressFindings {
  const { graph } = explored;
  if (graph === null) throw new Error("the exploration did not keep its graph");
  const limitingBounds = searchBoundNames.flatMap((name): [string, number][] => {
    const count = explored.boundHits[name] ?? 0;
    return count > 0 ? [[name, count]] : [];
  });
  const isWhole = explored.frontier === 0 && limitingBounds.length === 0;
  const hasLeader = statesWithLeader(explored);
  const stable = flagStableStates(graph, hasLeader);
  // A cycle without a leader is a clearer counterexample than one with an unstable leader.
  const isLeaderless = (state: number): boolean => hasLeader[state] === 0;
  const options = { isWhole, isTelling: isLeaderless };
  const liveness: LivenessFinding[] = [];
  if (asked.includes("EventuallyStableLeader"))
    liveness.push(afOf("EventuallyStableLeader", graph, stable, options));
  if (asked.includes("StableLeaderReachable"))
    liveness.push(stableLeaderReachable(graph, stable, options, limitingBounds.length > 0));
  for (const goal of allMemberLivenessGoals) {
    if (asked.includes(goal.name)) liveness.push(afOfEveryone(goal, explored, graph, isWhole));
  }
  return {
    limitingBounds: Object.fromEntries(limitingBounds),
    worst: worstCaseMetrics
      .filter((name) => asked.includes(name))
      .map((name) =>
        worstFinding(name, worstOf(name, graph, { stable, isLeaderless }, explored), isWhole),
      ),
    liveness,
    stableStates: stable.reduce((sum, flag) => sum + flag, 0),
  };
}

/** Flags the states whose leader is stable in the absence of further faults. */
const flagStableStates = (graph: StateGraph, hasLeader: Uint8Array): Uint8Array =>
  findStableStates(graph, hasLeader, { restless, faults: edgeLabelBits.fault });

/**
 * Tests whether the initial leader can survive the scenario's faults. Returns null if the search
 * was incomplete. `isOver` identifies the states in which all faults have ended.
 */
export function canKeepInitialLeader(
  explored: ClusterSearchResult,
  isOver: (state: ReturnType<ClusterSearchResult["stateAt"]>) => boolean,
): boolean | null {
  const { graph, stateAt } = explored;
  if (graph === null) throw new Error("the exploration did not keep its graph");
  const stable = flagStableStates(graph, statesWithLeader(explored));
  const isKept = (state: number): boolean => stable[state] === 1 && isOver(stateAt(state));
  const path = new BfsPathFinder(graph).find(0, (edge, _source, target) => {
    if (((graph.edgeLabels[edge] ?? 0) & edgeLabelBits.election) !== 0) return "ignore";
    return target < graph.states && isKept(target) ? "arrive" : "follow";
  });
  return path !== null || (isGraphFullyExplored(graph) ? false : null);
}

/** The edges that end stability. A failed campaign neither deposes nor elects a leader. */
const restless = edgeLabelBits.election | edgeLabelBits.stepDown;

/**
 * Flags the states whose leader has a quorum. In a healthy cluster every leader does, because a
 * quorum elected it and any member that leaves its term deposes it.
 */
function statesWithLeader({ graph, flagStates, stateAt }: ClusterSearchResult): Uint8Array {
  const hasLeader = flagStates((_processIndex, { up, node }) => up && node.role === "leader");
  const isUnwell = flagStates(
    (_processIndex, { up, isolated, broken }) => !up || isolated || broken !== undefined,
  );
  for (let state = 0; state < hasLeader.length; state += 1) {
    if ((state & 0xffff) === 0) graph?.throwIfAborted?.();
    if (hasLeader[state] === 0 || isUnwell[state] === 0) continue;
    if (!hasLeaderWithQuorum(stateAt(state).localStates)) hasLeader[state] = 0;
  }
  return hasLeader;
}

interface Leaderships {
  readonly stable: Uint8Array;
  readonly isLeaderless: (state: number) => boolean;
}

function worstOf(
  name: WorstCaseMetric,
  graph: StateGraph,
  { stable, isLeaderless }: Leaderships,
  explored: ClusterSearchResult,
): WorstCasePath {
  const labels = unionOfEdgeLabels(graph);
  const zero = { kind: "bounded", worst: 0, path: emptyGraphPath } as const;
  const counting = (
    label: number,
    weights: EdgeWeights = createEdgeWeightsForLabels(label),
  ): WorstCasePath =>
    (labels & label) === 0 ? zero : findWorstCasePath(graph, { weights, until: null, endsWith: 0 });
  switch (name) {
    case "ElectionRounds":
      return counting(edgeLabelBits.campaign);
    case "Elections":
      return counting(edgeLabelBits.election);
    case "StepDowns":
      return counting(edgeLabelBits.stepDown);
    case "TimeToStableLeader":
      if ((labels & edgeLabelBits.election) === 0 && !stable.includes(0)) return zero;
      return findWorstCasePath(graph, {
        weights: createEdgeWeightsForLabels(edgeLabelBits.time),
        until: stable,
        endsWith: edgeLabelBits.election,
        isTelling: isLeaderless,
      });
    case "Disruptions":
      return counting(edgeLabelBits.stepDown, createDisruptionWeights(graph, explored));
  }
}

/** Weights the step-downs that an unelectable member forces on a leader with a quorum. */
function createDisruptionWeights(graph: StateGraph, explored: ClusterSearchResult): EdgeWeights {
  return (edge, source) => {
    const own = graph.edgeLabels[edge] ?? 0;
    if ((own & edgeLabelBits.stepDown) === 0 || decodeStepDownSender(own) === 0) return 0;
    return isDisruptiveServer(explored.stateAt(source).localStates, decodeStepDownSender(own))
      ? 1
      : 0;
  };
}

function worstFinding(
  name: WorstCaseMetric,
  found: WorstCasePath,
  isWhole: boolean,
): WorstCaseFinding {
  if (found.kind === "unbounded") {
    const shown = { kind: "lasso", lasso: found.lasso } as const;
    return { name, worst: "unbounded", atLeast: null, shown };
  }
  const shown = { kind: "witness", path: found.path } as const;
  return isWhole
    ? { name, worst: found.worst, atLeast: null, shown }
    : { name, worst: null, atLeast: found.worst, shown };
}

interface AboutEveryone {
  readonly name: LivenessPropertyName;
  readonly isTrue: (members: readonly Member[]) => boolean;
}

/** Conditions that must hold infinitely often for all members that can reach the leader. */
export const allMemberLivenessGoals: readonly AboutEveryone[] = [
  { name: "EventuallyFollowed", isTrue: isLeaderFollowedByAll },
  {
    name: "EventuallyCaughtUp",
    isTrue: isLogReplicatedToAll,
  },
];

function afOfEveryone(
  { name, isTrue }: AboutEveryone,
  { stateAt }: ClusterSearchResult,
  graph: StateGraph,
  isWhole: boolean,
): LivenessFinding {
  const good = Uint8Array.from({ length: graph.states }, (_, i) => {
    if ((i & 0xffff) === 0) graph.throwIfAborted?.();
    return isTrue(stateAt(i).localStates) ? 1 : 0;
  });
  return afOf(name, graph, good, { isWhole });
}

interface AfOptions {
  readonly isWhole: boolean;
  readonly isTelling?: (state: number) => boolean;
}

function afOf(
  name: LivenessPropertyName,
  graph: StateGraph,
  good: Uint8Array,
  { isWhole, isTelling }: AfOptions,
): LivenessFinding {
  const found = checkAlwaysEventually(graph, good, {
    time: edgeLabelBits.time,
    faults: edgeLabelBits.fault,
    ...(isTelling && { isTelling }),
  });
  switch (found.kind) {
    case "holds": {
      const verdict = isWhole ? "holds" : "unknown";
      return { name, verdict, reason: null, shown: null };
    }
    case "violated": {
      const { lasso } = found;
      const keepsLeader =
        isTelling !== undefined &&
        !lasso.cycle.states.some(isTelling) &&
        lasso.cycle.edges.every((edge) => ((graph.edgeLabels[edge] as number) & restless) === 0);
      const reason = keepsLeader ? unstableLeaderMessage : livenessViolationMessages[name];
      return { name, verdict: "violated", reason, shown: { kind: "lasso", lasso, keepsLeader } };
    }
    case "stuck": {
      return {
        name,
        verdict: "unknown",
        reason: timeDeadlockMessage,
        shown: { kind: "witness", path: found.path },
      };
    }
  }
}

function stableLeaderReachable(
  graph: StateGraph,
  stable: Uint8Array,
  { isWhole, isTelling }: AfOptions,
  isBoundHit: boolean,
): LivenessFinding {
  const found = checkAlwaysReachable(graph, stable, { without: edgeLabelBits.fault });
  const name = "StableLeaderReachable";
  if (found.kind === "holds") {
    return { name, verdict: isWhole ? "holds" : "unknown", reason: null, shown: null };
  }
  const reason = livenessViolationMessages[name];
  // Unexplored states count as a way out, but a step that a bound excluded might have been one too.
  const verdict = isBoundHit ? "unknown" : "violated";
  // The path to such a state may be empty and does not show what goes wrong, so the trace continues into a
  // cycle of them. There is none only if time cannot pass, for example because every member is down.
  const trapped = checkAlwaysEventually(graph, found.canReach, {
    time: edgeLabelBits.time,
    faults: edgeLabelBits.fault,
    isTelling,
  });
  if (trapped.kind === "violated")
    return { name, verdict, reason, shown: { kind: "lasso", lasso: trapped.lasso } };
  return { name, verdict, reason, shown: { kind: "witness", path: found.path } };
}
