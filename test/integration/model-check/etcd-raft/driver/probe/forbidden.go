//go:build go1.27

// A restored node takes its storage, its membership and its handlers from the model's state, which
// would hide a step that leaves them otherwise. This file makes such a step end in a panic, which
// then differs from the model's result.

package raft

import (
	"reflect"

	pb "go.etcd.io/raft/v3/raftpb"
)

// probeHandlers is indexed by StateType.
var probeHandlers = []stepFunc{stepFollower, stepCandidate, stepLeader, stepCandidate}

// A probeObjection is the panic of a check in this file. The library itself has not panicked.
type probeObjection string

func probeForbid(isForbidden bool, problem string) {
	if isForbidden {
		panic(probeObjection("a check of the driver failed: " + problem))
	}
}

// checkDurability tests that Ready has asked to store what Raft needs on stable storage (Figure 2).
func (s *probeServer) checkDurability() {
	r := s.raw.raft
	probeForbid(r.Term > probeGet[uint64](s.hardState.Term), "the term is not on stable storage")
	probeForbid(r.Vote != None && r.Vote != probeGet[uint64](s.hardState.Vote), "the vote is not on stable storage")
	probeForbid(len(r.raftLog.unstable.entries) > 0, "entries are not on stable storage")
	probeForbid(r.raftLog.committed < s.applied, "the commit index is below an applied entry")
}

func (s *probeServer) checkSync(ready *Ready) {
	// In 3.1, the server decides that by itself.
	mustSync := probeFind(ready, "MustSync")
	if mustSync == nil || probeGet[bool](mustSync) {
		return
	}
	isChanged := len(ready.Entries) > 0
	if state := ready.HardState; !IsEmptyHardState(state) {
		term, vote := probeGet[uint64](state.Term), probeGet[uint64](state.Vote)
		isChanged = isChanged || term > probeGet[uint64](s.hardState.Term) || vote != None && vote != probeGet[uint64](s.hardState.Vote)
	}
	probeForbid(isChanged, "a term, a vote or an entry is written without MustSync")
}

// checkHandlers tests that ticks and messages do not go to the handlers of another role.
func (s *probeServer) checkHandlers() {
	r := s.raw.raft
	address := func(handler any) uintptr { return reflect.ValueOf(handler).Pointer() }
	for _, handler := range probeHandlers {
		probeForbid(address(r.step) == address(handler) && address(handler) != address(probeHandlers[r.state]), "messages go to the handler of another role")
	}
	wrongTick := r.tickHeartbeat
	if r.state == StateLeader {
		wrongTick = r.tickElection
	}
	probeForbid(address(r.tick) == address(wrongTick), "ticks go to the handler of another role")
}

// probeCheckAppend tests that the entries of a MsgApp follow its index without a gap.
func probeCheckAppend(m *pb.Message) {
	for i := range m.Entries {
		isNext := probeGet[uint64](m.Entries[i].Index) == probeGet[uint64](m.Index)+uint64(i)+1
		probeForbid(!isNext, "the entries of a MsgApp do not follow its index")
	}
}
