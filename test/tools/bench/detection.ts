/**
 * Measures which search of the suite finds each known bug, and at what cost. The order of
 * checker/model-check/check/suite/suite.ts rests on these numbers. A line is printed as soon as a module is done:
 *
 *     | fail/unsafe/early-commit.mjs | 41 | fail | random-faults/3 | quick | 1204 | 0.2 | 0.2 | LogMatching |
 *
 * All checks share one warm thread, so the times lack a command's start-up.
 */

import { readdirSync } from "node:fs";
import { join } from "node:path";

import { groupBy, isEqual, omit, Mutex, sortBy, sumBy } from "es-toolkit";

import { isViolation } from "#checker/verdict/result.ts";
import {
  decideOverallVerdict,
  findPrimaryFailure,
} from "#checker/model-check/check/primary-failure.ts";
import { afterEnd } from "#checker/verdict/decide-verdict.ts";
import { ThreadPool } from "#checker/model-check/check/executors/threads.ts";
import { planCheck } from "#checker/model-check/check/plan.ts";
import { createCheckRequest } from "#checker/model-check/check/check-request.ts";
import { sortResults, type Result } from "#checker/model-check/check/result.ts";
import { runCheck } from "#checker/model-check/check/run-plan.ts";
import { reportUnfinishedTask, type Executor, type Task } from "#checker/model-check/check/task.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { isModulePath } from "#checker/model-check/modules/loading/compile.ts";
import { mutantVariants } from "#checker/model-check/modules/mutants.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { startTable } from "./table.ts";

interface BrokenVariant {
  readonly name: string;
  /** What `check` takes: a path, or the name of a mutant. */
  readonly argument: string;
}

export interface DetectionOptions {
  readonly seeds: readonly number[];
  /** Whether to run only the searches of `--quick`. */
  readonly quick?: boolean;
}

/** One task that has run. */
interface Attempt {
  readonly search: string;
  readonly isQuick: boolean;
  readonly cpuSeconds: number;
  readonly violation: Result | undefined;
}

/** One check of one variant. It ends with the attempt that finds a violation, if any does. */
interface Detection {
  readonly answer: string;
  /** The violated property, or why there is no answer. */
  readonly detail: string;
  readonly attempts: readonly Attempt[];
}

const brokenExamples = ["backoff", "eager-commit", "loser-waits", "priority"];

export function listBrokenVariants(): BrokenVariant[] {
  return [
    ...listModules("test/corpus", "fail"),
    ...listModules("checker", "examples/bugs").filter(({ name }) => !name.includes("-fix.")),
    ...listModules("checker", "examples/variants").filter(({ name }) =>
      brokenExamples.some((each) => name.endsWith(`/${each}.variant.ts`)),
    ),
    ...mutantVariants.map(({ name }) => ({ name: `mutants/${name}`, argument: name })),
    ...listModules("test/corpus", "missed"),
  ];
}

function listModules(parent: string, folder: string): BrokenVariant[] {
  const directory = join(repositoryRoot, parent, folder);
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter(isModulePath)
    .sort()
    .map((file) => ({ name: `${folder}/${file}`, argument: join(directory, file) }));
}

/** Checks each variant with each seed, and prints the results. The build must be current. */
export async function measureDetection(
  broken: readonly BrokenVariant[],
  { seeds, quick = false }: DetectionOptions,
): Promise<void> {
  // A thread knows only the modules that were loaded before it started.
  const loaded = broken.flatMap(load);
  process.env["QUORATE_BUILT_THREADS"] = "1";
  const pool = new ThreadPool({ threads: 1 });

  const printRow = startTable({
    "broken variant": 52,
    seed: 4,
    answer: 7,
    "found by": 28,
    part: 5,
    steps: 7,
    "CPU s": 5,
    "in all": 6,
    property: 24,
  });
  const detections: Detection[] = [];
  for (const seed of seeds) {
    for (const { name, variant } of loaded) {
      const detection = await detect(variant, { seed, ...(quick && { quick }) }, pool);
      printRow([name, seed, ...describeDetection(detection)]);
      detections.push(detection);
    }
  }
  await pool.close();

  printSummary(detections);
}

function load({ name, argument }: BrokenVariant): { name: string; variant: RaftVariant }[] {
  try {
    return [{ name, variant: resolveVariant(argument) }];
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    console.log(`${name} is left out, because it does not load: ${error.message}`);
    process.exitCode = 1;
    return [];
  }
}

/** Runs a plain check, one task at a time, so that the CPU time of the process is that of the task. */
async function detect(
  variant: RaftVariant,
  options: { seed: number; quick?: true },
  pool: ThreadPool,
): Promise<Detection> {
  const plan = planCheck(createCheckRequest(variant, options));
  const quickTasks = planCheck(createCheckRequest(variant, { ...options, quick: true })).tasks;
  const attempts: Attempt[] = [];
  const turn = new Mutex();

  const execute: Executor = async (task, cancellation) => {
    await turn.acquire();
    try {
      if (attempts.at(-1)?.violation !== undefined) return reportUnfinishedTask(task, afterEnd);
      const before = process.cpuUsage();
      const results = await pool.execute(task, cancellation);
      const { user, system } = process.cpuUsage(before);
      const violation = sortResults(results).find(isViolation);
      attempts.push({
        search: task.search.id,
        isQuick: quickTasks.some((each) =>
          isEqual(omit(each, ["skipsSlowProof", "tolerates"]), omit(task, ["tolerates"])),
        ),
        cpuSeconds: (user + system) / 1e6,
        violation,
      });
      return results;
    } finally {
      turn.release();
    }
  };

  const row = await runCheck({ ...plan, tasks: plan.tasks.filter(looksForBugs) }, execute);
  const answer = decideOverallVerdict(row);
  const culprit = findPrimaryFailure(row);
  const detail = answer === "fail" ? culprit?.property : culprit?.reason?.split("\n")[0];
  return { answer, detail: detail ?? "", attempts };
}

/** The other tasks only compare a change with its base. */
const looksForBugs = ({ search, scope }: Task): boolean =>
  search.aside !== "base" && search.kind !== "baseComparison" && scope.kind !== "latency";

const sumSeconds = (attempts: readonly Attempt[]) => sumBy(attempts, (each) => each.cpuSeconds);

function describeDetection({ answer, detail, attempts }: Detection): (string | number)[] {
  const total = sumSeconds(attempts).toFixed(1);
  const last = attempts.at(-1);
  if (last?.violation === undefined) return [answer, "", "", "", "", total, detail];

  const { search, isQuick, violation, cpuSeconds } = last;
  const part = isQuick ? "quick" : "full";
  return [answer, search, part, violation.states ?? "", cpuSeconds.toFixed(1), total, detail];
}

/** A search sees only the bugs that all earlier ones have missed, so its yield depends on the order. */
function printSummary(detections: readonly Detection[]): void {
  const attempts = detections.flatMap((each) => each.attempts);
  const searches = Object.entries(groupBy(attempts, ({ search }) => search)).map(([id, runs]) => {
    const bugs = runs.flatMap(({ violation }) => violation ?? []);
    return { id, runs, bugs, bugsPerSecond: bugs.length / sumSeconds(runs) };
  });

  const printRow = startTable({
    search: 28,
    runs: 4,
    bugs: 4,
    "CPU s": 7,
    "bugs per s": 10,
    "most steps": 10,
  });
  for (const { id, runs, bugs, bugsPerSecond } of sortBy(searches, ["bugsPerSecond"]).reverse()) {
    const mostSteps = Math.max(0, ...bugs.flatMap(({ states }) => states ?? []));
    const seconds = sumSeconds(runs).toFixed(1);
    printRow([id, runs.length, bugs.length, seconds, bugsPerSecond.toFixed(2), mostSteps]);
  }

  const found = attempts.filter(({ violation }) => violation !== undefined);
  const quickly = found.filter(({ isQuick }) => isQuick);
  const percent = Math.round((100 * quickly.length) / detections.length);
  console.log(
    `\n${found.length} of ${detections.length} checks found a bug, and ${quickly.length} (${percent} %) in a search of --quick.`,
  );
}
