/**
 * Works out what a cluster needs to regain its quorum, if the logs end without one. For example:
 *
 *     m1  campaigns, and gets no answer
 *     m2  exited: "tocommit(61) is out of range [lastIndex(0)]"
 *     m3  was stopped
 *
 * Two members are gone, and one of them would make a quorum. But m2 has lost its log, so only m3 can
 * help. Members are identified by ID.
 */

import { quorumSize } from "#model/raft/quorum.ts";
import { isIntervalOngoing } from "#traces/logs/history/intervals.ts";
import type { LogAnalysis } from "./analysis.ts";
import { findMinority } from "./contact.ts";
import { isBroken, listFailedStarts } from "./failures.ts";
import type { LastState } from "./member-states.ts";

/** Why a cluster of `voterCount` voters has no quorum. */
export type QuorumProblem = { readonly voterCount: number } & (
  | { readonly kind: "tooLittleData" }
  | MembersGone
  /** Enough members run, but they do not hear each other. */
  | { readonly kind: "noContact" }
  /** `members` do not answer the campaigns of `running`. With "down", each has logged its exit. */
  | {
      readonly kind: "down" | "unheard";
      readonly members: readonly string[];
      readonly running: readonly string[];
    }
);

/** Any `needed` of these members would complete a quorum. */
export interface MembersGone {
  readonly kind: "gone";
  readonly members: readonly string[];
  readonly needed: number;
  /** Whether some are only known to be unreachable, so that the network may be at fault. */
  readonly mayRun: boolean;
}

type LastStates = ReadonlyMap<string, LastState>;

export const isGone = (last: LastState | undefined): boolean =>
  last?.state === "down" || last?.state === "unreachable";

/** Returns null if the cluster has a leader, or if the logs do not show what it lacks. */
export function findQuorumProblem(states: LastStates, logs: LogAnalysis): QuorumProblem | null {
  if (logs.leader.state === "leads") return null;
  const voters = listAllVoters(states, logs);
  if (voters === null) return null;

  const gone = voters.filter((id) => isGone(states.get(id)));
  const needed = quorumSize(voters.length) - (voters.length - gone.length);
  if (needed <= 0) return explainFailedCampaigns(voters, states, logs);

  const voterCount = voters.length;
  const usable = gone.filter((id) => !isBroken(id, logs));
  if (needed <= usable.length) {
    const mayRun = usable.some((id) => states.get(id)?.state === "unreachable");
    return { kind: "gone", voterCount, members: usable, needed, mayRun };
  }

  // A member with, say, a wrong option still has its data. The advice on its error is then enough.
  if (needed <= usable.length + countRepairable(gone, logs)) return null;
  return { kind: "tooLittleData", voterCount };
}

/** Returns the voters at the end of the logs, or null if the state of some cannot be known. */
function listAllVoters(states: LastStates, logs: LogAnalysis): readonly string[] | null {
  const { clusterSize, otherClusterMembers = [] } = logs.history;
  const logged = logs.listVoters(Infinity);
  if (logged === null && states.size !== clusterSize) return null;
  const voters = logged ?? [...states.keys()];
  // Such a voter looks gone, but it runs under another cluster ID, and its log was set aside.
  return voters.some((id) => otherClusterMembers.includes(logs.nameOf(id))) ? null : voters;
}

/** Counts the members that cannot start, for a reason that is not known to concern their data. */
function countRepairable(members: readonly string[], logs: LogAnalysis): number {
  return listFailedStarts(logs.downtimes.filter(isIntervalOngoing), logs).filter(
    ({ error, line }) => !error?.lacksData && members.includes(line.member.id),
  ).length;
}

/** Handles the case in which too few members are known to be gone, and yet no campaign gets a quorum. */
function explainFailedCampaigns(
  voters: readonly string[],
  states: LastStates,
  logs: LogAnalysis,
): QuorumProblem | null {
  const lastMoments = { startMs: logs.lastMs - logs.failoverMs, endMs: logs.lastMs };
  const isPresent = (id: string) => !isGone(states.get(id)) || !voters.includes(id);

  // A single campaign may just be the start of an ordinary election.
  const candidates = logs.leaderless.filter(
    (loss) => isIntervalOngoing(loss) && loss.campaigns.length > 1 && isPresent(loss.member),
  );
  const minorities = candidates.map(({ member }) => findMinority(member, lastMoments, logs));
  // A candidate that is in no minority hears from a quorum, and may yet win.
  if (minorities.length === 0 || minorities.some(({ length }) => length === 0)) return null;

  const stillLogs = (id: string) =>
    (logs.summaries.get(id)?.lastMs ?? -Infinity) > lastMoments.startMs;
  const running = voters.filter(
    (id) => minorities.flat().includes(id) || (isPresent(id) && stillLogs(id)),
  );
  const silent = voters.filter((id) => !running.includes(id) && !isBroken(id, logs));
  const voterCount = voters.length;
  if (silent.length > 0) {
    const areDown = silent.every((id) => states.get(id)?.state === "down");
    return { kind: areDown ? "down" : "unheard", voterCount, members: silent, running };
  }
  return running.length >= quorumSize(voterCount) ? { kind: "noContact", voterCount } : null;
}
