/**
 * Finds where an operator's repair began a new Raft history. We call each such history a *lineage*.
 * A forced new cluster, a restored snapshot or a second bootstrap reuses terms and indexes, so lines of
 * different lineages must not be compared. These lines do not show two leaders in one term:
 *
 *     a1 became leader at term 2                     lineage 0
 *     newRaft b2 [peers: [a1,b2,c3], term: 1, …]     b2 starts from a restored snapshot
 *     b2 became leader at term 2                     lineage 1
 *
 * IDs do not tell lineages apart, because a repair may keep the IDs of the members and of the cluster.
 * Replaced data does not either, because a member that was wiped may rejoin its old cluster.
 *
 * So data-periods.ts cuts each member's log into *periods*, at every start with replaced data. This
 * file assigns each period to the lineage of the member's first leader in that period. If there is no
 * such leader, or the leader's log is missing, the member's own lines decide (see lineage-rules.ts).
 */

import { sortBy } from "es-toolkit";

import type { CausallyOrderedEvents } from "./causal-order.ts";
import { listDataPeriods, type LoggedDataPeriod } from "./data-periods.ts";
import type { LogHistory } from "./history.ts";
import { chooseLineage, findLineageAt, type AssignedPeriod } from "./lineage-rules.ts";

export interface DataPeriod extends AssignedPeriod {
  /** The same server's period before this one. */
  readonly previous: DataPeriod | undefined;
}

export interface Lineages {
  /** The periods of all members, in chronological order. */
  readonly periods: readonly DataPeriod[];
  /** Returns a member's lineage at a position in the causal order, by default at the end. */
  readonly lineageOf: (id: string, position?: number) => number;
}

/** @param order - The lines of all members in one sequence. A *position* is an index into it. */
export function findLineages(history: LogHistory, order: CausallyOrderedEvents): Lineages {
  const allPeriods = listDataPeriods(history.members, order);

  const assigned: AssignedPeriod[] = [];
  for (const period of sortLeadersBeforeFollowers(allPeriods)) {
    const lineage = chooseLineage(period, { allPeriods, assigned, linesByMember: order.byMember });
    assigned.push({ ...period, lineage });
    // The rules look for the latest period that matches, so they need chronological order.
    assigned.sort((a, b) => a.first.position - b.first.position);
  }

  return {
    periods: linkToPreviousPeriods(assigned),
    lineageOf: (id, position = order.all.length) => findLineageAt(id, position, assigned),
  };
}

/**
 * A follower takes its leader's lineage, so the leader must be assigned first, even if it started later.
 * Sorting by `contact`, the first line of a period that shows a leader, achieves that: a leader logs its
 * election before any follower does.
 */
function sortLeadersBeforeFollowers(periods: readonly LoggedDataPeriod[]): LoggedDataPeriod[] {
  function findSortPosition({ data, first, contact }: LoggedDataPeriod): number {
    // --force-new-cluster begins a lineage at the start, whether or not an election is logged.
    if (data === "forced") return first.position;
    // A member that never had a leader is placed by comparison with the others, so it comes last.
    if (contact === undefined) return Infinity;
    return contact.position;
  }
  return sortBy(periods, [findSortPosition]);
}

/** Makes each period's `previous` refer to the copy of that period that has a lineage. */
function linkToPreviousPeriods(chronological: readonly AssignedPeriod[]): DataPeriod[] {
  const linked: DataPeriod[] = [];
  for (const period of chronological) {
    const previous = linked.find(({ first }) => first === period.previous?.first);
    linked.push({ ...period, previous });
  }
  return linked;
}
