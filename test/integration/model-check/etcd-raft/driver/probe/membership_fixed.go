//go:build go1.27 && !tracker

// Before 3.4, the library has no package tracker, and the model has none of its membership changes.
// This file takes the place of membership.go.

package raft

import pb "go.etcd.io/raft/v3/raftpb"

const probeNoMembership probeRefusal = "learners and membership changes need the library of 3.4 or later"

// probeNewRawNode does what RestartNode does. NewRawNode would take an empty log for a new cluster.
func probeNewRawNode(config *Config) *RawNode {
	r := newRaft(config)
	return &RawNode{raft: r, prevSoftSt: r.softState(), prevHardSt: r.hardState()}
}

func probePeers(r *raft) map[uint64]*Progress { return r.prs }
func probeVotes(r *raft) map[uint64]bool      { return r.votes }
func probePendingConfIndex(*raft) *uint64     { return new(uint64) }

func probeFillConfState(conf *pb.ConfState, membership probeMembership) {
	conf.Nodes = membership.Voters
}

func (s *probeServer) deriveMembership(probeNode) *probeMembership {
	if s.tracksMembership {
		panic(probeNoMembership)
	}
	return nil
}

func (s *probeServer) currentMembership() *probeMembership { return nil }
func (s *probeServer) checkMembership(probeNode)           {}
func probeEncodeChange(*pb.Entry) *probeChange             { return nil }

func (s *probeServer) proposeChange(probeChange) error     { panic(probeNoMembership) }
func (s *probeServer) applyChange(probeChange)             { panic(probeNoMembership) }
func probeFillChange(*pb.Entry, probeChange)               { panic(probeNoMembership) }
func probeEncodeMembership(*pb.ConfState) *probeMembership { panic(probeNoMembership) }
