/**
 * Folds a complete state graph into a few boxes, so that a reader can see all of it.
 *
 * Folding invents cycles, because an arrow may leave a box from a state that the previous arrow never
 * leads to. So a set of arrows counts as a loop only if the graph itself has a livelock that takes just
 * those arrows, and the judge confirms it.
 */

import { memoize, sortBy, without } from "es-toolkit";

import { assumesFairTimeouts } from "#model/cluster/collisions.ts";
import {
  edgeLabelFlags,
  faultOrRepairLabels as faults,
  leaderChangeLabels,
} from "#model/cluster/edge-labels.ts";
import type { Member } from "#model/cluster/member.ts";
import { findDeclaredQuorum } from "#model/cluster/variant-modules.ts";
import { isLogAtLeastAsUpToDate } from "#model/raft/log.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { StateArrow, StateBox } from "#checker/reports/state-space.ts";
import { confirmFinding } from "#checker/core/confirm.ts";
import type { FinishedSearch } from "#checker/core/exhaustive/finished-search.ts";
import { explainIncompleteSearch } from "#checker/core/exhaustive/incompleteness.ts";
import { recordProgressTrace } from "#checker/core/exhaustive/traces/progress-trace.ts";
import type { StateGraph } from "#checker/core/explore/graph.ts";
import { claimViolation, isViolated } from "#checker/core/findings/finding.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import { checkEventuallyAlways, findStableStates } from "#checker/core/graph/liveness.ts";
import { findSccs, unionOfLabelsByComponent } from "#checker/core/graph/scc.ts";
import { lastEntryOf } from "#checker/core/properties/leaders.ts";
import {
  includesDeclaredQuorum,
  includesQuorum,
  viewMembership,
} from "#checker/core/properties/membership.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { flagStatesWithLeader, toGoalKey } from "./progress-analysis.ts";

/** A larger picture is unreadable, and a larger graph would delay the verdict. */
const max = { boxes: 8, arrows: 16, loops: 4, states: 300_000 };

/** A state graph, with the index of each edge's arrow. That is -1 for an edge within a box. */
interface FoldedGraph {
  readonly graph: StateGraph;
  readonly arrowOf: Int16Array;
  readonly hasLeader: Uint8Array;
}

/**
 * Returns the folded graph of a search, or nothing if its picture would be large or misleading. That is so
 * if the search is incomplete, a livelock hides within one box, or the verdict excuses repeated split votes.
 */
export function foldStateSpace(search: FinishedSearch): Pick<MethodOutcome, "folded"> {
  const { setup, cluster, explored } = search;
  if (explored.states > max.states || explainIncompleteSearch(explored).length > 0) return {};
  if (assumesFairTimeouts(setup.searchConfig.network)) return {};
  const graph = explored.graph!;
  const hasLeader = flagStatesWithLeader(explored, findDeclaredQuorum(cluster.rules));
  const { boxes, boxOf } = sortIntoBoxes(search, hasLeader);
  const { arrows, arrowOf } = collectArrows(graph, boxOf);
  if (boxes.length > max.boxes || arrows.length > max.arrows) return {};

  const folded = { graph, arrowOf, hasLeader };
  const found = findLoops(folded, [...arrows.keys()]);
  if (found === null || found.length > max.loops) return {};
  // The first loop is often the verdict's own counterexample, and the judge caches only its latest replay.
  const loopTraces = found
    .toReversed()
    .flatMap((loop) => confirmLoop(search, folded, loop) ?? [])
    .reverse();
  if (loopTraces.length < found.length) return {};
  const loops = found.map((loop) => ({ arrows: loop.arrows }));
  return { folded: { stateSpace: { boxes, arrows, loops }, loopTraces } };
}

const isPresent = ({ up, isolated }: Member): boolean => up && !isolated;

/** Tests whether a member would lose an election, because others have newer logs. */
function isStale(member: Member, all: readonly Member[], quorum?: QuorumRule): boolean {
  const { term, last } = lastEntryOf(member);
  const grants = (voter: Member) =>
    isPresent(voter) && isLogAtLeastAsUpToDate(voter.node.log, term, last);
  if (all.filter(isPresent).every(grants)) return false;
  const view = viewMembership(member.node);
  return quorum === undefined
    ? !includesQuorum(view, all, grants)
    : !includesDeclaredQuorum(quorum, ["elect"], view, all, grants);
}

function sortIntoBoxes({ explored, cluster }: FinishedSearch, hasLeader: Uint8Array) {
  const quorum = findDeclaredQuorum(cluster.rules);
  const stable = findStableStates(explored.graph!, hasLeader, {
    destabilizing: leaderChangeLabels,
    faults,
  });
  const leads = explored.flagStates((_, each) => isPresent(each) && each.node.role === "leader");
  const away = explored.flagStates((_, each) => !isPresent(each));
  const ahead = explored.flagStatesByKey(toGoalKey, (all) => {
    const term = Math.max(...all.filter(isPresent).map(({ node }) => node.term));
    const highest = all.filter((each) => isPresent(each) && each.node.term === term);
    return highest.length > 0 && highest.every((each) => isStale(each, all, quorum));
  });
  const boxes: (StateBox & { states: number })[] = [];
  const boxOf = stable.map((isStable, state) => {
    let leader: StateBox["leader"] = leads[state] ? "atRisk" : "none";
    if (isStable) leader = "stable";
    const isStaleAhead = !isStable && ahead[state] === 1;
    const isMemberAway = away[state] === 1;
    let index = boxes.findIndex(
      (box) =>
        box.leader === leader &&
        box.isStaleAhead === isStaleAhead &&
        box.isMemberAway === isMemberAway,
    );
    if (index === -1) index = boxes.push({ leader, isStaleAhead, isMemberAway, states: 0 }) - 1;
    boxes[index]!.states += 1;
    return index;
  });
  return { boxes, boxOf };
}

/** A step with several of these labels is named after the first. */
const events = ["fault", "repair", "election", "stepDown", "campaign"] as const;

function collectArrows({ states, starts, targets, edgeLabels }: StateGraph, boxOf: Uint8Array) {
  const arrows: StateArrow[] = [];
  const arrowOf = new Int16Array(targets.length).fill(-1);
  for (let state = 0; state < states; state += 1) {
    for (let edge = starts[state]!; edge < starts[state + 1]!; edge += 1) {
      const from = boxOf[state]!;
      const to = boxOf[targets[edge]!]!;
      if (from === to) continue;
      const event = events.find((name) => edgeLabels[edge]! & edgeLabelFlags[name]) ?? "other";
      const index = arrows.findIndex(
        (old) => old.from === from && old.to === to && old.event === event,
      );
      arrowOf[edge] = index === -1 ? arrows.push({ from, to, event }) - 1 : index;
    }
  }
  return { arrows, arrowOf };
}

/** Labels the edges of all other arrows as faults, which may lead to a livelock but cannot be part of it. */
function keepArrows({ graph, arrowOf }: FoldedGraph, kept: readonly number[]): StateGraph {
  const edgeLabels = graph.edgeLabels.slice();
  for (let edge = 0; edge < edgeLabels.length; edge += 1)
    if (arrowOf[edge] !== -1 && !kept.includes(arrowOf[edge]!)) edgeLabels[edge]! |= faults;
  return { ...graph, edgeLabels };
}

/** Lists the arrows of each strongly connected component that has a livelock with only the `kept` arrows. */
function listLivelocks(folded: FoldedGraph, kept: readonly number[]): number[][] {
  const graph = keepArrows(folded, kept);
  const components = findSccs(graph, faults);
  const labels = unionOfLabelsByComponent(graph, components, faults);
  const arrowBits = new Int32Array(components.count);
  const violating = new Set<number>();
  for (let state = 0; state < graph.states; state += 1) {
    const own = components.componentOf[state]!;
    if ((labels[own]! & edgeLabelFlags.time) === 0) continue;
    if (!folded.hasLeader[state] || labels[own]! & leaderChangeLabels) violating.add(own);
    for (let edge = graph.starts[state]!; edge < graph.starts[state + 1]!; edge += 1) {
      if (folded.arrowOf[edge] === -1 || graph.edgeLabels[edge]! & faults) continue;
      if (components.componentOf[graph.targets[edge]!] === own)
        arrowBits[own]! |= 1 << folded.arrowOf[edge]!;
    }
  }
  return [...violating].map((own) => kept.filter((arrow) => arrowBits[own]! & (1 << arrow)));
}

/** A set of arrows, all of which a livelock within that set must take if it takes `through`. */
interface Loop {
  readonly arrows: number[];
  readonly through: number;
}

/** Covers the arrows that a livelock can repeat with minimal loops. Returns null if a livelock needs no arrow. */
function findLoops(folded: FoldedGraph, all: number[]): Loop[] | null {
  const list = memoize((kept: number[]) => listLivelocks(folded, kept), { getCacheKey: String });
  const repeated = all.filter((arrow) => list(all).flat().includes(arrow));
  if (list(all).length > 0 && list([]).length > 0) return null;
  const candidates = repeated.map((through) => {
    let arrows = repeated;
    for (const omitted of without(repeated, through))
      arrows = list(without(arrows, omitted)).find((each) => each.includes(through)) ?? arrows;
    return { arrows, through };
  });
  const loops: Loop[] = [];
  for (const loop of sortBy(candidates, [({ arrows }) => arrows.length]))
    if (!loops.some(({ arrows }) => arrows.includes(loop.through))) loops.push(loop);
  // Arrows are numbered breadth first, so this puts the loop that is nearest to the initial state first.
  return sortBy(loops, [({ arrows }) => arrows[0]]);
}

/** Returns a counterexample whose cycle follows a loop, or null if the judge confirms none. */
function confirmLoop(
  search: FinishedSearch,
  folded: FoldedGraph,
  { arrows, through }: Loop,
): Trace | null {
  // If every state is good and only one arrow is a change, a violation is a fair cycle through that arrow.
  const { time, election: changes } = edgeLabelFlags;
  const graph = keepArrows(folded, arrows);
  const edgeLabels = graph.edgeLabels.map((bits, edge) =>
    folded.arrowOf[edge] === through ? bits | changes : bits & ~changes,
  );
  const good = new Uint8Array(graph.states).fill(1);
  const result = checkEventuallyAlways({ ...graph, edgeLabels }, good, { time, faults, changes });
  if (result.kind !== "violated") return null;
  const { name: property, violation } = eventuallyStableLeader;
  const trace = recordProgressTrace(search, { property }, violation, {
    kind: "lasso",
    lasso: result.lasso,
  });
  return trace && isViolated(confirmFinding(claimViolation(eventuallyStableLeader, trace)))
    ? trace
    : null;
}
