/**
 * Examines a *suspect*: a state from which a random attempt to recover has missed a goal (see
 * trap-search.ts). For example, no leader was elected in 16 election timeouts.
 *
 * The random timeouts may just have been unfavorable, in which case a longer attempt or an exhaustive
 * search finds a recovery path. Otherwise the state is a *trap*, from which no execution recovers. We
 * then shrink the execution that led there, and record it for the user.
 */

import { searchWayOut } from "#checker/core/exhaustive/progress/trap.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { leaveUndecided, type Finding } from "#checker/core/findings/finding.ts";
import { describeReason } from "#checker/core/findings/reasons.ts";
import {
  eventuallyRecovers,
  isCaughtUp,
  transferGoal,
  type RecoveryGoal,
} from "#checker/core/properties/recovery.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import type { Random } from "#checker/core/random.ts";
import { recordFollowed } from "#checker/model-check/methods/record-run.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { ScheduleState } from "#checker/model-check/methods/sampling/schedule.ts";
import type { FailingExecution } from "#checker/model-check/methods/sampling/shrinking/candidate.ts";
import { shrinkFailure } from "#checker/model-check/methods/sampling/shrinking/shrink.ts";
import type { SamplingOptions } from "#checker/model-check/methods/sampling/starts.ts";
import { followSchedule } from "#checker/model-check/methods/sampling/trace.ts";
import { abandonRead } from "#model/cluster/requests/reads.ts";
import type { Trace } from "#traces/format/documents.ts";
import { attemptRecovery, timeoutsPerAttempt } from "./attempt.ts";
import { minStableElectionTick } from "./livelocks.ts";
import { listMembers, RandomRun } from "./random-run.ts";
import { recordTrap } from "./record-trap.ts";

export interface Suspect {
  /** A run that has ended in a state in which the goal is required. */
  readonly run: RandomRun;
  readonly goal: RecoveryGoal;
}

/** How many more election timeouts a suspect gets to recover, unless a search shows that it is a trap. */
const maxExtraTimeouts = 256;
/**
 * The limit for an attempt whose timeouts all favor one member. That member gains a term in about three
 * timeouts.
 */
const maxBiasedTimeouts = 64;
/** With seven members, a long attempt for every candidate of shrinking would take minutes. */
const maxLongAttemptsWhileShrinking = 100;

/**
 * Estimates the size of a suspect's search, as the number of combinations of the running members'
 * timers.
 */
export const estimateStates = ({ run: { runner, down } }: Suspect): number =>
  (2 * runner.rules.electionTick) ** (runner.rules.members.length - down.length);

/** Searches exhaustively for a path to `goal` from the end of an execution. */
export const searchRecoveryPath = (
  { runner, execution, down }: FailingExecution,
  goal: RecoveryGoal,
) => searchWayOut(runner.start.setup, listMembers(execution, down), goal);

/**
 * What it took to reach a goal: more "time", or timeouts that favor one member ("luck"). "none" means
 * that neither helped, and "stopped" that a limit of the check ended the attempts.
 */
type RecoveredBy = "time" | "luck" | "none" | "stopped";

/**
 * Gives a suspect more time. If that does not help, it biases the timeouts in favor of each member in
 * turn.
 *
 * Any recovery path shows that the state is not a trap, however unlikely the path is. For example,
 * without PreVote, a member may have to overtake the term of a voter that keeps campaigning. With
 * unbiased timeouts, that race can last for any length of time.
 */
export function prolongAttempt(
  { run, goal }: Suspect,
  steps: VariantSteps,
  limits: Limits,
): RecoveredBy {
  const runner = new ScheduleRunner(run.runner.start, steps.unchecked, []);
  for (const favoredMember of [undefined, ...run.listRunning().map(({ id }) => id)]) {
    const longer = new RandomRun(runner, run.random, run.execution, run.down);
    longer.favoredMember = favoredMember;
    const maxTimeouts = favoredMember === undefined ? maxExtraTimeouts : maxBiasedTimeouts;
    for (let timeouts = 0; timeouts < maxTimeouts; timeouts += timeoutsPerAttempt) {
      if (limits.isReached()) return "stopped";
      longer.execution = abandonReads(longer.execution);
      if (attemptRecovery(longer, [goal]) === null)
        return favoredMember === undefined ? "time" : "luck";
    }
  }
  return "none";
}

/** Returns the reason for an UNKNOWN verdict about a suspect that more time has not helped. */
const describeUndecidedTrap = ({ run, goal }: Suspect) =>
  ({
    kind: "undecidedTrap",
    members: run.runner.rules.members.length,
    task: goal.task,
    timeouts: maxExtraTimeouts,
    ...(run.isBeforeUpgrade && { needsNoUpgrade: true }),
  }) as const;

/**
 * Lets the clients give up their pending reads, as they do when faults stop. Older servers never retry
 * a lost read, so it would stay pending forever. The model has no such action, so the result cannot be
 * recorded as a trace.
 */
function abandonReads(execution: ScheduleState): ScheduleState {
  const { members, clients, clocks, history, lastTaken, length } = execution;
  return new ScheduleState(members.map(abandonRead), clients, clocks, history, lastTaken, length);
}

/**
 * Shrinks the execution that leads into a trap, and records it. Returns null if the trap cannot be
 * confirmed.
 */
export async function shrinkAndRecord(
  { run, goal }: Suspect,
  options: SamplingOptions,
  variantSteps: VariantSteps,
  limits: Limits,
): Promise<Trace | null> {
  const runner = new ScheduleRunner(run.runner.start, variantSteps.unchecked, []);
  const original = { runner, execution: run.execution, down: run.down };

  // We first shrink with a cheap test, a failed random attempt. If the result is no longer a trap, we
  // start again and search every candidate exhaustively.
  const seemsStuck = (failure: FailingExecution): boolean => failsAgain(failure, goal, run.random);
  const isStuck = (failure: FailingExecution): boolean =>
    seemsStuck(failure) && searchRecoveryPath(failure, goal).outcome === "trap";
  for (const stillFails of [seemsStuck, isStuck]) {
    const shrunk = await shrinkFailure(original, options, stillFails, limits);
    const timeouts = shrunk.execution.nodes.map(({ timeout }) => timeout);

    // A trace is simpler if no member has to crash at its end.
    const allUp = { ...shrunk, down: [] };
    const needsNoCrash = shrunk.down.length > 0 && stillFails(allUp);
    for (const failure of needsNoCrash ? [allUp, shrunk] : [shrunk]) {
      const followed = followSchedule(failure, variantSteps.checked);
      const trace = recordTrap(followed, variantSteps, goal, timeouts);
      if (trace !== null) return trace;
    }
  }
  return null;
}

/**
 * Reports a suspect for which no recovery path was found, with a shrunk execution that leads there. No
 * search has shown that it is a trap, so the verdict is UNKNOWN, and the trace claims no violation.
 */
export async function recordSuspicion(
  suspect: Suspect,
  options: SamplingOptions,
  variantSteps: VariantSteps,
  limits: Limits,
): Promise<Finding> {
  const { doubt, trace } = await recordPathToSuspect(
    suspect,
    ["none"],
    options,
    variantSteps,
    limits,
  );
  return { ...leaveUndecided(eventuallyRecovers, doubt), trace };
}

/**
 * Reports a suspect that can recover, but only with unlikely timeouts. That violates no property, so
 * the finding allows a PASS. Its note and its trace let the user judge whether so long an outage
 * matters.
 */
export async function recordUnlikelyRecovery(
  suspect: Suspect,
  options: SamplingOptions,
  variantSteps: VariantSteps,
  limits: Limits,
): Promise<Finding> {
  const { trace } = await recordPathToSuspect(
    suspect,
    ["luck", "none"],
    options,
    variantSteps,
    limits,
  );
  const note = `a random run was stuck for ${maxExtraTimeouts} timeouts, and only a rare choice of timeouts freed it`;
  return { ...leaveUndecided(eventuallyRecovers, { kind: "sampled" }), notes: [note], trace };
}

/**
 * Shrinks the execution that leads to a suspect, and records it as a trace that claims no violation.
 *
 * @param stuckOutcomes - A shorter execution is kept only if {@link prolongAttempt} returns one of
 *   these for it.
 */
async function recordPathToSuspect(
  { run, goal }: Suspect,
  stuckOutcomes: readonly RecoveredBy[],
  options: SamplingOptions,
  variantSteps: VariantSteps,
  limits: Limits,
) {
  const toSuspect = ({ runner, execution, down }: FailingExecution): Suspect => ({
    run: new RandomRun(runner, run.random, execution, down),
    goal,
  });
  let longAttempts = 0;
  const seemsStuck = (failure: FailingExecution): boolean => failsAgain(failure, goal, run.random);
  function staysStuck(failure: FailingExecution): boolean {
    if (longAttempts === maxLongAttemptsWhileShrinking || !seemsStuck(failure)) return false;
    longAttempts += 1;
    return stuckOutcomes.includes(prolongAttempt(toSuspect(failure), variantSteps, limits));
  }
  const runner = new ScheduleRunner(run.runner.start, variantSteps.unchecked, []);
  const original = { runner, execution: run.execution, down: run.down };
  // Shrink with the cheap, short attempts first, and use the long ones only if the result recovers.
  let shrunk = await shrinkFailure(original, options, seemsStuck, limits);
  if (!staysStuck(shrunk)) shrunk = await shrinkFailure(original, options, staysStuck, limits);

  const doubt = describeUndecidedTrap(toSuspect(shrunk));
  const followed = followSchedule(shrunk, variantSteps.checked);
  const claim = { kind: "walk", property: eventuallyRecovers.name } as const;
  const trace = recordFollowed(followed, { claim, reason: describeReason(doubt) }, variantSteps);
  return { doubt, trace };
}

/** Tests whether a new attempt from the end of an execution misses the same goal. */
function failsAgain(failure: FailingExecution, goal: RecoveryGoal, random: Random): boolean {
  const { runner, execution, down } = failure;
  const run = new RandomRun(runner, random, execution, down);
  if (goal === transferGoal)
    return isReadyForTransfer(failure) && attemptRecovery(run, [goal]) === goal;

  // Blame a request only in a healthy cluster, which has nothing else left to commit.
  if (goal.request !== undefined && !isCaughtUp(run.listMembers(), runner.quorum)) return false;
  return attemptRecovery(run) === goal;
}

/** Tests whether a cluster is healthy, and must be able to transfer its leadership. */
export function isReadyForTransfer({ runner, execution, down }: FailingExecution): boolean {
  // With a shorter timeout, the leader changes by itself, which would look like a successful transfer.
  if (runner.rules.electionTick < minStableElectionTick) return false;
  const members = listMembers(execution, down);
  return isCaughtUp(members, runner.quorum) && !transferGoal.isMet!(members, runner.quorum);
}
