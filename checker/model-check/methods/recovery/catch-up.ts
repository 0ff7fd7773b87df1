/**
 * Tests whether a follower that is far behind catches up, in one run without faults.
 *
 * In the scenario `rejoin`, a follower lacks 1,034 entries. A leader may send those one by one, which
 * is too much for an exhaustive search, so the default checks search a lag of only two entries. They
 * would miss a leader that gives up on a follower more than 1,000 entries behind. One run with the full
 * lag finds that bug.
 *
 * The run continues for as long as the follower makes progress or is sent something new. If it stalls,
 * we examine its state as in trap-search.ts.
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
import { explainIncompleteRandomSearch } from "#checker/model-check/methods/sampling/safety-sample.ts";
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
  recordUnlikelyRecovery,
  recordSuspicion,
  searchRecoveryPath,
  shrinkAndRecord,
  type Suspect,
} from "./suspects.ts";

const goal = recoveryGoals.find(({ name }) => name === "catchUp")!;

/**
 * The time limit, in election timeouts per missing entry: one for the leader to probe back over the
 * entry, one to send it, and one to spare.
 */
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
  const runOutcome = await runUntilCaughtUp(run, () => limits.poll(watcher.steps));

  const failures = new FailureCollector({ ...options, properties: invariants, maxSteps: Infinity });
  failures.addIfViolated(run, watcher.steps);
  const { counterexamples, unconfirmed } = await failures.recordBest(steps, limits);
  const found: Finding[] = [...counterexamples].map(([invariant, trace]) =>
    claimViolation(invariant, trace),
  );
  if (unconfirmed !== null) found.push(leaveUndecided(unconfirmed, { kind: "unconfirmedSample" }));

  if (properties.includes(eventuallyRecovers)) {
    if (runOutcome === "stalled")
      found.push(await examineSuspect({ run, goal }, options, steps, limits));
    if (runOutcome === "tooSlow") found.push(reportEndlessRun(run));
  }

  const stopReason = limits.findStopReason();
  const incomplete = explainIncompleteRandomSearch(stopReason, failures.hasViolation);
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
type RunOutcome = "caughtUp" | "stalled" | "tooSlow" | "stopped";

/** Runs until the follower has caught up. If it stalls, `run` is rewound to its last progress. */
async function runUntilCaughtUp(run: RandomRun, poll: () => Promise<unknown>): Promise<RunOutcome> {
  const { laggingFollower, end, maxTimeouts } = measureLag(run.runner.initial);
  // A leader may keep appending entries of its own, so it is enough to commit the log that it began
  // with.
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
    for (const position of listPositions(laggingFollower, before, run.execution))
      positions.add(position);
    if (positions.size > known) lastProgress = { execution: run.execution, timeouts };
    if (timeouts - lastProgress.timeouts >= timeoutsPerAttempt) {
      run.execution = lastProgress.execution;
      return "stalled";
    }
  }
  return "tooSlow";
}

/** Finds the member with the shortest log, the end of the longest log, and the time limit for that lag. */
function measureLag({ nodes }: ScheduleState) {
  const shortest = minBy(nodes, ({ log }) => lastIndex(log))!;
  const end = lastIndex(maxBy(nodes, ({ log }) => lastIndex(log))!.log);
  const maxTimeouts = timeoutsPerEntry * (end - lastIndex(shortest.log));
  return { laggingFollower: shortest.id, end, maxTimeouts };
}

/**
 * Lists the signs of a member's progress: its last index, its commit index, and the indexes sent to it
 * between two states. We need the messages because the log does not change while the leader probes
 * backwards. We cannot read the leader's `next` instead, since a module may store it anywhere.
 */
function listPositions(member: number, before: ScheduleState, after: ScheduleState): string[] {
  const { log, commit } = after.nodes[member - 1]!;
  const positions = [`log ${lastIndex(log)}`, `commit ${commit}`];
  for (let taken = after.lastTaken; taken !== before.lastTaken; taken = taken!.previous) {
    for (const { to, index } of taken!.sent) if (to === member) positions.push(`sent ${index}`);
  }
  return positions;
}

/**
 * Decides whether a stalled run can still recover, and records a trace unless more time is all it
 * needs.
 */
async function examineSuspect(
  suspect: Suspect,
  options: SamplingOptions,
  steps: VariantSteps,
  limits: Limits,
): Promise<Finding> {
  const recoveredBy = prolongAttempt(suspect, steps, limits);
  if (recoveredBy === "time" || recoveredBy === "stopped")
    return leaveUndecided(
      eventuallyRecovers,
      explainIncompleteRandomSearch(limits.findStopReason(), false),
    );
  if (recoveredBy === "luck" || searchRecoveryPath(suspect.run, goal).outcome === "wayOut")
    return await recordUnlikelyRecovery(suspect, options, steps, limits);

  // We found no recovery path. Even if the search was too large, it may succeed once shrinking has
  // shortened the timeouts.
  const trace = await shrinkAndRecord(suspect, options, steps, limits);
  if (trace === null) return await recordSuspicion(suspect, options, steps, limits);
  return claimViolation(eventuallyRecovers, trace);
}

const reportEndlessRun = ({ runner }: RandomRun): Finding =>
  leaveUndecided(eventuallyRecovers, {
    kind: "undecidedTrap",
    members: runner.rules.members.length,
    task: goal.task,
    timeouts: measureLag(runner.initial).maxTimeouts,
  });
