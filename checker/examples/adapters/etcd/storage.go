// This file has a member's disk and its state machine.
//
// The disk must lose exactly what a real one could. For example, the library does not require a sync when
// only the commit index changes, so a power loss can set the commit index back, but never the vote.

package main

import (
	"encoding/json/v2"
	"errors"
	"math/bits"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

type disk struct {
	// MemoryStorage has the completed writes. All of it is synced, except perhaps the hard state.
	*raft.MemoryStorage
	syncedHardState *pb.HardState
	// pending has the writes that have begun but not completed, oldest first.
	pending []raft.Ready
	// stateMachine is the last state that saveStateMachine has stored.
	stateMachine  stateMachine
	snapshotIndex uint64

	// If racesWithReads is set, compact leaves the old entries in place until the library next reads the
	// log, as if another goroutine dropped them at that moment. mustDropEntries is set in between.
	racesWithReads, mustDropEntries bool
}

// newDisk returns a disk with a snapshot at index 1 that contains the initial voters.
func newDisk(setup Setup) *disk {
	d := &disk{MemoryStorage: raft.NewMemoryStorage(), racesWithReads: setup.On["racing-compaction"]}
	initial := stateMachine{index: 1, term: 1, members: &pb.ConfState{}}
	for id := range setup.Voters {
		initial.members.Voters = append(initial.members.Voters, id+1)
	}
	hardState := &pb.HardState{Term: new(initial.term), Commit: new(initial.index)}
	d.save(raft.Ready{Snapshot: initial.snapshot(), HardState: hardState})
	return d
}

func (d *disk) beginWrite(ready raft.Ready) { d.pending = append(d.pending, ready) }

// completeWrite completes the oldest pending write.
func (d *disk) completeWrite() {
	d.save(d.pending[0])
	d.pending = slices.Delete(d.pending, 0, 1)
}

func (d *disk) save(ready raft.Ready) {
	if ready.Snapshot != nil {
		Must(d.ApplySnapshot(ready.Snapshot))
		d.snapshotIndex, d.mustDropEntries = ready.Snapshot.Metadata.GetIndex(), false
	}
	Must(d.Append(ready.Entries))
	if ready.HardState != nil {
		Must(d.SetHardState(ready.HardState))
	}
	if ready.MustSync || ready.Snapshot != nil {
		d.sync()
	}
}

func (d *disk) sync() { d.syncedHardState, _, _ = d.InitialState() }

// recover applies the fault with which the member was restarted, and returns its state machine.
func (d *disk) recover(fault Op, keptMask uint64) stateMachine {
	writes := splitWrites(d.pending)
	keptCount := 0
	switch fault {
	case OpCrash:
		keptCount = len(writes)
	case OpTornRestart:
		// Like a write-ahead log, the disk ignores everything after the first lost write.
		keptCount = min(len(writes), bits.TrailingZeros64(^keptMask))
	}
	if keptCount == 0 && fault != OpCrash {
		Must(d.SetHardState(d.syncedHardState))
	}
	for _, write := range writes[:keptCount] {
		d.save(write)
	}
	// The library takes whatever it reads at startup to be durable, so a server must sync it first.
	d.sync()
	d.pending = nil

	d.dropCompactedEntries()
	if d.stateMachine.index > d.snapshotIndex {
		return d.stateMachine
	}
	snapshot, _ := d.Snapshot()
	return restoreStateMachine(snapshot)
}

// splitWrites returns the parts of the Readys that a power loss can separate. The library's README allows
// a storage without atomic writes to store the entries first, and then the hard state.
func splitWrites(readies []raft.Ready) (writes []raft.Ready) {
	for _, ready := range readies {
		if ready.Snapshot == nil && ready.HardState != nil && len(ready.Entries) > 0 {
			writes = append(writes, raft.Ready{Entries: ready.Entries}, raft.Ready{HardState: ready.HardState})
		} else {
			writes = append(writes, ready)
		}
	}
	return writes
}

// saveStateMachine stores the state machine, unless it is ahead of the stored commit index. The library
// would refuse to start from such a disk.
func (d *disk) saveStateMachine(state stateMachine) {
	if hardState, _, _ := d.InitialState(); state.index <= hardState.GetCommit() {
		d.sync()
		d.stateMachine = state
	}
}

// compact stores a snapshot of the member's own state, and drops the entries that it covers.
func (d *disk) compact(snapshot *pb.Snapshot) {
	index := snapshot.Metadata.GetIndex()
	_, err := d.CreateSnapshot(index, snapshot.Metadata.ConfState, snapshot.Data)
	if errors.Is(err, raft.ErrSnapOutOfDate) {
		return
	}
	Must(err)
	d.sync()
	d.snapshotIndex, d.mustDropEntries = index, true
	if !d.racesWithReads {
		d.dropCompactedEntries()
	}
}

func (d *disk) dropCompactedEntries() {
	if d.mustDropEntries {
		d.mustDropEntries = false
		Must(d.Compact(d.snapshotIndex))
	}
}

// The library calls Entries and Term after it has checked FirstIndex, so that is where a compaction races.

func (d *disk) Entries(low, high, maxSize uint64) ([]*pb.Entry, error) {
	if low <= d.snapshotIndex {
		d.dropCompactedEntries()
	}
	return d.MemoryStorage.Entries(low, high, maxSize)
}

func (d *disk) Term(index uint64) (uint64, error) {
	if d.mustDropEntries && index < d.snapshotIndex && Pick(true, false) {
		d.dropCompactedEntries()
	}
	return d.MemoryStorage.Term(index)
}

// stateMachine is the list of the applied writes, and the membership.
type stateMachine struct {
	index, term uint64 // of the last applied entry
	members     *pb.ConfState
	values      []uint64
	// recentIndexes has the log index of each value that was added after the snapshot.
	recentIndexes []uint64
}

func restoreStateMachine(snapshot *pb.Snapshot) stateMachine {
	metadata := snapshot.Metadata
	s := stateMachine{index: metadata.GetIndex(), term: metadata.GetTerm(), members: metadata.ConfState}
	Must(json.Unmarshal(snapshot.Data, &s.values))
	return s
}

func (s *stateMachine) add(value uint64) {
	s.values = append(s.values, value)
	s.recentIndexes = append(s.recentIndexes, s.index)
}

// countValuesAt returns the number of values up to a log index. It counts all values of the snapshot.
func (s *stateMachine) countValuesAt(index uint64) int {
	recentCount, _ := slices.BinarySearch(s.recentIndexes, index+1)
	return len(s.values) - len(s.recentIndexes) + recentCount
}

func (s *stateMachine) snapshot() *pb.Snapshot {
	data, err := json.Marshal(s.values)
	Must(err)
	metadata := &pb.SnapshotMetadata{Index: new(s.index), Term: new(s.term), ConfState: s.members}
	return &pb.Snapshot{Data: data, Metadata: metadata}
}
