/**
 * Collects what the members logged between one leader's election and the next. tenure-end.ts infers
 * from that when the leader ceased to serve.
 *
 *     10:00:00  a became leader at term 2
 *     10:07:14  b is starting a new election at term 2                     a loss of b begins
 *     10:07:15  a stepped down to follower since quorum is not active      the logged end
 *     10:07:16  b became leader at term 4
 *
 * A *loss* is a period in which one member knew no leader. The leader itself has one once it steps down.
 */

import { beginsInOwnLog, type LeaderTenure } from "#checker/incident/diagnosis/leadership.ts";
import type { LogEvidence } from "#checker/incident/diagnosis/lifecycle.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import type { MemberLeaderlessInterval } from "#traces/logs/history/member-summary.ts";

export type Loss = MemberLeaderlessInterval;

export interface TenureEvidence {
  /** The tenure at its longest: `endMs` is the next election, or Infinity if there is none. */
  readonly tenure: LeaderTenure;
  /** The losses of all members that began in that time, in chronological order. */
  readonly losses: readonly Loss[];
  readonly loggedEnd: LoggedEnd;
  readonly logs: LogEvidence;
}

/** How a tenure ends in the leader's own log. For "notLogged", the time is `tenure.endMs`. */
interface LoggedEnd {
  readonly kind: "deposed" | "lostQuorum" | "restarted" | "notLogged";
  readonly timeMs: number;
}

export function collectTenureEvidence(tenure: LeaderTenure, logs: LogEvidence): TenureEvidence {
  const losses = logs.leaderless
    .filter(({ startMs }) => tenure.startMs < startMs && startMs <= tenure.endMs)
    .filter((loss) => !mayPredateTenure(loss, tenure.leader, logs));
  return { tenure, losses, loggedEnd: findLoggedEnd(tenure, losses, logs), logs };
}

/**
 * If a follower's log begins amid its campaigns, the follower may have been cut off long before. Such
 * a loss says nothing about a leader whose own log shows that it stepped down only later.
 */
function mayPredateTenure(loss: Loss, leader: string, { summaries }: LogEvidence): boolean {
  const isFirstInLog = loss === summaries.get(loss.member)!.leaderless[0];
  if (loss.member === leader || loss.lostLeader !== null || !isFirstInLog) return false;

  const lossesOfLeader = summaries.get(leader)?.leaderless ?? [];
  return lossesOfLeader.some(
    ({ lostLeader, startMs }) => lostLeader === leader && startMs > loss.startMs,
  );
}

function findLoggedEnd(
  tenure: LeaderTenure,
  losses: readonly Loss[],
  logs: LogEvidence,
): LoggedEnd {
  const lossOfLeader = losses.find(
    (loss) => loss.member === tenure.leader && !isCampaignFor(tenure, loss),
  );
  const timeMs = lossOfLeader?.startMs ?? tenure.endMs;

  const events = sliceByTime(logs.electionEvents, timeMs, timeMs);
  if (events.some(({ kind }) => kind === "lostQuorum")) return { kind: "lostQuorum", timeMs };
  if (lossOfLeader === undefined) return { kind: "notLogged", timeMs };
  return { kind: lossOfLeader.isStart ? "restarted" : "deposed", timeMs };
}

/**
 * Tests whether a loss of the leader is the campaign that won this very tenure. If the votes that
 * order the logs are missing, a follower can seem to accept the leader before that campaign.
 */
function isCampaignFor(tenure: LeaderTenure, { next }: Loss): boolean {
  return !beginsInOwnLog(tenure) && next?.leader === tenure.leader && next.term === tenure.term;
}

/**
 * Tests whether a running member may have lost this leader. A member that was cut off, such as the
 * previous leader, can report the loss of an earlier leader instead.
 */
export function mayHaveLost(leader: string, { isStart, lostLeader }: Loss): boolean {
  return !isStart && (lostLeader === null || lostLeader === leader);
}

/**
 * Detects that all followers were down when a tenure ended, as in a power cut. Each of them restarts,
 * and never hears from the old leader again.
 *
 * @returns The losses that begin with those restarts, or none if some follower with a log could have
 *   seen the tenure end.
 */
export function listRestartsWithoutLeader(
  { leader, startMs, endMs }: LeaderTenure,
  { summaries, reactionMs }: LogEvidence,
): Loss[] {
  const restarts: Loss[] = [];
  for (const [member, { leaderless }] of summaries) {
    if (member === leader) continue;
    const loss = leaderless.findLast((each) => each.startMs <= endMs);
    const hasRestarted = loss !== undefined && loss.isStart && loss.startMs > startMs;
    if (!hasRestarted) return [];

    const staysLeaderless = loss.next?.leader !== leader && loss.endMs >= endMs - reactionMs;
    if (!staysLeaderless) return [];
    restarts.push(loss);
  }
  return restarts;
}
