/**
 * Recognizes a disruption, which is the problem that PreVote solves. A member that cannot reach the
 * leader raises its term by campaigning. Its next reply then forces a healthy leader to step down:
 *
 *     c became candidate at term 8                                             nobody votes for c
 *     a [term: 7] received a MsgAppResp message with higher term from c [term: 8]
 */

import { takeRightWhile, uniq } from "es-toolkit";

import { selectDowntimes } from "./downtimes.ts";
import { isKind, leaderOf, selectFacts, sliceByTime, type Fact, type FactOf } from "./facts.ts";
import { findEndOfGapsMs } from "./log-gaps.ts";
import { leaveNoQuorum, type Logs } from "./logs.ts";
import { wasLeaderHealthy, type Outage } from "./outage.ts";
import { isStaleCandidateRound, listRounds } from "./rounds.ts";

export interface Disruption {
  readonly kind: "disruption";
  readonly member: string;
  readonly stepDown: FactOf<"deposed">;
  /**
   * The member's campaigns, stops and starts since it last had a leader. If its log is missing, these
   * are its vote requests that the leader ignored.
   */
  readonly before: readonly Fact[];
  /** Its restart, or its new connection to the leader. Without either, no line shows that it was away. */
  readonly rejoin: Fact | null;
  /**
   * A vote rejection for its stale log, if the member went on to disrupt several elections without
   * winning any.
   */
  readonly obstruction: Fact | null;
}

export function findDisruption(outage: Outage, logs: Logs): Disruption | null {
  const { trigger: stepDown, timeoutMs } = outage;
  if (stepDown.kind !== "deposed" || !stepDown.isReply) return null;

  // Without a sign of its campaigns, the member may as well have been following a newer leader.
  const before = listLeadUp(stepDown, logs);
  const [first] = before;
  if (first === undefined || !wasLeaderHealthy(stepDown, first.timeMs - timeoutMs, logs))
    return null;
  if (selectFacts(before, "campaign").some(({ by }) => by !== "timeout")) return null;

  const rejoin = selectFacts(before, "started").at(-1) ?? findReconnection(stepDown, first, logs);
  const obstruction = findObstruction(stepDown.from, outage);
  return { kind: "disruption", member: stepDown.from, stepDown, before, rejoin, obstruction };
}

/**
 * Finds the line that shows the disruptor reconnecting to the leader. Returns null if the other members
 * have no quorum without the disruptor, because it may then be the leader that was partitioned.
 */
function findReconnection(stepDown: FactOf<"deposed">, since: Fact, logs: Logs): Fact | null {
  const { member: leader, from, timeMs } = stepDown;
  const gone = selectDowntimes(logs.downtimes, timeMs, timeMs).map(({ member }) => member);
  if (leaveNoQuorum([from, ...gone], timeMs, logs)) return null;

  const ends = [leader, from];
  const connections = sliceByTime(logs.listFacts("connected"), since.timeMs, timeMs);
  return (
    connections.find(({ member, peer }) => ends.includes(member) && ends.includes(peer)) ?? null
  );
}

/** Lists a member's facts since the last that names a leader, or the last gap, up to a time. */
const listSinceLeader = (member: string, endMs: number, logs: Logs): Fact[] =>
  takeRightWhile(
    sliceByTime(logs.listFactsOf(member), findEndOfGapsMs(logs.logGaps, member, endMs), endMs),
    (fact) => leaderOf(fact) === null,
  );

function listLeadUp({ member: leader, from, timeMs }: FactOf<"deposed">, logs: Logs): Fact[] {
  const own = selectFacts(
    listSinceLeader(from, timeMs, logs),
    "campaign",
    "enteredTerm",
    "stopped",
    "started",
  );
  if (own.length > 0) return own;
  return selectFacts(listSinceLeader(leader, timeMs, logs), "refused").filter(
    ({ candidate, reason, isPreVote }) => candidate === from && reason === "lease" && !isPreVote,
  );
}

function findObstruction(member: string, { facts }: Outage): Fact | null {
  const rounds = listRounds(facts).filter(({ campaign }) => campaign.member === member);
  if (rounds.some(({ isWon }) => isWon)) return null;

  const lost = rounds.filter(isStaleCandidateRound);
  const laterStepDowns = selectFacts(facts, "deposed")
    .filter(({ from }) => from === member)
    .slice(1);
  if (lost.length + laterStepDowns.length < 2) return null;
  return lost[0]?.refusals.find(({ reason }) => reason === "staleLog") ?? null;
}

/** Lists the members whose higher terms have held up an outage more than once, whatever began it. */
export function listRepeatedDisruptors({ facts }: Outage): string[] {
  const replies = selectFacts(facts, "deposed").filter(({ isReply }) => isReply);
  const lost = listRounds(facts).filter(
    (round) => round.campaign.kind === "campaign" && isStaleCandidateRound(round),
  );
  const members = [
    ...replies.map(({ from }) => from),
    ...lost.map(({ campaign }) => campaign.member),
  ];
  return uniq(members).filter((member) => members.indexOf(member) !== members.lastIndexOf(member));
}

/** A member without PreVote that is still raising its term when the logs end. */
export interface PendingDisruption {
  readonly member: string;
  /** Its campaigns. A peer's lines about them would not show that it skipped the pre-vote. */
  readonly evidence: readonly FactOf<"campaign" | "preCampaign">[];
}

/**
 * Counts the terms between a candidate's last entry and its campaign. Each suggests a failed election,
 * even if the log begins after it.
 */
export const countMissedTerms = ({ term, logTerm }: FactOf<"campaign" | "preCampaign">): number =>
  logTerm === undefined ? 0 : term - logTerm - 1;

/** One campaign at the end of a log may be about to succeed. */
const minFailedCampaigns = 2;

/** Finds the members that can disrupt a leader, if the others have one, as soon as it reaches them. */
export function findPendingDisruptions(logs: Logs): PendingDisruption[] {
  const leaderTerm = logs.facts.findLast((fact) => isKind(fact, "elected", "follows"))?.term ?? 0;

  return logs.history.members.flatMap(({ name }) => {
    const campaigns = selectFacts(listSinceLeader(name, Infinity, logs), "campaign");
    const evidence = campaigns.filter(({ by }) => by === "timeout");
    const last = evidence.at(-1);
    if (last === undefined || last.term <= leaderTerm) return [];
    const hasFailed = Math.max(evidence.length, countMissedTerms(last)) >= minFailedCampaigns;
    return hasFailed ? { member: name, evidence } : [];
  });
}

/** Every five seconds, a member reports each peer that it cannot reach. This allows for two missed reports. */
const maxSilenceMs = 15_000;

/**
 * Tests whether the other members are known to keep a leader while `member` campaigns. Silence is not
 * enough: they may have been killed, and then advice to enable PreVote would be wrong.
 *
 * @param witnesses - The members whose logs count as proof.
 */
export function doOthersKeepLeader(
  { member, evidence }: { readonly member: string; readonly evidence: readonly Fact[] },
  logs: Logs,
  witnesses = logs.history.members.map(({ name }) => name),
): boolean {
  const gone = selectDowntimes(logs.downtimes, Infinity, Infinity).map((each) => each.member);
  if (leaveNoQuorum([member, ...gone], Infinity, logs)) return false;

  const recentMs = Math.max(evidence[0]!.timeMs, evidence.at(-1)!.timeMs - maxSilenceMs);
  return witnesses.some((name) => keepsLeaderUntil(name, recentMs, logs));
}

/** Tests whether a member's log goes on until a time, and ends neither without a leader nor with an exit. */
function keepsLeaderUntil(member: string, timeMs: number, logs: Logs): boolean {
  const own = logs.listFactsOf(member);
  const state = own.findLast((fact) => "term" in fact || isKind(fact, "stopped", "failed"));
  if (own.length === 0 || (state !== undefined && leaderOf(state) === null)) return false;
  return logs.order.byMember.get(own[0]!.source.member.id)!.at(-1)!.timeMs >= timeMs;
}
