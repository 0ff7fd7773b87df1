/** The moves that make members campaign. */

import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import { deliverOld, deliverStaleReplies, deliverRareMessages, flush } from "./deliveries.ts";
import type { Nemesis } from "./nemesis.ts";
import { classifyPair, hasConflict } from "./coverage-keys.ts";

/**
 * Elects a member by a bare majority. It prefers one that can win although another has a better log, since
 * that leads to conflicts.
 *
 * @returns The leader and its voters, or null if it has not won.
 */
export async function electSomebody(nemesis: Nemesis): Promise<number[] | null> {
  const { run, random, members } = nemesis;
  const candidate = pickCandidate(nemesis);
  const shunsBetterLogs = random.chance(highChancePercent);
  const quorum = nemesis.pickQuorum(
    candidate,
    (id) => shunsBetterLogs && nemesis.isAhead(id, candidate),
  );
  const voters =
    random.chance(lowChancePercent) && random.chance(evenChancePercent) ? members : quorum;
  await prepare(nemesis, candidate);
  await addDelayedCandidate(nemesis, voters);
  if (!(await runElection(nemesis, candidate, voters, 3))) return null;

  // The others may learn of the term, but nothing of what the leader has sent since.
  for (const id of members)
    if (!voters.includes(id) && random.chance(evenChancePercent)) await tellTerm(nemesis, id);

  const conflicts = members.some((id) =>
    hasConflict(classifyPair(run.states[candidate]!, run.states[id]!)),
  );
  if (
    nemesis.isEnabled("random/rare") &&
    random.chance(conflicts ? evenChancePercent : lowChancePercent / 2)
  )
    await deliverRareMessages(nemesis);
  if (random.chance(lowChancePercent)) await deliverOld(nemesis, candidate, 3);
  return [candidate, ...voters];
}

function pickCandidate(nemesis: Nemesis): number {
  const { run, random, members, highestTerm } = nemesis;
  const followers = members.filter(
    (id) =>
      (!nemesis.isLeader(id) || nemesis.termOf(id) < highestTerm) && run.votersOf(id).includes(id),
  );
  const electable = followers.filter((id) => nemesis.couldWin(id));
  const behind = electable.filter((id) => members.some((other) => nemesis.isAhead(other, id)));

  const preferred = random.pick([behind, behind, electable, electable, followers]);
  return random.pick([preferred, electable, followers, members].find((ids) => ids.length > 0)!);
}

/**
 * Sometimes lets a member outside a quorum stand in the term that is about to be won. Its requests stay in flight,
 * and show later whether the voters still remember their votes (see chases.ts).
 */
export async function addDelayedCandidate(
  nemesis: Nemesis,
  voters: readonly number[],
): Promise<void> {
  const { random, members } = nemesis;
  const term = nemesis.termOf(voters[0]!);
  const outsiders = members.filter(
    (id) => !voters.includes(id) && nemesis.termOf(id) === term && nemesis.couldWin(id),
  );
  if (outsiders.length === 0 || !random.chance(evenChancePercent)) return;

  const shadow = random.pick(outsiders);
  await prepare(nemesis, shadow);
  if (nemesis.hasSeenLease) await endLeases(nemesis, voters.slice(1));
  await nemesis.beginAction();
  await raiseTerm(nemesis, shadow, voters.slice(1));
}

/** Lets a member time out and ask these voters, until it leads. Returns whether it does. */
export async function runElection(
  nemesis: Nemesis,
  candidate: number,
  voters: readonly number[],
  attempts: number,
): Promise<boolean> {
  const { network } = nemesis.run;
  const others = voters.filter((id) => id !== candidate);
  const hasWon = (): boolean => nemesis.isLeader(candidate);

  // A lease may outlast half of the longest timeout, so voters that stay silent get more ticks.
  let isIgnored = nemesis.hasSeenLease;
  for (let attempt = 0; attempt < attempts && !hasWon(); attempt += 1) {
    // A voter with a lease may also refuse, and a restart may begin a new lease. So the last attempt waits.
    const isLast = attempt > 0 && attempt === attempts - 1;
    if (isIgnored || isLast || (attempt === 1 && !nemesis.hasSeenLease))
      await endLeases(nemesis, others, !isLast);
    await nemesis.beginAction();
    await incite(nemesis, candidate);
    const sentBefore = network.sent.length;
    await flush(nemesis, voters, hasWon);
    isIgnored = others.length > 0 && network.sent.length === sentBefore;
    nemesis.hasSeenLease ||= isIgnored;
  }
  return hasWon();
}

/** Makes a member campaign. Libraries have special rules for one to which a leader hands over. */
async function incite(nemesis: Nemesis, member: number): Promise<void> {
  const { run, random, faultMix: profile } = nemesis;
  const leader = random.chance(profile.handover) ? nemesis.findNewestLeader() : undefined;
  if (leader !== undefined && leader !== member) {
    await nemesis.takeStep("transfer", leader, member);
    for (const message of run.observations.at(-1)!.sent)
      if (message.to === member) await nemesis.deliver(message);
    if (nemesis.termOf(member) > nemesis.termOf(leader)) return;
  }
  await nemesis.takeStep("timeout", member);
}

/** Makes a member ready to stand: it leads no longer, and knows the latest term if a message can tell it. */
export async function prepare(nemesis: Nemesis, candidate: number): Promise<void> {
  await tellTerm(nemesis, candidate);
  // It may stand with entries that it has not applied, but it cannot ask for votes without its disk.
  if (nemesis.waitsForDisk(candidate)) await nemesis.takeStep("sync", candidate);
  if (nemesis.isLeader(candidate) && nemesis.mayRestart)
    await nemesis.takeStep("restart", candidate);
}

/** Delivers the first message of the latest term, if the member is behind. */
export async function tellTerm(nemesis: Nemesis, member: number): Promise<void> {
  const { run, highestTerm } = nemesis;
  if (nemesis.isStream || nemesis.termOf(member) === highestTerm) return;
  const news = run.network.inFlight.find(({ to, term }) => to === member && term === highestTerm);
  if (news !== undefined) await nemesis.deliver(news);
}

/** A lease may keep voters from answering. It ends with a restart, or with the shortest election timeout. */
async function endLeases(
  nemesis: Nemesis,
  voters: readonly number[],
  mayRestart = true,
): Promise<void> {
  const { random, electionTicks } = nemesis;
  for (const id of voters) {
    const ticks = nemesis.isLeader(id) ? electionTicks + 1 : Math.ceil(electionTicks / 2);
    if (mayRestart && nemesis.mayRestart && random.chance(evenChancePercent))
      await nemesis.takeStep("restart", id);
    else await nemesis.takeStep("tick", id, ticks);

    // It may have begun to campaign, and on a stream no candidate could overtake that.
    const { network, nextStepId } = nemesis.run;
    const sent = network.inFlight.filter(({ cause }) => cause === nextStepId - 1);
    for (const peer of nemesis.isStream ? new Set(sent.map(({ to }) => to)) : [])
      if (!nemesis.isLeader(peer)) await nemesis.takeStep("disconnect", id, peer);
  }
}

/** The move "duel": rivals stand in the same term, and ask the same voters in turn, who may restart in between. */
export async function runCompetingCandidates(nemesis: Nemesis): Promise<void> {
  const { run, random } = nemesis;
  const voters = random.shuffle(run.votersOf(random.pick(run.members)));
  const rivals = voters.splice(0, voters.length > 3 && random.chance(evenChancePercent) ? 3 : 2);
  if (voters.length === 0) return;

  for (const rival of rivals) await prepare(nemesis, rival);
  if (nemesis.hasSeenLease) await endLeases(nemesis, voters);
  await nemesis.beginAction();
  for (const rival of rivals) await raiseTerm(nemesis, rival, voters);

  // A voter may learn of the term before it is asked, so that its vote is all that it has to store.
  if (random.chance(evenChancePercent))
    await campaignAside(nemesis, random.pick(voters), [random.pick(rivals)]);

  for (const rival of rivals) {
    // A voter that has voted may stand itself, and lose, before the rival has its answer.
    const loser = voters.find((id) => !nemesis.couldWin(id));
    if (loser !== undefined && random.chance(evenChancePercent)) {
      const ask = run.network.inFlight.findLast(({ from, to }) => from === rival && to === loser);
      if (ask !== undefined && !nemesis.isStream) await nemesis.deliver(ask);
      await campaignAside(nemesis, loser, run.members);
    }
    await flush(nemesis, [rival, ...voters], () => nemesis.isLeader(rival));
    if (nemesis.isEnabled("restart") && random.chance(evenChancePercent))
      for (const voter of voters) await nemesis.takeStep("restart", voter);
  }
}

/** Lets a member time out and ask some others, while the messages of the current move wait. */
async function campaignAside(
  nemesis: Nemesis,
  member: number,
  others: readonly number[],
): Promise<void> {
  const { actionStart: moveStart } = nemesis;
  nemesis.actionStart = nemesis.run.nextStepId;
  await nemesis.takeStep("timeout", member);
  await flush(nemesis, [member, ...others]);
  nemesis.actionStart = moveStart;
}

/** Lets a member time out, and win its pre-votes if it needs any. Its requests for votes stay in flight. */
export async function raiseTerm(nemesis: Nemesis, member: number, voters: readonly number[]) {
  const term = nemesis.termOf(member);
  await incite(nemesis, member);
  await flush(nemesis, [member, ...voters], () => nemesis.termOf(member) > term);
}

/**
 * The move "echo": a member campaigns a few times, and never hears from a majority. Then it gets old answers.
 * It wins only if it counts a vote twice, or one of another term.
 */
export async function deliverStaleVotes(nemesis: Nemesis): Promise<void> {
  const { run, random } = nemesis;
  const candidate = pickCandidate(nemesis);
  const voters = run.votersOf(candidate).filter((id) => id !== candidate);
  await prepare(nemesis, candidate);
  if (nemesis.hasSeenLease) await endLeases(nemesis, voters);

  for (let left = random.pick([1, 2, 2, 3]); left > 0 && !nemesis.isLeader(candidate); left -= 1) {
    await nemesis.beginAction();
    const [, ...quorum] = nemesis.pickQuorum(candidate, (id) => nemesis.isAhead(id, candidate));
    await raiseTerm(nemesis, candidate, quorum);
    const [needed, ...others] = quorum;
    await flush(nemesis, [candidate, ...others]);

    // The last voter that it needs may get the request, but its answer is delayed.
    const ask = run.network.inFlight.findLast(
      ({ from, to }) => from === candidate && to === needed,
    );
    if (ask && !nemesis.isStream && random.chance(evenChancePercent)) await nemesis.deliver(ask);
  }

  await deliverStaleReplies(nemesis, candidate, () => nemesis.isLeader(candidate));
  await nemesis.followUp();
}
