package raft

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
)

// ProbeVerify takes random walks on live nodes and repeats every step on a restored node. A search
// restores the node before every step, so it would silently reset any state that is not saved. This
// detects what ../limits.go cannot see, such as a closure or a new use of an unsaved field.
func ProbeVerify() error {
	const walks, steps, electionTick = 16, 500, 5
	for seed := range int64(walks) {
		random := rand.New(rand.NewSource(seed))
		rules := probeRules{
			Members: []uint64{1, 2, 3}, ElectionTick: electionTick, HeartbeatTick: 1, MaxInflight: 256,
			CheckQuorum: true, PreVote: seed%2 == 0,
		}
		servers := map[uint64]*probeServer{}
		for _, id := range rules.Members {
			// Member 3 needs a snapshot.
			base := probeRun{Term: 1, Last: 4 - id/3, Membership: &probeMembership{Voters: rules.Members}}
			node := probeNode{ID: id, Term: 1, Role: "follower", Timeout: electionTick, Commit: base.Last, Applied: &base.Last, Log: probeLog{Base: base}}
			servers[id] = probeRestore(node, rules)
		}
		var inFlight []probeMessage
		for step := range steps {
			id := uint64(1 + random.Intn(3))
			input := probeInput{Kind: "tick", To: id%3 + 1, Context: fmt.Sprint(step), Draws: []int{electionTick + random.Intn(electionTick)}}
			switch choice := random.Intn(100); {
			case choice < 7:
				input.Kind = []string{"restart", "transferLeader", "propose", "propose", "propose", "readIndex", "readIndex"}[choice]
			case choice == 7:
				input.Kind, input.Change = "propose", &probeChange{[]string{"addVoter", "addLearner", "remove"}[step%3], 3}
			case choice < 85 && len(inFlight) > 0:
				input.Kind, input.Message, inFlight = "deliver", inFlight[0], inFlight[1:]
				id = input.Message.To
				if isolated := uint64(step / 60 % 4); id == isolated || input.Message.From == isolated || servers[id] == nil {
					continue
				}
			}
			restored := ProbeStep(ProbeRequest{servers[id].save(), input, rules})
			live := servers[id].run(input)
			if restored.Refused != "" {
				return errors.New(restored.Refused)
			}
			restored.Lines, live.Lines = nil, nil
			actual, _ := json.Marshal(restored)
			expected, _ := json.Marshal(live)
			if string(actual) != string(expected) {
				return fmt.Errorf("a restored node differs from a live one after the input %q: %s instead of %s", input.Kind, actual, expected)
			}
			if live.Panic != nil {
				break
			}
			inFlight = append(inFlight, live.Sent...)
		}
	}
	return nil
}
