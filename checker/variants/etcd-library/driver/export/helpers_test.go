// These are the helpers of exported tests. ../../go-test.ts copies those that a test refers to, and
// splits this file at blank lines, so a declaration must not contain one.

package raft_test

import (
	"cmp"
	cryptorand "crypto/rand"
	"fmt"
	"io"
	"log"
	"maps"
	"math"
	"math/big"
	"math/rand"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

type testCluster struct {
	t       *testing.T
	config  raft.Config
	members []*testMember
	// invariant is asserted for every member after every step.
	invariant func(*testMember)
	// committed is the highest commit index so far.
	committed uint64
}

// A testMember is a server with its node and its storage.
type testMember struct {
	*testCluster
	*raft.RawNode
	*raft.MemoryStorage
	id, applied      uint64
	isDown, isPaused bool
	unapplied        []*pb.Message
	// timeout is the value of the next random election timeout, in ticks.
	timeout int
	// These describe the member's last step. A log maps indexes to terms.
	old, now       raft.Status
	oldLog, nowLog map[uint64]uint64
	readies        []raft.Ready
	sent           []*pb.Message
}

// start adds a member whose log has one term, is committed, and begins with a snapshot.
func (c *testCluster) start(term, snapshotIndex, lastIndex uint64, conf *pb.ConfState, timeout int) *testMember {
	m := &testMember{testCluster: c, MemoryStorage: raft.NewMemoryStorage(), id: uint64(len(c.members) + 1), timeout: timeout}
	m.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{Term: new(term * min(snapshotIndex, 1)), Index: &snapshotIndex, ConfState: conf}})
	for index := snapshotIndex + 1; index <= lastIndex; index++ {
		m.Append([]*pb.Entry{{Term: &term, Index: new(index), Data: []byte("x")}})
	}
	m.now.HardState = &pb.HardState{Term: &term, Commit: &lastIndex}
	m.SetHardState(m.now.HardState)
	c.members = append(c.members, m)
	m.restart()
	return m
}

func (m *testMember) restart() []*pb.Message {
	return m.step(func() {
		config := m.config
		config.ID, config.Storage, config.MaxCommittedSizePerReady = m.id, m, math.MaxUint64
		config.Logger = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}
		m.RawNode, _ = raft.NewRawNode(&config)
		m.isDown, m.applied, m.unapplied = false, m.BasicStatus().Applied, nil
	})
}

// step runs an action, handles every Ready, asserts the invariant, and returns the messages to send.
func (m *testMember) step(action func()) []*pb.Message {
	defer func(reader io.Reader) { cryptorand.Reader = reader }(cryptorand.Reader)
	cryptorand.Reader = m
	defer time.AfterFunc(5*time.Second, func() { panic("the step does not end") }).Stop()
	m.old, m.oldLog, m.readies, m.sent = m.now, m.nowLog, nil, nil
	for action(); m.HasReady(); {
		ready := m.Ready()
		m.readies = append(m.readies, ready)
		if ready.Snapshot != nil {
			m.require(m.ApplySnapshot(ready.Snapshot) == nil, "installs an outdated snapshot")
			m.applied, m.unapplied = ready.Snapshot.Metadata.GetIndex(), nil
		}
		if !raft.IsEmptyHardState(ready.HardState) {
			m.SetHardState(ready.HardState)
		}
		m.Append(ready.Entries)
		m.sent = append(m.sent, m.advance(ready)...)
	}
	m.now, m.nowLog = m.Status(), map[uint64]uint64{}
	first, _ := m.FirstIndex()
	for index := first - 1; index <= m.lastIndex(); index++ {
		m.nowLog[index], _ = m.Term(index)
	}
	m.committed = max(m.committed, m.now.GetCommit())
	for _, member := range m.members {
		m.invariant(member)
	}
	return m.sent
}

// Read stands in for crypto/rand, from which the library draws its election timeouts.
func (m *testMember) Read(p []byte) (int, error) {
	return len(big.NewInt(int64(m.timeout % m.config.ElectionTick)).FillBytes(p)), nil
}

func (m *testMember) advance(ready raft.Ready) []*pb.Message {
	m.apply(ready.CommittedEntries)
	m.Advance(ready)
	return ready.Messages
}

// advanceAsync completes writes at once, but holds back committed entries while application is paused.
func (m *testMember) advanceAsync(ready raft.Ready) (sent []*pb.Message) {
	for _, message := range ready.Messages {
		switch message.GetType() {
		case pb.MsgStorageApply:
			m.unapplied = append(m.unapplied, message)
		case pb.MsgStorageAppend:
			sent = append(sent, message.Responses...)
		default:
			sent = append(sent, message)
		}
	}
	m.pauseApply(m.isPaused)
	for _, message := range sent {
		if message.GetTo() == m.id {
			m.Step(message)
		}
	}
	return slices.DeleteFunc(sent, func(message *pb.Message) bool { return message.GetTo() == m.id })
}

// pauseApply pauses or resumes the application of committed entries.
func (m *testMember) pauseApply(isPaused bool) {
	for m.isPaused = isPaused; !isPaused && len(m.unapplied) > 0; m.unapplied = m.unapplied[1:] {
		m.apply(m.unapplied[0].Entries)
		m.Step(m.unapplied[0].Responses[0])
	}
}

func (m *testMember) apply(entries []*pb.Entry) {
	for _, entry := range entries {
		m.applied = entry.GetIndex()
		if change := m.readChange(entry); change != nil {
			m.ApplyConfChange(change)
		}
	}
}

// readChange returns the membership change in an entry, or nil if there is none.
func (m *testMember) readChange(entry *pb.Entry) pb.ConfChangeI {
	if change := new(pb.ConfChange); entry.GetType() == pb.EntryConfChange && proto.Unmarshal(entry.Data, change) == nil {
		return change
	}
	if change := new(pb.ConfChangeV2); entry.GetType() == pb.EntryConfChangeV2 && proto.Unmarshal(entry.Data, change) == nil {
		return change
	}
	return nil
}

// receive delivers the nth message of a type that an earlier step sent to this member, if there is one.
func (m *testMember) receive(sent []*pb.Message, kind pb.MessageType, nth int) []*pb.Message {
	for _, message := range sent {
		if message.GetTo() == m.id && message.GetType() == kind {
			if nth--; nth == 0 && m.canHandle(kind) {
				return m.step(func() { m.Step(proto.CloneOf(message)) })
			}
		}
	}
	m.t.Helper()
	m.t.Logf("skipped: no %s for member %d", kind, m.id)
	return nil
}

// canHandle avoids two flaws of the release: a follower panics if it forwards a transfer again, and
// a removed leader answers reads alone if one voter is left.
func (m *testMember) canHandle(kind pb.MessageType) bool {
	if kind == pb.MsgReadIndex {
		return !m.isRemovedLeader() || len(m.now.Config.Voters.IDs()) > 1
	}
	return kind != pb.MsgTransferLeader || m.now.RaftState != raft.StateFollower
}

// read sends a request whose context begins with the lowest index that is not stale.
func (m *testMember) read(number int) []*pb.Message {
	if !m.canHandle(pb.MsgReadIndex) {
		return nil
	}
	return m.step(func() { m.ReadIndex(fmt.Append(nil, m.committed, number)) })
}

func (m *testMember) change(kind pb.ConfChangeType, id uint64) []*pb.Message {
	return m.requestChange(&pb.ConfChange{Type: &kind, NodeId: &id})
}

// changeJointly enters joint consensus, or leaves it if there are no changes.
func (m *testMember) changeJointly(transition pb.ConfChangeTransition, kinds map[uint64]pb.ConfChangeType) []*pb.Message {
	change := &pb.ConfChangeV2{Transition: &transition}
	for _, id := range slices.Sorted(maps.Keys(kinds)) {
		change.Changes = append(change.Changes, &pb.ConfChangeSingle{Type: new(kinds[id]), NodeId: &id})
	}
	return m.requestChange(change)
}

// requestChange asks a leader for a membership change, unless that would leave no voter.
func (m *testMember) requestChange(change pb.ConfChangeI) []*pb.Message {
	if !m.isLeader() || len(m.confAfter(m.confAt(m.applied), change.AsV2()).Voters) == 0 {
		return nil
	}
	return m.step(func() { m.ProposeConfChange(change) })
}

func (m *testMember) compact() {
	m.CreateSnapshot(m.applied, m.confAt(m.applied), nil)
	m.Compact(m.applied)
}

// Snapshot is taken on demand, because its receiver must be part of its membership.
func (m *testMember) Snapshot() (*pb.Snapshot, error) {
	term, err := m.Term(m.applied)
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Term: &term, Index: new(m.applied), ConfState: m.confAt(m.applied)}}, err
}

// confAt derives the membership at an index from the stored log.
func (m *testMember) confAt(index uint64) *pb.ConfState {
	_, stored, _ := m.InitialState()
	conf := proto.CloneOf(stored)
	first, _ := m.FirstIndex()
	entries, _ := m.Entries(first, max(first, index+1), math.MaxUint64)
	for _, entry := range entries {
		if change := m.readChange(entry); change != nil {
			conf = m.confAfter(conf, change.AsV2())
		}
	}
	return conf
}

// confAfter applies a change without the library's package confchange, in which the bug may be.
func (m *testMember) confAfter(old *pb.ConfState, change *pb.ConfChangeV2) *pb.ConfState {
	conf := &pb.ConfState{}
	if transition := change.GetTransition(); transition != pb.ConfChangeTransitionAuto || len(change.Changes) > 1 {
		conf.VotersOutgoing, conf.AutoLeave = old.Voters, new(transition != pb.ConfChangeTransitionJointExplicit)
	}
	kinds := map[uint64]pb.ConfChangeType{}
	for _, id := range old.Voters {
		kinds[id] = pb.ConfChangeAddNode
	}
	for _, id := range slices.Concat(old.Learners, old.LearnersNext) {
		kinds[id] = pb.ConfChangeAddLearnerNode
	}
	for _, single := range change.Changes {
		kinds[single.GetNodeId()] = single.GetType()
	}
	for _, id := range slices.Sorted(maps.Keys(kinds)) {
		switch isLearner := kinds[id] == pb.ConfChangeAddLearnerNode; {
		case kinds[id] == pb.ConfChangeAddNode:
			conf.Voters = append(conf.Voters, id)
		case isLearner && slices.Contains(conf.VotersOutgoing, id):
			conf.LearnersNext = append(conf.LearnersNext, id)
		case isLearner:
			conf.Learners = append(conf.Learners, id)
		}
	}
	return conf
}

// listVoters includes the old voters in joint consensus.
func (m *testMember) listVoters() []uint64 {
	conf := m.confAt(m.applied)
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(conf.Voters, conf.VotersOutgoing))))
}

func (m *testMember) lastIndex() uint64 {
	index, _ := m.LastIndex()
	return index
}

func (m *testMember) isLeader() bool {
	return !m.isDown && m.now.RaftState == raft.StateLeader
}

func (m *testMember) isRemovedLeader() bool {
	return m.isLeader() && (!m.tracks(m) || m.now.Progress[m.id].IsLearner)
}

func (m *testMember) tracks(peer *testMember) bool {
	_, ok := m.now.Progress[peer.id]
	return ok
}

func (m *testMember) require(holds bool, problem string, args ...any) {
	if !holds {
		m.t.Fatalf("member %d in term %d %s", m.id, m.now.GetTerm(), fmt.Sprintf(problem, args...))
	}
}

// requireEntries asserts that the member has, or has compacted, the entries of a log up to an index.
func (m *testMember) requireEntries(terms map[uint64]uint64, last uint64, problem string) {
	for _, index := range slices.Sorted(maps.Keys(terms)) {
		term, err := m.Term(index)
		m.require(index > last || err == raft.ErrCompacted || term == terms[index], "%s (index %d, term %d)", problem, index, terms[index])
	}
}

func (m *testMember) checkElectionSafety() {
	for _, peer := range m.members {
		m.require(peer == m || !m.isLeader() || !peer.isLeader() || peer.now.GetTerm() != m.now.GetTerm(), "is leader, and so is member %d", peer.id)
	}
	if m.isLeader() && m.old.RaftState != raft.StateLeader {
		m.require(slices.Contains(m.listVoters(), m.id), "is elected, but is not a voter in its own view")
	}
}

func (m *testMember) checkLeaderAppendOnly() {
	if m.isLeader() && m.old.RaftState == raft.StateLeader && m.old.GetTerm() == m.now.GetTerm() {
		m.requireEntries(m.oldLog, math.MaxUint64, "has lost an entry as leader")
	}
}

func (m *testMember) checkLogMatching() {
	for _, peer := range m.members {
		shared := m.lastIndex()
		for m.nowLog[shared] != 0 && m.nowLog[shared] != peer.nowLog[shared] {
			shared--
		}
		m.requireEntries(peer.nowLog, shared, "shares an entry with a peer, but not an earlier one")
	}
}

func (m *testMember) checkLeaderCompleteness() {
	for _, peer := range m.members {
		if m.isLeader() && peer.now.GetTerm() <= m.now.GetTerm() {
			m.requireEntries(peer.nowLog, peer.now.GetCommit(), "leads without a committed entry")
		}
	}
}

func (m *testMember) checkStateMachineSafety() {
	for _, peer := range m.members {
		m.requireEntries(peer.nowLog, min(m.now.GetCommit(), peer.now.GetCommit()), "has committed another entry than a peer")
	}
}

func (m *testMember) checkVoteOncePerTerm() {
	vote := m.old.GetVote()
	m.require(m.now.GetTerm() != m.old.GetTerm() || vote == raft.None || vote == m.now.GetVote(), "has changed or lost its vote for member %d", vote)
}

func (m *testMember) checkTermMonotonic() {
	m.require(m.now.GetTerm() >= m.old.GetTerm(), "was in term %d before", m.old.GetTerm())
}

func (m *testMember) checkCommitMonotonic() {
	m.require(m.now.GetCommit() >= m.old.GetCommit(), "has lowered its commit index from %d", m.old.GetCommit())
}

func (m *testMember) checkCommittedEntriesSurvive() {
	m.requireEntries(m.oldLog, m.old.GetCommit(), "has lost a committed entry")
}

func (m *testMember) checkLinearizableReads() {
	for _, ready := range m.readies {
		for _, answer := range ready.ReadStates {
			var floor uint64
			fmt.Sscan(string(answer.RequestCtx), &floor)
			m.require(answer.Index >= floor, "serves a read at index %d, but index %d was committed before it", answer.Index, floor)
		}
	}
}

// checkNoPanic has nothing to do, because a panic fails the test.
func (m *testMember) checkNoPanic() {}

func (m *testMember) checkDurability() {
	stored, _, _ := m.InitialState()
	m.require(m.now.GetTerm() <= stored.GetTerm(), "has not stored its term")
	m.require(m.now.GetVote() == raft.None || m.now.GetVote() == stored.GetVote(), "has not stored its vote")
	for _, message := range m.sent {
		kind, agrees := message.GetType(), !message.GetReject()
		m.require(kind == pb.MsgPreVote || kind == pb.MsgPreVoteResp || message.GetTerm() <= stored.GetTerm(), "sends %s, but has not stored its term", kind)
		m.require(!(kind == pb.MsgVote || kind == pb.MsgVoteResp && agrees) || stored.GetVote() != raft.None, "sends %s, but has not stored its vote", kind)
		m.require(!(kind == pb.MsgApp || kind == pb.MsgAppResp && agrees) || message.GetIndex()+uint64(len(message.Entries)) <= m.lastIndex(), "sends %s, but has not stored the entries", kind)
	}
	synced := m.old.HardState
	for _, ready := range m.readies {
		isNew := ready.GetTerm() > synced.GetTerm() || ready.GetVote() != raft.None && ready.GetVote() != synced.GetVote()
		m.require(ready.MustSync || !isNew && len(ready.Entries) == 0, "writes a term, a vote or an entry without MustSync")
		synced = cmp.Or(ready.HardState, synced)
	}
}

func (m *testMember) checkIndexes() {
	commit := m.now.GetCommit()
	m.require(m.applied <= commit && commit <= m.lastIndex(), "has commit index %d, outside [%d, %d]", commit, m.applied, m.lastIndex())
	for _, message := range m.sent {
		for i, entry := range message.Entries {
			m.require(message.GetType() != pb.MsgApp || entry.GetIndex() == message.GetIndex()+uint64(i)+1, "sends entries that do not follow the index of their MsgApp")
		}
	}
}

func (m *testMember) checkMembership() {
	logged, tracked := m.confAt(m.applied), map[bool][]uint64{}
	m.WithProgress(func(id uint64, _ raft.ProgressType, peer tracker.Progress) {
		tracked[peer.IsLearner] = append(tracked[peer.IsLearner], id)
	})
	config := m.now.Config
	used := &pb.ConfState{
		Voters: config.Voters[0].Slice(), VotersOutgoing: config.Voters[1].Slice(), AutoLeave: logged.AutoLeave,
		Learners: slices.Sorted(maps.Keys(config.Learners)), LearnersNext: slices.Sorted(maps.Keys(config.LearnersNext)),
	}
	m.require(logged.Equivalent(used) == nil, "uses the membership {%v}, but its log has {%v}", used, logged)
	isRight := slices.Equal(tracked[false], m.listVoters()) && slices.Equal(tracked[true], logged.Learners)
	m.require(isRight, "tracks the voters %v and the learners %v, but its log has {%v}", tracked[false], tracked[true], logged)
}

func (c *testCluster) resumeApplying() {
	for _, m := range c.listRunning(func(m *testMember) bool { return m.isPaused }) {
		c.deliverAll(m.step(func() { m.pauseApply(false) }))
	}
}

// await runs the cluster without faults until a leader has met a goal for two election timeouts, and
// returns that leader. If Raft does not promise recovery, it may return nil.
func (c *testCluster) await(task string, isMet func(leader *testMember) bool) *testMember {
	const maxTimeouts = 1000
	random, streaks := rand.New(rand.NewSource(1)), map[*testMember]int{}
	for range maxTimeouts * c.config.ElectionTick {
		for _, m := range c.members {
			// The library relies on the server to stop a leader that has removed or demoted itself.
			if m.isDown = m.isDown || m.isRemovedLeader(); m.isDown {
				continue
			}
			for _, peer := range c.members {
				if m.now.Progress[peer.id].State == tracker.StateSnapshot {
					c.deliverAll(m.step(func() { m.ReportSnapshot(peer.id, raft.SnapshotFailure) }))
				}
			}
			m.timeout = c.config.ElectionTick + random.Intn(c.config.ElectionTick)
			c.deliverAll(m.step(m.Tick))
			if !m.isLeader() || !isMet(m) {
				streaks[m] = 0
			} else if streaks[m]++; streaks[m] > 2*c.config.ElectionTick {
				return m
			}
		}
	}
	if c.mustRecover() {
		c.t.Fatalf("the cluster does not %s within %d election timeouts", task, maxTimeouts)
	}
	c.t.Log("too few voters are running to require recovery")
	return nil
}

// deliverAll delivers messages and their responses. It has a limit, because a bug can make them circulate.
func (c *testCluster) deliverAll(queue []*pb.Message) {
	for i := 0; i < min(len(queue), 300); i++ {
		if to := queue[i].GetTo(); to != raft.None && !c.members[to-1].isDown {
			queue = append(queue, c.members[to-1].receive(queue[i:], queue[i].GetType(), 1)...)
		}
	}
}

// mustRecover tests whether the running members are a majority of the committed voters and of those
// after each pending change, and whether one of them can win an election.
func (c *testCluster) mustRecover() (canElect bool) {
	running, commit := c.listRunning(func(*testMember) bool { return true }), uint64(0)
	for _, m := range running {
		commit = max(commit, m.now.GetCommit())
	}
	for _, m := range running {
		for index := commit; index <= m.lastIndex(); index++ {
			isRelevant := index == m.now.GetCommit() || index > commit && !proto.Equal(m.confAt(index), m.confAt(index-1))
			if isRelevant && !m.isQuorum(index, running) {
				return false
			}
		}
		supporters := c.listRunning(func(peer *testMember) bool {
			return cmp.Or(cmp.Compare(peer.nowLog[peer.lastIndex()], m.nowLog[m.lastIndex()]), cmp.Compare(peer.lastIndex(), m.lastIndex())) <= 0
		})
		canElect = canElect || slices.Contains(m.listVoters(), m.id) && m.isQuorum(m.applied, supporters)
	}
	return canElect
}

func (c *testCluster) listRunning(isWanted func(*testMember) bool) []*testMember {
	return slices.DeleteFunc(slices.Clone(c.members), func(m *testMember) bool { return m.isDown || !isWanted(m) })
}

// isQuorum tests whether a group has a majority of the voters at an index of the member's log, and
// of the old voters in joint consensus.
func (m *testMember) isQuorum(index uint64, group []*testMember) bool {
	isMajority := func(voters []uint64) bool {
		votes := slices.DeleteFunc(slices.Clone(voters), func(id uint64) bool { return !slices.Contains(group, m.members[id-1]) })
		return 2*len(votes) > len(voters)
	}
	conf := m.confAt(index)
	return isMajority(conf.Voters) && (len(conf.VotersOutgoing) == 0 || isMajority(conf.VotersOutgoing))
}

func (m *testMember) hasQuorum() bool {
	return m.isQuorum(m.applied, m.listRunning(func(peer *testMember) bool { return peer.now.GetTerm() == m.now.GetTerm() }))
}

func (m *testMember) hasCaughtUpAll() bool {
	return m.hasQuorum() && !slices.ContainsFunc(m.listRunning(m.tracks), func(peer *testMember) bool {
		isFollowing := peer == m || peer.now.Lead == m.id && peer.now.RaftState == raft.StateFollower
		return !isFollowing || peer.applied < m.lastIndex()
	})
}

func (m *testMember) hasLeftJoint() bool {
	return m.hasCaughtUpAll() && !m.confAt(m.lastIndex()).GetAutoLeave()
}

func (m *testMember) requireLeaveJointAfterWrite() {
	m.requireCommit()
	m.await("leave joint consensus", (*testMember).hasLeftJoint)
}

func (m *testMember) requireCommit() {
	commit := m.now.GetCommit()
	m.deliverAll(m.step(func() { m.Propose([]byte("x")) }))
	m.await("commit a write", func(leader *testMember) bool { return leader.now.GetCommit() > commit })
}

func (m *testMember) requireRead() {
	isAnswered := false
	m.invariant = func(*testMember) {
		for _, ready := range m.readies {
			isAnswered = isAnswered || len(ready.ReadStates) > 0
		}
	}
	m.deliverAll(m.read(0))
	m.await(fmt.Sprint("answer a read at member ", m.id), func(*testMember) bool { return isAnswered })
}

func (m *testMember) requireFollowerRead() {
	for _, follower := range m.listRunning(func(peer *testMember) bool { return peer != m && m.tracks(peer) }) {
		follower.requireRead()
	}
}

// requireChange leaves joint consensus. Otherwise it removes the leader's next peer, or adds it if it
// is not part of the cluster.
func (m *testMember) requireChange() {
	if len(m.now.Config.Voters[1]) > 0 {
		m.deliverAll(m.changeJointly(pb.ConfChangeTransitionAuto, nil))
		m.await("change its membership", func(leader *testMember) bool { return len(leader.now.Config.Voters[1]) == 0 })
		return
	}
	peer, kind := m.members[int(m.id)%len(m.members)], pb.ConfChangeAddLearnerNode
	wasTracked := m.tracks(peer)
	if wasTracked {
		kind = pb.ConfChangeRemoveNode
	}
	m.deliverAll(m.change(kind, peer.id))
	m.await("change its membership", func(leader *testMember) bool { return leader.tracks(peer) != wasTracked })
}
