// An adapter for etcd's Raft library, go.etcd.io/raft/v3. It uses only the public API.
//
//	go build -o adapter . && npx quorate test -- ./adapter
//
// This file and lines.go speak the protocol, and suit any library in Go. member.go drives this one.
package main

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
)

func main() {
	flag.Parse()
	// quorate starts a process for each core, and the heap of each stays small.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(400)

	clusters := map[int]*cluster{}
	in, out := bufio.NewReaderSize(os.Stdin, 1<<16), bufio.NewWriterSize(os.Stdout, 1<<16)
	for {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return
		}
		response := appendResponse(out.AvailableBuffer(), clusters, parseCommand(line))
		_, err = out.Write(append(response, '\n'))
		must(err)
		// Commands arrive in batches, and one write for all of their answers is faster.
		if in.Buffered() == 0 {
			must(out.Flush())
		}
	}
}

func appendResponse(line []byte, clusters map[int]*cluster, c command) (response []byte) {
	defer func() {
		if cause := recover(); cause != nil {
			response = toJSON(map[string]string{"panic": fmt.Sprint(cause)})
		}
	}()

	seedTimeouts(c.seed)
	switch c.op {
	case "hello":
		return toJSON(hello)
	case "reset":
		clusters[c.cluster] = newCluster(c.member, int(c.arg), c.seed)
		return toJSON(map[string]string{"note": clusters[c.cluster].note})
	default:
		return appendAnswer(line, clusters[c.cluster].members[c.member-1].respond(c))
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
