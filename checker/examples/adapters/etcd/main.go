// This program connects etcd's Raft library, go.etcd.io/raft/v3, to `quorate test`. It uses only the
// library's public API. To build it and search for bugs other than the known ones, run:
//
//	go build -o adapter . && npx quorate test --known known -- ./adapter
//
// This file configures the library. member.go and ready.go are the server around it, storage.go has its
// disk and its state machine, and known_bugs.go tags its open bugs. The files kit*.go work with any library.
package main

import (
	"flag"
	"fmt"
	"io"
	"log"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// The library chooses each election timeout between electionTick and twice that.
const electionTick = 4

var printsLog = flag.Bool("log", false, "print the library's log")

func main() {
	Serve(Adapter[*pb.Message]{
		Hello: Hello{
			Name: "etcd-io/raft", ElectionTicks: 2 * electionTick, Network: NetworkAny, Deterministic: true,
			Ops: []Op{
				OpRead, OpCompact, OpTransfer, OpAdd, OpAddLearner, OpDemote, OpRemove,
				// The library advises against reusing the ID of a removed member, but that is safe as
				// long as the member has kept its storage.
				OpRejoin,
				OpStall, OpFinish, OpCrash, OpTornRestart,
			},
			Answers:  []Op{OpPropose, OpRead},
			Forwards: []Op{OpPropose, OpRead, OpTransfer},
			// The library's README warns that removing one of two voters can leave the other stuck.
			Limits: []Limit{LimitTwoVoters},
		},
		Options: []Option{
			{"pre-vote", 2},
			{"check-quorum", 2},
			{"step-down-on-removal", 3},
			{"async-writes", 3},
			{"sends-before-writing", 2}, // A leader sends entries while it writes them to its own disk.
			{"applies-late", 5},         // Applying entries takes some ticks.
			{"joint-changes", 4},        // The membership changes of one tick form one joint change.
			{"small-appends", 2},        // An append ends before the log does, which many bugs need.
			{"small-window", 2},         // At most two appends are in flight to a follower.
			{"small-backlog", 3},        // A leader accepts only a few uncommitted writes.
			{"machine-on-disk", 4},      // The state machine survives a restart.
			{"failure-detector", 5},     // The server tells the library about silent peers.
			{"racing-compaction", 4},    // The log is compacted while the library is reading it.
			{"busy-snapshots", 8},       // A snapshot is not always available when the library asks.
		},
		// The library may drop a request without telling anyone, so its clients need a timeout.
		RequestTicks: 5 * electionTick,
		Prepare:      prepare,
	})
}

func prepare(setup Setup) Machine[*pb.Message] {
	on := setup.On
	config := raft.Config{
		ID: setup.ID, ElectionTick: electionTick, HeartbeatTick: 1, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 8,
		PreVote: on["pre-vote"], CheckQuorum: on["check-quorum"],
		StepDownOnRemoval: on["step-down-on-removal"], AsyncStorageWrites: on["async-writes"],
		Logger: quiet,
	}
	if on["small-appends"] {
		config.MaxSizePerMsg = Pick[uint64](1, 1, 40)
	}
	if on["small-window"] {
		config.MaxInflightMsgs, config.MaxInflightBytes = 2, Pick(0, config.MaxSizePerMsg)
	}
	if on["small-backlog"] {
		config.MaxUncommittedEntriesSize = 64
	}
	if on["applies-late"] {
		// The default is MaxSizePerMsg. Applying a long log one slow entry at a time would take longer
		// than the liveness check waits.
		config.MaxCommittedSizePerReady = 1 << 20
	}
	if *printsLog {
		config.Logger = &raft.DefaultLogger{Logger: log.Default()}
	}

	disk := newDisk(setup)
	return Machine[*pb.Message]{Start: func(host *Host[*pb.Message]) Member[*pb.Message] {
		return startMember(host, disk, config, on)
	}}
}

// quietLogger reports errors to quorate, and prints nothing. To save time, it does not even format the
// frequent lines.
type quietLogger struct{ raft.Logger }

func (quietLogger) Debugf(string, ...any) {}
func (quietLogger) Infof(string, ...any)  {}

func (quietLogger) Errorf(format string, args ...any) { LogError(fmt.Sprintf(format, args...)) }

var quiet = quietLogger{&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}}
