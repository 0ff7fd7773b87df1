// This file finds the sites of a library, and inserts a probe at each of them.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A site is a statement, the start of a branch, or an operand of && or ||. An operand has run once
// it has decided its condition.
type site struct {
	File string `json:"file"`
	Line int    `json:"line"`
	// OuterLines are the first lines of the function and the statements that contain the site.
	OuterLines []int `json:"outerLines"`
	Probe      int   `json:"probe"`
	// Feature names the part of the library to which the site belongs, if the model lacks that.
	Feature string `json:"feature,omitempty"`
	// Successor is the site of the patched library that takes the place of a removed one.
	Successor *site `json:"successor,omitempty"`
	node      ast.Node
	function  string
	// code omits the bodies of branches. conditions has the code of those around the site.
	code       string
	conditions []string
	// parameterTypes are the types of those parameters of the function that the code uses.
	parameterTypes string
	// isIncidental marks code that is no part of the protocol.
	isIncidental bool
}

var (
	incidentalFunction = regexp.MustCompile(`\b(String|MarshalJSON|[dD]escribe\w*|Config\.validate)$`)
	// A panic that runs is a counterexample, so an assertion is not expected to run.
	incidentalCall = regexp.MustCompile(`^(defer )?(panic\(|trace[A-Z]|(\w+\.)*(logger|l|getLogger\(\))\.(Debug|Info|Warning|Error|Fatal|Panic)f?\()`)
	word           = regexp.MustCompile(`\w+`)
	nestedLine     = regexp.MustCompile(`\n(\t|case |default:).*`)
)

// instrument inserts the probes into the texts, and returns their sites. Every line keeps its number.
func instrument(files []*ast.File, texts sources) (sites []site) {
	type insertion struct {
		at   token.Pos
		text string
	}
	for _, file := range files {
		insertions := []insertion{{file.Name.End(), `; import quorateRan "go.etcd.io/raft/v3/quorate_ran"`}, {file.End(), "; var _ = quorateRan.At"}}
		ast.PreorderStack(file, nil, func(node ast.Node, stack []ast.Node) bool {
			if len(stack) < 2 {
				_, isFunction := node.(*ast.FuncDecl)
				return isFunction || node == file
			}
			parent, probe := stack[len(stack)-1], fmt.Sprintf("quorateRan.At(%d);", len(sites))
			if start, _ := openBranch(node); start.IsValid() {
				insertions = append(insertions, insertion{start + 1, probe})
			} else if _, siblings := openBranch(parent); slices.ContainsFunc(siblings, func(s ast.Stmt) bool { return s == node }) {
				insertions = append(insertions, insertion{node.Pos(), probe})
			} else if isCondition(parent) && !isCondition(node) {
				isOr := parent.(*ast.BinaryExpr).Op == token.LOR
				insertions = append(insertions, insertion{node.Pos(), fmt.Sprintf("quorateRan.If(%d, %t, ", len(sites), isOr)}, insertion{node.End(), ")"})
			} else {
				return true
			}
			sites = append(sites, describeSite(node, stack, len(sites)))
			return true
		})
		slices.SortStableFunc(insertions, func(a, b insertion) int { return int(a.at - b.at) })
		name := positions.Position(file.Pos()).Filename
		result, copied := strings.Builder{}, 0
		for _, next := range insertions {
			offset := positions.Position(next.at).Offset
			result.WriteString(texts[name][copied:offset] + next.text)
			copied = offset
		}
		texts[name] = result.String() + texts[name][copied:]
	}
	return sites
}

// describeSite takes the ancestors of the node, of which the first two are its file and its function.
func describeSite(node ast.Node, stack []ast.Node, probe int) site {
	position, function := positions.Position(node.Pos()), stack[1].(*ast.FuncDecl)
	s := site{File: position.Filename, Line: position.Line, function: function.Name.Name, Probe: probe, node: node}
	if function.Recv != nil {
		s.function = strings.TrimPrefix(formatCode(function.Recv.List[0].Type), "*") + "." + s.function
	}
	s.function = path.Dir(s.File) + "/" + s.function
	s.isIncidental = incidentalFunction.MatchString(s.function) || isIncidental(node)
	for _, outer := range stack[1:] {
		s.OuterLines = append(s.OuterLines, positions.Position(outer.Pos()).Line)
		if _, isBlock := outer.(*ast.BlockStmt); !isBlock && isStatement(outer) {
			s.conditions = append(s.conditions, formatOwnCode(outer))
		}
	}
	if _, isBlock := node.(*ast.BlockStmt); !isBlock {
		s.code = formatOwnCode(node)
	}
	words := word.FindAllString(s.code, -1)
	for _, parameter := range function.Type.Params.List {
		if slices.ContainsFunc(parameter.Names, func(name *ast.Ident) bool { return slices.Contains(words, name.Name) }) {
			s.parameterTypes += formatOwnCode(parameter.Type) + " "
		}
	}
	return s
}

var ownCodes = map[ast.Node]string{}

func formatOwnCode(node ast.Node) string {
	if ownCodes[node] == "" {
		ownCodes[node] = nestedLine.ReplaceAllString(formatCode(node), "")
	}
	return ownCodes[node]
}

// openBranch returns the position of the token that opens a branch, and the statements of the branch.
func openBranch(node ast.Node) (token.Pos, []ast.Stmt) {
	switch node := node.(type) {
	case *ast.CaseClause:
		return node.Colon, node.Body
	case *ast.CommClause:
		return node.Colon, node.Body
	case *ast.BlockStmt:
		// The body of a switch holds nothing but its branches.
		if !slices.ContainsFunc(node.List, isClause) {
			return node.Lbrace, node.List
		}
	}
	return token.NoPos, nil
}

func isClause(statement ast.Stmt) bool {
	switch statement.(type) {
	case *ast.CaseClause, *ast.CommClause:
		return true
	}
	return false
}

func isStatement(node ast.Node) bool {
	_, ok := node.(ast.Stmt)
	return ok
}

func isCondition(node ast.Node) bool {
	binary, ok := node.(*ast.BinaryExpr)
	return ok && (binary.Op == token.LAND || binary.Op == token.LOR)
}

// isIncidental tests whether a statement or a branch only logs, traces or panics.
func isIncidental(node ast.Node) bool {
	if _, body := openBranch(node); len(body) > 0 {
		return !slices.ContainsFunc(body, func(statement ast.Stmt) bool { return !isIncidental(statement) })
	}
	return incidentalCall.MatchString(formatOwnCode(node))
}
