/**
 * Decides which of many generated initial states (`SmallStart`) deserve an exhaustive search.
 *
 * Each first gets a *trial*: a random run that costs about a hundredth of a search. It shows whether
 * the cluster becomes stable, and in which kinds of step the variant differs from its base, the release
 * that it modifies.
 *
 * For example, a module changes only how a leader treats learners. Its trials differ from the base only
 * where there is a learner. We group the states by such differences and search from each group in turn,
 * so those with a learner get their share of the budget.
 */

import { difference, sortBy } from "es-toolkit";

import { isCaughtUp } from "#checker/core/properties/recovery.ts";
import { watchDifferences } from "#checker/core/variant-steps/compare-steps.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import type { Random } from "#checker/core/random.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { scenarioHasLateApplication } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { RandomRun } from "./random-run.ts";
import { countRunning, isJoint, type SmallStart } from "./small-starts.ts";

interface Trial {
  /** The kinds of step in which the variant differed from its base, sorted. */
  readonly differences: readonly string[];
  /** True if the cluster did not become stable, or seemed to violate an invariant. */
  readonly isTroubled: boolean;
  /** The run that went wrong, if `isTroubled` is true. */
  readonly troubledRun?: RandomRun;
}

export type TriedStart = Trial & { readonly start: SmallStart };

/** A check can search the most promising states early ("first"), and the others later ("rest"). */
export type Part = "first" | "rest";

/** The budgets at an effort of 1, for all searches and for the first part. A small search costs 1. */
const totalBudget = 36;
const firstPartBudget = 2;

/**
 * A third running member multiplies the state space, so such a search costs as much as several small
 * ones.
 */
export const isLarge = (start: SmallStart): boolean => countRunning(start) > 2;
const estimateCost = (start: SmallStart): number => (isLarge(start) ? 4 : 1);

/** The number of election timeouts for which a trial watches the cluster. */
const timeoutsPerTrial = 6;

/**
 * Makes a trial run from the initial state of `setup`.
 *
 * @param waitTimeouts - The number of election timeouts that pass before we begin to count lost
 *   leaders.
 */
export function runTrial(
  setup: ModelSetup,
  steps: VariantSteps,
  random: Random,
  invariants: ScheduleRunner["properties"],
  waitTimeouts = 0,
): Trial {
  const differences = new Set<string>();
  // Compare with the variant that the module extends, so that a declared rule counts as a difference too.
  const compared = { ...steps, base: steps.extended ?? steps.base };
  const step = watchDifferences(compared, (fields, { role }, input) => {
    const cause = input.kind === "deliver" ? input.message.type : input.kind;
    differences.add(`${role} ${cause} ${fields.join()}`);
  });
  const runner = new ScheduleRunner({ setup, draw: random.drawInteger(2 ** 30) }, step, invariants);

  const troubledRun = findTroubledRun(runner, random, waitTimeouts);
  const trial = { differences: [...differences].sort(), isTroubled: troubledRun !== undefined };
  return troubledRun ? { ...trial, troubledRun } : trial;
}

function findTroubledRun(
  runner: ScheduleRunner,
  random: Random,
  waitTimeouts: number,
): RandomRun | undefined {
  const startRun = () => new RandomRun(runner, random, runner.initial, listDown(runner));
  for (const upgraded of listUpgradedSets(runner, random)) {
    // One run can be slow by chance, so we require two in a row to fail.
    const runs = [startRun(), startRun()];
    if (!runs.some((run) => becomesStable(run, upgraded, waitTimeouts))) return runs[0];
  }
  return undefined;
}

const listDown = ({ rules, start }: ScheduleRunner): NodeId[] =>
  rules.members.filter((id) => start.setup.scenario.cluster![id - 1]!.condition === "down");

/**
 * Lists the sets of members to upgrade, one for each trial of a rolling upgrade. With two running
 * members, we try each alone, and otherwise one random subset.
 */
function listUpgradedSets(runner: ScheduleRunner, random: Random): NodeId[][] {
  if (runner.start.setup.scenario.upgrades === undefined) return [[]];
  const running = difference(runner.rules.members, listDown(runner));
  return running.length === 2
    ? running.map((id) => [id])
    : [running.filter(() => random.drawInteger(2) === 0)];
}

/**
 * Upgrades the given members, and tests whether the cluster then catches up, and loses at most one
 * leader.
 */
function becomesStable(run: RandomRun, upgraded: readonly NodeId[], waitTimeouts: number): boolean {
  const { runner } = run;
  const { scenario } = runner.start.setup;
  for (const member of upgraded)
    run.apply({ kind: "restart", member, draw: run.drawTimeouts(), upgrades: true });

  // A server that applies its entries late holds them back until every timer has expired.
  if (scenarioHasLateApplication(scenario)) run.wait(2);
  run.resumeApplying();
  run.wait(waitTimeouts);

  const isStable = run.countLostLeaders(timeoutsPerTrial) <= 1 && run.execution.violated === null;
  return isStable && isCaughtUp(run.listMembers(), runner.quorum);
}

/**
 * Orders the initial states, the most promising first. Those with similar trials form a group, and the
 * groups take turns. That spreads the budget over all the ways in which the variant differs from its
 * base.
 */
export function rankStarts(trials: readonly TriedStart[]): SmallStart[] {
  // A large search is worth its cost only if the variant differed from its base in the trial.
  const worthwhile = trials.filter(
    ({ start, differences }) => !isLarge(start) || differences.length > 0,
  );
  // In a large cluster, that filter may leave nothing. We then keep all states, so that some are
  // searched.
  const smallestFirst = sortBy(worthwhile.length > 0 ? worthwhile : trials, [
    ({ start }) => (isLarge(start) ? countRunning(start) : 0),
  ]);
  const groups = Map.groupBy(smallestFirst, ({ start, isTroubled, differences }) =>
    JSON.stringify([isTroubled, isJoint(start), differences]),
  );

  // The states of a group with failed trials get the turns 0, 1, 2, …. In other groups, a state waits
  // in proportion to its cost: small ones get the turns 1, 2, 3, …, and large ones 4, 8, 12, ….
  const turns = [...groups.values()].flatMap((group) =>
    group.map(({ start, isTroubled }, i) => ({
      start,
      turn: isTroubled ? i : (i + 1) * estimateCost(start),
    })),
  );
  return sortBy(turns, ["turn"]).map(({ start }) => start);
}

/**
 * Takes initial states in order until the budget is spent. Returns those of `part`, or by default all
 * of them.
 */
export function selectWithinBudget(
  ranked: readonly SmallStart[],
  effort: number,
  part?: Part,
): SmallStart[] {
  const parts: Record<Part, SmallStart[]> = { first: [], rest: [] };
  let spent = 0;
  for (const start of ranked) {
    if (spent < effort * firstPartBudget) parts.first.push(start);
    else if (spent < effort * totalBudget) parts.rest.push(start);
    spent += estimateCost(start);
  }
  return part === undefined ? [...parts.first, ...parts.rest] : parts[part];
}
