/**
 * Stages a snapshot that member 3 does not need: its entries are late, and will arrive just before it. The member
 * must then keep what follows the snapshot in its log, and neither commit nor acknowledge more than it may.
 *
 * Both functions are acts of a prologue, between which the leader, member 1, compacts its log.
 */

import type { RunMessage } from "#checker/adapters/run/network.ts";
import { flush, watchCommits } from "#checker/adapters/search/deliveries.ts";
import type { Stage } from "./stage.ts";

/** Makes two writes, and delays both for member 3. Only the first reaches the others, and is committed. */
export async function delayWrites(stage: Stage): Promise<boolean> {
  const { run } = stage;
  const before = [...run.states];
  const haveHeard = (): boolean =>
    stage.listReachable().every((id) => run.states[id] !== before[id]);
  const hasCommitted = watchCommits(run);

  stage.cutOff(3, "late");
  await stage.act("propose", 1, run.nextRequest);
  await flush(stage, stage.members, haveHeard);
  await stage.act("propose", 1, run.nextRequest);
  for (const message of run.network.inFlight) if (message.to === 3) stage.delay(message);
  await flush(stage, stage.members, hasCommitted);

  // What the leader has sent since would tell of the commit.
  stage.cutOff(3, "lost");
  await stage.reconnect();
  return hasCommitted();
}

/** Lets the leader send its snapshot, and delays that too. It shows in a type that member 2 has never been sent. */
export async function delaySnapshot(stage: Stage): Promise<boolean> {
  const { network } = stage.run;
  const isCommon = ({ type }: RunMessage): boolean =>
    network.sent.some((other) => other.to === 2 && other.type === type);
  const findSnapshot = (): RunMessage | undefined =>
    network.inFlight.find((message) => message.to === 3 && !isCommon(message));

  // Some leaders must first hear what the member lacks. Others need not, and then have not told it of the commit.
  const silentTicks = stage.random.pick([0, stage.electionTicks / 3]);
  for (let ticks = 0; ticks < stage.electionTicks && !findSnapshot(); ticks += 1) {
    await stage.beginMove();
    await stage.act("tick", 1, 1);
    if (ticks >= silentTicks) await flush(stage, [1, 3], () => findSnapshot() !== undefined);
  }

  await stage.beginMove();
  const snapshot = findSnapshot();
  if (snapshot !== undefined) stage.delay(snapshot);
  return snapshot !== undefined;
}
