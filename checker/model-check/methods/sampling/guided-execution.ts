/**
 * Runs one execution of the random search, and steers it toward a violation.
 *
 * The execution is a sequence of random operations, such as an election or a write that reaches only
 * some members (nemesis/moves.ts). A bug often leaves damage that violates nothing yet, and that the
 * next operation would repair. So between operations we run *trials*: short continuations, on a copy of
 * the execution, that would expose such damage (trials.ts). For example:
 *
 *     resume     a saved state, in which follower b has acknowledged an entry that it lacks
 *     operation  leader a gets the acknowledgment, and commits the entry
 *     trial      b is elected without the entry, which violates LeaderCompleteness
 *
 * A `ModelNemesis` holds an execution. Each function named try… returns the copy that violates an
 * invariant, or null if its trials find nothing.
 */

import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import type { Message } from "#model/raft/message.ts";
import type { ExecutionSource } from "./execution-source.ts";
import { exchangeWithFaults } from "./nemesis/deliveries.ts";
import { commitWithout } from "./nemesis/election-moves.ts";
import { pickGroup } from "./nemesis/groups.ts";
import { pickOperationCount, runRandomOperation } from "./nemesis/moves.ts";
import type { ModelNemesis } from "./nemesis/nemesis.ts";
import { isRare } from "./nemesis/network.ts";
import { deliverAndFollowUp, tryElections, tryMinorityRead, tryStaleRead } from "./trials.ts";

const maxOperationsAfterResuming = 7;

/** The most old messages that are tried before each operation. */
const maxLateTrials = 3;

/** Returns the first trial that violates an invariant, or else the execution itself. */
export function runGuidedExecution(source: ExecutionSource): ModelNemesis {
  const { random, riskyStates, unusualStates } = source;
  // Usually resume a saved state, either a risky or an unusual one.
  const saved =
    riskyStates.size > 0 && random.chance(evenChancePercent) ? riskyStates : unusualStates;
  const resumes = saved.size > 0 && random.chance(highChancePercent);
  const nemesis = resumes ? source.resume(saved) : source.beginExecution();

  const violating = tryElections(nemesis, source.observe);
  if (violating !== null) return violating;
  finishInterruptedOperation(nemesis);

  const operationCount = resumes
    ? 1 + random.drawInteger(maxOperationsAfterResuming)
    : pickOperationCount(random);
  return runOperationsWithTrials(source, nemesis, operationCount);
}

/**
 * A state is saved in the middle of an operation, right after the interesting action. This decides at
 * random what happens to the messages that were still pending then.
 */
function finishInterruptedOperation(nemesis: ModelNemesis): void {
  const { random, network, execution } = nemesis;
  const last = execution.lastTaken?.action;
  if (last === undefined) return;

  if (random.chance(lowChancePercent)) {
    // Delay the messages to one member until the others have elected a new leader.
    const leftOut = network.pending.find(isRare)?.to ?? last.member;
    commitWithout(nemesis, leftOut);
  } else if (random.chance(highChancePercent)) {
    // The messages reach a random group. A reply usually reaches the member that asked for it.
    const sender =
      last.kind === "deliver" && random.chance(highChancePercent) ? [last.message.from] : [];
    exchangeWithFaults(nemesis, [...pickGroup(nemesis, last.member), ...sender]);
  }
}

function runOperationsWithTrials(
  source: ExecutionSource,
  nemesis: ModelNemesis,
  operationCount: number,
): ModelNemesis {
  for (let taken = 0; nemesis.execution.violated === null; taken += 1) {
    // These trials examine every state, including the one after the last operation.
    const violating = tryElections(nemesis, source.observe) ?? tryReads(source, nemesis);
    source.saveIfRisky(nemesis);
    if (violating !== null) return violating;
    if (taken === operationCount) break;

    // The messages that the previous operation did not deliver now count as delayed.
    nemesis.network.delayPending();
    const violatingLate = tryLateMessages(source, nemesis);
    if (violatingLate !== null) return violatingLate;

    runRandomOperation(nemesis);
  }
  return nemesis;
}

function tryReads(
  { observe, watcher }: ExecutionSource,
  nemesis: ModelNemesis,
): ModelNemesis | null {
  const violating = tryStaleRead(nemesis, observe);
  if (violating !== null) return violating;
  // The second trial would waste steps on a variant that serves reads just as its base does.
  return watcher.hasChangedRead ? tryMinorityRead(nemesis, observe) : null;
}

/** Delivers a few old messages that the variant may mishandle, each in a trial of its own. */
function tryLateMessages(source: ExecutionSource, nemesis: ModelNemesis): ModelNemesis | null {
  const untried = source.unusualStates.listPromisingMessages(nemesis);
  for (let i = 0; i < maxLateTrials && untried.length > 0; i += 1) {
    const violating = tryLateMessage(source, nemesis, source.random.take(untried));
    if (violating !== null) return violating;
  }
  return null;
}

function tryLateMessage(
  source: ExecutionSource,
  nemesis: ModelNemesis,
  message: Message,
): ModelNemesis | null {
  const differingBefore = source.watcher.changedSteps;
  const hasDifferedFromBase = () => source.watcher.changedSteps > differingBefore;

  const trial = nemesis.fork(source.observeAndSave);
  deliverAndFollowUp(trial, message, hasDifferedFromBase);
  if (trial.execution.violated !== null) return trial;
  if (!hasDifferedFromBase()) return null;

  // The variant handled the message differently from its base, so see whether an election exposes any
  // damage.
  source.saveIfRisky(trial);
  return tryElections(trial, source.observe);
}
