/**
 * `quorate sweep`: runs the uncached jobs of a plan and prints all results. With `--worker`, it
 * runs the jobs that other sweeps have queued.
 */

import { availableParallelism } from "node:os";
import { join } from "node:path";

import { Option, type Command } from "commander";
import { at, sumBy, uniq, uniqBy, without } from "es-toolkit";

import { serializeQuorateDocument } from "#traces/format/write.ts";
import type { SweepReport, SweepCell } from "#checker/cli/sweep/schema.ts";
import { formatEstimate, formatPercentage } from "#checker/reports/estimate.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { resolveVariant } from "#checker/plan/options/setup.ts";
import { createThreadPoolExecutor, type JobOutcome } from "#checker/cli/sweep/executor.ts";
import { readSweepPlan, type SweepJob } from "#checker/cli/sweep/plan.ts";
import { createRedisQueueExecutor, runRedisQueueWorker } from "#checker/cli/sweep/queue.ts";
import { openResultCache } from "#checker/cli/sweep/store.ts";
import { getQuorateSourceHash } from "#traces/util/package-files.ts";
import { loadUserFile, UsageError } from "#traces/util/usage-error.ts";
import {
  addQuietOption,
  createFormatOption,
  createIntegerParser,
  type CommandContext,
} from "./options.ts";
import { createInterruptSignal, createProgressReporter } from "#checker/cli/output/supervisor.ts";
import { formatCsvTable, type TextTable } from "#checker/cli/output/table.ts";
import { applyLabel, labelRows, listVariedParameters } from "#checker/plan/comparison.ts";
import { listTimeoutNotes } from "#checker/plan/options/timers.ts";
import { exitCodes } from "#checker/plan/verdict.ts";
import { isOptional } from "#checker/plan/status.ts";
import { isOnlyEstimated, summarizeCheck } from "#checker/plan/summary.ts";
import { formatVerdict, joinParagraphs } from "#checker/cli/output/layout.ts";
import { tabulateComparison, type ComparisonCell } from "#checker/cli/output/comparison-table.ts";
import { formatComparison, type ComparedCheck } from "#checker/cli/output/comparison.ts";
import { describeSkipped } from "#checker/cli/output/headline.ts";
import { describeResult, listQualifications } from "#checker/cli/output/result-text.ts";
import { labelSeparator, type CheckReport } from "#checker/reports/check.ts";
import { groupToMap } from "#traces/util/group.ts";
import { quorateVersion } from "#traces/util/version.ts";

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
    variant.map((name) => resolveVariant(name).rules.module!),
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
  { out }: CommandContext,
): Promise<number> {
  if (options.variant !== undefined)
    throw new UsageError("--variant has no effect without --worker. List variants in the plan.");
  if (options.jobs !== undefined && options.queue !== undefined)
    throw new UsageError("--jobs has no effect with a queue. Give it to each worker instead.");
  const { report, labels, hasUsageError } = await runSweepJobs(path, options);
  const formatters = {
    json: () => serializeQuorateDocument(report).trimEnd(),
    csv: () => formatCsvTable(buildCsvTable(report.cells, labels)),
    text: () => joinParagraphs(formatSweep(report, labels)).join("\n"),
  };
  out(formatters[options.format]());
  if (options.out !== undefined) {
    const { saveComparisonPage } = await import("#checker/cli/output/comparison-page.tsx");
    const [answer] = formatSweep(report, labels);
    const title = answer!.map((line) => line.trim().replace("  ", ": ")).join(" ");
    const name = await saveComparisonPage(options.out, title, listChecks(report.cells, labels));
    if (options.format === "text") out(`Report   ${join(options.out, name)}`);
  }
  if (hasUsageError) return 2;
  return exitCodes[decideSweep(report)];
}

function decideSweep({ cells }: SweepReport): CheckReport["verdict"] {
  const verdicts = cells.map(({ result }) => result?.verdict ?? "unknown");
  return (["fail", "unknown"] as const).find((each) => verdicts.includes(each)) ?? "pass";
}

async function runSweepJobs(
  path: string,
  { jobs = availableParallelism(), queue, store: directory, quiet }: SweepCommandOptions,
): Promise<{ report: SweepReport; labels: string[]; hasUsageError: boolean }> {
  const { plan, cells } = loadUserFile("sweep plan", () => readSweepPlan(path));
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
  const variants = cells.map(({ tasks }) => tasks[0]!.setup.variant.name);
  const labels = labelRows(
    cells.map(({ parameters }) => parameters),
    variants,
  );
  const failure = store.findFailure();
  if (failure !== null) createLogger()(failure);
  return { report, labels, hasUsageError: hasUsageError || failure !== null };
}

/** Lists the checks that have a result, each under the label of its row. */
const listChecks = (cells: readonly SweepCell[], labels: readonly string[]): ComparedCheck[] =>
  cells.flatMap(({ result }, i) => {
    const report = result && applyLabel(result, labels[i]!);
    return report ? { ...summarizeCheck(report).variants[0]!, report } : [];
  });

/** Returns the paragraphs of the screen. The first is the answer. */
function formatSweep(report: SweepReport, labels: readonly string[]) {
  const { cells, run = {} } = report;
  const checks = listChecks(cells, labels);
  const unanswered = [...cells.keys()].filter((i) => cells[i]!.result === null);
  const missing = [...groupToMap(unanswered, (i) => cells[i]!.error)].flatMap(
    ([error, indexes]) => {
      const names = [...new Set(at(labels, indexes))].join(";\n");
      return `${names}: ${error === undefined ? "not run" : `the job failed: ${error}`}`;
    },
  );
  const verdict = decideSweep(report);
  const count = cells.filter(({ result }) => (result?.verdict ?? "unknown") === verdict).length;
  const outcome = { pass: "passed", fail: "found a violation", unknown: "stayed undecided" };
  const answer = `${count} of ${formatCountWithNoun(cells.length, "check")} ${outcome[verdict]}.`;
  const isEstimate = verdict === "pass" && checks.every(isOnlyEstimated);
  const jobs = formatCountWithNoun(uniqBy(cells, ({ id }) => id).length, "job");
  const seconds = (Number(run["elapsedMs"]) / 1000).toFixed(1);
  return [
    isEstimate
      ? ["Estimated time until a leader is stable."]
      : formatVerdict(
          { verdict },
          answer + describeSkipped(checks.flatMap(({ results }) => results)),
        ),
    ...formatComparison(checks),
    [...missing, `The sweep of ${jobs} (${run["uncachedJobs"]} not cached) took ${seconds} s.`],
  ];
}

/** Returns the table of the comparison, with a column for each parameter and each figure. */
function buildCsvTable(cells: readonly SweepCell[], labels: readonly string[]): TextTable {
  const varied = without(
    listVariedParameters(cells.map(({ parameters }) => parameters)),
    "property",
  );
  const rows = [...groupToMap([...cells.keys()], (i) => labels[i]!)].map(([label, indexes]) => {
    const own = at(cells, indexes);
    const { titles, rows } = tabulateComparison(listChecks(own, at(labels, indexes)));
    const { parameters, result } = own[0]!;
    const named =
      parameters.preVote === undefined
        ? parameters
        : { ...parameters, variant: label.split(labelSeparator)[0] };
    const row = new Map([
      ...varied.map((name): [string, string] => [name, String(named[name] ?? "")]),
      ...titles.flatMap((title, i) => listCsvFields(title, rows[0]!.cells[i]!)),
    ]);
    const scenario = result?.tasks[0]?.scenarioSettings;
    const caveats = scenario ? listTimeoutNotes(parameters.electionTimeout, scenario) : [];
    if (caveats.length > 0) row.set("timeout", caveats.join("; "));
    const missing = own.find((cell) => cell.result === null);
    if (missing) row.set("job", missing.error === undefined ? "not run" : "failed");
    return { row, states: formatStates(own) };
  });
  const names = uniq(rows.flatMap(({ row }) => [...row.keys()]));
  return {
    head: [...names, "states", "quorateVersion"],
    rows: rows.map(({ row, states }) => [
      ...names.map((name) => row.get(name) ?? ""),
      states,
      quorateVersion,
    ]),
  };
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

/** Returns the titles and texts of a cell. A value without conditions stands alone. */
function listCsvFields(title: string, { text, result }: ComparisonCell): [string, string][] {
  if (result?.property !== title || isOptional(result))
    return [[title === "Safety" ? "safety" : title, text]];
  const { property, verdict, worst, recovery } = result;
  const isPlain = listQualifications(result).length === 0 && !result.assumes;
  if (isPlain && verdict === "holds" && worst !== undefined) return [[property, String(worst)]];
  if (recovery !== undefined && recovery.unrecovered.value > 0)
    return [[property, `${verdict}, ${formatPercentage(recovery.unrecovered)} do not recover`]];
  if (verdict !== "estimated") return [[property, describeResult(result)]];
  const { atLeast, meanMs, p99Ms } = recovery!;
  if (atLeast[0] !== undefined) return [[property, formatPercentage(atLeast[0].chance)]];
  return [
    ["mean s", formatEstimate(meanMs!, 1000)],
    ["p99 s", formatEstimate(p99Ms!, 1000)],
  ];
}
