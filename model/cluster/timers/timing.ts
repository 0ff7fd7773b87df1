/**
 * The bounds on clocks and messages that a module assumes for its reads and its custom invariants.
 *
 * A lease, for example, is safe only while clocks stay close, so a stale read under more skew is not a
 * bug. The plan therefore checks these properties, and the judge confirms their violations, only in a
 * model whose network cannot exceed the bounds. All other properties must hold whatever the timing is.
 */

import { getMaxMessageDelayTicks } from "#model/cluster/config.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import type { VersionRules } from "#model/raft/rules.ts";

export const findDeclaredTiming = (rules: VersionRules) => findModule(rules)?.timing;

/**
 * Says how a model exceeds the bounds that a property assumes, or returns null if it does not.
 *
 * @param isTimed - Whether the property assumes them even if the module does not list it.
 */
export function findTimingConflict(
  { variant, scenario, searchConfig: { network } }: ModelSetup,
  property: string,
  isTimed = false,
): string | null {
  const timing = findDeclaredTiming(variant.rules);
  if (timing === undefined || !(isTimed || timing.properties.includes(property))) return null;
  const { skew, delay = Infinity } = timing;
  const start = `${variant.name} claims ${property} only with`;
  if (network.skew === "async" || network.skew > skew)
    return `${start} timing.skew ${skew}, but the skew is ${network.skew}`;
  if ((getMaxMessageDelayTicks(network) ?? Infinity) > delay)
    return `${start} timing.delay ${delay}, but the delay is ${network.delay}`;
  if (scenario.pauseTicks !== undefined || scenario.openEndedPauses)
    return `${start} timing.skew ${skew}, but a pause stops a member's clock`;
  return null;
}
