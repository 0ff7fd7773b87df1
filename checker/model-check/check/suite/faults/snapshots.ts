/**
 * Defines the suite's small scenarios in which a leader sends a snapshot that ends before its own
 * entries. The follower must install it, although it has uncommitted entries from an old leader at
 * the same indexes.
 */

import { cartesianProduct, without } from "es-toolkit";

import { usualSize } from "#checker/model-check/check/suite/allowed-clusters.ts";
import type { SearchLister } from "#checker/model-check/check/suite/searches.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import {
  createScenario,
  excuseExclusion,
  searchFirstAllowed,
  underLeader,
  type MemberNames,
} from "./fault.ts";

/**
 * A library takes a snapshot at any applied entry, and not only at the newest one, as a compaction of the model
 * does. So the snapshot can end in an old term, where the follower still has the entries of a leader that failed:
 *
 *     index       1  2  3  4
 *     leader      1  2  2  4     its snapshot ends at index 2 or 3
 *     follower    1  1  1        or 1 3 3, with a higher term than the snapshot's
 */
export const snapshotOverStaleEntries: SearchLister = (request) =>
  cartesianProduct([3, 1], [3, 2]).flatMap(([staleTerm, compacted]) =>
    searchFirstAllowed(request, [usualSize], (members) => {
      if (members.length < usualSize) return null;
      const pairs = cartesianProduct(members, members.toReversed()).filter(([a, b]) => a !== b);
      return {
        id: `old-snapshot/${staleTerm}-${compacted}`,
        where: "if a snapshot ends at an entry of an old term",
        starts: pairs.map(([leader, follower]) =>
          createStaleFollower({ leader, follower, leftoverTerm: staleTerm, compacted }, members),
        ),
        isLarge: true,
      };
    }).map(excuseExclusion),
  );

function createStaleFollower(
  start: { leader: string; follower: string; leftoverTerm: number; compacted: number },
  members: MemberNames,
): Scenario {
  const { leader, follower, leftoverTerm: staleTerm, compacted } = start;
  const firstEntry = { term: 1, last: 1 };
  const log = [firstEntry, { term: 2, last: 3 }, { term: 4, last: 4 }];
  const staleLog = [...(staleTerm > 1 ? [firstEntry] : []), { term: staleTerm, last: 3 }];
  // To save states, only a majority of the others runs.
  const down = without(members, leader, follower).slice(quorumSize(members.length) - 1);

  const description = `The leader's snapshot ends at entry ${compacted}, of term 2. ${follower} has another entry there, of term ${staleTerm}.`;
  return createScenario({ name: "old-snapshot", description }, members, (name) => {
    if (name === follower) return { term: 4, lead: leader, log: staleLog };
    const upToDate = { term: 4, log, commit: 4, compacted };
    if (down.includes(name)) return { ...upToDate, condition: "down" };
    return { ...upToDate, ...underLeader(leader, name) };
  });
}
