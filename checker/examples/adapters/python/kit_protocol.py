"""Code generated from quorate's schema of the adapter protocol. DO NOT EDIT."""

from typing import Literal, NotRequired, TypedDict

# A command, or a capability that `hello` lists.
type Op = Literal[
    "hello",
    "reset",
    "restart",
    "tick",
    "deliver",
    "propose",
    "read",
    "compact",
    "add",
    "addLearner",
    "join",
    "remove",
    "demote",
    "transfer",
    "stall",
    "finish",
    "fail",
    "crash",
    "tornRestart",
    "suspect",
    "disconnect",
    "sync",
    "rejoin",
]

# What a transport can do.
type Network = Literal[
    "any",
    "once",
    "stream",
]

# A known limit of a library.
type Limit = Literal[
    "two-voters",
    "own-quorums",
    "no-learner-forwarding",
]

# What a background job does.
type JobKind = Literal[
    "write",
    "snapshot",
    "apply",
]

# One line of the adapter's input.
RawCommand = TypedDict(
    "RawCommand",
    {
        # What to do.
        "op": Op,
        # The cluster that the command is for. It is always 0 unless you report `clusters`.
        "cluster": int,
        # The member that the command is for, from 1 to at most 5.
        "member": int,
        # Before you run the command, use this to seed the random numbers of your library, such as
        # its election timeouts.
        "seed": int,
        # The command's argument, or 0.
        "arg": int,
        # For `deliver`, the sender.
        "from": NotRequired[int],
        # For `deliver`, the `body` that the sender reported.
        "body": NotRequired[int],
    },
)

# What the adapter supports.
Hello = TypedDict(
    "Hello",
    {
        # Your library's _longest_ election timeout, in ticks. Choose a tick that is short enough
        # for the random timeouts to spread over several ticks.
        "electionTicks": int,
        # The faults that your transport allows. `any` loses, reorders and duplicates messages.
        # `once` never duplicates them, which suits RPCs. `stream` is like TCP: each link keeps its
        # order, and loses messages only when its connection breaks.
        "network": Network,
        # The optional commands that you support.
        "ops": list[Op],
        # The name of the library, for the output and for saved runs.
        "name": NotRequired[str],
        # The kinds of request (`propose`, `read`) whose client always gets a result, unless its
        # member restarts. Report every result in `acked`, `refused`, `reads` or `unknown`, even if
        # the member rejects the request at once.
        "answers": NotRequired[list[Op]],
        # The kinds of request (`propose`, `read`, `transfer`) that also succeed at a follower or a
        # learner. To exclude learners, see `limits`.
        "forwards": NotRequired[list[Op]],
        # `true` if the adapter or the library may submit a write again without detecting
        # duplicates. Otherwise, a write may be applied twice only in a run in which the network
        # duplicated a message.
        "retries": NotRequired[bool],
        # `true` if you keep a separate cluster for each value of `cluster`. The search is then
        # several times as fast, and a seed reproduces it with any `--jobs`.
        "clusters": NotRequired[bool],
        # `true` if the same commands always get the same responses, including the bodies. If you
        # also report `clusters`, quorate sends commands without waiting for earlier responses, so a
        # cluster may receive some after a panic.
        "deterministic": NotRequired[bool],
        # The numbers of voters that a cluster may start with. The default is 1 to 5. Your library
        # may refuse to shrink below the smallest.
        "sizes": NotRequired[list[int]],
        # Limitations of your design that are not bugs. `two-voters`: the cluster may stay without a
        # leader if a voter has removed itself, and another voter has not learned of that and still
        # needs its vote. `own-quorums`: a quorum is not simply a majority. `no-learner-forwarding`:
        # `forwards` applies to followers, but not to learners.
        "limits": NotRequired[list[Limit]],
        # The version of the protocol, which is 1.
        "version": NotRequired[int],
    },
)

# The state of a member. Each optional field enables more checks.
State = TypedDict(
    "State",
    {
        # The member's state machine: the list of all writes that it has applied, without empty
        # entries and membership changes. A snapshot contains this list, and a state machine on disk
        # keeps it across a restart.
        "applied": list[int],
        # Whether the member believes that it is the leader.
        "leader": bool,
        # Whether the member is asking for votes or pre-votes.
        "candidate": NotRequired[bool],
        # The current term. Some libraries let several leaders share a term, and order them by ID.
        # In that case, omit `vote`, and report `8 * term + ID` here and in `log`. The ID is that of
        # the candidate that got the vote, or of the leader that created the entry.
        "term": NotRequired[int],
        # The candidate that the member voted for in `term`, or 0.
        "vote": NotRequired[int],
        # The term of each log entry. After a compaction, begin with the last entry of the snapshot.
        # If you cannot see all entries while the disk is stalled, omit `log`, `first` and `commit`
        # for that time.
        "log": NotRequired[list[int]],
        # The index of the first entry in `log`. Default: 1.
        "first": NotRequired[int],
        # The highest index that the member considers committed. An index that has only moved in
        # memory is not a promise: while a leader is stalled, its commit index counts only as far as
        # it has applied or acknowledged writes.
        "commit": NotRequired[int],
        # The voters in this member's configuration. In a joint configuration, these are the new
        # voters. Required if you support membership changes.
        "voters": NotRequired[list[int]],
        # In a joint configuration, all of the old voters.
        "outgoing": NotRequired[list[int]],
        # The members that receive the log but do not vote.
        "learners": NotRequired[list[int]],
        # The log index as of which `voters`, `outgoing` and `learners` are reported. If a
        # membership change takes effect when it is appended, this is the last index. If it takes
        # effect when it is applied, this is the applied index.
        "votersIndex": NotRequired[int],
        # `true` if the library has shut down because a job failed. quorate restarts the member
        # before the liveness check.
        "stopped": NotRequired[bool],
        # Anything else that the output should show, such as what the storage holds.
        "note": NotRequired[str],
    },
)

# A message in a response.
SentMessage = TypedDict(
    "SentMessage",
    {
        # The receiver.
        "to": int,
        # A short name for the kind of message, without numbers.
        "type": str,
        # Any JSON value. quorate passes it back in `deliver`, perhaps several times. It can be the
        # serialized message, or an index into a list that you keep.
        "body": int,
        # A summary for the output, such as `"term 3, index 7"`.
        "note": NotRequired[str],
    },
)

# A pending job in a response.
ListedJob = TypedDict(
    "ListedJob",
    {
        # A number that is unique among the member's pending jobs.
        "id": int,
        # `write` stores entries or a vote. `snapshot` builds, stores or installs one. `apply`
        # applies committed entries.
        "kind": JobKind,
        # `true` if the command `fail` may name it.
        "canFail": NotRequired[bool],
        # A summary for the output, such as `"entries 4 to 6"`.
        "note": NotRequired[str],
    },
)

# The part of a response that the kit fills in.
Output = TypedDict(
    "Output",
    {
        # The messages that the member has sent since its last response. The reply to an RPC is a
        # message too. Deliver a member's messages to itself inside the adapter.
        "sent": list[SentMessage],
        # The writes that were reported to their clients as successful during this command.
        "acked": NotRequired[list[int]],
        # The writes whose clients were told that they will never be applied.
        "refused": NotRequired[list[int]],
        # The writes and reads whose clients got any other error, such as a timeout or a lost
        # leadership. Such a write may still be applied.
        "unknown": NotRequired[list[int]],
        # `[id, length]` for each read that completed during this command. `length` is the number of
        # applied writes that the read saw.
        "reads": NotRequired[list[list[int]]],
        # While the member is stalled, the pending jobs that may complete next, oldest first. Omit a
        # job that must wait for another.
        "jobs": NotRequired[list[ListedJob]],
        # A tag for each known bug that made the member act wrongly during this command. It may
        # accompany `panic`. A known failure whose run has a tag suppresses only runs with that tag.
        "triggered": NotRequired[list[str]],
        # The errors that the library or its runtime logged during this command and survived, each
        # with its stack if it has one. They are not failures. quorate counts them, and shows the
        # first.
        "errors": NotRequired[list[str]],
    },
)
