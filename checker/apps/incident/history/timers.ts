/** Determines a cluster's heartbeat interval and election timeout from its logs. */

import { mean } from "es-toolkit";

import type { LogHistory, MemberHistory } from "./history.ts";
import type { LoggedElectionEvent } from "./member-summary.ts";

/** The longest election timeout that etcd accepts (embed/config.go, `maxElectionMs`). */
export const maxElectionMs = 50_000;

/** Returns a timer of the first member that logs it at startup. */
export const findLoggedTimerMs = (
  members: readonly MemberHistory[],
  name: "heartbeatMs" | "electionMs",
): number | undefined => members.flatMap(({ settings }) => settings[name] ?? [])[0];

/**
 * Returns the numbers of ticks remaining in the leader's lease, as logged by voters when they
 * ignored a vote request. Each value is a lower bound on the election timeout in ticks. Values that
 * no valid configuration allows are dropped.
 */
const listLoggedRemainingLeaseTicks = (members: readonly MemberHistory[]): readonly number[] =>
  members
    .flatMap(({ raft }) =>
      raft.flatMap(({ parsed }) =>
        parsed.kind === "leaseNotExpired" ? [parsed.fields.remaining] : [],
      ),
    )
    .filter((ticks) => ticks <= maxElectionMs);

/** etcd's defaults are an election timeout of 1000 ms and a heartbeat interval of 100 ms. */
const defaultElectionTick = 10;
const defaultTickMs = 100;
export const defaultElectionMs = defaultElectionTick * defaultTickMs;

/**
 * Returns the election timeout in ticks, from the logged settings or else etcd's default. A "lease
 * is not expired" line reports a number of remaining ticks, which never exceeds the timeout, so the
 * result is at least the largest number reported.
 */
export function inferElectionTick({ members }: Pick<LogHistory, "members">): number {
  const tickMs = findLoggedTimerMs(members, "heartbeatMs") ?? defaultTickMs;
  const electionMs = findLoggedTimerMs(members, "electionMs") ?? defaultElectionTick * tickMs;
  return listLoggedRemainingLeaseTicks(members).reduce(
    (max, ticks) => Math.max(max, ticks),
    Math.max(2, Math.floor(electionMs / tickMs)),
  );
}

interface TimerEvidence {
  readonly history: LogHistory;
  readonly electionEvents: readonly LoggedElectionEvent[];
}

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
export function estimateTimers({ history, electionEvents }: TimerEvidence) {
  const leases = listLoggedRemainingLeaseTicks(history.members);
  const electionTick = leases.reduce((max, ticks) => Math.max(max, ticks), 0);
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
  return { electionTick, heartbeatMs };
}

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
  logs: TimerEvidence,
  options: TimerOptions,
): { tickMs: number; electionTick: number; source: string } {
  const loggedMs = findLoggedTimerMs(logs.history.members, "heartbeatMs");
  const electionMs = findLoggedTimerMs(logs.history.members, "electionMs");
  const loggedTicks = loggedMs && electionMs && Math.floor(electionMs / loggedMs);
  const tickMs = options.heartbeatInterval ?? loggedMs;
  const ticks = options.electionTick ?? loggedTicks;
  if (tickMs !== undefined && ticks !== undefined) {
    const isLogged = tickMs === loggedMs && ticks === loggedTicks;
    return {
      tickMs,
      electionTick: Math.max(2, ticks),
      source: isLogged ? "from the logs" : "set or overridden by options",
    };
  }
  const estimated = estimateTimers(logs);
  const source = estimated === null ? "assumed to be etcd's defaults" : "estimated from the logs";
  return {
    tickMs: tickMs ?? estimated?.heartbeatMs ?? defaultTickMs,
    electionTick: ticks ?? estimated?.electionTick ?? inferElectionTick(logs.history),
    source: tickMs === undefined && ticks === undefined ? source : `partly ${source}`,
  };
}
