// The driver computes steps of etcd's raft library. It reads JSON arrays of requests from file
// descriptor 3 and writes a line of responses for each to descriptor 4, so that the library's own
// output cannot corrupt them. No request affects a later one. The only argument is "serve",
// or "verify" for the self-test in probe/verify.go.
//
// ../build.ts compiles it against a copy of the library to which the files in probe/ are added.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"

	"go.etcd.io/raft/v3"
)

func main() {
	if os.Args[1] == "verify" {
		exitOnError(raft.ProbeVerify())
		return
	}
	serve(os.NewFile(3, "requests"), os.NewFile(4, "responses"))
}

func exitOnError(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// serve answers requests until the client closes either pipe.
func serve(in io.Reader, out io.Writer) {
	decoder, encoder := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var requests []raft.ProbeRequest
		err := decoder.Decode(&requests)
		if err == io.EOF {
			return
		}
		exitOnError(err)
		responses := make([]any, len(requests))
		for i, request := range requests {
			responses[i] = raft.ProbeStep(request)
		}
		if encoder.Encode(responses) != nil {
			return
		}
	}
}
