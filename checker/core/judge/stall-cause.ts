/**
 * Reports a paused leader as the cause of an election.
 *
 * In a scenario that pauses the leader, the plain message of a counterexample is "1 election round was
 * started". The user wants to know whether the pause caused it, so we add "because the leader stalled
 * for 2 s and a follower timed out waiting for its heartbeat".
 */

import type { Property } from "#checker/core/properties/properties.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import { noNode } from "#model/raft/ids.ts";
import type { Confirmation, ModelExecution } from "./ruling.ts";

/**
 * Adds the cause to a violation of `ElectionRounds:0` or `StepDowns:0`, if the first follower that timed out
 * was waiting for a leader which stalled during that wait.
 */
export function withStallAsCause(
  { setup, cluster, path }: ModelExecution,
  ruling: Confirmation,
  property: Property | null,
): Confirmation {
  const { pauseTicks, tickMs } = setup.scenario;
  if (pauseTicks === undefined || property?.kind !== "counter") return ruling;
  if (property.bound!.max > 0 || ruling.claim.kind !== "counterexample") return ruling;

  const steps = path.steps.slice(0, ruling.claim.step);
  const timeout = steps.findIndex(isTimeoutOfFollower);
  if (timeout === -1) return ruling;
  const follower = steps[timeout]!.action.member;
  const leader = steps[timeout]!.before.localStates[follower - 1]!.node.lead;
  if (leader === noNode) return ruling;

  const lastReset = steps
    .slice(0, timeout)
    .findLastIndex(
      ({ action, after }) =>
        action.member === follower && after.localStates[follower - 1]!.node.electionElapsed === 0,
    );
  const hasStalled = steps
    .slice(lastReset + 1, timeout + 1)
    .some(({ before }) => before.localStates[leader - 1]!.paused !== undefined);
  if (!hasStalled) return ruling;

  const [leaderName, followerName] = [leader, follower].map((id) => cluster.members[id - 1]!.name);
  const cause = `the leader ${leaderName} stalled for ${(pauseTicks * tickMs) / 1000} s and ${followerName} timed out waiting for its heartbeat`;
  return { ...ruling, namesStall: true, reason: `${ruling.reason}, because ${cause}` };
}

function isTimeoutOfFollower({ action, before, after }: ClusterStep): boolean {
  const [old, current] = [before, after].map((state) => state.localStates[action.member - 1]!.node);
  return action.kind === "tick" && old!.role === "follower" && current!.role !== "follower";
}
