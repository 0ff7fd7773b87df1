/**
 * Confirms that no draw of timeouts ends the livelock of a trace.
 *
 * Suppose that two candidates split the vote in the trace's cycle, and both draw 7 ticks again. Had one of
 * them drawn 8, it might have won, or the network might have split the vote in another way. The judge sees
 * only the one cycle. So we search all that can follow the trace without a fault, and require an end component
 * that violates the claimed property (see fairness.ts).
 *
 * A check does this just as a replay does. The method that found the trace may have searched a restricted
 * model, in which some draws never occur.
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

/** Returns the confirmation if chance plays no part in it or cannot end the violation, and otherwise an objection. */
export function confirmForcedLivelock(
  execution: ModelExecution,
  confirmation: Confirmation,
  property: Property | null,
): Ruling {
  const { randomCollisions } = confirmation;
  if (randomCollisions === undefined) return confirmation;
  if (property?.kind !== "progress" && property?.kind !== "eventually")
    return doubt("the property is needed to tell whether random timeouts end the cycle");

  const answer = searchForcedViolation(execution, property);
  if (answer === "shown") return confirmation;
  if (randomCollisions === "possible")
    return doubt(
      "random timeouts may end the cycle, if the module's own messages in it are a poll",
    );
  // This search follows the entries in the leader's log, but not the write of a waiting client.
  if (answer === "undecided" || submitsWrite(property))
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
  const answer = searchFrom(setup, [path.state], faultOrRepairLabels, decide, { abstraction });

  // A step into a large gap may be spurious. Any other bound only hides steps.
  if (boundsHit.has("largeGap")) return "undecided";
  return answer === "refuted" && boundsHit.size > 0 ? "undecided" : answer;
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

  // The properties without a goal of their own concern a stable leader.
  const goal = isGoalProperty(property) ? property.goal : hasLeaderWithQuorum;
  const good = explored.flagStatesByKey(toGoalKey, (members) =>
    goal(members, getQuorum(execution)),
  );
  if (property.expectation === "alwaysEventually") return canAvoid(good);

  const forced = findForcedCycles(graph, undefined, time);
  const fairness = { ...withinEndComponents, changes: leaderChangeLabels };
  return forced !== null && checkEventuallyAlways(forced, good, fairness).kind === "violated";
}
