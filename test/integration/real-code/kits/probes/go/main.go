// This is the probe for the conformance test of the Go kit. ../../README.md specifies its behavior.
// The actions from 9 on are for the tests in go.integration.test.ts.
package main

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"sync"
	"time"
)

var (
	// A logger typically copies os.Stdout like this, before the kit can redirect it.
	libraryOutput = os.Stdout
	// outsideWork is run by a goroutine that starts before the kit does.
	outsideWork, outsideDone = make(chan func()), make(chan struct{})
	timerPool                = sync.Pool{New: func() any { return time.NewTimer(time.Hour) }}
	globalTimer              = sync.OnceValue(func() *time.Timer { return time.NewTimer(time.Hour) })
	tick                     time.Duration
)

type probe struct {
	host               *Host[string]
	files              [2]File[string, uint64]
	started            time.Time
	timerCount, result uint64
	mutex              sync.Mutex
}

func main() {
	tickMs, err := strconv.Atoi(os.Getenv("TICK_MS"))
	Must(err)
	tick = time.Duration(tickMs) * time.Millisecond
	go func() {
		for work := range outsideWork {
			work()
			outsideDone <- struct{}{}
		}
	}()

	ops := []Op{OpRead, OpTransfer, OpStall, OpFinish, OpFail, OpCrash, OpTornRestart, OpJoin}
	Serve(Adapter[string]{
		Hello:        Hello{ElectionTicks: 8, Network: NetworkOnce, Ops: ops},
		Tick:         tick,
		RequestTicks: 3,
		Options:      []Option{{"tiny", 2}},
		Prepare:      func(Setup) Machine[string] { return Machine[string]{Start: start} },
	})
}

func start(host *Host[string]) Member[string] {
	if os.Getenv("SHARES_TIMER") != "" {
		select {
		case <-globalTimer().C:
		case <-time.After(0):
		}
	}
	p := &probe{host: host, started: time.Now()}
	p.files = [2]File[string, uint64]{OpenFile[uint64](host, "first"), OpenFile[uint64](host, "second")}
	host.Go(func() {
		defer p.write(p.files[0], 999)
		for timer := time.Tick(tick); ; p.timerCount++ {
			select {
			case <-timer:
			case <-host.Context.Done():
				return
			}
		}
	})
	return p
}

func (p *probe) write(file File[string, uint64], value uint64) {
	file.Append(value)
	if file.AwaitSync(Job{Kind: JobKindWrite, CanFail: true}) == nil {
		p.host.Ack(value)
	} else {
		p.host.GiveUp(value)
	}
}

func (p *probe) Handle(c Command[string]) {
	switch c.Op {
	case OpPropose:
		p.write(p.files[min(c.Arg/100, 1)], c.Arg)
	case OpDeliver:
		p.host.Reply(c, Message[string]{Type: "Pong"})
	case OpTransfer:
		p.act(c.Arg)
	}
}

func (p *probe) act(action uint64) {
	switch action {
	case 1:
		fmt.Fprintln(libraryOutput, "a line from the library")
	case 2:
		p.host.Go(func() { panic("one\ntwo") })
	case 3:
		slog.Error("disk is slow")
	case 4:
		outsideWork <- func() { p.host.Send(1, Message[string]{Type: "Ping"}) }
		<-outsideDone
	case 5:
		p.mutex.Lock()
		p.mutex.Lock()
	case 6:
		p.host.Tag("bug-7")
	case 7:
		if _, err := p.host.Call(2, Message[string]{Type: "Ping"}, 2*tick); err == nil {
			p.result = 1
		} else {
			p.result = 2
		}
	case 8:
		bytes := make([]byte, 4)
		rand.Read(bytes)
		p.result = uint64(binary.BigEndian.Uint32(bytes) >> 2)
	case 9:
		p.host.Tag("bug-7")
		panic("a tagged panic")

	case 20: // Waits one tick for a timer from a global pool.
		timer := timerPool.Get().(*time.Timer)
		timer.Reset(tick)
		<-timer.C
		timerPool.Put(timer)
		p.result++
	case 21: // Holds a mutex during a write.
		p.mutex.Lock()
		defer p.mutex.Unlock()
		p.write(p.files[0], 1)
	}
}

func (p *probe) Describe(state *State) {
	state.Applied = append(p.files[0].Records(), p.files[1].Records()...)
	state.Term = new(uint64(time.Since(p.started).Microseconds()))
	state.Commit, state.Vote, state.Note = &p.timerCount, &p.result, string(p.host.Role)
}
