//! Simulates files whose writes are not durable until they are synced.
//!
//! Suppose that a member has written entries 4 and 5, and has synced neither. What its next start
//! finds depends on the fault:
//!
//! | Command       | Fault              | The new member reads                      |
//! | ------------- | ------------------ | ----------------------------------------- |
//! | `restart`     | Power loss         | Neither entry                             |
//! | `crash`       | Process crash      | Both entries, which are still unsynced    |
//! | `tornRestart` | Partial power loss | Neither, entry 4 or both, but not 5 alone |

use std::any::Any;
use std::collections::HashSet;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use super::{Host, Job, JobKind, Message, Op, diagnostics};

/// A file whose content is any value `D`. Its writes reach the disk in order. Different files are
/// independent of each other, so open one for each part of the storage that is synced separately.
#[derive(Clone)]
pub struct Storage<M, D> {
    host: Host<M>,
    name: &'static str,
    /// The content with all writes that the member can see, synced or not.
    visible: Arc<Mutex<D>>,
    synced: Arc<Mutex<D>>,
    can_fail: bool,
}

impl<M: Message, D: Clone + Send + 'static> Storage<M, D> {
    /// Opens a file. `synced` is its durable content, and belongs in [`Disk`](super::Member::Disk).
    pub fn open(host: &Host<M>, name: &'static str, synced: &Arc<Mutex<D>>) -> Self {
        let mut content = synced.lock().unwrap().clone();
        for write in host.page_cache.lock().writes.iter().filter(|write| write.file == name) {
            (write.change)(&mut content);
        }
        let visible = Arc::new(Mutex::new(content));
        Self { host: host.clone(), name, visible, synced: synced.clone(), can_fail: false }
    }

    /// Lets the command `fail` end a sync of this file with an I/O error.
    pub fn with_failures(self) -> Self {
        Self { can_fail: true, ..self }
    }

    /// Returns the content that the member sees. A change through this guard is never stored.
    pub fn lock(&self) -> MutexGuard<'_, D> {
        diagnostics::check_thread();
        self.visible.lock().unwrap()
    }

    /// Writes a change, and waits until it is synced. The member sees it only then.
    pub async fn write(
        &self,
        kind: JobKind,
        note: &'static str,
        change: impl FnOnce(&mut D) + Clone + Send + 'static,
    ) -> io::Result<()> {
        let sync = self.add_unsynced(change.clone());
        let visible = self.visible.clone();
        let effect = move || {
            sync();
            change(&mut visible.lock().unwrap());
        };
        self.host.run(self.describe_job(kind, note), effect).await
    }

    /// Writes a change that the member sees at once, and calls `end` when it is synced. That can
    /// happen before this function returns, so do not hold a lock that `end` needs.
    pub fn write_behind(
        &self,
        note: &'static str,
        change: impl FnOnce(&mut D) + Clone + Send + 'static,
        end: impl FnOnce(io::Result<()>) + Send + 'static,
    ) {
        change.clone()(&mut self.lock());
        let sync = self.add_unsynced(change);
        let job = self.describe_job(JobKind::Write, note);
        self.host.submit(job, move |result| end(result.map(|()| sync())));
    }

    /// Waits until all earlier writes are synced, including those of a process that has crashed.
    pub async fn sync(&self) -> io::Result<()> {
        self.write(JobKind::Write, "a sync", |_| ()).await
    }

    pub fn has_pending_write(&self) -> bool {
        self.host.has_pending_job(self.name)
    }

    /// Adds a write to the page cache. Returns a function that syncs the file up to that write.
    fn add_unsynced<F>(&self, change: F) -> impl FnOnce() + use<M, D, F>
    where
        F: FnOnce(&mut D) + Clone + Send + 'static,
    {
        let (cache, file) = (self.host.page_cache.clone(), self.name);
        let id = cache.add(file, self.synced.clone(), move |content| {
            change.clone()(content.downcast_mut().expect("a file's name determines its type"));
        });
        move || cache.sync(file, id)
    }

    fn describe_job(&self, kind: JobKind, note: &'static str) -> Job {
        Job { kind, note, queue: self.name, can_fail: self.can_fail }
    }
}

/// The unsynced writes of one member, in all of its files. They survive a process crash.
#[derive(Clone, Default)]
pub(super) struct PageCache(Arc<Mutex<UnsyncedWrites>>);

#[derive(Default)]
struct UnsyncedWrites {
    /// Oldest first.
    writes: Vec<UnsyncedWrite>,
    last_id: u64,
}

type AnyContent = Arc<Mutex<dyn Any + Send>>;
type Change = Box<dyn Fn(&mut dyn Any) + Send>;

struct UnsyncedWrite {
    id: u64,
    file: &'static str,
    synced: AnyContent,
    change: Change,
}

impl PageCache {
    /// Decides the outcome of each unsynced write when the command `op` restarts the member.
    pub fn apply_fault(&self, op: Op, arg: u64) {
        let kept_mask = match op {
            Op::Restart => 0,
            Op::TornRestart => arg,
            _ => return,
        };
        let mut files_with_loss = HashSet::new();
        for (position, write) in (0..).zip(self.lock().writes.drain(..)) {
            let is_selected = kept_mask.unbounded_shr(position) & 1 == 1;
            if is_selected && !files_with_loss.contains(write.file) {
                write.persist();
            } else {
                files_with_loss.insert(write.file);
            }
        }
    }

    fn add(
        &self,
        file: &'static str,
        synced: AnyContent,
        change: impl Fn(&mut dyn Any) + Send + 'static,
    ) -> u64 {
        let mut cache = self.lock();
        cache.last_id += 1;
        let id = cache.last_id;
        cache.writes.push(UnsyncedWrite { id, file, synced, change: Box::new(change) });
        id
    }

    fn sync(&self, file: &str, last_id: u64) {
        let is_due = |write: &mut UnsyncedWrite| write.file == file && write.id <= last_id;
        self.lock().writes.extract_if(.., is_due).for_each(UnsyncedWrite::persist);
    }

    fn lock(&self) -> MutexGuard<'_, UnsyncedWrites> {
        self.0.lock().unwrap()
    }
}

impl UnsyncedWrite {
    fn persist(self) {
        (self.change)(&mut *self.synced.lock().unwrap());
    }
}
