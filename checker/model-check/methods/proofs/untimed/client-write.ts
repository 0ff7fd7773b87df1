/**
 * Proves `EventuallyCommitted` in the untimed model (model.ts): a write to a stable cluster gets
 * committed.
 *
 * As in exhaustive/progress/write/, one write is submitted once the cluster has settled, at any time
 * and to any connected member, and no fault follows it. Every settled state of the real model has a
 * counterpart on a fair untimed cycle (a *recurrent* state), so we start from those. untimed-proof.ts
 * deals with a write that comes earlier.
 *
 * The proof keeps no history with which to track the write. It shows something stronger instead: nobody
 * campaigns, and in the end every connected member has committed an entry of the leader's term at the
 * index after the settled log. For example, if the log ends at index 7, they all commit index 8. Only
 * the write can be that entry.
 *
 * Terms are not normalized here: there is no campaign, and the numbering of a canonical state already
 * covers the index of one more entry.
 */

import { groupBy } from "es-toolkit";

import { LimitReachedError, type Limits } from "#checker/core/explore/limits.ts";
import { ProofFailure } from "#checker/core/findings/method.ts";
import { hasCommitted } from "#checker/core/properties/client-write.ts";
import {
  hasLeaderWithQuorum,
  isLeaderFollowedByAll,
  isLogCommittedOnAll,
  listLeadersWithQuorum,
} from "#checker/core/properties/leaders.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import { incrementIndex } from "#model/raft/ids.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { LogEntryRun } from "#model/raft/node.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { findFairRecurrence } from "./fairness.ts";
import { exploreUntimedModel } from "./graph.ts";
import type { UntimedModel } from "./model.ts";
import { toModelMembers, type UntimedState } from "./state.ts";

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
  quorum: QuorumRule | undefined,
): Promise<number | null> {
  const withLeader = recurrent.filter((state) =>
    hasLeaderWithQuorum(toModelMembers(state), quorum),
  );
  if (
    withLeader.length === 0 ||
    !withLeader.every((state) => isLogCommittedOnAll(toModelMembers(state), quorum))
  )
    return null;
  // With the built-in rules, a member that knows no leader is offered no write. The search below
  // would then miss a write to that member.
  if (!withLeader.every((state) => isLeaderFollowedByAll(toModelMembers(state), quorum)))
    return null;
  // A module's custom quorum may let a member lead alone. If it is isolated, this search would never
  // give it the write.
  const leaders = withLeader.flatMap((state) =>
    listLeadersWithQuorum(toModelMembers(state), quorum),
  );
  if (leaders.some(({ isolated }) => isolated)) return null;
  const statesByEntry = groupBy(withLeader, (state) =>
    JSON.stringify(listNextEntries(state, quorum)),
  );
  let states = 0;
  try {
    for (const settled of Object.values(statesByEntry)) {
      const entries = listNextEntries(settled[0]!, quorum);
      const initial = settled.map(prepareForWrite);
      const graph = await exploreUntimedModel(model, initial, assertNoCampaign, limits);
      const isSettled = findFairRecurrence(graph).states.every(
        (state) => state.budget.proposals > 0 || isCommittedOnAll(state, entries),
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

/** Returns the entry that each leader with a quorum would append next. */
const listNextEntries = (state: UntimedState, quorum?: QuorumRule): LogEntryRun[] =>
  listLeadersWithQuorum(toModelMembers(state), quorum).map(({ node: { term, log } }) => ({
    term,
    last: incrementIndex(lastIndex(log)),
  }));

const isCommittedOnAll = (state: UntimedState, entries: readonly LogEntryRun[]): boolean =>
  toModelMembers(state).every(
    ({ up, node }) => !up || entries.every((entry) => hasCommitted(node, entry)),
  );
