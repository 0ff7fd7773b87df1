/**
 * Works out a cluster's timers from how its members behave, for logs that lack the start-up lines.
 * Two kinds of line carry information:
 *
 *     10:00:00.0  a1 is starting a new election at term 7
 *     10:00:01.8  a1 is starting a new election at term 8
 *     10:00:01.8  b2 […] ignored MsgVote from a1 […]: lease is not expired (remaining ticks: 5)
 *
 * A candidate that is not elected campaigns again after `electionTick` to `2 * electionTick - 1` ticks,
 * and a lease never has more than `electionTick` ticks left.
 *
 * With several lines of both kinds, we *estimate* the timers from the mean interval. With fewer, we can
 * only *guess*, by testing which of the usual settings allow the intervals.
 */

import { mean, median, sortBy, uniq } from "es-toolkit";

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { MemberHistory, RaftLogLine } from "./history.ts";
import type { HistoryEvent } from "./causal-order.ts";
import { maxElectionMs } from "./settings.ts";

export type Members = readonly MemberHistory[];

export interface Timers {
  /** The heartbeat interval, which is the length of a tick. */
  readonly tickMs: number;
  /** The election timeout, in ticks. */
  readonly electionTick: number;
}

/** The timers that the options or the logs state. Each is undefined if neither does. */
export type StatedTimers = { readonly [Name in keyof Timers]: number | undefined };

/** Lists the "remaining ticks" of all leases, except those that no valid configuration allows. */
const listLeaseTicks = (members: Members): readonly number[] =>
  members
    .flatMap(({ raft }) => raft)
    .flatMap(({ parsed: { kind, fields } }) => (kind === "leaseNotExpired" ? fields.remaining : []))
    .filter((ticks) => ticks <= maxElectionMs);

/** Returns a lower bound on the election timeout in ticks, which is 0 if no lease is logged. */
export const findMaxLeaseTicks = (members: Members): number =>
  listLeaseTicks(members).reduce((max, ticks) => Math.max(max, ticks), 0);

/** A campaign that a member began because it had timed out. */
export interface LoggedCampaign {
  readonly member: string;
  readonly term: number;
  readonly source: HistoryEvent;
}

const minSamples = 3;

/** An estimate is rounded to a multiple of this, because operators tend to configure round values. */
const heartbeatStepMs = 50;

/**
 * Estimates the timers, or returns null if there are too few samples.
 *
 * @param statedElectionTick - If it is given, only the length of a tick is estimated.
 */
export function estimateTimers(
  members: Members,
  campaigns: readonly LoggedCampaign[],
  statedElectionTick?: number,
) {
  const intervalsMs = listRetryIntervalsMs(campaigns);
  if (Math.min(listLeaseTicks(members).length, intervalsMs.length) < minSamples) return null;

  // Every heartbeat renews a lease, so the longest one is about the whole timeout.
  const electionTick = statedElectionTick ?? findMaxLeaseTicks(members);
  if (electionTick < 2) return null;

  const meanTicks = (electionTick + (2 * electionTick - 1)) / 2;
  const steps = Math.max(1, Math.round(mean(intervalsMs) / meanTicks / heartbeatStepMs));
  return { electionTick, tickMs: steps * heartbeatStepMs, source: "estimate" } as const;
}

/** Lists the times between one process's campaigns for consecutive terms. */
function listRetryIntervalsMs(campaigns: readonly LoggedCampaign[]): number[] {
  const byTerm = new Map(
    campaigns.map(({ member, term, source }) => [`${member} ${term}`, source]),
  );
  return campaigns.flatMap(({ member, term, source }) => {
    const next = byTerm.get(`${member} ${term + 1}`);
    if (next?.line.process !== source.line.process) return [];
    return next.ms === null || source.ms === null ? [] : next.ms - source.ms;
  });
}

export interface MeasuredTimeout {
  readonly ms: number;
  /** The resolution of the timestamps. */
  readonly errorMs: number;
}

/** The lines that show that a member's election timer was reset. */
const timerResets: ReadonlySet<ParsedRaftLine["kind"]> = new Set([
  "startingElection",
  "higherTerm",
  "castVote",
  "becameLeader",
  "electedLeader",
  "changedLeader",
  "newRaft",
]);

/**
 * Measures single election timeouts, from which we guess the timers. Unlike {@link
 * listRetryIntervalsMs}, this includes pre-votes. It skips any interval in which something else reset
 * the timer, because one wrong measurement could rule out the true setting.
 */
export function measureTimeouts(members: Members): MeasuredTimeout[] {
  const loggedIds = new Set(members.map(({ id }) => id));
  return members.flatMap(({ raft }) => {
    const resets = raft.filter(({ parsed }) => timerResets.has(parsed.kind));
    return resets.slice(1).flatMap((next, i) => measureTimeout(resets[i]!, next, loggedIds) ?? []);
  });
}

/** Returns null unless the lines show two successive campaigns of one candidate. */
function measureTimeout(
  line: RaftLogLine,
  next: RaftLogLine,
  loggedIds: ReadonlySet<string>,
): MeasuredTimeout | null {
  const first = readCampaign(line.parsed, loggedIds);
  const second = readCampaign(next.parsed, loggedIds);
  if (first === null || second?.candidate !== first.candidate || second.term > first.term + 1)
    return null;
  if (next.process !== line.process || line.timestamp === null || next.timestamp === null)
    return null;
  return { ms: next.timestamp.ms - line.timestamp.ms, errorMs: line.timestamp.resolutionMs };
}

/** The campaigns of a member without a log show in the requests that the others receive. */
function readCampaign({ kind, fields }: ParsedRaftLine, loggedIds: ReadonlySet<string>) {
  if (kind === "startingElection") return { candidate: fields.node, term: fields.term };
  const isRequest =
    kind === "higherTerm" && fields.type === "MsgVote" && !loggedIds.has(fields.from);
  return isRequest ? { candidate: fields.from, term: fields.messageTerm } : null;
}

/** In the order in which we prefer them if they fit equally well. */
const usualTicksMs = [100, 500, 250, 200, 300, 400, 150, 50, 1000];
/** etcd's default, and the lowest value that it accepts. */
const usualElectionTicks = [10, 5];

/** Lists the usual settings that agree with what is stated and fit most timeouts, the likeliest first. */
export function listFittingTimers(
  timeouts: readonly MeasuredTimeout[],
  maxLeaseTicks: number,
  stated: StatedTimers,
): Timers[] {
  const ticksMs = stated.tickMs === undefined ? usualTicksMs : [stated.tickMs];
  const electionTicks =
    stated.electionTick === undefined
      ? uniq(usualElectionTicks.map((ticks) => Math.max(ticks, maxLeaseTicks)))
      : [stated.electionTick];
  const candidates = electionTicks.flatMap((electionTick) =>
    ticksMs.map((tickMs) => ({ tickMs, electionTick })),
  );

  const countMisfits = (timers: Timers) =>
    timeouts.filter((timeout) => isOutOfRange(timeout, timers)).length;
  const countOffBeat = (timers: Timers) =>
    timeouts.filter((timeout) => isOffBeat(timeout, timers)).length;
  const medianMs = median(timeouts.map(({ ms }) => ms));

  const fitting = candidates.filter((timers) => countMisfits(timers) < timeouts.length / 2);
  return sortBy(fitting, [
    countMisfits,
    countOffBeat,
    // A lease usually has almost all of its ticks left, so the timeout is not much longer.
    ({ electionTick }) => (maxLeaseTicks > 0 ? electionTick : 0),
    // A random timeout averages one and a half times the configured one.
    ({ tickMs, electionTick }) => Math.abs(1.5 * electionTick * tickMs - medianMs),
  ]);
}

/** A timeout has `electionTick` to `2 * electionTick - 1` ticks. Half a tick is allowed on each side. */
const isOutOfRange = (
  { ms, errorMs }: MeasuredTimeout,
  { tickMs, electionTick }: Timers,
): boolean =>
  ms + errorMs < (electionTick - 0.5) * tickMs || ms - errorMs > (2 * electionTick - 0.5) * tickMs;

/** The ticker is regular, so a timeout is a whole number of ticks, give or take a tenth. */
const isOffBeat = ({ ms, errorMs }: MeasuredTimeout, { tickMs }: Timers): boolean =>
  Math.abs(ms - tickMs * Math.round(ms / tickMs)) > errorMs + tickMs / 10;
