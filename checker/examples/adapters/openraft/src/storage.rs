//! openraft's log and state machine. New entries show at once, and are synced by a job.

use std::{collections::BTreeMap, fmt::Debug, io, ops::RangeBounds};

use futures_util::{Stream, TryStreamExt};
use openraft::storage::*;
use openraft::type_config::alias::*;
use openraft::vote::RaftLeaderId;
use openraft::{Entry, EntryPayload, LogId, Membership, StoredMembership};

use crate::kit::{Setup, Storage};
use crate::{Leader, Rpc, Types};

pub type Store = Storage<Rpc, Disk>;
pub type Snapshot = SnapshotOf<Types, Vec<u64>>;

#[derive(Clone, Default)]
pub struct Machine {
    meta: SnapshotMetaOf<Types>,
    pub values: Vec<u64>,
}

#[derive(Clone, Default)]
pub struct Disk {
    saves_commit: bool,
    vote: Option<VoteOf<Types>>,
    committed: Option<LogIdOf<Types>>,
    pub purged: Option<LogIdOf<Types>>,
    pub log: BTreeMap<u64, EntryOf<Types>>,
    pub snapshot: Machine,
    pub machine: Machine,
}

impl Disk {
    /// A voter has the entry that `Raft::initialize` writes, and a spare has nothing.
    pub fn initialize(id: u64, Setup { voters, options, .. }: &Setup) -> Self {
        let members = Membership::new_with_defaults(vec![(1..=*voters).collect()], []);
        let log_id = LogId::new(Leader::new(0, 0).to_committed(), 0);
        let entry = Entry { log_id, payload: EntryPayload::Membership(members) };
        let log = BTreeMap::from_iter((id <= *voters).then_some((0, entry)));
        Self { log, saves_commit: options.contains("saves-commit"), ..Self::default() }
    }
}

impl RaftLogReader<Types> for Store {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<EntryOf<Types>>> {
        Ok(self.lock().log.range(range).map(|(_, entry)| entry.clone()).collect())
    }
    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.lock().vote)
    }
}

impl RaftLogStorage<Types> for Store {
    type LogReader = Self;

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }
    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let disk = self.lock();
        let last_log_id = disk.log.values().last().map(|entry| entry.log_id).or(disk.purged);
        Ok(LogState { last_purged_log_id: disk.purged, last_log_id })
    }
    async fn save_vote(&mut self, &vote: &VoteOf<Types>) -> io::Result<()> {
        self.write("write", "the vote", move |disk| disk.vote = Some(vote)).await
    }
    async fn save_committed(&mut self, committed: Option<LogIdOf<Types>>) -> io::Result<()> {
        if !self.lock().saves_commit {
            return Ok(());
        }
        self.write("write", "the commit index", move |disk| disk.committed = committed).await
    }
    async fn read_committed(&mut self) -> io::Result<Option<LogIdOf<Types>>> {
        Ok(self.lock().committed)
    }
    async fn append<I>(&mut self, entries: I, flushed: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>, IntoIter: Send> + Send,
    {
        let entries = Vec::from_iter(entries.into_iter().map(|entry| (entry.log_id.index, entry)));
        let append = move |disk: &mut Disk| disk.log.extend(entries);
        self.write_behind("entries", append, |result| flushed.io_completed(result));
        Ok(())
    }
    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        let end = last.map_or(0, |id| id.index + 1);
        self.write("write", "a truncation", move |disk| _ = disk.log.split_off(&end)).await
    }
    async fn purge(&mut self, last: LogIdOf<Types>) -> io::Result<()> {
        let purge = move |disk: &mut Disk| {
            (disk.purged, disk.log) = (Some(last), disk.log.split_off(&(last.index + 1)));
        };
        self.write("write", "a purge", purge).await
    }
}

impl RaftSnapshotBuilder<Types> for Store {
    type SnapshotData = Vec<u64>;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        let machine = self.lock().machine.clone();
        let snapshot = Snapshot { meta: machine.meta.clone(), snapshot: machine.values.clone() };
        let keep_newer = move |disk: &mut Disk| {
            if disk.snapshot.meta.last_log_id < machine.meta.last_log_id {
                disk.snapshot = machine;
            }
        };
        self.write("snapshot", "its own", keep_newer).await?;
        Ok(snapshot)
    }
}

impl RaftStateMachine<Types> for Store {
    type SnapshotData = Vec<u64>;
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        let meta = self.lock().machine.meta.clone();
        Ok((meta.last_log_id, meta.last_membership))
    }
    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some((Entry { log_id, payload }, responder)) = entries.try_next().await? {
            let mut machine = self.lock().machine.clone();
            machine.meta.last_log_id = Some(log_id);
            match payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(value) => machine.values.push(value),
                EntryPayload::Membership(members) => {
                    machine.meta.last_membership = StoredMembership::new(Some(log_id), members);
                }
            }
            self.write("apply", "an entry", move |disk| disk.machine = machine).await?;
            responder.into_iter().for_each(|responder| responder.send(()));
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
        let install = |disk: &mut Disk| (disk.snapshot, disk.machine) = (machine.clone(), machine);
        self.write("snapshot", "the leader's", install).await
    }
    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        let Machine { meta, values } = self.lock().snapshot.clone();
        Ok(meta.last_log_id.is_some().then_some(Snapshot { meta, snapshot: values }))
    }
}
