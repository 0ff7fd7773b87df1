/**
 * The rules of one member as plain data: each difference between versions is one rule, with its values and
 * what it decides. `quorate list rules` prints them. Sources: raft.go of etcd 3.1.4 to 3.6, and those named.
 */

import type { NodeId } from "./ids.ts";

export interface RuleDefinition<Value extends string | boolean = string | boolean> {
  readonly description: string;
  readonly values: readonly Value[];
}

const rule = <const Value extends string | boolean>(
  description: string,
  ...values: Value[]
): RuleDefinition<Value> => ({
  description,
  values,
});

/** etcd's options, and the differences between 3.1 and 3.4. Every variant sets all of them. */
export const requiredRuleDefinitions = {
  checkQuorum: rule(
    "CheckQuorum: a leader steps down without a quorum, and its followers ignore other candidates.",
    true,
    false,
  ),
  preVote: rule(
    "PreVote: a member raises its term only after a quorum has granted a pre-vote.",
    true,
    false,
  ),
  higherTermLead: rule(
    "Whom a member follows after a message of a higher term: any sender that asks for no vote, or only a leader.",
    "sender",
    "leadersOnly",
  ),
  answersOldLeader: rule(
    "The options under which a member reports its higher term to a stale leader.",
    "checkQuorum",
    "checkQuorumOrPreVote",
    "always",
    "never",
  ),
  lowerTermPreVote: rule(
    "What happens to a request for a pre-vote of a lower term.",
    "ignored",
    "rejected",
  ),
  preVoteGrantTerm: rule(
    "The term of a granted pre-vote: the voter's, or the request's.",
    "voters",
    "requests",
  ),
  preCandidateKeeps: rule(
    "Whether a new pre-candidate keeps its recorded votes and its known leader.",
    "votesAndLead",
    "neither",
  ),
  voteNeeds: rule(
    "Whether voting in the current term requires no earlier vote, or also no known leader.",
    "noVote",
    "noVoteAndNoLead",
  ),
  tally: rule(
    "A campaign is decided by exactly a quorum of answers, or by a quorum or more; it is then lost once that is out of reach.",
    "exactly",
    "atLeast",
  ),
  newLeader: rule(
    "How a new leader tracks itself; 3.4: as a replica, active from the first quorum check on; 3.6: active at once.",
    "3.1",
    "3.4",
    "3.6",
  ),
  appendsAfterAccept: rule(
    "What a leader sends after an accepted append: one more, or as many as the window has room for.",
    "once",
    "whileRoom",
  ),
  restartTicks: rule(
    "By how many ticks a server advances the election timer after a restart, and when.",
    "electionTickLess1AtOnce",
    "electionTickLess2OncePeersConnect",
    "none",
  ),
  wording: rule("The etcd version whose log messages are printed.", "3.1", "3.4", "3.5"),
};

/** What changed after 3.4. The first value of each rule is that of 3.4, and the default. */
export const ruleDefinitionsAfterEtcd34 = {
  rejectionHint: rule(
    "3.5: what a refused append hints at: the last index, or the last at which the logs may agree, a term at a time.",
    "lastIndex",
    "byTerm",
  ),
  timeoutNow: rule(
    "3.5: MsgTimeoutNow is handled, and logged, as an election timeout.",
    "campaigns",
    "asTimeout",
  ),
  forwardsAs: rule(
    "3.5: a forwarded request keeps its original sender, so a transfer reaches the intended member.",
    "itself",
    "sender",
  ),
  ownVote: rule(
    "3.6: a candidate counts its own vote once it is on disk.",
    "first",
    "afterRequests",
  ),
  commitUpdate: rule(
    "Who gets another append after one that commits nothing: a member that was paused; 3.6: one whose commit can move.",
    "toPaused",
    "ifCommitAdvances",
  ),
  fullWindow: rule(
    "The effect of a heartbeat response on a full in-flight window; 3.6: the member gets an empty append.",
    "freesOne",
    "emptyAppend",
  ),
  knownMatch: rule(
    "3.6: a probed member that confirms its known match replicates again.",
    "ignored",
    "replicates",
  ),
  snapshotEnds: rule(
    "When appends follow a snapshot: once it is held; 3.6: as soon as the log goes on from what the member holds.",
    "onceHeld",
    "onceLogConnects",
  ),
  staleRejection: rule(
    "3.6: a late refusal never moves `next` back to `match` or below.",
    "anyNext",
    "aboveMatch",
  ),
};

/** How reads are answered. The first value of each rule is that of the latest releases, and the default. */
const readRuleDefinitions = {
  readOnly: rule(
    "Whether reads are confirmed by a quorum or rely on the leader lease (before etcd 0.4 always).",
    "safe",
    "leaseBased",
  ),
  earlyRead: rule(
    "A read before the leader's first commit. Up to 3.1.1 it is answered (etcd#7331), up to 3.4.19 dropped.",
    "postponed",
    "dropped",
    "answered",
  ),
  heartbeatContext: rule(
    "What heartbeats confirm: one request, by its id; from raft 3.7 on all reads up to one, by number.",
    "request",
    "number",
  ),
  repeatedRead: rule(
    "The id of a retried ReadIndex request. The same id: up to 3.4.41, 3.5.27 and 3.6.8 (etcd#20418); none: up to 3.4.19.",
    "newId",
    "sameId",
    "none",
  ),
};

/**
 * Rules of other implementations; `checker/known-bugs/catalog.ts` gives the sources. The first
 * value of each rule is etcd's, and the default.
 */
export const nonEtcdRuleDefinitions = {
  preVoteNeeds: rule(
    "When a pre-vote is granted: for a later term; if the present vote is free; or while no leader is known, whatever the logs.",
    "laterTerm",
    "freeVote",
    "noLeader",
  ),
  preCandidateVote: rule("What asking for pre-votes does to the vote on disk.", "kept", "cleared"),
  grantedPreVote: rule(
    "What granting a pre-vote does to a follower's election timer.",
    "changesNothing",
    "resetsTimer",
  ),
  preVoteTerm: rule(
    "For which term pre-votes are asked: the next, or the present one.",
    "next",
    "present",
  ),
  candidateOnPreVote: rule(
    "What a candidate does with a pre-vote request of its own term.",
    "answers",
    "ignores",
  ),
  candidateOnTimeout: rule(
    "With pre-vote, what a candidate does at a timeout.",
    "preCampaigns",
    "campaigns",
  ),
  lease: rule(
    "When voters that know a leader refuse requests: with check-quorum, always, or until their own timer expires.",
    "withCheckQuorum",
    "always",
    "untilTimeout",
  ),
  refusedVote: rule(
    "Is a vote request that a lease or a lower term forbids ignored, or answered as an RPC whose late result nobody reads?",
    "silent",
    "answered",
  ),
  repeatedVote: rule(
    "Whether a repeated vote request is granted without comparing logs.",
    "comparesLogs",
    "granted",
  ),
  deposedTerm: rule(
    "The term of a leader that a follower has answered with a higher one.",
    "higher",
    "own",
  ),
  lostCampaign: rule("What a candidate does that can no longer win.", "follows", "waits"),
  /**
   * A free-running timer restarts if it expires within an election timeout of a leader's message or
   * a granted vote. The follower therefore campaigns one to three timeouts after the last one.
   */
  followerTimer: rule(
    "What a follower's timer does when it hears its leader, grants a vote, or enters a higher term.",
    "restarts",
    "freeRunning",
  ),
  timeoutDrawn: rule(
    "When the random election timeout is drawn: at every reset, or once in a process.",
    "atReset",
    "once",
  ),
  idleFollower: rule(
    "Whether an idle follower's timer runs, or hibernates until a leader's message or a vote request.",
    "ticks",
    "hibernatesUntilLeaderMessage",
    "hibernatesUntilVoteRequest",
  ),
  rejectedAppend: rule(
    "What an append that a follower refuses does to its timer.",
    "resetsTimer",
    "changesNothing",
  ),
  changeTakesEffect: rule("When a membership change takes effect.", "onceApplied", "onceInLog"),
  changeNeeds: rule(
    "When a leader accepts a membership change: once all from before its term is applied; always; or once it has committed.",
    "allApplied",
    "nothing",
    "ownTermCommitted",
  ),
  learnerVotes: rule(
    "Whether a member votes while it considers itself a learner.",
    "always",
    "never",
  ),
  snapshotKeeps: rule(
    "Which entries survive when a log conflicts with a snapshot.",
    "nothing",
    "conflictingEntries",
  ),
};

/** The rules that a variant may omit. */
export const optionalRuleDefinitions = {
  ...ruleDefinitionsAfterEtcd34,
  ...readRuleDefinitions,
  ...nonEtcdRuleDefinitions,
};

type ValuesOf<Rules extends Readonly<Record<string, RuleDefinition>>> = {
  readonly [Name in keyof Rules]: Rules[Name]["values"][number];
};

export interface VersionRules
  extends
    ValuesOf<typeof requiredRuleDefinitions>,
    Partial<ValuesOf<typeof optionalRuleDefinitions>> {
  /** The mutation of a mutant, or null for a real version. */
  readonly bug: MutationName | null;
  /** The hash of the variant module that replaces the built-in step (cluster/variant-modules.ts). */
  readonly module?: string;
}

/** The mutations. Each removes or changes one guard or assignment. */
export const mutationNames = [
  "voteNotKeptOverRestart",
  "termNotKeptOverRestart",
  "twoVotesInOneTerm",
  "noLogComparisonInVotes",
  "minorityQuorum",
  "commitsOlderTermByCounting",
  "appendWithoutConsistencyCheck",
  /** A follower truncates its log before every append, whether or not anything differs. */
  "truncatesCommittedEntries",
  /** A pre-candidate enters the term that it asks for. */
  "preVoteChangesTerm",
  /** A proposal is written right after the leader's commit index, over uncommitted entries. */
  "leaderOverwritesItsLog",
  "commitTakenFromMessage",
] as const;
export type MutationName = (typeof mutationNames)[number];

/** A cluster's settings. */
export interface ClusterSettings {
  /** The ids of all current and future members, in ascending order. */
  readonly members: readonly NodeId[];
  /** The base election timeout, in ticks. */
  readonly electionTick: number;
  /** The heartbeat interval, in ticks. */
  readonly heartbeatTick: number;
  /** How many appends may be in flight to a replicating member. */
  readonly maxInflight: number;
  /** Limits each MsgApp to one entry (maxSizePerMsg 0). Otherwise there is no limit. */
  readonly oneEntryPerAppend: boolean;
}

export type RaftRules = VersionRules & ClusterSettings;

/** The rules and settings in which one member differs, as during a rolling upgrade. */
export type MemberRuleOverrides = Partial<VersionRules & Pick<ClusterSettings, "electionTick">>;

/** Returns the error for a dropped proposal, or null in 3.1, which only logs it. */
export const proposalDroppedError = ({ wording }: RaftRules): string | null =>
  wording === "3.1" ? null : "raft proposal dropped";
