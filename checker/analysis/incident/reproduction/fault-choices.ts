/**
 * Lists the faults that may begin now. No line says that a member crashed, was paused or was partitioned, so
 * each fault is inferred from a silence:
 *
 *     a crash        the member's process logs nothing more
 *     a pause        it logs more, but not the campaign or the step-down that its timer would cause
 *     a partition    it campaigns or steps down, but no peer logs its messages
 *
 * A fault is offered only if the pending lines leave room for it. These rules are heuristics. They can
 * make the search miss a trace, but cannot cause a false match.
 */

import { noNode } from "#model/raft/ids.ts";
import { costs, type Choice } from "./choice.ts";
import { toMemberIndex, toNodeId, type MemberIndex } from "./segments.ts";
import { isUpAndUnpaused, type GuidedExecution } from "./guided-execution.ts";
import { replicateTo } from "./forced-steps.ts";
import { mustTimeOut } from "./tick-choices.ts";

export function listFaultChoices(execution: GuidedExecution, member: MemberIndex): Choice[] {
  const state = execution.members[member]!;
  if (!isUpAndUnpaused(state)) return [];
  if (state.node.role === "leader") return listLeaderFaults(execution, member);
  return [...listFollowerStops(execution, member), ...listFollowerPartitions(execution, member)];
}

interface Fault {
  readonly kind: "crash" | "isolate" | "pause";
  readonly cost: number;
  readonly targets: readonly MemberIndex[];
  /** The members that can get no more client writes after the fault. The default is its targets. */
  readonly cutOff?: readonly MemberIndex[];
}

const toChoice = ({ kind, cost, targets, cutOff = targets }: Fault): Choice => ({
  cost,
  take: (next) => {
    replicateTo(next, cutOff);
    return targets.every((member) => next.take(member, kind));
  },
});

/**
 * The shortest partitions that are tried, in ticks. The values are tuned, and not derived. The search
 * explains a shorter silence by late or lost messages.
 */
const minPartitionTicks = { withLeader: 4, withoutLeader: 3 };

/** Tests whether no line shows a message from or to a member for long enough to call it a partition. */
function mayIsolate(execution: GuidedExecution, member: MemberIndex): boolean {
  const { isolated, node } = execution.members[member]!;
  if (isolated) return false;
  const contact = execution.context.lookAhead.findNextContact(execution.time, member);
  if (contact === undefined) return true;

  const minTicks =
    node.lead === noNode ? minPartitionTicks.withoutLeader : minPartitionTicks.withLeader;
  return execution.countTicksUntil(member, contact).most >= minTicks;
}

// Followers and candidates

/** A pause can explain any late timeout, so it must remain the exception. */
const maxFollowerPauses = 2;

/** A follower stops at the last moment: when its next tick would contradict its log. */
function listFollowerStops(execution: GuidedExecution, member: MemberIndex): Choice[] {
  if (!mustTimeOut(execution, member) && !outlastsLeader(execution, member)) return [];

  const targets = [member];
  if (execution.mayHaveExited(member))
    return [toChoice({ kind: "crash", cost: costs.fault, targets })];

  // A server that starts slowly does not tick yet, which looks like a pause.
  const mayPause =
    !execution.hasLog(member) ||
    execution.context.lookAhead.isStarting(execution.time, member) ||
    execution.followerPauses < maxFollowerPauses;
  return mayPause ? [toChoice({ kind: "pause", cost: costs.unlikelyFault, targets })] : [];
}

/** A member that still has its lease after its leader has stepped down has not ticked meanwhile. */
function outlastsLeader(execution: GuidedExecution, member: MemberIndex): boolean {
  const { lead } = execution.members[member]!.node;
  return (
    lead !== noNode &&
    execution.getNextLine(member)?.kind === "leaseNotExpired" &&
    execution.getNextLine(toMemberIndex(lead))?.kind === "quorumNotActive"
  );
}

function listFollowerPartitions(execution: GuidedExecution, member: MemberIndex): Choice[] {
  // A partition explains nothing unless a leader sends heartbeats, or messages are already being lost.
  const hasMessagesToLose =
    execution.faultyLinks.length > 0 ||
    execution.members.some(
      (peer) => peer.node.role === "leader" && isUpAndUnpaused(peer) && !peer.isolated,
    );
  if (!hasMessagesToLose || !mayIsolate(execution, member) || !seemsPartitioned(execution, member))
    return [];
  return [toChoice({ kind: "isolate", cost: costs.partition, targets: [member] })];
}

/** Tests whether a follower stays without a leader, or is about to campaign without being heard. */
function seemsPartitioned(execution: GuidedExecution, member: MemberIndex): boolean {
  const { members, time, context } = execution;
  const deadline = execution.findDeadline(member);
  if (!execution.hasLog(member))
    return deadline !== null && deadline.campaigns > 0 && deadline.spareTicks <= 1;

  const follower = members[member]!;
  if (follower.node.lead === noNode) return !execution.mayHaveExited(member);
  if (execution.getNextLine(member)?.kind !== "startingElection") return false;

  // Had its requests arrived, a peer would have logged them within a tick.
  const contact = context.lookAhead.findNextContact(time, member);
  const campaignTicks = execution.countTicksUntil(member).fewest;
  const isUnheard =
    contact === undefined || execution.countTicksUntil(member, contact).fewest > campaignTicks + 1;
  return isUnheard && context.deadlines.canLoseLeader(time, follower);
}

// Leaders

/** Lists the faults that take a leader's quorum, and then those that silence the leader itself. */
function listLeaderFaults(execution: GuidedExecution, leader: MemberIndex): Choice[] {
  const { members, time, context } = execution;
  const followers = [...members.keys()].filter(
    (i) => i !== leader && follows(execution, i, leader),
  );
  const exiting = followers.filter((i) => execution.hasLog(i) && execution.mayHaveExited(i));

  const faults: Fault[] = [];
  if (isAboutToLoseQuorum(execution, leader) && exiting.length > 0)
    faults.push({ kind: "crash", cost: costs.fault, targets: exiting });

  // A follower that would time out before its log does must be paused too. That is tried for one follower
  // at most, and only among three or more.
  const tooEarly = followers.filter(
    (i) => !context.deadlines.canLoseLeader(time, members[i]!),
  ).length;
  const maxTooEarly = followers.length >= 3 ? 1 : 0;
  if (tooEarly <= maxTooEarly) {
    for (const fault of listWaysToSilence(execution, leader, exiting))
      faults.push({ ...fault, cost: fault.cost + tooEarly * costs.lastResort });
  }
  return faults.map(toChoice);
}

function follows({ members }: GuidedExecution, member: MemberIndex, leader: MemberIndex): boolean {
  const state = members[member]!;
  return isUpAndUnpaused(state) && !state.isolated && state.node.lead === toNodeId(leader);
}

/** A leader steps down one to two election timeouts after it last heard from a quorum. */
const isAboutToLoseQuorum = (execution: GuidedExecution, leader: MemberIndex): boolean =>
  execution.getNextLine(leader)?.kind === "quorumNotActive" &&
  execution.countTicksUntil(leader).fewest <= 2 * execution.context.scenario.electionTick;

/** @param exiting - The followers whose logs end too. If the leader crashes, they crash with it. */
function listWaysToSilence(
  execution: GuidedExecution,
  leader: MemberIndex,
  exiting: readonly MemberIndex[],
): Fault[] {
  const { members, time, context } = execution;
  const everyone = [...members.keys()];
  if (outlastsSplit(execution, leader)) return [];
  if (execution.mayHaveExited(leader))
    return [{ kind: "crash", cost: costs.fault, targets: [leader, ...exiting], cutOff: everyone }];

  const alone = { targets: [leader], cutOff: everyone.filter((i) => i !== leader) };
  // A leader that steps down on time has kept ticking, so it was not paused.
  if (isAboutToLoseQuorum(execution, leader))
    return mayIsolate(execution, leader)
      ? [{ kind: "isolate", cost: costs.partition, ...alone }]
      : [];

  const pause: Fault = { kind: "pause", cost: costOfLeaderPause(execution, leader), ...alone };
  if (execution.hasLog(leader) || !mayIsolate(execution, leader)) return [pause];

  // Without its log, the step-down would not be seen. A later campaign suggests that there was one.
  const hasToCampaign = context.deadlines.hasToCampaign(time, members[leader]!, members);
  const cost = hasToCampaign ? costs.fault : costs.unlikelyFault;
  return [{ kind: "isolate", cost, ...alone }, pause];
}

/**
 * Tests whether a leader survives a split of the network: it logs no election line, and its followers
 * hear from it again later. No fault of the leader is needed then.
 */
const outlastsSplit = (execution: GuidedExecution, leader: MemberIndex): boolean =>
  execution.context.split.size > 0 &&
  execution.getNextLine(leader) === undefined &&
  execution.context.lookAhead.findNextContact(execution.time, leader) !== undefined;

/** A pause fits best if it outlasts an election timeout, and the leader's next line needs no tick. */
function costOfLeaderPause(execution: GuidedExecution, leader: MemberIndex): number {
  const deadline = execution.findDeadline(leader);
  if (deadline === null) return costs.unlikelyFault;

  const silentTicks = execution.countTicksUntil(leader, deadline.line).most;
  if (silentTicks <= execution.context.scenario.electionTick) return costs.lastResort;
  return deadline.neededTicks === 0 ? costs.fault : costs.unlikelyFault;
}
