/**
 * Finds the periods in which a minority had no leader, while the logs do not show the same of the whole
 * cluster. For example, this may be all that we have:
 *
 *     10:41:08  c became candidate at term 3
 *     10:41:10  c became candidate at term 4
 *
 * c may be partitioned, or it may be the only member left, and we do not guess which. If other logs
 * show that the rest had a leader, we report c's outage only if it is still going on when the logs end.
 * If the leader reports a stall for that time, the outage counts as the cluster's.
 */

import { sortBy } from "es-toolkit";

import { listExits } from "./downtimes.ts";
import { listCrashes } from "./crashes.ts";
import {
  findLastByTime,
  isKind,
  lacksLeader,
  leaderOf,
  selectFacts,
  selectWorstStall,
  sliceByTime,
  type Fact,
} from "./facts.ts";
import { leaveNoQuorum, type Logs } from "./logs.ts";
import {
  findInitialLeader,
  listFactsIn,
  listStalls,
  maxQuietTimeouts,
  measureLoggedMs,
  outageEndTimeouts,
  wasLeaderHealthy,
  type Outage,
  type Span,
} from "./outage.ts";

/** @param ofCluster - The outages of the cluster, which are not repeated for each of its members. */
export function findMemberOutages(ofCluster: readonly Outage[], logs: Logs): Outage[] {
  const initialLeader = findInitialLeader(logs);
  const periods = ofCluster.map(toPeriod);
  const duringOutages = new Set(ofCluster.flatMap(({ facts }) => facts.slice(0, -1)));
  const stableElections = logs.listFacts("elected").filter((fact) => !duringOutages.has(fact));

  const ofOneMember = logs.history.members
    .flatMap(({ name }) => findSpans(logs.listFactsOf(name), initialLeader, logs))
    .filter((span) => !isPartOfAny(span, periods, logs))
    .map((span) => toOutage(span, logs))
    .filter((outage) => isWorthReporting(outage, logs))
    .filter((outage) => {
      // If the others had a leader, the member's outage matters only while it goes on.
      if (outlastsElection(outage, stableElections)) return outage.isOngoing;
      // If it ended by disrupting that leader, it is the lead-up to an outage of the cluster.
      return !hadHealthyLeader(outage, logs);
    });
  return joinSimultaneous(ofOneMember, logs).map((outage) => widenIfLeaderStalled(outage, logs));
}

/**
 * Makes a minority's outage cluster-wide if the leader reports a stall during it. A stalled leader logs
 * no step-down, but it serves nobody, so it counts toward the missing quorum.
 */
function widenIfLeaderStalled(outage: Outage, logs: Logs): Outage {
  const { trigger, last, formerLeader, members, timeoutMs } = outage;
  if (formerLeader === null || members.includes(formerLeader) || leaderOf(last) === null)
    return outage;

  // A stall is logged when it ends, and an election may follow before the members have a leader again.
  const minEndMs = last.timeMs - maxQuietTimeouts * timeoutMs;
  const stalls = listStalls(trigger.timeMs, trigger.timeMs, logs).filter(
    ({ member, timeMs }) => member === formerLeader && timeMs >= minEndMs,
  );
  const stallOfLeader = selectWorstStall(stalls);
  if (stallOfLeader === undefined) return outage;

  const gone = [
    ...listExits(logs.downtimes, trigger.timeMs, last.timeMs),
    ...listCrashes(trigger.timeMs, last.timeMs, logs),
  ];
  const away = [...members, formerLeader, ...gone.map(({ member }) => member)];
  return leaveNoQuorum(away, trigger.timeMs, logs)
    ? { ...outage, isClusterWide: true, stallOfLeader }
    : outage;
}

/** Joins the outages of members that lost a leader together. The result is the time in which none had one. */
function joinSimultaneous(outages: readonly Outage[], logs: Logs): Outage[] {
  const joined: Outage[] = [];
  for (const outage of sortBy(outages, [({ trigger }) => trigger.timeMs])) {
    const earlier = joined.at(-1);
    if (earlier === undefined || !areSimultaneous(earlier, outage)) {
      joined.push(outage);
      continue;
    }
    const last = earlier.last.timeMs <= outage.last.timeMs ? earlier.last : outage.last;
    const span = { ...outage, first: earlier.first, last };
    const members = [...earlier.members, ...outage.members];
    joined[joined.length - 1] = { ...span, members, facts: listFactsIn(span, logs) };
  }
  return joined;
}

function areSimultaneous(earlier: Outage, later: Outage): boolean {
  const marginMs = maxQuietTimeouts * later.timeoutMs;
  return (
    !earlier.members.includes(later.trigger.member) &&
    earlier.formerLeader === later.formerLeader &&
    earlier.isOngoing === later.isOngoing &&
    later.trigger.timeMs <= Math.min(earlier.last.timeMs, earlier.first.timeMs + marginMs) &&
    Math.abs(later.last.timeMs - earlier.last.timeMs) <= marginMs
  );
}

/** Scans the facts of one member. A restart or a long silence ends a span, as a leader does. */
function findSpans(facts: readonly Fact[], initialLeader: string | null, logs: Logs): Span[] {
  const spans: Span[] = [];
  let formerLeader = initialLeader;

  for (const fact of facts.filter((each) => lacksLeader(each) || leaderOf(each) !== null)) {
    const previous = spans.at(-1);
    if (previous !== undefined && continuesSpan(fact, previous, logs))
      spans[spans.length - 1] = { ...previous, last: fact };
    else if (lacksLeader(fact))
      spans.push({ first: fact, trigger: fact, last: fact, formerLeader });

    formerLeader = leaderOf(fact) ?? formerLeader;
  }
  return spans;
}

function continuesSpan(fact: Fact, { last }: Span, logs: Logs): boolean {
  if (leaderOf(last) !== null || fact.kind === "started") return false;
  if (fact.source.line.process !== last.source.line.process) return false;
  const isSoon = fact.timeMs - last.timeMs <= maxQuietTimeouts * logs.timeoutMsOf(fact);
  return isSoon || hasDroppedLines(last, fact, logs);
}

/**
 * Tests whether the parser dropped lines between two facts, as it does in very long logs. That must not
 * be taken for a silence that ends the outage.
 */
function hasDroppedLines(from: Fact, to: Fact, { order }: Logs): boolean {
  const lines = sliceByTime(order.byMember.get(to.source.member.id)!, from.timeMs, to.timeMs);
  return lines.some(({ line }) => line.source === "raft" && line.followsDroppedLines);
}

interface Period {
  readonly timeMs: number;
  readonly endMs: number;
}

const toPeriod = ({ trigger, last, isOngoing }: Outage): Period => ({
  timeMs: trigger.timeMs,
  endMs: isOngoing ? Infinity : last.timeMs,
});

/** The periods do not overlap, so only the last that has begun can cover the span. */
function isPartOfAny({ trigger, last }: Span, periods: readonly Period[], logs: Logs): boolean {
  const marginMs = maxQuietTimeouts * logs.timeoutMsOf(trigger);
  const period = findLastByTime(periods, trigger.timeMs + marginMs);
  return period !== undefined && last.timeMs <= period.endMs + marginMs;
}

function toOutage(span: Span, logs: Logs): Outage {
  const { trigger, last } = span;
  const later = sliceByTime(logs.listFactsOf(trigger.member), last.timeMs).slice(1);
  const isOver =
    leaderOf(last) !== null ||
    later.some((fact) => "term" in fact || isKind(fact, "stopped", "failed"));
  return {
    ...span,
    facts: listFactsIn(span, logs),
    members: [trigger.member],
    isClusterWide: leaveNoQuorum([trigger.member], trigger.timeMs, logs),
    isOngoing: !isOver,
    timeoutMs: logs.timeoutMsOf(trigger),
  };
}

/**
 * Filters out the routine cases: every member lacks a leader for a moment when it starts, or when it
 * hears of an election late.
 */
function isWorthReporting(outage: Outage, logs: Logs): boolean {
  const { trigger, last, facts, formerLeader, timeoutMs } = outage;
  if (trigger.kind === "started" && measureLoggedMs(outage) < outageEndTimeouts * timeoutMs)
    return false;

  const own = facts.filter(({ member }) => member === trigger.member);
  if (selectFacts(own, "campaign", "preCampaign").length > 0) return true;
  if (selectFacts(own, "enteredTerm").length > 1) return true;

  // A change of leader counts if no other log shows it.
  if (last.kind !== "follows" || last.leader === formerLeader) return false;
  const sightings = [...logs.listFacts("elected"), ...logs.listFacts("follows")];
  return sightings.every(({ member, term }) => member === last.member || term !== last.term);
}

/** Tests whether the others elected a stable leader that the member has not found. */
function outlastsElection(outage: Outage, stableElections: readonly Fact[]): boolean {
  const { trigger, last, timeoutMs } = outage;
  const latest = sliceByTime(stableElections, 0, last.timeMs - outageEndTimeouts * timeoutMs).at(
    -1,
  );
  return (
    latest !== undefined && (latest.timeMs > trigger.timeMs || termOf(latest) > termOf(trigger))
  );
}

/** Tests whether the others had a leader until a reply forced it to step down. */
function hadHealthyLeader({ trigger }: Outage, logs: Logs): boolean {
  const next = sliceByTime(logs.facts, trigger.timeMs).find(
    (fact) => fact !== trigger && isKind(fact, "deposed", "elected"),
  );
  return next?.kind === "deposed" && wasLeaderHealthy(next, trigger.timeMs, logs);
}

const termOf = (fact: Fact): number => ("term" in fact ? fact.term : 0);
