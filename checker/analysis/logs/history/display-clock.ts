/**
 * Chooses the one clock on which a report shows its times.
 *
 * The hosts of a cluster can have different time zones, or a wrong clock. These two lines were
 * written at the same instant:
 *
 *     a.log   05:05:18  lost the TCP streaming connection with peer c3
 *     b.log   11:05:18  lost the TCP streaming connection with peer c3
 *
 * With the times as they were logged, the report would say "between 05:05:18 and 11:05:18". So it
 * uses the clock that most members agree with, and converts the times of the others.
 */

import { maxBy } from "es-toolkit";

import type { ClockSkewEstimate } from "./clock-skew.ts";
import type { LogTimestamp, MemberHistory } from "./history.ts";

export interface DisplayClock {
  /** The ID of the member whose clock is used, or null if no log has a time of day. */
  readonly member: string | null;
  /** By member ID, how far its logged times are ahead of that clock. Members that agree with it are omitted. */
  readonly aheadMs: ReadonlyMap<string, number>;
}

export function chooseDisplayClock(
  members: readonly MemberHistory[],
  skew: ClockSkewEstimate,
): DisplayClock {
  const clocks = members.flatMap((member) => describeMemberClock(member, skew) ?? []);
  const countAgreeing = (clock: MemberClock): number =>
    clocks.filter((other) => measureAheadMs(other, clock) === 0).length;
  // A clock that could not be compared with any other must not serve as the standard.
  const compared = clocks.filter(({ offsetMs }) => offsetMs !== null);
  const chosen = maxBy(compared, countAgreeing);
  if (chosen === undefined) return { member: null, aheadMs: new Map() };

  const differences = clocks.map((clock) => [clock.id, measureAheadMs(clock, chosen)] as const);
  return { member: chosen.id, aheadMs: new Map(differences.filter(([, ms]) => ms !== 0)) };
}

interface MemberClock {
  readonly id: string;
  /** What clock-skew.ts adds to the member's timestamps, or null if no line allows a comparison. */
  readonly offsetMs: number | null;
  readonly uncertaintyMs: number;
  /** The UTC offsets of its timestamps. There are two if the log spans a change to daylight saving time. */
  readonly zonesMs: ReadonlySet<number>;
  readonly lastTimestamp: LogTimestamp;
}

/** Returns null if the member's log has no time of day. */
function describeMemberClock(member: MemberHistory, skew: ClockSkewEstimate): MemberClock | null {
  const { id, raft, server } = member;
  const timestamps = [...server, ...raft]
    .flatMap(({ timestamp }) => timestamp ?? [])
    .filter(({ basis }) => basis !== "uptime");
  const lastTimestamp = timestamps.at(-1);
  if (lastTimestamp === undefined) return null;

  const zonesMs = new Set(timestamps.map(({ utcOffsetMs }) => utcOffsetMs));
  const { offsetMs, uncertaintyMs } = skew.offsets.get(id) ?? { offsetMs: 0, uncertaintyMs: 0 };
  // Without evidence, clock-skew.ts merely assumes an offset of 0.
  const isAssumed = offsetMs === 0 && uncertaintyMs === null;
  return {
    id,
    offsetMs: isAssumed ? null : offsetMs,
    // An offset with only one bound is the smallest that the messages allow.
    uncertaintyMs: uncertaintyMs ?? 0,
    zonesMs,
    lastTimestamp,
  };
}

/** Returns how far the logged times of `clock` are ahead of those of `standard`, or 0 if they may agree. */
function measureAheadMs(clock: MemberClock, standard: MemberClock): number {
  const zoneDifferenceMs = clock.zonesMs.isDisjointFrom(standard.zonesMs)
    ? clock.lastTimestamp.utcOffsetMs - standard.lastTimestamp.utcOffsetMs
    : 0;
  if (clock.offsetMs === null || standard.offsetMs === null) return zoneDifferenceMs;

  let aheadMs = zoneDifferenceMs + standard.offsetMs - clock.offsetMs;
  // If one log has no year or no date, the offset includes that of the date which we made up.
  if (clock.lastTimestamp.basis !== standard.lastTimestamp.basis)
    aheadMs -= roundToMultiple(aheadMs, dayMs);

  // A difference of time zones is a multiple of 15 minutes. That includes 0, for clocks that agree.
  const nearestZoneMs = roundToMultiple(aheadMs, quarterHourMs);
  const errorMs = clock.uncertaintyMs + standard.uncertaintyMs + minOffsetMs;
  if (Math.abs(aheadMs - nearestZoneMs) < errorMs) return nearestZoneMs;
  return roundToMultiple(aheadMs, 1000);
}

/** Timestamps in whole seconds can make two equal clocks seem this far apart. */
const minOffsetMs = 2000;
const quarterHourMs = 15 * 60_000;
const dayMs = 24 * 60 * 60_000;

const roundToMultiple = (ms: number, unitMs: number): number => Math.round(ms / unitMs) * unitMs;
