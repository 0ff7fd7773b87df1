//go:build go1.27

// This file runs one command on one member, together with everything that follows from it.
//
// For example, delivering an append makes a follower submit a disk write. Unless the member is stalled,
// that job completes, and the follower sends its reply, all before the kit responds to the command.

package main

import (
	"context"
	"slices"
	"testing/synctest"
	"time"
)

type memberResponse struct {
	Output
	State
}

type panicResponse struct {
	Panic     string   `json:"panic"`
	Triggered []string `json:"triggered,omitzero"`
	Errors    []string `json:"errors,omitzero"`
}

func (h *Host[M]) respond(command RawCommand) any {
	h.response = memberResponse{Output: Output{Sent: h.response.Sent[:0]}}
	// After a panic, the member may hold locks that nobody will release, so it must not run again.
	if h.panicText == "" {
		if h.bubble == nil {
			h.catchPanic(func() { h.execute(command) })
		} else {
			h.bubble.run(func() { h.catchPanic(func() { h.execute(command) }) })
		}
	}

	h.response.Errors = takeLoggedErrors()
	if h.panicText != "" {
		return panicResponse{h.panicText, h.response.Triggered, h.response.Errors}
	}
	return &h.response
}

func (h *Host[M]) execute(raw RawCommand) {
	h.dispatch(Command[M]{Op: raw.Op, Arg: raw.Arg, From: raw.From, position: raw.Body})
	h.runUntilIdle(raw.Op == OpSync)

	if h.member != nil {
		h.member.Describe(&h.response.State)
	} else if h.waitsForJoin() {
		h.response.Voters = []uint64{}
	}
	for i, job := range h.jobs {
		if h.isStalled && h.isFirstInQueue(i) {
			listed := ListedJob{ID: job.id, Kind: job.Kind, CanFail: job.CanFail, Note: job.Note}
			h.response.Jobs = append(h.response.Jobs, listed)
		}
	}
}

func (h *Host[M]) dispatch(command Command[M]) {
	hasID := func(job pendingJob) bool { return job.id == command.Arg }
	switch command.Op {
	case OpRestart, OpCrash, OpTornRestart, OpJoin:
		h.start(command)
	case OpStall:
		h.isStalled = true
	case OpSync:
		h.isStalled = false
	case OpFinish:
		h.endJob(hasID, nil)
	case OpFail:
		h.endJob(hasID, ErrJobFailed)
	case OpTick:
		h.tick(command)
	case OpDeliver:
		h.deliver(command)
	case OpPropose, OpRead:
		h.submitRequest(command)
	default:
		h.handle(command)
	}
}

func (h *Host[M]) start(command Command[M]) {
	if command.Op == OpJoin {
		h.machine.role = RoleVoter
		if command.Arg == 1 {
			h.machine.role = RoleLearner
		}
	}
	h.Role, h.StartOp, h.StartArg = h.machine.role, command.Op, command.Arg
	if h.waitsForJoin() {
		return
	}

	h.Context, h.cancel = context.WithCancel(context.Background())
	if h.bubble == nil {
		h.member = h.machine.Start(h)
		return
	}
	// Every bubble's clock starts at the same instant. A library that seeds its random timeouts from
	// the clock would give all members the same ones.
	time.Sleep(time.Duration(Seed))
	h.Go(func() { h.member = h.machine.Start(h) })
}

func (h *Host[M]) waitsForJoin() bool {
	return h.Role == RoleStandby && slices.Contains(h.cluster.Hello.Ops, OpJoin)
}

// handle passes a command to the member. A member that is still starting misses it.
func (h *Host[M]) handle(command Command[M]) {
	if h.member == nil {
		return
	}
	if h.bubble == nil {
		h.member.Handle(command)
	} else {
		h.Go(func() { h.member.Handle(command) })
	}
}

func (h *Host[M]) submitRequest(command Command[M]) {
	h.clients = append(h.clients, waitingClient{command.Arg, h.ticks})
	switch {
	case h.member != nil:
		h.handle(command)
	case command.Op == OpPropose:
		h.Refuse(command.Arg)
	default:
		h.GiveUp(command.Arg)
	}
}

func (h *Host[M]) tick(command Command[M]) {
	h.ticks++
	if h.bubble != nil {
		h.bubble.passTick(func() { h.runUntilIdle(false) })
	}
	if limit := h.cluster.RequestTicks; limit > 0 {
		for len(h.clients) > 0 && h.ticks-h.clients[0].sinceTick >= limit {
			h.GiveUp(h.clients[0].request)
		}
	}
	h.handle(command)
}

func (h *Host[M]) deliver(command Command[M]) {
	message := h.cluster.messages[command.position]
	if message.replyTo == nil {
		command.Body = message.body
		h.handle(command)
	} else if replies, isAwaited := h.calls[*message.replyTo]; isAwaited {
		delete(h.calls, *message.replyTo)
		replies <- message.body
	}
}

// runUntilIdle lets the member's goroutines run, and completes its jobs as they become due. With
// ignoresDelays, it also completes the jobs that would take more ticks.
func (h *Host[M]) runUntilIdle(ignoresDelays bool) {
	isDue := func(job pendingJob) bool { return ignoresDelays || job.dueTick <= h.ticks }
	for {
		if h.bubble != nil {
			synctest.Wait()
		}
		if h.isStalled || !h.endJob(isDue, nil) {
			return
		}
	}
}

// endJob ends the oldest job that matches and is first in its queue. It reports whether there was one.
func (h *Host[M]) endJob(matches func(pendingJob) bool, err error) bool {
	for i, job := range h.jobs {
		if matches(job) && h.isFirstInQueue(i) {
			h.jobs = slices.Delete(h.jobs, i, i+1)
			job.end(err)
			return true
		}
	}
	return false
}

func (h *Host[M]) isFirstInQueue(i int) bool {
	return !slices.ContainsFunc(h.jobs[:i], func(older pendingJob) bool { return older.Queue == h.jobs[i].Queue })
}

func (h *Host[M]) catchPanic(f func()) {
	defer func() {
		if cause := recover(); cause != nil {
			h.mutex.Lock()
			defer h.mutex.Unlock()
			if h.panicText == "" {
				h.panicText = addStack(cause)
			}
		}
	}()
	f()
}

// shutDown ends the member's goroutines when the run is over.
func (h *Host[M]) shutDown() {
	cancel := func() {
		if h.cancel != nil {
			h.cancel()
		}
	}
	if h.bubble == nil {
		cancel()
	} else {
		h.bubble.close(cancel)
	}
}
