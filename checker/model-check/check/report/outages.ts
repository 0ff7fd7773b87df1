/**
 * Arranges the simulations of a timeline as a table, for the terminal and for the HTML report:
 *
 *     election   leader         time without commits
 *     timeout    changes        mean                  99th percentile
 *     500 ms     98% (97-99)    0.69 s (0.68-0.70)    1.4 s (1.3-1.4)
 *     1 s        0% (0-0.4)     0.80 s (0.80-0.80)    0.8 s (0.8-0.8)
 */

import { compact, uniq } from "es-toolkit";

import type { Estimate } from "#checker/core/findings/recovery-estimate.ts";
import type { Row } from "#checker/model-check/check/result.ts";
import {
  describeRoundTrips,
  formatExactDuration,
} from "#checker/model-check/options/timeline/timeline.ts";
import { formatDuration, formatList, formatWithThousandsSeparators } from "#traces/util/format.ts";
import { formatChanceWithInterval } from "./estimate.ts";
import { describeTimeline, stateOutageFinding } from "./outage-headline.ts";
import {
  findShared,
  listSharedFaults,
  listVariedSettings,
  timeoutTitle,
  toSimulatedRow,
  type EstimatedRow,
  type SimulatedRow,
} from "./outage-rows.ts";

export interface OutageReport {
  /** The main finding, or null if a row is not a complete estimate. The check's verdict then says why. */
  readonly headline: string | null;
  /** The title of each column, in two lines. */
  readonly titles: readonly (readonly [string, string])[];
  /** The number of columns, from the left, that hold settings instead of results. */
  readonly settingCount: number;
  readonly cells: readonly (readonly string[])[];
  /** The sentences below the table. */
  readonly remarks: readonly string[];
}

/** Returns null unless all that the check has done is to simulate timelines. */
export function buildOutageReport(rows: readonly Row[]): OutageReport | null {
  const simulations = compact(rows.map(toSimulatedRow));
  if (simulations.length < rows.length) return null;
  const estimated = simulations.filter((each): each is EstimatedRow => each.estimate !== undefined);
  if (estimated.length === 0) return null;

  const varied = listVariedSettings(simulations);
  const shown = uniq([...varied, timeoutTitle]);
  const columns = listResultColumns(estimated);
  const isComplete = rows.every(({ results }) =>
    results.every(({ verdict }) => verdict === "estimated"),
  );
  return {
    headline: isComplete ? stateOutageFinding(estimated, varied) : null,
    titles: [...shown.map(splitTitle), ...columns.map(({ title }) => title)],
    settingCount: shown.length,
    cells: simulations.map((simulation) => [
      ...shown.map((title) => simulation.settings[title] ?? "-"),
      ...columns.map(({ format }) =>
        simulation.estimate ? format(simulation as EstimatedRow) : "-",
      ),
    ]),
    remarks: listRemarks(estimated, varied),
  };
}

/** Keeps a column narrow: "election timeout" and "timeline[1].crash" each take two lines. */
function splitTitle(title: string): [string, string] {
  const [, upper = "", lower = title] = /^(.+?)[ .](.+)$/.exec(title) ?? [];
  return [upper, lower];
}

// The columns

interface ResultColumn {
  readonly title: readonly [string, string];
  readonly format: (simulation: EstimatedRow) => string;
}

function listResultColumns(simulations: readonly EstimatedRow[]): ResultColumn[] {
  const listTails = ({ results }: SimulatedRow) =>
    results.flatMap(({ recovery }) => recovery?.atLeast ?? []);
  const tailColumns = uniq(simulations.flatMap(listTails).map(({ ms }) => ms)).map(
    (ms): ResultColumn => ({
      title: ["no commits for", `${formatExactDuration(ms)} or more`],
      format(simulation) {
        const tail = listTails(simulation).find((each) => each.ms === ms);
        return tail === undefined ? "-" : formatChanceWithInterval(tail.chance);
      },
    }),
  );
  return [
    {
      title: ["leader", "changes"],
      format: ({ estimate }) => formatChanceWithInterval(estimate.timeline.leaderChange),
    },
    { title: ["time without commits", "mean"], format: formatMean },
    { title: ["", "99th percentile"], format: formatPercentile },
    ...tailColumns,
  ];
}

function formatMean({ estimate: { meanMs, unrecovered } }: EstimatedRow): string {
  if (meanMs !== null) return formatSecondsWithInterval(meanMs, 2);
  if (unrecovered.value === 1) return "no recovery";
  return `no recovery in ${formatChanceWithInterval(unrecovered)}`;
}

function formatPercentile({ estimate: { p99Ms, unrecovered } }: EstimatedRow): string {
  if (p99Ms !== null) return formatSecondsWithInterval(p99Ms, 1);
  return unrecovered.value > 0 ? "-" : "too few runs";
}

function formatSecondsWithInterval({ value, low, high }: Estimate, digits: number): string {
  const format = (ms: number) => (ms / 1000).toFixed(digits);
  return `${format(value)} s (${format(low)}-${format(high)})`;
}

// The remarks

function listRemarks(simulations: readonly EstimatedRow[], varied: readonly string[]): string[] {
  const counts = simulations.map(({ estimate }) => estimate.timeline.runs);
  const runs = uniq([Math.min(...counts), Math.max(...counts)]).map(formatWithThousandsSeparators);
  const perRow = simulations.length > 1 ? " per row" : "";
  const estimates = simulations.map(({ estimate }) => estimate);
  const horizons = estimates.flatMap(({ unrecovered, horizonMs }) =>
    unrecovered.value > 0 ? formatDuration(horizonMs) : [],
  );
  return compact([
    `Estimated from ${runs.join(" to ")} simulated runs${perRow}, with 95% confidence intervals.`,
    describeCluster(simulations, varied),
    describeFaults(simulations),
    horizons.length > 0 &&
      `"No recovery" means that no leader was stable ${formatList(uniq(horizons), "or")} after the last fault began or ended.`,
    estimates.some(({ p99Ms, unrecovered }) => p99Ms === null && unrecovered.value === 0) &&
      "The 99th percentile needs about 400 runs. A higher --effort adds runs.",
  ]);
}

/** Returns a sentence such as "etcd-3.6, 5 members in 3 zones, round trips of 1 ms to 70 ms, …". */
function describeCluster(simulations: readonly SimulatedRow[], varied: readonly string[]): string {
  const { settings } = simulations[0]!;
  const getShared = (title: string) => (varied.includes(title) ? undefined : settings[title]);
  const zones = findShared(simulations, ({ timeline }) => timeline.zones.length);
  const writes = findShared(simulations, ({ timeline }) => timeline.writesPerSecond);
  const [members, heartbeat] = [getShared("members"), getShared("heartbeat interval")];
  const parts = compact([
    getShared("variant"),
    getShared("set"),
    members && `${members} members${zones && zones > 1 ? ` in ${zones} zones` : ""}`,
    describeRoundTrips(simulations.flatMap(({ timeline }) => timeline.roundTripsMs)),
    heartbeat && `a heartbeat every ${heartbeat}`,
    writes === 0 ? "no client writes" : writes && `${writes} writes per second`,
  ]);
  return `Cluster: ${parts.join(", ")}.`;
}

/** Lists the faults that all rows share, unless the headline has named the only one. */
function describeFaults(simulations: readonly SimulatedRow[]): string | null {
  const faults = listSharedFaults(simulations);
  if (faults === undefined || describeTimeline(simulations) === faults[0]) return null;
  return `Faults: ${faults.join("; ") || "none"}.`;
}
