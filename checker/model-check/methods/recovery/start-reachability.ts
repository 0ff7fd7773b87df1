/**
 * Rejects the generated initial states (`SmallStart`) that Raft cannot reach.
 *
 * Their fields are chosen independently, so they may contradict each other. For example, an entry may
 * be marked as committed although only one of three voters has it. A failure from such a state would be
 * a false alarm.
 *
 * All these states share one history (small-starts.ts): a voter, the *winner*, is elected in term 2,
 * commits entry 2, and appends entry 3, which is a write or a membership change.
 */

import { quorumSize } from "#model/raft/quorum.ts";
import {
  findSubject,
  findWinner,
  hasCommittedChange,
  isVoterAfterJoint,
  startsRunning,
  isAddedByJointChange,
  listVoterSets,
  type SmallStart,
  type StartMember,
  type VoterSets,
} from "./small-starts.ts";

/** Tests whether Raft can reach an initial state, and whether a majority is running in it. */
export function isReachable(start: SmallStart): boolean {
  return (
    isWinnerPossible(start) &&
    hasMajorities(start) &&
    isSoleVoterConsistent(start) &&
    start.members.every((member) => isMemberPossible(member, start)) &&
    isChangePossible(start)
  );
}

/** Some voter must have won term 2. If it still leads, nothing may have ended its leadership. */
function isWinnerPossible(start: SmallStart): boolean {
  const winner = findWinner(start);
  if (winner === undefined) return false;
  if (!start.hasLeader) return true;

  // A crash, a restart or a higher term would have ended its leadership.
  const { condition, hasHigherTerm } = start.members[winner]!;
  return condition === "up" && !hasHigherTerm;
}

function hasMajorities(start: SmallStart): boolean {
  const { before, after } = listVoterSets(start);
  const current = hasCommittedChange(start) ? after : before;

  const isMajorityRunning = holdsForQuorum(current, startsRunning);
  const wasWinnerElected = holdsForQuorum(before, (voter) => !hasMissedTerm2(voter));
  const isCommitJustified = start.isPending || holdsForQuorum(before, hasEntry3);
  return isMajorityRunning && wasWinnerElected && isCommitJustified;
}

/**
 * A single voter commits each entry at once and wins each election, so it leaves no uncommitted entry
 * or lost election behind.
 */
function isSoleVoterConsistent(start: SmallStart): boolean {
  const voters = listVoterSets(start).before.flat();
  const voterCount = start.members.filter((member) => voters.includes(member)).length;
  if (voterCount !== 1) return true;

  const hasUncommittedEntry =
    start.isPending || start.members.some(({ log }) => log === "conflicting");
  const hasLostElection = start.members.some(({ hasHigherTerm }) => hasHigherTerm);
  return !hasUncommittedEntry && !hasLostElection;
}

function isMemberPossible(member: StartMember, start: SmallStart): boolean {
  // Only a voter can campaign.
  if (member.hasHigherTerm && member.wasNonVoter) return false;
  // The model distinguishes "committed" from "applied" only for a membership change. The member must
  // not have restarted, because a restart applies the change.
  if (member.log === "committed") return hasCommittedChange(start) && member.condition === "up";
  return true;
}

function isChangePossible(start: SmallStart): boolean {
  const subject = start.members[findSubject(start)]!;
  switch (start.change) {
    case null:
      return true;
    case "promote":
      return subject.wasNonVoter;
    case "demote":
      return !subject.wasNonVoter && !hasEntry3(subject);
    case "join":
      // A new member has a log only once the leader has applied its addition, and has begun to
      // replicate to it.
      return subject.wasNonVoter && !start.isPending;
    case "remove": {
      // A member stops once it applies its own removal. The winner would be the first to do so.
      const isWinner = findWinner(start) === findSubject(start);
      const hasCommittedRemoval = !start.isPending && hasEntry3(subject);
      return !startsRunning(subject) || (!isWinner && !hasCommittedRemoval);
    }
    case "enterJoint":
    case "leaveJoint":
      return (
        start.members.some(({ jointEffect }) => jointEffect !== null) &&
        start.members.some(isVoterAfterJoint) &&
        start.members.every((member) => isJointEffectPossible(member, start))
      );
  }
}

/** Applies the rules for "join" and "remove" above to one member of a joint change. */
function isJointEffectPossible(member: StartMember, start: SmallStart): boolean {
  if (isAddedByJointChange(member)) {
    const isAdditionPending = start.change === "enterJoint" && start.isPending;
    return member.wasNonVoter && !isAdditionPending;
  }
  if (member.jointEffect === "remove" && startsRunning(member))
    return !hasAppliedJointRemoval(member, start);
  return true;
}

/** A learner is removed on entering joint consensus, and a voter only on leaving it. */
function hasAppliedJointRemoval(member: StartMember, { change, isPending }: SmallStart): boolean {
  const hasAppliedEntry3 = !isPending && member.log === "applied";
  const hasEntered = change === "leaveJoint" || hasAppliedEntry3;
  const hasLeft = change === "leaveJoint" && hasAppliedEntry3;
  return member.wasNonVoter ? hasEntered : hasLeft;
}

const holdsForQuorum = (sets: VoterSets, test: (voter: StartMember) => boolean): boolean =>
  sets.every((voters) => voters.filter(test).length >= quorumSize(voters.length));

const hasMissedTerm2 = ({ log }: StartMember): boolean =>
  log === "upToEntry1" || log === "conflicting";

const hasEntry3 = ({ log }: StartMember): boolean =>
  log === "appended" || log === "committed" || log === "applied";
