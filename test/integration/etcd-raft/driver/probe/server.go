// The files in this directory are compiled into the raft package, because they need its unexported
// state. This one is the server around a RawNode: it passes one input to the node, then stores new
// entries, applies committed ones and collects the messages, all in one step.

package raft

import (
	"fmt"
	"path"
	"runtime"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A ProbeRequest holds the arguments of the model's step function (model/raft/step.ts).
type ProbeRequest struct {
	Node  probeNode
	Input probeInput
	Rules probeRules
}

type probeInput struct {
	Kind, Context string
	Message       probeMessage
	Change        *probeChange
	To            uint64
	Advance       int
	Draws         []int
}

type probeRules struct {
	// Members is the number of members. Their IDs begin at 1.
	Members                                  uint64
	ElectionTick, HeartbeatTick, MaxInflight int
	CheckQuorum, PreVote, OneEntryPerAppend  bool
	ReadOnly                                 string
}

// A probeResult is the model's RaftStepResult, with log lines in place of events.
type probeResult struct {
	Node       probeNode        `json:"node"`
	Sent       []probeMessage   `json:"sent"`
	Lines      []string         `json:"lines,omitempty"`
	Drawn      int              `json:"drawn"`
	Error      *string          `json:"error"`
	Panic      *string          `json:"panic"`
	ReadStates []map[string]any `json:"readStates,omitempty"`
	// Refused says why the driver could not compute the step. The other fields are then meaningless.
	Refused string `json:"refused,omitempty"`
}

// A probeServer is both the Storage and the Logger of its node.
type probeServer struct {
	*MemoryStorage
	raw              *RawNode
	rules            probeRules
	tracksMembership bool
	isApplyPaused    bool
	applied          uint64
	draws            []int
	result           probeResult
}

// probeCurrent is the server whose node is running.
var probeCurrent *probeServer

// ProbeStep restores a node and passes one input to it.
func ProbeStep(request ProbeRequest) probeResult {
	s := &probeServer{rules: request.Rules}
	return s.run(&request.Node, request.Input)
}

// run passes an input to the server's node, after it has restored that node if one is given.
func (s *probeServer) run(node *probeNode, input probeInput) (result probeResult) {
	probeCurrent = s
	defer func() {
		if cause := recover(); cause != nil {
			s.result.Panic, s.result.Sent = new(fmt.Sprint(cause)), []probeMessage{}
			// Unlike the library's own panics, a nil pointer or a bad index does not say where it is.
			if _, isRuntimeError := cause.(runtime.Error); isRuntimeError {
				*s.result.Panic += probeLocatePanic()
			}
		}
		result = s.result
	}()
	if node != nil {
		s.restore(*node)
	}
	s.draws, s.result = input.Draws, probeResult{Sent: []probeMessage{}, Refused: s.result.Refused}
	// The run loop in node.go silently drops responses from unknown peers.
	if err := s.handle(input); err != nil && err != ErrStepPeerNotFound {
		s.result.Error = new(err.Error())
	}
	for s.hasReady() {
		ready := s.raw.Ready()
		s.checkSync(ready)
		s.store(ready.Snapshot, ready.HardState, ready.Entries)
		for _, m := range ready.Messages {
			// Like etcd's transport, drop a message that is addressed to nobody.
			if m.GetTo() != None {
				s.result.Sent = append(s.result.Sent, s.encodeMessage(m))
			}
		}
		for _, read := range ready.ReadStates {
			s.result.ReadStates = append(s.result.ReadStates, map[string]any{"context": string(read.RequestCtx), "index": read.Index})
		}
		s.apply(ready.CommittedEntries)
		s.raw.Advance(ready)
	}
	s.result.Node = s.save()
	s.checkDurability()
	s.checkHandlers()
	s.checkMembership(s.result.Node)
	return
}

// hasReady holds back committed entries as the library does when too many are being applied.
func (s *probeServer) hasReady() bool {
	if s.isApplyPaused {
		s.raw.raft.raftLog.applyingEntsPaused = true
	}
	return s.raw.HasReady()
}

func (s *probeServer) handle(input probeInput) error {
	switch m := input.Message; {
	case input.Kind == "tick":
		s.raw.Tick()
	case input.Kind == "propose" && input.Change != nil:
		return s.raw.ProposeConfChange(input.Change.decode())
	case input.Kind == "propose":
		return s.raw.Propose(probePayload)
	case input.Kind == "transferLeader":
		s.raw.TransferLeader(input.To)
	case input.Kind == "readIndex":
		s.raw.ReadIndex([]byte(input.Context))
	case input.Kind == "resumeApply":
		s.isApplyPaused, s.raw.raft.raftLog.applyingEntsPaused = false, false
	case input.Kind == "restart":
		s.start(s.raw.raft.id, s.snapshot.GetMetadata().GetIndex())
		for range input.Advance {
			s.raw.Tick()
		}
	case m.Type == "MsgSnapStatus" && m.Reject:
		s.raw.ReportSnapshot(m.From, SnapshotFailure)
	case m.Type == "MsgSnapStatus":
		s.raw.ReportSnapshot(m.From, SnapshotFinish)
	default:
		return s.raw.Step(s.decodeMessage(m))
	}
	return nil
}

// start creates the node from storage.
func (s *probeServer) start(id, applied uint64) {
	config := &Config{
		ID: id, Storage: s, Logger: s, Applied: applied, MaxSizePerMsg: noLimit, MaxCommittedSizePerReady: noLimit,
		ElectionTick: s.rules.ElectionTick, HeartbeatTick: s.rules.HeartbeatTick, MaxInflightMsgs: s.rules.MaxInflight,
		CheckQuorum: s.rules.CheckQuorum, PreVote: s.rules.PreVote,
	}
	if s.rules.OneEntryPerAppend {
		config.MaxSizePerMsg = 0
	}
	if s.rules.ReadOnly == "leaseBased" {
		config.ReadOnlyOption = ReadOnlyLeaseBased
	}
	raw, err := NewRawNode(config)
	probeCheck(err)
	s.raw, s.applied = raw, applied
}

func (s *probeServer) store(snapshot *pb.Snapshot, hardState *pb.HardState, entries []*pb.Entry) {
	if snapshot != nil {
		probeCheck(s.ApplySnapshot(snapshot))
		s.applied = snapshot.GetMetadata().GetIndex()
	}
	if !IsEmptyHardState(hardState) {
		probeCheck(s.SetHardState(hardState))
	}
	probeCheck(s.Append(entries))
}

func (s *probeServer) apply(entries []*pb.Entry) {
	for _, entry := range entries {
		s.applied = entry.GetIndex()
		if change := probeEncodeChange(entry); change != nil {
			s.raw.ApplyConfChange(change.decode())
		}
	}
}

// Snapshot returns a snapshot at the compaction point. If the membership can change, it uses the
// applied index instead, because the receiver must be a member of the snapshot's configuration.
func (s *probeServer) Snapshot() (*pb.Snapshot, error) {
	if !s.tracksMembership {
		return s.MemoryStorage.Snapshot()
	}
	term, err := s.Term(s.applied)
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Term: &term, Index: new(s.applied), ConfState: s.raw.raft.trk.ConfState()}}, err
}

// probeDraw replaces globalRand.Intn, so that the request chooses the election timeouts.
func probeDraw(n int) int {
	s := probeCurrent
	if n != s.rules.ElectionTick {
		s.result.Refused = fmt.Sprintf("globalRand.Intn(%d): expected ElectionTick (%d)", n, s.rules.ElectionTick)
	}
	if s.result.Drawn++; s.result.Drawn > len(s.draws) {
		return 0
	}
	return s.draws[s.result.Drawn-1] - n
}

// probeLocatePanic returns the innermost line of the library in the stack of a deferred function.
func probeLocatePanic() string {
	for depth := 2; ; depth++ {
		_, file, line, ok := runtime.Caller(depth)
		if !ok || strings.HasPrefix(file, "go.etcd.io/raft/") {
			return fmt.Sprintf(" (%s:%d)", path.Base(file), line)
		}
	}
}

func probeCheck(err error) {
	if err != nil {
		panic(err)
	}
}

func (s *probeServer) Infof(format string, v ...any) {
	s.result.Lines = append(s.result.Lines, fmt.Sprintf(format, v...))
}

func (s *probeServer) Info(v ...any)               { s.Infof("%s", fmt.Sprint(v...)) }
func (s *probeServer) Debug(v ...any)              { s.Info(v...) }
func (s *probeServer) Debugf(f string, v ...any)   { s.Infof(f, v...) }
func (s *probeServer) Warning(v ...any)            { s.Info(v...) }
func (s *probeServer) Warningf(f string, v ...any) { s.Infof(f, v...) }
func (s *probeServer) Error(v ...any)              { s.Info(v...) }
func (s *probeServer) Errorf(f string, v ...any)   { s.Infof(f, v...) }
func (s *probeServer) Panic(v ...any)              { panic(fmt.Sprint(v...)) }
func (s *probeServer) Panicf(f string, v ...any)   { panic(fmt.Sprintf(f, v...)) }
func (s *probeServer) Fatal(v ...any)              { s.Panic(v...) }
func (s *probeServer) Fatalf(f string, v ...any)   { s.Panicf(f, v...) }
