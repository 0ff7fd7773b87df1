/**
 * The bounds on clocks and messages that a module assumes for its reads and its own invariants.
 *
 * Those properties are claimed only of the executions that keep the bounds. A model has no others if
 * its network is within them, so that is the one test: the plan asks about such a property in no other
 * model, and the judge confirms its violation in no other. All other properties ignore the bounds.
 */

import type { VersionRules } from "#model/raft/rules.ts";
import { getMaxMessageDelayTicks } from "./config.ts";
import type { ModelSetup } from "./setup.ts";
import { findRegisteredModule } from "./variant-modules.ts";

export const findDeclaredTiming = ({ module }: VersionRules) =>
  findRegisteredModule(module)?.timing;

/** Tests whether a variant claims a property only within its `timing`. */
export const assumesTiming = (rules: VersionRules, property: string): boolean =>
  findDeclaredTiming(rules)?.properties.includes(property) === true;

/** Says how a model exceeds the bounds that a property assumes, or returns null if it does not. */
export function findTimingConflict(
  { variant, scenario, searchConfig: { network } }: ModelSetup,
  property: string,
): string | null {
  if (!assumesTiming(variant.rules, property)) return null;
  const { skew, delay = Infinity } = findDeclaredTiming(variant.rules)!;
  const start = `${variant.name} claims ${property} only with`;
  if (network.skew === "async" || network.skew > skew)
    return `${start} timing.skew ${skew}, but the skew is ${network.skew}`;
  if ((getMaxMessageDelayTicks(network) ?? Infinity) > delay)
    return `${start} timing.delay ${delay}, but the delay is ${network.delay}`;
  if (scenario.pauseTicks !== undefined || scenario.openEndedPauses)
    return `${start} timing.skew ${skew}, but a pause stops a member's clock`;
  return null;
}
