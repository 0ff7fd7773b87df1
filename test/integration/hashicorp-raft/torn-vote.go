// This program reproduces hashicorp/raft#661, in which a crash leaves a vote half written, on the
// real library. The cluster has three members, named "behind", "voter" and "gone". First, "behind"
// became the leader of term 4 with the vote of "voter". Then "gone" became the leader of term 5. It
// committed entry 3 by replicating the entry to "voter", and then stopped. Now "voter" campaigns,
// and crashes while it saves its own vote.
package main

import (
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// A crashingStore simulates a crash by blocking forever at the second of the two writes that save a
// vote. The write takes effect only if isSaved is set.
type crashingStore struct {
	*raft.InmemStore
	isSaved bool
	crashed chan bool
}

func (disk crashingStore) Set(key, value []byte) error {
	if disk.isSaved {
		must(disk.InmemStore.Set(key, value))
	}
	disk.crashed <- true
	select {}
}

func newConfig(name string, timeout time.Duration) *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID, config.LogOutput = raft.ServerID(name), io.Discard
	config.HeartbeatTimeout, config.ElectionTimeout, config.LeaderLeaseTimeout = timeout, timeout, timeout
	return config
}

func newTransport(name string) *raft.InmemTransport {
	_, transport := raft.NewInmemTransport(raft.ServerAddress(name))
	return transport
}

// newDisk returns a store in term 5 with the given last vote. Its entries from index 2 on have the
// given terms.
func newDisk(voteTerm uint64, vote string, terms ...uint64) *raft.InmemStore {
	disk, configuration := raft.NewInmemStore(), raft.Configuration{}
	for _, name := range []string{"behind", "voter", "gone"} {
		configuration.Servers = append(configuration.Servers, raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(name)})
	}
	must(raft.BootstrapCluster(newConfig(vote, time.Second), disk, disk, raft.NewInmemSnapshotStore(), newTransport(vote), configuration))
	for i, term := range terms {
		must(disk.StoreLog(&raft.Log{Index: uint64(i + 2), Term: term, Type: raft.LogCommand}))
	}
	must(disk.SetUint64([]byte("CurrentTerm"), 5))
	must(disk.SetUint64([]byte("LastVoteTerm"), voteTerm))
	must(disk.Set([]byte("LastVoteCand"), []byte(vote)))
	return disk
}

func start(transport *raft.InmemTransport, timeout time.Duration, log raft.LogStore, votes raft.StableStore) *raft.Raft {
	config := newConfig(string(transport.LocalAddr()), timeout)
	member, err := raft.NewRaft(config, &raft.MockFSM{}, log, votes, raft.NewInmemSnapshotStore(), transport)
	must(err)
	return member
}

// runScenario reports whether the committed entry survives the crash and the next election.
func runScenario(isSaved bool) string {
	behind, voter := newDisk(5, "gone", 4), newDisk(4, "behind", 4, 5)
	crashed := make(chan bool)
	start(newTransport("voter"), 50*time.Millisecond, voter, crashingStore{voter, isSaved, crashed})
	<-crashed
	behindTransport, voterTransport := newTransport("behind"), newTransport("voter")
	behindTransport.Connect("voter", voterTransport)
	voterTransport.Connect("behind", behindTransport)
	// "behind" is the first to time out.
	restarted := start(voterTransport, 2*time.Second, voter, voter)
	start(behindTransport, 300*time.Millisecond, behind, behind)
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
	fmt.Println("complete vote:", runScenario(true))
	fmt.Println("torn vote:", runScenario(false))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
