// A small Raft library in C, as in Figure 2 of the Raft paper. It stands in for the library that
// you test.
//
// It knows nothing of quorate. Its user calls `raft_tick` once per heartbeat interval, and supplies
// the storage, the transport and the state machine as callbacks.

#pragma once

#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum {
  RAFT_MAX_VOTERS = 5,
  RAFT_MAX_ENTRIES_PER_APPEND = 8,
  RAFT_MIN_ELECTION_TICKS = 4,
  RAFT_MAX_ELECTION_TICKS = 8,
};

/// The entry with which a leader begins its term has no value.
struct raft_entry {
  uint64_t term;
  bool has_value;
  uint64_t value;
};

/// What a node must not forget in a crash. Entry number i is `log[i - 1]`, as indexes begin at 1.
struct raft_state {
  uint64_t term;
  /// Is 0 if the node has not voted in this term.
  uint64_t voted_for;
  uint64_t last_index;
  struct raft_entry* log;
};

enum raft_message_type { RAFT_REQUEST_VOTE, RAFT_VOTE_REPLY, RAFT_APPEND, RAFT_APPEND_REPLY };

struct raft_message {
  enum raft_message_type type;
  uint64_t from, to, term;
  /// In a vote request, the candidate's last entry. In an append, the entry before the new ones. In
  /// the reply to an append, the last index that matches, or that may match if `success` is false.
  uint64_t index, log_term;
  bool success;
  uint64_t commit;
  uint64_t entry_count;
  struct raft_entry entries[RAFT_MAX_ENTRIES_PER_APPEND];
};

struct raft_config {
  /// The voters have the IDs from 1 to `voter_count`.
  uint64_t id, voter_count;
  uint64_t max_entries_per_append;

  /// Is passed to each callback.
  void* context;
  /// Begins to store a copy of the state. Call `raft_saved` once that is durable.
  void (*save)(void* context, const struct raft_state* state);
  /// Sends a message, which may be lost, delayed or duplicated.
  void (*send)(void* context, const struct raft_message* message);
  /// Gets each committed value, in the order of the log. After a restart, it gets them all again.
  void (*apply)(void* context, uint64_t value);
};

enum raft_role { RAFT_FOLLOWER, RAFT_CANDIDATE, RAFT_LEADER };

struct raft_status {
  struct raft_state state;
  enum raft_role role;
  uint64_t commit;
};

/// Starts a node from a copy of `stored`, which it saves again before it acts on it.
struct raft* raft_start(const struct raft_config* config, const struct raft_state* stored);
void raft_tick(struct raft* node);
void raft_receive(struct raft* node, const struct raft_message* message);
/// Appends a value to the log. Returns false if this node is not the leader, and has dropped it.
bool raft_propose(struct raft* node, uint64_t value);
/// Reports that the oldest unfinished `save` is durable.
void raft_saved(struct raft* node);
struct raft_status raft_get_status(const struct raft* node);

#ifdef __cplusplus
}
#endif
