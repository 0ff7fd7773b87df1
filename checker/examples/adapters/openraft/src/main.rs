//! The adapter for openraft: its options, its calls and its state.
//!
//!     cargo build && quorate test -- target/debug/adapter

mod kit;
mod network;
mod storage;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use kit::{Host, Member, Reply, Setup, State};
use network::Network;
use openraft::async_runtime::WatchReceiver;
use openraft::{ChangeMembers, Config, EmptyNode, Raft, ReadPolicy, ServerState, SnapshotPolicy};
use openraft_rt::deterministic_rng::DeterministicRng;
use serde_json::{Value, json};
use storage::{Disk, Store};

type Rpc = kit::Rpc<Server>;
type Runtime = DeterministicRng<openraft::TokioRuntime>;
type Leader = openraft::impls::leader_id_adv::LeaderId<u64, u64>;
openraft::declare_raft_types!(
    pub Types: D = u64, R = (), Node = EmptyNode, LeaderId = Leader, AsyncRuntime = Runtime
);

/// Several leaders can share a term, and are ordered by their IDs.
fn rank(leader: Leader) -> u64 {
    8 * leader.term + leader.node_id
}

fn main() -> std::io::Result<()> {
    kit::serve::<Server>()
}

#[derive(Clone)]
struct Server {
    raft: Raft<Types, Store>,
    store: Store,
    host: Host<Rpc>,
}

impl Member for Server {
    type Message = Rpc;
    type Disk = Arc<Mutex<Disk>>;

    const TICK: Duration = Duration::from_millis(50);
    const OPTIONS: &[&str] =
        &["pre-vote", "small-limits", "saves-commit", "machine-on-disk", "pipeline"];

    fn hello() -> Value {
        json!({
            "name": "openraft",
            // The lease, the timeout, and the delay after seeing a longer log: 4 + 4 + 8 ticks.
            "electionTicks": 16,
            "network": "once",
            "answers": ["read"],
            "ops": ["read", "compact", "add", "addLearner", "remove", "transfer", "stall", "finish"],
        })
    }

    fn prepare(id: u64, setup: &Setup) -> Self::Disk {
        Arc::new(Disk::initialize(id, setup).into())
    }

    async fn start(host: Host<Rpc>, setup: &Setup, disk: &Self::Disk) -> Self {
        let mut config = Config {
            heartbeat_interval: 50,
            election_timeout_min: 101,
            election_timeout_max: 200,
            backoff: Some("50ms 50ms 50ms".into()),
            enable_pre_vote: Some(setup.options.contains("pre-vote")),
            max_in_snapshot_log_to_keep: 0,
            ..Config::default()
        };
        if setup.options.contains("small-limits") {
            config.max_payload_entries = 1;
            config.snapshot_policy = SnapshotPolicy::LogsSinceLast(4);
        }
        let config = Arc::new(config.validate().unwrap());
        let store = Store::open(&host, disk);
        if !setup.options.contains("machine-on-disk") {
            let mut disk = store.lock();
            disk.machine = disk.snapshot.clone();
        }
        let network = Network {
            host: host.clone(),
            peer: 0,
            is_pipelined: setup.options.contains("pipeline"),
        };
        let raft = Raft::new(host.id, config, network, store.clone(), store.clone());
        let raft = Runtime::scope(kit::seed(), raft).await.expect("the member does not start");
        Self { raft, store, host }
    }

    async fn receive(&self, _: u64, request: Rpc) -> Option<Rpc> {
        request.handle(self.clone()).await
    }

    async fn perform(&self, op: &str, arg: u64) {
        let Self { raft, store, host } = self;
        match op {
            "propose" => match raft.client_write(arg).await {
                Ok(_) => host.reply(arg, Reply::Acked),
                Err(_) => host.reply(arg, Reply::Unknown),
            },
            "read" => match raft.ensure_linearizable(ReadPolicy::ReadIndex).await {
                Ok(_) => host.reply(arg, Reply::Read(store.lock().machine.values.len())),
                Err(_) => host.reply(arg, Reply::Unknown),
            },
            "compact" => _ = raft.trigger().snapshot().await,
            "transfer" => _ = raft.trigger().transfer_leader(arg).await,
            "addLearner" => _ = raft.add_learner(arg, EmptyNode {}, false).await,
            "add" => {
                let change = ChangeMembers::AddVoters([(arg, EmptyNode {})].into());
                _ = raft.change_membership(change, false).await;
            }
            "remove" => {
                _ = raft.change_membership(ChangeMembers::RemoveVoters([arg].into()), true).await;
                _ = raft.change_membership(ChangeMembers::RemoveNodes([arg].into()), false).await;
            }
            _ => unreachable!("hello does not list {op}"),
        }
    }

    fn describe(&self) -> State {
        let metrics = self.raft.metrics().borrow_watched().clone();
        if let Err(fatal) = metrics.running_state {
            panic!("{fatal}");
        }
        let membership = metrics.membership_config.membership();
        let halves = membership.get_joint_config();
        let disk = self.store.lock();
        let mut state = State {
            applied: disk.machine.values.clone(),
            leader: metrics.state == ServerState::Leader,
            candidate: Some(metrics.state == ServerState::Candidate),
            term: Some(rank(metrics.vote.leader_id)),
            voters: Some(halves.last().into_iter().flatten().copied().collect()),
            outgoing: (halves.len() > 1).then(|| halves[0].iter().copied().collect()),
            learners: Some(membership.non_write_voter_ids().collect()),
            ..State::default()
        };
        // The metrics lag behind the storage while the library waits for a write.
        if self.store.is_synced() {
            let ids = disk.purged.into_iter().chain(disk.log.values().map(|entry| entry.log_id));
            state.first = ids.clone().next().map(|id| id.index);
            state.log = Some(ids.map(|id| rank(id.leader_id)).collect());
            state.commit = Some(metrics.local_committed.map_or(0, |id| id.index));
        }
        state
    }
}
