// A small Raft with goroutines, timers, blocking calls and blocking writes, to test the kit for Go.
// It builds together with the kit's files. Each append carries the leader's whole log.
package main

import (
	"flag"
	"slices"
	"time"
)

const tick = 50 * time.Millisecond

var bug = flag.String("bug", "", "forgets-vote, ignores-failure or panics")

type entry struct{ term, value uint64 }

// durable is what a member stores, and what a request shows of its sender.
type durable struct {
	term, vote uint64
	log        []entry
}

type message struct {
	durable
	commit       int
	isVote, isOK bool
}

type server struct {
	durable
	host   *Host[message]
	disk   *durable
	voters uint64
	// Without the build tag idlemutex, waiting for a sync.Mutex does not count as idle, so this is a channel.
	lock      chan struct{}
	timer     *time.Timer
	commit    int
	isLeader  bool
	isStopped bool
}

func main() {
	Serve(Adapter[message]{
		Hello: Hello{ElectionTicks: 8, Network: NetworkOnce, Ops: []Op{OpStall, OpFinish, OpFail}},
		Tick:  tick,
		Prepare: func(setup Setup) Machine[message] {
			disk := &durable{}
			return Machine[message]{Start: func(host *Host[message]) Member[message] {
				s := &server{durable: *disk, host: host, disk: disk, voters: setup.Voters}
				s.lock, s.timer = make(chan struct{}, 1), time.NewTimer(drawTimeout())
				if *bug == "forgets-vote" {
					s.vote = 0
				}
				host.Go(s.run)
				return s
			}}
		},
	})
}

func drawTimeout() time.Duration { return time.Duration(4+Seed%4) * tick }

func (s *server) run() {
	for heartbeats := time.Tick(tick); ; {
		select {
		case <-s.timer.C:
			s.locked(s.campaign)
		case <-heartbeats:
			s.locked(s.replicate)
		case <-s.host.Context.Done():
			return
		}
	}
}

func (s *server) locked(f func()) {
	s.lock <- struct{}{}
	defer func() { <-s.lock }()
	if !s.isStopped {
		f()
	}
}

// store changes the state once it is on disk. After a failure, the server stops.
func (s *server) store(next durable) bool {
	err := s.host.Await(Job{Kind: "write", CanFail: true})
	if err == nil {
		*s.disk = next
	} else if err == ErrCrashed || *bug != "ignores-failure" {
		s.isStopped, s.isLeader = true, false
		return false
	}
	s.isLeader = s.isLeader && next.term == s.term
	s.durable = next
	return true
}

func (s *server) campaign() {
	s.timer.Reset(drawTimeout())
	if !s.isLeader && s.store(durable{s.term + 1, s.host.ID, s.log}) {
		s.askMajority("Vote", func() {
			s.isLeader = s.store(durable{s.term, s.vote, append(slices.Clip(s.log), entry{term: s.term})})
			s.replicate()
		})
	}
}

func (s *server) replicate() {
	if length := len(s.log); s.isLeader {
		s.askMajority("Append", func() { s.commit = max(s.commit, length) })
	}
}

// askMajority calls every peer, and runs then once a majority has agreed in this term.
func (s *server) askMajority(kind string, then func()) {
	request := message{durable: s.durable, commit: s.commit, isVote: kind == "Vote"}
	agreed := uint64(0)
	agree := func() {
		if agreed++; agreed == s.voters/2+1 && s.term == request.term {
			then()
		}
	}
	for peer := uint64(1); peer <= s.voters; peer++ {
		if peer == s.host.ID {
			continue
		}
		s.host.Go(func() {
			reply, err := s.host.Call(peer, Message[message]{Type: kind, Body: request}, 3*tick)
			s.locked(func() {
				if err == nil && reply.term > s.term {
					s.store(durable{reply.term, 0, s.log})
				} else if err == nil && reply.isOK {
					agree()
				}
			})
		})
	}
	agree()
}

func (s *server) Handle(c Command[message]) {
	s.locked(func() {
		switch {
		case c.Op == "propose" && s.isLeader:
			if *bug == "panics" {
				panic("a first line\nand a second")
			}
			s.store(durable{s.term, s.vote, append(slices.Clip(s.log), entry{s.term, c.Arg})})
			s.replicate()
		case c.Op == "deliver":
			if isOK := s.serve(c.From, c.Body); !s.isStopped {
				s.host.Reply(c, Message[message]{Type: "Reply", Body: message{durable: durable{term: s.term}, isOK: isOK}})
			}
		}
	})
}

func (s *server) serve(from uint64, request message) bool {
	next := s.durable
	if request.term > s.term {
		next.term, next.vote = request.term, 0
	}
	isOK := request.term == next.term
	if request.isVote {
		theirs, ours := []uint64{lastTerm(request.log), uint64(len(request.log))}, []uint64{lastTerm(s.log), uint64(len(s.log))}
		if isOK = isOK && next.vote == 0 && slices.Compare(theirs, ours) >= 0; isOK {
			next.vote = from
		}
	} else if isOK && !slices.Equal(request.log, s.log[:min(len(s.log), len(request.log))]) {
		next.log = request.log
	}

	hasChanged := next.term != s.term || next.vote != s.vote || !slices.Equal(next.log, s.log)
	if hasChanged && !s.store(next) || !isOK {
		return false
	}
	s.timer.Reset(drawTimeout())
	if !request.isVote {
		s.commit = max(s.commit, request.commit)
	}
	return true
}

func lastTerm(log []entry) uint64 {
	if len(log) == 0 {
		return 0
	}
	return log[len(log)-1].term
}

func (s *server) Describe(state *State) {
	state.Leader, state.Stopped, state.Term, state.Vote = s.isLeader, s.isStopped, &s.term, &s.vote
	state.Log, state.Commit = []uint64{}, new(uint64(s.commit))
	for i, entry := range s.log {
		state.Log = append(state.Log, entry.term)
		if i < s.commit && entry.value != 0 {
			state.Applied = append(state.Applied, entry.value)
		}
	}
}
