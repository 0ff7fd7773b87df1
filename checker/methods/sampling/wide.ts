/**
 * Draws the cluster of a wide execution: its size, its initial logs and membership, and the kinds of
 * request that it gets. Each kind is left out of most executions, because one feature often masks
 * the bugs of another (swarm testing, Groce et al., 2012).
 */

import type * as FastCheck from "fast-check";

import { defaultMemberIdentities } from "../../../model/cluster/scenarios.ts";
import type { InitialMemberSpec, Scenario } from "../../../model/cluster/scenarios.ts";
import type { VersionRules } from "../../../model/raft/rules.ts";

/** The maximum length of an initial log. Entries before these are compacted. */
const maxInitialEntries = 200;

/** The maximum lag of a member that gets one entry per append, which takes two steps per entry. */
const maxSlowLag = 10;

/** Tests whether the built-in rules serve no stale read, however the clocks drift. */
export const hasSafeReads = ({ readOnly, earlyRead, repeatedRead }: VersionRules): boolean =>
  readOnly !== "leaseBased" && earlyRead !== "answered" && repeatedRead !== "sameId";

/**
 * Generates functions that turn the bootstrap scenario into a wide one. A budget of 1 in the result
 * enables any number of requests of that kind.
 *
 * @param notableIndex - Generates the log indexes at which a step function may behave differently.
 */
export function createClusterArbitrary(
  fc: typeof FastCheck,
  rules: VersionRules,
  sizes: readonly number[],
  notableIndex: FastCheck.Arbitrary<number>,
): FastCheck.Arbitrary<(narrow: Scenario) => Scenario> {
  const feature = fc.constantFrom(0, 0, 0, 1, 1);
  const draws = fc.record({
    members: fc.constantFrom(...sizes),
    budgets: fc.record({
      transfers: feature,
      reads: hasSafeReads(rules) ? feature : fc.constant(0),
      compactions: feature,
      reconfigurations: feature,
    }),
    last: fc.oneof(fc.constant(0), fc.nat(maxInitialEntries), notableIndex),
    lag: fc.oneof(fc.constant(0), fc.nat(3), fc.nat(2 * maxInitialEntries)),
    nonVoters: fc.constantFrom(0, 1, 2, 2),
    learners: fc.constantFrom(0, 1, 2, 2),
  });
  return draws.map(({ members, budgets, last, lag, nonVoters, learners }) => (narrow) => {
    const identities = defaultMemberIdentities(members);
    const ids = identities.map(({ node }) => node);
    const voters = ids.slice(0, Math.max(2, members - nonVoters));
    const lagging = last - (narrow.oneEntryPerAppend ? Math.min(lag, maxSlowLag) : lag);
    // Only the last member lags, so a majority has the committed entries.
    const cluster = identities.map(({ node, name }) =>
      createFollower(name, narrow.term + 1, node === members && members > 2 ? lagging : last),
    );
    return {
      ...narrow,
      name: "wide-schedules",
      description: "A cluster that a wide random schedule has drawn.",
      members,
      budgets: { ...narrow.budgets, ...budgets },
      ...(last > 0 && { cluster }),
      ...(budgets.reconfigurations > 0 && {
        voters,
        learners: ids.slice(voters.length, voters.length + learners),
        removedMembers: "keep-running",
      }),
    };
  });
}

/** Describes a follower whose log ends at index `last`, if that is positive, and is committed. */
const createFollower = (name: string, term: number, last: number): InitialMemberSpec => ({
  name,
  condition: "up",
  role: "follower",
  term,
  vote: 0,
  lead: 0,
  commit: Math.max(0, last),
  log: last > 0 ? [{ term, last }] : [],
  compacted: Math.max(0, last - maxInitialEntries),
});
