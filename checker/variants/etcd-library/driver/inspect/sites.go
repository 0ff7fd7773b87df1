// This file finds the sites of a library, and inserts a probe at each of them.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
)

// A site is a statement, the start of a branch, an operand of && or ||, or a package-level value.
// An operand has run once it has decided its condition.
type site struct {
	File string `json:"file"`
	Line int    `json:"line"`
	// OuterLines are the first lines of the function and the statements that contain the site.
	OuterLines []int `json:"outerLines"`
	Probe      int   `json:"probe"`
	// Uncovered names something that the site touches, but the driver does not cover.
	Uncovered string `json:"uncovered,omitempty"`
	// Successor is the site of the patched library that takes the place of a removed one.
	Successor *site `json:"successor,omitempty"`
	node      ast.Node
	function  string
	// code omits the bodies of branches. conditions has the code of those around the site.
	code       string
	conditions []string
	// outer has the signature and the statements around the site. declaration is its function, if any.
	outer       []ast.Node
	declaration types.Object
	// isIncidental marks code that is no part of the protocol.
	isIncidental bool
}

var (
	incidentalFunction = regexp.MustCompile(`\b(String|MarshalJSON|[dD]escribe\w*)$`)
	// A panic that runs is a counterexample, so an assertion is not expected to run.
	incidentalCall = regexp.MustCompile(`^(defer )?(panic\(|trace[A-Z]|(\w+\.)*(logger|l|getLogger\(\))\.(Debug|Info|Warning|Error|Fatal|Panic)f?\()`)
	nestedLine     = regexp.MustCompile(`\n(\t|case |default:|\} else ).*`)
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
			if _, ok := node.(*ast.ValueSpec); ok && len(stack) == 2 {
				at := positions.Position(node.Pos())
				sites = append(sites, site{File: at.Filename, Line: at.Line, OuterLines: []int{}, Probe: len(sites), node: node, code: formatCode(node)})
				return false
			} else if len(stack) < 2 {
				return true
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
	s := site{File: position.Filename, Line: position.Line, function: function.Name.Name, Probe: probe, node: node, declaration: resolved.Defs[function.Name]}
	if function.Recv != nil {
		s.function = strings.TrimPrefix(formatCode(function.Recv.List[0].Type), "*") + "." + s.function
	}
	s.function = path.Dir(s.File) + "/" + s.function
	s.isIncidental = incidentalFunction.MatchString(s.function) || isIncidental(node)
	s.outer = []ast.Node{function.Type}
	for _, outer := range stack[1:] {
		s.OuterLines = append(s.OuterLines, positions.Position(outer.Pos()).Line)
		if _, isBlock := outer.(*ast.BlockStmt); !isBlock && isStatement(outer) {
			s.outer, s.conditions = append(s.outer, outer), append(s.conditions, formatOwnCode(outer))
		}
	}
	if _, isBlock := node.(*ast.BlockStmt); !isBlock {
		s.code = formatOwnCode(node)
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
