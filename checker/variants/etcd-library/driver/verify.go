// The driver rebuilds a node from its saved state before every step of a search. Any state that the
// driver does not save would be reset each time, and the search could then report "holds" for a
// broken library. verifyLayout and verifyRestore guard against this.

package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"math/rand"
	"path/filepath"
	"regexp"
	"strings"

	"go.etcd.io/etcd/raft"
)

// knownLayout lists the struct fields and package variables of etcd 3.4.23, with one line per
// struct or package.
//
//go:embed layout.txt
var knownLayout string

// A declaration is a struct field or a package variable. Its owner is "<package>.<Type>" for a
// field, and "<package>.var" for a variable.
type declaration struct{ owner, name, typeName string }

func (d declaration) String() string { return strings.TrimSpace(d.name + " " + d.typeName) }

var knownDeclarations = parseKnownLayout()

func parseKnownLayout() map[string]map[string]bool {
	known := map[string]map[string]bool{}
	for _, line := range strings.Split(knownLayout, "\n") {
		owner, members, _ := strings.Cut(line, ": ")
		known[owner] = map[string]bool{}
		for _, member := range strings.Split(members, "; ") {
			known[owner][member] = true
		}
	}
	return known
}

// init registers the fields that a patch has added to the raft struct, so that they are saved.
func init() {
	known := map[string]bool{}
	for member := range knownDeclarations["raft.raft"] {
		name, _, _ := strings.Cut(member, " ")
		known[name] = true
	}
	raft.ProbeSaveFieldsExcept(known)
}

// verifyLayout rejects package variables and struct fields that are not listed in knownLayout,
// except for scalar fields of the raft struct. New struct types need no check: their values can
// persist only in a new field or variable, which is itself rejected.
func verifyLayout() error {
	declarations, err := readDeclarations()
	scalar := regexp.MustCompile(`^(bool|string|u?int(8|16|32|64)?)$`)
	for _, d := range declarations {
		known, isKnownOwner := knownDeclarations[d.owner]
		if known[d.String()] || d.owner == "raft.raft" && scalar.MatchString(d.typeName) {
			continue
		}
		const expected = "new state must be an integer, bool or string field of the raft struct"
		if strings.HasSuffix(d.owner, ".var") {
			return fmt.Errorf("unknown package variable %q; %s", d, expected)
		}
		if isKnownOwner {
			return fmt.Errorf("unknown field %q in %s; %s", d, d.owner, expected)
		}
	}
	return err
}

func printLayout() error {
	declarations, err := readDeclarations()
	owners, members := []string{}, map[string][]string{}
	for _, d := range declarations {
		if members[d.owner] == nil {
			owners = append(owners, d.owner)
		}
		members[d.owner] = append(members[d.owner], d.String())
	}
	for _, owner := range owners {
		fmt.Printf("%s: %s\n", owner, strings.Join(members[owner], "; "))
	}
	return err
}

// readDeclarations parses the library's packages in and below the working directory.
func readDeclarations() (declarations []declaration, err error) {
	ignored := regexp.MustCompile(`_test\.go$|^rafttest/|^quorate_probe\.go$`)
	err = filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || ignored.MatchString(path) {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			return err
		}
		for _, decl := range file.Decls {
			if group, ok := decl.(*ast.GenDecl); ok && group.Tok != token.CONST {
				for _, spec := range group.Specs {
					declarations = append(declarations, listDeclarations(file.Name.Name, spec)...)
				}
			}
		}
		return nil
	})
	return declarations, err
}

func listDeclarations(pkg string, spec ast.Spec) (declarations []declaration) {
	switch spec := spec.(type) {
	case *ast.ValueSpec:
		isError := len(spec.Values) == 1 && strings.HasPrefix(types.ExprString(spec.Values[0]), "errors.New(")
		for _, name := range spec.Names {
			if name.Name != "_" && !isError {
				declarations = append(declarations, declaration{pkg + ".var", name.Name, ""})
			}
		}
	case *ast.TypeSpec:
		structType, ok := spec.Type.(*ast.StructType)
		if !ok {
			return nil
		}
		for _, field := range structType.Fields.List {
			owner, typeName := pkg+"."+spec.Name.Name, types.ExprString(field.Type)
			if len(field.Names) == 0 {
				declarations = append(declarations, declaration{owner, "", typeName})
			}
			for _, name := range field.Names {
				declarations = append(declarations, declaration{owner, name.Name, typeName})
			}
		}
	}
	return declarations
}

// verifyRestore takes random walks on live nodes and repeats every step on a restored node. This
// detects unsaved state that verifyLayout cannot see, such as a closure or a new use of an unsaved
// field.
func verifyRestore() error {
	const walks, steps, electionTick = 8, 400, 5
	for seed := int64(0); seed < walks; seed++ {
		random := rand.New(rand.NewSource(seed))
		start := header{Raft: libraryVersion, Config: config{
			IDs: []uint64{1, 2, 3}, ElectionTick: electionTick, HeartbeatTick: 1,
			CheckQuorum: true, PreVote: seed%2 == 0, MaxInflight: 256,
		}}
		for _, id := range start.Config.IDs {
			start.Initial = append(start.Initial,
				raft.ProbeState{ID: id, State: "StateFollower", RandomizedElectionTimeout: electionTick})
		}
		live, err := newTrace(start)
		if err != nil {
			return err
		}
		saved, inFlight := live.header.Initial, []message{}
		for step := 0; step < steps; step++ {
			next := action{Type: "tick", Node: uint64(1 + random.Intn(3))}
			next.Draws = []int{electionTick + random.Intn(electionTick)}
			start.InFlight = nil
			switch choice := random.Intn(50); {
			case choice == 0:
				next.Type, next.Advance = "restart", new(int)
			case choice == 1:
				next.Type = "propose"
			case choice < 42 && len(inFlight) > 0:
				m := inFlight[0]
				inFlight = inFlight[1:]
				if isolated := uint64(step / 60 % 4); m.From == isolated || m.To == isolated || live.nodes[m.To] == nil {
					continue
				}
				next.Type, next.Node, next.MsgID, start.InFlight = "deliver", m.To, m.ID, []message{m}
			}
			expected := live.runAction(next)
			start.Initial, next.MsgID = saved[next.Node-1:next.Node], 1
			start.Initial[0].ID = next.Node
			actual := new(session).handle(request{start, &next})
			if describeEffect(actual) != describeEffect(expected) {
				return fmt.Errorf("a restored node differs from a live one after a %s: %s instead of %s",
					next.Type, describeEffect(actual), describeEffect(expected))
			}
			line, ok := expected.(actionLine)
			if !ok || line.After == nil {
				break
			}
			saved[next.Node-1], inFlight = *line.After, append(inFlight, line.Sent...)
		}
	}
	return nil
}

// describeEffect returns the state and messages after a step, without the message IDs.
func describeEffect(result response) string {
	if line, ok := result.(actionLine); ok {
		sent := append([]message{}, line.Sent...)
		for i := range sent {
			sent[i].ID = 0
		}
		result = []interface{}{line.After, sent, line.Panic}
	}
	text, _ := json.Marshal(result)
	return string(text)
}
