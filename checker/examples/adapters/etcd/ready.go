// This file has the loop that every user of the library must write.
//
// The library does no I/O itself. It returns a Ready, which says for example: store entries 4 and 5, then
// send this reply, and apply entry 3. Each of those disk writes and applies becomes a job, so that
// quorate can delay it or crash the member before it completes.

package main

import (
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"
)

func (m *member) handleReadies() {
	for m.jobsBeforeAdvance == 0 && m.node.HasReady() {
		ready := m.node.Ready()
		m.waitingReads = append(m.waitingReads, ready.ReadStates...)
		m.trackLog(ready)
		if m.on["async-writes"] {
			m.handleAsync(ready)
		} else {
			m.handleSync(ready)
		}
	}
	m.serveReads()
}

// handleSync writes and applies in parallel. It calls Advance once the write is done. If a membership
// change has been committed, it also waits until that is applied, as etcd's server does.
func (m *member) handleSync(ready raft.Ready) {
	m.jobsBeforeAdvance = 1 // Counts this function, so that Advance comes after its end.
	jobDone := func() {
		if m.jobsBeforeAdvance--; m.jobsBeforeAdvance == 0 {
			m.node.Advance(ready)
		}
	}

	messages := ready.Messages
	if m.on["sends-before-writing"] && ready.HardState == nil && m.isLeader() {
		m.send(messages...)
		messages = nil
	}
	if ready.HardState != nil || ready.Snapshot != nil || len(ready.Entries) > 0 {
		m.jobsBeforeAdvance++
		m.write(ready, func() {
			m.send(messages...)
			jobDone()
		})
	} else {
		m.send(messages...)
	}

	if slices.ContainsFunc(ready.CommittedEntries, isMembershipChange) {
		m.jobsBeforeAdvance++
		m.apply(ready.CommittedEntries, jobDone)
	} else if len(ready.CommittedEntries) > 0 {
		m.apply(ready.CommittedEntries, func() {})
	}
	jobDone()
}

// handleAsync handles a Ready with AsyncStorageWrites, where the work arrives as local messages.
func (m *member) handleAsync(ready raft.Ready) {
	for _, message := range ready.Messages {
		respond := func() { m.send(message.Responses...) }
		switch message.GetTo() {
		case raft.LocalAppendThread:
			ready.MustSync = ready.MustSync || len(message.Responses) > 0
			m.write(ready, respond)
		case raft.LocalApplyThread:
			m.apply(message.Entries, respond)
		default:
			m.send(message)
		}
	}
}

func (m *member) write(ready raft.Ready, then func()) {
	job := Job{Kind: JobKindWrite, Queue: "disk", Note: Note("entries", len(ready.Entries))}
	if ready.Snapshot != nil {
		job.Kind = JobKindSnapshot
	}
	m.disk.beginWrite(ready)
	m.host.Submit(job, func(error) {
		m.disk.completeWrite()
		if ready.Snapshot != nil {
			m.installInOrder(ready.Snapshot)
		}
		then()
		m.handleReadies()
	})
}

// installInOrder installs a snapshot after the entries that the library has handed us earlier. The
// snapshot contains them, but the library requires a call of ApplyConfChange for each membership change.
func (m *member) installInOrder(snapshot *pb.Snapshot) {
	if m.stateMachineJobs == 0 {
		m.install(snapshot)
	} else {
		m.submitToStateMachine(Job{Kind: JobKindApply, Note: "a snapshot"}, func() { m.install(snapshot) })
	}
}

func (m *member) install(snapshot *pb.Snapshot) {
	m.state = restoreStateMachine(snapshot)
	m.libraryMembers = m.state.members
	// The library should now have the snapshot's membership, but we ask it, in order to notice if it
	// does not. That is impossible if it has already restored a later snapshot.
	if m.restoredIndex <= m.state.index {
		m.libraryMembers = (&tracker.ProgressTracker{Config: m.node.Status().Config}).ConfState()
	}
}

func (m *member) apply(entries []*pb.Entry, then func()) {
	job := Job{Kind: JobKindApply, Note: Note("entries", len(entries))}
	if m.on["applies-late"] {
		job.Ticks = Pick(0, 0, 0, 1, 1, 2, 2*electionTick)
	}
	m.submitToStateMachine(job, func() {
		for _, entry := range entries {
			m.applyEntry(entry)
		}
		if m.on["machine-on-disk"] {
			m.disk.saveStateMachine(m.state)
		}
		then()
	})
}

func (m *member) submitToStateMachine(job Job, effect func()) {
	job.Queue = "state machine"
	m.stateMachineJobs++
	m.host.Submit(job, func(error) {
		m.stateMachineJobs--
		effect()
		m.handleReadies()
	})
}

func (m *member) applyEntry(entry *pb.Entry) {
	m.state.index, m.state.term = entry.GetIndex(), entry.GetTerm()
	if isMembershipChange(entry) {
		change := &pb.ConfChangeV2{}
		Must(proto.Unmarshal(entry.Data, change))
		m.tagChangeAfterSnapshot(entry)
		m.state.members = m.node.ApplyConfChange(change)
		m.libraryMembers = m.state.members
	} else if len(entry.Data) > 0 {
		value := binary.BigEndian.Uint64(entry.Data)
		m.state.add(value)
		m.host.Ack(value)
	}
}

func isMembershipChange(entry *pb.Entry) bool { return entry.GetType() == pb.EntryConfChangeV2 }

// serveReads serves each read from the oldest state that the library allows, which is the state at the
// read's index. A later state would hide that this index is too low.
func (m *member) serveReads() {
	for len(m.waitingReads) > 0 && m.waitingReads[0].Index <= m.state.index {
		read := m.waitingReads[0]
		m.waitingReads = m.waitingReads[1:]
		m.host.AnswerRead(binary.BigEndian.Uint64(read.RequestCtx), m.state.countValuesAt(read.Index))
	}
}

func (m *member) send(messages ...*pb.Message) {
	for _, message := range messages {
		to := message.GetTo()
		if to == m.host.ID {
			_ = m.node.Step(message)
			continue
		}
		index := max(message.GetIndex(), message.GetSnapshot().GetMetadata().GetIndex())
		note := Note("term", message.GetTerm(), "index", index, "logTerm", message.GetLogTerm(),
			"entries", len(message.Entries), "commit", message.GetCommit(), "rejected", message.GetReject())
		m.host.Send(to, Message[*pb.Message]{pb.MessageType_name[int32(message.GetType())], note, message})
		if message.GetType() == pb.MsgSnap {
			m.reportSnapshotLater(to)
		}
	}
}

// reportSnapshotLater tells the library how the sending of a snapshot went. The status is random, because
// a real transport cannot be sure either way whether the snapshot has arrived.
func (m *member) reportSnapshotLater(to uint64) {
	status := Pick(raft.SnapshotFinish, raft.SnapshotFinish, raft.SnapshotFailure)
	job := Job{Kind: JobKindSnapshot, Queue: "transport", Note: "the transport's report", Ticks: Pick(0, 0, 1, 3)}
	m.host.Submit(job, func(error) { m.node.ReportSnapshot(to, status) })
}
