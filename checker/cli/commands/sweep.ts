/**
 * `quorate sweep` has two modes. Given a plan, it runs the plan's jobs (sweep/run.ts) and prints all
 * results. With `--worker`, it runs the jobs that other sweeps have put in a queue (sweep/queue-worker.ts).
 */

import { availableParallelism } from "node:os";
import { join } from "node:path";

import { Option, type Command } from "commander";

import { createInterruptSignal, createProgressReporter } from "#checker/cli/output/supervisor.ts";
import { formatSweepCsv } from "#checker/cli/output/sweep-csv.ts";
import { formatSweep, formatSweepAnswer, listChecks } from "#checker/cli/output/sweep-report.ts";
import { createThreadPoolExecutor, type JobExecutor } from "#checker/cli/sweep/executor.ts";
import { createRedisQueueExecutor } from "#checker/cli/sweep/queue.ts";
import { runRedisQueueWorker } from "#checker/cli/sweep/queue-worker.ts";
import { decideSweep, runSweep, type FinishedSweep } from "#checker/cli/sweep/run.ts";
import { resolveVariant } from "#checker/check/options/setup.ts";
import { exitCodes } from "#checker/plan/verdict.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import { getQuorateSourceHash } from "#traces/util/package-files.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import {
  addQuietOption,
  createFormatOption,
  createIntegerParser,
  type CommandContext,
} from "./options.ts";

interface SweepCommandOptions {
  readonly jobs?: number;
  /** The Redis URL. If it is absent, jobs run on local threads. */
  readonly queue?: string;
  readonly store?: string;
  readonly out?: string;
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
      "most tasks to run at once on this machine, if memory allows; default: one per core",
      createIntegerParser(1),
    )
    .addOption(
      new Option("--queue <url>", "Redis job queue: redis://HOST:PORT/DB").env("QUORATE_QUEUE"),
    )
    .option("--store <dir>", "directory of cached results; defaults to the user's cache directory")
    .option("--out <dir>", "directory for a page with the table and a plot of the recovery times")
    .addOption(createFormatOption("text", "json", "csv"))
    .addOption(
      new Option("--worker", "run jobs from the queue until stopped, instead of a plan").conflicts([
        "store",
        "out",
        "format",
      ]),
    )
    .option(
      "--variant <file...>",
      "with --worker, variant modules that jobs may use (code is never loaded from the queue)",
    )
    .action(async (path: string | undefined, options: SweepCommandOptions) => {
      if (options.worker === undefined && path !== undefined)
        context.setExitCode(await runPlan(path, options, context));
      else if (options.worker && path === undefined) await runWorker(options);
      else throw new UsageError("sweep: expected either a plan file or --worker.");
    });
}

const usageErrorExitCode = 2;

/** Runs a plan, prints its results, and returns the exit code. A usage error outranks any verdict. */
async function runPlan(
  path: string,
  options: SweepCommandOptions,
  { out }: CommandContext,
): Promise<number> {
  if (options.variant !== undefined)
    throw new UsageError("--variant has no effect without --worker. List variants in the plan.");
  if (options.jobs !== undefined && options.queue !== undefined)
    throw new UsageError("--jobs has no effect with a queue. Give it to each worker instead.");

  const execute = chooseExecutor(options);
  const sweep = await runSweep(path, {
    store: options.store,
    execute: (jobs, onOutcome) =>
      execute(jobs, onOutcome, createInterruptSignal(exitCodes.unknown)),
    progress: createProgressReporter(options.quiet),
  });
  // This is an error, so --quiet does not hide it.
  if (sweep.cacheFailure !== null) createLogger()(sweep.cacheFailure);

  out(formatters[options.format](sweep));
  if (options.out !== undefined) {
    const page = await savePage(options.out, sweep);
    if (options.format === "text") out(`Report   ${page}`);
  }

  if (sweep.hasUsageError || sweep.cacheFailure !== null) return usageErrorExitCode;
  return exitCodes[decideSweep(sweep.cells)];
}

function chooseExecutor({ queue, jobs, quiet }: SweepCommandOptions): JobExecutor {
  if (queue === undefined) return createThreadPoolExecutor(jobs ?? availableParallelism());
  return createRedisQueueExecutor({
    url: queue,
    sourceVersion: getQuorateSourceHash(),
    log: createLogger(quiet),
  });
}

const formatters: Record<SweepCommandOptions["format"], (sweep: FinishedSweep) => string> = {
  text: formatSweep,
  json: ({ report }) => serializeQuorateDocument(report).trimEnd(),
  csv: ({ cells }) => formatSweepCsv(cells),
};

/** Saves the page with the table and the plot, and returns its path. */
async function savePage(directory: string, { cells }: FinishedSweep): Promise<string> {
  const { saveComparisonPage } = await import("#checker/cli/output/comparison-page.tsx");
  const checks = listChecks(cells);
  // The screen wraps the answer, and sets its verdict off with two spaces. A title is one line.
  const title = formatSweepAnswer(cells, checks)
    .map((line) => line.trim().replace("  ", ": "))
    .join(" ");
  return join(directory, await saveComparisonPage(directory, title, checks));
}

/** Runs the jobs of other sweeps until the process is stopped, which is a worker's normal end. */
async function runWorker(options: SweepCommandOptions): Promise<void> {
  const { queue: url, jobs = availableParallelism(), variant = [], quiet } = options;
  if (url === undefined) throw new UsageError("--worker requires --queue or QUORATE_QUEUE.");

  const modules = variant.map(loadModule);
  const queue = { url, sourceVersion: getQuorateSourceHash(), log: createLogger(quiet) };
  await runRedisQueueWorker(queue, jobs, createInterruptSignal(0), modules);
}

/** Loads a variant module, and returns the hash by which jobs refer to it. */
function loadModule(path: string): string {
  const { module } = resolveVariant(path).rules;
  if (module !== undefined) return module;
  throw new UsageError(
    `--variant ${path}: expected a variant module. Other variants do not need this option.`,
  );
}

/** Returns a function that prints a line on standard error, whether that is a terminal or a file. */
function createLogger(isQuiet = false): (text: string) => void {
  const progress = createProgressReporter(isQuiet);
  return (text) => progress.print(`quorate: ${text}`);
}
