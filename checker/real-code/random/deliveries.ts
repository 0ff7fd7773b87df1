/** The ways in which the nemesis lets messages arrive: those of the current move, and old ones. */

import { uniq, uniqBy } from "es-toolkit";

import type { RunMessage } from "#checker/real-code/run/network.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import type { Nemesis } from "./nemesis.ts";
import { isRequestName } from "./fault-mix.ts";
import { submitRequest } from "./requests.ts";

const maxDeliveriesPerMove = 60;
const maxRareCandidates = 40;
const maxBacklog = 10;

export type DeliveryFilter = (message: RunMessage) => boolean;

/** Lets a group exchange the messages of this move without any fault, until none is left or `isDone`. */
export async function flush(
  nemesis: Nemesis,
  group: readonly number[],
  isDone: () => boolean = () => false,
): Promise<void> {
  const isWithin = selectWithin(group);
  const passes: DeliveryFilter = (message) => isWithin(message) && !nemesis.isHeld(message);
  for (let left = maxDeliveriesPerMove; left > 0 && !isDone(); left -= 1) {
    const message = pickNext(nemesis, passes);
    if (message === undefined) return;
    await nemesis.deliver(message);
    if (owesAnswer(nemesis, message)) await nemesis.takeStep("tick", message.to, 1);
    if (await nemesis.followUp()) return;
  }
}

/**
 * Tests whether a follower has taken entries in silence, and does not wait for its disk. Some libraries answer only
 * in their next tick, and no move would commit anything if followers never got one.
 */
function owesAnswer(nemesis: Nemesis, message: RunMessage): boolean {
  const { observations, states, network } = nemesis.run;
  const { isLeader, log, jobs } = states[message.to]!;
  const delivery = observations.findLast(({ delivered }) => delivered === message);
  if (delivery === undefined || isLeader || log === delivery.before.log) return false;
  const hasSpoken = network.sent.at(-1)!.cause >= delivery.step;
  return !hasSpoken && jobs.length === 0 && !nemesis.waitsForDisk(message.to);
}

/** Like `flush`, but with the faults of the run's profile. */
export async function propagate(nemesis: Nemesis, group: readonly number[]): Promise<void> {
  const { random, faultMix: profile } = nemesis;
  const { maxDeliveries, isBlocked } = drawObstacle(nemesis, group);
  const isWithin = selectWithin(group);
  const delayed: RunMessage[] = [];
  const passes: DeliveryFilter = (message) =>
    isWithin(message) && !isBlocked(message) && !delayed.includes(message);

  for (let left = maxDeliveries; left > 0; left -= 1) {
    const message = pickNext(nemesis, passes);
    if (message === undefined) return;
    // Handlers of rare messages are the least tested, above all with one that arrives late.
    const isRare = nemesis.coverage.hasRareType(message);
    if (random.chance(isRare ? 2 * profile.delay : profile.delay)) {
      delayed.push(message);
      continue;
    }
    if (isRare && random.chance(profile.stall)) {
      await deliverDuringStall(nemesis, message.to);
      continue;
    }
    await nemesis.deliver(message);
    if (owesAnswer(nemesis, message) && random.chance(highChancePercent))
      await nemesis.takeStep("tick", message.to, 1);
    if (await nemesis.followUp()) return;
    await disturb(nemesis, message);
  }
}

/** Lets a member handle the messages that wait for it, and perhaps a timeout, before it can store the effect of the first. */
export async function deliverDuringStall(nemesis: Nemesis, member: number): Promise<void> {
  const { run, random } = nemesis;
  if (!run.stalled.has(member)) await nemesis.takeStep("stall", member);
  const waiting = run.network.inFlight.filter(({ to }) => to === member);
  for (const message of nemesis.isStream
    ? waiting.slice(0, maxBacklog)
    : waiting.slice(-maxBacklog))
    await nemesis.deliver(message);
  if (random.chance(lowChancePercent)) await nemesis.takeStep("timeout", member);
  await nemesis.takeStep("sync", member);
}

/** Spreads a move, and then gives its member a few heartbeats if it leads. */
export async function propagateWithHeartbeats(
  nemesis: Nemesis,
  member: number,
  group: readonly number[],
): Promise<void> {
  await propagate(nemesis, group);
  for (let left = 3; left > 0; left -= 1) {
    if (!nemesis.isLeader(member) || !nemesis.random.chance(nemesis.faultMix.pump)) return;
    await nemesis.takeStep("timeout", member);
    await propagate(nemesis, group);
  }
}

const selectWithin =
  (group: readonly number[]): DeliveryFilter =>
  ({ from, to }) =>
    group.includes(from) && group.includes(to);

/** Picks the next message of this move that passes. */
function pickNext(nemesis: Nemesis, passes: DeliveryFilter): RunMessage | undefined {
  const { run, random, faultMix: profile, actionStart: moveStart, isStream } = nemesis;
  const { inFlight } = run.network;
  // Most messages in flight are delayed ones, which all come before those of this move.
  const start = isStream ? 0 : inFlight.findLastIndex(({ cause }) => cause < moveStart) + 1;
  const current = inFlight.slice(start);
  if (!random.chance(profile.reorder)) return current.find(passes);
  const candidates = current.filter(passes);
  return candidates.length === 0 ? undefined : random.pick(candidates);
}

/** Returns a test of whether a further entry has been committed since this call. */
export function watchCommits({ raft }: Run): () => boolean {
  const { lastCommitted } = raft;
  return () => raft.lastCommitted !== lastCommitted;
}

/** An incomplete exchange lacks one type of message, ends with a commit, has a deaf member, or ends early. */
function drawObstacle(
  { run, random, faultMix: profile, isStream }: Nemesis,
  group: readonly number[],
): { maxDeliveries: number; isBlocked: DeliveryFilter } {
  const none = { maxDeliveries: maxDeliveriesPerMove, isBlocked: () => false };
  if (!random.chance(profile.incomplete)) return none;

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

/** Adds faults right after a delivery, while its receiver is in the middle of something. */
async function disturb(nemesis: Nemesis, message: RunMessage): Promise<void> {
  const { run, random, faultMix: profile } = nemesis;
  const { to, from } = message;
  const hasAnswered = run.observations.at(-1)!.sent.length > 0 && !nemesis.isLeader(to);
  if (hasAnswered && random.chance(profile.crash)) await nemesis.takeStep("restart", to);
  if (random.chance(profile.duplicate)) await nemesis.deliver(message);

  if (random.chance(profile.stale)) {
    if (nemesis.isEnabled("random/rare") && random.chance(evenChancePercent))
      await deliverRare(nemesis);
    else await deliverOld(nemesis, to, 1, (old) => old.from === from);
  }
  if (random.chance(profile.interrupt)) {
    const move = random.pick(profile.moves);
    if (isRequestName(move)) await submitRequest(nemesis, move, to);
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

  // Each type is equally likely, so that heartbeats do not crowd out the rare messages.
  if (random.chance(highChancePercent)) {
    const type = random.pick(uniq(old.map((message) => message.type)));
    old = old.filter((message) => message.type === type);
  }
  for (let left = Math.min(count, old.length); left > 0; left -= 1)
    await nemesis.deliver(random.take(old));
}

/**
 * Delivers the latest old answers of each kind to a member, but none that would tell it of a later term. If it counts one
 * twice, or for a later request than the one that it answers, it believes in a quorum that it does not have.
 */
export async function deliverStaleReplies(
  nemesis: Nemesis,
  member: number,
  isDone: () => boolean,
  senders = nemesis.members,
): Promise<void> {
  if (!nemesis.isEnabled("late")) return;
  const term = nemesis.termOf(member);
  const answers = nemesis.run.network
    .listDeliverable()
    .filter((message) => message.to === member && message.answers?.from === member)
    .filter((message) => message.term <= term && senders.includes(message.from));

  const latest = uniqBy(
    answers.reverse(),
    (each) => `${each.from} ${each.term} ${nemesis.coverage.labelOf(each)}`,
  );
  for (const message of latest.slice(0, 12)) {
    if (isDone()) return;
    await nemesis.deliver(message);
  }
}

/** Delivers the message that the search has least often seen arrive in such a situation. */
async function deliverRare(nemesis: Nemesis): Promise<RunMessage | undefined> {
  const { run, random, coverage: guide } = nemesis;
  const all = run.network.listDeliverable();
  const share = maxRareCandidates / all.length;
  const candidates = all.filter((each) => guide.hasRareType(each) || random.drawFraction() < share);
  const message = guide.pickRarest(run, candidates);
  if (message === undefined) return undefined;

  // A restart makes a member forget what would have told it that the message is old.
  const mayRestart = !nemesis.isStream && !nemesis.isLeader(message.to);
  if (mayRestart && random.chance(nemesis.faultMix.crash))
    await nemesis.takeStep("restart", message.to);
  // So does a snapshot, whose entries can no longer be compared.
  const mayCompact = nemesis.faultMix.moves.includes("compact") && guide.hasRareType(message);
  if (mayCompact && random.chance(evenChancePercent)) await nemesis.takeStep("compact", message.to);
  await nemesis.deliver(message);
  return message;
}

/** The move "rare": delivers a few unusual messages, and follows up what each causes. */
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

/** Follows one chain of answers to the last step, mostly with `peer`. All else that is sent on the way is delayed. */
export async function followReplies(nemesis: Nemesis, peer: number | undefined): Promise<void> {
  const { run, random } = nemesis;
  for (let left = 1 + random.drawInteger(8); left > 0; left -= 1) {
    const answers = run.network.inFlight.filter(({ cause }) => cause === run.nextStepId - 1);
    if (answers.length === 0) return;
    const toPeer = random.chance(highChancePercent)
      ? answers.find(({ to }) => to === peer)
      : undefined;
    const message = toPeer ?? random.pick(answers);

    // The leader may get on with the others while this message travels.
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

/** Lets the clocks of a group run together, and its messages arrive. */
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
