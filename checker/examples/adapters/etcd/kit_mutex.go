//go:build go1.27 && idlemutex

// This optional file is for libraries that hold a mutex while they wait for a peer or for the disk.
//
// For example, one goroutine locks the log and waits for a stalled write, while a second one waits for
// that lock. The member is idle, but synctest does not count a wait for a mutex as durable, so the kit
// cannot continue, and reports the second goroutine.
//
// Go has no API to change that. This file changes the runtime's table of durable waits instead, which
// the linker allows only with a flag:
//
//	go build -tags idlemutex -ldflags=-checklinkname=0

package main

import (
	"strings"
	"unsafe"
)

// Both variables are arrays in the runtime, indexed by the reason for which a goroutine waits.
var (
	//go:linkname firstWaitReason runtime.waitReasonStrings
	firstWaitReason string
	//go:linkname firstIsDurable runtime.isIdleInSynctest
	firstIsDurable bool
)

func init() {
	// The runtime lists sync.Mutex.Lock, sync.RWMutex.RLock and sync.RWMutex.Lock within this many reasons.
	const count = 32
	isDurable, found := unsafe.Slice(&firstIsDurable, count), 0
	for i, reason := range unsafe.Slice(&firstWaitReason, count) {
		if strings.Contains(reason, "Mutex.") {
			isDurable[i] = true
			found++
		}
	}
	if found != 3 {
		panic("the build tag idlemutex does not support this release of Go")
	}
}
