// A window into the raft library, compiled into its package beside its own files, of which none is
// changed. It reads what the package does not export, sets a node to a given
// state, and gives the library the random election timeouts that it asks for: through the source of
// its own generator, so that the library still draws, and its draws can be counted.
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

// ProbeChange is a change of membership.
type ProbeChange struct {
	Type string `json:"type"`
	Node uint64 `json:"node"`
}

// ProbeEntry is [term, index], and where it changes the membership [term, index, change].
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

// ProbeEntryOf describes an entry of the log or of a message.
func ProbeEntryOf(entry pb.Entry) ProbeEntry {
	seen := ProbeEntry{Term: entry.Term, Index: entry.Index}
	if entry.Type == pb.EntryConfChange {
		var change pb.ConfChange
		if err := change.Unmarshal(entry.Data); err != nil {
			panic(err)
		}
		seen.Change = &ProbeChange{change.Type.String(), change.NodeID}
	}
	return seen
}

// ProbeConf is who votes, and who only learns.
type ProbeConf struct {
	Voters   []uint64 `json:"voters"`
	Learners []uint64 `json:"learners"`
}

// ProbeConfOf is a configuration of the library, which knows nothing but lists too.
func ProbeConfOf(conf pb.ConfState) *ProbeConf {
	return &ProbeConf{append([]uint64{}, conf.Voters...), append([]uint64{}, conf.Learners...)}
}

// ProbeProgress is what a leader knows of a peer.
type ProbeProgress struct {
	Match           uint64   `json:"match"`
	Next            uint64   `json:"next"`
	State           string   `json:"state"`
	Paused          bool     `json:"paused"`
	PendingSnapshot uint64   `json:"pendingSnapshot"`
	RecentActive    bool     `json:"recentActive"`
	Inflights       []uint64 `json:"inflights"`
}

// ProbeState is all that the raft struct holds and its rules read.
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
	// Where membership may change: as applied, and at the log's base.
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

// ProbeSaveFieldsExcept makes every other field of the raft struct a part of ProbeState.Own.
func ProbeSaveFieldsExcept(known map[string]bool) {
	for _, field := range reflect.VisibleFields(reflect.TypeOf(raft{})) {
		if !known[field.Name] {
			addedFields = append(addedFields, field)
		}
	}
}

// fieldPointer gives access to a field that reflection alone may not set, as it is not exported.
func fieldPointer(r *raft, field reflect.StructField) interface{} {
	return reflect.NewAt(field.Type, unsafe.Add(unsafe.Pointer(r), field.Offset)).Interface()
}

// ProbeReads are the reads that a node has to answer, oldest first.
type ProbeReads struct {
	Pending   []ProbePending `json:"pending"`
	Postponed []ProbeRequest `json:"postponed"`
}

// ProbeRequest is a read as it was asked; from 0: by the node's own server.
type ProbeRequest struct {
	Context string `json:"context"`
	From    uint64 `json:"from"`
}

// ProbePending is a read that a quorum has still to confirm.
type ProbePending struct {
	ProbeRequest
	Index uint64   `json:"index"`
	Acks  []uint64 `json:"acks"`
}

func readsSeen(r *raft) *ProbeReads {
	seen := &ProbeReads{[]ProbePending{}, []ProbeRequest{}}
	requestOf := func(m pb.Message) ProbeRequest { return ProbeRequest{string(m.Entries[0].Data), m.From} }
	for _, context := range r.readOnly.readIndexQueue {
		status := r.readOnly.pendingReadIndex[context]
		pending := ProbePending{requestOf(status.req), status.index, []uint64{}}
		for id := range status.acks {
			pending.Acks = append(pending.Acks, id)
		}
		sort.Slice(pending.Acks, func(a, b int) bool { return pending.Acks[a] < pending.Acks[b] })
		seen.Pending = append(seen.Pending, pending)
	}
	for _, m := range r.pendingReadIndexMessages {
		seen.Postponed = append(seen.Postponed, requestOf(m))
	}
	if len(seen.Pending)+len(seen.Postponed) == 0 {
		return nil
	}
	return seen
}

func setReads(r *raft, given ProbeReads) {
	messageOf := func(asked ProbeRequest) pb.Message {
		return pb.Message{Type: pb.MsgReadIndex, From: asked.From, Entries: []pb.Entry{{Data: []byte(asked.Context)}}}
	}
	for _, pending := range given.Pending {
		r.readOnly.addRequest(pending.Index, messageOf(pending.ProbeRequest))
		for _, id := range pending.Acks {
			r.readOnly.recvAck(id, []byte(pending.Context))
		}
	}
	for _, asked := range given.Postponed {
		r.pendingReadIndexMessages = append(r.pendingReadIndexMessages, messageOf(asked))
	}
}

// ProbeLook reads a node's state. Nothing of its log may be unstable.
func ProbeLook(rn *RawNode) (ProbeState, error) {
	r := rn.raft
	seen := ProbeState{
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
		Conf:                      ProbeConfOf(r.prs.ConfState()),
		Reads:                     readsSeen(r),
		Log:                       []ProbeEntry{},
	}
	seen.Own = map[string]json.RawMessage{}
	for _, field := range addedFields {
		text, err := json.Marshal(fieldPointer(r, field))
		if err != nil {
			return seen, err
		}
		seen.Own[field.Name] = text
	}
	for from, granted := range r.prs.Votes {
		seen.Votes[from] = granted
	}
	if len(r.raftLog.unstableEntries()) > 0 {
		return seen, fmt.Errorf("node %d holds entries that are not stable", r.id)
	}
	base := r.raftLog.firstIndex() - 1
	baseTerm, err := r.raftLog.term(base)
	if err != nil {
		return seen, err
	}
	seen.Base = ProbeEntry{Term: baseTerm, Index: base}
	for _, entry := range r.raftLog.allEntries() {
		seen.Log = append(seen.Log, ProbeEntryOf(entry))
	}
	if r.state == StateLeader {
		seen.Prs = map[uint64]ProbeProgress{}
		for id, progress := range r.prs.Progress {
			seen.Prs[id] = progressSeen(progress)
		}
	}
	return seen, nil
}

// The window's content is not exported either: emptying a copy of it, as acknowledgements would,
// tells each index in turn.
func progressSeen(progress *tracker.Progress) ProbeProgress {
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

// ProbeSet puts a freshly built node, whose term, vote, commit and log come from its storage, into
// the rest of a state.
func ProbeSet(rn *RawNode, wanted ProbeState) error {
	r := rn.raft
	switch wanted.State {
	case "StateFollower":
		r.state, r.step, r.tick = StateFollower, stepFollower, r.tickElection
	case "StateCandidate":
		r.state, r.step, r.tick = StateCandidate, stepCandidate, r.tickElection
	case "StatePreCandidate":
		r.state, r.step, r.tick = StatePreCandidate, stepCandidate, r.tickElection
	case "StateLeader":
		r.state, r.step, r.tick = StateLeader, stepLeader, r.tickHeartbeat
	default:
		return fmt.Errorf("no state %q", wanted.State)
	}
	for _, field := range addedFields {
		if text, ok := wanted.Own[field.Name]; ok {
			if err := json.Unmarshal(text, fieldPointer(r, field)); err != nil {
				return err
			}
		}
	}
	r.lead = wanted.Lead
	r.electionElapsed = wanted.ElectionElapsed
	r.heartbeatElapsed = wanted.HeartbeatElapsed
	r.randomizedElectionTimeout = wanted.RandomizedElectionTimeout
	r.pendingConfIndex = wanted.PendingConfIndex
	r.leadTransferee = wanted.LeadTransferee
	r.prs.ResetVotes()
	for from, granted := range wanted.Votes {
		r.prs.RecordVote(from, granted)
	}
	for id, given := range wanted.Prs {
		if err := setProgress(r.prs.Progress[id], given); err != nil {
			return fmt.Errorf("progress of %d: %v", id, err)
		}
	}
	if wanted.Reads != nil {
		setReads(r, *wanted.Reads)
	}
	rn.prevSoftSt = r.softState()
	return nil
}

func setProgress(progress *tracker.Progress, given ProbeProgress) error {
	if progress == nil {
		return fmt.Errorf("no such member")
	}
	switch given.State {
	case "StateProbe":
		progress.ResetState(tracker.StateProbe)
	case "StateReplicate":
		progress.ResetState(tracker.StateReplicate)
	case "StateSnapshot":
		progress.BecomeSnapshot(given.PendingSnapshot)
	default:
		return fmt.Errorf("no state %q", given.State)
	}
	progress.Match, progress.Next = given.Match, given.Next
	progress.ProbeSent, progress.RecentActive = given.Paused, given.RecentActive
	for _, last := range given.Inflights {
		progress.Inflights.Add(last)
	}
	return nil
}

// ProbeLead says whom a node believes to lead, and its term.
func ProbeLead(rn *RawNode) (lead, term uint64) { return rn.raft.lead, rn.raft.Term }

// ProbeTransfer is RawNode.TransferLeader, addressed as recordings have it.
func ProbeTransfer(rn *RawNode, to uint64) error {
	return rn.raft.Step(pb.Message{Type: pb.MsgTransferLeader, From: to, To: rn.raft.id})
}

// ProbeDraws are the random timeouts that the library shall draw next, in ticks, and those it drew.
type ProbeDraws struct {
	ElectionTick int
	Given        []int
	Taken        []int
}

// Int63 is asked by the library's Intn(electionTick), which keeps a small upper half as it is.
func (d *ProbeDraws) Int63() int64 {
	timeout := d.ElectionTick
	if len(d.Given) > 0 {
		timeout, d.Given = d.Given[0], d.Given[1:]
	}
	d.Taken = append(d.Taken, timeout)
	return int64(timeout-d.ElectionTick) << 32
}

// Seed is part of the interface, and not used.
func (d *ProbeDraws) Seed(int64) {}

// ProbeDrawFrom makes these the draws of every node in this process.
func ProbeDrawFrom(draws *ProbeDraws) { globalRand.rand = rand.New(draws) }
