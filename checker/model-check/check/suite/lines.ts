/**
 * Defines the lines of the tables in suite.ts, and short names for the properties in them. For
 * example, `[memberDown, [stable, commits], required]` means: in the scenarios with a member down,
 * EventuallyStableLeader and EventuallyCommitted must be decided.
 */

import type { Policy } from "#checker/model-check/check/policy.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import type { SearchLister } from "./searches.ts";

/** Says where to search, for which properties, and how much the results count. */
export type SuiteLine = readonly [
  searches: SearchLister,
  properties: readonly string[],
  policy: Policy,
];

/** Says in which searches the properties of some kinds are decided, if the user asks for them. */
export type Decider = readonly [SearchLister, readonly Property["kind"][], Policy?];

/** Stands for the invariants that a module declares, and for those that the user has passed to `--property`. */
export const own = "(own)";
export const safety = "safety";
export const reads = "LinearizableReads";
export const stable = "EventuallyStableLeader";
export const rounds = "ElectionRounds";
export const commits = "EventuallyCommitted";
export const catchesUp = "EventuallyCaughtUp";
export const recovers = "EventuallyRecovers";
export const reachable = "StableLeaderReachable";
export const resigns = "EventuallyResigns";
export const handsOver = "NoTransferTimeoutOrStaleTarget";
export const time = "RecoveryTime";
