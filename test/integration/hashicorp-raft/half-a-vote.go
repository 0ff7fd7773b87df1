// The exhibit half-a-vote on the real library. "behind" led term 4 with the vote of "voter". Then "gone" led
// term 5, and committed entry 3 with "voter". Now "voter" campaigns, and crashes while it saves its own vote.
package main

import (
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// crashing ends its member at the second write of a vote: before it, or just after it.
type crashing struct {
	*raft.InmemStore
	isSaved bool
	crashed chan bool
}

func (disk crashing) Set(key, value []byte) error {
	if disk.isSaved {
		must(disk.InmemStore.Set(key, value))
	}
	disk.crashed <- true
	select {}
}

func configOf(name string, timeout time.Duration) *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID, config.LogOutput = raft.ServerID(name), io.Discard
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = timeout, timeout, timeout
	return config
}

func transportOf(name string) *raft.InmemTransport {
	_, transport := raft.NewInmemTransport(raft.ServerAddress(name))
	return transport
}

// diskOf is a disk in term 5, with its last vote and the terms of its entries from index 2 on.
func diskOf(voteTerm uint64, vote string, terms ...uint64) *raft.InmemStore {
	disk, all := raft.NewInmemStore(), raft.Configuration{}
	for _, name := range []string{"behind", "voter", "gone"} {
		all.Servers = append(all.Servers, raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(name)})
	}
	must(raft.BootstrapCluster(configOf(vote, time.Second), disk, disk, raft.NewInmemSnapshotStore(), transportOf(vote), all))
	for at, term := range terms {
		must(disk.StoreLog(&raft.Log{Index: uint64(at + 2), Term: term, Type: raft.LogCommand}))
	}
	must(disk.SetUint64([]byte("CurrentTerm"), 5))
	must(disk.SetUint64([]byte("LastVoteTerm"), voteTerm))
	must(disk.Set([]byte("LastVoteCand"), []byte(vote)))
	return disk
}

func start(transport *raft.InmemTransport, timeout time.Duration, log raft.LogStore, votes raft.StableStore) *raft.Raft {
	config := configOf(string(transport.LocalAddr()), timeout)
	member, err := raft.NewRaft(config, &raft.MockFSM{}, log, votes, raft.NewInmemSnapshotStore(), transport)
	must(err)
	return member
}

func fateOfEntry(isSaved bool) string {
	behind, voter := diskOf(5, "gone", 4), diskOf(4, "behind", 4, 5)
	crashed := make(chan bool)
	start(transportOf("voter"), 50*time.Millisecond, voter, crashing{voter, isSaved, crashed})
	<-crashed
	one, other := transportOf("behind"), transportOf("voter")
	one.Connect("voter", other)
	other.Connect("behind", one)
	// "behind" is the first to time out.
	restarted := start(other, 2*time.Second, voter, voter)
	start(one, 300*time.Millisecond, behind, behind)
	for restarted.AppliedIndex() < 3 {
		time.Sleep(10 * time.Millisecond)
	}
	var entry raft.Log
	must(voter.GetLog(3, &entry))
	if entry.Term == 5 {
		return "entry kept"
	}
	return "entry lost"
}

func main() {
	fmt.Println("whole vote:", fateOfEntry(true))
	fmt.Println("half a vote:", fateOfEntry(false))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
