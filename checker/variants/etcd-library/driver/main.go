// The driver computes steps of etcd's raft library. It reads JSON arrays of requests from file
// descriptor 3 and writes a line of responses for each to descriptor 4, so that the library's own
// output cannot corrupt them. No request affects a later one. The only argument is a JSON array of
// the probes to report, or "verify" for the self-test in probe/verify.go.
//
// ../build.ts compiles it against a copy of the library to which the files in probe/ are added.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	ran "go.etcd.io/raft/v3/quorate_ran"
)

func main() {
	if os.Args[1] == "verify" {
		exitOnError(raft.ProbeVerify())
		return
	}
	var probes []int
	exitOnError(json.Unmarshal([]byte(os.Args[1]), &probes))
	go exitIfStuck()
	serve(os.NewFile(3, "requests"), os.NewFile(4, "responses"), probes)
}

func exitOnError(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// stepEdges counts the beginnings and ends of steps, so it is odd during a step.
var stepEdges atomic.Int64

// exitIfStuck ends the driver if one step runs for a second, because the client cannot interrupt
// its blocking read. It counts its own turns, so time in which the process stood still is ignored.
func exitIfStuck() {
	for last, turns := int64(0), 0; turns < 20; turns++ {
		time.Sleep(50 * time.Millisecond)
		if edges := stepEdges.Load(); edges != last || edges%2 == 0 {
			last, turns = edges, 0
		}
	}
	exitOnError(fmt.Errorf("a step of the library did not return within a second"))
}

type response struct {
	Result any `json:"result"`
	// Ran has the positions of the probes that the step has passed.
	Ran []int `json:"ran"`
}

// serve answers requests until the client closes either pipe.
func serve(in io.Reader, out io.Writer, probes []int) {
	decoder, encoder := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var requests []raft.ProbeRequest
		err := decoder.Decode(&requests)
		if err == io.EOF {
			return
		}
		exitOnError(err)
		responses := make([]response, len(requests))
		for i, request := range requests {
			stepEdges.Add(1)
			responses[i] = response{raft.ProbeStep(request), ran.ListPassed(probes)}
			stepEdges.Add(1)
		}
		if encoder.Encode(responses) != nil {
			return
		}
	}
}
