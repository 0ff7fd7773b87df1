/** A network and its faults, as plain data. All times are in milliseconds. */

import type { NodeId } from "#model/raft/ids.ts";

/** Some members. Those of a role are looked up when the fault begins. */
export type Target = readonly NodeId[] | "leader" | "leader-zone" | "follower";

/** The links from some members to others, or else to all the rest. */
export interface Links {
  readonly from: Target;
  readonly to: Target | undefined;
  readonly oneWay: boolean;
}

export interface Slowness {
  readonly links: Links;
  readonly roundTripMs: number | undefined;
  /** The share of packets that are lost. */
  readonly loss: number | undefined;
}

export type Fault = { readonly atMs: number; readonly forMs: number } & (
  | { readonly kind: "stall" | "stallDisk" | "stop" | "moveLeader"; readonly target: Target }
  | { readonly kind: "cut"; readonly links: Links }
  | ({ readonly kind: "slow" } & Slowness)
);

export interface Timeline {
  readonly zones: readonly (readonly NodeId[])[];
  readonly network: readonly Slowness[];
  readonly faults: readonly Fault[];
  readonly writesPerSecond: number;
  readonly durationMs: number | undefined;
}
