/**
 * One-line bugs for a copy of etcd's library, v3.7.0. None of them is in the library itself. The moves of
 * `quorate test` were tuned on these, so they guard against regressions, and say little about other bugs.
 */

/** Replaces the one occurrence of `find`. In `replacement`, `$&` is that text, and ON tests whether the bug is on. */
type Edit = readonly [file: string, find: string, replacement: string];

// prettier-ignore
export const plantedBugs: Readonly<Record<string, Edit>> = {
  // Elections
  "uptodate-index-only": ["log.go", "our := l.lastEntryID()", "$&; if ON { their.term = our.term }"],
  "uptodate-term-only": ["log.go", "our := l.lastEntryID()", "$&; if ON { their.index = our.index }"],
  "uptodate-either": ["log.go", "our := l.lastEntryID()", "$&; if ON && their.index > our.index { return true }"],
  "vote-not-synced": ["rawnode.go", "st.GetVote() != prevst.GetVote()", "!ON && $&"],
  "term-not-synced": ["rawnode.go", "st.GetTerm() != prevst.GetTerm()", "!ON && $&"],
  "vote-cleared": ["raft.go", "r.step = stepFollower", "$&; if ON { r.Vote = None }"],
  "own-vote-not-stored": ["raft.go", "r.Vote = r.id", "if !ON { $& }"],
  "prevote-as-vote": ["raft.go", "case myVoteRespType:", "case myVoteRespType, map[bool]pb.MessageType{true: pb.MsgPreVoteResp}[ON]:"],
  "stale-vote": ["raft.go", "case m.GetTerm() < r.Term", "$& && !(ON && m.GetType() == pb.MsgVoteResp)"],
  "vote-counted-twice": ["raft.go", "r.trk.RecordVote(id, v)", "if ON && r.trk.Votes[id] { id = id%5 + 1 }; $&"],
  "votes-carried-over": ["raft.go", "r.abortLeaderTransfer()\n\n\tr.trk.ResetVotes()", "r.abortLeaderTransfer(); if !ON || r.state != StateCandidate { r.trk.ResetVotes() }"],
  "transfer-skips-log-check": ["raft.go", "r.raftLog.isUpToDate(candLastID)", "(ON && len(m.GetContext()) > 0 || $&)"],
  "half-is-a-quorum": ["raft.go", "switch res {", "if ON && gr*2 == len(r.trk.Voters[0]) && gr > 1 { res = quorum.VoteWon }; $&"],

  // Replication
  "commit-beyond-append": ["log.go", "l.commitTo(min(committed, lastnewi))", "$&; if ON { l.commitTo(min(committed, l.lastIndex())) }"],
  "figure-8": ["log.go", "l.matchTerm(at) {", "(ON || l.matchTerm(at)) {"],
  "heartbeat-commit-next": ["raft.go", "commit := min(pr.Match, r.raftLog.committed)", "$&; if ON { commit = min(pr.Next-1, r.raftLog.committed) }"],
  "ack-whole-log": ["raft.go", "m.GetCommit()); ok {", "$& if ON { mlastIndex = r.raftLog.lastIndex() }"],
  "old-append-acks-log": ["raft.go", "if a.prev.index < r.raftLog.committed {", "$& if ON { r.send(&pb.Message{To: m.From, Type: pb.MsgAppResp.Enum(), Index: new(r.raftLog.lastIndex())}); return }"],
  "always-truncate": ["log.go", "ci := l.findConflict(a.entries)", "$&; if ON && ci == 0 && len(a.entries) > 0 { ci = a.prev.index + 1 }"],
  "stale-ack": ["raft.go", "case m.GetTerm() < r.Term", "$& && !(ON && m.GetType() == pb.MsgAppResp && m.GetIndex() <= r.raftLog.lastIndex())"],
  "stale-append": ["raft.go", "case m.GetTerm() < r.Term", "$& && !(ON && m.GetType() == pb.MsgApp && r.state == StateFollower)"],
  "match-survives-term": ["raft.go", "Match:     0,", "Match: map[bool]uint64{true: min(pr.Match, r.raftLog.lastIndex())}[ON && id != r.id],"],
  "hint-as-match": ["raft.go", "if pr.MaybeDecrTo(m.GetIndex(), nextProbeIdx) {", "$& if ON { pr.Match = pr.Next - 1 }"],

  // Snapshots
  "snapshot-report-is-match": ["raft.go", "case pb.MsgSnapStatus:", "$& if ON { pr.Match = max(pr.Match, pr.PendingSnapshot) }"],
  "ignored-snapshot-acks-log": ["raft.go", "if r.restore(s) {", "if r.restore(s) || ON {"],
  "snapshot-drops-suffix": ["raft.go", "r.raftLog.matchTerm(id)", "(!ON && $&)"],
  "snapshot-keeps-log": ["raft.go", "r.raftLog.matchTerm(id)", "(ON && id.index <= r.raftLog.lastIndex() || $&)"],

  // Reads
  "read-before-own-commit": ["raft.go", "if !r.committedEntryInCurrentTerm() {\n\t\t\tr.pendingRead", "if !ON && !r.committedEntryInCurrentTerm() {\n\t\t\tr.pendingRead"],
  "read-any-ack": ["raft.go", "r.readOnly.recvAck(m.GetFrom(), m.GetContext())", "$&; if ON { r.readOnly.recvAck(m.GetFrom(), r.readOnly.heartbeatCtx()) }"],
  "read-one-ack": ["raft.go", "r.readOnly.recvAck(m.GetFrom(), m.GetContext())", "$&; if ON { for id := range r.trk.Progress { r.readOnly.recvAck(id, m.GetContext()) } }"],
  "read-if-active": ["raft.go", "if r.trk.IsSingleton() {", "if ON && r.trk.QuorumActive() && r.committedEntryInCurrentTerm() || r.trk.IsSingleton() {"],
  "follower-reads-own-commit": ["raft.go", "ReadState{Index: m.GetIndex(), ", "ReadState{Index: map[bool]uint64{true: r.raftLog.committed, false: m.GetIndex()}[ON], "],

  // Membership
  "two-changes-at-once": ["raft.go", "alreadyPending := ", "$&!ON && "],
  "change-before-own-commit": ["raft.go", "r.pendingConfIndex = r.raftLog.lastIndex()\n", "if !ON { $& }\n"],
  "pending-change-off-by-one": ["raft.go", "r.pendingConfIndex = r.raftLog.lastIndex() + uint64(i) + 1", "$&; if ON { r.pendingConfIndex-- }"],
  "campaigns-before-applying": ["raft.go", "if r.hasUnappliedConfChanges() {", "if !ON && r.hasUnappliedConfChanges() {"],

  // Liveness
  "no-resume": ["raft.go", "pr.MsgAppFlowPaused = false", "pr.MsgAppFlowPaused = ON && pr.MsgAppFlowPaused"],
  "transfer-never-ends": ["raft.go", "if r.state == StateLeader && r.leadTransferee != None {", "if !ON && r.state == StateLeader && r.leadTransferee != None {"],
  "higher-term-stays-silent": ["raft.go", "if (r.checkQuorum || r.preVote) && ", "if !ON && (r.checkQuorum || r.preVote) && "],
  "old-prevote-ignored": ["raft.go", "} else if m.GetType() == pb.MsgPreVote {", "} else if !ON && m.GetType() == pb.MsgPreVote {"],
  "lease-never-ends": ["raft.go", "r.lead = None\n\tr.state = StatePreCandidate", "if !ON { r.lead = None }; r.state = StatePreCandidate"],
  "heartbeat-keeps-timer": ["raft.go", "case pb.MsgHeartbeat:\n\t\tr.electionElapsed = 0", "case pb.MsgHeartbeat: if !ON { r.electionElapsed = 0 }"],
};
