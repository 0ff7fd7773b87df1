// The driver steps real nodes of etcd's raft library. It reads one JSON request per line from file
// descriptor 3 and writes one response per line to descriptor 4, so that the library's own output
// cannot corrupt the responses. Responses use the line format of the recordings that the
// conformance tests replay.
//
// A request with a header starts a trace from the given nodes and messages. A request with an
// action takes one step of the current trace. If a request has both, the response describes only
// the step. After each step the driver does what a server would do: it stores new entries, applies
// committed ones, and puts outgoing messages in flight.
//
// When run in the library's directory, `driver verify` checks that a node's state can be restored,
// and `driver layout` prints the declarations that layout.txt lists.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"
)

type request struct {
	header
	Action *action `json:"action"`
}

// A response is a header, an actionLine or a refusal.
type response interface{}

// A refusal reports a request that the driver could not carry out.
type refusal struct {
	Refused string `json:"refused"`
}

// maxWait is the time limit of one request. Without it, the client would hang if a patched library
// entered an infinite loop.
const maxWait = time.Minute

var watchdog = time.AfterFunc(maxWait, func() {
	exitOnError(fmt.Errorf("the library did not return within %v", maxWait))
})

func main() {
	switch os.Args[len(os.Args)-1] {
	case "verify":
		exitOnError(verifyLayout())
		exitOnError(verifyRestore())
	case "layout":
		exitOnError(printLayout())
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
	var current session
	for {
		watchdog.Stop()
		var next request
		err := decoder.Decode(&next)
		if err == io.EOF {
			return
		}
		exitOnError(err)
		watchdog.Reset(maxWait)
		if encoder.Encode(current.handle(next)) != nil {
			return
		}
	}
}

// A session holds the current trace, which is nil initially and after a panic.
type session struct{ trace *trace }

func (s *session) handle(r request) (result response) {
	defer func() {
		if cause := recover(); cause != nil {
			s.trace, result = nil, refusal{fmt.Sprint("cannot restore the node: ", cause)}
		}
	}()
	if r.Action == nil || r.Raft != "" {
		var err error
		if s.trace, err = newTrace(r.header); err != nil {
			return refusal{err.Error()}
		}
	}
	if s.trace == nil {
		return refusal{"no trace has been started, or the trace has ended in a panic"}
	}
	if r.Action == nil {
		return s.trace.header
	}
	result = s.trace.runAction(*r.Action)
	if line, ok := result.(actionLine); ok && line.Panic != "" {
		s.trace = nil
	}
	return result
}
