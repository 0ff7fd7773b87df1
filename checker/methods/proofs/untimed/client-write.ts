/**
 * Proves `EventuallyCommitted` in the untimed model. As in methods/exhaustive/client-write.ts, one write is
 * submitted once the cluster has settled, at any time and to any connected member, and no fault
 * follows it. Every settled state of the real model has a counterpart on a fair untimed cycle.
 * Terms are not normalized here: there is no campaign, and the numbering of a
 * canonical state already covers the index of one more entry.
 */

import { groupBy } from "es-toolkit";

import { zeroFaultBudgets } from "../../../../model/cluster/budgets.ts";
import { LimitReachedError, type Limits } from "../../../explore/limits.ts";
import { hasLeaderWithQuorum, isLogCommittedOnAll } from "../../../properties/invariants.ts";
import { ProofFailure } from "../../method.ts";
import { exploreUntimedModel, findFairRecurrence } from "./graph.ts";
import { toModelMembers, type UntimedModel, type UntimedState } from "./model.ts";

/**
 * Shows that the recurrent states with a leader have committed their entries, and will commit the
 * write. The property requires nothing of the other recurrent states.
 *
 * @returns The number of states explored, or null if that was not shown.
 */
export async function proveWriteCommits(
  model: UntimedModel,
  recurrent: readonly UntimedState[],
  limits: Limits,
): Promise<number | null> {
  const led = recurrent.filter((state) => hasLeaderWithQuorum(toModelMembers(state)));
  if (led.length === 0 || led.some((state) => findCommittedEnd(state) === null)) return null;
  const statesByEnd = groupBy(led, (state) => findCommittedEnd(state)!);
  let states = 0;
  try {
    for (const [end, settled] of Object.entries(statesByEnd)) {
      const initial = settled.map(prepareForWrite);
      const graph = await exploreUntimedModel(model, initial, assertNoCampaign, limits);
      // Without an election, only the write can extend the leader's log.
      const isSettled = findFairRecurrence(graph).states.every(
        (state) => state.budget.proposals > 0 || (findCommittedEnd(state) ?? 0) > Number(end),
      );
      if (!isSettled) return null;
      states += graph.states;
    }
  } catch (error) {
    if (error instanceof ProofFailure || error instanceof LimitReachedError) return null;
    throw error;
  }
  return states;
}

/** Allows the write and nothing else. An isolated member cannot affect the others, so it is treated as down. */
const prepareForWrite = ({ members, messages, budget }: UntimedState): UntimedState => ({
  members: members.map((member) => ({ ...member, up: member.up && !member.isolated })),
  messages,
  budget: { ...budget, ...zeroFaultBudgets, losses: 0, proposals: 1 },
});

function assertNoCampaign({ members }: UntimedState): void {
  if (members.some(({ up, node }) => up && !node.isLeader && node.state.role !== "follower"))
    throw new ProofFailure("it cannot rule out a campaign while a write is replicated");
}

/**
 * Returns the last index of the leader's log, or null unless a leader has a quorum and all
 * connected members have committed that index.
 */
function findCommittedEnd(state: UntimedState): number | null {
  const members = toModelMembers(state);
  if (!hasLeaderWithQuorum(members) || !isLogCommittedOnAll(members)) return null;
  const connected = members.filter(({ up, isolated }) => up && !isolated);
  return Math.min(...connected.map(({ node }) => node.commit));
}
