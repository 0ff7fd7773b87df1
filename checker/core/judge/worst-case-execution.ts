/**
 * Judges an execution that is claimed to be a worst case, such as "3 election rounds".
 *
 * The judge only counts the rounds or ticks of this execution. That no other execution is worse cannot
 * be seen from one of them, so that part rests on the search.
 */

import type { WorstCaseProperty } from "#checker/core/properties/progress-properties.ts";
import { countsCollisions, describeExcess } from "#checker/core/properties/properties.ts";
import { edgeLabelFlags, faultOrRepairLabels } from "#model/cluster/edge-labels.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import { assumesFairTimeouts } from "#model/cluster/timers/collisions.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { isCollision } from "./collisions.ts";
import { hasLabel, refute, type ModelExecution, type Ruling } from "./ruling.ts";

/** Measures an execution. It is a violation if it exceeds the property's limit. */
export function judgeWorstCase(
  { setup, cluster, path }: ModelExecution,
  property: WorstCaseProperty,
): Ruling {
  const { name, unit } = property;
  const excludesCollisions =
    assumesFairTimeouts(setup.searchConfig.network) && countsCollisions(property);
  if (excludesCollisions && path.steps.some((step) => isCollision(step, cluster)))
    return refute("it has concurrent elections, which the stated worst case excludes");

  const count =
    property.expectation === "boundedCount"
      ? path.steps.filter(hasLabel(property.label)).length
      : countTicksToLastElection(path.steps);
  const excess = describeExcess(property, count, setup.scenario.tickMs);
  return {
    outcome: "confirmed",
    claim: { kind: "witness", property: name, count, unit },
    reason: excess ?? `the execution takes ${formatCountWithNoun(count, unit)}`,
    isViolation: excess !== null,
  };
}

/** Counts the ticks from the last fault or repair before the last election, or else from the beginning. */
function countTicksToLastElection(steps: readonly ClusterStep[]): number {
  const advancesTime = hasLabel(edgeLabelFlags.time);
  const end = steps.findLastIndex(hasLabel(edgeLabelFlags.election)) + 1;
  const election = steps[end - 1];
  if (election === undefined) return 0;
  const start = steps.slice(0, end).findLastIndex(hasLabel(faultOrRepairLabels)) + 1;
  const ticks = steps.slice(start, end).filter(advancesTime).length;

  // Time advances only when the last member ticks, so a tick that only some have taken counts too. After a
  // fault it does not: that may have come just before the first tick, which is then the partial one.
  const isMidTick = !advancesTime(election) && election.before.shared.clocks.some((n) => n > 0);
  return isMidTick && start === 0 ? ticks + 1 : ticks;
}
