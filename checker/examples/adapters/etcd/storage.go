package main

import (
	"encoding/json/v2"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// disk outlasts a crash. That keeps the log, but only the last hard state that had to be synced.
type disk struct {
	*raft.MemoryStorage
	synced *pb.HardState
}

func newDisk(voters uint64) *disk {
	d := &disk{MemoryStorage: raft.NewMemoryStorage()}
	first := stateMachine{index: 1, term: 1, members: &pb.ConfState{Voters: []uint64{1, 2, 3, 4, 5}[:voters]}}
	d.save(raft.Ready{Snapshot: first.snapshot(), HardState: &pb.HardState{Term: new(first.term), Commit: new(first.index)}})
	return d
}

func (d *disk) save(ready raft.Ready) {
	if ready.Snapshot != nil {
		Must(d.ApplySnapshot(ready.Snapshot))
	}
	Must(d.Append(ready.Entries))
	if ready.HardState != nil {
		Must(d.SetHardState(ready.HardState))
	}
	if ready.MustSync || ready.Snapshot != nil {
		d.synced, _, _ = d.InitialState()
	}
}

func (d *disk) compact(snapshot *pb.Snapshot) {
	index := snapshot.Metadata.GetIndex()
	if _, err := d.CreateSnapshot(index, snapshot.Metadata.ConfState, snapshot.Data); err != raft.ErrSnapOutOfDate {
		Must(err)
		Must(d.Compact(index))
		d.synced, _, _ = d.InitialState()
	}
}

// stateMachine is in memory, so a restart rebuilds it from the snapshot and the log.
type stateMachine struct {
	index, term uint64 // of the last applied entry
	members     *pb.ConfState
	values      []uint64
	indexes     []uint64 // of the values since the snapshot
}

func restore(snapshot *pb.Snapshot) stateMachine {
	s := stateMachine{index: snapshot.Metadata.GetIndex(), term: snapshot.Metadata.GetTerm(), members: snapshot.Metadata.ConfState}
	Must(json.Unmarshal(snapshot.Data, &s.values))
	return s
}

func (s *stateMachine) snapshot() *pb.Snapshot {
	data, err := json.Marshal(s.values)
	Must(err)
	return &pb.Snapshot{Data: data, Metadata: &pb.SnapshotMetadata{Index: new(s.index), Term: new(s.term), ConfState: s.members}}
}
