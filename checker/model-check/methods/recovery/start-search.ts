/**
 * Searches for a livelock, or a violation of a module's own invariants, from many initial states.
 *
 * A variant can pass its scenario and still fail elsewhere, for example if the leader crashes when
 * only one survivor knows that a membership change is committed. A *start* is such an initial state
 * of a small cluster (small-starts.ts). There are too many to search them all, so the steps are:
 *
 * 1. Generate starts, and drop those from which etcd itself need not recover.
 * 2. Rank them by a *trial*, which is a cheap random run from each (start-trials.ts).
 * 3. Search all executions from the most promising starts, until a budget is spent (start-checker.ts).
 * 4. Shrink the first start that fails to its simplest form.
 */

import { compact, uniqBy } from "es-toolkit";

import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import {
  leaveUndecided,
  type Finding,
  type Violated,
  hasReason,
} from "#checker/core/findings/finding.ts";
import { selectProperties } from "#checker/core/findings/method.ts";
import { describeReason } from "#checker/core/findings/reasons.ts";
import { withPrerequisites } from "#checker/core/properties/implications.ts";
import { searchWithFastSteps, type VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import { Random } from "#checker/core/random.ts";
import { recordFollowed, type FollowedRun } from "#checker/model-check/methods/record-run.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { followSchedule } from "#checker/model-check/methods/sampling/trace.ts";
import type { StartsScope } from "#checker/model-check/methods/scopes.ts";
import {
  canBuildInitialState,
  isStartAllowed,
  NoStartError,
} from "#checker/model-check/modules/declarations/design.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { allowsJointChanges } from "#model/raft/rules.ts";
import {
  generateStarts,
  listInterruptedChanges,
  missedDemotion,
  shrinkStart,
} from "./draw-starts.ts";
import type { RandomRun } from "./random-run.ts";
import { laterEvents, type SmallStart } from "./small-starts.ts";
import type { StartChecker } from "./start-checker.ts";
import { isReachable } from "./start-reachability.ts";
import { summarizeStart } from "./start-scenario.ts";
import { rankStarts, runTrial, selectWithinBudget, type TriedStart } from "./start-trials.ts";

/** The number of starts that are drawn at an effort of 1. As many again are drawn with joint consensus. */
const usualStarts = 300;

/** The number of election timeouts that a cluster gets to settle before a livelock is suspected. */
const timeoutsBeforeSuspicion = 50;

/** The trace of such a cluster has only the beginning of its run. */
const maxRecordedActions = 80;

/**
 * Searches generated starts up to the first violation.
 *
 * @returns That violation, if any, and at most one finding that says why a start may hide a livelock.
 * @throws NoStartError if the module allows none of the starts.
 */
export async function searchGeneratedStarts(
  checker: StartChecker,
  { seed, effort, part }: StartsScope,
): Promise<readonly Finding[]> {
  const drawn = await drawStartsInScope(checker, seed, Math.ceil(effort * usualStarts));
  const allowed = drawn.filter((start) => isStartAllowed(checker.toSetup(start)));
  if (allowed.length === 0 && drawn.length > 0) throw new NoStartError();

  const trials = await runTrials(checker, allowed, seed);
  const promising = selectWithinBudget(rankStarts(trials), effort, part);

  return await searchInOrder(checker, promising, seed);
}

/** Searches from one given start: as it is, without its leader, and with each event that may follow. */
export async function searchAroundStart(
  checker: StartChecker,
  given: SmallStart,
): Promise<Violated | null> {
  const variations = [
    given,
    { ...given, hasLeader: false },
    ...laterEvents.map((event) => ({ ...given, event })),
  ];
  for (const start of variations.filter(isReachable)) {
    const result = await checker.check(start);
    if (result.outcome === "violated") return shrinkViolation(checker, start, result.violation);
  }
  return null;
}

async function drawStartsInScope(
  checker: StartChecker,
  seed: number,
  count: number,
): Promise<SmallStart[]> {
  const mayBeJoint = allowsJointChanges(checker.request.variant.rules);
  const { members } = checker.request;
  const plain = await generateStarts(seed, count, "plain", members);
  const joint = mayBeJoint ? await generateStarts(seed, count, "joint", members) : [];
  const starts = [...plain, ...listInterruptedChanges(), ...joint, missedDemotion];

  const distinct = uniqBy(starts, (start) => checker.toKey(start));
  return distinct.filter((start) => checker.isInScope(start));
}

/** Gives each start a trial, until a limit is reached. Skips the starts that the module cannot run in. */
function runTrials(
  checker: StartChecker,
  starts: readonly SmallStart[],
  seed: number,
): Promise<TriedStart[]> {
  const invariants = selectProperties(checker, "user");
  return searchWithFastSteps(loadVariantSteps(checker.request.variant), async (steps) => {
    const random = new Random(seed);
    const trials: TriedStart[] = [];
    for (const start of starts) {
      if ((await checker.limits.poll()) !== null) break;
      const setup = checker.toSetup(start);
      if (canBuildInitialState(setup))
        trials.push({ start, ...runTrial(setup, steps, random, invariants) });
    }
    return trials;
  });
}

/**
 * Checks starts until one fails. An undecided start is usually just too large, and is passed over. It is
 * reported only if its search could not have seen a livelock, or if its cluster never settles.
 */
async function searchInOrder(
  checker: StartChecker,
  starts: readonly SmallStart[],
  seed: number,
): Promise<Finding[]> {
  let firstBlind: Finding | undefined;
  let firstUnsettled: Finding | undefined;
  for (const start of starts) {
    const result = await checker.check(start);
    if (result.outcome === "violated") {
      const violation = await shrinkViolation(checker, start, result.violation);
      return compact([violation, firstUnsettled]);
    }
    if (result.outcome === "undecided") {
      firstBlind ??= result.findings.find((each) => hasReason(each, "blindToLivelock"));
      firstUnsettled ??= reportIfUnsettled(checker, start, seed);
    }
  }
  return compact([firstBlind ?? firstUnsettled]);
}

/**
 * Reports a start whose cluster does not settle even in a long trial. Otherwise a variant whose messages
 * circulate without end would pass, because its search looks like one that is merely too large.
 */
function reportIfUnsettled(
  checker: StartChecker,
  start: SmallStart,
  seed: number,
): Finding | undefined {
  const setup = checker.toSetup(start);
  const steps = loadVariantSteps(setup.variant);
  const runLongTrial = (tried: typeof setup) =>
    runTrial(tried, steps, new Random(seed), [], timeoutsBeforeSuspicion);
  const { troubledRun } = runLongTrial(setup);
  if (troubledRun === undefined) return undefined;

  const { upgrades, ...scenario } = setup.scenario;
  const needsNoUpgrade = upgrades !== undefined && runLongTrial({ ...setup, scenario }).isTroubled;
  const doubt = {
    kind: "unsettledStart",
    start: summarizeStart(start),
    timeouts: timeoutsBeforeSuspicion,
    ...(needsNoUpgrade && { needsNoUpgrade }),
  } as const;

  const property = checker.properties[0]!;
  const followed = followBeginning(troubledRun, steps);
  const claim = { kind: "walk", property: property.name } as const;
  const trace = recordFollowed(followed, { claim, reason: describeReason(doubt) }, steps);
  return { ...leaveUndecided(property, doubt), trace };
}

/** A random run keeps to no bound on delays or on the order of messages, so its model must not have one. */
function followBeginning({ runner, execution, down }: RandomRun, steps: VariantSteps): FollowedRun {
  const { setup } = runner.start;
  const anyNetwork = overrideSearchConfig(setup.searchConfig, { delay: "async", order: "any" });
  const searchConfig = withoutStateSpaceReductions(anyNetwork);
  const start = { ...runner.start, setup: { ...setup, searchConfig } };
  const unbounded = new ScheduleRunner(start, steps.unchecked, []);
  const beginning = unbounded.run(execution.schedule.slice(0, maxRecordedActions));
  return followSchedule({ runner: unbounded, execution: beginning, down }, steps.checked);
}

/** Returns the violation from the simplest form of a failing start, with a description of that start. */
async function shrinkViolation(
  checker: StartChecker,
  failing: SmallStart,
  original: Violated,
): Promise<Violated> {
  // A simpler start may instead violate a premise of the property, as a commit presupposes a stable leader.
  const properties = withPrerequisites([original.property]);

  let violation = original;
  const simplest = await shrinkStart(failing, async (simpler) => {
    const result = await checker.check(simpler, properties);
    const stillFails =
      result.outcome === "violated" && properties.includes(result.violation.property);
    if (stillFails) violation = result.violation;
    return stillFails;
  });

  // The violation may come from a single long execution, so look for a shorter trace.
  const candidates = await checker.findShortestViolations(simplest, properties);
  const shortest = candidates.find(({ property }) => property === violation.property) ?? violation;
  return { ...shortest, start: summarizeStart(simplest) };
}
