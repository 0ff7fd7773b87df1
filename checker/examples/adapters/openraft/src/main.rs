//! Connects openraft to `quorate test`. To build the adapter and search for bugs, run:
//!
//!     cargo build && npx quorate test -- target/debug/adapter
//!
//! This file configures the library, passes requests to it, and reports its state. network.rs and
//! storage.rs implement its transport and its storage. kit.rs and kit/ work with any library.

mod kit;
mod network;
mod storage;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use kit::{Hello, Host, Member, Op, Reply, Setup, State};
use network::Network;
use openraft::async_runtime::WatchReceiver;
use openraft::{ChangeMembers, Config, EmptyNode, Raft, ReadPolicy, ServerState, SnapshotPolicy};
use openraft_rt::deterministic_rng::DeterministicRng;
use storage::{Disk, LogStore, MachineStore};

type Rpc = kit::Rpc<Server>;
type Runtime = DeterministicRng<openraft::TokioRuntime>;
type Leader = openraft::impls::leader_id_adv::LeaderId<u64, u64>;
openraft::declare_raft_types!(
    pub Types: D = u64, R = (), Node = EmptyNode, LeaderId = Leader, AsyncRuntime = Runtime
);

fn main() -> std::io::Result<()> {
    kit::serve::<Server>()
}

#[derive(Clone)]
struct Server {
    raft: Raft<Types, MachineStore>,
    log: LogStore,
    machine: MachineStore,
    host: Host<Rpc>,
    setup: Arc<Setup>,
    /// Set once the member may serve reads.
    recovered: Arc<OnceLock<()>>,
}

impl Member for Server {
    type Message = Rpc;
    type Disk = Disk;

    const TICK: Duration = Duration::from_millis(50);
    // openraft batches the events of one instant, so a second write would wait for the next tick.
    const COMMAND_DURATION: Duration = Duration::from_micros(1);
    const OPTIONS: &[(&str, u64)] = &[
        ("pre-vote", 2),
        ("small-limits", 2), // Send one entry per append, and take snapshots often.
        ("tiny-channels", 4), // Give the library's internal queues room for one item.
        ("pipeline", 2),     // Keep several appends in flight.
        ("saves-commit", 2), // Store the commit index.
        ("machine-on-disk", 2), // Keep the state machine across a restart.
        ("manual-purge", 4), // Purge the log only on request, and not after each snapshot.
        ("allow-revert", 8), // Let the leader forget what a newly added member has.
        ("initialize", 8),   // Start from empty storage, with Raft::initialize.
    ];

    fn hello() -> Hello {
        use Op::*;
        let requests = [Read, Compact, Transfer, Add, AddLearner, Demote, Remove, Rejoin];
        let faults = [Stall, Finish, Crash, TornRestart];
        kit::Hello {
            name: Some("openraft".into()),
            // The leader's lease (4 ticks), the timeout (4), and a delay after seeing a longer log (8).
            election_ticks: 16,
            network: kit::Network::Once,
            ops: [&requests[..], &faults].concat(),
            answers: Some(vec![Read]),
            ..Default::default()
        }
    }

    fn prepare(id: u64, setup: &Setup) -> Disk {
        Disk::new(id, setup)
    }

    async fn start(host: Host<Rpc>, setup: &Setup, disk: &Disk) -> Self {
        let is_on = |option| setup.options.contains(option);
        let (log, machine) = disk.open(&host, setup).await;
        let network = Network { host: host.clone(), peer: 0, is_pipelined: is_on("pipeline") };
        let raft = Raft::new(host.id, configure(setup), network, log.clone(), machine.clone());
        let raft = Runtime::scope(kit::seed(), raft).await.expect("the member failed to start");

        if is_on("initialize") && host.id <= setup.voters {
            // After a restart, openraft refuses this call and changes nothing.
            _ = raft.initialize(BTreeSet::from_iter(1..=setup.voters)).await;
        }

        // If a restart can set the state machine back, openraft requires reads to wait for recovery.
        let recovered = Arc::new(OnceLock::new());
        if is_on("saves-commit") || is_on("machine-on-disk") {
            _ = recovered.set(());
        } else {
            let (raft, recovered) = (raft.clone(), recovered.clone());
            tokio::spawn(async move {
                if raft.wait_for_recovery(None).await.is_ok() {
                    _ = recovered.set(());
                }
            });
        }
        Self { raft, log, machine, host, setup: Arc::new(setup.clone()), recovered }
    }

    async fn receive(&self, _: u64, request: Rpc) -> Option<Rpc> {
        request.handle(self.clone()).await
    }

    /// Only writes and reads have a client. If openraft rejects any other request, for example at
    /// a follower, quorate sees that in the member's state.
    async fn perform(&self, op: Op, arg: u64) {
        let Self { raft, host, .. } = self;
        match op {
            Op::Propose => match raft.client_write(arg).await {
                Ok(_) => host.reply(arg, Reply::Acked),
                Err(_) => host.reply(arg, Reply::Unknown),
            },
            Op::Read => host.reply(arg, self.read().await),
            Op::Compact => self.compact().await,
            Op::Transfer => _ = raft.trigger().transfer_leader(arg).await,
            Op::AddLearner => {
                let result = raft.add_learner(arg, EmptyNode {}, false).await;
                if result.is_ok() && self.setup.options.contains("allow-revert") {
                    _ = raft.trigger().allow_next_revert(&arg, true).await;
                }
            }
            Op::Add => {
                let change = ChangeMembers::AddVoters([(arg, EmptyNode {})].into());
                _ = raft.change_membership(change, false).await;
            }
            Op::Demote => {
                _ = raft.change_membership(ChangeMembers::RemoveVoters([arg].into()), true).await;
            }
            Op::Remove => {
                _ = raft.change_membership(ChangeMembers::RemoveVoters([arg].into()), true).await;
                _ = raft.change_membership(ChangeMembers::RemoveNodes([arg].into()), false).await;
            }
            _ => unreachable!("hello does not list {op:?}"),
        }
    }

    fn describe(&self) -> State {
        let metrics = self.raft.metrics().borrow_watched().clone();
        if let Err(fatal) = metrics.running_state {
            panic!("{fatal}");
        }
        let membership = metrics.membership_config.membership();
        let voter_sets = membership.get_joint_config();
        let mut state = State {
            applied: self.machine.lock().current.values.clone(),
            leader: metrics.state == ServerState::Leader,
            candidate: Some(metrics.state == ServerState::Candidate),
            term: Some(to_term(metrics.vote.leader_id)),
            voters: Some(voter_sets.last().into_iter().flatten().copied().collect()),
            outgoing: (voter_sets.len() > 1).then(|| voter_sets[0].iter().copied().collect()),
            learners: Some(membership.non_write_voter_ids().collect()),
            ..State::default()
        };
        // While the library waits for a write, its metrics and its storage may disagree.
        if !self.log.has_pending_write() && !self.machine.has_pending_write() {
            let log = self.log.lock();
            let ids = log.purged.into_iter().chain(log.entries.values().map(|entry| entry.log_id));
            state.first = ids.clone().next().map(|id| id.index);
            state.log = Some(ids.map(|id| to_term(id.leader_id)).collect());
            state.commit = Some(metrics.local_committed.map_or(0, |id| id.index));
        }
        state
    }
}

impl Server {
    async fn read(&self) -> Reply {
        if self.recovered.get().is_none() {
            return Reply::Unknown;
        }
        match self.raft.ensure_linearizable(ReadPolicy::ReadIndex).await {
            Ok(_) => Reply::Read(self.machine.lock().current.values.len()),
            Err(_) => Reply::Unknown,
        }
    }

    async fn compact(&self) {
        let Some(applied) = self.machine.lock().current.meta.last_log_id else { return };
        _ = self.raft.trigger().snapshot().await;
        if self.setup.options.contains("manual-purge") {
            let waiter = self.raft.wait(None);
            _ = waiter.metrics(|metrics| metrics.snapshot >= Some(applied), "a snapshot").await;
            _ = self.raft.trigger().purge_log(applied.index).await;
        }
    }
}

fn configure(Setup { options, .. }: &Setup) -> Arc<Config> {
    let mut config = Config {
        heartbeat_interval: 50,
        election_timeout_min: 101,
        election_timeout_max: 200,
        backoff: Some("50ms 50ms 50ms".into()),
        enable_pre_vote: Some(options.contains("pre-vote")),
        max_in_snapshot_log_to_keep: if options.contains("manual-purge") { 1000 } else { 0 },
        ..Config::default()
    };
    if options.contains("small-limits") {
        config.max_payload_entries = 1;
        config.snapshot_policy = SnapshotPolicy::LogsSinceLast(4);
    }
    if options.contains("tiny-channels") {
        config.api_channel_size = Some(1);
        config.api_batch_capacity = Some(1);
        config.notification_channel_size = Some(1);
        config.state_machine_channel_size = Some(1);
        config.max_append_entries = Some(1);
    }
    Arc::new(config.validate().expect("the configuration is invalid"))
}

/// Converts a leader's ID into a term for quorate, which expects at most one leader per term.
///
/// openraft lets several leaders share a term, and orders them by their node IDs. Term 0 has no
/// leader. Its only entry is the first membership, which is the same whichever member wrote it.
fn to_term(leader: Leader) -> u64 {
    if leader.term == 0 { 0 } else { 8 * leader.term + leader.node_id }
}
