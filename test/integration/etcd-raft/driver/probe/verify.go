package raft

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
)

// ProbeVerify takes random walks on live nodes and repeats every step on a restored node. A search
// restores the node before every step, so it would silently reset any state that is not saved. This
// detects what ../inspect/limits.go cannot see, such as a closure or a new use of an unsaved field.
func ProbeVerify() error {
	const walks, steps, electionTick = 16, 500, 5
	for seed := range int64(walks) {
		random := rand.New(rand.NewSource(seed))
		rules := probeRules{
			Members: 3, ElectionTick: electionTick, HeartbeatTick: 1, MaxInflight: 256,
			CheckQuorum: true, PreVote: seed%2 == 0,
		}
		servers := map[uint64]*probeServer{}
		voters := []uint64{1, 2, 3}
		for _, id := range voters {
			// Member 3 needs a snapshot.
			base := probeRun{Term: 1, Last: 4 - id/3, Membership: &probeMembership{Voters: voters}}
			node := probeNode{ID: id, Term: 1, Role: "follower", Timeout: electionTick, Commit: base.Last, Applied: &base.Last, Log: probeLog{Base: base}}
			servers[id] = &probeServer{rules: rules}
			if servers[id].run(&node, probeInput{Kind: "restart"}).Panic != nil {
				return nil
			}
		}
		var inFlight []probeMessage
		for step := range steps {
			id := uint64(1 + random.Intn(3))
			input := probeInput{Kind: "tick", To: id%3 + 1, Context: fmt.Sprint(step), Draws: []int{electionTick + random.Intn(electionTick)}}
			switch choice := random.Intn(100); {
			case choice < 7:
				input.Kind = []string{"restart", "transferLeader", "propose", "propose", "propose", "readIndex", "readIndex"}[choice]
			case choice == 7:
				input.Kind, input.Change = "propose", &probeChange{Kind: []string{"addVoter", "addLearner", "remove"}[step%3], Member: 3}
				if seed%4 > 1 {
					input.Change = &probeChange{Kind: "enterJoint", Changes: []probeChange{*input.Change}, AutoLeave: new(true)}
				}
			case choice < 85 && len(inFlight) > 0:
				input.Kind, input.Message, inFlight = "deliver", inFlight[0], inFlight[1:]
				id = input.Message.To
				if isolated := uint64(step / 60 % 4); id == isolated || input.Message.From == isolated || servers[id] == nil {
					continue
				}
			}
			restored := ProbeStep(ProbeRequest{servers[id].save(), input, rules})
			live := servers[id].run(nil, input)
			if live.Refused != "" {
				return errors.New(live.Refused)
			}
			// The search reports a panic as a counterexample.
			if restored.Panic != nil {
				break
			}
			actual, _ := json.Marshal(restored)
			expected, _ := json.Marshal(live)
			if string(actual) != string(expected) {
				return fmt.Errorf("after %s, a restored node has %s, but a live one has %s", cmp.Or(input.Message.Type, input.Kind), probeQuoteDifference(actual, expected), probeQuoteDifference(expected, actual))
			}
			inFlight = append(inFlight, live.Sent...)
		}
	}
	return nil
}

// probeQuoteDifference returns the first field of a JSON text that the other one does not have there.
func probeQuoteDifference(text, other []byte) []byte {
	fields, others := bytes.Split(text, []byte(",")), bytes.Split(other, []byte(","))
	for i, field := range fields {
		if i == len(others) || !bytes.Equal(field, others[i]) {
			return field
		}
	}
	return nil
}
