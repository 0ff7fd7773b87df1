/**
 * Searches for a livelock, or a violation of a module's own invariants, from many initial states.
 *
 * A variant can pass its scenario and still fail elsewhere, for example if the leader crashes when only
 * one survivor knows that a membership change is committed. small-starts.ts describes such initial
 * states, which the code calls `start`. There are too many to search from all of them, so we choose:
 * 1. Generate initial states, and drop those from which etcd itself need not recover.
 * 2. Rank them by a cheap random trial run from each (start-trials.ts).
 * 3. Search exhaustively from the most promising ones, until a budget is spent (start-checker.ts).
 * 4. Shrink the first one that fails to its simplest form.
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

/**
 * The number of random initial states at an effort of 1. If the variant has joint consensus, it gets as
 * many again.
 */
const baseStartCount = 300;

/** We suspect a livelock if a cluster is still unstable after this many election timeouts. */
const timeoutsBeforeSuspicion = 50;

/** The trace of such a cluster ends after this many actions. */
const maxRecordedActions = 80;

/**
 * Searches from generated initial states, and stops at the first violation.
 *
 * @returns That violation, if any, and at most one finding that says why a livelock may have been
 *   missed.
 * @throws NoStartError if the module allows none of the initial states.
 */
export async function searchGeneratedStarts(
  checker: StartChecker,
  { seed, effort, part }: StartsScope,
): Promise<readonly Finding[]> {
  const drawn = await drawStartsInScope(checker, seed, Math.ceil(effort * baseStartCount));
  const allowed = drawn.filter((start) => isStartAllowed(checker.toSetup(start)));
  if (allowed.length === 0 && drawn.length > 0) throw new NoStartError();

  const trials = await runTrials(checker, allowed, seed);
  const promising = selectWithinBudget(rankStarts(trials), effort, part);

  return await searchInOrder(checker, promising, seed);
}

/**
 * Searches from an initial state and its variations: without its leader, and with each event that may
 * follow.
 */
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

/** Makes a trial run from each initial state that the module can run in, until a limit is reached. */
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
 * Checks initial states until one fails. An undecided search is usually just too large, and is ignored.
 * We report it only if it could not have detected a livelock, or if its cluster never becomes stable.
 */
async function searchInOrder(
  checker: StartChecker,
  starts: readonly SmallStart[],
  seed: number,
): Promise<Finding[]> {
  let firstBlindToLivelock: Finding | undefined;
  let firstUnsettled: Finding | undefined;
  for (const start of starts) {
    const result = await checker.check(start);
    if (result.outcome === "violated") {
      const violation = await shrinkViolation(checker, start, result.violation);
      return compact([violation, firstUnsettled]);
    }
    if (result.outcome === "undecided") {
      firstBlindToLivelock ??= result.findings.find((each) => hasReason(each, "blindToLivelock"));
      firstUnsettled ??= reportIfUnsettled(checker, start, seed);
    }
  }
  return compact([firstBlindToLivelock ?? firstUnsettled]);
}

/**
 * Reports an initial state whose cluster is still unstable after a long trial run. Otherwise, a variant
 * whose messages circulate without end would pass, because its search looks like one that is merely too
 * large.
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
  const unsettled = {
    kind: "unsettledStart",
    start: summarizeStart(start),
    timeouts: timeoutsBeforeSuspicion,
    ...(needsNoUpgrade && { needsNoUpgrade }),
  } as const;

  const property = checker.properties[0]!;
  const followed = followBeginning(troubledRun, steps);
  const claim = { kind: "walk", property: property.name } as const;
  const trace = recordFollowed(followed, { claim, reason: describeReason(unsettled) }, steps);
  return { ...leaveUndecided(property, unsettled), trace };
}

/**
 * Replays the first actions of a run in the model. The model gets an unrestricted network, because a
 * random run does not respect any bound on the delay or order of messages.
 */
function followBeginning({ runner, execution, down }: RandomRun, steps: VariantSteps): FollowedRun {
  const { setup } = runner.start;
  const anyNetwork = overrideSearchConfig(setup.searchConfig, { delay: "async", order: "any" });
  const searchConfig = withoutStateSpaceReductions(anyNetwork);
  const start = { ...runner.start, setup: { ...setup, searchConfig } };
  const unbounded = new ScheduleRunner(start, steps.unchecked, []);
  const beginning = unbounded.run(execution.schedule.slice(0, maxRecordedActions));
  return followSchedule({ runner: unbounded, execution: beginning, down }, steps.checked);
}

/** Shrinks a failing initial state. Returns the violation from the simplest one, with its description. */
async function shrinkViolation(
  checker: StartChecker,
  failing: SmallStart,
  original: Violated,
): Promise<Violated> {
  // A simpler state may violate a prerequisite of the property instead, which also counts. For example,
  // a commit requires a stable leader.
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
