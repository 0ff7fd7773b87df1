/**
 * Defines `SmallStart`: the initial state of a small cluster, described by a handful of choices. For
 * example: three voters, of which one is down and one lags, and the removal of the first is pending.
 *
 * Arbitrary terms and logs would give states that Raft cannot reach, and thus false alarms. So all
 * these states share one history:
 * 1. In term 1, every member commits entry 1.
 * 2. A voter, the *winner*, is elected in term 2, and commits entry 2.
 * 3. The winner appends entry 3, which is a write or a membership change.
 *
 * A `SmallStart` says what entry 3 is, and how much of this history each member has seen. A variant may
 * never reach such a state by itself, but it can inherit one when a running cluster is upgraded to it.
 *
 * The types are flat so that draw-starts.ts can generate and shrink each field independently.
 * start-reachability.ts rejects contradictory combinations, and start-scenario.ts builds a scenario
 * from the rest.
 */

export interface SmallStart {
  readonly members: readonly StartMember[];
  /** Selects the winner among the voters whose log is "applied", modulo their number. */
  readonly winnerChoice: number;
  /** Whether the winner still leads. */
  readonly hasLeader: boolean;

  /** The membership change in entry 3, or null if that entry is a write. */
  readonly change: SingleChangeKind | JointChangeKind | null;
  /** Whether entry 3 is not yet committed. */
  readonly isPending: boolean;
  /** For a change of one member: true if that is the first in `members`, and false if it is the last. */
  readonly isSubjectFirst: boolean;
  /** For a joint change: whether joint consensus should end by itself. */
  readonly autoLeave: boolean;

  /** Whether each member has compacted the entries that it has applied. */
  readonly isCompacted: boolean;
  /** Whether the leader sends at most one entry in each append. */
  readonly oneEntryPerAppend: boolean;
  /** An event that may happen once during the search. Some livelocks begin only after one. */
  readonly event: (typeof laterEvents)[number] | null;
}

/**
 * A change of one member, its *subject*. "promote" makes a learner a voter, "join" adds a new voter,
 * and "demote" makes a voter a learner. A server without demotion gets there by removing the voter and
 * adding it again.
 */
type SingleChangeKind = "remove" | "promote" | "join" | "demote";

/**
 * A change of each member that has a `jointEffect`. With "leaveJoint", entry 1 has entered joint
 * consensus.
 */
type JointChangeKind = "enterJoint" | "leaveJoint";

/** Each event is named by the budget that allows it. */
export const laterEvents = [
  "proposals",
  "transfers",
  "reads",
  "restarts",
  "reconfigurations",
] as const;

export interface StartMember {
  /** Whether the member was a learner, or outside the cluster, before any change. */
  readonly wasNonVoter: boolean;
  readonly condition: "up" | "down" | "restarted";
  readonly log: StartLog;
  /** Whether the member has campaigned and lost, so that its term is higher than the winner's. */
  readonly hasHigherTerm: boolean;
  /** Null if the joint change does not affect the member. Ignored if there is no joint change. */
  readonly jointEffect: JointEffect | null;
}

/** How much of the history a member has seen. */
type StartLog =
  /** It has missed term 2. */
  | "upToEntry1"
  /** It has missed term 2, and has uncommitted entries of term 1 after entry 1. */
  | "conflicting"
  /** It lacks only entry 3. */
  | "upToEntry2"
  /** It has entry 3, but has not heard of a commit. */
  | "appended"
  /** It knows that entry 3 is committed, but has not applied it. */
  | "committed"
  /** It is up to date: it has entry 3, and has applied it unless the entry is pending. */
  | "applied";

/** What a joint change does to a member. "switch" makes a voter a learner, or a learner a voter. */
export type JointEffect = "switch" | "remove" | "joinAsVoter" | "joinAsLearner";

/** A quorum needs a majority of each set. There are two sets in joint consensus, and otherwise one. */
export type VoterSets = readonly (readonly StartMember[])[];

/** Returns the voters before and after entry 3 takes effect. */
export function listVoterSets(start: SmallStart): { before: VoterSets; after: VoterSets } {
  const oldVoters = start.members.filter(({ wasNonVoter }) => !wasNonVoter);
  const newVoters = listNewVoters(start);
  const joint = [oldVoters, newVoters];
  return {
    before: start.change === "leaveJoint" ? joint : [oldVoters],
    after: start.change === "enterJoint" ? joint : [newVoters],
  };
}

/** Lists the members that are voters once the change, if there is one, is complete. */
function listNewVoters(start: SmallStart): StartMember[] {
  const { members, change } = start;
  if (isJoint(start)) return members.filter(isVoterAfterJoint);
  return members.filter((member, i) => {
    const isSubject = change !== null && i === findSubject(start);
    return isSubject ? change === "promote" || change === "join" : !member.wasNonVoter;
  });
}

/** Returns the position of the winner in `members`, or undefined if no member qualifies. */
export function findWinner(start: SmallStart): number | undefined {
  const voters = listVoterSets(start).before.flat();
  const eligible = start.members.flatMap((member, i) =>
    voters.includes(member) && member.log === "applied" ? i : [],
  );
  return eligible[start.winnerChoice % eligible.length];
}

/** Returns the position of the subject in `members`. */
export const findSubject = ({ members, isSubjectFirst }: SmallStart): number =>
  isSubjectFirst ? 0 : members.length - 1;

/** Tests whether a voter has appended a change, and does not know that it is committed. */
export const hasUninformedVoter = (start: SmallStart): boolean =>
  hasCommittedChange(start) &&
  listVoterSets(start).before.some((voters) => voters.some(({ log }) => log === "appended"));

export const isJoint = ({ change }: SmallStart): boolean =>
  change === "enterJoint" || change === "leaveJoint";

export const hasCommittedChange = ({ change, isPending }: SmallStart): boolean =>
  change !== null && !isPending;

export const countRunning = ({ members }: SmallStart): number =>
  members.filter(startsRunning).length;

export const startsRunning = ({ condition }: StartMember): boolean => condition !== "down";

/** Tests whether a joint change adds a member from outside the cluster. */
export const isAddedByJointChange = ({ jointEffect }: StartMember): boolean =>
  jointEffect === "joinAsVoter" || jointEffect === "joinAsLearner";

/** Tests whether a member is a voter after a joint change. */
export const isVoterAfterJoint = ({ wasNonVoter, jointEffect }: StartMember): boolean =>
  wasNonVoter ? jointEffect === "switch" || jointEffect === "joinAsVoter" : jointEffect === null;
