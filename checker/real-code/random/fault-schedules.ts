/**
 * Defines the scripted fault schedules of the random search. Each sets up one way in which a
 * member's knowledge can become stale, and then lets the member act on it.
 *
 * For example, a stale read needs a leader that is replaced without noticing, a write at its
 * successor, and then a read at the old leader. Independent random actions would seldom produce all
 * three in order. A schedule fixes the order, and leaves the members, the requests and the timing
 * to chance.
 *
 * Unlike a scenario of systematic fault injection, a schedule starts from whatever state the run is
 * in. It gives up if that state does not allow the next part.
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

/** How often the replies to each delayed message are delivered before the next delayed message. */
const followedUpPercent = 35;

/**
 * Replaces a leader without its knowledge, in the middle of a request whose replies are delayed.
 * The old leader then gets another request, followed by those replies. This finds a leader that
 * takes old replies as proof that it still leads.
 */
export async function createStaleLeader(nemesis: Nemesis, leader: number): Promise<void> {
  const { random } = nemesis;
  await write(nemesis, [leader, ...nemesis.pickGroup(leader)]);
  await flush(nemesis, nemesis.pickGroup(leader));
  const interrupted = drawRequest(nemesis, ["read", "add", "remove", "transfer"]);
  if (interrupted !== "read") await leaveReadOpen(nemesis, leader);
  await requestWithDelayedReplies(nemesis, interrupted, leader, nemesis.pickGroup(leader));

  const wasLeader = nemesis.isLeader(leader);
  // A delayed candidate would often be the old leader, which must step down to campaign.
  const voters = await electCompetitor(nemesis, [leader], { addsDelayedCandidate: false });
  if (voters === null) return;
  // The new leader may have inherited a membership change that it does not know to be committed. It
  // must not accept another one yet.
  if (interrupted === "add" || interrupted === "remove")
    await submitRequest(
      nemesis,
      random.chance(highChancePercent) ? interrupted : drawRequest(nemesis, ["add", "remove"]),
      voters[0]!,
    );
  await serveClient(nemesis, voters);
  if (wasLeader)
    nemesis.recordAction("replacing a leader without its knowledge", nemesis.isLeader(leader));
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

/**
 * Lets a client write or read at the group's first member, which is a new leader. Anything older is
 * stale from then on.
 */
async function serveClient(nemesis: Nemesis, group: readonly number[]): Promise<void> {
  if (!nemesis.isEnabled("read") || nemesis.random.chance(evenChancePercent))
    return write(nemesis, group);
  await submitRequest(nemesis, "read", group[0]!);
  await flush(nemesis, group);
}

/**
 * Elects a former leader again, while its old requests are still open. It first gets just enough
 * messages from its successor to be electable.
 */
async function reelect(nemesis: Nemesis, leader: number, successor: number): Promise<void> {
  const { network } = nemesis.run;
  while (nemesis.isLeader(leader) || !nemesis.couldWin(leader)) {
    const next = network.inFlight.find(({ from, to }) => from === successor && to === leader);
    if (next === undefined) return;
    await nemesis.deliver(next);
  }
  const voters = nemesis.pickQuorum(leader, (id) => nemesis.isAhead(id, leader));
  if (await electAgain(nemesis, leader, voters)) await followUpWithRead(nemesis, 100);
}

/**
 * Lets a leader's entries reach only a minority, overwrites them through a competing leader, and
 * elects the first leader again. This finds a leader that keeps its followers' match indexes from
 * its earlier term, or counts replies from that term. Both now refer to different entries.
 */
export async function reelectFormerLeader(nemesis: Nemesis, leader: number): Promise<void> {
  const { random } = nemesis;
  await catchUp(nemesis, leader);
  await leaveReadOpen(nemesis, leader);
  const minority = nemesis.pickQuorum(leader).slice(0, -1);
  for (let left = random.pick([1, 2, 3]); left > 0; left -= 1) {
    await requestWithDelayedReplies(nemesis, "propose", leader, minority);
    if (random.chance(evenChancePercent)) await flush(nemesis, minority);
  }

  const voters = await electCompetitor(nemesis, minority);
  if (voters === null) return;
  const competitor = voters[0]!;
  const reached = random.chance(evenChancePercent) ? [competitor, leader] : [...voters, leader];
  await flush(nemesis, reached);
  if (nemesis.isLeader(leader) || random.chance(evenChancePercent)) {
    await nemesis.takeStep("timeout", competitor);
    await flush(nemesis, reached);
  }

  const quorum = nemesis.pickQuorum(
    leader,
    (id) => minority.includes(id) || nemesis.isAhead(id, leader),
  );
  await prepare(nemesis, leader);
  if (!(await electAgain(nemesis, leader, quorum))) return;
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
 * Elects a competing leader whose entries reach only a minority, and then the first leader again.
 * Before the competitor's log has been repaired, it receives appends from the first leader's
 * earlier term. Its replies carry the current term, so the leader may mistake them for
 * acknowledgments of its new entries.
 */
export async function deliverStaleTermAppends(nemesis: Nemesis, leader: number): Promise<void> {
  const { random } = nemesis;
  await catchUp(nemesis, leader);
  await requestWithDelayedReplies(nemesis, "propose", leader, nemesis.members);
  if (random.chance(evenChancePercent)) await flush(nemesis, nemesis.members);
  const firstTerm = nemesis.termOf(leader);

  const competitor = (await electCompetitor(nemesis, [leader]))?.[0];
  if (competitor === undefined) return;
  if (random.chance(evenChancePercent)) await submitRequest(nemesis, "propose", competitor);

  // After a restart, the leader's commit index may be lower than that of its followers.
  if (nemesis.isEnabled("restart") && random.chance(evenChancePercent))
    await nemesis.takeStep("restart", leader);
  await prepare(nemesis, leader);
  const quorum = nemesis.pickQuorum(leader, (id) => nemesis.isAhead(id, leader));
  if (!(await electAgain(nemesis, leader, quorum))) return;
  if (random.chance(evenChancePercent)) await submitRequest(nemesis, "propose", leader);
  await tellTerm(nemesis, competitor);

  await nemesis.beginAction();
  for (let left = nemesis.isStream ? 0 : random.pick([1, 2]); left > 0; left -= 1) {
    await deliverOld(
      nemesis,
      competitor,
      1,
      ({ from, term }) => from === leader && term === firstTerm,
    );
    await followReplies(nemesis, leader);
  }
  // Let the leader commit with the other members first, and then contact the competitor again.
  if (random.chance(evenChancePercent)) await nemesis.beginAction();
  const others = difference(nemesis.members, [competitor]);
  for (const group of [others, [leader, competitor]]) {
    await nemesis.takeStep("timeout", leader);
    await flush(nemesis, group);
  }
}

async function electAgain(
  nemesis: Nemesis,
  leader: number,
  voters: readonly number[],
): Promise<boolean> {
  const shouldWin = nemesis.hasSupport(leader, voters);
  const term = nemesis.termOf(leader);
  const hasWon = await runElection(nemesis, leader, voters, 3);
  // A former leader that has not noticed its successor "wins" without an election.
  const isReelected = hasWon && (term === 0 || nemesis.termOf(leader) > term);
  if (shouldWin) nemesis.recordAction("electing a former leader again", isReelected);
  return hasWon;
}

/**
 * Elects a random member without the votes of `avoided`. Returns it and its voters, or null on
 * failure.
 */
async function electCompetitor(
  nemesis: Nemesis,
  avoided: readonly number[],
  { addsDelayedCandidate = true } = {},
): Promise<number[] | null> {
  const competitors = difference(nemesis.members, avoided).filter(
    (id) => !nemesis.isLeader(id) && nemesis.couldWin(id, avoided),
  );
  if (competitors.length === 0) return null;
  const competitor = nemesis.random.pick(competitors);
  const voters = nemesis.pickQuorum(
    competitor,
    (id) => avoided.includes(id) || nemesis.isAhead(id, competitor),
  );
  await prepare(nemesis, competitor);
  if (addsDelayedCandidate) await addDelayedCandidate(nemesis, voters);
  return (await runElection(nemesis, competitor, voters, 3)) ? voters : null;
}

/**
 * Sometimes starts a read whose replies are delayed. A read changes no log, so it fits into any
 * schedule.
 */
async function leaveReadOpen(nemesis: Nemesis, leader: number): Promise<void> {
  if (nemesis.faultMix.actions.includes("read") && nemesis.random.chance(evenChancePercent))
    await requestWithDelayedReplies(nemesis, "read", leader, nemesis.pickQuorum(leader));
}

/** Submits a request, and delivers the resulting messages to `group`. The replies stay in flight. */
async function requestWithDelayedReplies(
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
 * Partitions a follower in the middle of a request, and lets the others continue for a while. Then
 * the messages that were in flight to and from it arrive after all. This finds handlers that trust
 * an outdated message, such as the order to campaign from a leadership transfer that was given up.
 */
export async function delayFollower(nemesis: Nemesis, leader: number): Promise<void> {
  const { run, random } = nemesis;
  const followers = run.votersOf(leader).filter((id) => id !== leader);
  if (followers.length < 2) return;
  await catchUp(nemesis, leader);
  const follower = random.pick(followers);

  const start = run.nextStepId;
  await partitionDuringRequest(nemesis, follower, leader);

  const isHeld: DeliveryFilter = ({ from, to, cause }) =>
    (from === follower || to === follower) && (cause >= start || nemesis.isStream);
  if (!nemesis.isStream && random.chance(evenChancePercent))
    await deliverNewestFirst(nemesis, follower, isHeld);
  // With a stalled disk, the follower handles several messages before it has stored the effect of
  // the first.
  if (nemesis.faultMix.actions.includes("stall") && random.chance(evenChancePercent))
    await nemesis.takeStep("stall", follower);
  await deliverHeldMessages(nemesis, isHeld);
  if (!run.stalled.has(follower)) return;
  await nemesis.takeStep("sync", follower);
  await deliverHeldMessages(nemesis, isHeld);
}

async function partitionDuringRequest(
  nemesis: Nemesis,
  follower: number,
  leader: number,
): Promise<void> {
  const { run, random } = nemesis;
  const name = drawRequest(nemesis, ["transfer", "read", "add", "remove"]);
  if (name === "transfer") await nemesis.takeStep(name, leader, follower);
  else await submitRequest(nemesis, name, leader);
  const end = run.nextStepId + random.pick([0, 0, 0, 1, 2, 4]);
  await flush(nemesis, [leader, follower], () => run.nextStepId >= end);

  await continueWithout(nemesis, follower, leader, name);
}

/**
 * Lets the other members elect a new leader, or else commit writes or membership changes and
 * compact their logs.
 */
async function continueWithout(
  nemesis: Nemesis,
  follower: number,
  leader: number,
  lastRequest: RequestName,
): Promise<void> {
  const { run, random } = nemesis;
  if (random.chance(lowChancePercent)) {
    await electCompetitor(nemesis, [follower]);
    return;
  }

  // The follower may also stay connected, so that only the messages already in flight are delayed.
  const staysConnected =
    lastRequest !== "propose" && !nemesis.isStream && random.chance(evenChancePercent);
  if (staysConnected) await nemesis.beginAction();
  const others = run.members.filter((id) => id !== follower || staysConnected);

  // A leader accepts no write during a leadership transfer, so wait until it gives up.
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

/**
 * Delivers the newest held message to a member ahead of the others, and then its replies. The
 * sender sees a gap in the member's log, and starts to repair it although the missing entries are
 * still on their way.
 */
async function deliverNewestFirst(
  nemesis: Nemesis,
  member: number,
  isHeld: DeliveryFilter,
): Promise<void> {
  const { run } = nemesis;
  const newest = run.network.inFlight.findLast(
    (message) => message.to === member && isHeld(message),
  );
  if (newest === undefined) return;
  await nemesis.deliver(newest);
  for (const reply of run.observations.at(-1)!.sent) await nemesis.deliver(reply);
}

/** Delivers held messages and their replies one at a time, in order or partly shuffled. */
async function deliverHeldMessages(nemesis: Nemesis, isHeld: DeliveryFilter): Promise<void> {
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
 * Stalls a follower's disk while it receives entries from its leader, followed by messages from a
 * candidate or a new leader. This finds a follower that ignores its unsynced entries, for example
 * when it decides on a vote.
 */
export async function stallDiskAcrossElections(nemesis: Nemesis, leader: number): Promise<void> {
  const { run, random } = nemesis;
  const [follower, competitor] = random.shuffle(run.votersOf(leader).filter((id) => id !== leader));
  if (follower === undefined || competitor === undefined) return;
  await catchUp(nemesis, leader);

  if (!nemesis.couldWin(competitor, [leader, follower]) || random.chance(evenChancePercent)) {
    await submitRequest(nemesis, "propose", leader);
    await nemesis.beginAction();
    await raiseTerm(nemesis, competitor, [follower]);
  } else {
    await requestWithDelayedReplies(nemesis, "propose", leader, [competitor]);
    await submitRequest(nemesis, "propose", leader);
    await electCompetitor(nemesis, [leader, follower]);
  }
  const start = run.nextStepId;
  await deliverDuringStall(nemesis, follower);
  nemesis.actionStart = start;
  await propagate(nemesis, run.members);
}

/** Sends a heartbeat to all members, so that a schedule starts with equal logs. */
async function catchUp(nemesis: Nemesis, leader: number): Promise<void> {
  await nemesis.takeStep("timeout", leader);
  await flush(nemesis, nemesis.members);
}
