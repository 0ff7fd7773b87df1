/**
 * Recognizes the one stuck cluster that the limit "two-voters" excuses. Of the voters 1 and 2, member 1 has removed
 * itself. Member 2 has not learned of that, and waits for a vote that member 1 no longer gives.
 *
 * A member 1 that is joining member 2, and does not know it yet, reports the same voters. But a library in which
 * that deadlocks has a bug. So the history decides.
 */

import { listAllVoters, type MemberState } from "./member-state.ts";
import type { Run } from "./run.ts";
import { isSameSet } from "./voter-checks.ts";

export const hasStrandedVoter = (run: Run): boolean =>
  [...run.removed].some(
    (leaver) =>
      run.members.some((id) => id !== leaver && waitsFor(run, id, leaver)) && hasLeft(run, leaver),
  );

const waitsFor = ({ states }: Run, id: number, leaver: number): boolean =>
  isSameSet(listAllVoters(states[id]!), [id, leaver]) &&
  isSameSet(listAllVoters(states[leaver]!), [id]);

/** Tests whether a member has seen its own removal since a leader last made it a voter. */
function hasLeft({ observations }: Run, leaver: number): boolean {
  const counts = (state: MemberState): boolean => listAllVoters(state).includes(leaver);
  const lastChange = observations.findLast(({ member, before, after }) =>
    counts(before) ? member === leaver && !counts(after) : after.isLeader && counts(after),
  );
  return lastChange !== undefined && counts(lastChange.before);
}
