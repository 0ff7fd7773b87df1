/**
 * Ends an execution once none of its reads can be stale, in a search that checks only
 * LinearizableReads. A read is stale if it is served below its _floor_, the highest commit index at the
 * time of its invocation.
 *
 * With any rules, that is so once the budget for reads is spent and no read is pending. With the
 * built-in rules it is often clear much earlier. They serve a read at an index that a leader has copied
 * from its own commit index. That copy then waits in the leader's queue of pending reads, or travels in
 * a MsgReadIndexResp. No step lowers a commit index, since power losses are not covered. So no read
 * will be served below the lowest of
 *
 * 1. the indexes in those queues and messages, and 2. the commit indexes of the members that lead, or
 *    may yet do so.
 *
 * If that is at least each floor, and no further read can be invoked, no later state has a stale read.
 * Nothing here relies on Raft being correct: an old leader keeps the search going for as long as it
 * lags behind.
 */

import type { Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import { noIndex, noNode } from "#model/raft/ids.ts";
import { isReductionApplicable } from "./applicability.ts";

/** Returns a test of whether a search for stale reads can stop at a state. */
export function createFinishedReadsTest(setup: ModelSetup): (state: ClusterState) => boolean {
  const { readRetries = 0 } = setup.scenario.budgets;
  const copiesCommit = isReductionApplicable("finishedReads", setup);
  const countsTimeouts = setup.searchConfig.network.timers === "free";

  return ({ localStates: members, shared: { clients, remainingBudget: left } }) => {
    if (clients === undefined || left.reads !== 0) return false;
    const floor = Math.max(...clients.floors);
    if (floor === noIndex) return true;
    // Keep going until some execution has retried a read. Otherwise the report would wrongly say that
    // none can.
    const hasYetToRetry = readRetries > 0 && left.readRetries === readRetries;
    if (!copiesCommit || hasYetToRetry) return false;

    // A follower campaigns only at a timeout, in a transfer, or in the tick advance after a restart.
    const mayTimeOut = !countsTimeouts || left.expiries !== 0 || left.restarts > 0;
    const mayCampaign = mayTimeOut || Boolean(left.transfers) || members.some(isInTransfer);
    return !members.some((member) => mayServeBelow(floor, member, mayCampaign));
  };
}

const isInTransfer = ({ node, inbox }: Member): boolean =>
  node.leadTransferee !== noNode ||
  inbox.some(({ message }) => ["MsgTransferLeader", "MsgTimeoutNow"].includes(message.type));

function mayServeBelow(floor: number, member: Member, mayCampaign: boolean): boolean {
  const { node, inbox, pendingAdvanceTicks } = member;
  const mayLead = mayCampaign || node.role !== "follower" || pendingAdvanceTicks > 0;
  return (
    (mayLead && node.commit < floor) ||
    (node.reads?.pending.some(({ index }) => index < floor) ?? false) ||
    inbox.some(({ message }) => message.type === "MsgReadIndexResp" && message.index < floor)
  );
}
