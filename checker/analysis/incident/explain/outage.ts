/**
 * Defines an outage, which is a period without a stable leader, and measures its length. For example:
 *
 *     10:41:08.1  b became candidate at term 8        `first`: b alone may be partitioned
 *     10:41:08.2  c became follower at term 8         `trigger`: now the leader has no quorum
 *     10:41:08.3  b became leader at term 8           `last`
 *
 * An outage begins and ends with a fact, and never with a silence. A killed leader logs nothing, so the
 * real outage may have begun earlier, and most lengths are lower bounds.
 */

import { sortBy } from "es-toolkit";

import { processOf } from "#checker/analysis/logs/history/settings.ts";
import { selectDowntimes, type Downtime } from "./downtimes.ts";
import { listCrashes } from "./crashes.ts";
import {
  isKind,
  leaderOf,
  overlaps,
  selectFacts,
  sliceByTime,
  type Fact,
  type FactOf,
} from "./facts.ts";
import { leaveNoQuorum, type Logs } from "./logs.ts";
import { readFormerLeader } from "./read-facts.ts";

/** The ends of an outage. */
export interface Span {
  /** The first sign of trouble, such as the first follower's campaign. */
  readonly first: Fact;
  /** The fact that proves that the outage has begun. */
  readonly trigger: Fact;
  /** The fact that names the next leader or, if there is none, the last that shows none. */
  readonly last: Fact;
  readonly formerLeader: string | null;
}

export interface Outage extends Span {
  /** The facts of all members from `first` to `last`. */
  readonly facts: readonly Fact[];
  /** The members that logged that they had no leader. */
  readonly members: readonly string[];
  /** Whether the logs rule out that the other members had one, as they do if those are too few. */
  readonly isClusterWide: boolean;
  /** The leader's stall, if only that makes a minority's outage the cluster's. */
  readonly stallOfLeader?: FactOf<"stalled">;
  /** Whether no later fact shows its end. */
  readonly isOngoing: boolean;
  /** If a gap has cut the outage short, this is the fact that would otherwise have been `last`. */
  readonly lastBeyondGap?: Fact;
  readonly timeoutMs: number;
}

/** A member without a leader campaigns within two election timeouts. The third allows for delays. */
export const maxQuietTimeouts = 3;

/** A leader is stable once every randomized timeout would have expired. */
export const outageEndTimeouts = 2;

/** Returns the earliest time at which a fault can have caused the outage. */
export const findEarliestFaultMs = ({ trigger, timeoutMs }: Outage): number =>
  trigger.timeMs - maxQuietTimeouts * timeoutMs;

export const listFactsIn = ({ first, last }: Span, logs: Logs): Fact[] =>
  sliceByTime(logs.facts, first.timeMs, last.timeMs);

/**
 * Returns the leader at the start of the logs, as named by the first line such as "lost leader a1".
 * Returns null if no such line precedes the first election.
 */
export function findInitialLeader({ order, nameOf, listFacts }: Logs): string | null {
  const first = order.all.find(
    ({ line }) => line.source === "raft" && line.parsed.source === "node",
  );
  // The lines that named the winner of an earlier election may be missing.
  const [win] = listFacts("elected");
  if (first?.line.source !== "raft" || (win && win.timeMs < first.timeMs)) return null;
  const id = readFormerLeader(first.line.parsed);
  return id === null ? null : nameOf(id);
}

/** Returns the campaign of the successor if a span is no more than a leadership transfer that has succeeded. */
export function findCompletedTransfer(span: Span, logs: Logs): Fact | null {
  const [campaign, ...others] = selectFacts(listFactsIn(span, logs), "campaign", "preCampaign");
  const hasSucceeded = others.length === 0 && leaderOf(span.last) === campaign?.member;
  return hasSucceeded && campaign.by === "transfer" ? campaign : null;
}

/** Lists the stalls in a period that can have cost a heartbeat: those of half a timeout or more. */
export const listStalls = (startMs: number, endMs: number, logs: Logs): FactOf<"stalled">[] =>
  logs
    .listFacts("stalled")
    .filter(
      (stall) => overlaps(stall, startMs, endMs) && stall.durationMs >= logs.timeoutMsOf(stall) / 2,
    );

/** Tests whether a reply has forced a step-down on a leader that reports no stall since a time. */
export const wasLeaderHealthy = (
  stepDown: FactOf<"deposed">,
  sinceMs: number,
  logs: Logs,
): boolean =>
  stepDown.isReply &&
  listStalls(sinceMs, stepDown.timeMs, logs).every(({ member }) => member !== stepDown.member);

export const measureLoggedMs = ({ trigger, last }: Span): number => last.timeMs - trigger.timeMs;

/** Tests whether the members had waited for an election timeout before they logged the trigger. */
export function beganWithTimeout({ trigger, facts }: Outage): boolean {
  if (trigger.kind === "lostQuorum") return true;
  if (isKind(trigger, "deposed", "exited", "failed")) return false;

  const leadIn = sliceByTime(facts, 0, trigger.timeMs);
  // A member that starts advances its timer, and so campaigns without having waited.
  if (leadIn.some(({ kind }) => kind === "started")) return false;
  return selectFacts(leadIn, "campaign", "preCampaign").some(({ by }) => by === "timeout");
}

/**
 * If a majority dies at once, no survivor may be left to campaign, and the outage first shows in a start.
 * Returns the downtimes that had by then left no quorum for a timeout or more, in the order of their lines.
 */
export function findSilentLossOfQuorum(
  { trigger, facts, timeoutMs }: Outage,
  logs: Logs,
): Downtime[] {
  if (trigger.kind !== "started") return [];
  // One follower's start proves no outage, so it is not the trigger. But it ends one of the downtimes.
  const starts = selectFacts(sliceByTime(facts, 0, trigger.timeMs), "started");
  const losses = starts.map(({ timeMs }) => listAbsentMajority(timeMs - timeoutMs, timeMs, logs));
  return losses.find((downtimes) => downtimes.length > 0) ?? [];
}

/** Lists the first downtimes that left no quorum from `startMs` to `endMs`. It is empty if there was one. */
function listAbsentMajority(startMs: number, endMs: number, logs: Logs): Downtime[] {
  const crashes = listCrashes(startMs, endMs, logs);
  // After an exit, a member may have run again without a log.
  const exits = selectDowntimes(logs.downtimes, startMs, endMs).filter(
    ({ member, evidence }) =>
      isKind(evidence, "exited", "failed") &&
      sliceByTime(logs.listFactsOf(member), endMs)[0]?.kind === "started",
  );

  const gone = sortBy([...crashes, ...exits], [({ evidence }) => evidence.timeMs]);
  const members = gone.map(({ member }) => member);
  const last = members.findIndex((_, i) => leaveNoQuorum(members.slice(0, i + 1), endMs, logs));
  return gone.slice(0, last + 1);
}

/** Returns the fact from which an outage is counted: the one that shows the loss of the quorum, or its trigger. */
export const findBeginning = (outage: Outage, logs: Logs): Fact =>
  findSilentLossOfQuorum(outage, logs).at(-1)?.evidence ?? outage.trigger;

/** Returns for how long before its trigger the lines show that an outage had no quorum. */
export const measureSilenceMs = (outage: Outage, logs: Logs): number =>
  outage.trigger.timeMs - findBeginning(outage, logs).timeMs;

export interface Length {
  readonly ms: number;
  /** Whether lines mark both ends. Otherwise `ms` is a lower bound. */
  readonly isExact: boolean;
}

/** Returns how long an outage lasted, or null if the clocks cannot be trusted. */
export function measureOutage(outage: Outage, logs: Logs): Length | null {
  const { trigger, last, isClusterWide, timeoutMs } = outage;
  // The length is exact only if the outage began with a healthy leader's step-down. A leader that was
  // paused or partitioned may have been replaced long before it stepped down, so we also need the log
  // of the member that raised the term.
  const beganWithForcedStepDown =
    trigger.kind === "deposed" &&
    isClusterWide &&
    logs.listFactsOf(trigger.from).some((fact) => "term" in fact && fact.term === trigger.term) &&
    wasLeaderHealthy(trigger, trigger.timeMs - timeoutMs, logs);
  const isExact =
    (beganWithForcedStepDown && leaderOf(last) !== null) ||
    findCompletedTransfer(outage, logs) !== null;

  if (isExact && hasClockJump(outage)) return null;

  const resolutionMs = trigger.source.line.timestamp?.resolutionMs ?? 1;
  if (isExact)
    return { ms: Math.round(measureLoggedMs(outage) / resolutionMs) * resolutionMs, isExact };

  const waitMs = beganWithTimeout(outage)
    ? measureMinWaitMs(trigger)
    : measureSilenceMs(outage, logs);
  const shownMs = Math.max(0, measureLoggedMs(outage) - resolutionMs) + waitMs;
  return { ms: Math.min(shownMs, outage.stallOfLeader?.durationMs ?? Infinity), isExact };
}

/**
 * Returns the least time for which a follower had no leader before it timed out. That is the election
 * timeout less two ticks: the leader may have served for a tick after its last heartbeat, and the
 * follower's first tick may come at once.
 */
function measureMinWaitMs({ source }: Fact): number {
  const { electionMs, heartbeatMs } = processOf(source).settings;
  return electionMs === null || heartbeatMs === null
    ? 0
    : Math.max(0, electionMs - 2 * heartbeatMs);
}

/** Where no line states the election timeout, it is taken to be at most this. */
const longTimeoutMs = 10_000;

/** Members without a leader keep campaigning. If none does for long, a clock may have been set forward. */
function hasClockJump({ facts }: Outage): boolean {
  return facts.slice(1).some(({ timeMs, source }, i) => {
    const timeoutMs = processOf(source).settings.electionMs ?? longTimeoutMs;
    return timeMs - facts[i]!.timeMs > maxQuietTimeouts * timeoutMs;
  });
}
