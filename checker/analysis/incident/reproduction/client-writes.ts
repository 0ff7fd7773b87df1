/**
 * Decides when a client writes. etcd does not log writes, but later lines show their result. Suppose
 * that the leader's log ends at index 90, and that these lines are pending:
 *
 *     b2 [logterm: 7, index: 90] sent MsgVote request to c3 at term 8
 *     c3 [logterm: 7, index: 92, vote: 0] rejected MsgVote from b2 […] at term 8
 *
 * Two writes must reach c3, but not b2. So they are put off until b2 is partitioned, or until they are urgent.
 */

import { noNode } from "#model/raft/ids.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { MemberIndex } from "./segments.ts";
import { isUpAndUnpaused, type GuidedExecution } from "./guided-execution.ts";
import { maxReplayedWrites } from "./initial-logs.ts";
import { crossesSplit } from "./split-network.ts";

/**
 * Makes one client write that a logged index calls for. Returns false if none does.
 *
 * @param aboutToBeCutOff - The members that are about to be partitioned, so that a write for them cannot wait.
 */
export function writeOne(
  execution: GuidedExecution,
  aboutToBeCutOff: readonly MemberIndex[] = [],
): boolean {
  for (const [i, member] of execution.members.entries()) {
    const { role, leadTransferee } = member.node;
    const acceptsWrites = role === "leader" && isUpAndUnpaused(member) && leadTransferee === noNode;
    if (acceptsWrites && isWriteDue(execution, i, aboutToBeCutOff) && execution.take(i, "propose"))
      return true;
  }
  return false;
}

function isWriteDue(
  execution: GuidedExecution,
  leader: MemberIndex,
  aboutToBeCutOff: readonly MemberIndex[],
): boolean {
  const { context, time, members } = execution;
  const { node, isolated: isLeaderIsolated } = members[leader]!;
  const last = lastIndex(node.log);
  const listLogEnds = (member: MemberIndex) => context.lookAhead.listLogEnds(time, member, members);

  function mustNotGrow(member: MemberIndex): boolean {
    const [next] = listLogEnds(member);
    return next?.term === node.term && next.last <= last;
  }
  function wouldReceive(member: MemberIndex): boolean {
    const { up, isolated } = members[member]!;
    const isCutOff = isolated || isLeaderIsolated || crossesSplit(context.split, leader, member);
    return member === leader || (up && !isCutOff);
  }
  const listUnreachedEnds = (member: MemberIndex) =>
    listLogEnds(member).filter(
      (end) => end.term === node.term && end.last > last && end.last <= last + maxReplayedWrites,
    );

  if (mustNotGrow(leader)) return false;
  const everyone = [...members.keys()];
  const receivers = everyone.filter(wouldReceive);

  // If the write would spoil no line, it is made as soon as anyone will need it.
  if (!receivers.some(mustNotGrow)) return everyone.some((i) => listUnreachedEnds(i).length > 0);

  // Otherwise its messages must be lost to some member, so it waits for the last moment.
  return receivers.some((i) =>
    listUnreachedEnds(i).some(
      (end) => aboutToBeCutOff.includes(i) || execution.countTicksUntil(leader, end).fewest <= 1,
    ),
  );
}
