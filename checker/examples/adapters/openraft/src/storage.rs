//! Implements openraft's log store and state machine on two simulated files.
//!
//! The files are synced independently, as with two real databases. For example, the state machine
//! can store an applied entry that the log then loses in a power failure. openraft allows that.

use std::sync::{Arc, Mutex};
use std::{collections::BTreeMap, fmt::Debug, io, ops::RangeBounds};

use futures_util::{Stream, TryStreamExt};
use openraft::storage::*;
use openraft::type_config::alias::*;
use openraft::vote::RaftLeaderId;
use openraft::{Entry, EntryPayload, LogId, Membership, StoredMembership, Vote};

use crate::kit::{Host, JobKind, Setup, Storage};
use crate::{Leader, Rpc, Types};

pub type LogStore = Storage<Rpc, Log>;
pub type MachineStore = Storage<Rpc, MachineFiles>;
pub type Snapshot = SnapshotOf<Types, Vec<u64>>;

/// The synced content of a member's two files.
pub struct Disk {
    log: Arc<Mutex<Log>>,
    machine: Arc<Mutex<MachineFiles>>,
}

#[derive(Clone, Default)]
pub struct Log {
    saves_commit: bool,
    vote: Option<VoteOf<Types>>,
    committed: Option<LogIdOf<Types>>,
    pub purged: Option<LogIdOf<Types>>,
    pub entries: BTreeMap<u64, EntryOf<Types>>,
}

#[derive(Clone, Default)]
pub struct MachineFiles {
    pub current: Machine,
    snapshot: Machine,
}

#[derive(Clone, Default)]
pub struct Machine {
    pub meta: SnapshotMetaOf<Types>,
    pub values: Vec<u64>,
}

impl Disk {
    /// Creates a member's storage. It is empty for a standby member, and in the runs that call
    /// `Raft::initialize`.
    ///
    /// That call favors one candidate, so most runs start later in a cluster's life, where any voter
    /// can win: member 1 has initialized the cluster and replicated the membership in term 1, has
    /// crashed before it stored anything else, and each voter has campaigned in vain in term 2.
    pub fn new(id: u64, Setup { voters, options, .. }: &Setup) -> Self {
        let mut log = Log { saves_commit: options.contains("saves-commit"), ..Log::default() };
        if id <= *voters && !options.contains("initialize") {
            let members = Membership::new_with_defaults(vec![(1..=*voters).collect()], []);
            let log_id = LogId::new(Leader::new(0, 1).to_committed(), 0);
            log.entries.insert(0, Entry { log_id, payload: EntryPayload::Membership(members) });
            log.vote = Some(Vote::new(2, id));
        }
        Self { log: Arc::new(log.into()), machine: Arc::default() }
    }

    pub async fn open(&self, host: &Host<Rpc>, setup: &Setup) -> (LogStore, MachineStore) {
        let log = Storage::open(host, "log", &self.log);
        let machine = Storage::open(host, "state machine", &self.machine);
        // openraft takes whatever it reads at startup to be durable. After a process crash, that
        // is true only if the storage syncs it first.
        log.sync().await.and(machine.sync().await).expect("these files never fail");
        if !setup.options.contains("machine-on-disk") {
            machine.lock().current = Machine::default();
        }
        (log, machine)
    }
}

impl RaftLogReader<Types> for LogStore {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<EntryOf<Types>>> {
        Ok(self.lock().entries.range(range).map(|(_, entry)| entry.clone()).collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.lock().vote)
    }
}

impl RaftLogStorage<Types> for LogStore {
    type LogReader = Self;

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let log = self.lock();
        let last_log_id = log.entries.values().next_back().map(|entry| entry.log_id).or(log.purged);
        Ok(LogState { last_purged_log_id: log.purged, last_log_id })
    }

    async fn save_vote(&mut self, &vote: &VoteOf<Types>) -> io::Result<()> {
        self.write(JobKind::Write, "the vote", move |log| log.vote = Some(vote)).await
    }

    async fn save_committed(&mut self, committed: Option<LogIdOf<Types>>) -> io::Result<()> {
        if !self.lock().saves_commit {
            return Ok(());
        }
        self.write(JobKind::Write, "the commit index", move |log| log.committed = committed).await
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogIdOf<Types>>> {
        Ok(self.lock().committed)
    }

    async fn append<I>(&mut self, entries: I, flushed: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>, IntoIter: Send> + Send,
    {
        let entries = Vec::from_iter(entries.into_iter().map(|entry| (entry.log_id.index, entry)));
        let append = move |log: &mut Log| log.entries.extend(entries);
        self.write_behind("entries", append, |result| flushed.io_completed(result));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        let end = last.map_or(0, |id| id.index + 1);
        self.write(JobKind::Write, "a truncation", move |log| _ = log.entries.split_off(&end)).await
    }

    async fn purge(&mut self, last: LogIdOf<Types>) -> io::Result<()> {
        let purge = move |log: &mut Log| {
            log.purged = Some(last);
            log.entries = log.entries.split_off(&(last.index + 1));
        };
        self.write(JobKind::Write, "a purge", purge).await
    }
}

impl RaftStateMachine<Types> for MachineStore {
    type SnapshotData = Vec<u64>;
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        let meta = self.lock().current.meta.clone();
        Ok((meta.last_log_id, meta.last_membership))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some((Entry { log_id, payload }, responder)) = entries.try_next().await? {
            let mut machine = self.lock().current.clone();
            machine.meta.last_log_id = Some(log_id);
            match payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(value) => machine.values.push(value),
                EntryPayload::Membership(members) => {
                    machine.meta.last_membership = StoredMembership::new(Some(log_id), members);
                }
            }
            self.write(JobKind::Apply, "an entry", move |files| files.current = machine).await?;
            if let Some(responder) = responder {
                responder.send(());
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMetaOf<Types>,
        values: Vec<u64>,
    ) -> io::Result<()> {
        let machine = Machine { meta: meta.clone(), values };
        let installed = MachineFiles { current: machine.clone(), snapshot: machine };
        self.write(JobKind::Snapshot, "the leader's", |files| *files = installed).await
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        let Machine { meta, values } = self.lock().snapshot.clone();
        Ok(meta.last_log_id.is_some().then_some(Snapshot { meta, snapshot: values }))
    }
}

impl RaftSnapshotBuilder<Types> for MachineStore {
    type SnapshotData = Vec<u64>;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let machine = self.lock().current.clone();
        let snapshot = Snapshot { meta: machine.meta.clone(), snapshot: machine.values.clone() };
        // A newer snapshot from the leader may be installed while this one is being written.
        let keep_newer = move |files: &mut MachineFiles| {
            if files.snapshot.meta.last_log_id < machine.meta.last_log_id {
                files.snapshot = machine;
            }
        };
        self.write(JobKind::Snapshot, "its own", keep_newer).await?;
        Ok(snapshot)
    }
}
