/**
 * Judges whether a cycle depends on timeouts that collide again and again.
 *
 * If messages take time, a member can time out during another's election, and so split the vote. That is
 * a *collision* (see model/cluster/timers/collisions.ts). A search that picks the timeouts can repeat it forever,
 * but random timeouts might not. If nothing in the cycle is left to chance, it is a livelock as it stands.
 * Otherwise one cycle cannot tell, because another draw may end the livelock or merely lead to another cycle.
 */

import { isEqual, omit } from "es-toolkit";

import type { ClusterAction } from "#model/cluster/actions.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { nodeStateKey } from "#model/cluster/keys/state-keys.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { isMessageType } from "#model/raft/message.ts";
import { hasElectionInFlight } from "./election.ts";
import { hasLabel, type ModelExecution, type RandomCollisions } from "./ruling.ts";

/** Returns null if a cycle of these steps has no collision, or leaves nothing to chance. */
export function findRandomCollisions(
  { cluster }: ModelExecution,
  steps: readonly ClusterStep[],
): RandomCollisions | null {
  const suspects = steps.filter((step) => mayBeCollision(step, cluster));
  if (suspects.length === 0) return null;
  if (!steps.some((step) => isLeftToChance(step, cluster))) return null;

  // A module's own message may be a poll: like a pre-vote, it asks for support before a campaign.
  return suspects.some((step) => isCollision(step, cluster)) ? "certain" : "possible";
}

const isTimeout = hasLabel(edgeLabelFlags.timeout);

export const isCollision = (step: ClusterStep, { steps }: ClusterTransitionSystem): boolean =>
  isTimeout(step) && hasElectionInFlight(step.before.localStates, steps);

/**
 * Like {@link isCollision}, but allows for a module that holds its elections in ways of its own:
 *
 * - It may ask the others for their support on a tick that the model does not label as a timeout.
 * - It may count their answers in `own` instead of `votes`.
 *
 * A harmless ping looks just the same, so such a step can only raise a doubt.
 */
function mayBeCollision(step: ClusterStep, { steps }: ClusterTransitionSystem): boolean {
  const members = step.before.localStates;
  const { role } = members[step.action.member - 1]!.node;
  const sendsOwnMessage = step.sent.some(({ type }) => !isMessageType(type));
  const mayAskForSupport = step.action.kind === "tick" && role !== "leader" && sendsOwnMessage;
  if (!isTimeout(step) && !mayAskForSupport) return false;

  const mayCountAnswers = hasElectionInFlight(members, steps, ({ own, votes }) => [own, votes]);
  return mayCountAnswers || hasElectionInFlight(members, steps);
}

/** Tests whether another random timeout would have changed a step in a way that others could notice. */
function isLeftToChance(
  { action, before }: ClusterStep,
  cluster: ClusterTransitionSystem,
): boolean {
  const member = before.localStates[action.member - 1]!;
  if (member.isolated) return false;

  const outcomes = cluster
    .transitions(action.member - 1, member)
    .transitions.filter((other) => isEqual(withoutChance(other.action), withoutChance(action)))
    .map(({ localState }) => localState.node);
  return new Set(outcomes.map(nodeStateKey)).size > 1;
}

/** Removes the fields of an action that say whether its timeout expires, and which new ones are drawn. */
const withoutChance = (action: ClusterAction) =>
  omit({ fires: null, draws: null, ...action }, ["fires", "draws"]);
