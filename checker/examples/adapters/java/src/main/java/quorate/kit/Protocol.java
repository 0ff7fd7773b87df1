// Code generated from quorate's schema of the adapter protocol. DO NOT EDIT.

package quorate.kit;

import com.google.gson.annotations.SerializedName;
import java.util.List;

/** The types of the protocol. A field that is null is left out of a response. */
public interface Protocol {

  /** A command, or a capability that `hello` lists. */
  enum Op {
    @SerializedName("hello") HELLO,
    @SerializedName("reset") RESET,
    @SerializedName("restart") RESTART,
    @SerializedName("tick") TICK,
    @SerializedName("deliver") DELIVER,
    @SerializedName("propose") PROPOSE,
    @SerializedName("read") READ,
    @SerializedName("compact") COMPACT,
    @SerializedName("add") ADD,
    @SerializedName("addLearner") ADD_LEARNER,
    @SerializedName("join") JOIN,
    @SerializedName("remove") REMOVE,
    @SerializedName("demote") DEMOTE,
    @SerializedName("transfer") TRANSFER,
    @SerializedName("stall") STALL,
    @SerializedName("finish") FINISH,
    @SerializedName("fail") FAIL,
    @SerializedName("crash") CRASH,
    @SerializedName("tornRestart") TORN_RESTART,
    @SerializedName("suspect") SUSPECT,
    @SerializedName("disconnect") DISCONNECT,
    @SerializedName("sync") SYNC,
    @SerializedName("rejoin") REJOIN,
  }

  /** What a transport can do. */
  enum Network {
    @SerializedName("any") ANY,
    @SerializedName("once") ONCE,
    @SerializedName("stream") STREAM,
  }

  /** A known limit of a library. */
  enum Limit {
    @SerializedName("two-voters") TWO_VOTERS,
    @SerializedName("own-quorums") OWN_QUORUMS,
    @SerializedName("no-learner-forwarding") NO_LEARNER_FORWARDING,
  }

  /** What a background job does. */
  enum JobKind {
    @SerializedName("write") WRITE,
    @SerializedName("snapshot") SNAPSHOT,
    @SerializedName("apply") APPLY,
  }

  /** One line of the adapter's input. */
  final class RawCommand {
    /** What to do. */
    public Op op;

    /** The cluster that the command is for. It is always 0 unless you report `clusters`. */
    public Number cluster;

    /** The member that the command is for, from 1 to at most 5. */
    public Number member;

    /**
     * Before you run the command, use this to seed the random numbers of your library, such as its
     * election timeouts.
     */
    public Number seed;

    /** The command's argument, or 0. */
    public Number arg;

    /** For `deliver`, the sender. */
    public Number from;

    /** For `deliver`, the `body` that the sender reported. */
    public Number body;
  }

  /** What the adapter supports. */
  final class Hello {
    /**
     * Your library's _longest_ election timeout, in ticks. Choose a tick that is short enough for
     * the random timeouts to spread over several ticks.
     */
    public Number electionTicks;

    /**
     * The faults that your transport allows. `any` loses, reorders and duplicates messages. `once`
     * never duplicates them, which suits RPCs. `stream` is like TCP: each link keeps its order, and
     * loses messages only when its connection breaks.
     */
    public Network network;

    /** The optional commands that you support. */
    public List<? extends Op> ops;

    /** The name of the library, for the output and for saved runs. */
    public String name;

    /**
     * The kinds of request (`propose`, `read`) whose client always gets a result, unless its member
     * restarts. Report every result in `acked`, `refused`, `reads` or `unknown`, even if the member
     * rejects the request at once.
     */
    public List<? extends Op> answers;

    /**
     * The kinds of request (`propose`, `read`, `transfer`) that also succeed at a follower or a
     * learner. To exclude learners, see `limits`.
     */
    public List<? extends Op> forwards;

    /**
     * `true` if the adapter or the library may submit a write again without detecting duplicates.
     * Otherwise, a write may be applied twice only in a run in which the network duplicated a
     * message.
     */
    public Boolean retries;

    /**
     * `true` if you keep a separate cluster for each value of `cluster`. The search is then several
     * times as fast, and a seed reproduces it with any `--jobs`.
     */
    public Boolean clusters;

    /**
     * `true` if the same commands always get the same responses, including the bodies. If you also
     * report `clusters`, quorate sends commands without waiting for earlier responses, so a cluster
     * may receive some after a panic.
     */
    public Boolean deterministic;

    /**
     * The numbers of voters that a cluster may start with. The default is 1 to 5. Your library may
     * refuse to shrink below the smallest.
     */
    public List<? extends Number> sizes;

    /**
     * Limitations of your design that are not bugs. `two-voters`: the cluster may stay without a
     * leader if a voter has removed itself, and another voter has not learned of that and still
     * needs its vote. `own-quorums`: a quorum is not simply a majority. `no-learner-forwarding`:
     * `forwards` applies to followers, but not to learners.
     */
    public List<? extends Limit> limits;

    /** The version of the protocol, which is 1. */
    public Number version;
  }

  /** The state of a member. Each optional field enables more checks. */
  final class State {
    /**
     * The member's state machine: the list of all writes that it has applied, without empty entries
     * and membership changes. A snapshot contains this list, and a state machine on disk keeps it
     * across a restart.
     */
    public List<? extends Number> applied;

    /** Whether the member believes that it is the leader. */
    public Boolean leader;

    /** Whether the member is asking for votes or pre-votes. */
    public Boolean candidate;

    /**
     * The current term. Some libraries let several leaders share a term, and order them by ID. In
     * that case, omit `vote`, and report `8 * term + ID` here and in `log`. The ID is that of the
     * candidate that got the vote, or of the leader that created the entry.
     */
    public Number term;

    /** The candidate that the member voted for in `term`, or 0. */
    public Number vote;

    /**
     * The term of each log entry. After a compaction, begin with the last entry of the snapshot. If
     * you cannot see all entries while the disk is stalled, omit `log`, `first` and `commit` for
     * that time.
     */
    public List<? extends Number> log;

    /** The index of the first entry in `log`. Default: 1. */
    public Number first;

    /**
     * The highest index that the member considers committed. An index that has only moved in memory
     * is not a promise: while a leader is stalled, its commit index counts only as far as it has
     * applied or acknowledged writes.
     */
    public Number commit;

    /**
     * The voters in this member's configuration. In a joint configuration, these are the new
     * voters. Required if you support membership changes.
     */
    public List<? extends Number> voters;

    /** In a joint configuration, all of the old voters. */
    public List<? extends Number> outgoing;

    /** The members that receive the log but do not vote. */
    public List<? extends Number> learners;

    /**
     * The log index as of which `voters`, `outgoing` and `learners` are reported. If a membership
     * change takes effect when it is appended, this is the last index. If it takes effect when it
     * is applied, this is the applied index.
     */
    public Number votersIndex;

    /**
     * `true` if the library has shut down because a job failed. quorate restarts the member before
     * the liveness check.
     */
    public Boolean stopped;

    /** Anything else that the output should show, such as what the storage holds. */
    public String note;
  }

  /** A message in a response. */
  final class SentMessage {
    /** The receiver. */
    public Number to;

    /** A short name for the kind of message, without numbers. */
    public String type;

    /**
     * Any JSON value. quorate passes it back in `deliver`, perhaps several times. It can be the
     * serialized message, or an index into a list that you keep.
     */
    public Number body;

    /** A summary for the output, such as `"term 3, index 7"`. */
    public String note;
  }

  /** A pending job in a response. */
  final class ListedJob {
    /** A number that is unique among the member's pending jobs. */
    public Number id;

    /**
     * `write` stores entries or a vote. `snapshot` builds, stores or installs one. `apply` applies
     * committed entries.
     */
    public JobKind kind;

    /** `true` if the command `fail` may name it. */
    public Boolean canFail;

    /** A summary for the output, such as `"entries 4 to 6"`. */
    public String note;
  }

  /** The part of a response that the kit fills in. */
  final class Output {
    /**
     * The messages that the member has sent since its last response. The reply to an RPC is a
     * message too. Deliver a member's messages to itself inside the adapter.
     */
    public List<? extends SentMessage> sent;

    /** The writes that were reported to their clients as successful during this command. */
    public List<? extends Number> acked;

    /** The writes whose clients were told that they will never be applied. */
    public List<? extends Number> refused;

    /**
     * The writes and reads whose clients got any other error, such as a timeout or a lost
     * leadership. Such a write may still be applied.
     */
    public List<? extends Number> unknown;

    /**
     * `[id, length]` for each read that completed during this command. `length` is the number of
     * applied writes that the read saw.
     */
    public List<? extends List<? extends Number>> reads;

    /**
     * While the member is stalled, the pending jobs that may complete next, oldest first. Omit a
     * job that must wait for another.
     */
    public List<? extends ListedJob> jobs;

    /**
     * A tag for each known bug that made the member act wrongly during this command. It may
     * accompany `panic`. A known failure whose run has a tag suppresses only runs with that tag.
     */
    public List<? extends String> triggered;

    /**
     * The errors that the library or its runtime logged during this command and survived, each with
     * its stack if it has one. They are not failures. quorate counts them, and shows the first.
     */
    public List<? extends String> errors;
  }

}
