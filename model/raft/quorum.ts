/**
 * Computes quorums (Raft §5.2, §5.3; etcd's package quorum). Properties do not use this module, so
 * that a mistake here cannot hide from them.
 */

import { noIndex, type LogIndex, type NodeId } from "./ids.ts";
import type { Membership, PeerProgress } from "./node.ts";
import type { EveryField } from "./update.ts";

/** Returns the size of a majority, for callers that know only the size of a fixed membership. */
export const quorumSize = (voters: number): number => Math.floor(voters / 2) + 1;

/** Returns the size of the smallest quorum. Prefer {@link hasQuorum} to counting. */
export const quorumSizeOf = ({ voters }: EveryField<Membership, "voters" | "learners">): number =>
  quorumSize(voters.length);

/** Tests whether the members that satisfy a condition include a quorum. */
export function hasQuorum(
  { voters }: EveryField<Membership, "voters" | "learners">,
  isCounted: (id: NodeId) => boolean,
): boolean {
  let count = 0;
  for (const id of voters) if (isCounted(id)) count += 1;
  return count >= quorumSize(voters.length);
}

/** Returns the highest index that a quorum has replicated (`CommittedIndex`). */
export function findQuorumMatchIndex(
  { voters }: EveryField<Membership, "voters" | "learners">,
  progress: readonly PeerProgress[],
  size = quorumSize(voters.length),
): LogIndex {
  const matches = progress.filter(({ id }) => voters.includes(id)).map(({ match }) => match);
  return matches.sort((a, b) => b - a)[size - 1] ?? noIndex;
}

/** Tests whether every quorum of one membership shares a member with every quorum of another. */
export const doQuorumsMeet = (
  { voters: a }: EveryField<Membership, "voters" | "learners">,
  { voters: b }: Membership,
): boolean => a === b || quorumSize(a.length) + quorumSize(b.length) > new Set([...a, ...b]).size;
