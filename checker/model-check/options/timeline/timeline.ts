/**
 * Defines a timeline: a network with round-trip times, and faults that begin and end at given times.
 *
 * An exhaustive search lets a fault happen at any moment, and says whether something can go wrong. A
 * timeline fixes the faults instead, such as "the leader's zone is partitioned for 10 s". Only the
 * timers are then left to chance, so a simulation can say how likely an election is, and how long it takes.
 *
 * A timeline is plain JSON, because it is sent to worker threads. read-timeline.ts builds it from a
 * scenario file, and methods/simulation/timeline/ runs it.
 */

import { uniq } from "es-toolkit";

import type { NodeId } from "#model/raft/ids.ts";

export interface Timeline {
  /** The members of each zone. The list is empty if the scenario has no zones. */
  readonly zones: readonly (readonly NodeId[])[];
  /** The round-trip time between the members `a` and `b` is at `[a - 1][b - 1]`. */
  readonly roundTripsMs: readonly (readonly number[])[];
  readonly faults: readonly TimedFault[];
  readonly writesPerSecond: number;
  /** Each run starts with one of these members as its leader. If absent, it starts as the scenario says. */
  readonly firstLeaders?: readonly NodeId[];
}

export type TimedFault = FaultEffect & {
  readonly atMs: number;
  /** If absent, the fault never ends. */
  readonly forMs?: number;
  /** A phrase such as "a crash of the leader for 2 s". */
  readonly description: string;
};

export type FaultEffect =
  | { readonly kind: "pause" | "stallDisk" | "crash" | "transfer"; readonly target: FaultTarget }
  | { readonly kind: "partition"; readonly links: LinkSelector }
  | { readonly kind: "slow"; readonly links: LinkSelector; readonly roundTripMs: number };

/** A run looks up the members that have a role at the moment when the fault begins. */
export const targetRoles = ["leader", "leader-zone", "follower"] as const;
export type FaultTarget = readonly NodeId[] | (typeof targetRoles)[number];

export interface LinkSelector {
  readonly from: FaultTarget;
  /** If absent, the links lead to all members outside `from`. */
  readonly to?: FaultTarget;
  readonly oneWay: boolean;
}

/** A longer run would take too long to simulate if the cluster never becomes quiet. */
export const maxTimelineMs = 3_600_000;

/** Formats a time that the user has given, without rounding it: "800 ms" or "1.25 s". */
export const formatExactDuration = (ms: number): string =>
  ms < 1000 ? `${ms} ms` : `${Number((ms / 1000).toPrecision(12))} s`;

/** Returns a phrase such as "round trips of 1 ms to 70 ms", given the rows of one or more matrices. */
export function describeRoundTrips(rows: Timeline["roundTripsMs"]): string {
  // Each row has a 0 for the member itself, which is no link.
  const times = rows.flatMap((row) => row.toSpliced(row.indexOf(0), 1));
  const limits = uniq([Math.min(...times), Math.max(...times)]);
  return `round trips of ${limits.map(formatExactDuration).join(" to ")}`;
}
