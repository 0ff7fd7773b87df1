// Code can run without ever meeting the states for which it exists. So this file lists the state that
// the driver saves and varies, and finds whatever else a piece of code touches.

package main

import (
	"cmp"
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// savedState is what ../probe/state.go carries between steps, and the options that a check can set.
// The methods are those that give the right answer for any configuration.
var savedState = map[string]string{
	"raft": `id Term Vote state lead isLearner leadTransferee pendingConfIndex pendingReadIndexMessages tick step
		electionElapsed electionTimeout randomizedElectionTimeout maxMsgSize checkQuorum preVote readStates`,
	"raftLog":         "storage committed applied",
	"readOnly":        "option acks unconfirmedReads confirmedReads",
	"Config":          "ID ElectionTick MaxInflightMsgs CheckQuorum PreVote ReadOnlyOption Voters Learners LearnersNext AutoLeave",
	"ProgressTracker": "Progress Votes MaxInflight",
	"Progress":        "Match Next sentCommit State PendingSnapshot RecentActive MsgAppFlowPaused IsLearner",
	"Inflights":       "count size",
	"JointConfig":     "IDs CommittedIndex VoteResult",
}

// carriers are covered too, but only lead to state or pass values on.
var carriers = map[string]string{
	"raft": "raftLog trk readOnly logger", "raftLog": "logger", "RawNode": "raft", "Config": "Storage Logger",
	"ProgressTracker": "Config", "Progress": "Inflights", "Changer": "Tracker LastIndex",
	"entryID": "term index", "logSlice": "term prev entries", "HardState": "Term Vote Commit",
	"readIndexRequest": "req index", "ReadState": "Index RequestCtx", "lockedRand": "Intn",
	"Entry": "Term Index Type Data", "EntryType": "EntryNormal EntryConfChange EntryConfChangeV2",
	"Snapshot": "Metadata", "SnapshotMetadata": "Term Index ConfState", "ConfState": "Voters Learners VotersOutgoing LearnersNext AutoLeave",
	"Message": "Type From To Term LogTerm Index Commit Entries Snapshot Reject RejectHint Context",
	"MessageType": `MsgHup MsgBeat MsgCheckQuorum MsgProp MsgApp MsgAppResp MsgVote MsgVoteResp MsgPreVote MsgPreVoteResp
		MsgSnap MsgSnapStatus MsgHeartbeat MsgHeartbeatResp MsgTransferLeader MsgTimeoutNow MsgReadIndex MsgReadIndexResp`,
}

func isListed(list map[string]string, object types.Object) bool {
	// Generated code begins the name of a constant with that of its type.
	return slices.Contains(strings.Fields(list[owners[object]]), strings.TrimPrefix(object.Name(), owners[object]+"_"))
}

// A footprint says what some code touches.
type footprint struct {
	// uncovered names the first thing that the driver does not cover.
	uncovered string
	hasSaved  bool
}

// findFootprint examines the parts of a node that pass a filter.
func findFootprint(root ast.Node, includes func(ast.Node) bool) (sum footprint) {
	ast.Inspect(root, func(node ast.Node) bool {
		if node == nil || !includes(node) {
			return false
		}
		own := findOwnFootprint(node)
		sum = footprint{cmp.Or(sum.uncovered, own.uncovered), sum.hasSaved || own.hasSaved}
		return true
	})
	return sum
}

func findOwnFootprint(node ast.Node) footprint {
	switch node := node.(type) {
	case *ast.Ident:
		return findObjectFootprint(resolved.Uses[node])
	case *ast.SliceExpr:
		if node.Slice3 {
			return footprint{uncovered: sharedMemory}
		}
	}
	return footprint{}
}

// sharedMemory is not covered, because the driver copies every input and output.
const sharedMemory = "the sharing of memory"

var footprints = map[types.Object]footprint{}

// findObjectFootprint follows a variable to its definition, and a call into its function. A function
// that also works on saved state is put to the test by that, so its callers count as covered.
func findObjectFootprint(object types.Object) footprint {
	if object == nil {
		return footprint{}
	}
	name, typeName := owners[object]+"."+object.Name(), nameType(object.Type())
	_, isFunction := object.(*types.Func)
	switch {
	case isListed(savedState, object) || isListed(carriers, object):
		return footprint{hasSaved: isListed(savedState, object)}
	case releasedNames[name] && !isFunction:
		return footprint{uncovered: name}
	case typeName == "entryEncodingSize" || typeName == "entryPayloadSize":
		return footprint{uncovered: "a size in bytes"}
	case typeName == "Ready":
		return footprint{uncovered: "the handling of a Ready"}
	}
	if _, isKnown := footprints[object]; !isKnown && definitions[object] != nil {
		footprints[object] = footprint{} // This ends a recursion.
		found := findFootprint(definitions[object], func(node ast.Node) bool {
			_, isLiteral := node.(*ast.CompositeLit)
			return isFunction || !isLiteral
		})
		if isFunction && found.hasSaved {
			found.uncovered = ""
		}
		footprints[object] = found
	}
	return footprints[object]
}

// findUncovered names something that the driver does not cover, in a changed site, or in the loops,
// cases and function that it serves. kept is the changed code of the other library.
func findUncovered(s site, kept string) (name string) {
	for _, root := range append([]ast.Node{s.node}, s.outer...) {
		// An enclosing if only decides whether the site runs, which its probe shows. If the patch changes
		// the condition, that is a site of its own.
		if _, isIf := root.(*ast.IfStmt); isIf && root != s.node {
			continue
		}
		name = cmp.Or(name, findFootprint(root, func(node ast.Node) bool {
			// A struct literal sets the fields of every feature, so only those count that differ.
			if _, isField := node.(*ast.KeyValueExpr); isField {
				return !strings.Contains(kept, formatCode(node)+",") && !strings.Contains(kept, formatCode(node)+"}")
			}
			return isOwnPart(root, node)
		}).uncovered)
	}
	return cmp.Or(name, findObjectFootprint(s.declaration).uncovered)
}

// findDropped names something uncovered in a copy, a lock or a predicate that a patch no longer calls.
func findDropped(s site, kept string) (name string) {
	ast.Inspect(s.node, func(node ast.Node) bool {
		if callee, ok := node.(*ast.Ident); ok && !strings.Contains(kept, callee.Name+"(") {
			if body, ok := definitions[resolved.Uses[callee]].(*ast.BlockStmt); ok {
				name = cmp.Or(name, findFootprint(body, isInReturnedCondition).uncovered)
			}
			if callee.Name == "Clone" || callee.Name == "copy" || callee.Name == "Lock" {
				name = sharedMemory
			}
		}
		return isOwnPart(s.node, node)
	})
	return name
}

// isInReturnedCondition skips every statement of a body, unless it returns the result of && or ||.
func isInReturnedCondition(node ast.Node) bool {
	if statement, ok := node.(*ast.ReturnStmt); ok {
		return len(statement.Results) == 1 && isCondition(statement.Results[0])
	}
	_, isBody := node.(*ast.BlockStmt)
	return isBody || !isStatement(node)
}

// isOwnPart tests whether a node within root lies outside the branches, which are sites of their own.
func isOwnPart(root, node ast.Node) bool {
	_, body := openBranch(root)
	_, isBlock := node.(*ast.BlockStmt)
	_, isIf := node.(*ast.IfStmt)
	return !isBlock && (!isIf || node == root) && !slices.ContainsFunc(body, func(s ast.Stmt) bool { return s == node })
}
