/** The events of a step. Each corresponds to one log line of etcd and holds its fields. */

import type { ConfChange, PeerProgress, Role } from "./node.ts";
import type { LogIndex, NodeId, Term } from "./ids.ts";
import type { MessageType } from "./message.ts";

/** The fields of all events. Each event has `node`, the member that prints the line, and some others. */
interface Fields {
  readonly node: NodeId;
  /** The state of the logging member. */
  readonly term: Term;
  readonly role: Role;
  readonly vote: NodeId;
  readonly lead: NodeId;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  /** The last entry of its log, or the one that a line is about. */
  readonly logTerm: Term;
  readonly index: LogIndex;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly firstIndex: LogIndex;
  /** The first index that would not be on disk. */
  readonly offset: LogIndex;
  readonly existingTerm: Term;
  readonly conflictingTerm: Term;
  /** The fields of a sent or received message. */
  readonly from: NodeId;
  readonly to: NodeId;
  readonly messageTerm: Term;
  readonly messageLogTerm: Term;
  readonly messageIndex: LogIndex;
  /** The remaining ticks of the lease. */
  readonly remaining: number;
  readonly quorum: number;
  readonly granted: number;
  readonly rejected: number;
  readonly peers: readonly NodeId[];
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  readonly change: ConfChange;
  /** Changes that are committed and not applied. */
  readonly count: number;
  readonly peer: NodeId;
}

type With<Name extends keyof Fields = never> = Pick<Fields, "node" | Name>;
type About<Type extends MessageType> = { readonly type: Type };
type VoteRequest = About<"MsgVote" | "MsgPreVote">;
type VoteAnswer = About<"MsgVoteResp" | "MsgPreVoteResp">;

/** A vote request in the voter's log line. */
export type VoteLogFields = VoteRequest &
  With<"logTerm" | "index" | "vote" | "from" | "messageLogTerm" | "messageIndex" | "term">;

/** A peer's progress, as the leader logs it. */
export interface ProgressLogFields extends With<"peer"> {
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: PeerProgress["state"];
  readonly isLearner: boolean;
  /** Whether appends to this peer are paused. */
  readonly waiting: boolean;
  /** Zero if no snapshot is pending. */
  readonly pendingSnapshot: LogIndex;
  readonly recentActive: boolean;
  /** Appends in flight, and whether they fill the window. */
  readonly inflights: number;
  readonly windowFull: boolean;
}

/** A snapshot, and the commit index of the member that gets it. */
type SnapshotLine = With<"index" | "term" | "commit">;
type RestoringLine = SnapshotLine & With<"lastIndex" | "lastTerm" | "applied" | "offset">;

type Events = Record<"becameFollower" | "becameCandidate" | "becamePreCandidate", With<"term">> &
  Record<
    "becameLeader" | "startingElection" | "droppedProposal" | "droppedTransfer",
    With<"term">
  > &
  Record<"droppedReadIndex", With<"term">> &
  Record<"quorumNotActive" | "notPromotable" | "transferToLearner" | "transferToSelf", With> &
  Record<"newRaft", With<"peers" | "term" | "commit" | "applied" | "lastIndex" | "lastTerm">> &
  Record<"switchedConfiguration", With<"voters" | "learners">> &
  Record<"sentVoteRequest", VoteRequest & With<"logTerm" | "index" | "to" | "term">> &
  Record<"receivedVote" | "receivedVoteRejection", VoteAnswer & With<"from" | "term">> &
  Record<"tally", VoteAnswer & With<"quorum" | "granted" | "rejected">> &
  Record<"higherTerm" | "lowerTerm", About<MessageType> & With<"term" | "from" | "messageTerm">> &
  Record<"castVote" | "rejectedVote", VoteLogFields> &
  Record<"leaseNotExpired", VoteLogFields & With<"remaining">> &
  Record<"startedElectionForTransfer", With<"term" | "from">> &
  Record<"ignoredTimeoutNow", With<"term" | "role" | "from">> &
  Record<"foundConflict", With<"index" | "existingTerm" | "conflictingTerm">> &
  Record<"replacedUnstable", With<"index">> &
  Record<"rejectedAppend", With<"logTerm" | "messageLogTerm" | "index" | "from">> &
  /** The rejection hint is an index and, from 3.5 on, its term. */
  Record<"receivedAppendRejection", With<"lastIndex" | "logTerm" | "from" | "index">> &
  Record<"decreasedProgress" | "pausedForSnapshot" | "recoveredFromSnapshot", ProgressLogFields> &
  Record<"snapshotFailed" | "snapshotSucceeded", ProgressLogFields> &
  Record<"sentSnapshot", ProgressLogFields & SnapshotLine & With<"firstIndex">> &
  Record<"heldBackSnapshot" | "sentTimeoutNowAtOnce" | "sentTimeoutNow", With<"to">> &
  Record<"ignoredSnapshot" | "tookSnapshot", SnapshotLine> &
  Record<"restoredSnapshot" | "fastForwarded" | "restoringSnapshot", RestoringLine> &
  /** An earlier change may stand at or before `index`, but the log is applied only up to `applied`. */
  Record<"refusedChange", With<"change" | "voters" | "learners" | "index" | "applied">> &
  Record<"changeNotApplied", With<"term" | "count">> &
  Record<"timeoutNowToLearner", With<"from">> &
  Record<"noProgress", With<"peer">> &
  Record<"droppedProposalInTransfer" | "transferAlreadyPending", With<"term" | "to">> &
  Record<"transferAborted" | "transferStarted", With<"term" | "to">> &
  /** The three lines that node.go prints when the leader has changed. */
  Record<"electedLeader" | "lostLeader", With<"lead" | "term">> &
  Record<"changedLeader", With<"from" | "lead" | "term">>;

export type RaftEventKind = keyof Events;
export type RaftEvent = {
  [Kind in RaftEventKind]: { readonly kind: Kind } & Events[Kind];
}[RaftEventKind];
