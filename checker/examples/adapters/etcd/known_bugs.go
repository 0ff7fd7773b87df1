// This file tags the steps at which a publicly known bug of v3.7.0 triggers.
//
// With `--known known`, quorate ignores failures that have the same tag as a saved run in that folder. So
// each condition must be as narrow as its bug. For example, a tag on every read of a single voter would
// also hide a new bug in those reads.

package main

import pb "go.etcd.io/raft/v3/raftpb"

// tagUnconfirmedRead is called just before the library gets a read.
//
// If the cluster has one voter, a leader serves reads from its commit index without asking anyone. That
// is wrong in two cases, which commits 3009105 and b8a3280 of etcd-io/raft fix.
func (m *member) tagUnconfirmedRead() {
	members, status := m.libraryMembers, m.node.BasicStatus()
	if !m.isLeader() || len(members.Voters) != 1 || len(members.VotersOutgoing) > 0 {
		return
	}
	// The one voter is another member, which can elect itself and commit newer writes.
	if members.Voters[0] != m.host.ID {
		m.host.Tag("removed leader reads")
		return
	}
	// The leader has not yet committed an entry of its own term, so its commit index may be too low. That
	// matters only if an earlier leader has left an entry beyond it.
	if next := status.GetCommit() + 1 - m.firstIndex; next < uint64(len(m.terms)) && m.terms[next] < status.GetTerm() {
		m.host.Tag("sole voter reads early")
	}
}

// tagChangeAfterSnapshot is called just before the library applies a membership change.
//
// If the library has restored a later snapshot since it handed us the entry, it applies the old change on
// top of the snapshot's membership. See https://github.com/etcd-io/etcd/issues/11510.
//
// The result can be a wrong membership, a panic or a stuck cluster. A saved run suppresses only one such
// symptom, so the folder has several for this bug.
func (m *member) tagChangeAfterSnapshot(change *pb.Entry) {
	if change.GetIndex() <= m.restoredIndex {
		m.host.Tag("change applied after snapshot")
	}
}
