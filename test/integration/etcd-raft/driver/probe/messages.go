// This file converts messages and log entries between the library's types and the JSON form of the
// model's types (model/raft/message.ts and node.ts).

package raft

import (
	"encoding/binary"
	"slices"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A probeChange has a member, or else enters or leaves joint consensus.
type probeChange struct {
	Kind      string        `json:"kind"`
	Member    uint64        `json:"member,omitempty"`
	Changes   []probeChange `json:"changes,omitempty"`
	AutoLeave *bool         `json:"autoLeave,omitempty"`
}

// probeChangeKinds is indexed by pb.ConfChangeType.
var probeChangeKinds = []string{"addVoter", "remove", "update", "addLearner"}

func (c probeChange) decodeType() *pb.ConfChangeType {
	return new(pb.ConfChangeType(slices.Index(probeChangeKinds, c.Kind)))
}

func (c probeChange) decode() pb.ConfChangeI {
	if c.Member != 0 {
		return &pb.ConfChange{Type: c.decodeType(), NodeId: new(c.Member)}
	}
	joint := &pb.ConfChangeV2{}
	for _, single := range c.Changes {
		joint.Changes = append(joint.Changes, &pb.ConfChangeSingle{Type: single.decodeType(), NodeId: new(single.Member)})
	}
	if c.Kind == "enterJoint" && !*c.AutoLeave {
		joint.Transition = pb.ConfChangeTransitionJointExplicit.Enum()
	} else if len(c.Changes) == 1 {
		joint.Transition = pb.ConfChangeTransitionJointImplicit.Enum()
	}
	return joint
}

// probeEncodeChange returns the membership change in an entry, or nil if there is none.
func probeEncodeChange(entry *pb.Entry) *probeChange {
	switch entry.GetType() {
	case pb.EntryNormal:
		return nil
	case pb.EntryConfChange:
		change := &pb.ConfChange{}
		probeCheck(proto.Unmarshal(entry.GetData(), change))
		return &probeChange{Kind: probeChangeKinds[change.GetType()], Member: change.GetNodeId()}
	}
	joint := &pb.ConfChangeV2{}
	probeCheck(proto.Unmarshal(entry.GetData(), joint))
	if len(joint.GetChanges()) == 0 {
		return &probeChange{Kind: "leaveJoint"}
	}
	change := &probeChange{Kind: "enterJoint", AutoLeave: new(joint.GetTransition() != pb.ConfChangeTransitionJointExplicit)}
	for _, single := range joint.GetChanges() {
		change.Changes = append(change.Changes, probeChange{Kind: probeChangeKinds[single.GetType()], Member: single.GetNodeId()})
	}
	return change
}

// A probeMembership is the model's Membership, or the OutgoingVoters in one.
type probeMembership struct {
	Voters    []uint64         `json:"voters"`
	Learners  []uint64         `json:"learners"`
	Outgoing  *probeMembership `json:"outgoing,omitempty"`
	AutoLeave *bool            `json:"autoLeave,omitempty"`
}

func probeEncodeMembership(conf *pb.ConfState) *probeMembership {
	encoded := &probeMembership{Voters: append([]uint64{}, conf.GetVoters()...), Learners: append([]uint64{}, conf.GetLearners()...)}
	if old := conf.GetVotersOutgoing(); len(old) > 0 {
		encoded.Outgoing = &probeMembership{Voters: old, Learners: append([]uint64{}, conf.GetLearnersNext()...), AutoLeave: new(conf.GetAutoLeave())}
	}
	return encoded
}

// A probeRun is a run of entries, or a compaction point. Only the latter has a membership.
type probeRun struct {
	Term       uint64           `json:"term"`
	Last       uint64           `json:"last"`
	Change     *probeChange     `json:"change,omitempty"`
	Membership *probeMembership `json:"membership,omitempty"`
}

var probePayload = []byte("x")

// probeDecodeEntries expands runs that begin after the given index.
func probeDecodeEntries(runs []probeRun, after uint64) (entries []*pb.Entry) {
	for _, run := range runs {
		// A forwarded proposal has one entry, which has no index.
		first := min(after+1, run.Last)
		// One allocation for the whole run keeps long logs cheap.
		slots := make([]struct {
			entry pb.Entry
			index uint64
		}, run.Last-first+1)
		for i := range slots {
			entry := &slots[i].entry
			slots[i].index, entry.Term, entry.Index, entry.Data = first+uint64(i), &run.Term, &slots[i].index, probePayload
			entries = append(entries, entry)
		}
		if after = run.Last; run.Change != nil {
			kind, data, err := pb.MarshalConfChange(run.Change.decode())
			probeCheck(err)
			entries[len(entries)-1].Type, entries[len(entries)-1].Data = kind.Enum(), data
		}
	}
	return entries
}

// probeEncodeEntries merges entries into runs. It omits proposals and read requests, which have no
// index, unless they change the membership.
func probeEncodeEntries(entries []*pb.Entry) []probeRun {
	runs := []probeRun{}
	for i, entry := range entries {
		change := probeEncodeChange(entry)
		endsTerm := i+1 == len(entries) || entries[i+1].GetTerm() != entry.GetTerm()
		if change != nil || endsTerm && entry.GetIndex() > 0 {
			runs = append(runs, probeRun{Term: entry.GetTerm(), Last: entry.GetIndex(), Change: change})
		}
	}
	return runs
}

func (s *probeServer) decodeSnapshot(point probeRun) *pb.Snapshot {
	conf := &pb.ConfState{}
	for id := range s.rules.Members {
		conf.Voters = append(conf.Voters, id+1)
	}
	if point.Membership != nil {
		conf = &pb.ConfState{Voters: point.Membership.Voters, Learners: point.Membership.Learners}
		if old := point.Membership.Outgoing; old != nil {
			conf.VotersOutgoing, conf.LearnersNext, conf.AutoLeave = old.Voters, old.Learners, old.AutoLeave
		}
	}
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Term: &point.Term, Index: &point.Last, ConfState: conf}}
}

func (s *probeServer) encodeSnapshot(snapshot *pb.Snapshot) probeRun {
	meta := snapshot.GetMetadata()
	point := probeRun{Term: meta.GetTerm(), Last: meta.GetIndex()}
	if conf := meta.GetConfState(); s.tracksMembership {
		point.Membership = probeEncodeMembership(conf)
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

func (s *probeServer) decodeMessage(m probeMessage) *pb.Message {
	decoded := &pb.Message{
		Type: new(pb.MessageType(pb.MessageType_value[m.Type])), From: &m.From, To: &m.To, Term: &m.Term,
		LogTerm: &m.LogTerm, Index: &m.Index, Commit: &m.Commit, Reject: &m.Reject, RejectHint: &m.RejectHint,
		Entries: probeDecodeEntries(m.Entries, m.Index), Context: []byte(m.Context),
	}
	switch decoded.GetType() {
	case pb.MsgProp:
		if len(m.Entries) == 0 {
			decoded.Entries = []*pb.Entry{{Data: probePayload}}
		}
	case pb.MsgReadIndex, pb.MsgReadIndexResp:
		decoded.Entries, decoded.Context = []*pb.Entry{{Data: decoded.Context}}, nil
	case pb.MsgHeartbeat, pb.MsgHeartbeatResp:
		if number, err := strconv.ParseUint(m.Context, 10, 64); err == nil {
			decoded.Context = binary.LittleEndian.AppendUint64(nil, number)
		}
	case pb.MsgSnap:
		decoded.Snapshot = s.decodeSnapshot(probeRun{Term: m.LogTerm, Last: m.Index, Membership: m.Membership})
		decoded.LogTerm, decoded.Index = nil, nil
	}
	return decoded
}

func (s *probeServer) encodeMessage(m *pb.Message) probeMessage {
	encoded := probeMessage{
		Type: m.GetType().String(), From: m.GetFrom(), To: m.GetTo(), Term: m.GetTerm(),
		LogTerm: m.GetLogTerm(), Index: m.GetIndex(), Commit: m.GetCommit(), Reject: m.GetReject(), RejectHint: m.GetRejectHint(),
		Entries: probeEncodeEntries(m.GetEntries()), Context: string(m.GetContext()),
	}
	switch m.GetType() {
	case pb.MsgApp:
		probeCheckAppend(m)
	case pb.MsgReadIndex, pb.MsgReadIndexResp:
		encoded.Context = string(m.GetEntries()[0].GetData())
	case pb.MsgHeartbeat, pb.MsgHeartbeatResp:
		if len(m.GetContext()) == 8 {
			encoded.Context = strconv.FormatUint(binary.LittleEndian.Uint64(m.GetContext()), 10)
		}
	case pb.MsgSnap:
		point := s.encodeSnapshot(m.GetSnapshot())
		encoded.LogTerm, encoded.Index, encoded.Membership = point.Term, point.Last, point.Membership
	}
	return encoded
}
