/**
 * The acts that set up a race, such as one between a snapshot and its own entries. That takes several delays at once,
 * which no single fault of the sweep would cause. Each act begins with member 1 as the leader.
 */

import type { RunMessage } from "#checker/real-code/run/network.ts";
import { write } from "#checker/real-code/random/follow-ups.ts";
import { flush, passTime, watchCommits } from "#checker/real-code/random/deliveries.ts";
import { runElection } from "#checker/real-code/random/elections.ts";
import type { ScenarioDriver } from "./scenario-driver.ts";

/** Makes two writes, and delays both for member 3. Only the first reaches the others, and is committed. */
export async function delayWrites(stage: ScenarioDriver): Promise<boolean> {
  const { run } = stage;
  const before = [...run.states];
  const haveHeard = (): boolean =>
    stage.listReachable().every((id) => run.states[id] !== before[id]);
  const hasCommitted = watchCommits(run);

  stage.partition(3, "late");
  await stage.takeStep("propose", 1, run.nextRequest);
  await flush(stage, stage.members, haveHeard);
  await stage.takeStep("propose", 1, run.nextRequest);
  for (const message of run.network.inFlight) if (message.to === 3) stage.delay(message);
  await flush(stage, stage.members, hasCommitted);

  // What the leader has sent since would tell of the commit.
  stage.partition(3, "lost");
  await stage.reconnect();
  return hasCommitted();
}

/** Lets the leader send its snapshot, and delays that too. It shows in a type that member 2 has never been sent. */
export async function delaySnapshot(stage: ScenarioDriver): Promise<boolean> {
  const { network } = stage.run;
  const isCommon = ({ type }: RunMessage): boolean =>
    network.sent.some((other) => other.to === 2 && other.type === type);
  const findSnapshot = (): RunMessage | undefined =>
    network.inFlight.find((message) => message.to === 3 && !isCommon(message));

  // Some leaders must first hear what the member lacks. Others need not, and then have not told it of the commit.
  const silentTicks = stage.random.pick([0, stage.electionTicks / 3]);
  for (let ticks = 0; ticks < stage.electionTicks && !findSnapshot(); ticks += 1) {
    await stage.beginAction();
    await stage.takeStep("tick", 1, 1);
    if (ticks >= silentTicks) await flush(stage, [1, 3], () => findSnapshot() !== undefined);
  }

  await stage.beginAction();
  const snapshot = findSnapshot();
  if (snapshot !== undefined) stage.delay(snapshot);
  return snapshot !== undefined;
}

/** Member 3 begins a snapshot of its own. Before that is done, it has time to get a later one from the leader. */
export async function overtakeCompaction(stage: ScenarioDriver): Promise<boolean> {
  const { states } = stage.run;
  const hasBegun = await stage.beginSlowJob("compact", 3);
  const lags = (): boolean => states[3]!.applied.length < states[1]!.applied.length;
  for (let left = stage.electionTicks / 2; left > 0 && lags(); left -= 1)
    await passTime(stage, stage.members, 1);
  return hasBegun;
}

/**
 * Two leaders of four voters each remove the other, and each has a quorum that the other does not need. So the second
 * must first commit an entry of its term (Ongaro, "bug in single-server membership changes", raft-dev, 2015).
 */
export async function removeEachOther(stage: ScenarioDriver): Promise<boolean> {
  await stage.takeStep("remove", 1, 2);
  stage.partition(1, "lost");
  const hasWon = await runElection(stage, 2, stage.listReachable(), 3);
  await stage.takeStep("remove", 2, 1);
  await flush(stage, [2, 3]);
  await stage.takeStep("timeout", 2);
  await flush(stage, [2, 3]);

  await stage.reconnect();
  await stage.takeStep("restart", 1);
  await runElection(stage, 1, [1, 4], 3);
  return hasWon;
}

/**
 * The leader removes both followers, while member 2 applies nothing. If changes take effect on applying, that member
 * still has its first voters, and must not stand before it has caught up.
 */
export async function outrunStateMachine(stage: ScenarioDriver): Promise<boolean> {
  await stage.delayJobs(2, ["apply"]);
  await write(stage, stage.members);
  for (const id of [3, 2]) {
    await stage.takeStep("remove", 1, id);
    await passTime(stage, stage.members, 2);
  }
  await write(stage, [1]);
  await runElection(stage, 2, [2, 3], 2);
  return stage.run.votersOf(1).length === stage.run.setup.voters - 2;
}

/** Member 1 is replaced, and hears of its successor's entries, while the write of its own last one is still pending. */
export async function outrunDisk(stage: ScenarioDriver): Promise<boolean> {
  await stage.delayJobs(1, ["write"]);
  stage.partition(1, "lost");
  await stage.takeStep("propose", 1, stage.run.nextRequest);
  const hasWon = await runElection(stage, 2, stage.listReachable(), 3);
  await write(stage, stage.listReachable());
  await stage.reconnect();
  await passTime(stage, stage.members, 2);
  return hasWon;
}
