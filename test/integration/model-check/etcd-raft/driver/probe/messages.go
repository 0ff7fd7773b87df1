//go:build go1.27

// This file converts messages and log entries between the library's types and the JSON form of the
// model's types (model/raft/message.ts and node.ts).

package raft

import pb "go.etcd.io/raft/v3/raftpb"

// A probeChange has a member, or else enters or leaves joint consensus.
type probeChange struct {
	Kind      string        `json:"kind"`
	Member    uint64        `json:"member,omitempty"`
	Changes   []probeChange `json:"changes,omitempty"`
	AutoLeave *bool         `json:"autoLeave,omitempty"`
}

// A probeMembership is the model's Membership, or the OutgoingVoters in one.
type probeMembership struct {
	Voters    []uint64         `json:"voters"`
	Learners  []uint64         `json:"learners"`
	Outgoing  *probeMembership `json:"outgoing,omitempty"`
	AutoLeave *bool            `json:"autoLeave,omitempty"`
}

// A probeRun is a run of entries, or a compaction point. Only the latter has a membership.
type probeRun struct {
	Term       uint64           `json:"term"`
	Last       uint64           `json:"last"`
	Change     *probeChange     `json:"change,omitempty"`
	Membership *probeMembership `json:"membership,omitempty"`
}

var probePayload = []byte("x")

// probeAppendRuns expands runs that begin after the given index.
func probeAppendRuns[Entry any](entries *[]Entry, runs []probeRun, after uint64) {
	for _, run := range runs {
		// A forwarded proposal has one entry, which has no index.
		for index := min(after+1, run.Last); index <= run.Last; index++ {
			entry := probeAppend[pb.Entry](entries)
			probeSet(&entry.Term, run.Term)
			probeSet(&entry.Index, index)
			if entry.Data = probePayload; index == run.Last && run.Change != nil {
				probeFillChange(entry, *run.Change)
			}
		}
		after = run.Last
	}
}

// probeEncodeEntries merges entries into runs. It omits proposals and read requests, which have no
// index, unless they change the membership.
func probeEncodeEntries[Entry any](entries []Entry) []probeRun {
	runs := []probeRun{}
	for i := range entries {
		entry := probeSlot[pb.Entry](&entries[i])
		run := probeRun{Term: probeGet[uint64](entry.Term), Last: probeGet[uint64](entry.Index), Change: probeEncodeChange(entry)}
		endsTerm := i+1 == len(entries) || probeGet[uint64](probeSlot[pb.Entry](&entries[i+1]).Term) != run.Term
		if run.Change != nil || endsTerm && run.Last > 0 {
			runs = append(runs, run)
		}
	}
	return runs
}

func (s *probeServer) fillSnapshot(snapshot *pb.Snapshot, point probeRun) {
	membership := point.Membership
	if membership == nil {
		membership = &probeMembership{}
		for id := range s.rules.Members {
			membership.Voters = append(membership.Voters, id+1)
		}
	}
	*snapshot = pb.Snapshot{}
	meta := probeSlot[pb.SnapshotMetadata](&snapshot.Metadata)
	probeSet(&meta.Term, point.Term)
	probeSet(&meta.Index, point.Last)
	probeFillConfState(probeSlot[pb.ConfState](&meta.ConfState), *membership)
}

func (s *probeServer) encodeSnapshot(snapshot *pb.Snapshot) probeRun {
	meta := probeSlot[pb.SnapshotMetadata](&snapshot.Metadata)
	point := probeRun{Term: probeGet[uint64](meta.Term), Last: probeGet[uint64](meta.Index)}
	if s.tracksMembership {
		point.Membership = probeEncodeMembership(probeSlot[pb.ConfState](&meta.ConfState))
	}
	return point
}

type probeMessage struct {
	Type       string           `json:"type"`
	From       uint64           `json:"from"`
	To         uint64           `json:"to"`
	Term       uint64           `json:"term"`
	LogTerm    uint64           `json:"logTerm"`
	Index      uint64           `json:"index"`
	Commit     uint64           `json:"commit"`
	Reject     bool             `json:"reject"`
	RejectHint uint64           `json:"rejectHint"`
	Entries    []probeRun       `json:"entries"`
	Context    string           `json:"context"`
	Membership *probeMembership `json:"membership,omitempty"`
}

func (s *probeServer) fillMessage(into *pb.Message, m probeMessage) {
	kind := pb.MessageType(pb.MessageType_value[m.Type])
	probeSet(&into.Type, kind)
	probeSet(&into.From, m.From)
	probeSet(&into.To, m.To)
	probeSet(&into.Term, m.Term)
	probeSet(&into.Commit, m.Commit)
	probeSet(&into.Reject, m.Reject)
	probeSet(&into.RejectHint, m.RejectHint)
	if kind == pb.MsgSnap {
		s.fillSnapshot(probeSlot[pb.Snapshot](&into.Snapshot), probeRun{Term: m.LogTerm, Last: m.Index, Membership: m.Membership})
		return
	}

	probeSet(&into.LogTerm, m.LogTerm)
	probeSet(&into.Index, m.Index)
	probeAppendRuns(&into.Entries, m.Entries, m.Index)
	switch {
	case kind == pb.MsgProp && len(m.Entries) == 0:
		probeAppend[pb.Entry](&into.Entries).Data = probePayload
	case kind == pb.MsgReadIndex || kind == pb.MsgReadIndexResp:
		probeAppend[pb.Entry](&into.Entries).Data = []byte(m.Context)
	case kind == pb.MsgHeartbeat || kind == pb.MsgHeartbeatResp:
		into.Context = probeDecodeHeartbeatContext(m.Context)
	default:
		into.Context = []byte(m.Context)
	}
}

func (s *probeServer) encodeMessage(m *pb.Message) probeMessage {
	kind, number := probeGet[pb.MessageType](m.Type), probeGet[uint64]
	encoded := probeMessage{
		Type: kind.String(), From: number(m.From), To: number(m.To), Term: number(m.Term),
		LogTerm: number(m.LogTerm), Index: number(m.Index), Commit: number(m.Commit),
		Reject: probeGet[bool](m.Reject), RejectHint: number(m.RejectHint),
		Entries: probeEncodeEntries(m.Entries), Context: string(m.Context),
	}
	switch kind {
	case pb.MsgApp:
		probeCheckAppend(m)
	case pb.MsgReadIndex, pb.MsgReadIndexResp:
		encoded.Context = string(m.Entries[0].Data)
	case pb.MsgHeartbeat, pb.MsgHeartbeatResp:
		encoded.Context = probeEncodeHeartbeatContext(m.Context)
	case pb.MsgSnap:
		point := s.encodeSnapshot(probeSlot[pb.Snapshot](&m.Snapshot))
		encoded.LogTerm, encoded.Index, encoded.Membership = point.Term, point.Last, point.Membership
	}
	return encoded
}
