// This file is compiled into the raft package without changing any of the package's own files. It
// reads and writes the unexported state of a node. It also replaces the source of the package's
// random number generator, so that the driver can choose and count election timeouts.
package raft

import (
	"encoding/json"
	"fmt"
	"math/rand"
	"reflect"
	"sort"
	"unsafe"

	pb "go.etcd.io/etcd/raft/raftpb"
	"go.etcd.io/etcd/raft/tracker"
)

// ProbeChange is a configuration change.
type ProbeChange struct {
	Type string `json:"type"`
	Node uint64 `json:"node"`
}

// ProbeEntry is a log entry. Its JSON form is [term, index] or [term, index, change].
type ProbeEntry struct {
	Term   uint64
	Index  uint64
	Change *ProbeChange
}

func (e ProbeEntry) MarshalJSON() ([]byte, error) {
	if e.Change == nil {
		return json.Marshal([2]uint64{e.Term, e.Index})
	}
	return json.Marshal([]interface{}{e.Term, e.Index, e.Change})
}

func (e *ProbeEntry) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(text, &[]interface{}{&e.Term, &e.Index, &e.Change})
}

// NewProbeEntry converts an entry of a log or a message, and discards its payload unless it is a
// configuration change.
func NewProbeEntry(entry pb.Entry) ProbeEntry {
	converted := ProbeEntry{Term: entry.Term, Index: entry.Index}
	if entry.Type == pb.EntryConfChange {
		var change pb.ConfChange
		if err := change.Unmarshal(entry.Data); err != nil {
			panic(err)
		}
		converted.Change = &ProbeChange{change.Type.String(), change.NodeID}
	}
	return converted
}

// ProbeConf lists the voters and learners of a configuration.
type ProbeConf struct {
	Voters   []uint64 `json:"voters"`
	Learners []uint64 `json:"learners"`
}

// NewProbeConf copies the voters and learners of a configuration. Joint consensus is not supported.
func NewProbeConf(conf pb.ConfState) *ProbeConf {
	return &ProbeConf{append([]uint64{}, conf.Voters...), append([]uint64{}, conf.Learners...)}
}

// ProbeProgress is the replication progress that a leader tracks for one member.
type ProbeProgress struct {
	Match           uint64   `json:"match"`
	Next            uint64   `json:"next"`
	State           string   `json:"state"`
	Paused          bool     `json:"paused"`
	PendingSnapshot uint64   `json:"pendingSnapshot"`
	RecentActive    bool     `json:"recentActive"`
	Inflights       []uint64 `json:"inflights"`
}

// ProbeState holds every field of the raft struct that can affect a later step.
type ProbeState struct {
	ID                        uint64          `json:"id,omitempty"`
	Term                      uint64          `json:"term"`
	Vote                      uint64          `json:"vote"`
	Commit                    uint64          `json:"commit"`
	Applied                   uint64          `json:"applied"`
	Lead                      uint64          `json:"lead"`
	State                     string          `json:"state"`
	ElectionElapsed           int             `json:"electionElapsed"`
	HeartbeatElapsed          int             `json:"heartbeatElapsed"`
	RandomizedElectionTimeout int             `json:"randomizedElectionTimeout"`
	Votes                     map[uint64]bool `json:"votes"`
	PendingConfIndex          uint64          `json:"pendingConfIndex"`
	LeadTransferee            uint64          `json:"leadTransferee"`
	// Conf is the applied configuration, and BaseConf is the one at the compaction point. Both are
	// absent if the membership is fixed.
	Conf     *ProbeConf               `json:"conf,omitempty"`
	BaseConf *ProbeConf               `json:"baseConf,omitempty"`
	Base     ProbeEntry               `json:"base"`
	Log      []ProbeEntry             `json:"log"`
	Prs      map[uint64]ProbeProgress `json:"prs,omitempty"`
	Reads    *ProbeReads              `json:"reads,omitempty"`
	// Own holds the fields that a patch has added to the raft struct.
	Own map[string]json.RawMessage `json:"own,omitempty"`
}

var addedFields []reflect.StructField

// ProbeSaveFieldsExcept registers the fields of the raft struct that are not in known, so that they
// are saved in ProbeState.Own.
func ProbeSaveFieldsExcept(known map[string]bool) {
	for _, field := range reflect.VisibleFields(reflect.TypeOf(raft{})) {
		if !known[field.Name] {
			addedFields = append(addedFields, field)
		}
	}
}

// fieldPointer returns a pointer to a field of r. It uses package unsafe, because reflection alone
// cannot set unexported fields.
func fieldPointer(r *raft, field reflect.StructField) interface{} {
	return reflect.NewAt(field.Type, unsafe.Add(unsafe.Pointer(r), field.Offset)).Interface()
}

// ProbeReads lists the outstanding ReadIndex requests of a node, oldest first.
type ProbeReads struct {
	Pending   []ProbePending `json:"pending"`
	Postponed []ProbeRequest `json:"postponed"`
}

// ProbeRequest is a ReadIndex request. From is 0 if the request originated locally.
type ProbeRequest struct {
	Context string `json:"context"`
	From    uint64 `json:"from"`
}

// ProbePending is a ReadIndex request that a quorum has not confirmed yet.
type ProbePending struct {
	ProbeRequest
	Index uint64   `json:"index"`
	Acks  []uint64 `json:"acks"`
}

func saveReads(r *raft) *ProbeReads {
	saved := &ProbeReads{[]ProbePending{}, []ProbeRequest{}}
	toRequest := func(m pb.Message) ProbeRequest { return ProbeRequest{string(m.Entries[0].Data), m.From} }
	for _, context := range r.readOnly.readIndexQueue {
		status := r.readOnly.pendingReadIndex[context]
		pending := ProbePending{toRequest(status.req), status.index, []uint64{}}
		for id := range status.acks {
			pending.Acks = append(pending.Acks, id)
		}
		sort.Slice(pending.Acks, func(a, b int) bool { return pending.Acks[a] < pending.Acks[b] })
		saved.Pending = append(saved.Pending, pending)
	}
	for _, m := range r.pendingReadIndexMessages {
		saved.Postponed = append(saved.Postponed, toRequest(m))
	}
	if len(saved.Pending)+len(saved.Postponed) == 0 {
		return nil
	}
	return saved
}

func restoreReads(r *raft, saved ProbeReads) {
	toMessage := func(request ProbeRequest) pb.Message {
		return pb.Message{Type: pb.MsgReadIndex, From: request.From, Entries: []pb.Entry{{Data: []byte(request.Context)}}}
	}
	for _, pending := range saved.Pending {
		r.readOnly.addRequest(pending.Index, toMessage(pending.ProbeRequest))
		for _, id := range pending.Acks {
			r.readOnly.recvAck(id, []byte(pending.Context))
		}
	}
	for _, request := range saved.Postponed {
		r.pendingReadIndexMessages = append(r.pendingReadIndexMessages, toMessage(request))
	}
}

// ProbeSave returns the state of a node. It fails if the log has unstable entries.
func ProbeSave(rn *RawNode) (ProbeState, error) {
	r := rn.raft
	saved := ProbeState{
		Term:                      r.Term,
		Vote:                      r.Vote,
		Commit:                    r.raftLog.committed,
		Applied:                   r.raftLog.applied,
		Lead:                      r.lead,
		State:                     r.state.String(),
		ElectionElapsed:           r.electionElapsed,
		HeartbeatElapsed:          r.heartbeatElapsed,
		RandomizedElectionTimeout: r.randomizedElectionTimeout,
		Votes:                     map[uint64]bool{},
		PendingConfIndex:          r.pendingConfIndex,
		LeadTransferee:            r.leadTransferee,
		Conf:                      NewProbeConf(r.prs.ConfState()),
		Reads:                     saveReads(r),
		Log:                       []ProbeEntry{},
	}
	if r.electionTimeout != currentDraws.ElectionTick {
		return saved, fmt.Errorf("electionTimeout is %d, but must equal Config.ElectionTick, because a search explores only "+
			"timeouts in [ElectionTick, 2*ElectionTick); for other distributions, write a variant module", r.electionTimeout)
	}
	saved.Own = map[string]json.RawMessage{}
	for _, field := range addedFields {
		text, err := json.Marshal(fieldPointer(r, field))
		if err != nil {
			return saved, err
		}
		saved.Own[field.Name] = text
	}
	for from, granted := range r.prs.Votes {
		saved.Votes[from] = granted
	}
	if len(r.raftLog.unstableEntries()) > 0 {
		return saved, fmt.Errorf("node %d has unstable entries", r.id)
	}
	base := r.raftLog.firstIndex() - 1
	baseTerm, err := r.raftLog.term(base)
	if err != nil {
		return saved, err
	}
	saved.Base = ProbeEntry{Term: baseTerm, Index: base}
	for _, entry := range r.raftLog.allEntries() {
		saved.Log = append(saved.Log, NewProbeEntry(entry))
	}
	if r.state == StateLeader {
		saved.Prs = map[uint64]ProbeProgress{}
		for id, progress := range r.prs.Progress {
			saved.Prs[id] = saveProgress(progress)
		}
	}
	return saved, nil
}

// saveProgress converts a Progress. Inflights does not export its contents, so they are recovered
// by freeing a copy one index at a time.
func saveProgress(progress *tracker.Progress) ProbeProgress {
	window := progress.Inflights.Clone()
	inflights := []uint64{}
	for last := progress.Match; window.Count() > 0; last++ {
		before := window.Count()
		window.FreeLE(last)
		for freed := before - window.Count(); freed > 0; freed-- {
			inflights = append(inflights, last)
		}
	}
	return ProbeProgress{
		Match:           progress.Match,
		Next:            progress.Next,
		State:           progress.State.String(),
		Paused:          progress.ProbeSent,
		PendingSnapshot: progress.PendingSnapshot,
		RecentActive:    progress.RecentActive,
		Inflights:       inflights,
	}
}

// ProbeRestore sets the volatile state of a new node. The node has already loaded its term, vote,
// commit index and log from storage.
func ProbeRestore(rn *RawNode, saved ProbeState) error {
	r := rn.raft
	switch saved.State {
	case "StateFollower":
		r.state, r.step, r.tick = StateFollower, stepFollower, r.tickElection
	case "StateCandidate":
		r.state, r.step, r.tick = StateCandidate, stepCandidate, r.tickElection
	case "StatePreCandidate":
		r.state, r.step, r.tick = StatePreCandidate, stepCandidate, r.tickElection
	case "StateLeader":
		r.state, r.step, r.tick = StateLeader, stepLeader, r.tickHeartbeat
	default:
		return fmt.Errorf("unknown role %q", saved.State)
	}
	for _, field := range addedFields {
		if text, ok := saved.Own[field.Name]; ok {
			if err := json.Unmarshal(text, fieldPointer(r, field)); err != nil {
				return err
			}
		}
	}
	r.lead = saved.Lead
	r.electionElapsed = saved.ElectionElapsed
	r.heartbeatElapsed = saved.HeartbeatElapsed
	r.randomizedElectionTimeout = saved.RandomizedElectionTimeout
	r.pendingConfIndex = saved.PendingConfIndex
	r.leadTransferee = saved.LeadTransferee
	r.prs.ResetVotes()
	for from, granted := range saved.Votes {
		r.prs.RecordVote(from, granted)
	}
	for id, saved := range saved.Prs {
		if err := restoreProgress(r.prs.Progress[id], saved); err != nil {
			return fmt.Errorf("progress of %d: %v", id, err)
		}
	}
	if saved.Reads != nil {
		restoreReads(r, *saved.Reads)
	}
	rn.prevSoftSt = r.softState()
	return nil
}

func restoreProgress(progress *tracker.Progress, saved ProbeProgress) error {
	if progress == nil {
		return fmt.Errorf("no such member")
	}
	switch saved.State {
	case "StateProbe":
		progress.ResetState(tracker.StateProbe)
	case "StateReplicate":
		progress.ResetState(tracker.StateReplicate)
	case "StateSnapshot":
		progress.BecomeSnapshot(saved.PendingSnapshot)
	default:
		return fmt.Errorf("unknown progress state %q", saved.State)
	}
	progress.Match, progress.Next = saved.Match, saved.Next
	progress.ProbeSent, progress.RecentActive = saved.Paused, saved.RecentActive
	for _, last := range saved.Inflights {
		progress.Inflights.Add(last)
	}
	return nil
}

// ProbeLead returns the node's current leader and term.
func ProbeLead(rn *RawNode) (lead, term uint64) { return rn.raft.lead, rn.raft.Term }

// ProbeTransfer is like RawNode.TransferLeader, but sets the message's To field, to match the
// recorded traces that the conformance tests replay.
func ProbeTransfer(rn *RawNode, to uint64) error {
	return rn.raft.Step(pb.Message{Type: pb.MsgTransferLeader, From: to, To: rn.raft.id})
}

// ProbeDraws is a rand.Source that lets the driver choose the election timeouts, in ticks.
// Pending holds the next values, and Drawn records the values that the library has used.
type ProbeDraws struct {
	ElectionTick int
	Pending      []int
	Drawn        []int
}

// Int63 returns a value that makes the library draw the next timeout. The library computes a
// timeout as electionTick + Intn(electionTick), and Intn returns the upper 32 bits of this value
// modulo electionTick.
func (d *ProbeDraws) Int63() int64 {
	timeout := d.ElectionTick
	if len(d.Pending) > 0 {
		timeout, d.Pending = d.Pending[0], d.Pending[1:]
	}
	d.Drawn = append(d.Drawn, timeout)
	return int64(timeout-d.ElectionTick) << 32
}

// Seed implements rand.Source and does nothing.
func (d *ProbeDraws) Seed(int64) {}

// ProbeDrawFrom makes every node in this process draw its election timeouts from draws.
func ProbeDrawFrom(draws *ProbeDraws) { currentDraws, globalRand.rand = draws, rand.New(draws) }

var currentDraws *ProbeDraws
