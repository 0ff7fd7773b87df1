/**
 * Exposes the damage that an injected fault may have done.
 *
 * A damaged member often looks healthy. For example, one that has lost an acknowledged entry causes
 * no violation until it is elected, or until its vote elects another member without that entry. So
 * after the scenario, each run takes one *probe*: it chooses who leads next, and lets clients use
 * that leader. It then ends all partitions and delays, so that whatever was held back arrives.
 */

import { membershipOps } from "#checker/real-code/run/response-errors.ts";
import { drawSeed } from "#checker/real-code/run/fault-free-cluster.ts";
import { recover } from "#checker/real-code/run/liveness-check.ts";
import type { LivenessGoalName } from "#checker/real-code/run/schedule.ts";
import { readAtOldLeader, write } from "#checker/real-code/random/follow-ups.ts";
import { flush } from "#checker/real-code/random/deliveries.ts";
import { runElection, prepare } from "#checker/real-code/random/elections.ts";
import type { SearchFeature } from "#checker/real-code/random/features.ts";
import { drawTasks, pickLastFault } from "#checker/real-code/random/liveness-phase.ts";
import { listTargets, submitRequest } from "#checker/real-code/random/requests.ts";
import { lowChancePercent, evenChancePercent, highChancePercent } from "#checker/core/random.ts";
import type { ScenarioDriver } from "./scenario-driver.ts";
import { listRequiredFeatures, type InjectionScenario } from "./scripts/scenario.ts";
import { waitForConvergence } from "./waiting.ts";

/**
 * Chooses the next leader, and elects it if necessary. Returns the leader followed by the members
 * that it may reach, or null on failure.
 */
type LeaderChoice = (driver: ScenarioDriver, target: number) => Promise<readonly number[] | null>;

export type Probe = readonly LeaderChoice[];

/**
 * Each probe lists who leads in turn. The empty one matters too, because an election or a write can
 * repair a cluster that would otherwise be stuck.
 */
export const probes: readonly Probe[] = [
  [],
  [keepLeader],
  [removeMember],
  [electTarget],
  [electCompetitor],
  [electCompetitor, electTarget],
];

/** The probe for a partitioned target. A partitioned leader can do no harm until it has a successor. */
export const successorProbe: Probe = [electCompetitor];

const maxDuplicates = 16;

export async function runProbe(
  driver: ScenarioDriver,
  scenario: InjectionScenario,
  probe: Probe,
  target: number,
): Promise<void> {
  const { network } = driver.run;
  const targetMessages = network.sent.filter(({ from, to }) => from === target || to === target);
  for (const [i, chooseLeader] of probe.entries()) {
    const quorum = await chooseLeader(driver, target);
    if (quorum === null) continue;
    // A leader that is replaced at once, without a write, leaves an entry that was never committed.
    if (i === probe.length - 1) await serveClients(driver, scenario, quorum, target);
    else if (driver.random.chance(evenChancePercent)) await write(driver, quorum);
  }

  // Sometimes deliver all of the target's recent messages again, which finds more than single
  // duplicates would. They are most likely to mislead a leader that does not know of its successor.
  const duplicatedPercent = driver.listLeaders().length > 1 ? highChancePercent : lowChancePercent;
  if (network.kind === "any" && driver.isEnabled("late") && driver.random.chance(duplicatedPercent))
    for (const message of targetMessages.slice(-maxDuplicates)) driver.delayMessage(message);

  // Count every message in flight as current, so that the delayed ones arrive too.
  if (driver.isEnabled("late")) driver.actionStart = 0;
  await driver.reconnect();
  await driver.releaseMessages();
  await flush(driver, driver.members);
  await driver.releaseJobs();
  await flush(driver, driver.members);
  // Only a restart shows what the target has really stored.
  if (driver.isEnabled("restart") && driver.random.chance(lowChancePercent))
    await driver.takeStep("restart", target);
}

/**
 * Ends the run with a liveness check. Its goals often include the kind of request that the fault
 * has interrupted.
 */
export async function recoverFromScenario(
  driver: ScenarioDriver,
  scenario: InjectionScenario,
): Promise<void> {
  const { run, random, hasInjectedFault } = driver;
  driver.interceptor = null;
  const needs = listRequiredFeatures(scenario);
  const isRelated = (goal: LivenessGoalName): boolean =>
    needs.some((op) => goalsByFeature[op] === goal);
  const tasks = drawTasks(driver, (goal) =>
    isRelated(goal) || !hasInjectedFault ? evenChancePercent : lowChancePercent / 2,
  );
  if (tasks.includes("change") && random.chance(evenChancePercent)) await repeatChange(driver);
  const down =
    hasInjectedFault && random.chance(lowChancePercent) ? pickLastFault(driver).down : [];
  await recover(run, { seed: drawSeed(random), down, tasks });
}

/**
 * Submits the last membership change again, as a client would that got no result. That usually has
 * no effect, and must not block the next change.
 */
async function repeatChange(driver: ScenarioDriver): Promise<void> {
  const last = driver.run.steps.findLast(({ op }) => membershipOps.includes(op));
  const leader = driver.findNewestLeader();
  if (last !== undefined && leader !== undefined) await driver.takeStep(last.op, leader, last.arg);
}

const goalsByFeature: Partial<Record<SearchFeature, LivenessGoalName>> = {
  read: "read",
  transfer: "transfer",
  add: "change",
  demote: "change",
  remove: "change",
};

async function keepLeader(driver: ScenarioDriver, target: number): ReturnType<LeaderChoice> {
  const leader = driver.findNewestLeader();
  return leader === undefined ? electCompetitor(driver, target) : [leader, ...driver.members];
}

/**
 * Keeps the leader, and removes the target (or else the last follower) while work for it may still
 * be in progress.
 */
async function removeMember(driver: ScenarioDriver, target: number): ReturnType<LeaderChoice> {
  const quorum = await keepLeader(driver, target);
  if (quorum === null || !driver.isEnabled("remove")) return quorum;

  const leader = quorum[0]!;
  const followers = listTargets(driver, "remove", leader).filter((id) => id !== leader);
  if (followers.length === 0) return quorum;
  await driver.takeStep("remove", leader, followers.includes(target) ? target : followers.at(-1));
  await waitForConvergence(driver);
  return quorum;
}

/**
 * Elects the target. It may have lost an entry, so we avoid the voters that would refuse it for
 * that.
 */
async function electTarget(driver: ScenarioDriver, target: number): ReturnType<LeaderChoice> {
  if (!driver.couldWin(target) && driver.random.chance(evenChancePercent)) {
    await driver.beginAction();
    await waitForConvergence(driver);
  }
  return electAmong(driver, target, (id) => driver.isAhead(id, target));
}

/** Elects the member with the worst log that can still win, if possible without the target's vote. */
async function electCompetitor(driver: ScenarioDriver, target: number): ReturnType<LeaderChoice> {
  const others = driver.random.shuffle(
    driver.members.filter((id) => id !== target && !driver.isLeader(id)),
  );
  others.sort((a, b) => Number(driver.isAhead(a, b)) - Number(driver.isAhead(b, a)));
  const competitor =
    others.find((id) => driver.couldWin(id, [target])) ??
    others.find((id) => driver.run.votersOf(id).includes(id));
  if (competitor === undefined) return null;
  return electAmong(driver, competitor, (id) => id === target || driver.isAhead(id, competitor));
}

async function electAmong(
  driver: ScenarioDriver,
  candidate: number,
  isAvoided: (id: number) => boolean,
): ReturnType<LeaderChoice> {
  const quorum = driver.pickQuorum(candidate, isAvoided);
  if (driver.findNewestLeader() === candidate) return quorum;

  await prepare(driver, candidate);
  const attempts = driver.couldWin(candidate) ? 3 : 1;
  return (await runElection(driver, candidate, quorum, attempts)) ? quorum : null;
}

/** Sends requests to the new leader at once, and afterwards to any stale leader and to the target. */
async function serveClients(
  driver: ScenarioDriver,
  scenario: InjectionScenario,
  quorum: readonly number[],
  target: number,
): Promise<void> {
  const { run, random } = driver;
  const leader = quorum[0]!;
  if (driver.isEnabled("read")) await submitRequest(driver, "read", leader);
  const change = listRequiredFeatures(scenario).find((op) => op === "add" || op === "remove");
  if (change !== undefined && random.chance(evenChancePercent))
    await submitRequest(driver, change, leader);
  // Sometimes leave the write uncommitted, for the liveness check to deal with.
  if (random.chance(lowChancePercent)) return driver.takeStep("propose", leader, run.nextRequest);

  await write(driver, quorum);
  if (random.chance(evenChancePercent)) await flush(driver, quorum);
  if (driver.isEnabled("compact") && random.chance(evenChancePercent))
    for (const id of new Set(quorum))
      if (random.chance(evenChancePercent)) await driver.takeStep("compact", id);

  const staleLeader = driver.listLeaders().find((id) => driver.termOf(id) < driver.termOf(leader));
  if (staleLeader !== undefined && driver.isEnabled("read") && random.chance(evenChancePercent)) {
    await driver.beginAction();
    await readAtOldLeader(driver, staleLeader);
  }
  for (const id of new Set([...driver.listLeaders(), target]))
    await driver.takeStep(driver.isEnabled("read") ? "read" : "propose", id, run.nextRequest);
}
