// This file resolves the identifiers of both libraries with Go's type checker.

package main

import (
	"go/ast"
	"go/types"
	"os"
	"path"
)

const modulePath = "go.etcd.io/raft/v3"

var (
	resolved = types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}, Types: map[ast.Expr]types.TypeAndValue{}}
	// owners has the name of the type of each field, method and protobuf constant.
	owners = map[types.Object]string{}
	// definitions has the body of each function, and the first value of each local variable.
	definitions = map[types.Object]ast.Node{}
	// releasedNames has those of owners, as "Type.name", that no patch has added. limits.go vets the others.
	releasedNames = map[string]bool{}
)

// An importer checks the packages of one library. Other packages hold none of its state, so they
// stay unresolved, and errors are left to the compiler.
type importer struct {
	files    map[string][]*ast.File
	packages map[string]*types.Package
}

func (i importer) Import(name string) (*types.Package, error) {
	if files := i.files[name]; files != nil {
		delete(i.files, name)
		i.packages[name], _ = (&types.Config{Importer: i, Error: func(error) {}}).Check(name, positions, files, &resolved)
	}
	if i.packages[name] == nil {
		return nil, os.ErrNotExist
	}
	return i.packages[name], nil
}

func resolve(files []*ast.File) {
	library := importer{map[string][]*ast.File{}, map[string]*types.Package{}}
	for _, file := range files {
		name := path.Join(modulePath, path.Dir(positions.Position(file.Pos()).Filename))
		library.files[name] = append(library.files[name], file)
	}
	for name := range library.files {
		library.Import(name)
	}
	for _, file := range files {
		ast.PreorderStack(file, nil, func(node ast.Node, stack []ast.Node) bool {
			if name, ok := node.(*ast.Ident); ok && resolved.Defs[name] != nil {
				recordDefinition(resolved.Defs[name], stack)
			}
			return true
		})
	}
}

func recordDefinition(object types.Object, stack []ast.Node) {
	if len(stack) > 3 {
		if owner, ok := stack[2].(*ast.TypeSpec); ok {
			owners[object] = owner.Name.Name
		}
	}
	switch parent := stack[len(stack)-1].(type) {
	case *ast.FuncDecl:
		if definitions[object] = parent.Body; parent.Recv != nil {
			owners[object] = nameType(resolved.TypeOf(parent.Recv.List[0].Type))
		}
	case *ast.AssignStmt:
		definitions[object] = parent
	case *ast.ValueSpec:
		if _, isConstant := object.(*types.Const); isConstant && object.Pkg().Name() == "raftpb" {
			owners[object] = nameType(object.Type())
		}
	}
}

func nameType(t types.Type) string {
	if named, ok := t.(*types.Named); ok {
		return named.Obj().Name()
	}
	return ""
}
