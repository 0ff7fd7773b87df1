/**
 * Determines a cluster's heartbeat interval and election timeout. They turn the model's ticks into
 * seconds, and decide how long a silence must last to mean something.
 *
 * Each is taken from the first source that has it: the user's options, start-up lines such as
 * `election = 1500ms`, the members' behavior (timer-estimates.ts), or etcd's defaults.
 */

import { sortBy } from "es-toolkit";

import {
  estimateTimers,
  findMaxLeaseTicks,
  listFittingTimers,
  measureTimeouts,
  type LoggedCampaign,
  type Members,
  type StatedTimers,
  type Timers,
} from "./timer-estimates.ts";

/** etcd's defaults. */
export const defaultTickMs = 100;
export const defaultElectionMs = 1000;

/** Raft requires an election timeout that is longer than the heartbeat interval of one tick. */
const minElectionTick = 2;

export interface ResolvedTimers extends Timers {
  /** Where they come from. A "guess" is merely one of the settings that fit the intervals between campaigns. */
  readonly source: "logs" | "options" | "estimate" | "guess" | "defaults";
  /** Unless both are stated, the other settings that are worth trying. */
  readonly alternatives?: readonly ResolvedTimers[];
}

/** The timers that the user states: the heartbeat interval in ms, and the election timeout in ticks. */
export interface TimerOptions {
  readonly heartbeatInterval?: number;
  readonly electionTick?: number;
}

export function resolveTimers(
  members: Members,
  campaigns: readonly LoggedCampaign[],
  options: TimerOptions,
): ResolvedTimers {
  const logged = readLoggedTimers(members);
  const tickMs = options.heartbeatInterval ?? logged.tickMs;
  const electionTick = options.electionTick ?? logged.electionTick;
  if (tickMs === undefined || electionTick === undefined)
    return inferMissingTimers(members, campaigns, { tickMs, electionTick });

  const isLogged = tickMs === logged.tickMs && electionTick === logged.electionTick;
  const source = isLogged ? "logs" : "options";
  return { tickMs, electionTick: Math.max(minElectionTick, electionTick), source };
}

function readLoggedTimers(members: Members): StatedTimers {
  const tickMs = findLoggedMs(members, "heartbeatMs");
  const electionMs = findLoggedMs(members, "electionMs");
  if (tickMs === undefined || electionMs === undefined) return { tickMs, electionTick: undefined };
  return { tickMs, electionTick: Math.floor(electionMs / tickMs) };
}

/** If the members' settings differ, the one with the shortest election timeout counts. */
function findLoggedMs(members: Members, name: "heartbeatMs" | "electionMs"): number | undefined {
  const fastestFirst = sortBy(members, [({ settings }) => settings.electionMs ?? Infinity]);
  return fastestFirst.flatMap(({ settings }) => settings[name] ?? [])[0];
}

const maxAlternatives = 4;

function inferMissingTimers(
  members: Members,
  campaigns: readonly LoggedCampaign[],
  stated: StatedTimers,
): ResolvedTimers {
  const { fitting, unusual } = guessTimers(members, stated);
  const inferred =
    estimateTimers(members, campaigns, stated.electionTick) ??
    unusual ??
    adaptDefaults(members, stated);
  const tickMs = stated.tickMs ?? inferred.tickMs;
  const electionTick = stated.electionTick ?? inferred.electionTick;

  const alternatives = fitting
    .filter((other) => other.tickMs !== tickMs || other.electionTick !== electionTick)
    .slice(0, maxAlternatives);
  return { tickMs, electionTick, source: inferred.source, alternatives };
}

/** A single long interval may be a pause, and is no reason to doubt the defaults. */
const minTimeoutsAgainstDefaults = 2;

/** Lists the settings that fit. `unusual` is the likeliest, if the timeouts rule out etcd's default. */
function guessTimers(members: Members, stated: StatedTimers) {
  const timeouts = measureTimeouts(members);
  const fitting = listFittingTimers(timeouts, findMaxLeaseTicks(members), stated).map(
    (timers): ResolvedTimers => ({ ...timers, source: "guess" }),
  );

  const allowsDefault =
    timeouts.length < minTimeoutsAgainstDefaults ||
    fitting.some(({ tickMs, electionTick }) => tickMs * electionTick === defaultElectionMs);
  return { fitting, unusual: allowsDefault ? undefined : fitting[0] };
}

/** Returns etcd's defaults, with as many ticks as a logged timeout or a logged lease requires. */
function adaptDefaults(members: Members, { tickMs = defaultTickMs }: StatedTimers): ResolvedTimers {
  const loggedMs = findLoggedMs(members, "electionMs");
  const ticks =
    loggedMs === undefined ? defaultElectionMs / defaultTickMs : Math.floor(loggedMs / tickMs);
  const electionTick = Math.max(minElectionTick, ticks, findMaxLeaseTicks(members));
  return { tickMs, electionTick, source: "defaults" };
}

/** Returns an election timeout in milliseconds that fits the members' campaigns. */
export function guessElectionMs(members: Members): number {
  const { unusual } = guessTimers(members, { tickMs: undefined, electionTick: undefined });
  return unusual === undefined ? defaultElectionMs : unusual.tickMs * unusual.electionTick;
}
