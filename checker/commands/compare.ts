/** `quorate compare`: variants side by side. */

import { maxDelayTicks, overrideSearchConfig } from "../../model/cluster/config.ts";
import { builtInScenarios } from "../../model/cluster/scenarios.ts";
import type {
  VariantComparison,
  VariantComparisonRow,
  Verdict,
  WorstCaseValue,
} from "../../traces/schema/documents.ts";
import type { ModelOptions } from "../../traces/schema/options.ts";
import type { SweepJobResult } from "../../traces/schema/sweep.ts";
import { hasInconclusiveCell, withSafetyVerdict } from "../check/comparison.ts";
import { omitsRealExecutions } from "../check/fidelity.ts";
import { runWithProgress } from "../check/search-context.ts";
import type { LimitOptions } from "../check/search-context.ts";
import { describeAssumptions, formatTableAssumptions } from "../report/assumptions.ts";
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
  describeRowAssumptions,
  describeRowCaveats,
  buildComparisonTable,
  formatTerminalTable,
} from "../report/table.ts";
import { formatMarkdownTable, wrapText } from "../../traces/util/format.ts";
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

/**
 * Runs `compare`, by default on a synchronous network.
 *
 * @returns 1 if safety is violated, 3 if any cell is unknown or vacuous, and otherwise 0.
 */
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
  return rows.some(hasInconclusiveCell) ? 3 : 0;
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
  const scenarioNames =
    typeof options.scenario === "string" ? options.scenario.split(",") : [undefined];
  return scenarioNames.flatMap((scenario) => {
    const replacesMember =
      builtInScenarios.find((builtIn) => builtIn.name === scenario)?.steps !== undefined;
    const changes = replacesMember && options.changes === undefined ? ordersOfChanges : undefined;
    const axes = Object.entries({ delay, order, loss, name, electionTick, changes }).flatMap(
      ([field, values]) => (values === undefined ? [] : [[field, values] as const]),
    );
    return cartesianProduct(Object.fromEntries(axes)).map(({ name: variant, ...varied }) => {
      const rowOptions = { ...options, scenario, network: undefined, ...(varied as ModelOptions) };
      return createAnalysisJob(
        "compare",
        String(variant),
        rowOptions as ModelOptions & LimitOptions,
      );
    });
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
  // Only violations carry over to a more permissive network.
  const keepUnbounded = (worst: WorstCaseValue): WorstCaseValue =>
    worst === "unbounded" ? worst : null;
  const keepViolated = (verdict: Verdict): Verdict =>
    verdict === "violated" ? verdict : "unknown";
  const rows = answer.rows.map((row): VariantComparisonRow => {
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
  return { ...answer, rows };
}

function rowFrom(job: Job, answered: readonly Answered[]): FoundRow {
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
    ...formatGroupCaveats(group),
    ...formatGroupBounds(group),
    "```",
  ].join("\n");

/** Names a row by its variant, and by whatever else distinguishes it within its table. */
function labelRow(
  { variant, electionTick, steps }: VariantComparisonRow,
  { rows }: NetworkRowGroup,
): string {
  const details: string[] = [];
  if (rows.some((row) => row.electionTick !== electionTick)) details.push(`${electionTick} ticks`);
  if (steps !== undefined && rows.some((row) => row.steps !== steps)) details.push(steps);
  return details.length === 0 ? variant : `${variant} (${details.join("; ")})`;
}

const formatGroupBounds = (group: NetworkRowGroup): string[] =>
  formatTableAssumptions(
    group.rows.map((row) => ({ label: labelRow(row, group), fields: describeRowAssumptions(row) })),
  );

const formatGroupCaveats = (group: NetworkRowGroup): string[] =>
  group.rows.flatMap((row) =>
    describeRowCaveats(row).flatMap((caveat) =>
      wrapText(`${labelRow(row, group)}: ${caveat}`, "Note".padEnd(10), " ".repeat(10), 80),
    ),
  );

const tablesOf = (found: readonly FoundRow[]): readonly string[] =>
  groupRowsByNetwork(found.map(({ row }) => row)).flatMap((group) => [
    colours.bold(group.title),
    ...fitTableToWidth(buildComparisonTable(group.rows), getTerminalWidth()).flatMap((table) => [
      "",
      formatTerminalTable(table),
    ]),
    "",
    ...formatGroupCaveats(group),
    ...formatGroupBounds(group),
    "",
  ]);

function summaryOf(
  found: readonly FoundRow[],
  elapsedMs: number,
  folder: string | null,
): readonly string[] {
  const traces = found.reduce((sum, { row }) => sum + Object.keys(row.traces).length, 0);
  const undecided = found.filter(
    ({ job, row }) =>
      row.safety === "unknown" && row.stopReason !== null && !omitsRealExecutions(job.setup),
  );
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
