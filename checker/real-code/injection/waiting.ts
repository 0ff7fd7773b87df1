/**
 * Lets a scenario wait, by delivering messages and advancing the clocks until something has happened.
 *
 * A scenario cannot say "deliver four messages", because libraries need different numbers of messages
 * and ticks for the same thing. So it waits either until the cluster has converged, as after `write`,
 * or until one member has done something, as in `until 2 appends`.
 */

import { logEndOf } from "#checker/real-code/random/coverage-keys.ts";
import { flush, passTime } from "#checker/real-code/random/deliveries.ts";
import {
  hasBetterLog,
  hasOpenEntry,
  type MemberState,
} from "#checker/real-code/run/member-state.ts";
import { isSameSet } from "#checker/real-code/run/voter-checks.ts";
import type { ScenarioDriver } from "./scenario-driver.ts";
import type { MemberEvent } from "./scripts/scenario.ts";

/** How long we wait for a goal, in election timeouts. */
const maxTimeouts = 3;
/** After a fault, the goal may have become unreachable, and waiting in full would waste many steps. */
const maxTicksAfterFault = 2;

/**
 * Waits until `isReached` is true and the followers have caught up with the leader.
 *
 * @param retry - Called after each tick, with the number of ticks so far, unless a fault was injected.
 * @returns False if the time ran out first.
 */
export async function waitForConvergence(
  driver: ScenarioDriver,
  isReached = (): boolean => true,
  retry?: (ticks: number) => Promise<void>,
): Promise<boolean> {
  await flush(driver, driver.members);
  for (const ticks of countTicks(driver)) {
    if (isReached() && hasConverged(driver)) return true;
    await passTime(driver, driver.listConnected(), 1);
    if (retry === undefined || driver.hasInjectedFault) continue;
    await retry(ticks);
    await flush(driver, driver.members);
  }
  return isReached() && hasConverged(driver);
}

const hasRisen = (before: number | undefined, now: number | undefined): boolean =>
  before !== undefined && now !== undefined && now > before;

const hasApplied = (before: MemberState, now: MemberState): boolean =>
  now.applied.length > before.applied.length;

/** A field that the adapter does not report never changes, so it shows no event. */
const eventTests: Readonly<
  Record<MemberEvent, (before: MemberState, now: MemberState) => boolean>
> = {
  leads: (_, now) => now.isLeader,
  resigns: (_, now) => !now.isLeader,
  appends: (before, now) => logEndOf(now) > logEndOf(before) || hasBetterLog(now, before),
  commits: (before, now) => hasRisen(before.commit, now.commit) || hasApplied(before, now),
  applies: hasApplied,
  compacts: (before, now) => hasRisen(before.log?.first, now.log?.first),
  reconfigures: (before, now) =>
    (["voters", "outgoing", "learners"] as const).some(
      (role) => !isSameSet(before[role], now[role]),
    ),
};

/**
 * Waits until a member has done something that it had not done in the state `before`. It stops at
 * that very step, so that whatever the member has just sent is still in flight.
 *
 * @returns False if the time ran out first.
 */
export async function waitForEvent(
  driver: ScenarioDriver,
  member: number,
  event: MemberEvent,
  before: MemberState,
): Promise<boolean> {
  const hasHappened = (): boolean => eventTests[event](before, driver.run.states[member]!);
  await flush(driver, driver.members, hasHappened);
  const ticks = countTicks(driver);
  while (!ticks.next().done) {
    for (const id of driver.listConnected()) {
      if (hasHappened()) return true;
      await driver.takeStep("tick", id, 1);
    }
    await flush(driver, driver.members, hasHappened);
  }
  return hasHappened();
}

/** Yields 1, 2, 3 and so on, for as long as a scenario may wait. */
function* countTicks(driver: ScenarioDriver): Generator<number> {
  let last = maxTimeouts * driver.electionTicks;
  for (let ticks = 1; ticks <= last; ticks += 1) {
    if (driver.hasInjectedFault) last = Math.min(last, ticks + maxTicksAfterFault - 1);
    yield ticks;
  }
}

/** Followers that the script has partitioned or stalled cannot catch up, so we do not wait for them. */
function hasConverged(driver: ScenarioDriver): boolean {
  const { states } = driver.run;
  const leader = states[driver.leader]!;
  const followers = [...driver.run.votersOf(driver.leader), ...(leader.learners ?? [])];
  const canCatchUp = (id: number): boolean =>
    driver.areConnected(driver.leader, id) && !driver.isStalledByScript(id);
  const hasCaughtUp = (id: number): boolean =>
    states[id]!.commit === leader.commit && states[id]!.applied.length === leader.applied.length;
  return (
    leader.isLeader && !hasOpenEntry(leader) && followers.filter(canCatchUp).every(hasCaughtUp)
  );
}

/** A partitioned leader agrees with all the followers that it can reach, but the others will replace it. */
export function leaderReachesQuorum(driver: ScenarioDriver): boolean {
  const { leader } = driver;
  return driver.isQuorum(
    leader,
    driver.members.filter((id) => driver.areConnected(leader, id)),
  );
}
