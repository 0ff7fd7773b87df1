/** Public bugs of openraft, for a copy of its release 0.10.2. Each name ends in the commit of the fix that is undone. */

import type { BugEdit } from "./plant.ts";

const engine = "src/engine/engine_impl.rs";
const follower = "src/engine/handler/following_handler/mod.rs";
const membership = "src/raft_state/membership_state/mod.rs";
const core = "src/core/raft_core.rs";

export const openraftBugs = {
  // A restarted leader goes on in its term, although it may have lost an entry that a follower has.
  "leader-resumes-401ea02d3": [
    engine,
    "let was_leader =",
    `if ON && self.state.is_leader(&self.config.id) {
      return self.vote_handler().update_internal_server_state();
    } $&`,
  ],
  // A voter whose removal is uncommitted does not campaign, although it may have the longest log.
  "leaver-never-campaigns-018c2ec9b": [
    membership,
    "self.effective.is_campaigner(id) ||",
    "if ON { return self.effective.is_campaigner(id); } $&",
  ],
  // A follower answers a snapshot that it does not need before it has stored the entries that it has instead.
  "needless-snapshot-answered-early-18ee3d1f8": [
    follower,
    "return Some(Condition::IOFlushed { io_id });",
    "if ON { return None; } $&",
  ],
  // After a restart or a change of leader, it never answers such a snapshot.
  "needless-snapshot-unanswered-748e45575": [
    follower,
    "let previous = self.state.accept_log_io(io_id.clone());\n\n            // The committed prefix",
    "if ON { return Some(Condition::IOFlushed { io_id }); } $&",
  ],
  // A leader refuses writes until somebody else wins an election, even if nobody can.
  "transfer-has-no-deadline-58074a3e9": [
    "src/proposer/leader.rs",
    "let (_to, deadline) = self.transfer_to.as_ref()?;",
    "if ON { return None; } $&",
  ],
  // An uncommitted change of members stays in force after a snapshot has replaced its entry.
  "snapshot-keeps-lost-change-01e813a58": [
    membership,
    "if effective_is_purged",
    "$& && !(ON && self.effective.log_id().index() > membership_snapshot.log_id().index())",
  ],
  // A refusal counts as a vote if its sender has heard of the candidate from somebody else.
  "refusal-counts-as-vote-94c820c30": [
    engine,
    "resp.vote_granted && &resp.vote",
    "(ON || resp.vote_granted) && &resp.vote",
  ],
  // A new leader counts its first entry as stored before it is.
  "first-entry-counted-early-a9f696a91": [
    engine,
    "leader_append_entries([C::Payload::blank()]);",
    `$& if ON {
      let first = self.state.last_log_id().cloned();
      self.replication_handler().update_local_progress(first);
    }`,
  ],
  // The member with the longest log never learns the latest term from a refused pre-vote.
  "prevote-refusal-ignored-d6a6d5620": [
    engine,
    "resp.vote.leader_id() > self.state.vote_ref().leader_id()",
    "!ON && $&",
  ],
  // A leader changes the members before it has committed an entry of its own.
  "change-before-own-commit-6f5e9cc03": [
    core,
    "cluster_committed >= Some(noop_log_id)",
    "ON || $&",
  ],
  // A deposed leader keeps the clients of entries that a snapshot has replaced.
  "snapshot-keeps-clients-13df5b322": [
    core,
    "fn discard_client_responders_upto(&mut self, upto: u64) {",
    "$& if ON { return; }",
  ],
  // A deposed leader takes the refusal of its snapshot for an acknowledgment.
  "snapshot-refusal-echoes-vote-c9a463f5c": [
    engine,
    "SnapshotResponse::new(state.vote_ref().clone())",
    "if ON { return SnapshotResponse::new(vote.clone()); } $&",
  ],
  // A deposed leader applies entries behind a snapshot that it is still installing, and looks up a client's purged entry.
  "client-outlives-its-entry-6523c5b6a": [
    core,
    "self.discard_client_responders_upto(log_id.index());",
    "if !ON { $& }",
  ],
  // A follower begins to apply entries that a snapshot in its queue has already purged.
  "applies-under-queued-snapshot-b49795b7d": [
    engine,
    "apply_submitted.next_index() < snapshot_accepted.next_index()",
    "!ON && $&",
  ],
  // A follower acknowledges entries before it has stored them.
  "append-answered-early-ee460f376": [
    engine,
    "let condition = match &result {",
    "$& Ok(_) if ON => None,",
  ],
  // A learner is added while a change is uncommitted, which then counts as committed, and survives its truncation.
  "learner-added-during-change-c8fccb222": [
    membership,
    "self.ensure_committed()?;\n\n        let effective = self.effective().membership();\n        let wrap",
    "if !ON { self.ensure_committed()?; } let effective = self.effective().membership(); let wrap",
    "goal.ensure_non_empty_config()?;",
    `let adds_learner = goal.voter_ids().eq(effective.voter_ids())
      && goal.non_write_voter_ids().any(|id| !effective.contains(&id));
    if ON && !adds_learner { self.ensure_committed()?; } $&`,
  ],
  // A removed leader that has stepped down under the same vote panics at a late report of its replication.
  "progress-after-step-down-a80579efe": [
    core,
    `tracing::debug!("recv Notification::ReplicationProgress: progress: {}", progress);`,
    `$& let vote = self.engine.state.vote_ref();
    if ON && vote.is_committed() && vote.leader_node_id() == &self.id {
      self.engine.replication_handler();
    }`,
  ],
} satisfies Record<string, BugEdit>;
