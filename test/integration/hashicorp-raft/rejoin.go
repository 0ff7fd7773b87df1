// This program starts several hashicorp/raft clusters, in each of which a member rejoins with a
// higher term.
//
//	go run rejoin.go CLUSTERS TERMS_AHEAD HEARTBEAT_MS DELAY_MS
//
// Requests to the rejoining member are delayed by DELAY_MS. The program prints one JSON line
// per cluster, with the number of step-downs and the milliseconds from the first step-down to the
// last election. The field "timedOut" marks a cluster that did not recover.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

type emptyFSM struct{}

func (emptyFSM) Apply(*raft.Log) interface{}         { return nil }
func (emptyFSM) Snapshot() (raft.FSMSnapshot, error) { return nil, io.EOF }
func (emptyFSM) Restore(io.ReadCloser) error         { return nil }

// slowTransport delays every incoming request.
type slowTransport struct {
	*raft.InmemTransport
	requests chan raft.RPC
}

func (transport slowTransport) Consumer() <-chan raft.RPC { return transport.requests }

func delayRequests(inner *raft.InmemTransport, delay time.Duration) raft.Transport {
	requests := make(chan raft.RPC)
	go func() {
		for request := range inner.Consumer() {
			request := request
			time.AfterFunc(delay, func() { requests <- request })
		}
	}()
	return slowTransport{inner, requests}
}

type event struct {
	when      time.Time
	isElected bool
}

type cluster struct {
	heartbeat  time.Duration
	delay      time.Duration
	transports []*raft.InmemTransport
	servers    []raft.Server
	mutex      sync.Mutex
	events     []event
}

func (c *cluster) recordEvent(isElected bool) {
	c.mutex.Lock()
	c.events = append(c.events, event{time.Now(), isElected})
	c.mutex.Unlock()
}

// Write receives the members' log lines, and records each step-down that a higher term causes.
func (c *cluster) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "peer has newer term") {
		c.recordEvent(false)
	}
	return len(line), nil
}

// start runs member i. If term is positive, it is the rejoining member and starts in that term.
func (c *cluster) start(i int, term uint64) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = c.servers[i].ID
	config.HeartbeatTimeout, config.ElectionTimeout = c.heartbeat, c.heartbeat
	config.LeaderLeaseTimeout = c.heartbeat / 2
	config.Logger = hclog.New(&hclog.LoggerOptions{Output: c, Level: hclog.Error})
	leadership := make(chan bool, 100)
	config.NotifyCh = leadership
	go func() {
		for isLeader := range leadership {
			if isLeader {
				c.recordEvent(true)
			}
		}
	}()
	store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	must(raft.BootstrapCluster(config, store, store, snapshots, c.transports[i], raft.Configuration{Servers: c.servers}))
	var transport raft.Transport = c.transports[i]
	if term > 0 {
		if c.delay > 0 {
			transport = delayRequests(c.transports[i], c.delay)
		}
		must(store.SetUint64([]byte("CurrentTerm"), term))
	}
	member, err := raft.NewRaft(config, emptyFSM{}, store, store, snapshots, transport)
	must(err)
	return member
}

func run(heartbeat, delay time.Duration, termsAhead uint64) map[string]int64 {
	c := &cluster{heartbeat: heartbeat, delay: delay}
	for i := 0; i < 3; i++ {
		address, transport := raft.NewInmemTransportWithTimeout("", heartbeat)
		c.transports = append(c.transports, transport)
		id := raft.ServerID(strconv.Itoa(i))
		c.servers = append(c.servers, raft.Server{Suffrage: raft.Voter, ID: id, Address: address})
	}
	for _, from := range c.transports {
		for i, to := range c.transports {
			from.Connect(c.servers[i].Address, to)
		}
	}
	members := []*raft.Raft{c.start(0, 0), c.start(1, 0)}
	leader := -1
	for leader < 0 {
		time.Sleep(heartbeat / 50)
		for i, member := range members {
			if member.State() == raft.Leader && member.LastIndex() > 1 {
				leader = i
			}
		}
	}
	term, err := strconv.ParseUint(members[leader].Stats()["term"], 10, 64)
	must(err)
	members = append(members, c.start(2, term+termsAhead))
	// The cluster has recovered once the rejoining member has received an entry from a leader.
	deadline := time.Now().Add(time.Duration(10+4*termsAhead) * heartbeat)
	for members[2].LastIndex() <= 1 && time.Now().Before(deadline) {
		time.Sleep(heartbeat / 5)
	}
	time.Sleep(heartbeat)
	for _, member := range members {
		member.Shutdown()
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	result := summarize(c.events)
	if members[2].LastIndex() <= 1 {
		result["timedOut"] = 1
	}
	return result
}

func summarize(events []event) map[string]int64 {
	var stepDowns, recoveryMs int64
	var first time.Time
	for _, e := range events {
		if e.isElected {
			recoveryMs = e.when.Sub(first).Milliseconds()
		} else {
			if stepDowns == 0 {
				first = e.when
			}
			stepDowns++
		}
	}
	return map[string]int64{"stepDowns": stepDowns, "recoveryMs": recoveryMs}
}

func main() {
	intArg := func(i int) int {
		value, err := strconv.Atoi(os.Args[i])
		must(err)
		return value
	}
	clusters, termsAhead, heartbeat := intArg(1), uint64(intArg(2)), time.Duration(intArg(3))*time.Millisecond
	delay := time.Duration(intArg(4)) * time.Millisecond
	results := make(chan map[string]int64)
	for i := 0; i < clusters; i++ {
		go func() { results <- run(heartbeat, delay, termsAhead) }()
	}
	for i := 0; i < clusters; i++ {
		line, err := json.Marshal(<-results)
		must(err)
		fmt.Println(string(line))
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
