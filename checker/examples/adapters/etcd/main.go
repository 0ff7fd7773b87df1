// An adapter for etcd's Raft library, go.etcd.io/raft/v3. It uses only the public API.
//
//	go build -o adapter . && npx quorate test -- ./adapter
//
// This file speaks the protocol, and suits any library in Go. member.go drives this one.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
)

type command struct {
	Op      string `json:"op"`
	Cluster int    `json:"cluster"`
	Member  int    `json:"member"`
	Seed    int    `json:"seed"`
	Arg     uint64 `json:"arg"`
	Body    int    `json:"body"`
}

type sent struct {
	To   uint64 `json:"to"`
	Type string `json:"type"`
	Body int    `json:"body"`
	Note string `json:"note"`
}

type answer struct {
	Sent    []sent   `json:"sent"`
	Applied []uint64 `json:"applied"`
	Leader  bool     `json:"leader"`

	Term   uint64   `json:"term"`
	Acked  []uint64 `json:"acked,omitempty"`
	Reads  [][2]int `json:"reads,omitempty"`
	Voters []uint64 `json:"voters"`
	First  uint64   `json:"first,omitempty"`
	Log    []uint64 `json:"log,omitempty"`
	Commit uint64   `json:"commit,omitempty"`
}

func main() {
	flag.Parse()
	// quorate starts a process for each core, and the heap of each stays small.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)

	clusters := map[int]*cluster{}
	in, out := bufio.NewReaderSize(os.Stdin, 1<<16), bufio.NewWriterSize(os.Stdout, 1<<16)
	encoder := json.NewEncoder(out)
	for {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return
		}
		var c command
		must(json.Unmarshal(line, &c))
		must(encoder.Encode(respond(clusters, c)))
		// Commands arrive in batches, and one write for all of their answers is faster.
		if in.Buffered() == 0 {
			must(out.Flush())
		}
	}
}

func respond(clusters map[int]*cluster, c command) (response any) {
	defer func() {
		if cause := recover(); cause != nil {
			response = map[string]string{"panic": fmt.Sprint(cause)}
		}
	}()

	seedTimeouts(c.Seed)
	switch c.Op {
	case "hello":
		return hello
	case "reset":
		clusters[c.Cluster] = newCluster(c.Member, int(c.Arg), c.Seed)
		return map[string]string{"note": clusters[c.Cluster].note}
	default:
		return clusters[c.Cluster].members[c.Member-1].respond(c)
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
