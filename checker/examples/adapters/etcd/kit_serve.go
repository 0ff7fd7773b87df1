//go:build go1.27

// This file reads the commands, writes the responses, and manages the clusters.
//
// One process hosts many clusters, so that quorate can send the commands of many runs in one batch.
// For example, {"op":"restart","cluster":7,"member":2} replaces member 2 of cluster 7.

package main

import (
	"bufio"
	cryptorand "crypto/rand"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"flag"
	"log"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
)

// Serve parses the flags, responds to the commands on standard input, and exits when that is closed.
func Serve[M any](adapter Adapter[M]) {
	debug.SetGCPercent(400) // The heap is small, so trade memory for speed.
	cryptorand.Reader = seededReader{}
	recordLoggedErrors()

	s := &kitServer[M]{Adapter: adapter, output: takeStdout(), clusters: map[uint64]*hostedCluster[M]{}}
	s.parseFlags()
	if adapter.Tick == 0 {
		// With one processor, Go would move it to another thread whenever we wait for input.
		runtime.GOMAXPROCS(2)
		s.serve(nil)
	}
	// On one processor, goroutines run in a mostly repeatable order. quorate starts a process per core.
	runtime.GOMAXPROCS(1)
	// Only a test can create a synctest bubble, so we run as one.
	matchAll := func(string, string) (bool, error) { return true, nil }
	testing.Main(matchAll, []testing.InternalTest{{Name: "Adapter", F: s.serve}}, nil, nil)
}

type kitServer[M any] struct {
	Adapter[M]
	output       *os.File
	clusters     map[uint64]*hostedCluster[M]
	fixedOptions map[string]bool
	test         *testing.T
}

type hostedCluster[M any] struct {
	*Adapter[M]
	machines []*hostedMachine[M] // Member 1 is at index 0.
	messages []storedMessage[M]
	// hosts has every start of every member. A real crash runs no deferred call or finalizer, and one
	// that flushed a buffer would hide a missing sync. So a restarted member stays here, frozen, and is
	// shut down only when the run is over.
	hosts []*Host[M]
}

type hostedMachine[M any] struct {
	Machine[M]
	role  Role
	files fileSystem
	host  *Host[M] // of the latest start
}

// takeStdout redirects standard output to standard error, so that what the library prints cannot corrupt
// the protocol, and returns the original. It overwrites the File instead of the pointer to it, because
// a logger may have copied that pointer during initialization.
func takeStdout() *os.File {
	original := *os.Stdout
	*os.Stdout = *os.Stderr
	return &original
}

func (s *kitServer[M]) parseFlags() {
	s.fixedOptions = map[string]bool{}
	for _, option := range s.Options {
		flag.BoolFunc(option.Name, "turn this option on in every run, or off with =false", func(value string) (err error) {
			s.fixedOptions[option.Name], err = strconv.ParseBool(value)
			return err
		})
	}
	flag.Parse()
}

func (s *kitServer[M]) serve(t *testing.T) {
	s.test = t
	in, out := bufio.NewReaderSize(os.Stdin, 1<<16), bufio.NewWriterSize(s.output, 1<<16)
	encoder := jsontext.NewEncoder(out, jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
	for {
		line, err := in.ReadSlice('\n')
		if err != nil {
			break
		}
		var command RawCommand
		exitOnError(json.Unmarshal(line, &command))
		exitOnError(json.MarshalEncode(encoder, s.respondUnlessEscaped(command)))
		// Commands arrive in batches, and one system call for all of their responses is faster.
		if in.Buffered() == 0 {
			exitOnError(out.Flush())
			// Go's monitor thread burns CPU whenever a goroutine has not yielded for 10 ms.
			runtime.Gosched()
		}
	}
	for _, cluster := range s.clusters {
		cluster.close()
	}
	os.Exit(0)
}

func (s *kitServer[M]) respondUnlessEscaped(command RawCommand) any {
	if !hasEscaped() {
		if response := s.respond(command); !hasEscaped() {
			return response
		}
	}
	return map[string]string{"escaped": *firstEscape.Load()}
}

func (s *kitServer[M]) respond(command RawCommand) (response any) {
	defer func() {
		if cause := recover(); cause != nil {
			response = panicResponse{Panic: addStack(cause)}
		}
	}()
	Seed = int(command.Seed)
	seededSource.Seed(command.Seed, 0)

	switch command.Op {
	case OpHello:
		hello := s.Hello
		hello.Version, hello.Clusters = 1, true
		return hello
	case OpReset:
		return map[string]string{"note": s.reset(command)}
	case OpRestart, OpCrash, OpTornRestart:
		s.replaceHost(command)
	}
	return s.clusters[command.Cluster].machines[command.Member-1].host.respond(command)
}

// reset replaces a cluster, and returns the names of the options that are on in the new one.
func (s *kitServer[M]) reset(command RawCommand) string {
	if old, exists := s.clusters[command.Cluster]; exists {
		delete(s.clusters, command.Cluster)
		old.close()
		// The new run must not depend on what the old members did while they shut down.
		takeLoggedErrors()
		seededSource.Seed(command.Seed, 0)
	}

	setup := Setup{Members: command.Member, Voters: command.Arg, On: map[string]bool{}}
	var names []string
	for _, option := range s.Options {
		isOn := seededRandom.IntN(option.OneIn) == 0
		if fixed, isFixed := s.fixedOptions[option.Name]; isFixed {
			isOn = fixed
		}
		if isOn {
			setup.On[option.Name] = true
			names = append(names, option.Name)
		}
	}

	cluster := &hostedCluster[M]{Adapter: &s.Adapter}
	s.clusters[command.Cluster] = cluster
	for setup.ID = 1; setup.ID <= setup.Members; setup.ID++ {
		machine := &hostedMachine[M]{Machine: s.Prepare(setup), role: RoleVoter}
		if setup.ID > setup.Voters {
			machine.role = RoleStandby
		}
		cluster.machines = append(cluster.machines, machine)
	}
	return strings.Join(names, ", ")
}

func (s *kitServer[M]) replaceHost(command RawCommand) {
	cluster := s.clusters[command.Cluster]
	machine := cluster.machines[command.Member-1]
	machine.files.applyFault(command.Op, command.Arg)

	machine.host = &Host[M]{ID: command.Member, cluster: cluster, machine: machine}
	if s.Tick > 0 {
		machine.host.bubble, machine.host.calls = newBubble(s.test, s.Tick), map[uint64]chan M{}
	}
	cluster.hosts = append(cluster.hosts, machine.host)
}

func (c *hostedCluster[M]) close() {
	for _, host := range c.hosts {
		host.shutDown()
	}
	for _, machine := range c.machines {
		if machine.Close != nil {
			machine.Close()
		}
	}
}

func exitOnError(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
