//go:build go1.27 && tracker

// This file has all that needs the package tracker, which came with 3.4: voters, learners and their changes.

package raft

import (
	"fmt"
	"maps"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

func probeNewRawNode(config *Config) *RawNode {
	config.MaxCommittedSizePerReady = noLimit
	raw, err := NewRawNode(config)
	probeCheck(err)
	return raw
}

func probeTracker(r *raft) *tracker.ProgressTracker {
	return probeSlot[tracker.ProgressTracker](probeField(r, "trk", "prs"))
}

func probePeers(r *raft) map[uint64]*tracker.Progress { return probeTracker(r).Progress }
func probeVotes(r *raft) map[uint64]bool              { return probeTracker(r).Votes }
func probePendingConfIndex(r *raft) *uint64           { return &r.pendingConfIndex }

// probeChangeKinds is indexed by pb.ConfChangeType.
var probeChangeKinds = []string{"addVoter", "remove", "update", "addLearner"}

// decode uses version 1 for a single change, as etcd's server does. 3.4 overlooks one of version 2.
func (c probeChange) decode() pb.ConfChangeI {
	if c.Member != 0 {
		single := &pb.ConfChange{}
		c.fillSingle(single)
		return single
	}
	joint := &pb.ConfChangeV2{}
	for _, single := range c.Changes {
		single.fillSingle(probeAppend[pb.ConfChangeSingle](&joint.Changes))
	}
	if c.Kind == "enterJoint" && !*c.AutoLeave {
		probeSet(&joint.Transition, pb.ConfChangeTransitionJointExplicit)
	} else if len(c.Changes) == 1 {
		probeSet(&joint.Transition, pb.ConfChangeTransitionJointImplicit)
	}
	return joint
}

func (c probeChange) fillSingle(single any) {
	probeSet(probeField(single, "Type"), pb.ConfChangeType(slices.Index(probeChangeKinds, c.Kind)))
	probeSet(probeField(single, "NodeId", "NodeID"), c.Member)
}

// probeChanges has each change by its encoding, because the releases decode with different libraries.
// The only one that a leader writes by itself has no data, or in 3.4 only the default Transition.
var probeChanges = map[string]*probeChange{"": {Kind: "leaveJoint"}, "\x08\x00": {Kind: "leaveJoint"}}

func probeFillChange(entry *pb.Entry, change probeChange) {
	kind, data, err := pb.MarshalConfChange(change.decode())
	probeCheck(err)
	probeSet(&entry.Type, kind)
	entry.Data, probeChanges[string(data)] = data, &change
}

// probeEncodeChange returns the membership change in an entry, or nil if there is none.
func probeEncodeChange(entry *pb.Entry) *probeChange {
	if probeGet[pb.EntryType](entry.Type) == pb.EntryNormal {
		return nil
	}
	change := probeChanges[string(entry.Data)]
	if change == nil {
		panic(probeRefuse("an entry has a membership change in an unknown encoding, %x", entry.Data))
	}
	return change
}

func (s *probeServer) proposeChange(change probeChange) error {
	// This records the encoding that the library is about to write.
	probeFillChange(&pb.Entry{}, change)
	return s.raw.ProposeConfChange(change.decode())
}

func (s *probeServer) applyChange(change probeChange) {
	s.raw.ApplyConfChange(change.decode())
}

func probeFillConfState(conf *pb.ConfState, membership probeMembership) {
	conf.Voters, conf.Learners = membership.Voters, membership.Learners
	if old := membership.Outgoing; old != nil {
		conf.VotersOutgoing, conf.LearnersNext = old.Voters, old.Learners
		probeSet(&conf.AutoLeave, *old.AutoLeave)
	}
}

func probeEncodeMembership(conf *pb.ConfState) *probeMembership {
	encoded := &probeMembership{Voters: append([]uint64{}, conf.Voters...), Learners: append([]uint64{}, conf.Learners...)}
	if len(conf.VotersOutgoing) > 0 {
		encoded.Outgoing = &probeMembership{Voters: conf.VotersOutgoing, Learners: append([]uint64{}, conf.LearnersNext...), AutoLeave: new(probeGet[bool](conf.AutoLeave))}
	}
	return encoded
}

// encodeConfig returns nil if the membership is fixed.
func (s *probeServer) encodeConfig(config tracker.Config) *probeMembership {
	if !s.tracksMembership {
		return nil
	}
	conf := (&tracker.ProgressTracker{Config: config}).ConfState()
	return probeEncodeMembership(probeSlot[pb.ConfState](&conf))
}

func (s *probeServer) currentMembership() *probeMembership {
	return s.encodeConfig(probeTracker(s.raw.raft).Config)
}

func (s *probeServer) deriveMembership(node probeNode) *probeMembership {
	return s.encodeConfig(node.deriveConfig(s.rules.Members))
}

// checkMembership compares what the library believes about each member with the applied log.
func (s *probeServer) checkMembership(node probeNode) {
	used, logged := probeTracker(s.raw.raft), node.deriveConfig(s.rules.Members)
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

// These are the standings of a member.
const (
	probeAbsent = iota
	probeVoter
	probeLearner
)

var probeStandingNames = []string{"absent", "a voter", "a learner"}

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
