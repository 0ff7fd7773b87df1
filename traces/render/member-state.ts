/** Reads the log and the membership from a member's state in a trace, where members have names. */

import { isPromotable, membershipOf } from "#model/raft/membership.ts";
import type { Membership, NodeState } from "#model/raft/node.ts";
import type { PartialMemberState } from "#traces/format/election-events.ts";
import type { Named } from "#traces/format/member-names.ts";
import type { TraceMemberState } from "#traces/format/model-schema.ts";

export type HasLog = Pick<TraceMemberState, "log">;

/** Returns the entry at an index, or undefined if it is beyond the log or within its snapshot. */
export function findEntry({ log }: Partial<HasLog>, index: number) {
  if (log === undefined) return undefined;
  const { base, runs } = log;
  if (index === base.last) return { term: base.term, change: undefined };
  const run = index < base.last ? undefined : runs.find(({ last }) => index <= last);
  return run && { term: run.term, change: run.last === index ? run.change : undefined };
}

/** Returns the term of an entry, or null if the log does not have it. */
export const findTerm = (state: HasLog, index: number) => findEntry(state, index)?.term ?? null;

/** Tests whether a member is a follower that takes itself for a learner. */
export const isLearner = (name: string, state: PartialMemberState): boolean =>
  state.role === "follower" && computeMembership(state)?.learners.includes(name) === true;

/** Tests whether a member campaigns when its election timeout expires. */
export const mayCampaign = (name: string, state: TraceMemberState): boolean =>
  computeMembership(state) === undefined ||
  isPromotable({ ...state, id: name } as unknown as NodeState, { members: [] });

/** Returns the membership in effect at a member, or undefined if the membership is fixed. */
export function computeMembership(state: PartialMemberState): Named<Membership> | undefined {
  if (state.log?.base.membership === undefined) return state.reported?.membership;
  // The model only compares members with each other, so their names serve as well as their numbers.
  const named = membershipOf(state as unknown as NodeState, { members: [] }) as unknown;
  const { voters, learners, outgoing } = named as Named<Membership>;
  const sorted = { voters: voters.toSorted(), learners: learners.toSorted() };
  if (outgoing === undefined) return sorted;
  const old = { voters: outgoing.voters.toSorted(), learners: outgoing.learners.toSorted() };
  return { ...sorted, outgoing: { ...outgoing, ...old } };
}
