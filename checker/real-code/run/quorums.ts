/**
 * Decides whether a cluster whose members have changed can be expected to go on without some of them.
 *
 * A majority that runs is not enough then. Suppose that 1, 2 and 3 have added 4, and that 1 is down. Member 2 needs
 * the vote of 4, which has a longer log. But if changes take effect on applying, 4 may not know that it is a voter,
 * and never stands (etcd#12359). The design is at fault there and not its code, so such a cluster is not judged.
 */

import { hasBetterLog, isQuorumOf, listAllVoters, type MemberState } from "./member-state.ts";
import type { Run } from "./run.ts";
import { isSameSet } from "./voter-checks.ts";

/**
 * Tests whether the running members have a leader with a quorum, or else a candidate that can win.
 */
export function canGoOn(run: Run, running: readonly number[]): boolean {
  const { states } = run;
  const knowsItself = (id: number): boolean => listAllVoters(states[id]!).includes(id);
  // A library may shut down a member that has been removed.
  const able = running.filter((id) => !run.removed.has(id) || knowsItself(id));

  const isBacked = (id: number): boolean =>
    knowsItself(id) &&
    isQuorumOf(states[id]!, able) &&
    listHiddenHalves(run, states[id]!).every((half) => isQuorumOf(half, running));
  const canWin = (id: number): boolean => {
    const willing = able.filter(
      (each) => states[each]!.log && !hasBetterLog(states[each]!, states[id]!),
    );
    return states[id]!.log !== undefined && isQuorumOf(states[id]!, willing);
  };

  const leaders = running.filter((id) => states[id]!.isLeader);
  if (leaders.length > 0) return leaders.every(isBacked);
  return able.some((id) => canWin(id) && isBacked(id));
}

/** An adapter need not report `outgoing`, so the configuration before this one may still be in force. */
function listHiddenHalves({ observations }: Run, { voters, outgoing }: MemberState): MemberState[] {
  if (outgoing !== undefined) return [];
  return observations
    .filter(({ before, after }) => after.voters !== before.voters && before.voters?.length)
    .filter(({ after }) => isSameSet(after.voters, voters))
    .map(({ before }) => before);
}

/**
 * Recognizes the stuck cluster that the limit "two-voters" excuses. Of the voters 1 and 2, member 1 has removed
 * itself. Member 2 has not learned of that, and waits for a vote that member 1 no longer gives. A joint change can do
 * the same to more voters.
 *
 * A member 1 that is joining member 2, and does not know it yet, reports the same voters. But a library in which
 * that deadlocks has a bug. So the history decides.
 */
export function hasStrandedVoter(run: Run): boolean {
  const { members, states } = run;
  const leavers = members.filter((id) => hasLeft(run, id));
  const others = members.filter((id) => !leavers.includes(id));
  const isHeir = (id: number): boolean =>
    listAllVoters(states[id]!).includes(id) &&
    leavers.some((leaver) => listAllVoters(states[leaver]!).includes(id));
  const heirs = others.filter(isHeir);
  return heirs.some(
    (id) =>
      !isQuorumOf(states[id]!, others) &&
      !heirs.some((other) => hasBetterLog(states[other]!, states[id]!)),
  );
}

/** Tests whether a member has seen its own removal since a leader last made it a voter. */
function hasLeft({ observations }: Run, leaver: number): boolean {
  const counts = (state: MemberState): boolean => listAllVoters(state).includes(leaver);
  const lastChange = observations.findLast(({ member, before, after }) =>
    counts(before) ? member === leaver && !counts(after) : after.isLeader && counts(after),
  );
  return lastChange !== undefined && counts(lastChange.before);
}
