// This file defines the JSON form of requests and responses, which ../records.ts reads.

package main

import (
	"fmt"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

type config struct {
	IDs           []uint64 `json:"ids"`
	ElectionTick  int      `json:"electionTick"`
	HeartbeatTick int      `json:"heartbeatTick"`
	CheckQuorum   bool     `json:"checkQuorum"`
	PreVote       bool     `json:"preVote"`
	MaxInflight   int      `json:"maxInflight"`
	// MaxSizePerMsg is nil for no limit, or 0 for at most one entry per MsgApp.
	MaxSizePerMsg *uint64 `json:"maxSizePerMsg"`
	// ReadOnly is "leaseBased" to select ReadOnlyLeaseBased. Any other value selects ReadOnlySafe.
	ReadOnly string `json:"readOnly,omitempty"`
}

type header struct {
	Raft    string            `json:"raft"`
	Trace   string            `json:"trace"`
	Config  config            `json:"config"`
	Initial []raft.ProbeState `json:"initial"`
	// InFlight lists the messages that are in flight when the trace starts.
	InFlight []message `json:"inFlight,omitempty"`
}

type action struct {
	Type    string   `json:"type"`
	Node    uint64   `json:"node,omitempty"`
	MsgID   int      `json:"msgId,omitempty"`
	MsgIDs  []int    `json:"msgIds,omitempty"`
	NewID   int      `json:"newId,omitempty"`
	Msg     *message `json:"msg,omitempty"`
	To      uint64   `json:"to,omitempty"`
	Advance *int     `json:"advance,omitempty"`
	Draws   []int    `json:"draws,omitempty"`
	// Change is the configuration change that a proposeChange action proposes.
	Change *raft.ProbeChange `json:"change,omitempty"`
	// Index is the last log index that a compact action discards.
	Index uint64 `json:"index,omitempty"`
	// Of and Reject are the arguments of reportSnapshot: the receiver of the snapshot and whether the
	// transfer failed.
	Of     uint64 `json:"of,omitempty"`
	Reject bool   `json:"reject,omitempty"`
	// Hold prevents committed entries from being applied in this step.
	Hold bool `json:"hold,omitempty"`
	// Context is the request ID of a readIndex action.
	Context string `json:"context,omitempty"`
}

type actionLine struct {
	Step   int              `json:"step"`
	Action action           `json:"action"`
	Node   uint64           `json:"node,omitempty"`
	After  *raft.ProbeState `json:"after,omitempty"`
	Sent   []message        `json:"sent,omitempty"`
	// ReadStates holds the ReadIndex results of local requests.
	ReadStates []readState `json:"readStates,omitempty"`
	Log        [][2]string `json:"log,omitempty"`
	NodeLog    []string    `json:"nodeLog,omitempty"`
	Err        string      `json:"err,omitempty"`
	Panic      string      `json:"panic,omitempty"`
}

type readState struct {
	Context string `json:"context"`
	Index   uint64 `json:"index"`
}

type message struct {
	ID         int               `json:"id"`
	Type       string            `json:"type"`
	From       uint64            `json:"from"`
	To         uint64            `json:"to"`
	Term       uint64            `json:"term"`
	LogTerm    uint64            `json:"logTerm"`
	Index      uint64            `json:"index"`
	Commit     uint64            `json:"commit"`
	Reject     bool              `json:"reject"`
	RejectHint uint64            `json:"rejectHint"`
	Entries    []raft.ProbeEntry `json:"entries"`
	Context    string            `json:"context"`
	Snapshot   *snapshot         `json:"snapshot,omitempty"`
}

type snapshot struct {
	Term  uint64          `json:"term"`
	Index uint64          `json:"index"`
	Conf  *raft.ProbeConf `json:"conf"`
}

func encodeMessage(m pb.Message, id int) message {
	entries := []raft.ProbeEntry{}
	for _, entry := range m.Entries {
		entries = append(entries, raft.NewProbeEntry(entry))
	}
	context := string(m.Context)
	if isRead(m.Type) {
		context, entries = string(m.Entries[0].Data), []raft.ProbeEntry{}
	}
	var snap *snapshot
	if meta := m.Snapshot.Metadata; meta.Index > 0 {
		snap = &snapshot{meta.Term, meta.Index, raft.NewProbeConf(meta.ConfState)}
	}
	return message{
		ID: id, Type: m.Type.String(), From: m.From, To: m.To, Term: m.Term, LogTerm: m.LogTerm,
		Index: m.Index, Commit: m.Commit, Reject: m.Reject, RejectHint: m.RejectHint,
		Entries: entries, Context: context, Snapshot: snap,
	}
}

// isRead reports whether messages of this type carry a ReadIndex request ID as their only entry.
func isRead(kind pb.MessageType) bool {
	return kind == pb.MsgReadIndex || kind == pb.MsgReadIndexResp
}

// decode converts a recorded message to the library's type. Each normal entry gets a one-byte
// payload.
func (m message) decode() (pb.Message, error) {
	number, isKnown := pb.MessageType_value[m.Type]
	if !isKnown {
		return pb.Message{}, fmt.Errorf("unknown message type %q", m.Type)
	}
	decoded := pb.Message{
		Type: pb.MessageType(number), From: m.From, To: m.To, Term: m.Term, LogTerm: m.LogTerm,
		Index: m.Index, Commit: m.Commit, Reject: m.Reject, RejectHint: m.RejectHint,
	}
	if isRead(decoded.Type) {
		decoded.Entries = []pb.Entry{{Data: []byte(m.Context)}}
		return decoded, nil
	}
	if m.Context != "" {
		decoded.Context = []byte(m.Context)
	}
	for _, entry := range m.Entries {
		decodedEntry, err := decodeEntry(entry)
		if err != nil {
			return decoded, err
		}
		decoded.Entries = append(decoded.Entries, decodedEntry)
	}
	if recorded := m.Snapshot; recorded != nil {
		decoded.Snapshot.Metadata = pb.SnapshotMetadata{
			Term: recorded.Term, Index: recorded.Index, ConfState: decodeConfState(recorded.Conf),
		}
	}
	return decoded, nil
}

func decodeEntry(entry raft.ProbeEntry) (pb.Entry, error) {
	decoded := pb.Entry{Term: entry.Term, Index: entry.Index, Data: payload}
	if entry.Change == nil {
		return decoded, nil
	}
	change, err := decodeConfChange(*entry.Change)
	if err != nil {
		return decoded, err
	}
	decoded.Type = pb.EntryConfChange
	decoded.Data, err = change.Marshal()
	return decoded, err
}

func decodeConfChange(recorded raft.ProbeChange) (pb.ConfChange, error) {
	number, isKnown := pb.ConfChangeType_value[recorded.Type]
	if !isKnown {
		return pb.ConfChange{}, fmt.Errorf("unknown configuration change %q", recorded.Type)
	}
	return pb.ConfChange{Type: pb.ConfChangeType(number), NodeID: recorded.Node}, nil
}

func decodeConfState(recorded *raft.ProbeConf) pb.ConfState {
	return pb.ConfState{Voters: recorded.Voters, Learners: recorded.Learners}
}

var payload = []byte("x")

// A logger collects the log lines of one step. Its Fatal methods panic instead of exiting the
// process.
type logger struct{ lines [][2]string }

func (l *logger) record(level, text string) { l.lines = append(l.lines, [2]string{level, text}) }

func (l *logger) Debug(v ...interface{})            { l.record("D", fmt.Sprint(v...)) }
func (l *logger) Debugf(f string, v ...interface{}) { l.record("D", fmt.Sprintf(f, v...)) }
func (l *logger) Info(v ...interface{})             { l.record("I", fmt.Sprint(v...)) }
func (l *logger) Infof(f string, v ...interface{})  { l.record("I", fmt.Sprintf(f, v...)) }
func (l *logger) Warning(v ...interface{})          { l.record("W", fmt.Sprint(v...)) }
func (l *logger) Warningf(f string, v ...interface{}) {
	l.record("W", fmt.Sprintf(f, v...))
}
func (l *logger) Error(v ...interface{})            { l.record("E", fmt.Sprint(v...)) }
func (l *logger) Errorf(f string, v ...interface{}) { l.record("E", fmt.Sprintf(f, v...)) }
func (l *logger) Fatal(v ...interface{})            { panic(fmt.Sprint(v...)) }
func (l *logger) Fatalf(f string, v ...interface{}) { panic(fmt.Sprintf(f, v...)) }
func (l *logger) Panic(v ...interface{})            { panic(fmt.Sprint(v...)) }
func (l *logger) Panicf(f string, v ...interface{}) { panic(fmt.Sprintf(f, v...)) }
