/**
 * Recognizes risky states, and takes the steps that would turn them into a violation.
 *
 * For example, suppose that a library commits an entry too early, as in Figure 8 of the Raft paper.
 * Nothing visible goes wrong until a member without that entry is elected by just the right voters.
 * Random actions would seldom do that, so we look for such a member after each commit, and elect
 * it.
 *
 * A follow-up only takes ordinary steps. If the state was harmless after all, it wastes some time,
 * but cannot cause a false alarm.
 */

import { difference } from "es-toolkit";

import { isSameSet } from "#checker/real-code/run/voter-checks.ts";
import { lowChancePercent, evenChancePercent } from "#checker/core/random.ts";
import { deliverStaleReplies, flush, propagate } from "./deliveries.ts";
import { runElection, prepare } from "./elections.ts";
import type { Nemesis } from "./nemesis.ts";
import { submitRequest } from "./requests.ts";
import { logEndOf } from "./coverage-keys.ts";

const maxAttempts = 5;

export class FollowUps {
  #isRunning = false;
  #checkedObservations = 0;
  /** The risky states that were already followed up in this run. */
  readonly #tried = new Set<string>();

  constructor(private readonly nemesis: Nemesis) {}

  /** Runs a follow-up if the cluster is in a new risky state. Returns true if it did. */
  readonly tryFollowUp = (): Promise<boolean> | boolean => {
    if (this.#isRunning || !this.nemesis.isEnabled("random/followUp")) return false;
    const followUp = this.#hasRelevantChange()
      ? (this.#findElectableWithoutCommit() ??
        this.#findLeaderWithoutMajority() ??
        this.#findDisjointQuorums() ??
        this.#findPendingVoteRequest())
      : null;
    if (followUp === null) return false;

    this.#isRunning = true;
    this.nemesis.usedFeatures.push("random/followUp");
    return followUp().then(() => {
      this.#isRunning = false;
      return true;
    });
  };

  /**
   * Only a commit, an election or a membership change can create a risky state, so we skip the
   * search for one otherwise.
   */
  #hasRelevantChange(): boolean {
    const { observations } = this.nemesis.run;
    let hasChanged = false;
    for (; this.#checkedObservations < observations.length; this.#checkedObservations += 1) {
      const { before, after } = observations[this.#checkedObservations]!;
      hasChanged ||=
        after.commit !== before.commit ||
        after.applied !== before.applied ||
        after.voters !== before.voters ||
        (after.isLeader && !before.isLeader);
    }
    return hasChanged;
  }

  #isNew(...facts: readonly (string | number)[]): boolean {
    const { size } = this.#tried;
    return this.#tried.add(facts.join()).size > size;
  }

  /**
   * Looks for a member that lacks a committed entry and could still win. The follow-up elects it,
   * and overwrites the entry.
   */
  #findElectableWithoutCommit(): FollowUp | null {
    const { nemesis } = this;
    const { run, random } = nemesis;
    const stale = run.members.find((id) => {
      const { log, applied } = run.states[id]!;
      // If the adapter reports no logs, we can only compare applied writes. Every follower lags in
      // those until it learns of the commit, so we follow up only a few of these cases.
      const lacksEntry =
        log === undefined && run.raft.lastCommitted === null
          ? applied.length < run.clients.chosen.length && random.chance(lowChancePercent / 4)
          : run.raft.lacksCommitted(log);
      return lacksEntry && nemesis.couldWin(id);
    });
    if (stale === undefined || !this.#isNew("electable", stale, logEndOf(run.states[stale]!)))
      return null;

    return async () => {
      const voters = nemesis.pickQuorum(stale, (id) => nemesis.isAhead(id, stale));
      await prepare(nemesis, stale);
      if (await runElection(nemesis, stale, voters, maxAttempts)) await write(nemesis, voters);
    };
  }

  /**
   * Looks for a leader whose term is unknown to a majority. The follow-up elects a second leader in
   * that term.
   */
  #findLeaderWithoutMajority(): FollowUp | null {
    const { nemesis } = this;
    const { members } = nemesis;
    for (const leader of nemesis.listLeaders()) {
      const term = nemesis.termOf(leader);
      const informed = members.filter((id) => nemesis.termOf(id) >= term);
      const competitor = difference(members, informed).find((id) => nemesis.couldWin(id, informed));
      if (competitor === undefined || !this.#isNew("weak", term)) continue;

      return async () => {
        const voters = difference(members, informed);
        for (let left = maxAttempts; left > 0 && nemesis.termOf(competitor) < term; left -= 1) {
          if (nemesis.isLeader(competitor) && nemesis.isEnabled("restart"))
            await nemesis.takeStep("restart", competitor);
          await runElection(nemesis, competitor, voters, 1);
        }
      };
    }
    return null;
  }

  /**
   * Looks for a voter that has just received a rare message from its leader, such as a snapshot,
   * while a vote request of the same term is still in flight to it. The follow-up delivers the
   * request, which shows whether the rare message made the voter forget its vote.
   */
  #findPendingVoteRequest(): FollowUp | null {
    const { nemesis } = this;
    const { run, random, coverage } = nemesis;
    const { member: voter, delivered } = run.observations.at(-1)!;
    const leader = delivered?.from;
    if (leader === undefined || !nemesis.isLeader(leader)) return null;
    if (!coverage.hasRareType(delivered!) && !random.chance(lowChancePercent / 2)) return null;

    const term = nemesis.termOf(leader);
    const request = run.network.inFlight.find(
      ({ from, to, term: sentIn }) =>
        to === voter && from !== leader && sentIn === term && nemesis.termOf(from) === term,
    );
    if (request === undefined || nemesis.isStream) return null;

    return async () => {
      // A member may refuse merely because it has heard from a leader. A restart makes it forget
      // that.
      if (nemesis.isEnabled("restart")) await nemesis.takeStep("restart", voter);
      await nemesis.beginAction();
      if (run.network.inFlight.includes(request)) await nemesis.deliver(request);
      await flush(nemesis, [voter, request.from]);
    };
  }

  /**
   * Looks for a member that disagrees with a leader about the voters, so much that their quorums
   * need not overlap. The follow-up commits a write with one quorum, and holds an election in the
   * other.
   */
  #findDisjointQuorums(): FollowUp | null {
    const { nemesis } = this;
    const { run } = nemesis;
    if (!run.hasMembershipChanges) return null;

    for (const leader of nemesis.listLeaders()) {
      if (nemesis.termOf(leader) < nemesis.highestTerm) continue;
      for (const competitor of run.members) {
        const competitorVoters = run.votersOf(competitor);
        if (isSameSet(competitorVoters, run.votersOf(leader))) continue;

        const isNeededByCompetitor = (id: number): boolean =>
          competitorVoters.includes(id) && !nemesis.isAhead(id, competitor);
        const quorum = nemesis.pickQuorum(leader, isNeededByCompetitor);
        if (quorum.includes(competitor) || !nemesis.couldWin(competitor, quorum)) continue;
        if (!this.#isNew("split", leader, competitor, nemesis.termOf(leader))) continue;

        return async () => {
          await write(nemesis, quorum);
          await runElection(nemesis, competitor, difference(run.members, quorum), maxAttempts);
        };
      }
    }
    return null;
  }
}

type FollowUp = () => Promise<void>;

/**
 * Submits a write to the first member of `group`, which should be the leader, and lets it commit
 * with the others.
 */
export async function write(nemesis: Nemesis, group: readonly number[]): Promise<void> {
  const { run } = nemesis;
  const leader = group[0]!;
  let value = run.nextRequest;
  const isApplied = (): boolean => run.states[leader]!.applied.includes(value);
  const isWaiting = (): boolean => run.clients.waiting.values().some(({ id }) => id === value);

  const shouldCommit =
    nemesis.isLeader(leader) &&
    nemesis.hasSupport(leader, group) &&
    group.every((id) => nemesis.termOf(id) <= nemesis.termOf(leader));
  const name = nemesis.newLeader === leader ? "a write right after an election" : "a write";
  nemesis.newLeader = undefined;

  await nemesis.takeStep("propose", leader, value);
  await flush(nemesis, group, isApplied);
  for (let left = 3; left > 0 && !isApplied() && nemesis.isLeader(leader); left -= 1) {
    // A new leader may refuse writes until it has heard from a quorum, so submit the write again.
    if (!isWaiting()) await nemesis.takeStep("propose", leader, (value = run.nextRequest));
    await nemesis.takeStep("timeout", leader);
    await flush(nemesis, group, isApplied);
  }
  if (shouldCommit) nemesis.recordAction(name, isApplied());
}

/**
 * Sometimes reads at a leader that has applied fewer writes than a client has already seen. If it
 * serves the read from that state, the read is stale. We deliver the read's own messages first, so
 * that the leader does not catch up in time.
 */
export async function followUpWithRead(
  nemesis: Nemesis,
  percent = evenChancePercent,
): Promise<void> {
  const { run, random } = nemesis;
  if (!nemesis.isEnabled("random/followUp") || !nemesis.isEnabled("read")) return;
  const stale = nemesis
    .listLeaders()
    .find((id) => run.states[id]!.applied.length < run.clients.seenLength);
  if (stale === undefined || !random.chance(percent)) return;

  const { actionStart } = nemesis;
  nemesis.actionStart = run.nextStepId;
  if (nemesis.termOf(stale) < nemesis.highestTerm) {
    await readAtOldLeader(nemesis, stale);
  } else {
    await readAtNewLeader(nemesis, stale, actionStart);
  }
  nemesis.actionStart = actionStart;
}

/**
 * Reads at a new leader that has not yet committed an entry of its term, and so does not know the
 * commit index. Alternatively, reads at a follower, which gets the leader's reply but no news of
 * commits.
 */
async function readAtNewLeader(
  nemesis: Nemesis,
  leader: number,
  actionStart: number,
): Promise<void> {
  const { run, random } = nemesis;
  const quorum = nemesis.pickQuorum(leader);
  if (random.chance(evenChancePercent)) {
    await submitRequest(nemesis, "read", leader);
    await nemesis.takeStep("timeout", leader);
    return propagate(nemesis, quorum);
  }

  const reader = random.pick(run.members);
  await nemesis.takeStep("timeout", leader);
  const heartbeat = run.network.inFlight.findLast(
    ({ from, to }) => from === leader && to === reader,
  );
  if (heartbeat === undefined || nemesis.isStream) return;
  await nemesis.deliver(heartbeat);
  await submitRequest(nemesis, "read", reader);
  for (const forwarded of run.observations.at(-1)!.sent) await nemesis.deliver(forwarded);

  nemesis.actionStart = actionStart;
  await flush(
    nemesis,
    run.members.filter((id) => id !== reader),
  );
  const reply = run.network.inFlight.findLast(({ from, to }) => from === leader && to === reader);
  if (reply !== undefined) await nemesis.deliver(reply);
}

/**
 * Reads at a stale leader, or at a follower that still follows it. We then deliver old replies to
 * the leader, which it must not take as confirmation that it still leads.
 */
export async function readAtOldLeader(nemesis: Nemesis, leader: number): Promise<void> {
  const { run, random } = nemesis;
  const unaware = run.members.filter((id) => nemesis.termOf(id) <= nemesis.termOf(leader));
  const id = run.nextRequest;
  const isServed = (): boolean => run.clients.lastAnsweredRead >= id;

  for (let left = random.pick([1, 1, 2]); left > 0; left -= 1)
    await submitRequest(
      nemesis,
      "read",
      random.chance(lowChancePercent) ? random.pick(unaware) : leader,
    );
  await flush(nemesis, unaware);
  if (random.chance(evenChancePercent)) {
    await nemesis.takeStep("timeout", leader);
    await flush(nemesis, unaware);
  }
  if (random.chance(evenChancePercent)) await deliverStaleReplies(nemesis, leader, isServed);
  await flush(nemesis, unaware);
}
