/**
 * Lists public bugs of openraft that we put back into a copy of its release 0.10.2, to measure how well a
 * search works on a library other than etcd's.
 *
 * Each is an edit in the form that plant.ts describes, and its name ends in the commit of the fix that the
 * edit undoes. For example, "append-answered-early-ee460f376" undoes commit ee460f376.
 */

import type { BugEdit } from "./plant.ts";

const engine = "src/engine/engine_impl.rs";
const follower = "src/engine/handler/following_handler/mod.rs";
const membership = "src/raft_state/membership_state/mod.rs";
const core = "src/core/raft_core.rs";

export const openraftBugs = {
  // A restarted leader keeps leading in its old term, although it may have lost an entry that a follower has.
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
  // A follower that already has a snapshot's entries acknowledges the snapshot before those entries are synced.
  "needless-snapshot-answered-early-18ee3d1f8": [
    follower,
    "return Some(Condition::IOFlushed { io_id });",
    "if ON { return None; } $&",
  ],
  // After a restart or a change of leader, a follower never replies to a snapshot that it does not need.
  "needless-snapshot-unanswered-748e45575": [
    follower,
    "let previous = self.state.accept_log_io(io_id.clone());\n\n            // The committed prefix",
    "if ON { return Some(Condition::IOFlushed { io_id }); } $&",
  ],
  // During a leadership transfer, a leader rejects writes until another member wins an election, even if nobody can.
  "transfer-has-no-deadline-58074a3e9": [
    "src/proposer/leader.rs",
    "let (_to, deadline) = self.transfer_to.as_ref()?;",
    "if ON { return None; } $&",
  ],
  // An uncommitted membership change stays in force after a snapshot has replaced its entry.
  "snapshot-keeps-lost-change-01e813a58": [
    membership,
    "if effective_is_purged",
    "$& && !(ON && self.effective.log_id().index() > membership_snapshot.log_id().index())",
  ],
  // A rejection counts as a vote if its sender has heard of the candidate from another member.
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
  // The member with the longest log never learns the latest term from a rejected pre-vote.
  "prevote-refusal-ignored-d6a6d5620": [
    engine,
    "resp.vote.leader_id() > self.state.vote_ref().leader_id()",
    "!ON && $&",
  ],
  // A leader changes the membership before it has committed an entry of its own.
  "change-before-own-commit-6f5e9cc03": [
    core,
    "cluster_committed >= Some(noop_log_id)",
    "ON || $&",
  ],
  // A former leader keeps clients waiting for entries that a snapshot has replaced.
  "snapshot-keeps-clients-13df5b322": [
    core,
    "fn discard_client_responders_upto(&mut self, upto: u64) {",
    "$& if ON { return; }",
  ],
  // A stale leader mistakes the rejection of its snapshot for an acknowledgment.
  "snapshot-refusal-echoes-vote-c9a463f5c": [
    engine,
    "SnapshotResponse::new(state.vote_ref().clone())",
    "if ON { return SnapshotResponse::new(vote.clone()); } $&",
  ],
  // A former leader applies entries behind a snapshot that it is still installing, and looks up a client's purged entry.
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
  // A learner can be added while a membership change is uncommitted. That change then counts as committed, and
  // stays in force even if its entry is truncated.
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
  // A snapshot that ends inside a follower's log moves its count of submitted entries back.
  "snapshot-rewinds-submitted-1aa68b016": [
    core,
    "self.engine.state.log_progress_mut().try_submit(io_id);",
    "if ON { self.engine.state.log_progress_mut().submit(io_id); } else { $& }",
  ],
  // A pre-vote that is granted after an earlier election was won makes the leader campaign while it still leads.
  "prevote-outlives-victory-511f33c77": [
    engine,
    "self.pre_candidate = None;\n\n        self.replication_handler()",
    "if !ON { self.pre_candidate = None; } self.replication_handler()",
    "if let Some(leader) = self.leader.as_deref() {\n            if !leader.is_transfer_expired() {",
    "if let Some(leader) = self.leader.as_deref() && (!ON || leader.is_transfer_expired()) { if !leader.is_transfer_expired() {",
  ],
  // A leader that has purged its whole log sends nothing to a member whose log it does not know yet.
  "purged-leader-sends-nothing-afd6508bd": [
    "src/progress/entry/mod.rs",
    "if start == end {",
    "$& if ON { return Err(&self.data.inflight); }",
  ],
  // A restarted leader reports that it leads, but has no leader state, so it neither leads nor campaigns.
  "restarts-as-empty-leader-ff9a93357": [
    engine,
    "let was_leader = self.state.is_leader(&self.config.id);",
    "$& if ON && was_leader { self.state.server_state = ServerState::Leader; return; }",
  ],
  // A follower keeps its conflicting entries below a snapshot until the purge, which a crash can prevent.
  "snapshot-leaves-conflicts-674e78aa1": [
    follower,
    "self.truncate_logs(self.state.local_committed().next_index());",
    "if ON { self.truncate_logs(snap_last_log_id.index()); } else { $& }",
  ],
  // A restarted follower forgets that its purged entries are committed, and reports a conflict at them.
  "purged-entry-conflicts-71a290cd0": [
    engine,
    "pub(crate) seen_greater_log: Option<LogIdOf<C>>,",
    "$& knows_commit: bool,",
    "seen_greater_log: None,",
    "$& knows_commit: false,",
    "let last = segment.last();",
    `$& if ON && !self.knows_commit
      && let Some(prev) = &segment.prev_log_id
      && self.state.last_purged_log_id().is_some_and(|purged| prev.index() < purged.index())
    {
      let conflict = crate::errors::ConflictingLogId { local: None, expect: prev.clone() };
      return Err(RejectAppendEntries::ConflictingLogId(conflict));
    }`,
    "fh.append_entries(segment.prev_log_id, segment.entries);",
    "$& self.knows_commit = true;",
    "let cond = fh.install_full_snapshot(snapshot);",
    "$& self.knows_commit = true;",
    "self.state.accept_log_io(IOId::new_log_io(vote, last_log_id));",
    "$& self.knows_commit = true;",
  ],
  // If 64 entries follow a membership change, a restarted member loads it twice, and so treats it as committed.
  "change-loaded-twice-918b48bcb": [
    "src/storage/helper.rs",
    "let step_start = std::cmp::max(start, end.saturating_sub(step));",
    "$& let step_start = if ON { start } else { step_start };",
  ],
  // A member without any entry panics when it purges its log for a snapshot.
  "empty-log-purge-panics-ddb07fb90": [
    "src/engine/log_id_list.rs",
    "let upto_index = upto.index();",
    `$& if ON { self.last().expect("index out of bounds: the list of log IDs is empty"); }`,
  ],
  // A follower that has become the only voter never counts its own vote as a quorum.
  "sole-candidate-never-wins-86e2ccd07": [
    // The original code let a member that started as the only voter lead without an election.
    engine,
    "pub(crate) seen_greater_log: Option<LogIdOf<C>>,",
    "$& started_alone: bool,",
    "seen_greater_log: None,",
    "$& started_alone: false,",
    "let was_leader =",
    "self.started_alone = self.state.membership_state.effective().voter_ids().eq([self.config.id.clone()]); $&",
    'tracing::info!("a quorum granted my vote");',
    `let is_alone = self.state.membership_state.effective().voter_ids().all(|id| id == self.config.id);
    if ON && is_alone && !std::mem::take(&mut self.started_alone) { return; } $&`,
  ],
  // A voter requires both a term and an index as high as its own, so two members can reject each other forever.
  "vote-needs-term-and-index-a48a3282c": [
    engine,
    "if req.last_log_id.as_ref() >= self.state.last_log_id() {",
    `let is_shorter = req.last_log_id.as_ref().map(|id| id.index()) < self.state.last_log_id().map(|id| id.index());
    if !(ON && is_shorter) && req.last_log_id.as_ref() >= self.state.last_log_id() {`,
  ],
  // A single voter with learners commits only when one of them replies.
  "sole-voter-awaits-learner-4d58a51e4": [
    "src/engine/handler/replication_handler/mod.rs",
    'let quorum_accepted = quorum_accepted.clone();\n\n        tracing::debug!(\n            "after updating progress',
    `let quorum_accepted = quorum_accepted.clone();
    if ON && node_id == self.config.id && self.state.membership_state.effective().voter_ids().all(|id| id == node_id) {
      let others = self.leader.progress.iter().filter(|entry| entry.id != node_id);
      if others.map(|entry| entry.matching().cloned()).max().is_some_and(|best| best < quorum_accepted) { return; }
    }
    tracing::debug!("after updating progress`,
  ],
  // A read waits for the index of the leader's first entry. If that entry is lost, only further writes release the read.
  "read-waits-for-lost-index-665f2287f": [
    "src/raft/linearizable_read/linearizer.rs",
    "let res = raft.inner.wait(timeout).ge(",
    `let res = if ON {
      raft.inner.wait(timeout).applied_index_at_least(expected.map(|id| id.index()), "read").await
    } else { raft.inner.wait(timeout).ge(`,
    '"Linearizer::try_await_ready").await;',
    '"Linearizer::try_await_ready").await };',
  ],
  // With pipelined appends, the reply to an old append confirms the leadership for a later read.
  "old-reply-confirms-read-0240eca59": [
    "src/replication/inflight_append_queue.rs",
    "while let Some(first) = self.queue.front() {\n            if matching < &first.last_log_id {",
    `if ON {
      let mut time = None;
      while self.queue.front().is_some_and(|sent| &sent.last_log_id <= matching) {
        time = self.queue.pop_front().map(|sent| sent.sending_time);
      }
      return self.queue.front().filter(|sent| &sent.prev_log_id < matching).map(|sent| sent.sending_time).or(time);
    } $&`,
  ],
} satisfies Record<string, BugEdit>;
