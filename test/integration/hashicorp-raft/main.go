// Lets a member return to clusters of the real library, again and again, and prints what each did.
//
//	main CLUSTERS TERMS_AHEAD HEARTBEAT_MS DELAY_MS
//
// Requests to the returning member take DELAY_MS longer than others.
// One JSON line for each cluster: how many leaders were deposed, and the milliseconds from the first
// deposition to the election of the last leader. "timedOut" marks a cluster that had not recovered.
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

type nothing struct{}

func (nothing) Apply(*raft.Log) interface{}         { return nil }
func (nothing) Snapshot() (raft.FSMSnapshot, error) { return nil, io.EOF }
func (nothing) Restore(io.ReadCloser) error         { return nil }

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
	at        time.Time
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

func (all *cluster) note(isElected bool) {
	all.mutex.Lock()
	all.events = append(all.events, event{time.Now(), isElected})
	all.mutex.Unlock()
}

// Write takes what the members log: a leader says so when a higher term deposes it.
func (all *cluster) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "peer has newer term") {
		all.note(false)
	}
	return len(line), nil
}

// start runs a member; termsAhead > 0: it comes back with a term that it raised alone.
func (all *cluster) start(at int, term uint64) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = all.servers[at].ID
	config.HeartbeatTimeout, config.ElectionTimeout = all.heartbeat, all.heartbeat
	config.LeaderLeaseTimeout = all.heartbeat / 2
	config.Logger = hclog.New(&hclog.LoggerOptions{Output: all, Level: hclog.Error})
	notes := make(chan bool, 100)
	config.NotifyCh = notes
	go func() {
		for leads := range notes {
			if leads {
				all.note(true)
			}
		}
	}()
	store, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	must(raft.BootstrapCluster(config, store, store, snapshots, all.transports[at], raft.Configuration{Servers: all.servers}))
	var transport raft.Transport = all.transports[at]
	if term > 0 {
		if all.delay > 0 {
			transport = delayRequests(all.transports[at], all.delay)
		}
		must(store.SetUint64([]byte("CurrentTerm"), term))
	}
	member, err := raft.NewRaft(config, nothing{}, store, store, snapshots, transport)
	must(err)
	return member
}

func run(heartbeat, delay time.Duration, termsAhead uint64) map[string]int64 {
	all := &cluster{heartbeat: heartbeat, delay: delay}
	for at := 0; at < 3; at++ {
		address, transport := raft.NewInmemTransportWithTimeout("", heartbeat)
		all.transports = append(all.transports, transport)
		id := raft.ServerID(strconv.Itoa(at))
		all.servers = append(all.servers, raft.Server{Suffrage: raft.Voter, ID: id, Address: address})
	}
	for _, from := range all.transports {
		for at, to := range all.transports {
			from.Connect(all.servers[at].Address, to)
		}
	}
	members := []*raft.Raft{all.start(0, 0), all.start(1, 0)}
	leader := -1
	for leader < 0 {
		time.Sleep(heartbeat / 50)
		for at, member := range members {
			if member.State() == raft.Leader && member.LastIndex() > 1 {
				leader = at
			}
		}
	}
	term, err := strconv.ParseUint(members[leader].Stats()["term"], 10, 64)
	must(err)
	members = append(members, all.start(2, term+termsAhead))
	// The cluster has recovered once the returning member has received an entry from a leader.
	deadline := time.Now().Add(time.Duration(10+4*termsAhead) * heartbeat)
	for members[2].LastIndex() <= 1 && time.Now().Before(deadline) {
		time.Sleep(heartbeat / 5)
	}
	time.Sleep(heartbeat)
	for _, member := range members {
		member.Shutdown()
	}
	all.mutex.Lock()
	defer all.mutex.Unlock()
	result := told(all.events)
	if members[2].LastIndex() <= 1 {
		result["timedOut"] = 1
	}
	return result
}

func told(events []event) map[string]int64 {
	var deposed, took int64
	var first time.Time
	for _, one := range events {
		if one.isElected {
			took = one.at.Sub(first).Milliseconds()
		} else {
			if deposed == 0 {
				first = one.at
			}
			deposed++
		}
	}
	return map[string]int64{"deposed": deposed, "tookMs": took}
}

func main() {
	number := func(at int) int {
		value, err := strconv.Atoi(os.Args[at])
		must(err)
		return value
	}
	clusters, termsAhead, heartbeat := number(1), uint64(number(2)), time.Duration(number(3))*time.Millisecond
	delay := time.Duration(number(4)) * time.Millisecond
	results := make(chan map[string]int64)
	for at := 0; at < clusters; at++ {
		go func() { results <- run(heartbeat, delay, termsAhead) }()
	}
	for at := 0; at < clusters; at++ {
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
