/**
 * Decides whether a cluster can be expected to make progress after a membership change, while some members are down.
 *
 * A running majority is not always enough. Suppose that n1, n2 and n3 have added n4, and that n1 is down.
 * n2 needs the vote of n4, which refuses because its log is longer. But if changes take effect when they are
 * applied, n4 may not know that it is a voter, and never campaigns (etcd#12359). That is a limitation of the
 * design and not a bug in its code, so the liveness check gives no verdict on such a cluster.
 *
 * A voter that has merely missed a change is no excuse, though. If n1 and n2 add n3 and only n2 misses that,
 * n2 must still vote for n3, because votes do not depend on the voter's configuration (Ongaro's dissertation, §4.1).
 */

import { hasBetterLog, isQuorumOf, listAllVoters, type MemberState } from "./member-state.ts";
import type { Run } from "./run.ts";
import { isSameSet } from "./voter-checks.ts";

/** Tests whether the running members include a leader that has a quorum, or else a member that can win an election. */
export function canGoOn(run: Run, running: readonly number[]): boolean {
  const { states } = run;
  const isVoterInOwnView = (id: number): boolean => listAllVoters(states[id]!).includes(id);
  // A library may shut down a member that has been removed.
  const responsive = running.filter((id) => !run.removed.has(id) || isVoterInOwnView(id));

  const hasQuorum = (id: number): boolean =>
    isVoterInOwnView(id) &&
    isQuorumOf(states[id]!, responsive) &&
    listPossibleOutgoing(run, states[id]!).every((previous) => isQuorumOf(previous, running));
  const canWin = (id: number): boolean => {
    const candidate = states[id]!;
    const supporters = responsive.filter(
      (voter) => states[voter]!.log !== undefined && !hasBetterLog(states[voter]!, candidate),
    );
    return candidate.log !== undefined && isQuorumOf(candidate, supporters);
  };

  const leaders = running.filter((id) => states[id]!.isLeader);
  if (leaders.length > 0) return leaders.every(hasQuorum);
  return responsive.some((id) => canWin(id) && hasQuorum(id));
}

/**
 * If the adapter does not report `outgoing`, a member may be in a joint configuration without our knowing.
 * Returns the states from which any member has moved to these voters, since their voters may still be needed.
 */
function listPossibleOutgoing(run: Run, { voters, outgoing }: MemberState): MemberState[] {
  if (outgoing !== undefined) return [];
  return run.observations
    .filter(({ before, after }) => after.voters !== before.voters && before.voters?.length)
    .filter(({ after }) => isSameSet(after.voters, voters))
    .map(({ before }) => before);
}

/**
 * Recognizes the deadlock that the limit "two-voters" allows. Of the voters n1 and n2, n1 has removed itself.
 * n2 has not learned of that, and waits for a vote that n1 no longer gives. With joint consensus, the same can
 * happen to more than two voters.
 *
 * The current states are not enough to recognize this. They look the same if n1 is being added and does not
 * know it yet, and a deadlock in that case is a bug. So we look at how the members got there.
 */
export function isWaitingForRemovedVoter(run: Run): boolean {
  const { members, states } = run;
  const departed = members.filter((id) => hasSeenOwnRemoval(run, id));
  const remaining = members.filter((id) => !departed.includes(id));

  // The voters of the configuration that a departed member left behind.
  const successors = remaining.filter(
    (id) =>
      listAllVoters(states[id]!).includes(id) &&
      departed.some((other) => listAllVoters(states[other]!).includes(id)),
  );
  const hasBestLog = (id: number): boolean =>
    !successors.some((other) => hasBetterLog(states[other]!, states[id]!));
  return successors.some((id) => hasBestLog(id) && !isQuorumOf(states[id]!, remaining));
}

/** Tests whether a member has seen its own removal, and no leader has made it a voter again since. */
function hasSeenOwnRemoval({ observations }: Run, id: number): boolean {
  const isVoterIn = (state: MemberState): boolean => listAllVoters(state).includes(id);
  const lastChange = observations.findLast(({ member, before, after }) => {
    const seesRemoval = member === id && isVoterIn(before) && !isVoterIn(after);
    const isAddedByLeader = after.isLeader && !isVoterIn(before) && isVoterIn(after);
    return seesRemoval || isAddedByLeader;
  });
  return lastChange !== undefined && isVoterIn(lastChange.before);
}
