/**
 * The events that a step emits. Each event corresponds to one etcd log line and holds the values
 * printed in that line.
 */

import type { ConfChange, PeerProgress, Role } from "./node.ts";
import type { LogIndex, NodeId, Term } from "./ids.ts";
import type { MessageType } from "./message.ts";

/** Every field that an event can have. All events have `node`, the member that logs the line. */
interface Fields {
  readonly node: NodeId;
  /** The term of the member that logs the line. The next five fields also describe that member. */
  readonly term: Term;
  readonly role: Role;
  readonly vote: NodeId;
  readonly lead: NodeId;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  /** The term of the member's last entry, or of the entry that the line refers to. */
  readonly logTerm: Term;
  readonly index: LogIndex;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly firstIndex: LogIndex;
  /** The first index that is not yet persisted (`unstable.offset`). */
  readonly offset: LogIndex;
  readonly existingTerm: Term;
  readonly conflictingTerm: Term;
  /**
   * The sender of the message that the line refers to. The next four fields also describe that
   * message.
   */
  readonly from: NodeId;
  readonly to: NodeId;
  readonly messageTerm: Term;
  readonly messageLogTerm: Term;
  readonly messageIndex: LogIndex;
  /** The number of ticks until the leader lease expires. */
  readonly remaining: number;
  readonly quorum: number;
  readonly granted: number;
  readonly rejected: number;
  readonly peers: readonly NodeId[];
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly change: ConfChange;
  /** The number of membership changes that are committed but not yet applied. */
  readonly count: number;
  readonly peer: NodeId;
}

type WithFields<Name extends keyof Fields = never> = Pick<Fields, "node" | Name>;
type OfType<Type extends MessageType> = { readonly type: Type };
type VoteRequest = OfType<"MsgVote" | "MsgPreVote">;
type VoteResponse = OfType<"MsgVoteResp" | "MsgPreVoteResp">;

/** The fields that a voter logs when it handles a vote request. */
export type LoggedVoteFields = VoteRequest &
  WithFields<"logTerm" | "index" | "vote" | "from" | "messageLogTerm" | "messageIndex" | "term">;

/** A peer's progress, as the leader logs it. */
export interface LoggedPeerProgressFields extends WithFields<"peer"> {
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: PeerProgress["state"];
  readonly isLearner: boolean;
  /** Whether appends to this peer are paused. */
  readonly waiting: boolean;
  /** The index of the snapshot being sent to the peer, or 0 if there is none. */
  readonly pendingSnapshot: LogIndex;
  readonly recentActive: boolean;
  /** The number of appends in flight. */
  readonly inflights: number;
  readonly windowFull: boolean;
}

/** A membership as etcd prints it (tracker.go `Config`). The last three fields are those of joint consensus. */
export interface LoggedMembershipFields extends Pick<Fields, "voters" | "learners"> {
  readonly outgoing: readonly NodeId[];
  readonly demoted: readonly NodeId[];
  readonly autoLeave: boolean;
}
type MembershipLine = WithFields & LoggedMembershipFields;

/** The last entry of a snapshot, and the commit index of the logging member. */
type SnapshotLine = WithFields<"index" | "term" | "commit">;
type RestoringLine = SnapshotLine & WithFields<"lastIndex" | "lastTerm" | "applied" | "offset">;

type Events = Record<
  "becameFollower" | "becameCandidate" | "becamePreCandidate",
  WithFields<"term">
> &
  Record<
    "becameLeader" | "startingElection" | "droppedProposal" | "droppedTransfer",
    WithFields<"term">
  > &
  Record<"droppedReadIndex", WithFields<"term">> &
  Record<"quorumNotActive" | "notPromotable" | "transferToLearner" | "transferToSelf", WithFields> &
  Record<
    "newRaft",
    WithFields<"peers" | "term" | "commit" | "applied" | "lastIndex" | "lastTerm">
  > &
  Record<"switchedConfiguration", WithFields<"voters" | "learners">> &
  Record<"switchedToJoint" | "leavingJoint" | "notLeavingJoint", MembershipLine> &
  Record<"refusedInJoint" | "refusedLeave", MembershipLine & WithFields<"change">> &
  Record<"sentVoteRequest", VoteRequest & WithFields<"logTerm" | "index" | "to" | "term">> &
  Record<"receivedVote" | "receivedVoteRejection", VoteResponse & WithFields<"from" | "term">> &
  Record<"tally", VoteResponse & WithFields<"quorum" | "granted" | "rejected">> &
  Record<
    "higherTerm" | "lowerTerm",
    OfType<MessageType> & WithFields<"term" | "from" | "messageTerm">
  > &
  Record<"castVote" | "rejectedVote", LoggedVoteFields> &
  Record<"leaseNotExpired", LoggedVoteFields & WithFields<"remaining">> &
  Record<"startedElectionForTransfer", WithFields<"term" | "from">> &
  Record<"ignoredTimeoutNow", WithFields<"term" | "role" | "from">> &
  Record<"foundConflict", WithFields<"index" | "existingTerm" | "conflictingTerm">> &
  Record<"replacedUnstable", WithFields<"index">> &
  Record<"rejectedAppend", WithFields<"logTerm" | "messageLogTerm" | "index" | "from">> &
  /**
   * The leader received a MsgApp rejection. `lastIndex` is the follower's rejection hint. Since
   * etcd 3.5, `logTerm` is the term of the follower's entry at that index.
   */
  Record<"receivedAppendRejection", WithFields<"lastIndex" | "logTerm" | "from" | "index">> &
  Record<
    "decreasedProgress" | "pausedForSnapshot" | "recoveredFromSnapshot",
    LoggedPeerProgressFields
  > &
  Record<"snapshotFailed" | "snapshotSucceeded", LoggedPeerProgressFields> &
  Record<"sentSnapshot", LoggedPeerProgressFields & SnapshotLine & WithFields<"firstIndex">> &
  Record<"heldBackSnapshot" | "sentTimeoutNowAtOnce" | "sentTimeoutNow", WithFields<"to">> &
  Record<"ignoredSnapshot" | "tookSnapshot", SnapshotLine> &
  Record<"restoredSnapshot" | "fastForwarded" | "restoringSnapshot", RestoringLine> &
  /**
   * The leader rejected a membership change. Its log is applied only up to `applied`, so an earlier
   * change may still be pending at or before `index`.
   */
  Record<"refusedChange", MembershipLine & WithFields<"change" | "index" | "applied">> &
  Record<"changeNotApplied", WithFields<"term" | "count">> &
  Record<"timeoutNowToLearner", WithFields<"from">> &
  Record<"noProgress", WithFields<"peer">> &
  Record<"droppedProposalInTransfer" | "transferAlreadyPending", WithFields<"term" | "to">> &
  Record<"transferAborted" | "transferStarted", WithFields<"term" | "to">> &
  /** The three lines that node.go prints when the leader has changed. */
  Record<"electedLeader" | "lostLeader", WithFields<"lead" | "term">> &
  Record<"changedLeader", WithFields<"from" | "lead" | "term">>;

export type RaftEventKind = keyof Events;
/** One log line of etcd's Raft library, in structured form. */
export type RaftEvent = {
  [Kind in RaftEventKind]: { readonly kind: Kind } & Events[Kind];
}[RaftEventKind];
