/**
 * The moves that take several acts. Each stages one way in which a member's knowledge goes stale: a leader is
 * replaced behind its back, returns to office, or hears from a member after a long silence.
 */

import { difference } from "es-toolkit";

import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import { followUpWithRead, readAtOldLeader, write } from "./follow-ups.ts";
import {
  deliverDuringStall,
  deliverOld,
  deliverStaleReplies,
  flush,
  followReplies,
  passTime,
  propagate,
  watchCommits,
  type DeliveryFilter,
} from "./deliveries.ts";
import { addDelayedCandidate, runElection, prepare, raiseTerm, tellTerm } from "./elections.ts";
import type { Nemesis } from "./nemesis.ts";
import type { RequestName } from "./fault-mix.ts";
import { drawRequest, submitRequest } from "./requests.ts";

/** How often the consequences of each late message come before the next one. */
const followedUpPercent = 35;

/**
 * The move "usurp": a leader is replaced behind its back, in the middle of a request whose answers are delayed.
 * It then gets another request, and those answers, and may be elected again.
 */
export async function createStaleLeader(nemesis: Nemesis, leader: number): Promise<void> {
  const { random } = nemesis;
  await write(nemesis, [leader, ...nemesis.pickGroup(leader)]);
  await flush(nemesis, nemesis.pickGroup(leader));
  const interrupted = drawRequest(nemesis, ["read", "add", "remove", "transfer"]);
  if (interrupted !== "read") await leaveReadOpen(nemesis, leader);
  await requestWithoutAnswers(nemesis, interrupted, leader, nemesis.pickGroup(leader));

  const voters = await electRival(nemesis, [leader]);
  if (voters === null) return;
  // The new leader may have inherited a change that it does not know to be committed.
  if (interrupted === "add" || interrupted === "remove")
    await submitRequest(
      nemesis,
      random.chance(highChancePercent) ? interrupted : drawRequest(nemesis, ["add", "remove"]),
      voters[0]!,
    );
  await serveClient(nemesis, voters);
  if (!nemesis.isLeader(leader)) return;

  await nemesis.beginAction();
  if (nemesis.isEnabled("read") && random.chance(highChancePercent)) {
    await readAtOldLeader(nemesis, leader);
  } else {
    await submitRequest(nemesis, "propose", leader);
    await deliverStaleReplies(nemesis, leader, () => false);
  }
  if (random.chance(highChancePercent)) await reelect(nemesis, leader, voters[0]!);
}

/** Lets a client see what the first member of a group, a new leader, has committed. */
async function serveClient(nemesis: Nemesis, group: readonly number[]): Promise<void> {
  if (!nemesis.isEnabled("read") || nemesis.random.chance(evenChancePercent))
    return write(nemesis, group);
  await submitRequest(nemesis, "read", group[0]!);
  await flush(nemesis, group);
}

/** A deposed leader hears just enough from its successor to be elected again, with its requests still open. */
async function reelect(nemesis: Nemesis, leader: number, successor: number): Promise<void> {
  const { network } = nemesis.run;
  while (nemesis.isLeader(leader) || !nemesis.couldWin(leader)) {
    const next = network.inFlight.find(({ from, to }) => from === successor && to === leader);
    if (next === undefined) return;
    await nemesis.deliver(next);
  }
  const voters = nemesis.pickQuorum(leader, (id) => nemesis.isAhead(id, leader));
  if (await runElection(nemesis, leader, voters, 3)) await followUpWithRead(nemesis, 100);
}

/**
 * The move "comeback": a leader's entries reach only a minority, a rival overwrites them, and the first leader is
 * elected again. Whatever it remembers of that minority, or now hears from it, is about other entries.
 */
export async function reelectFormerLeader(nemesis: Nemesis, leader: number): Promise<void> {
  const { random } = nemesis;
  await catchUp(nemesis, leader);
  await leaveReadOpen(nemesis, leader);
  const minority = nemesis.pickQuorum(leader).slice(0, -1);
  for (let left = random.pick([1, 2, 3]); left > 0; left -= 1) {
    await requestWithoutAnswers(nemesis, "propose", leader, minority);
    if (random.chance(evenChancePercent)) await flush(nemesis, minority);
  }

  const voters = await electRival(nemesis, minority);
  if (voters === null) return;
  const rival = voters[0]!;
  const reached = random.chance(evenChancePercent) ? [rival, leader] : [...voters, leader];
  await flush(nemesis, reached);
  if (nemesis.isLeader(leader) || random.chance(evenChancePercent)) {
    await nemesis.takeStep("timeout", rival);
    await flush(nemesis, reached);
  }

  const quorum = nemesis.pickQuorum(
    leader,
    (id) => minority.includes(id) || nemesis.isAhead(id, leader),
  );
  await prepare(nemesis, leader);
  if (!(await runElection(nemesis, leader, quorum, 3))) return;
  if (random.chance(evenChancePercent)) await submitRequest(nemesis, "propose", leader);
  await flush(nemesis, random.chance(evenChancePercent) ? quorum : quorum.slice(0, -1));

  await deliverStaleReplies(
    nemesis,
    leader,
    () => false,
    minority.length > 1 ? minority : undefined,
  );
  await nemesis.followUp();
  await nemesis.beginAction();
  await nemesis.takeStep("timeout", leader);
  await propagate(nemesis, [leader, ...minority]);
}

/**
 * The move "interlude": a rival's entries reach only a minority, and the first leader is elected again. Before it
 * has repaired the rival's log, messages from its first term arrive there, and their answers look current.
 */
export async function deliverStaleTermAppends(nemesis: Nemesis, leader: number): Promise<void> {
  const { random } = nemesis;
  await catchUp(nemesis, leader);
  await requestWithoutAnswers(nemesis, "propose", leader, nemesis.members);
  if (random.chance(evenChancePercent)) await flush(nemesis, nemesis.members);
  const firstTerm = nemesis.termOf(leader);

  const rival = (await electRival(nemesis, [leader]))?.[0];
  if (rival === undefined) return;
  if (random.chance(evenChancePercent)) await submitRequest(nemesis, "propose", rival);

  // A leader that has restarted may know of fewer commits than its followers.
  if (nemesis.isEnabled("restart") && random.chance(evenChancePercent))
    await nemesis.takeStep("restart", leader);
  await prepare(nemesis, leader);
  const quorum = nemesis.pickQuorum(leader, (id) => nemesis.isAhead(id, leader));
  if (!(await runElection(nemesis, leader, quorum, 3))) return;
  if (random.chance(evenChancePercent)) await submitRequest(nemesis, "propose", leader);
  await tellTerm(nemesis, rival);

  await nemesis.beginAction();
  for (let left = nemesis.isStream ? 0 : random.pick([1, 2]); left > 0; left -= 1) {
    await deliverOld(nemesis, rival, 1, ({ from, term }) => from === leader && term === firstTerm);
    await followReplies(nemesis, leader);
  }
  // The leader may commit with the others, and then turns to the rival again.
  if (random.chance(evenChancePercent)) await nemesis.beginAction();
  const others = difference(nemesis.members, [rival]);
  for (const group of [others, [leader, rival]]) {
    await nemesis.takeStep("timeout", leader);
    await flush(nemesis, group);
  }
}

/** Elects a member without the help of some others. Returns it and its voters, or null. */
async function electRival(nemesis: Nemesis, avoided: readonly number[]): Promise<number[] | null> {
  const rivals = difference(nemesis.members, avoided).filter(
    (id) => !nemesis.isLeader(id) && nemesis.couldWin(id, avoided),
  );
  if (rivals.length === 0) return null;
  const rival = nemesis.random.pick(rivals);
  const voters = nemesis.pickQuorum(
    rival,
    (id) => avoided.includes(id) || nemesis.isAhead(id, rival),
  );
  await prepare(nemesis, rival);
  await addDelayedCandidate(nemesis, voters);
  return (await runElection(nemesis, rival, voters, 3)) ? voters : null;
}

/** A read changes no log, so any plot can have one whose answers are delayed. */
async function leaveReadOpen(nemesis: Nemesis, leader: number): Promise<void> {
  if (nemesis.faultMix.moves.includes("read") && nemesis.random.chance(evenChancePercent))
    await requestWithoutAnswers(nemesis, "read", leader, nemesis.pickQuorum(leader));
}

/** Makes a request whose messages reach a group. What they answer is delayed. */
async function requestWithoutAnswers(
  nemesis: Nemesis,
  name: RequestName,
  member: number,
  group: readonly number[],
): Promise<void> {
  await nemesis.beginAction();
  await submitRequest(nemesis, name, member);
  const outgoing = nemesis.run.network.inFlight.filter(
    ({ from, to, cause }) =>
      from === member && group.includes(to) && (nemesis.isStream || cause >= nemesis.actionStart),
  );
  for (const message of outgoing) await nemesis.deliver(message);
}

/**
 * The move "straggler": a follower is cut off in the middle of a request, and the others go on for a while. Then
 * the messages that were on their way to it or from it arrive after all.
 */
export async function delayFollower(nemesis: Nemesis, leader: number): Promise<void> {
  const { run, random } = nemesis;
  const followers = run.votersOf(leader).filter((id) => id !== leader);
  if (followers.length < 2) return;
  await catchUp(nemesis, leader);
  const straggler = random.pick(followers);

  const start = run.nextStepId;
  await cutOffAmidRequest(nemesis, straggler, leader);

  const isHeld: DeliveryFilter = ({ from, to, cause }) =>
    (from === straggler || to === straggler) && (cause >= start || nemesis.isStream);
  if (!nemesis.isStream && random.chance(evenChancePercent))
    await overtake(nemesis, straggler, isHeld);
  // A member whose disk stalls handles several messages before it stores the effect of the first.
  if (nemesis.faultMix.moves.includes("stall") && random.chance(evenChancePercent))
    await nemesis.takeStep("stall", straggler);
  await release(nemesis, isHeld);
  if (!run.stalled.has(straggler)) return;
  await nemesis.takeStep("sync", straggler);
  await release(nemesis, isHeld);
}

async function cutOffAmidRequest(
  nemesis: Nemesis,
  straggler: number,
  leader: number,
): Promise<void> {
  const { run, random } = nemesis;
  const name = drawRequest(nemesis, ["transfer", "read", "add", "remove"]);
  if (name === "transfer") await nemesis.takeStep(name, leader, straggler);
  else await submitRequest(nemesis, name, leader);
  const end = run.nextStepId + random.pick([0, 0, 0, 1, 2, 4]);
  await flush(nemesis, [leader, straggler], () => run.nextStepId >= end);

  await goOnWithout(nemesis, straggler, leader, name);
}

/** The others elect a new leader, or commit writes and changes, and compact their logs. */
async function goOnWithout(
  nemesis: Nemesis,
  straggler: number,
  leader: number,
  lastRequest: RequestName,
): Promise<void> {
  const { run, random } = nemesis;
  if (random.chance(lowChancePercent)) {
    await electRival(nemesis, [straggler]);
    return;
  }

  // The straggler may also stay in touch, so that only what is already on its way is late.
  const staysInTouch =
    lastRequest !== "propose" && !nemesis.isStream && random.chance(evenChancePercent);
  if (staysInTouch) await nemesis.beginAction();
  const others = run.members.filter((id) => id !== straggler || staysInTouch);

  // A leader accepts no write until it has given up a transfer.
  if (lastRequest === "transfer" || random.chance(lowChancePercent))
    await passTime(nemesis, others, Math.ceil(nemesis.electionTicks / 2) + 1);
  const name = drawRequest(nemesis, ["add", "remove"]);
  for (let left = name === "propose" ? 0 : random.pick([1, 2]); left > 0; left -= 1) {
    await flush(nemesis, others);
    await submitRequest(nemesis, name, leader);
  }
  if (name === "propose" && (lastRequest !== "propose" || random.chance(evenChancePercent)))
    await submitRequest(nemesis, "propose", leader);
  await flush(nemesis, others, random.chance(evenChancePercent) ? watchCommits(run) : undefined);
  await compactLogs(nemesis, others);
}

async function compactLogs(nemesis: Nemesis, group: readonly number[]): Promise<void> {
  for (const id of nemesis.isEnabled("compact") ? group : [])
    if (nemesis.random.chance(nemesis.isLeader(id) ? highChancePercent : lowChancePercent))
      await submitRequest(nemesis, "compact", id);
}

/** Lets the newest message to a member arrive first, and its answers too. The sender then repairs a gap that is about to close. */
async function overtake(nemesis: Nemesis, member: number, isHeld: DeliveryFilter): Promise<void> {
  const { run } = nemesis;
  const newest = run.network.inFlight.findLast(
    (message) => message.to === member && isHeld(message),
  );
  if (newest === undefined) return;
  await nemesis.deliver(newest);
  for (const answer of run.observations.at(-1)!.sent) await nemesis.deliver(answer);
}

/** Delivers held messages and their answers one by one, more or less in their order. */
async function release(nemesis: Nemesis, isHeld: DeliveryFilter): Promise<void> {
  const { run, random } = nemesis;
  const inOrder = nemesis.isStream ? 100 : random.pick([0, 70, 100]);
  const isEachFollowedUp = !nemesis.isStream && random.chance(followedUpPercent);
  for (let left = random.pick([4, 12, 24]); left > 0; left -= 1) {
    const held = run.network.inFlight.filter(isHeld);
    if (held.length === 0) return;
    nemesis.actionStart = run.nextStepId;
    await nemesis.deliver(random.chance(inOrder) ? held[0]! : random.pick(held));
    if (await nemesis.followUp()) return;
    if (isEachFollowedUp) await flush(nemesis, run.members);
  }
}

/**
 * The move "backlog": a follower's disk stalls while it hears from its leader, and then from a rival or a successor.
 * It must judge the later messages by what it has not stored yet.
 */
export async function stallDiskAcrossElections(nemesis: Nemesis, leader: number): Promise<void> {
  const { run, random } = nemesis;
  const [follower, rival] = random.shuffle(run.votersOf(leader).filter((id) => id !== leader));
  if (follower === undefined || rival === undefined) return;
  await catchUp(nemesis, leader);

  if (!nemesis.couldWin(rival, [leader, follower]) || random.chance(evenChancePercent)) {
    await submitRequest(nemesis, "propose", leader);
    await nemesis.beginAction();
    await raiseTerm(nemesis, rival, [follower]);
  } else {
    await requestWithoutAnswers(nemesis, "propose", leader, [rival]);
    await submitRequest(nemesis, "propose", leader);
    await electRival(nemesis, [leader, follower]);
  }
  const start = run.nextStepId;
  await deliverDuringStall(nemesis, follower);
  nemesis.actionStart = start;
  await propagate(nemesis, run.members);
}

/** Lets all members hear from a leader, so that a plot begins with equal logs. */
async function catchUp(nemesis: Nemesis, leader: number): Promise<void> {
  await nemesis.takeStep("timeout", leader);
  await flush(nemesis, nemesis.members);
}
