//go:build go1.27 && numberedreads

// From 3.7 on, a heartbeat confirms reads by their sequence number. reads_by_id.go has the earlier form.

package raft

import (
	"encoding/binary"
	"maps"
	"slices"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"
)

// probeSaveReads omits the acknowledgements of confirmed reads, which have no further effect.
func probeSaveReads(r *raft) probeReads {
	reads := probeReads{[]probePendingRead{}, []probeRead{}, r.readOnly.confirmedReads}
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
	return reads
}

func (s *probeServer) restoreReads(reads probeReads) {
	r := s.raw.raft
	decode := func(read probeRead) *pb.Message {
		m := &pb.Message{}
		s.fillMessage(m, probeMessage{Type: "MsgReadIndex", From: read.From, Context: read.Context})
		return m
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

func probeDecodeHeartbeatContext(context string) []byte {
	if number, err := strconv.ParseUint(context, 10, 64); err == nil {
		return binary.LittleEndian.AppendUint64(nil, number)
	}
	return []byte(context)
}

func probeEncodeHeartbeatContext(context []byte) string {
	if len(context) == 8 {
		return strconv.FormatUint(binary.LittleEndian.Uint64(context), 10)
	}
	return string(context)
}
