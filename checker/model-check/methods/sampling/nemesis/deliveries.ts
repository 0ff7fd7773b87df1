/**
 * Delivers messages as an unreliable network does: out of order, twice, or much later.
 *
 * Many bugs need a fault at one exact point. For example, a candidate that counts a vote twice shows it
 * only if the duplicate arrives before the next vote. So we attach faults to single deliveries, instead
 * of injecting them at random times. Their probabilities come from the execution's fault mix,
 * `nemesis.profile` (profile.ts).
 */

import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { isMessageType, type Message, type MessageType } from "#model/raft/message.ts";
import { maxDeliveries, type ModelNemesis } from "./nemesis.ts";
import { isRare, isVote, isWithin, type MessageFilter } from "./network.ts";
import { interrupt } from "./requests.ts";

/**
 * Delaying all messages of one of these types stops an election or replication halfway. Repeats make a
 * type more likely.
 */
const blockableTypes: readonly MessageType[] = [
  ...(["MsgVote", "MsgVoteResp", "MsgHeartbeat", "MsgHeartbeatResp", "MsgHeartbeatResp"] as const),
  ...(["MsgApp", "MsgApp", "MsgAppResp", "MsgAppResp", "MsgAppResp"] as const),
];

/**
 * The replies that other operations seldom delay, so `maybeTimeOutBeforeReply` does. Those to appends and
 * heartbeats are often delayed anyway.
 */
const promptReplyTypes: readonly MessageType[] = [
  "MsgPreVoteResp",
  "MsgVoteResp",
  "MsgReadIndexResp",
];

/** An operation that is cut short delivers fewer messages than this. */
const maxTruncatedDeliveries = 8;

/**
 * Delivers the pending messages between the members of `group`, with random faults, and delays all
 * others.
 */
export function exchangeWithFaults(nemesis: ModelNemesis, group: readonly NodeId[]): void {
  const { random, profile, network } = nemesis;
  let deliveriesLeft = maxDeliveries;
  let blockedType: MessageType | null = null;
  if (random.chance(profile.incompleteOperation)) {
    if (random.chance(evenChancePercent)) blockedType = random.pick(blockableTypes);
    else deliveriesLeft = random.drawInteger(maxTruncatedDeliveries);
  }

  while (deliveriesLeft > 0 && network.pending.length > 0) {
    const message = random.chance(profile.reorder)
      ? network.takeRandom(random)
      : network.takeOldest();
    const isBlocked = message.type === blockedType || !isWithin(group, message);
    if (isBlocked || (isRare(message) && random.chance(profile.rareMessageDelay))) {
      network.delay(message);
    } else {
      deliverWithFaults(nemesis, message);
      deliveriesLeft -= 1;
    }
  }
  network.delayPending();
}

/** Delivers a message, and may inject faults into its receiver just before and after that. */
export function deliverWithFaults(nemesis: ModelNemesis, message: Message): void {
  const { random, profile } = nemesis;
  const receiver = message.to;
  maybeTimeOutBeforeReply(nemesis, message);
  const commitBefore = nemesis.node(receiver).commit;

  if (random.chance(profile.tick)) nemesis.act("tick", receiver);
  if (random.chance(profile.powerLoss)) nemesis.act("stallDisk", receiver);

  nemesis.deliver(message);

  const hasUnsyncedWrites = nemesis.node(receiver).disk?.status === "behind";
  if (hasUnsyncedWrites && random.chance(profile.powerLoss)) nemesis.losePower(receiver);
  const hasCommitted = nemesis.node(receiver).commit > commitBefore;
  if (hasCommitted && random.chance(profile.compaction)) nemesis.compact(receiver);
  if (random.chance(profile.duplicate)) nemesis.deliver(message);
  if (random.chance(profile.staleMessage)) deliverStaleMessage(nemesis, message);
  if (random.chance(profile.interruption)) interrupt(nemesis, receiver);
}

/**
 * Sometimes lets a member time out or restart just before a reply reaches it. For example, a candidate
 * times out while its last vote is in flight. It then gets that stale vote in its next campaign, or
 * even after winning that one.
 */
export function maybeTimeOutBeforeReply(nemesis: ModelNemesis, { type, to }: Message): void {
  const { random, profile, rules } = nemesis;
  // We do not know what a module's custom message types mean, so any of them may be a reply.
  const isAwaited = promptReplyTypes.includes(type) || !isMessageType(type);
  if (!isAwaited || !random.chance(profile.staleReply)) return;

  if (random.chance(lowChancePercent)) nemesis.act("restart", to);
  if (random.chance(highChancePercent)) nemesis.act("timeout", to);
  // Let part of the new election run. It has up to four messages per member: pre-vote, vote and their
  // replies.
  if (random.chance(evenChancePercent))
    nemesis.flush(isVote, random.drawInteger(4 * rules.members.length));
}

/** Delivers a message that was sent on the same link in an earlier term, if there is one. */
function deliverStaleMessage(nemesis: ModelNemesis, { from, to, term }: Message): void {
  const { random, network } = nemesis;
  const earlier = random
    .pick([network.delayed, network.delivered])
    .filter((old) => old.from === from && old.to === to && !isVote(old) && old.term < term);
  if (earlier.length > 0) nemesis.deliver(random.pick(earlier));
}

/** Gives a member some old messages: usually delayed ones, and otherwise duplicates. */
export function deliverLate(nemesis: ModelNemesis, member: NodeId): void {
  if (nemesis.random.chance(lowChancePercent)) deliverDuplicates(nemesis, member);
  else deliverDelayed(nemesis, member);
}

function deliverDuplicates(nemesis: ModelNemesis, member: NodeId): void {
  const { term } = nemesis.node(member);
  const received = nemesis.network.delivered.filter((old) => old.to === member && old.term <= term);
  for (const message of received)
    if (nemesis.random.chance(evenChancePercent)) nemesis.deliver(message);
}

/**
 * Delivers one delayed message to a member, or all with one sender, of one type, or up to its current
 * term.
 */
function deliverDelayed(nemesis: ModelNemesis, member: NodeId): void {
  const { random, network } = nemesis;
  const delayed = network.delayed.filter(({ to }) => to === member);
  if (delayed.length === 0) return;

  const prefersRare = delayed.some(isRare) && random.chance(evenChancePercent);
  const example = random.pick(prefersRare ? delayed.filter(isRare) : delayed);
  const { term } = nemesis.node(member);
  const isExample: MessageFilter = (message) => message === example;
  const isReleased = random.pick<MessageFilter>([
    (message) => message.term <= term,
    (message) => message.from === example.from,
    (message) => message.type === example.type,
    isExample,
    isExample,
  ]);
  const released = network.takeDelayed((message) => message.to === member && isReleased(message));
  for (const message of released) nemesis.deliver(message);
}
