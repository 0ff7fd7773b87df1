/**
 * Creates and runs analysis jobs, and expands a sweep plan into one job for each combination of
 * parameters.
 */

import { dirname, isAbsolute, join } from "node:path";

import type { ModelOptions } from "../../traces/format/options.ts";
import { oddsOptionSchemas } from "../../traces/format/options.ts";
import { isJsonEqual } from "../../traces/util/json-diff.ts";
import type {
  SweepParameters,
  SweepCellFilter,
  SweepParameterName,
  SweepParameterValue,
  SweepJobResult,
  SweepPlan,
} from "../../traces/format/sweep.ts";
import { parseQuorateDocument } from "../../traces/format/read.ts";
import { sanitizeFileName } from "../../traces/format/write.ts";
import { planCheck, runCheck } from "../check/run-check.ts";
import type { PlannedCheck } from "../check/run-check.ts";
import { computeRecoveryTimeOdds, resolveOddsModel } from "../check/odds.ts";
import { pickDefined, pickModelOptions, resolveModelOptions } from "../check/resolve.ts";
import { resolveProperties, readTextFile } from "../check/user-files.ts";
import { computeProgressRow, computeComparisonRow } from "../check/comparison.ts";
import { resolveSearchLimits, createTraceWriter } from "../check/search-context.ts";
import type { SearchLimitOptions } from "../check/search-context.ts";
import type { SearchContext } from "../explore/search-context.ts";
import { toCliArguments } from "../check/flags.ts";
import { formatNetworkModelLabel } from "../check/setup.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import { UsageError, unwrapOrThrowUsageError } from "../usage-error.ts";
import { toCanonicalJson, computeContentHash } from "./store.ts";
import {
  assertDistinctModuleNames,
  isVariantModulePath,
  ensureVariantModuleLoaded,
} from "../variants/load.ts";

/** A request for one analysis of one model. It is serializable, so any worker can run it. */
export interface ModelAnalysisJob {
  /** A hash of the setup, the limits and `analysis`. */
  readonly id: string;
  /**
   * The analysis to run: "compare", "progress" (a comparison that skips the safety check), "odds"
   * (the recovery time distribution), or a comma-separated list of properties.
   */
  readonly analysis: string;
  readonly setup: ModelSetup;
  readonly asyncSafety?: PlannedCheck["asyncSafety"];
  readonly limits: SearchLimitOptions;
  /** The equivalent command line. */
  readonly command: string;
}

const limitNames = ["maxStates", "maxSeconds"];

/**
 * Resolves command-line options to a job.
 *
 * @throws UsageError if the options are invalid or do not apply to `analysis`.
 */
export function createModelAnalysisJob(
  analysis: string,
  variant: string,
  options: ModelOptions & SearchLimitOptions,
): ModelAnalysisJob {
  const model = pickModelOptions(options);
  const limits: SearchLimitOptions = pickDefined(options, limitNames);
  const models = resolveJobModels(analysis, variant, model);
  if (analysis === "odds" && limits.maxSeconds !== undefined) {
    throw new UsageError(
      'maxSeconds has no effect on the "odds" analysis, which supports only maxStates. Use "overrides" to set separate limits for the cells that run this analysis.',
    );
  }
  const oddsFlags = [...Object.keys(oddsOptionSchemas), "maxStates"];
  const words = [
    ...(analysis === "odds" || analysis === "compare"
      ? [analysis, variant]
      : ["check", variant, "--property", analysis]),
    ...toCliArguments(
      analysis === "odds" ? pickDefined(options, oddsFlags) : { ...model, ...limits },
    ),
  ];
  const command = words
    .map((word) => (/^[\w.,:+=/@-]+$/.test(word) ? word : `"${word}"`))
    .join(" ");
  return {
    id: computeContentHash(toCanonicalJson({ analysis, ...models, limits })),
    analysis,
    ...models,
    limits,
    command,
  };
}

function resolveJobModels(
  analysis: string,
  variant: string,
  options: ModelOptions,
): Pick<ModelAnalysisJob, "setup" | "asyncSafety"> {
  if (analysis === "odds") {
    const initialState = pickDefined(options, Object.keys(oddsOptionSchemas));
    const setup = resolveOddsModel(variant, initialState);
    if (isJsonEqual(setup, resolveModelOptions(variant, options))) return { setup };
    throw new UsageError(
      `the "odds" analysis does not accept network or search options. Exclude the cell that has these options: ${toCliArguments(options).join(" ")}.`,
    );
  }
  const properties = resolveProperties(
    analysis === "compare" ? ["safety", "liveness"] : analysis.split(","),
  );
  const [request, ...others] = planCheck(variant, options, properties);
  if (request !== undefined && others.length === 0) {
    const { setup, asyncSafety } = request;
    return analysis === "compare" || asyncSafety === undefined ? { setup } : { setup, asyncSafety };
  }
  throw new UsageError(
    `the analysis "${analysis}" combines properties that have different default scenarios. List the properties as separate analyses, or set "scenario".`,
  );
}

export interface ModelAnalysisJobOptions {
  /** The directory for traces. If it is absent, none are written. */
  readonly out?: string | undefined;
  /** The fraction of this machine's memory that the search may use. */
  readonly memoryFraction?: number;
}

/** Runs a job and returns the document that the equivalent command prints with `--format json`. */
export async function runModelAnalysisJob(
  { analysis, setup, asyncSafety, limits }: ModelAnalysisJob,
  context: SearchContext,
  { out, memoryFraction = 1 }: ModelAnalysisJobOptions = {},
): Promise<SweepJobResult> {
  ensureVariantModuleLoaded(setup.variant);
  if (analysis === "odds") return computeRecoveryTimeOdds(setup, { maxStates: limits.maxStates });
  const { maxBytes, ...others } = resolveSearchLimits(limits);
  const limitedContext = { ...context, limits: { ...others, maxBytes: maxBytes * memoryFraction } };
  const writeTrace = out === undefined ? null : createTraceWriter(out, traceDirectoryName(setup));
  if (analysis === "compare" || analysis === "progress") {
    const row = await (analysis === "compare" ? computeComparisonRow : computeProgressRow)(
      setup,
      limitedContext,
      writeTrace,
    );
    return { format: "quorate-comparison", version: 2, rows: [row] };
  }
  const check = {
    setup,
    requested: resolveProperties(analysis.split(",")),
    ...(asyncSafety && { asyncSafety }),
  };
  const sections = await runCheck(check, limitedContext, writeTrace ?? (() => null));
  return {
    format: "quorate-report",
    version: 2,
    checks: sections.map(({ summary }) => summary),
    results: sections.flatMap(({ results }) => results),
    explorations: sections.flatMap(({ explorations }) => explorations),
  };
}

/**
 * Returns a name for a job's trace directory that includes the network and timer settings. A
 * trace's file name omits them, so jobs that differ only in those settings would otherwise
 * overwrite each other's traces.
 */
const traceDirectoryName = ({ searchConfig, scenario }: ModelSetup): string =>
  sanitizeFileName(
    `${formatNetworkModelLabel(searchConfig)}, election tick ${scenario.electionTick}`.replaceAll(
      ", ",
      "-",
    ),
  );

/** Returns every combination of one value per key. The first key varies slowest. */
export function cartesianProduct<Values extends Readonly<Record<string, readonly unknown[]>>>(
  values: Values,
): readonly { readonly [Name in keyof Values]: Values[Name][number] }[] {
  let combinations: readonly object[] = [{}];
  for (const [name, options] of Object.entries(values)) {
    combinations = combinations.flatMap((combination) =>
      options.map((value) => ({ ...combination, [name]: value })),
    );
  }
  return combinations as ReturnType<typeof cartesianProduct<Values>>;
}

/** A job that belongs to a sweep plan. */
interface SweepJob extends ModelAnalysisJob {
  /** The combination of parameter values, or "cell" of the plan's matrix, that the job runs. */
  readonly parameters: SweepParameters;
}

/**
 * The maximum number of jobs in a plan. All jobs are created in advance, so this limit bounds
 * memory use.
 */
const maxCells = 100_000;

/**
 * Reads a plan file and expands it into jobs.
 *
 * @throws UsageError if the file cannot be read, or the plan is invalid.
 */
export function readSweepPlan(path: string): {
  readonly plan: SweepPlan;
  readonly cells: readonly SweepJob[];
} {
  const plan = unwrapOrThrowUsageError(
    parseQuorateDocument("quorate-sweep-plan", readTextFile(path)),
    path,
  );
  try {
    return { plan, cells: expandSweepPlan(plan, dirname(path)) };
  } catch (error) {
    if (error instanceof UsageError) throw new UsageError(`${path}: ${error.message}`);
    throw error;
  }
}

/**
 * Returns the distinct jobs of a plan, in order.
 *
 * @param directory - The base for relative paths of variant and scenario files.
 */
export function expandSweepPlan(plan: SweepPlan, directory: string): readonly SweepJob[] {
  const { limits = {}, overrides = [] } = plan;
  const resolvePath = (name: string): string =>
    (name.endsWith(".json") || isVariantModulePath(name)) && !isAbsolute(name)
      ? join(directory, name)
      : name;
  const cells = expandMatrix(plan).map((parameters): SweepJob => {
    const { variant = "", analysis = "compare", scenario, ...others } = parameters;
    const options = {
      ...others,
      ...(scenario === undefined ? {} : { scenario: resolvePath(scenario) }),
    };
    const cellLimits =
      overrides.findLast(({ match }) => matchesFilter(parameters, match))?.limits ?? limits;
    return {
      ...createModelAnalysisJob(analysis, resolvePath(variant), {
        ...options,
        ...cellLimits,
      } as ModelOptions),
      parameters,
    };
  });
  if (cells.length === 0)
    throw new UsageError(
      'the plan has no cells. Check whether "exclude" matches every cell of the matrix.',
    );
  assertDistinctModuleNames(cells.map(({ setup }) => setup.variant));
  return [...new Map(cells.map((cell) => [cell.id, cell])).values()];
}

function expandMatrix({
  matrix,
  exclude = [],
  include = [],
}: SweepPlan): readonly SweepParameters[] {
  if (matrix.variant === undefined)
    throw new UsageError('matrix: missing required field "variant".');
  const axes = Object.entries(matrix).map(
    ([name, values]) => [name, values.flatMap(expandRange)] as const,
  );
  const count = axes.reduce((product, [, values]) => product * values.length, 1);
  if (count > maxCells) {
    const limit = maxCells.toLocaleString("en");
    throw new UsageError(
      `matrix: ${count.toLocaleString("en")} cells exceed the limit of ${limit}. Use fewer values, or split the plan.`,
    );
  }
  const all: readonly SweepParameters[] = cartesianProduct(Object.fromEntries(axes));
  return [
    ...all.filter((cell) => !exclude.some((match) => matchesFilter(cell, match))),
    ...include,
  ];
}

/** Expands a range such as "3..20". Any other value is returned as a one-element list. */
function expandRange(value: SweepParameterValue): readonly SweepParameterValue[] {
  const ends = typeof value === "string" ? /^(\d+)\.\.(\d+)$/.exec(value) : null;
  if (ends === null) return [value];
  const [from, to] = [Number(ends[1]), Number(ends[2])];
  if (to < from)
    throw new UsageError(`"${value}": the end of a range must not be less than its start.`);
  if (to - from >= maxCells)
    throw new UsageError(
      `"${value}": the range exceeds the limit of ${maxCells.toLocaleString("en")} cells. Use a smaller range.`,
    );
  return Array.from({ length: to - from + 1 }, (_, i) => from + i);
}

const matchesFilter = (cell: SweepParameters, match: SweepCellFilter): boolean =>
  Object.entries(match).every(([name, accepted]) => {
    const value = cell[name as SweepParameterName];
    return value !== undefined && [accepted].flat().flatMap(expandRange).includes(value);
  });
