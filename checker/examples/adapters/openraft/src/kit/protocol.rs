//! Code generated from quorate's schema of the adapter protocol. DO NOT EDIT.

use serde::{Deserialize, Serialize};

/// A command, or a capability that `hello` lists.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq, Deserialize, Serialize)]
pub enum Op {
    #[default]
    #[serde(rename = "hello")]
    Hello,
    #[serde(rename = "reset")]
    Reset,
    #[serde(rename = "restart")]
    Restart,
    #[serde(rename = "tick")]
    Tick,
    #[serde(rename = "deliver")]
    Deliver,
    #[serde(rename = "propose")]
    Propose,
    #[serde(rename = "read")]
    Read,
    #[serde(rename = "compact")]
    Compact,
    #[serde(rename = "add")]
    Add,
    #[serde(rename = "addLearner")]
    AddLearner,
    #[serde(rename = "join")]
    Join,
    #[serde(rename = "remove")]
    Remove,
    #[serde(rename = "demote")]
    Demote,
    #[serde(rename = "transfer")]
    Transfer,
    #[serde(rename = "stall")]
    Stall,
    #[serde(rename = "finish")]
    Finish,
    #[serde(rename = "fail")]
    Fail,
    #[serde(rename = "crash")]
    Crash,
    #[serde(rename = "tornRestart")]
    TornRestart,
    #[serde(rename = "suspect")]
    Suspect,
    #[serde(rename = "disconnect")]
    Disconnect,
    #[serde(rename = "sync")]
    Sync,
    #[serde(rename = "rejoin")]
    Rejoin,
}

/// What a transport can do.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq, Deserialize, Serialize)]
pub enum Network {
    #[default]
    #[serde(rename = "any")]
    Any,
    #[serde(rename = "once")]
    Once,
    #[serde(rename = "stream")]
    Stream,
}

/// A known limit of a library.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq, Deserialize, Serialize)]
pub enum Limit {
    #[default]
    #[serde(rename = "two-voters")]
    TwoVoters,
    #[serde(rename = "own-quorums")]
    OwnQuorums,
    #[serde(rename = "no-learner-forwarding")]
    NoLearnerForwarding,
}

/// What a background job does.
#[derive(Clone, Copy, Debug, Default, Eq, Hash, PartialEq, Deserialize, Serialize)]
pub enum JobKind {
    #[default]
    #[serde(rename = "write")]
    Write,
    #[serde(rename = "snapshot")]
    Snapshot,
    #[serde(rename = "apply")]
    Apply,
}

/// One line of the adapter's input.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RawCommand {
    /// What to do.
    pub op: Op,
    /// The cluster that the command is for. It is always 0 unless you report `clusters`.
    pub cluster: u64,
    /// The member that the command is for, from 1 to at most 5.
    pub member: u64,
    /// Before you run the command, use this to seed the random numbers of your library, such as its
    /// election timeouts.
    pub seed: u64,
    /// The command's argument, or 0.
    pub arg: u64,
    /// For `deliver`, the sender.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<u64>,
    /// For `deliver`, the `body` that the sender reported.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body: Option<u64>,
}

/// What the adapter supports.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Hello {
    /// Your library's _longest_ election timeout, in ticks. Choose a tick that is short enough for
    /// the random timeouts to spread over several ticks.
    pub election_ticks: u64,
    /// The faults that your transport allows. `any` loses, reorders and duplicates messages. `once`
    /// never duplicates them, which suits RPCs. `stream` is like TCP: each link keeps its order,
    /// and loses messages only when its connection breaks.
    pub network: Network,
    /// The optional commands that you support.
    pub ops: Vec<Op>,
    /// The name of the library, for the output and for saved runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The kinds of request (`propose`, `read`) whose client always gets a result, unless its
    /// member restarts. Report every result in `acked`, `refused`, `reads` or `unknown`, even if
    /// the member rejects the request at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answers: Option<Vec<Op>>,
    /// The kinds of request (`propose`, `read`, `transfer`) that also succeed at a follower or a
    /// learner. To exclude learners, see `limits`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub forwards: Option<Vec<Op>>,
    /// `true` if the adapter or the library may submit a write again without detecting duplicates.
    /// Otherwise, a write may be applied twice only in a run in which the network duplicated a
    /// message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retries: Option<bool>,
    /// `true` if you keep a separate cluster for each value of `cluster`. The search is then
    /// several times as fast, and a seed reproduces it with any `--jobs`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clusters: Option<bool>,
    /// `true` if the same commands always get the same responses, including the bodies. If you also
    /// report `clusters`, quorate sends commands without waiting for earlier responses, so a
    /// cluster may receive some after a panic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deterministic: Option<bool>,
    /// The numbers of voters that a cluster may start with. The default is 1 to 5. Your library may
    /// refuse to shrink below the smallest.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sizes: Option<Vec<u64>>,
    /// Limitations of your design that are not bugs. `two-voters`: the cluster may stay without a
    /// leader if a voter has removed itself, and another voter has not learned of that and still
    /// needs its vote. `own-quorums`: a quorum is not simply a majority. `no-learner-forwarding`:
    /// `forwards` applies to followers, but not to learners.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limits: Option<Vec<Limit>>,
    /// The version of the protocol, which is 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
}

/// The state of a member. Each optional field enables more checks.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct State {
    /// The member's state machine: the list of all writes that it has applied, without empty
    /// entries and membership changes. A snapshot contains this list, and a state machine on disk
    /// keeps it across a restart.
    pub applied: Vec<u64>,
    /// Whether the member believes that it is the leader.
    pub leader: bool,
    /// Whether the member is asking for votes or pre-votes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub candidate: Option<bool>,
    /// The current term. Some libraries let several leaders share a term, and order them by ID. In
    /// that case, omit `vote`, and report `8 * term + ID` here and in `log`. The ID is that of the
    /// candidate that got the vote, or of the leader that created the entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub term: Option<u64>,
    /// The candidate that the member voted for in `term`, or 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vote: Option<u64>,
    /// The term of each log entry. After a compaction, begin with the last entry of the snapshot.
    /// If you cannot see all entries while the disk is stalled, omit `log`, `first` and `commit`
    /// for that time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log: Option<Vec<u64>>,
    /// The index of the first entry in `log`. Default: 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first: Option<u64>,
    /// The highest index that the member considers committed. An index that has only moved in
    /// memory is not a promise: while a leader is stalled, its commit index counts only as far as
    /// it has applied or acknowledged writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commit: Option<u64>,
    /// The voters in this member's configuration. In a joint configuration, these are the new
    /// voters. Required if you support membership changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voters: Option<Vec<u64>>,
    /// In a joint configuration, all of the old voters.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outgoing: Option<Vec<u64>>,
    /// The members that receive the log but do not vote.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub learners: Option<Vec<u64>>,
    /// The log index as of which `voters`, `outgoing` and `learners` are reported. If a membership
    /// change takes effect when it is appended, this is the last index. If it takes effect when it
    /// is applied, this is the applied index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voters_index: Option<u64>,
    /// `true` if the library has shut down because a job failed. quorate restarts the member before
    /// the liveness check.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stopped: Option<bool>,
    /// Anything else that the output should show, such as what the storage holds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// A message in a response.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SentMessage {
    /// The receiver.
    pub to: u64,
    /// A short name for the kind of message, without numbers.
    pub r#type: String,
    /// Any JSON value. quorate passes it back in `deliver`, perhaps several times. It can be the
    /// serialized message, or an index into a list that you keep.
    pub body: u64,
    /// A summary for the output, such as `"term 3, index 7"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// A pending job in a response.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ListedJob {
    /// A number that is unique among the member's pending jobs.
    pub id: u64,
    /// `write` stores entries or a vote. `snapshot` builds, stores or installs one. `apply` applies
    /// committed entries.
    pub kind: JobKind,
    /// `true` if the command `fail` may name it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub can_fail: Option<bool>,
    /// A summary for the output, such as `"entries 4 to 6"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// The part of a response that the kit fills in.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Output {
    /// The messages that the member has sent since its last response. The reply to an RPC is a
    /// message too. Deliver a member's messages to itself inside the adapter.
    pub sent: Vec<SentMessage>,
    /// The writes that were reported to their clients as successful during this command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acked: Option<Vec<u64>>,
    /// The writes whose clients were told that they will never be applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Vec<u64>>,
    /// The writes and reads whose clients got any other error, such as a timeout or a lost
    /// leadership. Such a write may still be applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unknown: Option<Vec<u64>>,
    /// `[id, length]` for each read that completed during this command. `length` is the number of
    /// applied writes that the read saw.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reads: Option<Vec<Vec<u64>>>,
    /// While the member is stalled, the pending jobs that may complete next, oldest first. Omit a
    /// job that must wait for another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jobs: Option<Vec<ListedJob>>,
    /// A tag for each known bug that made the member act wrongly during this command. It may
    /// accompany `panic`. A known failure whose run has a tag suppresses only runs with that tag.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub triggered: Option<Vec<String>>,
    /// The errors that the library or its runtime logged during this command and survived, each
    /// with its stack if it has one. They are not failures. quorate counts them, and shows the
    /// first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub errors: Option<Vec<String>>,
}
