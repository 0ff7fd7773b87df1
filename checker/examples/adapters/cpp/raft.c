// Implements raft.h. A node changes its state in memory at once. But it sends no message and
// applies no entry while a save is unfinished, so nobody can act on a state that a crash would
// lose.

#include "raft.h"

#include <assert.h>
#include <stdlib.h>

struct raft {
  struct raft_config config;
  struct raft_state state;
  enum raft_role role;
  uint64_t commit, applied;
  uint64_t ticks_until_election;

  /// By the ID of the voter.
  bool has_granted_vote[RAFT_MAX_VOTERS + 1];
  uint64_t next_index[RAFT_MAX_VOTERS + 1];
  uint64_t match_index[RAFT_MAX_VOTERS + 1];

  bool has_unsaved_change;
  uint64_t unfinished_saves;
  struct raft_message* outbox;
  uint64_t outbox_length;
};

static uint64_t min(uint64_t a, uint64_t b) { return a < b ? a : b; }

static uint64_t term_at(const struct raft* node, uint64_t index) {
  assert(index <= node->state.last_index);
  return index == 0 ? 0 : node->state.log[index - 1].term;
}

static bool is_majority(const struct raft* node, uint64_t count) {
  return 2 * count > node->config.voter_count;
}

/// Puts an entry at `index`, and drops all later ones.
static void put_entry(struct raft* node, uint64_t index, struct raft_entry entry) {
  assert(index > node->commit);
  node->state.log = realloc(node->state.log, index * sizeof entry);
  node->state.log[index - 1] = entry;
  node->state.last_index = index;
  node->has_unsaved_change = true;
}

static void set_term_and_vote(struct raft* node, uint64_t term, uint64_t voted_for) {
  node->state.term = term;
  node->state.voted_for = voted_for;
  node->has_unsaved_change = true;
}

static void queue_message(struct raft* node, uint64_t to, struct raft_message message) {
  message.from = node->config.id;
  message.to = to;
  message.term = node->state.term;
  node->outbox = realloc(node->outbox, (node->outbox_length + 1) * sizeof message);
  node->outbox[node->outbox_length++] = message;
}

/// Ends each call: saves what has changed, and once all is durable, sends and applies.
static void flush(struct raft* node) {
  if (node->has_unsaved_change) {
    node->has_unsaved_change = false;
    node->unfinished_saves++;
    node->config.save(node->config.context, &node->state);
  }
  if (node->unfinished_saves > 0) return;

  for (uint64_t i = 0; i < node->outbox_length; i++) {
    node->config.send(node->config.context, &node->outbox[i]);
  }
  node->outbox_length = 0;

  while (node->applied < node->commit) {
    struct raft_entry entry = node->state.log[node->applied++];
    if (entry.has_value) node->config.apply(node->config.context, entry.value);
  }
}

static void reset_election_timer(struct raft* node) {
  constexpr int choices = RAFT_MAX_ELECTION_TICKS - RAFT_MIN_ELECTION_TICKS + 1;
  node->ticks_until_election = RAFT_MIN_ELECTION_TICKS + rand() % choices;
}

// Replication

static void send_entries(struct raft* node, uint64_t follower) {
  uint64_t previous = node->next_index[follower] - 1;
  struct raft_message append = {
      .type = RAFT_APPEND,
      .index = previous,
      .log_term = term_at(node, previous),
      .commit = node->commit,
      .entry_count = min(node->state.last_index - previous, node->config.max_entries_per_append),
  };
  for (uint64_t i = 0; i < append.entry_count; i++)
    append.entries[i] = node->state.log[previous + i];
  queue_message(node, follower, append);
}

static void send_to_followers(struct raft* node) {
  for (uint64_t id = 1; id <= node->config.voter_count; id++) {
    if (id != node->config.id) send_entries(node, id);
  }
}

static void advance_leader_commit(struct raft* node) {
  for (uint64_t index = node->state.last_index; index > node->commit; index--) {
    uint64_t copies = 0;
    for (uint64_t id = 1; id <= node->config.voter_count; id++) {
      copies += id == node->config.id || node->match_index[id] >= index;
    }
    if (term_at(node, index) == node->state.term && is_majority(node, copies)) node->commit = index;
  }
}

static void append_as_leader(struct raft* node, struct raft_entry entry) {
  entry.term = node->state.term;
  put_entry(node, node->state.last_index + 1, entry);
  advance_leader_commit(node);
  send_to_followers(node);
}

static void handle_append(struct raft* node, const struct raft_message* append) {
  struct raft_message reply = {.type = RAFT_APPEND_REPLY};
  if (append->term == node->state.term) {
    node->role = RAFT_FOLLOWER;
    reset_election_timer(node);
  }

  if (append->term < node->state.term || append->index > node->state.last_index) {
    reply.index = node->state.last_index;
  } else if (term_at(node, append->index) != append->log_term) {
    reply.index = append->index - 1;
  } else {
    // A delayed request has nothing new. It must not truncate what a later request has appended.
    for (uint64_t i = 0; i < append->entry_count; i++) {
      uint64_t index = append->index + 1 + i;
      bool is_new =
          index > node->state.last_index || term_at(node, index) != append->entries[i].term;
      if (is_new) put_entry(node, index, append->entries[i]);
    }
    reply.success = true;
    reply.index = append->index + append->entry_count;
    uint64_t commit = min(append->commit, reply.index);
    if (commit > node->commit) node->commit = commit;
  }
  queue_message(node, append->from, reply);
}

static void handle_append_reply(struct raft* node, const struct raft_message* reply) {
  if (node->role != RAFT_LEADER || reply->term != node->state.term) return;
  uint64_t* match = &node->match_index[reply->from];
  uint64_t* next = &node->next_index[reply->from];

  // The network delays and duplicates replies, so act only on one that tells us something new.
  if (reply->success && reply->index > *match) {
    *match = reply->index;
    *next = reply->index + 1;
    advance_leader_commit(node);
    if (*next <= node->state.last_index) send_entries(node, reply->from);
  } else if (!reply->success && reply->index >= *match && reply->index + 1 < *next) {
    *next = reply->index + 1;
    send_entries(node, reply->from);
  }
}

// Elections

static void count_vote(struct raft* node, uint64_t voter) {
  node->has_granted_vote[voter] = true;
  uint64_t votes = 0;
  for (uint64_t id = 1; id <= node->config.voter_count; id++) votes += node->has_granted_vote[id];
  if (!is_majority(node, votes)) return;

  node->role = RAFT_LEADER;
  for (uint64_t id = 1; id <= node->config.voter_count; id++) {
    node->next_index[id] = node->state.last_index + 1;
    node->match_index[id] = 0;
  }
  // A leader may commit earlier entries only together with one of its own term (section 5.4.2).
  append_as_leader(node, (struct raft_entry){});
}

static void campaign(struct raft* node) {
  set_term_and_vote(node, node->state.term + 1, node->config.id);
  node->role = RAFT_CANDIDATE;
  reset_election_timer(node);

  uint64_t last = node->state.last_index;
  struct raft_message request = {
      .type = RAFT_REQUEST_VOTE, .index = last, .log_term = term_at(node, last)};
  for (uint64_t id = 1; id <= node->config.voter_count; id++) {
    node->has_granted_vote[id] = false;
    if (id != node->config.id) queue_message(node, id, request);
  }
  count_vote(node, node->config.id);
}

static void handle_request_vote(struct raft* node, const struct raft_message* request) {
  const struct raft_state* state = &node->state;
  uint64_t last_term = term_at(node, state->last_index);
  bool is_up_to_date = request->log_term > last_term ||
                       (request->log_term == last_term && request->index >= state->last_index);
  bool can_vote = state->voted_for == 0 || state->voted_for == request->from;
  bool grants = request->term == state->term && can_vote && is_up_to_date;

  if (grants) {
    set_term_and_vote(node, state->term, request->from);
    reset_election_timer(node);
  }
  queue_message(node, request->from,
                (struct raft_message){.type = RAFT_VOTE_REPLY, .success = grants});
}

static void handle_vote_reply(struct raft* node, const struct raft_message* reply) {
  bool counts = node->role == RAFT_CANDIDATE && reply->term == node->state.term && reply->success;
  if (counts) count_vote(node, reply->from);
}

// The functions of raft.h

struct raft* raft_start(const struct raft_config* config, const struct raft_state* stored) {
  struct raft* node = calloc(1, sizeof *node);
  node->config = *config;
  set_term_and_vote(node, stored->term, stored->voted_for);
  for (uint64_t i = 0; i < stored->last_index; i++) put_entry(node, i + 1, stored->log[i]);
  reset_election_timer(node);

  // After a process crash, the storage may hold a state that was never synced. The node is about to
  // act on it, so it must be saved before a power loss can take it away.
  node->has_unsaved_change = true;
  flush(node);
  return node;
}

void raft_tick(struct raft* node) {
  if (node->role == RAFT_LEADER) {
    send_to_followers(node);
  } else if (--node->ticks_until_election == 0) {
    campaign(node);
  }
  flush(node);
}

void raft_receive(struct raft* node, const struct raft_message* message) {
  if (message->term > node->state.term) {
    set_term_and_vote(node, message->term, 0);
    node->role = RAFT_FOLLOWER;
  }

  switch (message->type) {
    case RAFT_REQUEST_VOTE:
      handle_request_vote(node, message);
      break;
    case RAFT_VOTE_REPLY:
      handle_vote_reply(node, message);
      break;
    case RAFT_APPEND:
      handle_append(node, message);
      break;
    case RAFT_APPEND_REPLY:
      handle_append_reply(node, message);
      break;
  }
  flush(node);
}

bool raft_propose(struct raft* node, uint64_t value) {
  if (node->role != RAFT_LEADER) return false;
  append_as_leader(node, (struct raft_entry){.has_value = true, .value = value});
  flush(node);
  return true;
}

void raft_saved(struct raft* node) {
  assert(node->unfinished_saves > 0);
  node->unfinished_saves--;
  flush(node);
}

struct raft_status raft_get_status(const struct raft* node) {
  return (struct raft_status){node->state, node->role, node->commit};
}
