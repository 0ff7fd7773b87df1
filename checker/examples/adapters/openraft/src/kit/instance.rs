//! Runs one member, from its start to its next restart, on a Tokio runtime of its own.
//!
//! The runtime is driven only during that member's commands, and its clock is paused. For example,
//! a follower with a timeout of 200 ms and ticks of 50 ms campaigns during its fourth tick, however
//! many ticks the other members have had.

use std::io;
use std::sync::Arc;

use tokio::runtime::{Builder, Runtime};
use tokio::sync::Notify;
use tokio::time::{self, Instant};

use super::host::{Envelope, WaitingClient};
use super::protocol::RawCommand;
use super::{Host, Member, Op, Reply, Setup, State, diagnostics};

pub(super) struct Instance<T: Member> {
    pub host: Host<T::Message>,
    /// `None` while a standby member waits for `join`.
    member: Option<Arc<T>>,
    runtime: Runtime,
    /// Notified whenever no task of the runtime can make progress.
    idle: Arc<Notify>,
    ticks: u64,
    last_tick_end: Instant,
}

impl<T: Member> Instance<T> {
    pub fn new(host: Host<T::Message>) -> Self {
        let idle = Arc::new(Notify::new());
        let on_idle = idle.clone();
        let runtime = Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .on_thread_park(move || on_idle.notify_waiters())
            .on_thread_start(|| {
                let cause = "tokio::task::spawn_blocking started a thread outside the kit";
                diagnostics::report_escape(cause);
            })
            .build()
            .expect("a runtime without I/O can be built");
        let last_tick_end = runtime.block_on(async { Instant::now() });
        Self { host, member: None, runtime, idle, ticks: 0, last_tick_end }
    }

    pub fn start(&mut self, setup: &Setup, disk: &T::Disk) {
        self.runtime.block_on(async {
            self.member = Some(Arc::new(T::start(self.host.clone(), setup, disk).await));
            // The library may have slept during its start.
            self.last_tick_end = Instant::now();
        });
    }

    /// Runs a command until the member is idle, and returns the member's state.
    pub fn run(&mut self, command: &RawCommand) -> State {
        if command.op == Op::Tick {
            self.ticks += 1;
            self.last_tick_end += T::TICK;
        }
        self.runtime.block_on(async {
            if command.op == Op::Tick {
                // Whenever the runtime is idle, it advances its paused clock to the next timer.
                time::sleep_until(self.last_tick_end).await;
            } else {
                time::advance(T::COMMAND_DURATION).await;
                self.dispatch(command);
            }
            self.idle.notified().await;
            self.time_out_clients();
            match &self.member {
                Some(member) => member.describe(),
                None => State { voters: Some(vec![]), ..State::default() },
            }
        })
    }

    fn dispatch(&self, command: &RawCommand) {
        let RawCommand { op, arg, .. } = *command;
        match op {
            Op::Restart | Op::Crash | Op::TornRestart | Op::Join => {}
            Op::Stall => self.host.lock().is_stalled = true,
            Op::Sync => self.host.end_stall(),
            Op::Finish => self.host.end_job(arg, Ok(())),
            Op::Fail => self.host.end_job(arg, Err(io::Error::other("input/output error"))),
            Op::Deliver => self.deliver(command),
            _ => self.submit_request(op, arg),
        }
    }

    fn submit_request(&self, op: Op, arg: u64) {
        if matches!(op, Op::Propose | Op::Read) {
            self.host.lock().clients.push(WaitingClient { request: arg, since_tick: self.ticks });
        }
        match (self.member.clone(), op) {
            (Some(member), _) => _ = tokio::spawn(async move { member.perform(op, arg).await }),
            (None, Op::Propose) => self.host.reply(arg, Reply::Refused),
            (None, Op::Read) => self.host.reply(arg, Reply::Unknown),
            (None, _) => {}
        }
    }

    fn deliver(&self, command: &RawCommand) {
        let Some(member) = self.member.clone() else { return };
        let (from, position) = command.from.zip(command.body).expect("deliver has from and body");
        let host = self.host.clone();
        let Envelope { message, reply_to } =
            host.messages.lock().unwrap()[position as usize].clone();

        if let Some(request) = reply_to {
            // Nobody is waiting if the call has timed out, or was made before a restart.
            if let Some(caller) = host.lock().calls.remove(&request) {
                _ = caller.send(message);
            }
            return;
        }
        tokio::spawn(async move {
            if let Some(reply) = member.receive(from, message).await {
                host.post(from, reply, Some(position));
            }
        });
    }

    fn time_out_clients(&self) {
        let Some(limit) = T::REQUEST_TICKS else { return };
        let find_overdue = || {
            let state = self.host.lock();
            let oldest = state.clients.first()?;
            (self.ticks - oldest.since_tick >= limit).then_some(oldest.request)
        };
        while let Some(request) = find_overdue() {
            self.host.reply(request, Reply::Unknown);
        }
    }
}
