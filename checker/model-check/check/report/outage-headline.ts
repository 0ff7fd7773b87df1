/**
 * States the main finding of a simulated timeline, for readers who stop after the first line:
 *
 *     A crash of the leader changed the leader in 100% of the simulated runs. Commits stopped for 1.25 s on
 *     average.
 *
 * It speaks of what the runs showed, and never says that something cannot happen.
 */

import { uniq, upperFirst } from "es-toolkit";

import { formatList } from "#traces/util/format.ts";
import { formatPercentDigits } from "./estimate.ts";
import {
  listSharedFaults,
  type EstimatedRow,
  type OutageEstimate,
  type SimulatedRow,
} from "./outage-rows.ts";

/** @param varied - The titles of the settings that differ between the rows. */
export function stateOutageFinding(
  simulations: readonly EstimatedRow[],
  varied: readonly string[],
): string {
  const subject = upperFirst(describeTimeline(simulations));
  const stuck = simulations.filter(({ estimate }) => estimate.unrecovered.value > 0);
  if (stuck.length > 0) {
    const share = formatRange(
      stuck,
      ({ unrecovered }) => `${formatPercentDigits(unrecovered.value)}%`,
    );
    const rows = stuck.length === simulations.length ? "" : nameRows(stuck, simulations, varied);
    return `${subject} left the cluster without a stable leader in ${share} of the simulated runs${rows}.`;
  }

  const changed = simulations.filter(({ estimate }) => estimate.timeline.leaderChange.value > 0);
  const meanTime = formatRange(
    simulations,
    ({ meanMs }) => `${(meanMs!.value / 1000).toFixed(2)} s`,
  );
  const hasOutage = simulations.some(({ estimate }) => estimate.meanMs!.value > 0);
  const outage = hasOutage
    ? `Commits stopped for ${meanTime} on average.`
    : "Commits never stopped.";
  if (changed.length === 0) return `${subject} changed the leader in no simulated run. ${outage}`;

  const share = formatRange(
    changed,
    ({ timeline }) => `${formatPercentDigits(timeline.leaderChange.value)}%`,
  );
  if (changed.length === simulations.length)
    return `${subject} changed the leader in ${share} of the simulated runs. ${outage}`;
  return `${subject} changed the leader in ${share} of the simulated runs${nameRows(changed, simulations, varied)}, and otherwise in none. ${outage}`;
}

/** Returns the one fault that all rows share, or else a phrase that names the scenario. */
export function describeTimeline(simulations: readonly SimulatedRow[]): string {
  const faults = listSharedFaults(simulations);
  if (faults?.length === 1 && simulations[0]!.timeline.faults[0]!.atMs === 0) return faults[0]!;
  const names = uniq(simulations.map(({ settings }) => settings["scenario"]!));
  return `the ${names.length === 1 ? "scenario" : "scenarios"} ${formatList(names)}`;
}

/** Returns " with election timeout = 500 ms" if one setting selects these rows, or else ", in 2 of the 6 rows". */
function nameRows(
  selected: readonly SimulatedRow[],
  all: readonly SimulatedRow[],
  varied: readonly string[],
): string {
  for (const title of varied) {
    const values = uniq(selected.map(({ settings }) => settings[title] ?? "-"));
    const matching = all.filter(({ settings }) => values.includes(settings[title] ?? "-"));
    if (matching.length === selected.length) return ` with ${title} = ${formatList(values, "or")}`;
  }
  return `, in ${selected.length} of the ${all.length} rows`;
}

/** Returns the smallest and the largest of some numbers with a unit, as in "20% to 100%". */
function formatRange(
  simulations: readonly EstimatedRow[],
  format: (estimate: OutageEstimate) => string,
): string {
  const texts = simulations.map(({ estimate }) => format(estimate));
  const sorted = texts.toSorted((a, b) => Number.parseFloat(a) - Number.parseFloat(b));
  return uniq([sorted[0], sorted.at(-1)]).join(" to ");
}
