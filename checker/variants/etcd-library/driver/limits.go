// A search could report "holds" for a broken library if a patch kept state that the driver does not
// save, were nondeterministic, or changed code that the driver never runs. This file lists every
// such construct in both libraries, and rejects those that only the patched one has.

package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const (
	stateLimit  = "new state must be an integer, bool or string field of the raft struct"
	randomLimit = "the only supported source of nondeterminism is globalRand.Intn(r.electionTimeout)"
	bypassLimit = "the driver steps a RawNode and draws the timeouts itself, so it cannot check this change"
)

var (
	purePackage = regexp.MustCompile(`^"(bytes|cmp|encoding/binary|errors|fmt|maps|math|math/bits|slices|sort|strconv|strings|` +
		`google.golang.org/protobuf/proto|go.etcd.io/raft/v3/.*)"$`)
	scalarType = regexp.MustCompile(`^(bool|string|u?int(8|16|32|64)?)$`)
)

// A construct is a piece of code that a patch must not add or change. Equal keys mean equal code.
type construct struct {
	key, problem string
	position     token.Position
	// owner is the struct that declares the construct, if it is a field.
	owner string
}

// checkLimits reads the source texts of both libraries by path, and reports the first problem.
// If there is none, it writes the result of instrument.
func checkLimits(in io.Reader, out io.Writer) error {
	var sources struct{ Released, Patched map[string]string }
	if err := json.NewDecoder(in).Decode(&sources); err != nil {
		return err
	}
	released, err := listConstructs(sources.Released)
	if err != nil {
		return err
	}
	counts, owners := map[string]int{}, map[string]bool{"": true}
	for _, c := range released {
		counts[c.key]++
		owners[c.owner] = true
	}
	patched, err := listConstructs(sources.Patched)
	if err != nil {
		return err
	}
	for _, c := range patched {
		// A value of a new struct type can persist only in a new field or variable, which is rejected.
		if counts[c.key]--; counts[c.key] < 0 && owners[c.owner] {
			return fmt.Errorf("%s:%d: %s", c.position.Filename, c.position.Line, c.problem)
		}
	}
	return json.NewEncoder(out).Encode(instrument(sources.Released, sources.Patched))
}

// formatCode returns the words of a node's code, without comments.
func formatCode(node ast.Node) []string {
	var code strings.Builder
	printer.Fprint(&code, token.NewFileSet(), node)
	return strings.Fields(code.String())
}

func listConstructs(sources map[string]string) (constructs []construct, err error) {
	files := token.NewFileSet()
	for _, path := range slices.Sorted(maps.Keys(sources)) {
		file, err := parser.ParseFile(files, path, sources[path], parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		add := func(node ast.Node, owner, subject, limit string) {
			key := fmt.Sprint(path, subject, formatCode(node))
			constructs = append(constructs, construct{key, subject + "; " + limit, files.Position(node.Pos()), owner})
		}
		for _, declaration := range file.Decls {
			listInDeclaration(path, declaration, add)
		}
	}
	return constructs, nil
}

func listInDeclaration(path string, declaration ast.Decl, add func(node ast.Node, owner, subject, limit string)) {
	_, isFunction := declaration.(*ast.FuncDecl)
	group, _ := declaration.(*ast.GenDecl)
	ast.Inspect(declaration, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			if path == "node.go" || path == "bootstrap.go" || node.Name.Name == "Intn" {
				add(node, "", "the patch changes "+node.Name.Name, bypassLimit)
			}
		case *ast.ImportSpec:
			if !purePackage.MatchString(node.Path.Value) {
				add(node, "", "the patch imports "+node.Path.Value, randomLimit)
			}
		case *ast.GoStmt, *ast.SelectStmt:
			add(node, "", "the patch uses concurrency", randomLimit)
		case *ast.SelectorExpr:
			name := types.ExprString(node)
			if strings.HasPrefix(name, "rand.") || strings.HasPrefix(name, "time.") || node.Sel.Name == "Intn" && name != "globalRand.Intn" {
				add(node, "", "the patch uses "+name, randomLimit)
			}
		case *ast.ValueSpec:
			isError := len(node.Values) == 1 && strings.HasPrefix(types.ExprString(node.Values[0]), "errors.New(")
			for _, name := range node.Names {
				if !isFunction && group.Tok == token.VAR && name.Name != "_" && !isError {
					add(name, "", "the patch adds the package variable "+name.Name, stateLimit)
				}
			}
		case *ast.TypeSpec:
			if structType, ok := node.Type.(*ast.StructType); ok {
				for _, field := range structType.Fields.List {
					if node.Name.Name != "raft" || !scalarType.MatchString(types.ExprString(field.Type)) {
						add(field.Type, node.Name.Name, fmt.Sprintf("the patch adds the field %s to %s", field.Names, node.Name), stateLimit)
					}
				}
			}
		}
		return true
	})
}
