/**
 * Limits what is said about an outage to what the logs cover. Outages are first derived as if the logs
 * were whole. Each function here asks whether a missing line could have changed one conclusion.
 */

import { difference, intersection } from "es-toolkit";

import { quorumSize } from "#model/raft/quorum.ts";
import type { OutageCause } from "#traces/logs/findings.ts";
import {
  causalOrderTimeIncrementMs,
  isRaftHistoryEvent,
} from "#traces/logs/history/causal-order.ts";
import {
  compareByStartTime,
  intervalsOverlap,
  isIntervalOngoing,
  sliceByTime,
  type TimeInterval,
} from "#traces/logs/history/intervals.ts";
import { leavesNoQuorum } from "./contact.ts";
import { type LeaderOutage, type LeaderTenure, hasLeaderExited } from "./leadership.ts";
import { findStall, findLogEndMs, listMembers, type LogEvidence } from "./lifecycle.ts";

type Leadership = LogEvidence & { readonly tenures: readonly LeaderTenure[] };

const atInstant = (timeMs: number): TimeInterval => ({ startMs: timeMs, endMs: timeMs });

const listKnownVoters = (timeMs: number, { listVoters, memberIds }: LogEvidence) =>
  listVoters(timeMs) ?? memberIds;

/** Tests whether the logs would show it if a leader had stepped down at a time. */
function showsLeader(leader: string, timeMs: number, logs: LogEvidence): boolean {
  if (!logs.coverage.shows(leader, atInstant(timeMs))) return false;
  const own = logs.summaries.get(leader)!.claims.filter((claim) => claim.leader === leader);
  return own.some(({ kind, event }) => kind === "initial" || event.timeMs <= timeMs);
}

/** Tests whether a leader's own log, or a closed connection, shows what became of it at `endMs`. */
const showsLoss = (tenure: LeaderTenure, endMs: number, logs: LogEvidence): boolean =>
  showsLeader(tenure.leader, endMs, logs) || hasLeaderExited({ ...tenure, endMs }, logs);

/** Lists the gaps of all logs that touch a period. What removed lines of one log may have of all. */
export const listGaps = (period: TimeInterval, { summaries }: LogEvidence): TimeInterval[] =>
  [...summaries.values()]
    .flatMap(({ gaps }) => gaps.filter((gap) => intervalsOverlap(gap, period)))
    .sort(compareByStartTime);

/** Cuts out of an outage each time in which a leader could have served without a line that shows it. */
export function splitAtGaps(outage: LeaderOutage, logs: LogEvidence): LeaderOutage[] {
  const gaps = listGaps(outage, logs);
  if (gaps.length === 0) return [outage];
  const losses = logs.leaderless.filter((loss) => intervalsOverlap(loss, outage));
  function isProved(timeMs: number): boolean {
    const members = listMembers(losses, timeMs);
    if (!outage.isClusterWide) return members.length > 0;
    const gone = [...members, ...listMembers(logs.downtimes, timeMs)];
    const voters = listKnownVoters(timeMs, logs);
    return difference(voters, gone).length < quorumSize(voters.length);
  }
  const confineWitnesses = (part: LeaderOutage): LeaderOutage => {
    if (part.isClusterWide) return part;
    const members = listMembers(losses, part.startMs, part.endMs);
    return { ...part, witnesses: intersection(part.witnesses, members) };
  };
  const parts: LeaderOutage[] = [];
  let rest = outage;
  for (const gap of gaps) {
    const unseenMs = Math.max(gap.startMs, rest.startMs);
    if (unseenMs > gap.endMs || isProved(unseenMs)) continue;
    const resumedMs = losses.find(
      ({ startMs }) => startMs > unseenMs && isProved(startMs),
    )?.startMs;
    if ((resumedMs ?? rest.endMs) - unseenMs < logs.maxTimeoutMs) continue;
    parts.push(confineWitnesses({ ...rest, endMs: unseenMs, next: null, isEndUnseen: true }));
    rest = { ...rest, earliestStartMs: -Infinity, previous: null, isBootstrap: false };
    if (resumedMs === undefined) {
      // A member that campaigns to the end still has an outage of its own.
      const own = losses.find(isIntervalOngoing);
      if (own === undefined || !isIntervalOngoing(rest)) return parts;
      const startMs = Math.max(unseenMs, own.startMs);
      return [...parts, { ...rest, startMs, isClusterWide: false, witnesses: [own.member] }];
    }
    rest = { ...rest, startMs: resumedMs };
  }
  return [...parts, rest];
}

/**
 * A follower that misses its leader may merely be cut off. Unless the leader's log shows that time,
 * the cluster's outage is certain only once the leader, or too many followers, are without one.
 */
export function confineToProvedStart(outage: LeaderOutage, logs: LogEvidence): LeaderOutage {
  const { previous, startMs, endMs } = outage;
  if (!outage.isClusterWide || outage.isBootstrap) return outage;
  if (previous && (showsLoss(previous, startMs, logs) || findStall(previous.leader, startMs, logs)))
    return outage;
  const absences = [...logs.leaderless, ...logs.downtimes].filter((any) =>
    intervalsOverlap(any, outage),
  );
  // A leader serves on while it shuts down, and only the server's lines show for how long.
  const times = absences
    .filter((any) => !("exit" in any && logs.coverage.lacksServerLines))
    .map((any) => Math.max(any.startMs, startMs))
    .sort((a, b) => a - b);
  const provedMs = times.find((timeMs) => {
    const members = listMembers(absences, timeMs);
    return members.some((id) => id === previous?.leader) || leavesNoQuorum(members, logs, timeMs);
  });
  if ((provedMs ?? endMs) <= startMs + logs.maxTimeoutMs) return outage;
  // A log that only begins at that time shows no leader before it, and so must not shorten the outage.
  const withoutLeader = [...logs.summaries.values()].filter(
    ({ claims }) => claims[0]?.kind !== "initial",
  );
  const isLogStart = withoutLeader.some(({ leaderless }) => leaderless[0]?.startMs === provedMs);
  if (
    provedMs === undefined ||
    isLogStart ||
    provedMs > endMs - (previous === null ? logs.failoverMs : logs.roundTripMs)
  ) {
    const early = listMembers(absences, startMs, startMs + logs.maxTimeoutMs);
    return { ...outage, isClusterWide: false, witnesses: intersection(outage.witnesses, early) };
  }
  return { ...outage, startMs: provedMs, earliestStartMs: -Infinity };
}

/** Tests whether a leader that its followers missed may have been deposed, rather than have failed. */
export function mayHaveBeenDeposed(outage: LeaderOutage, logs: LogEvidence): boolean {
  const { previous, startMs, endMs } = outage;
  const { leader } = previous!;
  const { coverage, summaries, failoverMs } = logs;
  if (hasLeaderExited({ ...previous!, endMs: startMs }, logs)) return false;
  const isShown = showsLeader(leader, startMs, logs);
  if (isShown && summaries.get(leader)!.lastMs > startMs) return false;
  // A deposed leader goes on to vote, and keeps its connections.
  const untilMs = Math.min(endMs, startMs + failoverMs);
  const signs = sliceByTime(
    logs.listSignsOf(leader),
    startMs + causalOrderTimeIncrementMs,
    untilMs,
  );
  if (signs.some((sign) => sign.member.id !== leader && isRaftHistoryEvent(sign))) return true;
  const lost = sliceByTime(logs.serverEvents("peerInactive"), startMs, startMs + logs.staleLogMs);
  if (lost.some(({ line }) => line.event.peer === leader)) return false;
  // Only a member that was away can have had a higher term.
  const away = listMembers(logs.leaderless, startMs - logs.electionMs, startMs);
  const others = listKnownVoters(startMs, logs).filter((id) => id !== leader);
  if (others.length < 2) return !isShown;
  if (others.some((id) => away.includes(id))) return true;
  return !isShown && !others.every((id) => coverage.shows(id, atInstant(startMs)));
}

/** Tests whether a leader may have failed, or have begun a transfer, unseen before a message deposed it. */
export function mayHideEarlierCause(
  leader: string,
  { from: sender, type }: { readonly from: string; readonly type: string },
  outage: LeaderOutage,
  logs: LogEvidence,
): boolean {
  const { startMs, endMs } = outage;
  const beforeMs = startMs - logs.electionMs;
  const { events, gaps } = logs.summaries.get(leader)!;
  // etcd's lease makes a leader ignore every vote request but that of a transfer's target.
  const showsBefore = events[0]!.timeMs < beforeMs && !logs.coverage.isFiltered(leader);
  const wasAway = listMembers(logs.leaderless, beforeMs).includes(sender);
  const isEtcd = events.some((event) => event.timeMs < endMs && !isRaftHistoryEvent(event));
  const mayLackTransfer = isEtcd || !showsBefore || gaps.some((gap) => gap.startMs < endMs);
  if (type === "MsgVote" && mayLackTransfer && !wasAway) return true;
  if (showsBefore && !logs.coverage.lacksServerLines) return false;
  // The voters of a sender that wins at once had already missed the leader.
  if (outage.next?.leader === sender && endMs < startMs + logs.reactionMs) return true;
  // A member that takes no part in the election may have exited, and left the leader without a quorum.
  const active = sliceByTime(logs.electionEvents, startMs, endMs + logs.electionMs).map(
    ({ member }) => member,
  );
  const silent = [...logs.summaries.keys()].filter((id) => !active.includes(id));
  return silent.length > 0 && leavesNoQuorum([sender, ...silent], logs, startMs);
}

/** Tests whether the logs show that a leader served for long enough to separate two outages. */
function isSeenStable({ leader, startMs, endMs }: LeaderTenure, logs: LogEvidence): boolean {
  const logEnds = [...logs.summaries.keys()].map((id) => findLogEndMs(id, logs));
  const lastMs = Math.min(endMs, Math.max(logs.lastMs, ...logEnds));
  // Followers notice the end of a tenure up to two timeouts late.
  const errorMs = showsLeader(leader, lastMs, logs) ? 0 : logs.maxTimeoutMs;
  return lastMs - Math.max(0, startMs) >= logs.maxTimeoutMs + errorMs;
}

/** These causes can strike one leader after another within one outage. */
const recurringCauses: readonly OutageCause["kind"][] = [
  "higherTerm",
  "leaderStalled",
  "leaderSilent",
];

const showsAllVoters = (period: TimeInterval, logs: LogEvidence): boolean =>
  listKnownVoters(period.startMs, logs).every((id) => logs.coverage.shows(id, period));

/** Tests whether the outage is one member's, and began when that member went down. */
const beginsWithOwnExit = (
  { isClusterWide, witnesses, startMs }: LeaderOutage,
  { downtimes }: LogEvidence,
): boolean =>
  !isClusterWide &&
  downtimes.some((down) => witnesses.includes(down.member) && down.startMs === startMs);

function showsStart(outage: LeaderOutage, cause: OutageCause["kind"], logs: LogEvidence): boolean {
  const { previous, startMs, earliestStartMs } = outage;
  if (previous === null) return false;
  if (beginsWithOwnExit(outage, logs)) return true;
  if (cause === "unknown" || cause === "peersUnreachable") return false;
  if (cause === "quorumDown" && earliestStartMs === startMs)
    return showsLoss(previous, startMs, logs);
  if (!recurringCauses.includes(cause) || isSeenStable(previous, logs)) return true;
  return previous.startMs > -Infinity && showsAllVoters(previous, logs);
}

function showsEnd(outage: LeaderOutage, cause: OutageCause["kind"], logs: Leadership): boolean {
  const { previous, startMs, endMs } = outage;
  if (outage.next === null) return outage.isEndUnseen !== true;
  // The outage of one member knows only when the next tenure began.
  const next =
    logs.tenures.findLast(
      ({ leader, term }) => leader === outage.next!.leader && term === outage.next!.term,
    ) ?? outage.next;
  if (cause === "transfer" || next.term === previous?.term || isSeenStable(next, logs)) return true;
  if (next.endMs < Infinity)
    return showsAllVoters({ startMs, endMs: next.endMs }, logs) || hasLeaderExited(next, logs);
  // The logs end with the election. Only a member that does not follow the winner can depose it.
  const follows = (id: string) =>
    id === previous?.leader || logs.summaries.get(id)?.claims.at(-1)?.term === next.term;
  return !recurringCauses.includes(cause) || listKnownVoters(endMs, logs).every(follows);
}

/** Tests whether the logs show both ends of an outage. Otherwise its length is only a lower bound. */
export function showsWholeOutage(
  outage: LeaderOutage,
  cause: OutageCause["kind"],
  logs: Leadership,
): boolean {
  const { coverage, maxTimeoutMs } = logs;
  const nearby = { startMs: outage.startMs - maxTimeoutMs, endMs: outage.endMs + maxTimeoutMs };
  const hasGap = listGaps(nearby, logs).length > 0;
  if (hasGap || (outage.witnesses.some(coverage.isFiltered) && !beginsWithOwnExit(outage, logs)))
    return false;
  return showsStart(outage, cause, logs) && showsEnd(outage, cause, logs);
}
