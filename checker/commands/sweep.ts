/** `quorate sweep`: runs the uncached jobs of a plan and prints all results. */

import { partition, sumBy, uniq } from "es-toolkit";

import type { PropertyResult } from "../../traces/format/documents.ts";
import type { SweepReport, SweepJobResult, SweepCell } from "../../traces/format/sweep.ts";
import { createProgressReporter } from "../check/search-context.ts";
import { hasInconclusiveCell } from "../check/comparison.ts";
import { areOddsExact } from "../check/odds.ts";
import { describeBoundsAndFaults, formatTableAssumptions } from "../report/assumptions.ts";
import { combineVerdicts, computeCheckExitCode, isSafetyResult } from "../report/expectations.ts";
import { readSweepPlan } from "../sweep/jobs.ts";
import { createRedisQueueExecutor, runRedisQueueWorker } from "../sweep/queue.ts";
import { jobStopReasonOf, getQuorateSourceHash, openResultCache } from "../sweep/store.ts";
import { createThreadPoolExecutor } from "../sweep/threads.ts";
import type { JobOutcome } from "../sweep/threads.ts";
import {
  comparisonColumns,
  formatCsvTable,
  oddsColumns,
  formatProbability,
  formatTerminalTable,
} from "../report/table.ts";
import { formatCountWithNoun, formatMarkdownTable } from "../../traces/util/format.ts";
import type { TextTable } from "../report/table.ts";
import { resolveVariant } from "../check/setup.ts";
import { UsageError } from "../usage-error.ts";

export interface SweepCommandOptions {
  readonly jobs: number;
  /** The Redis URL. If it is absent, jobs run on local threads. */
  readonly queue?: string;
  readonly store?: string;
  readonly format: "text" | "json" | "csv" | "md";
  readonly quiet: boolean;
}

const logToStderr = (text: string): void => void process.stderr.write(`quorate: ${text}\n`);

export interface SweepWorkerCommandOptions {
  readonly queue: string;
  readonly jobs: number;
  /** The variant modules to load. A job that needs any other module fails. */
  readonly variant?: readonly string[];
}

/** `quorate worker`: runs the jobs of sweeps until it is stopped. */
export async function runSweepQueueWorkerCommand({
  queue: url,
  jobs,
  variant = [],
}: SweepWorkerCommandOptions): Promise<void> {
  for (const name of variant) {
    if (resolveVariant(name).rules.module === undefined) {
      throw new UsageError(
        `--variant ${name}: expected a variant module. Other variants do not need this option.`,
      );
    }
  }
  await runRedisQueueWorker(
    { url, sourceVersion: getQuorateSourceHash(), log: logToStderr },
    jobs,
    createShutdownSignal(),
  );
}

/**
 * Returns a signal that is aborted on the first SIGINT or SIGTERM. Sending the same signal again
 * terminates the process.
 */
function createShutdownSignal(): AbortSignal {
  const abort = new AbortController();
  for (const name of ["SIGINT", "SIGTERM"] as const) process.once(name, () => abort.abort());
  return abort.signal;
}

/**
 * Runs `quorate sweep` and returns the exit code. In order of precedence, it is 2 if a job failed
 * with a usage error, 1 if a property is violated, 3 if a result is missing or unknown, and 0
 * otherwise.
 */
export async function runSweepCommand(
  path: string,
  options: SweepCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  const { found: report, hasUsageError } = await runSweepJobs(path, options);
  const table = buildSweepTable(report);
  const formatters = {
    json: () => JSON.stringify(report, null, 1),
    csv: () => formatCsvTable(table),
    md: () =>
      [formatMarkdownTable(table), "", "```", ...formatSweepBounds(report), "```"].join("\n"),
    text: () =>
      [
        formatTerminalTable(table),
        "",
        ...formatSweepBounds(report),
        "",
        ...formatFooter(report),
      ].join("\n"),
  };
  out(formatters[options.format]());
  if (hasUsageError) return 2;
  const results = report.cells.map(({ result }) => result);
  if (results.some((result) => result !== null && isViolated(result))) return 1;
  return results.some((result) => result === null || isUndecided(result)) ? 3 : 0;
}

async function runSweepJobs(
  path: string,
  { jobs, queue, store: directory, quiet }: SweepCommandOptions,
): Promise<{ found: SweepReport; hasUsageError: boolean }> {
  const { plan, cells } = readSweepPlan(path);
  const sourceVersion = getQuorateSourceHash();
  const store = openResultCache(directory, sourceVersion);
  const startMs = performance.now();
  const outcomes = new Map<string, JobOutcome>();
  for (const { id } of cells) {
    const result = store.get(id);
    if (result !== null) outcomes.set(id, { result });
  }
  const missing = cells.filter(({ id }) => !outcomes.has(id));
  const progress = createProgressReporter(quiet);
  const execute =
    queue === undefined
      ? createThreadPoolExecutor(jobs)
      : createRedisQueueExecutor({
          url: queue,
          sourceVersion,
          log: quiet ? () => undefined : logToStderr,
        });
  let hasUsageError = false;
  const onOutcome: Parameters<typeof execute>[1] = (
    { id },
    { isUsageError = false, ...outcome },
  ) => {
    hasUsageError ||= isUsageError;
    outcomes.set(id, outcome);
    if (outcome.result !== null) store.put(id, outcome.result);
    progress.note(`${outcomes.size} of ${cells.length} jobs done`);
  };
  if (missing.length > 0) await execute(missing, onOutcome, createShutdownSignal());
  progress.done();
  const report: SweepReport = {
    format: "quorate-sweep",
    version: 2,
    name: plan.name,
    ...(plan.description === undefined ? {} : { description: plan.description }),
    sourceVersion,
    cells: cells.map(({ id, parameters, command }) => ({
      id,
      parameters,
      command,
      result: null,
      ...outcomes.get(id),
    })),
    run: { uncachedJobs: missing.length, elapsedMs: Math.round(performance.now() - startMs) },
  };
  return { found: report, hasUsageError };
}

function formatFooter({ cells, run = {} }: SweepReport): readonly string[] {
  const failures = new Set(cells.flatMap(({ error = [] }) => error));
  const seconds = (Number(run["elapsedMs"]) / 1000).toFixed(1);
  return [
    ...[...failures].map((message) => `A job failed: ${message}`),
    `The sweep of ${formatCountWithNoun(cells.length, "job")} (${run["uncachedJobs"]} not cached) took ${seconds} s.`,
  ];
}

const isViolated = (result: SweepJobResult): boolean =>
  result.format === "quorate-comparison"
    ? result.rows.some(({ safety }) => safety === "violated")
    : result.format === "quorate-report" &&
      result.results.some(({ verdict }) => verdict === "violated");

/** Tests whether a result is inconclusive, so that the equivalent command would exit with 3. */
function isUndecided(result: SweepJobResult): boolean {
  switch (result.format) {
    case "quorate-comparison":
      return result.rows.some(hasInconclusiveCell);
    case "quorate-report":
      return computeCheckExitCode(result.results) === 3;
    case "quorate-odds":
      return !areOddsExact(result);
  }
}

/**
 * Lists the parameters whose values differ between the cells of a sweep. A cell is one combination
 * of parameter values.
 */
function listVariedParameters({ cells }: SweepReport): (keyof SweepCell["parameters"])[] {
  const names = uniq(
    cells.flatMap(({ parameters }) => Object.keys(parameters)),
  ) as (keyof SweepCell["parameters"])[];
  return names.filter((name) => new Set(cells.map(({ parameters }) => parameters[name])).size > 1);
}

/**
 * Formats the networks, bounds and faults of the cells. Each cell is labeled with the values of the
 * parameters that vary.
 */
function formatSweepBounds(report: SweepReport): string[] {
  const varied = listVariedParameters(report);
  const entries = report.cells.flatMap(({ parameters, result }) => {
    if (result === null || result.format === "quorate-odds") return [];
    const label = varied.flatMap((name) => parameters[name] ?? []).join("/");
    const models = result.format === "quorate-report" ? (result.checks ?? []) : result.rows;
    return models.map(({ scenario, assumptions }) => ({
      label: models.length > 1 ? `${label} (${scenario})`.trim() : label,
      fields: {
        Scenario: scenario,
        Network: assumptions.network,
        ...describeBoundsAndFaults(assumptions),
      },
    }));
  });
  return formatTableAssumptions(entries);
}

type Measurements = Readonly<Record<string, string>>;

/** Builds a table with the parameters and the result of each job. */
export function buildSweepTable(report: SweepReport): TextTable {
  const { cells } = report;
  const measurements = cells.map(({ result, error }): Measurements =>
    result === null
      ? { states: error === undefined ? "not run" : "failed" }
      : listMeasurements(result),
  );
  const varied = listVariedParameters(report);
  const measures = [...new Set(measurements.flatMap(Object.keys))];
  return {
    head: [...varied, ...measures],
    rows: cells.map(({ parameters }, i) => [
      ...varied.map((name) => String(parameters[name] ?? "")),
      ...measures.map((name) => measurements[i]?.[name] ?? ""),
    ]),
  };
}

function listMeasurements(result: SweepJobResult): Measurements {
  switch (result.format) {
    case "quorate-comparison": {
      const [row] = result.rows;
      const columns = [...comparisonColumns, ...oddsColumns].filter(
        ({ title }) => title !== "variant",
      );
      return row === undefined
        ? {}
        : Object.fromEntries(columns.map(({ title, cell }) => [title, cell(row)]));
    }
    case "quorate-report": {
      const [safety, others] = partition(result.results, isSafetyResult);
      const states = sumBy(result.explorations, (exploration) => exploration.states);

      return {
        ...(safety.length === 0 ? {} : { safety: combineVerdicts(safety) }),
        ...Object.fromEntries(others.map((result) => [result.property, formatResultCell(result)])),
        states: `${states.toLocaleString("en")}${jobStopReasonOf(result) === null ? "" : " (incomplete)"}`,
      };
    }
    case "quorate-odds": {
      const approximationMark = jobStopReasonOf(result) === null ? "" : "~";
      const seconds = (ticks: number | null): string =>
        ticks === null ? "–" : approximationMark + ((ticks * result.tickMs) / 1000).toFixed(2);
      return {
        "mean s": seconds(result.meanTicks),
        "p99 s": seconds(result.p99Ticks),
        "P(≥ 13 s)":
          approximationMark + formatProbability(result.atLeast?.[0]?.probability ?? null),
      };
    }
  }
}

const formatResultCell = ({ verdict, worst }: PropertyResult): string =>
  verdict === "unknown" || worst === undefined ? verdict : String(worst);
