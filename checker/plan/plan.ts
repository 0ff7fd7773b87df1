/** The plan of a check: which tasks it asks, and when. README.md explains the table. */

import { range, sortBy } from "es-toolkit";

import type { RaftVariant } from "../../model/cluster/variants.ts";
import type { VariantFile } from "../../traces/format/documents.ts";
import type { ModelOptions } from "../../traces/format/options.ts";
import { isSampledScope } from "../methods/method.ts";
import type { Property } from "../properties/properties.ts";
import {
  parseRequest,
  rejectOptionsUnusedBySearches,
  type CheckKind,
  type CheckRequest,
} from "./options/request.ts";
import type { PlannedTask } from "./planned-task.ts";
import * as ask from "./tasks.ts";

interface PlanRow {
  /** Returns the row's tasks, or none if they concern none of the request's properties. */
  readonly ask: (request: CheckRequest) => ask.UnplacedTask[];
  /** The row's round in each kind of check that has it. */
  readonly rounds: Partial<Record<CheckKind, number>>;
  /** For a part of a sample, its fraction of the whole. */
  readonly part?: number;
  /** The fraction of that part in which the cluster is under load, unless it is the usual one. */
  readonly loadShare?: number;
  readonly unlessHolds?: string;
}

/** `--quick` ends after this round. The later ones take seconds each, and seldom find a violation. */
export const lastQuickStage = 2;
/** This round has the longest samples, and those that `--effort` adds. */
export const lastRound = 6;

/** The rows of one round run in this order. */
const rows: readonly PlanRow[] = [
  { ask: ask.proveSafety, rounds: { narrow: 0, release: 0, change: 5 } },
  { ask: ask.proveLiveness, rounds: { release: 0, change: 5 } },
  { ask: ask.searchScenarios, rounds: { narrow: 0, release: 0, change: 4 } },
  { ask: ask.estimateRecoveryTime, rounds: { narrow: 0 } },
  { ask: ask.sampleRecovery, rounds: { narrow: 0 } },
  { ask: ask.sampleSafety, part: 0.03, rounds: { release: 1, change: 1 } },
  { ask: ask.sampleRecovery, part: 1 / 6, rounds: { release: 1, change: 1 } },
  { ask: ask.searchEverydayFaults, rounds: { change: 1 } },
  { ask: ask.sampleSafety, part: 0.1, loadShare: 0, rounds: { change: lastQuickStage } },
  { ask: ask.sampleRecovery, part: 5 / 6, rounds: { release: 3 }, unlessHolds: ask.anyStateId },
  { ask: ask.sampleRecovery, part: 5 / 6, rounds: { change: lastQuickStage } },
  { ask: ask.searchGeneratedStarts, rounds: { change: 3 } },
  { ask: ask.sampleSafety, part: 0.15, loadShare: 1, rounds: { change: 4 } },
  { ask: ask.sampleSafety, part: 0.72, loadShare: 0, rounds: { change: lastRound } },
];

/**
 * Plans the check of one variant. The options that disable reductions never remove a task.
 *
 * @param properties - The properties to check. If it is empty, the default properties are checked.
 * @throws UsageError if an option is invalid or has no effect, or a property cannot be decided
 *   under the options.
 */
export function resolvePlan(
  variant: string | VariantFile | RaftVariant,
  { quick, ...others }: ModelOptions,
  properties: readonly Property[] = [],
): PlannedTask[] {
  const options: ModelOptions = quick ? { ...others, quick } : others;
  const request = parseRequest(variant, options, properties);
  const applicable = rows.filter(({ rounds }) => request.kind in rounds);
  const tasks = applicable.flatMap((row, i) => {
    const laterParts = applicable.slice(i + 1).filter((later) => later.ask === row.ask).length;
    const { rounds, unlessHolds } = row;
    const place = {
      ...placeInRound(rounds[request.kind]!),
      isAboutChange: request.kind === "change",
      ...(unlessHolds && { unlessHolds }),
      ...(options.quick && rounds[request.kind]! > lastQuickStage && { skipped: "quick" as const }),
    };
    return row.ask(request).map((task) => takePart({ ...task, ...place }, row, laterParts));
  });
  const plan = tasks.flatMap((task) => applyEffort(task, options.effort));
  rejectOptionsUnusedBySearches(options, plan);
  return sortBy(plan, ["round"]);
}

/** Round 0 has what a user came to ask, and the later rounds hunt for further bugs. */
const placeInRound = (round: number) =>
  round === 0
    ? ({ round, budgetClass: "main", isCanceledBy: "unsafety" } as const)
    : ({ round, budgetClass: "rest", isCanceledBy: "anyViolation" } as const);

/** Returns a task as the only task of a plan. */
export const planAlone = (task: ask.UnplacedTask): PlannedTask => ({
  ...task,
  ...placeInRound(0),
  isAboutChange: false,
});

/** These separate the seeds of parts and of repetitions, so that checks with nearby seeds share none. */
const [partStride, repetitionStride] = [100_003, 1_000_003];

const shiftSeed = (seed: number, offset: number): number => (seed + offset) % 2 ** 31;

/** Cuts a sample down to the part that a row asks for. The last part keeps the user's seed. */
function takePart(
  task: PlannedTask,
  { part, loadShare }: PlanRow,
  laterParts: number,
): PlannedTask {
  const { scope } = task;
  if (part === undefined || scope.kind !== "sample") return task;
  const seed = shiftSeed(scope.seed, laterParts * partStride);
  const load = loadShare !== undefined && { loadShare };
  return {
    ...task,
    userSeed: scope.seed,
    scope: { ...scope, seed, effort: part * scope.effort, ...load },
  };
}

/**
 * Implements `--effort`. A sample is repeated with other seeds, each time as a task of its own, so
 * that the repetitions can run on any number of threads. That of a proof or a simulation is enlarged.
 */
function applyEffort(task: PlannedTask, effort = 1): PlannedTask[] {
  const { scope } = task;
  if (!("effort" in scope)) return [task];
  if (!isSampledScope(scope))
    return [{ ...task, scope: { ...scope, effort: effort * scope.effort } }];
  return range(effort).map((i) => ({
    ...task,
    scope: { ...scope, seed: shiftSeed(scope.seed, i * repetitionStride) },
    ...(i > 0 && placeInRound(lastRound)),
  }));
}
