// A search could report "holds" for a broken library if a patch kept state that the driver does not
// save, or were nondeterministic. This file lists every such construct in both libraries, and
// rejects those that only the patched one has.

package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strings"
)

const (
	stateLimit  = "new state must be an integer, bool or string field of the raft struct"
	randomLimit = "the only supported source of nondeterminism is globalRand.Intn(r.electionTimeout)"
)

var (
	purePackage = regexp.MustCompile(`^"(bytes|cmp|encoding/binary|errors|fmt|maps|math|math/bits|slices|sort|strconv|strings|` +
		`google.golang.org/protobuf/proto|go.etcd.io/raft/v3/.*)"$`)
	scalarType = regexp.MustCompile(`^(bool|string|u?int(8|16|32|64)?)$`)
)

// A construct is a piece of code that a patch must not add. Equal keys mean equal code.
type construct struct {
	key, problem string
	position     token.Position
	// If the construct is a field, these are the names of its struct and of itself.
	owner, name string
}

// checkLimits reports the first construct that the patch adds. A new field of Config is no problem,
// because it keeps its zero value. Those fields are returned.
func checkLimits(released, patched []*ast.File) (options []string, err error) {
	counts, owners := map[string]int{}, map[string]bool{"": true}
	for _, c := range listConstructs(released) {
		counts[c.key]++
		owners[c.owner] = true
	}
	options = []string{}
	for _, c := range listConstructs(patched) {
		// A value of a new struct type can persist only in a new field or variable, which is rejected.
		if counts[c.key]--; counts[c.key] >= 0 || !owners[c.owner] {
			continue
		}
		if c.owner != "raft.Config" {
			return nil, fmt.Errorf("%s:%d: %s", c.position.Filename, c.position.Line, c.problem)
		}
		options = append(options, c.name)
	}
	return options, nil
}

func listConstructs(files []*ast.File) (constructs []construct) {
	for _, file := range files {
		add := func(node ast.Node, owner, subject, limit string) {
			position := positions.Position(node.Pos())
			constructs = append(constructs, construct{subject + file.Name.Name, subject + "; " + limit, position, owner, formatCode(node)})
		}
		for _, declaration := range file.Decls {
			// The driver steps a RawNode, so changes to the goroutine of Node are reported as never run.
			if function, ok := declaration.(*ast.FuncDecl); !ok || !strings.HasPrefix(formatCode(function), "func (n *node)") {
				listInDeclaration(file.Name.Name, declaration, add)
			}
		}
	}
	return constructs
}

func listInDeclaration(packageName string, declaration ast.Decl, add func(node ast.Node, owner, subject, limit string)) {
	_, isFunction := declaration.(*ast.FuncDecl)
	group, _ := declaration.(*ast.GenDecl)
	ast.Inspect(declaration, func(node ast.Node) bool {
		switch node := node.(type) {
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
					isSaved := node.Name.Name == "raft" && scalarType.MatchString(types.ExprString(field.Type))
					for _, name := range listFieldNames(field) {
						if !isSaved {
							add(name, packageName+"."+node.Name.Name, fmt.Sprintf("the patch adds the field %s to %s", name, node.Name), stateLimit)
						}
					}
				}
			}
		}
		return true
	})
}

// listFieldNames takes the type of an embedded field for its name.
func listFieldNames(field *ast.Field) []*ast.Ident {
	if len(field.Names) > 0 {
		return field.Names
	}
	return []*ast.Ident{{NamePos: field.Pos(), Name: formatCode(field.Type)}}
}
