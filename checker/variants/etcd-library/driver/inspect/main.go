// Inspect compares a patched copy of etcd's raft library with the release. It reads a JSON object
// with the sources of both from standard input, and writes a report. ../../build.ts runs it.
package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

// sources are the texts of Go files, by relative path.
type sources map[string]string

type report struct {
	// Released and Patched have a probe at every site, whether or not the patch changes it.
	Released sources `json:"released"`
	Patched  sources `json:"patched"`
	Added    []site  `json:"added"`
	Removed  []site  `json:"removed"`
	// Options are the fields that the patch adds to Config.
	Options []string `json:"options"`
}

// incidentalFile matches the files that are no part of the protocol.
var incidentalFile = regexp.MustCompile(`^(logger|state_trace\w*)\.go$|(\.pb|_string)\.go$`)

var positions = token.NewFileSet()

func main() {
	var input struct{ Released, Patched sources }
	exitOnError(json.NewDecoder(os.Stdin).Decode(&input))
	released := parse(input.Released)
	for object, owner := range owners {
		releasedNames[owner+"."+object.Name()] = owner != ""
	}
	patched := parse(input.Patched)
	options, err := checkLimits(released, patched)
	exitOnError(err)
	before, after := instrument(released, input.Released), instrument(patched, input.Patched)
	added, removed := listChanges(before, after)
	exitOnError(json.NewEncoder(os.Stdout).Encode(report{input.Released, input.Patched, added, removed, options}))
}

func parse(library sources) (files []*ast.File) {
	for _, path := range slices.Sorted(maps.Keys(library)) {
		file, err := parser.ParseFile(positions, path, library[path], parser.SkipObjectResolution)
		exitOnError(err)
		files = append(files, file)
	}
	resolve(files)
	return slices.DeleteFunc(files, func(file *ast.File) bool { return incidentalFile.MatchString(positions.Position(file.Pos()).Filename) })
}

// formatCode returns the code of a node, without its comments and its original layout.
func formatCode(node ast.Node) string {
	var code strings.Builder
	printer.Fprint(&code, token.NewFileSet(), node)
	return code.String()
}

func exitOnError(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
