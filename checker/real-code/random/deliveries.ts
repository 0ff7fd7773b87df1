/**
 * Decides which messages arrive, and in what order.
 *
 * - `flush` delivers the messages of the current action within a group of members, without any
 *   fault.
 * - `propagate` does the same, but delays, reorders and duplicates them as the run's fault mix
 *   says.
 * - The `deliver…` functions bring back messages from earlier actions, such as a reply from two
 *   terms ago.
 *
 * A message that none of these picks stays in flight, which is the same as being lost.
 */

import { uniq, uniqBy } from "es-toolkit";

import type { RunMessage } from "#checker/real-code/run/network.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import type { Nemesis } from "./nemesis.ts";
import { isRequestName } from "./fault-mix.ts";
import { submitRequest } from "./requests.ts";

/** Bounds an exchange, in case members reply to each other forever. */
const maxDeliveriesPerAction = 60;
/** Rating a message takes time, so `deliverRare` rates only a sample of about this many common ones. */
const maxRareCandidates = 40;
const maxDeliveriesDuringStall = 10;

export type DeliveryFilter = (message: RunMessage) => boolean;

/**
 * Delivers the current action's messages within a group, including the replies, until none is left
 * or `isDone`.
 */
export async function flush(
  nemesis: Nemesis,
  group: readonly number[],
  isDone: () => boolean = () => false,
): Promise<void> {
  const isWithin = selectWithin(group);
  const passes: DeliveryFilter = (message) => isWithin(message) && !nemesis.isHeld(message);
  for (let left = maxDeliveriesPerAction; left > 0 && !isDone(); left -= 1) {
    const message = pickNext(nemesis, passes);
    if (message === undefined) return;
    await nemesis.deliver(message);
    if (isReplyOverdue(nemesis, message)) await nemesis.takeStep("tick", message.to, 1);
    if (await nemesis.followUp()) return;
  }
}

/**
 * Tests whether a follower has appended entries without replying, although its disk is not stalled.
 * Some libraries reply only in their next tick. Unless we give them that tick, no action would
 * commit anything.
 */
function isReplyOverdue(nemesis: Nemesis, message: RunMessage): boolean {
  const { observations, states, network } = nemesis.run;
  const { isLeader, log, jobs } = states[message.to]!;
  const delivery = observations.findLast(({ delivered }) => delivered === message);
  if (delivery === undefined || isLeader || log === delivery.before.log) return false;
  const hasReplied = network.sent.at(-1)!.cause >= delivery.step;
  return !hasReplied && jobs.length === 0 && !nemesis.waitsForDisk(message.to);
}

/** Like `flush`, but with the faults of the run's fault mix. */
export async function propagate(nemesis: Nemesis, group: readonly number[]): Promise<void> {
  const { random, faultMix } = nemesis;
  const { maxDeliveries, isBlocked } = chooseObstacle(nemesis, group);
  const isWithin = selectWithin(group);
  const delayed: RunMessage[] = [];
  const passes: DeliveryFilter = (message) =>
    isWithin(message) && !isBlocked(message) && !delayed.includes(message);

  for (let left = maxDeliveries; left > 0; left -= 1) {
    const message = pickNext(nemesis, passes);
    if (message === undefined) return;
    // Delay rare messages twice as often. Their handlers are the least tested, especially against
    // delays.
    const isRare = nemesis.coverage.hasRareType(message);
    if (random.chance(isRare ? 2 * faultMix.delay : faultMix.delay)) {
      delayed.push(message);
      continue;
    }
    if (isRare && random.chance(faultMix.stall)) {
      await deliverDuringStall(nemesis, message.to);
      continue;
    }
    await nemesis.deliver(message);
    if (isReplyOverdue(nemesis, message) && random.chance(highChancePercent))
      await nemesis.takeStep("tick", message.to, 1);
    if (await nemesis.followUp()) return;
    await injectFaultsAfterDelivery(nemesis, message);
  }
}

/**
 * Stalls a member's disk, and delivers the messages that are in flight to it, perhaps followed by a
 * timeout. It must handle all of them before it can store the effect of the first.
 */
export async function deliverDuringStall(nemesis: Nemesis, member: number): Promise<void> {
  const { run, random } = nemesis;
  if (!run.stalled.has(member)) await nemesis.takeStep("stall", member);
  const waiting = run.network.inFlight.filter(({ to }) => to === member);
  for (const message of nemesis.isStream
    ? waiting.slice(0, maxDeliveriesDuringStall)
    : waiting.slice(-maxDeliveriesDuringStall))
    await nemesis.deliver(message);
  if (random.chance(lowChancePercent)) await nemesis.takeStep("timeout", member);
  await nemesis.takeStep("sync", member);
}

/**
 * Propagates an action's messages. If `member` leads, it may then send a few heartbeats, which are
 * propagated too.
 */
export async function propagateWithHeartbeats(
  nemesis: Nemesis,
  member: number,
  group: readonly number[],
): Promise<void> {
  await propagate(nemesis, group);
  for (let left = 3; left > 0; left -= 1) {
    if (!nemesis.isLeader(member) || !nemesis.random.chance(nemesis.faultMix.extraHeartbeat))
      return;
    await nemesis.takeStep("timeout", member);
    await propagate(nemesis, group);
  }
}

const selectWithin =
  (group: readonly number[]): DeliveryFilter =>
  ({ from, to }) =>
    group.includes(from) && group.includes(to);

/** Picks the next message of the current action for which `passes` is true. */
function pickNext(nemesis: Nemesis, passes: DeliveryFilter): RunMessage | undefined {
  const { run, random, faultMix, actionStart, isStream } = nemesis;
  const { inFlight } = run.network;
  // Most messages in flight are from earlier actions. They all come first in the list, so we skip
  // them.
  const start = isStream ? 0 : inFlight.findLastIndex(({ cause }) => cause < actionStart) + 1;
  const current = inFlight.slice(start);
  if (!random.chance(faultMix.reorder)) return current.find(passes);
  const candidates = current.filter(passes);
  return candidates.length === 0 ? undefined : random.pick(candidates);
}

/** Returns a test of whether a further entry has been committed since this call. */
export function watchCommits({ raft }: Run): () => boolean {
  const { lastCommitted } = raft;
  return () => raft.lastCommitted !== lastCommitted;
}

/**
 * Chooses whether and how to cut an exchange short: by blocking one type of message, by stopping at
 * the first commit, by blocking all messages to one member, or by stopping after a few deliveries.
 */
function chooseObstacle(
  { run, random, faultMix, isStream }: Nemesis,
  group: readonly number[],
): { maxDeliveries: number; isBlocked: DeliveryFilter } {
  const none = { maxDeliveries: maxDeliveriesPerAction, isBlocked: () => false };
  if (!random.chance(faultMix.incomplete)) return none;

  const recent = run.network.sent.slice(-30);
  if (!isStream && recent.length > 0 && random.chance(evenChancePercent)) {
    const blockedType = random.pick(recent).type;
    return { ...none, isBlocked: ({ type }) => type === blockedType };
  }
  if (random.chance(lowChancePercent)) return { ...none, isBlocked: watchCommits(run) };
  if (random.chance(lowChancePercent)) {
    const deaf = random.pick(group);
    return { ...none, isBlocked: ({ to }) => to === deaf };
  }
  return { ...none, maxDeliveries: random.drawInteger(10) };
}

/**
 * Sometimes injects a fault right after a delivery, while the receiver is in the middle of an
 * operation.
 */
async function injectFaultsAfterDelivery(nemesis: Nemesis, message: RunMessage): Promise<void> {
  const { run, random, faultMix } = nemesis;
  const { to, from } = message;
  const hasReplied = run.observations.at(-1)!.sent.length > 0 && !nemesis.isLeader(to);
  if (hasReplied && random.chance(faultMix.crash)) await nemesis.takeStep("restart", to);
  if (random.chance(faultMix.duplicate)) await nemesis.deliver(message);

  if (random.chance(faultMix.stale)) {
    if (nemesis.isEnabled("random/rareMessages") && random.chance(evenChancePercent))
      await deliverRare(nemesis);
    else await deliverOld(nemesis, to, 1, (old) => old.from === from);
  }
  if (random.chance(faultMix.interrupt)) {
    const action = random.pick(faultMix.actions);
    if (isRequestName(action)) await submitRequest(nemesis, action, to);
  }
}

/** Delivers up to `count` delayed messages or duplicates to a member. */
export async function deliverOld(
  nemesis: Nemesis,
  member: number,
  count: number,
  passes: DeliveryFilter = () => true,
): Promise<void> {
  const { run, random } = nemesis;
  if (!nemesis.isEnabled("late")) return;
  const { network } = run;
  const withDuplicates = network.kind !== "any" || random.chance(evenChancePercent);
  const pool = withDuplicates ? network.listDeliverable() : network.inFlight;
  let old = pool.filter((message) => message.to === member && passes(message));
  if (old.length === 0) return;

  // Pick the type first, so that the many heartbeats do not crowd out rare messages.
  if (random.chance(highChancePercent)) {
    const type = random.pick(uniq(old.map((message) => message.type)));
    old = old.filter((message) => message.type === type);
  }
  for (let left = Math.min(count, old.length); left > 0; left -= 1)
    await nemesis.deliver(random.take(old));
}

/**
 * Delivers old replies to a member: the latest of each kind from each sender. We skip replies from
 * a later term, which would only make it step down.
 *
 * If the member counts a reply twice, or for a later request than the one that it belongs to, it
 * believes in a quorum that it does not have.
 */
export async function deliverStaleReplies(
  nemesis: Nemesis,
  member: number,
  isDone: () => boolean,
  senders = nemesis.members,
): Promise<void> {
  if (!nemesis.isEnabled("late")) return;
  const term = nemesis.termOf(member);
  const replies = nemesis.run.network
    .listDeliverable()
    .filter((message) => message.to === member && message.answers?.from === member)
    .filter((message) => message.term <= term && senders.includes(message.from));

  const latest = uniqBy(
    replies.reverse(),
    (each) => `${each.from} ${each.term} ${nemesis.coverage.labelOf(each)}`,
  );
  for (const message of latest.slice(0, 12)) {
    if (isDone()) return;
    await nemesis.deliver(message);
  }
}

/**
 * Delivers the message whose arrival in the current situation the search has seen least often.
 * Returns that message.
 */
async function deliverRare(nemesis: Nemesis): Promise<RunMessage | undefined> {
  const { run, random, coverage } = nemesis;
  const all = run.network.listDeliverable();
  const share = maxRareCandidates / all.length;
  const candidates = all.filter(
    (each) => coverage.hasRareType(each) || random.drawFraction() < share,
  );
  const message = coverage.pickRarest(run, candidates);
  if (message === undefined) return undefined;

  // Sometimes restart the receiver first, so that it forgets what would have told it that the
  // message is old.
  const mayRestart = !nemesis.isStream && !nemesis.isLeader(message.to);
  if (mayRestart && random.chance(nemesis.faultMix.crash))
    await nemesis.takeStep("restart", message.to);
  // Compacting has a similar effect, because entries inside a snapshot can no longer be compared.
  const mayCompact = nemesis.faultMix.actions.includes("compact") && coverage.hasRareType(message);
  if (mayCompact && random.chance(evenChancePercent)) await nemesis.takeStep("compact", message.to);
  await nemesis.deliver(message);
  return message;
}

/** Delivers a few unusual messages, each followed by some of the replies that it causes. */
export async function deliverRareMessages(nemesis: Nemesis): Promise<void> {
  const { random } = nemesis;
  for (let left = random.pick([1, 2, 4, 6]); left > 0; left -= 1) {
    const message = await deliverRare(nemesis);
    if (message === undefined || (await nemesis.followUp())) return;

    if (!nemesis.isStream && (left > 1 || random.chance(evenChancePercent))) {
      await followReplies(nemesis, message.from);
    } else if (random.chance(highChancePercent)) {
      const others = random.chance(evenChancePercent)
        ? [message.to]
        : nemesis.pickGroup(message.to);
      await propagate(nemesis, [message.from, ...others]);
    }
  }
}

/**
 * Delivers one message that the last step sent, then one reply to that, and so on. It prefers the
 * exchange with `peer`. Everything else that is sent on the way stays in flight.
 */
export async function followReplies(nemesis: Nemesis, peer: number | undefined): Promise<void> {
  const { run, random } = nemesis;
  for (let left = 1 + random.drawInteger(8); left > 0; left -= 1) {
    const replies = run.network.inFlight.filter(({ cause }) => cause === run.nextStepId - 1);
    if (replies.length === 0) return;
    const toPeer = random.chance(highChancePercent)
      ? replies.find(({ to }) => to === peer)
      : undefined;
    const message = toPeer ?? random.pick(replies);

    // Sometimes let the leader make progress with the other members while this message is in
    // flight.
    const ends = [message.from, message.to];
    const leader = ends.find((id) => nemesis.isLeader(id));
    if (leader !== undefined && random.chance(lowChancePercent)) {
      await nemesis.beginAction();
      await nemesis.takeStep("timeout", leader);
      await flush(nemesis, [leader, ...run.members.filter((id) => !ends.includes(id))]);
      if (message.deliveries > 0) return;
    }

    await nemesis.deliver(message);
    if (await nemesis.followUp()) return;
    peer = message.from;
  }
}

/** Advances the clocks of a group together, and delivers its messages after each tick. */
export async function passTime(
  nemesis: Nemesis,
  group: readonly number[],
  ticks: number,
): Promise<void> {
  for (let left = ticks; left > 0; left -= 1) {
    for (const id of group) await nemesis.takeStep("tick", id, 1);
    await flush(nemesis, group);
  }
}
