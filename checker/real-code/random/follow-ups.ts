/**
 * Follows up states that look dangerous. A library that commits too early does no harm until a particular
 * member is elected by particular voters, and random moves would seldom do just that. A chase does it at once.
 * It only takes steps, so a state that looked worse than it was costs time, and causes no false alarm.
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
  #isChasing = false;
  #checkedCommands = 0;
  /** The states that were already chased. */
  readonly #tried = new Set<string>();

  constructor(private readonly nemesis: Nemesis) {}

  /** Returns true if it has taken steps. */
  readonly chase = (): Promise<boolean> | boolean => {
    if (this.#isChasing || !this.nemesis.isEnabled("random/chase")) return false;
    const pursuit = this.#hasNews()
      ? (this.#findSuspect() ?? this.#findWeakLeader() ?? this.#findSplit() ?? this.#findShadow())
      : null;
    if (pursuit === null) return false;

    this.#isChasing = true;
    this.nemesis.usedFeatures.push("random/chase");
    return pursuit().then(() => {
      this.#isChasing = false;
      return true;
    });
  };

  /** Only a commit, an election or a change of voters can bring about one of the states below. */
  #hasNews(): boolean {
    const { observations } = this.nemesis.run;
    let hasNews = false;
    for (; this.#checkedCommands < observations.length; this.#checkedCommands += 1) {
      const { before, after } = observations[this.#checkedCommands]!;
      hasNews ||=
        after.commit !== before.commit ||
        after.applied !== before.applied ||
        after.voters !== before.voters ||
        (after.isLeader && !before.isLeader);
    }
    return hasNews;
  }

  #isNew(...facts: readonly (string | number)[]): boolean {
    const { size } = this.#tried;
    return this.#tried.add(facts.join()).size > size;
  }

  /** A member lacks a committed entry, but looks electable. */
  #findSuspect(): Pursuit | null {
    const { nemesis } = this;
    const { run, random } = nemesis;
    const suspect = run.members.find((id) => {
      const { log, applied } = run.states[id]!;
      // Without logs, every follower looks like that until it learns of the commit.
      const lacksEntry =
        log === undefined && run.raft.lastCommitted === null
          ? applied.length < run.clients.chosen.length && random.chance(lowChancePercent / 4)
          : run.raft.lacksCommitted(log);
      return lacksEntry && nemesis.couldWin(id);
    });
    if (suspect === undefined || !this.#isNew("suspect", suspect, logEndOf(run.states[suspect]!)))
      return null;

    return async () => {
      const voters = nemesis.pickQuorum(suspect, (id) => nemesis.isAhead(id, suspect));
      await prepare(nemesis, suspect);
      if (await runElection(nemesis, suspect, voters, maxAttempts)) await write(nemesis, voters);
    };
  }

  /** A member leads a term of which a majority knows nothing, so a rival could win that term too. */
  #findWeakLeader(): Pursuit | null {
    const { nemesis } = this;
    const { members } = nemesis;
    for (const leader of nemesis.listLeaders()) {
      const term = nemesis.termOf(leader);
      const informed = members.filter((id) => nemesis.termOf(id) >= term);
      const rival = difference(members, informed).find((id) => nemesis.couldWin(id, informed));
      if (rival === undefined || !this.#isNew("weak", term)) continue;

      return async () => {
        const voters = difference(members, informed);
        for (let left = maxAttempts; left > 0 && nemesis.termOf(rival) < term; left -= 1) {
          if (nemesis.isLeader(rival) && nemesis.isEnabled("restart"))
            await nemesis.takeStep("restart", rival);
          await runElection(nemesis, rival, voters, 1);
        }
      };
    }
    return null;
  }

  /** A voter has taken an unusual step, and a rival of its leader still waits for its answer. */
  #findShadow(): Pursuit | null {
    const { nemesis } = this;
    const { run, random, coverage: guide } = nemesis;
    const { member: voter, delivered } = run.observations.at(-1)!;
    const leader = delivered?.from;
    if (leader === undefined || !nemesis.isLeader(leader)) return null;
    if (!guide.hasRareType(delivered!) && !random.chance(lowChancePercent / 2)) return null;

    const term = nemesis.termOf(leader);
    const ask = run.network.inFlight.find(
      ({ from, to, term: sentIn }) =>
        to === voter && from !== leader && sentIn === term && nemesis.termOf(from) === term,
    );
    if (ask === undefined || nemesis.isStream) return null;

    return async () => {
      // A member that knows its leader may refuse for that reason alone.
      if (nemesis.isEnabled("restart")) await nemesis.takeStep("restart", voter);
      await nemesis.beginAction();
      if (run.network.inFlight.includes(ask)) await nemesis.deliver(ask);
      await flush(nemesis, [voter, ask.from]);
    };
  }

  /** A member disagrees with a leader about the voters, so that each could have a quorum without the other's. */
  #findSplit(): Pursuit | null {
    const { nemesis } = this;
    const { run } = nemesis;
    if (!run.hasMembershipChanges) return null;

    for (const leader of nemesis.listLeaders()) {
      if (nemesis.termOf(leader) < nemesis.highestTerm) continue;
      for (const rival of run.members) {
        const rivalVoters = run.votersOf(rival);
        if (isSameSet(rivalVoters, run.votersOf(leader))) continue;

        const isNeededByRival = (id: number): boolean =>
          rivalVoters.includes(id) && !nemesis.isAhead(id, rival);
        const quorum = nemesis.pickQuorum(leader, isNeededByRival);
        if (quorum.includes(rival) || !nemesis.couldWin(rival, quorum)) continue;
        if (!this.#isNew("split", leader, rival, nemesis.termOf(leader))) continue;

        return async () => {
          await write(nemesis, quorum);
          await runElection(nemesis, rival, difference(run.members, quorum), maxAttempts);
        };
      }
    }
    return null;
  }
}

type Pursuit = () => Promise<void>;

/** Lets the first member of a group, which leads, commit a write with the others. */
export async function write(nemesis: Nemesis, group: readonly number[]): Promise<void> {
  const { run } = nemesis;
  const leader = group[0]!;
  let value = run.nextRequest;
  const isApplied = (): boolean => run.states[leader]!.applied.includes(value);
  const isWaiting = (): boolean => run.clients.waiting.values().some(({ id }) => id === value);

  await nemesis.takeStep("propose", leader, value);
  await flush(nemesis, group, isApplied);
  for (let left = 3; left > 0 && !isApplied() && nemesis.isLeader(leader); left -= 1) {
    // A new leader may turn clients away until it has heard from a quorum.
    if (!isWaiting()) await nemesis.takeStep("propose", leader, (value = run.nextRequest));
    await nemesis.takeStep("timeout", leader);
    await flush(nemesis, group, isApplied);
  }
}

/** Reads at a leader that has applied less than a client has seen. The read's own messages go first. */
export async function followUpWithRead(
  nemesis: Nemesis,
  percent = evenChancePercent,
): Promise<void> {
  const { run, random } = nemesis;
  if (!nemesis.isEnabled("random/chase") || !nemesis.isEnabled("read")) return;
  const suspect = nemesis
    .listLeaders()
    .find((id) => run.states[id]!.applied.length < run.clients.seenLength);
  if (suspect === undefined || !random.chance(percent)) return;

  const { actionStart: moveStart } = nemesis;
  nemesis.actionStart = run.nextStepId;
  if (nemesis.termOf(suspect) < nemesis.highestTerm) {
    await readAtOldLeader(nemesis, suspect);
  } else {
    await readAtNewLeader(nemesis, suspect, moveStart);
  }
  nemesis.actionStart = moveStart;
}

/** Reads at a leader that has committed nothing yet, or at a follower that then learns of no commit. */
async function readAtNewLeader(nemesis: Nemesis, leader: number, moveStart: number): Promise<void> {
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

  nemesis.actionStart = moveStart;
  await flush(
    nemesis,
    run.members.filter((id) => id !== reader),
  );
  const answer = run.network.inFlight.findLast(({ from, to }) => from === leader && to === reader);
  if (answer !== undefined) await nemesis.deliver(answer);
}

/** Reads among the members that do not know that their leader was deposed. It then gets their old answers. */
export async function readAtOldLeader(nemesis: Nemesis, leader: number): Promise<void> {
  const { run, random } = nemesis;
  const unaware = run.members.filter((id) => nemesis.termOf(id) <= nemesis.termOf(leader));
  const id = run.nextRequest;
  const isAnswered = (): boolean => run.clients.lastAnsweredRead >= id;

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
  if (random.chance(evenChancePercent)) await deliverStaleReplies(nemesis, leader, isAnswered);
  await flush(nemesis, unaware);
}
