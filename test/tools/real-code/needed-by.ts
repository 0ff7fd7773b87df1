/**
 * For each move of the random runs and each fault of the sweep, a bug that fewer runs show without it. A move
 * that is a single command has no row, since each command that an adapter lists must be given.
 *
 * Each half of the search is measured alone, since the other would often find the bug first. A bug is one of
 * planted-bugs.ts or openraft-bugs.ts, or else a switch of the textbook Raft. The counts are small, so compare
 * several seeds.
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
