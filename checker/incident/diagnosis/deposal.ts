/**
 * Looks for a hint that PreVote might have helped in an outage whose cause is unknown. For example:
 *
 *     05:51:11  mn-0 became leader at term 153
 *     05:51:11  mn-0 [term: 153] received a MsgAppResp message with higher term from mn-1 [term: 154]
 *
 * A reply can only depose a leader that was just elected if its sender had raised its term without
 * winning. PreVote prevents that.
 */

import { sliceByTime } from "#traces/logs/history/intervals.ts";
import { filterElectionEventsByKind } from "#traces/logs/history/observations.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { LeaderOutage } from "./leadership.ts";

/** The step-down of `leader` because of a reply from the member `by`. Both are IDs. */
export interface Deposal {
  readonly by: string;
  readonly leader: string;
  readonly timeMs: number;
}

/** Finds a step-down around an outage that PreVote would have prevented, or returns null. */
export function findDeposal({ startMs, endMs }: LeaderOutage, logs: LogAnalysis): Deposal | null {
  // Without a known cause, the trouble may have begun before this outage seems to.
  const events = sliceByTime(logs.electionEvents, startMs - logs.staleLogMs, endMs);
  for (const { by, member, timeMs } of filterElectionEventsByKind("deposed", events)) {
    // A leader that was replaced while it was away also learns of a higher term, but not this soon.
    const wasJustElected = sliceByTime(events, timeMs - logs.maxTimeoutMs, timeMs).some(
      (event) => event.kind === "elected" && event.member === member,
    );
    if (by?.type === "MsgAppResp" && wasJustElected) return { by: by.from, leader: member, timeMs };
  }
  return null;
}
