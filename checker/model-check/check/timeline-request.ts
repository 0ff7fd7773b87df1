/**
 * Turns the options of a check into those of a simulation, if its scenario file has a timeline.
 *
 * Such a scenario cannot be searched exhaustively, because the model has no real time. So the check only
 * estimates `RecoveryTime`. Any option that asks for more is an error, since a result that ignored the
 * timeline would seem to cover it.
 */

import { findProperty } from "#checker/core/properties/properties.ts";
import { formatOptionName, scenarioOptionNames } from "#checker/model-check/options/schema.ts";
import {
  readTimelineCases,
  type TimelineCase,
} from "#checker/model-check/options/timeline/read-timeline.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import type { CheckRequestOptions } from "./check-options.ts";

/**
 * Returns the only case of the scenario file, or undefined if it has no timeline.
 *
 * @throws UsageError if the file has lists of values, for which one result would not be enough.
 */
export function readSingleTimelineCase(options: CheckRequestOptions): TimelineCase | undefined {
  const [first, second] = readTimelineCases(options);
  if (second === undefined) return first;
  throw new UsageError(
    `scenario: ${Object.keys(second.choices).join(", ")}: expected one value, because check() returns one result. Call it once for each value, or use the command "quorate check".`,
  );
}

/**
 * Returns the names of the properties to estimate for a timeline.
 *
 * @param named - Those that the user has named.
 * @throws UsageError if a property or an option needs an exhaustive search.
 */
export function selectTimelineProperties(
  { scenario }: TimelineCase,
  named: readonly string[],
  options: CheckRequestOptions,
): readonly string[] {
  const option = scenarioOptionNames.find(
    (name) => name !== "scenario" && name !== "set" && options[name] !== undefined,
  );
  if (option !== undefined)
    throw new UsageError(
      `${formatOptionName(option)} has no effect: ${scenario.name} is simulated, with the network and the faults that the file gives.`,
    );

  const properties = named.length > 0 ? named : (scenario.properties ?? ["RecoveryTime"]);
  const searched = properties.find((name) => findProperty(name)?.kind !== "recoveryTime");
  if (searched !== undefined)
    throw new UsageError(
      `${searched} cannot be checked in ${scenario.name}: a scenario with zones or a timeline is simulated, which estimates only RecoveryTime. For an exhaustive search, use a scenario without them, such as leader-stalls.`,
    );
  return properties;
}
