// Package ran records which probes of ../../changes.go a step has passed.
package ran

// Probes has the number of each such probe as a key.
var Probes = map[int]bool{}
