/**
 * Finds *lapses*: periods in which one member missed the leader, although the cluster had one.
 *
 *     10:00:01  c is starting a new election at term 2
 *     10:00:09  raft.node: c elected leader a at term 2
 *
 * With PreVote, that disturbs no other member. It is no outage, but it is a sign of a bad link.
 */

import { uniqBy } from "es-toolkit";

import type { HistoryEvent } from "#traces/logs/history/causal-order.ts";
import { containsTime } from "#traces/logs/history/intervals.ts";
import type { MemberLeaderlessInterval } from "#traces/logs/history/member-summary.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { LeaderTenure } from "./leadership.ts";
import type { Outage } from "./outages.ts";

interface Lapse {
  readonly member: string;
  /** The lines in which the member lost a leader, and found one again. */
  readonly first: HistoryEvent;
  readonly end: HistoryEvent;
  /** The member that is known to have led throughout, if any. */
  readonly leader: string | undefined;
}

/** Lists the lapses that have ended and that are not part of an outage, in chronological order. */
export function listLapses(outages: readonly Outage[], logs: LogAnalysis): Lapse[] {
  const [firstTenure] = logs.tenures;
  if (firstTenure === undefined) return [];

  const periods = logs.leaderless.flatMap((loss) => {
    const { member, first, isStart, campaigns } = loss;
    // A starting member may campaign once before the leader connects to it.
    if (campaigns.length <= (isStart ? 1 : 0)) return [];
    const end = findReturnToLeader(loss, logs);
    const isPartOfFirstElection =
      end !== undefined && end.timeMs <= firstTenure.startMs + logs.failoverMs;
    if (end === undefined || isPartOfFirstElection) return [];
    return outages.some((outage) => includesLoss(outage, loss, end, logs))
      ? []
      : { member, first, end };
  });
  // A member that restarts during a lapse has two losses with the same end.
  return uniqBy(periods, ({ end }) => end).map((period) => ({
    ...period,
    leader: findLastingLeader(period.first, period.end, logs),
  }));
}

/** Returns the next line in which a member names a leader, even if it restarts in between. */
function findReturnToLeader(
  { member, startMs, next }: MemberLeaderlessInterval,
  { summaries }: LogAnalysis,
): HistoryEvent | undefined {
  const sighting =
    next ?? summaries.get(member)!.sightings.find(({ event }) => event.timeMs > startMs);
  return sighting?.event;
}

/** Tests whether a loss lies within an outage, or is the absence whose end caused that outage. */
function includesLoss(
  { startMs, endMs, cause }: Outage,
  loss: MemberLeaderlessInterval,
  end: HistoryEvent,
  { failoverMs }: LogAnalysis,
): boolean {
  const around = { startMs: startMs - failoverMs, endMs: endMs + failoverMs };
  const isRejoin = cause.kind === "higherTerm" && cause.members.includes(loss.member);
  return containsTime(around, end.timeMs) && (isRejoin || containsTime(around, loss.startMs));
}

/** Returns the member that led from one line to another, if a later line names it in the same term. */
function findLastingLeader(first: HistoryEvent, end: HistoryEvent, logs: LogAnalysis) {
  const isConfirmed = ({ leader, term }: LeaderTenure) =>
    logs.sightings.some(
      (sighting) =>
        sighting.event.timeMs >= end.timeMs &&
        sighting.leader === leader &&
        (term === null || sighting.term === term),
    );
  return logs.tenures.find(
    (tenure) =>
      containsTime(tenure, first.timeMs) && containsTime(tenure, end.timeMs) && isConfirmed(tenure),
  )?.leader;
}
