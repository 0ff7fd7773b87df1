/**
 * Decides whether a property must be skipped in a search, and why. For example, LinearizableReads
 * cannot be checked for a module that declares reads unsupported, and liveness cannot be decided
 * without a bound on the clock skew.
 *
 * The kind of reason determines whether the check can still pass (see `SkipReason` in
 * verdict/decide-verdict.ts).
 */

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
  // A property that depends on a skipped one would fail for the same reason, so it is skipped too.
  const required = isCheckedDespitePrerequisite(search, property)
    ? [property]
    : withPrerequisites([property]);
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

  // A module guarantees its invariants only within its declared `timing`, so the suite holds a
  // user's invariants to the same standard.
  const isTimed = property.kind === "user" && !search.mayExceedTiming;
  const conflict = findTimingConflict(setup, property.name, isTimed);
  return conflict === null ? undefined : { kind: "notPromised", reason: conflict };
}

/**
 * Tests whether a property is still checked although its prerequisite, a stable leader, is skipped.
 *
 * For example, an upgrade from etcd 3.3 to 3.4 must skip the livelock that both have after a fault.
 * But a rolling restart causes no fault. So its elections may still have a worst case, and a
 * healthy mixed-version cluster must still commit a write. If those searches livelock too, their
 * results are skipped afterward (see verdict/decide-verdict.ts).
 */
function isCheckedDespitePrerequisite(
  { setup, progressOptions }: Search,
  property: Property,
): boolean {
  if (!isRollingRestart(setup.scenario)) return false;
  if (submitsWrite(property)) return progressOptions?.writesOnlyWhenSettled === true;
  return isWorstCase(property) && property.getLimit === undefined;
}

/**
 * Says why a rolling upgrade need not have a stable leader under faults, or returns null if it
 * must. Without PreVote, a returning member can depose one leader after another, so this is
 * required only if both variants have PreVote. A rolling restart without faults always requires it.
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
