/**
 * Lists the choices that end a fault, and the leadership transfers. Each is offered only when a pending
 * line calls for it, and so is free. A restart, for example, is offered when "newRaft" is the member's
 * next line, and is due.
 */

import { noNode } from "#model/raft/ids.ts";
import { costs, type Choice } from "./choice.ts";
import { toNodeId, type MemberIndex } from "./segments.ts";
import { isUpAndUnpaused, type GuidedExecution } from "./guided-execution.ts";
import { replicateTo, runToQuiescence } from "./forced-steps.ts";

export const listRecoveries = (execution: GuidedExecution, member: MemberIndex): Choice[] => [
  ...listRestarts(execution, member),
  ...listResumptions(execution, member),
  ...listTickAdvances(execution, member),
  ...listTransfers(execution, member),
  ...listHeals(execution, member),
];

const free = (take: Choice["take"]): Choice => ({ cost: costs.free, take });

/** A member that is still up in the execution must have crashed unnoticed, and does so first. */
function listRestarts(execution: GuidedExecution, member: MemberIndex): Choice[] {
  const { members, time, context } = execution;
  if (execution.getNextLine(member)?.restart === undefined) return [];
  if (context.timing.waitFor(time, { member, index: time.cursors[member]! }, 0) === null) return [];

  const { up, paused } = members[member]!;
  function restart(next: GuidedExecution): boolean {
    if (paused !== undefined) next.take(member, "resume");
    if (up) {
      replicateTo(next, [member]);
      if (!next.take(member, "crash")) return false;
    }
    return next.take(member, "restart");
  }
  return [free(restart)];
}

/** A paused member resumes just in time for the ticks that its deadline needs. */
function listResumptions(execution: GuidedExecution, member: MemberIndex): Choice[] {
  const { members, time, context } = execution;
  if (members[member]!.paused === undefined) return [];
  const deadline = execution.findDeadline(member);
  if (deadline === null) return [];
  const resumedAt = context.timing.waitFor(time, deadline.line, deadline.neededTicks);
  if (resumedAt === null) return [];

  const resume = (next: GuidedExecution): boolean => {
    next.time = resumedAt;
    return next.take(member, "resume");
  };
  // A member whose disk stalls handles messages without ticking, and so keeps its lease. We model that
  // by resuming it for one delivery, and pausing it again.
  const respondWithoutTicking = (next: GuidedExecution): boolean => {
    resume(next);
    runToQuiescence(next);
    const hasPrinted = next.time.cursors[member]! > time.cursors[member]!;
    return hasPrinted && next.take(member, "pause");
  };

  const needsNoTick =
    deadline.neededTicks <= 0 && execution.getNextLine(member)?.kind === "leaseNotExpired";
  return needsNoTick ? [free(resume), free(respondWithoutTicking)] : [free(resume)];
}

/** A restarted member advances its election timer once its peers have connected. */
function listTickAdvances(execution: GuidedExecution, member: MemberIndex): Choice[] {
  const state = execution.members[member]!;
  if (!isUpAndUnpaused(state) || state.pendingAdvanceTicks === 0 || state.isolated) return [];

  const choices = [
    free((next) => advanceTimer(next, member, { mayExpire: execution.hasLog(member) })),
  ];
  // The campaign may also come from an ordinary tick soon after the advance.
  if (execution.getNextLine(member)?.kind === "startingElection")
    choices.push(free((next) => advanceTimer(next, member, { mayExpire: false })));
  return choices;
}

function advanceTimer(
  execution: GuidedExecution,
  member: MemberIndex,
  { mayExpire }: { readonly mayExpire: boolean },
): boolean {
  if (!execution.take(member, "peersConnect")) return false;
  while (execution.members[member]!.advancing) {
    const hasExpired = mayExpire && execution.take(member, "advance", { fires: true });
    if (!hasExpired && !execution.take(member, "advance", { fires: false })) return false;
  }
  return true;
}

function listTransfers({ members, time, context }: GuidedExecution, member: MemberIndex): Choice[] {
  const leader = members[member]!;
  if (leader.node.role !== "leader" || leader.node.leadTransferee !== noNode) return [];
  const transfer = context.lookAhead.findTransfer(time, leader);
  if (transfer === null) return [];
  const dueAt = context.timing.waitFor(time, transfer.line, 0);
  if (dueAt === null) return [];

  return [
    free((next) => {
      next.time = dueAt;
      // A leader accepts no writes during a transfer.
      replicateTo(next, [...members.keys()]);
      return next.take(member, "transfer", { to: toNodeId(transfer.to) });
    }),
  ];
}

/**
 * Ends a partition just before a line shows contact. If some log is missing, there may have been earlier
 * contact that no line shows, so it may also end up to two election timeouts before.
 */
function listHeals(execution: GuidedExecution, member: MemberIndex): Choice[] {
  const { members, time, context } = execution;
  if (!members[member]!.isolated) return [];
  const contact = context.lookAhead.findNextContact(time, member);
  if (contact === undefined) return [];

  const heal = (next: GuidedExecution) => next.take(member, "heal");
  const ticksLeft = execution.countTicksUntil(member, contact).fewest;
  if (ticksLeft <= 1) return [free(heal)];

  const isLogMissing = members.some((_, i) => !execution.hasLog(i));
  const mayHealEarly = isLogMissing && ticksLeft <= 2 * context.scenario.electionTick;
  return mayHealEarly ? [{ cost: costs.earlyHeal, take: heal }] : [];
}
