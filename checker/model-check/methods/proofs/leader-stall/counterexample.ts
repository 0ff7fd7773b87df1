/**
 * Builds a counterexample for a leader's stall. two-member-model.ts searches only a *pair*, the leader
 * and one follower. If that follower can time out, this file turns its execution into an election in
 * the whole cluster.
 *
 * Every follower takes the steps that the pair's one follower took. When the last of them times out,
 * the others have gone just as long without a heartbeat. Their leases have therefore expired, and they
 * grant its pre-vote. We then deliver the messages among the followers before those of the leader.
 */

import { minBy } from "es-toolkit";

import {
  withInvariantReductions,
  withoutStateSpaceReductions,
} from "#checker/core/exhaustive/reductions.ts";
import { recordViolation } from "#checker/core/exhaustive/traces/record-steps.ts";
import { findViolations } from "#checker/core/judge/invariants.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import { startPath, type ClusterStep, type Path } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import type { Trace } from "#traces/format/documents.ts";
import { pairLeader } from "./two-member-model.ts";

/** Returns a trace that violates a limit such as `ElectionRounds:0`, or null if this recipe finds none. */
export function repeatDisruption(
  asked: ModelSetup,
  leader: NodeId,
  disruption: readonly ClusterAction[],
  property: ClusterInvariant,
): Trace | null {
  const searchConfig = withoutStateSpaceReductions(withInvariantReductions(asked, property));
  const setup = { ...asked, searchConfig };
  const cluster = createReducedCluster(setup);
  const followers = cluster.rules.members.filter((id) => id !== leader);
  const path = startPath(cluster);
  if (!disruption.every((action) => repeatAction(path, action, leader, followers))) return null;

  // This is enough for every member to tick through two timeouts, and to exchange a few messages on each tick.
  const maxSteps = 10 * setup.scenario.members * setup.scenario.electionTick;
  const { counter, max } = property.bound!;
  for (let steps = 0; path.state.shared[counter] <= max; steps += 1) {
    const next = minBy(path.listEnabled(), (step) => rankStep(step, leader));
    if (next === undefined || steps === maxSteps) return null;
    path.push(next);
  }

  const [violation] = findViolations(cluster, path, [property]);
  return recordViolation({ setup, cluster, path }, violation!);
}

/**
 * Repeats one action of the pair in the whole cluster, once for each follower that it concerns. Returns
 * false if the model does not allow that.
 */
function repeatAction(
  path: Path,
  action: ClusterAction,
  leader: NodeId,
  followers: readonly NodeId[],
): boolean {
  const take = (member: NodeId, matches: (other: ClusterAction) => boolean = () => true) =>
    path.take((step) => step.action.kind === action.kind && matches(step.action), member);

  if (action.member !== pairLeader) {
    const timesOut = (id: NodeId) => expiresTimer(action) && id === followers.at(-1);
    return followers.every((id) => take(id, (other) => expiresTimer(other) === timesOut(id)));
  }
  if (action.kind !== "deliver") return take(leader);
  return followers.every((id) =>
    take(leader, (other) => "message" in other && other.message.from === id),
  );
}

const expiresTimer = (action: ClusterAction): boolean => action.kind === "tick" && action.fires;

/** Returns a lower number for a step that is more likely to lead to an election. */
function rankStep({ action }: ClusterStep, leader: NodeId): number {
  if (action.kind === "deliver")
    return action.message.from !== leader && action.message.to !== leader ? 0 : 2;
  return expiresTimer(action) ? 1 : 3;
}
