/**
 * `quorate sweep`: runs the uncached jobs of a plan and prints all results. With `--worker`, it
 * runs the jobs that other sweeps have queued.
 */

import { availableParallelism } from "node:os";

import { Option, type Command } from "commander";
import { compact, groupBy, intersection, sumBy, uniq, uniqBy } from "es-toolkit";

import { serializeQuorateDocument } from "#traces/format/write.ts";
import type { SweepReport, SweepCell, SweepParameterName } from "#checker/cli/sweep/schema.ts";
import { formatChance, formatEstimate } from "#checker/reports/estimate.ts";
import { formatCountWithNoun, wrapText } from "#traces/util/format.ts";
import { resolveVariant } from "#checker/plan/options/setup.ts";
import { createThreadPoolExecutor, type JobOutcome } from "#checker/cli/sweep/executor.ts";
import { readSweepPlan, type SweepJob } from "#checker/cli/sweep/plan.ts";
import { createRedisQueueExecutor, runRedisQueueWorker } from "#checker/cli/sweep/queue.ts";
import { getQuorateSourceHash, openResultCache } from "#checker/cli/sweep/store.ts";
import { loadUserFile, UsageError } from "#traces/util/usage-error.ts";
import {
  addQuietOption,
  createFormatOption,
  createIntegerParser,
  listTimeoutNotes,
  minServerElectionTick,
  type CommandContext,
} from "./options.ts";
import { createInterruptSignal, createProgressReporter } from "#checker/cli/output/supervisor.ts";
import {
  formatCsvTable,
  formatSplitTable,
  type Cell,
  type TextTable,
} from "#checker/cli/output/table.ts";
import { exitCodes, decideVerdict } from "#checker/plan/verdict.ts";
import { summarizeCheck, type TaskResult } from "#checker/cli/output/summary.ts";
import { describeCell } from "#checker/cli/output/check-report.ts";
import {
  toVerdictCell,
  describeResult,
  formatAssumptions,
  listQualifications,
  notePowerLosses,
} from "#checker/cli/output/result-text.ts";
import { summarySeparator } from "#checker/reports/check.ts";

interface SweepCommandOptions {
  readonly jobs?: number;
  /** The Redis URL. If it is absent, jobs run on local threads. */
  readonly queue?: string;
  readonly store?: string;
  readonly format: "text" | "json" | "csv";
  readonly quiet?: boolean;
  readonly worker?: true;
  /** The variant modules that a worker loads. A job that needs any other module fails. */
  readonly variant?: readonly string[];
}

export function addSweepCommand(program: Command, context: CommandContext): void {
  addQuietOption(program.command("sweep"))
    .description("run a matrix of tasks, on one machine or several")
    .argument("[plan]", "JSON file that lists the tasks to run")
    .option(
      "--jobs <n>",
      "number of tasks to run in parallel on this machine; default: one per core",
      createIntegerParser(1),
    )
    .addOption(
      new Option("--queue <url>", "Redis job queue: redis://HOST:PORT/DB").env("QUORATE_QUEUE"),
    )
    .option("--store <dir>", "directory of cached results; defaults to the user's cache directory")
    .addOption(createFormatOption("text", "json", "csv"))
    .addOption(
      new Option("--worker", "run jobs from the queue until stopped, instead of a plan").conflicts([
        "store",
        "format",
      ]),
    )
    .option(
      "--variant <file...>",
      "with --worker, variant modules that jobs may use (code is never loaded from the queue)",
    )
    .action(async (path: string | undefined, options: SweepCommandOptions) => {
      if (options.worker === undefined && path !== undefined)
        context.setExitCode(await runSweepCommand(path, options, context));
      else if (options.worker && path === undefined) await runWorkerCommand(options);
      else throw new UsageError("sweep: expected either a plan file or --worker.");
    });
}

const createLogger = (isQuiet?: boolean) => (text: string) =>
  createProgressReporter(isQuiet).print(`quorate: ${text}`);

/** Runs the jobs of other sweeps until the process is stopped. */
async function runWorkerCommand(options: SweepCommandOptions): Promise<void> {
  const { queue: url, jobs = availableParallelism(), variant = [], quiet } = options;
  if (url === undefined) throw new UsageError("--worker requires --queue or QUORATE_QUEUE.");
  const plain = variant.find((name) => resolveVariant(name).rules.module === undefined);
  if (plain !== undefined)
    throw new UsageError(
      `--variant ${plain}: expected a variant module. Other variants do not need this option.`,
    );
  await runRedisQueueWorker(
    { url, sourceVersion: getQuorateSourceHash(), log: createLogger(quiet) },
    jobs,
    createInterruptSignal(0),
  );
}

/**
 * Runs `quorate sweep` and returns the exit code. In order of precedence, it is 2 if a job failed
 * with a usage error, 1 if a property is violated, 3 if a result is missing or unknown, and 0
 * otherwise.
 */
async function runSweepCommand(
  path: string,
  options: SweepCommandOptions,
  { out, note }: CommandContext,
): Promise<number> {
  if (options.variant !== undefined)
    throw new UsageError("--variant has no effect without --worker. List variants in the plan.");
  if (options.jobs !== undefined && options.queue !== undefined)
    throw new UsageError("--jobs has no effect with a queue. Give it to each worker instead.");
  const { report, hasUsageError } = await runSweepJobs(path, options, note);
  const formatters = {
    json: () => serializeQuorateDocument(report).trimEnd(),
    csv: () => formatCsvTable(buildSweepTable(report, true)),
    text: () =>
      [
        ...formatSplitTable(buildSweepTable(report, false), listVariedParameters(report).length),
        "",
        ...formatAssumptions(report.cells.flatMap(({ result }) => result?.results ?? [])),
        ...formatSweepBounds(report),
        ...formatFooter(report),
      ].join("\n"),
  };
  out(formatters[options.format]());
  if (hasUsageError) return 2;
  const codes = report.cells.map(({ result }) => (result === null ? 3 : exitCodes[result.verdict]));
  return [1, 3].find((code) => codes.some((found) => found === code)) ?? 0;
}

async function runSweepJobs(
  path: string,
  { jobs = availableParallelism(), queue, store: directory, quiet }: SweepCommandOptions,
  note: CommandContext["note"],
): Promise<{ report: SweepReport; hasUsageError: boolean }> {
  const { plan, cells } = loadUserFile("sweep plan", () => readSweepPlan(path));
  for (const { parameters, tasks } of cells)
    listTimeoutNotes(parameters.electionTimeout, tasks[0]!.setup.scenario).forEach(note);
  const sourceVersion = getQuorateSourceHash();
  const store = openResultCache(directory, sourceVersion);
  const startMs = performance.now();
  const outcomes = new Map<string, JobOutcome>();
  const distinct = uniqBy(cells, ({ id }) => id);
  for (const { id } of distinct) {
    const result = store.get(id);
    if (result !== null) outcomes.set(id, { result });
  }
  const missing = distinct.filter(({ id }) => !outcomes.has(id));
  const progress = createProgressReporter(quiet);
  const execute =
    queue === undefined
      ? createThreadPoolExecutor(jobs)
      : createRedisQueueExecutor({ url: queue, sourceVersion, log: createLogger(quiet) });
  let hasUsageError = false;
  const onOutcome = ({ id }: SweepJob, { isUsageError = false, ...outcome }: JobOutcome) => {
    hasUsageError ||= isUsageError;
    outcomes.set(id, outcome);
    if (outcome.result !== null) store.put(id, outcome.result);
    progress.note(`${outcomes.size} of ${distinct.length} jobs done`);
  };
  if (missing.length > 0) await execute(missing, onOutcome, createInterruptSignal(3));
  progress.done();
  const report: SweepReport = {
    format: "quorate-sweep",
    version: 2,
    name: plan.name ?? "sweep",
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
  return { report, hasUsageError };
}

function formatFooter({ cells, run = {} }: SweepReport): readonly string[] {
  const failures = new Set(cells.flatMap(({ error = [] }) => error));
  const seconds = (Number(run["elapsedMs"]) / 1000).toFixed(1);
  return [
    ...[...failures].map((message) => `A job failed: ${message}`),
    `The sweep of ${formatCountWithNoun(new Set(cells.map(({ id }) => id)).size, "job")} (${run["uncachedJobs"]} not cached) took ${seconds} s.`,
  ];
}

/**
 * Lists the parameters whose values differ between the cells of a sweep. A cell is one combination
 * of parameter values. The properties are left out, because each has a column of its own.
 */
function listVariedParameters({ cells }: SweepReport): SweepParameterName[] {
  const names = cells.flatMap(({ parameters }) => Object.keys(parameters) as SweepParameterName[]);
  return uniq(names).filter(
    (name) =>
      name !== "property" && new Set(cells.map(({ parameters }) => parameters[name])).size > 1,
  );
}

/** Formats, for each scope, the bounds that its rows share. The others follow from the parameters. */
function formatSweepBounds({ cells }: SweepReport): string[] {
  const tasks = cells
    .flatMap(({ result }) => result?.tasks ?? [])
    .filter(({ kind }) => kind !== "everydayFault");
  const groups = groupBy(
    tasks,
    (task) => `${task.kind === "latency" ? "Simulation of" : "Bounds of"} ${task.label}`,
  );
  return Object.entries(groups).flatMap(([title, group]) => {
    const shared = group
      .map(({ assumptions }) => assumptions.summary.split(summarySeparator))
      .reduce(intersection);
    return wrapText(`${title}: ${shared.join(summarySeparator)}`, "", "  ");
  });
}

/** Builds a table with one row for each combination of the parameters. */
function buildSweepTable(report: SweepReport, isCsv: boolean): TextTable {
  const varied = listVariedParameters(report);
  const listValues = ({ parameters }: SweepCell) =>
    varied.map((name) => String(parameters[name] ?? ""));
  const groups = Object.values(groupBy(report.cells, (cell) => JSON.stringify(listValues(cell))));
  const measurements = groups.map(
    (cells) => new Map([...listMeasurements(cells, isCsv), ...listTimeoutCaveats(cells[0]!)]),
  );
  const measures = uniq(measurements.flatMap((row) => [...row.keys()]));
  return {
    head: [...varied, ...measures, ...(isCsv ? ["states"] : [])],
    rows: groups.map((cells, i) => [
      ...listValues(renameVariant(cells[0]!)),
      ...measures.map((name) => measurements[i]!.get(name) ?? ""),
      ...(isCsv ? [formatStates(cells)] : []),
    ]),
  };
}

/** Returns a column for a row whose timeout is not one with which etcd would run. */
function listTimeoutCaveats({ parameters, result }: SweepCell): [string, string][] {
  const scenario = result?.tasks[0]?.scenarioSettings;
  if (scenario === undefined || typeof parameters.electionTimeout !== "number") return [];
  const usedMs = scenario.electionTick * scenario.tickMs;
  const caveats = compact([
    scenario.electionTick < minServerElectionTick && "etcd refuses it",
    usedMs !== parameters.electionTimeout && `run as ${usedMs} ms`,
  ]);
  return caveats.length === 0 ? [] : [["timeout", caveats.join("; ")]];
}

/** Names the variant as `check` does if a parameter overrides its PreVote. */
function renameVariant(cell: SweepCell): SweepCell {
  const variant = cell.result?.results[0]?.variant;
  if (variant === undefined || cell.parameters.preVote === undefined) return cell;
  return { ...cell, parameters: { ...cell.parameters, variant } };
}

/** Counts the states of the searches. A sample has steps instead. */
function formatStates(cells: readonly SweepCell[]): string {
  const results = cells.flatMap(({ result }) => result ?? []);
  const searches = results.flatMap(({ explorations }) => explorations);
  const states = sumBy(searches, (search) => (search.executions === undefined ? search.states : 0));
  const isStopped = results.some(
    ({ tasks, explorations }) =>
      tasks.some(({ complete }) => !complete) &&
      explorations.some(({ stopReason }) => stopReason !== null),
  );
  return isStopped ? `${states} (incomplete)` : String(states);
}

/** Returns the columns of one row. If several of its checks have a column, that shows the worst result. */
function listMeasurements(cells: readonly SweepCell[], isCsv: boolean): [string, Cell][] {
  const rows = cells.flatMap(({ result }) =>
    result ? summarizeCheck(result).variants[0]!.rows : [],
  );
  const measured = Object.values(groupBy(rows, ({ title }) => title)).flatMap((group) => {
    const title = group[0]!.topic === "safety" ? "safety" : group[0]!.title;
    const answered = group.filter(describeCell);
    const { culprit } = decideVerdict(answered.map(({ evidence }) => evidence[0]!));
    const row = answered.find(({ evidence }) => evidence[0] === culprit) ?? answered.at(-1);
    if (row === undefined) return [[title, "not checked"] satisfies [string, Cell]];
    if (row.topic === "property" && !row.evidence[0]!.optional)
      return listResultCells(row.evidence[0]!, isCsv);
    const cell = describeCell(row)!;
    const text = [cell.text, ...notePowerLosses(row.evidence[0]!)].join("; ");
    return [[title, { ...cell, text }] satisfies [string, Cell]];
  });
  const missing = cells.find(({ result }) => result === null);
  if (missing === undefined) return measured;
  const failure = { text: "failed", verdict: "violated" } as const;
  return [...measured, ["job", missing.error === undefined ? "not run" : failure]];
}

/** Returns the title and text of each column of a result. In CSV, a value without conditions stands alone. */
function listResultCells(result: TaskResult, isCsv: boolean): [string, Cell][] {
  const { property, verdict, worst, recovery } = result;
  const isPlain = listQualifications(result).length === 0 && !result.assumes;
  if (isCsv && isPlain && verdict === "holds" && worst !== undefined)
    return [[property, String(worst)]];
  if (recovery !== undefined && recovery.unrecovered.value > 0) {
    const text = `${verdict}, ${formatChance(recovery.unrecovered)} do not recover`;
    return [[property, { verdict, text }]];
  }
  if (verdict !== "estimated") return [[property, toVerdictCell(result, describeResult(result))]];
  const { atLeast, meanMs, p99Ms } = recovery!;
  if (atLeast[0] !== undefined) return [[property, formatChance(atLeast[0].chance)]];
  return [
    ["mean s", formatEstimate(meanMs!, 1000)],
    ["p99 s", formatEstimate(p99Ms!, 1000)],
  ];
}
