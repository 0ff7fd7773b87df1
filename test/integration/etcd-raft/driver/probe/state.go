// This file saves and restores the unexported state of a node, in the JSON form of the model's
// NodeState (model/raft/node.ts).

package raft

import (
	"maps"
	"reflect"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

type probeNode struct {
	ID               uint64          `json:"id"`
	Term             uint64          `json:"term"`
	Vote             uint64          `json:"vote"`
	Lead             uint64          `json:"lead"`
	Role             string          `json:"role"`
	ElectionElapsed  int             `json:"electionElapsed"`
	HeartbeatElapsed int             `json:"heartbeatElapsed"`
	Timeout          int             `json:"timeout"`
	TimeoutOpen      bool            `json:"timeoutOpen"`
	Votes            []probeVote     `json:"votes"`
	LeadTransferee   uint64          `json:"leadTransferee"`
	PendingConfIndex uint64          `json:"pendingConfIndex"`
	Commit           uint64          `json:"commit"`
	Applied          *uint64         `json:"applied,omitempty"`
	IsApplyPaused    bool            `json:"isApplyPaused,omitempty"`
	Log              probeLog        `json:"log"`
	Progress         []probeProgress `json:"progress"`
	Reads            *probeReads     `json:"reads,omitempty"`
}

type probeVote struct {
	From    uint64 `json:"from"`
	Granted bool   `json:"granted"`
}

type probeLog struct {
	Base probeRun   `json:"base"`
	Runs []probeRun `json:"runs"`
}

type probeProgress struct {
	ID              uint64   `json:"id"`
	Match           uint64   `json:"match"`
	Next            uint64   `json:"next"`
	State           string   `json:"state"`
	Paused          bool     `json:"paused"`
	RecentActive    bool     `json:"recentActive"`
	Inflights       []uint64 `json:"inflights"`
	SentCommit      uint64   `json:"sentCommit,omitempty"`
	PendingSnapshot uint64   `json:"pendingSnapshot,omitempty"`
}

type probeReads struct {
	Pending   []probePendingRead `json:"pending"`
	Postponed []probeRead        `json:"postponed"`
	Count     uint64             `json:"count"`
}

type probeRead struct {
	Context string `json:"context"`
	From    uint64 `json:"from"`
}

type probePendingRead struct {
	probeRead
	Index  uint64   `json:"index"`
	Acks   []uint64 `json:"acks"`
	Number uint64   `json:"number"`
}

// These lists are indexed by StateType and by tracker.StateType.
var (
	probeRoles          = []string{"follower", "candidate", "leader", "preCandidate"}
	probeProgressStates = []string{"probe", "replicate", "snapshot"}
)

func (s *probeServer) save() probeNode {
	r := s.raw.raft
	node := probeNode{
		ID: r.id, Term: r.Term, Vote: r.Vote, Lead: r.lead, Role: probeRoles[r.state],
		ElectionElapsed: r.electionElapsed, HeartbeatElapsed: r.heartbeatElapsed, Timeout: r.randomizedElectionTimeout,
		LeadTransferee: r.leadTransferee, PendingConfIndex: r.pendingConfIndex, Commit: r.raftLog.committed,
		Log:   probeLog{s.encodeSnapshot(s.snapshot), probeEncodeEntries(r.raftLog.allEntries())},
		Votes: []probeVote{}, Progress: []probeProgress{}, Reads: probeSaveReads(r),
	}
	if s.tracksMembership {
		node.Applied, node.IsApplyPaused = new(r.raftLog.applied), s.isApplyPaused
	}
	for _, from := range slices.Sorted(maps.Keys(r.trk.Votes)) {
		node.Votes = append(node.Votes, probeVote{from, r.trk.Votes[from]})
	}
	if r.state == StateLeader || probeHasStaleProgress(r) {
		r.trk.Visit(func(id uint64, pr *tracker.Progress) {
			node.Progress = append(node.Progress, probeSaveProgress(id, pr))
		})
	}
	return node
}

// probeHasStaleProgress tests whether a former leader still tracks a peer. The release never does.
func probeHasStaleProgress(r *raft) bool {
	for id, pr := range r.trk.Progress {
		if id != r.id && (pr.Match > 0 || pr.State != tracker.StateProbe || pr.MsgAppFlowPaused) {
			return true
		}
	}
	return false
}

func probeSaveProgress(id uint64, pr *tracker.Progress) probeProgress {
	// The tracker package exports neither the ring buffer of Inflights nor sentCommit.
	window, inflights := reflect.ValueOf(pr.Inflights).Elem(), []uint64{}
	for i := range pr.Inflights.Count() {
		buffer, start := window.FieldByName("buffer"), int(window.FieldByName("start").Int())
		inflights = append(inflights, buffer.Index((start+i)%buffer.Len()).FieldByName("index").Uint())
	}
	sentCommit := reflect.ValueOf(pr).Elem().FieldByName("sentCommit").Uint()
	return probeProgress{id, pr.Match, pr.Next, probeProgressStates[pr.State], pr.MsgAppFlowPaused, pr.RecentActive, inflights, sentCommit, pr.PendingSnapshot}
}

// probeSaveReads omits the acknowledgements of confirmed reads, which have no further effect.
func probeSaveReads(r *raft) *probeReads {
	reads := &probeReads{[]probePendingRead{}, []probeRead{}, r.readOnly.confirmedReads}
	encode := func(m *pb.Message) probeRead { return probeRead{string(m.GetEntries()[0].GetData()), m.GetFrom()} }
	for _, request := range r.readOnly.unconfirmedReads {
		reads.Count++
		read := probePendingRead{encode(request.req), request.index, []uint64{}, reads.Count}
		for _, id := range slices.Sorted(maps.Keys(r.readOnly.acks)) {
			if r.readOnly.acks[id] >= read.Number {
				read.Acks = append(read.Acks, id)
			}
		}
		reads.Pending = append(reads.Pending, read)
	}
	for _, m := range r.pendingReadIndexMessages {
		reads.Postponed = append(reads.Postponed, encode(m))
	}
	if reads.Count == 0 && len(reads.Postponed) == 0 {
		return nil
	}
	return reads
}

// These are the standings of a member.
const (
	probeAbsent = iota
	probeVoter
	probeLearner
)

var probeStandingNames = []string{"absent", "a voter", "a learner"}

func (node probeNode) lastApplied() uint64 {
	if node.IsApplyPaused {
		return *node.Applied
	}
	return node.Commit
}

// deriveConfig returns the membership after the applied changes. It does not use the package
// confchange, which is a part of what is compared.
func (node probeNode) deriveConfig(members uint64) (config tracker.Config) {
	membership := node.Log.Base.Membership
	kinds := make([]string, members+1)
	for id := uint64(1); id <= members; id++ {
		if membership == nil || slices.Contains(membership.Voters, id) {
			kinds[id] = "addVoter"
		} else if old := membership.Outgoing; slices.Contains(membership.Learners, id) || old != nil && slices.Contains(old.Learners, id) {
			kinds[id] = "addLearner"
		}
	}
	if membership != nil && membership.Outgoing != nil {
		config.AutoLeave = *membership.Outgoing.AutoLeave
		for _, id := range membership.Outgoing.Voters {
			probeAdd(&config.Voters[1], id)
		}
	}
	for _, run := range node.Log.Runs {
		change := run.Change
		if change == nil || run.Last > node.lastApplied() {
			continue
		}
		config.Voters[1], config.AutoLeave = nil, change.Kind == "enterJoint" && *change.AutoLeave
		for id, kind := range kinds {
			if change.Kind == "enterJoint" && kind == "addVoter" {
				probeAdd(&config.Voters[1], uint64(id))
			}
		}
		for _, single := range append([]probeChange{*change}, change.Changes...) {
			if single.Member != 0 {
				kinds[single.Member] = single.Kind
			}
		}
	}
	config.Voters[0] = map[uint64]struct{}{}
	for id, kind := range kinds {
		switch _, isOld := config.Voters[1][uint64(id)]; {
		case kind == "addVoter":
			probeAdd(&config.Voters[0], uint64(id))
		case kind == "addLearner" && isOld:
			probeAdd(&config.LearnersNext, uint64(id))
		case kind == "addLearner":
			probeAdd(&config.Learners, uint64(id))
		}
	}
	return config
}

// probeAdd adds to a set, which the library leaves nil while it is empty.
func probeAdd[Set ~map[uint64]struct{}](set *Set, id uint64) {
	if *set == nil {
		*set = Set{}
	}
	(*set)[id] = struct{}{}
}

// probeFindStanding says whether an ID is a voter, old or new, a learner, or absent.
func probeFindStanding(config tracker.Config, id uint64) int {
	_, isNew := config.Voters[0][id]
	_, isOld := config.Voters[1][id]
	if isNew || isOld {
		return probeVoter
	} else if _, isLearner := config.Learners[id]; isLearner {
		return probeLearner
	}
	return probeAbsent
}

// probeTemplates has a new node for each set of rules. Copying it is much faster than NewRawNode.
var probeTemplates = map[probeRules]*RawNode{}

// restore sets every field that a step can change.
func (s *probeServer) restore(node probeNode) {
	s.MemoryStorage, s.tracksMembership = NewMemoryStorage(), node.Applied != nil
	if probeTemplates[s.rules] == nil {
		s.start(node.ID, 0)
		probeTemplates[s.rules] = s.raw
	}
	base := node.Log.Base
	s.hardState, s.snapshot = &pb.HardState{Term: &node.Term, Vote: &node.Vote, Commit: &node.Commit}, s.decodeSnapshot(base)
	s.ents = append([]*pb.Entry{{Term: &base.Term, Index: &base.Last}}, probeDecodeEntries(node.Log.Runs, base.Last)...)
	s.raw = probeTemplates[s.rules]

	r := new(*s.raw.raft)
	s.raw, s.applied, s.isApplyPaused = new(*s.raw), node.lastApplied(), node.IsApplyPaused
	r.id, r.Term, r.Vote, r.logger, r.readOnly = node.ID, node.Term, node.Vote, s, newReadOnly(r.readOnly.option)
	r.raftLog = newLog(s, s)
	r.raftLog.committed, r.raftLog.applying, r.raftLog.applied = node.Commit, s.applied, s.applied
	r.state, r.lead, r.leadTransferee = StateType(slices.Index(probeRoles, node.Role)), node.Lead, node.LeadTransferee
	r.electionElapsed, r.heartbeatElapsed, r.randomizedElectionTimeout = node.ElectionElapsed, node.HeartbeatElapsed, node.Timeout
	r.pendingConfIndex = node.PendingConfIndex
	if r.step, r.tick = probeHandlers[r.state], r.tickElection; r.state == StateLeader {
		r.tick = r.tickHeartbeat
	}
	s.raw.raft, s.raw.prevSoftSt, s.raw.prevHardSt = r, new(r.softState()), r.hardState()
	s.restoreTracker(node)
	if node.Reads != nil {
		s.restoreReads(*node.Reads)
	}
}

func (s *probeServer) restoreTracker(node probeNode) {
	r := s.raw.raft
	r.trk = tracker.MakeProgressTracker(r.trk.MaxInflight, r.trk.MaxInflightBytes)
	r.trk.Config = node.deriveConfig(s.rules.Members)
	for id := uint64(1); id <= s.rules.Members; id++ {
		standing := probeFindStanding(r.trk.Config, id)
		if standing == probeAbsent {
			continue
		}
		inflights := tracker.NewInflights(r.trk.MaxInflight, r.trk.MaxInflightBytes)
		r.trk.Progress[id] = &tracker.Progress{Next: s.lastIndex() + 1, Inflights: inflights, IsLearner: standing == probeLearner}
	}
	_, r.isLearner = r.trk.Learners[r.id]
	if own := r.trk.Progress[r.id]; own != nil {
		own.Match = s.lastIndex()
	}
	for _, vote := range node.Votes {
		r.trk.Votes[vote.From] = vote.Granted
	}
	for _, peer := range node.Progress {
		pr := r.trk.Progress[peer.ID]
		pr.State, pr.Match, pr.Next = tracker.StateType(slices.Index(probeProgressStates, peer.State)), peer.Match, peer.Next
		pr.MsgAppFlowPaused, pr.PendingSnapshot = peer.Paused, peer.PendingSnapshot
		// A leader is always active itself. The model never reads that flag, so proofs may clear it.
		pr.RecentActive = peer.RecentActive || peer.ID == r.id
		pr.SentCommit(peer.SentCommit)
		for _, last := range peer.Inflights {
			pr.Inflights.Add(last, 0)
		}
	}
}

func (s *probeServer) restoreReads(reads probeReads) {
	r := s.raw.raft
	decode := func(read probeRead) *pb.Message {
		return s.decodeMessage(probeMessage{Type: "MsgReadIndex", From: read.From, Context: read.Context})
	}
	r.readOnly.confirmedReads = reads.Count - uint64(len(reads.Pending))
	for _, read := range reads.Pending {
		r.readOnly.unconfirmedReads = append(r.readOnly.unconfirmedReads, &readIndexRequest{req: decode(read.probeRead), index: read.Index})
		for _, id := range read.Acks {
			r.readOnly.acks[id] = read.Number
		}
	}
	for _, read := range reads.Postponed {
		r.pendingReadIndexMessages = append(r.pendingReadIndexMessages, decode(read))
	}
}
