/**
 * Follows one run without faults until a follower that is far behind has caught up.
 *
 * In rejoin, a follower lacks 1,034 entries. A leader may cross that lag entry by entry, which is too much for an
 * exhaustive search, so the suite searches a lag of two entries. But a leader may also give up on a follower that
 * is more than 1,000 entries behind, and only the long lag shows that. One run is enough to tell the two apart.
 *
 * The run goes on for as long as the follower is offered something new. If it stalls, its state is a suspect like
 * those of trap-search.ts.
 */

import { maxBy, minBy } from "es-toolkit";

import type { Limits } from "#checker/core/explore/limits.ts";
import { claimViolation, leaveUndecided, type Finding } from "#checker/core/findings/finding.ts";
import {
  ofKind,
  selectProperties,
  type Method,
  type MethodOutcome,
  type Problem,
} from "#checker/core/findings/method.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import {
  eventuallyRecovers,
  recoveryGoals,
  type RecoveryProperty,
} from "#checker/core/properties/recovery.ts";
import { searchWithFastSteps, type VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import { Random } from "#checker/core/random.ts";
import { FailureCollector } from "#checker/model-check/methods/sampling/failure-collector.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { explainIncompleteSample } from "#checker/model-check/methods/sampling/safety-sample.ts";
import type { ScheduleState } from "#checker/model-check/methods/sampling/schedule.ts";
import type { SamplingOptions } from "#checker/model-check/methods/sampling/starts.ts";
import { StepWatcher } from "#checker/model-check/methods/sampling/step-watcher.ts";
import type { CatchUpScope } from "#checker/model-check/methods/scopes.ts";
import { pickDraw } from "#checker/model-check/methods/timeout-draws.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { lastIndex } from "#model/raft/log.ts";
import { timeoutsPerAttempt } from "./attempt.ts";
import { RandomRun } from "./random-run.ts";
import {
  prolongAttempt,
  recordLuckyRecovery,
  recordSuspicion,
  searchWayOutOf,
  shrinkAndRecord,
  type Suspect,
} from "./suspects.ts";

const goal = recoveryGoals.find(({ name }) => name === "catchUp")!;

/** For each entry that the follower lacks: one timeout to go back over it, one to send it, and one to spare. */
const timeoutsPerEntry = 3;

export const catchUpRun: Method<RecoveryProperty | ClusterInvariant, CatchUpScope> = {
  name: "catch-up",
  kind: "sample",
  accepts: ofKind("recovery", "safety", "user"),

  run: (problem, limits) =>
    searchWithFastSteps(loadVariantSteps(problem.setup.variant), (steps) =>
      examineRun(problem, steps, limits),
    ),
};

async function examineRun(
  problem: Problem<RecoveryProperty | ClusterInvariant, CatchUpScope>,
  steps: VariantSteps,
  limits: Limits,
): Promise<MethodOutcome> {
  const { setup, scope, properties } = problem;
  const invariants = selectProperties(problem, "safety", "user");
  const options = { ...scope, setup, effort: 1 };
  const random = new Random(scope.seed);
  const watcher = new StepWatcher(steps);
  const runner = new ScheduleRunner({ setup, draw: pickDraw(random) }, watcher.step, invariants);

  const run = new RandomRun(runner, random, runner.initial);
  const ending = await runUntilCaughtUp(run, () => limits.poll(watcher.steps));

  const failures = new FailureCollector({ ...options, properties: invariants, maxSteps: Infinity });
  failures.addIfViolated(run, watcher.steps);
  const { counterexamples, unconfirmed } = await failures.recordBest(steps, limits);
  const found: Finding[] = [...counterexamples].map(([invariant, trace]) =>
    claimViolation(invariant, trace),
  );
  if (unconfirmed !== null) found.push(leaveUndecided(unconfirmed, { kind: "unconfirmedSample" }));

  if (properties.includes(eventuallyRecovers)) {
    if (ending === "stalled")
      found.push(await examineSuspect({ run, goal }, options, steps, limits));
    if (ending === "tooSlow") found.push(suspectEndlessRun(run));
  }

  const stopReason = limits.findStopReason();
  const incomplete = explainIncompleteSample(stopReason, failures.hasViolation);
  const { steps: states, differingSteps, panic } = watcher;
  const comparison = steps.base && { differingSteps };
  return {
    findings: properties.map(
      (property) =>
        found.find((each) => each.property === property) ?? leaveUndecided(property, incomplete),
    ),
    searches: [{ states, stopReason, ...comparison, ...(panic !== null && { panic }) }],
  };
}

/** A run has "stopped" if it has violated an invariant, or reached a limit of the check. */
type Ending = "caughtUp" | "stalled" | "tooSlow" | "stopped";

/** If the run stalls, it is left in the state in which that began. */
async function runUntilCaughtUp(run: RandomRun, poll: () => Promise<unknown>): Promise<Ending> {
  const { laggard, end, maxTimeouts } = measureLag(run.runner.initial);
  // A leader may keep appending entries of its own, so the first end of its log is far enough.
  const hasCaughtUp = () =>
    goal.isMet!(run.listMembers(), run.runner.quorum) ||
    run.execution.nodes.every(({ commit }) => commit >= end);

  const positions = new Set<string>();
  let lastProgress = { execution: run.execution, timeouts: 0 };
  for (let timeouts = 1; timeouts <= maxTimeouts; timeouts += 1) {
    const before = run.execution;
    run.wait(1);
    if (run.execution.violated !== null || (await poll()) !== null) return "stopped";
    if (hasCaughtUp()) return "caughtUp";

    const known = positions.size;
    for (const position of listPositions(laggard, before, run.execution)) positions.add(position);
    if (positions.size > known) lastProgress = { execution: run.execution, timeouts };
    if (timeouts - lastProgress.timeouts >= timeoutsPerAttempt) {
      run.execution = lastProgress.execution;
      return "stalled";
    }
  }
  return "tooSlow";
}

function measureLag({ nodes }: ScheduleState) {
  const shortest = minBy(nodes, ({ log }) => lastIndex(log))!;
  const end = lastIndex(maxBy(nodes, ({ log }) => lastIndex(log))!.log);
  const maxTimeouts = timeoutsPerEntry * (end - lastIndex(shortest.log));
  return { laggard: shortest.id, end, maxTimeouts };
}

/**
 * Names where a member's log ends, and the indexes that were sent to it between two states. The messages count
 * because its log stays as it is while the leader goes back, and a module may keep `next` anywhere.
 */
function listPositions(member: number, before: ScheduleState, after: ScheduleState): string[] {
  const { log, commit } = after.nodes[member - 1]!;
  const positions = [`log ${lastIndex(log)}`, `commit ${commit}`];
  for (let taken = after.lastTaken; taken !== before.lastTaken; taken = taken!.previous) {
    for (const { to, index } of taken!.sent) if (to === member) positions.push(`sent ${index}`);
  }
  return positions;
}

async function examineSuspect(
  suspect: Suspect,
  options: SamplingOptions,
  steps: VariantSteps,
  limits: Limits,
): Promise<Finding> {
  const wayOut = prolongAttempt(suspect, steps, limits);
  if (wayOut === "time" || wayOut === "stopped")
    return leaveUndecided(
      eventuallyRecovers,
      explainIncompleteSample(limits.findStopReason(), false),
    );
  if (wayOut === "luck" || searchWayOutOf(suspect.run, goal).outcome === "wayOut")
    return await recordLuckyRecovery(suspect, options, steps, limits);

  // If the search was too large, it may still succeed once shrinking has shortened the timeouts.
  const trace = await shrinkAndRecord(suspect, options, steps, limits);
  if (trace === null) return await recordSuspicion(suspect, options, steps, limits);
  return claimViolation(eventuallyRecovers, trace);
}

const suspectEndlessRun = ({ runner }: RandomRun): Finding =>
  leaveUndecided(eventuallyRecovers, {
    kind: "undecidedTrap",
    members: runner.rules.members.length,
    task: goal.task,
    timeouts: measureLag(runner.initial).maxTimeouts,
  });
