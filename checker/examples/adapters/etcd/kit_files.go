//go:build go1.27

// This file simulates files whose writes are not durable until they are synced.
//
// Suppose that a member has appended entries 4 and 5 to a file, and has synced neither. What its next
// start finds depends on the fault:
//
//	restart      a power loss           neither entry
//	crash        a process crash        both entries, which are still unsynced
//	tornRestart  a partial power loss   neither, entry 4 or both, but not 5 alone

package main

import "slices"

// File is an append-only list of records, such as a write-ahead log. Its records reach the disk in
// order. Different files are independent of each other.
type File[M, Record any] struct {
	host *Host[M]
	name string
}

// OpenFile returns the member's file with this name, which is empty at first and survives restarts.
func OpenFile[Record, M any](host *Host[M], name string) File[M, Record] {
	return File[M, Record]{host, name}
}

// Records returns all records of the file, whether or not they are synced.
func (f File[M, Record]) Records() []Record {
	f.host.lock()
	defer f.host.mutex.Unlock()
	var records []Record
	for _, write := range f.host.machine.files.writes {
		if write.file == f.name {
			records = append(records, write.record.(Record))
		}
	}
	return records
}

// Append adds a record without syncing it. Do not modify the record afterwards.
func (f File[M, Record]) Append(record Record) {
	f.host.lock()
	defer f.host.mutex.Unlock()
	files := &f.host.machine.files
	files.writes = append(files.writes, fileWrite{file: f.name, record: record})
}

// Sync submits a job that makes the file's current records durable, and then calls end.
func (f File[M, Record]) Sync(job Job, end func(err error)) {
	job.Queue = f.name
	count := len(f.host.machine.files.writes)
	f.host.Submit(job, func(err error) {
		if err == nil {
			f.host.machine.files.markSynced(f.name, count)
		}
		end(err)
	})
}

// AwaitSync is like Sync, but blocks until the job has completed. It needs a Tick.
func (f File[M, Record]) AwaitSync(job Job) error {
	return f.host.awaitEnd(func(end func(error)) { f.Sync(job, end) })
}

// fileSystem has the writes to all files of one member, oldest first.
type fileSystem struct{ writes []fileWrite }

type fileWrite struct {
	file     string
	record   any
	isSynced bool
}

// markSynced syncs those of the first count writes that belong to the file.
func (s *fileSystem) markSynced(file string, count int) {
	for i := range s.writes[:count] {
		if s.writes[i].file == file {
			s.writes[i].isSynced = true
		}
	}
}

// applyFault decides the outcome of each unsynced write when the command op restarts the member.
func (s *fileSystem) applyFault(op Op, arg uint64) {
	if op == OpCrash {
		return
	}
	var keptMask uint64
	if op == OpTornRestart {
		keptMask = arg
	}

	var kept []fileWrite
	var filesWithLoss []string
	for _, write := range s.writes {
		if !write.isSynced {
			write.isSynced = keptMask&1 == 1 && !slices.Contains(filesWithLoss, write.file)
			keptMask >>= 1
		}
		if write.isSynced {
			kept = append(kept, write)
		} else {
			filesWithLoss = append(filesWithLoss, write.file)
		}
	}
	s.writes = kept
}
