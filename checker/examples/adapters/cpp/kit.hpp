// quorate's kit for C and C++: the part of an adapter that is the same for every library.
//
// `quorate test` must decide when each message arrives, each timer fires and each write reaches the
// disk. So a member runs only during a command, on the main thread, and its clock moves only in a
// tick. This suits a library that is driven by callbacks. Threads and sockets are reported as
// errors.
//
// An adapter derives a class from `Member`, and calls `serve`:
//
//     int main(int argc, char** argv) {
//       using enum quorate::Op;
//       quorate::Hello hello{.election_ticks = 8, .network = quorate::Network::any, .ops =
//       {stall}}; quorate::serve<Request>(argc, argv, {.hello = hello, .tick = 50ms}, [](auto
//       setup) {
//         return [setup](auto& host) { return new Server(host, setup.voters); };
//       });
//     }
//
// The kit replaces `malloc`, `assert`'s handler and the clocks of the C library. So include it in
// exactly one source file, and build with -std=c++23 -g -lstdc++exp, on Linux with glibc.
// Throughout, the type parameter M is the library's type of message. The guide's page kits.md is
// the reference.

#pragma once

#include <cxxabi.h>
#include <dlfcn.h>
#include <link.h>
#include <malloc.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <any>
#include <array>
#include <atomic>
#include <cassert>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <csetjmp>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <deque>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <stacktrace>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

// clang-format off
// BEGIN PROTOCOL TYPES
// Code generated from quorate's schema of the adapter protocol. DO NOT EDIT.

/// A command, or a capability that `hello` lists.
enum class Op {
  hello,
  reset,
  restart,
  tick,
  deliver,
  propose,
  read,
  compact,
  add,
  add_learner,
  join,
  remove,
  demote,
  transfer,
  stall,
  finish,
  fail,
  crash,
  torn_restart,
  suspect,
  disconnect,
  sync,
  rejoin,
};
inline auto list_names(Op) {
  return std::to_array<std::string_view>({
      "hello",
      "reset",
      "restart",
      "tick",
      "deliver",
      "propose",
      "read",
      "compact",
      "add",
      "addLearner",
      "join",
      "remove",
      "demote",
      "transfer",
      "stall",
      "finish",
      "fail",
      "crash",
      "tornRestart",
      "suspect",
      "disconnect",
      "sync",
      "rejoin",
  });
}

/// What a transport can do.
enum class Network {
  any,
  once,
  stream,
};
inline auto list_names(Network) {
  return std::to_array<std::string_view>({
      "any",
      "once",
      "stream",
  });
}

/// A known limit of a library.
enum class Limit {
  two_voters,
  own_quorums,
  no_learner_forwarding,
};
inline auto list_names(Limit) {
  return std::to_array<std::string_view>({
      "two-voters",
      "own-quorums",
      "no-learner-forwarding",
  });
}

/// What a background job does.
enum class JobKind {
  write,
  snapshot,
  apply,
};
inline auto list_names(JobKind) {
  return std::to_array<std::string_view>({
      "write",
      "snapshot",
      "apply",
  });
}

/// One line of the adapter's input.
struct RawCommand {
  /// What to do.
  Op op{};
  /// The cluster that the command is for. It is always 0 unless you report `clusters`.
  std::uint64_t cluster{};
  /// The member that the command is for, from 1 to at most 5.
  std::uint64_t member{};
  /// Before you run the command, use this to seed the random numbers of your library, such as its
  /// election timeouts.
  std::uint64_t seed{};
  /// The command's argument, or 0.
  std::uint64_t arg{};
  /// For `deliver`, the sender.
  std::optional<std::uint64_t> from{};
  /// For `deliver`, the `body` that the sender reported.
  std::optional<std::uint64_t> body{};

  void for_each_field(this auto& self, auto visit) {
    visit("op", self.op);
    visit("cluster", self.cluster);
    visit("member", self.member);
    visit("seed", self.seed);
    visit("arg", self.arg);
    visit("from", self.from);
    visit("body", self.body);
  }
};

/// What the adapter supports.
struct Hello {
  /// Your library's _longest_ election timeout, in ticks. Choose a tick that is short enough for
  /// the random timeouts to spread over several ticks.
  std::uint64_t election_ticks{};
  /// The faults that your transport allows. `any` loses, reorders and duplicates messages. `once`
  /// never duplicates them, which suits RPCs. `stream` is like TCP: each link keeps its order, and
  /// loses messages only when its connection breaks.
  Network network{};
  /// The optional commands that you support.
  std::vector<Op> ops{};
  /// The name of the library, for the output and for saved runs.
  std::optional<std::string> name{};
  /// The kinds of request (`propose`, `read`) whose client always gets a result, unless its member
  /// restarts. Report every result in `acked`, `refused`, `reads` or `unknown`, even if the member
  /// rejects the request at once.
  std::optional<std::vector<Op>> answers{};
  /// The kinds of request (`propose`, `read`, `transfer`) that also succeed at a follower or a
  /// learner. To exclude learners, see `limits`.
  std::optional<std::vector<Op>> forwards{};
  /// `true` if the adapter or the library may submit a write again without detecting duplicates.
  /// Otherwise, a write may be applied twice only in a run in which the network duplicated a
  /// message.
  std::optional<bool> retries{};
  /// `true` if you keep a separate cluster for each value of `cluster`. The search is then several
  /// times as fast, and a seed reproduces it with any `--jobs`.
  std::optional<bool> clusters{};
  /// `true` if the same commands always get the same responses, including the bodies. If you also
  /// report `clusters`, quorate sends commands without waiting for earlier responses, so a cluster
  /// may receive some after a panic.
  std::optional<bool> deterministic{};
  /// The numbers of voters that a cluster may start with. The default is 1 to 5. Your library may
  /// refuse to shrink below the smallest.
  std::optional<std::vector<std::uint64_t>> sizes{};
  /// Limitations of your design that are not bugs. `two-voters`: the cluster may stay without a
  /// leader if a voter has removed itself, and another voter has not learned of that and still
  /// needs its vote. `own-quorums`: a quorum is not simply a majority. `no-learner-forwarding`:
  /// `forwards` applies to followers, but not to learners.
  std::optional<std::vector<Limit>> limits{};
  /// The version of the protocol, which is 1.
  std::optional<std::uint64_t> version{};

  void for_each_field(this auto& self, auto visit) {
    visit("electionTicks", self.election_ticks);
    visit("network", self.network);
    visit("ops", self.ops);
    visit("name", self.name);
    visit("answers", self.answers);
    visit("forwards", self.forwards);
    visit("retries", self.retries);
    visit("clusters", self.clusters);
    visit("deterministic", self.deterministic);
    visit("sizes", self.sizes);
    visit("limits", self.limits);
    visit("version", self.version);
  }
};

/// The state of a member. Each optional field enables more checks.
struct State {
  /// The member's state machine: the list of all writes that it has applied, without empty entries
  /// and membership changes. A snapshot contains this list, and a state machine on disk keeps it
  /// across a restart.
  std::vector<std::uint64_t> applied{};
  /// Whether the member believes that it is the leader.
  bool leader{};
  /// Whether the member is asking for votes or pre-votes.
  std::optional<bool> candidate{};
  /// The current term. Some libraries let several leaders share a term, and order them by ID. In
  /// that case, omit `vote`, and report `8 * term + ID` here and in `log`. The ID is that of the
  /// candidate that got the vote, or of the leader that created the entry.
  std::optional<std::uint64_t> term{};
  /// The candidate that the member voted for in `term`, or 0.
  std::optional<std::uint64_t> vote{};
  /// The term of each log entry. After a compaction, begin with the last entry of the snapshot. If
  /// you cannot see all entries while the disk is stalled, omit `log`, `first` and `commit` for
  /// that time.
  std::optional<std::vector<std::uint64_t>> log{};
  /// The index of the first entry in `log`. Default: 1.
  std::optional<std::uint64_t> first{};
  /// The highest index that the member considers committed. An index that has only moved in memory
  /// is not a promise: while a leader is stalled, its commit index counts only as far as it has
  /// applied or acknowledged writes.
  std::optional<std::uint64_t> commit{};
  /// The voters in this member's configuration. In a joint configuration, these are the new voters.
  /// Required if you support membership changes.
  std::optional<std::vector<std::uint64_t>> voters{};
  /// In a joint configuration, all of the old voters.
  std::optional<std::vector<std::uint64_t>> outgoing{};
  /// The members that receive the log but do not vote.
  std::optional<std::vector<std::uint64_t>> learners{};
  /// The log index as of which `voters`, `outgoing` and `learners` are reported. If a membership
  /// change takes effect when it is appended, this is the last index. If it takes effect when it is
  /// applied, this is the applied index.
  std::optional<std::uint64_t> voters_index{};
  /// `true` if the library has shut down because a job failed. quorate restarts the member before
  /// the liveness check.
  std::optional<bool> stopped{};
  /// Anything else that the output should show, such as what the storage holds.
  std::optional<std::string> note{};

  void for_each_field(this auto& self, auto visit) {
    visit("applied", self.applied);
    visit("leader", self.leader);
    visit("candidate", self.candidate);
    visit("term", self.term);
    visit("vote", self.vote);
    visit("log", self.log);
    visit("first", self.first);
    visit("commit", self.commit);
    visit("voters", self.voters);
    visit("outgoing", self.outgoing);
    visit("learners", self.learners);
    visit("votersIndex", self.voters_index);
    visit("stopped", self.stopped);
    visit("note", self.note);
  }
};

/// A message in a response.
struct SentMessage {
  /// The receiver.
  std::uint64_t to{};
  /// A short name for the kind of message, without numbers.
  std::string type{};
  /// Any JSON value. quorate passes it back in `deliver`, perhaps several times. It can be the
  /// serialized message, or an index into a list that you keep.
  std::uint64_t body{};
  /// A summary for the output, such as `"term 3, index 7"`.
  std::optional<std::string> note{};

  void for_each_field(this auto& self, auto visit) {
    visit("to", self.to);
    visit("type", self.type);
    visit("body", self.body);
    visit("note", self.note);
  }
};

/// A pending job in a response.
struct ListedJob {
  /// A number that is unique among the member's pending jobs.
  std::uint64_t id{};
  /// `write` stores entries or a vote. `snapshot` builds, stores or installs one. `apply` applies
  /// committed entries.
  JobKind kind{};
  /// `true` if the command `fail` may name it.
  std::optional<bool> can_fail{};
  /// A summary for the output, such as `"entries 4 to 6"`.
  std::optional<std::string> note{};

  void for_each_field(this auto& self, auto visit) {
    visit("id", self.id);
    visit("kind", self.kind);
    visit("canFail", self.can_fail);
    visit("note", self.note);
  }
};

/// The part of a response that the kit fills in.
struct Output {
  /// The messages that the member has sent since its last response. The reply to an RPC is a
  /// message too. Deliver a member's messages to itself inside the adapter.
  std::vector<SentMessage> sent{};
  /// The writes that were reported to their clients as successful during this command.
  std::optional<std::vector<std::uint64_t>> acked{};
  /// The writes whose clients were told that they will never be applied.
  std::optional<std::vector<std::uint64_t>> refused{};
  /// The writes and reads whose clients got any other error, such as a timeout or a lost
  /// leadership. Such a write may still be applied.
  std::optional<std::vector<std::uint64_t>> unknown{};
  /// `[id, length]` for each read that completed during this command. `length` is the number of
  /// applied writes that the read saw.
  std::optional<std::vector<std::vector<std::uint64_t>>> reads{};
  /// While the member is stalled, the pending jobs that may complete next, oldest first. Omit a job
  /// that must wait for another.
  std::optional<std::vector<ListedJob>> jobs{};
  /// A tag for each known bug that made the member act wrongly during this command. It may
  /// accompany `panic`. A known failure whose run has a tag suppresses only runs with that tag.
  std::optional<std::vector<std::string>> triggered{};
  /// The errors that the library or its runtime logged during this command and survived, each with
  /// its stack if it has one. They are not failures. quorate counts them, and shows the first.
  std::optional<std::vector<std::string>> errors{};

  void for_each_field(this auto& self, auto visit) {
    visit("sent", self.sent);
    visit("acked", self.acked);
    visit("refused", self.refused);
    visit("unknown", self.unknown);
    visit("reads", self.reads);
    visit("jobs", self.jobs);
    visit("triggered", self.triggered);
    visit("errors", self.errors);
  }
};
// END PROTOCOL TYPES
// clang-format on

using Duration = std::chrono::nanoseconds;

/// What is the same in all runs.
struct Settings {
  Hello hello;
  /// How far the command "tick" moves a member's clock.
  Duration tick;
  /// Each option is on in half of the runs, unless a flag such as --pre-vote or --no-pre-vote fixes
  /// it.
  std::vector<std::string> options{};
  /// When a client gives up on its request. Set it only if the library leaves timeouts to its user,
  /// since it would hide a library that forgets a client.
  std::optional<std::uint64_t> request_ticks{};
};

/// A new cluster. Its members are numbered from 1, and `options` has those that are on in this run.
struct Setup {
  std::vector<std::uint64_t> members;
  std::vector<std::uint64_t> voters;
  std::set<std::string> options;
};

/// A member's first role. It is `standby` only if `hello` does not list `join`.
enum class Role { voter, learner, standby };

/// What a member sends. `type` and `note` only appear in reports.
template <class M>
struct Message {
  std::string type;
  std::string note;
  M body;
};

/// A message that has arrived. The network may duplicate it, so never change what `body` points to.
template <class M>
struct Received {
  std::uint64_t from;
  M body;
  /// Identifies the message for `Host::reply`.
  std::uint64_t position;
};

/// Background work. While its member is stalled, quorate decides when it ends, and a crash loses
/// it.
struct Job {
  JobKind kind = JobKind::write;
  std::string note{};
  /// The jobs of one queue end in the order in which they began.
  std::string queue{};
  /// Lets quorate end the job with an I/O error.
  bool can_fail = false;
};

/// Is called when a job may take effect, or with false if the job has failed.
using JobCallback = std::function<void(bool succeeded)>;

/// One start of a member. Its destructor never runs: a restart is a crash, and the kit frees its
/// memory.
template <class M>
class Member {
 public:
  virtual void receive(const Received<M>& message) = 0;
  /// Handles `propose`, and the optional commands that the kit leaves to the library.
  virtual void perform(Op op, std::uint64_t arg) = 0;
  virtual State describe() = 0;
  /// For a library that counts ticks instead of setting timers.
  virtual void tick() {}
  /// Releases what is not memory, such as file descriptors, after a crash. It must write nothing.
  virtual void discard() {}
  virtual ~Member() = default;
};

template <class M>
class Host;

/// Starts a member from its storage, and returns it from `new`.
template <class M>
using Start = std::function<Member<M>*(Host<M>&)>;

/// Returns the seed of the current command. `rand` and `random` already follow it.
inline std::uint64_t seed();

/// Reports an error that the library has logged and survived, with the caller's stack.
inline void log_error(std::string_view text);

/// Ends the command with a panic. A failed `assert` or an uncaught exception does the same.
[[noreturn]] inline void panic(std::string_view text);

namespace detail {

struct Write {
  std::string file;
  std::any record;
  bool is_synced = false;
};

/// All of a member that survives a restart.
struct Machine {
  Role role = Role::standby;
  Duration clock{};
  /// The writes to all files, oldest first.
  std::deque<Write> disk;
};

template <class M>
struct Cluster {
  struct Envelope {
    M body;
    /// For a reply, the position of its request.
    std::optional<std::uint64_t> reply_to;
  };

  const Settings& settings;
  Start<M> start;
  std::map<std::uint64_t, Machine> machines{};
  /// A message never leaves the process. quorate gets its position in this list as its body.
  std::deque<Envelope> messages{};
  std::map<std::uint64_t, Host<M>*> hosts{};
};

template <class M>
class Server;

/// What is known about the command that is running. Only one member runs at a time.
inline struct Step {
  std::uint64_t seed = 0;
  /// Counts up before and after each command, so it is odd while one is running.
  std::atomic<std::uint64_t> phase = 0;
  Output output;
  /// A panic or an escape, as its field's name and its text. It replaces the rest of the response.
  std::optional<std::pair<const char*, std::string>> failure;
  /// Where a failure ends the command.
  std::jmp_buf end;
} step;

/// Is set on the main thread while a member's code may run.
inline thread_local constinit const Machine* running_machine = nullptr;

[[noreturn]] inline void fail(const char* field, std::string_view text);

template <class T>
void append(std::optional<std::vector<T>>& list, std::type_identity_t<T> item) {
  if (!list) list.emplace();
  list->push_back(std::move(item));
}

}  // namespace detail

/// A list of records on a simulated disk, which grows at its end like a write-ahead log.
///
/// A power loss keeps only the records that were synced. A torn one may keep further records, but
/// never one that follows a lost record of the same file.
template <class R>
class File {
 public:
  using Submit = std::function<void(Job, JobCallback)>;

  File(std::string name, std::deque<detail::Write>& disk, Submit submit)
      : name_(std::move(name)), disk_(disk), submit_(std::move(submit)) {}

  /// Returns the records, whether or not they are synced.
  std::vector<R> read() const {
    std::vector<R> records;
    for (const auto& write : disk_) {
      if (write.file == name_) records.push_back(std::any_cast<const R&>(write.record));
    }
    return records;
  }

  /// Adds a copy of the record, without syncing it. Never change what the record points to.
  void append(R record) { disk_.push_back({name_, std::move(record)}); }

  /// Makes the records so far durable, like fsync. This is a job of the kind `write`.
  void sync(std::string note, JobCallback on_end, bool can_fail = false) {
    Job job{.note = std::move(note), .queue = "file " + name_, .can_fail = can_fail};
    submit_(job, [&disk = disk_, name = name_, count = disk_.size(), on_end](bool succeeded) {
      for (std::size_t i = 0; succeeded && i < count; i++)
        disk[i].is_synced |= disk[i].file == name;
      on_end(succeeded);
    });
  }

 private:
  std::string name_;
  std::deque<detail::Write>& disk_;
  Submit submit_;
};

/// The outside world of one start of a member: its network, its clock, its clients and its disk.
/// No method calls a callback before it returns, so a library is never re-entered.
template <class M>
class Host {
 public:
  std::uint64_t id() const { return started_by_.member; }
  Role role() const { return machine_.role; }
  /// Returns `restart`, `crash` or `torn_restart`, for an adapter that simulates a disk by itself.
  const RawCommand& started_by() const { return started_by_; }

  /// Puts a message on the network.
  void send(std::uint64_t to, Message<M> message) { post(to, std::move(message), std::nullopt); }

  /// Sends a request. `on_reply` gets its reply, or nothing after the timeout.
  void call(std::uint64_t to, Message<M> request, Duration timeout,
            std::function<void(std::optional<M>)> on_reply) {
    auto position = post(to, std::move(request), std::nullopt);
    calls_by_position_[position] = std::move(on_reply);
    set_timeout(timeout, [this, position] { end_call(position, std::nullopt); });
  }

  /// Replies to a `call`.
  void reply(const Received<M>& request, Message<M> message) {
    post(request.from, std::move(message), request.position);
  }

  /// Runs the action once, after the delay. Returns an ID for `clear_timer`.
  std::uint64_t set_timeout(Duration delay, std::function<void()> action) {
    timers_.emplace(machine_.clock + delay, Timer{++last_id_, std::nullopt, std::move(action)});
    return last_id_;
  }

  /// Runs the action after each period. Returns an ID for `clear_timer`.
  std::uint64_t set_interval(Duration period, std::function<void()> action) {
    timers_.emplace(machine_.clock + period, Timer{++last_id_, period, std::move(action)});
    return last_id_;
  }

  void clear_timer(std::uint64_t timer_id) {
    std::erase_if(timers_, [&](const auto& entry) { return entry.second.id == timer_id; });
  }

  /// Opens a file on the member's simulated disk. It is empty at first.
  template <class R>
  File<R> open_file(std::string name) {
    return {std::move(name), machine_.disk, std::bind_front(&Host::submit, this)};
  }

  /// Begins background work, such as applying entries. Its effect belongs in `on_end`.
  void submit(Job job, JobCallback on_end) {
    jobs_by_id_.emplace(++last_id_, PendingJob{std::move(job), std::move(on_end)});
  }

  /// Tells the client of a write that it succeeded. Like the next three methods, it does nothing
  /// unless that client is waiting at this member. So a state machine may call it for every write.
  void ack(std::uint64_t write) {
    if (remove_client(write)) detail::append(detail::step.output.acked, write);
  }

  /// Tells the client of a write that it will never be applied.
  void refuse(std::uint64_t write) {
    if (remove_client(write)) detail::append(detail::step.output.refused, write);
  }

  /// Tells the client of a write or a read that its outcome is unknown.
  void give_up(std::uint64_t request) {
    if (remove_client(request)) detail::append(detail::step.output.unknown, request);
  }

  /// Tells the client of a read how many writes it saw.
  void answer_read(std::uint64_t read, std::uint64_t length) {
    if (remove_client(read)) detail::append(detail::step.output.reads, {read, length});
  }

  /// Marks this step as the one in which a known bug triggers.
  void tag(std::string bug) { detail::append(detail::step.output.triggered, std::move(bug)); }

  // An adapter needs nothing below this line, apart from `serve` at the end of the file.

 private:
  friend class detail::Server<M>;

  struct Timer {
    std::uint64_t id;
    std::optional<Duration> period;
    std::function<void()> action;
  };

  struct PendingJob {
    Job job;
    JobCallback on_end;
  };

  Host(detail::Cluster<M>& cluster, const RawCommand& command, std::uint32_t heap_owner)
      : cluster_(cluster),
        machine_(cluster.machines.at(command.member)),
        started_by_(command),
        heap_owner_(heap_owner) {}

  /// Runs a command until the member is idle. The rest of the response is in `step.output`.
  State respond(const RawCommand& command) {
    using enum Op;
    switch (command.op) {
      case restart:
      case crash:
      case torn_restart:
      case join:
        start();
        break;
      case tick:
        pass_tick();
        break;
      case deliver:
        receive(*command.from, *command.body);
        break;
      case stall:
      case sync:
        is_stalled_ = command.op == stall;
        break;
      case finish:
      case fail:
        end_job(command.arg, command.op == finish);
        break;
      default:
        perform(command.op, command.arg);
    }
    run_until_idle();

    list_next_jobs();
    return member_ ? member_->describe() : State{.voters = std::vector<std::uint64_t>{}};
  }

  void start() {
    bool must_join =
        role() == Role::standby && std::ranges::contains(cluster_.settings.hello.ops, Op::join);
    if (!must_join) member_ = cluster_.start(*this);
  }

  void pass_tick() {
    auto end = machine_.clock + cluster_.settings.tick;
    while (fire_next_timer(end)) run_until_idle();
    machine_.clock = end;

    ticks_++;
    if (auto limit = cluster_.settings.request_ticks) {
      for (auto [request, arrival] : auto(arrival_ticks_by_request_)) {
        if (ticks_ - arrival >= *limit) give_up(request);
      }
    }
    if (member_) member_->tick();
  }

  void receive(std::uint64_t from, std::uint64_t position) {
    const auto& envelope = cluster_.messages.at(position);
    if (envelope.reply_to) {
      end_call(*envelope.reply_to, envelope.body);
    } else if (member_) {
      member_->receive({from, envelope.body, position});
    }
  }

  void perform(Op op, std::uint64_t arg) {
    if (op == Op::propose || op == Op::read) arrival_ticks_by_request_[arg] = ticks_;

    if (member_) {
      member_->perform(op, arg);
    } else if (op == Op::propose) {
      refuse(arg);
    } else if (op == Op::read) {
      give_up(arg);
    }
  }

  void run_until_idle() {
    while (true) {
      if (fire_next_timer(machine_.clock)) continue;
      if (is_stalled_ || jobs_by_id_.empty()) return;
      end_job(jobs_by_id_.begin()->first, true);
    }
  }

  /// Moves the clock to the next timer and fires it. Returns false if none is due by `limit`.
  bool fire_next_timer(Duration limit) {
    if (timers_.empty() || timers_.begin()->first > limit) return false;
    auto entry = timers_.extract(timers_.begin());
    const Timer& timer = entry.mapped();

    machine_.clock = std::max(machine_.clock, entry.key());
    if (timer.period) timers_.emplace(machine_.clock + *timer.period, timer);
    timer.action();
    return true;
  }

  void end_job(std::uint64_t job_id, bool succeeded) {
    if (auto entry = jobs_by_id_.extract(job_id)) entry.mapped().on_end(succeeded);
  }

  void end_call(std::uint64_t position, std::optional<M> result) {
    if (auto entry = calls_by_position_.extract(position)) entry.mapped()(std::move(result));
  }

  void list_next_jobs() const {
    std::set<std::string_view> queues;
    for (const auto& [job_id, pending] : jobs_by_id_) {
      const Job& job = pending.job;
      if (!queues.insert(job.queue).second) continue;
      detail::append(detail::step.output.jobs, {job_id, job.kind, job.can_fail, job.note});
    }
  }

  /// Returns the message's position.
  std::uint64_t post(std::uint64_t to, Message<M> message, std::optional<std::uint64_t> reply_to) {
    check_caller();
    std::uint64_t position = cluster_.messages.size();
    cluster_.messages.push_back({std::move(message.body), reply_to});
    detail::step.output.sent.push_back({to, message.type, position, message.note});
    return position;
  }

  /// Returns whether the client was waiting.
  bool remove_client(std::uint64_t request) {
    check_caller();
    return arrival_ticks_by_request_.erase(request) > 0;
  }

  void check_caller() const {
    if (detail::running_machine == &machine_) return;
    detail::fail("escaped", "n" + std::to_string(id()) + " was used by another thread or member");
  }

  detail::Cluster<M>& cluster_;
  detail::Machine& machine_;
  RawCommand started_by_;
  std::uint32_t heap_owner_;
  /// Is null until the member has started.
  Member<M>* member_ = nullptr;
  /// By the time at which they are due. Those that are due together fire in the order they were
  /// set.
  std::multimap<Duration, Timer> timers_;
  std::map<std::uint64_t, PendingJob> jobs_by_id_;
  std::map<std::uint64_t, std::function<void(std::optional<M>)>> calls_by_position_;
  std::map<std::uint64_t, std::uint64_t> arrival_ticks_by_request_;
  std::uint64_t ticks_ = 0;
  std::uint64_t last_id_ = 0;
  bool is_stalled_ = false;
};

// The heap
//
// A crashed member must not run its destructors, which could flush what it forgot to sync. But a
// search restarts members millions of times, so their memory must not leak. So each block of the
// heap records the start that allocated it.
//
// We cannot just free all blocks of a crashed start. Some are still in use, such as a message in
// flight or a logger that the library creates on first use. So we free them as a conservative
// garbage collector does: a block stays if any word outside the crashed starts' blocks could be a
// pointer that leads to it.

extern "C" void* __libc_malloc(std::size_t);
extern "C" void __libc_free(void*);
extern "C" void* __libc_stack_end;

namespace detail {

/// Precedes the memory that `malloc` returns.
struct alignas(16) Block {
  Block* previous;
  Block* next;
  std::size_t size;
  /// Identifies a start of a member. It is 0 for a block of the process.
  std::uint32_t owner;
  /// The bytes between glibc's allocation and this header, which align the memory.
  std::uint32_t padding;

  static Block* of(void* memory) { return static_cast<Block*>(memory) - 1; }
  std::uintptr_t address() const { return reinterpret_cast<std::uintptr_t>(this + 1); }
};

inline constinit Block all_blocks{&all_blocks, &all_blocks, 0, 0, 0};
inline constinit std::size_t heap_bytes = 0;
inline thread_local constinit std::uint32_t current_heap_owner = 0;

/// A thread that the process starts outside any member, such as a logger's, uses the heap too.
inline constinit std::atomic_flag is_heap_locked;

struct HeapLock {
  HeapLock() {
    while (is_heap_locked.test_and_set(std::memory_order_acquire)) sched_yield();
  }
  ~HeapLock() { is_heap_locked.clear(std::memory_order_release); }
};

inline void* allocate(std::size_t size, std::size_t alignment = alignof(Block)) {
  std::size_t slack = std::max(alignment, alignof(Block)) - alignof(Block);
  void* start = size > PTRDIFF_MAX ? nullptr : __libc_malloc(sizeof(Block) + slack + size);
  if (start == nullptr) {
    errno = ENOMEM;
    return nullptr;
  }
  auto padding =
      -(reinterpret_cast<std::uintptr_t>(start) + sizeof(Block)) % (slack + alignof(Block));
  auto* block = reinterpret_cast<Block*>(static_cast<char*>(start) + padding);

  HeapLock lock;
  *block = {&all_blocks, all_blocks.next, size, current_heap_owner,
            static_cast<std::uint32_t>(padding)};
  block->next->previous = block;
  all_blocks.next = block;
  heap_bytes += sizeof(Block) + size;
  return block + 1;
}

/// The caller holds the heap's lock.
inline void release(Block* block) {
  block->previous->next = block->next;
  block->next->previous = block->previous;
  heap_bytes -= sizeof(Block) + block->size;
  __libc_free(reinterpret_cast<char*>(block) - block->padding);
}

/// Frees the blocks of crashed starts that nothing points to.
class Collector {
 public:
  static void run(const std::set<std::uint32_t>& running_owners) {
    HeapLock lock;
    Collector collector;
    auto is_orphan = [&](Block* block) {
      return block->owner && !running_owners.contains(block->owner);
    };

    for (auto* block = all_blocks.next; block != &all_blocks; block = block->next) {
      if (is_orphan(block)) collector.orphans_.push_back({block, false});
    }
    std::ranges::sort(collector.orphans_, {}, &Orphan::block);

    for (auto* block = all_blocks.next; block != &all_blocks; block = block->next) {
      if (!is_orphan(block)) collector.unscanned_.push_back(block);
    }
    collector.scan_stack_and_globals();
    collector.scan_reachable_blocks();

    for (auto [block, is_reachable] : collector.orphans_) {
      if (!is_reachable) release(block);
    }
  }

 private:
  struct Orphan {
    Block* block;
    bool is_reachable;
  };

  /// The collector's own lists must stay out of the heap that it scans.
  template <class T>
  struct RawAllocator {
    using value_type = T;
    T* allocate(std::size_t count) { return static_cast<T*>(__libc_malloc(count * sizeof(T))); }
    void deallocate(T* memory, std::size_t) { __libc_free(memory); }
  };

  void scan_stack_and_globals() {
    // This spills the registers, which may hold the only pointer to a block, onto the stack.
    __builtin_unwind_init();
    char marker = 0;
    auto stack_top = reinterpret_cast<std::uintptr_t>(&marker);
    scan(stack_top, reinterpret_cast<std::uintptr_t>(__libc_stack_end) - stack_top);

    auto scan_library = [](dl_phdr_info* library, std::size_t, void* context) {
      auto& collector = *static_cast<Collector*>(context);
      for (const auto& segment : std::span(library->dlpi_phdr, library->dlpi_phnum)) {
        if (segment.p_type == PT_LOAD && (segment.p_flags & PF_W)) {
          collector.scan(library->dlpi_addr + segment.p_vaddr, segment.p_memsz);
        } else if (segment.p_type == PT_TLS && library->dlpi_tls_data) {
          collector.scan(reinterpret_cast<std::uintptr_t>(library->dlpi_tls_data), segment.p_memsz);
        }
      }
      return 0;
    };
    dl_iterate_phdr(scan_library, this);
  }

  void scan_reachable_blocks() {
    while (!unscanned_.empty()) {
      Block* block = unscanned_.back();
      unscanned_.pop_back();
      scan(block->address(), block->size);
    }
  }

  /// Marks each orphan that a word of this memory points into, or just behind.
  void scan(std::uintptr_t start, std::size_t size) {
    constexpr auto word_size = sizeof(std::uintptr_t);
    auto address_of = [](const Orphan& orphan) { return orphan.block->address(); };

    for (auto at = start + -start % word_size; at + word_size <= start + size; at += word_size) {
      std::uintptr_t word;
      std::memcpy(&word, reinterpret_cast<void*>(at), word_size);
      auto following = std::ranges::upper_bound(orphans_, word, {}, address_of);
      if (following == orphans_.begin()) continue;

      auto& [block, is_reachable] = *std::prev(following);
      if (is_reachable || word > block->address() + block->size) continue;
      is_reachable = true;
      unscanned_.push_back(block);
    }
  }

  /// The blocks of crashed starts, by address.
  std::vector<Orphan, RawAllocator<Orphan>> orphans_;
  std::vector<Block*, RawAllocator<Block*>> unscanned_;
};

// JSON. C++ has no standard library for it, and the kit must stay one header without dependencies.

inline void write_json(std::string& out, std::string_view text) {
  out += '"';
  for (unsigned char c : text) {
    // The text may not be UTF-8, so we treat each byte as a character of its own.
    if (c < ' ' || c > '~' || c == '"' || c == '\\') {
      out += {'\\', 'u', '0', '0', "0123456789abcdef"[c / 16], "0123456789abcdef"[c % 16]};
    } else {
      out += static_cast<char>(c);
    }
  }
  out += '"';
}

template <class T>
void write_json(std::string& out, const T& value)
  requires(!std::convertible_to<T, std::string_view>);

/// Replaces the comma after the last element, if there is one, by the closing bracket.
inline void close_json(std::string& out, char bracket) {
  if (out.back() == ',') out.pop_back();
  out += bracket;
}

/// Writes `"name":value,` for each field that has a value.
inline void write_fields(std::string& out, const auto& object) {
  object.for_each_field([&](std::string_view name, const auto& value) {
    auto write_field = [&](const auto& present) {
      write_json(out, name);
      write_json(out += ':', present);
      out += ',';
    };
    if constexpr (!requires { value.has_value(); }) {
      write_field(value);
    } else if (value) {
      write_field(*value);
    }
  });
}

template <class T>
void write_json(std::string& out, const T& value)
  requires(!std::convertible_to<T, std::string_view>)
{
  if constexpr (std::same_as<T, bool>) {
    out += value ? "true" : "false";
  } else if constexpr (std::integral<T>) {
    out += std::to_string(value);
  } else if constexpr (std::is_enum_v<T>) {
    write_json(out, list_names(value)[std::to_underlying(value)]);
  } else if constexpr (std::ranges::range<T>) {
    out += '[';
    for (const auto& item : value) {
      write_json(out, item);
      out += ',';
    }
    close_json(out, ']');
  } else {
    write_fields(out += '{', value);
    close_json(out, '}');
  }
}

inline std::string format_one_field(std::string_view name, std::string_view text) {
  std::string json = "{";
  write_json(json, name);
  write_json(json += ':', text);
  return json + '}';
}

/// Removes one key or value from the front of `json`, with the colon, comma or brace after it.
/// Returns it without its quotes. It may be an object or an array, in a field that a later release
/// has added.
inline std::string_view take_json_value(std::string_view& json) {
  std::size_t end = 0;
  bool is_in_string = false;
  for (int depth = 0; end < json.size(); end++) {
    char c = json[end];
    if (is_in_string) {
      if (c == '\\') end++;
      is_in_string = c != '"';
    } else if (depth == 0 && (c == ':' || c == ',' || c == '}')) {
      break;
    } else {
      is_in_string = c == '"';
      depth += (c == '{' || c == '[') - (c == '}' || c == ']');
    }
  }

  auto value = json.substr(0, end);
  json.remove_prefix(std::min(end + 1, json.size()));
  value.remove_prefix(std::min(value.find_first_not_of(" \t\r\""), value.size()));
  return value.substr(0, value.find_last_not_of(" \t\r\"") + 1);
}

inline void parse_value(std::string_view text, std::uint64_t& number) {
  std::from_chars(text.data(), text.data() + text.size(), number);
}

inline void parse_value(std::string_view text, std::optional<std::uint64_t>& number) {
  parse_value(text, number.emplace());
}

inline void parse_value(std::string_view text, Op& op) {
  auto names = list_names(op);
  op = static_cast<Op>(std::ranges::find(names, text) - names.begin());
}

inline RawCommand parse_command(std::string_view line) {
  RawCommand command;
  line.remove_prefix(line.find('{') + 1);
  while (!line.empty()) {
    auto key = take_json_value(line);
    auto text = take_json_value(line);
    command.for_each_field([&](std::string_view name, auto& value) {
      if (name == key) parse_value(text, value);
    });
  }
  return command;
}

// Panics, crashes, and code that escapes the kit

/// Standard output as quorate reads it. Whatever the library prints goes to standard error instead.
inline std::FILE* responses = nullptr;

/// Turns "void (anonymous namespace)::Log::cut<int>(int) const" into "Log::cut".
inline std::string shorten_function_name(std::string name) {
  constexpr std::string_view anonymous = "(anonymous namespace)::";
  for (std::size_t at; (at = name.find(anonymous)) != name.npos;) name.erase(at, anonymous.size());
  name.erase(std::min(name.find_first_of("(<"), name.size()));
  name.erase(0, name.rfind(' ') + 1);
  return name.empty() ? "?" : name;
}

inline bool is_in_runtime_library(const std::stacktrace_entry& frame) {
  Dl_info info;
  if (!dladdr(reinterpret_cast<void*>(frame.native_handle()), &info)) return false;
  std::string_view path = info.dli_fname;
  return path.contains("/libc.so") || path.contains("/libstdc++.") || path.contains("/libgcc_s.");
}

/// Omits the frames of the kit and the standard library. Also omits directories, since the text is
/// saved in files that other people get.
inline std::string format_stack() {
  auto owner = std::exchange(current_heap_owner, 0);
  std::string text;
  for (const auto& frame : std::stacktrace::current(0, 64)) {
    auto path = frame.source_file();
    auto file = path.substr(path.rfind('/') + 1);
    bool is_standard = path.contains("/c++/") || is_in_runtime_library(frame);
    if (file.empty() || file == "kit.hpp" || is_standard) continue;
    text += "\n    at " + shorten_function_name(frame.description()) + " (" + file + ":" +
            std::to_string(frame.source_line()) + ")";
  }
  current_heap_owner = owner;
  return text.empty() ? "\n    (build with -g to see the stack)" : text;
}

[[noreturn]] inline void respond_and_exit(const char* field, std::string_view text) {
  std::fprintf(responses ? responses : stderr, "%s\n", format_one_field(field, text).c_str());
  std::fflush(nullptr);
  std::_Exit(2);
}

/// Jumps out of the command. An exception would run destructors, and could not pass `noexcept`
/// code.
inline void fail(const char* field, std::string_view text) {
  std::string message = std::string(text) + format_stack();
  bool is_in_command = step.phase % 2 == 1 && gettid() == getpid();
  if (!is_in_command) respond_and_exit(field, message);

  step.failure.emplace(field, std::move(message));
  std::longjmp(step.end, 1);
}

/// The kit catches no exception. So the stack is not unwound, and still shows where one was thrown.
inline void report_uncaught_exception() {
  if (!std::current_exception()) panic("std::terminate was called");

  std::string text = abi::__cxa_demangle(abi::__cxa_current_exception_type()->name(), {}, {}, {});
  try {
    throw;
  } catch (const std::exception& error) {
    text += std::string(": ") + error.what();
  } catch (...) {
  }
  abi::__cxa_end_catch();
  panic(text);
}

/// The memory may be corrupt, so the process must end. quorate takes that for a panic too.
inline void report_crash(int signal) {
  is_heap_locked.clear();
  std::fflush(nullptr);
  std::fprintf(stderr, "panic: %s%s\n", strsignal(signal), format_stack().c_str());
  std::raise(signal);
}

inline bool is_debugged() {
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("TracerPid:")) return !line.ends_with("\t0");
  }
  return false;
}

/// Ends the process if one command has used no CPU time since the last alarm. A mutex or a
/// condition variable then blocks the only thread that runs members. An endless loop does use CPU
/// time, and quorate reports it as a hang of the library.
inline void check_for_lock(int) {
  static std::uint64_t previous_phase;
  static std::clock_t previous_cpu_time;
  std::clock_t cpu_time = std::clock();
  std::clock_t used_cpu_time = cpu_time - std::exchange(previous_cpu_time, cpu_time);
  bool is_same_command =
      std::exchange(previous_phase, step.phase) == step.phase && step.phase % 2 == 1;

  if (is_same_command && used_cpu_time < CLOCKS_PER_SEC / 500 && !is_debugged()) {
    respond_and_exit("escaped", "a member is blocked, as on a lock" + format_stack());
  }
}

inline void install_handlers() {
  std::set_terminate(report_uncaught_exception);

  // After a stack overflow, the handler needs a stack of its own.
  constexpr std::size_t stack_size = 1 << 20;
  stack_t stack{.ss_sp = __libc_malloc(stack_size), .ss_flags = 0, .ss_size = stack_size};
  sigaltstack(&stack, nullptr);

  struct sigaction action{};
  action.sa_handler = report_crash;
  action.sa_flags = SA_ONSTACK | SA_RESETHAND;
  for (int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT}) sigaction(signal, &action, nullptr);

  action.sa_handler = check_for_lock;
  action.sa_flags = SA_RESTART;
  sigaction(SIGALRM, &action, nullptr);
  itimerval every_two_seconds{.it_interval = {2, 0}, .it_value = {2, 0}};
  setitimer(ITIMER_REAL, &every_two_seconds, nullptr);
}

/// Returns the C library's function of this name, which the kit has replaced.
template <auto& replacement>
auto& find_original(const char* name) {
  static auto* original = reinterpret_cast<decltype(&replacement)>(dlsym(RTLD_NEXT, name));
  return *original;
}

/// Returns the original function, but only outside a member.
template <auto& replacement>
auto& refuse_in_member(const char* name) {
  if (running_machine)
    fail("escaped", std::string("a member called ") + name + ", which the kit cannot simulate");
  return find_original<replacement>(name);
}

// Clusters

template <class M>
class Server {
 public:
  using Reset = std::function<Start<M>(const Setup&)>;

  Server(Settings settings, std::vector<std::string> flags, Reset reset)
      : settings_(std::move(settings)), flags_(std::move(flags)), reset_(std::move(reset)) {
    settings_.hello.version = 1;
    settings_.hello.clusters = true;
  }

  std::string respond(const RawCommand& command) {
    step.seed = command.seed;
    step.output = {};
    step.failure.reset();
    // glibc treats the seeds 0 and 1 alike.
    std::srand(static_cast<unsigned>(command.seed) + 1);

    step.phase++;
    if (setjmp(step.end) == 0) response_ = dispatch(command);
    step.phase++;
    running_machine = nullptr;
    current_heap_owner = 0;

    return step.failure ? format_one_field(step.failure->first, step.failure->second) : response_;
  }

 private:
  std::string dispatch(const RawCommand& command) {
    std::string json = "{";
    if (command.op == Op::hello) {
      write_fields(json, settings_.hello);
    } else if (command.op == Op::reset) {
      return format_one_field("note", reset_cluster(command));
    } else {
      Host<M>& host = prepare_host(*clusters_.at(command.cluster), command);
      running_machine = &host.machine_;
      current_heap_owner = host.heap_owner_;
      write_fields(json, host.respond(command));
      write_fields(json, step.output);
    }
    close_json(json, '}');
    return json;
  }

  /// Returns the names of the options that are on.
  std::string reset_cluster(const RawCommand& command) {
    if (auto old = clusters_.extract(command.cluster)) {
      for (auto [id, host] : old.mapped()->hosts) abandon(*host);
    }

    Setup setup;
    std::string note;
    for (const auto& name : settings_.options) {
      bool is_drawn = std::rand() < RAND_MAX / 2 && !std::ranges::contains(flags_, "--no-" + name);
      if (!is_drawn && !std::ranges::contains(flags_, "--" + name)) continue;
      setup.options.insert(name);
      note += (note.empty() ? "" : ", ") + name;
    }
    for (std::uint64_t id = 1; id <= command.member; id++) setup.members.push_back(id);
    setup.voters.assign(setup.members.begin(), setup.members.begin() + command.arg);

    auto cluster = std::make_unique<Cluster<M>>(settings_, reset_(setup));
    for (auto id : setup.members)
      cluster->machines[id].role = id <= command.arg ? Role::voter : Role::standby;
    clusters_[command.cluster] = std::move(cluster);
    return note;
  }

  /// Applies the command's effect on the machine, and returns the host that runs the command.
  Host<M>& prepare_host(Cluster<M>& cluster, const RawCommand& command) {
    Machine& machine = cluster.machines.at(command.member);
    Host<M>*& host = cluster.hosts[command.member];

    if (command.op == Op::join) machine.role = command.arg == 0 ? Role::voter : Role::learner;
    if (command.op == Op::restart) lose_power(machine, 0);
    if (command.op == Op::torn_restart) lose_power(machine, command.arg);
    if (command.op == Op::restart || command.op == Op::torn_restart || command.op == Op::crash) {
      if (host) abandon(*std::exchange(host, nullptr));
      free_crashed_members();
      running_owners_.insert(++last_owner_);
      current_heap_owner = last_owner_;
      host = new Host<M>(cluster, command, last_owner_);
    }
    return *host;
  }

  /// Keeps the unsynced write number i only if bit i of `kept_writes` is set.
  static void lose_power(Machine& machine, std::uint64_t kept_writes) {
    std::set<std::string> torn_files;
    for (Write& write : machine.disk) {
      if (write.is_synced) continue;
      if (kept_writes % 2 == 0) torn_files.insert(write.file);
      write.is_synced = !torn_files.contains(write.file);
      kept_writes >>= 1;
    }
    std::erase_if(machine.disk, [](const Write& write) { return !write.is_synced; });
  }

  void abandon(Host<M>& host) {
    if (host.member_) host.member_->discard();
    running_owners_.erase(host.heap_owner_);
  }

  /// A collection scans the whole heap. So we wait until that has doubled, which keeps its cost per
  /// allocated byte constant.
  void free_crashed_members() {
    constexpr std::size_t min_garbage_bytes = 4 << 20;
    if (heap_bytes < 2 * bytes_after_collection_ + min_garbage_bytes) return;
    Collector::run(running_owners_);
    bytes_after_collection_ = heap_bytes;
  }

  Settings settings_;
  std::vector<std::string> flags_;
  Reset reset_;
  std::map<std::uint64_t, std::unique_ptr<Cluster<M>>> clusters_;
  std::string response_;
  std::set<std::uint32_t> running_owners_;
  std::uint32_t last_owner_ = 0;
  std::size_t bytes_after_collection_ = 0;
};

inline std::vector<std::string> parse_flags(int argc, char** argv, const Settings& settings) {
  std::vector<std::string> flags(argv + 1, argv + argc);
  for (const auto& flag : flags) {
    auto is_named = [&](const auto& name) { return flag == "--" + name || flag == "--no-" + name; };
    if (std::ranges::any_of(settings.options, is_named)) continue;
    std::fprintf(stderr, "The flag %s names no option of this adapter.\n", flag.c_str());
    std::exit(2);
  }
  return flags;
}

}  // namespace detail

inline std::uint64_t seed() { return detail::step.seed; }

inline void log_error(std::string_view text) {
  detail::append(detail::step.output.errors, std::string(text) + detail::format_stack());
}

inline void panic(std::string_view text) { detail::fail("panic", text); }

/// Responds to the commands on standard input, until that is closed. `reset` prepares a new
/// cluster, and returns the function that starts or restarts one of its members.
template <class M>
void serve(int argc, char** argv, const Settings& settings,
           std::function<Start<M>(const Setup&)> reset) {
  using namespace detail;
  Server<M> server(settings, parse_flags(argc, argv, settings), std::move(reset));
  responses = fdopen(dup(STDOUT_FILENO), "w");
  dup2(STDERR_FILENO, STDOUT_FILENO);
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  install_handlers();

  // Commands arrive in batches, and one write for all of their responses is faster.
  std::string input;
  std::array<char, 1 << 16> chunk;
  for (ssize_t size; (size = read(STDIN_FILENO, chunk.data(), chunk.size())) > 0;) {
    input.append(chunk.data(), size);
    std::size_t start = 0;
    for (std::size_t end; (end = input.find('\n', start)) != input.npos; start = end + 1) {
      auto command = parse_command(std::string_view(input).substr(start, end - start));
      std::fprintf(responses, "%s\n", server.respond(command).c_str());
    }
    input.erase(0, start);
    std::fflush(responses);
  }
}

}  // namespace quorate

// Replacements for functions of the C library. A definition in the program takes precedence over
// glibc's, also for the calls in a shared library.

extern "C" {

void __assert_fail(const char* condition, const char*, unsigned, const char*) noexcept {
  quorate::panic(std::string("assertion failed: ") + condition);
}

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  using namespace quorate::detail;
  bool measures_cpu = clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID;
  if (!running_machine || measures_cpu)
    return find_original<clock_gettime>("clock_gettime")(clock, time);

  constexpr std::time_t start_time = 1'577'836'800;  // 1 January 2020
  auto nanoseconds = running_machine->clock.count();
  *time = {start_time + nanoseconds / 1'000'000'000, nanoseconds % 1'000'000'000};
  return 0;
}

int gettimeofday(timeval* result, void*) noexcept {
  timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  *result = {now.tv_sec, now.tv_nsec / 1000};
  return 0;
}

time_t time(time_t* result) noexcept {
  timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (result) *result = now.tv_sec;
  return now.tv_sec;
}

int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*run)(void*),
                   void* argument) noexcept {
  return quorate::detail::refuse_in_member<pthread_create>("pthread_create")(thread, attributes,
                                                                             run, argument);
}

int nanosleep(const timespec* duration, timespec* remaining) {
  return quorate::detail::refuse_in_member<nanosleep>("nanosleep")(duration, remaining);
}

int usleep(useconds_t duration) {
  return quorate::detail::refuse_in_member<usleep>("usleep")(duration);
}

int timerfd_create(clockid_t clock, int flags) noexcept {
  return quorate::detail::refuse_in_member<timerfd_create>("timerfd_create")(clock, flags);
}

int socket(int domain, int type, int protocol) noexcept {
  return quorate::detail::refuse_in_member<socket>("socket")(domain, type, protocol);
}

// AddressSanitizer needs its own heap. With it, the memory of crashed members is never freed.
#ifndef __SANITIZE_ADDRESS__

void* malloc(size_t size) noexcept { return quorate::detail::allocate(size); }

void free(void* memory) noexcept {
  if (memory == nullptr) return;
  quorate::detail::HeapLock lock;
  quorate::detail::release(quorate::detail::Block::of(memory));
}

void* calloc(size_t count, size_t size) noexcept {
  size_t total;
  if (__builtin_mul_overflow(count, size, &total)) total = SIZE_MAX;
  void* memory = quorate::detail::allocate(total);
  return memory ? std::memset(memory, 0, total) : nullptr;
}

size_t malloc_usable_size(void* memory) noexcept {
  return memory ? quorate::detail::Block::of(memory)->size : 0;
}

void* realloc(void* old, size_t size) noexcept {
  void* memory = quorate::detail::allocate(size);
  if (memory && old) {
    std::memcpy(memory, old, std::min(size, malloc_usable_size(old)));
    free(old);
  }
  return memory;
}

void* memalign(size_t alignment, size_t size) noexcept {
  return quorate::detail::allocate(size, alignment);
}

void* aligned_alloc(size_t alignment, size_t size) noexcept { return memalign(alignment, size); }

void* valloc(size_t size) noexcept { return memalign(getpagesize(), size); }

int posix_memalign(void** result, size_t alignment, size_t size) noexcept {
  *result = memalign(alignment, size);
  return *result ? 0 : ENOMEM;
}

#endif

}  // extern "C"
