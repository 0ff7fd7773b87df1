/**
 * Confirms that the livelock of a trace is _forced_: no choice of random timeouts ends it.
 *
 * Suppose that two candidates split the vote in the trace's cycle, and both choose 7 ticks again. Had
 * one of them chosen 8, it might have won, or the network might have split the vote in another way. The
 * judge sees only the one cycle. So we search everything that can follow the trace without a fault, and
 * require an end component that violates the claimed property (see fairness.ts).
 *
 * Both `check` and `replay` run this search. Even a check cannot rely on the method that found the
 * trace, which may have searched a restricted model in which some timeouts never occur.
 */

import {
  edgeLabelFlags,
  faultOrRepairLabels,
  leaderChangeLabels,
} from "#model/cluster/edge-labels.ts";
import {
  explainBoundsHit,
  type ClusterSearchResult,
} from "#checker/core/exhaustive/incompleteness.ts";
import { checkEventuallyAlways } from "#checker/core/graph/liveness.ts";
import {
  doubt,
  getQuorum,
  refute,
  type Confirmation,
  type ModelExecution,
  type LivenessProperty,
  type Ruling,
} from "#checker/core/judge/ruling.ts";
import { hasLeaderWithQuorum } from "#checker/core/properties/leaders.ts";
import {
  isGoalProperty,
  submitsWrite,
  type Property,
} from "#checker/core/properties/properties.ts";
import { findForcedCycles, withinEndComponents } from "./fairness.ts";
import { searchFrom, type SearchOutcome } from "./search-from.ts";
import { flagStatesWhere, toGoalKey } from "./state-flags.ts";

export const forcedLivelockNote =
  "the trace shows one choice of timeouts, but the network can keep the livelock going whatever the members draw";

/**
 * Returns `confirmation` unchanged if the cycle does not depend on random timeouts, or if none can end
 * the violation. Otherwise returns a ruling that rejects the claim or leaves it undecided.
 */
export function confirmForcedLivelock(
  execution: ModelExecution,
  confirmation: Confirmation,
  property: Property | null,
): Ruling {
  const { randomCollisions } = confirmation;
  if (randomCollisions === undefined) return confirmation;
  if (property?.kind !== "progress" && property?.kind !== "eventually")
    return doubt("the property is needed to tell whether random timeouts end the cycle");

  const outcome = searchForcedViolation(execution, property);
  if (outcome === "shown") return confirmation;
  if (randomCollisions === "possible")
    return doubt(
      "random timeouts may end the cycle, if the module's own messages in it are a poll",
    );
  // This search follows the entries in the leader's log, but not the write of a waiting client.
  if (outcome === "undecided" || submitsWrite(property))
    return doubt(
      "a search could not tell whether random timeouts end the cycle's concurrent elections",
    );
  return refute("the cycle needs elections to overlap forever, which random timeouts end");
}

function searchForcedViolation(
  execution: ModelExecution,
  property: NonNullable<LivenessProperty>,
): SearchOutcome {
  // A user's condition may read what the abstraction hides.
  const abstraction = property.kind === "eventually" ? "none" : "progress";
  const boundsHit = new Set<string>();

  function decide(explored: ClusterSearchResult): SearchOutcome {
    for (const { kind } of explainBoundsHit(explored)) boundsHit.add(kind);
    return hasForcedViolation(explored, execution, property) ? "shown" : "undecided";
  }
  const { setup, path } = execution;
  const outcome = searchFrom(setup, [path.state], faultOrRepairLabels, decide, { abstraction });

  // A step into a large gap may be spurious. Any other bound only hides steps. A large gap is a
  // distance between two terms or indexes whose exact length the search has dropped (see
  // model/reductions/gaps.ts).
  if (boundsHit.has("largeGap")) return "undecided";
  return outcome === "refuted" && boundsHit.size > 0 ? "undecided" : outcome;
}

function hasForcedViolation(
  explored: ClusterSearchResult,
  execution: ModelExecution,
  property: NonNullable<LivenessProperty>,
): boolean {
  const graph = explored.graph!;
  const { time } = edgeLabelFlags;
  const canAvoid = (good: Uint8Array): boolean => findForcedCycles(graph, good, time) !== null;

  if (property.kind === "eventually")
    return canAvoid(flagStatesWhere(explored, property.createGoal(execution.cluster)));
  if (property.expectation === "boundedCount")
    return findForcedCycles(graph, undefined, property.label) !== null;

  // A property without a goal of its own is about a stable leader.
  const goal = isGoalProperty(property) ? property.goal : hasLeaderWithQuorum;
  const good = explored.flagStatesByKey(toGoalKey, (members) =>
    goal(members, getQuorum(execution)),
  );
  if (property.expectation === "alwaysEventually") return canAvoid(good);

  const forced = findForcedCycles(graph, undefined, time);
  const fairness = { ...withinEndComponents, changes: leaderChangeLabels };
  return forced !== null && checkEventuallyAlways(forced, good, fairness).kind === "violated";
}
