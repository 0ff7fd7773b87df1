/** One member's raft state: etcd's `raft` struct (raft.go), as far as this model goes. */

import type { Term, Index, NodeId } from "./ids.ts";

export type Role = "follower" | "candidate" | "preCandidate" | "leader";

/** What a leader knows of one member (progress.go). */
export interface Progress {
  readonly id: NodeId;
  readonly match: Index;
  readonly next: Index;
  readonly state: "probe" | "replicate" | "snapshot";
  /** 3.1: `Paused`; 3.4: `ProbeSent`. */
  readonly paused: boolean;
  readonly recentActive: boolean;
  /** The last index of each append in flight, oldest first. */
  readonly inflights: readonly Index[];
  /** 3.6 only: the commit index last sent to it, absent before the first append or heartbeat. */
  readonly sentCommit?: Index;
  /** The index of the snapshot sent to it, while it needs one. */
  readonly pendingSnapshot?: Index;
}

export interface ReceivedVote {
  readonly from: NodeId;
  readonly granted: boolean;
}

type Scalar = number | boolean | string;
export type OwnState = Readonly<Record<string, Scalar | readonly Scalar[]>>;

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
   * etcd's `randomizedElectionTimeout`, in ticks. While `timeoutOpen`, it is not drawn yet: all that is
   * known is that it is no less than this.
   */
  readonly timeout: number;
  readonly timeoutOpen: boolean;
  /** The upper end of an open timeout, if a variant module has made it differ from etcd's. */
  readonly maxTimeout?: number;
  /** The volatile state of a variant module. It is absent while it has its initial value. */
  readonly own?: OwnState;
  /** The answers to the present campaign, by ascending member. */
  readonly votes: readonly ReceivedVote[];
  readonly leadTransferee: NodeId;
  /** 3.4 only; 0 under 3.1, whose `pendingConf` is always false here. */
  readonly pendingConfIndex: Index;
  readonly commit: Index;
  /** Up to where the log is applied; absent where the membership cannot change. */
  readonly applied?: Index;
  readonly log: Log;
  /** Every member by ascending id, itself included, while it leads; otherwise empty. */
  readonly progress: readonly Progress[];
  /** Reads that it has to answer; absent: none. */
  readonly reads?: ReadOnlyState;
}

/** What read_only.go holds of reads, and raft.go in `pendingReadIndexMessages`. */
export interface ReadOnlyState {
  /** A quorum has still to confirm that this member leads; oldest first. */
  readonly pending: readonly PendingRead[];
  /** They wait until it has committed an entry of its own term. */
  readonly postponed: readonly ReadRequest[];
  /** How many there were since it leads, where heartbeats count them (`Rules.heartbeatContext`). */
  readonly count: number;
}

export interface ReadRequest {
  /** The id that the asking server has given it. */
  readonly context: string;
  /** `noNode`: the member's own server. */
  readonly from: NodeId;
}

export interface PendingRead extends ReadRequest {
  /** The commit index when it was asked: the answer. */
  readonly index: Index;
  /** Who has confirmed since then, ascending. */
  readonly acks: readonly NodeId[];
  /** Its place in `count`; 0 where heartbeats name requests. */
  readonly number: number;
}

/* The log, as runs of entries of one term: a thousand entries cost no more than one. */

/** Entries of one term, from the end of the run before up to and including index `last`. */
export interface EntryRun {
  readonly term: Term;
  readonly last: Index;
  /** The membership change in its last entry. An entry that changes the membership always ends a run. */
  readonly change?: ConfChange;
}

/** One member at a time (Raft dissertation §4.1). A learner that is added as a voter is promoted. */
export interface ConfChange {
  readonly kind: "addVoter" | "addLearner" | "remove";
  readonly member: NodeId;
}

/** Who votes, and who only takes entries (dissertation §4.2.1); both by ascending id. */
export interface Membership {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}

export interface CompactionPoint {
  readonly term: Term;
  readonly last: Index;
  /** Absent: all are voters, and the membership cannot change. */
  readonly membership?: Membership;
}

/** `base` is the position just before the first entry (etcd's compaction point). */
export interface Log {
  readonly base: CompactionPoint;
  /**
   * Ascending by `last` and by term; two runs have the same term only if a change ends the first. None
   * is empty.
   */
  readonly runs: readonly EntryRun[];
}

/** The size of a majority of `members` members. */
export const quorumSize = (members: number): number => Math.floor(members / 2) + 1;

export function assertNever(value: never): never {
  throw new Error(`unhandled case: ${JSON.stringify(value)}`);
}
