/**
 * Recognizes the times without a leader that belong to any start, and are not reported as outages:
 *
 *     10:00:00  a: restarting local member
 *     10:00:01  a: is starting a new election at term 2      b and c have not started yet
 *     10:00:03  a: became leader at term 3
 *
 * A *loss* is a period in which one member knew no leader. Above, a's loss begins with its start.
 */

import { containsTime } from "#traces/logs/history/intervals.ts";
import type { MemberLeaderlessInterval } from "#traces/logs/history/member-summary.ts";
import type { LogAnalysis } from "./analysis.ts";
import type { LeaderOutage } from "./leadership.ts";
import type { MemberDowntime } from "./lifecycle.ts";

/** Tests whether members had no leader only because they, or their logs, had just begun. */
export function isNormalStart(outage: LeaderOutage, logs: LogAnalysis): boolean {
  const losses = logs.leaderless.filter((loss) => containsTime(outage, loss.startMs));
  if (losses.length === 0) return false;
  // An exit from before a log begins is not part of what the logs show.
  const exits = logs.downtimes.filter(
    ({ earliestStartMs, startMs }) => earliestStartMs > -Infinity && containsTime(outage, startMs),
  );
  const areAllStarts = losses.every(({ isStart }) => isStart);

  if (outage.previous !== null)
    return areAllStarts && isRoutineRestart(outage, losses, exits, logs);
  if (exits.length > 0) return false;
  return areAllStarts ? isPromptStart(outage, losses, logs) : isFirstElection(outage, losses, logs);
}

type Losses = readonly MemberLeaderlessInterval[];

/** Returns how long an outage lasted after its first campaign, or 0 if it has none. */
function measureCampaigningMs(outage: LeaderOutage, losses: Losses, logs: LogAnalysis): number {
  const endMs = Math.min(outage.endMs, logs.lastMs);
  return endMs - Math.min(...losses.map(({ campaigns }) => campaigns[0]?.timeMs ?? endMs));
}

/** Tests whether members were stopped on purpose, and soon found the same leader again. */
function isRoutineRestart(
  outage: LeaderOutage,
  losses: Losses,
  exits: readonly MemberDowntime[],
  logs: LogAnalysis,
): boolean {
  const hasKeptLeader = !outage.isClusterWide && outage.next?.term === outage.previous?.term;
  return (
    hasKeptLeader &&
    exits.every(({ exit }) => exit === "stopped") &&
    measureCampaigningMs(outage, losses, logs) < logs.failoverMs
  );
}

/**
 * The members of a cluster do not start at the same instant, so the first campaigns may fail. But if
 * the logs end without a leader, only one campaign that is still under way is normal.
 */
function isPromptStart(outage: LeaderOutage, losses: Losses, logs: LogAnalysis): boolean {
  const allowedMs = outage.next === null ? logs.electionMs : logs.staleLogMs;
  return measureCampaigningMs(outage, losses, logs) < allowedMs;
}

/** Tests whether logs that lack the members' starts begin with a quick election, and no lost leader. */
function isFirstElection(outage: LeaderOutage, losses: Losses, logs: LogAnalysis): boolean {
  if (outage.next === null || losses.some(({ lostLeader }) => lostLeader !== null)) return false;
  const endMs = Math.min(outage.endMs, logs.lastMs);
  if (endMs - outage.startMs >= logs.failoverMs) return false;

  // Whoever cuts an excerpt from the middle of one election, and little else, asks about that election.
  const { line } = losses[0]!.first;
  const beginsMidway = line.source === "raft" && line.parsed.kind !== "startingElection";
  const hasLittleElse =
    logs.history.sources.every(({ raft, noise }) => noise < raft) &&
    logs.lastMs < endMs + logs.failoverMs;
  return !(beginsMidway && hasLittleElse && logs.memberIds.length > 1);
}
