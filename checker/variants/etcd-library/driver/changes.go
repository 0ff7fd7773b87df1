// A verdict is about a patch only if the search executed it. This file inserts a probe at each
// statement and block that a patch adds or changes, so that the checker can tell which never ran.

package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"slices"
	"strings"
)

// A site is a statement or a block. Equal keys mean equal code in the same context.
type site struct {
	File     string `json:"file"`
	Line     int    `json:"line"`
	LastLine int    `json:"lastLine"`
	key      string
	offset   int
}

// instrument returns the changed files with probes, and the site of each probe by its number.
// Every line keeps its number. Both libraries must be free of syntax errors.
func instrument(released, patched map[string]string) map[string]any {
	sources, probes := map[string]string{}, []site{}
	for _, path := range slices.Sorted(maps.Keys(patched)) {
		text := patched[path]
		if text == released[path] {
			continue
		}
		counts := map[string]int{}
		before, _ := listSites(path, released[path])
		for _, s := range before {
			counts[s.key]++
		}
		sites, copied := listSites(path, text)
		result := text[:copied] + `; import quorateRan "go.etcd.io/raft/v3/quorate_ran"`
		for _, s := range sites {
			if counts[s.key]--; counts[s.key] < 0 {
				result += text[copied:s.offset] + fmt.Sprintf("quorateRan.Probes[%d] = true;", len(probes))
				copied, probes = s.offset, append(probes, s)
				sources[path] = result + text[copied:]
			}
		}
	}
	return map[string]any{"sources": sources, "probes": probes}
}

// listSites returns the sites of a file in order, and the offset at which its package clause ends.
// The context of a block is its first line, so a changed condition changes the branch. That of a
// statement is the first line of its predecessor, so a deletion changes the statement after it.
func listSites(path, text string) (sites []site, header int) {
	files, lines := token.NewFileSet(), strings.Split(text, "\n")
	file, _ := parser.ParseFile(files, path, text, parser.SkipObjectResolution)
	add := func(node, context ast.Node, at token.Pos) {
		first, _, _ := strings.Cut(lines[files.Position(context.Pos()).Line-1], "//")
		key := fmt.Sprint(strings.Fields(first), formatCode(node))
		line, lastLine := files.Position(node.Pos()).Line, files.Position(node.End()).Line
		sites = append(sites, site{path, line, lastLine, key, files.Position(at).Offset})
	}
	for node := range ast.Preorder(file) {
		var list []ast.Stmt
		var start token.Pos
		switch node := node.(type) {
		case *ast.BlockStmt:
			list, start = node.List, node.Lbrace
		case *ast.CaseClause:
			list, start = node.Body, node.Colon
		}
		if !start.IsValid() || len(list) > 0 && isClause(list[0]) {
			continue
		}
		add(node, node, start+1)
		for i := 1; i < len(list); i++ {
			add(list[i], list[i-1], list[i].Pos())
		}
	}
	slices.SortStableFunc(sites, func(a, b site) int { return a.offset - b.offset })
	return sites, files.Position(file.Name.End()).Offset
}

func isClause(statement ast.Stmt) bool {
	switch statement.(type) {
	case *ast.CaseClause, *ast.CommClause:
		return true
	}
	return false
}
