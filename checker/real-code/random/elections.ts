/**
 * Starts elections with a chosen candidate and chosen voters.
 *
 * We cannot tell a library to elect a member. We can only advance that member's clock until it
 * times out, and deliver the messages between it and the voters. That takes care, because libraries
 * differ: some hold a pre-vote first, and many ignore a candidate while they have a *lease*, that
 * is, while they have recently heard from a leader. `runElection` deals with both.
 *
 * This file also has the two actions that test the counting of votes: `runCompetingCandidates` and
 * `deliverStaleVotes`.
 */

import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import { deliverOld, deliverStaleReplies, deliverRareMessages, flush } from "./deliveries.ts";
import type { Nemesis } from "./nemesis.ts";
import { classifyPair, hasConflict } from "./coverage-keys.ts";

/**
 * Elects a random member with a bare majority. It prefers a member that can win although another
 * has a better log, because that leads to conflicting logs.
 *
 * @returns The new leader, followed by its voters, or null if the candidate lost.
 */
export async function electSomebody(nemesis: Nemesis): Promise<number[] | null> {
  const { run, random, members } = nemesis;
  const candidate = pickCandidate(nemesis);
  const avoidsBetterLogs = random.chance(highChancePercent);
  const quorum = nemesis.pickQuorum(
    candidate,
    (id) => avoidsBetterLogs && nemesis.isAhead(id, candidate),
  );
  const voters =
    random.chance(lowChancePercent) && random.chance(evenChancePercent) ? members : quorum;
  await prepare(nemesis, candidate);
  await addDelayedCandidate(nemesis, voters);
  if (!(await runElection(nemesis, candidate, voters, 3))) return null;

  // Some of the other members learn of the new term, but get none of the leader's entries.
  for (const id of members)
    if (!voters.includes(id) && random.chance(evenChancePercent)) await tellTerm(nemesis, id);

  const conflicts = members.some((id) =>
    hasConflict(classifyPair(run.states[candidate]!, run.states[id]!)),
  );
  if (
    nemesis.isEnabled("random/rareMessages") &&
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
 * Sometimes lets a member outside the quorum campaign in the term that is about to be won. Its vote
 * requests stay in flight. follow-ups.ts delivers them later, to see whether the voters still
 * remember that they have voted.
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

  const candidate = random.pick(outsiders);
  await prepare(nemesis, candidate);
  if (nemesis.hasSeenLease) await endLeases(nemesis, voters.slice(1));
  await nemesis.beginAction();
  await raiseTerm(nemesis, candidate, voters.slice(1));
}

/**
 * Lets a member time out and ask `voters` for their votes, up to `attempts` times. Returns whether
 * it leads afterwards.
 */
export async function runElection(
  nemesis: Nemesis,
  candidate: number,
  voters: readonly number[],
  attempts: number,
): Promise<boolean> {
  const { network } = nemesis.run;
  const others = voters.filter((id) => id !== candidate);
  const hasWon = (): boolean => nemesis.isLeader(candidate);
  if (hasWon()) return true;
  const shouldWin = attempts >= 3 && nemesis.hasSupport(candidate, voters);

  // We first try without ending leases, since that takes steps and may start other campaigns.
  let isIgnored = nemesis.hasSeenLease;
  for (let attempt = 0; attempt < attempts && !hasWon(); attempt += 1) {
    // A lease does not always show as silence: some voters refuse instead. And some libraries start
    // a new lease on a restart. So the last attempt always lets time pass, and restarts nobody.
    const isLast = attempt > 0 && attempt === attempts - 1;
    if (isIgnored || isLast || (attempt === 1 && !nemesis.hasSeenLease))
      await endLeases(nemesis, others, !isLast);
    await nemesis.beginAction();
    // A transfer can fail where a timeout works, for example if the transferee lags behind its leader.
    await (isLast ? nemesis.takeStep("timeout", candidate) : startCampaign(nemesis, candidate));
    const sentBefore = network.sent.length;
    await flush(nemesis, voters, hasWon);
    isIgnored = others.length > 0 && network.sent.length === sentBefore;
    nemesis.hasSeenLease ||= isIgnored;
  }

  if (shouldWin) nemesis.recordAction("electing a chosen member", hasWon());
  if (hasWon()) nemesis.newLeader = candidate;
  return hasWon();
}

/**
 * Makes a member campaign, by a timeout or by a leadership transfer. Libraries have special rules
 * for the latter.
 */
async function startCampaign(nemesis: Nemesis, member: number): Promise<void> {
  const { run, random, faultMix } = nemesis;
  const leader = random.chance(faultMix.electByTransfer) ? nemesis.findNewestLeader() : undefined;
  if (leader !== undefined && leader !== member && nemesis.mayElectByTransfer(leader, member)) {
    await nemesis.takeStep("transfer", leader, member);
    for (const message of run.observations.at(-1)!.sent)
      if (message.to === member) await nemesis.deliver(message);
    if (nemesis.termOf(member) > nemesis.termOf(leader)) return;
  }
  await nemesis.takeStep("timeout", member);
}

/**
 * Prepares a member to campaign: it steps down if it leads, and learns the latest term if a message
 * in flight can tell it.
 */
export async function prepare(nemesis: Nemesis, candidate: number): Promise<void> {
  await tellTerm(nemesis, candidate);
  // A member can campaign while its state machine is stalled, but it must store its vote first.
  if (nemesis.waitsForDisk(candidate)) await nemesis.takeStep("sync", candidate);
  if (nemesis.isLeader(candidate) && nemesis.mayRestart)
    await nemesis.takeStep("restart", candidate);
}

/**
 * Brings a member up to the latest term, by delivering the oldest message of that term that is in
 * flight to it.
 */
export async function tellTerm(nemesis: Nemesis, member: number): Promise<void> {
  const { run, highestTerm } = nemesis;
  if (nemesis.isStream || nemesis.termOf(member) === highestTerm) return;
  const news = run.network.inFlight.find(({ to, term }) => to === member && term === highestTerm);
  if (news !== undefined) await nemesis.deliver(news);
}

/**
 * Ends the voters' leases, by restarting them or by advancing their clocks by about the shortest
 * election timeout.
 */
async function endLeases(
  nemesis: Nemesis,
  voters: readonly number[],
  mayRestart = true,
): Promise<void> {
  const { random, electionTicks } = nemesis;
  for (const id of voters) {
    // A candidate has no lease. More ticks would only raise its term beyond that of our own candidate.
    if (nemesis.run.states[id]!.isCandidate) continue;
    const ticks = nemesis.isLeader(id) ? electionTicks + 1 : Math.ceil(electionTicks / 2);
    if (mayRestart && nemesis.mayRestart && random.chance(evenChancePercent))
      await nemesis.takeStep("restart", id);
    else await nemesis.takeStep("tick", id, ticks);

    // The ticks may have made the voter campaign. On a stream, our candidate's messages could not
    // overtake that campaign, so we break its connections.
    const { network, nextStepId } = nemesis.run;
    const sent = network.inFlight.filter(({ cause }) => cause === nextStepId - 1);
    for (const peer of nemesis.isStream ? new Set(sent.map(({ to }) => to)) : [])
      if (!nemesis.isLeader(peer)) await nemesis.takeStep("disconnect", id, peer);
  }
}

/**
 * Lets two or three candidates campaign in the same term, and ask the same voters in turn. The
 * voters may restart in between. This finds a voter that votes twice, or does not persist its vote.
 */
export async function runCompetingCandidates(nemesis: Nemesis): Promise<void> {
  const { run, random } = nemesis;
  const voters = random.shuffle(run.votersOf(random.pick(run.members)));
  const competitors = voters.splice(
    0,
    voters.length > 3 && random.chance(evenChancePercent) ? 3 : 2,
  );
  if (voters.length === 0) return;

  for (const competitor of competitors) await prepare(nemesis, competitor);
  if (nemesis.hasSeenLease) await endLeases(nemesis, voters);
  await nemesis.beginAction();
  for (const competitor of competitors) await raiseTerm(nemesis, competitor, voters);

  // Let a voter learn the term before it is asked for its vote. The vote is then the only change to
  // its state, and a library that persists only on a new term would lose it.
  if (random.chance(evenChancePercent))
    await campaignAside(nemesis, random.pick(voters), [random.pick(competitors)]);

  for (const competitor of competitors) {
    // Let a voter start a hopeless campaign of its own after it has voted. Losing must not erase
    // its vote.
    const loser = voters.find((id) => !nemesis.couldWin(id));
    if (loser !== undefined && random.chance(evenChancePercent)) {
      const request = run.network.inFlight.findLast(
        ({ from, to }) => from === competitor && to === loser,
      );
      if (request !== undefined && !nemesis.isStream) await nemesis.deliver(request);
      await campaignAside(nemesis, loser, run.members);
    }
    await flush(nemesis, [competitor, ...voters], () => nemesis.isLeader(competitor));
    if (nemesis.isEnabled("restart") && random.chance(evenChancePercent))
      for (const voter of voters) await nemesis.takeStep("restart", voter);
  }
}

/**
 * Lets a member time out and exchange messages with `others`, while the messages of the current
 * action wait.
 */
async function campaignAside(
  nemesis: Nemesis,
  member: number,
  others: readonly number[],
): Promise<void> {
  const { actionStart } = nemesis;
  nemesis.actionStart = nemesis.run.nextStepId;
  await nemesis.takeStep("timeout", member);
  await flush(nemesis, [member, ...others]);
  nemesis.actionStart = actionStart;
}

/**
 * Lets a member campaign until it has raised its term, which may take a pre-vote. Its real vote
 * requests stay in flight.
 */
export async function raiseTerm(
  nemesis: Nemesis,
  member: number,
  voters: readonly number[],
): Promise<boolean> {
  const term = nemesis.termOf(member);
  await startCampaign(nemesis, member);
  await flush(nemesis, [member, ...voters], () => nemesis.termOf(member) > term);
  // If the adapter reports no terms, we cannot tell whether it worked.
  return nemesis.termOf(member) > term || nemesis.run.states[member]!.term === undefined;
}

/**
 * Lets a member campaign a few times without ever hearing from a majority, and then delivers old
 * replies to it. It can win only if it counts a vote twice, or counts a vote from another term.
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

    // The last voter that the candidate needs may get the request, but its reply is delayed.
    const request = run.network.inFlight.findLast(
      ({ from, to }) => from === candidate && to === needed,
    );
    if (request && !nemesis.isStream && random.chance(evenChancePercent))
      await nemesis.deliver(request);
  }

  await deliverStaleReplies(nemesis, candidate, () => nemesis.isLeader(candidate));
  await nemesis.followUp();
}
