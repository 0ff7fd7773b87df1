/**
 * Formats the report of `quorate drill`, which injects faults into real etcd servers. The report
 * states whether the servers agree with the model, and then compares the measurements with the
 * model's predictions.
 */

import { sum } from "es-toolkit";

import type { RecoveryTimeOdds } from "../../traces/schema/documents.ts";
import type {
  DrillReport,
  DrillPrediction,
  DrillConfigurationResult,
  DrillRunMeasurements,
} from "../../traces/schema/drill.ts";
import {
  runKsTest,
  passesKsTest,
  selectComparableDrillRuns,
  minRunsForKsTest,
  ksTestSignificanceLevel,
} from "../drill/ks-test.ts";
import type { KsTestResult } from "../drill/ks-test.ts";
import { formatCountWithNoun } from "../../traces/util/format.ts";
import { isStaleReadCheckInconclusive } from "../drill/clients.ts";
import { formatTerminalTable } from "./table.ts";
import type { TextTable } from "./table.ts";

/** Returns a line for each failed check. */
export const listFailedDrillChecks = ({ rows }: Pick<DrillReport, "rows">): readonly string[] =>
  rows.flatMap(({ fault, variant, checks }) =>
    checks
      .filter(({ holds }) => !holds)
      .map(({ description }) => `${fault}, ${variant}: check failed: ${description}`),
  );

export function formatDrillReport(document: DrillReport): string {
  const { etcd, heartbeatMs, electionMs, relayReason, rows } = document;
  const sampledRows = rows.filter(
    (row) => row.model.odds !== null && selectComparableDrillRuns(row).isRepresentative,
  );
  const otherRows = rows.filter((row) => !sampledRows.includes(row));
  const network =
    relayReason === null
      ? "Each member ran in its own network namespace."
      : `Network namespaces are unavailable (${relayReason}), so partitions were simulated with TCP proxies, and reboots did not reset TCP state.`;
  return [
    ...formatVerdict(rows),
    `The servers ran etcd ${etcd} with a ${heartbeatMs} ms heartbeat interval and a ${electionMs} ms election timeout.`,
    network,
    ...sampledRows.flatMap(formatDistributionComparison),
    ...(otherRows.length === 0
      ? []
      : [
          "",
          "Measured means, with the model's predictions in parentheses:",
          formatTerminalTable(buildDrillTable(otherRows)),
          "",
          ...otherRows.flatMap(describeExcludedRuns),
        ]),
    ...rows.flatMap(formatClientResults),
  ].join("\n");
}

function formatVerdict(rows: readonly DrillConfigurationResult[]): readonly string[] {
  const failed = listFailedDrillChecks({ rows });
  if (failed.length > 0) return ["The servers differ from the model:", ...failed];
  if (rows.some(isStaleReadCheckInconclusive))
    return [
      "The drill is inconclusive. Reads could not be checked, because that requires at least one successful write and one successful read.",
    ];
  const fewest = Math.min(...rows.map((row) => selectComparableDrillRuns(row).runs.length));
  if (rows.every((row) => selectComparableDrillRuns(row).runs.length === 0))
    return ["None of the runs could be compared with the model (see below)."];
  if (fewest === 0)
    return [
      "Some runs could not be compared with the model (see below). The other runs agree with the model.",
    ];
  const runs = `${formatCountWithNoun(fewest, "run")}${rows.length === 1 ? "" : " of each configuration"}`;
  return [`The servers agree with the model in ${runs}.`];
}

function describeExcludedRuns(row: DrillConfigurationResult): readonly string[] {
  const { runs, overloaded: busy } = selectComparableDrillRuns(row);
  const label = `${row.fault}, ${row.variant}`;
  const different = row.runs.length - runs.length - busy;
  const lines: string[] = [];
  if (busy > 0)
    lines.push(
      `${label}: ${formatCountWithNoun(busy, "run")} could not be compared with the model, because the machine was busy. ${idleAdvice}`,
    );
  if (different > 0) {
    lines.push(
      `${label}: ${formatCountWithNoun(different, "run")} could not be compared, because the member rejoined with a different term or log than the model assumes.`,
    );
  }
  if (runs.length === 0) lines.push(`${label}: none of the runs could be compared with the model.`);
  else if (row.model.odds !== null && runs.length + busy >= minRunsForKsTest) {
    lines.push(
      `${label}: recovery times were not compared with the model's distribution, because the machine was busy in ${formatCountWithNoun(busy, "run")}.`,
    );
  }
  return lines;
}

const idleAdvice = "Run the drill again when the machine is idle.";

/**
 * Summarizes the client operations, including the number of stale linearizable and serializable
 * reads.
 */
function formatClientResults({
  fault,
  variant,
  clients,
}: DrillConfigurationResult): readonly string[] {
  if (clients === undefined) return [];
  const { writes, failedWrites, failedReads } = clients;
  const lines = [
    `${writes} writes succeeded; ${failedWrites} writes and ${failedReads} reads failed or timed out`,
  ];
  for (const kind of ["linearizable", "serializable"] as const) {
    const { reads, stale, maxStalenessMs } = clients[kind];
    if (stale === 0 && (writes === 0 || reads === 0)) continue;
    const by =
      stale === 0 ? "" : `, which was up to ${(maxStalenessMs / 1000).toFixed(1)} s out of date`;
    lines.push(`${stale} of ${reads} ${kind} reads returned stale data${by}`);
  }
  return lines.map((line) => `${fault}, ${variant}: ${line}.`);
}

/** Compares the measured recovery times with the distribution that the model predicts. */
function formatDistributionComparison(row: DrillConfigurationResult): readonly string[] {
  const { fault, variant, model } = row;
  const { runs } = selectComparableDrillRuns(row);
  if (model.odds === null) return [];
  const agreement = runKsTest(runs, model.odds);
  const points = (share: number): string => (100 * share).toFixed(1);
  const others = row.runs.length - runs.length;
  const excluded =
    others === 0
      ? ""
      : ` (excluding ${formatCountWithNoun(others, "run")} in which the initial state differed from the model's or the machine was busy)`;
  const conclusion = passesKsTest(agreement)
    ? "so the difference is not significant"
    : "so the difference is significant";
  return [
    "",
    `${fault}, ${variant}: ${formatCountWithNoun(runs.length, "run")}${excluded}`,
    "",
    formatTerminalTable(buildMeasurementTable(runs, agreement, model.odds)),
    "",
    `The cumulative distributions differ by up to ${points(agreement.difference)} percentage points.`,
    `Sampling error can account for up to ${points(agreement.criticalValue)} percentage points,`,
    `${conclusion} (Kolmogorov-Smirnov test, significance level ${100 * ksTestSignificanceLevel} %).`,
  ];
}

/** The quantiles of the model's distribution that are shown in the table. */
const tabulatedQuantiles = [0.25, 0.5, 0.75, 0.9, 0.99];

function buildMeasurementTable(
  runs: readonly DrillRunMeasurements[],
  { ticks }: KsTestResult,
  odds: RecoveryTimeOdds,
): TextTable {
  const { distribution, tickMs, meanTicks, expectedCampaigns, expectedStepDowns } = odds;
  const cumulativeProbability = (limit: number): number =>
    distribution.reduce(
      (sum, [tickCount, probability]) => (tickCount <= limit ? sum + probability : sum),
      0,
    );
  const quantileTicks = tabulatedQuantiles.flatMap(
    (share) =>
      distribution.find(([tickCount]) => cumulativeProbability(tickCount) >= share)?.[0] ?? [],
  );
  const seconds = (count: number): string => `${((count * tickMs) / 1000).toFixed(1)} s`;
  const percent = (share: number): string =>
    `${(100 * share).toFixed(share > 0.98 && share < 1 ? 1 : 0)} %`;
  const expected = (value: number | null): string => value?.toFixed(1) ?? "-";
  return {
    head: ["time to a stable leader", "servers", "model"],
    rows: [
      ...[...new Set(quantileTicks)].map((limit) => [
        `within ${seconds(limit)}`,
        percent(ticks.filter((tick) => tick <= limit).length / ticks.length),
        percent(cumulativeProbability(limit)),
      ]),
      ["mean time", seconds(average(ticks)), meanTicks === null ? "-" : seconds(meanTicks)],
      ["longest time", seconds(ticks.at(-1) ?? 0), describeLongestRun(odds, ticks)],
      [
        "mean election rounds",
        expected(average(runs.map((run) => run.campaigns))),
        expected(expectedCampaigns),
      ],
      [
        "mean step-downs",
        expected(average(runs.map((run) => run.stepDowns))),
        expected(expectedStepDowns),
      ],
    ],
  };
}

const average = (numbers: readonly number[]): number => sum(numbers) / Math.max(1, numbers.length);

/**
 * Describes the probability, according to the model, that a run takes at least as long as the
 * longest measured run.
 */
function describeLongestRun({ distribution }: RecoveryTimeOdds, ticks: readonly number[]): string {
  const tail = distribution.reduce(
    (sum, [tickCount, probability]) => (tickCount >= (ticks.at(-1) ?? 0) ? sum + probability : sum),
    0,
  );
  return tail === 0 ? "never" : `1 run in ${Math.round(1 / tail)} takes at least as long`;
}

function formatBound(limit: number | "unbounded" | null): string {
  if (limit === null) return "unknown";
  return limit === "unbounded" ? "unbounded" : limit === 0 ? "none" : `at most ${limit}`;
}

/**
 * Builds a table of the measured means, each followed by the model's prediction in parentheses. The
 * text report uses this table when there are too few runs to compare distributions, or when the
 * model does not predict a distribution.
 */
export function buildDrillTable(rows: readonly DrillConfigurationResult[]): TextTable {
  const cells = rows.map((row): Readonly<Record<string, string>> => {
    const { fault, variant, runs, model } = row;
    const { odds } = model;
    const mean = (select: (run: DrillRunMeasurements) => number): number =>
      average(runs.map(select));
    const seconds = mean((run) => run.timeToStableMs) / 1000;
    const expected = odds?.meanTicks == null ? null : (odds.meanTicks * odds.tickMs) / 1000;
    return {
      fault,
      variant,
      compared: `${selectComparableDrillRuns(row).runs.length} of ${runs.length}`,
      "leader replaced": `${runs.filter(({ elections }) => elections > 0).length} of ${runs.length} (${describeLeaderOutcome(model)})`,
      campaigns: `${mean((run) => run.campaigns).toFixed(1)} (${odds?.expectedCampaigns?.toFixed(1) ?? formatBound(model.maxCampaigns)})`,
      "step-downs": `${mean((run) => run.stepDowns).toFixed(1)} (${formatBound(model.maxStepDowns)})`,
      seconds: `${seconds.toFixed(1)}${expected === null ? "" : ` (${expected.toFixed(1)})`}`,
    };
  });
  return { head: Object.keys(cells[0] ?? {}), rows: cells.map((row) => Object.values(row)) };
}

/** Describes whether the model predicts that the leader is replaced. */
const describeLeaderOutcome = ({ minElections, maxElections }: DrillPrediction): string =>
  maxElections === 0 ? "never" : minElections === 1 ? "always" : "possibly";
