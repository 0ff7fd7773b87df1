/**
 * Finds the livelocks in the diagram of a state graph (see fold.ts), and a counterexample for each.
 *
 * The diagram has cycles that the graph does not, because an arrow may leave a box from a state that
 * the previous arrow never leads to. For example, "no leader" and "leader at risk" can have arrows in
 * both directions, although every execution ends with a stable leader. So a set of arrows counts as a
 * *loop* only if the graph itself has a livelock that takes just those arrows, and the judge confirms
 * it.
 */

import { memoize, sortBy, without } from "es-toolkit";

import {
  edgeLabelFlags,
  faultOrRepairLabels,
  leaderChangeLabels,
} from "#model/cluster/edge-labels.ts";
import type { Trace } from "#traces/format/documents.ts";
import { confirmFinding } from "#checker/core/confirm.ts";
import type { SearchSnapshot } from "#checker/core/exhaustive/search-snapshot.ts";
import { recordProgressTrace } from "#checker/core/exhaustive/traces/progress-trace.ts";
import type { StateGraph } from "#checker/core/explore/graph.ts";
import { claimViolation, isViolated } from "#checker/core/findings/finding.ts";
import { checkEventuallyAlways } from "#checker/core/graph/liveness.ts";
import { findSccs, unionOfLabelsByComponent } from "#checker/core/graph/scc.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";

interface FoldedGraph {
  readonly graph: StateGraph;
  /** The index of each edge's arrow, or {@link noArrow} for an edge within a box. */
  readonly arrowOf: Int16Array;
  readonly hasLeader: Uint8Array;
}

export const noArrow = -1;

interface Loop {
  /** The indexes of its arrows, in ascending order. */
  readonly arrows: number[];
  /**
   * The arrow for which the loop is minimal: any livelock within `arrows` that takes this one takes
   * them all.
   */
  readonly through: number;
}

/**
 * Returns minimal loops that together cover every arrow which a livelock can repeat. If some livelock
 * takes no arrow at all, the picture could not show it, and the result is "withinOneBox".
 */
export function findLoops(folded: FoldedGraph, allArrows: number[]): Loop[] | "withinOneBox" {
  // Each call analyzes the whole graph, and the same sets of arrows come up for several loops.
  const listLivelocksWithin = memoize((allowed: number[]) => listLivelocks(folded, allowed), {
    getCacheKey: String,
  });

  const livelocks = listLivelocksWithin(allArrows);
  if (livelocks.length > 0 && listLivelocksWithin([]).length > 0) return "withinOneBox";

  const repeatable = allArrows.filter((arrow) => livelocks.flat().includes(arrow));
  const candidates = repeatable.map((through) =>
    shrinkLoop(repeatable, through, listLivelocksWithin),
  );

  // Take the smallest loops first, and skip one whose arrow is already part of another.
  const loops: Loop[] = [];
  for (const loop of sortBy(candidates, [({ arrows }) => arrows.length]))
    if (!loops.some(({ arrows }) => arrows.includes(loop.through))) loops.push(loop);

  // Arrows are numbered breadth first, so this puts the loop that is nearest to the initial state first.
  return sortBy(loops, [({ arrows }) => arrows[0]]);
}

/** Removes one arrow after another, as long as some livelock still takes the arrow `through`. */
function shrinkLoop(
  repeatable: number[],
  through: number,
  listLivelocksWithin: (allowed: number[]) => number[][],
): Loop {
  let arrows = repeatable;
  for (const omitted of without(repeatable, through)) {
    const livelocks = listLivelocksWithin(without(arrows, omitted));
    arrows = livelocks.find((livelock) => livelock.includes(through)) ?? arrows;
  }
  return { arrows, through };
}

/**
 * Label bits that mark the edges of arrows in a copy of the graph. `requiredArrow` reuses the bit for a
 * CheckQuorum step-down, which no livelock depends on.
 */
const forbiddenArrow = 1 << 15;
const requiredArrow = edgeLabelFlags.resignation;

/** The labels of the edges that may lead to a livelock, but cannot be part of it. */
const outsideOfCycle = faultOrRepairLabels | forbiddenArrow;

/** Returns a copy of the graph in which the arrows that are not allowed, and a required one, are marked. */
function markArrows(
  { graph, arrowOf }: FoldedGraph,
  allowed: readonly number[],
  required?: number,
): StateGraph {
  const edgeLabels = graph.edgeLabels.map((labels) => labels & ~requiredArrow);
  for (let edge = 0; edge < edgeLabels.length; edge += 1) {
    const arrow = arrowOf[edge]!;
    if (arrow === noArrow) continue;
    if (!allowed.includes(arrow)) edgeLabels[edge]! |= forbiddenArrow;
    if (arrow === required) edgeLabels[edge]! |= requiredArrow;
  }
  return { ...graph, edgeLabels };
}

/** Lists the arrows of each strongly connected component that has a livelock with only the allowed arrows. */
function listLivelocks(folded: FoldedGraph, allowed: readonly number[]): number[][] {
  const graph = markArrows(folded, allowed);
  const components = findSccs(graph, outsideOfCycle);
  const { componentOf } = components;
  const labelsWithin = unionOfLabelsByComponent(graph, components, outsideOfCycle);

  const arrowsByLivelock = new Map<number, Set<number>>();
  for (let state = 0; state < graph.states; state += 1) {
    const component = componentOf[state]!;
    const labels = labelsWithin[component]!;
    const isFair = (labels & edgeLabelFlags.time) !== 0;
    const isUnstable = !folded.hasLeader[state] || (labels & leaderChangeLabels) !== 0;
    if (isFair && isUnstable && !arrowsByLivelock.has(component))
      arrowsByLivelock.set(component, new Set());
  }

  for (let state = 0; state < graph.states; state += 1) {
    const arrows = arrowsByLivelock.get(componentOf[state]!);
    if (arrows === undefined) continue;
    for (let edge = graph.starts[state]!; edge < graph.starts[state + 1]!; edge += 1) {
      if (folded.arrowOf[edge] === noArrow || graph.edgeLabels[edge]! & outsideOfCycle) continue;
      if (componentOf[graph.targets[edge]!] === componentOf[state])
        arrows.add(folded.arrowOf[edge]!);
    }
  }
  return [...arrowsByLivelock.values()].map((arrows) => allowed.filter((each) => arrows.has(each)));
}

/** Returns a counterexample for each loop, in order, or null unless the judge confirms all of them. */
export function confirmLoops(
  search: SearchSnapshot,
  folded: FoldedGraph,
  loops: readonly Loop[],
): Trace[] | null {
  // The judge caches only its latest replay. The first loop is often the verdict's own counterexample,
  // which is judged right after this, so we take that loop last.
  const traces: Trace[] = [];
  for (const loop of loops.toReversed()) {
    const trace = recordLoop(search, folded, loop);
    if (trace === null) return null;
    if (!isViolated(confirmFinding(claimViolation(eventuallyStableLeader, trace)))) return null;
    traces.unshift(trace);
  }
  return traces;
}

function recordLoop(search: SearchSnapshot, folded: FoldedGraph, loop: Loop): Trace | null {
  // We want a fair cycle through the required arrow. With every state marked as good, such a cycle is
  // exactly a counterexample to "eventually, no edge with this label is taken any more".
  const graph = markArrows(folded, loop.arrows, loop.through);
  const allStates = new Uint8Array(graph.states).fill(1);
  const options = { time: edgeLabelFlags.time, faults: outsideOfCycle, changes: requiredArrow };
  const result = checkEventuallyAlways(graph, allStates, options);
  if (result.kind !== "violated") return null;

  const { name, violation } = eventuallyStableLeader;
  const execution = { kind: "lasso", lasso: result.lasso } as const;
  return recordProgressTrace(search, { property: name }, violation, execution);
}
