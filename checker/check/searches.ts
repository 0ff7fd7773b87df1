/**
 * Decides which properties are searched for together, and under which reductions. A reduction may only hide
 * differences that none of a search's properties can see.
 */

import type { Regime } from "../../model/cluster/regime.ts";
import { freshReads } from "../properties/invariants.ts";
import type { ClusterProperty } from "../properties/invariants.ts";
import { countsFor, safetyProperties } from "../properties/properties.ts";
import type { ProgressProperty } from "../properties/properties.ts";
import { isUserProperty } from "../properties/user-property.ts";
import { UsageError } from "../usage-error.ts";
import { instant } from "./network.ts";

/** The properties asked of a setup, or of one search. */
export interface AskedProperties {
  readonly properties: readonly ClusterProperty[];
  /** Evaluated on the whole graph. */
  readonly progress: readonly ProgressProperty[];
}

export interface PlannedSearch extends AskedProperties {
  readonly regime: Regime;
}

/** Safety compares members only with each other, or with their own earlier state. */
export const forSafety = (regime: Regime): Regime =>
  reduced(regime, { symmetry: "members", keeps: "safety" });
/** A count names no member. No other reduction is known to be sound for it. */
const forCounts = (regime: Regime): Regime => reduced(regime, { symmetry: "members" });
/**
 * Clients are told of positions in the log, and of no member. With free timers no delivery is ample: a
 * message that does nothing leaves at once.
 */
const forReads = (regime: Regime): Regime => ({
  ...reduced(regime, { symmetry: "members", keeps: "reads" }),
  ...(regime.timers === "free" ? { deliveries: "interleaved" } : {}),
});
/** A cycle of representatives may return with its members exchanged, so members keep their names. */
export const forProgress = (regime: Regime): Regime =>
  reduced(regime, { symmetry: "none", keeps: "progress" });

/** A reduction that the user has switched off stays off. */
const reduced = (regime: Regime, reductions: Partial<Regime>): Regime => ({
  ...regime,
  ...reductions,
  ...(regime.symmetry === "none" ? { symmetry: "none" } : {}),
  ...(regime.keeps === "all" ? { keeps: "all" } : {}),
});

/**
 * A user's property sees the whole state, so reductions that could hide something from it are off; null: the
 * field stays as it is. It lists every field, so that a new one does not compile until this is decided. Open
 * timeouts stay: a user's property cannot see them (user-property.ts).
 */
const forUserProperties: { readonly [Field in keyof Required<Regime>]: Regime[Field] | null } = {
  labels: "absolute", deliveries: "interleaved", symmetry: "none", keeps: "all", timeouts: null,
  delay: null, prompt: null, order: null, loss: null, dup: null, skew: null, timers: null,
  lockStep: null,
  capacity: null, campaigns: null, depositionsCounted: null,
};

/** Without canonical labels an endless election has infinitely many states, so its campaigns are bounded. */
export const withRealNumbers = (regime: Regime): Regime => ({
  ...regime,
  labels: "absolute",
  campaigns: regime.campaigns ?? 4,
});

/**
 * Counting multiplies the states, so each property that counts gets its own search. Safety must hold whatever
 * the network does, so without a given one its messages race with ticks; all else has instant messages.
 */
export function searchesFor(
  { properties, progress }: AskedProperties,
  regime: Regime,
  isNetworkOpen = false,
): readonly PlannedSearch[] {
  const timed = isNetworkOpen ? { ...regime, ...instant } : regime;
  const isSafety = (property: ClusterProperty): boolean => safetyProperties.includes(property);
  const ofReads = properties.filter((property) => property === freshReads);
  const safety = properties.filter(isSafety);
  const users = properties.filter(isUserProperty);
  const counted = properties.filter(
    (property) => !isSafety(property) && !isUserProperty(property) && !ofReads.includes(property),
  );
  const ofLogs = progress.filter(({ finding }) => finding === "EventuallyCaughtUp");
  const ofLeaders = progress.filter((one) => !ofLogs.includes(one));
  const search = (asked: Partial<AskedProperties>, own: Regime): PlannedSearch => ({
    properties: [], progress: [], ...asked, regime: own,
  });
  return [
    ...(safety.length > 0 ? [search({ properties: safety }, forSafety(regime))] : []),
    ...(ofReads.length > 0 ? [search({ properties: ofReads }, forReads(regime))] : []),
    ...(ofLeaders.length > 0 ? [search({ progress: ofLeaders }, forProgress(timed))] : []),
    // `keeps: "progress"` would merge settled clusters with different logs.
    ...(ofLogs.length > 0 ? [search({ progress: ofLogs }, { ...forProgress(timed), keeps: "all" })] : []),
    ...counted.map((property) =>
      search({ properties: [property] }, { ...forCounts(timed), ...countsFor(property.name) }),
    ),
    ...(users.length > 0 ? [search({ properties: users }, unreduced(regime))] : []),
  ];
}

/** The regime without any reduction that could hide something from a user's property. */
export const unreduced = (regime: Regime): Regime => ({
  ...withRealNumbers(regime),
  ...Object.fromEntries(Object.entries(forUserProperties).filter(([, off]) => off !== null)),
});

/** Throws if the user asks for a reduction that could hide what a search looks for. */
export function refuseReductions(asked: AskedProperties, regime: Regime, given: Partial<Regime>): void {
  for (const { properties, progress, regime: own } of searchesFor(asked, regime)) {
    for (const name of ["labels", "deliveries", "symmetry"] as const) {
      if (given[name] === undefined || given[name] === own[name]) continue;
      const [property] = [...properties, ...progress];
      throw new UsageError(
        `--${name} ${given[name]}: this reduction could hide what ${property?.name ?? "progress"} asks; leave it out.`,
      );
    }
  }
}
