/**
 * Defines what it means for a leadership transfer to fail (Raft dissertation §3.10).
 *
 * An operator asks the leader n1 to transfer to n2, which still lacks the latest write. n1 must send n2
 * that entry, and then tell it to campaign. If it never tells n2, it gives up after an election
 * timeout, during which it has rejected all writes. If it tells n2 too early, n2 forces it to step down
 * but cannot win.
 *
 * A leader *accepts* a transfer by setting `leadTransferee`. It need not accept any. A lost message
 * makes a transfer fail in etcd too, so the property is meant for scenarios without faults.
 *
 * The target need not win its election. Some variants accept a lost one on purpose, and the leadership
 * then goes to whoever times out first.
 */

import type { ObservableMemberState } from "#model/cluster/member.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { phrase, type InvariantFailure } from "./invariant-failure.ts";
import type { ClusterInvariant } from "./invariants.ts";
import { lastEntryIndexOfLog } from "./log-comparison.ts";

/** As in etcd, the ID 0 stands for no member. */
const noNode = 0 as NodeId;

export const noTransferTimeoutOrStaleTarget: ClusterInvariant = {
  kind: "transfer",
  name: "NoTransferTimeoutOrStaleTarget",
  description:
    "A transfer that the leader has accepted does not time out, and its target does not campaign with a shorter log than all others.",
  source: "Raft dissertation §3.10",
  checkState: ({ localStates }) => findStaleTarget(localStates),
  checkTransition: findTimeout,
  relevant: ({ localStates }) => localStates.some((each) => getTransfer(each).target !== noNode),
};

/** Describes a step in which a leader abandons its transfer because time has run out. */
function findTimeout(
  before: ObservableMemberState,
  after: ObservableMemberState,
): InvariantFailure | null {
  const [old, now] = [getTransfer(before), getTransfer(after)];
  const staysLeader = after.role === "leader" && after.term === before.term;
  // A module may use any deadline, so we only test that the timer moved in this step. It does not move
  // if an operator cancels the transfer.
  const hasExpired = now.elapsedTicks !== old.elapsedTicks;
  if (old.target === noNode || now.target !== noNode || !staysLeader || !hasExpired) return null;

  return {
    reason: phrase`${after} gives up its transfer to ${{ id: old.target }} after a timeout`,
    involvedMembers: [],
  };
}

/** Describes a transfer whose target is campaigning with a shorter log than every other member. */
function findStaleTarget(members: readonly ObservableMemberState[]): InvariantFailure | null {
  for (const leader of members) {
    const target = members.find(({ id }) => id === getTransfer(leader).target);
    if (target?.role !== "candidate" || target.term <= leader.term) continue;

    const last = lastEntryIndexOfLog(target.log);
    if (members.every((each) => each === target || lastEntryIndexOfLog(each.log) > last))
      return {
        reason: phrase`${target} campaigns with too short a log, while ${leader} hands over to it`,
        involvedMembers: [],
      };
  }
  return null;
}

interface ObservedTransfer {
  /** The target of this member's transfer, or `noNode`. */
  readonly target: NodeId;
  readonly elapsedTicks: number;
}

type Observation = ObservableMemberState & { readonly transfer?: ObservedTransfer };

/**
 * Returns a copy of a cluster that also observes transfers. That includes a timer, which would slow
 * down the checks of other invariants, so it is added only when needed.
 */
export const withTransferObservation = (
  cluster: ClusterTransitionSystem,
): ClusterTransitionSystem => ({
  ...cluster,
  observe(processIndex, member): Observation {
    const { role, leadTransferee, electionElapsed } = member.node;
    const leads = member.up && role === "leader";
    const transfer = {
      target: leads ? leadTransferee : noNode,
      elapsedTicks: leads ? electionElapsed : 0,
    };
    return { ...cluster.observe(processIndex, member), transfer };
  },
});

function getTransfer({ transfer }: Observation): ObservedTransfer {
  if (transfer === undefined) throw new Error("the cluster does not observe transfers");
  return transfer;
}
