/**
 * Collects the settings and the estimate of each simulated timeline, for the table in outages.ts.
 *
 * A setting gets a column only if it differs between rows. So `--election-timeout 1s,2s` with a file that
 * lists two leaders gives the columns "leader" and "election timeout", and the rest is stated once.
 */

import { isEqual, mapValues, pickBy, uniq } from "es-toolkit";

import type { RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import type { Result, Row } from "#checker/model-check/check/result.ts";
import { buildAskedSetup } from "#checker/model-check/check/suite/searches.ts";
import { planTimeline } from "#checker/model-check/check/suite/timeline-search.ts";
import { resolveScenario } from "#checker/model-check/options/setup.ts";
import {
  formatExactDuration,
  type Timeline,
} from "#checker/model-check/options/timeline/timeline.ts";

export type OutageEstimate = RecoveryTimeEstimate &
  Required<Pick<RecoveryTimeEstimate, "timeline">>;

/** One row of the table. */
export interface SimulatedRow {
  /** The settings of the row, by the title of their column. */
  readonly settings: Readonly<Record<string, string>>;
  readonly timeline: Timeline;
  /** It is undefined if the simulation was stopped before it had enough runs. */
  readonly estimate: OutageEstimate | undefined;
  readonly results: readonly Result[];
}

export type EstimatedRow = SimulatedRow & { readonly estimate: OutageEstimate };

export const timeoutTitle = "election timeout";

/** Returns null if the row has no timeline, or has also checked other properties. */
export function toSimulatedRow({ request, results }: Row): SimulatedRow | null {
  const searched = results.filter(({ search }) => search.kind !== "wholeCheck");
  const isOnlySimulated = searched.every(({ property }) => property.startsWith("RecoveryTime"));
  if (searched.length === 0 || !isOnlySimulated) return null;
  const { timeline } = planTimeline(request) ?? {};
  if (timeline === undefined) return null;

  const { members, tickMs, electionTick } = buildAskedSetup(request).scenario;
  const { scenario = "rejoin", latency, set, pauseTicks } = request.options;
  const settings = {
    variant: request.variant.name,
    scenario: resolveScenario(scenario).name,
    members,
    stall: pauseTicks && formatExactDuration(timeline.faults[0]!.forMs!),
    ...request.timeline?.choices,
    set: set?.join(),
    latency: latency === undefined ? undefined : formatExactDuration(latency),
    "heartbeat interval": formatExactDuration(tickMs),
    [timeoutTitle]: formatExactDuration(electionTick * tickMs),
  };
  return {
    settings: mapValues(
      pickBy(settings, (value) => value !== undefined),
      String,
    ),
    timeline,
    estimate: searched.find(({ recovery }) => recovery?.timeline)?.recovery as OutageEstimate,
    results: searched,
  };
}

export function listVariedSettings(simulations: readonly SimulatedRow[]): string[] {
  const titles = uniq(simulations.flatMap(({ settings }) => Object.keys(settings)));
  return titles.filter((title) => uniq(simulations.map((each) => each.settings[title])).length > 1);
}

/** Returns the value that all rows have, or undefined if they differ. */
export function findShared<Value>(
  simulations: readonly SimulatedRow[],
  getValue: (simulation: SimulatedRow) => Value,
): Value | undefined {
  const [first, ...others] = simulations.map(getValue);
  return others.every((value) => isEqual(value, first)) ? first : undefined;
}

/** Returns a phrase for each fault, or undefined if the rows have different faults. */
export const listSharedFaults = (simulations: readonly SimulatedRow[]): string[] | undefined =>
  findShared(simulations, ({ timeline }) => timeline.faults.map(({ description }) => description));
