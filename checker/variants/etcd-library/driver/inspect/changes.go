// A verdict is about a patch only if the search executed it. This file lists the sites that a patch
// adds or removes, and marks those that no search of the model can put to the test.

package main

import (
	"cmp"
	"go/ast"
	"maps"
	"slices"
	"strings"
)

// listChanges compares the libraries function by function, so a function may move to another file.
func listChanges(released, patched []site) (added, removed []site) {
	functions := map[string][2][]site{}
	for side, sites := range [][]site{released, patched} {
		for _, s := range slices.DeleteFunc(sites, func(s site) bool { return s.isIncidental }) {
			versions := functions[s.function]
			versions[side] = append(versions[side], s)
			functions[s.function] = versions
		}
	}
	added, removed = []site{}, []site{}
	for _, name := range slices.Sorted(maps.Keys(functions)) {
		before, after := diff(functions[name][0], functions[name][1])
		added = append(added, slices.DeleteFunc(after, isPrecaution)...)
		removed = append(removed, slices.DeleteFunc(before, isInvisible)...)
	}
	addedCode, removedCode := joinCode(added), joinCode(removed)
	for i, s := range added {
		added[i].Uncovered = findUncovered(s, removedCode)
	}
	for i, s := range removed {
		removed[i].Uncovered = cmp.Or(findUncovered(s, addedCode), findDropped(s, addedCode))
	}
	// A value outside the functions has no probe, so it matters only by what it touches.
	isCoveredValue := func(s site) bool { return s.function == "" && s.Uncovered == "" }
	return slices.DeleteFunc(added, isCoveredValue), slices.DeleteFunc(removed, isCoveredValue)
}

func joinCode(sites []site) (code string) {
	for _, s := range sites {
		code += s.code + "\n"
	}
	return code
}

// isPrecaution tests for a new operand or a new check of the options, which need not take effect.
func isPrecaution(s site) bool {
	_, isOperand := s.node.(ast.Expr)
	_, isAssignment := s.node.(*ast.AssignStmt)
	return isOperand || s.function == "./Config.validate" && !isAssignment
}

// isInvisible tests whether removed code only named a constant, or depended on the capacity of a slice.
func isInvisible(s site) bool {
	return strings.HasPrefix(s.code, "const ") || len(s.conditions) > 0 && strings.Contains(s.conditions[len(s.conditions)-1], "cap(")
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
