/**
 * Names, for each feature of the search, a bug that the search finds less often without that feature.
 *
 * Every feature costs steps, so each must show that it helps. For example, the benchmark searches for the
 * bug "stale-vote" with and without "random/staleVotes", and compares the numbers of failing runs. Those
 * numbers are small, so compare several seeds. The benchmark runs random simulation and systematic fault
 * injection ("sweep") separately, because one would often find the bug before the other.
 *
 * A bug is a key of planted-bugs.ts or openraft-bugs.ts, or else a switch of the textbook Raft. A feature
 * that is a single command has no row, since the search must send every command that an adapter lists.
 */

import type { SearchFeature } from "#checker/real-code/random/features.ts";

export const neededBy: Readonly<Partial<Record<SearchFeature, string>>> = {
  "random/stalledFollower": "vote-ignores-unstable",
  "random/followUp": "figure-8",
  "random/reelectedLeader": "match-survives-term",
  "random/competingCandidates": "vote-not-synced",
  "random/repeatedRequest": "transferBlocksWrites",
  "random/staleVotes": "stale-vote",
  "random/staleAppends": "old-append-acks-log",
  "random/rareMessages": "old-snapshot-restored",
  "random/delayedFollower": "transfer-skips-log-check",
  "random/staleLeader": "read-any-ack",
  "sweep/failed job": "ignoresWriteError",
  "sweep/lost write": "first-entry-counted-early-a9f696a91",
  "sweep/partition": "old-reply-confirms-read-0240eca59",
  "sweep/process crash": "trustsPageCache",
  "sweep/read": "read-any-ack",
  "sweep/restart": "restart-drops-joint-e515a67",
  "sweep/slow job": "readsWhileStalled",
  "sweep/timeout": "campaigns-during-restore",
  "sweep/torn write": "commitInOwnFile",
  "sweep/transfer": "transfer-gets-second-vote",
};
