/** `quorate check`: checks properties on each variant and prints the report. */

import { availableParallelism } from "node:os";

import type { Command } from "commander";
import { range } from "es-toolkit";

import { listUncoveredFeatures } from "../../../model/cluster/features.ts";
import type { CheckReport } from "../../../traces/format/documents.ts";
import { serializeQuorateDocument } from "../../../traces/format/write.ts";
import {
  modelOptionSchemas,
  pickDefined,
  type ModelOptions,
  type SearchLimitOptions,
} from "../../../traces/format/options.ts";
import { check } from "../../check/check.ts";
import {
  attachExpectedVerdicts,
  computeCheckExitCode,
  parseExpectedVerdicts,
} from "../../check/expectations.ts";
import { getDefaultMaxSeconds, validateSearchLimits } from "../../check/limits.ts";
import type { Question } from "../../methods/method.ts";
import { answerQuestion } from "../../check/answer.ts";
import { resolveQuestions } from "../../check/questions.ts";
import { buildCheckReport, type CheckResult } from "../../check/results.ts";
import { loadProperties } from "../../check/options/user-files.ts";
import { WorkerPool } from "../../check/threads/worker-pool.ts";
import { UsageError } from "../../usage-error.ts";
import { assertDistinctVariantNames } from "../../variants/load.ts";
import {
  addCheckOptions,
  addQuietOption,
  collectRepeatedOption,
  createFormatOption,
  createIntegerParser,
  type CommandContext,
} from "./options.ts";
import { formatCheckReport } from "../output/check-report.ts";
import { formatGithubAnnotations } from "../output/github.ts";
import { formatJunitReport } from "../output/junit.ts";
import { formatNarrowerCommand } from "../output/narrower-command.ts";
import { runInterruptibleSearch } from "../output/status-line.ts";
import { TraceFileSaver } from "../output/trace-files.ts";

interface CheckCommandOptions extends ModelOptions, SearchLimitOptions {
  readonly property: readonly string[];
  readonly jobs?: number;
  readonly expect: readonly string[];
  /** The directory in which to save traces, or false to disable saving them. */
  readonly out?: string | false;
  readonly format: "text" | "json" | "junit" | "github";
  /** Whether to print every invariant, every counterexample and the statistics of each search. */
  readonly verbose: boolean;
  readonly quiet: boolean;
}

export function addCheckCommand(program: Command, { out, setExitCode }: CommandContext): void {
  const command = program
    .command("check")
    .description("check safety, liveness and election rounds")
    .argument(
      "[variant...]",
      'variant names (see "quorate list variants"), .json files or .ts/.mjs modules; each is a column of the report',
      ["etcd-3.1.4"],
    )
    .option(
      "--property <names>",
      'comma-separated property names (see "quorate list properties") or a .ts or .mjs file; default: safety, EventuallyStableLeader, ElectionRounds, EventuallyCommitted',
      collectRepeatedOption,
      [],
    )
    .option(
      "--expect <name=verdict>",
      "a property's expected verdict, such as ElectionSafety=violated; may be repeated",
      collectRepeatedOption,
      [],
    )
    .option(
      "--jobs <n>",
      "number of threads, which share the limits on time and memory; default: one per core",
      createIntegerParser(1),
    );
  addQuietOption(addCheckOptions(command).optionsGroup("Output:"))
    .option(
      "--out <dir>",
      "directory for counterexamples and worst-case traces; by default, only counterexamples are saved, in traces-out",
    )
    .option("--no-out", "do not save traces")
    .addOption(createFormatOption("text", "json", "junit", "github"))
    .option("--verbose", "print every invariant, counterexample, assumption and search", false)
    .action(async (variants: string[], options: CheckCommandOptions) => {
      setExitCode(await runCheckCommand(variants, options, out));
    });
}

/** Checks the variants, saves their traces, prints the report, and returns the exit code. */
async function runCheckCommand(
  variants: readonly string[],
  options: CheckCommandOptions,
  out: (text: string) => void,
): Promise<number> {
  if (options.verbose && options.format !== "text") {
    throw new UsageError(
      `--verbose has no effect with --format ${options.format}. It applies only to the text report.`,
    );
  }
  const properties = loadProperties(options.property);
  const modelOptions = pickDefined(
    options,
    Object.keys(modelOptionSchemas) as (keyof ModelOptions)[],
  );
  const checks = variants.map((variant) => resolveQuestions(variant, modelOptions, properties));
  assertDistinctVariantNames(checks.map(([question]) => question!.setup.variant));
  const names = checks.flat().flatMap((question) => question.properties.map(({ name }) => name));
  const expectations = parseExpectedVerdicts(options.expect, names);

  const startMs = performance.now();
  const files = new TraceFileSaver(options.out);
  const outcomes = await checkVariants(checks, options, files);
  const finished = outcomes.flatMap((outcome) => ("value" in outcome ? [outcome.value] : []));

  const combined = buildCheckReport(finished);
  const report: CheckReport = {
    ...combined,
    results: attachExpectedVerdicts(combined.results, expectations),
    ...(files.directory !== null && { traceDirectory: files.directory }),
    run: { elapsedMs: Math.round(performance.now() - startMs) },
  };
  const traces = finished.flatMap((result) => Object.values(result.traces));
  const given = { variants, checks, modelOptions, ...options };
  const formatters = {
    json: () => serializeQuorateDocument(report).trimEnd(),
    junit: () => formatJunitReport(report),
    github: () => formatGithubAnnotations(report),
    text: () =>
      [
        ...formatCheckReport(report, traces, options.verbose),
        ...formatNarrowerCommand(report, given),
      ].join("\n"),
  };
  // Print what was computed before reporting that a variant or a file failed.
  if (finished.length > 0) out(formatters[options.format]());
  for (const outcome of outcomes) if ("reason" in outcome) throw outcome.reason;
  files.throwIfFailed();
  return computeCheckExitCode(report.results);
}

/**
 * Runs `check` once for each variant. The threads are divided among the variants, and those of one
 * variant among its questions. A variant's traces are saved as soon as its check ends.
 */
function checkVariants(
  checks: readonly (readonly Question[])[],
  options: CheckCommandOptions,
  files: TraceFileSaver,
): Promise<PromiseSettledResult<CheckResult>[]> {
  const limits = validateSearchLimits(pickDefined(options, ["maxStates", "maxSeconds"]));
  const { threads, usesMainThread } = planThreads(checks.flat(), options);
  const pool = new WorkerPool(threads);
  const runners = range(threads).map((i) =>
    i === 0 && usesMainThread ? answerQuestion : pool.answer,
  );
  const lanes = Math.min(threads, checks.length);
  const { maxSeconds = getDefaultMaxSeconds(checks.flat()) } = limits;
  return runInterruptibleSearch({ ...limits, maxSeconds, quiet: options.quiet }, async (budget) => {
    // The variants run in batches of `lanes`, and each batch has an equal part of the time limit.
    const batches = Math.ceil(checks.length / lanes);
    const shares = checks.map((_, i) => budget.share(Math.ceil((i + 1) / lanes) / batches));
    const results: Promise<CheckResult>[] = [];
    async function checkRemaining(lane: number): Promise<void> {
      const own = runners.filter((_, i) => i % lanes === lane);
      while (results.length < checks.length) {
        const i = results.length;
        const checked = check(checks[i]!, shares[i]!.share(1), own);
        results.push(checked.then((result) => files.saveTraces(result)));
        await Promise.allSettled([results[i]]);
      }
    }
    await Promise.all(range(lanes).map(checkRemaining));
    await pool.close();
    return await Promise.allSettled(results);
  });
}

/** A time limit, in seconds, of which the start of a worker thread would take too much. */
const briefCheckSeconds = 5;

/**
 * Decides how many threads answer the questions, and whether the main thread is one of them. That
 * saves the start of a worker. But a worker has a larger heap, and can be interrupted even during a
 * synchronous analysis, so long searches run only on workers.
 */
function planThreads(
  questions: readonly Question[],
  { jobs, maxStates = Infinity, maxSeconds = Infinity }: CheckCommandOptions,
): { threads: number; usesMainThread: boolean } {
  // A user-defined property is a function, which cannot be sent to a worker.
  const hasPropertyFile = questions.some(({ properties }) =>
    properties.some(({ kind }) => kind === "user" || kind === "eventually"),
  );
  if (hasPropertyFile && jobs !== undefined && jobs > 1)
    throw new UsageError(`--jobs ${jobs} has no effect: a property file runs on the main thread.`);
  const isLimited = maxStates <= 10_000 || maxSeconds <= briefCheckSeconds;
  if (hasPropertyFile || jobs === 1 || (jobs === undefined && isLimited))
    return { threads: 1, usesMainThread: true };
  return {
    threads: Math.min(questions.length, jobs ?? availableParallelism()),
    usesMainThread: jobs === undefined && questions.every(isBriefQuestion),
  };
}

/** Tests whether a question is expected to take only seconds. This affects no verdict. */
function isBriefQuestion({ scope, setup }: Question): boolean {
  const { members, electionTick } = setup.scenario;
  if (members > 3 || scope.kind !== "scenario") return members <= 3;
  const harmless = ["module", "membership", "memberOverrides", "staleProgress", "damage"] as const;
  const isFaultless = listUncoveredFeatures(setup, harmless).length === 0;
  return isFaultless && electionTick <= 5 && setup.searchConfig.network.skew === 1;
}
