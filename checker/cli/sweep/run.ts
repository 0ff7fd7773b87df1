/**
 * Runs a sweep: it reads the plan, takes what it can from the cache, and executes the remaining jobs.
 *
 * A *cell* is one combination of the plan's parameters, and a *job* is the work that answers it. Cells that
 * ask the same question in different words, such as the variants "3.6" and "etcd-3.6", share one job.
 */

import { uniqBy, zip } from "es-toolkit";

import type { ProgressReporter } from "#checker/core/explore/progress-reporter.ts";
import { labelRows } from "#checker/plan/comparison.ts";
import type { CheckReport } from "#checker/reports/check-schema.ts";
import { getQuorateSourceHash } from "#traces/util/package-files.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { loadUserFile } from "#traces/util/usage-error.ts";
import type { JobOutcome } from "./executor.ts";
import { readSweepPlan, type SweepJob } from "./plan.ts";
import type { SweepCell, SweepReport } from "./schema.ts";
import { openResultCache } from "./store.ts";

interface SweepSettings {
  /** The directory of the cache, or undefined for the user's cache directory. */
  readonly store: string | undefined;
  /** Runs the jobs that are not cached. After an interrupt, some of them get no outcome. */
  readonly execute: (
    jobs: readonly SweepJob[],
    onOutcome: (job: SweepJob, outcome: JobOutcome) => void,
  ) => Promise<void>;
  readonly progress: ProgressReporter;
}

/** A cell, with its place in the table. Cells that differ only in their property share a row. */
export interface LabeledCell extends SweepCell {
  /** The label of the cell's row, such as "etcd-3.4+prevote / members=5". */
  readonly label: string;
  /** The name of the variant once the cell's options, such as `preVote`, are applied. */
  readonly variantName: string;
}

export interface FinishedSweep {
  /** What `--format json` prints. */
  readonly report: SweepReport;
  /** The cells of the report, in the same order. */
  readonly cells: readonly LabeledCell[];
  /** Whether a job failed because of the user's input, such as a module that throws. */
  readonly hasUsageError: boolean;
  /** Why results could not be saved in the cache, or null if all were. */
  readonly cacheFailure: string | null;
}

/** @throws UsageError if the plan cannot be read, or is invalid. A job that fails does not throw. */
export async function runSweep(
  path: string,
  { store, execute, progress }: SweepSettings,
): Promise<FinishedSweep> {
  const { plan, cells } = loadUserFile("sweep plan", () => readSweepPlan(path));
  const sourceVersion = getQuorateSourceHash();
  const cache = openResultCache(store, sourceVersion);
  const startMs = performance.now();

  const jobs = uniqBy(cells, ({ id }) => id);
  const outcomes = new Map<string, JobOutcome>();
  for (const { id } of jobs) {
    const result = cache.get(id);
    if (result !== null) outcomes.set(id, { result });
  }

  const uncached = jobs.filter(({ id }) => !outcomes.has(id));
  if (uncached.length > 0) {
    await execute(uncached, ({ id }, outcome) => {
      outcomes.set(id, outcome);
      if (outcome.result !== null) cache.put(id, outcome.result);
      progress.note(`${outcomes.size} of ${jobs.length} jobs done`);
    });
  }
  progress.done();

  const report: SweepReport = {
    format: "quorate-sweep",
    version: 2,
    name: plan.name ?? "sweep",
    ...pickDefined(plan, ["description"]),
    sourceVersion,
    cells: cells.map((cell) => reportCell(cell, outcomes.get(cell.id))),
    run: { uncachedJobs: uncached.length, elapsedMs: Math.round(performance.now() - startMs) },
  };
  return {
    report,
    cells: labelCells(report.cells, cells),
    hasUsageError: [...outcomes.values()].some(({ isUsageError }) => isUsageError === true),
    cacheFailure: cache.findFailure(),
  };
}

/** A cell whose job has not run gets neither a result nor an error. */
function reportCell(
  { id, parameters, command }: SweepJob,
  outcome: JobOutcome = { result: null },
): SweepCell {
  return { id, parameters, command, result: outcome.result, ...pickDefined(outcome, ["error"]) };
}

function labelCells(cells: readonly SweepCell[], jobs: readonly SweepJob[]): LabeledCell[] {
  const variantNames = jobs.map(({ tasks }) => tasks[0]!.setup.variant.name);
  const parameters = cells.map((cell) => cell.parameters);
  return zip(cells, labelRows(parameters, variantNames), variantNames).map(
    ([cell, label, variantName]) => ({ ...cell, label, variantName }),
  );
}

/** A cell without a result is unknown. */
export const verdictOf = ({ result }: SweepCell): CheckReport["verdict"] =>
  result?.verdict ?? "unknown";

/** A sweep fails if any cell does, and passes only if all do. */
export function decideSweep(cells: readonly SweepCell[]): CheckReport["verdict"] {
  const verdicts = cells.map(verdictOf);
  if (verdicts.includes("fail")) return "fail";
  return verdicts.includes("unknown") ? "unknown" : "pass";
}
