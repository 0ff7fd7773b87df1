/** `quorate compare`: variants side by side. */

import { maxDelayTicks, overrideSearchConfig } from "../../model/cluster/config.ts";
import { builtInScenarios } from "../../model/cluster/scenarios.ts";
import type { VariantComparison, VariantComparisonRow } from "../../traces/schema/documents.ts";
import type { ModelOptions } from "../../traces/schema/options.ts";
import type { SweepJobResult } from "../../traces/schema/sweep.ts";
import { withSafetyVerdict } from "../check/comparison.ts";
import { runWithProgress } from "../check/search-context.ts";
import type { LimitOptions } from "../check/search-context.ts";
import { assertDistinctModuleNames } from "../modules/load.ts";
import { describeAssumptions, formatField } from "../report/assumptions.ts";
import { isInconclusive } from "../report/expectations.ts";
import { cartesianProduct, createAnalysisJob } from "../sweep/jobs.ts";
import type { AnalysisJob } from "../sweep/jobs.ts";
import { createInlineExecutor, createThreadPoolExecutor } from "../sweep/threads.ts";
import type { JobExecutor } from "../sweep/threads.ts";
import { isJsonEqual } from "../../traces/util/json-diff.ts";
import { UsageError, formatCommandHint } from "../usage-error.ts";
import { compareReads } from "./compare-reads.ts";
import {
  fitTableToWidth,
  groupRowsByNetwork,
  describeLimitingBounds,
  buildComparisonTable,
  formatTerminalTable,
} from "../report/table.ts";
import { formatMarkdownTable } from "../../traces/util/format.ts";
import type { NetworkRowGroup } from "../report/table.ts";
import { colours, getTerminalWidth } from "../report/terminal.ts";

/** These options take several values, and each value gets its own rows. */
interface Swept {
  readonly electionTick?: readonly number[];
  readonly network?: readonly NonNullable<ModelOptions["network"]>[];
  readonly delay?: readonly NonNullable<ModelOptions["delay"]>[];
  readonly order?: readonly NonNullable<ModelOptions["order"]>[];
  readonly loss?: readonly number[];
}

export interface CompareOptions extends Omit<ModelOptions, keyof Swept>, LimitOptions, Swept {
  /** Restricts the comparison to one property; see compare-reads.ts. */
  readonly property?: string;
  readonly out?: string;
  readonly format: "text" | "json" | "md";
  readonly jobs: number;
  readonly quiet: boolean;
}

type Out = (text: string) => void;

/** Runs `compare`, by default on a synchronous network, and returns the exit code. */
export async function runCompareCommand(
  names: readonly string[],
  options: CompareOptions,
  out: Out,
): Promise<number> {
  const { property } = options;
  if (property !== undefined) return compareReads(names, { ...options, property }, out);
  const jobs = createComparisonJobs(names, options);
  assertDistinctModuleNames(jobs.map(({ setup }) => setup.variant));
  const { rows } = await runComparison(jobs, options, out);
  if (rows.some(({ safety }) => safety === "violated")) return 1;
  return rows.some(({ stopReason, safety }) => stopReason !== null || isInconclusive(safety))
    ? 3
    : 0;
}

const defaultVariants = ["etcd-3.1.4", "etcd-3.1.4+prevote", "etcd-3.4", "etcd-3.5"];

/** Where a member is replaced, each of these orders gets a row, unless one is given. */
const ordersOfChanges = [
  ["remove", "add"],
  ["add", "remove"],
  ["learner", "promote", "remove"],
];

/** Creates a job for each row, ordered by network and then by variant. */
function createComparisonJobs(
  names: readonly string[],
  options: CompareOptions,
): readonly AnalysisJob[] {
  const { network = [], order, loss, electionTick } = options;
  const delays = [...network, ...(options.delay ?? [])];
  const delay = delays.length === 0 ? ["sync"] : delays;
  const name = names.length === 0 ? defaultVariants : names;
  const scenario = typeof options.scenario === "string" ? options.scenario.split(",") : undefined;
  const isReplaced = builtInScenarios.some(
    (one) => scenario?.includes(one.name) === true && one.steps !== undefined,
  );
  const changes = isReplaced && options.changes === undefined ? ordersOfChanges : undefined;
  const swept = Object.entries({ scenario, delay, order, loss, name, electionTick, changes });
  const values = swept.flatMap(([field, all]) =>
    all === undefined ? [] : [[field, all] as const],
  );
  return cartesianProduct(Object.fromEntries(values)).map(({ name: variant, ...varied }) => {
    const own = { ...options, network: undefined, ...(varied as ModelOptions) };
    return createAnalysisJob("compare", String(variant), own as ModelOptions & LimitOptions);
  });
}

interface FoundRow {
  readonly job: AnalysisJob;
  readonly row: VariantComparisonRow;
  readonly elapsedMs: number;
}

/**
 * Runs the jobs and prints rows in job order. As text, each table is printed once it is complete.
 */
async function runComparison(
  jobs: readonly AnalysisJob[],
  options: CompareOptions,
  out: Out,
): Promise<VariantComparison> {
  const { out: folder, jobs: atOnce, format } = options;
  const startMs = performance.now();
  const found: (FoundRow | undefined)[] = [];
  const unprinted = groupByNetwork(jobs);
  const rowsOf = (some: readonly AnalysisJob[]): readonly FoundRow[] =>
    some.flatMap((job) => found[jobs.indexOf(job)] ?? []);
  await runWithProgress(options, async (run, signal) => {
    const isAlone = jobs.length === 1 || atOnce === 1;
    const ask = isAlone
      ? createInlineExecutor(run, folder)
      : createThreadPoolExecutor(atOnce, { out: folder, note: run.progress.note });
    const onRow = (row: FoundRow): void => {
      found[jobs.indexOf(row.job)] = row;
      while (
        format === "text" &&
        unprinted[0]?.every((job) => found[jobs.indexOf(job)] !== undefined)
      ) {
        run.progress.done();
        for (const line of tablesOf(rowsOf(unprinted.shift() ?? []))) out(line);
      }
    };
    // Start with the last and the first built-in variant, which take longest.
    const ordered = groupByNetwork(jobs).flatMap((some) => [
      ...some.slice(-1),
      ...some.slice(0, -1),
    ]);
    await runRowJobs(ordered, ask, onRow, signal);
  });
  const all = rowsOf(jobs);
  const elapsedMs = Math.round(performance.now() - startMs);
  const times = Object.fromEntries(all.map((row, i) => [`row${i}Ms`, row.elapsedMs]));
  const rows = all.map(({ row }) => row);
  const run = { elapsedMs, ...times };
  const comparison: VariantComparison = { format: "quorate-comparison", version: 2, rows, run };
  if (format === "json") out(JSON.stringify(comparison, null, 1));
  else if (format === "md") out(groupRowsByNetwork(rows).map(markdownOf).join("\n\n"));
  else {
    for (const line of tablesOf(rowsOf(unprinted.flat()))) out(line);
    for (const line of summaryOf(all, elapsedMs, folder ?? null)) out(line);
  }
  return comparison;
}

/** Each row needs two searches, for progress and for safety: threads can run both at once. */
async function runRowJobs(
  jobs: readonly AnalysisJob[],
  ask: JobExecutor,
  onRow: (found: FoundRow) => void,
  signal: AbortSignal,
): Promise<void> {
  const searches = new Map(
    jobs.flatMap((job) => partsOf(job).map((part) => [{ ...job, analysis: part }, job] as const)),
  );
  const known = new Map<AnalysisJob, readonly Answered[]>();
  const cut: IncompleteSearch[] = [];
  const onOutcome: Parameters<JobExecutor>[1] = (
    search,
    { result: answer, error: failed },
    elapsedMs,
  ) => {
    const job = searches.get(search);
    if (job === undefined || answer === null)
      throw new UsageError(
        `${search.command}: ${failed?.replaceAll(/\n */g, "; ") ?? "gave no row"}`,
      );
    if (isIncomplete(answer)) cut.push({ search, answer });
    const both = [...(known.get(job) ?? []), { answer, elapsedMs }];
    known.set(job, both);
    if (both.length === partsOf(job).length) onRow(rowFrom(job, both));
  };
  function* worthwhile(): Iterable<AnalysisJob> {
    for (const search of searches.keys()) {
      const before = cut.find(
        (one) => one.search.analysis === search.analysis && isStricter(one.search, search),
      );
      if (before === undefined) yield search;
      else onOutcome(search, { result: deriveUnknownResult(before.answer, search) }, 0);
    }
  }
  await ask(worthwhile(), onOutcome, signal);
  // After an interrupt, the safety of a row may not have been searched for.
  for (const [job, answered] of known)
    if (answered.length < partsOf(job).length) onRow(rowFrom(job, answered));
}

/** The searches of a module stay on one thread, where they share its audited transitions. */
const partsOf = ({ setup }: AnalysisJob): readonly string[] =>
  setup.variant.rules.module === undefined ? ["progress", "safety"] : ["compare"];

interface Answered {
  readonly answer: SweepJobResult;
  readonly elapsedMs: number;
}

/* An incomplete search. The same search on a more permissive network would be incomplete too. */

interface IncompleteSearch {
  readonly search: AnalysisJob;
  readonly answer: SweepJobResult;
}

const isIncomplete = (answer: SweepJobResult): boolean =>
  answer.format === "quorate-report"
    ? answer.explorations.some(({ stopReason }) => isLimit(stopReason))
    : answer.format === "quorate-comparison" &&
      answer.rows.some(({ stopReason }) => isLimit(stopReason));

const isLimit = (cut: string | null): boolean =>
  cut === "states" || cut === "time" || cut === "memory";

/** Tests whether two jobs differ only in that the first has a network at least as strict. */
function isStricter({ setup: strict }: AnalysisJob, { setup: loose }: AnalysisJob): boolean {
  const [a, b] = [strict.searchConfig.network, loose.searchConfig.network];
  const { delay, order, loss, dup } = b;
  const hasLessDelay =
    delay !== "sync" && (maxDelayTicks(a) ?? Infinity) <= (maxDelayTicks(b) ?? Infinity);
  const hasNoMore = (a.delay === delay || hasLessDelay) && a.loss <= loss && a.dup <= dup;
  const onLoose = {
    ...strict,
    searchConfig: overrideSearchConfig(strict.searchConfig, { delay, order, loss, dup }),
  };
  return hasNoMore && (a.order === "fifo" || order === "any") && isJsonEqual(onLoose, loose);
}

/** Derives an unknown result from an incomplete search on a stricter network. */
function deriveUnknownResult(answer: SweepJobResult, { setup }: AnalysisJob): SweepJobResult {
  if (answer.format === "quorate-report") return { ...answer, explorations: [] };
  if (answer.format !== "quorate-comparison") return answer;
  const rows = answer.rows.map((row): VariantComparisonRow => {
    return {
      ...row,
      ...setup.searchConfig,
      assumptions: describeAssumptions(setup, true),
      safety: row.safety === "violated" ? "violated" : "unknown",
      stableLeaderReachable: "unknown",
      stopReason: `${row.stopReason} on a stricter network`,
    };
  });
  return { ...answer, rows };
}

function rowFrom(job: AnalysisJob, answered: readonly Answered[]): FoundRow {
  const [safety] = answered.flatMap(({ answer }) =>
    answer.format === "quorate-report" ? [answer] : [],
  );
  const [row] = answered.flatMap(({ answer }) =>
    answer.format === "quorate-comparison" ? answer.rows : [],
  );
  if (row === undefined)
    throw new UsageError(`${job.command}: was interrupted before it gave a row`);
  const elapsedMs = Math.round(answered.reduce((sum, answered) => sum + answered.elapsedMs, 0));
  return { job, row: safety === undefined ? row : withSafetyVerdict(row, safety), elapsedMs };
}

function groupByNetwork(jobs: readonly AnalysisJob[]): (readonly AnalysisJob[])[] {
  const groups = new Map<string, AnalysisJob[]>();
  for (const job of jobs) {
    const key = JSON.stringify(job.setup.searchConfig);
    groups.set(key, [...(groups.get(key) ?? []), job]);
  }
  return [...groups.values()];
}

const markdownOf = (group: NetworkRowGroup): string =>
  [
    `${group.title}:`,
    "",
    formatMarkdownTable(buildComparisonTable(group.rows)),
    "",
    "```",
    ...formatGroupBounds(group),
    "```",
  ].join("\n");

/** Lists the bounds and faults of a table. What its rows have in common appears once. */
function formatGroupBounds({ rows }: NetworkRowGroup): string[] {
  const assumptions = rows.flatMap((row) => row.assumptions ?? []);
  const field = (label: string, items: readonly string[], separator: string): readonly string[] =>
    items.length === 0 ? [] : formatField(label, [...new Set(items)].join(separator));
  const sizes = rows.flatMap(({ members }) =>
    members === undefined ? [] : [`${members} members`],
  );
  return [
    ...field("Bounds", [...sizes, ...assumptions.flatMap(({ bounds }) => bounds)], ", "),
    ...field(
      "Faults",
      assumptions.flatMap(({ faults }) => faults),
      "; ",
    ),
    ...field(
      "Excluded",
      assumptions.flatMap(({ excludedFaults }) => excludedFaults),
      ", ",
    ),
  ];
}

const tablesOf = (found: readonly FoundRow[]): readonly string[] =>
  groupRowsByNetwork(found.map(({ row }) => row)).flatMap((group) => [
    colours.bold(group.title),
    ...fitTableToWidth(buildComparisonTable(group.rows), getTerminalWidth()).flatMap((table) => [
      "",
      formatTerminalTable(table),
    ]),
    ...group.rows.flatMap(describeLimitingBounds).map((line) => `  ${line}`),
    "",
    ...formatGroupBounds(group),
    "",
  ]);

function summaryOf(
  found: readonly FoundRow[],
  elapsedMs: number,
  folder: string | null,
): readonly string[] {
  const traces = found.reduce((sum, { row }) => sum + Object.keys(row.traces).length, 0);
  const undecided = found.filter(({ row }) => row.safety === "unknown");
  return [
    ...undecided
      .slice(0, 1)
      .flatMap(({ job, row }) => [
        `Safety is not decided in ${undecided.length} of ${found.length} rows. To search ${row.variant} without limits:`,
        `    ${formatCommandHint(safetyOf(job))}`,
      ]),
    "Counts are worst cases. A disruption is a step-down caused by a stale member.",
    ...found.flatMap(({ job, row }) =>
      job.setup.searchConfig.reductions.termNormalization && !row.reductions.termNormalization
        ? [`${row.variant}: term normalization is unsound for this module and was not used.`]
        : [],
    ),
    "Mean, p99 and probability assume a synchronous network.",
    ...(folder === null
      ? []
      : [
          `${traces} traces in ${folder}: ${formatCommandHint("export TRACE.json --to md")} prints one`,
        ]),
    `${seconds(elapsedMs)} s`,
  ];
}

const seconds = (ms: number): string => (ms / 1000).toFixed(1);

/** Returns the command that checks safety alone, without the comparison's limits. */
const safetyOf = ({ command }: AnalysisJob): string =>
  `${command.replace(/^compare/, "check").replaceAll(/ --max-[\w-]+ \S+/g, "")} --property safety`;
