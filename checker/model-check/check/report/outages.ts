/**
 * Puts the simulations of a timeline into words and a table, for the terminal and for the HTML report:
 *
 *     A disk stall at the leader for 800 ms changed the leader only with an election timeout of 500 ms.
 *
 *     election   leader         time without commits
 *     timeout    changes        mean                  99th percentile
 *     500 ms     98% (97-99)    0.69 s (0.68-0.70)    1.4 s (1.3-1.4)
 *     1 s        0% (0-0.4)     0.80 s (0.80-0.80)    0.8 s (0.8-0.8)
 */

import { compact, isEqual, mapValues, pickBy, uniq, upperFirst } from "es-toolkit";

import type { Estimate, RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import type { Result, Row } from "#checker/model-check/check/result.ts";
import { buildAskedSetup } from "#checker/model-check/check/suite/searches.ts";
import { planTimeline } from "#checker/model-check/check/suite/timeline-search.ts";
import { resolveScenario } from "#checker/model-check/options/setup.ts";
import {
  describeRoundTrips,
  formatExactDuration,
  type Timeline,
} from "#checker/model-check/options/timeline/timeline.ts";
import { formatDuration, formatList, formatWithThousandsSeparators } from "#traces/util/format.ts";
import { formatChanceWithInterval, formatPercentDigits } from "./estimate.ts";

type OutageEstimate = RecoveryTimeEstimate & Required<Pick<RecoveryTimeEstimate, "timeline">>;

/** One row of the table. */
interface Simulation {
  /** The settings of the row, by the title of their column. */
  readonly settings: Readonly<Record<string, string>>;
  readonly timeline: Timeline;
  /** It is undefined if the simulation was stopped before it had enough runs. */
  readonly estimate: OutageEstimate | undefined;
  readonly results: readonly Result[];
}

type Estimated = Simulation & { readonly estimate: OutageEstimate };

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
  const simulations = compact(rows.map(toSimulation));
  if (simulations.length < rows.length) return null;
  const estimated = simulations.filter((each): each is Estimated => each.estimate !== undefined);
  if (estimated.length === 0) return null;

  const varied = listVariedSettings(simulations);
  const shown = uniq([...varied, timeoutTitle]);
  const columns = listResultColumns(estimated);
  const isComplete = rows.every(({ results }) =>
    results.every(({ verdict }) => verdict === "estimated"),
  );
  return {
    headline: isComplete ? stateFinding(estimated, varied) : null,
    titles: [...shown.map(splitTitle), ...columns.map(({ title }) => title)],
    settingCount: shown.length,
    cells: simulations.map((simulation) => [
      ...shown.map((title) => simulation.settings[title] ?? "-"),
      ...columns.map(({ format }) => (simulation.estimate ? format(simulation as Estimated) : "-")),
    ]),
    remarks: listRemarks(estimated, varied),
  };
}

const timeoutTitle = "election timeout";

function toSimulation({ question: request, results }: Row): Simulation | null {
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
    ) as Simulation["settings"],
    timeline,
    estimate: searched.find(({ recovery }) => recovery?.timeline)?.recovery as OutageEstimate,
    results: searched,
  };
}

function listVariedSettings(simulations: readonly Simulation[]): string[] {
  const titles = uniq(simulations.flatMap(({ settings }) => Object.keys(settings)));
  return titles.filter((title) => uniq(simulations.map((each) => each.settings[title])).length > 1);
}

/** Keeps a column narrow: "election timeout" and "timeline[1].crash" each take two lines. */
function splitTitle(title: string): [string, string] {
  const [, upper = "", lower = title] = /^(.+?)[ .](.+)$/.exec(title) ?? [];
  return [upper, lower];
}

// The columns

interface ResultColumn {
  readonly title: readonly [string, string];
  readonly format: (simulation: Estimated) => string;
}

function listResultColumns(simulations: readonly Estimated[]): ResultColumn[] {
  const listTails = ({ results }: Simulation) =>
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

function formatMean({ estimate: { meanMs, unrecovered } }: Estimated): string {
  if (meanMs !== null) return formatSecondsWithInterval(meanMs, 2);
  if (unrecovered.value === 1) return "no recovery";
  return `no recovery in ${formatChanceWithInterval(unrecovered)}`;
}

function formatPercentile({ estimate: { p99Ms, unrecovered } }: Estimated): string {
  if (p99Ms !== null) return formatSecondsWithInterval(p99Ms, 1);
  return unrecovered.value > 0 ? "-" : "too few runs";
}

function formatSecondsWithInterval({ value, low, high }: Estimate, digits: number): string {
  const format = (ms: number) => (ms / 1000).toFixed(digits);
  return `${format(value)} s (${format(low)}-${format(high)})`;
}

// The headline

function stateFinding(simulations: readonly Estimated[], varied: readonly string[]): string {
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
function describeTimeline(simulations: readonly Simulation[]): string {
  const faults = findShared(simulations, ({ timeline }) =>
    timeline.faults.map((each) => each.description),
  );
  if (faults?.length === 1 && simulations[0]!.timeline.faults[0]!.atMs === 0) return faults[0]!;
  const names = uniq(simulations.map(({ settings }) => settings["scenario"]!));
  return `the ${names.length === 1 ? "scenario" : "scenarios"} ${formatList(names)}`;
}

/** Returns " with election timeout = 500 ms" if one setting selects these rows, or else ", in 2 of the 6 rows". */
function nameRows(
  selected: readonly Simulation[],
  all: readonly Simulation[],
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
  simulations: readonly Estimated[],
  format: (estimate: OutageEstimate) => string,
): string {
  const texts = simulations.map(({ estimate }) => format(estimate));
  const sorted = texts.toSorted((a, b) => Number.parseFloat(a) - Number.parseFloat(b));
  return uniq([sorted[0], sorted.at(-1)]).join(" to ");
}

// The remarks

function listRemarks(simulations: readonly Estimated[], varied: readonly string[]): string[] {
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
function describeCluster(simulations: readonly Simulation[], varied: readonly string[]): string {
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
function describeFaults(simulations: readonly Simulation[]): string | null {
  const faults = findShared(simulations, ({ timeline }) =>
    timeline.faults.map((each) => each.description),
  );
  if (faults === undefined || describeTimeline(simulations) === faults[0]) return null;
  return `Faults: ${faults.join("; ") || "none"}.`;
}

/** Returns the value that all rows have, or undefined if they differ. */
function findShared<Value>(
  simulations: readonly Simulation[],
  getValue: (simulation: Simulation) => Value,
): Value | undefined {
  const [first, ...others] = simulations.map(getValue);
  return others.every((value) => isEqual(value, first)) ? first : undefined;
}
