// Package ran records which probes of ../../inspect/sites.go a step has passed.
package ran

// maxProbes ends a step that would loop forever. A step of the release passes a few thousand.
const maxProbes = 2_000_000

var (
	// lastStep has the number of the last step that passed each probe.
	lastStep     [1 << 16]int
	step, passed int
)

// BeginStep forgets the probes that have been passed.
func BeginStep() { step, passed = step+1, 0 }

// ListPassed returns the positions of those probes that the current step has passed.
func ListPassed(probes []int) []int {
	positions := []int{}
	for i, probe := range probes {
		if lastStep[probe] == step {
			positions = append(positions, i)
		}
	}
	return positions
}

// At is the probe of a statement or a branch.
func At(probe int) {
	lastStep[probe] = step
	if passed++; passed == maxProbes {
		panic("the step does not end")
	}
}

// If is the probe of an operand, which it returns. It is passed if the operand has the deciding value.
func If[Bool ~bool](probe int, deciding bool, operand Bool) Bool {
	if bool(operand) == deciding {
		At(probe)
	}
	return operand
}
