//go:build go1.27

// This file saves and restores the unexported state of a node, in the JSON form of the model's
// NodeState (model/raft/node.ts).

package raft

import (
	"maps"
	"reflect"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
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
		LeadTransferee: r.leadTransferee, PendingConfIndex: *probePendingConfIndex(r), Commit: r.raftLog.committed,
		Log:   probeLog{s.encodeSnapshot(probeSlot[pb.Snapshot](&s.snapshot)), probeEncodeEntries(r.raftLog.allEntries())},
		Votes: []probeVote{}, Progress: []probeProgress{},
	}
	if s.tracksMembership {
		node.Applied, node.IsApplyPaused = new(r.raftLog.applied), s.isApplyPaused
	}
	if reads := probeSaveReads(r); len(reads.Pending)+len(reads.Postponed) > 0 || reads.Count > 0 {
		node.Reads = &reads
	}
	votes := probeVotes(r)
	for _, from := range slices.Sorted(maps.Keys(votes)) {
		node.Votes = append(node.Votes, probeVote{from, votes[from]})
	}
	if progress := probeSaveProgress(r); r.state == StateLeader || probeIsStale(progress, r.id) {
		node.Progress = progress
	}
	return node
}

// probeIsStale tests whether a former leader still tracks a peer. No release does.
func probeIsStale(progress []probeProgress, self uint64) bool {
	return slices.ContainsFunc(progress, func(peer probeProgress) bool {
		return peer.ID != self && (peer.Match > 0 || peer.State != "probe" || peer.Paused)
	})
}

func probeSaveProgress(r *raft) (progress []probeProgress) {
	peers := probePeers(r)
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		pr := peers[id]
		peer := probeProgress{
			ID: id, Match: pr.Match, Next: pr.Next, State: probeProgressStates[pr.State], Paused: *probePausedFlag(pr),
			RecentActive: pr.RecentActive, PendingSnapshot: pr.PendingSnapshot, Inflights: []uint64{},
		}
		// Only 3.6 and later have this field.
		if sentCommit := probeFind(pr, "sentCommit"); sentCommit != nil {
			peer.SentCommit = probeGet[uint64](sentCommit)
		}
		window := probeFindWindow(pr)
		for i := range *window.count {
			peer.Inflights = append(peer.Inflights, *window.slot(i))
		}
		progress = append(progress, peer)
	}
	return progress
}

func probePausedFlag(pr any) *bool {
	return probeSlot[bool](probeField(pr, "MsgAppFlowPaused", "ProbeSent", "Paused"))
}

// A probeWindow is the ring buffer of the appends that are in flight to a peer.
type probeWindow struct {
	buffer       reflect.Value
	start, count *int
}

func probeFindWindow(pr any) probeWindow {
	field := func(name string) any { return probeField(pr, "Inflights."+name, "ins."+name) }
	return probeWindow{reflect.ValueOf(field("buffer")).Elem(), probeSlot[int](field("start")), probeSlot[int](field("count"))}
}

// slot returns the last index of the i-th oldest append. From 3.6 on, a slot also has its size.
func (w probeWindow) slot(i int) *uint64 {
	slot := w.buffer.Index((*w.start + i) % w.buffer.Len()).Addr().Interface()
	if index, isPlain := slot.(*uint64); isPlain {
		return index
	}
	return probeSlot[uint64](probeField(slot, "index"))
}

func (node probeNode) lastApplied() uint64 {
	if node.IsApplyPaused {
		return *node.Applied
	}
	return node.Commit
}

// restore starts a node from the stored part of a state, and then sets every other field that a step can change.
func (s *probeServer) restore(node probeNode) {
	s.MemoryStorage, s.tracksMembership, s.isApplyPaused = NewMemoryStorage(), node.Applied != nil, node.IsApplyPaused
	hardState, snapshot, base := probeSlot[pb.HardState](&s.hardState), probeSlot[pb.Snapshot](&s.snapshot), node.Log.Base
	probeSet(&hardState.Term, node.Term)
	probeSet(&hardState.Vote, node.Vote)
	probeSet(&hardState.Commit, node.Commit)
	probeSet(&s.ents[0].Term, base.Term)
	probeSet(&s.ents[0].Index, base.Last)
	probeAppendRuns(&s.ents, node.Log.Runs, base.Last)

	// A new node takes its membership from the snapshot, but this one has applied later changes too.
	s.fillSnapshot(snapshot, probeRun{Term: base.Term, Last: base.Last, Membership: s.deriveMembership(node)})
	s.start(node.ID, node.lastApplied())
	s.fillSnapshot(snapshot, base)

	r := s.raw.raft
	r.state, r.lead, r.leadTransferee = StateType(slices.Index(probeRoles, node.Role)), node.Lead, node.LeadTransferee
	r.electionElapsed, r.heartbeatElapsed, r.randomizedElectionTimeout = node.ElectionElapsed, node.HeartbeatElapsed, node.Timeout
	*probePendingConfIndex(r) = node.PendingConfIndex
	if r.step = probeHandlers[r.state]; r.state == StateLeader {
		r.tick = r.tickHeartbeat
	}
	for _, vote := range node.Votes {
		probeVotes(r)[vote.From] = vote.Granted
	}
	for _, peer := range node.Progress {
		probeRestoreProgress(r, peer)
	}
	if node.Reads != nil {
		s.restoreReads(*node.Reads)
	}
}

func probeRestoreProgress(r *raft, peer probeProgress) {
	pr := probePeers(r)[peer.ID]
	pr.Match, pr.Next, pr.PendingSnapshot, *probePausedFlag(pr) = peer.Match, peer.Next, peer.PendingSnapshot, peer.Paused
	reflect.ValueOf(&pr.State).Elem().SetUint(uint64(slices.Index(probeProgressStates, peer.State)))
	// A leader is always active itself. The model never reads that flag, so proofs may clear it.
	pr.RecentActive = peer.RecentActive || peer.ID == r.id
	if peer.SentCommit != 0 {
		probeSet(probeField(pr, "sentCommit"), peer.SentCommit)
	}
	window, count := probeFindWindow(pr), len(peer.Inflights)
	window.buffer.Set(reflect.MakeSlice(window.buffer.Type(), count, count))
	*window.count = count
	for i, last := range peer.Inflights {
		*window.slot(i) = last
	}
}
