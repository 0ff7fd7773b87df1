//! The probe for the conformance test of the Rust kit. ../../README.md specifies its behavior.

mod kit;

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use kit::{Hello, Host, Member, Network, Op, Reply, Setup, State, Storage};
use tokio::time::{Instant, interval_at};

/// The length of a tick is a constant, so each length that the tests use needs its own type.
fn main() -> std::io::Result<()> {
    match std::env::var("TICK_MS").as_deref() {
        Ok("1") => kit::serve::<Probe<1>>(),
        Ok("10") => kit::serve::<Probe<10>>(),
        _ => kit::serve::<Probe<50>>(),
    }
}

#[derive(Clone)]
struct Ping;

impl kit::Message for Ping {
    fn label(&self) -> (String, String) {
        ("Ping".into(), String::new())
    }
}

struct Probe<const TICK_MS: u64> {
    host: Host<Ping>,
    files: [Storage<Ping, Vec<u64>>; 2],
    /// The first file's synced content, which the destructor also writes to without the kit's help.
    first_on_disk: Arc<Mutex<Vec<u64>>>,
    started: Instant,
    timer_count: Arc<AtomicU64>,
    result: AtomicU64,
}

impl<const TICK_MS: u64> Drop for Probe<TICK_MS> {
    fn drop(&mut self) {
        self.files[0].write_behind("cleanup", |file| file.push(999), |_| ());
        self.first_on_disk.lock().unwrap().push(999);
    }
}

impl<const TICK_MS: u64> Member for Probe<TICK_MS> {
    type Message = Ping;
    type Disk = [Arc<Mutex<Vec<u64>>>; 2];

    const TICK: Duration = Duration::from_millis(TICK_MS);
    const REQUEST_TICKS: Option<u64> = Some(3);
    const OPTIONS: &[(&str, u64)] = &[("tiny", 2)];

    fn hello() -> Hello {
        use Op::{Crash, Fail, Finish, Join, Read, Stall, TornRestart, Transfer};
        let ops = vec![Read, Transfer, Stall, Finish, Fail, Crash, TornRestart, Join];
        Hello { election_ticks: 8, network: Network::Once, ops, ..Hello::default() }
    }

    fn prepare(_: u64, _: &Setup) -> Self::Disk {
        Default::default()
    }

    async fn start(host: Host<Ping>, _: &Setup, [first, second]: &Self::Disk) -> Self {
        let open = |name, synced| Storage::open(&host, name, synced).with_failures();
        let files = [open("first", first), open("second", second)];

        let (started, timer_count) = (Instant::now(), Arc::new(AtomicU64::new(0)));
        let (mut timer, count) =
            (interval_at(started + Self::TICK, Self::TICK), timer_count.clone());
        tokio::spawn(async move {
            loop {
                timer.tick().await;
                count.fetch_add(1, Relaxed);
            }
        });
        Self { host, files, first_on_disk: first.clone(), started, timer_count, result: 0.into() }
    }

    async fn receive(&self, _: u64, _: Ping) -> Option<Ping> {
        Some(Ping)
    }

    async fn perform(&self, op: Op, arg: u64) {
        let host = self.host.clone();
        match (op, arg) {
            (Op::Propose, _) => {
                let reply = move |result: std::io::Result<()>| {
                    host.reply(arg, if result.is_ok() { Reply::Acked } else { Reply::Unknown });
                };
                let file = &self.files[usize::from(arg >= 100)];
                file.write_behind("a number", move |numbers| numbers.push(arg), reply);
            }
            (Op::Transfer, 1) => println!("a line from the library"),
            (Op::Transfer, 2) => _ = tokio::spawn(async { panic!("one\ntwo") }),
            (Op::Transfer, 3) => log::error!("disk is slow"),
            (Op::Transfer, 4) => std::thread::spawn(move || host.send(1, Ping)).join().unwrap(),
            (Op::Transfer, 5) => {
                let lock = Mutex::new(());
                let _guards = (lock.lock(), lock.lock());
            }
            (Op::Transfer, 6) => host.tag("bug-7"),
            (Op::Transfer, 7) => {
                let reply = host.call(2, Ping, 2 * Self::TICK).await;
                self.result.store(if reply.is_some() { 1 } else { 2 }, Relaxed);
            }
            (Op::Transfer, 8) => self.result.store(kit::seed() % (1 << 30), Relaxed),
            (Op::Transfer, 9) => {
                host.tag("bug-7");
                panic!("a tagged panic");
            }
            _ => {}
        }
    }

    fn describe(&self) -> State {
        State {
            applied: self.files.iter().flat_map(|file| file.lock().clone()).collect(),
            term: Some(self.started.elapsed().as_micros() as u64),
            commit: Some(self.timer_count.load(Relaxed)),
            vote: Some(self.result.load(Relaxed)),
            note: Some(format!("{:?}", self.host.role).to_lowercase()),
            ..State::default()
        }
    }
}
