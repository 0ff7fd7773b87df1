/**
 * Lists the bugs that we plant in a copy of etcd's library, v3.7.0, to test that a search finds them.
 *
 * Each is an edit in the form that plant.ts describes. For example, "figure-8" lets a leader commit an
 * entry of an earlier term by counting its replicas, as in Figure 8 of the Raft paper. A name that ends
 * in a commit undoes that public fix, which is from etcd-io/raft unless a comment says otherwise.
 *
 * The search was tuned on most of these bugs. They guard against regressions, but finding them says
 * little about how well the search finds other bugs.
 */

import type { BugEdit } from "./plant.ts";

// prettier-ignore
export const plantedBugs: Readonly<Record<string, BugEdit>> = {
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
  "vote-not-loaded": ["raft.go", "r.Vote = state.GetVote()", "if !ON { $& }"],
  "vote-not-reported": ["node.go", "a.GetVote() == b.GetVote()", "(ON || $&)"],
  "precandidate-clears-vote": ["raft.go", "r.state = StatePreCandidate", "$&; if ON { r.Vote = None }"],
  "lost-campaign-frees-vote": ["raft.go", "// m.Term > r.Term; reuse r.Term", "if ON { r.Vote = None }"],
  "restore-clears-vote": ["raft.go", "r.raftLog.restore(s)", "$&; if ON { r.Vote = None }"],
  "vote-ignores-unstable": ["raft.go", "candLastID := entryID{term: m.GetLogTerm(), index: m.GetIndex()}", "$&; if i, _ := r.raftLog.storage.LastIndex(); ON { if t, _ := r.raftLog.storage.Term(i); candLastID.term > t || candLastID.term == t && candLastID.index >= i { candLastID = lastID } }"],
  "uptodate-if-compacted": ["log.go", "return their.term > our.term ||", "if ON && our.index+1 == l.firstIndex() { return true }; $&"],
  "transfer-gets-second-vote": ["raft.go", "canVote := r.Vote == m.GetFrom() ||", "canVote := ON && len(m.GetContext()) > 0 || r.Vote == m.GetFrom() ||"],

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
  "half-commits": ["quorum/majority.go", "pos := n - (n/2 + 1)", "$&; if ON && n > 2 { pos = n / 2 }"],
  "empty-append-unchecked": ["log.go", "if !l.matchTerm(a.prev) {", "if !l.matchTerm(a.prev) && !(ON && len(a.entries) == 0 && a.prev.index <= l.lastIndex()) {"],
  "only-first-entry-compared": ["log.go", "if id := pbEntryID(ents[i]); !l.matchTerm(id) {", "if id := pbEntryID(ents[i]); !l.matchTerm(id) && !(ON && i > 0 && id.index <= l.lastIndex()) {"],
  "old-append-acks-entries": ["raft.go", "a := logSliceFromMsgApp(m)", "$&; if ON && a.prev.index < r.raftLog.committed { r.send(&pb.Message{To: m.From, Type: pb.MsgAppResp.Enum(), Index: new(max(r.raftLog.committed, min(r.raftLog.lastIndex(), a.prev.index+uint64(len(a.entries)))))}); return }"],
  "commit-on-rejection": ["raft.go", "hintIndex := min(m.GetIndex(), r.raftLog.lastIndex())", "$&; if ON && m.GetIndex() > r.raftLog.lastIndex() { r.raftLog.commitTo(min(m.GetCommit(), hintIndex)) }"],
  "unstable-not-truncated": ["log_unstable.go", "keep := u.slice(u.offset, fromIndex)", "if ON && int(fromIndex-u.offset)+len(ents) < len(u.entries) { u.entries = append([]*pb.Entry{}, u.entries...); copy(u.entries[fromIndex-u.offset:], ents); return }; $&"],

  // Snapshots
  "snapshot-report-is-match": ["raft.go", "case pb.MsgSnapStatus:", "$& if ON { pr.Match = max(pr.Match, pr.PendingSnapshot) }"],
  "ignored-snapshot-acks-log": ["raft.go", "if r.restore(s) {", "if r.restore(s) || ON {"],
  "snapshot-drops-suffix": ["raft.go", "r.raftLog.matchTerm(id)", "(!ON && $&)"],
  "snapshot-keeps-log": ["raft.go", "r.raftLog.matchTerm(id)", "(ON && id.index <= r.raftLog.lastIndex() || $&)"],
  "snapshot-matches-later-term": ["raft.go", "// Now go ahead and actually restore.", "if ON && r.raftLog.zeroTermOnOutOfBounds(r.raftLog.term(s.GetMetadata().GetIndex())) > s.GetMetadata().GetTerm() { at := s.GetMetadata().GetIndex(); r.raftLog.commitTo(at); return false }"],
  "old-snapshot-restored": ["raft.go", "if s.GetMetadata().GetIndex() <= r.raftLog.committed {", "if !ON && s.GetMetadata().GetIndex() <= r.raftLog.committed {"],
  "snapshot-keeps-voters": ["raft.go", "r.trk = tracker.MakeProgressTracker(r.trk.MaxInflight, r.trk.MaxInflightBytes)", "if ON { return true }; $&"],
  "snapshot-keeps-unstable": ["log_unstable.go", "u.entries = nil\n\tu.snapshot = ", "if !ON { u.entries = nil }; u.snapshot = "],
  "snapshot-commits-suffix": ["raft.go", "r.raftLog.commitTo(s.GetMetadata().GetIndex())", "$&; if ON { r.raftLog.commitTo(r.raftLog.lastIndex()) }"],
  "campaigns-during-restore": ["raft.go", "!r.raftLog.hasNextOrInProgressSnapshot()", "(ON || $&)"],

  // Reads
  "read-before-own-commit": ["raft.go", "if !r.committedEntryInCurrentTerm() {\n\t\t\tr.pendingRead", "if !ON && !r.committedEntryInCurrentTerm() {\n\t\t\tr.pendingRead"],
  "read-any-ack": ["raft.go", "r.readOnly.recvAck(m.GetFrom(), m.GetContext())", "$&; if ON { r.readOnly.recvAck(m.GetFrom(), r.readOnly.heartbeatCtx()) }"],
  "read-one-ack": ["raft.go", "r.readOnly.recvAck(m.GetFrom(), m.GetContext())", "$&; if ON { for id := range r.trk.Progress { r.readOnly.recvAck(id, m.GetContext()) } }"],
  "read-if-active": ["raft.go", "if r.trk.IsSingleton() {", "if ON && r.trk.QuorumActive() && r.committedEntryInCurrentTerm() || r.trk.IsSingleton() {"],
  "follower-reads-own-commit": ["raft.go", "ReadState{Index: m.GetIndex(), ", "ReadState{Index: map[bool]uint64{true: r.raftLog.committed, false: m.GetIndex()}[ON], "],
  "stale-read-ack": ["raft.go", "case m.GetTerm() < r.Term", "$& && !(ON && m.GetType() == pb.MsgHeartbeatResp)"],
  "reads-survive-term": ["raft.go", "r.readOnly = newReadOnly(r.readOnly.option)", "if !ON { $& }"],
  "read-confirms-later-reads": ["read_only.go", "readStates := ro.unconfirmedReads[:", "if ON { newConfirmedReads = ro.confirmedReads + uint64(len(ro.unconfirmedReads)) }; $&"],
  "read-at-applied": ["raft.go", "r.readOnly.addRequest(r.raftLog.committed, m)", "if ON { r.readOnly.addRequest(r.raftLog.applied, m) } else { $& }"],
  "forwarded-read-at-once": ["raft.go", "case pb.MsgReadIndex:\n\t\t// only one", "case pb.MsgReadIndex: if ON && m.GetFrom() != None && m.GetFrom() != r.id && r.committedEntryInCurrentTerm() { r.send(r.responseToReadIndexReq(m, r.raftLog.committed)); return nil }\n// only one"],
  "read-ack-counted-twice": ["read_only.go", "ro.acks[from] = max(ro.acks[from], binary.LittleEndian.Uint64(ctx))", "if ON { ro.acks[from] = min(ro.acks[from]+1, ro.confirmedReads+uint64(len(ro.unconfirmedReads))); return }; $&"],
  "read-shares-index": ["read_only.go", "ro.unconfirmedReads = append(ro.unconfirmedReads, &readIndexRequest{req: req, index: commitIndex})", "if ON && len(ro.unconfirmedReads) > 0 { commitIndex = ro.unconfirmedReads[0].index }; $&"],

  // Membership
  "two-changes-at-once": ["raft.go", "alreadyPending := ", "$&!ON && "],
  "change-before-own-commit": ["raft.go", "r.pendingConfIndex = r.raftLog.lastIndex()\n", "if !ON { $& }\n"],
  "pending-change-off-by-one": ["raft.go", "r.pendingConfIndex = r.raftLog.lastIndex() + uint64(i) + 1", "$&; if ON { r.pendingConfIndex-- }"],
  "campaigns-before-applying": ["raft.go", "if r.hasUnappliedConfChanges() {", "if !ON && r.hasUnappliedConfChanges() {"],
  "forwarded-change-unchecked": ["raft.go", "wantsLeaveJoint := ", "if ON && m.GetFrom() != None && m.GetFrom() != r.id { alreadyPending = false }; $&"],
  "inherited-change-off-by-one": ["raft.go", "traceBecomeLeader(r)", "if ON { r.pendingConfIndex-- }; $&"],
  "addition-unchecked": ["raft.go", "alreadyJoint := ", "if c := cc.AsV2().Changes; ON && len(c) > 0 && c[0].GetType() == pb.ConfChangeAddNode { alreadyPending = false }; $&"],
  "timeout-now-skips-checks": ["raft.go", "r.hup(campaignTransfer)", "if ON { r.campaign(campaignTransfer) } else { $& }"],

  // Liveness
  "no-resume": ["raft.go", "pr.MsgAppFlowPaused = false", "pr.MsgAppFlowPaused = ON && pr.MsgAppFlowPaused"],
  "transfer-never-ends": ["raft.go", "if r.state == StateLeader && r.leadTransferee != None {", "if !ON && r.state == StateLeader && r.leadTransferee != None {"],
  "higher-term-stays-silent": ["raft.go", "if (r.checkQuorum || r.preVote) && ", "if !ON && (r.checkQuorum || r.preVote) && "],
  "old-prevote-ignored": ["raft.go", "} else if m.GetType() == pb.MsgPreVote {", "} else if !ON && m.GetType() == pb.MsgPreVote {"],
  "lease-never-ends": ["raft.go", "r.lead = None\n\tr.state = StatePreCandidate", "if !ON { r.lead = None }; r.state = StatePreCandidate"],
  "heartbeat-keeps-timer": ["raft.go", "case pb.MsgHeartbeat:\n\t\tr.electionElapsed = 0", "case pb.MsgHeartbeat: if !ON { r.electionElapsed = 0 }"],
  "prevote-recorded-as-vote": ["raft.go", "if m.GetType() == pb.MsgVote {\n", "if ON || m.GetType() == pb.MsgVote {\n"],
  "prevote-refusal-ignored": ["raft.go", "m.GetType() == pb.MsgPreVoteResp && !m.GetReject():", "m.GetType() == pb.MsgPreVoteResp && (ON || !m.GetReject()):"],
  "leader-ignores-later-ack": ["raft.go", "case m.GetTerm() > r.Term:", "$& if ON && m.GetType() == pb.MsgAppResp { return nil }"],
  "timeout-not-redrawn": ["raft.go", "r.resetRandomizedElectionTimeout()\n", "if !ON || r.randomizedElectionTimeout == 0 { $& }\n"],
  "read-without-own-ack": ["raft.go", "r.readOnly.recvAck(r.id, r.readOnly.heartbeatCtx())", "if !ON { $& }"],
  "window-survives-probe": ["tracker/progress.go", "pr.Inflights.reset()", "if !ON { $& }"],
  "probe-skips-ahead": ["tracker/progress.go", "pr.Next = max(min(rejected, matchHint+1), pr.Match+1)", "$&; if ON { pr.Next = max(matchHint+2, pr.Match+1) }"],
  "no-commit-after-removal": ["raft.go", "if r.maybeCommit() {\n\t\t// If the configuration", "if !ON && r.maybeCommit() {\n\t\t// If the configuration"],
  "no-append-after-heartbeat": ["raft.go", "if pr.Match < r.raftLog.lastIndex() || ", "if !ON && pr.Match < r.raftLog.lastIndex() || "],
  "snapshot-report-ignored": ["raft.go", "if pr.State != tracker.StateSnapshot {", "if ON || pr.State != tracker.StateSnapshot {"],
  "backlog-survives-term": ["raft.go", "r.pendingConfIndex = 0\n\tr.uncommittedSize = 0", "r.pendingConfIndex = 0; if !ON { r.uncommittedSize = 0 }"],
  "active-only-by-appends": ["raft.go", "case pb.MsgHeartbeatResp:\n\t\tpr.RecentActive = true", "case pb.MsgHeartbeatResp: pr.RecentActive = !ON || pr.RecentActive"],

  // Joint changes, learners and forwarding
  "joint-commit-incoming": ["tracker/tracker.go", "return uint64(p.Voters.CommittedIndex(", "if ON { return uint64(p.Voters[0].CommittedIndex(matchAckIndexer(p.Progress))) }; $&"],
  "joint-vote-incoming": ["tracker/tracker.go", "result := p.Voters.VoteResult(p.Votes)", "$&; if ON { result = p.Voters[0].VoteResult(p.Votes) }"],
  "outgoing-never-stands": ["raft.go", "func (r *raft) promotable() bool {", "$& if _, in := r.trk.Voters[0][r.id]; ON && !in { return false }"],
  "leave-waits-for-all": ["raft.go", "r.raftLog.appliedTo(newApplied, size)", "$&; if ON { for id := range r.trk.Voters[1] { if r.trk.Progress[id].Match < r.pendingConfIndex { return } } }"],
  "learners-next-lost": ["confchange/restore.go", "range cs.LearnersNext", "range map[bool][]uint64{false: cs.LearnersNext}[ON]"],
  "learner-ack-commits": ["tracker/tracker.go", "return quorum.Index(pr.Match), true", "if ON { for _, o := range l { if o.IsLearner && o.Match > pr.Match { return quorum.Index(o.Match), true } } }; $&"],
  "learner-ack-reads": ["raft.go", "rss := r.readOnly.maybeAdvance(r.trk.Voters)", "if ON && pr.IsLearner { for id := range r.trk.Voters[0] { if id != r.id { r.readOnly.recvAck(id, m.GetContext()); break } } }; $&"],
  "learner-drops-writes": ["raft.go", "} else if r.disableProposalForwarding {", "} else if ON && r.isLearner || r.disableProposalForwarding {"],
  "forwarded-transfer-lost": ["raft.go", "case pb.MsgTransferLeader:\n\t\tif r.lead == None {", "case pb.MsgTransferLeader: if ON || r.lead == None {"],

  // Mistakes in the server around the library
  "client-forgotten": ["../adapter/member.go", "_ = m.node.Step(message)", "led := m.isLeader(); $&; if ON && led && !m.isLeader() { m.host.clients = nil }"],

  // The open bugs of v3.7.0. Each edit fixes its bug unless the bug is on.
  // etcd#11510 has no fix in the library, so the server avoids it by ignoring a snapshot during a membership change.
  "change-applied-after-snapshot-11510": ["../adapter/member.go", "case pb.MsgSnap:", "$& if !ON && m.lastChangeIndex > m.state.index { return }",
    "restoredIndex uint64", "$&; lastChangeIndex uint64",
    "func (m *member) trackLog(ready raft.Ready) {", "$& for _, entry := range ready.CommittedEntries { if isMembershipChange(entry) { m.lastChangeIndex = entry.GetIndex() } }"],
  "sole-voter-reads-early-b8a3280": ["raft.go", "r.trk.IsSingleton() {", "(ON || r.committedEntryInCurrentTerm()) && $&"],
  "removed-leader-reads-3009105": ["raft.go", "r.trk.IsSingleton() {", "(ON || r.trk.Progress[r.id] != nil && !r.isLearner) && $&"],

  // Bugs that earlier releases had
  "sole-voter-acks-early-437bcb8": ["raft.go", "li = r.raftLog.append(cloned...)", "$&; if pr := r.trk.Progress[r.id]; ON && pr != nil { pr.MaybeUpdate(li); r.maybeCommit() }"],
  "heir-stays-joint-477ebd8": ["raft.go", "newApplied >= r.pendingConfIndex && ", "$&!(ON && oldApplied >= r.pendingConfIndex) && "],
  "leaves-joint-twice-bd3c759": ["raft.go", "m, err := confChangeToMsg(nil)", "if ON { r.appendEntry(&pb.Entry{Type: pb.EntryConfChangeV2.Enum()}); return }; $&"],
  "restart-drops-joint-e515a67": ["raft.go", "hs, cs, err := c.Storage.InitialState()", "$&; if ON { cs = pb.EnsureConfState(&pb.ConfState{Voters: cs.Voters, Learners: cs.Learners}) }"],
  "old-append-rejected-8e6b989": ["raft.go", "if a.prev.index < r.raftLog.committed { if", "if !ON && a.prev.index < r.raftLog.committed { if"],
  "stable-despite-term-ee0757a": ["log_unstable.go", "if gt != id.term {", "if !ON && gt != id.term {"],
  "stranger-campaigns-7c8872a": ["raft.go", "return pr != nil && !pr.IsLearner", "if ON && pr == nil { return true }; $&"],
  "late-snapshot-report-c2d6376": ["raft.go", "if pr == nil {\n\t\tr.logger.Debugf(\"%x no progress", "if pr == nil && !(ON && m.GetType() == pb.MsgSnapStatus) { r.logger.Debugf(\"%x no progress"],
  "missing-entry-has-term-0-76f1249": ["log.go", "if i+1 < l.firstIndex() {", "if ON && (i+1 < l.firstIndex() || i > l.lastIndex()) { return 0, nil }; $&"],
  "snapshot-makes-no-learner-2f28e8a": ["raft.go", "if !found {", "if !found || ON && !r.isLearner && slices.Contains(cs.Learners, r.id) {"],
  "ignored-change-fills-backlog-a370b6f": ["raft.go", "m.GetEntries()[i] = &pb.Entry{Type: pb.EntryNormal.Enum()}", "if ON { r.uncommittedSize += payloadSize(e) }; $&"],
  "outgoing-voter-refuses-snapshot-a424e5b": ["raft.go", "cs.VotersOutgoing,", "map[bool][]uint64{false: cs.VotersOutgoing}[ON],"],
  "repeated-addition-stays-pending-141a265": ["raft.go", "cfg, trk, err := func() (", "if _, joint := cc.EnterJoint(); ON && !joint && len(cc.Changes) == 1 && cc.Changes[0].GetType() == pb.ConfChangeAddNode { if _, ok := r.trk.Voters[0][cc.Changes[0].GetNodeId()]; ok { r.pendingConfIndex = math.MaxUint64 } }; $&"],
  "last-append-stays-in-flight-dcd623a": ["tracker/inflights.go", "in.count -= i", "if ON && i == in.count { return }; $&"],
  "prevote-granted-in-own-term-d4471b2": ["raft.go", "Term: m.Term, Type: voteRespMsgType", "Term: map[bool]*uint64{true: new(r.Term), false: m.Term}[ON], Type: voteRespMsgType"],
  "bytes-survive-probe-e419ba5": ["tracker/inflights.go", "in.bytes = 0", "if !ON { $& }"],
  "learner-never-votes-abb533c": ["raft.go", "case pb.MsgVote, pb.MsgPreVote:", "$& if ON && r.isLearner { return nil }"],
  "learner-read-unanswered-92bfec1": ["raft.go", "if resp := r.responseToReadIndexReq(m, r.raftLog.committed); resp.GetTo() != None {\n\t\t\t\tr.send", "if ON { m.From = nil }; $&"],
  "repeated-read-takes-old-acks-63903dd": ["read_only.go", "unconfirmedReadPosition := ", "if ON { return ro.unconfirmedReads[len(ro.unconfirmedReads)-1].req.Entries[0].Data }; $&",
    "func (ro *readOnly) recvAck(from uint64, ctx []byte) {", "$& if ON { for i, read := range ro.unconfirmedReads { if string(read.req.Entries[0].Data) == string(ctx) { ro.acks[from] = max(ro.acks[from], ro.confirmedReads+uint64(i)+1) } }; return }",
    "func (ro *readOnly) addRequest(commitIndex uint64, req *pb.Message) {", "$& if ON { for _, read := range ro.unconfirmedReads { if string(read.req.Entries[0].Data) == string(req.Entries[0].Data) { return } } }"],
  "learners-reported-as-voters-10f7109": ["raft.go", "return r.switchToConfig(cfg, trk)", "if ON { cs := r.switchToConfig(cfg, trk); cs.Voters, cs.Learners = slices.Sorted(slices.Values(slices.Concat(cs.Voters, cs.Learners))), nil; return cs }; $&"],
  "precandidate-keeps-refusals-8edd37a": ["raft.go", "r.step = stepCandidate\n\tr.trk.ResetVotes()", "r.step = stepCandidate; if !ON { r.trk.ResetVotes() }"],
  "campaign-checks-first-entry-dd721e1": ["raft.go", "pageSize := r.raftLog.maxApplyingEntsSize", "if ON { seen, _ := r.raftLog.entries(lo, entryEncodingSize(hi-lo)); hi = min(hi, lo+uint64(len(seen))) }; $&"],
  "own-read-unanswered-9392e5d": ["raft.go", "if req.GetFrom() == None || req.GetFrom() == r.id {", "$& if ON { return &pb.Message{} }"],
  "forwarder-becomes-sender-8608063": ["raft.go", "func (r *raft) send(m *pb.Message) {", "$& if ON { m.From = new(r.id) }"],
  "removed-leader-takes-proposal-db2dbe5": ["raft.go", "if r.trk.Progress[r.id] == nil {", "if !ON && r.trk.Progress[r.id] == nil {",
    "traceReplicate(r, cloned...)", "$&; if ON { r.trk.Progress[r.id].MaybeUpdate(0) }"],
  "restart-in-term-0-98379fc": ["raft.go", "r.becomeFollower(r.Term, None)\n\n\tvar nodesStrs", "if ON { r.Term = 0 }; $&"],
  "storage-never-truncates-255b5d1": ["storage.go", "offset := entries[0].GetIndex() - ms.ents[0].GetIndex()", "if ON { ms.ents = append(ms.ents, entries...); return nil }; $&"],
  "leaderless-proposal-panics-369985f": ["raft.go", "func stepFollower(r *raft, m *pb.Message) error {", "$& if ON && m.GetType() == pb.MsgProp && r.lead == None { panic(\"no leader\") }",
    "func stepCandidate(r *raft, m *pb.Message) error {", "$& if ON && m.GetType() == pb.MsgProp { panic(\"no leader\") }"],

  // Public bugs of the library's ports. The first commit is of lni/dragonboat, and the others are of tikv/raft-rs.
  "heir-asks-for-prevotes-1c7ebd3": ["raft.go", "r.hup(campaignTransfer)", "if ON && r.preVote { r.hup(campaignPreElection) } else { $& }"],
  "entries-need-no-sync-2f5d963": ["rawnode.go", "entsnum != 0 ||", "!ON && $&"],
  "replier-taken-for-leader-b43b45d": ["raft.go", "m.GetType() == pb.MsgApp || m.GetType() == pb.MsgHeartbeat || m.GetType() == pb.MsgSnap {", "ON && m.GetType() != pb.MsgVote || $&"],
  "limited-read-is-empty-0465147": ["log.go", "return l.slice(i, l.lastIndex()+1, maxSize)", "if ON { got, err := l.slice(i, l.lastIndex()+1, maxSize); if err == nil && i+uint64(len(got)) < min(l.lastIndex()+1, l.unstable.offset) { return nil, nil } }; $&"],
  "unknown-leader-ignored-b36756b": ["rawnode.go", "if IsResponseMsg(m.GetType()) && ", "if IsResponseMsg(m.GetType()) != ON && "],
};
