// Connects the C library in raft.c to quorate: its storage, its transport and its clients' calls.
//
// To test your own library, keep kit.hpp, and rewrite this file. Run it with:
//
//     cmake -B build && cmake --build build
//     npx quorate test -- build/adapter

#include "kit.hpp"
#include "raft.h"

namespace {

using std::to_string;
using Host = quorate::Host<raft_message>;

/// A copy of the library's state. We append each one to a file, so its last record is the current
/// state.
struct SavedState {
  std::uint64_t term = 0;
  std::uint64_t voted_for = 0;
  std::vector<raft_entry> log;
};

/// Adds the type and the note that the report of a failure shows.
quorate::Message<raft_message> label(const raft_message& message) {
  constexpr std::array types{"RequestVote", "VoteReply", "AppendEntries", "AppendReply"};
  auto note = "term " + to_string(message.term);
  if (message.type != RAFT_VOTE_REPLY) note += ", index " + to_string(message.index);
  if (message.type == RAFT_APPEND) note += ", entries " + to_string(message.entry_count);
  if (message.type == RAFT_VOTE_REPLY || message.type == RAFT_APPEND_REPLY) {
    note += message.success ? ", accepted" : ", rejected";
  }
  return {types[message.type], note, message};
}

class Member final : public quorate::Member<raft_message> {
 public:
  Member(Host& host, const quorate::Setup& setup)
      : host_(host), file_(host.open_file<SavedState>("state")) {
    std::uint64_t max_entries = RAFT_MAX_ENTRIES_PER_APPEND;
    if (setup.options.contains("small-appends")) max_entries = 1;
    raft_config config{
        .id = host.id(),
        .voter_count = setup.voters.size(),
        .max_entries_per_append = max_entries,
        .context = this,
        .save = [](void* self, const raft_state* state) { of(self).save(*state); },
        .send = [](void* self, const raft_message* message) { of(self).send(*message); },
        .apply = [](void* self, std::uint64_t value) { of(self).apply(value); },
    };

    auto records = file_.read();
    SavedState saved = records.empty() ? SavedState{} : records.back();
    raft_state state{saved.term, saved.voted_for, saved.log.size(), saved.log.data()};
    node_ = raft_start(&config, &state);
  }

  void tick() override { raft_tick(node_); }

  void receive(const quorate::Received<raft_message>& message) override {
    raft_receive(node_, &message.body);
  }

  /// The kit handles all other commands in `ops`, so this gets only `propose`.
  void perform(quorate::Op, std::uint64_t value) override {
    if (!raft_propose(node_, value)) host_.refuse(value);
  }

  quorate::State describe() override {
    auto [state, role, commit] = raft_get_status(node_);
    std::vector<std::uint64_t> terms;
    for (const auto& entry : std::span(state.log, state.last_index)) terms.push_back(entry.term);
    return {
        .applied = applied_,
        .leader = role == RAFT_LEADER,
        .candidate = role == RAFT_CANDIDATE,
        .term = state.term,
        .vote = state.voted_for,
        .log = terms,
        .commit = commit,
    };
  }

 private:
  static Member& of(void* context) { return *static_cast<Member*>(context); }

  void save(const raft_state& state) {
    file_.append({state.term, state.voted_for, {state.log, state.log + state.last_index}});
    auto note = "term " + to_string(state.term) + ", last index " + to_string(state.last_index);
    file_.sync(note, [this](bool) { raft_saved(node_); });
  }

  void send(const raft_message& message) { host_.send(message.to, label(message)); }

  void apply(std::uint64_t value) {
    applied_.push_back(value);
    host_.ack(value);
  }

  Host& host_;
  quorate::File<SavedState> file_;
  /// The state machine is the list of the numbers that clients have written.
  std::vector<std::uint64_t> applied_;
  raft* node_;
};

}  // namespace

int main(int argc, char** argv) {
  using quorate::Op;
  quorate::Hello hello{
      .election_ticks = RAFT_MAX_ELECTION_TICKS,
      .network = quorate::Network::any,
      .ops = {Op::stall, Op::finish, Op::crash, Op::torn_restart},
      .name = "small-raft",
      .deterministic = true,
  };
  quorate::Settings settings{
      .hello = hello,
      .tick = std::chrono::milliseconds(50),
      .options = {"small-appends"},
  };

  quorate::serve<raft_message>(argc, argv, settings, [](const quorate::Setup& setup) {
    return [setup](Host& host) { return new Member(host, setup); };
  });
}
