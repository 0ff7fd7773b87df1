package main

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"slices"
	"strconv"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

const electionTick = 4

var hello = map[string]any{
	"version":       1,
	"electionTicks": 2 * electionTick,
	"network":       "any",
	"clusters":      true,
	"deterministic": true,
	// The library advises against reusing the ID of a removed member, but survives it if that has kept its log.
	"ops": []string{"read", "compact", "transfer", "add", "remove", "rejoin", "stall"},
	// Its README says that removing one of two voters can leave the other stuck.
	"limits": []string{"two-voters"},
}

// fixedOptions has the options that a flag has set. Each run draws the others.
var fixedOptions = map[string]bool{}

func init() {
	for _, name := range []string{"pre-vote", "check-quorum"} {
		flag.BoolFunc(name, "set this option in every run, or turn it off with =false", func(value string) (err error) {
			fixedOptions[name], err = strconv.ParseBool(value)
			return err
		})
	}
	rand.Reader = &timeouts
}

// The library draws its timeouts from crypto/rand, so this replaces that source.
var timeouts seededReader

type seededReader struct{ seed int }

func (r *seededReader) Read(p []byte) (int, error) {
	p[0] = byte(r.seed % electionTick)
	return 1, nil
}

func seedTimeouts(seed int) { timeouts.seed = seed }

// silentLogger prints nothing, and does not even format the most frequent lines.
type silentLogger struct{ raft.Logger }

func (silentLogger) Debugf(string, ...any) {}
func (silentLogger) Infof(string, ...any)  {}

var logger = silentLogger{&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}}

type cluster struct {
	members []*member
	// The body of a message is its position in this list.
	messages []*pb.Message
	note     string
	answer   answer
}

func newCluster(size, voters, seed int) *cluster {
	draw := func(name string) bool {
		value, isFixed := fixedOptions[name]
		drawn := seed&1 == 1
		seed >>= 1
		return value || drawn && !isFixed
	}
	config := raft.Config{
		ElectionTick:      electionTick,
		HeartbeatTick:     1,
		PreVote:           draw("pre-vote"),
		CheckQuorum:       draw("check-quorum"),
		MaxSizePerMsg:     1 << 20,
		MaxInflightMsgs:   8,
		StepDownOnRemoval: true,
		Logger:            logger,
	}
	// Many bugs show only if an append ends before the log does, or if the window of appends is full.
	if draw("small appends") {
		config.MaxSizePerMsg = 1
	} else if draw("medium appends") {
		config.MaxSizePerMsg = 20
	}
	if draw("small window") {
		config.MaxInflightMsgs = 2
	}
	if draw("small backlog") {
		config.MaxUncommittedEntriesSize = 16
	}

	c := &cluster{note: fmt.Sprintf("PreVote %v, CheckQuorum %v, MaxSizePerMsg %d, MaxInflightMsgs %d, MaxUncommittedEntriesSize %d",
		config.PreVote, config.CheckQuorum, config.MaxSizePerMsg, config.MaxInflightMsgs, config.MaxUncommittedEntriesSize)}
	first := &pb.ConfState{Voters: []uint64{1, 2, 3, 4, 5}[:voters]}
	for i := range size {
		m := &member{MemoryStorage: raft.NewMemoryStorage(), cluster: c, config: config}
		m.config.ID, m.config.Storage = uint64(i+1), m
		m.synced = &pb.HardState{Term: new(uint64(1)), Commit: new(uint64(1))}
		must(m.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{
			Index: new(uint64(1)), Term: new(uint64(1)), ConfState: first,
		}}))
		c.members = append(c.members, m)
	}
	return c
}

type member struct {
	cluster *cluster
	config  raft.Config

	// The disk. A restart keeps the log, but only the last hard state that had to be synced.
	*raft.MemoryStorage
	synced    *pb.HardState
	isStalled bool
	// The terms of the log, from the last entry of the snapshot on.
	first uint64
	terms []uint64

	// The state machine.
	values       []uint64
	indexes      []uint64 // of the values since the snapshot
	appliedIndex uint64
	voters       *pb.ConfState

	node *raft.RawNode
	// The writes whose clients wait at this member, and the reads that wait for entries to be applied.
	waiting map[uint64]bool
	reads   []raft.ReadState
}

func (m *member) respond(c command) *answer {
	m.perform(c)
	// Reusing one answer spares the garbage collector.
	a := &m.cluster.answer
	*a = answer{sent: a.sent[:0]}
	for !m.isStalled && m.node.HasReady() {
		m.handleReady(a)
	}
	for ; len(m.reads) > 0 && m.reads[0].Index <= m.appliedIndex; m.reads = m.reads[1:] {
		id, _ := strconv.ParseUint(string(m.reads[0].RequestCtx), 10, 64)
		// The oldest state that the library allows shows best whether its index is too low.
		seen, _ := slices.BinarySearch(m.indexes, m.reads[0].Index+1)
		a.reads = append(a.reads, []uint64{id, uint64(len(m.values) - len(m.indexes) + seen)})
	}
	m.describe(a)
	return a
}

// perform ignores the errors with which the library refuses a request or a message.
func (m *member) perform(c command) {
	switch c.op {
	case "restart":
		m.restart()
	case "tick":
		m.node.Tick()
	case "deliver":
		message := m.cluster.messages[c.body]
		if message.GetTerm() == 0 || message.GetType() == pb.MsgTransferLeader {
			// The library changes the requests that it forwards, and this one may be delivered again.
			message = proto.CloneOf(message)
		}
		_ = m.node.Step(message)
	case "propose":
		m.waiting[c.arg] = m.node.Propose(strconv.AppendUint(nil, c.arg, 10)) == nil
	case "read":
		m.node.ReadIndex(strconv.AppendUint(nil, c.arg, 10))
	case "transfer":
		m.node.TransferLeader(c.arg)
	case "add":
		_ = m.node.ProposeConfChange(&pb.ConfChange{Type: pb.ConfChangeAddNode.Enum(), NodeId: new(c.arg)})
	case "remove":
		_ = m.node.ProposeConfChange(&pb.ConfChange{Type: pb.ConfChangeRemoveNode.Enum(), NodeId: new(c.arg)})
	case "compact":
		m.compact()
	case "stall", "sync":
		m.isStalled = c.op == "stall"
	}
}

func (m *member) restart() {
	m.loadSnapshot()
	must(m.SetHardState(m.synced))
	m.readTerms()
	m.waiting, m.reads, m.isStalled = map[uint64]bool{}, nil, false
	node, err := raft.NewRawNode(&m.config)
	must(err)
	m.node = node
}

// handleReady is the body of the loop that every user of the library writes.
func (m *member) handleReady(a *answer) {
	ready := m.node.Ready()
	hasSnapshot := !raft.IsEmptySnap(ready.Snapshot)
	if hasSnapshot {
		must(m.ApplySnapshot(ready.Snapshot))
		m.loadSnapshot()
	}
	must(m.Append(ready.Entries))
	if !raft.IsEmptyHardState(ready.HardState) {
		must(m.SetHardState(ready.HardState))
	}
	if ready.MustSync || hasSnapshot {
		m.sync()
	}
	if len(ready.Entries) > 0 || hasSnapshot {
		m.readTerms()
	}

	for _, entry := range ready.CommittedEntries {
		m.apply(entry, a)
	}
	m.reads = append(m.reads, ready.ReadStates...)
	m.node.Advance(ready)

	for _, message := range ready.Messages {
		body := len(m.cluster.messages)
		m.cluster.messages = append(m.cluster.messages, message)
		a.sent = append(a.sent, sent{message.GetTo(), pb.MessageType_name[int32(message.GetType())], summarize(message), body})
		if message.GetType() == pb.MsgSnap {
			// Neither report says whether the snapshot arrives.
			reports := []raft.SnapshotStatus{raft.SnapshotFinish, raft.SnapshotFinish, raft.SnapshotFailure}
			m.node.ReportSnapshot(message.GetTo(), reports[timeouts.seed%len(reports)])
		}
	}
}

func (m *member) apply(entry *pb.Entry, a *answer) {
	m.appliedIndex = entry.GetIndex()
	if entry.GetType() == pb.EntryConfChange {
		change := &pb.ConfChange{}
		must(proto.Unmarshal(entry.Data, change))
		m.voters = m.node.ApplyConfChange(change)
	} else if len(entry.Data) > 0 {
		value, err := strconv.ParseUint(string(entry.Data), 10, 64)
		must(err)
		m.values, m.indexes = append(m.values, value), append(m.indexes, entry.GetIndex())
		if m.waiting[value] {
			a.acked = append(a.acked, value)
		}
	}
}

func (m *member) sync() {
	m.synced, _, _ = m.InitialState()
}

func (m *member) readTerms() {
	next, _ := m.FirstIndex()
	last, _ := m.LastIndex()
	m.first, m.terms = next-1, m.terms[:0]
	for index := m.first; index <= last; index++ {
		term, _ := m.Term(index)
		m.terms = append(m.terms, term)
	}
}

// Snapshot gives the library the current state, because the stored snapshot may not know a new member.
func (m *member) Snapshot() (*pb.Snapshot, error) {
	term, _ := m.Term(m.appliedIndex)
	data, err := json.Marshal(m.values)
	metadata := &pb.SnapshotMetadata{Index: new(m.appliedIndex), Term: &term, ConfState: m.voters}
	return &pb.Snapshot{Data: data, Metadata: metadata}, err
}

func (m *member) compact() {
	snapshot, _ := m.Snapshot()
	if _, err := m.CreateSnapshot(m.appliedIndex, m.voters, snapshot.Data); err != raft.ErrSnapOutOfDate {
		must(err)
		must(m.Compact(m.appliedIndex))
		m.sync()
		m.readTerms()
	}
}

func (m *member) loadSnapshot() {
	snapshot, _ := m.MemoryStorage.Snapshot()
	m.appliedIndex, m.voters = snapshot.GetMetadata().GetIndex(), snapshot.GetMetadata().GetConfState()
	m.values, m.indexes = nil, nil
	if len(snapshot.Data) > 0 {
		must(json.Unmarshal(snapshot.Data, &m.values))
	}
}

func (m *member) describe(a *answer) {
	status := m.node.BasicStatus()
	a.applied, a.voters = m.values, m.voters.GetVoters()
	a.isLeader, a.term = status.RaftState == raft.StateLeader, status.GetTerm()
	if m.isStalled {
		// The storage lags behind the member, whose own log the API hides.
		return
	}

	a.first, a.log, a.commit = m.first, m.terms, status.GetCommit()
}

// summarize writes the note that a failure's table shows beside a message.
func summarize(message *pb.Message) string {
	note := strconv.AppendUint(append(make([]byte, 0, 64), "term "...), message.GetTerm(), 10)
	add := func(name string, value uint64) {
		if value != 0 {
			note = strconv.AppendUint(append(note, name...), value, 10)
		}
	}
	add(", index ", max(message.GetIndex(), message.GetSnapshot().GetMetadata().GetIndex()))
	add(", logTerm ", message.GetLogTerm())
	add(", entries ", uint64(len(message.Entries)))
	add(", commit ", message.GetCommit())
	if message.GetReject() {
		note = append(note, ", rejected"...)
	}
	return string(note)
}
