/**
 * Decides which of many starts (small-starts.ts) deserve an exhaustive search.
 *
 * Each start first gets a *trial*: a random run, which costs about a hundredth of a search. It shows
 * whether the cluster settles, and in which kinds of step the variant differs from its base. For example,
 * a module changes only how a leader treats learners. Its trials differ from the base only in the starts
 * that have a learner. Those form groups of their own, and so get their share of the searches.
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
  /** Whether the cluster failed to settle, or seemed to violate an invariant. */
  readonly isTroubled: boolean;
  /** The run in which it did so. */
  readonly troubledRun?: RandomRun;
}

export type TriedStart = Trial & { readonly start: SmallStart };

/** A check can search the most promising starts early ("first"), and the others later ("rest"). */
export type Part = "first" | "rest";

/** The cost of all searches at an effort of 1, and of those in the first part. A small start costs 1. */
const usualBudget = 36;
const firstPartBudget = 2;

/** A third running member multiplies the states, so such a start takes the place of several. */
export const isLarge = (start: SmallStart): boolean => countRunning(start) > 2;
const estimateCost = (start: SmallStart): number => (isLarge(start) ? 4 : 1);

/** The number of election timeouts for which a trial watches the cluster. */
const timeoutsPerTrial = 6;

/** @param waitTimeouts - The number of election timeouts that pass before the cluster is watched. */
export function runTrial(
  setup: ModelSetup,
  steps: VariantSteps,
  random: Random,
  invariants: ScheduleRunner["properties"],
  waitTimeouts = 0,
): Trial {
  const differences = new Set<string>();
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
  for (const upgraded of listMixtures(runner, random)) {
    // One slow run can be bad luck, so it takes two.
    const runs = [startRun(), startRun()];
    if (!runs.some((run) => settles(run, upgraded, waitTimeouts))) return runs[0];
  }
  return undefined;
}

const listDown = ({ rules, start }: ScheduleRunner): NodeId[] =>
  rules.members.filter((id) => start.setup.scenario.cluster![id - 1]!.condition === "down");

/** Lists whom a trial of a rollout upgrades: either of two running members in turn, or else a random subset. */
function listMixtures(runner: ScheduleRunner, random: Random): NodeId[][] {
  if (runner.start.setup.scenario.upgrades === undefined) return [[]];
  const running = difference(runner.rules.members, listDown(runner));
  return running.length === 2
    ? running.map((id) => [id])
    : [running.filter(() => random.drawInteger(2) === 0)];
}

function settles(run: RandomRun, upgraded: readonly NodeId[], waitTimeouts: number): boolean {
  const { runner } = run;
  const { scenario } = runner.start.setup;
  for (const member of upgraded)
    run.apply({ kind: "restart", member, draw: run.drawTimeouts(), upgrades: true });

  // A server that applies its entries late holds them back until every timer has expired.
  if (scenarioHasLateApplication(scenario)) run.wait(2);
  run.resumeApplying();
  run.wait(waitTimeouts);

  const isCalm = run.countLostLeaders(timeoutsPerTrial) <= 1 && run.execution.violated === null;
  return isCalm && isCaughtUp(run.listMembers(), runner.quorum);
}

/**
 * Orders starts, the most promising first. Those with similar trials form a group, and the groups
 * take turns, so that the budget is spread over the ways in which the variant differs from its base.
 */
export function rankStarts(trials: readonly TriedStart[]): SmallStart[] {
  // A large start is worth its cost only if the variant made a difference in its trial.
  const worthwhile = trials.filter(
    ({ start, differences }) => !isLarge(start) || differences.length > 0,
  );
  // With many members, all starts are large, and the search must not come to nothing.
  const smallestFirst = sortBy(worthwhile.length > 0 ? worthwhile : trials, [
    ({ start }) => (isLarge(start) ? countRunning(start) : 0),
  ]);
  const groups = Map.groupBy(smallestFirst, ({ start, isTroubled, differences }) =>
    JSON.stringify([isTroubled, isJoint(start), differences]),
  );

  // The starts of a troubled group get the turns 0, 1, 2, …. In the other groups, a start waits in
  // proportion to its cost: small ones get the turns 1, 2, 3, …, and large ones 4, 8, 12, ….
  const turns = [...groups.values()].flatMap((group) =>
    group.map(({ start, isTroubled }, i) => ({
      start,
      turn: isTroubled ? i : (i + 1) * estimateCost(start),
    })),
  );
  return sortBy(turns, ["turn"]).map(({ start }) => start);
}

/** Takes starts until the budget is spent, and returns those of one part, or by default of both. */
export function selectWithinBudget(
  ranked: readonly SmallStart[],
  effort: number,
  part?: Part,
): SmallStart[] {
  const parts: Record<Part, SmallStart[]> = { first: [], rest: [] };
  let spent = 0;
  for (const start of ranked) {
    if (spent < effort * firstPartBudget) parts.first.push(start);
    else if (spent < effort * usualBudget) parts.rest.push(start);
    spent += estimateCost(start);
  }
  return part === undefined ? [...parts.first, ...parts.rest] : parts[part];
}
