/**
 * Follows up on a *suspect*: a state from which a random attempt has failed to reach a goal (see
 * trap-search.ts). For example, no leader was elected in 16 timeouts. That is either bad luck, which a
 * search or a longer attempt shows, or a trap, for which the user needs a short trace.
 */

import type { Trace } from "#traces/format/documents.ts";
import { searchWayOut } from "#checker/core/exhaustive/progress/trap.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import { isCaughtUp, transferGoal, type RecoveryGoal } from "#checker/core/properties/recovery.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import type { Dice } from "#checker/methods/dice.ts";
import { ScheduleRunner } from "#checker/methods/sampling/runner.ts";
import { ScheduleState } from "#checker/methods/sampling/schedule.ts";
import type { Failure } from "#checker/methods/sampling/shrinking/candidate.ts";
import { shrinkFailure } from "#checker/methods/sampling/shrinking/shrink.ts";
import type { SamplingOptions } from "#checker/methods/sampling/starts.ts";
import { followSchedule } from "#checker/methods/sampling/trace.ts";
import { attemptRecovery, timeoutsPerAttempt } from "./attempt.ts";
import { minStableElectionTick } from "./livelocks.ts";
import { listMembers, RandomRun } from "./random-run.ts";
import { recordTrap } from "./record-trap.ts";

export interface Suspect {
  /** A run that has ended in a state in which the cluster owes the goal. */
  readonly run: RandomRun;
  readonly goal: RecoveryGoal;
}

/** The further election timeouts that a suspect gets, if no search can tell whether it is trapped. */
const maxProlongation = 256;
/** The same for each attempt in which one member has all the luck. It gains a term in about three timeouts. */
const maxLuckyProlongation = 64;

/** The size of a search grows with the combinations of the running members' timers. */
export const estimateStates = ({ run: { runner, down } }: Suspect): number =>
  (2 * runner.rules.electionTick) ** (runner.rules.members.length - down.length);

export const searchSuspect = ({ run, goal }: Suspect) =>
  searchWayOut(run.runner.start.setup, run.listMembers(), goal);

/**
 * Returns null if more time or more luck shows a way out, and otherwise why a trap is still suspected.
 *
 * Any way out refutes a trap, however unlikely it is. For example, without PreVote a member must overtake the
 * term of a voter that campaigns on its own. With fair timeouts, that race can last for any length of time.
 */
export async function prolongAttempt(
  { run, goal }: Suspect,
  steps: VariantSteps,
  limits: Limits,
): Promise<Reason | null> {
  const runner = new ScheduleRunner(run.runner.start, steps.unchecked, []);
  const attempts = [
    { luckyMember: undefined, maxTimeouts: maxProlongation },
    ...run.listRunning().map(({ id }) => ({ luckyMember: id, maxTimeouts: maxLuckyProlongation })),
  ];

  let longest = 0;
  for (const { luckyMember, maxTimeouts } of attempts) {
    const longer = new RandomRun(runner, run.dice, run.execution, run.down);
    longer.luckyMember = luckyMember;
    let timeouts = 0;
    do {
      longer.execution = abandonReads(longer.execution);
      if (attemptRecovery(longer, [goal]) === null) return null;
      timeouts += timeoutsPerAttempt;
    } while (timeouts < maxTimeouts && (await limits.poll()) === null);
    longest = Math.max(longest, timeouts);
  }
  const members = runner.rules.members.length;
  const blame = run.isBeforeUpgrade && { needsNoUpgrade: true };
  return { kind: "undecidedTrap", members, task: goal.task, timeouts: longest, ...blame };
}

/**
 * Lets clients give up on their pending reads, as they do when faults stop, since older servers never
 * repeat a lost request. That is no action, so the execution can no longer be recorded.
 */
function abandonReads(execution: ScheduleState): ScheduleState {
  const { nodes, reads, history, lastTaken, length } = execution;
  if (reads === null) return execution;
  const loops = reads.loops.map((loop) => loop && { count: loop.count, waiting: [] });
  return new ScheduleState(nodes, { ...reads, loops }, history, lastTaken, length);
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
  const seemsStuck = (failure: Failure): boolean => failsAgain(failure, goal, run.dice);
  const isStuck = (failure: Failure): boolean => seemsStuck(failure) && isTrap(failure, goal);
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

/** Tests whether a new attempt from the end of an execution misses the same goal. */
function failsAgain(failure: Failure, goal: RecoveryGoal, dice: Dice): boolean {
  const { runner, execution, down } = failure;
  const run = new RandomRun(runner, dice, execution, down);
  if (goal === transferGoal)
    return isReadyForTransfer(failure) && attemptRecovery(run, [goal]) === goal;

  // A request is suspected only in a healthy cluster, which has nothing else left to commit.
  if (goal.request !== undefined && !isCaughtUp(run.listMembers(), runner.quorum)) return false;
  return attemptRecovery(run) === goal;
}

const isTrap = ({ runner, execution, down }: Failure, goal: RecoveryGoal): boolean =>
  searchWayOut(runner.start.setup, listMembers(execution, down), goal).outcome === "trap";

/** Tests whether a cluster is healthy, and owes a transfer of its leadership. */
export function isReadyForTransfer({ runner, execution, down }: Failure): boolean {
  // With a shorter timeout, leaders change by themselves, which would count as a way out.
  if (runner.rules.electionTick < minStableElectionTick) return false;
  const members = listMembers(execution, down);
  return isCaughtUp(members, runner.quorum) && !transferGoal.isMet!(members, runner.quorum);
}
