//go:build go1.27

// This file gives each member its own clock, by running its goroutines in a synctest bubble.
//
// Inside a bubble, the time package uses a fake clock, which advances only while all of the bubble's
// goroutines are "durably blocked", that is, waiting for a timer or for each other. We keep one goroutine
// in the bubble that waits for tasks on a channel from outside. That wait is not durable, so the clock
// stands still between commands. To run a tick, that goroutine simply sleeps.

package main

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	_ "unsafe" // for go:linkname
)

type bubble struct {
	tick  time.Duration
	tasks chan func()
	done  chan struct{}
	// interrupts is created inside the bubble, so that waiting for it does not stop the clock.
	interrupts chan struct{}
}

const (
	// A member counts as blocked if this many polls in a row find it so.
	blockedPolls = 5
	pollInterval = 200 * time.Millisecond
	// shutdownTicks is how long the goroutines of a finished run get to end.
	shutdownTicks = 10
)

var (
	// currentBubble is the bubble that has most recently been given a task.
	currentBubble atomic.Pointer[bubble]
	watchdog      = time.NewTicker(pollInterval)
	processStart  = time.Now().Unix()
)

func newBubble(t *testing.T, tick time.Duration) *bubble {
	b := &bubble{tick: tick, tasks: make(chan func()), done: make(chan struct{})}
	go func() {
		defer close(b.done)
		// synctest panics if some goroutines never end. They cost only memory, so we ignore that.
		defer func() { _ = recover() }()
		synctest.Test(t, func(*testing.T) {
			b.interrupts = make(chan struct{}, 1)
			for task := range b.tasks {
				runBubbleTask(task)
				b.done <- struct{}{}
			}
		})
	}()
	return b
}

// runBubbleTask exists for its frame, by which findBlockedGoroutine recognizes the current bubble.
func runBubbleTask(task func()) { task() }

// run runs a task inside the bubble. If a goroutine blocks the task forever, it reports an escape.
func (b *bubble) run(task func()) {
	if currentBubble.Swap(b) != b {
		emptySyncPools()
	}
	b.tasks <- task
	for polls := 0; !hasEscaped(); {
		select {
		case <-b.done:
			return
		case <-watchdog.C:
			if blocked := findBlockedGoroutine(); blocked == "" {
				polls = 0
			} else if polls++; polls == blockedPolls {
				reportEscape(blocked)
			}
		}
	}
}

// passTick advances the clock by one tick. If a timer leads to a job, it calls runUntilIdle at that
// instant, because the job would otherwise last until the end of the tick.
func (b *bubble) passTick(runUntilIdle func()) {
	for end := time.Now().Add(b.tick); time.Now().Before(end); runUntilIdle() {
		select {
		case <-b.interrupts:
		case <-time.After(time.Until(end)):
		}
	}
}

func (b *bubble) interruptTick() {
	select {
	case b.interrupts <- struct{}{}:
	default:
	}
}

// checkCaller reports an escape if the calling goroutine does not belong to this bubble. A bubble's clock
// starts in the year 2000, so a goroutine that sees the real time is outside of every bubble.
func (b *bubble) checkCaller() {
	if currentBubble.Load() != b || time.Now().Unix() >= processStart {
		reportEscape(addStack("a goroutine or timer runs outside the kit, but has touched a member"))
	}
}

// close calls cancel inside the bubble, and then ends the bubble.
func (b *bubble) close(cancel func()) {
	if hasEscaped() {
		return
	}
	b.run(func() {
		cancel()
		time.Sleep(shutdownTicks * b.tick)
	})
	close(b.tasks)
	if !hasEscaped() {
		<-b.done
	}
}

// emptySyncPools drops the contents of every sync.Pool. Many libraries reuse timers or channels through
// a global pool, and Go ends the process if one bubble uses a timer or channel from another.
//
// The garbage collector empties a pool in two cycles, with the world stopped. Calling its hook directly
// is far faster, and is safe because we have only one processor and no member is running.
func emptySyncPools() {
	syncPoolCleanup()
	syncPoolCleanup()
}

//go:linkname syncPoolCleanup sync.poolCleanup
func syncPoolCleanup()
