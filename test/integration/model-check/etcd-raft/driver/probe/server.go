//go:build go1.27

// The files in this directory are compiled into the raft package, because they need its unexported
// state. This one is the server around a RawNode: it passes one input to the node, then stores new
// entries, applies committed ones and collects the messages, all in one step.

package raft

import (
	"encoding/json"
	"fmt"
	"path"
	"runtime"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A ProbeRequest holds the arguments of the model's step function (model/raft/step.ts).
type ProbeRequest struct {
	// Node is the state from which to step. If it is nil, Member goes on from its last step.
	Node   *probeNode
	Member uint64
	Input  probeInput
	Rules  probeRules
}

type probeInput struct {
	Kind, Context string
	Message       probeMessage
	// Wire is a message of the library's own, from an earlier result. It takes the place of Message.
	Wire    string
	Change  *probeChange
	To      uint64
	Advance int
	Draws   []int
	// Timeout, unless it is 0, replaces the random timeout that the node has drawn.
	Timeout int
	// End is the entry at which a compaction ends, unless that is the applied one.
	End *probeRun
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
	Node probeNode      `json:"node"`
	Sent []probeMessage `json:"sent"`
	// Wires has all of each message in Sent, including any field that the model lacks.
	Wires      []string         `json:"wires,omitempty"`
	Lines      []string         `json:"lines,omitempty"`
	Drawn      int              `json:"drawn"`
	Error      *string          `json:"error"`
	Panic      *string          `json:"panic"`
	ReadStates []map[string]any `json:"readStates,omitempty"`
	// IsObjection tells that Panic comes from a check of the driver (see forbidden.go).
	IsObjection bool `json:"isObjection,omitempty"`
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

// probeServers has the server of each member, and probeCurrent is the one whose node is running.
var (
	probeServers = map[uint64]*probeServer{}
	probeCurrent *probeServer
)

// ProbeStep passes one input to a node.
func ProbeStep(request ProbeRequest) (result probeResult) {
	if request.Node != nil {
		request.Member = request.Node.ID
		probeServers[request.Member] = &probeServer{rules: request.Rules}
	}
	s, isRestored := probeServers[request.Member], false
	probeCurrent = s

	defer func() {
		cause := recover()
		if refusal, isRefusal := cause.(probeRefusal); isRefusal {
			s.result.Refused = string(refusal)
		} else if cause != nil && !isRestored {
			s.result.Refused = fmt.Sprintf("the library does not accept the state: %v", cause)
		} else if cause != nil {
			s.result.Panic, s.result.Sent, s.result.Wires = new(fmt.Sprint(cause)), []probeMessage{}, nil
			_, s.result.IsObjection = cause.(probeObjection)
			// Unlike the library's own panics, a nil pointer or a bad index does not say where it is.
			if _, isRuntimeError := cause.(runtime.Error); isRuntimeError {
				place := probeLocatePanic()
				*s.result.Panic += " (" + place + ")"
				// build.ts gives the driver's files this prefix.
				if strings.HasPrefix(place, "quorate_") {
					s.result.Refused = *s.result.Panic
				}
			}
		}
		result = s.result
	}()

	if request.Node != nil {
		s.restore(*request.Node)
	}
	isRestored = true
	s.step(request.Input, request.Node == nil)
	return
}

func (s *probeServer) step(input probeInput, keepsWires bool) {
	s.draws, s.result = input.Draws, probeResult{Sent: []probeMessage{}}
	if input.Timeout != 0 {
		s.raw.raft.randomizedElectionTimeout = input.Timeout
	}
	// The run loop in node.go silently drops responses from unknown peers.
	if err := s.handle(input); err != nil && err != ErrStepPeerNotFound {
		s.result.Error = new(err.Error())
	}

	for ready := s.nextReady(); ready != nil; ready = s.nextReady() {
		s.checkSync(ready)
		s.store(ready)
		for i := range ready.Messages {
			s.send(probeSlot[pb.Message](&ready.Messages[i]), keepsWires)
		}
		for _, read := range ready.ReadStates {
			s.result.ReadStates = append(s.result.ReadStates, map[string]any{"context": string(read.RequestCtx), "index": read.Index})
		}
		for i := range ready.CommittedEntries {
			s.apply(probeSlot[pb.Entry](&ready.CommittedEntries[i]))
		}
		s.raw.Advance(*ready)
	}

	s.result.Node = s.save()
	s.checkDurability()
	s.checkHandlers()
	s.checkMembership(s.result.Node)
}

func (s *probeServer) handle(input probeInput) error {
	switch input.Kind {
	case "none":
	case "tick":
		s.raw.Tick()
	case "deliver":
		return s.deliver(input)
	case "propose":
		if input.Change != nil {
			return s.proposeChange(*input.Change)
		}
		return s.raw.Propose(probePayload)
	case "transferLeader":
		s.raw.TransferLeader(input.To)
	case "readIndex":
		s.raw.ReadIndex([]byte(input.Context))
	case "pauseApply", "resumeApply":
		s.isApplyPaused = input.Kind == "pauseApply"
	case "compact":
		point := s.describeApplied()
		if input.End != nil {
			point = *input.End
		}
		s.fillSnapshot(probeSlot[pb.Snapshot](&s.snapshot), point)
		probeCheck(s.Compact(point.Last))
	case "restart":
		s.start(s.raw.raft.id, probeGet[uint64](s.snapshot.Metadata.Index))
		for range input.Advance {
			s.raw.Tick()
		}
	default:
		panic(probeRefuse("unknown input %q", input.Kind))
	}
	return nil
}

func (s *probeServer) deliver(input probeInput) error {
	switch m := input.Message; {
	case input.Wire != "":
		return probeCall(s.raw.Step, func(into *pb.Message) { probeCheck(json.Unmarshal([]byte(input.Wire), into)) })
	case m.Type == "MsgSnapStatus" && m.Reject:
		s.raw.ReportSnapshot(m.From, SnapshotFailure)
	case m.Type == "MsgSnapStatus":
		s.raw.ReportSnapshot(m.From, SnapshotFinish)
	default:
		return probeCall(s.raw.Step, func(into *pb.Message) { s.fillMessage(into, m) })
	}
	return nil
}

// probeCall calls Step, which takes a message or a pointer to one.
func probeCall[Message any](step func(Message) error, fill func(*pb.Message)) error {
	var m Message
	fill(probeSlot[pb.Message](&m))
	return step(m)
}

// nextReady returns nil if there is no work. It leaves out committed entries while application is paused.
func (s *probeServer) nextReady() *Ready {
	log := s.raw.raft.raftLog
	// From 3.6 on, the library holds entries back by itself when too many are being applied.
	if isPaused := probeFind(log, "applyingEntsPaused"); isPaused != nil {
		probeSet(isPaused, s.isApplyPaused)
	} else if s.isApplyPaused {
		defer func(applied uint64) { log.applied = applied }(log.applied)
		log.applied = log.committed
	}
	if !s.raw.HasReady() {
		return nil
	}
	return new(s.raw.Ready())
}

// start creates the node from storage.
func (s *probeServer) start(id, applied uint64) {
	config := &Config{
		ID: id, Storage: probeWrapStorage(s, s.Snapshot), Logger: s, Applied: applied, MaxSizePerMsg: noLimit,
		ElectionTick: s.rules.ElectionTick, HeartbeatTick: s.rules.HeartbeatTick, MaxInflightMsgs: s.rules.MaxInflight,
		CheckQuorum: s.rules.CheckQuorum, PreVote: s.rules.PreVote,
	}
	if s.rules.OneEntryPerAppend {
		config.MaxSizePerMsg = 0
	}
	if s.rules.ReadOnly == "leaseBased" {
		config.ReadOnlyOption = ReadOnlyLeaseBased
	}
	s.raw, s.applied = probeNewRawNode(config), applied
}

func (s *probeServer) store(ready *Ready) {
	if !IsEmptySnap(ready.Snapshot) {
		probeCheck(s.ApplySnapshot(ready.Snapshot))
		s.applied = probeGet[uint64](ready.Snapshot.Metadata.Index)
	}
	if !IsEmptyHardState(ready.HardState) {
		probeCheck(s.SetHardState(ready.HardState))
	}
	probeCheck(s.Append(ready.Entries))
}

func (s *probeServer) send(m *pb.Message, keepsWire bool) {
	// Like etcd's transport, drop a message that is addressed to nobody.
	if probeGet[uint64](m.To) == None {
		return
	}
	s.result.Sent = append(s.result.Sent, s.encodeMessage(m))
	if keepsWire {
		wire, err := json.Marshal(m)
		probeCheck(err)
		s.result.Wires = append(s.result.Wires, string(wire))
	}
}

func (s *probeServer) apply(entry *pb.Entry) {
	s.applied = probeGet[uint64](entry.Index)
	if change := probeEncodeChange(entry); change != nil {
		s.applyChange(*change)
	}
}

// describeApplied returns the point at which a snapshot of the applied entries ends.
func (s *probeServer) describeApplied() probeRun {
	term, err := s.Term(s.applied)
	probeCheck(err)
	return probeRun{Term: term, Last: s.applied, Membership: s.currentMembership()}
}

// A probeStorage is the storage of a server, for a release whose snapshots have the given type.
type probeStorage[Snapshot any] struct{ *probeServer }

func probeWrapStorage[Snapshot any](s *probeServer, _ func() (Snapshot, error)) probeStorage[Snapshot] {
	return probeStorage[Snapshot]{s}
}

// Snapshot returns a snapshot at the compaction point. If the membership can change, it uses the
// applied index instead, because the receiver must be a member of the snapshot's configuration.
func (s probeStorage[Snapshot]) Snapshot() (snapshot Snapshot, err error) {
	point := s.encodeSnapshot(probeSlot[pb.Snapshot](&s.snapshot))
	if s.tracksMembership {
		point = s.describeApplied()
	}
	s.fillSnapshot(probeSlot[pb.Snapshot](&snapshot), point)
	return snapshot, nil
}

// probeDraw replaces globalRand.Intn, so that the request chooses the election timeouts.
func probeDraw(n int) int {
	s := probeCurrent
	if n != s.rules.ElectionTick {
		panic(probeRefuse("the library draws from globalRand.Intn(%d); expected ElectionTick (%d)", n, s.rules.ElectionTick))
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
			return fmt.Sprintf("%s:%d", path.Base(file), line)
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
