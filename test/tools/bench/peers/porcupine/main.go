// Checks a history of registers with Porcupine, and prints the verdict in the words of quorate validate.
// The file has one event on each line, as ../../porcupine.ts writes it:
//
//	{"process":0,"type":"invoke","f":"cas","key":7,"value":[1,2]}
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"

	"github.com/anishathalye/porcupine"
)

// The histories write only numbers from 0 on.
const unset = -1

type event struct {
	Process int
	Type    string
	F       string
	Key     int
	Value   json.RawMessage
}

// A request is both the input and the output of an operation.
type request struct {
	f, outcome             string
	key, expected, written int
}

var register = porcupine.Model{
	Partition: partitionByKey,
	Init:      func() any { return unset },
	Step: func(state, input, _ any) (bool, any) {
		r := input.(*request)
		matches := state.(int) == r.expected
		switch {
		case r.f == "read":
			return matches, state
		case r.outcome == "mismatch":
			return !matches, state
		case r.f == "write" || matches:
			return true, r.written
		default:
			return r.outcome == "info", state
		}
	},
	Hash: func(state any) uint64 { return uint64(state.(int)) },
}

func main() {
	if porcupine.CheckOperations(register, readOperations(os.Args[1])) {
		fmt.Println("is linearizable")
	} else {
		fmt.Println("is not linearizable")
		os.Exit(1)
	}
}

func readOperations(path string) []porcupine.Operation {
	file, err := os.Open(path)
	must(err)
	var operations []porcupine.Operation
	invokedAt := map[int]int64{}
	lines := bufio.NewScanner(file)
	for at := int64(0); lines.Scan(); at++ {
		var e event
		must(json.Unmarshal(lines.Bytes(), &e))
		if e.Type == "invoke" {
			invokedAt[e.Process] = at
			continue
		}
		// These say nothing about the register.
		if e.Type == "fail" || (e.Type == "info" && e.F == "read") {
			continue
		}
		// Every completion repeats the arguments.
		operation := porcupine.Operation{Input: toRequest(e), Call: invokedAt[e.Process], Return: at}
		if e.Type == "info" {
			operation.Return = math.MaxInt64
		}
		operations = append(operations, operation)
	}
	must(lines.Err())
	return operations
}

func toRequest(e event) *request {
	r := &request{f: e.F, outcome: e.Type, key: e.Key, expected: unset}
	switch e.F {
	case "read":
		must(json.Unmarshal(e.Value, &r.expected))
	case "write":
		must(json.Unmarshal(e.Value, &r.written))
	case "cas":
		// A null leaves the number as it is.
		pair := [2]int{unset, unset}
		must(json.Unmarshal(e.Value, &pair))
		r.expected, r.written = pair[0], pair[1]
	}
	return r
}

func partitionByKey(operations []porcupine.Operation) [][]porcupine.Operation {
	byKey := map[int][]porcupine.Operation{}
	for _, operation := range operations {
		key := operation.Input.(*request).key
		byKey[key] = append(byKey[key], operation)
	}
	var partitions [][]porcupine.Operation
	for _, partition := range byKey {
		partitions = append(partitions, partition)
	}
	return partitions
}

func must(err error) {
	if err != nil {
		log.Print(err)
		os.Exit(2)
	}
}
