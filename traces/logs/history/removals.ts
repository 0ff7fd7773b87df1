/**
 * Finds the removals of members, and how long each holds. A cluster never takes a removed ID back. But a
 * repair begins a new lineage (see lineages.ts), which may derive the same IDs from the same options:
 *
 *     10:00  removed member c3 from cluster 5f
 *     10:30  newRaft a1 [peers: [a1,b2,c3], term: 1, …]     a1 starts from a restored snapshot
 *
 * So a removal holds until a later lineage has a member with that ID, here until 10:30.
 */

import type { HistoryEvent } from "./causal-order.ts";
import type { DataPeriod, Lineages } from "./lineages.ts";
import { listLoggedVoters } from "./voter-lists.ts";

export interface LoggedRemoval {
  /** The ID of the removed member. */
  readonly id: string;
  readonly event: HistoryEvent;
  /** The period with which the ID is back, if there is one. */
  readonly reuse: DataPeriod | undefined;
}

/** Returns an entry for each line that reports a removal, in the order of the lines. */
export function listRemovals(
  lines: readonly HistoryEvent[],
  { periods, lineageOf }: Lineages,
): LoggedRemoval[] {
  return lines.flatMap((event) => {
    const { line, member, position } = event;
    if (line.source !== "server" || line.event.kind !== "removed") return [];

    const id = line.event.member ?? member.id;
    const lineage = lineageOf(member.id, position);
    const reuse = periods
      .filter((period) => period.lineage > lineage && period.first.position > position)
      // The caller may have left out the lines of a cluster that runs beside its own.
      .find((period) => showsMember(period, id, periods) && lines.includes(period.first));
    return { id, event, reuse };
  });
}

/** Tests whether a period is that of the member with an ID, or lists it as a voter. */
function showsMember(
  { first, data }: DataPeriod,
  id: string,
  periods: readonly DataPeriod[],
): boolean {
  if (first.member.id === id) return true;
  // With --force-new-cluster, a server still lists its old peers before it drops them.
  if (data === "forced") return false;

  const next = periods.find(
    (each) => each.first.member === first.member && each.first.position > first.position,
  );
  const endProcess = next?.first.line.process ?? Infinity;
  return [...listLoggedVoters(first.member)].some(
    ([{ process }, voters]) =>
      first.line.process <= process && process < endProcess && voters.includes(id),
  );
}

/** Tests whether the ID of a removed member is back by a given time. */
export const isIdReusedBy = ({ reuse }: LoggedRemoval, timeMs: number): boolean =>
  reuse !== undefined && reuse.first.timeMs <= timeMs;
