//go:build go1.27

// This file connects a member to the simulated network, to its clients and to its background jobs.
//
// Nothing here takes effect at once. For example, host.Send(2, message) only adds the message to the
// response to the current command. quorate then decides whether and when member 2 gets it.

package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// Host is a member's only way to reach the outside world. Each start of a member gets a new Host, which
// all of its goroutines may use.
type Host[M any] struct {
	ID   uint64
	Role Role
	// StartOp and StartArg are the command that started the member, such as OpTornRestart with its
	// mask. You need them only if you simulate unsynced writes without a [File].
	StartOp  Op
	StartArg uint64
	// Context is canceled when the run is over. Stop the member's goroutines then, to free their memory.
	Context context.Context

	cluster *hostedCluster[M]
	machine *hostedMachine[M]
	member  Member[M] // nil until Machine.Start has returned
	cancel  context.CancelFunc
	bubble  *bubble // nil unless the adapter has a Tick

	mutex     sync.Mutex
	response  memberResponse
	panicText string
	calls     map[uint64]chan M // by the position of the request
	clients   []waitingClient   // oldest first
	jobs      []pendingJob      // oldest first
	lastJobID uint64
	ticks     int
	isStalled bool
}

// Role is the role in which a member enters the cluster. Later membership changes do not affect it.
type Role string

const (
	RoleVoter   Role = "voter"
	RoleLearner Role = "learner"
	// RoleStandby means that the role is not yet decided. List OpJoin in Hello if the library must
	// know it at startup.
	RoleStandby Role = "standby"
)

// Message is a message of the library. Its Type and its Note appear in failure reports, as in
// "MsgVote (term 3, index 7)".
type Message[M any] struct {
	Type, Note string
	Body       M
}

// Job is background work, such as a disk write. While its member is stalled, quorate decides when the
// job completes, and may restart the member first.
type Job struct {
	Kind JobKind
	// Note describes the job in failure reports.
	Note string
	// CanFail lets quorate end the job with ErrJobFailed.
	CanFail bool
	// Jobs with the same Queue complete in the order in which they were submitted.
	Queue string
	// Ticks is how long the job takes while its member is not stalled.
	Ticks int
}

var (
	ErrJobFailed = errors.New("input/output error")
	ErrTimeout   = errors.New("the call timed out")
	// ErrCrashed ends the calls and jobs that are still waiting when the run is over.
	ErrCrashed = errors.New("the member has crashed")
)

// Send sends a one-way message.
func (h *Host[M]) Send(to uint64, message Message[M]) {
	h.lock()
	defer h.mutex.Unlock()
	h.post(to, message, nil)
}

// Call sends a request, and blocks until the receiver's [Host.Reply] arrives. It needs a Tick.
func (h *Host[M]) Call(to uint64, request Message[M], timeout time.Duration) (reply M, err error) {
	replies := make(chan M, 1)
	h.lock()
	h.calls[h.post(to, request, nil)] = replies
	h.mutex.Unlock()
	if hasEscaped() {
		return reply, ErrCrashed
	}

	select {
	case reply = <-replies:
		return reply, nil
	case <-time.After(timeout):
		return reply, ErrTimeout
	case <-h.Context.Done():
		return reply, ErrCrashed
	}
}

// Reply responds to the [Host.Call] whose request the command delivered.
func (h *Host[M]) Reply(request Command[M], reply Message[M]) {
	h.lock()
	defer h.mutex.Unlock()
	h.post(request.From, reply, &request.position)
}

// Ack tells a client that its write succeeded. Like the next three methods, it does nothing unless the
// client is waiting at this member, so a state machine may call it for every write that it applies.
func (h *Host[M]) Ack(write uint64) { h.addResult(write, &h.response.Acked) }

// Refuse tells a client that its write will never be applied.
func (h *Host[M]) Refuse(write uint64) { h.addResult(write, &h.response.Refused) }

// GiveUp tells a client that the outcome of its write or read is unknown.
func (h *Host[M]) GiveUp(request uint64) { h.addResult(request, &h.response.Unknown) }

// AnswerRead tells a client that its read succeeded, and how many writes it saw.
func (h *Host[M]) AnswerRead(read uint64, length int) {
	h.lock()
	defer h.mutex.Unlock()
	if h.removeClient(read) {
		h.response.Reads = append(h.response.Reads, []uint64{read, uint64(length)})
	}
}

// Tag reports that a known bug is making the member act wrongly in this step. A saved failure with this
// tag then suppresses only runs that have the tag too.
func (h *Host[M]) Tag(bug string) {
	h.lock()
	defer h.mutex.Unlock()
	h.response.Triggered = append(h.response.Triggered, bug)
}

// Submit submits a job, and returns at once. Put the job's effect into end, which must not block.
func (h *Host[M]) Submit(job Job, end func(err error)) {
	h.lock()
	defer h.mutex.Unlock()
	h.lastJobID++
	h.jobs = append(h.jobs, pendingJob{Job: job, id: h.lastJobID, dueTick: h.ticks + job.Ticks, end: end})
	if h.bubble != nil && !hasEscaped() {
		h.bubble.interruptTick()
	}
}

// Await submits a job, and blocks until it completes. Apply its effect afterwards. It needs a Tick.
func (h *Host[M]) Await(job Job) error {
	return h.awaitEnd(func(end func(error)) { h.Submit(job, end) })
}

// Go starts a goroutine, and reports its panic. A panic on any other goroutine ends the process, which
// quorate reports too, but more slowly. It needs a Tick.
func (h *Host[M]) Go(f func()) { go h.catchPanic(f) }

// The rest of this file is for the kit itself.

// storedMessage is a message of a run. Messages never leave the process: quorate sees only their
// positions in the cluster's list, so the library's messages need not be serializable.
type storedMessage[M any] struct {
	body M
	// If the message is a reply, replyTo is the position of its request.
	replyTo *uint64
}

type waitingClient struct {
	request   uint64
	sinceTick int
}

type pendingJob struct {
	Job
	id      uint64
	dueTick int
	end     func(error)
}

func (h *Host[M]) lock() {
	if h.bubble != nil {
		h.bubble.checkCaller()
	}
	h.mutex.Lock()
}

// awaitEnd calls submit, and blocks until the job that it submits has ended.
func (h *Host[M]) awaitEnd(submit func(end func(error))) error {
	results := make(chan error, 1)
	submit(func(err error) { results <- err })
	if hasEscaped() {
		return ErrCrashed
	}

	select {
	case err := <-results:
		return err
	case <-h.Context.Done():
		return ErrCrashed
	}
}

// post adds a message to the response, and returns its position. The caller holds the mutex.
func (h *Host[M]) post(to uint64, message Message[M], replyTo *uint64) uint64 {
	position := uint64(len(h.cluster.messages))
	h.cluster.messages = append(h.cluster.messages, storedMessage[M]{message.Body, replyTo})
	h.response.Sent = append(h.response.Sent, SentMessage{To: to, Type: message.Type, Note: message.Note, Body: position})
	return position
}

func (h *Host[M]) addResult(request uint64, results *[]uint64) {
	h.lock()
	defer h.mutex.Unlock()
	if h.removeClient(request) {
		*results = append(*results, request)
	}
}

// removeClient reports whether the client was waiting. The caller holds the mutex.
func (h *Host[M]) removeClient(request uint64) bool {
	i := slices.IndexFunc(h.clients, func(client waitingClient) bool { return client.request == request })
	if i >= 0 {
		h.clients = slices.Delete(h.clients, i, i+1)
	}
	return i >= 0
}
