/** Finds what keeps a property from being checked in a search. ../answer says what that means for it. */

import { withPrerequisites } from "#checker/core/properties/implications.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { isWorstCase, submitsWrite, type Property } from "#checker/core/properties/properties.ts";
import { getScopeTraits } from "#checker/model-check/methods/scopes.ts";
import { matchesName } from "#checker/model-check/options/property-files.ts";
import { isStartAllowed } from "#checker/model-check/modules/declarations/design.ts";
import { findTimingConflict } from "#model/cluster/timers/timing.ts";
import { describeLack, findUnsupportedUse } from "#model/cluster/variants/unsupported.ts";
import { isRollingRestart } from "#model/cluster/variants/upgrades.ts";
import type { SkipReason } from "#checker/verdict/decide-verdict.ts";
import { explainLackOfMethod } from "./methods.ts";
import type { Search } from "./suite/searches.ts";

export const excludesStart = "the module's allowsStart or quorum excludes the initial state";

export function findSkipReason(
  search: Search,
  property: Property,
  skipped: readonly string[],
): SkipReason | undefined {
  const { scope, setup, skipReason } = search;
  // A property that presupposes a skipped one would fail for the same reason.
  const required = outlastsPremise(search, property) ? [property] : withPrerequisites([property]);
  if (required.some(({ name }) => skipped.some((each) => matchesName(each, name))))
    return { kind: "skipped", reason: "--skip leaves it out" };
  if (skipReason !== undefined) return skipReason;

  const lack =
    (property.kind === "reads" ? describeLack(setup.variant, "reads") : null) ??
    findUnsupportedUse(setup) ??
    explainTolerableLivelock(setup, property);
  if (lack !== null) return { kind: "notPromised", reason: lack };

  const { hasOneStart, isReplaceable } = getScopeTraits(scope);
  if (hasOneStart && !isStartAllowed(setup))
    return { kind: isReplaceable ? "notPromised" : "evaded", reason: excludesStart };

  const undecidable = explainLackOfMethod(scope, setup, property);
  if (undecidable !== null) return { kind: "undecidable", reason: undecidable };

  // A module promises its own invariants only within its `timing`, so the suite asks no more of a user's.
  const isTimed = property.kind === "user" && !search.mayExceedTiming;
  const conflict = findTimingConflict(setup, property.name, isTimed);
  return conflict === null ? undefined : { kind: "notPromised", reason: conflict };
}

/**
 * Whoever upgrades from etcd 3.3 to 3.4 must skip the livelock that both have after a fault. A rolling restart
 * causes no fault, so the elections of those restarts may still have a worst case, and a healthy mixed-version cluster must
 * still commit a write. If they livelock too, the result is skipped afterwards (see ../answer/decide-verdict.ts).
 */
function outlastsPremise({ setup, progressOptions }: Search, property: Property): boolean {
  if (!isRollingRestart(setup.scenario)) return false;
  if (submitsWrite(property)) return progressOptions?.writesOnlyWhenSettled === true;
  return isWorstCase(property) && property.getLimit === undefined;
}

/**
 * Without PreVote, a member that returns can depose one leader after another. So under faults, a mixture must have a
 * stable leader only if both variants have that rule. A rolling restart always requires one.
 */
function explainTolerableLivelock(
  { variant: { rollout }, scenario }: Search["setup"],
  property: Property,
): string | null {
  if (rollout === undefined || isRollingRestart(scenario)) return null;
  if (!withPrerequisites([property]).includes(eventuallyStableLeader)) return null;
  const lacking = [rollout.from, rollout.to].find(({ rules }) => !rules.preVote);
  if (lacking === undefined) return null;
  // A module may well have pre-votes in its own code.
  return `${lacking.rules.module ? "the base of " : ""}${lacking.name} does not have PreVote`;
}
