/**
 * Defines the few steps of built-in scenarios that a script cannot express, because they pick out a
 * single message or job, or make a random choice.
 *
 * For example, a follower should ignore a snapshot if it already has all of its entries. To test that,
 * the leader must send a snapshot although the entries are still in flight, and both must then arrive
 * in the wrong order. That takes several delays at once, which no single injected fault would cause.
 *
 * Each step expects n1 to be the leader, and returns whether it has reached its goal.
 */

import { flush, passTime, watchCommits } from "#checker/real-code/random/deliveries.ts";
import { allJobKinds, changeNames, type ChangeName } from "#checker/real-code/random/fault-mix.ts";
import { listTargets } from "#checker/real-code/random/requests.ts";
import type { RunMessage } from "#checker/real-code/run/network.ts";
import type { ScenarioDriver } from "./scenario-driver.ts";
import type { RaceName } from "./scripts/scenario.ts";
import { waitForConvergence } from "./waiting.ts";

export const races: Readonly<Record<RaceName, (driver: ScenarioDriver) => Promise<boolean>>> = {
  delayWrites,
  delaySnapshot,
  releaseMessages,
  overtakeCompaction,
  requestAnyChange,
};

/** Submits two writes, and delays the appends of both to n3. Only the first write is committed. */
async function delayWrites(driver: ScenarioDriver): Promise<boolean> {
  const { run } = driver;
  const before = [...run.states];
  const allHaveFirstWrite = (): boolean =>
    driver.listConnected().every((id) => run.states[id] !== before[id]);
  const hasApplied = (): boolean => run.states[1]!.applied.length > before[1]!.applied.length;
  const hasCommitted = watchCommits(run);
  const deliverUntil = async (isDone: () => boolean): Promise<void> => {
    await flush(driver, driver.members, isDone);
    if (isDone()) return;
    // Some leaders send new entries only in their next tick.
    await driver.takeStep("tick", 1, 1);
    await flush(driver, driver.members, isDone);
  };

  driver.partition(3, "delayed");
  await driver.takeStep("propose", 1, run.nextRequest);
  await deliverUntil(allHaveFirstWrite);
  await driver.takeStep("propose", 1, run.nextRequest);
  for (const message of run.network.inFlight) if (message.to === 3) driver.delayMessage(message);
  await deliverUntil(() => hasCommitted() || hasApplied());
  // A snapshot contains only applied entries, and some leaders apply only in their next tick.
  if (!hasApplied()) await driver.takeStep("tick", 1, 1);

  // Drop what the leader has sent to n3 since, because it would reveal the commit.
  driver.partition(3, "dropped");
  await driver.reconnect();
  return hasApplied();
}

/** Lets the leader send its snapshot to n3, and delays it. We recognize it by a type that n2 was never sent. */
async function delaySnapshot(driver: ScenarioDriver): Promise<boolean> {
  const { network } = driver.run;
  const isCommon = ({ type }: RunMessage): boolean =>
    network.sent.some((other) => other.to === 2 && other.type === type);
  const findSnapshot = (): RunMessage | undefined =>
    network.inFlight.find((message) => message.to === 3 && !isCommon(message));

  // Some leaders send a snapshot only after n3 has rejected an append. Others send it unasked, and it
  // is better if n3 has not heard of the commit by then. So we sometimes keep the two apart at first.
  const silentTicks = driver.random.pick([0, driver.electionTicks / 3]);
  for (let ticks = 0; ticks < driver.electionTicks && !findSnapshot(); ticks += 1) {
    await driver.beginAction();
    await driver.takeStep("tick", 1, 1);
    if (ticks >= silentTicks) await flush(driver, [1, 3], () => findSnapshot() !== undefined);
  }

  await driver.beginAction();
  const snapshot = findSnapshot();
  if (snapshot !== undefined) driver.delayMessage(snapshot);
  return snapshot !== undefined;
}

/** Delivers the messages that the two steps above have delayed. */
async function releaseMessages(driver: ScenarioDriver): Promise<boolean> {
  await driver.releaseMessages();
  return waitForConvergence(driver);
}

/** Stalls a snapshot that n3 takes itself, and meanwhile lets n3 install a newer one from the leader. */
async function overtakeCompaction(driver: ScenarioDriver): Promise<boolean> {
  const { states } = driver.run;
  await driver.delayJobs(3, allJobKinds);
  await driver.takeStep("compact", 3);
  const { jobs } = states[3]!;
  driver.forgetStall(3);
  for (const job of jobs) driver.delayJob(3, job);

  const lags = (): boolean => states[3]!.applied.length < states[1]!.applied.length;
  for (let left = driver.electionTicks / 2; left > 0 && lags(); left -= 1)
    await passTime(driver, driver.members, 1);
  return jobs.length > 0;
}

/** Submits a random membership change, and does not wait for it. */
async function requestAnyChange(driver: ScenarioDriver): Promise<boolean> {
  const { leader, random } = driver;
  const listFor = (op: ChangeName): number[] => listTargets(driver, op, leader);
  const ops = changeNames.filter((op) => driver.isEnabled(op) && listFor(op).length > 0);
  if (ops.length === 0) return false;
  const op = random.pick(ops);
  await driver.takeStep(op, leader, random.pick(listFor(op)));
  return true;
}
