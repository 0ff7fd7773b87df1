/**
 * Judges whether a cycle depends on timeouts that collide again and again.
 *
 * If messages take time, a member can time out during another's election, and so split the vote. That
 * is a *collision* (see model/cluster/timers/collisions.ts). A search that picks the timeouts can
 * repeat it forever, but random timeouts might not. If no step of the cycle depends on a random
 * timeout, it is a real livelock. Otherwise one cycle cannot tell, because another timeout may end the
 * livelock or merely lead to another cycle. exhaustive/progress/forced-livelock.ts then decides by a
 * search.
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

/**
 * Returns whether a cycle's collisions are "certain" or only "possible". Returns null if it has none,
 * or if no step depends on chance.
 */
export function findRandomCollisions(
  { cluster }: ModelExecution,
  steps: readonly ClusterStep[],
): RandomCollisions | null {
  const candidates = steps.filter((step) => mayBeCollision(step, cluster));
  if (candidates.length === 0) return null;
  if (!steps.some((step) => isLeftToChance(step, cluster))) return null;

  // A module's custom message may act like a pre-vote, but we cannot be sure, so that is only
  // "possible".
  return candidates.some((step) => isCollision(step, cluster)) ? "certain" : "possible";
}

const isTimeout = hasLabel(edgeLabelFlags.timeout);

export const isCollision = (step: ClusterStep, { steps }: ClusterTransitionSystem): boolean =>
  isTimeout(step) && hasElectionInFlight(step.before.localStates, steps);

/**
 * Like {@link isCollision}, but allows for a module that holds its elections with custom messages:
 *
 * - It may ask the others for their support on a tick that the model does not label as a timeout.
 * - It may count their responses in `own` instead of `votes`.
 *
 * A harmless ping looks just the same, so such a step can only leave the claim undecided, and never
 * refute it.
 */
function mayBeCollision(step: ClusterStep, { steps }: ClusterTransitionSystem): boolean {
  const members = step.before.localStates;
  const { role } = members[step.action.member - 1]!.node;
  const sendsOwnMessage = step.sent.some(({ type }) => !isMessageType(type));
  const mayAskForSupport = step.action.kind === "tick" && role !== "leader" && sendsOwnMessage;
  if (!isTimeout(step) && !mayAskForSupport) return false;

  const mayCountResponses = hasElectionInFlight(members, steps, ({ own, votes }) => [own, votes]);
  return mayCountResponses || hasElectionInFlight(members, steps);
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

/**
 * Removes the fields of an action that say whether its timeout expires, and which new timeouts are
 * chosen.
 */
const withoutChance = (action: ClusterAction) =>
  omit({ fires: null, draws: null, ...action }, ["fires", "draws"]);
