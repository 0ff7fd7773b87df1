/** `quorate compare`: checks several variants and prints their results side by side. */

import { sumBy } from "es-toolkit";

import { getMaxMessageDelayTicks, overrideSearchConfig } from "../../model/cluster/config.ts";
import { builtInScenarios } from "../../model/cluster/scenarios.ts";
import type {
  VariantComparison,
  VariantComparisonRow,
  Verdict,
  WorstCaseValue,
} from "../../traces/format/documents.ts";
import type { ModelOptions } from "../../traces/format/options.ts";
import type { SweepJobResult } from "../../traces/format/sweep.ts";
import { hasInconclusiveCell, addSafetyVerdictToRow } from "../check/comparison.ts";
import { assertDistinctModuleNames } from "../variants/load.ts";
import { runInterruptibleSearch } from "../check/search-context.ts";
import type { SearchLimitOptions } from "../check/search-context.ts";
import { describeAssumptions, formatTableAssumptions } from "../report/assumptions.ts";
import { cartesianProduct, createModelAnalysisJob } from "../sweep/jobs.ts";
import type { ModelAnalysisJob } from "../sweep/jobs.ts";
import { createInlineExecutor, createThreadPoolExecutor } from "../sweep/threads.ts";
import type { JobExecutor } from "../sweep/threads.ts";
import { isJsonEqual } from "../../traces/util/json-diff.ts";
import { UsageError } from "../usage-error.ts";
import { formatCommandHint } from "../command-hint.ts";
import { runCompareReadsCommand } from "./compare-reads.ts";
import {
  fitTableToWidth,
  groupRowsByNetwork,
  describeRowAssumptions,
  describeRowCaveats,
  buildComparisonTable,
  formatTerminalTable,
} from "../report/table.ts";
import { formatCountWithNoun, formatMarkdownTable, wrapText } from "../../traces/util/format.ts";
import type { ComparisonRowGroup } from "../report/table.ts";
import { terminalColors, getTerminalWidth } from "../report/terminal.ts";

/** The options that accept several values. Each value produces a separate set of rows. */
interface MultiValueOptions {
  readonly electionTick?: readonly number[];
  readonly network?: readonly NonNullable<ModelOptions["network"]>[];
  readonly delay?: readonly NonNullable<ModelOptions["delay"]>[];
  readonly order?: readonly NonNullable<ModelOptions["order"]>[];
  readonly loss?: readonly number[];
}

export interface CompareCommandOptions
  extends Omit<ModelOptions, keyof MultiValueOptions>, SearchLimitOptions, MultiValueOptions {
  /** The single property to compare, if any. See compare-reads.ts. */
  readonly property?: string;
  readonly out?: string;
  readonly format: "text" | "json" | "md";
  readonly jobs: number;
  readonly quiet: boolean;
}

type Printer = (text: string) => void;

/**
 * Runs `compare`, by default on a synchronous network.
 *
 * @returns 1 if safety is violated, 3 if any cell is unknown or vacuous, and otherwise 0.
 */
export async function runCompareCommand(
  names: readonly string[],
  options: CompareCommandOptions,
  out: Printer,
): Promise<number> {
  const { property } = options;
  if (property !== undefined) return runCompareReadsCommand(names, { ...options, property }, out);
  const jobs = createComparisonJobs(names, options);
  assertDistinctModuleNames(jobs.map(({ setup }) => setup.variant));
  const { rows } = await runComparison(jobs, options, out);
  if (rows.some(({ safety }) => safety === "violated")) return 1;
  return rows.some(hasInconclusiveCell) ? 3 : 0;
}

const defaultVariants = ["etcd-3.1.4", "etcd-3.1.4+prevote", "etcd-3.4", "etcd-3.5"];

/**
 * The sequences of membership changes to compare in a scenario that replaces a member. Each
 * sequence produces one row. The list is not used if `--changes` specifies a sequence.
 */
const replacementOrders = [
  ["remove", "add"],
  ["add", "remove"],
  ["learner", "promote", "remove"],
];

/** Creates a job for each row, ordered by scenario, then by network and then by variant. */
function createComparisonJobs(
  names: readonly string[],
  options: CompareCommandOptions,
): readonly ModelAnalysisJob[] {
  const { network = [], order, loss, electionTick } = options;
  const delays = [...network, ...(options.delay ?? [])];
  const delay = delays.length === 0 ? ["sync"] : delays;
  const name = names.length === 0 ? defaultVariants : names;
  const scenarioNames =
    typeof options.scenario === "string" ? options.scenario.split(",") : [undefined];
  return scenarioNames.flatMap((scenario) => {
    const replacesMember =
      builtInScenarios.find((builtIn) => builtIn.name === scenario)?.steps !== undefined;
    const changes = replacesMember && options.changes === undefined ? replacementOrders : undefined;
    const axes = Object.entries({ delay, order, loss, name, electionTick, changes }).flatMap(
      ([field, values]) => (values === undefined ? [] : [[field, values] as const]),
    );
    return cartesianProduct(Object.fromEntries(axes)).map(({ name: variant, ...varied }) => {
      const rowOptions = { ...options, scenario, network: undefined, ...(varied as ModelOptions) };
      return createModelAnalysisJob(
        "compare",
        String(variant),
        rowOptions as ModelOptions & SearchLimitOptions,
      );
    });
  });
}

interface FinishedRow {
  readonly job: ModelAnalysisJob;
  readonly row: VariantComparisonRow;
  readonly elapsedMs: number;
}

/**
 * Runs the jobs and prints their rows in job order. In text format, each table is printed as soon
 * as all of its rows are complete.
 */
async function runComparison(
  jobs: readonly ModelAnalysisJob[],
  options: CompareCommandOptions,
  out: Printer,
): Promise<VariantComparison> {
  const { out: directory, jobs: concurrency, format } = options;
  const startMs = performance.now();
  const found: (FinishedRow | undefined)[] = [];
  const unprinted = groupByNetwork(jobs);
  const finishedRows = (subset: readonly ModelAnalysisJob[]): readonly FinishedRow[] =>
    subset.flatMap((job) => found[jobs.indexOf(job)] ?? []);
  await runInterruptibleSearch(options, async (context, signal) => {
    const isSequential = jobs.length === 1 || concurrency === 1;
    const execute = isSequential
      ? createInlineExecutor(context, directory)
      : createThreadPoolExecutor(concurrency, { out: directory, note: context.progress.note });
    const onRow = (row: FinishedRow): void => {
      found[jobs.indexOf(row.job)] = row;
      while (
        format === "text" &&
        unprinted[0]?.every((job) => found[jobs.indexOf(job)] !== undefined)
      ) {
        context.progress.done();
        for (const line of formatTextTables(finishedRows(unprinted.shift() ?? []))) out(line);
      }
    };
    // Start the last job of each group first. Among the default variants, the first and the last
    // take the longest, and starting them early reduces the total time.
    const ordered = groupByNetwork(jobs).flatMap((subset) => [
      ...subset.slice(-1),
      ...subset.slice(0, -1),
    ]);
    await runRowJobs(ordered, execute, onRow, signal);
  });
  const all = finishedRows(jobs);
  const elapsedMs = Math.round(performance.now() - startMs);
  const times = Object.fromEntries(all.map((row, i) => [`row${i}Ms`, row.elapsedMs]));
  const rows = all.map(({ row }) => row);
  const run = { elapsedMs, ...times };
  const comparison: VariantComparison = { format: "quorate-comparison", version: 2, rows, run };
  if (format === "json") out(JSON.stringify(comparison, null, 1));
  else if (format === "md") out(groupRowsByNetwork(rows).map(formatMarkdownGroup).join("\n\n"));
  else {
    for (const line of formatTextTables(finishedRows(unprinted.flat()))) out(line);
    for (const line of formatFooter(all, elapsedMs, directory ?? null)) out(line);
  }
  return comparison;
}

/**
 * Runs the progress search (liveness and worst cases) and the safety search of each row as separate
 * jobs, so that they can run in parallel.
 */
async function runRowJobs(
  jobs: readonly ModelAnalysisJob[],
  execute: JobExecutor,
  onRow: (found: FinishedRow) => void,
  signal: AbortSignal,
): Promise<void> {
  const searches = new Map(
    jobs.flatMap((job) =>
      listSearchesOfRow(job).map((part) => [{ ...job, analysis: part }, job] as const),
    ),
  );
  const resultsByJob = new Map<ModelAnalysisJob, readonly TimedResult[]>();
  const incomplete: IncompleteSearch[] = [];
  const onOutcome: Parameters<JobExecutor>[1] = (search, { result, error }, elapsedMs) => {
    const job = searches.get(search);
    if (job === undefined || result === null)
      throw new UsageError(
        `${search.command}: ${error?.replaceAll(/\n */g, "; ") ?? "the search did not produce a result"}`,
      );
    if (isIncomplete(result)) incomplete.push({ search, result });
    const received = [...(resultsByJob.get(job) ?? []), { result, elapsedMs }];
    resultsByJob.set(job, received);
    if (received.length === listSearchesOfRow(job).length) onRow(assembleRow(job, received));
  };
  function* pendingSearches(): Iterable<ModelAnalysisJob> {
    for (const search of searches.keys()) {
      const stricter = incomplete.find(
        (candidate) =>
          candidate.search.analysis === search.analysis && isStricter(candidate.search, search),
      );
      if (stricter === undefined) yield search;
      else onOutcome(search, { result: deriveUnknownResult(stricter.result, search) }, 0);
    }
  }
  await execute(pendingSearches(), onOutcome, signal);
  // After an interrupt, a row's safety search may not have run.
  for (const [job, parts] of resultsByJob)
    if (parts.length < listSearchesOfRow(job).length) onRow(assembleRow(job, parts));
}

/**
 * Lists the searches that make up a row. A variant module is checked in a single job, so that its
 * searches share the transitions that have already been computed and validated.
 */
const listSearchesOfRow = ({ setup }: ModelAnalysisJob): readonly string[] =>
  setup.variant.rules.module === undefined ? ["progress", "safety"] : ["compare"];

interface TimedResult {
  readonly result: SweepJobResult;
  readonly elapsedMs: number;
}

/**
 * A search that reached a resource limit. The same search on a more permissive network would reach
 * that limit too, and is therefore not run.
 */
interface IncompleteSearch {
  readonly search: ModelAnalysisJob;
  readonly result: SweepJobResult;
}

const isIncomplete = (result: SweepJobResult): boolean =>
  result.format === "quorate-report"
    ? result.explorations.some(({ stopReason }) => isResourceLimit(stopReason))
    : result.format === "quorate-comparison" &&
      result.rows.some(({ stopReason }) => isResourceLimit(stopReason));

const isResourceLimit = (stopReason: string | null): boolean =>
  stopReason === "states" || stopReason === "time" || stopReason === "memory";

/**
 * Tests whether two jobs are identical except for their networks, and the second job's network
 * allows every execution of the first job's network.
 */
function isStricter(
  { setup: strict }: ModelAnalysisJob,
  { setup: permissive }: ModelAnalysisJob,
): boolean {
  const [a, b] = [strict.searchConfig.network, permissive.searchConfig.network];
  const { delay, order, loss, dup } = b;
  const hasLessDelay =
    delay !== "sync" &&
    (getMaxMessageDelayTicks(a) ?? Infinity) <= (getMaxMessageDelayTicks(b) ?? Infinity);
  const hasNoMore = (a.delay === delay || hasLessDelay) && a.loss <= loss && a.dup <= dup;
  const relaxed = {
    ...strict,
    searchConfig: overrideSearchConfig(strict.searchConfig, { delay, order, loss, dup }),
  };
  return hasNoMore && (a.order === "fifo" || order === "any") && isJsonEqual(relaxed, permissive);
}

/** Derives an unknown result from an incomplete search on a stricter network. */
function deriveUnknownResult(result: SweepJobResult, { setup }: ModelAnalysisJob): SweepJobResult {
  if (result.format === "quorate-report") return { ...result, explorations: [] };
  if (result.format !== "quorate-comparison") return result;
  // A violation on the stricter network is also a violation on the more permissive one. All other
  // results become unknown.
  const keepUnbounded = (worst: WorstCaseValue): WorstCaseValue =>
    worst === "unbounded" ? worst : null;
  const keepViolated = (verdict: Verdict): Verdict =>
    verdict === "violated" ? verdict : "unknown";
  const rows = result.rows.map((row): VariantComparisonRow => {
    return {
      ...row,
      ...setup.searchConfig,
      assumptions: describeAssumptions(setup, true),
      safety: keepViolated(row.safety),
      rounds: keepUnbounded(row.rounds),
      elections: keepUnbounded(row.elections),
      stepDowns: keepUnbounded(row.stepDowns),
      ticks: keepUnbounded(row.ticks),
      disruptions: keepUnbounded(row.disruptions),
      vacuous: [],
      eventuallyStableLeader: keepViolated(row.eventuallyStableLeader),
      stableLeaderReachable: "unknown",
      meanSeconds: null,
      p99Seconds: null,
      probabilityAtLeast13s: null,
      appliedReductions: {},
      stopReason: `${row.stopReason} on a stricter network`,
    };
  });
  return { ...result, rows };
}

function assembleRow(job: ModelAnalysisJob, parts: readonly TimedResult[]): FinishedRow {
  const [safety] = parts.flatMap(({ result }) =>
    result.format === "quorate-report" ? [result] : [],
  );
  const [row] = parts.flatMap(({ result }) =>
    result.format === "quorate-comparison" ? result.rows : [],
  );
  if (row === undefined)
    throw new UsageError(`${job.command}: the search was interrupted before it produced a result`);
  const elapsedMs = Math.round(sumBy(parts, (part) => part.elapsedMs));
  return { job, row: safety === undefined ? row : addSafetyVerdictToRow(row, safety), elapsedMs };
}

function groupByNetwork(jobs: readonly ModelAnalysisJob[]): (readonly ModelAnalysisJob[])[] {
  const groups = new Map<string, ModelAnalysisJob[]>();
  for (const job of jobs) {
    const key = JSON.stringify(job.setup.searchConfig);
    groups.set(key, [...(groups.get(key) ?? []), job]);
  }
  return [...groups.values()];
}

const formatMarkdownGroup = (group: ComparisonRowGroup): string =>
  [
    `${group.title}:`,
    "",
    formatMarkdownTable(buildComparisonTable(group.rows)),
    "",
    "```",
    ...formatGroupCaveats(group),
    ...formatGroupBounds(group),
    "```",
  ].join("\n");

/**
 * Returns the label of a row: its variant, plus any settings that distinguish it from the other
 * rows of its table.
 */
function labelRow(
  { variant, electionTick, steps }: VariantComparisonRow,
  { rows }: ComparisonRowGroup,
): string {
  const details: string[] = [];
  if (rows.some((row) => row.electionTick !== electionTick)) details.push(`${electionTick} ticks`);
  if (steps !== undefined && rows.some((row) => row.steps !== steps)) details.push(steps);
  return details.length === 0 ? variant : `${variant} (${details.join("; ")})`;
}

const formatGroupBounds = (group: ComparisonRowGroup): string[] =>
  formatTableAssumptions(
    group.rows.map((row) => ({ label: labelRow(row, group), fields: describeRowAssumptions(row) })),
  );

const formatGroupCaveats = (group: ComparisonRowGroup): string[] =>
  group.rows.flatMap((row) =>
    describeRowCaveats(row).flatMap((caveat) =>
      wrapText(`${labelRow(row, group)}: ${caveat}`, "Note".padEnd(10), " ".repeat(10), 80),
    ),
  );

const formatTextTables = (found: readonly FinishedRow[]): readonly string[] =>
  groupRowsByNetwork(found.map(({ row }) => row)).flatMap((group) => [
    terminalColors.bold(group.title),
    ...fitTableToWidth(buildComparisonTable(group.rows), getTerminalWidth()).flatMap((table) => [
      "",
      formatTerminalTable(table),
    ]),
    "",
    ...formatGroupCaveats(group),
    ...formatGroupBounds(group),
    "",
  ]);

function formatFooter(
  found: readonly FinishedRow[],
  elapsedMs: number,
  directory: string | null,
): readonly string[] {
  const traces = sumBy(found, ({ row }) => Object.keys(row.traces).length);
  const undecided = found.filter(({ row }) => row.safety === "unknown" && row.stopReason !== null);
  return [
    ...undecided
      .slice(0, 1)
      .flatMap(({ job, row }) => [
        `Safety is unknown in ${undecided.length} of ${found.length} rows. To check ${row.variant} without search limits, run:`,
        `    ${formatCommandHint(toSafetyCommand(job))}`,
      ]),
    "Counts are worst-case values. A disruption is a step-down caused by a stale member.",
    ...found.flatMap(({ job, row }) =>
      job.setup.searchConfig.reductions.termNormalization && !row.reductions.termNormalization
        ? [`${row.variant}: term normalization is unsound for this module and was not used.`]
        : [],
    ),

    ...(directory === null
      ? []
      : [
          `Saved ${formatCountWithNoun(traces, "trace")} in ${directory}. To view a trace, run:`,
          `    ${formatCommandHint("export TRACE.json --to md")}`,
        ]),
    `Finished in ${seconds(elapsedMs)} s.`,
  ];
}

const seconds = (ms: number): string => (ms / 1000).toFixed(1);

/** Returns a command line that checks only safety, without the comparison's search limits. */
const toSafetyCommand = ({ command }: ModelAnalysisJob): string =>
  `${command.replace(/^compare/, "check").replaceAll(/ --max-[\w-]+ \S+/g, "")} --property safety`;
