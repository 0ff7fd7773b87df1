// Code generated from quorate's schema of the adapter protocol. DO NOT EDIT.

package main

// A command, or a capability that `hello` lists.
type Op string

const OpHello Op = "hello"
const OpReset Op = "reset"
const OpRestart Op = "restart"
const OpTick Op = "tick"
const OpDeliver Op = "deliver"
const OpPropose Op = "propose"
const OpRead Op = "read"
const OpCompact Op = "compact"
const OpAdd Op = "add"
const OpAddLearner Op = "addLearner"
const OpJoin Op = "join"
const OpRemove Op = "remove"
const OpDemote Op = "demote"
const OpTransfer Op = "transfer"
const OpStall Op = "stall"
const OpFinish Op = "finish"
const OpFail Op = "fail"
const OpCrash Op = "crash"
const OpTornRestart Op = "tornRestart"
const OpSuspect Op = "suspect"
const OpDisconnect Op = "disconnect"
const OpSync Op = "sync"
const OpRejoin Op = "rejoin"

// What a transport can do.
type Network string

const NetworkAny Network = "any"
const NetworkOnce Network = "once"
const NetworkStream Network = "stream"

// A known limit of a library.
type Limit string

const LimitTwoVoters Limit = "two-voters"
const LimitOwnQuorums Limit = "own-quorums"
const LimitNoLearnerForwarding Limit = "no-learner-forwarding"

// What a background job does.
type JobKind string

const JobKindWrite JobKind = "write"
const JobKindSnapshot JobKind = "snapshot"
const JobKindApply JobKind = "apply"

// One line of the adapter's input.
type RawCommand struct {
	// What to do.
	Op Op `json:"op"`

	// The cluster that the command is for. It is always 0 unless you report `clusters`.
	Cluster uint64 `json:"cluster"`

	// The member that the command is for, from 1 to at most 5.
	Member uint64 `json:"member"`

	// Before you run the command, use this to seed the random numbers of your library, such as its
	// election timeouts.
	Seed uint64 `json:"seed"`

	// The command's argument, or 0.
	Arg uint64 `json:"arg"`

	// For `deliver`, the sender.
	From uint64 `json:"from,omitzero"`

	// For `deliver`, the `body` that the sender reported.
	Body uint64 `json:"body,omitzero"`
}

// What the adapter supports.
type Hello struct {
	// Your library's _longest_ election timeout, in ticks. Choose a tick that is short enough for the
	// random timeouts to spread over several ticks.
	ElectionTicks uint64 `json:"electionTicks"`

	// The faults that your transport allows. `any` loses, reorders and duplicates messages. `once`
	// never duplicates them, which suits RPCs. `stream` is like TCP: each link keeps its order, and
	// loses messages only when its connection breaks.
	Network Network `json:"network"`

	// The optional commands that you support.
	Ops []Op `json:"ops"`

	// The name of the library, for the output and for saved runs.
	Name string `json:"name,omitzero"`

	// The kinds of request (`propose`, `read`) whose client always gets a result, unless its member
	// restarts. Report every result in `acked`, `refused`, `reads` or `unknown`, even if the member
	// rejects the request at once.
	Answers []Op `json:"answers,omitzero"`

	// The kinds of request (`propose`, `read`, `transfer`) that also succeed at a follower or a
	// learner. To exclude learners, see `limits`.
	Forwards []Op `json:"forwards,omitzero"`

	// `true` if the adapter or the library may submit a write again without detecting duplicates.
	// Otherwise, a write may be applied twice only in a run in which the network duplicated a message.
	Retries bool `json:"retries,omitzero"`

	// `true` if you keep a separate cluster for each value of `cluster`. The search is then several
	// times as fast, and a seed reproduces it with any `--jobs`.
	Clusters bool `json:"clusters,omitzero"`

	// `true` if the same commands always get the same responses, including the bodies. If you also
	// report `clusters`, quorate sends commands without waiting for earlier responses, so a cluster
	// may receive some after a panic.
	Deterministic bool `json:"deterministic,omitzero"`

	// The numbers of voters that a cluster may start with. The default is 1 to 5. Your library may
	// refuse to shrink below the smallest.
	Sizes []uint64 `json:"sizes,omitzero"`

	// Limitations of your design that are not bugs. `two-voters`: the cluster may stay without a
	// leader if a voter has removed itself, and another voter has not learned of that and still needs
	// its vote. `own-quorums`: a quorum is not simply a majority. `no-learner-forwarding`: `forwards`
	// applies to followers, but not to learners.
	Limits []Limit `json:"limits,omitzero"`

	// The version of the protocol, which is 1.
	Version uint64 `json:"version,omitzero"`
}

// The state of a member. Each optional field enables more checks.
type State struct {
	// The member's state machine: the list of all writes that it has applied, without empty entries
	// and membership changes. A snapshot contains this list, and a state machine on disk keeps it
	// across a restart.
	Applied []uint64 `json:"applied"`

	// Whether the member believes that it is the leader.
	Leader bool `json:"leader"`

	// Whether the member is asking for votes or pre-votes.
	Candidate *bool `json:"candidate,omitzero"`

	// The current term. Some libraries let several leaders share a term, and order them by ID. In that
	// case, omit `vote`, and report `8 * term + ID` here and in `log`. The ID is that of the candidate
	// that got the vote, or of the leader that created the entry.
	Term *uint64 `json:"term,omitzero"`

	// The candidate that the member voted for in `term`, or 0.
	Vote *uint64 `json:"vote,omitzero"`

	// The term of each log entry. After a compaction, begin with the last entry of the snapshot. If
	// you cannot see all entries while the disk is stalled, omit `log`, `first` and `commit` for that
	// time.
	Log []uint64 `json:"log,omitzero"`

	// The index of the first entry in `log`. Default: 1.
	First *uint64 `json:"first,omitzero"`

	// The highest index that the member considers committed. An index that has only moved in memory is
	// not a promise: while a leader is stalled, its commit index counts only as far as it has applied
	// or acknowledged writes.
	Commit *uint64 `json:"commit,omitzero"`

	// The voters in this member's configuration. In a joint configuration, these are the new voters.
	// Required if you support membership changes.
	Voters []uint64 `json:"voters,omitzero"`

	// In a joint configuration, all of the old voters.
	Outgoing []uint64 `json:"outgoing,omitzero"`

	// The members that receive the log but do not vote.
	Learners []uint64 `json:"learners,omitzero"`

	// The log index as of which `voters`, `outgoing` and `learners` are reported. If a membership
	// change takes effect when it is appended, this is the last index. If it takes effect when it is
	// applied, this is the applied index.
	VotersIndex *uint64 `json:"votersIndex,omitzero"`

	// `true` if the library has shut down because a job failed. quorate restarts the member before the
	// liveness check.
	Stopped bool `json:"stopped,omitzero"`

	// Anything else that the output should show, such as what the storage holds.
	Note string `json:"note,omitzero"`
}

// A message in a response.
type SentMessage struct {
	// The receiver.
	To uint64 `json:"to"`

	// A short name for the kind of message, without numbers.
	Type string `json:"type"`

	// Any JSON value. quorate passes it back in `deliver`, perhaps several times. It can be the
	// serialized message, or an index into a list that you keep.
	Body uint64 `json:"body"`

	// A summary for the output, such as `"term 3, index 7"`.
	Note string `json:"note,omitzero"`
}

// A pending job in a response.
type ListedJob struct {
	// A number that is unique among the member's pending jobs.
	ID uint64 `json:"id"`

	// `write` stores entries or a vote. `snapshot` builds, stores or installs one. `apply` applies
	// committed entries.
	Kind JobKind `json:"kind"`

	// `true` if the command `fail` may name it.
	CanFail bool `json:"canFail,omitzero"`

	// A summary for the output, such as `"entries 4 to 6"`.
	Note string `json:"note,omitzero"`
}

// The part of a response that the kit fills in.
type Output struct {
	// The messages that the member has sent since its last response. The reply to an RPC is a message
	// too. Deliver a member's messages to itself inside the adapter.
	Sent []SentMessage `json:"sent"`

	// The writes that were reported to their clients as successful during this command.
	Acked []uint64 `json:"acked,omitzero"`

	// The writes whose clients were told that they will never be applied.
	Refused []uint64 `json:"refused,omitzero"`

	// The writes and reads whose clients got any other error, such as a timeout or a lost leadership.
	// Such a write may still be applied.
	Unknown []uint64 `json:"unknown,omitzero"`

	// `[id, length]` for each read that completed during this command. `length` is the number of
	// applied writes that the read saw.
	Reads [][]uint64 `json:"reads,omitzero"`

	// While the member is stalled, the pending jobs that may complete next, oldest first. Omit a job
	// that must wait for another.
	Jobs []ListedJob `json:"jobs,omitzero"`

	// A tag for each known bug that made the member act wrongly during this command. It may accompany
	// `panic`. A known failure whose run has a tag suppresses only runs with that tag.
	Triggered []string `json:"triggered,omitzero"`

	// The errors that the library or its runtime logged during this command and survived, each with
	// its stack if it has one. They are not failures. quorate counts them, and shows the first.
	Errors []string `json:"errors,omitzero"`
}
