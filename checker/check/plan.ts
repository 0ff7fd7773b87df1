/**
 * Decides which properties are searched for together, and under which reductions. A reduction may only hide
 * differences that none of a search's properties can see.
 */

import { overrideConfig } from "../../model/cluster/config.ts";
import type { ConfigOverrides, SearchConfig } from "../../model/cluster/config.ts";
import { linearizableReads } from "../properties/invariants.ts";
import type { ClusterProperty } from "../properties/invariants.ts";
import { counterLimitsFor, safetyProperties } from "../properties/properties.ts";
import type { ProgressProperty } from "../properties/properties.ts";
import { isUserProperty } from "../properties/user-property.ts";
import { toFlagName } from "./flags.ts";
import { UsageError } from "../usage-error.ts";

/** The properties asked of a setup, or of one search. */
export interface RequestedProperties {
  readonly properties: readonly ClusterProperty[];
  /** Evaluated on the whole graph. */
  readonly progress: readonly ProgressProperty[];
}

export interface PlannedSearch extends RequestedProperties {
  readonly regime: SearchConfig;
}

/** Safety compares members only with each other, or with their own earlier state. */
export const withSafetyReductions = (regime: SearchConfig): SearchConfig =>
  reduced(regime, { symmetry: true, abstraction: "safety" });
/** A count names no member. No other reduction is known to be sound for it. */
const forCounts = (regime: SearchConfig): SearchConfig => reduced(regime, { symmetry: true });
/**
 * Clients are told of positions in the log, and of no member. With free timers no delivery is ample: a
 * message that does nothing leaves at once.
 */
const forReads = (regime: SearchConfig): SearchConfig =>
  reduced(regime, {
    symmetry: true,
    abstraction: "reads",
    por: regime.reductions.por && regime.network.timers !== "free",
  });
/** A cycle of representatives may return with its members exchanged, so members keep their names. */
export const withProgressReductions = (regime: SearchConfig): SearchConfig =>
  reduced(regime, { symmetry: false, abstraction: "progress" });

/** A reduction that the user has switched off stays off. */
const reduced = (regime: SearchConfig, reductions: ConfigOverrides): SearchConfig =>
  overrideConfig(regime, {
    ...reductions,
    ...(regime.reductions.symmetry === false && { symmetry: false }),
    ...(regime.reductions.abstraction === "none" && { abstraction: "none" }),
  });

/** With concrete terms an endless election has infinitely many states, so its campaigns are bounded. */
export const withConcreteTerms = (regime: SearchConfig): SearchConfig =>
  overrideConfig(regime, {
    termNormalization: false,
    maxCampaigns: regime.bounds.maxCampaigns ?? 4,
  });

/** Counting multiplies the states, so each property that counts gets its own search. */
export function planSearches(
  { properties, progress }: RequestedProperties,
  regime: SearchConfig,
): readonly PlannedSearch[] {
  const isSafety = (property: ClusterProperty): boolean => safetyProperties.includes(property);
  const ofReads = properties.filter((property) => property === linearizableReads);
  const safety = properties.filter(isSafety);
  const users = properties.filter(isUserProperty);
  const counted = properties.filter(
    (property) => !isSafety(property) && !isUserProperty(property) && !ofReads.includes(property),
  );
  const ofLogs = progress.filter(({ finding }) => finding === "EventuallyCaughtUp");
  const ofLeaders = progress.filter((one) => !ofLogs.includes(one));
  const search = (asked: Partial<RequestedProperties>, own: SearchConfig): PlannedSearch => ({
    properties: [],
    progress: [],
    ...asked,
    regime: own,
  });
  return [
    ...(safety.length > 0 ? [search({ properties: safety }, withSafetyReductions(regime))] : []),
    ...(ofReads.length > 0 ? [search({ properties: ofReads }, forReads(regime))] : []),
    ...(ofLeaders.length > 0
      ? [search({ progress: ofLeaders }, withProgressReductions(regime))]
      : []),
    // `abstraction: "progress"` would merge settled clusters with different logs.
    ...(ofLogs.length > 0
      ? [
          search(
            { progress: ofLogs },
            overrideConfig(withProgressReductions(regime), { abstraction: "none" }),
          ),
        ]
      : []),
    ...counted.map((property) =>
      search(
        { properties: [property] },
        overrideConfig(forCounts(regime), counterLimitsFor(property.name)),
      ),
    ),
    ...(users.length > 0 ? [search({ properties: users }, withoutReductions(regime))] : []),
  ];
}

/** The regime without any reduction that could hide something from a user's property. */
export const withoutReductions = (regime: SearchConfig): SearchConfig =>
  overrideConfig(withConcreteTerms(regime), { por: false, symmetry: false, abstraction: "none" });

/** Throws if the user asks for a reduction that could hide what a search looks for. */
export function rejectUnsoundReductions(
  asked: RequestedProperties,
  regime: SearchConfig,
  given: ConfigOverrides,
): void {
  for (const { properties, progress, regime: own } of planSearches(asked, regime)) {
    for (const name of ["termNormalization", "por", "symmetry"] as const) {
      if (given[name] === undefined || given[name] === own.reductions[name]) continue;
      const [property] = [...properties, ...progress];
      throw new UsageError(
        `--${toFlagName(name)}: this reduction could hide what ${property?.name ?? "progress"} asks; leave it out.`,
      );
    }
  }
}
