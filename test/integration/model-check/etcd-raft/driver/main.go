// The driver computes steps of etcd's raft library. It reads one request after another, in JSON, from
// file descriptor 3, and writes a line with each response to descriptor 4, so that the library's own
// output cannot corrupt them.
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

// main answers requests until the client closes either pipe.
func main() {
	decoder, encoder := json.NewDecoder(os.NewFile(3, "requests")), json.NewEncoder(os.NewFile(4, "responses"))
	for {
		var request raft.ProbeRequest
		if err := decoder.Decode(&request); err == io.EOF {
			return
		} else if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		if encoder.Encode(raft.ProbeStep(request)) != nil {
			return
		}
	}
}
