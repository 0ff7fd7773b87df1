/** Determines a cluster's heartbeat interval and election timeout from its logs. */

import { mean, median, sortBy, uniq } from "es-toolkit";

import type { MemberHistory, RaftLogLine } from "./history.ts";
import type { LoggedElectionEvent } from "./member-summary.ts";
import { maxElectionMs } from "./settings.ts";

type Members = readonly MemberHistory[];

/** Returns a timer of the member that logs the shortest election timeout. */
const findLoggedTimerMs = (
  members: Members,
  name: "heartbeatMs" | "electionMs",
): number | undefined =>
  sortBy(members, [({ settings }) => settings.electionMs ?? Infinity]).flatMap(
    ({ settings }) => settings[name] ?? [],
  )[0];

/**
 * Returns the numbers of ticks remaining in the leader's lease, as logged by voters when they
 * ignored a vote request. Each value is a lower bound on the election timeout in ticks. Values that
 * no valid configuration allows are dropped.
 */
const listLoggedRemainingLeaseTicks = (members: Members): readonly number[] =>
  members
    .flatMap(({ raft }) => raft.filter(({ parsed }) => parsed.kind === "leaseNotExpired"))
    .flatMap(({ parsed }) => ("remaining" in parsed.fields ? parsed.fields.remaining : []))
    .filter((ticks) => ticks <= maxElectionMs);

const findMaxLeaseTicks = (members: Members): number =>
  listLoggedRemainingLeaseTicks(members).reduce((max, ticks) => Math.max(max, ticks), 0);

/** etcd's defaults are an election timeout of 1000 ms and a heartbeat interval of 100 ms. */
const defaultElectionTick = 10;
export const defaultTickMs = 100;
export const defaultElectionMs = defaultElectionTick * defaultTickMs;

const minSamples = 3;
/**
 * The estimated heartbeat interval is rounded to a multiple of this value, because operators tend
 * to configure round values.
 */
const heartbeatStepMs = 50;

/**
 * Estimates the timers from the members' behavior, or returns null if there are too few samples.
 *
 * The estimate of electionTick is the largest "remaining ticks" value in any "lease is not expired"
 * log line. A candidate that is not elected campaigns again after electionTick to 2 * electionTick
 * - 1 ticks, so the mean interval between its campaigns gives the length of a tick.
 */
export function estimateTimers(members: Members, electionEvents: readonly LoggedElectionEvent[]) {
  const leases = listLoggedRemainingLeaseTicks(members);
  const electionTick = findMaxLeaseTicks(members);
  const campaigns = electionEvents.flatMap((event) =>
    event.kind === "campaign" && event.by === "timeout" ? event : [],
  );
  const byTerm = new Map(campaigns.map(({ member, term, event }) => [`${member} ${term}`, event]));
  const intervals = campaigns.flatMap(({ member, term, event }) => {
    const next = byTerm.get(`${member} ${term + 1}`);
    return next?.ms == null || event.ms === null || next.line.process !== event.line.process
      ? []
      : [next.ms - event.ms];
  });
  if (electionTick < 2 || Math.min(leases.length, intervals.length) < minSamples) return null;
  const tickMs = mean(intervals) / ((3 * electionTick - 1) / 2);
  const heartbeatMs = Math.max(1, Math.round(tickMs / heartbeatStepMs)) * heartbeatStepMs;
  return { electionTick, tickMs: heartbeatMs, source: "estimate" } as const;
}

/** A heartbeat interval in milliseconds, and an election timeout in ticks. */
interface Timers {
  readonly tickMs: number;
  readonly electionTick: number;
}

/** The lines that show that a member's election timer was reset. */
const timerResets = new Set([
  "startingElection",
  "higherTerm",
  "castVote",
  "becameLeader",
  "electedLeader",
  "changedLeader",
  "newRaft",
]);

/** Measures the timeouts between one campaign of a member and its next, each with its possible error. */
function listTimeouts(members: Members): { ms: number; errorMs: number }[] {
  const ids = members.map(({ id }) => id);
  /** The campaigns of a member without a log show in the requests that the others receive. */
  function readCampaign({ kind, fields }: RaftLogLine["parsed"]) {
    if (kind === "startingElection") return { candidate: fields.node, term: fields.term };
    const isRequest =
      kind === "higherTerm" && fields.type === "MsgVote" && !ids.includes(fields.from);
    return isRequest ? { candidate: fields.from, term: fields.messageTerm } : null;
  }
  return members.flatMap(({ raft }) => {
    const lines = raft.filter(({ parsed }) => timerResets.has(parsed.kind));
    return lines.slice(1).flatMap((next, i) => {
      const line = lines[i]!;
      const [first, second] = [readCampaign(line.parsed), readCampaign(next.parsed)];
      if (first === null || second?.candidate !== first.candidate || second.term > first.term + 1)
        return [];
      if (next.process !== line.process || line.timestamp === null || next.timestamp === null)
        return [];
      return { ms: next.timestamp.ms - line.timestamp.ms, errorMs: line.timestamp.resolutionMs };
    });
  });
}

const usualTicksMs = [100, 500, 250, 200, 300, 400, 150, 50, 1000];

/** etcd requires an election timeout of at least five heartbeat intervals. */
const minElectionTick = 5;

/** Lists the usual settings that fit most intervals between campaigns, the likeliest first. */
function listFittingTimers(members: Members, known: Partial<Timers> = {}): ResolvedTimers[] {
  const timeouts = listTimeouts(members);
  const leaseTicks = findMaxLeaseTicks(members);
  const usualTicks = uniq(
    [defaultElectionTick, minElectionTick].map((ticks) => Math.max(ticks, leaseTicks)),
  );
  const candidates = (known.electionTick ? [known.electionTick] : usualTicks).flatMap(
    (electionTick) =>
      (known.tickMs ? [known.tickMs] : usualTicksMs).map((tickMs) => ({ tickMs, electionTick })),
  );
  const countMisfits = ({ tickMs, electionTick }: Timers): number =>
    timeouts.filter(
      ({ ms, errorMs }) =>
        ms + errorMs < (electionTick - 0.5) * tickMs ||
        ms - errorMs > (2 * electionTick - 0.5) * tickMs,
    ).length;
  // The ticker is regular, so a timeout is a whole number of ticks.
  const countOffBeat = ({ tickMs }: Timers): number =>
    timeouts.filter(
      ({ ms, errorMs }) => Math.abs(ms - tickMs * Math.round(ms / tickMs)) > errorMs + tickMs / 10,
    ).length;
  const typicalMs = median(timeouts.map(({ ms }) => ms));
  return sortBy(
    candidates.filter((timers) => countMisfits(timers) < timeouts.length / 2),
    [
      countMisfits,
      countOffBeat,
      // A lease is renewed with every heartbeat, so it usually has almost all of its ticks left.
      ({ electionTick }) => (leaseTicks > 0 ? electionTick : 0),
      ({ tickMs, electionTick }) => Math.abs(1.5 * electionTick * tickMs - typicalMs),
    ],
  ).map((timers) => ({ ...timers, source: "guess" }));
}

/** Returns the likeliest timers if the intervals between campaigns rule out etcd's defaults. */
function findUnusualTimers(members: Members, known: Partial<Timers> = {}) {
  const fitting = listFittingTimers(members, known);
  const fitsDefault = fitting.some((own) => own.tickMs * own.electionTick === defaultElectionMs);
  return fitsDefault || listTimeouts(members).length < 2 ? undefined : fitting[0];
}

/** Returns the election timeout in milliseconds: the logged one, or else a guess. */
export const inferElectionMs = (members: Members): number =>
  findLoggedTimerMs(members, "electionMs") ?? guessElectionMs(members);

/** Returns an election timeout in milliseconds that fits the members' campaigns. */
export function guessElectionMs(members: Members): number {
  const unusual = findUnusualTimers(members);
  return unusual === undefined ? defaultElectionMs : unusual.tickMs * unusual.electionTick;
}

export interface ResolvedTimers extends Timers {
  /** Where they come from. A "guess" is merely one of the settings that fit the intervals between campaigns. */
  readonly source: "logs" | "options" | "estimate" | "guess" | "defaults";
  /** Whether one of them is stated, so that `source` is that of the other. */
  readonly isPartlyStated?: boolean;
  /** Unless they are stated, the other settings that are worth trying. */
  readonly alternatives?: readonly ResolvedTimers[];
}

const maxAlternatives = 4;

/** The timers that the user states: the heartbeat interval in ms, and the election timeout in ticks. */
export interface TimerOptions {
  readonly heartbeatInterval?: number;
  readonly electionTick?: number;
}

/**
 * Determines the heartbeat interval and the election timeout. Each is taken from the first
 * available source: the options, the startup lines in the logs, an estimate from the logs, or
 * etcd's default.
 */
export function resolveTimers(
  members: Members,
  events: readonly LoggedElectionEvent[],
  options: TimerOptions,
): ResolvedTimers {
  const loggedMs = findLoggedTimerMs(members, "heartbeatMs");
  const electionMs = findLoggedTimerMs(members, "electionMs");
  const loggedTicks = loggedMs && electionMs && Math.floor(electionMs / loggedMs);
  const tickMs = options.heartbeatInterval ?? loggedMs;
  const ticks = options.electionTick ?? loggedTicks;
  if (tickMs !== undefined && ticks !== undefined) {
    const isLogged = tickMs === loggedMs && ticks === loggedTicks;
    return { tickMs, electionTick: Math.max(2, ticks), source: isLogged ? "logs" : "options" };
  }
  const known = { ...(tickMs && { tickMs }), ...(ticks && { electionTick: ticks }) };
  const isPartlyStated = tickMs !== undefined || ticks !== undefined;
  const defaultTicks = Math.floor((electionMs ?? defaultElectionMs) / defaultTickMs);
  // The ticks that remain of a lease never exceed the timeout.
  const electionTick = Math.max(2, defaultTicks, findMaxLeaseTicks(members));
  const defaults = { tickMs: defaultTickMs, electionTick, source: "defaults" } as const;
  const inferred = estimateTimers(members, events) ?? findUnusualTimers(members, known) ?? defaults;
  const first = { ...inferred, ...known, isPartlyStated };
  const alternatives = listFittingTimers(members, known)
    .filter((other) => other.tickMs !== first.tickMs || other.electionTick !== first.electionTick)
    .slice(0, maxAlternatives)
    .map((other) => ({ ...other, isPartlyStated }));
  return { ...first, alternatives };
}
