//! Creates the clusters, and starts and restarts their members.
//!
//! One process hosts many clusters, so that quorate can send the commands of many runs in one
//! batch. For example, `{"op":"restart","cluster":7,"member":2}` replaces member 2 of cluster 7.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;

use serde::Serialize;

use super::host::SentMessages;
use super::instance::Instance;
use super::protocol::{Output, RawCommand};
use super::storage::PageCache;
use super::{Hello, Host, Member, Op, Role, Setup, State, diagnostics, seed};

#[derive(Serialize)]
#[serde(untagged)]
#[allow(clippy::large_enum_variant, reason = "there is only one at a time")]
pub(super) enum Response {
    Hello(Hello),
    Reset {
        note: String,
    },
    Member {
        #[serde(flatten)]
        output: Output,
        #[serde(flatten)]
        state: State,
    },
}

pub(super) struct Clusters<T: Member> {
    by_id: HashMap<u64, Cluster<T>>,
    /// The options that a flag turns on or off for all runs.
    fixed_options: HashMap<&'static str, bool>,
    supports_join: bool,
}

struct Cluster<T: Member> {
    setup: Setup,
    machines: HashMap<u64, Machine<T>>,
    messages: SentMessages<T::Message>,
    /// The members that were restarted. A real crash runs no destructor, and one that flushed a
    /// buffer would hide a missing sync. So we drop these only when the run is over.
    crashed: Vec<Instance<T>>,
}

/// The parts of a member that survive a restart, and its current process.
struct Machine<T: Member> {
    disk: T::Disk,
    page_cache: PageCache,
    role: Role,
    instance: Option<Instance<T>>,
}

impl<T: Member> Clusters<T> {
    pub fn new(flags: impl Iterator<Item = String>) -> io::Result<Self> {
        let fixed_options = flags.map(|flag| parse_flag::<T>(&flag)).collect::<io::Result<_>>()?;
        let supports_join = T::hello().ops.contains(&Op::Join);
        Ok(Self { by_id: HashMap::new(), fixed_options, supports_join })
    }

    pub fn respond(&mut self, command: &RawCommand) -> Response {
        match command.op {
            Op::Hello => {
                Response::Hello(Hello { version: Some(1), clusters: Some(true), ..T::hello() })
            }
            Op::Reset => self.reset(command),
            _ => {
                let cluster = self.by_id.get_mut(&command.cluster).expect("a reset comes first");
                cluster.respond(command, self.supports_join)
            }
        }
    }

    fn reset(&mut self, command: &RawCommand) -> Response {
        if let Some(old) = self.by_id.remove(&command.cluster) {
            diagnostics::ignore_failures(|| drop(old));
        }

        let chosen = T::OPTIONS.iter().filter(|(name, one_in)| self.is_option_on(name, *one_in));
        let options = chosen.map(|(name, _)| *name).collect();
        let setup = Setup { members: command.member, voters: command.arg, options };
        let note = Vec::from_iter(setup.options.clone()).join(", ");

        let prepare = |id| Machine {
            disk: T::prepare(id, &setup),
            page_cache: PageCache::default(),
            role: if id <= setup.voters { Role::Voter } else { Role::Standby },
            instance: None,
        };
        let machines = (1..=setup.members).map(|id| (id, prepare(id))).collect();
        let (messages, crashed) = Default::default();
        self.by_id.insert(command.cluster, Cluster { setup, machines, messages, crashed });
        Response::Reset { note }
    }

    /// Hashing the name keeps the options of a saved run the same when you add another option.
    fn is_option_on(&self, name: &str, one_in: u64) -> bool {
        let mut hasher = DefaultHasher::new();
        (seed(), name).hash(&mut hasher);
        let is_chosen = hasher.finish().is_multiple_of(one_in);
        self.fixed_options.get(name).copied().unwrap_or(is_chosen)
    }
}

impl<T: Member> Cluster<T> {
    fn respond(&mut self, command: &RawCommand, supports_join: bool) -> Response {
        let RawCommand { op, member: id, arg, .. } = *command;
        let machine = self.machines.get_mut(&id).expect("the member is in the cluster");

        if matches!(op, Op::Restart | Op::Crash | Op::TornRestart | Op::Join) {
            let mut was_stalled = false;
            if let Some(old) = machine.instance.take() {
                was_stalled = old.host.lock().is_stalled;
                self.crashed.push(old);
            }
            machine.page_cache.apply_fault(op, arg);
            if op == Op::Join {
                machine.role = if arg == 0 { Role::Voter } else { Role::Learner };
            }

            let instance = machine.instance.insert(Instance::new(Host {
                id,
                role: machine.role,
                started_by: (op, arg),
                page_cache: machine.page_cache.clone(),
                messages: self.messages.clone(),
                state: Default::default(),
            }));
            let waits_for_join = supports_join && machine.role == Role::Standby;
            if !waits_for_join {
                instance.start(&self.setup, &machine.disk);
            }
            // A restart ends a stall, but `join` does not.
            instance.host.lock().is_stalled = was_stalled && op == Op::Join;
        }

        let instance = machine.instance.as_mut().expect("a restart comes first");
        let state = instance.run(command);
        Response::Member { output: diagnostics::complete(instance.host.take_output()), state }
    }
}

/// Parses a flag such as `--no-pre-vote` into the name of an option and its value.
fn parse_flag<T: Member>(flag: &str) -> io::Result<(&'static str, bool)> {
    let names = Vec::from_iter(T::OPTIONS.iter().map(|(name, _)| *name));
    let find = |prefix| names.iter().copied().find(|&name| flag.strip_prefix(prefix) == Some(name));
    match (find("--"), find("--no-")) {
        (Some(name), _) => Ok((name, true)),
        (_, Some(name)) => Ok((name, false)),
        _ => Err(io::Error::other(format!(
            "unknown flag {flag}: expected --NAME or --no-NAME, where NAME is one of {}",
            names.join(", ")
        ))),
    }
}
