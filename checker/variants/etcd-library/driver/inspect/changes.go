// A verdict is about a patch only if the search executed it. This file lists the sites that a patch
// adds or removes, and marks those that no search of the model can put to the test.

package main

import (
	"go/ast"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// missingFeatures recognizes what the model lacks by the library's names. Such code may run, but
// never in the states for which it exists.
var missingFeatures = []struct {
	name    string
	pattern *regexp.Regexp
}{
	{"asynchronous storage", regexp.MustCompile(`(?i)async|AfterAppend|OnAdvance|Storage(Append|Apply)|InProgress|stable(Snap)?To|truncateAndAppend`)},
	{"joint consensus", regexp.MustCompile(`(?i)joint|outgoing|AutoLeave|LearnersNext|Voters\[`)},
	{"delayed application", regexp.MustCompile(`(?i)applied|applying`)},
	{"limits in bytes", regexp.MustCompile(`(?i)uncommitted\w*Size|max\w*Bytes|limitSize`)},
}

var (
	// A string names nothing, and a struct literal sets the fields of every feature.
	literal = regexp.MustCompile(`"(\\.|[^"\\])*"|\{\w+: .*\}`)
	call    = regexp.MustCompile(`(\w+)\(`)
)

func findFeature(code ...string) string {
	names := literal.ReplaceAllString(strings.Join(code, "\n"), "")
	for _, feature := range missingFeatures {
		if feature.pattern.MatchString(names) {
			return feature.name
		}
	}
	return ""
}

// listChanges compares the libraries function by function, so a function may move to another file.
func listChanges(released, patched []site) (added, removed []site) {
	functions := map[string][2][]site{}
	for side, sites := range [][]site{released, patched} {
		for _, s := range slices.DeleteFunc(sites, func(s site) bool { return s.isIncidental }) {
			s.Feature = findFeature(append([]string{s.function, s.code, s.parameterTypes}, s.conditions...)...)
			versions := functions[s.function]
			versions[side] = append(versions[side], s)
			functions[s.function] = versions
		}
	}
	added, removed = []site{}, []site{}
	guards := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(functions)) {
		before, after := diff(functions[name][0], functions[name][1])
		// A new operand may be a mere precaution, and the capacity of a slice is invisible to Raft.
		added = append(added, slices.DeleteFunc(after, func(s site) bool { return !isStatement(s.node) })...)
		removed = append(removed, slices.DeleteFunc(before, dependsOnCapacity)...)
		for _, s := range functions[name][0] {
			if _, isIf := s.node.(*ast.IfStmt); isIf && len(s.conditions) == 0 && findFeature(s.code) != "" {
				guards[name[strings.LastIndexAny(name, "./")+1:]] = findFeature(s.code)
			}
		}
	}
	// A patch that stops calling a function also removes the checks that this function makes.
	for i, s := range removed {
		for _, match := range call.FindAllStringSubmatch(s.code, -1) {
			isKept := slices.ContainsFunc(added, func(other site) bool { return strings.Contains(other.code, match[0]) })
			if removed[i].Feature == "" && !isKept {
				removed[i].Feature = guards[match[1]]
			}
		}
	}
	return added, removed
}

func dependsOnCapacity(s site) bool {
	return len(s.conditions) > 0 && strings.Contains(s.conditions[len(s.conditions)-1], "cap(")
}

// diff returns the sites that are not in a longest common subsequence.
func diff(before, after []site) (removed, added []site) {
	// common[i][j] is the length of that subsequence for before[i:] and after[j:].
	common := make([][]int, len(before)+1)
	for i := len(before); i >= 0; i-- {
		common[i] = make([]int, len(after)+1)
		for j := len(after) - 1; j >= 0 && i < len(before); j-- {
			common[i][j] = max(common[i+1][j], common[i][j+1])
			if isSame(before[i], after[j]) {
				common[i][j] = common[i+1][j+1] + 1
			}
		}
	}
	i, j := 0, 0
	for i < len(before) {
		if j < len(after) && isSame(before[i], after[j]) {
			i, j = i+1, j+1
		} else if j == len(after) || common[i+1][j] >= common[i][j+1] {
			if len(after) > 0 {
				before[i].Successor = &after[min(j, len(after)-1)]
			}
			removed, i = append(removed, before[i]), i+1
		} else {
			added, j = append(added, after[j]), j+1
		}
	}
	return removed, append(added, after[j:]...)
}

// isSame tests whether two operands are equal, or two statements and their nearest conditions.
func isSame(a, b site) bool {
	nearest := func(s site) []string { return s.conditions[max(0, len(s.conditions)-1):] }
	return a.code == b.code && isStatement(a.node) == isStatement(b.node) &&
		(!isStatement(a.node) || slices.Equal(nearest(a), nearest(b)))
}
