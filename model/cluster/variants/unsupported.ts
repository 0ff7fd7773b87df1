/**
 * The features that a module can declare its library to lack, as in `unsupported: ["reads"]`.
 *
 * A library without reads would fail every check, because a cluster must be able to serve one. With the
 * declaration, no search generates a read or requires a response, a scenario with reads is refused, and
 * the first line of a PASS says that none was tried.
 *
 * The declaration travels in `rules.unsupported`, so that tasks and traces carry it without the
 * module's code.
 */

import { staleIndex } from "#model/cluster/scenarios/built-in-states.ts";
import { scenarioHasMembershipChanges, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import type { RaftVariant } from "./variants.ts";

export const optionalFeatures = ["reads", "snapshots", "membership", "duplicates"] as const;
export type OptionalFeature = (typeof optionalFeatures)[number];

/** Each completes "it has no …". */
export const featureNouns: Record<OptionalFeature, string> = {
  reads: "reads",
  snapshots: "snapshots",
  membership: "membership changes or learners",
  duplicates: "duplicated messages",
};

export const supports = ({ unsupported }: VersionRules, feature: OptionalFeature): boolean =>
  !unsupported?.includes(feature);

export const listUnsupported = (rules: VersionRules): OptionalFeature[] =>
  optionalFeatures.filter((feature) => !supports(rules, feature));

/** Returns the part of the rules that declares some features absent. It is empty if there are none. */
export function declareUnsupported(
  features: readonly OptionalFeature[],
): Pick<VersionRules, "unsupported"> {
  if (features.length === 0) return {};
  return { unsupported: optionalFeatures.filter((each) => features.includes(each)).join() };
}

/**
 * Returns a clause such as "my-library declares that it has no reads", or null if the variant has the
 * feature. For a rolling upgrade, it names the version that lacks it.
 */
export function describeLack(variant: RaftVariant, feature: OptionalFeature): string | null {
  const ends = variant.rollout ? [variant.rollout.to, variant.rollout.from] : [variant];
  const lacking = ends.find(({ rules }) => !supports(rules, feature));
  return lacking ? `${lacking.name} declares that it has no ${featureNouns[feature]}` : null;
}

/** A model, or only its variant and scenario if the network is not yet known. */
type Use = Pick<ModelSetup, "variant" | "scenario"> & Partial<Pick<ModelSetup, "searchConfig">>;

/** Describes a feature that a scenario needs and its variant lacks, or returns null. */
export function findUnsupportedUse(setup: Use): string | null {
  const { variant } = setup;
  const feature = listUnsupported(variant.rules).find((each) => isUsedBy[each](setup));
  return feature === undefined ? null : describeLack(variant, feature);
}

const isUsedBy: Record<OptionalFeature, (setup: Use) => boolean> = {
  reads: ({ scenario }) => Boolean(scenario.budgets.reads),
  snapshots: ({ scenario }) => mayNeedSnapshot(scenario),
  membership: ({ scenario }) =>
    (scenario.voters?.length ?? Infinity) < scenario.members ||
    scenarioHasMembershipChanges(scenario),
  duplicates: ({ searchConfig }) => Boolean(searchConfig?.network.dup),
};

/**
 * Most built-in scenarios begin with logs that are compacted up to `staleIndex`. That only stands for a long log,
 * and the user has not asked for it. So it does not count, and initial-state.ts keeps those entries instead.
 */
function mayNeedSnapshot({ start, budgets, cluster }: Scenario): boolean {
  if (budgets.compactions) return true;
  if (cluster === undefined) return start === "rejoin-far-behind";
  return cluster.some(({ compacted = 0 }) => compacted > 0 && compacted !== staleIndex);
}
