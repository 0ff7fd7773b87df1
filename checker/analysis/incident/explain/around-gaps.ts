/**
 * Limits an outage to the part that missing log lines cannot refute. In this log, the truncated line
 * may have named a leader:
 *
 *     10:41:08  c became candidate at term 3
 *     10:41:10  c became candidate at term 4
 *     10:41:11  raft.node: c elected lea
 *     10:41:30  c became candidate at term 5
 *
 * So we report this outage only up to 10:41:10. A gap just before an outage may hide how it began. We
 * then drop the whole outage, unless the leader itself logged that it stepped down.
 */

import { isLeaderlessInterval, toClusterOutage } from "./cluster-outages.ts";
import { isKind, lacksLeader, leaderOf, selectFacts, sliceByTime } from "./facts.ts";
import type { GapInLog } from "./log-gaps.ts";
import type { Logs } from "./logs.ts";
import { findBeginning, listFactsIn, maxQuietTimeouts, type Outage } from "./outage.ts";
import { explainOutage, type ExplainedOutage } from "./outages.ts";

/**
 * Merges cluster-wide outages that are separated only by a gap. If the lines about one step-down of a
 * livelock are missing, the rest would otherwise look like a second outage with a different cause.
 */
export function joinAcrossGaps(outages: readonly ExplainedOutage[], logs: Logs): ExplainedOutage[] {
  const joined: ExplainedOutage[] = [];
  for (const outage of outages) {
    const i = joined.findLastIndex(({ isClusterWide }) => isClusterWide);
    const { last, isOngoing } = outage;
    if (i >= 0 && mayContinue(outage, joined[i]!, logs))
      joined[i] = { ...joined[i]!, last, isOngoing };
    else joined.push(outage);
  }
  return joined;
}

function mayContinue(outage: Outage, { last }: Outage, { logGaps, listFacts }: Logs): boolean {
  const { first, trigger, timeoutMs, isClusterWide } = outage;
  return (
    isClusterWide &&
    first.timeMs <= last.timeMs + maxQuietTimeouts * timeoutMs &&
    sliceByTime(listFacts("started"), last.timeMs, trigger.timeMs).length === 0 &&
    logGaps.some(({ startMs, endMs }) => startMs < trigger.timeMs && endMs > last.timeMs)
  );
}

/** Returns the outage itself if no gap is near it, else its part before the gap, or null if none is certain. */
export function keepCertainPart(
  outage: ExplainedOutage,
  all: readonly Outage[],
  logs: Logs,
): ExplainedOutage | null {
  const gap = findNearbyGap(outage, logs);
  if (gap === undefined) return outage;
  // We report a member's outage in addition to the cluster's only if it lasted longer, and the gap
  // makes that uncertain.
  if (
    !outage.isClusterWide &&
    all.some((each) => each.isClusterWide && each.facts.includes(outage.trigger))
  )
    return null;

  const { first, trigger, formerLeader, facts, members, timeoutMs } = outage;
  const signs = facts.filter((fact) => members.includes(fact.member) && lacksLeader(fact));
  const last =
    signs.findLast(({ timeMs }) => trigger.timeMs <= timeMs && timeMs <= gap.startMs) ?? trigger;
  // Unless the leader logged its step-down, we need the lines of one more election timeout to tell the
  // cause.
  if (!beginsWithStepDown(outage) && last.timeMs < trigger.timeMs + timeoutMs) return null;

  const span = { first, trigger, last, formerLeader };
  const part = outage.isClusterWide
    ? toClusterOutage(span, logs)
    : { ...outage, ...span, facts: listFactsIn(span, logs) };
  // Shortening can leave too few members to prove that the outage was cluster-wide. Then we drop it,
  // because it would look like a problem of one member.
  const { isClusterWide } = outage;
  const keepsScope = part.isClusterWide === isClusterWide || isLeaderlessInterval(outage, logs);
  if (part.members.length === 0 || !keepsScope) return null;
  return explainOutage(
    { ...part, isClusterWide, isOngoing: false, lastBeyondGap: outage.last },
    logs,
  );
}

/** Tests whether lines name a leader before an outage, and one of a later term at its end. No gap refutes that. */
export function endsInLaterTerm({ trigger, last }: Outage, { facts }: Logs): boolean {
  if (!isKind(last, "elected", "follows")) return false;
  const before = selectFacts(sliceByTime(facts, 0, trigger.timeMs), "elected", "follows").at(-1);
  return before !== undefined && before.term < last.term;
}

function findNearbyGap(outage: Outage, logs: Logs): GapInLog | undefined {
  const { first, trigger, last, isOngoing, timeoutMs } = outage;
  const quietMs = maxQuietTimeouts * timeoutMs;
  const beginningMs = Math.min(first.timeMs, findBeginning(outage, logs).timeMs);
  const fromMs = beginsWithStepDown(outage) ? trigger.timeMs : beginningMs - quietMs;
  const untilMs = last.timeMs + (leaderOf(last) === null ? quietMs : 0);
  return logs.logGaps.find(
    ({ startMs, endMs }) => endMs > fromMs && (isOngoing || startMs < untilMs),
  );
}

const beginsWithStepDown = ({ trigger, formerLeader }: Outage): boolean =>
  trigger.member === formerLeader && isKind(trigger, "deposed", "lostQuorum", "exited", "failed");
