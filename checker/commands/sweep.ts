/** `quorate sweep`: runs the uncached jobs of a plan and prints all results. */

import type { PropertyResult } from "../../traces/schema/documents.ts";
import type { SweepReport, SweepJobResult, SweepCell } from "../../traces/schema/sweep.ts";
import { createProgressReporter } from "../check/search-context.ts";
import { safetyProperties } from "../properties/properties.ts";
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
    md: () => formatMarkdownTable(table),
    text: () => [formatTerminalTable(table), ...remarksOn(found)].join("\n"),
  };
  out(texts[options.format]());
  if (hasUsageError) return 2;
  const answers = found.cells.map(({ result: answer }) => answer);
  if (answers.some((answer) => answer !== null && isViolated(answer))) return 1;
  return answers.some((answer) => answer === null || jobStopReasonOf(answer) !== null) ? 3 : 0;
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

type Found = Readonly<Record<string, string>>;

/** Builds a table with the parameters and the result of each job. */
export function buildSweepTable({ cells }: SweepReport): Table {
  const found = cells.map(({ result: answer, error: failed }): Found =>
    answer === null
      ? { states: failed === undefined ? "not asked" : "failed" }
      : measuresOf(answer),
  );
  const names = [
    ...new Set(cells.flatMap(({ parameters: fields }) => Object.keys(fields))),
  ] as (keyof SweepCell["parameters"])[];
  const varied = names.filter(
    (name) => new Set(cells.map(({ parameters: fields }) => fields[name])).size > 1,
  );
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
      const isSafety = ({ property }: PropertyResult): boolean =>
        safetyProperties.some(({ name }) => name === property);
      const safety = answer.results.filter(isSafety).map(({ verdict }) => verdict);
      const others = answer.results.filter((result) => !isSafety(result));
      const states = answer.explorations.reduce((sum, exploration) => sum + exploration.states, 0);
      const worst =
        (["violated", "unknown", "holds"] as const).find((verdict) => safety.includes(verdict)) ??
        "vacuous";
      return {
        ...(safety.length === 0 ? {} : { safety: worst }),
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
