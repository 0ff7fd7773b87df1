/** `quorate check`: checks properties on each variant and prints the report. */

import { availableParallelism } from "node:os";
import { sumBy } from "es-toolkit";

import type { CheckReport, PropertyResult } from "../../traces/format/documents.ts";
import type { ModelOptions } from "../../traces/format/options.ts";
import { planCheck, runCheck } from "../check/run-check.ts";
import type { PlannedCheck } from "../check/run-check.ts";
import type { SearchRunner } from "../check/evaluate.ts";
import { createSearchPool, isSmallModel } from "../check/search-pool.ts";
import { pickModelOptions } from "../check/resolve.ts";
import { loadProperties } from "../check/user-files.ts";
import { mapWithSharedTimeBudget, runInterruptibleSearch } from "../check/search-context.ts";
import type { SearchLimitOptions, TraceWriter } from "../check/search-context.ts";
import type { SearchContext } from "../explore/search-context.ts";
import { assertDistinctModuleNames } from "../variants/load.ts";
import type { RequestedProperties } from "../properties/properties.ts";
import { formatCheckReport } from "../report/check.ts";
import type { CheckResultsForConfiguration } from "../report/check.ts";
import {
  attachExpectedVerdicts,
  computeCheckExitCode,
  parseExpectedVerdicts,
} from "../report/expectations.ts";
import { formatGithubAnnotations } from "../report/github.ts";
import { formatJunitReport } from "../report/junit.ts";
import { TraceFileSaver } from "../report/trace-files.ts";
import { UsageError } from "../usage-error.ts";

export interface CheckCommandOptions extends ModelOptions, SearchLimitOptions {
  readonly property: readonly string[];
  readonly maxEntries?: number;
  readonly jobs?: number;
  readonly expect: readonly string[];
  /** The directory in which to save traces, or false to disable saving them. */
  readonly out?: string | false;
  readonly format: "text" | "json" | "junit" | "github";
  /** Whether to print every invariant, every counterexample and the statistics of each search. */
  readonly verbose: boolean;
  readonly quiet: boolean;
}

/** Runs `quorate check` on the named variants, prints the report, and returns the exit code. */
export async function runCheckCommand(
  names: readonly string[],
  options: CheckCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  if (options.verbose && options.format !== "text") {
    throw new UsageError(
      `--verbose has no effect with --format ${options.format}. It applies only to the text report.`,
    );
  }
  const properties = await loadProperties(options.property);
  const checks = names.flatMap((name) =>
    planCheck(name, { ...pickModelOptions(options), maxEntries: options.maxEntries }, properties),
  );
  assertDistinctModuleNames(checks.map(({ setup }) => setup.variant));
  const checkedProperties = checks.flatMap((check) => [
    ...check.requested.properties,
    ...check.requested.progress,
  ]);
  const expectations = parseExpectedVerdicts(
    options.expect,
    checkedProperties.map(({ name }) => name),
  );
  const files = new TraceFileSaver(options.out);
  const startMs = performance.now();
  const checked = await runInterruptibleSearch(options, (context, signal) => {
    const workers = countWorkers(checks, options);
    const pool = workers === 0 ? undefined : createSearchPool(workers, signal);
    return mapWithSharedTimeBudget(checks, Math.max(1, workers), context, (check, share) =>
      checkVariant(check, options, share, files, pool),
    );
  });
  const sections = checked.flat().map((section) => ({
    ...section,
    results: attachExpectedVerdicts(section.results, expectations),
  }));
  const { directory } = files;
  const report = buildReport(sections, directory, Math.round(performance.now() - startMs));
  const formatters = {
    json: () => JSON.stringify(report, null, 1),
    junit: () => formatJunitReport(report),
    github: () => formatGithubAnnotations(report),
    text: () => formatCheckReport(sections, { directory, verbose: options.verbose }).join("\n"),
  };
  out(formatters[options.format]());
  files.throwIfFailed();
  return computeCheckExitCode(report.results);
}

/**
 * Returns the number of worker threads to use, or 0 if all searches should run on the main thread.
 */
function countWorkers(
  checks: readonly PlannedCheck[],
  { jobs, maxStates = Infinity }: CheckCommandOptions,
): number {
  if (jobs !== undefined) return jobs === 1 ? 0 : jobs;
  const isSmall =
    maxStates <= 10_000 ||
    (checks.length === 1 && checks.every(({ setup }) => isSmallModel(setup)));
  return isSmall ? 0 : availableParallelism();
}

/**
 * Checks one variant and saves its counterexamples. If `--out` is given, worst-case executions are
 * saved too.
 */
async function checkVariant(
  check: PlannedCheck,
  options: CheckCommandOptions,
  context: SearchContext,
  files: TraceFileSaver,
  pool: SearchRunner | undefined,
): Promise<CheckResultsForConfiguration[]> {
  const save: TraceWriter = (trace, verdict) =>
    verdict === "violated" || options.out !== undefined ? files.saveJson(trace) : null;
  const onViolation = createViolationReporter(check.setup.variant.name, check.requested, context);
  const sections: CheckResultsForConfiguration[] = [];
  for (const section of await runCheck(check, { ...context, onViolation }, save, pool)) {
    const results: PropertyResult[] = [];
    for (const result of section.results) {
      const trace = section.counterexamples.find(({ property }) => property === result.property);
      const html = trace === undefined ? null : await files.saveHtml(trace);
      results.push(html === null ? result : { ...result, html });
    }
    sections.push({ ...section, results });
  }
  return sections;
}

function buildReport(
  sections: readonly CheckResultsForConfiguration[],
  directory: string | null,
  elapsedMs: number,
): CheckReport {
  const explorations = sections.flatMap((section) => section.explorations);
  const states = sumBy(explorations, (exploration) => exploration.states);
  return {
    format: "quorate-report",
    version: 2,
    checks: sections.map(({ summary }) => summary),
    ...(directory !== null && { traceDirectory: directory }),
    results: sections.flatMap(({ results }) => results),
    explorations,
    run: { elapsedMs, statesPerSecond: Math.round((1000 * states) / Math.max(1, elapsedMs)) },
  };
}

/**
 * Creates a callback that reports a violation immediately, while the search continues for the other
 * properties.
 */
function createViolationReporter(
  name: string,
  { properties }: RequestedProperties,
  { progress }: SearchContext,
): NonNullable<SearchContext["onViolation"]> {
  return (property) => {
    if (properties.length > 1)
      progress.print(
        `${name}: ${property} is violated. The search continues. Press Ctrl-C to stop and print the report.`,
      );
  };
}
