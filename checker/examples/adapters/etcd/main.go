// An adapter for etcd's Raft library, go.etcd.io/raft/v3. It uses only the public API.
//
//	go build -o adapter . && npx quorate test -- ./adapter
//
// member.go is a server's loop around the library, storage.go has its disk and its state machine, and
// kit.go suits any library in Go.
package main

import (
	"flag"
	"io"
	"log"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

const electionTick = 4

var printsLog = flag.Bool("log", false, "print the library's log")

func main() {
	Serve(Adapter[*pb.Message]{
		Hello: Hello{
			Name: "etcd-io/raft", ElectionTicks: 2 * electionTick, Network: "any", Deterministic: true,
			// The library advises against reusing the ID of a removed member, but survives it if that has kept its log.
			Ops:     []string{"read", "compact", "transfer", "add", "addLearner", "demote", "remove", "rejoin", "stall", "finish"},
			Answers: []string{"propose", "read"}, Forwards: []string{"propose", "read", "transfer"},
			// Its README says that removing one of two voters can leave the other stuck.
			Limits: []string{"two-voters"},
		},
		Options: []Option{
			{"pre-vote", 2}, {"check-quorum", 2}, {"step-down-on-removal", 3}, {"async-writes", 3},
			{"sends-before-writing", 2}, {"applies-late", 5}, {"joint-changes", 4},
			// Many bugs show only if an append ends before the log does, or if a limit is reached.
			{"small-appends", 2}, {"small-window", 2}, {"small-backlog", 3},
		},
		// The library may drop a request in silence, so its user needs a timeout.
		RequestTicks: 5 * electionTick,
		Prepare:      prepare,
	})
}

func prepare(setup Setup) Machine[*pb.Message] {
	on := setup.On
	config := raft.Config{
		ID: setup.ID, ElectionTick: electionTick, HeartbeatTick: 1, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 8, Logger: silent,
		PreVote: on["pre-vote"], CheckQuorum: on["check-quorum"],
		StepDownOnRemoval: on["step-down-on-removal"], AsyncStorageWrites: on["async-writes"],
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
		// By default this is MaxSizePerMsg, and applying a long log would then outlast a recovery.
		config.MaxCommittedSizePerReady = 1 << 20
	}
	if *printsLog {
		config.Logger = &raft.DefaultLogger{Logger: log.Default()}
	}

	disk := newDisk(setup.Voters)
	return Machine[*pb.Message]{Start: func(host *Host[*pb.Message]) Member[*pb.Message] {
		return startMember(host, disk, config, on)
	}}
}

// silentLogger prints nothing, and does not even format the most frequent lines.
type silentLogger struct{ raft.Logger }

func (silentLogger) Debugf(string, ...any) {}
func (silentLogger) Infof(string, ...any)  {}

var silent = silentLogger{&raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}}
