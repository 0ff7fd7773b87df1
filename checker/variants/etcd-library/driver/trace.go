// This file runs a cluster of RawNodes, and simulates their servers, disks and network.

package main

import (
	"fmt"
	"math"
	"sort"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

const libraryVersion = "3.4.23"

// A trace holds the nodes and the messages in flight. Message IDs start at 1.
type trace struct {
	header   header
	nodes    map[uint64]*node
	inFlight map[int]pb.Message
	lastID   int
	steps    int
	draws    *raft.ProbeDraws
}

type node struct {
	raw *raft.RawNode
	// disk survives a restart.
	disk   *disk
	logger *logger
	// lead is the leader after the previous step, as the run loop in node.go tracks it.
	lead uint64
	// reads holds the ReadIndex results of the current step.
	reads []readState
}

// A disk is a MemoryStorage that reports the configuration even before the first snapshot.
type disk struct {
	*raft.MemoryStorage
	// base is the configuration at the compaction point, and conf is the configuration at the applied
	// index. changes records the configuration after each applied change.
	base    pb.ConfState
	conf    pb.ConfState
	changes []pb.SnapshotMetadata
	applied uint64
	// hasChanges is false if the membership is fixed.
	hasChanges bool
}

func (d *disk) InitialState() (pb.HardState, pb.ConfState, error) {
	hard, _, err := d.MemoryStorage.InitialState()
	return hard, d.base, err
}

// Snapshot returns a snapshot at the compaction point. If the membership can change, it uses the
// applied index instead, because the receiver must be a member of the snapshot's configuration.
func (d *disk) Snapshot() (pb.Snapshot, error) {
	first, err := d.FirstIndex()
	if err != nil {
		return pb.Snapshot{}, err
	}
	index := first - 1
	if d.hasChanges {
		index = d.applied
	}
	term, err := d.Term(index)
	return pb.Snapshot{Metadata: pb.SnapshotMetadata{Term: term, Index: index, ConfState: d.conf}}, err
}

// compact discards the log up to an applied index.
func (d *disk) compact(index uint64) error {
	if index > d.applied {
		return fmt.Errorf("index %d is not applied", index)
	}
	for _, change := range d.changes {
		if change.Index <= index {
			d.base = change.ConfState
		}
	}
	return d.Compact(index)
}

// newTrace creates a trace with the initial nodes and in-flight messages in the given header.
func newTrace(start header) (*trace, error) {
	if start.Raft != libraryVersion {
		return nil, fmt.Errorf("unsupported raft version %q; expected %q", start.Raft, libraryVersion)
	}
	t := &trace{
		header:   start,
		nodes:    map[uint64]*node{},
		inFlight: map[int]pb.Message{},
		draws:    &raft.ProbeDraws{ElectionTick: start.Config.ElectionTick},
	}
	raft.ProbeDrawFrom(t.draws)
	initial := []raft.ProbeState{}
	for _, state := range start.Initial {
		saved, err := t.restoreNode(state)
		if err != nil {
			return nil, fmt.Errorf("initial state of %d: %v", state.ID, err)
		}
		initial = append(initial, saved)
	}
	// The response contains the state as the library reports it, so that the client can verify that
	// the nodes were restored correctly.
	t.header.Initial = initial
	for i, m := range start.InFlight {
		decoded, err := m.decode()
		if err != nil {
			return nil, err
		}
		t.header.InFlight[i] = encodeMessage(decoded, t.send(decoded))
	}
	return t, nil
}

// restoreNode adds a node in the given state, and returns the state as the library reports it.
func (t *trace) restoreNode(state raft.ProbeState) (raft.ProbeState, error) {
	stored := &disk{MemoryStorage: raft.NewMemoryStorage(), base: pb.ConfState{Voters: t.header.Config.IDs}}
	if state.BaseConf != nil {
		stored.base, stored.hasChanges = decodeConfState(state.BaseConf), true
	}
	if state.Base.Index > 0 {
		base := pb.SnapshotMetadata{Term: state.Base.Term, Index: state.Base.Index}
		if err := stored.ApplySnapshot(pb.Snapshot{Metadata: base}); err != nil {
			return state, err
		}
	}
	entries := []pb.Entry{}
	for _, entry := range state.Log {
		decoded, err := decodeEntry(entry)
		if err != nil {
			return state, err
		}
		entries = append(entries, decoded)
	}
	if err := stored.Append(entries); err != nil {
		return state, err
	}
	hard := pb.HardState{Term: state.Term, Vote: state.Vote, Commit: state.Commit}
	if err := stored.SetHardState(hard); err != nil {
		return state, err
	}
	added := &node{disk: stored, logger: &logger{}, lead: state.Lead}
	if err := t.startNode(added, state.ID); err != nil {
		return state, err
	}
	t.nodes[state.ID] = added
	// The applied configuration determines which members have a Progress, so apply entries first.
	if _, err := added.processReady(false); err != nil {
		return state, err
	}
	if err := raft.ProbeRestore(added.raw, state); err != nil {
		return state, err
	}
	saved, err := saveNode(added)
	saved.ID = state.ID
	return saved, err
}

func saveNode(n *node) (raft.ProbeState, error) {
	saved, err := raft.ProbeSave(n.raw)
	if n.disk.hasChanges {
		saved.BaseConf = raft.NewProbeConf(n.disk.base)
	} else {
		saved.Conf = nil
	}
	return saved, err
}

// startNode creates a RawNode from the node's disk, as a server does when it starts.
func (t *trace) startNode(n *node, id uint64) error {
	c := t.header.Config
	size := uint64(math.MaxUint64)
	if c.MaxSizePerMsg != nil {
		size = *c.MaxSizePerMsg
	}
	first, err := n.disk.FirstIndex()
	if err != nil {
		return err
	}
	n.disk.conf, n.disk.changes, n.disk.applied = n.disk.base, nil, first-1
	reads := raft.ReadOnlySafe
	if c.ReadOnly == "leaseBased" {
		reads = raft.ReadOnlyLeaseBased
	}
	raw, err := raft.NewRawNode(&raft.Config{
		ID:              id,
		ElectionTick:    c.ElectionTick,
		HeartbeatTick:   c.HeartbeatTick,
		Storage:         n.disk,
		MaxSizePerMsg:   size,
		MaxInflightMsgs: c.MaxInflight,
		CheckQuorum:     c.CheckQuorum,
		PreVote:         c.PreVote,
		ReadOnlyOption:  reads,
		Logger:          n.logger,
	})
	n.raw = raw
	return err
}

// processReady handles every pending Ready and returns the messages to send. If holds is set, it
// does not apply committed entries.
func (n *node) processReady(holds bool) ([]pb.Message, error) {
	sent := []pb.Message{}
	n.reads = nil
	for n.raw.HasReady() {
		ready := n.raw.Ready()
		if holds {
			ready.CommittedEntries = nil
			isEmpty := raft.IsEmptyHardState(ready.HardState) && raft.IsEmptySnap(ready.Snapshot)
			if isEmpty && ready.SoftState == nil && len(ready.Entries)+len(ready.Messages)+len(ready.ReadStates) == 0 {
				break
			}
		}
		if err := n.disk.store(ready); err != nil {
			return nil, err
		}
		sent = append(sent, ready.Messages...)
		for _, state := range ready.ReadStates {
			n.reads = append(n.reads, readState{string(state.RequestCtx), state.Index})
		}
		for _, entry := range ready.CommittedEntries {
			if err := n.apply(entry); err != nil {
				return nil, err
			}
		}
		n.raw.Advance(ready)
	}
	return sent, nil
}

func (d *disk) store(ready raft.Ready) error {
	if !raft.IsEmptySnap(ready.Snapshot) {
		if err := d.ApplySnapshot(ready.Snapshot); err != nil {
			return err
		}
		meta := ready.Snapshot.Metadata
		d.base, d.conf, d.changes, d.applied = meta.ConfState, meta.ConfState, nil, meta.Index
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		if err := d.SetHardState(ready.HardState); err != nil {
			return err
		}
	}
	return d.Append(ready.Entries)
}

func (n *node) apply(entry pb.Entry) error {
	n.disk.applied = entry.Index
	if entry.Type != pb.EntryConfChange {
		return nil
	}
	var change pb.ConfChange
	if err := change.Unmarshal(entry.Data); err != nil {
		return err
	}
	n.disk.conf = *n.raw.ApplyConfChange(change)
	n.disk.changes = append(n.disk.changes, pb.SnapshotMetadata{Index: entry.Index, ConfState: n.disk.conf})
	return nil
}

// send puts a message in flight and returns its ID. It copies the entries, because the library
// modifies the entries of a proposal in place.
func (t *trace) send(m pb.Message) int {
	m.Entries = append([]pb.Entry(nil), m.Entries...)
	t.lastID++
	t.inFlight[t.lastID] = m
	return t.lastID
}

// runAction performs one action, and returns an actionLine with its outcome, or a refusal if the
// action is invalid.
func (t *trace) runAction(a action) response {
	t.steps++
	switch a.Type {
	case "drop":
		sort.Ints(a.MsgIDs)
		for _, id := range a.MsgIDs {
			if _, ok := t.inFlight[id]; !ok {
				return refusal{fmt.Sprintf("message %d is not in flight", id)}
			}
			delete(t.inFlight, id)
		}
		return actionLine{Step: t.steps, Action: a}
	case "duplicate":
		m, ok := t.inFlight[a.MsgID]
		if !ok {
			return refusal{fmt.Sprintf("message %d is not in flight", a.MsgID)}
		}
		a.NewID = t.send(m)
		return actionLine{Step: t.steps, Action: a}
	case "partition", "heal":
		return actionLine{Step: t.steps, Action: a}
	case "deliver":
		m, ok := t.inFlight[a.MsgID]
		if !ok {
			return refusal{fmt.Sprintf("message %d is not in flight", a.MsgID)}
		}
		delete(t.inFlight, a.MsgID)
		encoded := encodeMessage(m, a.MsgID)
		a.Msg, a.Node = &encoded, m.To
		return t.runOnNode(a, func(n *node) error {
			err := n.raw.Step(m)
			if err == raft.ErrStepPeerNotFound {
				// The run loop in node.go silently drops responses from unknown peers.
				return nil
			}
			return err
		})
	case "tick":
		return t.runOnNode(a, func(n *node) error { n.raw.Tick(); return nil })
	case "propose":
		return t.runOnNode(a, func(n *node) error { return n.raw.Propose(payload) })
	case "proposeChange":
		change, err := decodeConfChange(*a.Change)
		if err != nil {
			return refusal{err.Error()}
		}
		return t.runOnNode(a, func(n *node) error { return n.raw.ProposeConfChange(change) })
	case "compact":
		return t.runOnNode(a, func(n *node) error { return n.disk.compact(a.Index) })
	case "reportSnapshot":
		status := raft.SnapshotFinish
		if a.Reject {
			status = raft.SnapshotFailure
		}
		return t.runOnNode(a, func(n *node) error { n.raw.ReportSnapshot(a.Of, status); return nil })
	case "transferLeader":
		return t.runOnNode(a, func(n *node) error { return raft.ProbeTransfer(n.raw, a.To) })
	case "readIndex":
		return t.runOnNode(a, func(n *node) error { n.raw.ReadIndex([]byte(a.Context)); return nil })
	case "restart":
		return t.runOnNode(a, func(n *node) error { return t.restart(n, a) })
	default:
		return refusal{fmt.Sprintf("unknown action %q", a.Type)}
	}
}

func (t *trace) restart(n *node, a action) error {
	if err := t.startNode(n, a.Node); err != nil {
		return err
	}
	n.lead = raft.None
	for left := *a.Advance; left > 0; left-- {
		n.raw.Tick()
	}
	return nil
}

// runOnNode calls act on the action's node, and records the resulting state, messages and log
// lines.
func (t *trace) runOnNode(a action, act func(*node) error) response {
	n := t.nodes[a.Node]
	if n == nil {
		return refusal{fmt.Sprintf("unknown node %d", a.Node)}
	}
	if a.Type == "restart" && a.Advance == nil {
		return refusal{`the restart action lacks the field "advance"`}
	}
	t.draws.Pending, t.draws.Drawn = a.Draws, nil
	raft.ProbeDrawFrom(t.draws)
	n.logger.lines = nil
	line := actionLine{Step: t.steps, Node: a.Node}
	stepErr, driverErr := t.recordStep(n, &line, a.Hold || a.Type == "compact", act)
	if driverErr != nil {
		return refusal{driverErr.Error()}
	}
	if stepErr != nil {
		line.Err = stepErr.Error()
	}
	a.Draws = t.draws.Drawn
	line.Action, line.Log = a, n.logger.lines
	return line
}

// recordStep calls act and stores the outcome in line, including any panic of the library. stepErr
// is the error that act returned, and driverErr is a failure of the driver itself.
func (t *trace) recordStep(n *node, line *actionLine, holds bool, act func(*node) error) (stepErr, driverErr error) {
	defer func() {
		if cause := recover(); cause != nil {
			line.Panic, line.Sent, line.After = fmt.Sprint(cause), nil, nil
		}
	}()
	stepErr = act(n)
	sent, driverErr := n.processReady(holds)
	if driverErr != nil {
		return stepErr, driverErr
	}
	saved, driverErr := saveNode(n)
	if driverErr != nil {
		return stepErr, driverErr
	}
	line.After = &saved
	for _, m := range sent {
		line.Sent = append(line.Sent, encodeMessage(m, t.send(m)))
	}
	line.ReadStates = n.reads
	line.NodeLog = n.logLeaderChange(line.Node)
	return stepErr, nil
}

// logLeaderChange returns the line that the run loop in node.go would log if the leader has changed
// since the previous step. A RawNode has no run loop, so it never logs this line itself.
func (n *node) logLeaderChange(id uint64) []string {
	lead, term := raft.ProbeLead(n.raw)
	before := n.lead
	n.lead = lead
	switch {
	case lead == before:
		return nil
	case lead == raft.None:
		return []string{fmt.Sprintf("raft.node: %x lost leader %x at term %d", id, before, term)}
	case before == raft.None:
		return []string{fmt.Sprintf("raft.node: %x elected leader %x at term %d", id, lead, term)}
	default:
		changed := "raft.node: %x changed leader from %x to %x at term %d"
		return []string{fmt.Sprintf(changed, id, before, lead, term)}
	}
}
