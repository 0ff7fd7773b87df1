// A restored node takes its storage, its membership and its handlers from the model's state, which
// would hide a step that leaves them otherwise. This file makes such a step end in a panic, which
// then differs from the model's result.

package raft

import (
	"fmt"
	"maps"
	"reflect"

	pb "go.etcd.io/raft/v3/raftpb"
)

// probeHandlers is indexed by StateType.
var probeHandlers = []stepFunc{stepFollower, stepCandidate, stepLeader, stepCandidate}

func probeForbid(isForbidden bool, problem string) {
	if isForbidden {
		panic(problem)
	}
}

// checkDurability tests that Ready has asked to store what Raft needs on stable storage (Figure 2).
func (s *probeServer) checkDurability() {
	r := s.raw.raft
	probeForbid(r.Term > s.hardState.GetTerm(), "the term is not on stable storage")
	probeForbid(r.Vote != None && r.Vote != s.hardState.GetVote(), "the vote is not on stable storage")
	probeForbid(len(r.raftLog.unstable.entries) > 0, "entries are not on stable storage")
	probeForbid(r.raftLog.committed < s.applied, "the commit index is below an applied entry")
}

func (s *probeServer) checkSync(ready Ready) {
	isChanged := ready.HardState != nil && (ready.GetTerm() > s.hardState.GetTerm() || ready.GetVote() != None && ready.GetVote() != s.hardState.GetVote())
	probeForbid(!ready.MustSync && (isChanged || len(ready.Entries) > 0), "a term, a vote or an entry is written without MustSync")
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

// checkMembership compares what the library believes about each member with the applied log.
func (s *probeServer) checkMembership(node probeNode) {
	used, logged := s.raw.raft.trk, node.deriveConfig(s.rules.Members)
	for id := uint64(1); id <= s.rules.Members; id++ {
		pr, standing := used.Progress[id], probeFindStanding(logged, id)
		isRight := probeFindStanding(used.Config, id) == standing && (pr == nil) == (standing == probeAbsent) &&
			(pr == nil || pr.IsLearner == (standing == probeLearner))
		if !isRight {
			probeForbid(true, fmt.Sprintf("the tracker disagrees with the log, in which member %d is %s", id, probeStandingNames[standing]))
		}
	}
	isSame := maps.Equal(used.Voters[0], logged.Voters[0]) && maps.Equal(used.Voters[1], logged.Voters[1]) &&
		maps.Equal(used.Learners, logged.Learners) && maps.Equal(used.LearnersNext, logged.LearnersNext)
	if !isSame || used.AutoLeave != logged.AutoLeave {
		probeForbid(true, fmt.Sprintf("the tracker has %s, but the log has %s", used.Config, logged))
	}
}

// probeCheckAppend tests that the entries of a MsgApp follow its index without a gap.
func probeCheckAppend(m *pb.Message) {
	for i, entry := range m.GetEntries() {
		probeForbid(entry.GetIndex() != m.GetIndex()+uint64(i)+1, "the entries of a MsgApp do not follow its index")
	}
}
