/** `quorate sweep`: runs the uncached jobs of a plan and prints all results. */

import { partition, uniq } from "es-toolkit";

import type { PropertyResult } from "../../traces/schema/documents.ts";
import type { SweepReport, SweepJobResult, SweepCell } from "../../traces/schema/sweep.ts";
import { createProgressReporter } from "../check/search-context.ts";
import { hasInconclusiveCell } from "../check/comparison.ts";
import { areOddsExact } from "../check/odds.ts";
import { describeBoundsAndFaults, formatTableAssumptions } from "../report/assumptions.ts";
import { combineVerdicts, exitCodeOf, isSafetyResult } from "../report/expectations.ts";
import { readSweepPlan } from "../sweep/jobs.ts";
import { createRedisQueueExecutor, runRedisQueueWorker } from "../sweep/queue.ts";
import { jobStopReasonOf, getSourceVersion, openResultCache } from "../sweep/store.ts";
import { createThreadPoolExecutor } from "../sweep/threads.ts";
import type { JobOutcome } from "../sweep/threads.ts";
import {
  comparisonColumns,
  formatCsvTable,
  oddsColumns,
  formatProbability,
  formatTerminalTable,
} from "../report/table.ts";
import { formatMarkdownTable } from "../../traces/util/format.ts";
import type { Table } from "../report/table.ts";
import { resolveVariant } from "../check/setup.ts";
import { UsageError } from "../usage-error.ts";

export interface SweepOptions {
  readonly jobs: number;
  /** The Redis URL. If it is absent, jobs run on local threads. */
  readonly queue?: string;
  readonly store?: string;
  readonly format: "text" | "json" | "csv" | "md";
  readonly quiet: boolean;
}

const say = (text: string): void => void process.stderr.write(`quorate: ${text}\n`);

export interface WorkerOptions {
  readonly queue: string;
  readonly jobs: number;
  /** The variant modules to load. A job that needs any other module fails. */
  readonly variant?: readonly string[];
}

/** `quorate worker`: runs the jobs of sweeps until it is stopped. */
export async function runWorkerCommand({
  queue: url,
  jobs,
  variant = [],
}: WorkerOptions): Promise<void> {
  for (const name of variant) {
    if (resolveVariant(name).rules.module === undefined) {
      throw new UsageError(
        `--variant ${name}: expected a variant module; jobs contain all other rules.`,
      );
    }
  }
  await runRedisQueueWorker(
    { url, sourceVersion: getSourceVersion(), log: say },
    jobs,
    createShutdownSignal(),
  );
}

/** Returns a signal that the first SIGINT or SIGTERM aborts. A second one ends the process. */
function createShutdownSignal(): AbortSignal {
  const abort = new AbortController();
  for (const name of ["SIGINT", "SIGTERM"] as const) process.once(name, () => abort.abort());
  return abort.signal;
}

/** Runs `sweep`. Returns 1 for a violation, 3 for an unknown result, and 0 otherwise. */
export async function runSweepCommand(
  path: string,
  options: SweepOptions,
  out: (text: string) => void,
): Promise<number> {
  const { found, hasUsageError } = await runSweepJobs(path, options);
  const table = buildSweepTable(found);
  const texts = {
    json: () => JSON.stringify(found, null, 1),
    csv: () => formatCsvTable(table),
    md: () =>
      [formatMarkdownTable(table), "", "```", ...formatSweepBounds(found), "```"].join("\n"),
    text: () =>
      [formatTerminalTable(table), "", ...formatSweepBounds(found), "", ...remarksOn(found)].join(
        "\n",
      ),
  };
  out(texts[options.format]());
  if (hasUsageError) return 2;
  const answers = found.cells.map(({ result: answer }) => answer);
  if (answers.some((answer) => answer !== null && isViolated(answer))) return 1;
  return answers.some((answer) => answer === null || isUndecided(answer)) ? 3 : 0;
}

async function runSweepJobs(
  path: string,
  { jobs, queue, store: folder, quiet }: SweepOptions,
): Promise<{ found: SweepReport; hasUsageError: boolean }> {
  const { plan, cells } = readSweepPlan(path);
  const rules = getSourceVersion();
  const store = openResultCache(folder, rules);
  const startMs = performance.now();
  const outcomes = new Map<string, JobOutcome>();
  for (const { id } of cells) {
    const answer = store.get(id);
    if (answer !== null) outcomes.set(id, { result: answer });
  }
  const missing = cells.filter(({ id }) => !outcomes.has(id));
  const progress = createProgressReporter(quiet);
  const ask =
    queue === undefined
      ? createThreadPoolExecutor(jobs)
      : createRedisQueueExecutor({
          url: queue,
          sourceVersion: rules,
          log: quiet ? () => undefined : say,
        });
  let hasUsageError = false;
  const onOutcome: Parameters<typeof ask>[1] = ({ id }, { isUsageError = false, ...outcome }) => {
    hasUsageError ||= isUsageError;
    outcomes.set(id, outcome);
    if (outcome.result !== null) store.put(id, outcome.result);
    progress.note(`${outcomes.size} of ${cells.length} questions answered`);
  };
  if (missing.length > 0) await ask(missing, onOutcome, createShutdownSignal());
  progress.done();
  const found: SweepReport = {
    format: "quorate-sweep",
    version: 2,
    name: plan.name,
    ...(plan.description === undefined ? {} : { description: plan.description }),
    sourceVersion: rules,
    cells: cells.map(({ id, parameters, command }) => ({
      id,
      parameters,
      command,
      result: null,
      ...outcomes.get(id),
    })),
    run: { asked: missing.length, elapsedMs: Math.round(performance.now() - startMs) },
  };
  return { found, hasUsageError };
}

function remarksOn({ cells, run = {} }: SweepReport): readonly string[] {
  const failures = new Set(cells.flatMap(({ error: failed = [] }) => failed));
  const seconds = (Number(run["elapsedMs"]) / 1000).toFixed(1);
  return [
    ...[...failures].map((why) => `failed: ${why}`),
    `${cells.length} jobs, ${run["asked"]} not cached, ${seconds} s`,
  ];
}

const isViolated = (answer: SweepJobResult): boolean =>
  answer.format === "quorate-comparison"
    ? answer.rows.some(({ safety }) => safety === "violated")
    : answer.format === "quorate-report" &&
      answer.results.some(({ verdict }) => verdict === "violated");

/** Tests whether the job's own command would exit with 3. */
function isUndecided(answer: SweepJobResult): boolean {
  switch (answer.format) {
    case "quorate-comparison":
      return answer.rows.some(hasInconclusiveCell);
    case "quorate-report":
      return exitCodeOf(answer.results) === 3;
    case "quorate-odds":
      return !areOddsExact(answer);
  }
}

/** Lists the parameters whose values differ between cells. */
function listVariedParameters({ cells }: SweepReport): (keyof SweepCell["parameters"])[] {
  const names = uniq(
    cells.flatMap(({ parameters }) => Object.keys(parameters)),
  ) as (keyof SweepCell["parameters"])[];
  return names.filter((name) => new Set(cells.map(({ parameters }) => parameters[name])).size > 1);
}

/** Formats the networks, bounds and faults of the cells. A cell is named by its varied parameters. */
function formatSweepBounds(report: SweepReport): string[] {
  const varied = listVariedParameters(report);
  const entries = report.cells.flatMap(({ parameters: fields, result: answer }) => {
    if (answer === null || answer.format === "quorate-odds") return [];
    const label = varied.flatMap((name) => fields[name] ?? []).join("/");
    const models = answer.format === "quorate-report" ? (answer.checks ?? []) : answer.rows;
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

type Found = Readonly<Record<string, string>>;

/** Builds a table with the parameters and the result of each job. */
export function buildSweepTable(report: SweepReport): Table {
  const { cells } = report;
  const found = cells.map(({ result: answer, error: failed }): Found =>
    answer === null
      ? { states: failed === undefined ? "not asked" : "failed" }
      : measuresOf(answer),
  );
  const varied = listVariedParameters(report);
  const measures = [...new Set(found.flatMap(Object.keys))];
  return {
    head: [...varied, ...measures],
    rows: cells.map(({ parameters: fields }, i) => [
      ...varied.map((name) => String(fields[name] ?? "")),
      ...measures.map((name) => found[i]?.[name] ?? ""),
    ]),
  };
}

function measuresOf(answer: SweepJobResult): Found {
  switch (answer.format) {
    case "quorate-comparison": {
      const [row] = answer.rows;
      const shown = [...comparisonColumns, ...oddsColumns].filter(
        ({ title }) => title !== "variant",
      );
      return row === undefined
        ? {}
        : Object.fromEntries(shown.map(({ title, cell }) => [title, cell(row)]));
    }
    case "quorate-report": {
      const [safety, others] = partition(answer.results, isSafetyResult);
      const states = answer.explorations.reduce((sum, exploration) => sum + exploration.states, 0);

      return {
        ...(safety.length === 0 ? {} : { safety: combineVerdicts(safety) }),
        ...Object.fromEntries(others.map((result) => [result.property, worstCase(result)])),
        states: `${states.toLocaleString("en")}${jobStopReasonOf(answer) === null ? "" : " (incomplete)"}`,
      };
    }
    case "quorate-odds": {
      const about = jobStopReasonOf(answer) === null ? "" : "~";
      const seconds = (ticks: number | null): string =>
        ticks === null ? "–" : about + ((ticks * answer.tickMs) / 1000).toFixed(2);
      return {
        "mean s": seconds(answer.meanTicks),
        "p99 s": seconds(answer.p99Ticks),
        "P(≥ 13 s)": about + formatProbability(answer.atLeast?.[0]?.probability ?? null),
      };
    }
  }
}

const worstCase = ({ verdict, worst }: PropertyResult): string =>
  verdict === "unknown" || worst === undefined ? verdict : String(worst);
