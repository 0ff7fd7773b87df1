/** One member's raft state: etcd's `raft` struct (raft.go), as far as this model goes. */

import type { Term, LogIndex, NodeId } from "./ids.ts";

export type Role = "follower" | "candidate" | "preCandidate" | "leader";

/** A leader's view of one member's replication progress (progress.go). */
export interface PeerProgress {
  readonly id: NodeId;
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: "probe" | "replicate" | "snapshot";
  /** 3.1: `Paused`; 3.4: `ProbeSent`. */
  readonly paused: boolean;
  readonly recentActive: boolean;
  /** The last index of each append in flight, oldest first. */
  readonly inflights: readonly LogIndex[];
  /** 3.6 only: the commit index last sent to it, absent before the first append or heartbeat. */
  readonly sentCommit?: LogIndex;
  /** The index of the snapshot sent to it, while it needs one. */
  readonly pendingSnapshot?: LogIndex;
}

export interface ReceivedVote {
  readonly from: NodeId;
  readonly granted: boolean;
}

type Scalar = number | boolean | string;
export type VariantModuleState = Readonly<Record<string, Scalar | readonly Scalar[]>>;

export interface NodeState {
  readonly id: NodeId;
  readonly term: Term;
  readonly vote: NodeId;
  readonly lead: NodeId;
  readonly role: Role;
  /** Ticks since the election timer was last reset. */
  readonly electionElapsed: number;
  readonly heartbeatElapsed: number;
  /**
   * etcd's `randomizedElectionTimeout`, in ticks. While `timeoutOpen` is set, the timeout has not
   * been drawn and this is its lower bound.
   */
  readonly timeout: number;
  readonly timeoutOpen: boolean;
  /** The upper end of an open timeout, if a variant module has made it differ from etcd's. */
  readonly maxTimeout?: number;
  /** The volatile state of a variant module. It is absent while it has its initial value. */
  readonly own?: VariantModuleState;
  /** The responses to the current campaign, sorted by member. */
  readonly votes: readonly ReceivedVote[];
  readonly leadTransferee: NodeId;
  /** 3.4 only; 0 under 3.1, whose `pendingConf` is always false here. */
  readonly pendingConfIndex: LogIndex;
  readonly commit: LogIndex;
  /** The applied index. It is tracked only if the membership can change. */
  readonly applied?: LogIndex;
  readonly log: RaftLog;
  /** On a leader, the progress of every member including itself, sorted by id. Otherwise empty. */
  readonly progress: readonly PeerProgress[];
  /** Outstanding ReadIndex requests, if any. */
  readonly reads?: ReadIndexQueue;
}

/** The state of read_only.go, and `pendingReadIndexMessages` of raft.go. */
export interface ReadIndexQueue {
  /** Reads that await confirmation by a quorum, oldest first. */
  readonly pending: readonly PendingRead[];
  /** Reads that wait until the leader has committed an entry of its own term. */
  readonly postponed: readonly ReadRequest[];
  /** The number of reads in this term, if heartbeats are numbered (`Rules.heartbeatContext`). */
  readonly count: number;
}

export interface ReadRequest {
  /** The id that the requesting server assigned. */
  readonly context: string;
  /** The requester, or `noNode` for the member's own server. */
  readonly from: NodeId;
}

export interface PendingRead extends ReadRequest {
  /** The commit index at the time of the request, which becomes the read index. */
  readonly index: LogIndex;
  /** The members that have acknowledged, in ascending order. */
  readonly acks: readonly NodeId[];
  /** The read's sequence number, or 0 if heartbeats carry request ids. */
  readonly number: number;
}

/* The log, as runs of entries of one term: a thousand entries cost no more than one. */

/** Entries of one term, from the end of the run before up to and including index `last`. */
export interface LogEntryRun {
  readonly term: Term;
  readonly last: LogIndex;
  /** The membership change in its last entry. An entry that changes the membership always ends a run. */
  readonly change?: ConfChange;
}

/** A single-server change (Raft dissertation §4.1). Adding a learner as a voter promotes it. */
export interface ConfChange {
  readonly kind: "addVoter" | "addLearner" | "remove";
  readonly member: NodeId;
}

/** The voters and the learners (Raft dissertation §4.2.1), each sorted by id. */
export interface Membership {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

export interface CompactionPoint {
  readonly term: Term;
  readonly last: LogIndex;
  /** If absent, all members are voters and the membership is fixed. */
  readonly membership?: Membership;
}

/** `base` is the position just before the first entry (etcd's compaction point). */
export interface RaftLog {
  readonly base: CompactionPoint;
  /**
   * Ascending by `last` and by term; two runs have the same term only if a change ends the first. None
   * is empty.
   */
  readonly runs: readonly LogEntryRun[];
}

/** Returns the size of a majority of `members` members. */
export const quorumSize = (members: number): number => Math.floor(members / 2) + 1;

export function assertNever(value: never): never {
  throw new Error(`unhandled case: ${JSON.stringify(value)}`);
}
