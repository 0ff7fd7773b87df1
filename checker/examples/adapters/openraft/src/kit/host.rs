//! Connects a member to the simulated network, to its clients and to its background jobs.
//!
//! Nothing here takes effect at once. For example, `host.send(2, message)` only adds the message to
//! the response to the current command. quorate then decides whether and when member 2 gets it.

use std::collections::{HashMap, HashSet};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use tokio::sync::oneshot;

use super::protocol::{ListedJob, Output, SentMessage};
use super::storage::PageCache;
use super::{JobKind, Message, Op, diagnostics};

/// A member's only way to reach the outside world. Each start of a member gets a new host.
#[derive(Clone)]
pub struct Host<M> {
    pub id: u64,
    pub role: Role,
    /// The command that started the member and its argument, such as `(Op::TornRestart, 0b101)`.
    /// You need it only if you simulate unsynced writes without a [`Storage`](super::Storage).
    pub started_by: (Op, u64),
    pub(super) page_cache: PageCache,
    pub(super) messages: SentMessages<M>,
    pub(super) state: Arc<Mutex<HostState<M>>>,
}

/// The role in which a member enters the cluster. Later membership changes do not affect it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Role {
    Voter,
    Learner,
    /// Not yet decided. List `join` in `hello` if the library must know the role at startup.
    Standby,
}

/// The result of a client's request.
pub enum Reply {
    /// The write succeeded.
    Acked,
    /// The write will never be applied.
    Refused,
    /// The read succeeded, and saw this many writes.
    Read(usize),
    /// The request failed in a way that leaves its outcome open, such as a loss of leadership.
    Unknown,
}

/// Background work, such as a disk write. A job normally completes at once. While its member is
/// stalled, quorate decides when it completes, and may restart the member first.
#[derive(Default)]
pub struct Job {
    pub kind: JobKind,
    /// A description for failure reports, such as "the vote".
    pub note: &'static str,
    /// Jobs with the same queue complete in the order in which they were submitted.
    pub queue: &'static str,
    /// Whether quorate may end the job with an I/O error.
    pub can_fail: bool,
}

impl<M: Message> Host<M> {
    /// Sends a one-way message.
    pub fn send(&self, to: u64, message: M) {
        self.post(to, message, None);
    }

    /// Sends a request, and waits for its reply. Returns `None` after the timeout.
    pub async fn call(&self, to: u64, request: M, timeout: Duration) -> Option<M> {
        let (sender, receiver) = oneshot::channel();
        let position = self.post(to, request, None);
        self.lock().calls.insert(position, sender);
        tokio::time::timeout(timeout, receiver).await.ok()?.ok()
    }

    /// Gives a client its result. This does nothing unless the client is waiting at this member, so
    /// a state machine may call it for every write that it applies.
    pub fn reply(&self, request: u64, reply: Reply) {
        let state = &mut *self.lock();
        if state.clients.extract_if(.., |client| client.request == request).count() == 0 {
            return;
        }
        let Output { acked, refused, unknown, reads, .. } = &mut state.output;
        match reply {
            Reply::Acked => acked.get_or_insert_default().push(request),
            Reply::Refused => refused.get_or_insert_default().push(request),
            Reply::Unknown => unknown.get_or_insert_default().push(request),
            Reply::Read(count) => reads.get_or_insert_default().push(vec![request, count as u64]),
        }
    }

    /// Reports that a known bug is making the member act wrongly in this step. A saved failure
    /// with this tag then suppresses only runs that have the tag too.
    pub fn tag(&self, bug: &str) {
        diagnostics::check_thread();
        diagnostics::add_tag(bug);
    }

    /// Submits a job. Put its effect into `end`, which runs at once unless the member is stalled.
    pub fn submit(&self, job: Job, end: impl FnOnce(io::Result<()>) + Send + 'static) {
        let mut state = self.lock();
        if !state.is_stalled {
            drop(state);
            return end(Ok(()));
        }
        state.last_job_id += 1;
        let id = state.last_job_id;
        state.jobs.push(PendingJob { id, job, end: Box::new(end) });
    }

    /// Submits a job, and waits until it has failed or `effect` has run.
    pub async fn run(&self, job: Job, effect: impl FnOnce() + Send + 'static) -> io::Result<()> {
        let (sender, receiver) = oneshot::channel();
        self.submit(job, |result| _ = sender.send(result.map(|()| effect())));
        receiver.await.map_err(io::Error::other)?
    }

    pub fn has_pending_job(&self, queue: &str) -> bool {
        self.lock().jobs.iter().any(|pending| pending.job.queue == queue)
    }
}

// The rest of this file is for the kit itself.

/// All messages of a run. They never leave the process: quorate sees only their positions in this
/// list, so the library's messages need not be serializable.
pub(super) type SentMessages<M> = Arc<Mutex<Vec<Envelope<M>>>>;

#[derive(Clone)]
pub(super) struct Envelope<M> {
    pub message: M,
    /// If the message is a reply, the position of its request.
    pub reply_to: Option<u64>,
}

pub(super) struct HostState<M> {
    /// What the member has done during the current command.
    pub output: Output,
    /// The calls that are waiting for a reply, by the position of their request.
    pub calls: HashMap<u64, oneshot::Sender<M>>,
    pub clients: Vec<WaitingClient>,
    pub is_stalled: bool,
    jobs: Vec<PendingJob>,
    last_job_id: u64,
}

/// A derived `Default` would require `M: Default`.
impl<M> Default for HostState<M> {
    fn default() -> Self {
        let (output, calls, clients, jobs) = Default::default();
        Self { output, calls, clients, is_stalled: false, jobs, last_job_id: 0 }
    }
}

pub(super) struct WaitingClient {
    pub request: u64,
    pub since_tick: u64,
}

struct PendingJob {
    id: u64,
    job: Job,
    end: Box<dyn FnOnce(io::Result<()>) + Send>,
}

impl<M: Message> Host<M> {
    pub(super) fn lock(&self) -> MutexGuard<'_, HostState<M>> {
        diagnostics::check_thread();
        self.state.lock().unwrap()
    }

    /// Adds a message to the response, and returns its position.
    pub(super) fn post(&self, to: u64, message: M, reply_to: Option<u64>) -> u64 {
        let (r#type, note) = message.label();
        let mut messages = self.messages.lock().unwrap();
        let position = messages.len() as u64;
        messages.push(Envelope { message, reply_to });
        self.lock().output.sent.push(SentMessage { to, r#type, note: Some(note), body: position });
        position
    }

    pub(super) fn end_job(&self, id: u64, result: io::Result<()>) {
        let found = self.lock().jobs.extract_if(.., |pending| pending.id == id).next();
        if let Some(pending) = found {
            (pending.end)(result);
        }
    }

    /// Completes all pending jobs. The member stays stalled until the last one is done, because a
    /// job that is submitted meanwhile would otherwise overtake the older ones.
    pub(super) fn end_stall(&self) {
        let find_oldest = || self.lock().jobs.first().map(|pending| pending.id);
        while let Some(id) = find_oldest() {
            self.end_job(id, Ok(()));
        }
        self.lock().is_stalled = false;
    }

    /// Returns the member's output since the last call, with the oldest job of each queue.
    pub(super) fn take_output(&self) -> Output {
        let mut state = self.lock();
        let mut queues = HashSet::new();
        let oldest = state.jobs.iter().filter(|pending| queues.insert(pending.job.queue));
        let jobs = oldest.map(|PendingJob { id, job, .. }| ListedJob {
            id: *id,
            kind: job.kind,
            note: Some(job.note.into()),
            can_fail: Some(job.can_fail),
        });
        Output { jobs: Some(jobs.collect()), ..std::mem::take(&mut state.output) }
    }
}
