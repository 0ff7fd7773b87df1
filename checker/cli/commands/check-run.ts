/**
 * Runs `quorate check`: plans the rows, searches, saves the traces, and prints the report.
 *
 * What has been computed must reach the user even if the command ends badly. So there are two rules:
 * - Whenever a row advances, we give the supervisor a partial report (see output/supervisor.ts). It
 *   prints that if it has to end the command, as when a module hangs.
 * - An error in one row, or in writing a file, is thrown only after the report has been printed.
 */

import { attemptAsync, sum } from "es-toolkit";

import { formatCheckReport, stateAnswerAsTitle } from "#checker/cli/output/check-report.ts";
import type { FindTrace } from "#checker/cli/output/check-details.ts";
import { formatGithubAnnotations } from "#checker/cli/output/github.ts";
import { adviseOnPass, formatHints } from "#checker/cli/output/hints.ts";
import { formatJunitReport } from "#checker/cli/output/junit.ts";
import {
  setPartialReport,
  startCommandClock,
  type PartialReport,
} from "#checker/cli/output/supervisor.ts";
import { resolveOutDirectory, TraceFileSaver } from "#checker/cli/output/trace-files.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { buildUnstartedResult } from "#checker/plan/check-state.ts";
import { applyLabel, askForPicture } from "#checker/plan/comparison.ts";
import { getDefaultMaxSeconds } from "#checker/check/executors/default-limits.ts";
import type { SearchLimitOptions } from "#checker/check/options/schema.ts";
import { planRejoinBesideBase } from "#checker/plan/rejoin-beside-base.ts";
import { buildCheckReport, type CheckResult } from "#checker/plan/results.ts";
import { Scheduler } from "#checker/plan/scheduler.ts";
import { summarizeCheck } from "#checker/plan/summary.ts";
import { EndlessCallError } from "#checker/check/executors/worker-entry.ts";
import { WorkerPool } from "#checker/plan/threads/worker-pool.ts";
import { exitCodes } from "#checker/plan/verdict.ts";
import type { CheckReport } from "#checker/reports/check-schema.ts";
import type { Writable } from "#model/raft/update.ts";
import { serializeQuorateDocument } from "#traces/format/write.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { planRows, type PlannedRow } from "./check-rows.ts";
import { countThreads, listRunners } from "./check-threads.ts";
import type { CommandContext } from "./options.ts";
import { compareInRejoin } from "./rejoin-beside-base.ts";

/** It also has the values of each option in `rowOptionSchemas`. */
export interface CheckCommandOptions extends SearchLimitOptions {
  readonly jobs?: number;
  readonly skip?: readonly string[];
  /** The directory in which to save traces, or false to disable saving them. */
  readonly out?: string | false;
  readonly format: "text" | "json" | "junit" | "github";
  /** Whether to print every invariant, every counterexample and the statistics of each search. */
  readonly verbose?: boolean;
  readonly quiet?: boolean;
}

/** Checks the variants, saves their traces, prints the report, and returns the exit code. */
export async function runCheckCommand(
  variants: readonly string[],
  options: CheckCommandOptions,
  { out, note }: CommandContext,
): Promise<number> {
  const { format } = options;
  if (options.verbose && format !== "text") {
    throw new UsageError(
      `--verbose has no effect with --format ${format}. It applies only to the text report.`,
    );
  }
  const startSearches = startCommandClock(options);
  if (format === "text") setPartialReport(() => stoppedBeforeSearch);

  const run = new CheckRun(planRows(variants, options), options, note);
  const addendum = await run.search(startSearches);
  await run.savePage();

  const { text, exitCode } = run.formatReport();
  if (run.hasAnswer) out([text, ...addendum].join("\n"));
  run.finish();
  return exitCode;
}

const stoppedBeforeSearch: PartialReport = {
  text: "UNKNOWN  the check was stopped before its first search.",
  exitCode: exitCodes.unknown,
};

/** The state of one command: its rows, and the page that compares them. */
class CheckRun {
  readonly #rows: readonly RowRun[];
  /** Where traces are saved, or null if they are not. */
  readonly #directory: string | null;
  readonly #startMs = performance.now();
  #pageName: string | null = null;
  #pageError: Error | null = null;

  constructor(
    rows: readonly PlannedRow[],
    private readonly options: CheckCommandOptions,
    note: CommandContext["note"],
  ) {
    this.#directory = resolveOutDirectory(options.out ?? "traces-out", rows.length);

    // Only the page and the JSON of a comparison have a picture of the state space.
    const hasPicture = rows.length > 1 && (this.#directory !== null || options.format === "json");
    this.#rows = rows.map((row) => {
      const plan = hasPicture ? askForPicture(row.plan) : row.plan;
      return new RowRun({ ...row, plan }, new TraceFileSaver(options.out, row.request, note));
    });
  }

  /** Searches all rows. Returns the lines, if any, that are to follow the report. */
  async search(startSearches: (defaultSeconds: number) => Limits): Promise<string[]> {
    const rows = this.#rows;
    const plans = rows.map(({ planned }) => planned.plan);
    setPartialReport(() => this.formatReport());

    // Unless the user limits the whole command, each row has the time that it would have alone.
    const rowSeconds = this.options.maxSeconds === undefined ? plans.map(getDefaultMaxSeconds) : [];
    const limits = startSearches(sum(rowSeconds));
    const pool = new WorkerPool(countThreads(plans, this.options));
    const scheduler = new Scheduler(pool.shareMemory(listRunners(plans, pool, limits)));

    // Without a supervisor, this callback is never called, and so no interim traces are written.
    const onAdvance = (partial: CheckResult, i: number) =>
      setPartialReport(() => {
        rows[i]!.advance(partial);
        return this.formatReport();
      });
    const searches = scheduler.add(plans, limits, onAdvance, rowSeconds);
    await Promise.all(rows.map((row, i) => row.awaitResult(searches[i]!)));

    const addendum = await this.#compareWithBase(scheduler, limits);
    await pool.close();
    return addendum;
  }

  /** Shows a change that fails as its base does beside that base (see plan/rejoin-beside-base.ts). */
  async #compareWithBase(scheduler: Scheduler, limits: Limits): Promise<string[]> {
    const [row, ...others] = this.#rows;
    if (!row || row.error || others.length > 0 || this.options.format !== "text") return [];

    const { plan, request } = row.planned;
    const plans = planRejoinBesideBase(plan, row.result.results, request.modelOptions);
    if (plans.length > 0) setPartialReport(() => this.formatReport());
    return await compareInRejoin(plans, scheduler, limits);
  }

  async savePage(): Promise<void> {
    const directory = this.#directory;
    if (directory === null || this.#rows.length === 1) return;
    if (this.#rows.every(({ error }) => error)) return;

    [this.#pageError, this.#pageName] = await attemptAsync<string, Error>(async () => {
      const { saveComparisonPage } = await import("#checker/cli/output/comparison-page.tsx");
      const report = buildCheckReport(this.#labelResults());
      const summary = summarizeCheck(report);
      const checks = summary.variants.map((row) => ({ ...row, report }));
      return await saveComparisonPage(directory, stateAnswerAsTitle(summary), checks);
    });
  }

  /** Whether there is more to print than an error. */
  get hasAnswer(): boolean {
    return this.#rows.some(({ error, result }) => !error || result.verdict === "fail");
  }

  /** Formats all that is known so far. */
  formatReport(): PartialReport {
    const results = this.#labelResults();
    const report: Writable<CheckReport> = buildCheckReport(results);
    if (this.#directory !== null) report.traceDirectory = this.#directory;
    if (this.#pageName !== null) report.html = this.#pageName;
    report.run = { elapsedMs: Math.round(performance.now() - this.#startMs) };

    return { text: this.#formatText(report, results), exitCode: exitCodes[report.verdict] };
  }

  #formatText(report: CheckReport, results: readonly CheckResult[]): string {
    switch (this.options.format) {
      case "json":
        return serializeQuorateDocument(report).trimEnd();
      case "junit":
        return formatJunitReport(report);
      case "github":
        return formatGithubAnnotations(report);
      case "text": {
        const findTrace = createTraceFinder(results);
        const screen = formatCheckReport(report, findTrace, this.options.verbose === true);
        // The error that follows is the next thing to fix.
        const hints = this.#rows.some(({ error }) => error) ? [] : formatHints(report, findTrace);
        if (!this.options.verbose) hints.push(...adviseOnPass(report));
        return [...screen, ...hints].join("\n");
      }
    }
  }

  #labelResults(): CheckResult[] {
    return this.#rows.map(({ result, planned }) => applyLabel(result, planned.label));
  }

  /** Removes the interim files, and throws the most important error that has been held back. */
  finish(): void {
    for (const { saver } of this.#rows) saver.removeInterimTraces();

    for (const { error } of this.#rows) if (error) throw error.cause;
    for (const { saver } of this.#rows) saver.throwIfFailed();
    if (this.#pageError !== null) throw this.#pageError;
  }
}

/** One row, from before its first search to its result or its error. */
class RowRun {
  /** All that is known so far, with the names of the files that have been saved. */
  result: CheckResult;
  /** What has ended the row. It is wrapped, because a module can throw any value. */
  error: { readonly cause: unknown } | null = null;
  /** The latest partial result, without the names of its interim files. */
  #partial: CheckResult | null = null;

  constructor(
    readonly planned: PlannedRow,
    readonly saver: TraceFileSaver,
  ) {
    this.result = buildUnstartedResult(planned.plan);
  }

  advance(partial: CheckResult): void {
    this.#partial = partial;
    this.result = this.saver.saveInterimTraces(partial);
  }

  async awaitResult(search: Promise<CheckResult>): Promise<void> {
    try {
      this.result = await this.saver.saveTraces(await search);
    } catch (cause) {
      this.error = { cause };
      // A counterexample that was confirmed before a module hung still stands. After any other error,
      // the row stays in the report as unknown, so that the answer is not PASS.
      const partial = this.#partial;
      if (cause instanceof EndlessCallError && partial?.verdict === "fail")
        this.result = await this.saver.saveTraces(partial);
      else this.result = buildUnstartedResult(this.planned.plan);
    }
  }
}

function createTraceFinder(rows: readonly CheckResult[]): FindTrace {
  return ({ variant, property, depth }) => {
    // A row has one trace for each property. It belongs to the result that has a depth.
    if (depth === undefined) return undefined;
    return rows.find(({ results }) => results[0]?.variant === variant)?.traces[property];
  };
}
