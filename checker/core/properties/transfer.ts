/**
 * Defines what it means for a transfer of the leadership to fail (Raft dissertation §3.10).
 *
 * An operator asks the leader a to hand over to b, which still lacks the latest write. a must send b that
 * entry, and then tell it to campaign. If it never tells b, it gives up after an election timeout, in which
 * it has refused all writes. If it tells b too early, b deposes it and cannot win.
 *
 * A leader *accepts* a transfer by setting `leadTransferee`. It need not accept any. A lost message makes a
 * transfer fail in etcd too, so the property is meant for scenarios without faults.
 *
 * The target need not win its election. Some designs accept a lost one on purpose, and the leadership then
 * goes to whoever times out first.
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
  checkState: ({ localStates }) => findHopelessTarget(localStates),
  checkTransition: findTimeout,
  relevant: ({ localStates }) => localStates.some((each) => getTransfer(each).target !== noNode),
};

function findTimeout(
  before: ObservableMemberState,
  after: ObservableMemberState,
): InvariantFailure | null {
  const [old, now] = [getTransfer(before), getTransfer(after)];
  const staysLeader = after.role === "leader" && after.term === before.term;
  // A module may have any deadline. An operator may also cancel a transfer, but no time passes in that step.
  const hasExpired = now.elapsedTicks !== old.elapsedTicks;
  if (old.target === noNode || now.target !== noNode || !staysLeader || !hasExpired) return null;

  return {
    reason: phrase`${after} gives up its transfer to ${{ id: old.target }} after a timeout`,
    involvedMembers: [],
  };
}

function findHopelessTarget(members: readonly ObservableMemberState[]): InvariantFailure | null {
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
  /** The member to which this one is handing over, or `noNode`. */
  readonly target: NodeId;
  readonly elapsedTicks: number;
}

type Observation = ObservableMemberState & { readonly transfer?: ObservedTransfer };

/** Returns a copy of a cluster that also observes transfers. No other invariant should pay for that. */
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
