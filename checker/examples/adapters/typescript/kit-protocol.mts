// Code generated from quorate's schema of the adapter protocol. DO NOT EDIT.

/** A command, or a capability that `hello` lists. */
export type Op =
  | "hello"
  | "reset"
  | "restart"
  | "tick"
  | "deliver"
  | "propose"
  | "read"
  | "compact"
  | "add"
  | "addLearner"
  | "join"
  | "remove"
  | "demote"
  | "transfer"
  | "stall"
  | "finish"
  | "fail"
  | "crash"
  | "tornRestart"
  | "suspect"
  | "disconnect"
  | "sync"
  | "rejoin";

/** What a transport can do. */
export type Network = "any" | "once" | "stream";

/** A known limit of a library. */
export type Limit = "two-voters" | "own-quorums" | "no-learner-forwarding";

/** What a background job does. */
export type JobKind = "write" | "snapshot" | "apply";

/** One line of the adapter's input. */
export interface RawCommand {
  /** What to do. */
  op: Op;
  /** The cluster that the command is for. It is always 0 unless you report `clusters`. */
  cluster: number;
  /** The member that the command is for, from 1 to at most 5. */
  member: number;
  /**
   * Before you run the command, use this to seed the random numbers of your library, such as its
   * election timeouts.
   */
  seed: number;
  /** The command's argument, or 0. */
  arg: number;
  /** For `deliver`, the sender. */
  from?: number | undefined;
  /** For `deliver`, the `body` that the sender reported. */
  body?: number | undefined;
}

/** What the adapter supports. */
export interface Hello {
  /**
   * Your library's _longest_ election timeout, in ticks. Choose a tick that is short enough for the
   * random timeouts to spread over several ticks.
   */
  electionTicks: number;
  /**
   * The faults that your transport allows. `any` loses, reorders and duplicates messages. `once`
   * never duplicates them, which suits RPCs. `stream` is like TCP: each link keeps its order, and
   * loses messages only when its connection breaks.
   */
  network: Network;
  /** The optional commands that you support. */
  ops: Op[];
  /** The name of the library, for the output and for saved runs. */
  name?: string | undefined;
  /**
   * The kinds of request (`propose`, `read`) whose client always gets a result, unless its member
   * restarts. Report every result in `acked`, `refused`, `reads` or `unknown`, even if the member
   * rejects the request at once.
   */
  answers?: Op[] | undefined;
  /**
   * The kinds of request (`propose`, `read`, `transfer`) that also succeed at a follower or a
   * learner. To exclude learners, see `limits`.
   */
  forwards?: Op[] | undefined;
  /**
   * `true` if the adapter or the library may submit a write again without detecting duplicates.
   * Otherwise, a write may be applied twice only in a run in which the network duplicated a
   * message.
   */
  retries?: boolean | undefined;
  /**
   * `true` if you keep a separate cluster for each value of `cluster`. The search is then several
   * times as fast, and a seed reproduces it with any `--jobs`.
   */
  clusters?: boolean | undefined;
  /**
   * `true` if the same commands always get the same responses, including the bodies. If you also
   * report `clusters`, quorate sends commands without waiting for earlier responses, so a cluster
   * may receive some after a panic.
   */
  deterministic?: boolean | undefined;
  /**
   * The numbers of voters that a cluster may start with. The default is 1 to 5. Your library may
   * refuse to shrink below the smallest.
   */
  sizes?: number[] | undefined;
  /**
   * Limitations of your design that are not bugs. `two-voters`: the cluster may stay without a
   * leader if a voter has removed itself, and another voter has not learned of that and still needs
   * its vote. `own-quorums`: a quorum is not simply a majority. `no-learner-forwarding`: `forwards`
   * applies to followers, but not to learners.
   */
  limits?: Limit[] | undefined;
  /** The version of the protocol, which is 1. */
  version?: number | undefined;
}

/** The state of a member. Each optional field enables more checks. */
export interface State {
  /**
   * The member's state machine: the list of all writes that it has applied, without empty entries
   * and membership changes. A snapshot contains this list, and a state machine on disk keeps it
   * across a restart.
   */
  applied: number[];
  /** Whether the member believes that it is the leader. */
  leader: boolean;
  /** Whether the member is asking for votes or pre-votes. */
  candidate?: boolean | undefined;
  /**
   * The current term. Some libraries let several leaders share a term, and order them by ID. In
   * that case, omit `vote`, and report `8 * term + ID` here and in `log`. The ID is that of the
   * candidate that got the vote, or of the leader that created the entry.
   */
  term?: number | undefined;
  /** The candidate that the member voted for in `term`, or 0. */
  vote?: number | undefined;
  /**
   * The term of each log entry. After a compaction, begin with the last entry of the snapshot. If
   * you cannot see all entries while the disk is stalled, omit `log`, `first` and `commit` for that
   * time.
   */
  log?: number[] | undefined;
  /** The index of the first entry in `log`. Default: 1. */
  first?: number | undefined;
  /**
   * The highest index that the member considers committed. An index that has only moved in memory
   * is not a promise: while a leader is stalled, its commit index counts only as far as it has
   * applied or acknowledged writes.
   */
  commit?: number | undefined;
  /**
   * The voters in this member's configuration. In a joint configuration, these are the new voters.
   * Required if you support membership changes.
   */
  voters?: number[] | undefined;
  /** In a joint configuration, all of the old voters. */
  outgoing?: number[] | undefined;
  /** The members that receive the log but do not vote. */
  learners?: number[] | undefined;
  /**
   * The log index as of which `voters`, `outgoing` and `learners` are reported. If a membership
   * change takes effect when it is appended, this is the last index. If it takes effect when it is
   * applied, this is the applied index.
   */
  votersIndex?: number | undefined;
  /**
   * `true` if the library has shut down because a job failed. quorate restarts the member before
   * the liveness check.
   */
  stopped?: boolean | undefined;
  /** Anything else that the output should show, such as what the storage holds. */
  note?: string | undefined;
}

/** A message in a response. */
export interface SentMessage {
  /** The receiver. */
  to: number;
  /** A short name for the kind of message, without numbers. */
  type: string;
  /**
   * Any JSON value. quorate passes it back in `deliver`, perhaps several times. It can be the
   * serialized message, or an index into a list that you keep.
   */
  body: number;
  /** A summary for the output, such as `"term 3, index 7"`. */
  note?: string | undefined;
}

/** A pending job in a response. */
export interface ListedJob {
  /** A number that is unique among the member's pending jobs. */
  id: number;
  /**
   * `write` stores entries or a vote. `snapshot` builds, stores or installs one. `apply` applies
   * committed entries.
   */
  kind: JobKind;
  /** `true` if the command `fail` may name it. */
  canFail?: boolean | undefined;
  /** A summary for the output, such as `"entries 4 to 6"`. */
  note?: string | undefined;
}

/** The part of a response that the kit fills in. */
export interface Output {
  /**
   * The messages that the member has sent since its last response. The reply to an RPC is a message
   * too. Deliver a member's messages to itself inside the adapter.
   */
  sent: SentMessage[];
  /** The writes that were reported to their clients as successful during this command. */
  acked?: number[] | undefined;
  /** The writes whose clients were told that they will never be applied. */
  refused?: number[] | undefined;
  /**
   * The writes and reads whose clients got any other error, such as a timeout or a lost leadership.
   * Such a write may still be applied.
   */
  unknown?: number[] | undefined;
  /**
   * `[id, length]` for each read that completed during this command. `length` is the number of
   * applied writes that the read saw.
   */
  reads?: number[][] | undefined;
  /**
   * While the member is stalled, the pending jobs that may complete next, oldest first. Omit a job
   * that must wait for another.
   */
  jobs?: ListedJob[] | undefined;
  /**
   * A tag for each known bug that made the member act wrongly during this command. It may accompany
   * `panic`. A known failure whose run has a tag suppresses only runs with that tag.
   */
  triggered?: string[] | undefined;
  /**
   * The errors that the library or its runtime logged during this command and survived, each with
   * its stack if it has one. They are not failures. quorate counts them, and shows the first.
   */
  errors?: string[] | undefined;
}
