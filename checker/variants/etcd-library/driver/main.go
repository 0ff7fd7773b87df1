// The driver computes steps of etcd's raft library. It reads one JSON request per line from file
// descriptor 3 and writes one response per line to descriptor 4, so that the library's own output
// cannot corrupt the responses. It keeps no state between requests.
//
// ../build.ts compiles it against a copy of the library to which the files in probe/ are added. It
// also runs `driver limits` (limits.go) and `driver verify` (probe/verify.go) on a patched library.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"

	"go.etcd.io/raft/v3"
	ran "go.etcd.io/raft/v3/quorate_ran"
)

// maxWait is the time limit of one request. Without it, the client would hang if a patched library
// entered an infinite loop.
const maxWait = time.Minute

var watchdog = time.AfterFunc(maxWait, func() {
	exitOnError(fmt.Errorf("the library did not return within %v", maxWait))
})

func main() {
	switch os.Args[len(os.Args)-1] {
	case "limits":
		exitOnError(checkLimits(os.Stdin, os.Stdout))
	case "verify":
		exitOnError(raft.ProbeVerify())
	default:
		serve(os.NewFile(3, "requests"), os.NewFile(4, "responses"))
	}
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
		watchdog.Stop()
		var request raft.ProbeRequest
		err := decoder.Decode(&request)
		if err == io.EOF {
			return
		}
		exitOnError(err)
		watchdog.Reset(maxWait)
		result := raft.ProbeStep(request)
		result.Ran = ran.Probes
		if encoder.Encode(result) != nil {
			return
		}
	}
}
