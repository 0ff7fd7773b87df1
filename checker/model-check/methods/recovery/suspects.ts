/**
 * Follows up on a *suspect*: a state from which a random attempt has failed to reach a goal (see
 * trap-search.ts). For example, no leader was elected in 16 timeouts. That is either bad luck, which a
 * search or a longer attempt shows, or a trap, for which the user needs a short trace.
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

/** The further election timeouts that a suspect gets, unless a search shows that it is trapped. */
const maxProlongation = 256;
/** The same for each attempt in which one member has all the luck. It gains a term in about three timeouts. */
const maxLuckyProlongation = 64;
/** With seven members, a prolongation for every candidate of shrinking would take minutes. */
const maxShrinkingProlongations = 100;

/** The size of a search grows with the combinations of the running members' timers. */
export const estimateStates = ({ run: { runner, down } }: Suspect): number =>
  (2 * runner.rules.electionTick) ** (runner.rules.members.length - down.length);

export const searchWayOutOf = ({ runner, execution, down }: FailingExecution, goal: RecoveryGoal) =>
  searchWayOut(runner.start.setup, listMembers(execution, down), goal);

/** What it has taken to reach a goal. "stopped" means that a limit of the check has ended the attempts. */
type WayOut = "time" | "luck" | "none" | "stopped";

/**
 * Gives a suspect more time, and then lets each member in turn have all the luck.
 *
 * Any way out refutes a trap, however unlikely it is. For example, without PreVote a member must overtake the
 * term of a voter that campaigns on its own. With fair timeouts, that race can last for any length of time.
 */
export function prolongAttempt(
  { run, goal }: Suspect,
  steps: VariantSteps,
  limits: Limits,
): WayOut {
  const runner = new ScheduleRunner(run.runner.start, steps.unchecked, []);
  for (const luckyMember of [undefined, ...run.listRunning().map(({ id }) => id)]) {
    const longer = new RandomRun(runner, run.random, run.execution, run.down);
    longer.luckyMember = luckyMember;
    const maxTimeouts = luckyMember === undefined ? maxProlongation : maxLuckyProlongation;
    for (let timeouts = 0; timeouts < maxTimeouts; timeouts += timeoutsPerAttempt) {
      if (limits.isReached()) return "stopped";
      longer.execution = abandonReads(longer.execution);
      if (attemptRecovery(longer, [goal]) === null)
        return luckyMember === undefined ? "time" : "luck";
    }
  }
  return "none";
}

/** Returns the reason for doubt about a suspect that more time has not helped. */
const suspectTrap = ({ run, goal }: Suspect) =>
  ({
    kind: "undecidedTrap",
    members: run.runner.rules.members.length,
    task: goal.task,
    timeouts: maxProlongation,
    ...(run.isBeforeUpgrade && { needsNoUpgrade: true }),
  }) as const;

/**
 * Lets clients give up on their pending reads, as they do when faults stop, since older servers never
 * repeat a lost request. That is no action, so the execution can no longer be recorded.
 */
function abandonReads(execution: ScheduleState): ScheduleState {
  const { members, clients, clocks, history, lastTaken, length } = execution;
  return new ScheduleState(members.map(abandonRead), clients, clocks, history, lastTaken, length);
}

/** Shortens the way into a trap, and records it. Returns null if no trace ends in a trap. */
export async function shrinkAndRecord(
  { run, goal }: Suspect,
  options: SamplingOptions,
  variantSteps: VariantSteps,
  limits: Limits,
): Promise<Trace | null> {
  const runner = new ScheduleRunner(run.runner.start, variantSteps.unchecked, []);
  const original = { runner, execution: run.execution, down: run.down };

  // A failed attempt first stands in for the search, which costs far more. If shrinking has lost the
  // trap that way, it starts again and searches every candidate.
  const seemsStuck = (failure: FailingExecution): boolean => failsAgain(failure, goal, run.random);
  const isStuck = (failure: FailingExecution): boolean =>
    seemsStuck(failure) && searchWayOutOf(failure, goal).outcome === "trap";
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
 * Shortens the way into a suspect from which neither time nor luck has found a way out. The result is such
 * a suspect too. No search has shown it to be a trap, so its trace claims nothing.
 */
export async function recordSuspicion(
  suspect: Suspect,
  options: SamplingOptions,
  variantSteps: VariantSteps,
  limits: Limits,
): Promise<Finding> {
  const { doubt, trace } = await recordWayIn(suspect, ["none"], options, variantSteps, limits);
  return { ...leaveUndecided(eventuallyRecovers, doubt), trace };
}

/**
 * Shortens the way into a suspect that has a way out, but which more time has not helped. That violates nothing,
 * so the finding allows a PASS. Its note and its trace let the user judge whether so long an outage matters.
 */
export async function recordLuckyRecovery(
  suspect: Suspect,
  options: SamplingOptions,
  variantSteps: VariantSteps,
  limits: Limits,
): Promise<Finding> {
  const { trace } = await recordWayIn(suspect, ["luck", "none"], options, variantSteps, limits);
  const note = `a random run was stuck for ${maxProlongation} timeouts, and only a rare choice of timeouts freed it`;
  return { ...leaveUndecided(eventuallyRecovers, { kind: "sampled" }), notes: [note], trace };
}

/** @param stuckOutcomes - A shorter execution is kept only if {@link prolongAttempt} gives it one of these. */
async function recordWayIn(
  { run, goal }: Suspect,
  stuckOutcomes: readonly WayOut[],
  options: SamplingOptions,
  variantSteps: VariantSteps,
  limits: Limits,
) {
  const toSuspect = ({ runner, execution, down }: FailingExecution): Suspect => ({
    run: new RandomRun(runner, run.random, execution, down),
    goal,
  });
  let prolongations = 0;
  const seemsStuck = (failure: FailingExecution): boolean => failsAgain(failure, goal, run.random);
  function staysStuck(failure: FailingExecution): boolean {
    if (prolongations === maxShrinkingProlongations || !seemsStuck(failure)) return false;
    prolongations += 1;
    return stuckOutcomes.includes(prolongAttempt(toSuspect(failure), variantSteps, limits));
  }
  const runner = new ScheduleRunner(run.runner.start, variantSteps.unchecked, []);
  const original = { runner, execution: run.execution, down: run.down };
  // As for a trap, a short attempt first stands in for the long ones.
  let shrunk = await shrinkFailure(original, options, seemsStuck, limits);
  if (!staysStuck(shrunk)) shrunk = await shrinkFailure(original, options, staysStuck, limits);

  const doubt = suspectTrap(toSuspect(shrunk));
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

  // A request is suspected only in a healthy cluster, which has nothing else left to commit.
  if (goal.request !== undefined && !isCaughtUp(run.listMembers(), runner.quorum)) return false;
  return attemptRecovery(run) === goal;
}

/** Tests whether a cluster is healthy, and must be able to transfer its leadership. */
export function isReadyForTransfer({ runner, execution, down }: FailingExecution): boolean {
  // With a shorter timeout, leaders change by themselves, which would count as a way out.
  if (runner.rules.electionTick < minStableElectionTick) return false;
  const members = listMembers(execution, down);
  return isCaughtUp(members, runner.quorum) && !transferGoal.isMet!(members, runner.quorum);
}
