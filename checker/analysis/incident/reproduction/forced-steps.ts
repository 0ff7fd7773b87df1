/**
 * Takes the steps that the guided search does not branch on. Trying every order of deliveries would
 * never get through a long outage. So after each choice, the execution runs to quiescence:
 *
 * - It delivers every message that fits the logs.
 * - It makes the client writes that the logged indexes require (client-writes.ts).
 * - A message that does not fit waits if a later line shows its arrival. Otherwise, it is lost.
 *
 * A message that prints no line can still contradict a later line. For example, a heartbeat must not
 * reset the timer of a member whose log shows a campaign three ticks from now.
 */

import { dequeueMessage } from "#model/cluster/inbox.ts";
import type { Member } from "#model/cluster/member.ts";
import {
  createTransitionFromRaftStep,
  createTransitionWithoutRaftStep,
  type ModelMemberTransition,
} from "#model/cluster/member-transition.ts";
import { memoizeByObject } from "#model/memoize.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import { writeOne } from "./client-writes.ts";
import { toMemberIndex, type MemberIndex } from "./segments.ts";
import { electionLineKinds } from "./expected-lines.ts";
import { isUpAndUnpaused, type GuidedExecution } from "./guided-execution.ts";
import { isAheadOf } from "./initial-logs.ts";
import { crossesSplit } from "./split-network.ts";
import type { ExecutionTime } from "./timing.ts";

/** Takes all steps that need no choice, but none after the last line. */
export function runToQuiescence(execution: GuidedExecution): void {
  while (!execution.isComplete && !execution.context.limits.isReached()) {
    // Silent steps come first, since they build the Raft logs that the next lines will show.
    const hasStepped =
      deliverOne(execution, "silent") ||
      loseAppendAtSplit(execution) ||
      writeOne(execution) ||
      deliverOne(execution, "printing") ||
      crashOne(execution);
    if (hasStepped) continue;

    for (const [i, member] of execution.members.entries()) {
      if (isUpAndUnpaused(member)) holdOrLoseInbox(execution, i);
    }
    return;
  }
}

/** Makes and replicates the client writes that members still need, before a fault cuts them off. */
export function replicateTo(
  execution: GuidedExecution,
  aboutToBeCutOff: readonly MemberIndex[],
): void {
  while (!execution.context.limits.isReached() && writeOne(execution, aboutToBeCutOff)) {
    while (deliverOne(execution, "silent"));
  }
}

/** The deliveries that have been computed for a member, by position in its inbox. */
const cachedDeliveriesOf = memoizeByObject<Member, ModelMemberTransition[]>(() => []);

/** Delivers a message that prints lines, or one that prints none. Returns false if none fits. */
function deliverOne(execution: GuidedExecution, wanted: "printing" | "silent"): boolean {
  for (const [i, member] of execution.members.entries()) {
    if (!isUpAndUnpaused(member)) continue;
    const cache = cachedDeliveriesOf(member);

    // A member's messages may be delivered in any order, as etcd's streams allow.
    for (const [position, { message }] of member.inbox.entries()) {
      const delivery = (cache[position] ??= computeDelivery(execution, member, position));
      const isPrinting =
        execution.hasLog(i) && delivery.events.some(({ kind }) => electionLineKinds.has(kind));
      if (isPrinting !== (wanted === "printing")) continue;
      if (!isPrinting && spoilsLaterLine(execution, i, message, delivery)) continue;
      if (!execution.apply(i, delivery)) continue;

      execution.faultyLinks = execution.faultyLinks.filter((link) => link !== nameLink(message));
      return true;
    }
  }
  return false;
}

function computeDelivery(
  { context }: GuidedExecution,
  member: Member,
  position: number,
): ModelMemberTransition {
  const input = { kind: "deliver", message: member.inbox[position]!.message } as const;
  const outcome = context.cluster.steps.outcomes(member.node, input)[0]!;
  const action = { member: member.node.id, draws: outcome.draws, ...input };
  return createTransitionFromRaftStep(action, dequeueMessage(member, position), outcome, {});
}

/** Tests whether a delivery that prints nothing would make a later line impossible. */
function spoilsLaterLine(
  execution: GuidedExecution,
  receiver: MemberIndex,
  message: Message,
  { localState: after, sent }: ModelMemberTransition,
): boolean {
  return (
    growsLogTooFar(execution, receiver, after) ||
    missesDeadline(execution, receiver, after, execution.time) ||
    (isAtSplit(execution, message) && delaysLaterCampaign(execution, receiver, after)) ||
    sent.some((reply) => contradictsLoggedVote(execution, receiver, reply)) ||
    mustArriveOutdated(execution, message)
  );
}

function growsLogTooFar(execution: GuidedExecution, member: MemberIndex, after: Member): boolean {
  const { context, time, members } = execution;
  const { log } = after.node;
  if (log === members[member]!.node.log) return false;

  const [loggedEnd] = context.lookAhead.listLogEnds(time, member, members);
  const newEnd = { term: lastTerm(log), last: lastIndex(log) };
  return loggedEnd !== undefined && isAheadOf(newEnd, loggedEnd);
}

/**
 * Tests whether a delivery leaves a member too few ticks to print its next line on time. It does not
 * count if the member was already that late.
 */
function missesDeadline(
  execution: GuidedExecution,
  member: MemberIndex,
  after: Member,
  time: ExecutionTime,
): boolean {
  const { context, members } = execution;
  const deadline = context.deadlines.findMostUrgent(time, after, members);
  if (deadline === null || deadline.spareTicks >= 0) return false;

  const earlier = context.deadlines.findMostUrgent(time, members[member]!, members);
  return earlier === null || deadline.spareTicks < earlier.spareTicks;
}

/**
 * Like `missesDeadline`, but looks past responses to pre-votes. Members on one side of a partition log
 * those before their own campaign, and they do not reset the timer.
 */
function delaysLaterCampaign(
  execution: GuidedExecution,
  member: MemberIndex,
  after: Member,
): boolean {
  const later = execution.context.lookAhead.skipPreVoteResponses(execution.time, member);
  return missesDeadline(execution, member, after, later);
}

/**
 * Tests whether a vote response disagrees with what a candidate logs later. If the voter's log is
 * missing, nothing else constrains its vote.
 */
function contradictsLoggedVote(
  execution: GuidedExecution,
  voter: MemberIndex,
  reply: Message,
): boolean {
  if (reply.type !== "MsgVoteResp") return false;
  const isGranted = !reply.reject;

  const loggedResponses = execution.context.lookAhead.listVotesOf(
    execution.time,
    voter,
    reply.term,
  );
  return loggedResponses.some(({ member: candidate, line }) => {
    const isLoggedAsGranted = line.kind === "receivedVote";
    if (candidate === toMemberIndex(reply.to)) return isGranted !== isLoggedAsGranted;
    // A member has one vote in a term, and another candidate will get it.
    return isGranted && isLoggedAsGranted;
  });
}

/** Tests whether a message must wait, because its receiver will log that it "ignored" a "lower term". */
function mustArriveOutdated(execution: GuidedExecution, message: Message): boolean {
  if (unblocksReplication(execution, message)) return false;

  // Heartbeats and their responses recur, so only the last ones need to wait.
  const receiver = toMemberIndex(message.to);
  const recurs = message.type.startsWith("MsgHeartbeat");
  const lines = execution.context.lookAhead
    .listArrivals(execution.time, message)
    .filter((arrival) => arrival.line.kind === "lowerTerm")
    .filter((arrival) => !recurs || execution.countTicksUntil(receiver, arrival).fewest <= 1);
  return lines.length > 0 && countAlike(execution.members[receiver]!, message) <= lines.length;
}

/**
 * Tests whether a response must be delivered now. A leader sends no more entries to a peer that it is
 * probing until the peer responds, and a later line shows that the peer got more.
 */
function unblocksReplication(
  { context, time, members }: GuidedExecution,
  message: Message,
): boolean {
  const { node: leader } = members[toMemberIndex(message.to)]!;
  const isProbed = leader.progress.some(
    ({ id, state }) => id === message.from && state === "probe",
  );
  if (!isProbed) return false;

  const [loggedEnd] = context.lookAhead.listLogEnds(time, toMemberIndex(message.from), members);
  return loggedEnd?.term === leader.term && loggedEnd.last > message.index;
}

/** Counts the messages in an inbox that a line could not tell apart from this one. */
const countAlike = ({ inbox }: Member, { from, type, term }: Message): number =>
  inbox.filter(
    ({ message }) => message.from === from && message.type === type && message.term === term,
  ).length;

/** Crashes a member that would have to log a higher term, although its process logs nothing more. */
function crashOne(execution: GuidedExecution): boolean {
  for (const [i, { inbox, node }] of execution.members.entries()) {
    if (!execution.hasLog(i) || !execution.mayHaveExited(i)) continue;
    const wouldLog = inbox.some(
      ({ message }) => message.term > node.term && !isAtSplit(execution, message),
    );
    if (wouldLog && execution.take(i, "crash")) return true;
  }
  return false;
}

/** Deals with the messages that could not be delivered. Each shows a fault of its link. */
function holdOrLoseInbox(execution: GuidedExecution, receiver: MemberIndex): void {
  for (const envelope of execution.members[receiver]!.inbox) {
    const { message } = envelope;

    // A delay that the logs themselves show is no assumption of ours, and costs nothing.
    const link = nameLink(message);
    const isExpected = isAtSplit(execution, message) || mustArriveOutdated(execution, message);
    if (!execution.faultyLinks.includes(link) && !isExpected) {
      execution.faultyLinks = [...execution.faultyLinks, link];
      execution.linkFaults += 1;
    }
    if (!isNeededLater(execution, receiver, message)) lose(execution, receiver, envelope);
  }
}

/** Loses one append that a split holds up. Those of many writes would otherwise fill the inbox. */
function loseAppendAtSplit(execution: GuidedExecution): boolean {
  for (const receiver of execution.context.split) {
    const envelope = execution.members[receiver]!.inbox.find(
      ({ message }) =>
        message.type === "MsgApp" &&
        isAtSplit(execution, message) &&
        !isNeededLater(execution, receiver, message),
    );
    if (envelope !== undefined && lose(execution, receiver, envelope)) return true;
  }
  return false;
}

const isAtSplit = ({ context }: GuidedExecution, { from, to }: Message): boolean =>
  crossesSplit(context.split, toMemberIndex(from), toMemberIndex(to));

function lose(
  execution: GuidedExecution,
  receiver: MemberIndex,
  envelope: Member["inbox"][number],
): boolean {
  const member = execution.members[receiver]!;
  const after = dequeueMessage(member, member.inbox.indexOf(envelope));
  const action = { kind: "lose", member: member.node.id, message: envelope.message } as const;
  return execution.apply(receiver, createTransitionWithoutRaftStep(action, after));
}

/** Tests whether a pending line shows the message's arrival, or the response to it. */
function isNeededLater(
  execution: GuidedExecution,
  receiver: MemberIndex,
  message: Message,
): boolean {
  const { context, time, members } = execution;
  const { lookAhead } = context;
  if (message.type === "MsgVote") {
    const responses = lookAhead.listVotesOf(time, receiver, message.term);
    if (responses.some(({ member }) => member === toMemberIndex(message.from))) return true;
  }
  return countAlike(members[receiver]!, message) <= lookAhead.listArrivals(time, message).length;
}

const nameLink = ({ from, to }: Message): string => `${from}>${to}`;
