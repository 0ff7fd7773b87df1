//go:build go1.27 && !numberedreads

// Up to 3.6, a heartbeat confirms a read by the ID of its request. reads.go has the later form.

package raft

import (
	"maps"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

func probeSaveReads(r *raft) probeReads {
	reads := probeReads{Pending: []probePendingRead{}, Postponed: []probeRead{}}
	encode := func(m pb.Message) probeRead { return probeRead{string(m.Entries[0].Data), m.From} }
	for _, id := range r.readOnly.readIndexQueue {
		read := r.readOnly.pendingReadIndex[id]
		// Before 3.4, the leader counts itself without recording that.
		acks := append(slices.Collect(maps.Keys(read.acks)), r.id)
		slices.Sort(acks)
		reads.Pending = append(reads.Pending, probePendingRead{encode(read.req), read.index, slices.Compact(acks), 0})
	}
	// Only 3.4.20 and later postpone reads.
	if postponed := probeFind(r, "pendingReadIndexMessages"); postponed != nil {
		for _, m := range probeGet[[]pb.Message](postponed) {
			reads.Postponed = append(reads.Postponed, encode(m))
		}
	}
	return reads
}

// restoreReads is never needed, because only single steps of 3.7 begin with a pending read.
func (s *probeServer) restoreReads(probeReads) {
	panic(probeRefuse("a state with pending reads needs the library of 3.7"))
}

func probeDecodeHeartbeatContext(context string) []byte { return []byte(context) }
func probeEncodeHeartbeatContext(context []byte) string { return string(context) }
